/* SPDX-License-Identifier: Apache-2.0 */
/* series_compact.c: compaction on request, by sdb_series_compact(), VACUUM or series_compact(). */
#include <sdb/series.h>

#include "engine/base/status.h"
#include "index/model/data_kind.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/models/series/series_functions.h"
#include "sql-lite-frontend/models/series/series_plan.h"

struct compaction {
    struct sdb_sql *sql;
    struct run *run; /* may be NULL */
    sdb_progress_fn progress;
    void *context;
    uint64_t steps;
};

static sdb_status after_step(void *context)
{
    struct compaction *c = context;

    if (c->progress && c->progress(c->context, ++c->steps, 0))
        return FAIL(SDB_CANCELLED, "compaction was cancelled");
    return c->run ? run_check(c->run) : SDB_OK;
}

static sdb_status compact_table(struct compaction *c, const struct table *table)
{
    struct model *model;

    TRY(sdb__session_may_write(c->sql));
    TRY(sdb__database_may_write(&c->sql->databases[table->database]));
    TRY(sdb__series_open(table->keyspace, &model));
    return sdb__series_compact(model, after_step, c);
}

static sdb_status compact_database(struct compaction *c, const struct schema *schema, int database)
{
    TRY(sdb__schema_parse(schema, NULL));
    for (const struct table *t = schema->tables; t; t = t->next)
        if (t->database == database && table_is_series(t)) TRY(compact_table(c, t));
    return SDB_OK;
}

static sdb_status compact_outside_statement(struct compaction *c, int database)
{
    struct schema *schema;
    sdb_status status;

    TRY(sdb__session_look(c->sql));
    schema = c->sql->schema;
    schema->uses++; /* the callback may run statements */
    status = compact_database(c, schema, database);
    sdb__schema_free(schema, c->sql->allocator);
    return status;
}

sdb_status sdb_series_compact(sdb_sql *sql, sdb_progress_fn progress, void *context)
{
    struct compaction c = {.sql = sql, .progress = progress, .context = context};

    return sql ? compact_outside_statement(&c, DATABASE_MAIN)
               : FAIL(SDB_INVALID, "the connection is NULL");
}

sdb_status sdb__series_vacuum(struct sdb_sql *sql, int database)
{
    return compact_outside_statement(&(struct compaction){.sql = sql}, database);
}

/* series_compact([table[, schema]]) */
SERIES_SCALAR(sdb__series_compact_table)
{
    struct compaction c = {.sql = call->run->sql, .run = call->run};
    const struct schema *schema = call->run->schema;
    const char *names[2] = {"", NULL};
    struct table *table = NULL;
    int database;

    *out = value_null();
    if (count == 0) return compact_database(&c, schema, DATABASE_MAIN);
    for (unsigned i = 0; i < count && i < 2; i++) {
        if (args[i]->type != VALUE_TEXT)
            return FAIL(SDB_INVALID, "series_compact() needs the name of a table");
        names[i] = sdb__string_keep(call->arena, args[i]->data, args[i]->size);
        if (!names[i]) return SDB_NOMEM;
    }
    database = sdb__schema_database(schema, names[1]);
    if (database != DATABASES_MOST) TRY(sdb__schema_use(schema, database, names[0], &table));
    return table && table_is_series(table)
               ? compact_table(&c, table)
               : FAIL(SDB_INVALID, "no such series table: %.200s", names[0]);
}

const struct data_kind sdb__kind_series = {
    KIND_TABLE_FACTS("series"), .methods = KIND_NAMES("series"), .vacuum = sdb__series_vacuum,
    .has_exact_time = true};

static const sdb_table_copy rollup_copy_steps = {
    .noun = "rollup",
    /* Only the buckets that outlived their rows are copied. */
    .rows = {"SELECT bucket_state FROM %T WHERE is_final", "(bucket_state)", 1},
};

const struct data_kind sdb__kind_rollups = {
    KIND_TABLE_FACTS("rollups"), .methods = KIND_NAMES("series_rollup"),
    .copy = &rollup_copy_steps,
    .is_derived = true, .has_exact_time = true};
