/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_signature_v2.c: verifies presigned URLs with Signature Version 2, which boto3 and awscli 1
 * create by default. It does no I/O.
 *
 * The signature is an HMAC-SHA1 of the method, Content-MD5, Content-Type, the expiry, the x-amz-*
 * headers, the path and some parameters. The format does not escape its separators, so a value that
 * could be read as two fields is refused.
 */
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <stdlib.h>

#include "engine/net/http_parser.h"
#include "engine/text/ascii_text.h"
#include "engine/text/base64.h"
#include "services/objects/s3/s3_api.h"

enum { SHA1_BYTES = 20 };

/* In the order in which they are signed. Only those of supported operations are listed. */
static const char *const signed_parameters[] = {
    "acl", "cors", "delete", "lifecycle", "location", "partNumber", "policy",
    "response-cache-control", "response-content-disposition", "response-content-encoding",
    "response-content-language", "response-content-type", "response-expires", "tagging",
    "uploadId", "uploads", "versionId", "versioning", "versions", NULL};

sdb_status sdb__s3api_parse_signature_v2(struct s3api_request *r)
{
    struct s3_signature *s = &r->signature;
    const char *expires = s3_query(r, "Expires");

    s->is_v2 = s->is_presigned = true;
    s->timestamp = expires;
    s->claimed = s3_query(r, "Signature");
    if (!s->claimed || !expires || !ascii_read_number(&expires, &s->expires_s) || *expires)
        return S3_DENY(r, "AWSAccessKeyId needs Signature, and Expires in Unix seconds");
    s->access_key = s3_query(r, "AWSAccessKeyId");
    s->service = "s3";
    return SDB_OK;
}

sdb_status sdb__s3api_compare_v2(struct s3api_request *r, const char *secret, sdb_slice text)
{
    char expected[BASE64_LENGTH(SHA1_BYTES) + 1];
    uint8_t digest[SHA1_BYTES];

    if (!HMAC(EVP_sha1(), secret, (int)strlen(secret), text.data, text.size, digest, NULL))
        return FAIL(SDB_NOMEM, "OpenSSL cannot compute an HMAC");
    if (strlen(r->signature.claimed) == sdb__base64_write(digest, sizeof digest, expected) &&
        CRYPTO_memcmp(r->signature.claimed, expected, sizeof expected) == 0)
        return SDB_OK;
    return S3_FAIL(r, 403, "SignatureDoesNotMatch", "the signature is wrong: the request or its "
                   "Content-Type was changed after signing, or the secret key is wrong");
}

static int by_header_name(const void *a, const void *b)
{
    return strcmp(((const struct http_header *)a)->name, ((const struct http_header *)b)->name);
}

/* A header may also be in the query, with the same value. */
static sdb_status write_amz_headers(struct s3api_request *r, struct text_writer *out)
{
    struct http_header headers[HTTP_MAX_HEADERS + SIGV4_PAIRS_MAX];
    size_t count = 0;

    for (size_t i = 0; i < r->header_count; i++)
        if (s3_after(r->headers[i].name, "x-amz-")) headers[count++] = r->headers[i];
    qsort(headers, count, sizeof *headers, by_header_name);
    for (size_t i = 0; i < count; i++) {
        const bool is_repeated = i && s3_equals(headers[i].name, headers[i - 1].name);

        if (!sdb__http_is_token(headers[i].name) || !sdb__http_is_field_value(headers[i].value) ||
            (is_repeated && !s3_equals(headers[i].value, headers[i - 1].value)))
            return S3_BAD_ARGUMENT(r, "%s is malformed or has two values", headers[i].name);
        if (!is_repeated) sdb__write_format(out, "%s:%s\n", headers[i].name, headers[i].value);
    }
    return SDB_OK;
}

static bool hides_parameter(const char *value)
{
    while ((value = strchr(value, '&')) != NULL) {
        value++;
        for (size_t i = 0; signed_parameters[i]; i++) {
            const char *rest = s3_after(value, signed_parameters[i]);

            if (rest && (!*rest || *rest == '=' || *rest == '&')) return true;
        }
    }
    return false;
}

static sdb_status write_parameters(struct s3api_request *r, struct text_writer *out)
{
    const char *separator = "?";

    for (size_t i = 0; signed_parameters[i]; i++) {
        for (const struct sigv4_pair *p = r->query; p < r->query + r->query_count; p++) {
            if (!s3_equals(p->name, signed_parameters[i])) continue;
            if (hides_parameter(p->value))
                return S3_BAD_ARGUMENT(r, "this %s needs Signature Version 4", p->name);
            sdb__write_format(out, "%s%s%s%s", separator, p->name, *p->value ? "=" : "", p->value);
            separator = "&";
        }
    }
    return SDB_OK;
}

static sdb_status verify_with_path(struct s3api_request *r, const char *secret, const char *path)
{
    const char *md5 = s3_header(r, "content-md5"), *type = s3_header(r, "content-type");
    struct text_writer text = {.arena = &r->arena};

    if ((md5 && !sdb__http_is_field_value(md5)) || (type && !sdb__http_is_field_value(type)))
        return S3_BAD_ARGUMENT(r, "content-md5 or content-type has a control character");
    sdb__write_format(&text, "%s\n%s\n%s\n%s\n", r->http->method, md5 ? md5 : "", type ? type : "",
                      r->signature.timestamp);
    TRY(write_amz_headers(r, &text));
    write_text(&text, path);
    TRY(write_parameters(r, &text));
    if (text.failed || r->is_out_of_memory) return SDB_NOMEM;
    return sdb__s3api_compare_v2(r, secret, (sdb_slice){text.buffer.data, text.buffer.size});
}

/*
 * Some clients sign the path of a bucket with a final slash. botocore 1.29 appends the first
 * parameter to the path, if that selects the operation.
 */
static bool verify_with_variants(struct s3api_request *r, const char *secret, const char *path)
{
    const char *first = r->http->query;
    const int size = (int)strcspn(first, "&");
    const bool is_selector = first[strcspn(first, "=&")] == '&' || s3_after(first, "list-type=2&");

    if (*r->name.bucket && !*r->name.key &&
        verify_with_path(r, secret, S3_FORMAT(r, "%s/", path)) == SDB_OK)
        return true;
    return is_selector && !memchr(first, '?', (size_t)size) &&
           verify_with_path(r, secret, S3_FORMAT(r, "%s?%.*s", path, size, first)) == SDB_OK;
}

sdb_status sdb__s3api_verify_signature_v2(struct s3api_request *r, const char *secret,
                                          uint64_t now_ms)
{
    const char *path = S3_FORMAT(r, "%.*s", (int)r->http->path_size, r->http->path);

    if (now_ms / 1000 > r->signature.expires_s) return S3_DENY(r, "the presigned URL has expired");
    if (s3_query(r, "attributes") || s3_query(r, "policyStatus") ||
        (r->is_virtual_host && r->name.bucket[strcspn(r->name.bucket, "/?")]))
        return S3_BAD_REQUEST(r, "Signature Version 2 cannot sign this request; use version 4");
    if (r->is_virtual_host) path = S3_FORMAT(r, "/%s%s", r->name.bucket, path);
    if (verify_with_variants(r, secret, path)) return SDB_OK;
    r->http_status = 0;
    r->error_code = NULL;
    return verify_with_path(r, secret, path);
}
