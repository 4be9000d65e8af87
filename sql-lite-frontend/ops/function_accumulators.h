/* SPDX-License-Identifier: Apache-2.0 */
/*
 * function_accumulators.h: accumulators that rely on the row-at-a-time aggregate functions.
 *
 * The `detail` of each is a struct function_call. The function must be built in, because a state
 * may be discarded and built again. Unless the plan is serial it must be PURE: any thread calls it.
 */
#ifndef SDB_SQL_OPS_FUNCTION_ACCUMULATORS_H
#define SDB_SQL_OPS_FUNCTION_ACCUMULATORS_H

#include "engine/batch/accumulator.h"
#include "sql-lite-frontend/exec/op.h"

enum quantile_rule {
    QUANTILE_REAL,       /* interpolates between numbers, as reals */
    QUANTILE_REAL_LOWER, /* the lower of those two numbers */
    QUANTILE_DECIMAL,    /* interpolates between decimals */
    QUANTILE_DISCRETE
};

struct function_call {
    struct accumulator_kind kind;      /* a copy of one below, with the size of this state */
    const struct aggregate *aggregate; /* its arguments are followed by its ORDER BY terms */
    /* Of a quantile. */
    uint8_t rule; /* enum quantile_rule */
    double fraction;
    const struct function *interpolate; /* takes a value and a fraction of 1 */
};

static inline struct call call_in(const struct accumulator *a,
                                  const struct accumulator_context *context)
{
    const struct function_call *f = a->detail;

    return (struct call){context->run, context->arena, a->collation, f->aggregate->function};
}

/* In these, `size` excludes the function's own state, which comes last. */

/* Steps the function for each row. With `merge`, states can be combined. */
extern const struct accumulator_kind sdb__accumulate_steps, sdb__accumulate_merged_steps;
/* Variances, covariances and regressions, with loops of their own for numbers. */
extern const struct accumulator_kind sdb__accumulate_moments;
/* Collects the values that DISTINCT has seen, and the rows that ORDER BY must sort. */
extern const struct accumulator_kind sdb__accumulate_collected;
/* A quantile with a constant fraction, by selection (quantile_accumulator.c). */
extern const struct accumulator_kind sdb__accumulate_quantile;

/* Steps the function, whose state is `own`, with the arguments at one position. */
SDB_MUST_USE sdb_status sdb__accumulator_step(const struct accumulator *a,
                                              const struct accumulator_input *in, unsigned row,
                                              void *own);

#endif
