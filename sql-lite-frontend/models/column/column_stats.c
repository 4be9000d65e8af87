/* SPDX-License-Identifier: Apache-2.0 */
/*
 * column_stats.c: the table column_stats, with the storage of each column of each column table.
 *
 * It has a row for each combination of column and encoding. A row whose column is NULL counts the
 * deltas of a table. The rowid is listed only if deletes have left gaps, which must be stored.
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/models/column/column_method.h"

enum { STAT_SCHEMA, STAT_TABLE, STAT_COLUMN, STAT_ENCODING, STAT_SEGMENTS, STAT_ROWS, STAT_BYTES,
       STAT_WIDTH };

struct stats_cursor {
    struct arena texts;
    struct value (*rows)[STAT_WIDTH];
    size_t count, capacity, next;
};

struct stats_total {
    uint64_t segments, rows, bytes;
};

static sdb_status add_row(struct stats_cursor *c, const struct table *table, const char *column,
                          const char *encoding, struct stats_total total)
{
    const char *const texts[STAT_SEGMENTS] = {table->schema, table->name, column, encoding};
    struct value *row;

    TRY(sdb__mem_reserve(c->texts.allocator, &c->rows, &c->capacity, c->count + 1,
                         sizeof *c->rows));
    row = c->rows[c->count++];
    for (unsigned i = 0; i < STAT_SEGMENTS; i++) {
        row[i] = texts[i] ? value_text(texts[i], strlen(texts[i])) : value_null();
        TRY(sdb__value_keep(&c->texts, &row[i]));
    }
    row[STAT_SEGMENTS] = value_int((int64_t)total.segments);
    row[STAT_ROWS] = value_int((int64_t)total.rows);
    row[STAT_BYTES] = value_int((int64_t)total.bytes);
    return SDB_OK;
}

/* A group that is older than the column stores nothing for it, as if it were a constant. */
static sdb_status add_column(struct stats_cursor *c, const struct table *table,
                             const struct column_view *view, int column)
{
    static const char *const names[ENCODING_COUNT] = {
        [ENCODING_CONSTANT] = "constant",     [ENCODING_BITPACK] = "bit-packing",
        [ENCODING_DELTA] = "delta",           [ENCODING_RLE] = "run-length",
        [ENCODING_DICTIONARY] = "dictionary", [ENCODING_ALP] = "ALP",
        [ENCODING_FSST] = "FSST",             [ENCODING_PLAIN] = "plain"};
    struct stats_total totals[ENCODING_COUNT] = {{0}};

    for (size_t g = 0; g < view->group_count; g++) {
        const struct stored_segment *segment = &view->groups[g].segments[column];
        struct stats_total *total = &totals[segment->encoding];

        if (column == ROWID && !segment->size) continue;
        total->segments++;
        total->rows += view->groups[g].rows;
        total->bytes += segment->size;
    }
    for (unsigned e = 0; e < ENCODING_COUNT; e++)
        if (totals[e].segments)
            TRY(add_row(c, table, column == ROWID ? "rowid" : table->columns[column].name, names[e],
                        totals[e]));
    return SDB_OK;
}

static sdb_status add_table(struct stats_cursor *c, struct run *run, const struct table *table)
{
    struct stats_total deltas = {0};
    struct instance *instance;
    struct column_view view;
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb__method_use(run, table->schema, table->name, &instance));
    txn = instance_txn(instance, run);
    status = sdb__column_instance_view(instance, txn, 1, INT64_MAX, &view);
    for (int i = ROWID; i < (int)table->column_count && status == SDB_OK; i++)
        status = add_column(c, table, &view, i);
    if (status == SDB_OK)
        status = sdb__column_count_deltas(view.model, txn, &deltas.rows, &deltas.bytes);
    if (status == SDB_OK && deltas.rows) status = add_row(c, table, NULL, "unmerged", deltas);
    sdb__column_view_close(&view);
    sdb__method_unuse(instance);
    return status;
}

static sdb_status stats_open(struct instance *instance, bool is_new)
{
    (void)is_new;
    return sdb__method_declare(instance, "CREATE TABLE x(schema_name TEXT, table_name TEXT, "
                                         "column_name TEXT, encoding TEXT, segments INTEGER, "
                                         "row_count INTEGER, bytes INTEGER)");
}

static void stats_close(struct instance *instance) { (void)instance; }

static sdb_status stats_plan(struct instance *instance, struct method_path *path)
{
    (void)instance;
    path->rows = path->cost = path->table_rows;
    return SDB_OK;
}

static sdb_status stats_start(struct instance *instance, const struct method_scan *scan,
                              void **cursor)
{
    struct stats_cursor *c = *cursor;

    if (!c) *cursor = c = sdb__mem_zalloc(instance->allocator, 1, sizeof *c);
    if (!c) return SDB_NOMEM;
    c->texts.allocator = instance->allocator;
    sdb__arena_reset(&c->texts);
    c->count = c->next = 0;
    TRY(sdb__schema_parse(scan->run->schema, NULL));
    for (const struct table *t = scan->run->schema->tables; t; t = t->next)
        if (table_is_columnar(t)) TRY(add_table(c, scan->run, t));
    return SDB_OK;
}

static sdb_status stats_next(void *cursor, struct method_batch *batch)
{
    struct stats_cursor *c = cursor;

    for (; batch->count < batch->want && c->next < c->count; batch->count++, c->next++) {
        for (unsigned i = 0; i < STAT_WIDTH; i++)
            if (batch->columns[i]) batch->columns[i][batch->count] = c->rows[c->next][i];
        batch->rowids[batch->count] = (int64_t)c->next + 1;
    }
    return batch->count ? SDB_OK : SDB_END;
}

static void stats_close_cursor(void *cursor)
{
    struct stats_cursor *c = cursor;
    const sdb_allocator *allocator = c->texts.allocator;

    sdb__arena_done(&c->texts);
    sdb__mem_free(allocator, c->rows);
    sdb__mem_free(allocator, c);
}

const struct method sdb__column_stats_method = {
    .name = "column_stats",
    .is_eponymous_only = true,
    .open = stats_open,
    .close = stats_close,
    .plan = stats_plan,
    .start = stats_start,
    .next = stats_next,
    .close_cursor = stats_close_cursor,
};
