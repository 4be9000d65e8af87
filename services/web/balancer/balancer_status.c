/* SPDX-License-Identifier: Apache-2.0 */
/* balancer_status.c: this node's view of pools and listeners, as JSON and as metrics. */
#include <inttypes.h>

#include "services/web/balancer/balancer_parts.h"
#include "services/core/metrics.h"

static const char *state_of(const struct backend *backend)
{
    if (backend_is_removed(backend)) return "removed";
    if (backend->is_draining) return backend->active ? "draining" : "drained";
    if (!backend->is_resolved) return *backend->reason ? "down" : "resolving";
    if (backend->is_down) return "down";
    return backend_is_ejected(backend) ? "ejected" : "up";
}

/* Writes the comma before an item, unless it is the first of its array. */
static void separate(struct text_writer *out)
{
    if (!out->failed && out->buffer.data[out->buffer.size - 1] != '[') write_text(out, ",");
}

static void write_backend(const struct backend *backend, struct text_writer *out)
{
    separate(out);
    write_text(out, "{\"address\":");
    write_cstring(out, backend->spec.authority);
    sdb__write_format(out, ",\"state\":\"%s\",\"weight\":%u,\"active\":%" PRIu64 ",\"idle\":%zu,"
                           "\"requests\":%" PRIu64 ",\"failures\":%" PRIu64,
                      state_of(backend), backend->spec.weight, backend->active, backend->idle_count,
                      backend->requests, backend->failures);
    if ((backend->is_down || !backend->is_resolved) && *backend->reason) {
        write_text(out, ",\"reason\":");
        write_cstring(out, backend->reason);
    }
    write_text(out, "}");
}

void sdb__backend_pool_write(const struct backend_pool *pool, struct text_writer *out)
{
    static const char *const breaker_states[] = {"closed", "open", "half_open"};

    write_text(out, "{\"name\":");
    write_cstring(out, pool->name);
    write_text(out, ",\"definition\":");
    write_text(out, sdb__backend_pool_is_defined(pool) ? pool->spec.json.data : "null");
    if (pool->breaker) {
        sdb_breaker_stats stats = {.size = sizeof stats};

        sdb_breaker_stat(pool->breaker, sdb__loop_now_ns(pool_loop(pool)), &stats);
        sdb__write_format(out, ",\"breaker\":\"%s\"", breaker_states[stats.state]);
    }
    write_text(out, ",\"backends\":[");
    for (size_t i = 0; i < pool->count; i++) write_backend(pool->backends[i], out);
    for (struct list_link *at = pool->removed.next; at != &pool->removed; at = at->next)
        write_backend(CONTAINER_OF(at, struct backend, removed_link), out);
    write_text(out, "]}");
}

void sdb__frontend_write(const struct frontend *frontend, struct text_writer *out)
{
    const struct frontend_spec *spec = &frontend->spec;
    char text[NET_ADDRESS_TEXT_MAX];

    sdb__write_format(out, "{\"name\":\"%s\",\"listen\":\"%s\",\"pool\":\"%s\",\"protocol\":\"%s\","
                           "\"tls\":%s,\"%s\":",
                      frontend->name, sdb__address_format(&spec->address, text), spec->pool,
                      spec->is_tcp ? "tcp" : "http", spec->is_tls ? "true" : "false",
                      *frontend->error ? "error" : "address");
    write_cstring(out,
                  *frontend->error ? frontend->error : sdb__address_format(&frontend->bound, text));
    write_text(out, "}");
}

void sdb__balancer_write(const struct balancer *balancer, struct text_writer *out)
{
    struct list_link *at;

    write_text(out, "{\"listeners\":[");
    for (at = balancer->frontends.next; at != &balancer->frontends; at = at->next) {
        const struct frontend *frontend = CONTAINER_OF(at, struct frontend, link);

        if (frontend->is_retired) continue;
        separate(out);
        sdb__frontend_write(frontend, out);
    }
    write_text(out, "],\"pools\":[");
    for (at = balancer->pools.next; at != &balancer->pools; at = at->next) {
        const struct backend_pool *pool = CONTAINER_OF(at, struct backend_pool, link);

        if (pool->is_private || !sdb__backend_pool_is_defined(pool)) continue;
        separate(out);
        sdb__backend_pool_write(pool, out);
    }
    write_text(out, "]}");
}

/* ---- metrics ------------------------------------------------------------------------------ */

static const struct {
    const char *name, *type, *help;
} backend_metrics[] = {
    {"sdb_balancer_backend_up", "gauge", "1 if the back end takes new requests."},
    {"sdb_balancer_backend_active", "gauge", "Requests and tunnels that use the back end."},
    {"sdb_balancer_backend_requests_total", "counter", "Attempts to use the back end."},
    {"sdb_balancer_backend_failures_total", "counter", "Attempts that failed."}};

static void write_backend_metric(const struct balancer *balancer, size_t metric,
                                 struct text_writer *out)
{
    const char *name = backend_metrics[metric].name;

    sdb__write_format(out, "# HELP %s %s\n# TYPE %s %s\n", name, backend_metrics[metric].help, name,
                      backend_metrics[metric].type);
    for (struct list_link *at = balancer->pools.next; at != &balancer->pools; at = at->next) {
        const struct backend_pool *pool = CONTAINER_OF(at, struct backend_pool, link);

        for (size_t i = 0; !pool->is_private && i < pool->count; i++) {
            const struct backend *backend = pool->backends[i];
            const uint64_t values[] = {strcmp(state_of(backend), "up") == 0, backend->active,
                                       backend->requests, backend->failures};

            sdb__write_format(out, "%s{pool=\"%s\",backend=\"%s\"} %" PRIu64 "\n", name, pool->name,
                              backend->spec.authority, values[metric]);
        }
    }
}

void sdb__balancer_write_metrics(void *state, struct text_writer *out)
{
    const struct balancer *balancer = state;

    sdb__metric_write(out, METRIC_COUNTER, "sdb_balancer_requests_total", "Proxied HTTP requests.",
                      balancer->requests);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_balancer_retries_total",
                      "Attempts after the first.", balancer->retries);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_balancer_errors_total",
                      "Requests and connections that could not be proxied.", balancer->errors);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_balancer_connects_total",
                      "Connections that were opened to back ends.", balancer->connects);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_balancer_ejections_total",
                      "Ejections by the passive health check.", balancer->ejections);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_balancer_tunnels",
                      "Open TCP and WebSocket connections.", balancer->tunnels);
    if (link_is_alone(&balancer->pools)) return;
    for (size_t i = 0; i < sizeof backend_metrics / sizeof *backend_metrics; i++)
        write_backend_metric(balancer, i, out);
}
