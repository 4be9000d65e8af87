/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scheduler_service.c: on the leader, hands due jobs to the worker pool.
 *
 * A poller waits for the first entry of the due-time index, so waiting jobs take no memory. Queue
 * and HTTP jobs have a slot of their own, which slow SQL cannot occupy, and so have tasks. Commits
 * are synced in the background: a crash that loses one also loses its effects, and the job is due
 * again.
 */
#include "services/messaging/scheduler/http/scheduler_service.h"

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/core/settings.h"
#include "services/core/sql_pool.h"
#include "services/core/statements.h"
#include "services/messaging/scheduler/sql/job_sql.h"

#define TURN_NS (10 * NET_MS) /* after this long, a slot lets waiting requests have its worker */

static const struct setting settings[] = {
    {"jobs.run", SETTING_FLAG, "on", "Run scheduled jobs; turn it off to inspect a restored copy",
     0, 0, NULL},
    {"jobs.max_sql", SETTING_COUNT, "2", "SQL jobs that run at a time; each takes one of `workers`",
     1, JOB_EXCLUSIONS_MAX / 2, NULL},
    {"jobs.max_sql_time", SETTING_DURATION, "0",
     "Upper limit for the timeout of a SQL job; 0: query_timeout", 0, 86400000, NULL},
    {"jobs.max_calls", SETTING_COUNT, "64", "HTTP jobs that run at a time", 1, 1000, NULL},
    {"jobs.backup_folder", SETTING_TEXT, "", "The folder into which backup jobs write", 0, 0, NULL},
    {"jobs.backup_retention", SETTING_DURATION, "30d",
     "A backup job deletes its files that are older than this; 0: never", 0,
     UINT64_C(3650) * 86400000, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

/* ---- taking a job, on a reader or a worker --------------------------------------------------- */

/*
 * While no server of this file runs a task, a task's lease is left from a crash, a former leader
 * or a restored backup. Its job need not wait for it to expire.
 */
static sdb_status find_task(struct job_store *store, struct scheduler_slot *slot)
{
    struct scheduler *scheduler = slot->scheduler;
    struct stored_job job;
    bool is_running = false;

    slot->abandoned.name = NULL;
    if (atomic_exchange(&scheduler->may_have_abandoned_tasks, false)) {
        const sdb_status status = sdb__job_find_leased(store, SDB_JOB_TASK, slot->due.name, &job);

        /* A damaged job is reported, but must not hold up the others. */
        if (status != SDB_END && status != SDB_CORRUPT) scheduler->may_have_abandoned_tasks = true;
        if (status != SDB_OK && status != SDB_END) return status;
        if (status == SDB_OK) TRY(sdb__scheduler_task_is_running(scheduler, &is_running));
        if (status == SDB_OK && !is_running &&
            !sdb__job_is_excluded(&scheduler->exclusions, job.name)) {
            slot->abandoned = job_lease_of(&job);
            slot->due.due_ms = store->now_ms;
            return SDB_OK;
        }
    }
    return sdb__job_find_due(store, SDB_JOB_CALLBACK, SDB_JOB_TASK, &scheduler->exclusions,
                             &slot->due);
}

static sdb_status find_for_slot(struct job_store *store, void *context)
{
    struct scheduler_slot *slot = context;
    struct job_exclusions *exclusions = &slot->scheduler->exclusions;

    if (slot->kind == SLOT_SQL) {
        TRY(sdb__job_find_due(store, SDB_JOB_SQL, NULL, exclusions, &slot->due));
    } else if (slot->kind == SLOT_TASKS) {
        TRY(find_task(store, slot));
    } else {
        TRY(sdb__job_find_due(store, SDB_JOB_QUEUE, NULL, exclusions, &slot->due));
        TRY(sdb__job_find_due(store, SDB_JOB_HTTP, NULL, exclusions, &slot->due));
    }
    slot->wait_ms = slot->due.due_ms > store->now_ms ? slot->due.due_ms - store->now_ms : 0;
    if (!slot->wait_ms) sdb__job_exclude(exclusions, slot->due.name);
    return SDB_OK;
}

/* Reserves slot->due, or returns false and sets slot->wait_ms. */
static bool take_job(struct scheduler_slot *slot)
{
    struct scheduler *scheduler = slot->scheduler;
    sdb_status status;

    slot->due.due_ms = slot->wait_ms = UINT64_MAX;
    (void)pthread_mutex_lock(&scheduler->lock);
    status = sdb__job_transact(scheduler->server->db, NULL, SDB_TXN_READ, find_for_slot, slot);
    (void)pthread_mutex_unlock(&scheduler->lock);
    if (status != SDB_OK)
        SERVER_LOG(scheduler->server, LEVEL_WARN, "cannot look for due jobs",
                   LOG_TEXT("error", sdb_errmsg()));
    return !slot->wait_ms;
}

/* ---- on a worker -------------------------------------------------------------------------- */

struct sql_session {
    const struct scheduler *scheduler;
    struct sql_connection *connection;
    struct running_statement statement;
    sdb_status outcome;
};

static void announce_sql(void *context, const char *text)
{
    struct sql_session *session = context;

    if (!session->statement.server)
        sdb__statement_begin(session->scheduler->server, &session->statement,
                             (sdb_slice){text, strlen(text)});
}

static sdb_status check_sql(void *session)
{
    return sdb__statement_check(&((struct sql_session *)session)->statement);
}

static sdb_status begin_sql(void *session)
{
    return sdb__sql_begin(((struct sql_session *)session)->connection, false);
}

static sdb_status end_sql(void *context, sdb_status status)
{
    struct sql_session *session = context;
    struct sql_connection *connection = session->connection;

    if (*connection->prepare || connection->finishes_prepared)
        status = FAIL(SDB_DENIED, "a job cannot use prepared transactions");
    else if (status == SDB_DENIED && connection->denial)
        status = FAIL(SDB_DENIED, "a job has the limits of /v1/sql: %s", connection->denial);
    session->outcome = sdb__sql_end(connection, status);
    return session->outcome;
}

static bool is_cancelled(void *session)
{
    const struct scheduler *scheduler = ((struct sql_session *)session)->scheduler;

    return !scheduler->is_active || !sdb__server_is_leader(scheduler->server);
}

static sdb_status run_sql(const struct scheduler_slot *slot, struct job_counts *counts)
{
    sdb_server *server = slot->scheduler->server;
    struct sql_session session = {.scheduler = slot->scheduler, .statement.service = "jobs"};
    struct job_connection connection = {server->db, NULL, slot->scheduler->max_sql_ms, begin_sql,
                                        end_sql, is_cancelled, &session, announce_sql, check_sql,
                                        NULL, NULL};
    sdb_status status;

    if (!connection.max_timeout_ms)
        connection.max_timeout_ms = sdb__setting_number(server, "query_timeout");
    TRY(sdb__sql_take(server, SDB_ROLE_WRITE, &session.connection));
    sdb__sql_cache_plans(session.connection);
    connection.sql = session.connection->sql;
    connection.warnings = &session.connection->warnings;
    status = sdb__job_run_sql(&connection, &slot->due, counts);
    for (const char *line = NULL; (line = sdb__warnings_next(connection.warnings, line));)
        SERVER_LOG(server, LEVEL_WARN, "a job has a warning", LOG_TEXT("job", slot->due.name),
                   LOG_TEXT("warning", line));
    sdb__warnings_clear(connection.warnings);
    sdb__statement_end(&session.statement, session.outcome);
    sdb__sql_give(server, session.connection);
    return status;
}

static sdb_status run_task_slot(const struct scheduler_slot *slot)
{
    sdb_db *db = slot->scheduler->server->db;
    struct job_outcome outcome = {slot->abandoned, JOB_FAILURE,
                                  .message = "interrupted by a restart, a restore or a new leader"};
    sdb_status status;

    if (!slot->abandoned.name) return sdb__scheduler_run_task(slot->scheduler);
    status = sdb__job_write_within(db, job_conflict_ms(db), sdb__job_record, &outcome);
    return status == SDB_NOTFOUND ? SDB_OK : status; /* deleted or replaced meanwhile */
}

static void run_slot(void *context)
{
    struct scheduler_slot *slot = context;
    struct scheduler *scheduler = slot->scheduler;
    const uint64_t end_ns = sdb__clock_now_ns() + TURN_NS;

    do {
        struct job_counts counts = {0};
        const sdb_status status =
            !scheduler->is_active      ? SDB_OK /* it stays due */
            : slot->kind == SLOT_SQL   ? run_sql(slot, &counts)
            : slot->kind == SLOT_TASKS ? run_task_slot(slot)
                                       : sdb__job_send(scheduler->server->db, &slot->due, true,
                                                       &counts);

        if (status != SDB_OK && scheduler->is_active)
            SERVER_LOG(scheduler->server, LEVEL_WARN, "cannot run a job",
                       LOG_TEXT("job", slot->due.name), LOG_TEXT("error", sdb_errmsg()));
        metric_add(&scheduler->attempts, (int64_t)counts.attempts);
        metric_add(&scheduler->failures, (int64_t)counts.failures);
        (void)pthread_mutex_lock(&scheduler->lock);
        sdb__job_readmit(&scheduler->exclusions, slot->due.name, status);
        if (counts.is_left) sdb__job_pass_over(&scheduler->exclusions, &slot->due);
        (void)pthread_mutex_unlock(&scheduler->lock);
    } while (scheduler->is_active && sdb__clock_now_ns() < end_ns && take_job(slot));
}

/* ---- filling the slots -------------------------------------------------------------------- */

/* A task can wait for the next poll, which spares a busy scheduler a lookup after each job. */
static bool is_time_for_tasks(struct scheduler *scheduler)
{
    const uint64_t now_ns = sdb__clock_now_ns();

    if (now_ns < scheduler->next_task_check_ns) return false;
    scheduler->next_task_check_ns = now_ns + SIGNAL_POLL_MS / 2 * NET_MS;
    return true;
}

static void choose_slots(void *context)
{
    struct scheduler *scheduler = context;

    for (size_t i = 0; i < scheduler->slot_count; i++) {
        struct scheduler_slot *slot = &scheduler->slots[i];

        slot->is_polled =
            !slot->is_busy && (slot->kind != SLOT_TASKS || is_time_for_tasks(scheduler));
        if (slot->is_polled) slot->wait_ms = UINT64_MAX;
    }
}

/* On a reader. */
static sdb_status fill_slots(void *context)
{
    struct scheduler *scheduler = context;

    for (size_t i = 0; i < scheduler->slot_count; i++) {
        struct scheduler_slot *slot = &scheduler->slots[i];

        if (slot->is_polled && !take_job(slot) && slot->kind == SLOT_SQL)
            break; /* the remaining slots would find the same */
    }
    return SDB_OK;
}

/* Even if the server no longer runs jobs, because the worker has to end the reservation. */
static void start_slots(void *context, sdb_status status)
{
    struct scheduler *scheduler = context;
    uint64_t wait_ms = SIGNAL_POLL_MS;

    (void)status;
    for (size_t i = 0; i < scheduler->slot_count; i++) {
        struct scheduler_slot *slot = &scheduler->slots[i];

        if (!slot->is_polled) continue;
        slot->is_busy = !slot->wait_ms;
        if (slot->is_busy) sdb__job_continue(scheduler->server, &slot->task);
        else if (slot->wait_ms < wait_ms) wait_ms = slot->wait_ms;
    }
    sdb__poller_finish(&scheduler->poller, wait_ms);
}

/* Also the callback of the previous sync. A failed sync fails the next commit, which logs it. */
static void start_sync(void *context, sdb_status status)
{
    struct scheduler *scheduler = context;

    scheduler->is_syncing = scheduler->needs_sync && scheduler->is_active && status == SDB_OK;
    scheduler->needs_sync = false;
    if (scheduler->is_syncing) sdb__durable_wait(scheduler->server, &scheduler->sync);
}

static void after_slot(void *context)
{
    struct scheduler_slot *slot = context;
    struct scheduler *scheduler = slot->scheduler;

    slot->is_busy = false;
    scheduler->needs_sync = scheduler->server->syncs_commits;
    if (!scheduler->is_syncing) start_sync(scheduler, SDB_OK);
    sdb__poller_wake(&scheduler->poller);
}

static sdb_status write_gauges(struct job_store *store, void *out)
{
    static const char prefix = JOB_DUE_INDEX;
    struct due_job first = {.due_ms = store->now_ms};
    uint64_t count = 0;

    if (store->keyspace)
        TRY(sdb_count_approx(store->keyspace, &(sdb_range){.prefix = {&prefix, 1}}, &count));
    for (sdb_job_kind kind = SDB_JOB_SQL; kind < SDB_JOB_CALLBACK; kind++)
        TRY(sdb__job_find_due(store, kind, NULL, NULL, &first));
    sdb__metric_write(out, METRIC_GAUGE, "sdb_scheduler_jobs",
                      "Jobs that are waiting or running; an estimate if there are many.", count);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_scheduler_lag_seconds",
                      "How long the oldest due job of the server has been due.",
                      (store->now_ms - first.due_ms) / 1000);
    return SDB_OK;
}

static void write_metrics(void *state, struct text_writer *out)
{
    sdb_server *server = ((struct scheduler *)state)->server;

    if (sdb__job_transact(server->db, NULL, SDB_TXN_READ, write_gauges, out) != SDB_OK)
        SERVER_LOG(server, LEVEL_WARN, "cannot count jobs", LOG_TEXT("error", sdb_errmsg()));
}

static void set_leader(void *state, bool is_leader)
{
    struct scheduler *scheduler = state;
    sdb_server *server = scheduler->server;

    scheduler->may_have_abandoned_tasks = is_leader;
    scheduler->is_active =
        is_leader && !server->is_draining && sdb__setting_number(server, "jobs.run");
    sdb__poller_enable(&scheduler->poller, scheduler->is_active);
}

static void drain_scheduler(void *state)
{
    set_leader(state, false);
}

static void stop_scheduler(void *state)
{
    drain_scheduler(state);
    sdb__wakeup_stop(&((struct scheduler *)state)->wakeup);
}

static void free_scheduler(void *state)
{
    struct scheduler *scheduler = state;

    (void)pthread_mutex_destroy(&scheduler->lock);
    sdb__outbound_free(scheduler->outbound);
    sdb__mem_free(scheduler->server->allocator, scheduler);
}

static sdb_status start_scheduler(sdb_server *server, void **out_state)
{
    const size_t slot_count = SLOT_SQL + (size_t)sdb__setting_number(server, "jobs.max_sql");
    const uint64_t max_sql_ms = sdb__setting_number(server, "jobs.max_sql_time");
    struct scheduler *scheduler = sdb__mem_zalloc(
        server->allocator, 1, sizeof *scheduler + slot_count * sizeof *scheduler->slots);
    sdb_status status;

    if (!scheduler) return SDB_NOMEM;
    scheduler->server = server;
    scheduler->poller =
        (struct poller){server, choose_slots, fill_slots, start_slots, .context = scheduler};
    scheduler->sync = (struct durable_wait){.done = start_sync, .context = scheduler};
    scheduler->max_sql_ms = max_sql_ms;
    scheduler->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    scheduler->slot_count = slot_count;
    for (size_t i = 0; i < slot_count; i++)
        scheduler->slots[i] = (struct scheduler_slot){
            scheduler, {.run = run_slot, .done = after_slot, .context = &scheduler->slots[i]},
            .kind = i < SLOT_SQL ? (unsigned)i : SLOT_SQL};
    status = sdb__outbound_new(server, &scheduler->outbound);
    if (status == SDB_OK && sdb__setting_number(server, "jobs.run"))
        status = sdb__scheduler_register_http(scheduler);
    if (status != SDB_OK) {
        free_scheduler(scheduler);
        return status;
    }
    sdb__metric_register(server, &scheduler->attempts, METRIC_COUNTER,
                         "sdb_scheduler_attempts_total", "Attempts of jobs that have ended.");
    sdb__metric_register(server, &scheduler->failures, METRIC_COUNTER,
                         "sdb_scheduler_failures_total", "Attempts of jobs that failed.");
    sdb__wakeup_start(server, &scheduler->wakeup, JOB_KEYSPACE, sdb__poller_wake,
                      &scheduler->poller);
    *out_state = scheduler;
    return SDB_OK;
}

const struct service sdb__service_scheduler = {
    .name = "jobs", .settings = settings, .routes = sdb__scheduler_routes, .accepts_fences = true,
    .start = start_scheduler, .stored_metrics = write_metrics, .leadership = set_leader,
    .drain = drain_scheduler, .stop = stop_scheduler, .free = free_scheduler};
