/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_multipart.c: multipart uploads.
 *
 * The checksum attribute of an upload is "ALGORITHM:TYPE". The object's checksum is computed from
 * those of the parts: a COMPOSITE one is the checksum of their concatenation, and a FULL_OBJECT one
 * combines their CRCs.
 */
#include <inttypes.h>

#include "engine/text/ascii_text.h"
#include "services/objects/s3/s3_api.h"

/* Opens the upload as r->reader, and puts its id in r->name. */
static sdb_status find_upload(struct s3api_request *r)
{
    sdb_status status;

    sdb_object_close(r->reader);
    r->reader = NULL;
    r->name.version = s3_query(r, "uploadId");
    status = sdb_multipart_open(r->db, r->txn, &r->name, &r->reader);
    return status == SDB_INVALID ? SDB_NOTFOUND : status;
}

static sdb_status require_upload(struct s3api_request *r, sdb_status lookup)
{
    if (lookup != SDB_NOTFOUND) return lookup;
    return S3_FAIL(r, 404, "NoSuchUpload", "the upload is unknown, aborted or completed");
}

static sdb_status open_upload(struct s3api_request *r)
{
    return require_upload(r, find_upload(r));
}

static void write_name(struct s3api_request *r)
{
    sdb__s3api_xml_string(&r->out, "Bucket", r->name.bucket);
    sdb__s3api_xml_string(&r->out, "Key", r->name.key);
}

static sdb_status choose_checksum(struct s3api_request *r, const char *name)
{
    const enum s3_algorithm algorithm = sdb__s3api_algorithm_find(name);
    const char *type = s3_header(r, "x-amz-checksum-type");

    if (!algorithm) return S3_UNSUPPORTED(r, "the checksum %s is not supported", name);
    name = sdb__s3api_algorithms[algorithm].name;
    if (!type) type = algorithm == S3_CRC64NVME ? "FULL_OBJECT" : "COMPOSITE";
    if (!s3_equals(type, "COMPOSITE") && (!s3_equals(type, "FULL_OBJECT") || algorithm >= S3_SHA1))
        return S3_BAD_REQUEST(r, "the checksum type must be COMPOSITE or, for a CRC, FULL_OBJECT");
    r->options.attributes.checksum = S3_FORMAT(r, "%s:%s", name, type);
    sdb__s3api_add_header(r, "x-amz-checksum-algorithm", name);
    sdb__s3api_add_header(r, "x-amz-checksum-type", type);
    return SDB_OK;
}

static sdb_status create_upload(struct s3api_request *r)
{
    const char *algorithm = s3_header(r, "x-amz-checksum-algorithm");
    sdb_object_result result;

    if (algorithm) TRY(choose_checksum(r, algorithm));
    TRY(sdb_multipart_begin(r->db, r->txn, &r->name, &r->options, &result));
    write_name(r);
    sdb__s3api_xml_string(&r->out, "UploadId", result.version);
    return SDB_OK;
}

static sdb_status abort_upload(struct s3api_request *r)
{
    TRY(open_upload(r));
    return sdb_multipart_abort(r->db, r->txn, &r->name);
}

/* ---- parts -------------------------------------------------------------------------------- */

/* The upload's checksum is computed even if the request has none. */
static sdb_status adopt_algorithm(struct s3api_request *r)
{
    const enum s3_algorithm algorithm =
        sdb__s3api_algorithm_find(sdb_object_info(r->reader)->attributes.checksum);

    if (!algorithm) return SDB_OK;
    if (r->payload.checksum.algorithm && r->payload.checksum.algorithm != algorithm)
        return S3_BAD_REQUEST(r, "the upload uses %s", sdb__s3api_algorithms[algorithm].name);
    r->payload.checksum.algorithm = algorithm;
    return SDB_OK;
}

static sdb_status read_part_number(struct s3api_request *r, const char *text, unsigned *out_number)
{
    uint64_t number = 0;

    TRY(sdb__s3api_number(r, "a part number", text ? text : "", 1, SDB_OBJECT_PARTS_MAX, &number));
    *out_number = (unsigned)number;
    return SDB_OK;
}

static sdb_status prepare_part(struct s3api_request *r)
{
    TRY(read_part_number(r, s3_query(r, "partNumber"), &r->part_number));
    TRY(open_upload(r));
    r->options.storage = sdb_object_info(r->reader)->storage;
    return adopt_algorithm(r);
}

static sdb_status put_part(struct s3api_request *r)
{
    const char *checksum = r->options.attributes.checksum;
    sdb_object_result result;
    const sdb_status status =
        sdb_multipart_put(r->writer, r->txn, &r->name, r->part_number, checksum, &result);

    if (status == SDB_NOTFOUND) TRY(open_upload(r));
    TRY(status);
    if (r->operation->flags & S3_COPY) {
        sdb__s3api_report_copy(r, &result, checksum);
    } else {
        sdb__s3api_add_header(r, "ETag", S3_FORMAT(r, "\"%s\"", result.etag));
        sdb__s3api_add_checksum(r, NULL, checksum, false);
    }
    return SDB_OK;
}

static sdb_status prepare_part_copy(struct s3api_request *r)
{
    const char *range = s3_header(r, "x-amz-copy-source-range"), *at = s3_after(range, "bytes=");
    sdb_object_name source;
    uint64_t last = 0;

    TRY(prepare_part(r));
    TRY(sdb__s3api_open_source(r, 0, &source));
    r->length = sdb_object_info(r->reader)->size;
    if (range) {
        at = at && ascii_read_number(&at, &r->offset) ? s3_after(at, "-") : NULL;
        if (!at || !ascii_read_number(&at, &last) || *at || last < r->offset)
            return S3_BAD_ARGUMENT(r, "x-amz-copy-source-range must be bytes=FIRST-LAST");
        if (last >= r->length)
            return S3_FAIL(r, 400, "InvalidRange", "the source has %" PRIu64 " bytes", r->length);
        r->length = last - r->offset + 1;
    }
    if (r->length <= r->service->max_put_size) return SDB_OK;
    return S3_FAIL(r, 400, "EntityTooLarge", "the part is larger than s3.max_put_size");
}

static sdb_status copy_part_data(struct s3api_request *r)
{
    TRY(sdb__s3api_copy_data(r));
    return sdb__s3api_finish_checksum(r, "");
}

struct part_page {
    struct s3api_request *request;
    uint64_t room, last;
    bool is_truncated;
};

static sdb_status write_part(void *context, const sdb_object *part)
{
    struct part_page *page = context;
    struct text_writer *out = &page->request->out;

    page->is_truncated = !page->room--;
    if (page->is_truncated) return SDB_END;
    page->last = part->parts;
    write_text(out, "<Part>");
    sdb__s3api_xml_number(out, "PartNumber", part->parts);
    sdb__s3api_xml_time(out, "LastModified", part->modified_ms);
    xml_write_etag(out, part->etag);
    sdb__s3api_xml_number(out, "Size", part->size);
    sdb__s3api_add_checksum(page->request, out, part->attributes.checksum, false);
    write_text(out, "</Part>");
    return SDB_OK;
}

static sdb_status list_parts(struct s3api_request *r)
{
    struct part_page page = {.request = r, .room = S3_PAGE_MAX};

    TRY(sdb__s3api_number(r, "max-parts", s3_query(r, "max-parts"), 0, INT32_MAX, &page.room));
    TRY(sdb__s3api_number(r, "part-number-marker", s3_query(r, "part-number-marker"), 0,
                          SDB_OBJECT_PARTS_MAX, &page.last));
    TRY(open_upload(r));
    if (page.room > S3_PAGE_MAX) page.room = S3_PAGE_MAX;
    write_name(r);
    write_text(&r->out, S3_INITIATOR S3_OWNER);
    sdb__s3api_xml_string(&r->out, "UploadId", r->name.version);
    sdb__s3api_xml_string(&r->out, "StorageClass", s3_label(sdb_object_info(r->reader)));
    sdb__s3api_xml_number(&r->out, "MaxParts", page.room);
    sdb__s3api_xml_number(&r->out, "PartNumberMarker", page.last);
    TRY(sdb_multipart_list(r->db, r->txn, &r->name, (unsigned)page.last, write_part, &page));
    sdb__s3api_xml_number(&r->out, "NextPartNumberMarker", page.last);
    xml_write_flag(&r->out, "IsTruncated", page.is_truncated);
    return SDB_OK;
}

/* ---- completion --------------------------------------------------------------------------- */

struct completion {
    struct s3api_request *request;
    sdb_object_part *parts;
    size_t count, found;
    const struct xml_node *node; /* of parts[found] */
    uint64_t size;
    bool is_composite;
};

static sdb_status read_parts(struct s3api_request *r, struct completion *c)
{
    size_t count = 0;

    TRY(sdb__s3api_check_children(r, r->xml, "", "Part"));
    c->node = r->xml->first;
    for (const struct xml_node *node = c->node; node; node = node->next) count++;
    if (!count) return S3_BAD_XML(r, "an upload needs at least one Part");
    c->parts = sdb__arena_alloc(&r->arena, count * sizeof *c->parts);
    if (!c->parts) return SDB_NOMEM;
    for (const struct xml_node *node = c->node; node; node = node->next, c->count++) {
        sdb_object_part *part = &c->parts[c->count];

        TRY(read_part_number(r, xml_text(node, "PartNumber"), &part->number));
        part->etag = s3_unquote(r, xml_text(node, "ETag"));
        if (!part->etag) return S3_BAD_XML(r, "a Part needs an ETag");
        if (c->count && part->number <= part[-1].number)
            return S3_FAIL(r, 400, "InvalidPartOrder", "part numbers must ascend");
    }
    return SDB_OK;
}

/* Walks the stored parts beside the listed ones, and stops at the first that differs. */
static sdb_status match_part(void *context, const sdb_object *part)
{
    struct completion *c = context;
    struct s3_checksum *sum = &c->request->payload.checksum;
    const enum s3_algorithm algorithm = sdb__s3api_algorithm_find(part->attributes.checksum);
    const struct s3_algorithm_info *info = &sdb__s3api_algorithms[algorithm];
    const char *stored = s3_after(strchr(part->attributes.checksum, ':'), ":");
    const char *claimed = xml_text(c->node, info->element);
    uint8_t digest[S3_DIGEST_MAX];

    if (part->parts != c->parts[c->found].number) return SDB_OK;
    if (!s3_equals(part->etag, c->parts[c->found].etag) || (claimed && !s3_equals(stored, claimed)))
        return SDB_END;
    if (sum->algorithm) {
        if (algorithm != sum->algorithm || !stored ||
            !sdb__s3api_digest_decode(stored, info->size, digest))
            return SDB_END;
        if (c->is_composite) sdb__s3api_checksum_add(sum, digest, info->size);
        else sdb__s3api_checksum_combine(sum, digest, part->size);
    }
    c->size += part->size;
    c->node = c->node->next;
    return ++c->found < c->count ? SDB_OK : SDB_END;
}

static sdb_status verify_parts(struct s3api_request *r, struct completion *c)
{
    const char *size = s3_header(r, "x-amz-mp-object-size");

    TRY(adopt_algorithm(r));
    sdb__s3api_checksum_reset(&r->payload.checksum);
    c->is_composite = r->payload.checksum.algorithm >= S3_SHA1 ||
                      strstr(sdb_object_info(r->reader)->attributes.checksum, ":COMPOSITE");
    TRY(sdb_multipart_list(r->db, r->txn, &r->name, 0, match_part, c));
    if (c->found < c->count)
        return S3_FAIL(r, 400, "InvalidPart", "part %u is missing, or has another ETag or checksum",
                       c->parts[c->found].number);
    if (size && !s3_equals(size, S3_FORMAT(r, "%" PRIu64, c->size)))
        return S3_BAD_REQUEST(r, "the parts have %" PRIu64 " bytes, not %s", c->size, size);
    return sdb__s3api_finish_checksum(r, c->is_composite ? S3_FORMAT(r, "-%zu", c->count) : "");
}

/* The upload is gone, but the store recognizes a retry of the request that completed it. */
static sdb_status repeat_completion(struct s3api_request *r, const struct completion *c,
                                    sdb_object_result *out_result)
{
    TRY(require_upload(r, sdb_multipart_complete(r->db, r->txn, &r->name, c->parts, c->count, 0,
                                                 NULL, out_result)));
    r->name.version = NULL;
    TRY(sdb_object_open(r->db, r->txn, &r->name, SDB_OBJECT_HEAD, &r->reader));
    r->options.attributes.checksum =
        S3_FORMAT(r, "%s", sdb_object_info(r->reader)->attributes.checksum);
    return SDB_OK;
}

static sdb_status complete_upload(struct s3api_request *r)
{
    struct completion c = {.request = r};
    sdb_object_result result;
    sdb_status status;

    TRY(read_parts(r, &c));
    status = find_upload(r);
    if (status == SDB_NOTFOUND) {
        status = repeat_completion(r, &c, &result);
    } else if (status == SDB_OK) {
        TRY(verify_parts(r, &c));
        status = sdb_multipart_complete(r->db, r->txn, &r->name, c.parts, c.count,
                                        r->service->min_part_size, &r->options, &result);
    }
    if (status == SDB_LIMIT)
        return S3_FAIL(r, 400, "EntityTooSmall", "%s", S3_FORMAT(r, "%s", sdb_errmsg()));
    TRY(status);
    sdb__s3api_add_version(r, result.version);
    sdb__s3api_xml_string(&r->out, "Location",
                          S3_FORMAT(r, "%s://%s%s", r->service->server->tls ? "https" : "http",
                                    r->http->host, r->http->path));
    write_name(r);
    xml_write_etag(&r->out, result.etag);
    sdb__s3api_add_checksum(r, &r->out, r->options.attributes.checksum, true);
    return SDB_OK;
}

const struct s3_operation sdb__s3api_multipart_operations[] = {
    {"POST", "uploads", S3_OBJECT | S3_BUCKET_ACL | S3_SETS_ATTRIBUTES,
     .reply_root = "InitiateMultipartUploadResult", .prepare = sdb__s3api_read_attributes,
     .run = create_upload},
    {"PUT", "uploadId", S3_OBJECT | S3_BUCKET_ACL | S3_UPLOAD | S3_BATCHED, .prepare = prepare_part,
     .run = put_part},
    {"PUT", "uploadId", S3_OBJECT | S3_COPY, .reply_root = "CopyPartResult",
     .prepare = prepare_part_copy, .stage = copy_part_data, .run = put_part},
    {"POST", "uploadId", S3_OBJECT | S3_BUCKET_ACL | S3_COMPLETES, "CompleteMultipartUpload",
     "CompleteMultipartUploadResult", .prepare = sdb__s3api_read_conditions,
     .run = complete_upload},
    {"DELETE", "uploadId", S3_OBJECT | S3_BUCKET_ACL, .run = abort_upload},
    {"GET", "uploadId", S3_OBJECT, .reply_root = "ListPartsResult", .run = list_parts},
    {0}};
