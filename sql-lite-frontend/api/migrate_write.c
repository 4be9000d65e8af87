/* SPDX-License-Identifier: Apache-2.0 */
/* migrate_write.c: migrates the tables that a statement turns out to write (migrate.h). */
#include <assert.h>

#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "sql-lite-frontend/api/migrate.h"
#include "sql-lite-frontend/api/migrate_keys.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/dml/dump_rows.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/schema/schema_entry.h"
#include "sql-lite-frontend/schema/semantics.h"
#include "sql-lite-frontend/schema/time_keys.h"

/* Whether the writing statement runs in a callback of another that is not just a query. */
static bool is_called_by_writer(const struct sdb_sql *sql)
{
    unsigned writers = 0;

    for (const struct sdb_stmt *s = sql->stmts; s; s = s->next)
        writers += s->steps && !sdb_stmt_reads_only(s);
    return writers > 1 + (unsigned)sql->depth; /* such as the actions of foreign keys */
}

bool sdb__migrate_may_request(const struct sdb_sql *sql)
{
    return sql->migration.may_restart && sql->migration.effects == sql->effects &&
           (sql->running == 1 || !is_called_by_writer(sql));
}

sdb_status sdb__migrate_request(struct sdb_sql *sql, enum table_change change,
                                const struct table *table, const struct index *index)
{
    assert(sdb__migrate_may_request(sql));
    sql->migration.request =
        (struct table_request){change, table->database, table->id, index ? index->id : 0};
    return FAIL(SDB_INVALID, "table \"%s\" must be migrated first: run REINDEX", table->name);
}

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
    status = version >= 0 ? sdb__schema_need_semantics(db, version) : SDB_OK;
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

sdb_status sdb__migrate_for_change(const struct changer *changer)
{
    struct writer *w = changer->writer;
    struct run *run = w->eval.run;
    sdb_db *db = run->sql->databases[w->table->database].db;
    /* A new index that has the version of release 0.3.0 has to be filled in any case. */
    const bool fills_stale = changer->kind == STATEMENT_CREATE_INDEX && changer->index &&
                             changer->index->state == INDEX_STALE;

    w->keeps_old_results = w->old_rules && changer->kind != STATEMENT_VERIFY &&
                           !sdb__keys_are_unchecked(run->schema, w->table, false) &&
                           (fills_stale || !sdb__db_may_use_feature(db, FEATURE_SQL_TIME_KEYS));
    if (w->keeps_old_results) return SDB_OK;
    if (!fills_stale) return migrate_for_write(run, w->table, changer->kind);
    TRY(sdb__schema_need_semantics(db, SEMANTICS_COMPARISONS));
    return FAIL(SDB_INVALID, "the version of the cluster has just risen; try again");
}

sdb_status sdb__migrate_ahead(struct sdb_stmt *stmt)
{
    struct sdb_sql *sql = stmt->sql;
    const bool uses_each_row_once = sql->bulk || sql->hooks.row || sql->hooks.before_row;

    if (sql->depth || sql->migration.is_dump_statement) return SDB_OK;
    sql->effects += stmt->planner.reads_pipe;
    if (!uses_each_row_once && !sql->functions) return SDB_OK;
    for (const struct changer *c = stmt->planner.changers; c && sdb__migrate_may_request(sql);
         c = c->earlier)
        TRY(sdb__migrate_for_change(c));
    sql->effects += uses_each_row_once;
    return SDB_OK;
}

sdb_status sdb__migrate_new_key(const struct sdb_sql *sql, int database, const struct table *table,
                                const struct index *index, const char **out_text)
{
    const struct migration_state *state = &sql->migration;
    sdb_db *db = sql->databases[database].db;

    TRY(sdb__database_may_write(&sql->databases[database]));
    *out_text = table->text;
    if (!sdb__key_has_current_time(table, index)) return SDB_OK;
    if (!sdb__time_keys_may_be_old(table) ||
        (!(state->new_index_changes >> KEY_KEEPS_ZEROS & 1) &&
         !(state->old_time_databases >> database & 1) &&
         !sdb__time_keys_are_all_old(sql->schema, database) &&
         sdb__db_may_use_feature(db, FEATURE_SQL_TIME_KEYS)))
        return sdb__db_need_feature(db, FEATURE_SQL_TIME_KEYS);
    *out_text = NULL;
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

/* Carries out the request of a statement that has been undone. */
static sdb_status serve_request(struct sdb_stmt *stmt)
{
    struct migration_state *state = &stmt->sql->migration;
    const struct table_request request = state->request;
    sdb_status status;

    state->request.change = TABLE_UNCHANGED;
    if (request.change != TABLE_MIGRATES && stmt->parse.statement->kind == STATEMENT_CREATE_INDEX) {
        assert(!(state->new_index_changes >> request.change & 1));
        state->new_index_changes |= 1U << request.change;
        return SDB_OK;
    }
    state->may_restart = false;
    status = sdb__migrate_table(stmt->sql, request);
    state->may_restart = status == SDB_OK;
    /* After a failed migration the statement runs on the stale table, which it may repair. */
    return request.change != TABLE_MIGRATES || status == SDB_NOMEM || status == SDB_CANCELLED
               ? status : SDB_OK;
}

sdb_status sdb__migrate_around(struct sdb_stmt *stmt, sdb_status (*write)(struct sdb_stmt *stmt))
{
    struct sdb_sql *sql = stmt->sql;
    struct migration_state *state = &sql->migration;
    sdb_status status;

    if (sql->depth || (sql->running > 1 && (sql->methods.depth || is_called_by_writer(sql))))
        return write(stmt);
    if (sql->loads_dump) sdb__dump_note_statement(stmt);
    state->may_restart = true;
    state->effects = sql->effects;
    do status = write(stmt);
    while (status != SDB_OK && state->request.change && (status = serve_request(stmt)) == SDB_OK);
    state->request.change = TABLE_UNCHANGED;
    state->may_restart = state->is_dump_statement = false;
    state->new_index_changes = state->old_time_databases = 0;
    /* The statement's outcome is settled. If this fails, the next write tries again. */
    if (state->deferred.change && status != SDB_NOMEM && status != SDB_CANCELLED)
        ASIDE(sdb__migrate_table(sql, state->deferred));
    state->deferred.change = TABLE_UNCHANGED;
    return status;
}
