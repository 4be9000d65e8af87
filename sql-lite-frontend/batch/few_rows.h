/* SPDX-License-Identifier: Apache-2.0 */
/*
 * few_rows.h: sorts and groupings of inputs that are too small to repay the vector engine's setup.
 *
 * The operator reads ahead in its input, so the choice depends on the actual rows. If they are few,
 * it keeps them as values, and works on those by comparing them. Otherwise the engine gets the same
 * batches that it would have read itself. Both ways give the same rows in the same order.
 */
#ifndef SDB_SQL_BATCH_FEW_ROWS_H
#define SDB_SQL_BATCH_FEW_ROWS_H

#include "engine/batch/table_sort.h"
#include "sql-lite-frontend/batch/vector_stream.h"

enum { FEW_ROWS_MAX = 24 }; /* of one input; a set operation has two */

struct few_rows {
    struct value *rows[2 * FEW_ROWS_MAX]; /* each of `width` values, in the owner's arena */
    unsigned count, width;
    uint64_t batch_ends; /* bit i: a batch of the input ended with row i */
    struct op *rest;     /* a row operator whose current batch, and later ones, follow; or NULL */
    const sdb_allocator *allocator;
};

static inline void few_rows_init(struct few_rows *few, unsigned width,
                                 const sdb_allocator *allocator)
{
    few->count = 0;
    few->width = width;
    few->batch_ends = 0;
    few->rest = NULL;
    few->allocator = allocator;
}

/* The row after the batch that begins with row `first`. */
static inline unsigned few_rows_batch_end(const struct few_rows *few, unsigned first)
{
    const uint64_t ends = few->batch_ends >> first;

    return ends ? first + 1 + (unsigned)__builtin_ctzll(ends) : few->count;
}

/* Makes a vector of one column of that batch. */
static inline void few_rows_gather(const struct few_rows *few, unsigned first, unsigned column,
                                   struct selection s, struct vector_buffer *buffer,
                                   struct vector *out)
{
    for (unsigned i = 0; i < s.count; i++)
        buffer->values[s.rows[i]] = few->rows[first + s.rows[i]][column];
    sdb__vector_from_values(buffer->values, s, buffer, out);
}

/*
 * Copies the first `width` columns of a stream that has just been opened, if it has few rows and
 * they are small. SDB_END: it does not, and *stream, which may now use `few`, has all of them.
 */
SDB_MUST_USE sdb_status sdb__few_rows_read(struct few_rows *few, struct vector_stream *stream,
                                           unsigned width, struct arena *arena);
/* The rows as a stream, which lasts as long as they do. */
struct vector_stream sdb__few_rows_stream(struct few_rows *few);
extern const struct vector_source sdb__few_rows_source;

/* Sorts them, and keeps the first `most` unless that is 0. Rows that tie keep their order. */
void sdb__few_rows_sort(struct few_rows *few, const struct sort_order *order, uint64_t most);

/* ---- few_groups.c --------------------------------------------------------------------------- */

struct group_plan;

bool sdb__few_rows_can_group(const struct group_plan *plan);
/*
 * Does the work of a grouper (grouper.h). Input i goes to channel i % plan->channel_count. The
 * result is in `out`, and *out_stream reads it.
 */
SDB_MUST_USE sdb_status sdb__few_rows_group(const struct group_plan *plan,
                                            const struct few_rows *inputs, unsigned input_count,
                                            struct eval *eval, struct few_rows *out,
                                            struct vector_stream *out_stream);

#endif
