/* SPDX-License-Identifier: Apache-2.0 */
/*
 * saga_service.c: on the leader, delivers events and runs the HTTP steps that are due.
 *
 * One write is in progress at a time. It records the outcomes of all calls that have ended,
 * delivers events, and claims the next attempts, so all of that shares one sync or Raft entry. The
 * calls start when it is durable. Memory holds only those calls: if they are dropped, their leases
 * expire and the attempts count as unknown.
 */
#include "services/messaging/saga/http/saga_service.h"

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "services/core/log.h"
#include "services/core/settings.h"

enum { POLL_MS = 200 }; /* for commits that did not come through the routes */

static const struct setting settings[] = {
    {"saga.max_calls", SETTING_COUNT, "64", "The most HTTP calls of sagas in progress at a time", 1,
     1024, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

/* ---- the calls ---------------------------------------------------------------------------- */

/* Returns the first call if `call` is NULL, and NULL after the last. */
static struct saga_http_call *next_call(const struct saga_service *service,
                                        const struct saga_http_call *call)
{
    struct list_link *link = call ? call->link.next : service->calls.next;

    return link == &service->calls ? NULL : CONTAINER_OF(link, struct saga_http_call, link);
}

static void free_call(struct saga_http_call *call)
{
    link_remove(&call->link);
    sdb__saga_http_done(call);
    sdb__saga_release(call->claim);
    sdb__mem_free(call->service->server->allocator, call);
}

static void drop_claims(struct saga_service *service)
{
    for (struct list_link *link; (link = link_pop(&service->claimed)) != NULL;)
        free_call(CONTAINER_OF(link, struct saga_http_call, link));
}

static void drop_calls(struct saga_service *service, bool only_recorded)
{
    for (struct saga_http_call *call = next_call(service, NULL), *next; call; call = next) {
        next = next_call(service, call);
        if (only_recorded && !call->is_recorded) continue;
        free_call(call);
        sdb__server_release(service->server);
    }
}

static void start_calls(struct saga_service *service)
{
    for (struct list_link *link; (link = link_pop(&service->claimed)) != NULL;) {
        link_append(&service->calls, link);
        sdb__server_hold(service->server);
        sdb__saga_http_start(CONTAINER_OF(link, struct saga_http_call, link));
    }
}

/* Copies the loop's state for the read, and for each run of the write. */
static void prepare_calls(void *context)
{
    struct saga_service *service = context;

    drop_claims(service); /* a write that is retried has left its claims */
    service->may_claim = !service->is_deposed && !service->server->is_draining;
    service->has_outcomes = false;
    service->room = service->max_calls;
    for (struct saga_http_call *call = NULL; (call = next_call(service, call)) != NULL;) {
        call->is_recorded = call->has_ended;
        service->has_outcomes |= call->has_ended;
        service->room -= !call->has_ended;
    }
}

static sdb_status claim_call(struct saga_service *service, struct saga_store *store,
                             const struct saga_queue_entry *entry)
{
    struct saga_http_call *call;
    struct stored_saga *claim;

    TRY(sdb__saga_claim(store, entry, &claim));
    if (!claim) return SDB_OK;
    call = sdb__mem_alloc(service->server->allocator, sizeof *call);
    if (!call) {
        sdb__saga_release(claim);
        return SDB_NOMEM;
    }
    *call = (struct saga_http_call){service, .claim = claim};
    link_append(&service->claimed, &call->link);
    return SDB_OK;
}

static bool is_running(const struct saga_service *service, const struct saga_key *key)
{
    for (struct saga_http_call *call = NULL; (call = next_call(service, call)) != NULL;)
        if (!call->is_recorded &&
            !compare_bytes(key->bytes, key->size, call->claim->queue_key.bytes,
                           call->claim->queue_key.size))
            return true;
    return false;
}

/* Skips running calls whose lease a slow commit has used up. At the end, nothing is ever due. */
static sdb_status next_entry(const struct saga_service *service, struct saga_store *store,
                             struct saga_queue_entry *entry)
{
    sdb_status status;

    do {
        status = sdb__saga_queue_next(store, SAGA_HTTP_QUEUE, entry);
    } while (status == SDB_OK && entry->due_ms <= store->now_ms &&
             is_running(service, &entry->key));
    if (status != SDB_END) return status;
    entry->due_ms = UINT64_MAX;
    return SDB_OK;
}

/* ---- the write ---------------------------------------------------------------------------- */

static sdb_status advance(struct saga_store *store, void *context)
{
    struct saga_service *service = context;
    struct saga_queue_entry entry = {0};

    for (struct saga_http_call *call = NULL; (call = next_call(service, call)) != NULL;)
        if (call->is_recorded) TRY(sdb__saga_record(store, &call->claim->saga, &call->outcome));
    if (!service->may_claim) return SDB_OK;
    TRY(sdb__saga_deliver(store, NULL));
    for (size_t room = service->room; room; room--) {
        TRY(next_entry(service, store, &entry));
        if (entry.due_ms > store->now_ms) break;
        TRY(claim_call(service, store, &entry));
    }
    return SDB_OK;
}

static sdb_status run_write(void *context, sdb_txn *txn)
{
    struct saga_service *service = context;

    return sdb__saga_transact(service->server->db, txn, SDB_TXN_WRITE, advance, service);
}

/* After a failure, the next write records the outcomes again, which is harmless. */
static void end_round(struct saga_service *service, sdb_status status, uint64_t delay_ms)
{
    if (status == SDB_OK) sdb__poller_finish(&service->poller, delay_ms);
    else sdb__poller_fail(&service->poller, status, "cannot advance sagas");
    drop_claims(service);
    if (service->is_deposed) drop_calls(service, false);
    service->is_deposed = false;
}

static void finish_write(struct saga_service *service, sdb_status status)
{
    if (status == SDB_OK && !service->is_deposed) {
        drop_calls(service, true);
        start_calls(service);
    }
    end_round(service, status, 0);
}

static void run_sync(void *context)
{
    struct saga_service *service = context;

    service->sync_status = sdb_sync(service->server->db);
}

static void after_sync(void *context)
{
    struct saga_service *service = context;

    if (service->sync_status != SDB_OK) (void)FAIL(service->sync_status, "cannot sync the log");
    finish_write(service, service->sync_status);
}

static void after_write(void *context, sdb_status status)
{
    struct saga_service *service = context;

    if (status == SDB_OK && service->must_sync && !service->is_deposed)
        sdb__job_continue(service->server, &service->sync);
    else
        finish_write(service, status);
}

/* ---- looking for work --------------------------------------------------------------------- */

static sdb_status find_work(struct saga_store *store, void *context)
{
    struct saga_service *service = context;
    struct saga_queue_entry entry = {.due_ms = UINT64_MAX};
    bool has_work = service->has_outcomes;

    if (!has_work && service->may_claim) {
        TRY(sdb__saga_has_events(store, &has_work));
        if (service->room) TRY(next_entry(service, store, &entry));
    }
    service->idle_ms = has_work || entry.due_ms <= store->now_ms ? 0 : entry.due_ms - store->now_ms;
    return SDB_OK;
}

static sdb_status poll_sagas(void *context)
{
    struct saga_service *service = context;

    return sdb__saga_transact(service->server->db, NULL, SDB_TXN_READ, find_work, service);
}

static void after_poll(void *context, sdb_status status)
{
    struct saga_service *service = context;

    if (status == SDB_OK && !service->idle_ms && !service->is_deposed)
        sdb__write_submit(service->server, &service->write);
    else
        end_round(service, status, service->idle_ms < POLL_MS ? service->idle_ms : POLL_MS);
}

/* ---- the service -------------------------------------------------------------------------- */

static sdb_status write_gauges(struct saga_store *store, void *out)
{
    static const char *const names[] = {NULL, "sdb_sagas_running", "sdb_sagas_compensating",
                                        "sdb_sagas_parked"};

    for (int state = SDB_SAGA_RUNNING; state <= SDB_SAGA_PARKED; state++) {
        struct saga_key key;
        const sdb_range range = {.prefix = sdb__saga_key(&key, SAGA_STATES + state, "", NULL)};
        uint64_t count = 0;

        if (store->keyspace) TRY(sdb_count_approx(store->keyspace, &range, &count));
        sdb__metric_write(out, METRIC_GAUGE, names[state],
                          "Sagas in this state; an estimate if there are many.", count);
    }
    return SDB_OK;
}

static void write_metrics(void *state, struct text_writer *out)
{
    const struct saga_service *service = state;

    if (sdb__saga_transact(service->server->db, NULL, SDB_TXN_READ, write_gauges, out) != SDB_OK)
        SERVER_LOG(service->server, LEVEL_WARN, "cannot count sagas",
                   LOG_TEXT("error", sdb_errmsg()));
}

static void set_leader(void *state, bool is_leader)
{
    struct saga_service *service = state;

    sdb__poller_enable(&service->poller, is_leader);
    if (service->poller.is_in_round) service->is_deposed = true;
    else drop_calls(service, false);
}

static void stop_service(void *state)
{
    set_leader(state, false);
}

static void free_service(void *state)
{
    struct saga_service *service = state;

    sdb__outbound_free(service->outbound);
    sdb__mem_free(service->server->allocator, service);
}

static sdb_status start_service(sdb_server *server, void **out_state)
{
    struct saga_service *service = sdb__mem_alloc(server->allocator, sizeof *service);
    sdb_status status;

    if (!service) return SDB_NOMEM;
    *service = (struct saga_service){
        server, .must_sync = sdb__setting_number(server, "durability") != 0,
        .poller = {server, prepare_calls, poll_sagas, after_poll, .context = service},
        .write = {.prepare = prepare_calls, .run = run_write, .done = after_write,
                  .context = service},
        .sync = {.run = run_sync, .done = after_sync, .context = service},
        .max_calls = (size_t)sdb__setting_number(server, "saga.max_calls")};
    link_init(&service->calls);
    link_init(&service->claimed);
    status = sdb__outbound_new(server, &service->outbound);
    if (status != SDB_OK) {
        free_service(service);
        return status;
    }
    sdb__metric_register(server, &service->attempts, METRIC_COUNTER, "sdb_saga_calls_total",
                         "HTTP calls of sagas that have ended.");
    sdb__metric_register(server, &service->failures, METRIC_COUNTER, "sdb_saga_call_failures_total",
                         "Those that did not succeed.");
    *out_state = service;
    return SDB_OK;
}

const struct service sdb__service_saga = {
    .name = "saga", .settings = settings, .routes = sdb__saga_routes, .accepts_fences = true,
    .start = start_service, .stored_metrics = write_metrics, .leadership = set_leader,
    .stop = stop_service, .free = free_service};
