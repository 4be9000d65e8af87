/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_builder.h: writing one segment to a transaction.
 *
 * The caller supplies documents and tombstones in blocks, and terms in order. For each term it
 * supplies the postings in order, each followed by its position deltas, and then the term's text.
 * A builder can be saved between blocks, and restored in a later transaction. After an error it
 * can only be freed.
 */
#ifndef SDB_INDEX_INVERTED_STORE_INV_BUILDER_H
#define SDB_INDEX_INVERTED_STORE_INV_BUILDER_H

#include "index/inverted/store/inv_view.h"

/* Where a term, a block of postings or a block of terms begins. */
struct inv_offsets {
    uint64_t terms, skip, postings, positions;
};

/* The numbers that a saved builder keeps. They are all uint64_t, and stored in this order. */
struct inv_progress {
    uint64_t chunk_size;
    uint64_t doc_count, first_rowid, last_rowid;
    uint64_t tombstone_count, last_tombstone;
    uint64_t term_blocks, block_terms;
    struct inv_offsets term_block, term, block;
    uint64_t term_docs;                /* in the finished blocks of the current term */
    uint64_t next_doc;                 /* the ordinal after them */
    uint64_t chunks[INV_STREAM_COUNT]; /* written so far */
};

struct inv_builder {
    const sdb_allocator *allocator;
    sdb_txn *txn;
    struct inv_index index;
    uint64_t rank, id;
    size_t inline_bytes;
    struct inv_progress progress;
    struct buffer streams[INV_STREAM_COUNT]; /* what is not yet in chunks */
    struct buffer previous_term;
    uint64_t *column_tokens;
    uint32_t count, delta_count;
    uint32_t docs[INV_BLOCK], freqs[INV_BLOCK], lengths[INV_BLOCK], deltas[INV_BLOCK];
};

/* Call sdb__inv_builder_done even if this fails. */
SDB_MUST_USE sdb_status sdb__inv_builder_init(struct inv_builder *b, struct model *model,
                                              sdb_txn *txn, const struct inv_index *index,
                                              uint64_t rank, uint64_t id);
void sdb__inv_builder_done(struct inv_builder *b);

/* Adds a block of documents or tombstones. Only the last block may have fewer than INV_BLOCK. */
SDB_MUST_USE sdb_status sdb__inv_builder_rowids(struct inv_builder *b, enum inv_stream stream,
                                                const int64_t *rowids, uint32_t count);
/* Call this for each column, after each block of documents. */
SDB_MUST_USE sdb_status sdb__inv_builder_column(struct inv_builder *b, unsigned column,
                                                const uint32_t *tokens, const uint32_t *gaps,
                                                uint32_t count);

/* Writes a full block of postings. Another posting of the same term must follow. */
SDB_MUST_USE sdb_status sdb__inv_builder_end_block(struct inv_builder *b);
/* Writes the buffered position deltas. */
SDB_MUST_USE sdb_status sdb__inv_builder_end_group(struct inv_builder *b);

/* `length` is the document's token count, or a lower bound of it. */
static inline sdb_status inv_builder_posting(struct inv_builder *b, uint32_t doc, uint32_t freq,
                                             uint32_t length)
{
    if (b->count == INV_BLOCK) TRY(sdb__inv_builder_end_block(b));
    b->docs[b->count] = doc;
    b->freqs[b->count] = freq;
    b->lengths[b->count++] = length;
    return SDB_OK;
}

static inline sdb_status inv_builder_delta(struct inv_builder *b, uint32_t delta)
{
    b->deltas[b->delta_count++] = delta;
    return b->delta_count == INV_BLOCK ? sdb__inv_builder_end_group(b) : SDB_OK;
}

/* Ends a term. One without postings is left out. */
SDB_MUST_USE sdb_status sdb__inv_builder_term(struct inv_builder *b, sdb_slice text);

/* Writes the rest, and the segment's record. A segment that is empty is not written. */
SDB_MUST_USE sdb_status sdb__inv_builder_finish(struct inv_builder *b);

static inline bool inv_builder_is_empty(const struct inv_builder *b)
{
    return b->progress.doc_count == 0 && b->progress.tombstone_count == 0;
}

/* Writes all full chunks, and appends the remaining state to `to`. No posting may be buffered. */
SDB_MUST_USE sdb_status sdb__inv_builder_save(struct inv_builder *b, struct buffer *to);
/* Restores that state into a new builder. Sets in->bad if it is malformed. */
SDB_MUST_USE sdb_status sdb__inv_builder_restore(struct inv_builder *b, struct inv_input *in);

#endif
