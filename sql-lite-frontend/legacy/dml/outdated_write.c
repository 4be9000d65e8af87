/* SPDX-License-Identifier: Apache-2.0 */
/* outdated_write.c: see outdated_write.h. */
#include "sql-lite-frontend/legacy/dml/outdated_write.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/schema/schema_entry.h"

/* `index` NULL: the view `table`. */
static sdb_status invalidate(const struct run *run, const struct table *table,
                             const struct index *index)
{
    const struct made *made = sdb__lookup_entry(run->schema, table, index);

    if (made->semantics == SEMANTICS_INVALID) return SDB_OK;
    return sdb__schema_mark(run->sql->databases[table->database].db, table_txn(run, table),
                            run->schema, table->database, made->entry.id, INDEX_STALE);
}

static sdb_status invalidate_views(const struct run *run, const struct table *table)
{
    const struct table *view;
    size_t position = 0;
    sdb_status status;

    while ((status = sdb__matviews_next(run->schema, table, &position, &view)) == SDB_OK)
        if (view->is_stale) TRY(invalidate(run, view, NULL));
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__outdated_admit_write(const struct changer *changer)
{
    const struct run *run = changer->writer->eval.run;
    const struct table *table = changer->writer->table;
    struct sdb_sql *sql = run->sql;

    if (!table->keyspace || sql->is_migrating || changer->kind == STATEMENT_VERIFY) return SDB_OK;
    TRY(sdb__database_may_write(&sql->databases[table->database]));
    if (table->is_stale ||
        (table->has_exact_key && !sdb__lookup_entry(run->schema, table, NULL)->has_equal_keys)) {
        sql->schema->migration_tried = 0;
        session_changed(sql);
        return FAIL(SDB_INVALID, "table \"%s\" has data of an earlier release, and cannot be "
                    "changed until that is migrated; REINDEX does so, or says what prevents it",
                    table->name);
    }
    if (changer->kind > STATEMENT_DELETE) return SDB_OK;
    for (const struct index *i = table->indexes; i; i = i->next)
        if (i->state == INDEX_STALE) TRY(invalidate(run, table, i));
    return invalidate_views(run, table);
}
