/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_session.h: pooled connections for protocols whose clients begin and end transactions.
 *
 * Outside a transaction, a session needs no connection: all that it can observe of one is in
 * struct sql_session_state. These functions are for worker threads.
 */
#ifndef SDB_SERVICES_CORE_SQL_SESSION_H
#define SDB_SERVICES_CORE_SQL_SESSION_H

#include "services/core/sql_pool.h"

struct sql_session_state {
    int64_t last_rowid, changes, total_changes;
    bool foreign_keys, defers_foreign_keys;
};

/* The pool must serve only sessions. The connection follows the rules of sdb/locking.h. */
sdb_status sdb__sql_session_resume(sdb_pool *pool, sdb_role role,
                                   const struct sql_session_state *state,
                                   struct sql_connection **out_connection);
/* Updates the state that the connection was resumed with, and gives it back, even on failure. */
sdb_status sdb__sql_session_suspend(sdb_pool *pool, struct sql_connection *connection,
                                    struct sql_session_state *state);

/* Forgets what the connection has noted about the previous statement. */
void sdb__sql_session_next(struct sql_connection *connection);
/* A commit of changes that is not allowed is rolled back, and sets `needs_transaction`. */
void sdb__sql_session_allow_commit(struct sql_connection *connection, bool is_allowed);

#endif
