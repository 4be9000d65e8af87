/* SPDX-License-Identifier: Apache-2.0 */
/* stored_row.c: loads, stores and moves a table's row together with its chunks (chunks.h). */
#include <assert.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/large_row.h"

sdb_status sdb__row_fail_corrupt(const struct table *table)
{
    return FAIL(SDB_CORRUPT, "table \"%s\" has a corrupt row; run sdb check and restore a backup",
                table->name);
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status decode_and_keep(const struct table *table, sdb_slice record,
                                  const struct record_columns *columns, struct arena *arena)
{
    if (!sdb__record_get_stored(record, columns)) return sdb__row_fail_corrupt(table);
    for (unsigned i = 0; i < columns->count; i++)
        if (!value_is_reference(columns->out[i])) TRY(sdb__value_keep(arena, columns->out[i]));
    return SDB_OK;
}

sdb_status sdb__row_load(struct chunked_row *row, sdb_slice record,
                         const struct record_columns *columns, struct arena *arena)
{
    struct value key = value_blob(row->key.data, row->key.size);

    if (sdb__record_get(record.data, record.size, columns->wanted, columns->count, columns->missing,
                        columns->out))
        return SDB_OK;
    TRY(decode_and_keep(row->table, record, columns, arena));
    TRY(sdb__value_keep(arena, &key));
    row->key.data = key.data;
    for (unsigned i = 0; i < columns->count; i++) {
        struct value *v = columns->out[i];

        if (!row->needs || row->needs[columns->wanted[i]])
            TRY(sdb__chunks_load(row, arena, v));
        else if (value_is_reference(v))
            *v = chunk_stand_in(v);
    }
    return SDB_OK;
}

/* Describes all columns of a table, to be read into `out`. */
static sdb_status list_all_columns(const struct table *table, struct arena *arena,
                                   struct value *out, struct record_columns *out_columns)
{
    const unsigned count = table->column_count;
    uint16_t *wanted = sdb__arena_alloc(arena, count * sizeof *wanted);
    struct value **at = (struct value **)sdb__arena_alloc(arena, count * sizeof(struct value *));

    if (!wanted || !at) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++) {
        wanted[i] = (uint16_t)i;
        out[i] = table->columns[i].missing;
        at[i] = &out[i];
    }
    *out_columns = (struct record_columns){wanted, count, out, at};
    return SDB_OK;
}

sdb_status sdb__row_decode(const struct table *table, sdb_slice record, struct arena *arena,
                           struct value *out)
{
    struct record_columns columns;

    TRY(list_all_columns(table, arena, out, &columns));
    return decode_and_keep(table, record, &columns, arena);
}

/* ---- writing ------------------------------------------------------------------------------ */

static bool is_large_value(const struct value *v)
{
    return value_is_reference(v) || (value_is_bytes(v) && v->size >= CHUNKED_VALUE_MIN);
}

static bool uses_slot(const struct value *values, unsigned count, unsigned slot)
{
    for (unsigned i = 0; i < count; i++)
        if (value_is_reference(&values[i]) && values[i].spare == slot) return true;
    return false;
}

/* A value takes over the slot of the one that it replaces, whose equal chunks then stay. */
static sdb_status store_value(struct chunked_row *row, const struct value *old,
                              struct value *values, unsigned count, unsigned column)
{
    const unsigned old_count = old ? row->table->column_count : 0;
    uint16_t slot = (uint16_t)column;

    if (old && value_is_reference(&old[column]) && !uses_slot(values, count, old[column].spare))
        return sdb__chunks_store(row, &old[column], old[column].spare, &values[column]);
    while (uses_slot(values, count, slot) || uses_slot(old, old_count, slot)) slot++;
    return sdb__chunks_store(row, NULL, slot, &values[column]);
}

static sdb_status place_values(struct chunked_row *row, const struct value *old,
                               struct value *values, unsigned count, struct arena *arena)
{
    unsigned first = 0;
    bool is_allowed;

    while (first < count && !is_large_value(&values[first])) first++;
    if (first == count) return SDB_OK;
    TRY(sdb__chunks_prepare(row, &is_allowed));
    for (unsigned i = first; i < count; i++) {
        if (!is_allowed)
            TRY(sdb__chunks_load(row, arena, &values[i]));
        else if (is_large_value(&values[i]) && !value_is_reference(&values[i]))
            TRY(store_value(row, old, values, count, i));
    }
    return SDB_OK;
}

sdb_status sdb__row_store(struct chunked_row *row, const struct value *old, struct value *values,
                          unsigned count, struct arena *arena, struct buffer *record)
{
    assert(count <= row->table->column_count);
    TRY(place_values(row, old, values, count, arena));
    for (unsigned i = 0; old && i < row->table->column_count; i++)
        if (value_is_reference(&old[i]) && !uses_slot(values, count, old[i].spare))
            TRY(sdb__chunks_delete(row, &old[i]));
    record->size = 0;
    TRY(sdb__record_put_stored(arena->allocator, record, values, count));
    TRY(sdb__large_row_seal(arena->allocator, row->key, record));
    return sdb_put(row->txn, row->table->keyspace, row->key,
                   (sdb_slice){record->data, record->size});
}

/* SDB_OK: the row is large, and has no reference. SDB_END: it has to be decoded. */
static sdb_status rule_out_references(const struct chunked_row *row, struct arena *arena,
                                      struct value *scratch)
{
    struct large_row large = {.txn = row->txn, .keyspace = row->table->keyspace, .key = row->key};
    struct record_columns columns;
    unsigned found;

    TRY(sdb__large_row_open(&large));
    if (!large.has_checksums) return SDB_END;
    TRY(list_all_columns(row->table, arena, scratch, &columns));
    return sdb__large_row_outline(&large, &columns, &found);
}

sdb_status sdb__row_read_references(const struct chunked_row *row, struct arena *arena,
                                    struct value **out_values)
{
    struct value *old = sdb__arena_alloc(arena, row->table->column_count * sizeof *old);
    sdb_slice record;
    sdb_status status;

    *out_values = NULL;
    if (!old) return SDB_NOMEM;
    status = sdb__get_unless_large(row->txn, row->table->keyspace, row->key, &record);
    if (status == SDB_OK && !record.size) {
        status = rule_out_references(row, arena, old);
        if (status != SDB_END) return status;
        status = sdb_get(row->txn, row->table->keyspace, row->key, &record);
    }
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    *out_values = old;
    return sdb__row_decode(row->table, record, arena, old);
}

sdb_status sdb__row_delete_chunks(struct chunked_row *row, struct arena *arena)
{
    struct value *old;

    TRY(sdb__row_read_references(row, arena, &old));
    for (unsigned i = 0; old && i < row->table->column_count; i++)
        if (value_is_reference(&old[i])) TRY(sdb__chunks_delete(row, &old[i]));
    return SDB_OK;
}

static sdb_status move_row(struct chunked_row *row, sdb_slice record, sdb_slice to,
                           struct arena *arena, struct buffer *scratch)
{
    const unsigned count = row->table->column_count;
    struct value *values = sdb__arena_alloc(arena, count * sizeof *values);
    bool has_chunks = false;

    if (!values) return SDB_NOMEM;
    TRY(sdb__row_decode(row->table, record, arena, values));
    for (unsigned i = 0; i < count; i++) {
        const struct value stored = values[i];

        if (!value_is_reference(&stored)) continue;
        has_chunks = true;
        TRY(sdb__chunks_load(row, arena, &values[i]));
        TRY(sdb__chunks_delete(row, &stored));
    }
    TRY(sdb_del(row->txn, row->table->keyspace, row->key));
    row->key = to;
    return has_chunks ? sdb__row_store(row, NULL, values, count, arena, scratch)
                      : sdb_put(row->txn, row->table->keyspace, to, record);
}

sdb_status sdb__row_move(struct chunked_row *row, sdb_slice record, sdb_slice to,
                         const sdb_allocator *allocator)
{
    struct arena arena = {.allocator = allocator};
    struct buffer scratch = {0};
    const sdb_status status = move_row(row, record, to, &arena, &scratch);

    sdb__buffer_done(allocator, &scratch);
    sdb__arena_done(&arena);
    return status;
}
