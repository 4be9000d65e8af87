/* SPDX-License-Identifier: Apache-2.0 */
/* shim_stmt_info.c: the connection, text and state of a prepared statement. */
#include "sql-lite-frontend/sqlite3/shim.h"

sqlite3 *sqlite3_db_handle(sqlite3_stmt *stmt)
{
    return stmt ? stmt->db : NULL;
}

sqlite3_stmt *sqlite3_next_stmt(sqlite3 *db, sqlite3_stmt *stmt)
{
    if (shim_is_inherited(stmt ? stmt->db : db)) return NULL; /* finalizing does not unlink them */
    return stmt ? stmt->next : db->stmts;
}

const char *sqlite3_sql(sqlite3_stmt *stmt)
{
    return !stmt ? NULL : stmt->original_text ? stmt->original_text : stmt->text;
}

char *sqlite3_expanded_sql(sqlite3_stmt *stmt)
{
    sdb_slice text = shim_refuses_stmt(stmt) ? (sdb_slice){NULL, 0} : sdb_stmt_show(stmt->stmt);

    if (!text.data || text.size > sdb_sql_limit(stmt->db->sql, SDB_LIMIT_VALUE_BYTES)) return NULL;
    return sqlite3_mprintf("%s", (const char *)text.data);
}

int sqlite3_stmt_readonly(sqlite3_stmt *stmt)
{
    if (stmt && stmt->kind == KIND_BEGIN_NOW) return 0;
    return !stmt || (stmt->kind != KIND_OTHER && stmt->kind != KIND_COPY) ||
           sdb_stmt_reads_only(stmt->stmt);
}

/* None has to be prepared anew by the program: each sees to that itself. */
int sqlite3_expired(sqlite3_stmt *stmt)
{
    return !stmt;
}

int sqlite3_stmt_busy(sqlite3_stmt *stmt)
{
    return stmt && stmt->has_row;
}
