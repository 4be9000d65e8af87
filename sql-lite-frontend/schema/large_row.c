/* SPDX-License-Identifier: Apache-2.0 */
/* large_row.c: the block checksums of a large row, and reads that verify them. */
#include "sql-lite-frontend/schema/large_row.h"

#include <assert.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum { BLOCK_SUM_BYTES = 8, BLOCKS_PER_READ = 64 };
_Static_assert((int)LARGE_ROW_MIN == (int)LARGE_VALUE_MIN, "readers omit the rows with checksums");

static uint64_t count_row_blocks(uint64_t size, uint64_t block_size)
{
    return (size + block_size - 1) / block_size;
}

/* The checksum of the block at `data`. It is shorter if only `left` bytes remain. */
static uint64_t row_block_sum(sdb_slice key, uint64_t block, const uint8_t *data, size_t left)
{
    return sdb__digest(data, left < LARGE_ROW_BLOCK ? left : LARGE_ROW_BLOCK,
                       sdb__digest(key.data, key.size, block));
}

sdb_status sdb__large_row_seal(const sdb_allocator *allocator, sdb_slice key, struct buffer *record)
{
    const size_t size = record->size;
    const size_t sealed = size + BLOCK_SUM_BYTES * (size_t)count_row_blocks(size, LARGE_ROW_BLOCK);

    if (size < LARGE_ROW_MIN || sealed > SDB_VALUE_MAX) return SDB_OK;
    TRY(sdb__buffer_reserve(allocator, record, sealed));
    for (size_t at = 0; at < size; at += LARGE_ROW_BLOCK, record->size += BLOCK_SUM_BYTES)
        put_u64(record->data + record->size,
                row_block_sum(key, at / LARGE_ROW_BLOCK, record->data + at, size - at));
    return SDB_OK;
}

static sdb_status read_stored_bytes(const struct large_row *row, uint64_t offset, size_t size,
                                    sdb_slice *out)
{
    struct large_value stored;

    TRY(sdb__get_part(row->txn, row->keyspace, row->key, offset, size, out, &stored));
    return stored.size == row->stored.size && out->size == size ? SDB_OK : SDB_END;
}

/* Makes row->part the blocks of a range, or the first BLOCKS_PER_READ of them. */
static sdb_status load_row_blocks(struct large_row *row, uint64_t offset, uint64_t end)
{
    const uint64_t first = offset / LARGE_ROW_BLOCK, start = first * LARGE_ROW_BLOCK;
    size_t count = (size_t)(count_row_blocks(end, LARGE_ROW_BLOCK) - first), size;
    uint8_t sums[BLOCKS_PER_READ][BLOCK_SUM_BYTES];
    const bool verifies = row->has_checksums;
    sdb_slice part;

    if (count > BLOCKS_PER_READ) count = BLOCKS_PER_READ;
    size = count * LARGE_ROW_BLOCK;
    if (size > row->size - start) size = (size_t)(row->size - start);
    row->part.size = 0;
    if (verifies) {
        TRY(read_stored_bytes(row, row->size + first * BLOCK_SUM_BYTES, count * BLOCK_SUM_BYTES,
                              &part));
        memcpy(sums, part.data, part.size);
    }
    TRY(read_stored_bytes(row, start, size, &part));
    for (size_t i = 0, at = 0; verifies && i < count; i++, at += LARGE_ROW_BLOCK)
        if (row_block_sum(row->key, first + i, (const uint8_t *)part.data + at, size - at) !=
                get_u64(sums[i]) && !MUTANT(row_block_not_verified))
            return SDB_END;
    row->part = part;
    row->part_at = start;
    return SDB_OK;
}

/* Returns bytes from `offset` on: at least `size`, unless the record or one read ends before. */
static sdb_status view_row_range(struct large_row *row, uint64_t offset, size_t size,
                                 sdb_slice *out)
{
    const uint64_t end = offset + size < row->size ? offset + size : row->size;

    assert(offset < row->size);
    if (offset < row->part_at || end > row->part_at + row->part.size)
        TRY(load_row_blocks(row, offset, end));
    offset -= row->part_at;
    *out = (sdb_slice){(const uint8_t *)row->part.data + offset, row->part.size - (size_t)offset};
    return SDB_OK;
}

sdb_status sdb__large_row_open(struct large_row *row)
{
    sdb_status status;

    row->has_checksums = false;
    TRY(sdb__get_part(row->txn, row->keyspace, row->key, 0, 0, &row->part, &row->stored));
    if (row->stored.size < LARGE_ROW_MIN) return SDB_END;
    row->size = row->stored.size - BLOCK_SUM_BYTES * count_row_blocks(
                                       row->stored.size, LARGE_ROW_BLOCK + BLOCK_SUM_BYTES);
    row->has_checksums = true;
    status = load_row_blocks(row, 0, LARGE_ROW_BLOCK);
    if (status != SDB_END) return status;
    row->size = row->stored.size;
    row->has_checksums = false;
    return SDB_OK;
}

static sdb_status read_record_piece(void *row, uint64_t offset, sdb_slice *out)
{
    return view_row_range(row, offset, VARINT_MAX, out);
}

sdb_status sdb__large_row_outline(struct large_row *row, const struct record_columns *columns,
                                  unsigned *out_found)
{
    return sdb__record_outline(&(struct record_reader){read_record_piece, row, row->size}, columns,
                               out_found);
}

sdb_status sdb__large_row_read(struct large_row *row, uint64_t offset, void *to, size_t size)
{
    sdb_slice piece;

    if (!row->has_checksums) return SDB_END;
    for (size_t done = 0; done < size; done += piece.size) {
        TRY(view_row_range(row, offset + done, size - done, &piece));
        if (piece.size > size - done) piece.size = size - done;
        memcpy((uint8_t *)to + done, piece.data, piece.size);
    }
    return SDB_OK;
}

sdb_status sdb__large_row_load(struct large_row *row, struct arena *arena, struct value *v)
{
    const uint64_t offset = (uint64_t)v->i;
    uint8_t *data;

    if (!value_is_bytes(v)) return SDB_OK;
    v->data = (const uint8_t *)"";
    if (!v->size) return SDB_OK;
    v->data = data = sdb__arena_alloc(arena, v->size);
    return data ? sdb__large_row_read(row, offset, data, v->size) : SDB_NOMEM;
}
