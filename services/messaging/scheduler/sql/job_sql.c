/* SPDX-License-Identifier: Apache-2.0 */
/*
 * job_sql.c: exactly-once SQL jobs.
 *
 * The claim, the statements and the outcome are one transaction, so a crash leaves all or none of
 * them. If it fails, a second transaction repeats the claim and records the failure.
 *
 * A conflict or a wait for a lock is no failure of the job. After a conflict the transaction is
 * repeated with the job's full timeout. If that does not help, the job simply stays due.
 *
 * The job's settings are in effect before the transaction begins, because foreign keys change its
 * isolation. A job that needs a function which this connection lacks is left to other runners.
 */
#include "services/messaging/scheduler/sql/job_sql.h"

#include <inttypes.h>
#include <sdb/guard.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/priority.h"
#include "index/kv/core/turns.h"
#include "services/messaging/scheduler/sql/job_settings.h"
#include "services/messaging/scheduler/store/job_spec.h"
#include "sql-lite-frontend/api/front_end.h"
#include "sql-lite-frontend/parse/parse.h"

struct sql_attempt {
    const struct job_connection *connection;
    const struct due_job *due;
    uint64_t first_start_ns, start_ns, timeout_ms;
    bool is_claimed;
    bool is_postponed; /* it did not commit, but does not count as a failure */
    bool is_left;      /* to a runner that has what it needs */
    struct job_settings own_settings; /* the runner's */
    struct stored_job preview;        /* as it was before the transaction, for its settings */
    struct stored_job job;
    struct arena strings, preview_strings; /* of those two */
    struct job_outcome outcome;
};

static sdb_status check_job_connection(const struct job_connection *connection)
{
    return connection->check ? connection->check(connection->context) : SDB_OK;
}

static uint64_t elapsed_ms(const struct sql_attempt *attempt)
{
    return (sdb__clock_now_ns() - attempt->start_ns) / 1000000;
}

static int must_stop(void *context)
{
    const struct sql_attempt *attempt = context;

    return elapsed_ms(attempt) >= attempt->timeout_ms || job_is_cancelled(attempt->connection) ||
           check_job_connection(attempt->connection) != SDB_OK;
}

static sdb_status bind_parameter(sdb_stmt *stmt, unsigned number, const struct stored_job *job)
{
    const char *name = sdb_stmt_param_name(stmt, number), *text = NULL;
    char key[JOB_IDEMPOTENCY_KEY_SIZE];

    if (!name) name = "?";
    if (strcmp(name, ":scheduled_ms") == 0)
        return sdb_stmt_bind_int(stmt, number, (int64_t)job->scheduled_ms);
    if (strcmp(name, ":attempt") == 0)
        return sdb_stmt_bind_int(stmt, number, (int64_t)job->attempt);
    sdb__job_idempotency_key(job, key);
    if (strcmp(name, ":key") == 0) text = key;
    if (strcmp(name, ":job") == 0) text = job->name;
    if (strcmp(name, ":payload") == 0) text = job->spec.payload;
    if (text) return sdb_stmt_bind_text(stmt, number, text, strlen(text));
    return FAIL(SDB_INVALID, "unknown parameter %s; a job has :job, :payload, :scheduled_ms, "
                ":attempt and :key", name);
}

static sdb_status run_statement(struct sql_attempt *attempt, sdb_stmt *stmt)
{
    sdb_status status;

    TRY(sdb__stmt_check_may_drop_rows(stmt, "a job"));
    for (unsigned i = 1; i <= sdb_stmt_params(stmt); i++)
        TRY(bind_parameter(stmt, i, &attempt->job));
    do {
        status = sdb_stmt_step(stmt);
        if (status >= SDB_OK && must_stop(attempt)) return SDB_CANCELLED;
    } while (status == SDB_OK);
    return status == SDB_END ? SDB_OK : status;
}

static void describe_success(struct sql_attempt *attempt, int64_t changes)
{
    const char *warning = sdb__warnings_next(attempt->connection->warnings, NULL);

    (void)snprintf(attempt->outcome.message, sizeof attempt->outcome.message,
                   "rows changed: %" PRId64 "%s%s", changes, warning ? "; warning: " : "",
                   warning ? warning : "");
}

static sdb_status run_statements(struct sql_attempt *attempt)
{
    sdb_sql *sql = attempt->connection->sql;
    const int64_t earlier_changes = sdb_sql_total_changes(sql);
    const char *text = attempt->job.spec.target;
    sdb_status status = SDB_OK;

    if (attempt->connection->announce)
        attempt->connection->announce(attempt->connection->context, text);
    sdb_sql_on_progress(sql, must_stop, attempt);
    for (size_t size = 1; status == SDB_OK && size && *text;) {
        sdb_stmt *stmt;

        status = sdb_stmt_prepare_untrusted(sql, text, SDB_SQL_WHOLE, &stmt, &size);
        if (status != SDB_OK) break;
        if (stmt) status = run_statement(attempt, stmt);
        sdb_stmt_free(stmt);
        text += size;
    }
    sdb_sql_on_progress(sql, NULL, NULL);
    describe_success(attempt, sdb_sql_total_changes(sql) - earlier_changes);
    if (status != SDB_CANCELLED) return status;
    TRY(check_job_connection(attempt->connection));
    return FAIL(SDB_TIMEOUT, "the job exceeded its timeout of %" PRIu64 " ms%s",
                attempt->timeout_ms,
                attempt->timeout_ms < attempt->job.spec.timeout_ms ? " (jobs.max_sql_time)" : "");
}

static bool is_same_text(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

static sdb_status load_preview(struct job_store *store, void *context)
{
    struct sql_attempt *attempt = context;
    const sdb_status status = sdb__job_load(store, attempt->due->name, &attempt->preview);

    if (status == SDB_NOTFOUND) attempt->preview = (struct stored_job){0};
    job_keep_strings(store, &attempt->preview_strings);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status adopt_settings(struct sql_attempt *attempt)
{
    const struct job_connection *connection = attempt->connection;
    struct job_settings settings = attempt->own_settings;

    TRY(sdb__job_transact(connection->db, NULL, SDB_TXN_READ, load_preview, attempt));
    const char *text = attempt->preview.settings;

    attempt->is_left = text && sdb__job_settings_read(text, &settings) != SDB_OK;
    if (attempt->is_left) return SDB_INVALID;
    if (settings.had_compatibility)
        sdb__warnings_collect(connection->warnings, "the job's setting compatibility has been "
                              "removed, and is ignored; see the changelog (CHANGELOG.md)");
    sdb__job_settings_apply(connection->sql, &settings);
    return SDB_OK;
}

static sdb_status claim(struct job_store *store, void *context)
{
    struct sql_attempt *attempt = context;
    const sdb_status status = sdb__job_claim(store, attempt->due, &attempt->job);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (!is_same_text(attempt->job.settings, attempt->preview.settings))
        return FAIL(SDB_CONFLICT, "the job was replaced");
    TRY(sdb__job_save(store, &attempt->job));
    job_keep_strings(store, &attempt->strings);
    attempt->is_claimed = true;
    attempt->outcome.lease = job_lease_of(&attempt->job);
    attempt->timeout_ms = attempt->job.spec.timeout_ms;
    if (attempt->timeout_ms > attempt->connection->max_timeout_ms)
        attempt->timeout_ms = attempt->connection->max_timeout_ms;
    return SDB_OK;
}

static sdb_status claim_and_run(struct sql_attempt *attempt)
{
    sdb_db *db = attempt->connection->db;
    const sdb_sql *sql = attempt->connection->sql;
    sdb_status status;

    TRY(sdb__job_transact(db, sdb_sql_txn(sql), SDB_TXN_WRITE, claim, attempt));
    if (!attempt->is_claimed) return SDB_OK;
    TRY(run_statements(attempt));
    status =
        sdb__job_transact(db, sdb_sql_txn(sql), SDB_TXN_WRITE, sdb__job_record, &attempt->outcome);
    return status == SDB_NOTFOUND ? SDB_OK : status; /* the job deleted or replaced itself */
}

/* A prepared transaction may keep its locks for hours, and other jobs need the thread. */
static bool may_be_locked(const struct sql_attempt *attempt)
{
    const sdb_db *db = attempt->connection->db;

    return sdb__db_has_prepared(db) &&
           sdb__clock_now_ns() - attempt->first_start_ns >= job_conflict_ms(db) * SDB_MS_NS;
}

static sdb_status try_transaction(void *context, bool *out_again)
{
    struct sql_attempt *attempt = context;
    const struct job_connection *connection = attempt->connection;
    const uint64_t turn_timeouts = sdb__turn_timeouts();
    sdb_status outcome, status;

    attempt->is_claimed = false;
    sdb__warnings_clear(connection->warnings);
    TRY(adopt_settings(attempt));
    TRY(connection->begin(connection->context));
    attempt->start_ns = sdb__clock_now_ns();
    outcome = claim_and_run(attempt);
    status = connection->end(connection->context, outcome);
    attempt->is_postponed =
        status == SDB_IN_DOUBT || job_is_cancelled(connection) ||
        (status == SDB_CONFLICT && check_job_connection(connection) == SDB_OK) ||
        (status == SDB_BUSY && (outcome == SDB_OK || sdb__turn_timeouts() != turn_timeouts));
    attempt->is_left = status == SDB_INVALID && attempt->is_claimed && attempt->job.settings &&
                       sdb__job_settings_explain(attempt->job.settings, sdb_errmsg());
    *out_again = attempt->is_postponed && !job_is_cancelled(connection) && !may_be_locked(attempt);
    return status;
}

static sdb_status record_failure(struct job_store *store, void *context)
{
    const struct sql_attempt *attempt = context;
    const uint64_t now_ms = store->now_ms;
    struct stored_job job;

    /* At the time of the first claim, the misfire policy decides as it did then. */
    if (!MUTANT(job_failure_becomes_misfire)) store->now_ms = attempt->job.started_ms;
    TRY(sdb__job_claim(store, attempt->due, &job));
    store->now_ms = now_ms;
    if (job.instance != attempt->job.instance || job.history_count != attempt->job.history_count)
        return SDB_END;
    return sdb__job_end(store, &job, &attempt->outcome);
}

/* Shows the reason in the job's `error`. It counts no attempt, and the job stays due. */
static sdb_status record_wait(struct job_store *store, void *context)
{
    const struct sql_attempt *attempt = context;
    struct stored_job job;
    const sdb_status status = sdb__job_load(store, attempt->due->name, &job);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (job.instance != attempt->preview.instance || job_due_ms(&job) != attempt->due->due_ms)
        return SDB_OK;
    job.error = attempt->outcome.message;
    return sdb__job_save(store, &job);
}

static sdb_status record_after_rollback(void *context)
{
    struct sql_attempt *attempt = context;
    sdb_db *db = attempt->connection->db;

    return sdb__job_write_within(db, job_conflict_ms(db),
                                 attempt->is_left ? record_wait : record_failure, attempt);
}

static sdb_status leave_job(struct sql_attempt *attempt)
{
    char reason[WARNING_BYTES], *message = attempt->outcome.message;

    (void)snprintf(message, JOB_MESSAGE_SIZE, "waiting for another runner: %.200s", sdb_errmsg());
    sdb__warning_clean(message, reason);
    (void)snprintf(message, JOB_MESSAGE_SIZE, "%.*s", JOB_MESSAGE_SIZE - 1, reason);
    sdb__warnings_collect(attempt->connection->warnings, message);
    attempt->is_claimed = false;
    if (strcmp(attempt->preview.error, message) == 0) return SDB_OK;
    return job_with_lock(attempt->connection, record_after_rollback, attempt);
}

sdb_status sdb__job_run_sql(const struct job_connection *connection, const struct due_job *due,
                            struct job_counts *out_counts)
{
    struct sql_attempt attempt = {connection, due, sdb__clock_now_ns(),
                                  .timeout_ms = job_conflict_ms(connection->db),
                                  .own_settings = job_settings_of(connection->sql)};
    sdb_status status = sdb__txn_try(try_transaction, &attempt, 0);

    sdb__job_settings_apply(connection->sql, &attempt.own_settings);
    if (attempt.is_left) {
        status = leave_job(&attempt);
    } else if (status != SDB_OK && attempt.is_claimed && !attempt.is_postponed) {
        sdb__job_note_failure(&attempt.outcome, status);
        status = job_with_lock(connection, record_after_rollback, &attempt);
    }
    sdb__arena_done(&attempt.strings);
    sdb__arena_done(&attempt.preview_strings);
    if (status == SDB_OK) *out_counts = (struct job_counts){.is_left = attempt.is_left};
    if (status == SDB_OK && attempt.is_claimed)
        sdb__job_count(out_counts, due->name, &attempt.outcome);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status check_job_syntax(const sdb_job *spec, const sdb_allocator *allocator)
{
    struct arena arena = {.allocator = allocator};
    sdb_status status = SDB_OK;
    size_t size = 1, count = 0;

    for (const char *text = spec->target; status == SDB_OK && size && *text; text += size) {
        struct parse parse;

        size = 0;
        count++;
        status = sdb__parse_statement(&arena, text, strlen(text), &parse, &size);
        sdb__arena_reset(&arena);
    }
    sdb__arena_done(&arena);
    if (status == SDB_OK) return SDB_OK;
    return sdb__status_add(status, "statement %zu of the job's SQL", count);
}

sdb_status sdb__job_schedule_next(sdb_db *db, sdb_txn *txn, const char *name, const sdb_job *job,
                                  const char *settings, uint64_t *out_next_ms)
{
    return sdb__job_schedule(db, txn, name, job, settings, check_job_syntax, out_next_ms);
}

sdb_status sdb_job_schedule(sdb_db *db, sdb_txn *txn, const char *name, const sdb_job *job)
{
    return sdb__job_schedule_next(db, txn, name, job, NULL, &(uint64_t){0});
}
