/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_lifecycle.c: translates lifecycle XML into the JSON rules that the object store applies.
 *
 * Unknown elements are refused, because a filter that was ignored would expire too much.
 */
#include <inttypes.h>

#include "engine/text/timestamp.h"
#include "services/objects/s3/s3_api.h"

#define XML_CONFIG "s3.lifecycle"
/* A copy of the JSON shows whether the rules were replaced through another interface. */
#define JSON_CONFIG "s3.lifecycle.json"

enum { DAY_MS = 86400000, MAX_DAYS = 36500, MAX_KEPT_VERSIONS = 100 };

/* Each of these writes a comma and a member, or nothing if its input is absent. */

static void write_string(struct s3api_request *r, const char *member, const char *text)
{
    if (!text || !*text) return;
    sdb__write_format(&r->out, ",\"%s\":", member);
    write_cstring(&r->out, text);
}

struct number_type {
    uint64_t min, max;
    int64_t scale, offset;
};

static const struct number_type days = {1, MAX_DAYS, DAY_MS, 0},
                                days_or_zero = {0, MAX_DAYS, DAY_MS, 0},
                                versions = {0, MAX_KEPT_VERSIONS, 1, 0},
                                size_above = {0, INT64_MAX - 1, 1, 1},
                                size_below = {1, INT64_MAX, 1, -1};

static sdb_status write_number(struct s3api_request *r, const char *member,
                               const struct xml_node *node, const struct number_type *type)
{
    uint64_t number = 0;

    if (!node) return SDB_OK;
    TRY(sdb__s3api_number(r, node->name, node->text, type->min, type->max, &number));
    sdb__write_format(&r->out, ",\"%s\":%" PRId64, member,
                      (int64_t)number * type->scale + type->offset);
    return SDB_OK;
}

static sdb_status write_date(struct s3api_request *r, const char *member, const char *text)
{
    const uint64_t unix_ms = text ? sdb__http_date_ms(text) : 0;

    if (!text) return SDB_OK;
    if (!unix_ms) return S3_BAD_ARGUMENT(r, "Date must have the form 2030-01-31T00:00:00Z");
    sdb__write_format(&r->out, ",\"%s\":%" PRIu64, member, unix_ms);
    return SDB_OK;
}

static sdb_status write_prefix(struct s3api_request *r, const struct xml_node *node)
{
    if (node && node->first) return S3_BAD_XML(r, "Prefix must contain text, not elements");
    if (node) write_string(r, "prefix", node->text);
    return SDB_OK;
}

static sdb_status write_filter(struct s3api_request *r, const struct xml_node *filter)
{
    const char *tags;

    if (!filter) return SDB_OK;
    if (filter->first == filter->last && xml_child(filter, "And")) filter = filter->first;
    TRY(sdb__s3api_check_children(r, filter, "Prefix ObjectSizeGreaterThan ObjectSizeLessThan",
                                  "Tag"));
    TRY(sdb__s3api_read_tags(r, filter, &tags));
    TRY(write_prefix(r, xml_child(filter, "Prefix")));
    write_string(r, "tags", tags);
    TRY(write_number(r, "min_size", xml_child(filter, "ObjectSizeGreaterThan"), &size_above));
    return write_number(r, "max_size", xml_child(filter, "ObjectSizeLessThan"), &size_below);
}

static sdb_status write_expirations(struct s3api_request *r, const struct xml_node *rule)
{
    const struct xml_node *current = xml_child(rule, "Expiration");
    const struct xml_node *old = xml_child(rule, "NoncurrentVersionExpiration");
    const struct xml_node *uploads = xml_child(rule, "AbortIncompleteMultipartUpload");

    if (current)
        TRY(sdb__s3api_check_children(r, current, "Days Date ExpiredObjectDeleteMarker", ""));
    if (old) TRY(sdb__s3api_check_children(r, old, "NoncurrentDays NewerNoncurrentVersions", ""));
    if (uploads) TRY(sdb__s3api_check_children(r, uploads, "DaysAfterInitiation", ""));
    if (xml_child(current, "Days") && xml_child(current, "Date"))
        return S3_BAD_XML(r, "Expiration has either Days or Date");
    if (s3_equals(xml_text(current, "ExpiredObjectDeleteMarker"), "true"))
        write_text(&r->out, ",\"expire_delete_markers\":true");
    TRY(write_date(r, "expire_at_ms", xml_text(current, "Date")));
    TRY(write_number(r, "expire_after_ms", xml_child(current, "Days"), &days));
    TRY(write_number(r, "noncurrent_expire_after_ms", xml_child(old, "NoncurrentDays"), &days));
    TRY(write_number(r, "keep_noncurrent", xml_child(old, "NewerNoncurrentVersions"), &versions));
    return write_number(r, "abort_uploads_after_ms", xml_child(uploads, "DaysAfterInitiation"),
                        &days);
}

static sdb_status write_transitions(struct s3api_request *r, const char *member,
                                    const struct xml_node *node, const char *days_name)
{
    if (node) sdb__write_format(&r->out, ",\"%s\":[", member);
    for (; node; node = xml_next(node)) {
        const char *label = xml_text(node, "StorageClass");
        sdb_storage_class storage;

        if (xml_child(node, "NewerNoncurrentVersions"))
            return S3_UNSUPPORTED(r, "NewerNoncurrentVersions is not supported in a transition");
        TRY(sdb__s3api_check_children(r, node, "Date StorageClass", days_name));
        if (!label || node->first->next != node->last)
            return S3_BAD_XML(r, "%s needs StorageClass, and %s or Date", node->name, days_name);
        TRY(sdb__s3api_storage_class(r, label, &storage));
        sdb__write_format(&r->out, "{\"label\":\"%s\"", label);
        write_string(r, "storage", sdb_storage_class_name(storage));
        TRY(write_number(r, "after_ms", xml_child(node, days_name), &days_or_zero));
        TRY(write_date(r, "at_ms", xml_text(node, "Date")));
        write_text(&r->out, xml_next(node) ? "}," : "}]");
    }
    return SDB_OK;
}

static sdb_status write_rule(struct s3api_request *r, const struct xml_node *rule)
{
    const bool is_enabled = s3_equals(xml_text(rule, "Status"), "Enabled");
    size_t size_without_actions;

    TRY(sdb__s3api_check_children(r, rule, "ID Status Prefix Filter Expiration "
                                  "NoncurrentVersionExpiration AbortIncompleteMultipartUpload",
                                  "Transition NoncurrentVersionTransition"));
    if (!is_enabled && !s3_equals(xml_text(rule, "Status"), "Disabled"))
        return S3_BAD_XML(r, "the Status of a rule must be Enabled or Disabled");
    if (xml_child(rule, "Prefix") && xml_child(rule, "Filter"))
        return S3_BAD_XML(r, "a rule has either Prefix or Filter");
    sdb__write_format(&r->out, "{\"enabled\":%s", is_enabled ? "true" : "false");
    write_string(r, "id", xml_text(rule, "ID"));
    TRY(write_prefix(r, xml_child(rule, "Prefix")));
    TRY(write_filter(r, xml_child(rule, "Filter")));
    size_without_actions = r->out.buffer.size;
    TRY(write_expirations(r, rule));
    TRY(write_transitions(r, "transitions", xml_child(rule, "Transition"), "Days"));
    TRY(write_transitions(r, "noncurrent_transitions",
                          xml_child(rule, "NoncurrentVersionTransition"), "NoncurrentDays"));
    if (r->out.buffer.size == size_without_actions)
        return S3_BAD_REQUEST(r, "a rule needs at least one action");
    write_text(&r->out, rule->next ? "}," : "}");
    return SDB_OK;
}

static sdb_status store_rules(struct s3api_request *r, const char *xml, const char *json)
{
    TRY(sdb__s3api_config_set(r, SDB_BUCKET_LIFECYCLE, json));
    TRY(sdb__s3api_config_set(r, JSON_CONFIG, json));
    return sdb__s3api_config_set(r, XML_CONFIG, xml);
}

/* The JSON is built in the buffer of the reply, which has no body. */
static sdb_status put_lifecycle(struct s3api_request *r)
{
    const char *json;

    TRY(sdb__s3api_check_children(r, r->xml, "", "Rule"));
    if (!r->xml->first) return S3_BAD_XML(r, "the document needs a Rule");
    for (const struct xml_node *rule = r->xml->first; rule; rule = rule->next)
        TRY(write_rule(r, rule));
    if (r->out.failed) return SDB_NOMEM;
    json = S3_FORMAT(r, "[%.*s]", (int)r->out.buffer.size, (const char *)r->out.buffer.data);
    writer_done(&r->out);
    return store_rules(r, r->http->body, json);
}

static sdb_status get_lifecycle(struct s3api_request *r)
{
    const char *rules, *translated, *xml;

    TRY(sdb__s3api_config_get(r, SDB_BUCKET_LIFECYCLE, &rules));
    TRY(sdb__s3api_config_get(r, JSON_CONFIG, &translated));
    TRY(sdb__s3api_config_get(r, XML_CONFIG, &xml));
    if (!*rules || s3_equals(rules, "[]"))
        return S3_FAIL(r, 404, "NoSuchLifecycleConfiguration", "the bucket has no lifecycle rules");
    if (!s3_equals(rules, translated))
        return S3_FAIL(r, 409, "InvalidBucketState",
                       "the lifecycle rules were set as JSON, and cannot be read through S3");
    write_text(&r->out, xml);
    return SDB_OK;
}

static sdb_status delete_lifecycle(struct s3api_request *r)
{
    return store_rules(r, "", "");
}

const struct s3_operation sdb__s3api_lifecycle_operations[] = {
    {"PUT", "lifecycle", S3_BUCKET, .body_root = "LifecycleConfiguration", .run = put_lifecycle},
    {"GET", "lifecycle", S3_BUCKET, .run = get_lifecycle},
    {"DELETE", "lifecycle", S3_BUCKET, .run = delete_lifecycle},
    {0}};
