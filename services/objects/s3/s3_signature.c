/* SPDX-License-Identifier: Apache-2.0 */
/* s3_signature.c: verifies Signature Version 4 by signing the request again. It does no I/O. */
#include <openssl/crypto.h>
#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/text/ascii_text.h"
#include "engine/text/hex.h"
#include "engine/text/timestamp.h"
#include "services/objects/s3/s3_api.h"

#define ALGORITHM S3_V4_ALGORITHM
#define EMPTY_SHA256 "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

enum { MAX_SKEW_MS = 15 * 60 * 1000, MAX_EXPIRES_S = 7 * 86400, CREDENTIAL_MAX = 256 };

static sdb_status malformed(struct s3api_request *r, const char *why)
{
    return S3_FAIL(r, 400, r->signature.is_presigned ? "AuthorizationQueryParametersError"
                                                     : "AuthorizationHeaderMalformed", "%s", why);
}

static const char *header_field(struct s3api_request *r, const char *header, const char *name)
{
    const char *value = s3_after(strstr(header, name), name);

    return value ? S3_FORMAT(r, "%.*s", (int)strcspn(value, ", "), value) : NULL;
}

static sdb_status parse_credential(struct s3api_request *r, const char *text)
{
    struct s3_signature *s = &r->signature;
    const char *fields[4];

    if (strlen(text) > CREDENTIAL_MAX) return malformed(r, "the credential has over 256 bytes");
    for (size_t i = 0; i < 4; i++) {
        const size_t size = strcspn(text, "/");

        fields[i] = S3_FORMAT(r, "%.*s", (int)size, text);
        text += size + (text[size] == '/');
    }
    if (!s3_equals(text, "aws4_request") || strlen(fields[1]) != 8 ||
        !s3_after(s->timestamp, fields[1]))
        return malformed(r, "the credential must be KEY/DATE/REGION/s3/aws4_request, with the "
                            "date of X-Amz-Date");
    s->access_key = fields[0];
    s->region = fields[2];
    s->service = fields[3];
    return SDB_OK;
}

static uint64_t parse_timestamp(const char *t)
{
    char iso[24];

    if (!t || strlen(t) != 16) return 0;
    (void)snprintf(iso, sizeof iso, "%.4s-%.2s-%.5s:%.2s:%.3s", t, t + 4, t + 6, t + 11, t + 13);
    return sdb__http_date_ms(iso);
}

sdb_status sdb__s3api_parse_signature(struct s3api_request *r)
{
    struct s3_signature *s = &r->signature;
    const char *header = s3_header(r, "authorization"), *credential;
    const char *algorithm = s3_query(r, "X-Amz-Algorithm");

    if (!header && !algorithm && !s3_query(r, "AWSAccessKeyId")) return SDB_OK;
    if (header && algorithm)
        return S3_BAD_ARGUMENT(r, "a presigned request cannot have an Authorization header");
    if (!header && !algorithm) return sdb__s3api_parse_signature_v2(r);
    s->is_presigned = s3_equals(algorithm, ALGORITHM);
    if (s->is_presigned) {
        const char *expires = s3_query(r, "X-Amz-Expires");

        credential = s3_query(r, "X-Amz-Credential");
        s->signed_headers = s3_query(r, "X-Amz-SignedHeaders");
        s->claimed = s3_query(r, "X-Amz-Signature");
        if (!expires || !ascii_read_number(&expires, &s->expires_s) || *expires ||
            s->expires_s > MAX_EXPIRES_S)
            return malformed(r, "X-Amz-Expires must be at most 604800 seconds");
    } else if (s3_after(header, ALGORITHM " ")) {
        credential = header_field(r, header, "Credential=");
        s->signed_headers = header_field(r, header, "SignedHeaders=");
        s->claimed = header_field(r, header, "Signature=");
    } else {
        return S3_BAD_REQUEST(r, "this request needs an " ALGORITHM " signature; in boto3, use "
                                 "Config(signature_version='s3v4'); for awscli, run "
                                 "'aws configure set s3.signature_version s3v4'");
    }
    if (!credential || !s->signed_headers || !s->claimed)
        return malformed(r, "Credential, SignedHeaders and Signature are required");
    return sdb__s3api_parse_credential(r, credential);
}

sdb_status sdb__s3api_parse_credential(struct s3api_request *r, const char *text)
{
    struct s3_signature *s = &r->signature;

    s->timestamp = s3_header(r, "x-amz-date");
    s->time_ms = parse_timestamp(s->timestamp);
    if (!s->time_ms) return malformed(r, "X-Amz-Date must have the form 20150830T123600Z");
    return parse_credential(r, text);
}

static sdb_status check_time(struct s3api_request *r, uint64_t now_ms)
{
    const struct s3_signature *s = &r->signature;

    if (s->time_ms > now_ms + MAX_SKEW_MS ||
        (!s->is_presigned && now_ms > s->time_ms + MAX_SKEW_MS))
        return S3_FAIL(r, 403, "RequestTimeTooSkewed",
                       "the request's time differs from the server's by over 15 minutes");
    if (s->is_presigned && now_ms > s->time_ms + s->expires_s * 1000)
        return S3_DENY(r, "the presigned URL has expired");
    return SDB_OK;
}

static sdb_status compare(struct s3api_request *r, const char *claimed, const char *what)
{
    if (strlen(claimed) == SIGV4_HEX_SIZE - 1 &&
        CRYPTO_memcmp(claimed, r->signature.result.signature, SIGV4_HEX_SIZE - 1) == 0)
        return SDB_OK;
    return S3_FAIL(r, 403, "SignatureDoesNotMatch", "the signature of the %s is wrong: it was "
                   "changed after signing, or the secret key is wrong", what);
}

/* An unsigned x-amz-copy-source would let the holder of a presigned PUT copy any object. */
static bool must_be_signed(const char *name)
{
    return s3_equals(name, "host") ||
           (s3_after(name, "x-amz-") && !s3_equals(name, "x-amz-content-sha256") &&
            !MUTANT(s3api_accepts_unsigned_header));
}

sdb_status sdb__s3api_verify_signature(struct s3api_request *r, const char *secret,
                                       uint64_t now_ms)
{
    struct s3_signature *s = &r->signature;
    struct sigv4_pair query[SIGV4_PAIRS_MAX], headers[HTTP_MAX_HEADERS];
    struct sigv4_request request = {
        .method = r->http->method, .path = r->path, .query = query, .headers = headers,
        .payload_hash = s3_header(r, "x-amz-content-sha256"), .timestamp = s->timestamp,
        .region = s->region, .service = s->service};

    if (s->is_v2) return sdb__s3api_verify_signature_v2(r, secret, now_ms);
    TRY(check_time(r, now_ms));
    if (!request.payload_hash && !s->is_presigned && r->http->content_length)
        return S3_BAD_REQUEST(r, "a request with a body needs the header x-amz-content-sha256");
    if (!request.payload_hash)
        request.payload_hash = s->is_presigned ? "UNSIGNED-PAYLOAD" : EMPTY_SHA256;
    for (size_t i = 0; i < r->query_count; i++)
        if (r->query[i].value != s->claimed) query[request.query_count++] = r->query[i];
    for (size_t i = 0; i < r->http->header_count; i++) {
        const char *name = r->http->headers[i].name;
        /* An absolute target overrides Host, and may thus name another bucket. */
        const char *value = s3_equals(name, "host") ? r->http->host : r->http->headers[i].value;

        if (sdb__s3api_is_listed(s->signed_headers, ';', name))
            headers[request.header_count++] = (struct sigv4_pair){name, value};
        else if (must_be_signed(name))
            return S3_DENY(r, "the header %s must be signed", name);
    }
    TRY(sdb__sigv4_sign(&r->arena, &request, secret, &s->result));
    TRY(compare(r, s->claimed, "request"));
    s->is_verified = true;
    return SDB_OK;
}

sdb_status sdb__s3api_verify_text(struct s3api_request *r, const char *secret, const char *text)
{
    struct s3_signature *s = &r->signature;
    const struct sigv4_request any = {.method = "POST", .path = "/", .payload_hash = "",
                                      .timestamp = s->timestamp, .region = s->region,
                                      .service = s->service};

    TRY(sdb__sigv4_sign(&r->arena, &any, secret, &s->result)); /* derives the key */
    sdb__sigv4_sign_next(&s->result, text);
    return compare(r, s->claimed, "form's policy");
}

sdb_status sdb__s3api_verify_chunk(struct s3api_request *r, struct s3_checksum *hash,
                                   bool is_trailer, const char *claimed)
{
    struct s3_signature *s = &r->signature;
    char text[CREDENTIAL_MAX + 4 * SIGV4_HEX_SIZE], hex[SIGV4_HEX_SIZE];
    uint8_t digest[S3_DIGEST_MAX];

    TRY(sdb__s3api_checksum_digest(hash, digest));
    if (!s->is_verified || MUTANT(s3api_skips_chunk_signature)) return SDB_OK;
    hex_encode(digest, SHA256_SIZE, hex);
    (void)snprintf(text, sizeof text, ALGORITHM "-%s\n%s\n%s\n%s\n%s%s",
                   is_trailer ? "TRAILER" : "PAYLOAD", s->timestamp, s->result.scope,
                   s->result.signature, is_trailer ? "" : EMPTY_SHA256 "\n", hex);
    sdb__sigv4_sign_next(&s->result, text);
    return compare(r, claimed, is_trailer ? "trailer" : "chunk");
}
