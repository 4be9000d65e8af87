/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stmt_write.c: runs a statement that writes, in the open transaction or in its own.
 *
 * Invariants: I1 an autocommit statement commits before it returns its first row, and is retried
 *   after a write conflict, unless it rests on a stale read (schema/held_reads.h). I2 in an open
 *   transaction, a statement that fails is undone, except with OR FAIL, and the transaction stays
 *   open, except with OR ROLLBACK. I3 one that takes messages is undone even with OR FAIL, which
 *   would lose those after the failed row.
 */
#include <sdb/guard.h>
#include <sdb/locking.h>

#include "index/kv/core/above.h"
#include "index/kv/core/txn_base.h"
#include "index/kv/core/txn_owner.h"
#include "sql-lite-frontend/api/language.h"
#include "sql-lite-frontend/api/sql_locking.h"
#include "sql-lite-frontend/api/stmt_checks.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/ddl/ddl_replace.h"
#include "sql-lite-frontend/ddl/standardize.h"
#include "sql-lite-frontend/dml/foreign_pending.h"
#include "sql-lite-frontend/dml/quota.h"
#include "sql-lite-frontend/exec/taken_messages.h"
#include "sql-lite-frontend/legacy/api/dump_write.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/method/uncommitted_rows.h"

static INLINE sdb_status methods_begin_statement(struct sdb_sql *sql, bool is_definition)
{
    if (SELDOM(sql->methods.writers)) return sdb__methods_begin_statement(sql, is_definition);
    sql->methods.statements++;
    return SDB_OK;
}

static INLINE void methods_keep_statement(struct sdb_sql *sql)
{
    if (SELDOM(sql->methods.writers)) sdb__methods_end_statement(sql, true);
    else sql->methods.statements--;
}

/* Whether the changes of a statement are kept, although it may have failed. */
static bool stays(const struct sdb_stmt *s, sdb_status status)
{
    return status == SDB_OK || (status == SDB_CONSTRAINT && s->run.broken == CONFLICT_FAIL &&
                                !s->parse.statement->takes_messages);
}

/* Checks foreign keys: the immediate ones since `mark`, or all if that is NULL. */
static sdb_status settle(struct sdb_stmt *s, const struct pending_mark *mark, sdb_status status)
{
    if (!stays(s, status)) return status;
    const sdb_status settled =
        mark ? sdb__pending_settle(s->sql, *mark) : sdb__pending_test(s->sql);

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
    s->delivery.total = s->delivery.steps = s->delivery.read = 0;
    TRY(op_open(s->rows));
    while ((status = op_next(s->rows, ROWS)) == SDB_OK)
        for (unsigned i = 0; i < s->rows->count; i++, s->delivery.total++)
            TRY(sdb__rowlist_add(&s->returned, &s->run, s->rows->bindings, i));
    return status == SDB_END ? sdb__spool_open(&s->returned.rest) : status;
}

/* Runs a statement that writes without a changer of its own. */
static APART sdb_status write_other(struct sdb_stmt *s)
{
    if (s->is_ignored) return SDB_OK;
    if (s->parse.statement->kind == STATEMENT_ALTER_TABLE) {
        const struct definition *d = s->parse.statement->definition;

        TRY(sdb__ddl_run(s));
        return sdb__pending_follow(s->sql, d->alter == ALTER_LAYOUT && d->to);
    }
    if (is_definition(s)) return s->parse.replaces ? sdb__ddl_replace(s) : sdb__ddl_run(s);
    stmt_free_returned(s);
    if (s->entries) {
        TRY(sdb__redefine_run(s));
        return sdb__pending_follow(s->sql, false);
    }
    return s->language ? s->language->write(s) : buffer_rows(s);
}

/* Only SQL tells what it reads, so a statement of another language may read what it writes. */
static unsigned databases_behind_rows(const struct sdb_stmt *s)
{
    return s->uses.reads | (s->language ? s->uses.writes : 0);
}

/* Does the statement's work in run.txns. `are_shared` is as for stmt_check_plan. */
static INLINE sdb_status write_freely(struct sdb_stmt *s, bool are_shared)
{
    struct sdb_sql *sql = s->sql;

    for (;;) {
        const uint64_t effects = sql->effects;
        const size_t checks = sql->pending.size.immediate;
        const int64_t last_rowid = sql->last_rowid;
        sdb_status status;

        s->run.runs++;
        s->run.broken = CONFLICT_DEFAULT;
        stmt_take_counters(s);
        TRY(stmt_check_plan(s, are_shared));
        if (SELDOM(s->column_count)) stmt_become_reader(s, databases_behind_rows(s));
        if (SELDOM(!(s->needs & NEEDS_CHANGE))) return write_other(s);
        stmt_free_returned(s);
        status = sdb__sequences_run(s->changer, s->planner.changers, &s->returned);
        sdb__change_close(s->changer);
        if (SELDOM(sql->pending.size.immediate > checks) && !sql->depth &&
            sdb__references_precede_insert(s->changer, s->parse.statement->change))
            s->run.last_rowid = last_rowid; /* its row has no parent, so the statement will fail */
        if (status == SDB_OK) /* spilled rows are sorted while the statement can be undone */
            return SELDOM(s->returned.rest.sorter) ? sdb__spool_open(&s->returned.rest) : SDB_OK;
        if (s->changer->has_begun_row || !sdb__stmt_should_retry(s, status, effects)) return status;
    }
}

static APART sdb_status write_with_quota(struct sdb_stmt *s, bool are_shared)
{
    struct quota quota;
    sdb_status status, judged;

    s->run.quota = sdb__quota_begin(s, &quota);
    status = write_freely(s, are_shared);
    judged = s->run.quota && stays(s, status) ? sdb__quota_judge(&s->run) : SDB_OK;
    s->run.quota = NULL;
    return judged == SDB_OK ? status : judged;
}

static INLINE sdb_status write_rows(struct sdb_stmt *s, bool are_shared)
{
    const sdb_status status = SELDOM(s->needs & NEEDS_QUOTA) ? write_with_quota(s, are_shared)
                                                             : write_freely(s, are_shared);

    sdb__ops_close(s->planner.ops);
    return status;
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

/* One attempt at an autocommit statement. */
static sdb_status write_alone(void *context, bool *out_again)
{
    struct sdb_stmt *s = context;
    struct sdb_sql *sql = s->sql;
    const uint64_t stirred = sdb__schema_stirred(false);
    const struct change_counters before = counters_of_connection(sql);
    uint64_t base;
    sdb_status status;

    if (sql->loose) sdb__session_settle(sql); /* of a try before this one */
    stmt_stop_reading(s);
    sql->schema_stirred = 0; /* no change of the connection: stmt_check_plan compares it */
    sdb__uncommitted_reset(sql);
    TRY(sdb__txns_begin(sql, sdb__session_writing(sql), sql->txns));
    base = sdb__txn_base(sql->txns[DATABASE_MAIN]);
    stmt_take_txns(s);
    sql->last_changer = NULL;
    status = write_rows(s, false);
    if (sql->pending.keys) status = settle(s, NULL, status);
    if (sql->methods.writers && stays(s, status)) status = sync_methods(s, status);
    stmt_take_txns(s); /* a function may have made the temporary database */
    memset(sql->txns, 0, sizeof sql->txns);
    sql->last_changer = NULL; /* others may write before its next time */
    sql->defer_references = false;
    if (sql->pending.keys) sdb__pending_undo(sql, (struct pending_mark){0});
    s->failed = status != SDB_OK && stays(s, status);
    *out_again = true; /* a definition is met before the commit, too */
    if (status == SDB_OK || s->failed) {
        status = SELDOM(held_reads_may_refuse(sql)) ? sdb__held_reads_admit_commit(sql, s->run.txns)
                                                    : SDB_OK;
        if (status == SDB_OK) status = sdb__session_may_commit(sql, s->run.txns);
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
    if (SELDOM(sql->taken)) sdb__taken_end_txn(sql, status == SDB_OK);
    counters_publish(sql, before); /* for the next try */
    return status;
}

static APART sdb_status write_in_autocommit(struct sdb_stmt *s)
{
    const struct priority_watch outer = sdb__locking_watch(s);
    const sdb_status status = sdb__txn_try(write_alone, s, 0);

    (void)sdb__priority_watch(outer);
    if (s->sql->loose) sdb__session_settle(s->sql);
    return status;
}

static APART sdb_status undo_statement(struct sdb_stmt *s, const struct pending_mark *mark,
                                       const uint64_t *savepoints, sdb_status status)
{
    struct sdb_sql *sql = s->sql;

    sql->last_changer = NULL;
    sdb__pending_undo(sql, *mark);
    if (status == SDB_CONSTRAINT && s->run.broken == CONFLICT_ROLLBACK && !sql->depth &&
        !sdb__session_is_called(sql)) {
        sql->methods.statements--;
        sdb__session_rollback(sql);
        return status;
    }
    ASIDE(sdb__txns_rollback(s->run.txns, savepoints));
    sdb__methods_end_statement(sql, false);
    return status;
}

static INLINE sdb_status write_in_open_txn(struct sdb_stmt *s)
{
    struct sdb_sql *sql = s->sql;
    const struct pending_mark mark = sql->pending.size;
    const bool is_other = s->needs & NEEDS_OTHER_WRITE;
    uint64_t savepoints[DATABASES_MOST];
    sdb_status status;

    if (SELDOM(!sdb__txn_has_changed(sql->txns[DATABASE_MAIN])))
        TRY(sdb__locking_await_priority(s));
    stmt_take_txns(s);
    TRY(methods_begin_statement(sql, is_other && is_definition(s)));
    /* A definition may have opened the temporary database since the checks. */
    const bool has_others = is_other || s->needs & NEEDS_ALL_DATABASES;

    status = has_others ? sdb__txns_mark(s->run.txns, savepoints)
                        : sdb__savepoint_set(s->run.txns[DATABASE_MAIN], savepoints);
    if (SELDOM(status != SDB_OK)) {
        sdb__methods_end_statement(sql, true); /* nothing was written */
        return status;
    }
    status = write_rows(s, true);
    if (SELDOM(sql->pending.keys) && !sql->depth) status = settle(s, &mark, status);
    if (SELDOM(is_other) && is_definition(s)) sql->last_changer = NULL;
    if (SELDOM(!stays(s, status))) return undo_statement(s, &mark, savepoints, status);
    if (has_others) sdb__txns_release(s->run.txns, savepoints);
    else sdb__savepoint_release(s->run.txns[DATABASE_MAIN], savepoints[DATABASE_MAIN]);
    methods_keep_statement(sql);
    return status;
}

static APART sdb_status write_once(struct sdb_stmt *s)
{
    return session_is_open(s->sql) ? write_in_open_txn(s) : write_in_autocommit(s);
}

static bool uses_temp(const struct statement *s)
{
    const struct definition *d = s->definition;

    return d->temporary || (d->schema && sdb__name_compare(d->schema, "temp") == 0) ||
           statement_standardizes(s);
}

static APART sdb_status prepare_write(struct sdb_stmt *s)
{
    const sdb_status status = sdb__session_may_write(s->sql);

    if (status != SDB_OK) {
        sdb_stmt_refused(s);
        return status;
    }
    return is_definition(s) && uses_temp(s->parse.statement) ? sdb__attach_temporary(s->sql)
                                                             : SDB_OK;
}

/* Sets what changes(), total_changes() and last_insert_rowid() return after INSERT and the like. */
static INLINE sdb_status publish_counters(struct sdb_stmt *s, sdb_status status)
{
    struct sdb_sql *sql = s->sql;

    if (status == SDB_INVALID && !s->is_planned) return status; /* as if it had not been prepared */
    sql->changes = 0;
    if (!stays(s, status) && !s->changer) return status;
    /* As in SQLite, a statement that is undone keeps its last rowid and its triggers' counts. */
    if (stays(s, status)) sql->changes = s->run.changes;
    sql->total_changes = s->run.total_changes - (s->run.changes - sql->changes);
    sql->last_rowid = s->run.last_rowid;
    if (SELDOM(s->counts) && status == SDB_OK) {
        const struct value count =
            value_int(s->run.changes - (s->changer ? s->changer->upserted : 0));

        return sdb__rowset_copy(&s->returned.rows, &s->run, &count);
    }
    return status;
}

sdb_status sdb__stmt_write(struct sdb_stmt *s)
{
    struct sdb_sql *sql = s->sql;
    const bool is_alone = !session_is_open(sql), is_other = s->needs & NEEDS_OTHER_WRITE;
    const struct change_counters before = counters_of_connection(sql);
    sdb_status status;

    if (SELDOM(s->needs & (NEEDS_REFUSAL | NEEDS_OTHER_WRITE))) TRY(prepare_write(s));
    if (SELDOM(sql->taken) && is_alone) sdb__taken_retry(sql);
    s->failed = false;
    stmt_take_counters(s);
    status = SELDOM(sql->dump.mode != DUMP_NONE) ? sdb__dump_write(s, write_once) : write_once(s);
    if (SELDOM(status != SDB_OK) && is_alone) sdb__session_tell_rollback(sql);
    stmt_forget_txns(s);
    if (SELDOM(s->failed) && status == SDB_OK) status = SDB_CONSTRAINT;
    if (!is_other || !(is_definition(s) || is_writing_select(s)))
        return publish_counters(s, status);
    /* The statements that it ran do not count. */
    counters_publish(sql, status == SDB_OK && s->parse.statement->kind == STATEMENT_DROP_TABLE
                              ? counters_of_run(&s->run) : before);
    return status;
}
