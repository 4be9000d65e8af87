/* SPDX-License-Identifier: Apache-2.0 */
/*
 * range_index.h: finds the rows of a join's build side by inequalities, or by the terms of an OR.
 *
 * An index has a branch for each term of the OR, and a branch has one or two keys. Each key is
 * sorted by itself, so comparisons with it select a range of positions. A row matches a branch if
 * it is in the ranges of both keys. A search walks the shorter range, and skips the blocks whose
 * rows all lie outside the other. For `low <= x AND x <= high` that takes logarithmic time for each
 * match, whichever side of the join is indexed.
 *
 * Once it is built, any number of threads may search an index.
 */
#ifndef SDB_ENGINE_BATCH_RANGE_INDEX_H
#define SDB_ENGINE_BATCH_RANGE_INDEX_H

#include "engine/batch/vector_keys.h"

enum { RANGE_BRANCHES_MAX = 8, RANGE_KEYS_MAX = 2 * RANGE_BRANCHES_MAX };
/* For so few rows, trying them all is as fast, and keeps their order. */
enum { RANGE_INDEX_ROWS_MIN = 32 };

#define RANGE_END UINT32_MAX

/* How a key must compare with a value. Only RANGE_IS accepts NULL. */
enum range_test { RANGE_LT, RANGE_LE, RANGE_EQ, RANGE_IS, RANGE_GE, RANGE_GT };

/* Keys 2 * b and 2 * b + 1 are those of branch b. The second may be absent. */
struct range_index {
    struct arena arena;
    uint32_t rows;
    unsigned branch_count;
    struct range_key *keys[RANGE_KEYS_MAX];
};

/* One search. It holds no pointers, and needs no cleanup. */
struct range_cursor {
    struct position_range {
        uint32_t from, to;
    } ranges[RANGE_KEYS_MAX];
    unsigned branch;
    uint32_t at; /* rows of the branch's shorter range that have been passed */
};

/* The memory is in index->arena, which the caller frees. All fail only with SDB_NOMEM. */

void sdb__range_index_init(struct range_index *index, const sdb_allocator *a, uint32_t rows);
SDB_MUST_USE sdb_status sdb__range_index_add_key(struct range_index *index, unsigned key,
                                                 struct key_rule rule);
/* Copies a row's value. Each row must get one for each key. */
SDB_MUST_USE sdb_status sdb__range_index_set(struct range_index *index, unsigned key, uint32_t row,
                                             struct value value);
SDB_MUST_USE sdb_status sdb__range_index_build(struct range_index *index);

/* Starts a search that all rows match. */
void sdb__range_cursor_init(const struct range_index *index, struct range_cursor *cursor);
/* Adds a condition to the key's branch. A value that must be converted uses `texts`. */
SDB_MUST_USE sdb_status sdb__range_cursor_narrow(const struct range_index *index,
                                                 struct range_cursor *cursor, unsigned key,
                                                 enum range_test test, struct value value,
                                                 struct arena *texts);
/* The next row that matches some branch, or RANGE_END. Each row comes once, in no useful order. */
uint32_t sdb__range_cursor_next(const struct range_index *index, struct range_cursor *cursor);

#endif
