/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_tables.c: the in-memory tables of a segment: rowids, tombstones, token counts and the term
 * index.
 *
 * Each table is one allocation. It is built without a lock and published with a compare-and-swap.
 * A count from the header is compared with the size of its stream before anything is allocated.
 */
#include "index/inverted/store/inv_stored.h"

enum { TERM_INDEX_ENTRY_MIN = 5 }; /* bytes */

static size_t block_count(uint32_t count)
{
    return ((size_t)count + INV_BLOCK - 1) / INV_BLOCK;
}

/* ---- rowids and tombstones ---------------------------------------------------------------- */

static void decode_rowids(struct inv_input *in, uint32_t count, int64_t *rowids)
{
    uint64_t gaps[INV_BLOCK], rowid = 0;

    for (uint32_t first = 0; first < count && !in->bad; first += INV_BLOCK) {
        const uint32_t n = inv_block_size(count, first);
        const uint8_t *packed;
        unsigned width;

        gaps[0] = inv_read(in);
        width = (unsigned)inv_read_max(in, 64);
        packed = inv_read_bytes(in, bitpack_size(n - 1, width));
        if (!packed) return;
        sdb__bitpack_get64(packed, n - 1, 1, width, gaps + 1);
        for (uint32_t i = 0; i < n; i++) {
            rowid += gaps[i];
            rowids[first + i] = (int64_t)rowid;
            in->bad |= first + i > 0 && rowids[first + i] <= rowids[first + i - 1];
        }
    }
}

static sdb_status build_rowids(const struct inv_stored *s, struct inv_input *in,
                               enum inv_table table, void **out_table)
{
    const uint32_t count = table == INV_TABLE_ROWIDS ? s->doc_count : s->tombstone_count;
    int64_t *rowids;

    if (2 * block_count(count) > (size_t)(in->end - in->at))
        return inv_stored_corrupt(s, "truncated rowid list");
    *out_table = rowids = sdb__mem_alloc(s->allocator, ((size_t)count + 1) * sizeof *rowids);
    if (!rowids) return SDB_NOMEM;
    decode_rowids(in, count, rowids);
    if (!inv_input_is_done(in)) return inv_stored_corrupt(s, "invalid rowid list");
    if (table == INV_TABLE_ROWIDS && count &&
        (rowids[0] != s->first_rowid || rowids[count - 1] != s->last_rowid))
        return inv_stored_corrupt(s, "rowids disagree with the header");
    return SDB_OK;
}

sdb_status sdb__inv_segment_init(struct inv_segment *segment, struct inv_stored *stored,
                                 sdb_txn *txn)
{
    const uint64_t span = (uint64_t)stored->last_rowid - (uint64_t)stored->first_rowid;

    *segment = (struct inv_segment){.doc_count = stored->doc_count,
                                    .live_count = stored->doc_count,
                                    .first_rowid = stored->first_rowid,
                                    .last_rowid = stored->last_rowid,
                                    .stored = stored,
                                    .txn = txn};
    if (stored->doc_count == 0 || span == stored->doc_count - 1) return SDB_OK;
    TRY(inv_table_need(stored, txn, INV_TABLE_ROWIDS));
    segment->rowids = inv_table(stored, INV_TABLE_ROWIDS);
    return SDB_OK;
}

uint32_t sdb__inv_segment_seek(const struct inv_segment *segment, int64_t rowid)
{
    uint32_t low = 0, count = segment->doc_count;

    if (rowid <= segment->first_rowid) return 0;
    if (rowid > segment->last_rowid || count == 0) return count;
    if (!segment->rowids) return (uint32_t)(rowid - segment->first_rowid);
    /* rowids[low] is below `rowid`. A conditional move beats a branch that cannot be predicted. */
    for (; count > 1; count -= count / 2)
        low += segment->rowids[low + count / 2] < rowid ? count / 2 : 0;
    return low + 1;
}

sdb_status sdb__inv_stored_find(struct inv_stored *stored, sdb_txn *txn, int64_t rowid,
                                uint32_t *out_ordinal)
{
    struct inv_segment segment;

    if (rowid > stored->last_rowid || rowid < stored->first_rowid || stored->doc_count == 0)
        return SDB_NOTFOUND;
    TRY(sdb__inv_segment_init(&segment, stored, txn));
    *out_ordinal = sdb__inv_segment_seek(&segment, rowid);
    return inv_segment_rowid(&segment, *out_ordinal) == rowid ? SDB_OK : SDB_NOTFOUND;
}

/* ---- token counts ------------------------------------------------------------------------- */

static void skip_packed(struct inv_input *in, uint32_t count, unsigned width)
{
    in->bad |= width > 31;
    (void)inv_read_bytes(in, bitpack_size(count, width));
}

static sdb_status build_columns(const struct inv_stored *s, struct inv_input *in, void **out_table)
{
    const size_t slots = block_count(s->doc_count) * s->index.column_count;
    const size_t size = (size_t)(in->end - in->at);
    const uint8_t *start = in->at;
    struct inv_columns *columns;
    size_t slot = 0;

    if (slots > size) return inv_stored_corrupt(s, "truncated token counts");
    *out_table = columns = sdb__mem_alloc(
        s->allocator, sizeof *columns + slots * sizeof *columns->offsets + size + BITPACK_PADDING);
    if (!columns) return SDB_NOMEM;
    columns->bytes = memcpy(columns->offsets + slots, start, size + BITPACK_PADDING);
    for (uint32_t first = 0; first < s->doc_count; first += INV_BLOCK) {
        const uint32_t n = inv_block_size(s->doc_count, first);

        for (unsigned column = 0; column < s->index.column_count; column++) {
            unsigned header;

            columns->offsets[slot++] = (size_t)(in->at - start);
            header = inv_read_byte(in);
            skip_packed(in, n, header % INV_HAS_GAPS);
            if (header & INV_HAS_GAPS) skip_packed(in, n, inv_read_byte(in));
        }
    }
    return inv_input_is_done(in) ? SDB_OK : inv_stored_corrupt(s, "invalid token counts");
}

static sdb_status build_lengths(const struct inv_stored *s, void **out_table)
{
    const struct inv_columns *columns = inv_table(s, INV_TABLE_COLUMNS);
    uint32_t *lengths = sdb__mem_zalloc(s->allocator, (size_t)s->doc_count + 1, sizeof *lengths);
    uint32_t tokens[INV_BLOCK];
    size_t slot = 0;

    *out_table = lengths;
    if (!lengths) return SDB_NOMEM;
    for (uint32_t first = 0; first < s->doc_count; first += INV_BLOCK) {
        const uint32_t n = inv_block_size(s->doc_count, first);

        for (unsigned column = 0; column < s->index.column_count; column++) {
            const uint8_t *at = columns->bytes + columns->offsets[slot++];

            sdb__bitpack_get32(at + 1, n, 0, *at % INV_HAS_GAPS, tokens);
            for (uint32_t i = 0; i < n; i++) lengths[first + i] += tokens[i];
        }
    }
    return SDB_OK;
}

uint32_t sdb__inv_segment_column_length(const struct inv_segment *segment, uint32_t ordinal,
                                        uint32_t column)
{
    if (column >= segment->stored->index.column_count) return 0;
    return inv_column_extent(segment->stored, ordinal, column).tokens;
}

/* ---- the term index ----------------------------------------------------------------------- */

static void decode_term_block(const struct inv_stored *s, struct inv_input *in,
                              struct inv_term_block *block)
{
    const size_t size = (size_t)inv_read_max(in, INV_TERM_MAX);
    const uint8_t *text = inv_read_bytes(in, size);

    block->separator = (sdb_slice){text, text ? size : 0};
    block->terms_at += inv_read_max(in, s->sizes[INV_TERMS] - block->terms_at);
    block->skip_at += inv_read_max(in, s->sizes[INV_SKIP] - block->skip_at);
    block->postings_at += inv_read_max(in, s->sizes[INV_POSTINGS] - block->postings_at);
    block->positions_at += inv_read_max(in, s->sizes[INV_POSITIONS] - block->positions_at);
}

static sdb_status build_term_index(const struct inv_stored *s, const struct inv_input *stream,
                                   void **out_table)
{
    const size_t size = (size_t)(stream->end - stream->at), count = (size_t)s->term_blocks;
    struct inv_term_block *blocks, block = {0};
    struct inv_term_index *index;
    struct inv_input in;

    if (s->term_blocks > size / TERM_INDEX_ENTRY_MIN)
        return inv_stored_corrupt(s, "truncated term index");
    *out_table = index = sdb__mem_alloc(s->allocator, sizeof *index + count * sizeof *index->keys +
                                                          (count + 1) * sizeof *blocks + size);
    if (!index) return SDB_NOMEM;
    index->blocks = blocks = (struct inv_term_block *)(index->keys + count);
    in = inv_input_of(memcpy(blocks + count + 1, stream->at, size), size);
    for (size_t i = 0; i < count; i++) {
        decode_term_block(s, &in, &block);
        blocks[i] = block;
        index->keys[i] = inv_term_key(block.separator);
        in.bad |= i ? inv_term_compare(blocks[i - 1].separator, block.separator) >= 0
                    : block.separator.size > 0;
    }
    blocks[count] = (struct inv_term_block){.terms_at = s->sizes[INV_TERMS],
                                            .skip_at = s->sizes[INV_SKIP],
                                            .postings_at = s->sizes[INV_POSTINGS],
                                            .positions_at = s->sizes[INV_POSITIONS]};
    return inv_input_is_done(&in) ? SDB_OK : inv_stored_corrupt(s, "invalid term index");
}

/* ---- loading ------------------------------------------------------------------------------ */

static sdb_status build_from_stream(const struct inv_stored *s, sdb_txn *txn, enum inv_table table,
                                    void **out_table)
{
    static const enum inv_stream streams[INV_TABLE_COUNT] = {
        [INV_TABLE_ROWIDS] = INV_ROWIDS,
        [INV_TABLE_TOMBSTONES] = INV_TOMBSTONES,
        [INV_TABLE_COLUMNS] = INV_LENGTHS,
        [INV_TABLE_TERMS] = INV_TERM_INDEX};
    struct inv_window window = {0};
    struct inv_input in;
    sdb_status status =
        sdb__inv_stored_read(s, txn, &window, streams[table], 0, s->sizes[streams[table]], &in);

    if (status == SDB_OK && table == INV_TABLE_COLUMNS)
        status = build_columns(s, &in, out_table);
    else if (status == SDB_OK && table == INV_TABLE_TERMS)
        status = build_term_index(s, &in, out_table);
    else if (status == SDB_OK)
        status = build_rowids(s, &in, table, out_table);
    sdb__inv_window_done(s->allocator, &window);
    return status;
}

static sdb_status build_and_publish(struct inv_stored *s, sdb_txn *txn, enum inv_table table)
{
    void *built = NULL, *none = NULL;
    sdb_status status;

    if (inv_table(s, table)) return SDB_OK;
    status = table == INV_TABLE_LENGTHS ? build_lengths(s, &built)
                                        : build_from_stream(s, txn, table, &built);
    if (status != SDB_OK || !atomic_compare_exchange_strong(&s->tables[table], &none, built))
        sdb__mem_free(s->allocator, built);
    return status;
}

sdb_status sdb__inv_table_load(struct inv_stored *stored, sdb_txn *txn, enum inv_table table)
{
    if (table == INV_TABLE_LENGTHS) TRY(build_and_publish(stored, txn, INV_TABLE_COLUMNS));
    return build_and_publish(stored, txn, table);
}
