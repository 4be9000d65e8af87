/* SPDX-License-Identifier: Apache-2.0 */
/*
 * accumulator.h: the states of count, sum, total, avg, min and max, updated a vector at a time.
 *
 * A state begins zeroed. Two states can be combined, so each thread aggregates its own rows. Reals
 * are summed with compensation, so the order of rows almost never shows in the result.
 */
#ifndef SDB_ENGINE_BATCH_ACCUMULATOR_H
#define SDB_ENGINE_BATCH_ACCUMULATOR_H

#include "engine/batch/vector.h"

enum aggregate_kind {
    AGGREGATE_COUNT,
    AGGREGATE_SUM, /* these three have the same state */
    AGGREGATE_TOTAL,
    AGGREGATE_AVG,
    AGGREGATE_MIN,
    AGGREGATE_MAX
};

struct accumulator {
    uint8_t kind;      /* enum aggregate_kind */
    uint8_t collation; /* of min and max: enum ordered_text */
    size_t offset;     /* of its state in a group's state */
};

/* Rows to add. */
struct accumulator_input {
    const struct vector *vector; /* NULL for count(*) */
    struct selection selection;  /* none of these is NULL */
    uint64_t morsel;             /* of equal minima or maxima, the earliest one counts */
    struct arena *texts;         /* keeps the text of a minimum or maximum */
};

size_t sdb__accumulator_size(enum aggregate_kind kind);

/* Adds all rows to one group. These two fail only with SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__accumulate(const struct accumulator *a,
                                        const struct accumulator_input *in, uint8_t *state);
/* Adds the row at each position i to the group whose state is states[i]. */
SDB_MUST_USE sdb_status sdb__accumulate_each(const struct accumulator *a,
                                             const struct accumulator_input *in,
                                             uint8_t *const *states);

void sdb__accumulator_combine(const struct accumulator *a, uint8_t *into, const uint8_t *from);
/* SDB_LIMIT: a sum of integers has overflowed. */
SDB_MUST_USE sdb_status sdb__accumulator_result(const struct accumulator *a, const uint8_t *state,
                                                struct value *out);

#endif
