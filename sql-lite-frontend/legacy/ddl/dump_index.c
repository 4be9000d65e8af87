/* SPDX-License-Identifier: Apache-2.0 */
/* dump_index.c: see dump_index.h. */
#include "sql-lite-frontend/legacy/ddl/dump_index.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/legacy/dml/dump_rows.h"

sdb_status sdb__dump_fill_index(struct sdb_stmt *stmt, const struct definition *d)
{
    struct sdb_sql *sql = stmt->sql;
    const struct index *index = sdb__schema_index(sql->schema, d->database, d->name);
    sdb_txn *txn = stmt->run.txns[d->database];

    if (!index->unique || !dump_has_rows_of(sql, index->table) ||
        !sdb__dump_key_may_have_changed(sql, index) || !sdb__dump_grants(sql, index->table))
        return SDB_CONSTRAINT;
    TRY(sdb_del_range(txn, index->keyspace, NULL));
    TRY(sdb__schema_mark(sql->databases[d->database].db, txn, sql->schema, d->database, index->id,
                         INDEX_DUPLICATES));
    TRY(sdb__session_schema(sql, stmt->run.txns));
    return sdb__ddl_pass(stmt, STATEMENT_CREATE_INDEX, d->name, d->database, d->on);
}
