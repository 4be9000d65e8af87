/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_pool.h: SQL connections for statements that arrive over the network.
 *
 * A connection from the pool cannot reach files, cannot write with the read role, and keeps nothing
 * from one request to the next. Its commits do not sync; see durable.h. These functions are for
 * worker threads.
 */
#ifndef SDB_SERVICES_CORE_SQL_POOL_H
#define SDB_SERVICES_CORE_SQL_POOL_H

#include <sdb/prepared.h>
#include <sdb/sync.h>

#include "engine/text/text_writer.h"
#include "engine/text/warning_list.h"
#include "services/core/auth.h"
#include "sql-lite-frontend/exec/use_guard.h"

#define SQL_SCOPED_PREPARE "a scoped token cannot use two-phase commit"

struct sql_connection {
    sdb_sql *sql;
    const char *denial;  /* why the last statement was refused with SDB_DENIED, or NULL */
    bool is_maintenance; /* VACUUM or a checkpoint was prepared; they run outside a transaction */
    /* Outside sdb__sql_begin, a statement tried to commit a change and was rolled back. */
    bool needs_transaction;
    bool opens_collection; /* that the route has checked, so a scoped token may create it */
    bool has_committed; /* a change */
    bool finishes_prepared; /* the statement is COMMIT PREPARED or ROLLBACK PREPARED */
    char prepare[2 * SDB_PREPARED_ID_MAX + 32]; /* the statement that replaces COMMIT, or empty */
    int64_t resumed_changes; /* the value of changes() until a statement changes a row */

    sdb_role role; /* private from here on */
    struct token_scope scope;
    struct use_guard guard;
    bool is_internal, in_transaction, must_close, lacks_scope;
    bool query_only, foreign_keys;
    int64_t earlier_changes;
    bool is_interactive; /* sql_session.h: the client begins and ends transactions */
    int64_t resumed_total_changes;
    sdb_server *server;
    /* Public again. A service clears what it has sent to its client; the rest is logged. */
    struct warning_list warnings;
};

/* Fails with SDB_BUSY if all connections are in use, or like sdb_sql_open. */
sdb_status sdb__sql_take(sdb_server *server, sdb_role role, struct sql_connection **out_connection);
/* The caller has freed its statements. An open transaction is rolled back. */
void sdb__sql_give(sdb_server *server, struct sql_connection *connection);

/* Applies the token's scope until the connection is given. After a failure, it allows no SQL. */
sdb_status sdb__sql_restrict(const sdb_server *server, struct sql_connection *connection,
                             struct credential credential);

/* Uses the plan cache until the connection is given. It must have the write role and no scope. */
void sdb__sql_cache_plans(struct sql_connection *connection);

/* Outside a transaction: overrides the setting sql.foreign_keys until the connection is given. */
sdb_status sdb__sql_set_foreign_keys(struct sql_connection *connection, bool enforce);
/* Before the first statement: lowers the role to read until the connection is given. */
sdb_status sdb__sql_forbid_writes(struct sql_connection *connection);
/* Whether a statement that ended with `status` was refused as a write, or for needing an admin. */
bool sdb__sql_lacks_role(const struct sql_connection *connection, sdb_status status);

/* Clients cannot begin or end transactions; the server does it with these. */
sdb_status sdb__sql_begin(struct sql_connection *connection, bool is_serializable);
/* Makes sdb__sql_end prepare the transaction. No other statement may run until then. */
sdb_status sdb__sql_end_with_prepare(struct sql_connection *connection, const char *id);
/* Commits if `status` is SDB_OK, and otherwise rolls back. Returns the outcome. */
sdb_status sdb__sql_end(struct sql_connection *connection, sdb_status status);
/* Runs the server's own SQL, which the policy does not restrict. */
sdb_status sdb__sql_run(struct sql_connection *connection, const char *text);

/* Writes the member "warnings" after a comma, unless the list is empty, and clears the list. */
void sdb__sql_write_warnings(struct text_writer *out, struct warning_list *warnings);

/* A separate pool, for a service that keeps connections between requests. */
sdb_status sdb__sql_pool_new(sdb_server *server, unsigned size, sdb_pool **out_pool);
sdb_status sdb__sql_take_from(sdb_pool *pool, sdb_role role, bool foreign_keys,
                              struct sql_connection **out_connection);
void sdb__sql_give_to(sdb_pool *pool, struct sql_connection *connection);

#endif
