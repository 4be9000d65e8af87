/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_old_reals.c: rows that were indexed with at most 15 digits of a real.
 *
 * Releases up to 0.6.0 did that, and so did SQLite before 3.52. The migration indexes such rows
 * again. Until then the table stays in use, and only a query with a digit can miss one of them.
 *
 * Costs: one scan of the content, which tokenizes no other row.
 */
#include <assert.h>
#include <math.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/value/real_text.h"
#include "index/kv/core/txn_base.h"
#include "sql-lite-frontend/legacy/schema/outdated.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/models/text/fts_query.h"

size_t sdb__fts_old_real_text(const struct value *value, char to[NUMERAL_MOST])
{
    enum { OLD_DIGITS = 15 };
    const struct real_notation notation = {-4, OLD_DIGITS - 1, .has_point = true,
                                           .has_point_before_e = true};
    char current[NUMERAL_MOST];

    if (value->type != VALUE_REAL || !isfinite(value->r) || value->r == 0) return 0;
    const size_t size = sdb__real_write(to, sdb__real_rounded(value->r, OLD_DIGITS), notation);

    (void)sdb__numeral_write(current, value->r);
    return strcmp(to, current) != 0 ? size : 0;
}

/* ---- finding the rows --------------------------------------------------------------------- */

typedef sdb_status (*old_row_fn)(struct fts_table *table, struct run *run, int64_t rowid,
                                 const struct value *values);

static bool has_old_real(const struct fts_table *table, const struct value *values)
{
    char text[NUMERAL_MOST];

    for (unsigned i = 0; i < table->config.column_count; i++)
        if (!table->config.unindexed[i] && sdb__fts_old_real_text(&values[i], text)) return true;
    return false;
}

static sdb_status visit_next_row(struct fts_rows *rows, const struct fts_row *row, old_row_fn visit)
{
    struct fts_table *table = rows->table;
    bool is_indexed = true;
    int64_t rowid;

    TRY(run_check(rows->run));
    TRY(sdb__fts_rows_next(rows, &rowid, row));
    if (table->instance->method->is_index) {
        const sdb_status status = sdb__fts_content_get(table, rows->run, rowid, row);

        if (status != SDB_OK)
            return status == SDB_NOTFOUND ? sdb__fts_content_missing(table, rowid) : status;
    }
    if (!has_old_real(table, row->values)) return SDB_OK;
    if (table->config.content == FTS_CONTENT_EXTERNAL)
        TRY(sdb__fts_row_exists(table, instance_txn(table->instance, rows->run), rowid,
                                &is_indexed));
    return is_indexed ? visit(table, rows->run, rowid, row->values) : SDB_OK;
}

static sdb_status visit_old_rows(struct fts_table *table, struct run *run, old_row_fn visit)
{
    struct arena texts = {.allocator = table->instance->allocator};
    const struct fts_row row = {.values = table->row, .arena = &texts, .is_localized = true};
    struct fts_rows rows;

    if (table->config.content == FTS_CONTENT_NONE) return SDB_OK;
    sdb_status status = sdb__fts_rows_open(&rows, table, run, FTS_ALL_ROWS);

    /* Without its content table, an FTS table still finds rowids, like a contentless one. */
    if (status == SDB_INVALID && table->config.content == FTS_CONTENT_EXTERNAL) status = SDB_END;
    while (status == SDB_OK) {
        sdb__arena_reset(&texts);
        status = visit_next_row(&rows, &row, visit);
    }
    sdb__fts_rows_close(&rows);
    sdb__arena_done(&texts);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__fts_migrate(struct instance *instance, struct run *run)
{
    assert(instance->txn);
    return visit_old_rows(instance->self, run, sdb__fts_index_row);
}

/* ---- queries before the migration --------------------------------------------------------- */

static bool term_has_digit(const struct text_term *term)
{
    for (; term; term = term->synonym)
        for (uint32_t i = 0; i < term->size; i++)
            if (ascii_is_digit(term->text[i])) return true;
    return false;
}

static bool query_has_digit(const struct text_query *query)
{
    for (uint32_t i = 0; i < query->phrase_count; i++)
        for (uint32_t k = 0; k < query->phrases[i]->term_count; k++)
            if (term_has_digit(&query->phrases[i]->terms[k])) return true;
    return false;
}

sdb_status sdb__fts_awaits_migration(const struct instance *instance, const struct run *run,
                                     bool *out_awaits)
{
    const struct index *index = NULL;
    struct table *table = NULL;

    if (instance->method->is_index)
        TRY(sdb__method_index(instance, run, &index));
    else
        TRY(sdb__schema_use(run->schema, instance->database, instance->name, &table));
    *out_awaits = (index || table) && made_has_old_terms(sdb__lookup_entry(
                                          run->schema, index ? index->table : table, index));
    return SDB_OK;
}

static sdb_status refuse_search(struct fts_table *table, struct run *run, int64_t rowid,
                                const struct value *values)
{
    (void)run;
    (void)values;
    return FAIL(SDB_INVALID, "a search of \"%s\" for digits could miss row %lld, because an "
                "earlier release indexed only 15 digits of a real; run REINDEX",
                table->instance->name, (long long)rowid);
}

sdb_status sdb__fts_check_old_reals(const struct fts_match *match)
{
    struct fts_table *table = match->table;
    bool awaits;

    if (!match->run->schema->outdated_entries || !query_has_digit(match->query)) return SDB_OK;
    const uint64_t snapshot = sdb__txn_base(instance_txn(table->instance, match->run));

    TRY(sdb__fts_awaits_migration(table->instance, match->run, &awaits));
    if (!awaits || (snapshot && snapshot == table->snapshot_without_old_reals)) return SDB_OK;
    TRY(visit_old_rows(table, match->run, refuse_search));
    table->snapshot_without_old_reals = snapshot;
    return SDB_OK;
}
