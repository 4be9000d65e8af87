/* SPDX-License-Identifier: Apache-2.0 */
/*
 * accumulator.h: the states of aggregates, updated a vector at a time.
 *
 * A state begins zeroed. If two states can be combined, each thread aggregates its own rows.
 * Otherwise one state must get all rows of its group, in their order. The results are those of the
 * row-at-a-time functions of the same names.
 */
#ifndef SDB_ENGINE_BATCH_ACCUMULATOR_H
#define SDB_ENGINE_BATCH_ACCUMULATOR_H

#include "engine/batch/group_cell.h"

struct run;

/* What one thread lends to its accumulators. */
struct accumulator_context {
    struct arena *arena; /* for what states or results point to */
    struct run *run;     /* only passed on, to SQL functions */
};

/* Rows to add; at least one. */
struct accumulator_input {
    struct accumulator_context context;
    const struct vector *args;
    struct selection selection;
    uint64_t rank; /* orders the rows of different threads; it never decreases for one state */
};

struct accumulator {
    const struct accumulator_kind *kind;
    uint8_t collation;  /* enum ordered_text */
    size_t offset;      /* of its state in a group's state */
    const void *detail; /* the kind's own */
};

/* All functions get the state of the whole group. */
struct accumulator_kind {
    size_t size;            /* of the state, a multiple of 8 */
    unsigned required_args; /* rows with NULL in one of the first so many arguments are not added */
    /* Adds all rows to one group. May be NULL. */
    sdb_status (*add_all)(const struct accumulator *a, const struct accumulator_input *in,
                          uint8_t *state);
    /* Adds the row at each position i to the group whose state is states[i]. */
    sdb_status (*add_each)(const struct accumulator *a, const struct accumulator_input *in,
                           uint8_t *const *states);
    /*
     * NULL: states cannot be combined. `into` may then share memory with `from`, and gets no more
     * rows. A state that can be combined can also be copied, and `finish` does not change it.
     */
    sdb_status (*combine)(const struct accumulator *a, struct arena *arena, uint8_t *into,
                          const uint8_t *from);
    /* Returns the result as a cell. */
    sdb_status (*finish)(const struct accumulator *a, const struct accumulator_context *context,
                         uint8_t *state, struct value *out);
};

static inline void *state_of(const struct accumulator *a, uint8_t *group)
{
    return group + a->offset;
}

static inline const void *const_state_of(const struct accumulator *a, const uint8_t *group)
{
    return group + a->offset;
}

/* ---- accumulator.c ------------------------------------------------------------------------ */

extern const struct accumulator_kind sdb__accumulate_rows, sdb__accumulate_count;
/*
 * These three have the same state. Reals are summed with compensation, so the order of rows almost
 * never shows in the result. SDB_LIMIT: a sum of integers has overflowed.
 */
extern const struct accumulator_kind sdb__accumulate_sum, sdb__accumulate_total,
    sdb__accumulate_avg;

/* The sum of the selected integers, as high * 2^32 + low. */
struct split_sum {
    int64_t high, low;
};
struct split_sum sdb__sum_ints(const int64_t *values, struct selection s);
/*
 * The numbers of a vector as doubles, by position, in `room` or in the vector. A decimal becomes
 * the double that its text reads as. NULL: the vector has other values, or too many digits.
 */
const double *sdb__vector_doubles(const struct vector *v, struct selection s, double *room);

/* ---- accumulator_decimal.c ---------------------------------------------------------------- */

extern const struct accumulator_kind sdb__accumulate_decimal_sum;

/* ---- accumulator_select.c ----------------------------------------------------------------- */

extern const struct accumulator_kind sdb__accumulate_min, sdb__accumulate_max,
    sdb__accumulate_arg_min, sdb__accumulate_arg_max, sdb__accumulate_first, sdb__accumulate_last,
    sdb__accumulate_any_value;
/*
 * Keeps the row that has the minimum or maximum, for bare columns as in SQLite: the last row until
 * there is a value, and from then on each better one. The arguments are that value, the row's
 * `width` values, and perhaps a condition. The state is the row's values, and two more. It has no
 * result: sdb__accumulate_kept_value, at the offset of one of those values, returns that.
 */
struct extreme_row {
    struct accumulator_kind kind; /* a copy of sdb__accumulate_extreme_row, with the size */
    unsigned width;
    bool is_min, has_filter;
};
extern const struct accumulator_kind sdb__accumulate_extreme_row, sdb__accumulate_kept_value;
/* Its arguments are each distinct value, its count, and the position of its first row. */
extern const struct accumulator_kind sdb__accumulate_mode;

#endif
