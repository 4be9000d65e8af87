/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lent_txn.c: the calls of sdb/kv.h that end, or roll back, the transaction of sdb_sql_txn.
 *
 * Each runs the equivalent SQL statement, so deferred foreign keys, write buffers, hooks and the
 * connection's other databases all follow. While a statement is running, the transaction cannot
 * end, and only a savepoint that the statement's callback has set itself can be rolled back.
 */

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/api/language.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/session_calls.h"

enum { SAVEPOINT_NAME_BYTES = 48 };

static bool holds_txn(const void *context, const sdb_txn *txn)
{
    return sdb_sql_txn(context) == txn;
}

/* The program has made a call and not run SQL, so the authorizer is not asked. */
static sdb_status run_control(struct sdb_sql *sql, const char *keywords, const char *name)
{
    struct arena arena = {.allocator = sql->allocator};
    struct sql_text text = {.allocator = sql->allocator};
    const struct guard guard = sql->guard;
    const char *statement;
    sdb_status status;

    sdb__text_add(&text, keywords);
    if (name) sdb__text_quote(&text, name, '\'');
    status = sdb__text_keep(&text, &arena, &statement);
    sql->guard.fn = NULL;
    if (status == SDB_OK) status = sdb_sql_exec_sqlite(sql, statement, NULL, NULL);
    sql->guard = guard;
    sdb__arena_done(&arena);
    return status;
}

static bool abort_lent_txn(void *context)
{
    struct sdb_sql *sql = context;

    if (sql->running) return false;
    sdb__status_aside_begin();
    sdb__session_rollback(sql);
    sdb__status_aside_end();
    return true;
}

static sdb_status commit_lent_txn(void *context, const char *prepared_id)
{
    struct sdb_sql *sql = context;

    if (sql->running)
        return FAIL(SDB_INVALID, "cannot end the transaction of an SQL connection while one of its "
                                 "statements is running");
    const sdb_status status =
        run_control(sql, prepared_id ? "PREPARE TRANSACTION " : "COMMIT", prepared_id);

    /* SQL leaves it open after a deferred violation, but the call promises to end it. */
    if (status != SDB_OK) (void)abort_lent_txn(sql);
    return status;
}

/* No two open savepoints follow the same one, so that one's number makes a unique name. */
static const char *name_after(const struct mark *previous, char name[SAVEPOINT_NAME_BYTES])
{
    (void)snprintf(name, SAVEPOINT_NAME_BYTES, "sdb_savepoint_set %" PRIu64,
                   previous ? previous->savepoints[DATABASE_MAIN] : 0);
    return name;
}

static sdb_status set_lent_savepoint(void *context, uint64_t *out_savepoint)
{
    struct sdb_sql *sql = context;
    char name[SAVEPOINT_NAME_BYTES];

    if (sql->running) return sdb__savepoint_set(sdb_sql_txn(sql), out_savepoint);
    TRY(run_control(sql, "SAVEPOINT ", name_after(sql->marks, name)));
    *out_savepoint = sql->marks->savepoints[DATABASE_MAIN];
    return SDB_OK;
}

static sdb_status roll_back_lent_txn(void *context, uint64_t savepoint)
{
    struct sdb_sql *sql = context;
    const struct mark *mark = sql->marks;
    char name[SAVEPOINT_NAME_BYTES];

    if (sql->running && (!mark || savepoint > mark->savepoints[DATABASE_MAIN]))
        return sdb__savepoint_rollback(sdb_sql_txn(sql), savepoint);
    while (mark && mark->savepoints[DATABASE_MAIN] != savepoint) mark = mark->next;
    if (!mark || strcmp(mark->name, name_after(mark->next, name)) != 0)
        return FAIL(SDB_NOTFOUND, "there is no savepoint %" PRIu64 " in this transaction",
                    savepoint);
    if (sql->running)
        return FAIL(SDB_INVALID, "cannot roll back to a savepoint from before the SQL statement "
                                 "that is running");
    return run_control(sql, "ROLLBACK TO ", name);
}

const struct txn_owner sdb__sql_txn_owner = {
    .holds = holds_txn,
    .commit = commit_lent_txn,
    .abort = abort_lent_txn,
    .set_savepoint = set_lent_savepoint,
    .roll_back_to = roll_back_lent_txn,
};
