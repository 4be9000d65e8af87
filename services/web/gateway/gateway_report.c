/* SPDX-License-Identifier: Apache-2.0 */
/* gateway_report.c: the access log, the metrics, and the status of this node's gateway. */
#include <inttypes.h>

#include "services/core/log.h"
#include "services/core/metrics.h"
#include "services/web/gateway/gateway.h"

/* ---- the access log ----------------------------------------------------------------------- */

/* The query is left out, because it may hold credentials. */
static const char *const text_names[] = {"request_id", "client",   "method", "host",    "path",
                                         "route",      "consumer", "cache",  "backend", "error"};
static const char *const number_names[] = {"status", "bytes", "attempts", "duration_us"};

enum {
    TEXTS = sizeof text_names / sizeof *text_names,
    NUMBERS = sizeof number_names / sizeof *number_names,
    KEPT_TEXT_BYTES = 200
};

struct gateway_log_entry {
    uint64_t time_ms, numbers[NUMBERS];
    char texts[TEXTS * (KEPT_TEXT_BYTES + 1)]; /* one after the other, each NUL-terminated */
};

sdb_status sdb__gateway_log_init(struct gateway *gateway)
{
    gateway->log =
        sdb__mem_zalloc(gateway->server->allocator, GATEWAY_LOG_ENTRIES, sizeof *gateway->log);
    return gateway->log ? SDB_OK : SDB_NOMEM;
}

static void count_request(const struct gateway_call *call, const struct proxy_result *result,
                          uint64_t duration_us)
{
    struct gateway_route *route = call->route;
    struct gateway_counters *counters;

    if (route && !route->is_current) route = sdb__gateway_route_find(call->gateway, route->name);
    counters = route ? &route->counters : &call->gateway->unrouted;
    counters->requests++;
    counters->replies[result->status < 500 ? result->status / 100 : 5]++;
    counters->duration_us += duration_us;
    counters->denied += call->error_status == 401 || call->error_status == 403;
    counters->limited += call->error_status == 429;
    counters->cache_hits += call->cache_result == CACHE_HIT;
    counters->cache_misses += call->cache_result == CACHE_MISS;
    counters->retries += result->attempts ? result->attempts - 1 : 0;
}

void sdb__gateway_record(const struct gateway_call *call, const struct proxy_result *result)
{
    struct gateway *gateway = call->gateway;
    const struct http_request *http = call->http;
    const uint64_t duration_us = (sdb__loop_now_ns(gateway->server->loop) - http->start_ns) / 1000;
    const char *const texts[TEXTS] = {
        call->request_id, call->client_ip, http->method, http->host, http->path,
        call->route ? call->route->name : NULL, call->values.consumer, gateway_cache_result(call),
        result->backend, result->error};
    const uint64_t numbers[NUMBERS] = {(uint64_t)result->status, result->body_bytes,
                                       result->attempts, duration_us};
    struct gateway_log_entry *entry = &gateway->log[gateway->logged++ % GATEWAY_LOG_ENTRIES];
    struct log_field fields[TEXTS + NUMBERS + 1], *field = fields;
    char *to = entry->texts;

    count_request(call, result, duration_us);
    entry->time_ms = sdb__loop_unix_ns(gateway->server->loop) / NET_MS;
    for (size_t i = 0; i < TEXTS; i++) {
        const size_t size = texts[i] ? strnlen(texts[i], KEPT_TEXT_BYTES) : 0;

        if (size) {
            memcpy(to, texts[i], size);
            *field++ = (struct log_field)LOG_TEXT(text_names[i], texts[i]);
        }
        to[size] = '\0';
        to += size + 1;
    }
    for (size_t i = 0; i < NUMBERS; i++) {
        entry->numbers[i] = numbers[i];
        *field++ = (struct log_field)LOG_NUMBER(number_names[i], numbers[i]);
    }
    field->name = NULL;
    if (gateway->writes_log) sdb__log(gateway->server, LEVEL_INFO, "gateway request", fields);
}

/* Writes a comma and the member, unless the text is NULL or empty. */
static void write_member(struct text_writer *out, const char *name, const char *text)
{
    if (!text || !*text) return;
    sdb__write_format(out, ",\"%s\":", name);
    write_cstring(out, text);
}

void sdb__gateway_get_log(struct api_request *request)
{
    const struct gateway *gateway = request->state;
    struct text_writer out = {.allocator = request->server->allocator};
    uint64_t limit = GATEWAY_LOG_ENTRIES;
    const sdb_status status = sdb__api_query_number(request, "limit", 1, limit, &limit);

    if (status != SDB_OK) {
        sdb__api_fail(request, status);
        return;
    }
    write_text(&out, "{\"requests\":[");
    for (uint64_t age = 0; age < limit && age < gateway->logged; age++) {
        const struct gateway_log_entry *entry =
            &gateway->log[(gateway->logged - 1 - age) % GATEWAY_LOG_ENTRIES];
        const char *text = entry->texts;

        sdb__write_format(&out, "%s{\"time_ms\":%" PRIu64, age ? ",\n" : "", entry->time_ms);
        for (size_t i = 0; i < TEXTS; i++, text += strlen(text) + 1)
            write_member(&out, text_names[i], text);
        for (size_t i = 0; i < NUMBERS; i++)
            sdb__write_format(&out, ",\"%s\":%" PRIu64, number_names[i], entry->numbers[i]);
        write_text(&out, "}");
    }
    write_text(&out, "]}");
    sdb__api_reply(request, 200, &out);
}

/* ---- metrics and status ------------------------------------------------------------------- */

#define COUNTER(name, help) {#name, help, offsetof(struct gateway_counters, name)}

static const struct counter {
    const char *name, *help;
    size_t offset;
} counters[] = {COUNTER(denied, "Requests without a valid credential or scope."),
                COUNTER(limited, "Requests over a rate limit."),
                COUNTER(cache_hits, "Requests that the cache answered."),
                COUNTER(cache_misses, "Cacheable requests that needed the back end."),
                COUNTER(retries, "Attempts after the first of a request."),
                {.name = NULL}};

static uint64_t value_of(const struct counter *counter, const struct gateway_route *route)
{
    uint64_t value;

    memcpy(&value, (const char *)&route->counters + counter->offset, sizeof value);
    return value;
}

static sdb_breaker_state breaker_state(const struct gateway *gateway,
                                       const struct gateway_route *route)
{
    sdb_breaker_stats stats = {.size = sizeof stats};

    sdb_breaker_stat(route->breaker, sdb__loop_now_ns(gateway->server->loop), &stats);
    return stats.state;
}

static uint64_t cache_bytes(const struct gateway *gateway)
{
    sdb_cache_stats stats = {.size = sizeof stats};

    if (gateway->cache.responses) sdb_cache_stat(gateway->cache.responses, &stats);
    return stats.bytes;
}

static void write_family(struct text_writer *out, const char *name, const char *type,
                         const char *help)
{
    const char *suffix = strcmp(type, "counter") == 0 ? "_total" : "";

    sdb__write_format(out, "# HELP sdb_gateway_%s%s %s\n# TYPE sdb_gateway_%s%s %s\n", name, suffix,
                      help, name, suffix, type);
}

static void write_replies(struct text_writer *out, const char *route, const uint64_t *replies)
{
    static const char *const classes[] = {"none", "1xx", "2xx", "3xx", "4xx", "5xx"};

    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (replies[i])
            sdb__write_format(out, "sdb_gateway_requests_total{route=\"%s\",status=\"%s\"} %" PRIu64
                              "\n", route, classes[i], replies[i]);
}

void sdb__gateway_write_metrics(void *state, struct text_writer *out)
{
    const struct gateway *gateway = state;
    struct gateway_route *const *routes = gateway->table.routes;
    const size_t count = gateway->table.count;

    if (!gateway->http) return;
    sdb__metric_write(out, METRIC_GAUGE, "sdb_gateway_cache_bytes", "Memory of the response cache.",
                      cache_bytes(gateway));
    sdb__metric_write(out, METRIC_GAUGE, "sdb_gateway_conversions",
                      "gRPC and GraphQL conversions in the worker pool.",
                      sdb__translator_job_count(gateway->translator));
    sdb__metric_write(out, METRIC_GAUGE, "sdb_gateway_active_requests", "Requests in progress.",
                      sdb__http_server_stats(gateway->http).active_requests);
    write_family(out, "requests", "counter", "Requests by route and status class.");
    write_replies(out, "", gateway->unrouted.replies);
    for (size_t i = 0; i < count; i++)
        write_replies(out, routes[i]->name, routes[i]->counters.replies);
    write_family(out, "request_seconds", "counter", "The sum of the durations of requests.");
    for (size_t i = 0; i < count; i++)
        sdb__write_format(out, "sdb_gateway_request_seconds_total{route=\"%s\"} %" PRIu64 "e-6\n",
                          routes[i]->name, routes[i]->counters.duration_us);
    for (const struct counter *counter = counters; counter->name; counter++) {
        write_family(out, counter->name, "counter", counter->help);
        for (size_t i = 0; i < count; i++)
            sdb__write_format(out, "sdb_gateway_%s_total{route=\"%s\"} %" PRIu64 "\n",
                              counter->name, routes[i]->name, value_of(counter, routes[i]));
    }
    write_family(out, "breaker_open", "gauge", "1 while the route's circuit breaker is open.");
    for (size_t i = 0; i < count; i++)
        if (routes[i]->breaker)
            sdb__write_format(out, "sdb_gateway_breaker_open{route=\"%s\"} %d\n", routes[i]->name,
                              breaker_state(gateway, routes[i]) == SDB_BREAKER_OPEN);
}

static void write_route(struct text_writer *out, const struct gateway *gateway,
                        const struct gateway_route *route)
{
    static const char *const states[] = {"closed", "open", "half_open"};
    const bool lacks_pool = route->pool && !sdb__backend_pool_is_defined(route->pool);

    write_text(out, "{\"name\":");
    write_cstring(out, route->name);
    write_member(out, "path", route->rules.path);
    write_member(out, "pool", route->rules.pool_name);
    write_member(out, "error", lacks_pool ? "the pool is not defined" : route->error);
    if (route->breaker) write_member(out, "breaker", states[breaker_state(gateway, route)]);
    for (const struct counter *counter = counters; counter->name; counter++)
        sdb__write_format(out, ",\"%s\":%" PRIu64, counter->name, value_of(counter, route));
    sdb__write_format(out, ",\"requests\":%" PRIu64 ",\"server_errors\":%" PRIu64 "}",
                      route->counters.requests, route->counters.replies[5]);
}

void sdb__gateway_get_status(struct api_request *request)
{
    struct gateway *gateway = request->state;
    struct text_writer out = {.allocator = request->server->allocator};

    sdb__write_format(&out, "{\"cache_bytes\":%" PRIu64, cache_bytes(gateway));
    write_member(&out, "address", sdb_server_address(request->server, "gateway"));
    write_text(&out, ",\"routes\":[");
    for (size_t i = 0; i < gateway->table.count; i++) {
        if (i) write_text(&out, ",\n");
        write_route(&out, gateway, gateway->table.routes[i]);
    }
    write_text(&out, "]}");
    sdb__api_reply(request, 200, &out);
}
