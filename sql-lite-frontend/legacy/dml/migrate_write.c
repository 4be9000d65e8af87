/* SPDX-License-Identifier: Apache-2.0 */
/* migrate_write.c: migrates the tables that a statement turns out to write (migrate.h). */
#include <assert.h>

#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "sql-lite-frontend/legacy/dml/migrate_write.h"
#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/legacy/exec/migrate_request.h"
#include "sql-lite-frontend/legacy/resolve/migrate_keys.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/legacy/dml/dump_rows.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/legacy/resolve/misread_times.h"
#include "sql-lite-frontend/schema/schema_entry.h"
#include "sql-lite-frontend/legacy/schema/semantics.h"
#include "sql-lite-frontend/schema/time_keys.h"

/* The highest semantics version that a stale entry of the table needs, or -1 if none is stale. */
static int stale_version(const struct schema *schema, const struct table *table)
{
    int version = table->is_stale ? sdb__lookup_entry(schema, table, NULL)->semantics_needed : -1;

    for (const struct index *i = table->indexes; i; i = i->next) {
        const struct made *made = i->state == INDEX_STALE ? sdb__lookup_entry(schema, table, i)
                                                          : NULL;

        if (made && made->semantics_needed > version) version = made->semantics_needed;
    }
    return version;
}

/* Raises *version to those of the stale views that read the table. */
static sdb_status add_stale_views(const struct schema *schema, const struct table *table,
                                  int *version)
{
    const struct table *view;
    size_t position = 0;
    sdb_status status;

    while ((status = sdb__matviews_next(schema, table, &position, &view)) == SDB_OK) {
        const int needed = sdb__lookup_entry(schema, view, NULL)->semantics_needed;

        if (view->is_stale && needed > *version) *version = needed;
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status need_semantics(const struct run *run, const struct table *table, int version)
{
    return sdb__txn_need_feature(table_txn(run, table), sdb__schema_semantics_features(version));
}

static sdb_status migrate_for_write(struct run *run, const struct table *table,
                                    enum statement_kind kind)
{
    struct sdb_sql *sql = run->sql;
    sdb_db *db = sql->databases[table->database].db;
    const bool changes_rows = kind <= STATEMENT_DELETE;
    const bool needs_generated = kind == STATEMENT_WIDEN || kind == STATEMENT_CREATE_INDEX;
    sdb_status status;
    int version;

    if (!table->keyspace || sql->is_migrating ||
        !(changes_rows || (needs_generated && table->is_stale)))
        return SDB_OK;
    version = stale_version(run->schema, table);
    TRY(add_stale_views(run->schema, table, &version));
    if (version < 0 && !sdb__keys_are_unchecked(run->schema, table, false)) return SDB_OK;
    TRY(sdb__database_may_write(&sql->databases[table->database]));
    /* Earlier releases must not trust the old results from here on, even if the migration fails. */
    status = version >= 0 ? need_semantics(run, table, version) : SDB_OK;
    if (status != SDB_OK)
        return sdb__status_add(status, "cannot migrate table \"%s\"", table->name);
    if (sdb__migrate_may_request(sql))
        return sdb__migrate_request(sql, TABLE_MIGRATES, table, NULL);
    if (sql->migration.may_restart)
        sql->migration.deferred =
            (struct table_request){TABLE_MIGRATES, table->database, table->id, 0};
    /* The writer does not maintain stale indexes and views, so this ends all verdicts on them. */
    return version < 0 ? SDB_OK : sdb__schema_raise_version(db, table_txn(run, table));
}

void sdb__migrate_plan_change(const struct changer *changer, struct resolver *r,
                              struct select *over)
{
    if (r->schema->stale_entries) sdb__results_plan_keeping(changer->writer, r, over);
    if (changer->kind < STATEMENT_DELETE)
        sdb__misread_times_warn(r->p, r->schema, changer->writer->table);
}

sdb_status sdb__migrate_for_change(const struct changer *changer)
{
    struct writer *w = changer->writer;
    struct run *run = w->eval.run;
    /* A new index that has the version of release 0.3.0 has to be filled in any case. */
    const bool fills_stale = changer->kind == STATEMENT_CREATE_INDEX && changer->index &&
                             changer->index->state == INDEX_STALE;

    w->keeps_old_results = w->awaited_version && changer->kind != STATEMENT_VERIFY &&
                           !sdb__keys_are_unchecked(run->schema, w->table, false) &&
                           (fills_stale || sdb__results_still_wait(w));
    if (w->keeps_old_results) return SDB_OK;
    if (!fills_stale) return migrate_for_write(run, w->table, changer->kind);
    TRY(need_semantics(run, w->table, SEMANTICS_COMPARISONS));
    return FAIL(SDB_INVALID, "the version of the cluster has just risen; try again");
}

sdb_status sdb__migrate_ahead(struct sdb_stmt *stmt)
{
    struct sdb_sql *sql = stmt->sql;
    const bool uses_each_row_once = sql->bulk || sql->hooks.row || sql->hooks.before_row;

    if (sql->depth || sql->migration.is_dump_statement) return SDB_OK;
    sql->effects += stmt->planner.retry.reads_pipe;
    if (!uses_each_row_once && !sql->functions) return SDB_OK;
    for (const struct changer *c = stmt->planner.changers; c && sdb__migrate_may_request(sql);
         c = c->earlier)
        TRY(sdb__migrate_for_change(c));
    sql->effects += uses_each_row_once;
    return SDB_OK;
}
