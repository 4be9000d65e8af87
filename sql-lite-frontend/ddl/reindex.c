/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reindex.c: rebuilds an index without reading it, so that it may be damaged in any way.
 *
 * The schema entry gets a new keyspace, which is filled as by CREATE INDEX. When the transaction
 * ends, the connection drops whichever keyspace the schema does not name.
 */
#include <assert.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/ddl/method_ddl.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/ddl/ddl_reload.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/schema/schema_entry.h"

static sdb_status replace_keyspace(struct sdb_stmt *stmt, const struct index *index,
                                   struct entry entry)
{
    const int database = index->table->database;
    sdb_txn *txn = stmt->run.txns[database];
    sdb_keyspace *keyspace;

    TRY(sdb__txn_claim(txn, index->keyspace));
    TRY(sdb__session_loosen(stmt->sql, database, index->keyspace));
    TRY(sdb__method_drop_keyspaces(stmt, database, index->keyspace));
    TRY(sdb__ddl_keyspace(stmt, database, entry.name, entry.id,
                          index->spec ? SDB_ENGINE_BTREE : index->table->engine, &keyspace));
    entry.keyspace = sdb_keyspace_name(keyspace);
    TRY(sdb__schema_put(stmt->sql->databases[database].db, txn, &entry));
    return sdb__session_schema(stmt->sql, stmt->run.txns);
}

static sdb_status build_again(struct sdb_stmt *stmt, const struct index *index)
{
    struct sdb_sql *sql = stmt->sql;
    const int database = index->table->database;
    const struct method *method = index->spec ? sdb__method_of(sql, index->spec, true) : NULL;
    const struct made *made = sdb__lookup_find(sql->schema, database, NAME_INDEX, index->name);
    struct definition definition = {0};
    sdb_status status;

    assert(made);
    if (index->spec && !method)
        return FAIL(SDB_INVALID, "its index method is not registered%s",
                    sdb__feature_hint(index->spec->name));
    if (made->definition) definition = *made->definition;
    definition.database = database;
    definition.name = index->name;
    stmt->parse.statement->definition = &definition; /* it selects the compression */
    status = replace_keyspace(stmt, index, made->entry);
    stmt->parse.statement->definition = NULL;
    TRY(status);
    if (method) return sdb__method_open_new(stmt, &definition, method);
    if (index->table->is_view) return sdb__matview_build_index(stmt, database, index->name);
    return sdb__ddl_pass(stmt, STATEMENT_CREATE_INDEX, index->name, database, index->table->name);
}

sdb_status sdb__ddl_reindex(struct sdb_sql *sql, const struct index *index)
{
    static const char any[] = "SELECT 1"; /* supplies an arena and a planner */
    sdb_stmt *stmt;
    sdb_status status;

    TRY(sdb__session_schema(sql, sql->txns));
    TRY(sdb__schema_parse(sql->schema, NULL));
    sdb__schema_log_clear(sql->schema);
    TRY(sdb__nested_text(sql, any, sizeof any - 1, &stmt));
    memcpy((void *)stmt->run.txns, (const void *)sql->txns, sizeof sql->txns);
    stmt->run.runs++;
    sql->depth++;
    status = build_again(stmt, index);
    sql->depth--;
    sql->last_changer = NULL;
    memset((void *)stmt->run.txns, 0, sizeof stmt->run.txns);
    nested_free(stmt);
    if (status == SDB_OK) return SDB_OK;
    return sdb__status_add(status, "cannot rebuild index \"%s\"", index->name);
}
