/* SPDX-License-Identifier: Apache-2.0 */
/* s3_access.c: decides who the client is and what it may do, before any of its data is read. */
#include "engine/base/clock.h"
#include "services/core/server_parts.h"
#include "services/objects/s3/s3_form.h"

static sdb_status authenticate(struct s3api_request *r)
{
    struct credential credential;
    char secret[SIGV4_HEX_SIZE];
    sdb_status status;

    TRY(r->form ? sdb__s3api_form_parse_signature(r) : sdb__s3api_parse_signature(r));
    if (!r->signature.access_key) return SDB_OK;
    if (!s3_equals(r->signature.service, "s3"))
        return S3_UNSUPPORTED(r, "the request is signed for a service other than s3");
    status = sdb__s3api_load_key(r->service, r->signature.access_key, &credential, secret);
    if (status == SDB_NOTFOUND)
        return S3_FAIL(r, 403, "InvalidAccessKeyId", "the access key is unknown, expired or "
                       "revoked; 'sdb s3 env' prints the key of a token");
    TRY(status);
    TRY(r->form ? sdb__s3api_form_verify_signature(r, secret)
                : sdb__s3api_verify_signature(r, secret, sdb__clock_unix_ms()));
    r->credential = credential;
    return SDB_OK;
}

void sdb__s3api_check_host(struct s3api_request *r)
{
    const sdb_server *server = r->service->server;

    r->has_allowed_host = !server->requires_auth &&
                          sdb__host_is_allowed(r->http->host, server->parts->router.allowed_hosts);
}

/* Without signatures, only these checks keep a web page from driving a local server. */
static sdb_status check_origin(struct s3api_request *r)
{
    if (!r->is_virtual_host && !r->has_allowed_host)
        return S3_DENY(r, "the Host header is not in the setting allowed_hosts");
    if (s3_header(r, "origin") && (!r->cors_count || s3_header(r, "x-amz-copy-source")))
        return S3_DENY(r, "with authentication off, a web page needs a CORS rule and cannot copy");
    return SDB_OK;
}

static sdb_status require_s3_scope(struct s3api_request *r, struct scope_need need)
{
    const sdb_status status = sdb__auth_require(r->service->server, r->credential, need);

    return status == SDB_DENIED ? S3_DENY(r, "the access key's scope does not allow this") : status;
}

sdb_status sdb__s3api_check_scope(struct s3api_request *r, const sdb_object_name *name, bool writes)
{
    return require_s3_scope(r, (struct scope_need){SCOPE_BUCKET, scope_name(name->bucket), writes,
                                                   .prefix = scope_name(name->key)});
}

static sdb_status check_operation_scope(struct s3api_request *r)
{
    const unsigned flags = r->operation->flags;
    const char *prefix = flags & S3_LISTS_PREFIX ? s3_query(r, "prefix") : r->name.key;

    if (flags & S3_SERVICE && flags & S3_CHECKS_SCOPE) return SDB_OK;
    return require_s3_scope(r, (struct scope_need){SCOPE_BUCKET, scope_name(r->name.bucket),
                                                   r->is_write, scope_name(prefix ? prefix : ""),
                                                   .is_any_prefix = flags & S3_CHECKS_SCOPE});
}

static sdb_status load_bucket(struct s3api_request *r)
{
    const sdb_status status =
        *r->name.bucket ? sdb_bucket_get(r->db, r->txn, r->name.bucket, &r->bucket) : SDB_NOTFOUND;

    if (status != SDB_NOTFOUND && status != SDB_INVALID) return status;
    r->bucket = (sdb_bucket){0};
    return SDB_OK;
}

sdb_status sdb__s3api_check_rate(struct s3api_request *r, sdb_status status)
{
    const bool counts = r->counts_for_rate;

    r->counts_for_rate = false;
    if (!counts || !sdb__auth_throttle(r->service->server, r->credential)) return status;
    r->reply_headers.buffer.size = 0;
    return S3_FAIL(r, 503, "SlowDown", "too many requests (max_request_rate)");
}

static sdb_status authorize(struct s3api_request *r)
{
    TRY(sdb__s3api_check_permission(r));
    if (r->is_write && r->credential.role == SDB_ROLE_READ)
        return S3_DENY(r, "this access key has the role read");
    TRY(check_operation_scope(r));
    if (!*r->bucket.name && !(r->operation->flags & (S3_SERVICE | S3_NEW_BUCKET)))
        return S3_FAIL(r, 404, "NoSuchBucket", "the bucket does not exist");
    return SDB_OK;
}

sdb_status sdb__s3api_admit(struct s3api_request *r)
{
    const sdb_server *server = r->service->server;

    TRY(load_bucket(r));
    if (*r->bucket.name) TRY(sdb__s3api_apply_cors(r));
    if (s3_equals(r->http->method, "OPTIONS"))
        return r->cors_count ? SDB_OK
                             : S3_FAIL(r, 403, "AccessForbidden", "no CORS rule allows this");
    r->credential = auth_anonymous(server);
    TRY(server->requires_auth ? authenticate(r) : check_origin(r));
    r->counts_for_rate = true;
    TRY(sdb__s3api_find_operation(r));
    if (!(r->operation->flags & S3_FORM)) return authorize(r);
    if (!r->signature.access_key) return SDB_OK;
    return S3_DENY(r, "the signature of a form must be in its fields");
}

sdb_status sdb__s3api_admit_form(struct s3api_request *r)
{
    TRY(load_bucket(r));
    TRY(sdb__s3api_form_read_fields(r));
    if (r->service->server->requires_auth) {
        TRY(authenticate(r));
        r->counts_for_rate = true;
    }
    TRY(authorize(r));
    return sdb__s3api_form_prepare(r);
}
