/* SPDX-License-Identifier: Apache-2.0 */
/* sql_session.c: moves the state of a client's session into and out of a pooled connection. */
#include "services/core/sql_session.h"

#include <assert.h>
#include <sdb/locking.h>

#include "engine/base/status.h"

sdb_status sdb__sql_session_resume(sdb_pool *pool, sdb_role role,
                                   const struct sql_session_state *state,
                                   struct sql_connection **out_connection)
{
    struct sql_connection *connection = NULL;
    sdb_status status = SDB_OK;

    TRY(sdb__sql_take_from(pool, role, state->foreign_keys, &connection));
    connection->is_interactive = true;
    connection->resumed_changes = state->changes;
    connection->resumed_total_changes = state->total_changes;
    sdb_sql_use_locks(connection->sql);
    sdb_sql_set_last_rowid(connection->sql, state->last_rowid);
    if (state->defers_foreign_keys) {
        connection->must_close = true;
        status = sdb__sql_run(connection, "PRAGMA defer_foreign_keys = ON");
    }
    if (status == SDB_OK) *out_connection = connection;
    else sdb__sql_give_to(pool, connection);
    return status;
}

static int read_pragma_flag(void *flag, sdb_stmt *stmt)
{
    *(bool *)flag = sdb_stmt_int(stmt, 0) != 0;
    return 0;
}

static sdb_status save_pragmas(sdb_sql *sql, struct sql_session_state *state)
{
    TRY(sdb_sql_exec(sql, "PRAGMA foreign_keys", read_pragma_flag, &state->foreign_keys));
    return sdb_sql_exec(sql, "PRAGMA defer_foreign_keys", read_pragma_flag,
                        &state->defers_foreign_keys);
}

sdb_status sdb__sql_session_suspend(sdb_pool *pool, struct sql_connection *connection,
                                    struct sql_session_state *state)
{
    sdb_sql *sql = connection->sql;
    const int64_t changed = sdb_sql_total_changes(sql) - connection->earlier_changes;
    const sdb_status status = connection->must_close ? save_pragmas(sql, state) : SDB_OK;

    assert(!sdb_sql_txn(sql));
    state->last_rowid = sdb_sql_last_rowid(sql);
    state->total_changes += changed;
    state->changes = changed ? sdb_sql_changes(sql) : connection->resumed_changes;
    sdb__sql_give_to(pool, connection);
    return status;
}

void sdb__sql_session_next(struct sql_connection *connection)
{
    connection->denial = NULL;
    connection->is_maintenance = connection->needs_transaction = connection->has_committed = false;
}

void sdb__sql_session_allow_commit(struct sql_connection *connection, bool is_allowed)
{
    connection->in_transaction = is_allowed;
}
