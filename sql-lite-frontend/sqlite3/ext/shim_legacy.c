/* SPDX-License-Identifier: Apache-2.0 */
/* shim_legacy.c: the calls that SQLite has deprecated, and the one for its own tests. */
#include <endian.h>

#include "sql-lite-frontend/sqlite3/shim.h"

int sqlite3_aggregate_count(sqlite3_context *context)
{
    return (int)sdb_call_steps(context->call);
}

int sqlite3_transfer_bindings(sqlite3_stmt *from, sqlite3_stmt *to)
{
    int code;

    if (shim_refuses_stmt(from) || !to || from->db != to->db) return SQLITE_MISUSE;
    if (from == to) return SQLITE_OK;
    if (sdb_stmt_params(from->stmt) != sdb_stmt_params(to->stmt)) return SQLITE_ERROR;
    if (from->has_row || to->has_row) return SQLITE_MISUSE;
    shim_lock(to->db);
    code = shim_note(to->db, sdb_stmt_copy_bindings(from->stmt, to->stmt));
    if (code == SQLITE_OK) {
        shim_release_parameters(to);
        to->bound = from->bound;
        from->bound = NULL;
    }
    /* After a failure, `to` must not keep pointers that `from` owns. */
    (void)sqlite3_clear_bindings(code == SQLITE_OK ? from : to);
    shim_unlock(to->db);
    return code;
}

/* Answers the questions about the build. All other operations act on SQLite's internals. */
int sqlite3_test_control(int what, ...)
{
    enum { ASSERTIONS_ENABLED = 12, BYTE_ORDER_CODE = 22, IS_INITIALIZED = 23 };

    if (what == ASSERTIONS_ENABLED || what == IS_INITIALIZED) return SQLITE_OK;
    if (what == BYTE_ORDER_CODE) return BYTE_ORDER == LITTLE_ENDIAN ? 123410 : 432101;
    sqlite3_log(SQLITE_ERROR, "sqlite3_test_control(%d) does not apply to sdb", what);
    return SQLITE_ERROR;
}
