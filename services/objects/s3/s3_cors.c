/* SPDX-License-Identifier: Apache-2.0 */
/* s3_cors.c: the CORS rules of a bucket, which are stored as the client's XML. */
#include <assert.h>

#include "engine/base/ascii.h"
#include "engine/net/http_parser.h"
#include "services/objects/s3/s3_api.h"

#define CORS_CONFIG "s3.cors"

/* Rules are parsed and matched for each request, so both sides are kept small. */
enum { CORS_MAX_BYTES = 64 * 1024, REQUESTED_HEADERS_MAX_BYTES = 2048 };

/* A pattern has at most one '*'. */
static bool matches(const char *pattern, const char *text, size_t size)
{
    const size_t head = strcspn(pattern, "*");
    const char *suffix = pattern + head + (pattern[head] == '*');
    const size_t tail = strlen(suffix);

    return (pattern[head] ? size >= head + tail : size == head) &&
           ascii_ncasecmp(pattern, text, head) == 0 &&
           ascii_ncasecmp(suffix, text + size - tail, tail) == 0;
}

static const char *find_pattern(const struct xml_node *rule, const char *name, const char *text,
                                size_t size)
{
    for (const struct xml_node *node = xml_child(rule, name); node; node = xml_next(node))
        if (matches(node->text, text, size)) return node->text;
    return NULL;
}

static bool allows_headers(const struct xml_node *rule, const char *list)
{
    if (strlen(list) > REQUESTED_HEADERS_MAX_BYTES) return false;
    for (size_t size; *(list += strspn(list, ", ")); list += size) {
        size = strcspn(list, ", ");
        if (!find_pattern(rule, "AllowedHeader", list, size)) return false;
    }
    return true;
}

static void add_cors_header(struct s3api_request *r, const char *name, const char *value)
{
    assert(r->cors_count < S3_CORS_HEADERS_MAX);
    r->cors[r->cors_count++] = (struct http_header){name, value};
}

static void add_list(struct s3api_request *r, const char *header, const struct xml_node *node)
{
    struct text_writer list = {.arena = &r->arena};

    if (!node) return;
    for (; node; node = xml_next(node))
        sdb__write_format(&list, "%s%s", list.buffer.size ? ", " : "", node->text);
    sdb__write_bytes(&list, "", 1);
    if (list.failed) r->is_out_of_memory = true;
    else add_cors_header(r, header, (const char *)list.buffer.data);
}

sdb_status sdb__s3api_apply_cors(struct s3api_request *r)
{
    const bool is_preflight = s3_equals(r->http->method, "OPTIONS");
    const char *origin = s3_header(r, "origin");
    const char *method =
        is_preflight ? s3_header(r, "access-control-request-method") : r->http->method;
    const char *headers = is_preflight ? s3_header(r, "access-control-request-headers") : NULL;
    struct xml_node *root;
    sdb_slice config;

    if (!origin || !method) return SDB_OK;
    TRY(sdb_bucket_config_get(r->db, r->txn, r->name.bucket, CORS_CONFIG, &config));
    if (!config.size) return SDB_OK;
    TRY(sdb__s3api_xml_parse(&r->arena, config, &root));
    for (const struct xml_node *rule = root->first; rule; rule = rule->next) {
        const char *pattern = find_pattern(rule, "AllowedOrigin", origin, strlen(origin));

        if (!pattern || !find_pattern(rule, "AllowedMethod", method, strlen(method)) ||
            (headers && !allows_headers(rule, headers)))
            continue;
        if (s3_equals(pattern, "*")) origin = "*";
        else add_cors_header(r, "Access-Control-Allow-Credentials", "true");
        add_cors_header(r, "Access-Control-Allow-Origin", origin);
        if (headers) add_cors_header(r, "Access-Control-Allow-Headers", headers);
        add_list(r, "Access-Control-Allow-Methods", xml_child(rule, "AllowedMethod"));
        add_list(r, "Access-Control-Expose-Headers", xml_child(rule, "ExposeHeader"));
        add_list(r, "Access-Control-Max-Age", xml_child(rule, "MaxAgeSeconds"));
        break;
    }
    return SDB_OK;
}

static sdb_status check_rule(struct s3api_request *r, const struct xml_node *rule)
{
    uint64_t age;

    TRY(sdb__s3api_check_children(r, rule, "ID MaxAgeSeconds",
                                  "AllowedOrigin AllowedMethod AllowedHeader ExposeHeader"));
    if (!xml_child(rule, "AllowedOrigin") || !xml_child(rule, "AllowedMethod"))
        return S3_BAD_XML(r, "a CORSRule needs an AllowedOrigin and an AllowedMethod");
    for (const struct xml_node *node = rule->first; node; node = node->next) {
        if (strchr(node->text, '*') != strrchr(node->text, '*') ||
            !sdb__http_is_field_value(node->text))
            return S3_BAD_REQUEST(r, "%s has two wildcards or a control character", node->name);
        if (s3_equals(node->name, "AllowedMethod") &&
            !sdb__s3api_is_listed("GET HEAD PUT POST DELETE", ' ', node->text))
            return S3_BAD_REQUEST(r, "AllowedMethod must be GET, HEAD, PUT, POST or DELETE");
    }
    return sdb__s3api_number(r, "MaxAgeSeconds", xml_text(rule, "MaxAgeSeconds"), 0, INT32_MAX,
                             &age);
}

static sdb_status put_cors(struct s3api_request *r)
{
    TRY(sdb__s3api_check_children(r, r->xml, "", "CORSRule"));
    if (!r->xml->first || r->http->body_size > CORS_MAX_BYTES)
        return S3_BAD_XML(r, "the document needs a CORSRule, and at most %d bytes", CORS_MAX_BYTES);
    for (const struct xml_node *rule = r->xml->first; rule; rule = rule->next)
        TRY(check_rule(r, rule));
    return sdb__s3api_config_set(r, CORS_CONFIG, r->http->body);
}

static sdb_status get_cors(struct s3api_request *r)
{
    const char *config;

    TRY(sdb__s3api_config_get(r, CORS_CONFIG, &config));
    if (!*config) return S3_FAIL(r, 404, "NoSuchCORSConfiguration", "the bucket has no CORS rules");
    write_text(&r->out, config);
    return SDB_OK;
}

static sdb_status delete_cors(struct s3api_request *r)
{
    return sdb__s3api_config_set(r, CORS_CONFIG, "");
}

const struct s3_operation sdb__s3api_cors_operations[] = {
    {"PUT", "cors", S3_BUCKET, .body_root = "CORSConfiguration", .run = put_cors},
    {"GET", "cors", S3_BUCKET, .run = get_cors},
    {"DELETE", "cors", S3_BUCKET, .run = delete_cors},
    {0}};
