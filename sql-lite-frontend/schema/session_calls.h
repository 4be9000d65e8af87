/* SPDX-License-Identifier: Apache-2.0 */
/*
 * session_calls.h: the callbacks by which a statement runs other statements.
 *
 * This recursion is real: a foreign key action, ALTER TABLE and an access method each write SQL and
 * run it on their own connection. They use the functions of exec/nested.h, which call these.
 */
#ifndef SDB_SQL_SCHEMA_SESSION_CALLS_H
#define SDB_SQL_SCHEMA_SESSION_CALLS_H

#include <sdb/sql.h>
#include <stdbool.h>

#include "engine/value/value.h"
#include "index/kv/core/txn_owner.h"

struct session_calls {
    /* As sdb_stmt_prepare_sqlite, sdb_stmt_step and so on. */
    sdb_status (*prepare)(sdb_sql *sql, const char *text, size_t size, sdb_stmt **out_stmt,
                          size_t *out_size);
    sdb_status (*bind)(sdb_stmt *stmt, unsigned number, struct value value);
    sdb_status (*step)(sdb_stmt *stmt);
    void (*reset)(sdb_stmt *stmt);
    void (*release)(sdb_stmt *stmt);
    int (*reads_only)(const sdb_stmt *stmt);
    /* Frees the statements in the plan cache. */
    void (*drop_plans)(sdb_sql *sql);
    /* Frees the cache too. */
    void (*free_plans)(sdb_sql *sql);
    /* Attributes a warning to the outermost running statement. */
    void (*warn)(sdb_sql *sql, const char *message);
};

extern const struct session_calls sdb__session_calls; /* api/session.c */

/* The owner of the transaction that sdb_sql_txn returns. Its context is the sdb_sql. */
extern const struct txn_owner sdb__sql_txn_owner; /* api/lent_txn.c */

#endif
