/* SPDX-License-Identifier: Apache-2.0 */
/* dialect_setting.c: stores PRAGMA dialect, in the open transaction or in one of its own. */
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/schema/connection.h"

struct dialect_change {
    struct sdb_sql *sql;
    int place;
    bool is_standard;
};

static sdb_status commit_dialect(void *context, bool *out_again)
{
    const struct dialect_change *c = context;
    sdb_txn *txns[DATABASES_MOST];
    sdb_status status;

    *out_again = true;
    TRY(sdb__txns_begin(c->sql, SDB_TXN_WRITE, txns));
    status = sdb__schema_set_dialect(c->sql->databases[c->place].db, txns[c->place],
                                     c->is_standard);
    if (status == SDB_OK) status = sdb__txns_end(c->sql, txns);
    if (status != SDB_OK) sdb__txns_abort(txns);
    return status;
}

sdb_status sdb__dialect_set(struct sdb_sql *sql, int place, bool is_standard)
{
    TRY(sdb__session_look(sql));
    if (sql->schema->is_standard[place] == is_standard) return SDB_OK;
    TRY(sdb__session_may_write(sql));
    TRY(sdb__database_may_write(&sql->databases[place]));
    return session_is_open(sql)
               ? sdb__schema_set_dialect(sql->databases[place].db, sql->txns[place], is_standard)
               : sdb__txn_try(commit_dialect, &(struct dialect_change){sql, place, is_standard}, 0);
}
