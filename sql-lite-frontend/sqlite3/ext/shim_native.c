/* SPDX-License-Identifier: Apache-2.0 */
/* shim_native.c: sdb's own API on a connection of the drop-in library. */
#include "sql-lite-frontend/sqlite3/ext/shim_native.h"

#include "sql-lite-frontend/sqlite3/shim.h"

sdb_sql *shim_native_sql(const sqlite3 *db)
{
    return db->sql;
}

sdb_stmt *shim_native_stmt(const sqlite3_stmt *stmt)
{
    return stmt->stmt;
}

int shim_native_enter(sqlite3 *db, bool writes)
{
    if (shim_refuses(db)) return SQLITE_MISUSE;
    if (writes && db->readonly)
        return shim_fail(db, SQLITE_READONLY, sqlite3_errstr(SQLITE_READONLY));
    return shim_txn_enter(db, writes, "main");
}

void shim_native_leave(sqlite3 *db, bool has_written)
{
    shim_txn_after(db, has_written);
}

int shim_native_code(sqlite3 *db, sdb_status status)
{
    return shim_note(db, status);
}

int shim_native_clone(sqlite3 *db, const char *schema, sqlite3 **out)
{
    const int code = shim_open_private(db, schema, out);

    if (code == SQLITE_OK) (*out)->principal = NULL;
    return code;
}
