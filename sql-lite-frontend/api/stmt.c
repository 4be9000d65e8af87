/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stmt.c: runs the statements that stmt_prepare.c has prepared.
 *
 * Idea: a statement is planned for a schema. When it begins to run it looks whether that is still
 *   the one that its transaction sees, and is planned anew if not.
 * Invariants: I1 a statement without BEGIN is a transaction of its own: one that reads ends with
 *   its last row, one that writes before its first row is given; if another transaction was quicker
 *   it is run again. I2 within BEGIN a statement that fails leaves no trace (but for OR FAIL), and
 *   the transaction goes on (but for OR ROLLBACK).
 */
#include <string.h>
#include <sdb/guard.h>
#include <sdb/locking.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_base.h"
#include "sql-lite-frontend/legacy/api/migrate.h"
#include "sql-lite-frontend/api/sql_locking.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/method/uncommitted_rows.h"
#include "sql-lite-frontend/plan/plan.h"
#include "sql-lite-frontend/pragma/settings.h"
#include "sql-lite-frontend/pragma/catalog.h"
#include "sql-lite-frontend/ddl/ddl_replace.h"
#include "sql-lite-frontend/ddl/standardize.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/dml/foreign_pending.h"
#include "sql-lite-frontend/exec/parallel.h"
#include "sql-lite-frontend/dml/quota.h"
#include "sql-lite-frontend/dml/change_counters.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/api/language.h"
#include "sql-lite-frontend/api/stmt_plan.h"
#include "sql-lite-frontend/api/stmt_read_ahead.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/exec/stmt_warnings.h"

enum { SIZED_EACH = 64 }; /* runs, behind which a plan is held against the sizes of its tables */

int sdb_stmt_reads_only(const sdb_stmt *stmt)
{
    const struct statement *statement = stmt->parse.statement;

    if (is_writing_select(stmt)) return 0;
    return statement->kind == STATEMENT_SELECT || (is_attachment(stmt) && !is_copy(stmt)) ||
           (statement->kind == STATEMENT_PRAGMA && !sdb__session_keeps(statement));
}

/* ---- running ------------------------------------------------------------------------------ */

/* In halves: of all at once gcc makes a string instruction, which takes long to start. */
static void forget_txns(struct sdb_stmt *s)
{
    static_assert(DATABASES_MOST % 2 == 0, "two halves are all");
    memset(s->run.txns, 0, sizeof s->run.txns / 2);
    memset(s->run.txns + DATABASES_MOST / 2, 0, sizeof s->run.txns / 2);
}

static void take_txns(struct sdb_stmt *s)
{
    memcpy(s->run.txns, s->sql->txns, sizeof s->run.txns);
}

static void take_counters(struct sdb_stmt *s)
{
    s->run.changes = 0;
    counters_restore(&s->run, counters_of_connection(s->sql));
}

/* Most statements keep no rows. */
static bool rowlist_is_used(const struct rowlist *list)
{
    return list->rows.arena.head || list->rest.run;
}

void sdb__stmt_stop(struct sdb_stmt *stmt, bool broken)
{
    sdb__ops_close(stmt->planner.ops);
    sdb__subqueries_close(stmt->planner.subqueries, &stmt->run);
    run_free_caches(&stmt->run);
    if (rowlist_is_used(&stmt->returned)) sdb__rowlist_done(&stmt->returned, &stmt->run);
    if (stmt->own_txns) sdb__txns_abort(stmt->run.txns);
    forget_txns(stmt);
    if (stmt->warnings) sdb__warnings_clear(&stmt->warnings->reported);
    stmt->own_txns = stmt->kept = false;
    stmt->state = broken ? STMT_BROKEN : STMT_READY;
}

/* Stands in for the syntax tree of a statement that ran out of memory while it was parsed again. */
static const struct statement unparsed = {.kind = STATEMENT_NONE};

static sdb_status plan_anew(struct sdb_stmt *s)
{
    size_t ignored;
    sdb_status status;

    sdb__stmt_unplan(s);
    status = stmt_parse(s, s->text, s->size, UINT32_MAX, &ignored);
    if (status == SDB_OK && !s->language && (unsigned)s->parse.params != s->run.param_count)
        status = FAIL(SDB_INVALID, "the dialect has changed, and with it the statement's "
                      "parameters; prepare it again");
    if (status == SDB_OK) return sdb__stmt_plan(s);
    s->parse.statement = (struct statement *)&unparsed;
    return status;
}

/* Copies the columns of the first plan, followed by one without a name. */
static sdb_status keep_first_columns(struct sdb_stmt *s)
{
    s->first_columns = sdb__arena_alloc(&s->arena, (s->column_count + 1) * sizeof *s->columns);
    if (!s->first_columns) return SDB_NOMEM;
    for (unsigned i = 0; i < s->column_count; i++) s->first_columns[i] = s->columns[i];
    s->first_columns[s->column_count] = (struct fact){0};
    return SDB_OK;
}

/* The type of a parameter can change the columns, because unnest() makes one of each field. */
static bool has_first_names(const struct sdb_stmt *s)
{
    const struct fact *first = s->first_columns;

    for (unsigned i = 0; i < s->column_count; i++, first++)
        if (!first->name || strcmp(first->name, s->columns[i].name) != 0) return false;
    return !first->name;
}

/* Plans again for the same schema. Column names that the caller has obtained stay valid. */
static sdb_status reoptimize(struct sdb_stmt *s)
{
    if (!s->has_first_arena) {
        TRY(keep_first_columns(s));
        s->first_arena = s->arena;
        s->arena = (struct arena){.allocator = s->sql->allocator};
        s->has_first_arena = true;
    }
    TRY(plan_anew(s));
    if (!has_first_names(s)) return SDB_OK;
    for (unsigned i = 0; i < s->column_count; i++)
        s->first_columns[i].strict = s->columns[i].strict;
    s->columns = s->first_columns;
    return SDB_OK;
}

sdb_status sdb__stmt_follow_params(struct sdb_stmt *stmt)
{
    if (stmt->state != STMT_READY || stmt->steps || !stmt_is_current(stmt) ||
        !sdb__params_change_plan(stmt))
        return SDB_OK;
    return reoptimize(stmt);
}

sdb_status sdb__stmt_replan(struct sdb_stmt *s)
{
    sdb_status status;

    s->has_first_arena = false;
    status = plan_anew(s);
    sdb__arena_done(&s->first_arena);
    return status;
}

/* A plan that has read a pipe cannot be made again. */
static bool has_changed_input(const struct sdb_stmt *s)
{
    const struct plan_input *input = s->inputs;

    while (input && !input->has_changed(input)) input = input->next;
    return input && !s->planner.retry.reads_pipe;
}

/* Has the plan be one for the schema that its transaction sees. */
static sdb_status follow_schema(struct sdb_stmt *s)
{
    if (s->language) return sdb__language_refresh(s, plan_anew);
    TRY(sdb__session_schema(s->sql, s->run.txns));
    if (s->parse.status != SDB_OK && s->has_first_arena && stmt_has_current_schema(s))
        return reoptimize(s); /* the last parameters had a type that it could not plan for */
    if (!stmt_is_current(s) || s->parse.status != SDB_OK || has_changed_input(s))
        return sdb__stmt_replan(s);
    return !sdb__params_change_plan(s) && !sdb__planner_misled(&s->planner) &&
                   !s->avoids_vectors && !s->planner.retry.is_second_plan &&
                   ((s->run.runs + 1) % SIZED_EACH || !sdb__planner_outgrown(&s->planner))
               ? SDB_OK : reoptimize(s);
}

static sdb_status refresh(struct sdb_stmt *s)
{
    TRY(follow_schema(s));
    return migrate_for_plan(s, reoptimize);
}

/* Does what a statement did stay, though it may have failed? */
static bool stays(const struct sdb_stmt *s, sdb_status status)
{
    return status == SDB_OK || (status == SDB_CONSTRAINT && s->run.broken == CONFLICT_FAIL);
}

/* Then foreign keys must hold: the immediate ones since `mark`, or all if that is NULL. */
static sdb_status settle(struct sdb_stmt *s, const struct pending_mark *mark, sdb_status status)
{
    sdb_status settled = !s->sql->pending.keys || !stays(s, status) ? SDB_OK
                         : mark ? sdb__pending_settle(s->sql, *mark) : sdb__pending_test(s->sql);

    if (settled == SDB_OK) return status;
    s->run.broken = CONFLICT_ABORT;
    return settled;
}

/* Runs a SELECT that writes to its end, and keeps its rows. */
static sdb_status buffer_rows(struct sdb_stmt *s)
{
    sdb_status status;

    s->kept = true;
    s->rows->count = 0;
    TRY(op_open(s->rows));
    while ((status = op_next(s->rows, ROWS)) == SDB_OK)
        for (unsigned i = 0; i < s->rows->count; i++)
            TRY(sdb__rowlist_add(&s->returned, &s->run, s->rows->bindings, i));
    return status == SDB_END ? sdb__spool_open(&s->returned.rest) : status;
}

/* What a statement that writes does, in run.txns. */
static sdb_status write_freely(struct sdb_stmt *s)
{
    const uint64_t effects = s->sql->effects;
    const size_t checks = s->sql->pending.size.immediate;
    const int64_t last_rowid = s->sql->last_rowid;
    sdb_status status;

    s->run.runs++;
    s->run.broken = CONFLICT_DEFAULT;
    take_counters(s);
    TRY(refresh(s));
    if (s->is_ignored) return SDB_OK;
    if (s->parse.statement->kind == STATEMENT_ALTER_TABLE) {
        const struct definition *d = s->parse.statement->definition;

        TRY(sdb__ddl_run(s));
        return sdb__pending_follow(s->sql, d->alter == ALTER_LAYOUT && d->to);
    }
    if (is_definition(s)) return s->parse.replaces ? sdb__ddl_replace(s) : sdb__ddl_run(s);
    if (rowlist_is_used(&s->returned)) sdb__rowlist_done(&s->returned, &s->run);
    if (s->entries) {
        TRY(sdb__redefine_run(s));
        return sdb__pending_follow(s->sql, false);
    }
    if (s->language) return s->language->write(s);
    if (s->parse.statement->kind == STATEMENT_SELECT) return buffer_rows(s);
    status = sdb__sequences_run(s->changer, s->planner.changers, &s->returned);
    sdb__change_close(s->changer);
    if (s->sql->pending.size.immediate > checks && !s->sql->depth &&
        sdb__references_precede_insert(s->changer, s->parse.statement->change))
        s->run.last_rowid = last_rowid; /* its row has no parent, so the statement will fail */
    if (!s->changer->has_begun_row && sdb__stmt_should_retry(s, status, effects))
        return write_freely(s);
    if (status == SDB_OK) status = sdb__spool_open(&s->returned.rest); /* while it can be undone */
    return status;
}

/* The same, as far as its databases may grow. */
static sdb_status write_rows(struct sdb_stmt *s)
{
    struct quota quota;
    sdb_status status, judged;

    if (!s->sql->has_quota) return write_freely(s);
    s->run.quota = sdb__quota_begin(s, &quota);
    status = write_freely(s);
    judged = s->run.quota && stays(s, status) ? sdb__quota_judge(&s->run) : SDB_OK;
    s->run.quota = NULL;
    return judged == SDB_OK ? status : judged;
}

/* Has access methods write their buffers before the statement's own transaction commits. */
static sdb_status sync_methods(struct sdb_stmt *s, sdb_status status)
{
    const sdb_status synced = sdb__methods_sync(s->sql);

    if (synced == SDB_OK) return status;
    s->run.broken = CONFLICT_ABORT;
    return synced;
}

/*
 * Commits the statement's own transactions, which began at `base` and with the count `stirred`. If
 * no other commit came between, the next statement need not read the schema's version again.
 */
static sdb_status commit_alone(struct sdb_stmt *s, uint64_t base, uint64_t stirred)
{
    struct sdb_sql *sql = s->sql;
    const bool keeps_schema = base && is_change(s) && session_has_only_main(sql) &&
                              sdb__txn_has_changed(s->run.txns[DATABASE_MAIN]);

    TRY(sdb__txns_end(sql, s->run.txns));
    if (keeps_schema && sql->schema->sights[DATABASE_MAIN] == base &&
        sdb__schema_stirred(false) == stirred &&
        sdb__commit_follows(sql->databases[DATABASE_MAIN].db, base))
        sql->schema->sights[DATABASE_MAIN] = base + 1;
    return SDB_OK;
}

/* A transaction of its own. */
static sdb_status write_alone(void *context, bool *out_again)
{
    struct sdb_stmt *s = context;
    struct sdb_sql *sql = s->sql;
    const uint64_t stirred = sdb__schema_stirred(false);
    const struct change_counters before = counters_of_connection(sql);
    uint64_t base;
    sdb_status status;

    sdb__session_settle(sql); /* of a try before this one */
    /* what it runs has them, too */
    sql->schema_stirred = 0;
    sdb__uncommitted_reset(sql);
    TRY(sdb__txns_begin(sql, sdb__session_writing(sql), sql->txns));
    base = sdb__txn_base(sql->txns[DATABASE_MAIN]);
    take_txns(s);
    sql->last_changer = NULL;
    status = write_rows(s);
    sdb__ops_close(s->planner.ops);
    status = settle(s, NULL, status);
    if (sql->methods.writers && stays(s, status)) status = sync_methods(s, status);
    take_txns(s); /* a function may have made the temporary database */
    memset(sql->txns, 0, sizeof sql->txns);
    sql->last_changer = NULL; /* others may write before its next time */
    sql->defer_references = false;
    if (sql->pending.keys) sdb__pending_undo(sql, (struct pending_mark){0});
    s->failed = status != SDB_OK && stays(s, status);
    *out_again = true; /* a definition is met before the commit, too */
    if (status == SDB_OK || s->failed) {
        status = sdb__session_may_commit(sql, s->run.txns);
        *out_again = status == SDB_OK;
        if (status == SDB_OK) {
            status = commit_alone(s, base, stirred);
        } else {
            s->failed = false;
            s->run.broken = CONFLICT_ABORT; /* not even the rows of OR FAIL stay */
            sql->violation = SDB_VIOLATION_OTHER;
        }
    }
    if (status != SDB_OK) sdb__txns_abort(s->run.txns);
    sdb__methods_end_txn(sql, status == SDB_OK);
    counters_publish(sql, before); /* for the next try */
    return status;
}

static sdb_status write_within(struct sdb_stmt *s)
{
    const struct pending_mark mark = s->sql->pending.size;
    uint64_t savepoints[DATABASES_MOST];
    sdb_status status;

    TRY(sdb__locking_await_priority(s));
    take_txns(s);
    TRY(sdb__methods_begin_statement(s->sql, is_definition(s)));
    status = sdb__txns_mark(s->run.txns, savepoints);
    if (status != SDB_OK) {
        sdb__methods_end_statement(s->sql, true); /* nothing was written */
        return status;
    }
    status = write_rows(s);
    sdb__ops_close(s->planner.ops);
    if (!s->sql->depth) status = settle(s, &mark, status);
    if (is_definition(s)) s->sql->last_changer = NULL;
    if (stays(s, status)) {
        sdb__txns_release(s->run.txns, savepoints);
        sdb__methods_end_statement(s->sql, true);
        return status;
    }
    s->sql->last_changer = NULL;
    sdb__pending_undo(s->sql, mark);
    if (status == SDB_CONSTRAINT && s->run.broken == CONFLICT_ROLLBACK && !s->sql->depth &&
        !sdb__session_is_called(s->sql)) {
        s->sql->methods.statements--;
        sdb__session_rollback(s->sql);
        return status;
    }
    ASIDE(sdb__txns_rollback(s->run.txns, savepoints));
    sdb__methods_end_statement(s->sql, false);
    return status;
}

static bool uses_temp(const struct statement *s)
{
    const struct definition *d = s->definition;

    return d->temporary || (d->schema && sdb__name_compare(d->schema, "temp") == 0) ||
           statement_standardizes(s);
}

static sdb_status write_once(struct sdb_stmt *s)
{
    sdb_status status;

    if (session_is_open(s->sql)) return write_within(s);
    const struct priority_watch outer = sdb__locking_watch(s);

    status = sdb__txn_try(write_alone, s, 0);
    (void)sdb__priority_watch(outer);
    sdb__session_settle(s->sql);
    return status;
}

static sdb_status run_writing(struct sdb_stmt *s)
{
    struct sdb_sql *sql = s->sql;
    const bool is_alone = !session_is_open(sql);
    const struct change_counters before = counters_of_connection(sql);
    sdb_status status = sdb__session_may_write(sql);

    if (status != SDB_OK) {
        sdb_stmt_refused(s);
        return status;
    }
    s->failed = false;
    if (is_definition(s) && uses_temp(s->parse.statement))
        TRY(sdb__attach_temporary(sql));
    take_counters(s);
    status = sdb__migrate_around(s, write_once);
    if (is_alone && status != SDB_OK) sdb__session_tell_rollback(sql);
    forget_txns(s);
    if (s->failed && status == SDB_OK) status = SDB_CONSTRAINT;
    if (is_definition(s) || is_writing_select(s)) { /* what it ran does not count */
        counters_publish(sql, status == SDB_OK && s->parse.statement->kind == STATEMENT_DROP_TABLE
                                  ? counters_of_run(&s->run) : before);
        return status;
    }
    if (status == SDB_INVALID && !s->is_planned) return status; /* as if it had not been prepared */
    sql->changes = 0;
    if (!stays(s, status) && !s->changer) return status;
    /* As in SQLite, a statement that is undone keeps its last rowid and its triggers' counts. */
    if (stays(s, status)) sql->changes = s->run.changes;
    sql->total_changes = s->run.total_changes - (s->run.changes - sql->changes);
    sql->last_rowid = s->run.last_rowid;
    if (s->counts && status == SDB_OK) {
        const struct value count =
            value_int(s->run.changes - (s->changer ? s->changer->upserted : 0));

        return sdb__rowset_copy(&s->returned.rows, &s->run, &count);
    }
    return status;
}

static sdb_status begin_reading(struct sdb_stmt *s)
{
    take_txns(s);
    if (s->caller) {
        memcpy(s->run.txns, s->caller->txns, sizeof s->run.txns);
    } else if (!session_is_open(s->sql)) {
        TRY(sdb__txns_begin(s->sql, SDB_TXN_READ, s->run.txns));
        s->own_txns = true;
    }
    TRY(refresh(s));
    /* In SQLite, the implicit transaction of a query also ends PRAGMA defer_foreign_keys. */
    if (s->sql->defer_references && s->own_txns && s->uses.reads &&
        session_has_sqlite_order(s->sql))
        s->sql->defer_references = false;
    s->run.runs++;
    take_counters(s);
    /* A guest's small result is read at once, so that it survives the owner. */
    s->want = s->own_txns && s->sql->databases[DATABASE_MAIN].epoch ? ROWS : 1;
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

/* Begins to run: SDB_OK: there may be rows. */
static sdb_status begin(struct sdb_stmt *s)
{
    const struct statement *statement = s->parse.statement;

    if (s->sql->blobs) TRY(sdb__blobs_before(s));
    s->run.measures = statement->analyze;
    for (struct op *op = s->planner.ops; op && statement->analyze; op = op->made)
        op->measures = (struct measures){0};
    if (!s->sql->depth) session_begin_statement(s->sql);
    s->run.now_ms = 0;
    s->run.deadline_ns =
        s->sql->options.time_ms ? sdb__clock_now_ns() + s->sql->options.time_ms * SDB_MS_NS : 0;
    s->row = 0;
    TRY(migrate_before(s));
    if (statement->explain) return begin_reading(s); /* it is no SELECT if planning has failed */
    if (is_change(s) || is_definition(s) || is_writing_select(s)) return run_writing(s);
    if (is_attachment(s)) return sdb__stmt_attach(s, begin_reading(s));
    /* The answer of most pragmas is in their plan, and an authorizer is asked for each run. */
    if ((statement->kind != STATEMENT_SELECT &&
         (!s->is_planned || s->settings != s->sql->settings)) ||
        (statement->kind == STATEMENT_PRAGMA && s->run.runs &&
         (!stmt_is_current(s) || s->sql->guard.fn || !sdb__pragma_plan_is_reusable(statement)))) {
        TRY(plan_anew(s));
        statement = s->parse.statement;
    }
    if (s->is_ignored && s->is_planned) return SDB_OK;
    if (statement->kind == STATEMENT_COPY) return run_copy(s);
    if (statement->kind == STATEMENT_PRAGMA) TRY(sdb__session_set(s->sql, statement));
    if (statement->kind == STATEMENT_SELECT || statement->kind == STATEMENT_PRAGMA)
        return begin_reading(s);
    return statement->kind == STATEMENT_REINDEX ? sdb__migrate_reindex(s->sql, statement)
                                                : control_transaction(s);
}

/* The next row: of the plan, or of what RETURNING said. */
static sdb_status next_row(struct sdb_stmt *s)
{
    if (!s->rows || s->kept) return sdb__rowlist_next(&s->returned, &s->present);
    if (s->row + 1 < s->rows->count) {
        s->row++;
        return SDB_OK;
    }
    s->row = 0;
    TRY(op_next(s->rows, s->want));
    if (s->want < ROWS && !s->reads_single_rows) s->want *= 4;
    return SDB_OK;
}

sdb_status sdb__stmt_keep(struct sdb_stmt *stmt)
{
    sdb_status status;

    do {
        TRY(sdb__rowlist_add(&stmt->returned, &stmt->run, stmt->rows->bindings, stmt->row));
        status = next_row(stmt);
    } while (status == SDB_OK);
    if (status != SDB_END) return status;
    sdb__ops_close(stmt->planner.ops);
    forget_txns(stmt);
    stmt->kept = true;
    return next_row(stmt); /* the present row is the first */
}

static sdb_status first_row(struct sdb_stmt *s)
{
    if (s->parse.statement == &unparsed) TRY(plan_anew(s));
    TRY(begin(s));
    if (s->parse.statement->analyze) TRY(sdb__stmt_measure(s));
    s->state = STMT_ROWS;
    return next_row(s);
}

/* An autocommit query restarts if the owner of a shared database goes before its first row. */
static sdb_status start(struct sdb_stmt *s)
{
    /* Another thread may have planned it. */
    TRY(nested_check_stack((unsigned)s->sql->running, stmt_stack(s)));
    for (bool is_first = true;; is_first = false) {
        const uint64_t losses = sdb__guest_losses(), effects = s->sql->effects;
        const sdb_status status = first_row(s);

        if (s->warnings) sdb__stmt_repeat_warnings(s);
        if (status == SDB_CONFLICT ? !s->own_txns || losses == sdb__guest_losses()
                                   : status >= SDB_OK || !is_first || !sdb_stmt_reads_only(s) ||
                                         !sdb__stmt_should_retry(s, status, effects))
            return status;
        sdb__stmt_stop(s, false);
    }
}

/* The first row, or the next one. */
static sdb_status step(struct sdb_stmt *s)
{
    TRY(s->state == STMT_READY ? start(s) : next_row(s));
    return s->run.parallels ? sdb__parallel_rest(&s->run) : SDB_OK;
}

sdb_status sdb_stmt_step(sdb_stmt *stmt)
{
    sdb_status status;

    TRY(session_check_process(stmt->sql));
    if (stmt->state == STMT_BROKEN) {
        stmt->state = STMT_READY;
        return FAIL(SDB_CANCELLED, "the transaction ended while the statement was running, and its "
                    "remaining rows could not be buffered; run it again");
    }
    sdb__arena_reset(&stmt->texts);
    stmt->steps = true;
    stmt->sql->running++;
    status = step(stmt);
    stmt->sql->running--;
    stmt->steps = false;
    if (status != SDB_OK) {
        sdb__stmt_stop(stmt, false);
        if (status == SDB_NOTFOUND || status == SDB_EXISTS) status = SDB_INVALID;
    }
    return status;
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
