/* SPDX-License-Identifier: Apache-2.0 */
/* s3_buckets.c: creates, lists and deletes buckets, and keeps their configuration. */
#include <stdio.h>

#include "services/objects/s3/s3_api.h"

enum { BUCKETS_PAGE_MAX = 10000 };

sdb_status sdb__s3api_config_get(struct s3api_request *r, const char *name, const char **out_text)
{
    sdb_slice value;

    TRY(sdb_bucket_config_get(r->db, r->txn, r->name.bucket, name, &value));
    *out_text = value.size ? S3_FORMAT(r, "%.*s", (int)value.size, (const char *)value.data) : "";
    return SDB_OK;
}

sdb_status sdb__s3api_config_set(struct s3api_request *r, const char *name, const char *text)
{
    return sdb_bucket_config_set(r->db, r->txn, r->name.bucket, name,
                                 (sdb_slice){text, strlen(text)});
}

static sdb_status list_buckets(struct s3api_request *r)
{
    const char *prefix = s3_query(r, "prefix"), *token = s3_query(r, "continuation-token");
    uint64_t room = BUCKETS_PAGE_MAX;
    sdb_bucket bucket = {0}, last = {0};
    struct token_scope scope;
    sdb_status status;

    TRY(sdb__auth_scope(r->service->server, r->credential, &scope));
    TRY(sdb__s3api_number(r, "max-buckets", s3_query(r, "max-buckets"), 1, room, &room));
    if (token) (void)snprintf(bucket.name, sizeof bucket.name, "%s", token);
    write_text(&r->out, S3_OWNER "<Buckets>");
    while ((status = sdb_bucket_next(r->db, r->txn, &bucket)) == SDB_OK) {
        if (prefix && !s3_after(bucket.name, prefix)) continue;
        if (!sdb__scope_lists(&scope, SCOPE_BUCKET, bucket.name)) continue;
        if (!room--) break;
        write_text(&r->out, "<Bucket>");
        sdb__s3api_xml_string(&r->out, "Name", bucket.name);
        sdb__s3api_xml_time(&r->out, "CreationDate", bucket.created_ms);
        write_text(&r->out, "</Bucket>");
        last = bucket;
    }
    write_text(&r->out, "</Buckets>");
    sdb__s3api_xml_string(&r->out, "Prefix", prefix);
    if (status == SDB_OK) sdb__s3api_xml_string(&r->out, "ContinuationToken", last.name);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status create_bucket(struct s3api_request *r)
{
    const sdb_status status = sdb_bucket_create(r->db, r->txn, r->name.bucket,
                                                sdb__objects_default_storage(r->service->server));

    if (status == SDB_EXISTS)
        return S3_FAIL(r, 409, "BucketAlreadyOwnedByYou", "the bucket already exists");
    if (status == SDB_INVALID)
        return S3_FAIL(r, 400, "InvalidBucketName", "%s", S3_FORMAT(r, "%s", sdb_errmsg()));
    TRY(status);
    sdb__s3api_add_header(r, "Location", S3_FORMAT(r, "/%s", r->name.bucket));
    return sdb__s3api_config_set(r, S3_ACL_CONFIG, r->options.attributes.acl);
}

static sdb_status delete_bucket(struct s3api_request *r)
{
    const sdb_status status = sdb_bucket_drop(r->db, r->txn, r->name.bucket);

    if (status != SDB_CONSTRAINT) return status;
    return S3_FAIL(r, 409, "BucketNotEmpty", "the bucket has objects, versions or delete markers");
}

static sdb_status head_bucket(struct s3api_request *r)
{
    sdb__s3api_add_header(r, "x-amz-bucket-region", r->service->region);
    return SDB_OK;
}

static sdb_status get_location(struct s3api_request *r)
{
    if (!s3_equals(r->service->region, S3_DEFAULT_REGION)) write_text(&r->out, r->service->region);
    return SDB_OK;
}

static const char *const versioning_names[] = {NULL, "Enabled", "Suspended"};

static sdb_status get_versioning(struct s3api_request *r)
{
    sdb__s3api_xml_string(&r->out, "Status", versioning_names[r->bucket.versioning]);
    return SDB_OK;
}

static sdb_status put_versioning(struct s3api_request *r)
{
    TRY(sdb__s3api_check_children(r, r->xml, "Status MfaDelete", ""));
    if (s3_equals(xml_text(r->xml, "MfaDelete"), "Enabled"))
        return S3_UNSUPPORTED(r, "MfaDelete is not supported");
    for (sdb_versioning state = SDB_VERSIONING_ENABLED; state <= SDB_VERSIONING_SUSPENDED; state++)
        if (s3_equals(xml_text(r->xml, "Status"), versioning_names[state]))
            return sdb_bucket_update(r->db, r->txn, r->name.bucket, state, SDB_STORAGE_DEFAULT);
    return S3_BAD_XML(r, "Status must be Enabled or Suspended");
}

const struct s3_operation sdb__s3api_bucket_operations[] = {
    {"GET", "", S3_SERVICE | S3_CHECKS_SCOPE, .reply_root = "ListAllMyBucketsResult",
     .run = list_buckets},
    {"PUT", "", S3_BUCKET | S3_NEW_BUCKET, .body_root = "CreateBucketConfiguration",
     .prepare = sdb__s3api_read_acl, .run = create_bucket},
    {"DELETE", "", S3_BUCKET, .run = delete_bucket},
    {"HEAD", "", S3_BUCKET | S3_BUCKET_ACL | S3_CHECKS_SCOPE, .prepare = head_bucket},
    {"GET", "location", S3_BUCKET | S3_BUCKET_ACL | S3_CHECKS_SCOPE,
     .reply_root = "LocationConstraint", .run = get_location},
    {"GET", "versioning", S3_BUCKET, .reply_root = "VersioningConfiguration",
     .run = get_versioning},
    {"PUT", "versioning", S3_BUCKET, .body_root = "VersioningConfiguration", .run = put_versioning},
    {0}};
