/* SPDX-License-Identifier: Apache-2.0 */
/* shim_reader.h: what the rest of the library does for the readers of bridge.h. */
#ifndef SDB_SQLITE3_SHIM_READER_H
#define SDB_SQLITE3_SHIM_READER_H

#include "sql-lite-frontend/expr/name_guard.h"
#include "sql-lite-frontend/sqlite3/shim.h"

/* ---- for a reader, whose mutex the caller holds ------------------------------------------- */

struct reader_scope {
    struct name_guard guard, *outer;
};

/* Follows the main connection, and guards its names. Only SQLITE_OK needs shim_reader_end. */
int shim_reader_begin(sqlite3 *reader, struct reader_scope *scope);
/* Returns `code`, which is the result of the work in between, or BRIDGE_NEEDS_MAIN. */
int shim_reader_end(sqlite3 *reader, const struct reader_scope *scope, int code);
/* Records and returns BRIDGE_NEEDS_MAIN. */
int shim_needs_main(sqlite3 *reader);

/* These call the function that prepares or steps on any connection, under a reader's rules. */
typedef int shim_prepare_fn(sqlite3 *db, const char *text, size_t size, unsigned flags,
                            sqlite3_stmt **out, const char **tail);
int shim_reader_prepare(shim_prepare_fn *prepare, sqlite3 *reader, const char *text, size_t size,
                        unsigned flags, sqlite3_stmt **out, const char **tail);
int shim_reader_step(int (*step)(sqlite3_stmt *), sqlite3_stmt *stmt);

/* ---- for any connection ------------------------------------------------------------------- */

/* Makes the readers of `db` stale. Call it before `db` leaves its database for `next`. */
void shim_readers_switch(sqlite3 *db, struct database *next);
/* Makes the stale readers of `db` that are idle release their file. */
void shim_readers_evict(const sqlite3 *db);
/* Call it before a connection that is closing leaves its database. */
void shim_readers_leave(sqlite3 *db);
void shim_readers_after_fork(void);

/* Connects a new connection to a database, and takes over one use of that (shim_open.c). */
int shim_connect(sqlite3 *db, struct database *database);

#endif
