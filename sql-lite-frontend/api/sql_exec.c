/* SPDX-License-Identifier: Apache-2.0 */
/* sql_exec.c: sdb_sql_exec, which runs each statement of a script. */
#include "engine/base/status.h"
#include "sql-lite-frontend/api/front_end.h"
#include "sql-lite-frontend/api/language.h"

static sdb_status pass_rows(sdb_stmt *stmt, sdb_row_fn fn, void *context)
{
    sdb_status status;

    if (!fn) TRY(sdb__stmt_check_may_drop_rows(stmt, "sdb_sql_exec() without a callback"));
    while ((status = sdb_stmt_step(stmt)) == SDB_OK) {
        if (!fn || !fn(context, stmt)) continue;
        if (sdb__stmt_returns_messages(stmt)) sdb__stmt_withhold_rows(stmt, 1);
        return FAIL(SDB_CANCELLED, "sdb_sql_exec: the row callback aborted the query");
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status run_script(sdb_sql *sql, const struct language *dialect, const char *text,
                             sdb_row_fn fn, void *context)
{
    sdb_status status = SDB_OK;
    sdb_stmt *stmt;
    size_t size;

    if (!sql || !text) return FAIL(SDB_INVALID, "sdb_sql_exec: an argument is NULL");
    while (*text && status == SDB_OK) {
        TRY(sdb__stmt_prepare(sql, dialect, NULL, text, SDB_SQL_WHOLE, &stmt, &size));
        if (stmt) status = pass_rows(stmt, fn, context);
        sdb_stmt_free(stmt);
        text += size;
    }
    return status;
}

sdb_status sdb_sql_exec(sdb_sql *sql, const char *text, sdb_row_fn fn, void *context)
{
    return run_script(sql, NULL, text, fn, context);
}

sdb_status sdb_sql_exec_sqlite(sdb_sql *sql, const char *text, sdb_row_fn fn, void *context)
{
    return run_script(sql, &sdb__sqlite_dialect, text, fn, context);
}
