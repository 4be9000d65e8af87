/* SPDX-License-Identifier: Apache-2.0 */
/*
 * projection_txn.c: makes changes to events and to SQL tables atomic together.
 *
 * The caller may be an SQL function, which cannot run SAVEPOINT. A change therefore takes the kind
 * of savepoint that a statement does.
 */
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/exec/nested.h"
#include "services/messaging/events/sql/projection.h"
#include "sql-lite-frontend/method/instance.h"

/* The connection on which this thread is running a handler. */
static _Thread_local const sdb_sql *in_handler;

struct projector_call {
    sdb_sql *sql;
    projector_fn *fn;
    void *context;
};

static sdb_status call_projector(const struct projector_call *call)
{
    sdb_sql *sql = call->sql;
    const int64_t changes = sql->changes, last_rowid = sql->last_rowid;
    struct projector projector = {sql, .arena.allocator = sql->allocator};
    sdb_status status = sdb__events_open_for_write(sdb_sql_txn(sql), &projector.store);

    if (status == SDB_OK) status = call->fn(&projector, call->context);
    sdb__arena_done(&projector.arena);
    sql->changes = changes;
    sql->last_rowid = last_rowid;
    return status;
}

static sdb_status call_in_savepoint(const struct projector_call *call)
{
    sdb_sql *sql = call->sql;
    uint64_t savepoints[DATABASES_MOST];
    sdb_txn *txns[DATABASES_MOST];
    sdb_status status;

    memcpy((void *)txns, (const void *)sql->txns, sizeof txns);
    TRY(sdb__methods_begin_statement(sql, false));
    status = sdb__txns_mark(txns, savepoints);
    if (status == SDB_OK) {
        status = call_projector(call);
        if (status != SDB_OK) {
            sql->last_changer = NULL;
            ASIDE(sdb__txns_rollback(txns, savepoints));
        }
        sdb__txns_release(txns, savepoints);
    }
    sdb__methods_end_statement(sql, status == SDB_OK);
    return status;
}

static sdb_status call_in_transaction(void *context, bool *out_again)
{
    const struct projector_call *call = context;
    sdb_status status;

    *out_again = true;
    TRY(sdb__session_run(call->sql, &(struct statement){.kind = STATEMENT_BEGIN}));
    status = call_projector(call);
    if (status == SDB_OK)
        status = sdb__session_run(call->sql, &(struct statement){.kind = STATEMENT_COMMIT});
    sdb__session_rollback(call->sql);
    return status;
}

sdb_status sdb__projector_write(sdb_sql *sql, projector_fn *fn, void *context)
{
    struct projector_call call = {sql, fn, context};

    if (!sql) return FAIL(SDB_INVALID, "the connection is NULL");
    if (in_handler == sql)
        return FAIL(SDB_INVALID, "a handler cannot append events or change projections");
    TRY(session_check_process(sql));
    TRY(sdb__session_may_write(sql));
    return session_is_open(sql) ? call_in_savepoint(&call)
                                : sdb__txn_try(call_in_transaction, &call, 0);
}

sdb_status sdb__projector_insert(sdb_stmt *input)
{
    const sdb_sql *outer = in_handler;
    sdb_status status;

    if (!input->sql->running) session_begin_statement(input->sql);
    in_handler = input->sql;
    status = sdb__nested_step(input->sql, input); /* which treats OR ROLLBACK as OR ABORT */
    in_handler = outer;
    return status == SDB_END ? SDB_OK : status;
}
