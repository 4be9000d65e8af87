/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/hook.h: being told of what SQL changes (sdb/sql.h), as it does so.
 *
 *     static void told(void *context, sdb_action action, const char *database, const char *table,
 *                      int64_t row)
 *     {
 *         if (action == SDB_DELETE) forget_picture(context, row);
 *     }
 *
 *     sdb_sql_on_row(sql, told, cache);
 *
 * Caveats first.
 *   - Each connection tells of what it does itself. Of all that is committed, whoever did it,
 *     sdb/changes.h tells.
 *   - The functions may not use their connection.
 */
#ifndef SDB_HOOK_H
#define SDB_HOOK_H

#include <sdb/access.h>

#ifdef __cplusplus
extern "C" {
#endif

/*
 * A row was inserted, updated or deleted (SDB_INSERT, SDB_UPDATE, SDB_DELETE), by the statement,
 * its triggers or its foreign keys; `row`: its number, after the change. Whether that stays is seen
 * at the commit. Nobody is told of rows that REPLACE removes, of a DELETE of all rows at once, and
 * of tables WITHOUT ROWID.
 */
typedef void (*sdb_row_change_fn)(void *context, sdb_action action, const char *database,
                                  const char *table, int64_t row);
/* fn NULL, here and below: nobody is told. */
SDB_API void sdb_sql_on_row(sdb_sql *sql, sdb_row_change_fn fn, void *context);

/* A row that is about to change. Only the library creates one; it is valid during the call. */
typedef struct sdb_row_update {
    size_t size;
    sdb_action action; /* SDB_INSERT, SDB_UPDATE or SDB_DELETE */
    const char *database, *table;
    int64_t old_rowid, new_rowid; /* equal unless an update changes it; 0 if WITHOUT ROWID */
    /* All columns, for sdb_arg_* of sdb/function.h. An insert has no old row, a delete no new. */
    struct sdb_call *old_row, *new_row;
    unsigned depth;  /* how many triggers and foreign key actions are running */
    int blob_column; /* -1, or the column that sdb_blob_write changes: an update with no new row */
} sdb_row_update;

/*
 * The pre-update hook. Unlike sdb_sql_on_row, it reports every row of every table that is not
 * virtual, and may run queries on its connection. A table engine's new row is reported just after
 * the change. Consecutive writes to a blob are reported once.
 */
typedef void (*sdb_row_update_fn)(void *context, const sdb_row_update *update);
SDB_API void sdb_sql_before_row(sdb_sql *sql, sdb_row_update_fn fn, void *context);

/*
 * Called before a transaction that has changed something is committed. Not 0: it is rolled back
 * instead, and SDB_CONSTRAINT says so. May be called again if the transaction is run again.
 */
SDB_API void sdb_sql_on_commit(sdb_sql *sql, int (*fn)(void *context), void *context);
/* Called when a transaction was rolled back, but for that of a connection that is closed. */
SDB_API void sdb_sql_on_rollback(sdb_sql *sql, void (*fn)(void *context), void *context);

/*
 * A warning says that a statement goes on, but perhaps not as its author meant: a file's column
 * became TEXT, for example. `message` is one line of UTF-8, of at most 1,023 bytes, and is valid
 * during the call.
 *
 * `fn` is called on the caller's thread, while a statement is prepared or steps, and by imports
 * that have no `notice` callback. Each run of a statement reports each warning once, and at most
 * 100, followed by a line that says so. Preparing counts as part of the first run, and later runs
 * report its warnings again. Without a callback, warnings are dropped.
 */
typedef void (*sdb_warning_fn)(void *context, const char *message);
SDB_API void sdb_sql_on_warning(sdb_sql *sql, sdb_warning_fn fn, void *context);
/* Reports a warning, as from a function or a virtual table. Call it on the connection's thread. */
SDB_API void sdb_sql_warn(sdb_sql *sql, const char *message);

#ifdef __cplusplus
}
#endif
#endif
