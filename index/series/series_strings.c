/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_strings.c: string metrics, in memory and as the dictionary of a chunk's column.
 *
 * The cell of a string has its offset and size in the rows' `texts`. Cells may share those bytes.
 */
#include <assert.h>

#include "engine/base/bytes.h"
#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "index/series/series_rows.h"

sdb_status sdb__series_keep_string(const sdb_allocator *allocator, struct buffer *texts,
                                   sdb_slice text, union series_cell *out)
{
    assert(text.size <= SERIES_STRING_MAX);
    out->i = (int64_t)((uint64_t)texts->size << STRING_SIZE_BITS | text.size);
    return sdb__buffer_append(allocator, texts, text.data, text.size);
}

sdb_status sdb__series_adopt_strings(struct series_rows *rows, const struct buffer *texts,
                                     unsigned column, size_t from, size_t to)
{
    union series_cell *cells = rows_cells(rows, column), source = {0}, copy = {0};

    rows->is_string[column / 8] |= (uint8_t)(1u << column % 8);
    rows->has_strings = true;
    for (size_t i = from; i < to; i++) {
        if (cells[i].i && cells[i].i != source.i) {
            source = cells[i];
            TRY(sdb__series_keep_string(rows->allocator, &rows->texts, cell_string(texts, source),
                                        &copy));
        }
        if (cells[i].i) cells[i] = copy;
    }
    return SDB_OK;
}

size_t sdb__series_chunk_rows(const struct series_rows *rows, size_t from, size_t count)
{
    size_t bytes = 0;

    for (size_t i = 0; rows->has_strings && i < count; i++) {
        for (unsigned c = 0; c < rows->width; c++)
            if (rows_is_string(rows, c))
                bytes += cell_string(&rows->texts, rows_cells(rows, c)[from + i]).size;
        if (i && bytes > CHUNK_STRING_BYTES) return i;
    }
    return count;
}

/* ---- dictionaries ------------------------------------------------------------------------- */

/* Numbers the distinct texts, and returns their count. Not inlined, for the size of its frame. */
static APART uint16_t assign_codes(const struct buffer *texts, const union series_cell *values,
                                   size_t count, int64_t *codes, uint16_t *firsts)
{
    enum { SLOTS = 2 * CHUNK_ROWS };
    uint16_t slots[SLOTS] = {0}; /* a code + 1 */
    uint16_t distinct = 0;

    assert(count && count <= CHUNK_ROWS);
    codes[0] = 0; /* gcc cannot see that the loop sets it */
    for (size_t i = 0; i < count; i++) {
        const sdb_slice text = cell_string(texts, values[i]);
        size_t slot = sdb__digest(text.data, text.size, 0) % SLOTS;

        for (; slots[slot]; slot = (slot + 1) % SLOTS) {
            const sdb_slice other = cell_string(texts, values[firsts[slots[slot] - 1]]);

            if (compare_bytes(text.data, text.size, other.data, other.size) == 0) break;
        }
        if (!slots[slot]) {
            firsts[distinct++] = (uint16_t)i;
            slots[slot] = distinct;
        }
        codes[i] = slots[slot] - 1;
    }
    return distinct;
}

uint8_t *sdb__series_put_strings(uint8_t *to, const struct buffer *texts,
                                 const union series_cell *values, size_t count)
{
    uint16_t firsts[CHUNK_ROWS]; /* by code, its first value */
    int64_t codes[CHUNK_ROWS];
    const uint16_t distinct = assign_codes(texts, values, count, codes, firsts);

    to = codec_put(sdb__series_put_integers(to, codes, count), distinct);
    for (size_t i = 0; i < distinct; i++) {
        const sdb_slice text = cell_string(texts, values[firsts[i]]);

        to = codec_put(to, text.size);
        to = (uint8_t *)memcpy(to, text.data, text.size) + text.size;
    }
    return to;
}

sdb_status sdb__series_get_strings(struct codec_input *in, struct series_rows *rows,
                                   union series_cell *cells, size_t count)
{
    const uint64_t distinct = codec_get(in);
    union series_cell entries[CHUNK_ROWS];
    size_t bytes = 0;

    if (distinct > count) return SDB_CORRUPT;
    for (size_t i = 0; i < distinct; i++) {
        const uint64_t size = codec_get(in);
        const uint8_t *text = codec_take(in, size);

        if (!text || size > SERIES_STRING_MAX) return SDB_CORRUPT;
        TRY(sdb__series_keep_string(rows->allocator, &rows->texts, (sdb_slice){text, (size_t)size},
                                    &entries[i]));
    }
    for (size_t i = 0; i < count; i++) {
        if ((uint64_t)cells[i].i >= distinct) return SDB_CORRUPT;
        cells[i] = entries[cells[i].i];
        bytes += cell_string(&rows->texts, cells[i]).size;
    }
    return bytes > CHUNK_STRING_BYTES ? SDB_CORRUPT : SDB_OK;
}
