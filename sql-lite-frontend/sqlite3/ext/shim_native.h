/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_native.h: sdb's own API on a connection of the drop-in library.
 *
 * A language binding that links the static library uses this to put keyspaces, documents and
 * queues under the same locks and in the same transaction as its SQL. The shared library does not
 * export these functions. The caller must use the connection from one thread at a time.
 */
#ifndef SDB_SQLITE3_SHIM_NATIVE_H
#define SDB_SQLITE3_SHIM_NATIVE_H

#include <stdbool.h>
#include <sdb/sql.h>

#include "sql-lite-frontend/sqlite3/abi.h"

/* Both are borrowed. Step and reset a statement only through SQLite's API. */
sdb_sql *shim_native_sql(const sqlite3 *db);
sdb_stmt *shim_native_stmt(const sqlite3_stmt *stmt);

/*
 * Waits for the locks that a statement on the main database would take, and runs a deferred BEGIN.
 * Returns a result code. Call shim_native_leave afterwards, also after a failure.
 */
int shim_native_enter(sqlite3 *db, bool writes);
void shim_native_leave(sqlite3 *db, bool has_written);

/* Returns the extended result code for the failure that a call of sdb's API has just returned. */
int shim_native_code(sqlite3 *db, sdb_status status);

/* Opens an independent connection to a database of `db`, which may be in memory. */
int shim_native_clone(sqlite3 *db, const char *schema, sqlite3 **out);

#endif
