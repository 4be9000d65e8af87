/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stmt.c: runs the statements that stmt_prepare.c has prepared.
 *
 * An execution checks the connection (stmt_checks.h), and then runs as a query, as a write
 * (stmt_write.c) or as a command. A query without BEGIN has its own transaction, which ends with
 * its last row.
 */
#include <sdb/guard.h>
#include <sdb/locking.h>

#include "engine/base/clock.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/legacy/api/migrate.h"
#include "sql-lite-frontend/api/reindex_statement.h"
#include "sql-lite-frontend/api/sql_locking.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/pragma/settings.h"
#include "sql-lite-frontend/pragma/catalog.h"
#include "sql-lite-frontend/exec/parallel.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/api/stmt_checks.h"
#include "sql-lite-frontend/api/stmt_read_ahead.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/exec/stmt_warnings.h"
#include "sql-lite-frontend/exec/taken_messages.h"

int sdb_stmt_reads_only(const sdb_stmt *stmt)
{
    const struct statement *statement = stmt->parse.statement;

    if (is_writing_select(stmt)) return 0;
    return statement->kind == STATEMENT_SELECT || (is_attachment(stmt) && !is_copy(stmt)) ||
           (statement->kind == STATEMENT_PRAGMA && !sdb__session_keeps(statement));
}

/* ---- running ------------------------------------------------------------------------------ */

/* Ends an execution whose operators are closed. */
static INLINE void release_run(struct sdb_stmt *s)
{
    if (s->planner.subqueries) sdb__subqueries_close(s->planner.subqueries, &s->run);
    run_free_caches(&s->run);
    stmt_free_returned(s);
    if (s->own_txns) sdb__txns_abort(s->run.txns);
    stmt_forget_txns(s);
    if (SELDOM(s->sql->taken)) sdb__taken_end_statement(s);
    if (SELDOM(s->warnings)) sdb__warnings_clear(&s->warnings->reported);
    stmt_stop_reading(s);
    s->own_txns = s->kept = false;
    s->state = STMT_READY;
}

void sdb__stmt_stop(struct sdb_stmt *stmt, bool broken)
{
    sdb__ops_close(stmt->planner.ops);
    release_run(stmt);
    if (broken) stmt->state = STMT_BROKEN;
}

static INLINE sdb_status begin_reading(struct sdb_stmt *s)
{
    struct sdb_sql *sql = s->sql;

    if (SELDOM(s->caller)) {
        memcpy(s->run.txns, s->caller->txns, sizeof s->run.txns);
    } else if (session_is_open(sql)) {
        stmt_take_txns(s);
    } else {
        TRY(sdb__txns_begin(sql, SDB_TXN_READ, s->run.txns));
        s->own_txns = true;
    }
    stmt_become_reader(s, s->uses.reads); /* first, because planning may take newer snapshots */
    TRY(stmt_check_plan(s, !s->own_txns && !s->caller));
    stmt_become_reader(s, SELDOM(s->needs & NEEDS_REVIEW) ? sdb__locking_reads(s) : s->uses.reads);
    s->want = 1;
    if (s->own_txns) {
        /* In SQLite, the implicit transaction of a query also ends PRAGMA defer_foreign_keys. */
        if (SELDOM(sql->defer_references) && s->uses.reads && !s->parse.is_standard)
            sql->defer_references = false;
        /* A guest's small result is read at once, so that it survives the owner. */
        if (sql->databases[DATABASE_MAIN].epoch) s->want = ROWS;
    }
    s->run.runs++;
    stmt_take_counters(s);
    s->run.reads_single_rows = s->reads_single_rows; /* a new plan has a new run */
    if (!s->rows) return SDB_OK;
    s->rows->count = 0;
    return op_open(s->rows);
}

/* COPY holds nothing itself, so the statements that it runs do not count as nested. */
static sdb_status run_copy(struct sdb_stmt *s)
{
    sdb_status status;

    if (sdb__session_is_called(s->sql) || s->sql->methods.depth)
        return FAIL(SDB_BUSY, "cannot run COPY from within an SQL function");
    EACH_FEATURE(feature) {
        if (!(*feature)->copy) continue;
        s->steps = false;
        s->sql->running--;
        status = (*feature)->copy(s);
        s->sql->running++;
        s->steps = true;
        return status;
    }
    return FAIL(SDB_INVALID, "cannot run COPY%s", sdb__feature_hint("copy"));
}

static sdb_status control_transaction(struct sdb_stmt *s)
{
    const struct priority_watch outer = sdb__locking_watch(s);
    const sdb_status status = sdb__session_run(s->sql, s->parse.statement);

    (void)sdb__priority_watch(outer);
    return status;
}

static APART sdb_status run_command(struct sdb_stmt *s)
{
    const struct statement *statement = s->parse.statement;

    /* The answer of most pragmas is in their plan, and an authorizer is asked for each run. */
    if (!is_attachment(s) &&
        ((statement->kind != STATEMENT_SELECT &&
          (!s->is_planned || s->settings != s->sql->settings)) ||
         (statement->kind == STATEMENT_PRAGMA && s->run.runs &&
          (!stmt_is_current(s) || s->sql->guard.fn ||
           !sdb__pragma_plan_is_reusable(statement))))) {
        TRY(sdb__stmt_plan_anew(s));
        statement = s->parse.statement;
    }
    if (!is_attachment(s) && s->is_ignored && s->is_planned) return SDB_OK;
    if (statement->kind == STATEMENT_COPY) return run_copy(s);
    if (statement->kind == STATEMENT_REINDEX) return sdb__reindex_run(s->sql, statement);
    if (statement->kind == STATEMENT_PRAGMA) TRY(sdb__session_set(s->sql, statement));
    else if (!is_attachment(s)) return control_transaction(s);
    const sdb_status status = begin_reading(s);

    return is_attachment(s) ? sdb__stmt_attach(s, status) : status;
}

static APART sdb_status prepare_execution(struct sdb_stmt *s)
{
    if (s->needs & NEEDS_BLOBS) TRY(sdb__blobs_before(s));
    s->run.measures = s->needs & NEEDS_MEASURES;
    for (struct op *op = s->planner.ops; op && s->run.measures; op = op->made)
        op->measures = (struct measures){0};
    return s->needs & NEEDS_MIGRATION ? sdb__migrate_before(s) : SDB_OK;
}

/* Begins to run: SDB_OK: there may be rows. */
static INLINE sdb_status begin(struct sdb_stmt *s)
{
    struct sdb_sql *sql = s->sql;

    if (!sql->depth) session_begin_statement(sql);
    s->run.now_ms = 0;
    s->run.deadline_ns =
        SELDOM(sql->options.time_ms) ? sdb__clock_now_ns() + sql->options.time_ms * SDB_MS_NS : 0;
    s->row = 0;
    if (SELDOM(s->needs & (NEEDS_BLOBS | NEEDS_MEASURES | NEEDS_MIGRATION)))
        TRY(prepare_execution(s));
    if (s->needs & (NEEDS_CHANGE | NEEDS_OTHER_WRITE)) return sdb__stmt_write(s);
    return SELDOM(s->needs & NEEDS_COMMAND) ? run_command(s) : begin_reading(s);
}

/* The next row: of the plan, or of what RETURNING said. */
static INLINE sdb_status next_row(struct sdb_stmt *s)
{
    if (!s->rows || s->kept) {
        s->delivery.steps++;
        return rowlist_next(&s->returned, &s->present);
    }
    if (s->row + 1 < s->rows->count) {
        s->row++;
        return SDB_OK;
    }
    s->row = 0;
    if (s->rows->is_lookup && s->rows->count) {
        TRY(run_check(&s->run));
        return SDB_END;
    }
    TRY(op_next(s->rows, s->want));
    if (s->want < ROWS && !s->reads_single_rows) s->want *= 4;
    return SDB_OK;
}

static APART sdb_status next_kept_row(struct sdb_stmt *s)
{
    return next_row(s);
}

sdb_status sdb__stmt_keep(struct sdb_stmt *stmt)
{
    sdb_status status;

    do {
        TRY(sdb__rowlist_add(&stmt->returned, &stmt->run, stmt->rows->bindings, stmt->row));
        status = next_kept_row(stmt);
    } while (status == SDB_OK);
    if (status != SDB_END) return status;
    sdb__ops_close(stmt->planner.ops);
    stmt_forget_txns(stmt);
    stmt->kept = true;
    return next_kept_row(stmt); /* the present row is the first */
}

static INLINE sdb_status first_row(struct sdb_stmt *s)
{
    TRY(stmt_check_connection(s));
    TRY(begin(s));
    if (SELDOM(s->needs & NEEDS_MEASURES)) TRY(sdb__stmt_measure(s));
    s->state = STMT_ROWS;
    return next_row(s);
}

/* An autocommit query restarts if the owner of a shared database goes before its first row. */
static INLINE sdb_status start(struct sdb_stmt *s)
{
    /* Another thread may have planned it. */
    TRY(nested_check_stack((unsigned)s->sql->running, stmt_stack(s)));
    for (bool is_first = true;; is_first = false) {
        const uint64_t losses = sdb__guest_losses(), effects = s->sql->effects;
        const sdb_status status = first_row(s);

        if (SELDOM(s->warnings)) sdb__stmt_repeat_warnings(s);
        if (status >= SDB_OK ||
            (status == SDB_CONFLICT ? !s->own_txns || losses == sdb__guest_losses()
                                    : !is_first || !sdb_stmt_reads_only(s) ||
                                          !sdb__stmt_should_retry(s, status, effects)))
            return status;
        sdb__stmt_stop(s, false);
    }
}

static APART sdb_status check_step(struct sdb_stmt *s)
{
    TRY(session_check_process(s->sql));
    if (s->state != STMT_BROKEN) return SDB_OK;
    s->state = STMT_READY;
    return FAIL(SDB_CANCELLED, "the transaction ended while the statement was running, and its "
                "remaining rows could not be buffered; run it again");
}

sdb_status sdb_stmt_step(sdb_stmt *stmt)
{
    sdb_status status;

    if (SELDOM(!stmt_is_checked(stmt) || stmt->state == STMT_BROKEN)) TRY(check_step(stmt));
    sdb__arena_reset(&stmt->texts);
    stmt->steps = true;
    stmt->sql->running++;
    status = stmt->state == STMT_READY ? start(stmt) : next_row(stmt);
    if (status == SDB_OK && SELDOM(stmt->run.parallels)) status = sdb__parallel_rest(&stmt->run);
    stmt->sql->running--;
    stmt->steps = false;
    if (status == SDB_OK) return SDB_OK;
    /* A write has closed its operators before its transaction or savepoint ended. */
    if (status != SDB_END || !(stmt->needs & NEEDS_CHANGE)) sdb__ops_close(stmt->planner.ops);
    release_run(stmt);
    return status == SDB_NOTFOUND || status == SDB_EXISTS ? SDB_INVALID : status;
}

void sdb__stmt_set_read_ahead(sdb_stmt *stmt, bool reads_ahead)
{
    stmt->reads_single_rows = stmt->run.reads_single_rows = !reads_ahead;
}

void sdb_stmt_reset(sdb_stmt *stmt)
{
    /* one that has run to its end was stopped then */
    if ((stmt->state != STMT_READY || stmt->steps) && !session_is_inherited(stmt->sql))
        sdb__stmt_stop(stmt, false);
}
