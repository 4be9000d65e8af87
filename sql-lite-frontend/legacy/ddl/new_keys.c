/* SPDX-License-Identifier: Apache-2.0 */
/* new_keys.c: chooses between the current form of a new key and that of an earlier release. */
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "sql-lite-frontend/legacy/ddl/new_keys.h"
#include "sql-lite-frontend/legacy/schema/old_time_keys.h"
#include "sql-lite-frontend/schema/schema_entry.h"
#include "sql-lite-frontend/legacy/schema/semantics.h"

sdb_status sdb__migrate_new_key(const struct sdb_sql *sql, int database, const struct table *table,
                                const struct index *index, const char **out_text)
{
    const struct migration_state *state = &sql->migration;
    sdb_txn *txn = sql->txns[database];

    TRY(sdb__database_may_write(&sql->databases[database]));
    *out_text = table->text;
    if (!sdb__key_has_current_time(table, index)) return SDB_OK;
    if (!sdb__time_keys_may_be_old(table)) return sdb__txn_need_feature(txn, FEATURE_SQL_TIME_KEYS);
    bool is_granted = false;

    if (!(state->new_index_changes >> KEY_KEEPS_ZEROS & 1) &&
        !(state->old_time_databases >> database & 1) &&
        !sdb__time_keys_are_all_old(sql->schema, database))
        TRY(sdb__txn_try_feature(txn, FEATURE_SQL_TIME_KEYS, &is_granted));
    if (!is_granted) *out_text = NULL;
    return SDB_OK;
}

void sdb__migrate_note_alter(struct sdb_sql *sql)
{
    for (int database = 0; database < DATABASES_MOST; database++)
        if (sdb__time_keys_are_all_old(sql->schema, database))
            sql->migration.old_time_databases |= 1U << database;
}

sdb_status sdb__migrate_new_index(struct sdb_stmt *stmt, const struct definition *d)
{
    struct sdb_sql *sql = stmt->sql;

    if (!(sql->migration.new_index_changes >> KEY_HAS_DUPLICATES & 1)) return SDB_OK;
    TRY(sdb__schema_mark(sql->databases[d->database].db, stmt->run.txns[d->database], sql->schema,
                         d->database, sdb__schema_index(sql->schema, d->database, d->name)->id,
                         INDEX_DUPLICATES));
    return sdb__session_schema(sql, stmt->run.txns);
}
