/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_content.c: the text of documents, wherever it is kept (enum fts_content).
 *
 * A contentless table has rowids and NULL columns. With contentless_unindexed it also has records,
 * in which the indexed columns are NULL.
 */
#include <inttypes.h>

#include "engine/base/status.h"
#include "engine/value/record.h"
#include "index/model/model.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/expr/name_guard.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "sql-lite-frontend/models/text/fts_locale.h"
#include "sql-lite-frontend/models/text/fts_table.h"

static sdb_status set_column(const struct fts_row *row, unsigned column, struct value value)
{
    row->values[column] = !row->needed || row->needed[column] ? value : value_null();
    return sdb__value_keep(row->arena, &row->values[column]);
}

static void set_nulls(const struct fts_table *table, const struct fts_row *row)
{
    for (unsigned i = 0; i < fts_row_width(&table->config); i++) row->values[i] = value_null();
}

sdb_status sdb__fts_content_missing(const struct fts_table *table, int64_t rowid)
{
    const struct instance *instance = table->instance;
    const char *name = instance->method->is_index ? instance->table : instance->name;

    if (table->config.content == FTS_CONTENT_EXTERNAL) name = table->config.content_table;
    return FAIL(SDB_CORRUPT, "fts5: missing row %" PRId64 " from content table '%s'.'%s'", rowid,
                instance->schema, name);
}

/* ---- records ------------------------------------------------------------------------------ */

static sdb_keyspace *records(const struct fts_table *table)
{
    return table->instance->keyspaces[1];
}

static sdb_status damaged_record(const struct fts_table *table)
{
    return FAIL(SDB_CORRUPT, "fts5 table %s has a damaged row", table->instance->name);
}

static sdb_status decode_record(struct fts_table *table, sdb_slice record,
                                const struct fts_row *row)
{
    const unsigned count = fts_row_width(&table->config);
    const unsigned width = row->is_localized ? fts_record_width(&table->config) : count;

    for (unsigned i = 0; i < width; i++) table->row[i] = value_null();
    if (!sdb__record_get(record.data, record.size, table->numbers, width, table->row,
                         table->fields))
        return damaged_record(table);
    for (unsigned i = count; i < width; i++)
        TRY(sdb__fts_locale_attach(row->arena, &table->row[i], &table->row[i - count]));
    for (unsigned i = 0; i < count; i++) TRY(set_column(row, i, table->row[i]));
    return SDB_OK;
}

static sdb_status get_record(struct fts_table *table, sdb_txn *txn, int64_t rowid, sdb_slice *out)
{
    uint8_t key[ROW_NUMBER_SIZE];

    put_row_number(key, rowid);
    return sdb_get(txn, records(table), (sdb_slice){key, sizeof key}, out);
}

/* Fills table->row with the texts and their locales. Returns how many values the record needs. */
static unsigned separate_locales(struct fts_table *table, const struct value *values)
{
    const unsigned count = table->config.column_count;
    unsigned width = count;

    for (unsigned i = 0; i < count; i++) {
        const char *locale;

        table->row[i] = values[i];
        locale = sdb__fts_locale_take(&table->row[i]);
        table->row[count + i] = value_null();
        if (!locale || table->config.unindexed[i]) continue;
        table->row[count + i] = value_text(locale, strlen(locale));
        width = count + i + 1;
    }
    return width;
}

sdb_status sdb__fts_record_put(struct fts_table *table, int64_t rowid, const struct value *values)
{
    const struct fts_config *config = &table->config;
    unsigned width = fts_row_width(config);
    uint8_t key[ROW_NUMBER_SIZE];

    if (config->content == FTS_CONTENT_NONE) {
        for (unsigned i = 0; i < config->column_count; i++)
            table->row[i] = config->unindexed[i] ? values[i] : value_null();
        values = table->row;
    }
    if (config->locale) {
        width = separate_locales(table, values);
        values = table->row;
    }
    put_row_number(key, rowid);
    table->record.size = 0;
    TRY(sdb__record_put(table->instance->allocator, &table->record, values, width));
    return sdb_put(table->instance->txn, records(table), (sdb_slice){key, sizeof key},
                   (sdb_slice){table->record.data, table->record.size});
}

sdb_status sdb__fts_record_delete(struct fts_table *table, int64_t rowid)
{
    uint8_t key[ROW_NUMBER_SIZE];
    sdb_status status;

    put_row_number(key, rowid);
    status = sdb_del(table->instance->txn, records(table), (sdb_slice){key, sizeof key});
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status open_records(struct fts_table *table, sdb_txn *txn, struct fts_range range,
                               sdb_cursor **out)
{
    uint8_t min[ROW_NUMBER_SIZE], max[ROW_NUMBER_SIZE + 1] = {0};
    const sdb_slice lower = {min, sizeof min}, upper = {max, sizeof max};

    put_row_number(min, range.min);
    put_row_number(max, range.max);
    return sdb_cursor_open(txn, records(table), &(sdb_range){.lower = &lower, .upper = &upper},
                           out);
}

static sdb_status step_records(const struct fts_table *table, sdb_cursor *cursor, bool descending,
                               int64_t *out_rowid, sdb_slice *out_record)
{
    sdb_slice key;

    TRY(descending ? sdb_cursor_prev(cursor, &key, out_record)
                   : sdb_cursor_next(cursor, &key, out_record));
    if (key.size != ROW_NUMBER_SIZE) return damaged_record(table);
    *out_rowid = get_row_number(key.data);
    return SDB_OK;
}

/* ---- external content --------------------------------------------------------------------- */

sdb_status sdb__fts_check_recursion(const struct fts_table *table)
{
    if (!table->is_in_content) return SDB_OK;
    return FAIL(SDB_INVALID, "recursively defined fts5 content table");
}

static void add_content_column(struct sql_text *text, const char *before, const char *name)
{
    sdb__text_add(text, before);
    sdb__text_add(text, "T.");
    sdb__text_name(text, name);
}

/* Prepares a query of the rowid and the text columns. `filter` and `order` may be NULL. */
static sdb_status prepare_external(struct fts_table *table, const char *filter, const char *order,
                                   sdb_stmt **out)
{
    const struct fts_config *config = &table->config;
    struct sql_text text = {.allocator = table->instance->allocator};
    sdb_status status;

    TRY(sdb__fts_check_recursion(table));
    add_content_column(&text, "SELECT ", config->content_rowid);
    for (unsigned i = 0; i < fts_row_width(config); i++)
        add_content_column(&text, ", ", fts_row_name(config, i));
    sdb__text_add(&text, " FROM ");
    sdb__text_place(&text, table->instance->schema, config->content_table);
    sdb__text_add(&text, " AS T");
    if (filter) {
        add_content_column(&text, " WHERE ", config->content_rowid);
        sdb__text_add(&text, filter);
    }
    if (order) {
        add_content_column(&text, " ORDER BY ", config->content_rowid);
        sdb__text_add(&text, order);
    }
    sdb__text_add_bytes(&text, "", 1);
    status = text.status;
    table->is_in_content = true;
    if (status == SDB_OK)
        status = sdb__method_prepare(table->instance, (const char *)text.buffer.data, out);
    table->is_in_content = false;
    sdb__buffer_done(text.allocator, &text.buffer);
    return status;
}

void sdb__fts_content_guard(struct fts_table *table)
{
    sdb_stmt *stmt = NULL;
    sdb_status status;

    if (table->config.content != FTS_CONTENT_EXTERNAL || !sdb__guard_is_for_statement()) return;
    ASIDE(status = prepare_external(table, NULL, NULL, &stmt));
    if (status == SDB_OK) sdb_stmt_free(stmt);
    else sdb__guard_trip();
}

static sdb_status step_external(struct fts_table *table, struct run *run, sdb_stmt *stmt,
                                const struct fts_row *row)
{
    sdb_status status;

    table->is_in_content = true;
    status = sdb__method_step(run, stmt);
    table->is_in_content = false;
    for (unsigned i = 0; status == SDB_OK && i < fts_row_width(&table->config); i++) {
        struct value value = *sdb__method_column(stmt, i + 1);

        if (table->config.locale && !row->is_localized) (void)sdb__fts_locale_take(&value);
        status = set_column(row, i, value);
    }
    return status;
}

static sdb_status get_external(struct fts_table *table, struct run *run, int64_t rowid,
                               const struct fts_row *row)
{
    sdb_status status;

    TRY(sdb__fts_check_recursion(table));
    if (!table->lookup) TRY(prepare_external(table, " = ?1", NULL, &table->lookup));
    TRY(sdb_stmt_bind_int(table->lookup, 1, rowid));
    status = step_external(table, run, table->lookup, row);
    sdb_stmt_reset(table->lookup);
    return status == SDB_END ? SDB_NOTFOUND : status;
}

static sdb_status open_external(struct fts_rows *rows)
{
    const struct fts_range *range = &rows->range;
    const bool is_bounded = range->min != INT64_MIN || range->max != INT64_MAX;

    TRY(prepare_external(rows->table, is_bounded ? " BETWEEN ?1 AND ?2" : NULL,
                         range->descending ? " DESC" : " ASC", &rows->external));
    if (!is_bounded) return SDB_OK;
    TRY(sdb_stmt_bind_int(rows->external, 1, range->min));
    return sdb_stmt_bind_int(rows->external, 2, range->max);
}

/* ---- rowids of the index ------------------------------------------------------------------ */

/* The first live rowid of a segment within a range, in the range's direction. */
static bool segment_first(const struct inv_segment *segment, const struct fts_range *range,
                          int64_t *out_rowid)
{
    const int64_t step = range->descending ? -1 : 1;
    int64_t at;

    if (!segment->live_count) return false;
    if (!range->descending)
        at = sdb__inv_segment_seek(segment, range->min);
    else if (range->max == INT64_MAX)
        at = (int64_t)segment->doc_count - 1;
    else
        at = (int64_t)sdb__inv_segment_seek(segment, range->max + 1) - 1;
    for (; at >= 0 && at < segment->doc_count; at += step) {
        *out_rowid = inv_segment_rowid(segment, (uint32_t)at);
        if (*out_rowid < range->min || *out_rowid > range->max) return false;
        if (!inv_segment_is_deleted(segment, (uint32_t)at)) return true;
    }
    return false;
}

sdb_status sdb__fts_take_rowid(const struct inv_reader *reader, struct fts_range *range,
                               int64_t *out_rowid)
{
    struct fts_range better = *range; /* each find bounds the search of the other segments */
    bool found = false;

    for (size_t i = 0; i < reader->segment_count; i++) {
        int64_t rowid;

        if (!segment_first(&reader->segments[i], &better, &rowid)) continue;
        *(range->descending ? &better.min : &better.max) = *out_rowid = rowid;
        found = true;
    }
    if (!found) return SDB_END;
    sdb__fts_range_pass(range, *out_rowid);
    return SDB_OK;
}

void sdb__fts_range_pass(struct fts_range *range, int64_t rowid)
{
    if (rowid == (range->descending ? range->min : range->max))
        *range = (struct fts_range){1, 0, range->descending};
    else if (range->descending)
        range->max = rowid - 1;
    else
        range->min = rowid + 1;
}

uint32_t sdb__fts_row_tokens(const struct inv_reader *reader, int64_t rowid, int column)
{
    uint32_t ordinal;
    const struct inv_segment *segment = sdb__inv_reader_find(reader, rowid, &ordinal);

    if (!segment) return 0;
    return column < 0 ? segment->lengths[ordinal]
                      : sdb__inv_segment_column_length(segment, ordinal, (uint32_t)column);
}

static sdb_status find_highest(struct fts_table *table, int64_t *out_rowid)
{
    struct fts_range all = {INT64_MIN, INT64_MAX, true};
    struct inv_reader *reader;
    sdb_cursor *cursor;
    sdb_status status;

    if (fts_has_records(table)) {
        TRY(open_records(table, table->instance->txn, all, &cursor));
        status = step_records(table, cursor, true, out_rowid, NULL);
        sdb_cursor_close(cursor);
    } else {
        TRY(sdb__fts_reader(table, table->instance->txn, &reader));
        status = sdb__fts_take_rowid(reader, &all, out_rowid);
        sdb__inv_reader_close(reader);
    }
    return status;
}

/* The read is untracked: two inserts conflict only if they end up with the same rowid. */
sdb_status sdb__fts_highest_rowid(struct fts_table *table, int64_t *out_rowid)
{
    const unsigned saved = sdb__model_untracked_begin(table->instance->txn);
    const sdb_status status = find_highest(table, out_rowid);

    sdb__model_untracked_end(table->instance->txn, saved);
    return status;
}

/* ---- one row ------------------------------------------------------------------------------ */

sdb_status sdb__fts_row_exists(struct fts_table *table, sdb_txn *txn, int64_t rowid,
                               bool *out_found)
{
    struct inv_reader *reader;
    uint32_t ordinal;

    if (fts_has_records(table)) {
        sdb_slice record;
        const sdb_status status = get_record(table, txn, rowid, &record);

        *out_found = status == SDB_OK;
        return status == SDB_NOTFOUND ? SDB_OK : status;
    }
    if (table->writer && txn == table->instance->txn)
        return sdb__inv_writer_contains(table->writer, rowid, out_found);
    TRY(sdb__fts_reader(table, txn, &reader));
    *out_found = sdb__inv_reader_find(reader, rowid, &ordinal) != NULL;
    sdb__inv_reader_close(reader);
    return SDB_OK;
}

sdb_status sdb__fts_content_get(struct fts_table *table, struct run *run, int64_t rowid,
                                const struct fts_row *row)
{
    const struct value *keys;
    sdb_slice record;

    if (fts_has_records(table)) {
        TRY(get_record(table, instance_txn(table->instance, run), rowid, &record));
        return decode_record(table, record, row);
    }
    if (table->config.content == FTS_CONTENT_EXTERNAL) return get_external(table, run, rowid, row);
    if (table->config.content == FTS_CONTENT_NONE) {
        set_nulls(table, row);
        return SDB_OK;
    }
    TRY(sdb__method_read_keys(table->instance, run, rowid, &keys));
    for (unsigned i = 0; i < table->config.column_count; i++) TRY(set_column(row, i, keys[i]));
    return SDB_OK;
}

/* ---- all rows ----------------------------------------------------------------------------- */

sdb_status sdb__fts_rows_open(struct fts_rows *rows, struct fts_table *table, struct run *run,
                              struct fts_range range)
{
    sdb_txn *txn = instance_txn(table->instance, run);

    *rows = (struct fts_rows){.table = table, .run = run, .range = range};
    if (fts_has_records(table)) return open_records(table, txn, range, &rows->records);
    if (table->config.content == FTS_CONTENT_EXTERNAL) return open_external(rows);
    return sdb__fts_reader(table, txn, &rows->reader);
}

sdb_status sdb__fts_rows_next(struct fts_rows *rows, int64_t *out_rowid, const struct fts_row *row)
{
    struct fts_range *range = &rows->range;
    sdb_slice record;

    if (rows->records) {
        TRY(step_records(rows->table, rows->records, range->descending, out_rowid, &record));
        return decode_record(rows->table, record, row);
    }
    if (rows->external) {
        TRY(sdb__fts_check_recursion(rows->table));
        TRY(step_external(rows->table, rows->run, rows->external, row));
        *out_rowid = sdb__value_integer(sdb__method_column(rows->external, 0));
        return SDB_OK;
    }
    set_nulls(rows->table, row);
    return sdb__fts_take_rowid(rows->reader, range, out_rowid);
}

void sdb__fts_rows_close(struct fts_rows *rows)
{
    sdb_cursor_close(rows->records);
    sdb_stmt_free(rows->external);
    sdb__inv_reader_close(rows->reader);
    *rows = (struct fts_rows){0};
}
