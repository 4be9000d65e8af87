/* SPDX-License-Identifier: Apache-2.0 */
/* s3_objects.c: gets, puts, copies and deletes objects, with ranges and conditions. */
#include <inttypes.h>

#include "engine/net/http_writer.h"
#include "engine/text/ascii_text.h"
#include "engine/text/timestamp.h"
#include "services/objects/s3/s3_api.h"

sdb_status sdb__s3api_open(struct s3api_request *r, const sdb_object_name *name, unsigned flags)
{
    const sdb_object *object;
    sdb_status status;

    sdb_object_close(r->reader);
    r->reader = NULL;
    status = sdb_object_open(r->db, r->txn, name, flags | SDB_OBJECT_MARKERS, &r->reader);
    if (status != SDB_OK && status != SDB_NOTFOUND) return status;
    object = status == SDB_OK ? sdb_object_info(r->reader) : NULL;
    TRY(sdb__s3api_check_object(r, name, object));
    if (object && !object->is_delete_marker) return SDB_OK;
    if (object) {
        sdb__s3api_add_header(r, "x-amz-delete-marker", "true");
        sdb__s3api_add_version(r, object->version);
    }
    if (!name->version) return S3_FAIL(r, 404, "NoSuchKey", "the key does not exist");
    return object ? S3_FAIL(r, 405, "MethodNotAllowed", "the version is a delete marker")
                  : S3_FAIL(r, 404, "NoSuchVersion", "the version does not exist");
}

/* ---- conditions --------------------------------------------------------------------------- */

/* Clients send ETags with and without quotes. */
static bool has_etag(const char *list, const char *etag)
{
    if (s3_equals(list, "*")) return true;
    for (size_t size; *(list += strspn(list, "\", ")); list += size) {
        size = strcspn(list, "\", ");
        if (size == strlen(etag) && memcmp(list, etag, size) == 0) return true;
    }
    return false;
}

static uint64_t seconds_of(const char *date)
{
    return date ? sdb__http_date_ms(date) / 1000 : 0;
}

static const char *prefixed_header(const struct s3api_request *r, const char *prefix,
                                   const char *name)
{
    for (size_t i = 0; i < r->header_count; i++)
        if (s3_equals(s3_after(r->headers[i].name, prefix), name)) return r->headers[i].value;
    return NULL;
}

/* Returns 200, 304 or 412 for r->reader, in the order of RFC 9110, section 13.2.2. */
static int evaluate_conditions(const struct s3api_request *r, const char *prefix)
{
    const sdb_object *object = sdb_object_info(r->reader);
    const char *match = prefixed_header(r, prefix, "match");
    const char *none_match = prefixed_header(r, prefix, "none-match");
    const uint64_t until = seconds_of(prefixed_header(r, prefix, "unmodified-since"));
    const uint64_t since = seconds_of(prefixed_header(r, prefix, "modified-since"));
    const uint64_t modified = object->modified_ms / 1000;

    if (match ? !has_etag(match, object->etag) : until && modified > until) return 412;
    if (none_match ? has_etag(none_match, object->etag) : since && modified <= since) return 304;
    return 200;
}

sdb_status sdb__s3api_read_conditions(struct s3api_request *r)
{
    const char *none_match = s3_header(r, "if-none-match");

    if (none_match && !s3_equals(none_match, "*"))
        return S3_UNSUPPORTED(r, "a write supports If-None-Match only with *");
    if (s3_header(r, "if-unmodified-since") || s3_header(r, "content-range"))
        return S3_UNSUPPORTED(r, "a write supports neither If-Unmodified-Since nor Content-Range");
    r->options.if_absent = none_match != NULL;
    r->options.if_match = s3_unquote(r, s3_header(r, "if-match"));
    return SDB_OK;
}

/* ---- reads -------------------------------------------------------------------------------- */

/* As in S3, a malformed Range or a list of ranges selects the whole object. */
static sdb_status select_range(struct s3api_request *r, const sdb_object *object)
{
    const char *text = s3_after(s3_header(r, "range"), "bytes=");
    const char *validator = s3_header(r, "if-range");
    uint64_t first = 0, last = UINT64_MAX;
    const bool has_first = text && ascii_read_number(&text, &first);

    r->length = object->size;
    text = s3_after(text, "-");
    if (!text || (!ascii_read_number(&text, &last) && !has_first) || *text || last < first)
        return SDB_OK;
    if (validator && !has_etag(validator, object->etag) &&
        seconds_of(validator) != object->modified_ms / 1000)
        return SDB_OK;
    if (!has_first) first = last < object->size ? object->size - last : 0;
    if (first >= object->size) {
        sdb__s3api_add_header(r, "Content-Range", S3_FORMAT(r, "bytes */%" PRIu64, object->size));
        return S3_FAIL(r, 416, "InvalidRange", "the object has %" PRIu64 " bytes", object->size);
    }
    r->offset = first;
    r->length = (has_first && last < object->size ? last + 1 : object->size) - first;
    r->http_status = 206;
    return SDB_OK;
}

static sdb_status select_part(struct s3api_request *r, const sdb_object *object, const char *text)
{
    uint64_t number = 0;

    TRY(sdb__s3api_number(r, "partNumber", text, 1, SDB_OBJECT_PARTS_MAX, &number));
    if (s3_header(r, "range")) return S3_BAD_REQUEST(r, "give either Range or partNumber");
    if (sdb_object_part_range(r->reader, (unsigned)number, &r->offset, &r->length) != SDB_OK)
        return S3_FAIL(r, 416, "InvalidPartNumber", "the object has no such part");
    if (object->parts)
        sdb__s3api_add_header(r, "x-amz-mp-parts-count", S3_FORMAT(r, "%u", object->parts));
    if (r->length) r->http_status = 206;
    return SDB_OK;
}

static void add_validators(struct s3api_request *r, const sdb_object *object)
{
    char line[HTTP_DATE_LINE_SIZE + 1];

    sdb__http_format_date_line(object->modified_ms / 1000, line);
    line[strcspn(line, "\r")] = '\0';
    sdb__s3api_add_header(r, "Last-Modified", line + strlen("Date: "));
    sdb__s3api_add_header(r, "ETag", S3_FORMAT(r, "\"%s\"", object->etag));
    sdb__s3api_add_version(r, object->version);
}

static sdb_status get_object(struct s3api_request *r)
{
    const char *part = s3_query(r, "partNumber");
    const sdb_object *object;

    TRY(sdb__s3api_open(r, &r->name, r->http->is_head && !part ? SDB_OBJECT_HEAD : 0));
    object = sdb_object_info(r->reader);
    r->http_status = evaluate_conditions(r, "if-");
    if (r->http_status == 412) return FAIL(SDB_CONSTRAINT, "a condition does not hold");
    if (r->http_status == 200) TRY(part ? select_part(r, object, part) : select_range(r, object));
    TRY(sdb__s3api_add_attributes(r, object));
    add_validators(r, object);
    sdb__s3api_add_header(r, "Accept-Ranges", "bytes");
    if (r->http_status == 304)
        r->content_type = NULL;
    else if (r->http_status == 206)
        sdb__s3api_add_header(r, "Content-Range",
                              S3_FORMAT(r, "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64, r->offset,
                                        r->offset + r->length - 1, object->size));
    else if (r->length == object->size && s3_equals(s3_header(r, "x-amz-checksum-mode"), "ENABLED"))
        sdb__s3api_add_checksum(r, NULL, object->attributes.checksum, true);
    return SDB_OK;
}

static sdb_status write_object_parts(struct s3api_request *r, unsigned count)
{
    static const char max_name[] = "x-amz-max-parts", marker_name[] = "x-amz-part-number-marker";
    uint64_t max = S3_PAGE_MAX, last = 0, offset, size;

    TRY(sdb__s3api_number(r, max_name, s3_header(r, max_name), 0, INT32_MAX, &max));
    TRY(sdb__s3api_number(r, marker_name, s3_header(r, marker_name), 0, INT32_MAX, &last));
    if (max > S3_PAGE_MAX) max = S3_PAGE_MAX;
    write_text(&r->out, "<ObjectParts>");
    sdb__s3api_xml_number(&r->out, "PartsCount", count);
    sdb__s3api_xml_number(&r->out, "MaxParts", max);
    sdb__s3api_xml_number(&r->out, "PartNumberMarker", last);
    for (; max && last < count; max--) {
        TRY(sdb_object_part_range(r->reader, (unsigned)++last, &offset, &size));
        write_text(&r->out, "<Part>");
        sdb__s3api_xml_number(&r->out, "PartNumber", last);
        sdb__s3api_xml_number(&r->out, "Size", size);
        write_text(&r->out, "</Part>");
    }
    sdb__s3api_xml_number(&r->out, "NextPartNumberMarker", last);
    xml_write_flag(&r->out, "IsTruncated", last < count);
    write_text(&r->out, "</ObjectParts>");
    return SDB_OK;
}

static sdb_status get_object_attributes(struct s3api_request *r)
{
    const sdb_object *object;

    TRY(sdb__s3api_open(r, &r->name, 0));
    object = sdb_object_info(r->reader);
    add_validators(r, object);
    sdb__s3api_xml_string(&r->out, "ETag", object->etag);
    sdb__s3api_xml_string(&r->out, "StorageClass", s3_label(object));
    sdb__s3api_xml_number(&r->out, "ObjectSize", object->size);
    if (object->parts) TRY(write_object_parts(r, object->parts));
    write_text(&r->out, "<Checksum>");
    sdb__s3api_add_checksum(r, &r->out, object->attributes.checksum, true);
    write_text(&r->out, "</Checksum>");
    return SDB_OK;
}

/* ---- writes ------------------------------------------------------------------------------- */

static sdb_status prepare_put(struct s3api_request *r)
{
    if (r->name.version || s3_query(r, "partNumber"))
        return S3_BAD_ARGUMENT(r, "a PUT takes no versionId, and partNumber needs uploadId");
    TRY(sdb__s3api_read_conditions(r));
    return sdb__s3api_read_attributes(r);
}

sdb_status sdb__s3api_commit_object(struct s3api_request *r, sdb_object_result *out_result)
{
    TRY(sdb_object_writer_commit(r->writer, r->txn, &r->name, &r->options, out_result));
    sdb__s3api_add_header(r, "ETag", S3_FORMAT(r, "\"%s\"", out_result->etag));
    sdb__s3api_add_version(r, out_result->version);
    sdb__s3api_add_checksum(r, NULL, r->options.attributes.checksum, true);
    return SDB_OK;
}

static sdb_status put_object(struct s3api_request *r)
{
    sdb_object_result result;

    return sdb__s3api_commit_object(r, &result);
}

sdb_status sdb__s3api_open_source(struct s3api_request *r, unsigned flags,
                                  sdb_object_name *out_name)
{
    sdb_bucket bucket;

    TRY(sdb__s3api_parse_copy_source(r, out_name));
    if (r->credential.role &&
        sdb_bucket_get(r->db, r->txn, out_name->bucket, &bucket) == SDB_NOTFOUND)
        return S3_FAIL(r, 404, "NoSuchBucket", "the source bucket does not exist");
    TRY(sdb__s3api_open(r, out_name, flags));
    if (evaluate_conditions(r, "x-amz-copy-source-if-") == 200) return SDB_OK;
    return FAIL(SDB_CONSTRAINT, "a condition on the source does not hold");
}

void sdb__s3api_report_copy(struct s3api_request *r, const sdb_object_result *result,
                            const char *checksum)
{
    const char *version = sdb_object_info(r->reader)->version;

    if (!s3_equals(version, "null"))
        sdb__s3api_add_header(r, "x-amz-copy-source-version-id", version);
    xml_write_etag(&r->out, result->etag);
    sdb__s3api_xml_time(&r->out, "LastModified", result->modified_ms);
    sdb__s3api_add_checksum(r, &r->out, checksum, false);
}

static sdb_status read_directive(struct s3api_request *r, const char *name, bool *out_is_copied)
{
    const char *value = s3_header(r, name);

    *out_is_copied = !value || s3_equals(value, "COPY");
    if (*out_is_copied || s3_equals(value, "REPLACE")) return SDB_OK;
    return S3_BAD_ARGUMENT(r, "%s must be COPY or REPLACE", name);
}

sdb_status sdb__s3api_copy_data(struct s3api_request *r)
{
    const uint64_t end = r->offset + r->length;
    sdb_slice block;

    TRY(sdb_object_writer_open(r->db, r->options.storage, &r->writer));
    for (uint64_t at = r->offset; at < end; at += block.size) {
        if (sdb__jobs_cancelled(r->service->server))
            return FAIL(SDB_BUSY, "the server is shutting down");
        TRY(sdb_object_read(r->reader, at, &block));
        if (block.size > end - at) block.size = (size_t)(end - at);
        sdb__s3api_payload_observe(r, block.data, block.size);
        TRY(sdb_object_write(r->writer, block.data, block.size));
    }
    return sdb_object_writer_finish(r->writer, NULL);
}

/* Data that changes its class cannot be shared. It is copied once, before the transaction. */
static sdb_status stage_copy(struct s3api_request *r)
{
    const sdb_object *object;
    sdb_object_name source;
    sdb_status status;

    TRY(sdb_txn_begin(r->db, SDB_TXN_READ, &r->txn));
    status = sdb__s3api_open_source(r, 0, &source);
    sdb_txn_abort(r->txn);
    r->txn = NULL;
    TRY(status);
    object = sdb_object_info(r->reader);
    if (object->storage == r->options.storage || object->size <= SDB_OBJECT_INLINE_MAX)
        return SDB_OK;
    r->length = object->size;
    r->staged_etag = S3_FORMAT(r, "%s", object->etag);
    return sdb__s3api_copy_data(r);
}

/* A staged copy keeps the version that it has read, unless it would undo a write to its own key. */
static sdb_status refresh_source(struct s3api_request *r, sdb_object_name *out_source)
{
    if (!r->staged_etag) return sdb__s3api_open_source(r, SDB_OBJECT_HEAD, out_source);
    TRY(sdb__s3api_parse_copy_source(r, out_source));
    if (!s3_equals(out_source->bucket, r->name.bucket) || !s3_equals(out_source->key, r->name.key))
        return SDB_OK;
    TRY(sdb__s3api_open_source(r, SDB_OBJECT_HEAD, out_source));
    if (s3_equals(r->staged_etag, sdb_object_info(r->reader)->etag)) return SDB_OK;
    return S3_FAIL(r, 503, "SlowDown", "the object was overwritten during the copy; try again");
}

/* For a copy that keeps the metadata and the tags: whether it asks for no other change either. */
static bool is_idle_copy(const struct s3api_request *r, const sdb_object_name *source)
{
    const sdb_object *object = sdb_object_info(r->reader);
    const char *label = object->attributes.label;

    return s3_equals(source->bucket, r->name.bucket) && s3_equals(source->key, r->name.key) &&
           !source->version && !s3_header(r, "x-amz-acl") && !r->options.attributes.label &&
           !s3_header(r, "x-amz-checksum-algorithm") &&
           (!label || !*label || s3_equals(label, "STANDARD")) &&
           (object->storage == r->options.storage || object->size <= SDB_OBJECT_INLINE_MAX);
}

/* The ACL and the storage class are never inherited. */
static sdb_status copy_object(struct s3api_request *r)
{
    sdb_object_options options = r->options;
    sdb_object_attributes *to = &options.attributes;
    const sdb_object_attributes *from;
    bool copies_metadata, copies_tags;
    sdb_object_result result;
    sdb_object_name source;

    TRY(read_directive(r, "x-amz-metadata-directive", &copies_metadata));
    TRY(read_directive(r, "x-amz-tagging-directive", &copies_tags));
    TRY(refresh_source(r, &source));
    if (copies_metadata && copies_tags && is_idle_copy(r, &source))
        return S3_BAD_REQUEST(r, "this copy of an object onto itself changes nothing; to replace "
                                 "its metadata, send x-amz-metadata-directive: REPLACE");
    from = &sdb_object_info(r->reader)->attributes;
    to->checksum = from->checksum;
    if (copies_tags) to->tags = from->tags;
    if (copies_metadata) {
        to->content_type = from->content_type;
        to->metadata = from->metadata;
        to->metadata_count = from->metadata_count;
    }
    if (r->staged_etag)
        TRY(sdb_object_writer_commit(r->writer, r->txn, &r->name, &options, &result));
    else
        TRY(sdb_object_copy(r->db, r->txn, &source, &r->name, &options, &result));
    sdb__s3api_add_version(r, result.version);
    sdb__s3api_report_copy(r, &result, to->checksum);
    return SDB_OK;
}

static sdb_status delete_one(struct s3api_request *r, sdb_object_result *out_result)
{
    TRY(sdb__s3api_check_delete(r));
    return sdb_object_delete(r->db, r->txn, &r->name, &r->options, out_result);
}

static sdb_status delete_object(struct s3api_request *r)
{
    sdb_object_result result;

    TRY(delete_one(r, &result));
    sdb__s3api_add_version(r, result.version);
    if (result.is_delete_marker) sdb__s3api_add_header(r, "x-amz-delete-marker", "true");
    return SDB_OK;
}

/* A bad key, a refusal or a failed condition is reported, and the other keys are deleted. */
static sdb_status delete_listed(struct s3api_request *r, const struct xml_node *node, bool is_quiet)
{
    sdb_object_result result;
    const char *code;
    sdb_status status;

    TRY(sdb__s3api_check_children(r, node, "Key VersionId ETag", ""));
    r->name.key = xml_text(node, "Key");
    r->name.version = xml_text(node, "VersionId");
    r->options.if_match = s3_unquote(r, xml_text(node, "ETag"));
    if (!r->name.key) return S3_BAD_XML(r, "an Object needs a Key");
    TRY(sdb__s3api_check_scope(r, &r->name, true));
    if (s3_equals(r->name.version, "")) r->name.version = NULL;
    status = delete_one(r, &result);
    code = r->error_code                                  ? r->error_code
           : status == SDB_CONSTRAINT                     ? "PreconditionFailed"
           : status == SDB_NOTFOUND                       ? "NoSuchKey"
           : status == SDB_INVALID || status == SDB_LIMIT ? "InvalidArgument"
                                                          : NULL;
    r->error_code = NULL;
    r->http_status = 0;
    if (status == SDB_OK ? is_quiet : !code) return status;
    write_text(&r->out, code ? "<Error>" : "<Deleted>");
    sdb__s3api_xml_string(&r->out, "Key", r->name.key);
    sdb__s3api_xml_string(&r->out, "VersionId", r->name.version);
    if (code) {
        char message[256];

        ascii_copy_printable(message, sizeof message, sdb_errmsg());
        sdb__s3api_xml_string(&r->out, "Code", code);
        sdb__s3api_xml_string(&r->out, "Message", message);
    } else if (result.is_delete_marker) {
        xml_write_flag(&r->out, "DeleteMarker", true);
        sdb__s3api_xml_string(&r->out, "DeleteMarkerVersionId", result.version);
    }
    write_text(&r->out, code ? "</Error>" : "</Deleted>");
    return SDB_OK;
}

static sdb_status delete_objects(struct s3api_request *r)
{
    const bool is_quiet = s3_equals(xml_text(r->xml, "Quiet"), "true");
    size_t count = 0;

    TRY(sdb__s3api_check_children(r, r->xml, "Quiet", "Object"));
    for (const struct xml_node *node = xml_child(r->xml, "Object"); node; node = xml_next(node)) {
        if (++count > S3_PAGE_MAX)
            return S3_BAD_XML(r, "a request deletes at most %d objects", S3_PAGE_MAX);
        TRY(delete_listed(r, node, is_quiet));
    }
    return SDB_OK;
}

const struct s3_operation sdb__s3api_object_operations[] = {
    {"GET", "", S3_OBJECT | S3_OBJECT_ACL, .prepare = get_object},
    {"HEAD", "", S3_OBJECT | S3_OBJECT_ACL, .prepare = get_object},
    {"PUT", "", S3_OBJECT | S3_BUCKET_ACL | S3_SETS_ATTRIBUTES | S3_UPLOAD | S3_BATCHED,
     .prepare = prepare_put, .run = put_object},
    {"PUT", "", S3_OBJECT | S3_SETS_ATTRIBUTES | S3_COPY, .reply_root = "CopyObjectResult",
     .prepare = prepare_put, .stage = stage_copy, .run = copy_object},
    {"DELETE", "", S3_OBJECT | S3_BUCKET_ACL | S3_BATCHED, .prepare = sdb__s3api_read_conditions,
     .run = delete_object},
    {"POST", "delete", S3_BUCKET | S3_BUCKET_ACL | S3_CHECKS_SCOPE | S3_MANY_KEYS, "Delete",
     "DeleteResult", .run = delete_objects},
    {"GET", "attributes", S3_OBJECT, .reply_root = "GetObjectAttributesResponse",
     .run = get_object_attributes},
    {0}};
