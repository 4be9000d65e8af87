/* SPDX-License-Identifier: Apache-2.0 */
/* s3_attributes.c: metadata, storage classes, tags and canned ACLs. */
#include "engine/net/http_parser.h"
#include "engine/net/url.h"
#include "services/objects/s3/s3_api.h"

#define TAGS_CONFIG "s3.tags"
#define GRANTEE "<Grant><Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type="
#define GROUP_GRANT(group, permission)                                                             \
    GRANTEE "\"Group\"><URI>http://acs.amazonaws.com/groups/global/" group "</URI></Grantee>"      \
            "<Permission>" permission "</Permission></Grant>"

enum { METADATA_MAX_BYTES = 8192, OBJECT_TAGS_MAX = 10, BUCKET_TAGS_MAX = 50 };
enum { TAG_KEY_MAX = 128, TAG_VALUE_MAX = 256 };

/* ---- tags --------------------------------------------------------------------------------- */

/* The encoding is canonical, because lifecycle rules compare tags as text. */
struct tag_set {
    const char *text, *keys[BUCKET_TAGS_MAX];
    size_t count;
};

static size_t count_characters(const char *text)
{
    size_t count = 0;

    for (; *text; text++) count += (*text & 0xc0) != 0x80;
    return count;
}

static sdb_status add_tag(struct s3api_request *r, struct tag_set *set, struct sigv4_pair tag)
{
    const size_t max = *r->name.key ? OBJECT_TAGS_MAX : BUCKET_TAGS_MAX;

    if (!tag.name || !tag.value) return S3_BAD_XML(r, "a Tag needs a Key and a Value");
    if (set->count == max || !*tag.name || count_characters(tag.name) > TAG_KEY_MAX ||
        count_characters(tag.value) > TAG_VALUE_MAX)
        return S3_FAIL(r, 400, "InvalidTag", "the limits are %zu tags, 1 to %d characters in a "
                       "key, and %d in a value", max, TAG_KEY_MAX, TAG_VALUE_MAX);
    for (size_t i = 0; i < set->count; i++)
        if (s3_equals(set->keys[i], tag.name))
            return S3_FAIL(r, 400, "InvalidTag", "the tag %s is repeated", tag.name);
    set->text = S3_FORMAT(r, "%s%s%s=%s", set->text, set->count ? "&" : "",
                          s3_checked(r, sdb__s3_encode(&r->arena, tag.name, false)),
                          s3_checked(r, sdb__s3_encode(&r->arena, tag.value, false)));
    set->keys[set->count++] = tag.name;
    return SDB_OK;
}

sdb_status sdb__s3api_read_tags(struct s3api_request *r, const struct xml_node *parent,
                                const char **out_tags)
{
    struct tag_set set = {.text = ""};

    for (const struct xml_node *tag = xml_child(parent, "Tag"); tag; tag = xml_next(tag))
        TRY(add_tag(r, &set, (struct sigv4_pair){xml_text(tag, "Key"), xml_text(tag, "Value")}));
    *out_tags = set.text;
    return SDB_OK;
}

static sdb_status decode_tag(struct s3api_request *r, const struct url_parameter *item,
                             struct sigv4_pair *out_tag)
{
    TRY(sdb__s3api_decode(r, item->name, item->name_size, true, &out_tag->name));
    return sdb__s3api_decode(r, item->value, item->value_size, true, &out_tag->value);
}

static sdb_status read_tagging_header(struct s3api_request *r)
{
    const char *cursor = s3_header(r, "x-amz-tagging");
    struct tag_set set = {.text = ""};
    struct sigv4_pair tag;

    for (struct url_parameter item; cursor && sdb__url_query_next(&cursor, &item);) {
        TRY(decode_tag(r, &item, &tag));
        TRY(add_tag(r, &set, tag));
    }
    r->options.attributes.tags = set.text;
    return SDB_OK;
}

/* ---- headers ------------------------------------------------------------------------------ */

sdb_status sdb__s3api_storage_class(struct s3api_request *r, const char *label,
                                    sdb_storage_class *out_storage)
{
    sdb_storage_class storage = SDB_STORAGE_DEFAULT;

    if (s3_equals(label, "DATABASE")) storage = SDB_STORAGE_DATABASE;
    else if (s3_equals(label, "REPLICATED")) storage = SDB_STORAGE_REPLICATED;
    else if (s3_equals(label, "ERASURE")) storage = SDB_STORAGE_ERASURE;
    else if (sdb__s3api_is_listed("STANDARD_IA ONEZONE_IA INTELLIGENT_TIERING REDUCED_REDUNDANCY "
                                  "GLACIER_IR GLACIER DEEP_ARCHIVE", ' ', label))
        storage = r->service->cold_storage;
    else if (!s3_equals(label, "STANDARD"))
        return S3_FAIL(r, 400, "InvalidStorageClass", "the storage class %s is unknown", label);
    *out_storage = storage ? storage : r->bucket.storage;
    return SDB_OK;
}

/* With one account, the ACLs that grant something to the bucket's owner are private. */
sdb_status sdb__s3api_read_acl(struct s3api_request *r)
{
    const char *acl = s3_header(r, "x-amz-acl");

    if (!acl ||
        sdb__s3api_is_listed("private bucket-owner-read bucket-owner-full-control", ' ', acl))
        acl = "";
    else if (!s3_acl_is_public(acl) && !s3_equals(acl, "authenticated-read"))
        return S3_BAD_ARGUMENT(r, "the canned ACL %s is not supported", acl);
    r->options.attributes.acl = acl;
    return SDB_OK;
}

static bool is_standard_header(const char *name)
{
    return sdb__s3api_is_listed("cache-control content-disposition content-encoding "
                                "content-language expires", ' ', name);
}

static bool is_stored_header(const char *name)
{
    return is_standard_header(name) || (s3_after(name, "x-amz-meta-") && sdb__http_is_token(name));
}

/* aws-chunked describes the upload, and not the object. */
static const char *stored_encoding(struct s3api_request *r, const char *list)
{
    const char *start = strstr(list, "aws-chunked"), *end = s3_after(start, "aws-chunked");

    if (!end) return list;
    end += strspn(end, ", ");
    while (!*end && start > list && strchr(", ", start[-1])) start--;
    return S3_FORMAT(r, "%.*s%s", (int)(start - list), list, end);
}

sdb_status sdb__s3api_read_attributes(struct s3api_request *r)
{
    sdb_object_attributes *a = &r->options.attributes;
    sdb_object_pair *pairs = sdb__arena_alloc(&r->arena, (r->header_count + 1) * sizeof *pairs);
    size_t bytes = 0;

    if (!pairs) return SDB_NOMEM;
    for (size_t i = 0; i < r->header_count; i++) {
        sdb_object_pair pair = {r->headers[i].name, r->headers[i].value};

        if (!is_stored_header(pair.name)) continue;
        if (i >= r->query_header_count &&
            sdb__http_find_header(r->headers, r->query_header_count, pair.name))
            continue; /* the signed value in the query takes precedence */
        if (s3_equals(pair.name, "content-encoding")) {
            pair.value = stored_encoding(r, pair.value);
            if (!*pair.value) continue;
        }
        bytes += strlen(pair.name) + strlen(pair.value);
        pairs[a->metadata_count++] = pair;
    }
    if (bytes > METADATA_MAX_BYTES)
        return S3_FAIL(r, 400, "MetadataTooLarge", "the limit is %d bytes", METADATA_MAX_BYTES);
    a->metadata = pairs;
    a->content_type = s3_header(r, "content-type");
    a->label = s3_header(r, "x-amz-storage-class");
    r->options.storage = r->bucket.storage;
    if (a->label) TRY(sdb__s3api_storage_class(r, a->label, &r->options.storage));
    TRY(read_tagging_header(r));
    return sdb__s3api_read_acl(r);
}

static sdb_status add_overrides(struct s3api_request *r)
{
    for (size_t i = 0; i < r->query_count; i++) {
        const char *name = s3_after(r->query[i].name, "response-"), *value = r->query[i].value;

        if (!name) continue;
        if (!r->credential.role)
            return S3_BAD_REQUEST(r, "response-* parameters need a signed request");
        if (!sdb__http_is_field_value(value))
            return S3_BAD_ARGUMENT(r, "response-%s has a control character", name);
        if (s3_equals(name, "content-type")) r->content_type = value;
        else if (is_standard_header(name)) sdb__s3api_add_header(r, name, value);
    }
    return SDB_OK;
}

sdb_status sdb__s3api_add_attributes(struct s3api_request *r, const sdb_object *object)
{
    const sdb_object_attributes *a = &object->attributes;
    const char *cursor = a->tags;
    unsigned tags = 0;

    r->content_type = *a->content_type ? a->content_type : "binary/octet-stream";
    TRY(add_overrides(r));
    for (size_t i = 0; i < a->metadata_count; i++) {
        const char *name = a->metadata[i].name;

        if (is_stored_header(name) && !s3_query(r, S3_FORMAT(r, "response-%s", name)))
            sdb__s3api_add_header(r, name, a->metadata[i].value);
    }
    for (struct url_parameter item; sdb__url_query_next(&cursor, &item);) tags++;
    if (tags) sdb__s3api_add_header(r, "x-amz-tagging-count", S3_FORMAT(r, "%u", tags));
    if (!s3_equals(s3_label(object), "STANDARD"))
        sdb__s3api_add_header(r, "x-amz-storage-class", a->label);
    return SDB_OK;
}

/* ---- operations on a bucket or an object -------------------------------------------------- */

static sdb_status load(struct s3api_request *r, sdb_object_attributes *out_attributes)
{
    if (!*r->name.key) {
        TRY(sdb__s3api_config_get(r, S3_ACL_CONFIG, &out_attributes->acl));
        return sdb__s3api_config_get(r, TAGS_CONFIG, &out_attributes->tags);
    }
    TRY(sdb__s3api_open(r, &r->name, SDB_OBJECT_HEAD));
    sdb__s3api_add_version(r, sdb_object_info(r->reader)->version);
    *out_attributes = sdb_object_info(r->reader)->attributes;
    return SDB_OK;
}

static sdb_status store(struct s3api_request *r, const sdb_object_attributes *attributes)
{
    if (*r->name.key) return sdb_object_set_attributes(r->db, r->txn, &r->name, attributes);
    TRY(sdb__s3api_config_set(r, S3_ACL_CONFIG, attributes->acl));
    return sdb__s3api_config_set(r, TAGS_CONFIG, attributes->tags);
}

static sdb_status get_acl(struct s3api_request *r)
{
    sdb_object_attributes a;

    TRY(load(r, &a));
    write_text(&r->out, S3_OWNER "<AccessControlList>" GRANTEE "\"CanonicalUser\">" S3_ACCOUNT
                        "</Grantee><Permission>FULL_CONTROL</Permission></Grant>");
    if (s3_acl_is_public(a.acl)) write_text(&r->out, GROUP_GRANT("AllUsers", "READ"));
    if (s3_equals(a.acl, "public-read-write"))
        write_text(&r->out, GROUP_GRANT("AllUsers", "WRITE"));
    if (s3_equals(a.acl, "authenticated-read"))
        write_text(&r->out, GROUP_GRANT("AuthenticatedUsers", "READ"));
    write_text(&r->out, "</AccessControlList>");
    return SDB_OK;
}

static sdb_status put_acl(struct s3api_request *r)
{
    sdb_object_attributes a;

    if (r->xml || !s3_header(r, "x-amz-acl"))
        return S3_UNSUPPORTED(r, "only canned ACLs are supported; use the header x-amz-acl");
    TRY(load(r, &a));
    a.acl = r->options.attributes.acl;
    return store(r, &a);
}

static sdb_status get_tagging(struct s3api_request *r)
{
    sdb_object_attributes a;
    struct sigv4_pair tag;

    TRY(load(r, &a));
    if (!*a.tags && !*r->name.key) return S3_FAIL(r, 404, "NoSuchTagSet", "the bucket has no tags");
    write_text(&r->out, "<TagSet>");
    for (struct url_parameter item; sdb__url_query_next(&a.tags, &item);) {
        TRY(decode_tag(r, &item, &tag));
        write_text(&r->out, "<Tag>");
        sdb__s3api_xml_string(&r->out, "Key", tag.name);
        sdb__s3api_xml_string(&r->out, "Value", tag.value);
        write_text(&r->out, "</Tag>");
    }
    write_text(&r->out, "</TagSet>");
    return SDB_OK;
}

/* A DELETE has no document, and so sets no tags. */
static sdb_status replace_tagging(struct s3api_request *r)
{
    const struct xml_node *set = xml_child(r->xml, "TagSet");
    sdb_object_attributes a;

    if (r->operation->body_root) TRY(sdb__s3api_check_children(r, set, "", "Tag"));
    TRY(load(r, &a));
    TRY(sdb__s3api_read_tags(r, set, &a.tags));
    return store(r, &a);
}

const struct s3_operation sdb__s3api_attribute_operations[] = {
    {"GET", "acl", S3_BUCKET | S3_OBJECT, .reply_root = "AccessControlPolicy", .run = get_acl},
    {"PUT", "acl", S3_BUCKET | S3_OBJECT, .body_root = "AccessControlPolicy",
     .prepare = sdb__s3api_read_acl, .run = put_acl},
    {"GET", "tagging", S3_BUCKET | S3_OBJECT, .reply_root = "Tagging", .run = get_tagging},
    {"PUT", "tagging", S3_BUCKET | S3_OBJECT, .body_root = "Tagging", .run = replace_tagging},
    {"DELETE", "tagging", S3_BUCKET | S3_OBJECT, .run = replace_tagging},
    {0}};
