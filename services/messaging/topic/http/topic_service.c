/* SPDX-License-Identifier: Apache-2.0 */
/*
 * topic_service.c: on the leader, feeds push subscriptions and applies retention, in one background
 * write at a time.
 */
#include "services/messaging/topic/http/topic_service.h"

#include "services/core/log.h"

enum { SWEEP_INTERVAL_MS = 1000, METRIC_ROWS = 1000 };

static sdb_status run_background(void *context, sdb_txn *txn)
{
    struct topic_service *service = context;
    struct topic_store store;

    TRY(sdb__topic_store_open(service->server->db, txn, &store));
    TRY(sdb__topic_pump(service->server->db, &store, false));
    return service->is_sweeping ? sdb__topic_sweep(&store, &service->sweep) : SDB_OK;
}

static void after_background(void *context, sdb_status status)
{
    struct topic_service *service = context;

    if (status != SDB_OK) {
        /* A sweep that keeps failing must leave the pushes a round without it. */
        service->next_sweep_ns = sdb__loop_now_ns(service->server->loop) +
                                 (POLLER_ERROR_PAUSE_MS + SWEEP_INTERVAL_MS) * NET_MS;
        sdb__poller_fail(&service->background, status, "cannot maintain topics");
        return;
    }
    if (service->is_sweeping) {
        service->sweep.from = service->sweep.next;
        if (service->sweep.from.size) service->next_sweep_ns = 0;
    }
    sdb__poller_finish(&service->background, 0);
}

static sdb_status stop_at_first(void *context, sdb_slice rest, sdb_slice value)
{
    (void)context;
    (void)rest;
    (void)value;
    return SDB_END;
}

static void plan_sweep(void *context)
{
    struct topic_service *service = context;
    const uint64_t now_ns = sdb__loop_now_ns(service->server->loop);

    service->is_sweeping = now_ns >= service->next_sweep_ns;
    if (service->is_sweeping) service->next_sweep_ns = now_ns + SWEEP_INTERVAL_MS * NET_MS;
}

/* Returns SDB_END if there is background work. */
static sdb_status look_for_work(struct topic_store *store, void *context)
{
    const struct topic_service *service = context;

    if (service->is_sweeping)
        TRY(sdb__topic_scan(store, (sdb_slice){&(uint8_t){TOPIC_MAINTAINED}, 1}, topic_text(""),
                            stop_at_first, NULL));
    return sdb__topic_pump(service->server->db, store, true);
}

static sdb_status poll_background(void *context)
{
    struct topic_service *service = context;

    return sdb__topic_transact(service->server->db, NULL, SDB_TXN_READ, look_for_work, service);
}

static void after_background_poll(void *context, sdb_status status)
{
    struct topic_service *service = context;

    if (status == SDB_OK || !service->background.is_enabled)
        sdb__poller_finish(&service->background, SIGNAL_POLL_MS);
    else if (status == SDB_END)
        sdb__write_submit(service->server, &service->write);
    else
        after_background(service, status);
}

static void on_topic_commit(void *context)
{
    struct topic_service *service = context;

    if (!link_is_alone(&service->waiters)) sdb__poller_wake(&service->waiter_poller);
    sdb__poller_wake(&service->background);
}

/* ---- metrics ------------------------------------------------------------------------------ */

enum topic_metric { PUBLISHED, MESSAGES, BYTES, LAG, TOPIC_METRICS };

static const struct {
    const char *name, *type, *help;
} families[TOPIC_METRICS] = {
    {"sdb_topic_published_total", "counter", "Messages that were published to a topic."},
    {"sdb_topic_messages", "gauge", "Messages that a topic retains."},
    {"sdb_topic_bytes", "gauge", "The size of those messages."},
    {"sdb_topic_group_lag", "gauge", "Offsets that a consumer group has not committed."}};

struct metric_rows {
    sdb_db *db;
    struct text_writer *out;
    enum topic_metric metric;
    sdb_txn *txn;
    const char *topic;
    uint64_t sum;
    unsigned count;
};

static sdb_status add_partition(void *context, const sdb_topic_partition *partition)
{
    struct metric_rows *rows = context;
    const uint64_t values[] = {partition->next_offset, partition->messages, partition->bytes,
                               partition->next_offset - partition->group_offset};

    rows->sum += values[rows->metric];
    return SDB_OK;
}

/* Names need no escaping. */
static sdb_status write_row(void *context, const char *group)
{
    struct metric_rows *rows = context;

    rows->sum = 0;
    TRY(sdb_topic_partitions(rows->db, rows->txn, rows->topic, group, add_partition, rows));
    sdb__write_format(rows->out, "%s{topic=\"%s%s%s\"} %llu\n", families[rows->metric].name,
                      rows->topic, group ? "\",group=\"" : "", group ? group : "",
                      (unsigned long long)rows->sum);
    return ++rows->count < METRIC_ROWS ? SDB_OK : SDB_END;
}

static sdb_status write_topic_rows(void *context, const char *topic)
{
    struct metric_rows *rows = context;

    rows->topic = topic;
    if (!rows->count)
        sdb__write_format(rows->out, "# HELP %s %s\n# TYPE %s %s\n", families[rows->metric].name,
                          families[rows->metric].help, families[rows->metric].name,
                          families[rows->metric].type);
    if (rows->metric != LAG) return write_row(rows, NULL);
    TRY(sdb_topic_list(rows->db, rows->txn, topic, NULL, write_row, rows));
    return ++rows->count < METRIC_ROWS ? SDB_OK : SDB_END;
}

static sdb_status write_families(struct topic_store *store, void *context)
{
    struct metric_rows *rows = context;

    for (rows->txn = store->txn; rows->metric < TOPIC_METRICS; rows->metric++, rows->count = 0)
        TRY(sdb_topic_list(rows->db, rows->txn, NULL, NULL, write_topic_rows, rows));
    return SDB_OK;
}

static void write_metrics(void *state, struct text_writer *out)
{
    sdb_server *server = ((struct topic_service *)state)->server;
    struct metric_rows rows = {server->db, .out = out};

    if (sdb__topic_transact(server->db, NULL, SDB_TXN_READ, write_families, &rows) != SDB_OK)
        SERVER_LOG(server, LEVEL_WARN, "cannot measure topics", LOG_TEXT("error", sdb_errmsg()));
}

/* ---- the service -------------------------------------------------------------------------- */

static void set_leader(void *state, bool is_leader)
{
    struct topic_service *service = state;

    sdb__poller_enable(&service->background, is_leader && !service->server->is_draining);
    if (!is_leader) sdb__topic_end_waiters(service);
}

static void drain_service(void *state)
{
    struct topic_service *service = state;

    sdb__poller_enable(&service->waiter_poller, false);
    set_leader(service, false);
}

static void stop_service(void *state)
{
    drain_service(state);
    sdb__wakeup_stop(&((struct topic_service *)state)->wakeup);
}

static void free_service(void *state)
{
    struct topic_service *service = state;

    sdb__outbound_free(service->outbound);
    sdb__mem_free(service->server->allocator, service);
}

static sdb_status start_service(sdb_server *server, void **out_state)
{
    struct topic_service *service = sdb__mem_alloc(server->allocator, sizeof *service);
    sdb_status status;

    if (!service) return SDB_NOMEM;
    *service = (struct topic_service){
        server,
        .background = {server, plan_sweep, poll_background, after_background_poll,
                       .context = service},
        .write = {.run = run_background, .done = after_background, .context = service}};
    status = sdb__outbound_new(server, &service->outbound);
    if (status == SDB_OK) status = sdb__topic_register_push(service);
    if (status != SDB_OK) {
        free_service(service);
        return status;
    }
    sdb__metric_register(server, &service->waiter_count, METRIC_GAUGE, "sdb_topic_long_polls",
                         "Requests that wait for messages of a topic.");
    sdb__metric_register(server, &service->push_count, METRIC_COUNTER, "sdb_topic_pushes_total",
                         "Attempts to push a batch that have ended.");
    sdb__metric_register(server, &service->push_failure_count, METRIC_COUNTER,
                         "sdb_topic_push_failures_total", "Those that did not succeed.");
    sdb__wakeup_start(server, &service->wakeup, TOPIC_KEYSPACE, on_topic_commit, service);
    sdb__topic_start_waiters(service);
    *out_state = service;
    return SDB_OK;
}

const struct service sdb__service_topic = {
    .name = "topic", .routes = sdb__topic_routes, .start = start_service,
    .stored_metrics = write_metrics, .leadership = set_leader, .drain = drain_service,
    .stop = stop_service, .free = free_service};
