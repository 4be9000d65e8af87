/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_reader.h: reading an inverted index, one segment and one block of postings at a time.
 *
 * A reader is a fixed list of segments. Within a segment, documents are numbered from 0 in rowid
 * order; these numbers are called ordinals. The rowid ranges of segments may overlap, but a rowid
 * is live in at most one. Term dictionaries and posting lists include deleted documents.
 * inv_scan.h has simpler iterators over all segments.
 *
 * A reader and its cursors are used by the transaction's thread while the transaction is open.
 * They may be freed later. They do not see writes made after the reader was opened. Any call that
 * reads can return SDB_CORRUPT, SDB_NOMEM or SDB_IO. It returns SDB_INVALID if the transaction
 * wrote the segment itself and has since rolled it back, or cleared or optimized the index.
 */
#ifndef SDB_INDEX_INVERTED_STORE_INV_READER_H
#define SDB_INDEX_INVERTED_STORE_INV_READER_H

#include "engine/base/mem.h"
#include "index/inverted/store/inv_index.h"

enum {
    INV_BLOCK = 128, /* postings in every block of a list but the last */
    INV_IMPACTS_MAX = 4
};

/* ---- readers and segments ----------------------------------------------------------------- */

struct inv_stored;
struct inv_view;
struct model;

struct inv_segment {
    uint32_t doc_count;      /* including deleted ones; below 2^31, and may be 0 */
    uint32_t live_count;
    const uint64_t *deleted; /* a bit for each ordinal, or NULL if none is deleted */
    const uint32_t *lengths; /* for each ordinal, the token count of all columns together */
    const int64_t *rowids;   /* for each ordinal, or NULL if they are consecutive */
    int64_t first_rowid, last_rowid;
    /* private */
    struct inv_stored *stored;
    sdb_txn *txn;
};

struct inv_reader {
    struct inv_index index;
    size_t segment_count;
    const struct inv_segment *segments;
    uint64_t doc_count;            /* live documents */
    uint64_t token_count;          /* their tokens */
    const uint64_t *column_tokens; /* the same for each column */
    /* private */
    struct inv_view *view;
    struct model *model;
    uint64_t pinned_rank;
    struct inv_reader *next_pinning;
};

/*
 * Opens a reader on what the transaction has stored; see also sdb__inv_writer_read. Segment
 * metadata is cached across transactions. A serializable transaction then conflicts with every
 * concurrent writer of the index, but not with merges.
 */
SDB_MUST_USE sdb_status sdb__inv_reader_open(sdb_txn *txn, const struct inv_index *index,
                                             struct inv_reader **out_reader);
/* Accepts NULL. Must be called before sdb_close. */
void sdb__inv_reader_close(struct inv_reader *reader);

/* The number of live documents in the newest committed state, for a query planner. */
SDB_MUST_USE sdb_status sdb__inv_count_documents(const struct inv_index *index,
                                                 uint64_t *out_count);

/* Finds the live document with a rowid. Returns NULL if there is none. */
const struct inv_segment *sdb__inv_reader_find(const struct inv_reader *reader, int64_t rowid,
                                               uint32_t *out_ordinal);

static inline int64_t inv_segment_rowid(const struct inv_segment *segment, uint32_t ordinal)
{
    return segment->rowids ? segment->rowids[ordinal] : segment->first_rowid + ordinal;
}

static inline bool inv_segment_is_deleted(const struct inv_segment *segment, uint32_t ordinal)
{
    return segment->deleted && (segment->deleted[ordinal / 64] >> (ordinal % 64) & 1);
}

/* The first ordinal whose rowid is at least `rowid`, or doc_count. */
uint32_t sdb__inv_segment_seek(const struct inv_segment *segment, int64_t rowid);

/* The token count of one column of a document. O(1), from memory. */
uint32_t sdb__inv_segment_column_length(const struct inv_segment *segment, uint32_t ordinal,
                                        uint32_t column);

/* ---- terms -------------------------------------------------------------------------------- */

/* Private: a cached part of one of a segment's byte streams. */
struct inv_window {
    struct buffer bytes, chunk;
    uint64_t segment_id, start;
};

/* A dictionary entry. It may be copied, and is valid as long as the reader. */
struct inv_term {
    uint32_t doc_count; /* including deleted documents; at least 1 */
    /* private */
    uint32_t only_doc, only_freq;
    uint64_t skip_at, skip_size, postings_at, postings_size, positions_at, positions_size;
};

/*
 * A cursor over the terms of a segment, in memcmp order. Zero-initialize it. It can be reused for
 * any segment of the same reader, and keeps its memory until sdb__inv_terms_done.
 */
struct inv_terms {
    sdb_slice text; /* the current term; borrowed until the cursor moves */
    struct inv_term term;
    /* private */
    const sdb_allocator *allocator;
    const struct inv_segment *segment;
    struct inv_window window;
    struct buffer text_buffer;
    size_t block;
    const uint8_t *at, *end;
};

/* Moves to the first term that is at least `text`. SDB_END if there is none. */
SDB_MUST_USE sdb_status sdb__inv_terms_seek(struct inv_terms *terms,
                                            const struct inv_segment *segment, sdb_slice text);
/* Moves to exactly `text`. SDB_NOTFOUND, without a message, if the segment does not have it. */
SDB_MUST_USE sdb_status sdb__inv_terms_find(struct inv_terms *terms,
                                            const struct inv_segment *segment, sdb_slice text);
/* Moves to the next term, after a successful move. SDB_END if there is none. */
SDB_MUST_USE sdb_status sdb__inv_terms_next(struct inv_terms *terms);
void sdb__inv_terms_done(struct inv_terms *terms);

/* ---- postings ----------------------------------------------------------------------------- */

struct inv_impact {
    uint32_t freq, length;
};

/*
 * What is known of a block without decoding it. For each document in it, some impact has a freq
 * and a ratio freq / length that are both at least the document's. So the best score of the
 * impacts bounds any score that grows with those two, as BM25 does. impacts[0] has the highest
 * freq. A list of one block has only the loose impact (highest freq, 1).
 */
struct inv_block {
    uint32_t last; /* its highest ordinal */
    uint32_t impact_count;
    struct inv_impact impacts[INV_IMPACTS_MAX];
    /* private: where it ends, relative to the start of the list */
    uint64_t postings_end, positions_end;
};

/*
 * A posting list with random access to its blocks. Zero-initialize it, and do not copy or move it
 * while it is open. It can be reopened for any term of the same reader, and keeps its memory until
 * sdb__inv_postings_done.
 */
struct inv_postings {
    uint32_t doc_count; /* including deleted documents */
    uint32_t block_count;
    const struct inv_block *blocks;
    uint32_t block;            /* the loaded block, or UINT32_MAX */
    uint32_t count;            /* postings in the loaded block */
    uint32_t docs[INV_BLOCK];  /* their ordinals, ascending and below the segment's doc_count */
    uint32_t freqs[INV_BLOCK]; /* after sdb__inv_postings_freqs: occurrences in all columns */
    /* private */
    const sdb_allocator *allocator;
    const struct inv_segment *segment;
    struct inv_term term;
    struct inv_block only_block, *block_array;
    size_t block_capacity;
    struct inv_window postings_window, positions_window, skip_window;
    const uint8_t *freqs_at, *freqs_end;
    bool has_freqs, has_starts;
    uint64_t starts[INV_BLOCK + 1]; /* the index of each document's first position in the block */
    uint64_t next_group, next_group_at;
    uint32_t group[INV_BLOCK]; /* position deltas of group next_group - 1 */
    uint64_t *positions;
    size_t position_capacity;
};

/* Reads the skip data of a term. A list of one block is loaded at once, with its freqs. */
SDB_MUST_USE sdb_status sdb__inv_postings_open(struct inv_postings *postings,
                                               const struct inv_segment *segment,
                                               const struct inv_term *term);
void sdb__inv_postings_done(struct inv_postings *postings);

/* The first block from `from` on whose last ordinal is at least `ordinal`, or block_count. */
uint32_t sdb__inv_postings_find(const struct inv_postings *postings, uint32_t from,
                                uint32_t ordinal);

/* Decodes the ordinals of a block, unless it is the loaded one. */
SDB_MUST_USE sdb_status sdb__inv_postings_load(struct inv_postings *postings, uint32_t block);

/* Decodes the freqs of the loaded block, unless that has been done. Each is at least 1. */
SDB_MUST_USE sdb_status sdb__inv_postings_freqs(struct inv_postings *postings);

/*
 * Decodes the positions of docs[i] in the loaded block: freqs[i] of them, sorted, borrowed until
 * the next call. Ascending i is fastest. With INV_DETAIL_COLUMN all offsets are 0, so a column
 * repeats once for each occurrence. With INV_DETAIL_NONE the count is 0.
 */
SDB_MUST_USE sdb_status sdb__inv_postings_positions(struct inv_postings *postings, uint32_t i,
                                                    const uint64_t **out_positions,
                                                    uint32_t *out_count);

/*
 * The exact number of live documents in the list. O(1) if the segment has no deleted documents;
 * otherwise it loads the blocks whose range contains one.
 */
SDB_MUST_USE sdb_status sdb__inv_postings_live_count(struct inv_postings *postings,
                                                     uint32_t *out_count);

#endif
