/* SPDX-License-Identifier: Apache-2.0 */
/*
 * events_service.c: watches the log, resumes readers, and on the leader advances projections.
 *
 * Projections run on a connection of the SQL pool with the write role, so their handlers have the
 * restrictions and the time limit of /v1/sql.
 */
#include "services/messaging/events/http/events_service.h"

#include "services/core/log.h"
#include "services/core/settings.h"
#include "services/core/sql_pool.h"

enum {
    GATHER_MS = 2,        /* commits within this time share one look */
    FOLLOWER_POLL_MS = 20 /* replicated commits send no signal */
};

void sdb__events_look_soon(struct events_service *service)
{
    service->must_check = true;
    sdb__poller_wake_in(&service->poller, GATHER_MS);
}

void sdb__events_watch_log(struct events_service *service)
{
    if (service->is_leader) sdb__poller_wake_in(&service->poller, SIGNAL_POLL_MS);
    else if (service->readers.value) sdb__poller_wake_in(&service->poller, FOLLOWER_POLL_MS);
}

static void on_commit(void *service)
{
    sdb__events_look_soon(service);
}

/* ---- projections -------------------------------------------------------------------------- */

static int is_cancelled(void *server)
{
    return sdb__jobs_cancelled(server);
}

static sdb_status step_in_transaction(struct events_service *service)
{
    sdb_server *server = service->server;
    struct sql_connection *connection;
    sdb_status status;

    TRY(sdb__sql_take(server, SDB_ROLE_WRITE, &connection));
    sdb_sql_on_progress(connection->sql, is_cancelled, server);
    status = sdb__sql_begin(connection, false);
    if (status == SDB_OK)
        status = sdb__projection_step(connection->sql, &service->stepped,
                                      sdb__setting_number(server, "query_timeout"));
    status = sdb__sql_end(connection, status);
    sdb__sql_give(server, connection);
    return status;
}

static void run_step(void *context)
{
    struct events_service *service = context;
    sdb_status status = step_in_transaction(service);

    if (status == SDB_CONFLICT) { /* a swap must not lose to inline appends forever */
        (void)pthread_mutex_lock(&service->inline_lock);
        status = step_in_transaction(service);
        (void)pthread_mutex_unlock(&service->inline_lock);
    }
    service->step_status = status == SDB_CONFLICT ? SDB_OK : status;
    if (service->step_status != SDB_OK && status != SDB_READONLY)
        SERVER_LOG(service->server, LEVEL_WARN, "cannot advance a projection",
                   LOG_TEXT("name", service->stepped.name), LOG_TEXT("error", sdb_errmsg()));
}

static void after_step(void *context)
{
    struct events_service *service = context;

    service->is_stepping = false;
    if (service->step_status != SDB_OK)
        service->next_step_ns =
            sdb__loop_now_ns(service->server->loop) + POLLER_ERROR_PAUSE_MS * NET_MS;
    sdb__poller_wake(&service->poller);
}

/* ---- watching the log --------------------------------------------------------------------- */

/* A round takes the waiting readers only after a sign of new events, so an idle one is cheap. */
static void prepare_look(void *context)
{
    struct events_service *service = context;

    service->checked = service->must_check ? sdb__events_take_readers(service) : NULL;
    service->must_check = false;
    service->may_step = service->is_leader && !service->is_stepping &&
                        sdb__loop_now_ns(service->server->loop) >= service->next_step_ns;
}

/* Returns SDB_END unless a projection is to be advanced. */
static sdb_status find_work(struct event_store *store, void *context)
{
    struct events_service *service = context;

    TRY(sdb__events_head(store, NULL, &service->head));
    TRY(sdb__events_check_readers(service->checked, store));
    return service->may_step ? sdb__projection_next_due(store, service->head, &service->stepped)
                             : SDB_END;
}

static sdb_status look_at_log(void *context)
{
    struct events_service *service = context;

    return sdb__events_reading(service->server->db, NULL, find_work, service);
}

static void after_look(void *context, sdb_status status)
{
    struct events_service *service = context;

    if (status < SDB_OK) {
        service->must_check = true;
        sdb__poller_fail(&service->poller, status, "cannot read events");
    } else {
        /* The readers in the list are those that this round has not checked. */
        if (service->head != service->seen_head && !link_is_alone(&service->waiting))
            sdb__events_look_soon(service);
        service->seen_head = service->head;
        sdb__poller_finish(&service->poller, POLLER_NEVER);
    }
    if (status == SDB_OK && service->is_leader && service->poller.is_enabled) {
        service->is_stepping = true;
        sdb__job_continue(service->server, &service->step);
    }
    sdb__events_resume_readers(service->checked);
    sdb__events_watch_log(service);
}

/* ---- the service -------------------------------------------------------------------------- */

static sdb_status write_gauges(struct event_store *store, void *out)
{
    uint64_t head, lag = 0, failed = 0, building = 0;
    struct projection each = {0};
    sdb_status status;

    TRY(sdb__events_head(store, NULL, &head));
    while ((status = sdb__projection_next(store, &each)) == SDB_OK) {
        failed += *each.error != '\0';
        building += each.id.is_building;
        if (!each.id.is_building && head - each.position > lag) lag = head - each.position;
    }
    sdb__metric_write(out, METRIC_COUNTER, "sdb_events_total", "Events in the log.", head);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_events_projection_lag",
                      "Events that the slowest live projection has not applied.", lag);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_events_projections_building",
                      "Projections that are being built or rebuilt.", building);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_events_projections_failed",
                      "Projections that an error has stopped.", failed);
    return status;
}

static void write_metrics(void *state, struct text_writer *out)
{
    sdb_server *server = ((struct events_service *)state)->server;

    if (sdb__events_reading(server->db, NULL, write_gauges, out) < SDB_OK)
        SERVER_LOG(server, LEVEL_WARN, "cannot count events", LOG_TEXT("error", sdb_errmsg()));
}

static void set_leader(void *state, bool is_leader)
{
    ((struct events_service *)state)->is_leader = is_leader;
    sdb__events_look_soon(state);
}

static void drain_service(void *state)
{
    struct events_service *service = state;

    sdb__wakeup_stop(&service->wakeup);
    sdb__poller_enable(&service->poller, false);
    sdb__events_end_readers(service);
}

static void free_service(void *state)
{
    struct events_service *service = state;

    (void)pthread_mutex_destroy(&service->inline_lock);
    sdb__mem_free(service->server->allocator, service);
}

static sdb_status start_service(sdb_server *server, void **out_state)
{
    struct events_service *service = sdb__mem_alloc(server->allocator, sizeof *service);

    if (!service) return SDB_NOMEM;
    *service = (struct events_service){
        server, .poller = {server, prepare_look, look_at_log, after_look, .context = service},
        .step = {.run = run_step, .done = after_step, .context = service}};
    link_init(&service->waiting);
    link_init(&service->timed);
    (void)pthread_mutex_init(&service->inline_lock, NULL);
    sdb__metric_register(server, &service->readers, METRIC_GAUGE, "sdb_events_readers",
                         "Subscriptions, long polls and reads in progress.");
    sdb__metric_register(server, &service->rejected_appends, METRIC_COUNTER,
                         "sdb_events_rejected_appends_total",
                         "HTTP appends with a wrong version, a reused id or a failed constraint.");
    sdb__wakeup_start(server, &service->wakeup, EVENTS_KEYSPACE, on_commit, service);
    sdb__poller_enable(&service->poller, true);
    *out_state = service;
    return SDB_OK;
}

const struct service sdb__service_events = {
    .name = "events", .routes = sdb__events_routes, .accepts_fences = true, .start = start_service,
    .stored_metrics = write_metrics, .leadership = set_leader, .drain = drain_service,
    .stale = sdb__events_report_staleness, .stop = drain_service, .free = free_service};
