/* SPDX-License-Identifier: Apache-2.0 */
/*
 * job_sql.c: exactly-once SQL jobs.
 *
 * The claim, the statements and the outcome are one transaction, so a crash leaves all or none of
 * them. If it fails, a second transaction repeats the claim and records the failure.
 *
 * A conflict or a wait for a lock is no failure of the job. After a conflict the transaction is
 * repeated with the job's full timeout. If that does not help, the job simply stays due.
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
#include "services/messaging/scheduler/store/job_spec.h"
#include "sql-lite-frontend/parse/parse.h"

struct sql_attempt {
    const struct job_connection *connection;
    const struct due_job *due;
    uint64_t first_start_ns, start_ns, timeout_ms;
    bool is_claimed;
    bool is_postponed; /* it did not commit, but does not count as a failure */
    struct stored_job job;
    struct arena strings; /* of `job` */
    struct job_outcome outcome;
};

static bool is_cancelled(const struct job_connection *connection)
{
    return connection->is_cancelled && connection->is_cancelled(connection->context);
}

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

    return elapsed_ms(attempt) >= attempt->timeout_ms || is_cancelled(attempt->connection) ||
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

        status = sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &stmt, &size);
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

static sdb_status claim(struct job_store *store, void *context)
{
    struct sql_attempt *attempt = context;
    const sdb_status status = sdb__job_claim(store, attempt->due, &attempt->job);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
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
    TRY(connection->begin(connection->context));
    attempt->start_ns = sdb__clock_now_ns();
    outcome = claim_and_run(attempt);
    status = connection->end(connection->context, outcome);
    attempt->is_postponed =
        status == SDB_IN_DOUBT || is_cancelled(connection) ||
        (status == SDB_CONFLICT && check_job_connection(connection) == SDB_OK) ||
        (status == SDB_BUSY && (outcome == SDB_OK || sdb__turn_timeouts() != turn_timeouts));
    *out_again = attempt->is_postponed && !is_cancelled(connection) && !may_be_locked(attempt);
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

sdb_status sdb__job_run_sql(const struct job_connection *connection, const struct due_job *due,
                            struct job_counts *out_counts)
{
    struct sql_attempt attempt = {connection, due, sdb__clock_now_ns(),
                                  .timeout_ms = job_conflict_ms(connection->db)};
    sdb_status status = sdb__txn_try(try_transaction, &attempt, 0);

    if (status != SDB_OK && attempt.is_claimed && !attempt.is_postponed) {
        sdb__job_note_failure(&attempt.outcome, status);
        status = sdb__job_write_within(connection->db, job_conflict_ms(connection->db),
                                       record_failure, &attempt);
    }
    sdb__arena_done(&attempt.strings);
    if (status == SDB_OK) *out_counts = (struct job_counts){0};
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
                                  uint64_t *out_next_ms)
{
    return sdb__job_schedule(db, txn, name, job, check_job_syntax, out_next_ms);
}

sdb_status sdb_job_schedule(sdb_db *db, sdb_txn *txn, const char *name, const sdb_job *job)
{
    return sdb__job_schedule_next(db, txn, name, job, &(uint64_t){0});
}
