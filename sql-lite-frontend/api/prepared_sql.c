/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prepared_sql.c: PREPARE TRANSACTION, COMMIT PREPARED, ROLLBACK PREPARED and the table function
 * sdb_prepared_transactions. They all work on the main database.
 */
#include <sdb/prepared.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/func/table/rowsource.h"

static sdb_status check_preparable(const struct sdb_sql *sql, sdb_txn *const *txns)
{
    TRY(sdb__session_may_write(sql));
    TRY(sdb__database_may_write(&sql->databases[DATABASE_MAIN]));
    for (int i = 0; i < DATABASES_MOST; i++)
        if (i != DATABASE_MAIN && txns[i] && sdb__txn_has_changed(txns[i]))
            return FAIL(SDB_INVALID, "cannot PREPARE a transaction that has changed the database "
                        "\"%s\"; only main may be changed", sql->databases[i].name);
    if (sdb__methods_have_outside_writes(sql))
        return FAIL(SDB_INVALID, "cannot PREPARE a transaction that has changed a virtual table of "
                                 "a registered module");
    return SDB_OK;
}

sdb_status sdb__txns_prepare(struct sdb_sql *sql, sdb_txn **txns, const char *id)
{
    sdb_status status = check_preparable(sql, txns);

    if (status == SDB_OK) {
        status = sdb_txn_prepare(txns[DATABASE_MAIN], id);
        txns[DATABASE_MAIN] = NULL;
        sql->databases[DATABASE_MAIN].has_two_phase = true;
    }
    sdb__txns_abort(txns);
    if (status == SDB_OK || status == SDB_IN_DOUBT || status == SDB_IO) sdb__txns_keep_loose(sql);
    /* A statement reports failure with a negative status. */
    return status == SDB_EXISTS ? SDB_CONSTRAINT : status;
}

/* Drops the keyspaces that the transaction has left unused, if no other connection may own one. */
static sdb_status sweep(struct sdb_sql *sql, sdb_db *db)
{
    const uint32_t mark = sdb__keyspaces_mark(db);

    if (database_writers(&sql->databases[DATABASE_MAIN]) != 1 || sdb__db_has_prepared(db))
        return SDB_OK;
    TRY(sdb__session_look(sql));
    return sdb__session_sweep(sql, DATABASE_MAIN, mark);
}

sdb_status sdb__session_finish_prepared(struct sdb_sql *sql, const char *id, bool commits)
{
    sdb_db *db = sql->databases[DATABASE_MAIN].db;
    sdb_status status;

    if (session_is_open(sql))
        return FAIL(SDB_INVALID, "%s PREPARED cannot run inside a transaction",
                    commits ? "COMMIT" : "ROLLBACK");
    TRY(sdb__session_may_write(sql));
    TRY(sdb__database_may_write(&sql->databases[DATABASE_MAIN]));
    status = commits ? sdb_prepared_commit(db, id) : sdb_prepared_abort(db, id);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_INVALID : status;
    sql->databases[DATABASE_MAIN].has_two_phase = true;
    sql->databases[DATABASE_MAIN].held_commits += commits; /* it is counted as another's */
    ASIDE(sweep(sql, db));
    return SDB_OK;
}
