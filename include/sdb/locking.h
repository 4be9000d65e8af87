/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/locking.h: SQLite's locking rules, for programs whose SQL connections wait for each other
 * instead of conflicting. The shell and the drop-in library are built on it.
 *
 * No function here waits. Before the first step of a statement, do this for each database of the
 * connection whose write lock it does not hold yet:
 *
 *     use = sdb_stmt_use(stmt, db);
 *     sdb_sql_admit(sql, db, use);            repeat while it returns SDB_BUSY
 *     if (use == SDB_USE_WRITE) {
 *         sdb_share_lock(db, timeout_ms);     release it when the transaction has ended
 *         sdb_sql_begin_write(sql, db);
 *     }
 *
 * Like all calls on a connection, these are for one thread at a time.
 */
#ifndef SDB_LOCKING_H
#define SDB_LOCKING_H

#include <sdb/share.h>
#include <sdb/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef enum sdb_use { SDB_USE_NONE, SDB_USE_READ, SDB_USE_WRITE } sdb_use;

/* Declares that a new connection follows these rules. This enables PRAGMA locking_mode. */
SDB_API void sdb_sql_use_locks(sdb_sql *sql);

/*
 * What the statement's next run will do to a database, also through triggers. BEGIN IMMEDIATE
 * writes to all. What the program's own functions do is not known. It may plan the statement again.
 */
SDB_API sdb_use sdb_stmt_use(sdb_stmt *stmt, const sdb_db *db);

/*
 * SDB_BUSY if another connection in exclusive locking mode forbids this use. If this connection is
 * in that mode, it locks the others out. A transaction's first read moves it to the newest commit.
 */
SDB_API SDB_MUST_USE sdb_status sdb_sql_admit(sdb_sql *sql, const sdb_db *db, sdb_use use);

/* A shortcut for common queries: nonzero if the statement may run now without the calls above. */
SDB_API int sdb_stmt_is_admitted(const sdb_stmt *stmt);

/*
 * Call it after taking the write lock. Moves the open transaction, if any, to the newest commit.
 * SDB_CONFLICT: it, an unfinished statement or a blob handle has read an older one, so the
 * connection must not write. SDB_BUSY: as for sdb_sql_admit.
 */
SDB_API SDB_MUST_USE sdb_status sdb_sql_begin_write(sdb_sql *sql, const sdb_db *db);

/* Call it if the statement cannot run for lack of a lock. A write has then changed 0 rows. */
SDB_API void sdb_stmt_refused(sdb_stmt *stmt);

/* Whether PRAGMA query_only is on. Statements obey it; a caller's own writes must ask. */
SDB_API int sdb_sql_is_query_only(const sdb_sql *sql);

#ifdef __cplusplus
}
#endif
#endif
