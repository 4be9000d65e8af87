/* SPDX-License-Identifier: Apache-2.0 */
/* s3_listings.c: pages of objects (versions 1 and 2 of the call), of versions and of uploads. */
#include <stdio.h>

#include "services/objects/s3/s3_api.h"

struct page {
    struct s3api_request *request;
    sdb_list_options options;
    bool is_encoded, is_truncated, omits_owner;
    uint64_t count, max;
    struct text_writer prefixes; /* they follow the entries */
    char last_key[SDB_OBJECT_KEY_MAX + 1], last_version[SDB_OBJECT_ID_SIZE];
};

static void write_key(struct page *page, struct text_writer *out, const char *name, const char *key)
{
    struct s3api_request *r = page->request;

    if (key && page->is_encoded) key = s3_checked(r, sdb__s3_encode(&r->arena, key, true));
    sdb__s3api_xml_string(out, name, key);
}

static void write_entry(struct page *page, const sdb_object *entry)
{
    static const char *const elements[] = {"Contents", "Version", "Upload"};
    const sdb_listing what = page->options.what;
    const char *element = entry->is_delete_marker ? "DeleteMarker" : elements[what];
    struct text_writer *out = &page->request->out;

    sdb__write_format(out, "<%s>", element);
    write_key(page, out, "Key", entry->key);
    sdb__s3api_xml_time(out, what == SDB_LIST_UPLOADS ? "Initiated" : "LastModified",
                        entry->modified_ms);
    if (what == SDB_LIST_VERSIONS) {
        sdb__s3api_xml_string(out, "VersionId", entry->version);
        xml_write_flag(out, "IsLatest", entry->is_latest);
    }
    if (what == SDB_LIST_UPLOADS) {
        sdb__s3api_xml_string(out, "UploadId", entry->version);
        write_text(out, S3_INITIATOR);
    } else if (!entry->is_delete_marker) {
        xml_write_etag(out, entry->etag);
        sdb__s3api_xml_number(out, "Size", entry->size);
    }
    if (!entry->is_delete_marker) sdb__s3api_xml_string(out, "StorageClass", s3_label(entry));
    sdb__write_format(out, "%s</%s>", page->omits_owner ? "" : S3_OWNER, element);
}

static sdb_status add_entry(void *context, const sdb_object *entry)
{
    struct page *page = context;

    if (page->count == page->max) {
        page->is_truncated = page->max != 0;
        return SDB_END;
    }
    page->count++;
    (void)snprintf(page->last_key, sizeof page->last_key, "%s", entry->key);
    memcpy(page->last_version, entry->version, sizeof page->last_version);
    if (entry->is_prefix) {
        write_text(&page->prefixes, "<CommonPrefixes>");
        write_key(page, &page->prefixes, "Prefix", entry->key);
        write_text(&page->prefixes, "</CommonPrefixes>");
    } else {
        write_entry(page, entry);
    }
    return SDB_OK;
}

static const char *or_empty(const char *text)
{
    return text ? text : "";
}

static const char *query_unless_empty(const struct s3api_request *r, const char *name)
{
    const char *value = s3_query(r, name);

    return value && *value ? value : NULL;
}

/* Writes all but the markers. */
static sdb_status write_page(struct s3api_request *r, struct page *page)
{
    const bool is_uploads = page->options.what == SDB_LIST_UPLOADS;
    const char *max_name = is_uploads ? "max-uploads" : "max-keys";
    const char *encoding = query_unless_empty(r, "encoding-type");
    sdb_status status;

    if (encoding && !s3_equals(encoding, "url"))
        return S3_BAD_ARGUMENT(r, "encoding-type must be url");
    page->request = r;
    page->is_encoded = encoding != NULL;
    page->prefixes.allocator = r->out.allocator;
    page->options.size = sizeof page->options;
    page->options.prefix = or_empty(s3_query(r, "prefix"));
    page->options.delimiter = query_unless_empty(r, "delimiter");
    page->max = S3_PAGE_MAX;
    TRY(sdb__s3api_number(r, max_name, s3_query(r, max_name), 0, INT32_MAX, &page->max));
    if (page->max > S3_PAGE_MAX) page->max = S3_PAGE_MAX;
    sdb__s3api_xml_string(&r->out, is_uploads ? "Bucket" : "Name", r->name.bucket);
    sdb__s3api_xml_string(&r->out, "EncodingType", encoding);
    write_key(page, &r->out, "Prefix", page->options.prefix);
    write_key(page, &r->out, "Delimiter", page->options.delimiter);
    sdb__s3api_xml_number(&r->out, is_uploads ? "MaxUploads" : "MaxKeys", page->max);
    status = sdb_object_list(r->db, r->txn, r->name.bucket, &page->options, add_entry, page);
    sdb__write_bytes(&r->out, page->prefixes.buffer.data, page->prefixes.buffer.size);
    r->is_out_of_memory |= page->prefixes.failed;
    writer_done(&page->prefixes);
    xml_write_flag(&r->out, "IsTruncated", page->is_truncated);
    return status;
}

/* A continuation token is a fixed prefix and the last key, percent-encoded. */
static sdb_status list_objects_v2(struct s3api_request *r)
{
    const char *token = query_unless_empty(r, "continuation-token"), *key = s3_after(token, "1.");
    struct page page = {.options.after = query_unless_empty(r, "start-after"),
                        .omits_owner = !s3_equals(s3_query(r, "fetch-owner"), "true")};

    if (token &&
        (!key || sdb__s3api_decode(r, key, strlen(key), false, &page.options.after) != SDB_OK))
        return S3_BAD_ARGUMENT(r, "the continuation token is not from this server");
    TRY(write_page(r, &page));
    sdb__s3api_xml_number(&r->out, "KeyCount", page.count);
    write_key(&page, &r->out, "StartAfter", s3_query(r, "start-after"));
    sdb__s3api_xml_string(&r->out, "ContinuationToken", s3_query(r, "continuation-token"));
    if (page.is_truncated)
        sdb__write_format(&r->out, "<NextContinuationToken>1.%s</NextContinuationToken>",
                          s3_checked(r, sdb__s3_encode(&r->arena, page.last_key, false)));
    return SDB_OK;
}

static sdb_status list_objects(struct s3api_request *r)
{
    struct page page = {.options.after = query_unless_empty(r, "marker")};

    if (s3_equals(s3_query(r, "list-type"), "2")) return list_objects_v2(r);
    TRY(write_page(r, &page));
    write_key(&page, &r->out, "Marker", or_empty(page.options.after));
    if (page.is_truncated) write_key(&page, &r->out, "NextMarker", page.last_key);
    return SDB_OK;
}

static sdb_status list_with_ids(struct s3api_request *r, sdb_listing what, const char *parameter,
                                const char *element)
{
    struct page page = {.options = {.what = what, .after = query_unless_empty(r, "key-marker"),
                                    .after_version = query_unless_empty(r, parameter)}};

    TRY(write_page(r, &page));
    write_key(&page, &r->out, "KeyMarker", or_empty(page.options.after));
    sdb__s3api_xml_string(&r->out, element, or_empty(page.options.after_version));
    if (!page.is_truncated) return SDB_OK;
    write_key(&page, &r->out, "NextKeyMarker", page.last_key);
    sdb__s3api_xml_string(&r->out, S3_FORMAT(r, "Next%s", element), page.last_version);
    return SDB_OK;
}

static sdb_status list_versions(struct s3api_request *r)
{
    return list_with_ids(r, SDB_LIST_VERSIONS, "version-id-marker", "VersionIdMarker");
}

static sdb_status list_uploads(struct s3api_request *r)
{
    return list_with_ids(r, SDB_LIST_UPLOADS, "upload-id-marker", "UploadIdMarker");
}

const struct s3_operation sdb__s3api_listing_operations[] = {
    {"GET", "", S3_BUCKET | S3_BUCKET_ACL | S3_LISTS_PREFIX, .reply_root = "ListBucketResult",
     .run = list_objects},
    {"GET", "versions", S3_BUCKET | S3_BUCKET_ACL | S3_LISTS_PREFIX,
     .reply_root = "ListVersionsResult", .run = list_versions},
    {"GET", "uploads", S3_BUCKET | S3_LISTS_PREFIX, .reply_root = "ListMultipartUploadsResult",
     .run = list_uploads},
    {0}};
