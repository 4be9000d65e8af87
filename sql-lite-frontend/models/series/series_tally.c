/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_tally.c: counts a series table before and after an import.
 *
 * Inserts are blind, and a lookup for each row would decode a chunk for each row of unsorted input.
 * The two counts mostly read chunk summaries.
 */
#include "sql-lite-frontend/models/series/series_tally.h"

#include <assert.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/models/series/series_table.h"

static sdb_status prepare_count(sdb_sql *sql, const char *table, sdb_stmt **out)
{
    struct sql_text text = {.allocator = sql->allocator};

    sdb__text_add(&text, "SELECT count(*) FROM ");
    sdb__text_name(&text, table);
    if (text.status == SDB_OK)
        text.status =
            sdb_stmt_prepare(sql, (const char *)text.buffer.data, text.buffer.size, out, NULL);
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

sdb_status sdb__series_tally_begin(struct series_tally *tally, sdb_sql *sql, const char *table)
{
    struct table *definition = NULL;
    struct series_view view;
    struct series_table *t;
    sdb_stmt *stmt = NULL;

    sdb__series_tally_done(tally);
    /* Preparing a statement brings the schema up to date. */
    TRY(sdb_stmt_prepare(sql, "SELECT 1", SDB_SQL_WHOLE, &stmt, NULL));
    sdb_stmt_free(stmt);
    TRY(sdb__schema_use(sql->schema, DATABASE_ANY, table, &definition));
    if (!table_is_series(definition)) return SDB_OK;
    for (unsigned i = 0; i < definition->spec->arg_count; i++)
        if (ascii_ncasecmp(definition->spec->args[i], "duplicates", strlen("duplicates")) == 0)
            tally->has_policy = true;
    TRY(sdb__instance_get(sql, &(struct method_ref){.table = definition}, false, &tally->table));
    t = tally->table->instance.self;
    TRY(sdb__series_table_view(t, sql->txns[definition->database], &view));
    t->tally_cutoff = sdb__series_cutoff(&view, view.config.levels);
    t->tally_expired = 0;
    return query_count(sql, table, &tally->rows_before);
}

sdb_status sdb__series_tally_count(struct series_tally *tally, uint64_t inserted)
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

void sdb__series_tally_done(struct series_tally *tally)
{
    if (tally->table) sdb__instance_put(tally->table);
    *tally = (struct series_tally){0};
}
