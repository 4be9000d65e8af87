/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_stored.h: a stored segment, as shared by all transactions that see it.
 *
 * A segment is a record and eight byte streams. A small segment has the streams in its record; a
 * large one has them in chunks. The tables that are needed at random are decoded on first use and
 * then kept. Everything is immutable once published, so any thread may read it without a lock.
 */
#ifndef SDB_INDEX_INVERTED_STORE_INV_STORED_H
#define SDB_INDEX_INVERTED_STORE_INV_STORED_H

#include <stdatomic.h>

#include "index/inverted/store/inv_format.h"

enum inv_table {
    INV_TABLE_ROWIDS,     /* int64_t[doc_count] */
    INV_TABLE_TOMBSTONES, /* int64_t[tombstone_count] */
    INV_TABLE_COLUMNS,    /* struct inv_columns */
    INV_TABLE_LENGTHS,    /* uint32_t[doc_count] */
    INV_TABLE_TERMS,      /* struct inv_term_index */
    INV_TABLE_COUNT
};

struct inv_stored {
    _Atomic size_t refs;
    const sdb_allocator *allocator;
    struct inv_index index;
    uint64_t rank, id;
    uint32_t chunk_size; /* 0: the streams are in the record */
    uint32_t doc_count, tombstone_count;
    int64_t first_rowid, last_rowid;
    uint64_t term_blocks;
    uint64_t sizes[INV_STREAM_COUNT];
    uint64_t bytes; /* of the record and all chunks */
    const uint8_t *streams[INV_STREAM_COUNT];
    void *_Atomic tables[INV_TABLE_COUNT];
    struct buffer record;
    uint64_t *column_tokens;
};

/* The token counts of all documents, still packed. */
struct inv_columns {
    const uint8_t *bytes;
    size_t offsets[]; /* for each block of documents, and each column in it */
};

/* One block of the term dictionary: its lower bound, and where its data begins. */
struct inv_term_block {
    sdb_slice separator;
    uint64_t terms_at, skip_at, postings_at, positions_at;
};

struct inv_term_index {
    const struct inv_term_block *blocks; /* term_blocks of them, then one with the stream sizes */
    uint64_t keys[];                     /* inv_term_key of each separator */
};

/* Reads a segment's record. The result has one reference. */
SDB_MUST_USE sdb_status sdb__inv_stored_open(sdb_txn *txn, sdb_keyspace *keyspace,
                                             const sdb_allocator *allocator, uint64_t rank,
                                             uint64_t id, struct inv_stored **out_stored);
/* Accepts NULL. */
void sdb__inv_stored_release(struct inv_stored *stored);

static inline struct inv_stored *inv_stored_retain(struct inv_stored *stored)
{
    atomic_fetch_add_explicit(&stored->refs, 1, memory_order_relaxed);
    return stored;
}

static inline sdb_status inv_stored_corrupt(const struct inv_stored *stored, const char *problem)
{
    return inv_corrupt(stored->index.keyspace, stored->id, problem);
}

/* ---- streams ------------------------------------------------------------------------------ */

/*
 * Returns `size` bytes of a stream, followed by BITPACK_PADDING readable bytes. They are borrowed
 * until the next call with this window, which must always be used for the same stream.
 */
SDB_MUST_USE sdb_status sdb__inv_stored_read(const struct inv_stored *stored, sdb_txn *txn,
                                             struct inv_window *window, enum inv_stream stream,
                                             uint64_t at, uint64_t size, struct inv_input *out);
void sdb__inv_window_done(const sdb_allocator *allocator, struct inv_window *window);

/* ---- tables (inv_tables.c) ---------------------------------------------------------------- */

/* A table, or NULL if it has not been loaded. */
static inline const void *inv_table(const struct inv_stored *stored, enum inv_table table)
{
    return atomic_load_explicit(&stored->tables[table], memory_order_acquire);
}

SDB_MUST_USE sdb_status sdb__inv_table_load(struct inv_stored *stored, sdb_txn *txn,
                                            enum inv_table table);

static inline sdb_status inv_table_need(struct inv_stored *stored, sdb_txn *txn,
                                        enum inv_table table)
{
    return inv_table(stored, table) ? SDB_OK : sdb__inv_table_load(stored, txn, table);
}

/* Describes a segment without its deletions and lengths. Loads rowids that are not consecutive. */
SDB_MUST_USE sdb_status sdb__inv_segment_init(struct inv_segment *segment,
                                              struct inv_stored *stored, sdb_txn *txn);

/* Finds the document with a rowid, deleted or not. SDB_NOTFOUND has no message. */
SDB_MUST_USE sdb_status sdb__inv_stored_find(struct inv_stored *stored, sdb_txn *txn, int64_t rowid,
                                             uint32_t *out_ordinal);

/* A column of a document: its tokens, and the offsets before its last token that have none. */
struct inv_extent {
    uint32_t tokens, gaps;
};

/* Needs INV_TABLE_COLUMNS. */
static inline struct inv_extent inv_column_extent(const struct inv_stored *stored, uint32_t ordinal,
                                                  uint32_t column)
{
    const struct inv_columns *columns = inv_table(stored, INV_TABLE_COLUMNS);
    const uint32_t i = ordinal % INV_BLOCK;
    const size_t slot = (size_t)(ordinal / INV_BLOCK) * stored->index.column_count + column;
    const uint8_t *at = columns->bytes + columns->offsets[slot];
    const unsigned width = *at % INV_HAS_GAPS;
    struct inv_extent extent = {bitpack_at(at + 1, i, width), 0};

    if (*at & INV_HAS_GAPS) {
        at += 1 + bitpack_size(inv_block_size(stored->doc_count, ordinal - i), width);
        extent.gaps = bitpack_at(at + 1, i, *at);
    }
    return extent;
}

/* The token count of all columns. Needs INV_TABLE_COLUMNS. */
static inline uint32_t inv_document_length(const struct inv_stored *stored, uint32_t ordinal)
{
    uint32_t length = 0;

    for (uint32_t column = 0; column < stored->index.column_count; column++)
        length += inv_column_extent(stored, ordinal, column).tokens;
    return length;
}

/* The first eight bytes of a term, as a number that does not contradict memcmp order. */
static inline uint64_t inv_term_key(sdb_slice term)
{
    const uint8_t *bytes = term.data;
    uint64_t key = 0;

    if (term.size >= sizeof key) return __builtin_bswap64(get_u64(bytes));
    for (size_t i = 0; i < term.size; i++) key |= (uint64_t)bytes[i] << (56 - 8 * i);
    return key;
}

static inline int inv_term_compare(sdb_slice a, sdb_slice b)
{
    return compare_bytes(a.data, a.size, b.data, b.size);
}

/* ---- for merges (inv_postings.c) ---------------------------------------------------------- */

/* Decodes the freqs of the loaded block, and fills postings->starts. */
SDB_MUST_USE sdb_status sdb__inv_postings_starts(struct inv_postings *postings);

/* After that: between 1 and `limit - at` stored position deltas, from index `at` of the block. */
SDB_MUST_USE sdb_status sdb__inv_postings_deltas(struct inv_postings *postings, uint64_t at,
                                                 uint64_t limit, const uint32_t **out_deltas,
                                                 uint32_t *out_count);

#endif
