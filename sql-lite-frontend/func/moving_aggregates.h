/* SPDX-License-Identifier: Apache-2.0 */
/*
 * moving_aggregates.h: forms of the built-in aggregates from which any row can be removed again.
 *
 * A window uses them when rows leave its frame (batch/window/window_slide.c). A result depends
 * only on the rows that are in the state, not on those that have passed through it.
 */
#ifndef SDB_SQL_FUNC_MOVING_AGGREGATES_H
#define SDB_SQL_FUNC_MOVING_AGGREGATES_H

#include "sql-lite-frontend/expr/function.h"

struct moving_aggregate {
    const char *name; /* of the ordinary aggregate */
    size_t state;     /* bytes, zeroed at first */
    /*
     * Adds a row (`sign` 1) or removes one that was added (-1). SDB_END: the row is invalid, or the
     * state cannot hold it. The caller must then use the ordinary aggregate, which reports errors.
     */
    sdb_status (*change)(const struct call *call, void *state, const struct value *const *args,
                         unsigned count, int sign);
    finish_fn value;
    void (*done)(const struct call *call, void *state); /* NULL: the state owns nothing */
    bool is_always_faster; /* also for a frame that only grows */
};

/* Each ends with one without a name. */
extern const struct moving_aggregate sdb__moving_sums[];
extern const struct moving_aggregate sdb__moving_percentiles[];
/* For a function with `merge`. Rows must leave in the order in which they entered. */
extern const struct moving_aggregate sdb__moving_merge;

/* Quantiles of decimals with at most this many digits are interpolated in doubles. */
enum { QUANTILE_DOUBLE_DIGITS = 14 };

/* The first rank, from 0, at which `fraction` of `count` values have been seen. */
static inline size_t quantile_discrete_rank(double fraction, size_t count)
{
    /* The factor moves a whole product below itself, even if it was rounded up as 0.07 * 100 is. */
    return (size_t)(fraction * (double)count * (1 - 0x1p-50));
}

/*
 * The state of sum(), avg() and total() as counters, which materialized views store. The counters
 * of a set of values are the sums of those of each value.
 */
enum { SUM_COUNTERS = 72 };
enum sum_outcome { OUTCOME_SUM, OUTCOME_AVG, OUTCOME_TOTAL };
void sdb__sum_to_counters(const struct value *v, int64_t out[SUM_COUNTERS]);
/* Leaves *out unchanged if the result is NULL. */
SDB_MUST_USE sdb_status sdb__sum_of_counters(const int64_t counters[SUM_COUNTERS],
                                             enum sum_outcome outcome, struct value *out);

/* What sum() adds for a value that is not NULL: an integer or a real number (func_aggregate.c). */
struct value sdb__sum_operand(const struct value *v);

#endif
