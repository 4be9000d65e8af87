/* SPDX-License-Identifier: Apache-2.0 */
/* links_service.c: the settings, life cycle, rate limits and metrics of the URL shortener. */
#include "services/web/links/links_service.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/guard/rate.h"
#include "services/core/settings.h"

#define HOUR_MS UINT64_C(3600000)

enum { BUCKETS_BYTES = 16 << 20, RATE_MAX = 1000000000 };

static const struct setting settings[] = {
    {"links.listen", SETTING_TEXT, "", "HOST:PORT for visitors of short links; empty turns the "
     "URL shortener off.", 0, 0, NULL},
    {"links.base_url", SETTING_TEXT, "", "The public URL of that address, such as "
     "https://go.example.", 0, 0, NULL},
    {"links.codes", SETTING_CHOICE, "random", "How codes are generated.", 0, 0,
     "random|sequential"},
    {"links.code_length", SETTING_COUNT, "7", "Characters in a random code.", 4, LINK_CODE_MAX,
     NULL},
    {"links.cache_size", SETTING_BYTES, "32MiB", "Memory for recently visited links.", 1 << 16,
     UINT64_C(1) << 36, NULL},
    {"links.cache_ttl", SETTING_DURATION, "1s", "Longest time for which a changed or deleted link "
     "is served from the cache.", 1, HOUR_MS, NULL},
    {"links.max_age", SETTING_DURATION, "1h", "How long browsers may remember a 301 redirect.", 0,
     HOUR_MS * 24 * 365, NULL},
    {"links.flush_interval", SETTING_DURATION, "1s", "How often counted clicks are stored.", 1,
     HOUR_MS, NULL},
    {"links.create_rate", SETTING_COUNT, "600", "New links a minute for each token; 0 means no "
     "limit.", 0, RATE_MAX, NULL},
    {"links.visit_rate", SETTING_COUNT, "0", "Visits a minute for each client address; 0 means no "
     "limit.", 0, RATE_MAX, NULL},
    {"links.behind_proxy", SETTING_FLAG, "off", "Take a visitor's address from the last item of "
     "X-Forwarded-For.", 0, 0, NULL},
    {"links.country_file", SETTING_TEXT, "", "A MaxMind DB file, with which clicks are also "
     "counted by country.", 0, 0, NULL},
    {"links.pass_query", SETTING_FLAG, "off", "Add a visitor's query parameters to the target.", 0,
     0, NULL},
    {.name = NULL},
};

static sdb_status new_bucket(void *context, sdb_slice key, void **out_value, uint64_t *out_bytes)
{
    const sdb_server *server = context;

    (void)key;
    *out_bytes = sizeof(struct rate_state);
    *out_value = sdb__mem_zalloc(server->allocator, 1, sizeof(struct rate_state));
    return *out_value ? SDB_OK : SDB_NOMEM;
}

bool sdb__links_admit(struct links *links, const sdb_rate *rate, sdb_slice client,
                      struct http_request *http)
{
    sdb_rate_answer answer = {.wait_ns = NET_SECOND}; /* if there is no memory for a bucket */
    sdb_cached *bucket;
    char seconds[24];

    if (!rate->count) return true;
    if (sdb_cache_load(links->buckets, client, new_bucket, links->server, &bucket) == SDB_OK) {
        const bool is_admitted = sdb__rate_take(rate, bucket->value, 1,
                                                sdb__loop_now_ns(links->server->loop), 0, &answer);

        sdb_cache_unpin(links->buckets, bucket);
        if (is_admitted) return true;
    }
    links->refusals++;
    (void)snprintf(seconds, sizeof seconds, "%" PRIu64,
                   (answer.wait_ns + NET_SECOND - 1) / NET_SECOND);
    (void)sdb__http_add_header(http, "Retry-After", seconds);
    return false;
}

static void free_cached(void *server, void *value)
{
    sdb__mem_free(((sdb_server *)server)->allocator, value);
}

static sdb_status new_cache(sdb_server *server, uint64_t bytes, sdb_cache **out_cache)
{
    const sdb_cache_options options = {.size = sizeof options, .bytes = bytes, .parts = 1,
                                       .drop = free_cached, .context = server};

    return sdb_cache_new(server->allocator, &options, out_cache);
}

static sdb_status set_base_url(struct links *links, const char *text)
{
    struct web_url url;

    if (sdb__link_parse_target((sdb_slice){text, strlen(text)}, &url) != SDB_OK ||
        url.query != url.size || url.size > sizeof links->base_url - sizeof "/")
        return FAIL(SDB_INVALID, "links.base_url must be an http or https URL of at most %zu "
                    "bytes, without credentials, query or fragment",
                    sizeof links->base_url - sizeof "/");
    if (url.text[url.size - 1] == '/') url.size--;
    memcpy(mempcpy(links->base_url, url.text, url.size), "/", sizeof "/");
    return SDB_OK;
}

static sdb_status open_listener(struct links *links)
{
    sdb_server *server = links->server;
    const char *base_url = sdb__setting_text(server, "links.base_url");
    struct http_server_options options = {
        .tls = server->tls,
        .on_request = sdb__links_visit,
        .context = links,
        .max_connections = server->max_connections,
        .idle_timeout_ns = sdb__setting_number(server, "idle_timeout") * NET_MS};
    char own_url[NET_ADDRESS_TEXT_MAX + sizeof "https://"];
    const char *address;

    TRY(sdb__server_listen_address(server, "links.listen", &options.address));
    TRY(sdb__http_server_open(server->loop, &options, &links->http));
    address = sdb__server_record_address(server, "links", sdb__http_server_address(links->http));
    (void)snprintf(own_url, sizeof own_url, "%s://%s", server->tls ? "https" : "http", address);
    return set_base_url(links, *base_url ? base_url : own_url);
}

static sdb_rate read_rate(const sdb_server *server, const char *name)
{
    return (sdb_rate){.count = sdb__setting_number(server, name), .period_ns = 60 * NET_SECOND};
}

static sdb_status set_up(struct links *links)
{
    sdb_server *server = links->server;
    const char *country_file = sdb__setting_text(server, "links.country_file");

    links->create_rate = read_rate(server, "links.create_rate");
    links->visit_rate = read_rate(server, "links.visit_rate");
    links->cache_ttl_ns = sdb__setting_number(server, "links.cache_ttl") * NET_MS;
    links->max_age_ms = sdb__setting_number(server, "links.max_age");
    links->code_length = sdb__setting_number(server, "links.code_length");
    links->is_sequential = sdb__setting_number(server, "links.codes") != 0;
    links->is_behind_proxy = sdb__setting_number(server, "links.behind_proxy") != 0;
    links->passes_query = sdb__setting_number(server, "links.pass_query") != 0;
    if (*country_file)
        TRY(sdb__countries_open(server->allocator, country_file, &links->countries));
    TRY(new_cache(server, sdb__setting_number(server, "links.cache_size"), &links->targets));
    TRY(new_cache(server, BUCKETS_BYTES, &links->buckets));
    TRY(sdb__clicks_new(server, &links->clicks));
    return open_listener(links);
}

static void free_links(void *state)
{
    struct links *links = state;

    sdb__clicks_free(links->clicks);
    sdb__countries_close(links->countries);
    for (size_t i = 0; i < LINK_READERS; i++) {
        sdb_stmt_free(links->readers[i].lookup);
        sdb_sql_close(links->readers[i].sql);
    }
    sdb_cache_free(links->buckets);
    sdb_cache_free(links->targets);
    sdb__mem_free(links->server->allocator, links);
}

static sdb_status start(sdb_server *server, void **out_state)
{
    struct links *links = sdb__mem_zalloc(server->allocator, 1, sizeof *links);
    sdb_status status;

    if (!links) return SDB_NOMEM;
    links->server = server;
    link_init(&links->waiting);
    status = set_up(links);
    if (status != SDB_OK) {
        sdb__http_server_close(links->http);
        free_links(links);
        return status;
    }
    *out_state = links;
    return SDB_OK;
}

static void write_metrics(void *state, struct text_writer *out)
{
    const struct links *links = state;

    sdb__metric_write(out, METRIC_COUNTER, "sdb_links_redirects_total",
                      "Visits that were redirected.", links->redirects);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_links_cache_misses_total",
                      "Visits that read the database.", links->lookups);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_links_rate_limited_total",
                      "Visits and new links that a rate limit refused.", links->refusals);
    sdb__clicks_write_metrics(links->clicks, out);
}

static void after_last_visit(void *state)
{
    struct links *links = state;

    sdb__clicks_drain(links->clicks);
    sdb__server_release(links->server);
}

static void drain(void *state)
{
    struct links *links = state;

    /* A slow visitor may use up the shutdown timeout, so the clicks so far do not wait for it. */
    sdb__clicks_drain(links->clicks);
    sdb__server_hold(links->server);
    sdb__http_server_drain(links->http, after_last_visit, links);
}

static void stop(void *state)
{
    struct links *links = state;

    sdb__http_server_close(links->http);
    sdb__clicks_stop(links->clicks);
}

static bool is_enabled(const sdb_server *server)
{
    return *sdb__setting_text(server, "links.listen") != '\0';
}

const struct service sdb__service_links = {.name = "links",
                                           .settings = settings,
                                           .routes = sdb__links_routes,
                                           .is_enabled = is_enabled,
                                           .start = start,
                                           .metrics = write_metrics,
                                           .drain = drain,
                                           .stop = stop,
                                           .free = free_links};
