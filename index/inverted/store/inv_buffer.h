/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_buffer.h: a writer's changes in memory.
 *
 * The buffer is a list of operations and a log of their tokens, each token a 32-bit term number.
 * Both only grow, so returning to an earlier state is a truncation. The tokens are inverted once,
 * by a counting sort, when the buffer is written.
 */
#ifndef SDB_INDEX_INVERTED_STORE_INV_BUFFER_H
#define SDB_INDEX_INVERTED_STORE_INV_BUFFER_H

#include "index/inverted/store/inv_builder.h"

/* A token is at the offset after the previous one. This marker, a column and an offset move it. */
#define INV_LOG_MOVE UINT32_MAX

struct inv_op {
    int64_t rowid;
    int64_t max_rowid; /* of this and all earlier operations */
    uint32_t log_end;
    uint32_t next; /* in its hash chain: an index plus 1, or 0 */
    bool is_delete;
};

struct inv_slot {
    uint64_t key;   /* a term of up to 8 bytes itself, or the hash of a longer one */
    uint32_t size;  /* plus 1; 0 if the slot is empty */
    uint32_t number;
};

/* Zero-initialize it, and set `allocator` and a random `seed`. */
struct inv_buffer {
    const sdb_allocator *allocator;
    struct inv_op *ops;
    size_t op_count, op_capacity;
    uint32_t *log;
    size_t log_size, log_capacity;
    /* Terms: a hash table, and their bytes in the order of their numbers. */
    struct inv_slot *slots;
    size_t slot_count, term_count, term_capacity;
    uint32_t *term_ends;
    struct buffer text;
    uint64_t seed;
    /* A hash table of the first `indexed` operations by rowid, filled on demand. */
    uint32_t *heads;
    size_t head_count, indexed;
    /* The open document. */
    uint64_t next_position;
    uint64_t gaps; /* offsets without a token */
};

void sdb__inv_buffer_done(struct inv_buffer *b);
/* The memory that it uses now, and would use while it is written. */
size_t sdb__inv_buffer_bytes(const struct inv_buffer *b);
/* Keeps the first `op_count` operations, and drops an open document. */
void sdb__inv_buffer_truncate(struct inv_buffer *b, size_t op_count);
/* Empties it. Keeps the memory only if that is little. */
void sdb__inv_buffer_reset(struct inv_buffer *b);

/* Adds a token to the open document. See sdb__inv_writer_token. */
SDB_MUST_USE sdb_status sdb__inv_buffer_token(struct inv_buffer *b, const uint8_t *term,
                                              size_t size, uint64_t position,
                                              unsigned column_count);
/* Adds a deletion, or a document with the tokens since the last operation. */
SDB_MUST_USE sdb_status sdb__inv_buffer_add(struct inv_buffer *b, int64_t rowid, bool is_delete);
/* Finds the last operation on a rowid, or NULL. */
SDB_MUST_USE sdb_status sdb__inv_buffer_find(struct inv_buffer *b, int64_t rowid,
                                             const struct inv_op **out_op);

static inline sdb_slice inv_buffer_term(const struct inv_buffer *b, uint32_t number)
{
    const uint32_t start = number ? b->term_ends[number - 1] : 0;

    return (sdb_slice){b->text.data + start, b->term_ends[number] - start};
}

/* ---- writing it (inv_invert.c) ------------------------------------------------------------ */

/* A sort key, and the number of the operation or term that it belongs to. */
struct inv_sorted {
    uint64_t key;
    uint32_t number;
};

/* Returns the last operation on each rowid, in rowid order. The caller frees the array. */
SDB_MUST_USE sdb_status sdb__inv_buffer_sort(const struct inv_buffer *b,
                                             struct inv_sorted **out_ops, size_t *out_count);
/* Gives the builder the documents of these operations, which must not be deletions. */
SDB_MUST_USE sdb_status sdb__inv_buffer_invert(const struct inv_buffer *b,
                                               const struct inv_sorted *docs, size_t count,
                                               struct inv_builder *builder);

#endif
