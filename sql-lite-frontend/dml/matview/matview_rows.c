/* SPDX-License-Identifier: Apache-2.0 */
/* matview_rows.c: the rows of a view, in the order of a walk of its entries or of an index. */
#include "sql-lite-frontend/dml/matview/matview_rows.h"

#include "engine/base/status.h"
#include "engine/value/record.h"
#include "index/kv/core/above.h"

sdb_status sdb__matview_rows_init(struct matview_rows *rows, const sdb_allocator *allocator,
                                  const struct matview_layout *layout, sdb_keyspace *keyspace)
{
    const size_t count = layout->key_count + 1;

    rows->layout = *layout;
    rows->arena.allocator = rows->walk.range.allocator = allocator;
    rows->found.allocator = rows->extremes.allocator = allocator;
    rows->keys = sdb__arena_alloc(&rows->arena, count * sizeof *rows->keys);
    rows->nulls = sdb__arena_alloc(&rows->arena, count * sizeof *rows->nulls);
    rows->key_places = (struct value **)sdb__arena_alloc(&rows->arena,
                                                         count * sizeof(struct value *));
    rows->key_numbers = sdb__arena_alloc(&rows->arena, count * sizeof *rows->key_numbers);
    if (!rows->keys || !rows->nulls || !rows->key_places || !rows->key_numbers) return SDB_NOMEM;
    for (size_t i = 0; i < count; i++) {
        rows->nulls[i] = value_null();
        rows->key_places[i] = &rows->keys[i];
        rows->key_numbers[i] = (uint16_t)i;
    }
    rows->keyspace = keyspace; /* last, because it tells an indexer that this has succeeded */
    return SDB_OK;
}

/* Reads the first entry of the row that an index entry names. */
static sdb_status fetch_indexed(struct matview_rows *rows, sdb_slice key)
{
    const uint8_t *bytes = key.data;
    size_t at = 1;

    for (unsigned i = 0; i < rows->index->count && at < key.size; i++)
        at += sdb__ordered_size(bytes + at, key.size - at, false);
    if (at >= key.size || bytes[at] != MATVIEW_GROUP) return sdb__matview_corrupt();
    TRY(sdb__matview_reader_start(&rows->found, rows->txn, rows->keyspace,
                                  &(sdb_range){.prefix = {bytes + at, key.size - at}}, false));
    return sdb__matview_reader_next(&rows->found, &rows->ahead);
}

static sdb_status next_indexed(struct matview_rows *rows)
{
    sdb_status status = sdb__matview_reader_next(&rows->found, &rows->ahead);

    while (status == SDB_END) {
        struct matview_entry entry;

        TRY(sdb__matview_walk_next(&rows->walk, &entry));
        status = fetch_indexed(rows, entry.key);
        /* A transaction that writes may have removed the row since the walk read ahead. */
        if (status == SDB_END && !sdb__txn_written_bytes(rows->txn))
            return FAIL(SDB_CORRUPT, "index %s lists a row that its view does not have; run "
                        "REINDEX", rows->index->name);
    }
    return status;
}

static sdb_status advance_entry(struct matview_rows *rows)
{
    const sdb_status status = rows->index ? next_indexed(rows)
                                          : sdb__matview_walk_next(&rows->walk, &rows->ahead);

    rows->has_ahead = status == SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

/* A row without a key has no place in the order, and computing its column would fail too. */
static sdb_status require_all_keys(struct matview_rows *rows)
{
    static const uint8_t tag = MATVIEW_FAILED;
    struct matview_entry entry;
    sdb_status status;

    TRY(sdb__matview_reader_start(&rows->found, rows->txn, rows->index->keyspace,
                                  &(sdb_range){.prefix = {&tag, 1}}, false));
    status = sdb__matview_reader_next(&rows->found, &entry);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    return FAIL(SDB_INVALID, "cannot search index %s: its key fails for a row of %s; select all "
                "rows of the view to see the error", rows->index->name, rows->index->table->name);
}

sdb_status sdb__matview_rows_start(struct matview_rows *rows, const struct run *run, sdb_txn *txn,
                                   const struct index *index, const struct matview_order *order)
{
    assert(rows->walk.range.is_shortened == !index);
    rows->txn = txn;
    rows->index = index;
    sdb__matview_reader_stop(&rows->found);
    if (index && *rows->layout.shape == MATVIEW_GROUPS) TRY(require_all_keys(rows));
    TRY(sdb__matview_walk_start(&rows->walk, run, txn, index ? index->keyspace : rows->keyspace,
                                order));
    TRY(advance_entry(rows));
    rows->has_empty_group = !rows->has_ahead && !rows->layout.key_count;
    return SDB_OK;
}

/* Adds up the entries of a group, which differ in the spelling of its keys. */
static sdb_status sum_group(struct matview_rows *rows)
{
    do {
        const struct buffer so_far = rows->counters;

        rows->counters = rows->spare;
        rows->counters.size = 0;
        rows->spare = so_far;
        TRY(sdb__counters_add(rows->arena.allocator, &rows->counters, matview_slice(&so_far),
                              rows->ahead.counters));
        TRY(advance_entry(rows));
    } while (rows->has_ahead && rows->ahead.key.size > rows->identity.size &&
             memcmp(rows->ahead.key.data, rows->identity.data, rows->identity.size) == 0);
    rows->inputs = sdb__counters_rows(matview_slice(&rows->counters));
    return SDB_OK;
}

sdb_status sdb__matview_rows_next(struct matview_rows *rows)
{
    const sdb_allocator *allocator = rows->arena.allocator;
    const unsigned count = rows->layout.key_count;
    const struct matview_entry *first = &rows->ahead;

    if (!rows->has_ahead && !rows->has_empty_group) return SDB_END;
    rows->record.size = rows->identity.size = rows->counters.size = 0;
    if (rows->has_empty_group) { /* aggregates of no rows */
        rows->has_empty_group = false;
        rows->inputs = 0;
        return sdb__matview_group_prefix(allocator, &rows->layout, NULL, 0, &rows->identity);
    }
    TRY(sdb__buffer_append(allocator, &rows->record, first->record.data, first->record.size));
    if (count && (!rows->record.size ||
                  !sdb__record_get(rows->record.data, rows->record.size, rows->key_numbers, count,
                                   rows->nulls, rows->key_places)))
        return sdb__matview_corrupt();
    if (*rows->layout.shape == MATVIEW_GROUPS) {
        TRY(sdb__matview_group_prefix(allocator, &rows->layout, rows->keys, count,
                                      &rows->identity));
        return sum_group(rows);
    }
    TRY(sdb__buffer_append(allocator, &rows->identity, first->key.data, first->key.size));
    rows->inputs = sdb__counters_rows(first->counters);
    return advance_entry(rows);
}

static sdb_status read_extreme(struct matview_rows *rows, unsigned state, bool is_max,
                               struct value *out)
{
    struct matview_entry entry;
    sdb_status status;

    *out = value_null();
    TRY(sdb__matview_extreme_prefix(rows->arena.allocator, matview_slice(&rows->identity), state,
                                    &rows->spare));
    if (rows->is_locked) {
        status = sdb__matview_read_locked_end(&rows->extremes, rows->txn, rows->keyspace,
                                              matview_slice(&rows->spare), is_max, &entry);
    } else {
        TRY(sdb__matview_reader_start(&rows->extremes, rows->txn, rows->keyspace,
                                      &(sdb_range){.prefix = matview_slice(&rows->spare)}, is_max));
        status = sdb__matview_reader_next(&rows->extremes, &entry);
    }
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    return sdb__record_get(entry.record.data, entry.record.size, rows->key_numbers, 1, rows->nulls,
                           &out) ? SDB_OK : sdb__matview_corrupt();
}

sdb_status sdb__matview_rows_column(struct matview_rows *rows, unsigned column, struct arena *texts,
                                    struct value *out)
{
    const unsigned state = (column - rows->layout.key_count) / STATE_RESULTS;
    const unsigned result = (column - rows->layout.key_count) % STATE_RESULTS;

    assert(column < matview_column_count(&rows->layout));
    if (column < rows->layout.key_count)
        *out = rows->keys[column];
    else if (rows->layout.states[state] == STATE_EXTREME)
        TRY(read_extreme(rows, state, result != 0, out));
    else
        return sdb__counters_result(texts, matview_slice(&rows->counters),
                                    (enum state_kind)rows->layout.states[state], state, result,
                                    out);
    return sdb__value_keep(texts, out);
}

void sdb__matview_rows_done(struct matview_rows *rows)
{
    const sdb_allocator *allocator = rows->arena.allocator;

    if (!allocator) return;
    sdb__matview_walk_done(&rows->walk);
    sdb__matview_reader_done(&rows->found);
    sdb__matview_reader_done(&rows->extremes);
    sdb__buffer_done(allocator, &rows->identity);
    sdb__buffer_done(allocator, &rows->record);
    sdb__buffer_done(allocator, &rows->counters);
    sdb__buffer_done(allocator, &rows->spare);
    sdb__arena_done(&rows->arena);
    *rows = (struct matview_rows){0};
}
