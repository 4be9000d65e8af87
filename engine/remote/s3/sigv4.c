/* SPDX-License-Identifier: Apache-2.0 */
/* sigv4.c: the canonical request, the string to sign, and the chain of HMAC-SHA256 keys. */
#include "engine/remote/s3/sigv4.h"

#include "engine/base/ascii.h"
#include "engine/base/hash_blocks.h"
#include "engine/base/sha256.h"
#include "engine/base/status.h"
#include "engine/remote/s3/s3_text.h"
#include "engine/text/hex.h"

enum { DIGEST_SIZE = SHA256_SIZE, BLOCK_SIZE = HASH_BLOCK_BYTES };

void sdb__sigv4_hash(const void *data, size_t size, char out_hex[SIGV4_HEX_SIZE])
{
    uint8_t digest[DIGEST_SIZE];

    sdb__sha256(data, size, NULL, 0, digest);
    hex_encode(digest, SHA256_SIZE, out_hex);
}

/* RFC 2104. `out` may be `key`. */
static void hmac(const void *key, size_t key_size, const void *data, size_t size,
                 uint8_t out[DIGEST_SIZE])
{
    uint8_t pad[BLOCK_SIZE] = {0}, inner[DIGEST_SIZE];

    if (key_size > BLOCK_SIZE)
        sdb__sha256(key, key_size, NULL, 0, pad);
    else
        memcpy(pad, key, key_size);
    for (size_t i = 0; i < BLOCK_SIZE; i++) pad[i] ^= 0x36;
    sdb__sha256(pad, sizeof pad, data, size, inner);
    for (size_t i = 0; i < BLOCK_SIZE; i++) pad[i] ^= 0x36 ^ 0x5c;
    sdb__sha256(pad, sizeof pad, inner, sizeof inner, out);
    explicit_bzero(pad, sizeof pad);
}

/* Inserts into a sorted array. Pairs that compare equal keep their order. */
static void insert_sorted(struct sigv4_pair *pairs, size_t count, struct sigv4_pair pair,
                          bool compares_values)
{
    for (; count; count--) {
        int order = strcmp(pairs[count - 1].name, pair.name);

        if (!order && compares_values) order = strcmp(pairs[count - 1].value, pair.value);
        if (order <= 0) break;
        pairs[count] = pairs[count - 1];
    }
    pairs[count] = pair;
}

static const char *canonical_query(struct arena *arena, const struct sigv4_request *request)
{
    struct sigv4_pair pairs[SIGV4_PAIRS_MAX];
    const char *text = "";

    for (size_t i = 0; i < request->query_count; i++) {
        const struct sigv4_pair pair = {sdb__s3_encode(arena, request->query[i].name, false),
                                        sdb__s3_encode(arena, request->query[i].value, false)};

        if (!pair.name || !pair.value) return NULL;
        insert_sorted(pairs, i, pair, true);
    }
    for (size_t i = 0; text && i < request->query_count; i++)
        text = sdb__s3_format(arena, "%s%s%s=%s", text, i ? "&" : "", pairs[i].name,
                              pairs[i].value);
    return text;
}

/* Copies `text` without outer white space, and with one space for each inner run of it. */
static char *normalize(struct arena *arena, const char *text, bool lowers_case)
{
    char *copy = sdb__arena_alloc(arena, strlen(text) + 1), *to = copy;

    if (!copy) return NULL;
    for (; *text; text++) {
        if (!ascii_is_space(*text))
            *to++ = (char)(lowers_case ? ascii_to_lower(*text) : *text);
        else if (to > copy && text[1] && !ascii_is_space(text[1]))
            *to++ = ' ';
    }
    *to = '\0';
    return copy;
}

/* Returns the lines without the last line feed. Repeated headers become one list of values. */
static const char *canonical_headers(struct arena *arena, const struct sigv4_request *request,
                                     const char **out_names)
{
    struct sigv4_pair pairs[SIGV4_PAIRS_MAX];
    const char *text = "", *names = "";

    for (size_t i = 0; i < request->header_count; i++) {
        const struct sigv4_pair pair = {normalize(arena, request->headers[i].name, true),
                                        normalize(arena, request->headers[i].value, false)};

        if (!pair.name || !pair.value) return NULL;
        insert_sorted(pairs, i, pair, false);
    }
    for (size_t i = 0; text && names && i < request->header_count; i++) {
        if (i && !strcmp(pairs[i].name, pairs[i - 1].name)) {
            text = sdb__s3_format(arena, "%s,%s", text, pairs[i].value);
            continue;
        }
        text = sdb__s3_format(arena, "%s%s%s:%s", text, i ? "\n" : "", pairs[i].name,
                              pairs[i].value);
        names = sdb__s3_format(arena, "%s%s%s", names, i ? ";" : "", pairs[i].name);
    }
    *out_names = names;
    return names ? text : NULL;
}

void sdb__sigv4_sign_next(struct sigv4_result *result, const char *string_to_sign)
{
    uint8_t digest[DIGEST_SIZE];

    hmac(result->key, DIGEST_SIZE, string_to_sign, strlen(string_to_sign), digest);
    hex_encode(digest, SHA256_SIZE, result->signature);
}

static const char *scope_end(const struct sigv4_request *request)
{
    return request->is_google ? "goog4_request" : "aws4_request";
}

static sdb_status derive_key(struct arena *arena, const struct sigv4_request *request,
                             const char *secret, uint8_t key[DIGEST_SIZE])
{
    const char *const steps[] = {request->region, request->service, scope_end(request)};
    char *first_key = sdb__s3_format(arena, "%s%s", sigv4_prefix(request), secret);

    if (!first_key) return SDB_NOMEM;
    hmac(first_key, strlen(first_key), request->timestamp, strnlen(request->timestamp, 8), key);
    explicit_bzero(first_key, strlen(first_key));
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
        hmac(key, DIGEST_SIZE, steps[i], strlen(steps[i]), key);
    return SDB_OK;
}

/* Deriving the key is half of the work, so a thread keeps that of its last secret and scope. */
static sdb_status compute_signature(struct arena *arena, const struct sigv4_request *request,
                                    const char *secret, struct sigv4_result *result)
{
    static _Thread_local uint8_t last_inputs[DIGEST_SIZE], last_key[DIGEST_SIZE];
    uint8_t inputs[DIGEST_SIZE];

    sdb__sha256(secret, strlen(secret) + 1, result->scope, strlen(result->scope), inputs);
    if (memcmp(inputs, last_inputs, sizeof inputs) != 0) {
        TRY(derive_key(arena, request, secret, last_key));
        memcpy(last_inputs, inputs, sizeof inputs);
    }
    memcpy(result->key, last_key, sizeof last_key);
    sdb__sigv4_sign_next(result, result->string_to_sign);
    return SDB_OK;
}

sdb_status sdb__sigv4_sign(struct arena *arena, const struct sigv4_request *request,
                           const char *secret, struct sigv4_result *out_result)
{
    struct sigv4_result *const r = out_result;
    char hash[SIGV4_HEX_SIZE];
    const char *headers;

    if (request->query_count > SIGV4_PAIRS_MAX || request->header_count > SIGV4_PAIRS_MAX)
        return FAIL(SDB_LIMIT, "a signed request has at most %d headers and %d parameters",
                    SIGV4_PAIRS_MAX, SIGV4_PAIRS_MAX);
    r->path = sdb__s3_encode(arena, *request->path ? request->path : "/", true);
    r->query = canonical_query(arena, request);
    r->scope = sdb__s3_format(arena, "%.8s/%s/%s/%s", request->timestamp, request->region,
                              request->service, scope_end(request));
    headers = canonical_headers(arena, request, &r->signed_headers);
    if (!r->path || !r->query || !r->scope || !headers) return SDB_NOMEM;
    r->canonical_request =
        sdb__s3_format(arena, "%s\n%s\n%s\n%s\n\n%s\n%s", request->method, r->path, r->query,
                       headers, r->signed_headers, request->payload_hash);
    if (!r->canonical_request) return SDB_NOMEM;
    sdb__sigv4_hash(r->canonical_request, strlen(r->canonical_request), hash);
    r->string_to_sign = sdb__s3_format(arena, "%s-HMAC-SHA256\n%s\n%s\n%s", sigv4_prefix(request),
                                       request->timestamp, r->scope, hash);
    return r->string_to_sign ? compute_signature(arena, request, secret, r) : SDB_NOMEM;
}
