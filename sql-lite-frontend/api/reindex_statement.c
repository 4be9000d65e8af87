/* SPDX-License-Identifier: Apache-2.0 */
/* reindex_statement.c: see reindex_statement.h. ddl/reindex.c rebuilds one index. */
#include "sql-lite-frontend/api/reindex_statement.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/api/table_step.h"
#include "sql-lite-frontend/ddl/ddl_reload.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/legacy/api/migrate.h"

/* The migration has tried the indexes in other states. */
static bool selects_index(const struct sdb_sql *sql, const struct statement *s,
                          const struct index *index)
{
    return index->state == INDEX_READY && !index->table->is_stale &&
           sdb__reindex_selects(sql, s, index) &&
           !sdb__ask_has_ignored(s, index->table->database, index->id);
}

/* Whether a view may drift, and the statement is for all, for the view, or for a table of it. */
static bool selects_view(const struct schema *schema, const struct statement *s,
                         const struct table *view)
{
    if (view->materialization != MATERIALIZED_CURRENT || view->is_stale) return false;
    for (struct table *t = schema->tables; t; t = t->next) {
        const struct index results = {.name = t->name, .table = t, .has_expressions = true};

        if (t->database == view->database && sdb__reindex_selects(schema->sql, s, &results) &&
            (t == view || (s->name && sdb__matview_reads(schema, view, t))))
            return sdb__matview_may_drift(schema, view);
    }
    return false;
}

static bool selects_table(const struct schema *schema, const struct statement *s,
                          const struct table *table)
{
    for (const struct index *i = table->indexes; i; i = i->next)
        if (selects_index(schema->sql, s, i)) return true;
    return selects_view(schema, s, table);
}

static sdb_status reindex_table(sdb_stmt *host, const struct table *table, const void *statement)
{
    if (selects_view(host->run.schema, statement, table)) TRY(sdb__matview_refill(host, table));
    for (const struct index *i = table->indexes; i; i = i->next)
        if (selects_index(host->sql, statement, i)) TRY(sdb__ddl_reindex(host->sql, i));
    return SDB_OK;
}

sdb_status sdb__reindex_run(struct sdb_sql *sql, const struct statement *s)
{
    const struct table_step step = {.run = reindex_table, .context = s};
    struct step_outcome outcome = {0};
    sdb_status status = SDB_OK;

    if (sql->running > 1) return SDB_OK; /* the calling statement has planned with the old state */
    TRY(sdb__step_note(&outcome, sdb__migrate_for_reindex(sql, s)));
    TRY(sdb__session_look(sql));
    struct schema *schema = sql->schema;

    TRY(sdb__schema_parse(schema, NULL));
    schema->uses++;
    for (const struct table *t = schema->tables; t && status == SDB_OK; t = t->next)
        if (selects_table(schema, s, t))
            status = sdb__step_note(&outcome, sdb__table_step(sql, t, &step));
    sdb__schema_free(schema, sql->allocator);
    TRY(status);
    return sdb__step_result(&outcome);
}
