/* SPDX-License-Identifier: Apache-2.0 */
/* server_metrics.c: the registry of metrics, and the text of /metrics. */
#include <inttypes.h>

#include "services/core/reload.h"
#include "services/core/readiness.h"
#include "services/core/server_parts.h"

/* Upper bounds of the latency histograms. */
static const struct {
    uint64_t ns;
    const char *seconds;
} latency_bounds[LATENCY_BUCKETS] = {
    {NET_MS / 4, "0.00025"}, {NET_MS, "0.001"},     {5 * NET_MS / 2, "0.0025"},
    {5 * NET_MS, "0.005"},   {10 * NET_MS, "0.01"}, {25 * NET_MS, "0.025"},
    {50 * NET_MS, "0.05"},   {100 * NET_MS, "0.1"}, {500 * NET_MS, "0.5"},
    {NET_SECOND, "1"},       {5 * NET_SECOND, "5"}, {30 * NET_SECOND, "30"}};

void sdb__metric_register(sdb_server *server, struct metric *metric, enum metric_type type,
                          const char *name, const char *help)
{
    struct metric **link = &server->parts->metrics;

    metric->name = name;
    metric->help = help;
    metric->type = type;
    metric->next = NULL;
    atomic_init(&metric->value, 0);
    while (*link) link = &(*link)->next;
    *link = metric;
}

static void write_head(struct text_writer *out, const char *name, const char *type,
                       const char *help)
{
    sdb__write_format(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static const char *type_name(enum metric_type type)
{
    return type == METRIC_COUNTER ? "counter" : "gauge";
}

void sdb__metric_write(struct text_writer *out, enum metric_type type, const char *name,
                       const char *help, uint64_t value)
{
    write_head(out, name, type_name(type), help);
    sdb__write_format(out, "%s %" PRIu64 "\n", name, value);
}

void sdb__metrics_observe_latency(struct latency_histogram *histogram, uint64_t duration_ns)
{
    size_t bucket = 0;

    while (bucket < LATENCY_BUCKETS && duration_ns > latency_bounds[bucket].ns) bucket++;
    histogram->counts[bucket]++;
    histogram->sum_ns += duration_ns;
}

static void write_latencies(struct text_writer *out, const struct latency_histogram *histogram,
                            const char *name, const char *help)
{
    uint64_t count = 0;

    write_head(out, name, "histogram", help);
    for (size_t i = 0; i <= LATENCY_BUCKETS; i++) {
        count += histogram->counts[i];
        sdb__write_format(out, "%s_bucket{le=\"%s\"} %" PRIu64 "\n", name,
                          i < LATENCY_BUCKETS ? latency_bounds[i].seconds : "+Inf", count);
    }
    sdb__write_format(out, "%s_sum ", name);
    sdb__write_real(out, (double)histogram->sum_ns / 1e9);
    sdb__write_format(out, "\n%s_count %" PRIu64 "\n", name, count);
}

/* The labels come from the route table, so clients cannot add series. */
static void write_replies(const struct route_entry *entry, struct text_writer *out)
{
    static const char *const classes[STATUS_CLASSES] = {"none", "1xx", "2xx", "3xx", "4xx", "5xx"};

    for (size_t i = 0; i < STATUS_CLASSES; i++)
        if (entry->replies[i])
            sdb__write_format(
                out, "sdb_http_requests_total{method=\"%s\",route=\"%s\",status=\"%s\"} %" PRIu64
                "\n", entry->route ? entry->route->method : "other",
                entry->route ? entry->route->path : "other", classes[i], entry->replies[i]);
}

static void write_http(const sdb_server *server, struct text_writer *out)
{
    const struct router *router = &server->parts->router;
    const struct http_server_stats stats = sdb__http_server_stats(router->http);
    const struct net_stall_stats stalls = sdb__loop_stall_stats(server->loop);

    write_head(out, "sdb_http_requests_total", "counter", "Finished HTTP requests.");
    for (size_t i = 0; i < router->count; i++) write_replies(&router->entries[i], out);
    write_replies(&router->unmatched, out);
    write_latencies(out, &router->latency, "sdb_http_request_duration_seconds",
                    "Time from the head of a request to the end of its reply.");
    sdb__metric_write(out, METRIC_GAUGE, "sdb_http_connections", "Open HTTP connections.",
                      stats.connections);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_http_active_requests", "Unfinished HTTP requests.",
                      stats.active_requests);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_http_streams", "Large replies being streamed.",
                      server->parts->queries.streams);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_http_connections_total",
                      "Accepted HTTP connections.", stats.accepted);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_stalled_bytes",
                      "Memory for clients that have stopped reading.", stalls.bytes);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_stalled_disconnects_total",
                      "Clients that were disconnected because of max_stalled.",
                      stalls.failed_streams);
}

static void write_database(sdb_db *db, struct text_writer *out)
{
    /* clang-format off */
    static const struct {
        enum metric_type type;
        size_t offset;
        const char *name, *help;
    } figures[] = {
        {METRIC_COUNTER, offsetof(sdb_stats, commits), "sdb_commits_total", "Commits."},
        {METRIC_COUNTER, offsetof(sdb_stats, conflicts), "sdb_conflicts_total",
         "Commits refused because of a conflict."},
        {METRIC_COUNTER, offsetof(sdb_stats, syncs), "sdb_syncs_total", "Syncs to disk."},
        {METRIC_COUNTER, offsetof(sdb_stats, checkpoints), "sdb_checkpoints_total", "Checkpoints."},
        {METRIC_COUNTER, offsetof(sdb_stats, page_hits), "sdb_cache_hits_total",
         "Pages found in the cache."},
        {METRIC_COUNTER, offsetof(sdb_stats, page_misses), "sdb_cache_misses_total",
         "Pages read from disk."},
        {METRIC_COUNTER, offsetof(sdb_stats, bytes_read), "sdb_read_bytes_total",
         "Bytes read from the database file."},
        {METRIC_COUNTER, offsetof(sdb_stats, bytes_written), "sdb_written_bytes_total",
         "Bytes written to the database file and the log."},
        {METRIC_GAUGE, offsetof(sdb_stats, file_bytes), "sdb_file_bytes",
         "Size of the database file."},
        {METRIC_GAUGE, offsetof(sdb_stats, used_bytes), "sdb_used_bytes",
         "Bytes of the database file in use."},
        {METRIC_GAUGE, offsetof(sdb_stats, log_bytes), "sdb_log_bytes",
         "Log that a crash would replay."},
        {METRIC_GAUGE, offsetof(sdb_stats, cache_bytes), "sdb_cache_bytes", "Page cache in use."},
        {METRIC_GAUGE, offsetof(sdb_stats, open_snapshots), "sdb_open_snapshots",
         "Snapshots of open transactions."},
        {METRIC_GAUGE, offsetof(sdb_stats, version_bytes), "sdb_version_bytes",
         "Memory for old versions that snapshots need."},
    };
    /* clang-format on */
    sdb_stats stats = {.size = sizeof stats};

    if (sdb_stat(db, &stats) != SDB_OK) return;
    for (size_t i = 0; i < sizeof figures / sizeof *figures; i++) {
        uint64_t value;

        memcpy(&value, (const char *)&stats + figures[i].offset, sizeof value);
        sdb__metric_write(out, figures[i].type, figures[i].name, figures[i].help, value);
    }
}

void sdb__metrics_write_loop(sdb_server *server, struct text_writer *out)
{
    const struct server_parts *parts = server->parts;

    write_head(out, "sdb_build_info", "gauge", "Version and event loop of the server.");
    sdb__write_format(out, "sdb_build_info{version=\"%s\",event_loop=\"%s\"} 1\n", sdb_version(),
                      sdb__loop_backend(server->loop));
    sdb__metric_write(out, METRIC_GAUGE, "sdb_uptime_seconds", "Time since the server started.",
                      (sdb_clock_ns() - parts->start_ns) / NET_SECOND);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_ready", "0 if /ready is known to fail.",
                      sdb__readiness_reason(server) == NULL);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_jobs", "Jobs that run or wait for a worker.",
                      parts->jobs.count);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_workers", "Jobs that may run at once now.",
                      parts->jobs.size);
    write_latencies(out, &parts->syncer.latency, "sdb_sync_duration_seconds",
                    "Time to sync the log, or in a cluster to write and sync the Raft log.");
    sdb__server_loop_metrics(server, out);
    write_http(server, out);
    sdb__server_tls_metrics(server, out);
    for (const struct metric *metric = parts->metrics; metric; metric = metric->next) {
        write_head(out, metric->name, type_name(metric->type), metric->help);
        sdb__write_format(out, "%s %" PRId64 "\n", metric->name,
                          atomic_load_explicit(&metric->value, memory_order_relaxed));
    }
    for (size_t i = 0; i < parts->service_count; i++)
        if (parts->services[i].service->metrics)
            parts->services[i].service->metrics(parts->services[i].state, out);
}

void sdb__metrics_write_stored(sdb_server *server, struct text_writer *out)
{
    const struct server_parts *parts = server->parts;

    write_database(server->db, out);
    for (size_t i = 0; i < parts->service_count; i++)
        if (parts->services[i].service->stored_metrics)
            parts->services[i].service->stored_metrics(parts->services[i].state, out);
}
