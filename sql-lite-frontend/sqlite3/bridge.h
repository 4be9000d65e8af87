/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bridge.h: sdb's own API on a connection of the drop-in library.
 *
 * A language binding links this library statically, for SQLite's connections, locks and errors, and
 * reaches keyspaces, documents and the other models through these functions. The shared library
 * does not export them. The caller lets one thread at a time use a connection.
 */
#ifndef SDB_SQLITE3_BRIDGE_H
#define SDB_SQLITE3_BRIDGE_H

#include <stdbool.h>
#include <sdb/sql.h>

#include "engine/text/warning_list.h"
#include "sql-lite-frontend/sqlite3/abi.h"

/* Call it before the first connection is opened. */
void bridge_init(void);

/* A flag of bridge_open, with the effect of sdb_no_log=1 in a URI. SQLite has no such flag. */
enum { BRIDGE_OPEN_NO_LOG = 1 << 30 };

/* Says that the process may end without closing its connections, which therefore keep a log. */
void bridge_expect_abrupt_exit(void);

/* sqlite3_open_v2 with an I/O backend: "auto", "io_uring" or "posix". */
int bridge_open(const char *name, sqlite3 **out, int flags, const char *vfs, const char *backend);

/* Whether fork() has made the connection unusable. */
bool bridge_is_inherited(sqlite3 *db);

/* SQLITE_NOTADB if the database is encrypted, and the connection does not have its key. */
int bridge_check_unlocked(sqlite3 *db);

/*
 * Makes the commits durable of each database without a log that the connection may write. After a
 * failure the caller leaves the connection open. One that has lost the commits is returned only
 * once for each database, so that a later close ends the connection.
 */
int bridge_sync_before_close(sqlite3 *db);
/* What a package prints if it has to close the connection anyway, with sqlite3_errmsg. */
#define BRIDGE_UNSAVED_COMMITS "sdb: a connection without a log ends with unsaved commits: %s\n"

/* For settings, functions and modules. Reading and writing data needs bridge_call. */
sdb_sql *bridge_sql(const sqlite3 *db);

/* Identifies the handle of the main database. PRAGMA rekey replaces that, and its keyspaces. */
uint64_t bridge_handle_id(sqlite3 *db);

/* The warnings since the binding last cleared this list. It lasts as long as the connection. */
struct warning_list *bridge_warnings(sqlite3 *db);

/* Records what a call of sdb's API has just returned, and returns its extended result code. */
int bridge_note(sqlite3 *db, sdb_status status);

/* Opens an independent connection to a database of `db`, which may be in memory. */
int bridge_clone(sqlite3 *db, const char *schema, sqlite3 **out);

/*
 * `fn` is called, with no mutex of the database held, when the connection has waited a few ms for a
 * lock of this or another process, also at COMMIT, and every few ms after that. It must not use the
 * database. The wait keeps its place in the lock's queue, and its hold on expiry. NULL removes it.
 *
 * A nonzero result ends the wait with SQLITE_INTERRUPT: the statement has changed nothing, and a
 * COMMIT has not committed. As after any interrupt, the transaction may have been rolled back.
 * A commit that has its locks cannot be cancelled, even while it is behind another one.
 */
void bridge_on_wait(sqlite3 *db, int (*fn)(void *context), void *context);

/* Sets SDB_FEATURE_FILES. With `on` < 0, it is on unless the connection was opened read-only. */
void bridge_set_file_access(sqlite3 *db, int on);

/* For reading the current row. Valid until the next step. */
sdb_stmt *bridge_stmt(const sqlite3_stmt *stmt);

/*
 * Begins a concurrent transaction, which takes no write lock. Its COMMIT waits for a connection
 * that holds the lock, and fails with SQLITE_BUSY_SNAPSHOT after a conflict.
 */
int bridge_begin_concurrent(sqlite3 *db, bool is_serializable);

/*
 * For a binding's retry loop, which has lost so many attempts, the longest of them after
 * `longest_ms`. If that calls for it, the thread's next transaction begins with priority
 * (index/kv/core/priority.h). A call with two zeros withdraws the request.
 */
void bridge_request_priority(unsigned conflicts, uint32_t longest_ms);

/* The open transaction, if it can write to the main database without waiting; otherwise NULL. */
sdb_txn *bridge_writing_txn(const sqlite3 *db);

/* What a call does to the main database, and what it gets if no transaction is open. */
enum bridge_use {
    BRIDGE_READ,     /* no transaction */
    BRIDGE_READ_TXN, /* a snapshot */
    BRIDGE_WRITE,    /* no transaction, but the write lock */
    BRIDGE_WRITE_TXN /* a transaction that commits on SDB_OK; a conflict repeats the call */
};

struct bridge_scope {
    sdb_db *db;
    sdb_sql *sql;
    sdb_txn *txn;
};

typedef sdb_status (*bridge_fn)(const struct bridge_scope *scope, void *context);

/*
 * Calls `fn` under the connection's locking rules. Returns SQLITE_OK and sets *out_status if that
 * is not negative. Otherwise it returns an error code, and sqlite3_errmsg has sdb's message.
 */
int bridge_call(sqlite3 *db, enum bridge_use use, bridge_fn fn, void *context,
                sdb_status *out_status);

/*
 * The keys for each call of sdb_get_many, which holds all its values at once. The number starts
 * small, at most doubles, and follows the size of the last call's values.
 */
enum { BRIDGE_KEYS_FIRST = 4, BRIDGE_KEYS_MAX = 64, BRIDGE_VALUE_BYTES = 4 << 20 };

static inline size_t bridge_next_key_count(const sdb_slice *values, size_t count)
{
    size_t bytes = 1;

    for (size_t i = 0; i < count; i++) bytes += values[i].size;
    const size_t fitting = count * BRIDGE_VALUE_BYTES / bytes + 1;
    const size_t most = 2 * count < BRIDGE_KEYS_MAX ? 2 * count : BRIDGE_KEYS_MAX;

    return fitting < most ? fitting : most;
}

/* ---- readers: connections that run queries for a main connection, on other threads --------- */

enum { BRIDGE_NEEDS_MAIN = SQLITE_ERROR | 100 << 8 }; /* an extended result code */

/*
 * Shows readers the current main database and settings of `db`, and the names that only it has.
 * The thread that may use `db` calls it after each call. It is cheap if nothing has changed. It
 * cannot fail: without memory, readers return BRIDGE_NEEDS_MAIN, or cannot be opened.
 */
void bridge_publish(sqlite3 *db);

/*
 * Any thread may call this after the first bridge_publish, while `db` is open, even if it is busy.
 * It does not touch the error state of `db`. Close the reader with sqlite3_close_v2, before or
 * after `db`. It returns extended result codes, and has its own progress handler, callback for
 * waits, and warnings.
 *
 * The reader follows what was last published as a statement or bridge_call starts. It gives exactly
 * the answer that `db` would give outside a transaction, or fails with BRIDGE_NEEDS_MAIN and has
 * changed nothing:
 * - at prepare, for any statement that it cannot prepare as `db` would, errors included;
 * - at the first step: writes can be prepared, for their metadata, but not run;
 * - from bridge_call, perhaps after `fn` has succeeded. The caller then frees what `fn` produced.
 *
 * bridge_begin_concurrent, BEGIN, COMMIT and ROLLBACK give it a snapshot over several reads, and
 * the last two never need `db`. A binding must not send it those of the program.
 */
int bridge_open_reader(sqlite3 *db, sqlite3 **out);

/*
 * Whether the main connection has since closed, or switched to another database. Such a reader only
 * returns BRIDGE_NEEDS_MAIN. A change of key closes the sdb_db of the readers that are idle.
 */
bool bridge_reader_is_stale(sqlite3 *reader);
/*
 * Makes a reader follow the latest publication now, and from then on only at this call. An
 * iteration of several calls can then finish under the settings that it began with.
 */
void bridge_reader_follow(sqlite3 *reader);

#endif
