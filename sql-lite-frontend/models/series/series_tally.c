/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_tally.c: counts a series table before and after an import.
 *
 * An import does not look up its rows, which can decode a chunk for each row of a large unsorted
 * input. The two counts mostly read chunk summaries.
 */
#include "sql-lite-frontend/models/series/series_tally.h"

#include <assert.h>

#include "engine/base/status.h"
#include "engine/formats/tabular/import_config.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/models/series/series_table.h"

struct series_tally {
    struct opened *table;
    uint64_t rows_before;
    uint64_t stored, expired, merged; /* set by tally_count() */
};

/* A series needs a TIMESTAMP, which is in UTC, and daily data has only a DATE. */
static sdb_status choose_time(const sdb_import_options *options, bool is_inferred,
                              const char **types, unsigned count)
{
    unsigned date = count;

    for (unsigned i = 0; i < count; i++) {
        if (strcmp(types[i], "TIMESTAMPTZ") == 0) types[i] = "TIMESTAMP";
        if (sdb__words_contain("time any json", types[i])) types[i] = "TEXT";
    }
    for (unsigned i = count; i--;) {
        if (strcmp(types[i], "TIMESTAMP") == 0) return SDB_OK;
        if (strcmp(types[i], "DATE") == 0) date = i;
    }
    if (date == count)
        return IMPORT_FAIL(options, SDB_INVALID,
                           "a series needs a TIMESTAMP column, but no column has only times%s%s",
                           is_inferred ? "; to find the cell that does not fit, use " : "",
                           is_inferred ? OPTION(options, "types", "NAME:timestamp") : "");
    types[date] = "TIMESTAMP";
    return SDB_OK;
}

static sdb_status prepare_count(sdb_sql *sql, const char *table, sdb_stmt **out)
{
    struct sql_text text = {.allocator = sql->allocator};

    sdb__text_add(&text, "SELECT count(*) FROM ");
    sdb__text_name(&text, table);
    if (text.status == SDB_OK)
        text.status =
            sdb_stmt_prepare_sqlite(sql, (const char *)text.buffer.data, text.buffer.size, out,
                                    NULL);
    sdb__buffer_done(text.allocator, &text.buffer);
    return text.status;
}

static sdb_status query_count(sdb_sql *sql, const char *table, uint64_t *out_count)
{
    sdb_stmt *stmt = NULL;
    sdb_status status = prepare_count(sql, table, &stmt);

    if (status == SDB_OK) status = sdb_stmt_step(stmt);
    if (status == SDB_OK) *out_count = (uint64_t)sdb_stmt_int(stmt, 0);
    sdb_stmt_free(stmt);
    return status;
}

static sdb_status tally_begin(sdb_sql *sql, const char *table, struct arena *arena,
                              void **out_state)
{
    struct series_tally *tally;
    struct table *definition = NULL;
    struct series_view view;
    struct series_table *t;
    sdb_stmt *stmt = NULL;

    /* Preparing a statement brings the schema up to date. */
    TRY(sdb_stmt_prepare(sql, "SELECT 1", SDB_SQL_WHOLE, &stmt, NULL));
    sdb_stmt_free(stmt);
    TRY(sdb__schema_use(sql->schema, DATABASE_ANY, table, &definition));
    if (!table_is_series(definition)) return SDB_OK;
    tally = sdb__arena_alloc(arena, sizeof *tally);
    if (!tally) return SDB_NOMEM;
    *tally = (struct series_tally){0};
    *out_state = tally;
    TRY(sdb__instance_get(sql, &(struct method_ref){.table = definition}, false, &tally->table));
    t = tally->table->instance.self;
    TRY(sdb__series_table_view(t, sql->txns[definition->database], &view));
    t->tally_cutoff = sdb__series_cutoff(&view, view.config.levels);
    t->tally_expired = 0;
    t->is_tallied = true;
    return query_count(sql, table, &tally->rows_before);
}

static sdb_status tally_count(struct series_tally *tally, uint64_t inserted)
{
    const struct series_table *t;
    struct series_view view;
    uint64_t rows = 0;
    sdb_sql *sql;

    assert(tally->table);
    t = tally->table->instance.self;
    sql = t->instance->sql;
    TRY(query_count(sql, t->instance->name, &rows));
    TRY(sdb__series_table_view(t, sql->txns[t->instance->database], &view));
    tally->stored = rows - tally->rows_before;
    tally->expired = t->tally_expired;
    tally->merged = inserted - tally->expired - tally->stored;
    if (!tally->merged || sdb__series_cutoff(&view, view.config.levels) == t->tally_cutoff)
        return SDB_OK;
    return FAIL(SDB_CONFLICT, "a partition of %s expired during the import, so its rows could not "
                "be counted; run the import again", t->instance->name);
}

/* A series merges rows with the same tags and time. Only its definition can ask for that. */
static sdb_status tally_finish(void *state, const sdb_import_options *o, bool is_inferred,
                               uint64_t inserted, uint64_t *out_stored)
{
    struct series_tally *tally = state;
    const struct series_table *t = tally->table->instance.self;

    TRY(tally_count(tally, inserted));
    if (tally->merged && !t->has_policy)
        return IMPORT_FAIL(o, SDB_CONSTRAINT,
                           "%llu row%s would replace another with the same tags and time; only "
                           "TEXT columns are tags, so make an id column TEXT with %s, list the "
                           "tags in a PRIMARY KEY, or allow merging with "
                           "ENGINE = SERIES(duplicates = last)",
                           (unsigned long long)tally->merged, plural(tally->merged),
                           is_inferred ? OPTION(o, "types", "NAME:text") : "CREATE TABLE");
    if (tally->merged)
        IMPORT_WARN(o, "merged %llu row%s into another with the same tags and time, by the table's "
                    "duplicates option", (unsigned long long)tally->merged, plural(tally->merged));
    if (tally->expired)
        IMPORT_WARN(o, "stored %llu row%s older than the table's retention only in its "
                    "rollups", (unsigned long long)tally->expired, plural(tally->expired));
    *out_stored = tally->stored;
    return SDB_OK;
}

static void tally_done(void *state)
{
    const struct series_tally *tally = state;

    if (!tally->table) return;
    ((struct series_table *)tally->table->instance.self)->is_tallied = false;
    sdb__instance_put(tally->table);
}

const struct import_hooks sdb__series_import_hooks = {
    .engine = "series",
    .choose_types = choose_time,
    .begin = tally_begin,
    .finish = tally_finish,
    .done = tally_done,
};
