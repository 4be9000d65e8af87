/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_signing.c: adds the headers that the settings ask for, and signs the request.
 *
 * GCS knows a create-only write only as x-goog-if-generation-match, and refuses a request that
 * mixes x-amz-* and x-goog-* headers. Such a request is thus sent wholly in Google's dialect.
 */
#include "engine/remote/s3/s3_signing.h"

#include <assert.h>
#include <stdio.h>
#include <time.h>

#include "engine/base/status.h"

enum { SIGNED_HEADERS_MAX = S3_EXTRA_HEADERS_MAX + 9, TIMESTAMP_SIZE = 17 };

struct header_set {
    struct sigv4_pair items[SIGNED_HEADERS_MAX];
    size_t count;
};

static void format_timestamp(uint64_t now_ms, char out[static TIMESTAMP_SIZE])
{
    const time_t now = (time_t)(now_ms / 1000);
    struct tm t = {0};

    (void)gmtime_r(&now, &t);
    (void)snprintf(out, TIMESTAMP_SIZE, "%04u%02u%02uT%02u%02u%02uZ",
                   (unsigned)(t.tm_year + 1900) % 10000,
                   (unsigned)(t.tm_mon + 1) % 100, (unsigned)t.tm_mday % 100,
                   (unsigned)t.tm_hour % 100, (unsigned)t.tm_min % 100, (unsigned)t.tm_sec % 100);
}

static const char *format_path(struct arena *arena, const struct s3_request *request)
{
    const struct s3_store *store = request->store;
    const bool is_virtual = store->config.is_virtual_host;
    const char *base = store->config.endpoint.path;

    if (request->is_for_bucket)
        return sdb__s3_format(arena, "%s/%s", base, is_virtual ? "" : store->bucket);
    return sdb__s3_format(arena, "%s/%s%s%s%s", base, is_virtual ? "" : store->bucket,
                          is_virtual ? "" : "/", store->prefix, request->key);
}

/* A NULL value adds nothing. */
static void add_signed(struct header_set *set, const char *name, const char *value)
{
    assert(set->count < SIGNED_HEADERS_MAX);
    if (value) set->items[set->count++] = (struct sigv4_pair){name, value};
}

static void add_request_headers(struct header_set *set, const struct s3_signing *signing)
{
    const struct s3_request *request = signing->request;
    const struct s3_config *config = signing->config;

    add_signed(set, "x-amz-content-sha256", signing->payload_hash);
    add_signed(set, "content-md5", signing->content_md5);
    add_signed(set, "x-amz-security-token", config->keys.token);
    add_signed(set, "x-amz-request-payer", config->is_requester_pays ? "requester" : NULL);
    for (size_t i = 0; i < S3_EXTRA_HEADERS_MAX && request->headers[i].name; i++)
        add_signed(set, request->headers[i].name, request->headers[i].value);
    if (!request->creates_object) return;
    add_signed(set, "x-amz-storage-class", config->storage_class);
    add_signed(set, "x-amz-server-side-encryption", config->encryption);
    add_signed(set, "x-amz-server-side-encryption-aws-kms-key-id", config->kms_key_id);
}

static bool needs_google_dialect(const struct s3_signing *signing)
{
    const char *first = signing->request->headers[0].name;

    return signing->config->provider == S3_PROVIDER_GCS && first &&
           !strcmp(first, "if-none-match");
}

static sdb_status translate_for_google(struct arena *arena, struct header_set *set)
{
    for (struct sigv4_pair *header = set->items; header < set->items + set->count; header++) {
        if (!strcmp(header->name, "if-none-match"))
            *header = (struct sigv4_pair){"x-goog-if-generation-match", "0"};
        else if (!strncmp(header->name, "x-amz-", strlen("x-amz-")))
            header->name = sdb__s3_format(arena, "x-goog-%s", header->name + strlen("x-amz-"));
        if (!header->name) return SDB_NOMEM;
    }
    return SDB_OK;
}

static sdb_status format_lines(struct arena *arena, const struct sigv4_request *request,
                               const struct sigv4_result *signature, const char *id,
                               struct s3_exchange *exchange)
{
    const char **lines =
        (const char **)sdb__arena_alloc(arena, (request->header_count + 2) * sizeof *lines);
    size_t count = 0;

    if (!lines) return SDB_NOMEM;
    for (; count < request->header_count; count++)
        lines[count] = sdb__s3_format(arena, "%s: %s", request->headers[count].name,
                                      request->headers[count].value);
    if (request->method[0] == 'P') lines[count++] = "content-type: application/octet-stream";
    if (id)
        lines[count++] = sdb__s3_format(
            arena, "authorization: %s-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s",
            sigv4_prefix(request), id, signature->scope, signature->signed_headers,
            signature->signature);
    for (size_t i = 0; i < count; i++)
        if (!lines[i]) return SDB_NOMEM;
    exchange->header_lines = lines;
    exchange->header_count = count;
    return SDB_OK;
}

sdb_status sdb__s3_sign_request(struct arena *arena, const struct s3_signing *signing,
                                struct s3_exchange *exchange)
{
    const struct s3_request *request = signing->request;
    const struct s3_config *config = signing->config;
    const bool is_google = needs_google_dialect(signing);
    const char *host = config->is_virtual_host ? sdb__s3_format(arena, "%s.%s",
                                                                request->store->bucket,
                                                                config->endpoint.host)
                                               : config->endpoint.host;
    char timestamp[TIMESTAMP_SIZE];
    struct header_set headers = {{{"host", host}, {"x-amz-date", timestamp}}, 2};
    struct sigv4_request unsigned_request = {
        .method = request->method, .path = format_path(arena, request), .query = request->query,
        .headers = headers.items, .payload_hash = signing->payload_hash, .timestamp = timestamp,
        .region = config->region, .service = is_google ? "storage" : "s3", .is_google = is_google};
    struct sigv4_result result;

    if (!host || !unsigned_request.path) return SDB_NOMEM;
    format_timestamp(signing->now_ms, timestamp);
    while (unsigned_request.query_count < S3_QUERY_MAX &&
           request->query[unsigned_request.query_count].name)
        unsigned_request.query_count++;
    add_request_headers(&headers, signing);
    if (is_google) TRY(translate_for_google(arena, &headers));
    unsigned_request.header_count = headers.count;
    TRY(sdb__sigv4_sign(arena, &unsigned_request, s3_first(config->keys.secret, ""), &result));
    exchange->url =
        sdb__s3_format(arena, "http%s://%s%s%s%s", config->endpoint.is_secure ? "s" : "",
                       host, result.path, *result.query ? "?" : "", result.query);
    if (!exchange->url) return SDB_NOMEM;
    return format_lines(arena, &unsigned_request, &result, config->keys.id, exchange);
}
