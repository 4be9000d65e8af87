/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_payload.c: decodes a request's body, and checks it against its headers. It does no I/O.
 *
 * An aws-chunked body is a series of "HEXSIZE[;chunk-signature=HEX]" lines, each followed by its
 * data and a line end. A chunk of size 0 ends it. A checksum line and its signature may follow.
 * Data is passed on before its signature is known, since nothing is visible before the commit.
 */
#include <inttypes.h>

#include "engine/base/ascii.h"
#include "engine/base/mutant.h"
#include "engine/text/hex.h"
#include "services/objects/s3/s3_api.h"

enum { MAX_TRAILER_LINES = 8, MAX_SIZE_DIGITS = 15 };

/* ---- headers ------------------------------------------------------------------------------ */

static sdb_status read_content_hash(struct s3api_request *r)
{
    struct s3_payload *p = &r->payload;
    const char *hash = s3_header(r, "x-amz-content-sha256");

    p->chunks.is_signed = s3_equals(hash, "STREAMING-AWS4-HMAC-SHA256-PAYLOAD") ||
                          s3_equals(hash, "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER");
    if (p->chunks.is_signed) p->chunks.hash.algorithm = S3_SHA256;
    p->is_chunked = p->chunks.is_signed || s3_equals(hash, "STREAMING-UNSIGNED-PAYLOAD-TRAILER");
    if (!p->is_chunked && sdb__http_has_token(s3_header(r, "content-encoding"), "aws-chunked"))
        return S3_BAD_REQUEST(r, "aws-chunked needs a STREAMING value in x-amz-content-sha256");
    if (p->is_chunked || !hash || s3_equals(hash, "UNSIGNED-PAYLOAD")) return SDB_OK;
    if (strlen(hash) != SIGV4_HEX_SIZE - 1)
        return S3_BAD_ARGUMENT(r, "x-amz-content-sha256 is neither a hash nor a supported mode");
    p->declared_sha256 = hash;
    p->sha256.algorithm = S3_SHA256;
    return SDB_OK;
}

/*
 * When the SDK for JavaScript presigns a URL without a checksum, it adds that of an empty body and
 * x-amz-sdk-checksum-algorithm. Such a value says nothing about the data that will be sent.
 */
static bool is_sdk_placeholder(const struct s3api_request *r, const char *name, const char *value)
{
    struct s3_checksum empty = {.algorithm = sdb__s3api_algorithm_find(name)};
    char text[S3_CHECKSUM_TEXT];

    return empty.algorithm && s3_query(r, "x-amz-sdk-checksum-algorithm") &&
           sdb__s3api_checksum_text(&empty, text) == SDB_OK && s3_equals(value, text);
}

static sdb_status read_checksum_headers(struct s3api_request *r)
{
    struct s3_payload *p = &r->payload;

    for (size_t i = 0; i < r->header_count; i++) {
        const struct http_header *header = &r->headers[i];
        const bool is_trailer = s3_equals(header->name, "x-amz-trailer");
        const char *name = s3_after(is_trailer ? header->value : header->name, S3_CHECKSUM_HEADER);

        if (!name || sdb__s3api_is_listed("algorithm mode type", ' ', name)) continue;
        if (i < r->query_header_count && is_sdk_placeholder(r, name, header->value)) continue;
        if (p->checksum.algorithm == sdb__s3api_algorithm_find(name) &&
            s3_equals(p->declared_checksum, header->value))
            continue; /* it is both in the query and in a header */
        if (p->checksum.algorithm) return S3_BAD_REQUEST(r, "a request has at most one checksum");
        p->checksum.algorithm = sdb__s3api_algorithm_find(name);
        if (!p->checksum.algorithm)
            return S3_UNSUPPORTED(r, "the checksum %s is not supported", name);
        p->has_trailer = is_trailer;
        p->declared_checksum = is_trailer ? NULL : header->value;
    }
    return SDB_OK;
}

static sdb_status check_size(struct s3api_request *r, uint64_t size)
{
    if (size <= r->payload.max_size) return SDB_OK;
    return S3_FAIL(r, 400, "EntityTooLarge", "the body may have at most %" PRIu64 " bytes",
                   r->payload.max_size);
}

sdb_status sdb__s3api_payload_init(struct s3api_request *r)
{
    static const char length[] = "x-amz-decoded-content-length";
    struct s3_payload *p = &r->payload;
    const bool is_upload = r->operation->flags & (S3_UPLOAD | S3_FORM);
    const char *md5 = s3_header(r, "content-md5");

    TRY(read_content_hash(r));
    TRY(read_checksum_headers(r));
    p->has_md5 = md5 != NULL;
    if (md5 && !sdb__s3api_digest_decode(md5, sizeof p->md5, p->md5))
        return S3_FAIL(r, 400, "InvalidDigest", "Content-MD5 must be 16 bytes in base64");
    p->max_size = is_upload ? r->service->max_put_size : XML_MAX_BYTES;
    p->declared_size = p->is_chunked || r->form ? HTTP_UNKNOWN_LENGTH : r->http->content_length;
    if (p->is_chunked) {
        if (!is_upload) return S3_UNSUPPORTED(r, "only objects and parts may be aws-chunked");
        TRY(sdb__s3api_number(r, length, s3_header(r, length), 0, INT64_MAX, &p->declared_size));
    }
    return p->declared_size == HTTP_UNKNOWN_LENGTH ? SDB_OK : check_size(r, p->declared_size);
}

/* ---- aws-chunked -------------------------------------------------------------------------- */

static sdb_status end_chunk(struct s3api_request *r)
{
    struct s3_chunks *c = &r->payload.chunks;

    return c->is_signed ? sdb__s3api_verify_chunk(r, &c->hash, false, c->signature) : SDB_OK;
}

static sdb_status read_chunk_header(struct s3api_request *r, const char *line)
{
    struct s3_chunks *c = &r->payload.chunks;
    const char *signature;
    size_t digits = 0;

    for (; digits < MAX_SIZE_DIGITS && ascii_is_xdigit(line[digits]); digits++)
        c->remaining = c->remaining << 4 | (uint64_t)ascii_hex_value(line[digits]);
    signature = s3_after(line + digits, ";chunk-signature=");
    if (digits && c->is_signed && signature && strlen(signature) == SIGV4_HEX_SIZE - 1)
        memcpy(c->signature, signature, SIGV4_HEX_SIZE);
    else if (!digits || c->is_signed || line[digits])
        return S3_BAD_REQUEST(r, "the aws-chunked body has a malformed chunk header");
    c->state = c->remaining ? CHUNK_DATA : CHUNK_TRAILER;
    return c->remaining ? SDB_OK : end_chunk(r);
}

/* Clients differ in where they put empty lines. */
static sdb_status read_trailer(struct s3api_request *r, const char *line)
{
    struct s3_payload *p = &r->payload;
    struct s3_chunks *c = &p->chunks;
    const char *name = sdb__s3api_algorithms[p->checksum.algorithm].header;
    const char *value = s3_after(s3_after(line, name), ":");
    const char *signature = s3_after(line, "x-amz-trailer-signature:");

    if (!*line && ++c->trailer_lines <= MAX_TRAILER_LINES) return SDB_OK;
    if (value && p->has_trailer && !p->declared_checksum && !c->has_signed_trailer) {
        p->declared_checksum = S3_FORMAT(r, "%s", value + strspn(value, " "));
        line = S3_FORMAT(r, "%s:%s\n", name, p->declared_checksum);
        sdb__s3api_checksum_add(&c->hash, line, strlen(line));
        return SDB_OK;
    }
    if (!signature || !c->is_signed || c->has_signed_trailer)
        return S3_FAIL(r, 400, "MalformedTrailerError", "the trailer does not match x-amz-trailer");
    c->has_signed_trailer = true;
    return sdb__s3api_verify_chunk(r, &c->hash, true, signature);
}

static sdb_status read_framing(struct s3api_request *r, char byte)
{
    struct s3_chunks *c = &r->payload.chunks;

    if (!byte || c->line_size == sizeof c->line)
        return S3_BAD_REQUEST(r, "a line of the aws-chunked body is too long or is not text");
    if (byte != '\n') {
        c->line[c->line_size++] = byte;
        return SDB_OK;
    }
    c->line[c->line_size - (c->line_size && c->line[c->line_size - 1] == '\r')] = '\0';
    c->line_size = 0;
    if (c->state == CHUNK_HEADER) return read_chunk_header(r, c->line);
    if (c->state == CHUNK_TRAILER) return read_trailer(r, c->line);
    c->state = CHUNK_HEADER;
    return *c->line ? S3_BAD_REQUEST(r, "a chunk is longer than its header says") : end_chunk(r);
}

sdb_status sdb__s3api_payload_next(struct s3api_request *r, sdb_slice *input, sdb_slice *out_data)
{
    struct s3_payload *p = &r->payload;
    struct s3_chunks *c = &p->chunks;
    const char *at = input->data, *end = at + input->size;
    size_t size = input->size;

    if (p->is_chunked) {
        while (at < end && c->state != CHUNK_DATA) TRY(read_framing(r, *at++));
        size = (size_t)(end - at);
        if (size > c->remaining) size = (size_t)c->remaining;
        c->remaining -= size;
        if (size && !c->remaining) c->state = CHUNK_END;
        sdb__s3api_checksum_add(&c->hash, at, size);
    }
    *out_data = (sdb_slice){at, size};
    *input = (sdb_slice){at + size, (size_t)(end - at) - size};
    return sdb__s3api_payload_count(r, size);
}

sdb_status sdb__s3api_payload_count(struct s3api_request *r, size_t size)
{
    r->payload.size += size;
    return check_size(r, r->payload.size);
}

/* ---- digests ------------------------------------------------------------------------------ */

void sdb__s3api_payload_observe(void *request, const void *data, size_t size)
{
    struct s3api_request *r = request;

    sdb__s3api_checksum_add(&r->payload.sha256, data, size);
    sdb__s3api_checksum_add(&r->payload.checksum, data, size);
}

sdb_status sdb__s3api_finish_checksum(struct s3api_request *r, const char *suffix)
{
    struct s3_payload *p = &r->payload;
    const struct s3_algorithm_info *info = &sdb__s3api_algorithms[p->checksum.algorithm];
    char text[S3_CHECKSUM_TEXT];

    if (!p->checksum.algorithm) return SDB_OK;
    TRY(sdb__s3api_checksum_text(&p->checksum, text));
    if (p->declared_checksum && !s3_equals(p->declared_checksum, text) &&
        !s3_equals(s3_after(p->declared_checksum, text), suffix))
        return S3_FAIL(r, 400, "BadDigest", "the %s of the data is %s, not %s", info->name, text,
                       p->declared_checksum);
    r->options.attributes.checksum =
        S3_FORMAT(r, "%s:%s%s", info->header + strlen(S3_CHECKSUM_HEADER), text, suffix);
    return SDB_OK;
}

sdb_status sdb__s3api_payload_verify(struct s3api_request *r, const uint8_t md5[16])
{
    struct s3_payload *p = &r->payload;
    const struct s3_chunks *c = &p->chunks;

    if (p->is_chunked && (c->state != CHUNK_TRAILER || c->line_size ||
                          (p->declared_size != HTTP_UNKNOWN_LENGTH && p->size != p->declared_size)))
        return S3_FAIL(r, 400, "IncompleteBody",
                       "the body is truncated, or differs from x-amz-decoded-content-length");
    if (p->has_trailer && (!p->declared_checksum || c->is_signed != c->has_signed_trailer))
        return S3_FAIL(r, 400, "MalformedTrailerError", "the trailer or its signature is missing");
    if (p->declared_sha256 && !MUTANT(s3api_skips_body_hash)) {
        uint8_t digest[S3_DIGEST_MAX];
        char hex[SIGV4_HEX_SIZE];

        TRY(sdb__s3api_checksum_digest(&p->sha256, digest));
        hex_encode(digest, SHA256_SIZE, hex);
        if (ascii_casecmp(hex, p->declared_sha256) != 0)
            return S3_FAIL(r, 400, "XAmzContentSHA256Mismatch", "the body's SHA-256 is %s", hex);
    }
    if (p->has_md5 && memcmp(md5, p->md5, sizeof p->md5) != 0)
        return S3_FAIL(r, 400, "BadDigest", "the body does not match Content-MD5");
    return r->operation->flags & S3_COMPLETES ? SDB_OK : sdb__s3api_finish_checksum(r, "");
}
