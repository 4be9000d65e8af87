/* SPDX-License-Identifier: Apache-2.0 */
/*
 * job_runner.c: runs jobs in the caller's thread.
 *
 * A client of the server may have written any job in the file, so the runner's connection allows
 * no more than /v1/sql does. A callback starts when its lease is durable.
 */
#include "services/messaging/scheduler/sql/job_runner.h"

#include <sdb/hook.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/core/turns.h"
#include "index/model/commit_signal.h"
#include "services/messaging/scheduler/store/job_spec.h"

struct sdb_job_runner {
    sdb_db *db;
    sdb_job_runner_options options;
    struct job_host host; /* without `adopt`, the connection is the runner's own */
    bool is_internal; /* the statement is the runner's own */
    bool is_running;
    struct due_job due;
    const sdb_job_callback *callback; /* for `due` */
    struct job_exclusions exclusions;
    struct warning_list warnings; /* of the SQL job that is running */
    struct job_counts counts;     /* of the current step */
    sdb_job_report_fn report;
    void *report_context;
};

/* ---- SQL ---------------------------------------------------------------------------------- */

static sdb_verdict authorize(void *context, const sdb_access *access)
{
    static const sdb_action allowed[] = {
        SDB_SELECT, SDB_READ, SDB_CALL, SDB_RECURSIVE, SDB_INSERT, SDB_UPDATE, SDB_DELETE,
        SDB_CREATE_TABLE, SDB_CREATE_INDEX, SDB_CREATE_VIEW, SDB_CREATE_TRIGGER, SDB_DROP_TABLE,
        SDB_DROP_INDEX, SDB_DROP_VIEW, SDB_DROP_TRIGGER, SDB_ALTER_TABLE, SDB_ANALYZE, SDB_REINDEX,
        SDB_SAVEPOINT};
    const sdb_job_runner *runner = context;

    for (size_t i = 0; i < sizeof allowed / sizeof *allowed; i++)
        if (access->action == allowed[i]) return SDB_ALLOW;
    return runner->is_internal ? SDB_ALLOW : SDB_DENY;
}

void sdb__job_runner_set_internal(sdb_job_runner *runner, bool is_internal)
{
    runner->is_internal = is_internal;
}

static sdb_status control_transaction(sdb_job_runner *runner, const char *statement)
{
    sdb_status status;

    runner->is_internal = true;
    status = sdb_sql_exec(runner->host.connection.sql, statement, NULL, NULL);
    runner->is_internal = false;
    return status;
}

static sdb_status begin_sql(void *runner)
{
    return control_transaction(runner, "BEGIN");
}

sdb_status sdb__job_runner_explain(sdb_status status)
{
    if (status != SDB_DENIED) return status;
    return sdb__status_add(status, "a job cannot use files, temporary objects, PRAGMA or "
                                   "transaction control");
}

static sdb_status end_sql(void *context, sdb_status status)
{
    sdb_job_runner *runner = context;

    if (status == SDB_OK) status = control_transaction(runner, "COMMIT");
    if (sdb_sql_txn(runner->host.connection.sql)) ASIDE(control_transaction(runner, "ROLLBACK"));
    return sdb__job_runner_explain(status);
}

static sdb_status open_sql(sdb_job_runner *runner)
{
    struct job_connection *connection = &runner->host.connection;

    if (!connection->sql) TRY(sdb_sql_open(runner->db, NULL, &connection->sql));
    sdb_sql *sql = connection->sql;

    connection->warnings = &runner->warnings;
    sdb_sql_on_warning(sql, sdb__warnings_collect, &runner->warnings);
    if (runner->options.prepare_sql) TRY(runner->options.prepare_sql(runner->options.context, sql));
    sdb_sql_on_access(sql, authorize, runner);
    return sdb_sql_set_limit(sql, SDB_LIMIT_ATTACHED, 0); /* also disables read_csv */
}

/* ---- callbacks ---------------------------------------------------------------------------- */

struct callback_attempt {
    sdb_job_call call; /* first, because sdb_job_complete gets it */
    sdb_job_runner *runner;
    bool is_claimed;
    struct stored_job job;
    struct arena strings; /* of `job` */
    char key[JOB_IDEMPOTENCY_KEY_SIZE];
};

sdb_status sdb_job_fail(sdb_status status, const char *message)
{
    char copy[JOB_MESSAGE_SIZE] = ""; /* the message may be sdb_errmsg() itself */

    if (message) (void)snprintf(copy, sizeof copy, "%s", message);
    return FAIL(status, "%s", copy);
}

sdb_status sdb_job_complete(const sdb_job_call *call, sdb_txn *txn)
{
    const struct callback_attempt *attempt = (const struct callback_attempt *)call;
    struct job_outcome outcome = {.result = JOB_SUCCESS};

    if (!call) return FAIL(SDB_INVALID, "sdb_job_complete: call is NULL");
    outcome.lease = job_lease_of(&attempt->job);
    return sdb__job_transact(attempt->runner->db, txn, SDB_TXN_WRITE, sdb__job_record, &outcome);
}

static sdb_status take_lease(struct job_store *store, void *context)
{
    struct callback_attempt *attempt = context;
    const sdb_status status = sdb__job_claim(store, &attempt->runner->due, &attempt->job);

    attempt->is_claimed =
        status == SDB_OK && strcmp(attempt->job.spec.target, attempt->runner->callback->name) == 0;
    if (!attempt->is_claimed) return status == SDB_END ? SDB_OK : status;
    job_keep_strings(store, &attempt->strings);
    return sdb__job_save(store, &attempt->job);
}

/* An outcome that is not recorded counts as a failure, so this outwaits the write lock's holder. */
static sdb_status record_outcome(sdb_db *db, struct job_outcome *outcome, uint64_t lease_ms)
{
    for (;;) {
        const uint64_t timeouts = sdb__turn_timeouts();
        const sdb_status status =
            sdb__job_transact(db, NULL, SDB_TXN_WRITE, sdb__job_record, outcome);

        if (status != SDB_BUSY || sdb__turn_timeouts() == timeouts ||
            sdb__expiry_now_ms(&db->expiry) >= lease_ms)
            return status;
    }
}

static sdb_status invoke(struct callback_attempt *attempt)
{
    sdb_job_runner *runner = attempt->runner;
    const struct stored_job *job = &attempt->job;
    struct job_outcome outcome = {job_lease_of(job), .result = JOB_SUCCESS};
    sdb_status status;

    TRY(sdb_sync(runner->db));
    sdb__job_idempotency_key(job, attempt->key);
    attempt->call = (sdb_job_call){job->name, job->spec.payload, attempt->key, job->scheduled_ms,
                                   job->attempt, job->fence, job->lease_ms,
                                   runner->options.context};
    if (runner->host.adopt)
        return runner->host.adopt(runner->host.connection.context, runner->callback->name,
                                  &attempt->call, outcome.lease);
    (void)sdb_job_fail(SDB_OK, NULL); /* an older message must not pass for the callback's */
    status = runner->callback->run(&attempt->call);
    if (status != SDB_OK) sdb__job_note_failure(&outcome, status);
    status = record_outcome(runner->db, &outcome, job->lease_ms);
    if (status == SDB_OK) sdb__job_count(&runner->counts, job->name, &outcome);
    return status == SDB_NOTFOUND ? SDB_OK : status; /* completed, or taken over */
}

static sdb_status commit_lease(void *context)
{
    sdb_db *db = ((struct callback_attempt *)context)->runner->db;

    return sdb__job_write_within(db, job_conflict_ms(db), take_lease, context);
}

static sdb_status run_callback(sdb_job_runner *runner)
{
    struct callback_attempt attempt = {.runner = runner};
    sdb_status status = job_with_lock(&runner->host.connection, commit_lease, &attempt);

    if (status == SDB_OK && attempt.is_claimed) status = invoke(&attempt);
    sdb__arena_done(&attempt.strings);
    return status;
}

/* ---- the runner --------------------------------------------------------------------------- */

static sdb_status find_first(struct job_store *store, void *context)
{
    sdb_job_runner *runner = context;
    struct due_job *due = &runner->due;

    due->due_ms = UINT64_MAX;
    for (size_t i = 0; i < runner->options.callback_count; i++) {
        const sdb_job_callback *callback = &runner->options.callbacks[i];
        const uint64_t before_ms = due->due_ms;

        TRY(sdb__job_find_due(store, SDB_JOB_CALLBACK, callback->name, &runner->exclusions, due));
        if (due->due_ms < before_ms) runner->callback = callback;
    }
    if (runner->options.callbacks_only) return SDB_OK;
    TRY(sdb__job_find_due(store, SDB_JOB_QUEUE, NULL, &runner->exclusions, due));
    return sdb__job_find_due(store, SDB_JOB_SQL, NULL, &runner->exclusions, due);
}

static sdb_status check_for_work(void *context, uint64_t *pause_ms)
{
    sdb_job_runner *runner = context;
    uint64_t now_ms;

    if (job_is_cancelled(&runner->host.connection)) return FAIL(SDB_CANCELLED, "interrupted");
    TRY(sdb__job_transact(runner->db, NULL, SDB_TXN_READ, find_first, runner));
    now_ms = sdb__db_now_ms(runner->db);
    if (runner->due.due_ms <= now_ms) return SDB_OK;
    if (runner->due.due_ms - now_ms < *pause_ms) *pause_ms = runner->due.due_ms - now_ms;
    return SDB_END;
}

static sdb_status send_due(void *context)
{
    sdb_job_runner *runner = context;

    return sdb__job_send(runner->db, &runner->due, false, &runner->counts);
}

static sdb_status run_due(sdb_job_runner *runner)
{
    const struct job_connection *connection = &runner->host.connection;

    switch (runner->due.kind) {
    case SDB_JOB_SQL: return sdb__job_run_sql(connection, &runner->due, &runner->counts);
    case SDB_JOB_CALLBACK: return run_callback(runner);
    default: return job_with_lock(connection, send_due, runner);
    }
}

static void report_step(sdb_job_runner *runner)
{
    char failure[WARNING_BYTES];

    for (const char *line = NULL;
         runner->report && (line = sdb__warnings_next(&runner->warnings, line));)
        runner->report(runner->report_context, runner->due.name, 0, line);
    if (runner->report && runner->counts.failures) {
        sdb__warning_clean(runner->counts.failure, failure);
        runner->report(runner->report_context, runner->counts.failed_job, 1, failure);
    }
    sdb__warnings_clear(&runner->warnings);
    runner->counts = (struct job_counts){0};
}

void sdb_job_runner_on_report(sdb_job_runner *runner, sdb_job_report_fn fn, void *context)
{
    runner->report = fn;
    runner->report_context = context;
}

sdb_status sdb__job_runner_wait(sdb_job_runner *runner, uint64_t wait_ms)
{
    return sdb__signal_wait(runner->db, JOB_KEYSPACE, wait_ms, check_for_work, runner);
}

sdb_status sdb_job_runner_step(sdb_job_runner *runner, uint64_t wait_ms)
{
    sdb_status status;

    if (!runner || runner->is_running)
        return FAIL(SDB_INVALID, "sdb_job_runner_step: the runner is NULL, or is running a job");
    TRY(sdb__job_runner_wait(runner, wait_ms));
    runner->is_running = true;
    sdb__job_exclude(&runner->exclusions, runner->due.name);
    status = run_due(runner);
    sdb__job_readmit(&runner->exclusions, runner->due.name, status);
    if (runner->counts.is_left) sdb__job_pass_over(&runner->exclusions, &runner->due);
    report_step(runner);
    runner->is_running = false;
    return status;
}

static sdb_status open_runner(sdb_db *db, const struct job_host *host,
                              const sdb_job_runner_options *options, sdb_job_runner **out_runner)
{
    static const sdb_job_runner_options defaults = {.size = sizeof defaults};
    sdb_job_runner *runner;
    sdb_status status;

    if (!options) options = &defaults;
    if (!db || !out_runner || options->size != sizeof *options)
        return FAIL(SDB_INVALID, "sdb_job_runner_open: an argument is NULL, or `size` is not set");
    for (size_t i = 0; i < options->callback_count; i++) {
        if (!options->callbacks || !(host || options->callbacks[i].run))
            return FAIL(SDB_INVALID, "sdb_job_runner_open: callback %zu is NULL", i);
        TRY(sdb__job_check_name("callback", options->callbacks[i].name));
    }
    runner = sdb__mem_zalloc(db->allocator, 1, sizeof *runner);
    if (!runner) return SDB_NOMEM;
    runner->db = db;
    runner->options = *options;
    runner->host.connection =
        (struct job_connection){db, NULL, UINT64_MAX, begin_sql, end_sql, .context = runner};
    if (host) runner->host = *host;
    runner->warnings.allocator = db->allocator;
    status = options->callbacks_only ? SDB_OK : open_sql(runner);
    if (status == SDB_OK)
        *out_runner = runner;
    else
        sdb_job_runner_close(runner);
    return status;
}

sdb_status sdb_job_runner_open(sdb_db *db, const sdb_job_runner_options *options,
                               sdb_job_runner **out_runner)
{
    return open_runner(db, NULL, options, out_runner);
}

sdb_status sdb__job_runner_open_hosted(const struct job_host *host,
                                       const sdb_job_runner_options *options,
                                       sdb_job_runner **out_runner)
{
    assert(host->adopt && host->connection.sql && !options->callbacks_only);
    return open_runner(host->connection.db, host, options, out_runner);
}

void sdb_job_runner_close(sdb_job_runner *runner)
{
    if (!runner) return;
    if (runner->host.adopt) {
        sdb_sql_on_warning(runner->host.connection.sql, NULL, NULL);
        sdb_sql_on_access(runner->host.connection.sql, NULL, NULL);
    } else {
        sdb_sql_close(runner->host.connection.sql);
    }
    sdb__warnings_clear(&runner->warnings);
    sdb__mem_free(runner->db->allocator, runner);
}
