/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gateway_cache.c: a shared HTTP cache (RFC 9111) of fresh responses, without revalidation.
 *
 * The key is a SHA-256 of the route's version, the URL, every credential, and the headers and body
 * that the route sets. For a response with Vary, that key leads to an entry with only the Vary
 * names, and the response is under a second key that also covers the values of those headers.
 *
 * A request notes the invalidation clock before it goes to the back end. Its response is valid only
 * if no later invalidation covers it, so a slow read cannot bring back data from before a write.
 */
#include <openssl/evp.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/remote/s3/s3_text.h"
#include "engine/text/timestamp.h"
#include "services/web/gateway/gateway.h"

struct gateway_entry {
    struct list_link link;
    struct arena arena;
    const char *route, *path, *vary, *tags; /* `vary` and `tags` may be empty */
    struct proxy_response response;         /* the status is 0 in an entry for the Vary names */
    struct buffer body;
    uint64_t clock, requested_ns, expires_ns, age_seconds;
    bool is_purged;
};

/* ---- headers ------------------------------------------------------------------------------ */

/* Malformed seconds count as 0. */
static uint64_t parse_seconds(const char *text)
{
    uint64_t seconds = 0;

    for (text += *text == '"'; ascii_is_digit(*text); text++) {
        seconds = seconds * 10 + (uint64_t)(*text - '0');
        if (seconds > INT32_MAX) return INT32_MAX;
    }
    return seconds;
}

/* Returns what follows a directive and its '=' in any header of this name, or NULL. */
static const char *find_directive(const struct http_header *headers, size_t count,
                                  const char *header, const char *name)
{
    const size_t size = strlen(name);

    for (size_t i = 0; i < count; i++) {
        if (ascii_casecmp(headers[i].name, header) != 0) continue;
        for (const char *at = headers[i].value; *at;) {
            at += strspn(at, ",; \t");
            if (ascii_ncasecmp(at, name, size) == 0 && (!at[size] || strchr("=,; \t", at[size])))
                return at + size + (at[size] == '=');
            at += strcspn(at, ",;\"");
            if (*at == '"') at += 1 + strcspn(at + 1, "\"");
            at += *at == '"';
        }
    }
    return NULL;
}

/* These take a request or a response. */
#define HEADER(message, name)                                                                      \
    sdb__http_find_header((message)->headers, (message)->header_count, name)
#define DIRECTIVE(message, header, name)                                                           \
    find_directive((message)->headers, (message)->header_count, header, name)
#define CONTROL(message, name) DIRECTIVE(message, "cache-control", name)

uint64_t sdb__gateway_freshness_ms(const struct proxy_response *response, uint64_t default_ms,
                                   uint64_t now_ms, uint64_t *out_age_seconds)
{
    const char *max_age = CONTROL(response, "s-maxage"), *age = HEADER(response, "age");
    const char *expires = HEADER(response, "expires"), *date = HEADER(response, "date");
    const int status = response->status;
    uint64_t life_ms = status < 400 && !DIRECTIVE(response, "pragma", "no-cache") ? default_ms : 0;

    if (status != 200 && status != 203 && status != 204 && status != 301 && status != 308 &&
        status != 404 && status != 410)
        return 0;
    if (CONTROL(response, "no-store") || CONTROL(response, "no-cache") ||
        CONTROL(response, "private") || HEADER(response, "set-cookie") ||
        DIRECTIVE(response, "vary", "*") || DIRECTIVE(response, "vary", "x-forwarded-for"))
        return 0;
    if (!max_age) max_age = CONTROL(response, "max-age");
    if (max_age) {
        life_ms = parse_seconds(max_age) * 1000;
    } else if (expires) {
        const uint64_t end_ms = sdb__http_date_ms(expires);
        const uint64_t date_ms = date ? sdb__http_date_ms(date) : 0;

        if (date_ms) now_ms = date_ms;
        life_ms = end_ms > now_ms ? end_ms - now_ms : 0;
        if (life_ms / 1000 > INT32_MAX) life_ms = UINT64_C(1000) * INT32_MAX;
    }
    *out_age_seconds = age ? parse_seconds(age) : 0;
    return life_ms > *out_age_seconds * 1000 ? life_ms - *out_age_seconds * 1000 : 0;
}

/* A header that Connection names would be in the key without reaching the back end. */
static bool may_use_cache(const struct http_request *http)
{
    for (size_t i = 0; i < http->header_count; i++)
        if (strcmp(http->headers[i].name, "connection") == 0 &&
            ascii_casecmp(http->headers[i].value, "keep-alive") != 0 &&
            ascii_casecmp(http->headers[i].value, "close") != 0)
            return false;
    return (http->is_head || strcmp(http->method, "GET") == 0) && !http->content_length &&
           !HEADER(http, "range") && !HEADER(http, "if-match") &&
           !HEADER(http, "if-unmodified-since") && !CONTROL(http, "no-store");
}

/* RFC 9111, 4.3.2. */
static bool is_unmodified_since(const char *since, const struct proxy_response *response)
{
    const char *date = since ? HEADER(response, "last-modified") : NULL;
    uint64_t modified_ms;

    if (since && !date) date = HEADER(response, "date");
    modified_ms = date ? sdb__http_date_ms(date) : 0;
    return modified_ms && modified_ms <= sdb__http_date_ms(since);
}

static bool is_unmodified(const struct http_request *http, const struct proxy_response *response)
{
    const char *known = HEADER(http, "if-none-match"), *tag = HEADER(response, "etag");

    if (response->status != 200) return false;
    if (!known) return is_unmodified_since(HEADER(http, "if-modified-since"), response);
    if (!tag) return false;
    if (strncmp(tag, "W/", 2) == 0) tag += 2;
    return strcmp(known, "*") == 0 || (*tag == '"' && strstr(known, tag));
}

/* ---- keys --------------------------------------------------------------------------------- */

static void add_part(struct text_writer *out, const char *text)
{
    sdb__write_bytes(out, text, strlen(text) + 1);
}

static void add_named_headers(struct text_writer *out, const struct http_request *http,
                              const char *names)
{
    for (size_t i = 0; i < http->header_count; i++) {
        if (!sdb__http_has_token(names, http->headers[i].name)) continue;
        add_part(out, http->headers[i].name);
        add_part(out, http->headers[i].value);
    }
    add_part(out, "");
}

static bool finish_key(struct text_writer *parts, uint8_t *out_key)
{
    const bool is_done = !parts->failed && EVP_Digest(parts->buffer.data, parts->buffer.size,
                                                      out_key, NULL, EVP_sha256(), NULL);

    writer_done(parts);
    return is_done;
}

static bool make_key(struct gateway_call *call)
{
    struct text_writer parts = {.allocator = call->arena.allocator};

    sdb__write_bytes(&parts, &call->route->version, sizeof call->route->version);
    add_part(&parts, call->http->host);
    add_part(&parts, call->values.target.path);
    add_part(&parts, call->upstream.target);
    add_part(&parts, call->credential ? call->credential : "");
    add_part(&parts, call->upstream.body.size ? call->upstream.body.data : "");
    if (!MUTANT(gateway_caches_across_credentials))
        add_named_headers(&parts, call->http, "authorization,cookie,x-api-key,accept-encoding,"
                                              "forwarded,x-forwarded-host,x-forwarded-proto");
    for (size_t i = 0; i < call->upstream.header_count; i++) {
        const struct http_header *header = &call->upstream.headers[i];

        if (!header->value || header->value == call->request_id) continue;
        add_part(&parts, header->name);
        add_part(&parts, header->value);
    }
    return finish_key(&parts, call->cache_key);
}

static bool make_variant_key(const struct gateway_call *call, const char *vary, uint8_t *out_key)
{
    struct text_writer parts = {.allocator = call->arena.allocator};

    sdb__write_bytes(&parts, call->cache_key, sizeof call->cache_key);
    add_part(&parts, vary);
    add_named_headers(&parts, call->http, vary);
    return finish_key(&parts, out_key);
}

static sdb_slice slice_of(const uint8_t *key)
{
    return (sdb_slice){key, GATEWAY_CACHE_KEY_BYTES};
}

/* ---- invalidation ------------------------------------------------------------------------- */

/* Routes ignore a final slash, so invalidation does too. */
static size_t trimmed_size(const char *path)
{
    const size_t size = strlen(path);

    return size - (path[size - 1] == '/');
}

static bool is_same_path(const char *a, const char *b)
{
    const size_t size = trimmed_size(a);

    return size == trimmed_size(b) && memcmp(a, b, size) == 0;
}

/* Paths that share a bucket invalidate each other, which only costs a miss. */
static uint64_t *written_at(const struct gateway_call *call)
{
    const char *path = call->values.target.plain_path;
    const uint64_t hash = sdb__digest(path, trimmed_size(path), 0);

    return &call->gateway->cache.written_at[hash % GATEWAY_PATH_BUCKETS];
}

void sdb__gateway_cache_invalidate(struct gateway_call *call)
{
    if (!sdb__http_has_token("get,head,options,trace", call->http->method))
        *written_at(call) = ++call->gateway->cache.clock;
}

void sdb__gateway_cache_purge(struct gateway_cache *cache, const struct gateway_purge *purge)
{
    cache->purged_at = ++cache->clock;
    for (struct list_link *link = cache->entries.next; link != &cache->entries; link = link->next) {
        struct gateway_entry *entry = CONTAINER_OF(link, struct gateway_entry, link);

        entry->is_purged |=
            (!purge->route || strcmp(entry->route, purge->route) == 0) &&
            (!purge->path || is_same_path(entry->path, purge->path)) &&
            (!purge->prefix || strncmp(entry->path, purge->prefix, strlen(purge->prefix)) == 0) &&
            (!purge->tag || sdb__http_has_token(entry->tags, purge->tag));
    }
}

/* ---- reading ------------------------------------------------------------------------------ */

/* The tag identifies the key, or the variant if the Vary names are known. */
static sdb_cached *pin_response(const struct gateway_call *call, uint64_t *out_tag)
{
    sdb_cache *responses = call->gateway->cache.responses;
    sdb_cached *pinned = sdb_cache_pin(responses, slice_of(call->cache_key));
    const struct gateway_entry *entry = pinned ? pinned->value : NULL;
    uint8_t key[GATEWAY_CACHE_KEY_BYTES];
    bool has_key;

    *out_tag = get_u64(call->cache_key);
    if (!entry || entry->response.status) return pinned;
    has_key = make_variant_key(call, entry->vary, key);
    sdb_cache_unpin(responses, pinned);
    if (has_key) *out_tag = get_u64(key);
    return has_key ? sdb_cache_pin(responses, slice_of(key)) : NULL;
}

static bool answer_with(struct gateway_call *call, const struct gateway_entry *entry)
{
    const struct http_request *http = call->http;
    /* A request that has waited may be older than the response. */
    const uint64_t now_ns = http->start_ns > entry->requested_ns ? http->start_ns
                                                                 : entry->requested_ns;
    const uint64_t age = entry->age_seconds + (now_ns - entry->requested_ns) / NET_SECOND;
    const char *max_age = CONTROL(http, "max-age");
    struct proxy_response response = entry->response;

    if (entry->is_purged || entry->clock < *written_at(call) ||
        http->start_ns >= entry->expires_ns || (max_age && age >= parse_seconds(max_age)))
        return false;
    if (is_unmodified(http, &response)) response.status = 304;
    else response.body = (sdb_slice){entry->body.data, entry->body.size};
    call->cache_result = CACHE_HIT;
    sdb__gateway_add_number(call, "age", age);
    sdb__gateway_deliver(call, &response);
    return true;
}

/* Only a request whose response can be stored is worth waiting for. */
static bool may_lead(const struct http_request *http)
{
    return !http->is_head && !HEADER(http, "if-none-match") && !HEADER(http, "if-modified-since");
}

bool sdb__gateway_cache_answer(struct gateway_call *call)
{
    const struct gateway_cache *cache = &call->gateway->cache;
    const struct http_request *http = call->http;
    bool may_read;
    uint64_t tag = 0;
    sdb_cached *pinned;

    if (!call->route->rules.cache_max_bytes) return false;
    call->cache_result = may_use_cache(http) && make_key(call) ? CACHE_MISS : CACHE_BYPASS;
    call->cache_clock = cache->clock;
    may_read = call->cache_result == CACHE_MISS && !CONTROL(http, "no-cache");
    pinned = may_read ? pin_response(call, &tag) : NULL;
    if (pinned) {
        const bool is_answered = answer_with(call, pinned->value);

        sdb_cache_unpin(cache->responses, pinned);
        if (is_answered) return true;
    }
    if (CONTROL(http, "only-if-cached")) {
        call->error_status = 504;
        sdb__gateway_fail(call, FAIL(SDB_NOTFOUND, "the response is not in the cache"));
        return true;
    }
    return may_read && !CONTROL(http, "max-age") &&
           sdb__gateway_flight_join(call, tag, *written_at(call), may_lead(http));
}

/* ---- storing. Without memory, a response is passed on and not stored. --------------------- */

static void free_entry(void *context, void *value)
{
    struct gateway_entry *entry = value;
    const sdb_allocator *allocator = entry->arena.allocator;

    (void)context;
    link_remove(&entry->link);
    sdb__buffer_done(allocator, &entry->body);
    sdb__arena_done(&entry->arena);
    sdb__mem_free(allocator, entry);
}

static struct gateway_entry *new_entry(const struct gateway_call *call)
{
    struct gateway_entry *entry = sdb__mem_alloc(call->arena.allocator, sizeof *entry);

    if (!entry) return NULL;
    *entry = (struct gateway_entry){.arena.allocator = call->arena.allocator,
                                    .clock = call->cache_clock,
                                    .requested_ns = call->http->start_ns};
    link_init(&entry->link);
    return entry;
}

static const char *keep(struct gateway_entry *entry, const char *text)
{
    return gateway_copy(&entry->arena, text, strlen(text));
}

/* The values of all headers with this name, as one list. */
static const char *keep_list(struct gateway_entry *entry, const char *name)
{
    const char *list = "";

    for (size_t i = 0; list && i < entry->response.header_count; i++)
        if (strcmp(entry->response.headers[i].name, name) == 0)
            list = sdb__s3_format(&entry->arena, "%s%s%s", list, *list ? "," : "",
                                  entry->response.headers[i].value);
    return list;
}

static bool copy_head(const struct gateway_call *call, const struct proxy_response *response,
                      struct gateway_entry *entry)
{
    struct http_header *headers =
        sdb__arena_alloc(&entry->arena, (response->header_count + 1) * sizeof *headers);

    if (!headers) return false;
    for (size_t i = 0; i < response->header_count; i++) {
        headers[i].name = keep(entry, response->headers[i].name);
        headers[i].value = keep(entry, response->headers[i].value);
        if (!headers[i].name || !headers[i].value) return false;
    }
    entry->response = (struct proxy_response){.status = response->status, .headers = headers,
                                              .header_count = response->header_count};
    entry->route = keep(entry, call->route->name);
    entry->path = keep(entry, call->values.target.plain_path);
    entry->vary = keep_list(entry, "vary");
    entry->tags = keep_list(entry, "cache-tag");
    return entry->route && entry->path && entry->vary && entry->tags;
}

void sdb__gateway_cache_head(struct gateway_call *call, const struct proxy_response *response)
{
    uint64_t fresh_ms, age_seconds = 0;

    if (response->status / 100 != 4) sdb__gateway_cache_invalidate(call);
    if (call->cache_result != CACHE_MISS || call->http->is_head) return;
    fresh_ms = sdb__gateway_freshness_ms(response, call->route->rules.cache_ttl_ms,
                                         sdb__loop_unix_ns(call->gateway->server->loop) / NET_MS,
                                         &age_seconds);
    call->filling = fresh_ms ? new_entry(call) : NULL;
    if (!call->filling) {
        sdb__gateway_flight_end(call, response->status == 304 || response->status >= 500
                                          ? FLIGHT_FAILED : FLIGHT_UNCACHEABLE);
        return;
    }
    call->filling->expires_ns = call->http->start_ns + fresh_ms * NET_MS;
    call->filling->age_seconds = age_seconds;
    if (!copy_head(call, response, call->filling)) sdb__gateway_cache_end(call, false);
}

void sdb__gateway_cache_body(void *context, const uint8_t *data, size_t size)
{
    struct gateway_call *call = context;
    struct gateway_cache *cache = &call->gateway->cache;

    if (!call->filling) return;
    if (call->filling->body.size + size <= call->route->rules.cache_max_bytes &&
        cache->filling_bytes + size <= cache->capacity &&
        sdb__buffer_append(call->arena.allocator, &call->filling->body, data, size) == SDB_OK) {
        cache->filling_bytes += size;
    } else {
        sdb__gateway_flight_end(call, FLIGHT_UNCACHEABLE);
        sdb__gateway_cache_end(call, false);
    }
}

/* Takes over the entry. */
static void store(struct gateway_cache *cache, const uint8_t *key, struct gateway_entry *entry)
{
    const size_t bytes = sizeof *entry + entry->arena.used_bytes + entry->body.capacity;

    if (entry->response.status) link_append(&cache->entries, &entry->link);
    if (!entry->vary ||
        sdb_cache_put(cache->responses, slice_of(key), entry, bytes, 0, NULL) != SDB_OK)
        free_entry(NULL, entry);
}

void sdb__gateway_cache_end(struct gateway_call *call, bool is_complete)
{
    struct gateway_cache *cache = &call->gateway->cache;
    struct gateway_entry *entry = call->filling, *names;
    uint8_t key[GATEWAY_CACHE_KEY_BYTES];

    if (!entry) return;
    call->filling = NULL;
    cache->filling_bytes -= entry->body.size;
    if (!is_complete || entry->clock < cache->purged_at ||
        (*entry->vary && !make_variant_key(call, entry->vary, key))) {
        free_entry(NULL, entry);
        return;
    }
    names = *entry->vary ? new_entry(call) : NULL;
    if (names) {
        names->vary = keep(names, entry->vary);
        store(cache, call->cache_key, names);
    }
    store(cache, *entry->vary ? key : call->cache_key, entry);
    sdb__gateway_flight_end(call, FLIGHT_STORED);
}

sdb_status sdb__gateway_cache_init(struct gateway *gateway, uint64_t capacity)
{
    const sdb_cache_options options = {sizeof options, capacity, SDB_CACHE_LRU, .parts = 1,
                                       .drop = free_entry};
    const sdb_allocator *allocator = gateway->server->allocator;
    struct gateway_cache *cache = &gateway->cache;

    link_init(&cache->entries);
    cache->capacity = capacity;
    cache->written_at = sdb__mem_zalloc(allocator, GATEWAY_PATH_BUCKETS, sizeof(uint64_t));
    cache->flights = sdb__mem_zalloc(allocator, GATEWAY_FLIGHT_BUCKETS, sizeof *cache->flights);
    if (!cache->written_at || !cache->flights) return SDB_NOMEM;
    return sdb_cache_new(allocator, &options, &cache->responses);
}

void sdb__gateway_cache_done(struct gateway *gateway)
{
    sdb_cache_free(gateway->cache.responses);
    sdb__mem_free(gateway->server->allocator, gateway->cache.written_at);
    sdb__mem_free(gateway->server->allocator, gateway->cache.flights);
}
