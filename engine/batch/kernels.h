/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kernels.h: loops over the arrays of typed vectors.
 *
 * Each kernel has a portable loop over a selection. If the selection is dense enough and the
 * processor has AVX2, it runs over all positions up to the last selected one instead. Kernels
 * ignore validity masks.
 *
 * A select kernel writes the positions that pass to `out`, which may be s.rows, and returns their
 * count.
 */
#ifndef SDB_ENGINE_BATCH_KERNELS_H
#define SDB_ENGINE_BATCH_KERNELS_H

#include <math.h>

#include "engine/batch/vector.h"

/* The orderings that a comparison accepts, as a set. */
enum { ACCEPT_LESS = 1, ACCEPT_EQUAL = 2, ACCEPT_GREATER = 4, ACCEPT_ALL = 7 };

enum arithmetic { ARITHMETIC_ADD, ARITHMETIC_SUB, ARITHMETIC_MUL, ARITHMETIC_DIV, ARITHMETIC_REM };

/* Both ends are included. It is empty if low > high. */
struct int_range {
    int64_t low, high;
};

struct real_range {
    double low, high;
};

/* A compensated sum: `error` collects what rounding has removed from `sum`. */
struct real_sum {
    double sum, error;
};

/* Knuth's TwoSum, which needs no branch. */
static inline void real_sum_add(struct real_sum *s, double x)
{
    const double sum = s->sum + x, part = sum - s->sum;

    s->error += (s->sum - (sum - part)) + (x - part);
    s->sum = sum;
}

static inline void real_sum_merge(struct real_sum *s, struct real_sum other)
{
    real_sum_add(s, other.sum);
    s->error += other.error;
}

/* The error of an infinite sum is NaN, and is ignored. */
static inline double real_sum_value(struct real_sum s)
{
    return isfinite(s.sum + s.error) ? s.sum + s.error : s.sum;
}

/* A positive divisor with its reciprocal, for a loop that divides by it. */
struct divisor {
    int64_t value;
    uint64_t reciprocal;
};

static inline struct divisor divisor_of(int64_t value)
{
    assert(value > 0);
    return (struct divisor){value, UINT64_MAX / (uint64_t)value};
}

/* Rounds down. The product with the reciprocal is too small by at most 1. */
static inline int64_t floor_divide(int64_t n, struct divisor d)
{
    const uint64_t sign = (uint64_t)(n >> 63), size = (uint64_t)n ^ sign;
    uint64_t quotient = (uint64_t)(__extension__(unsigned __int128) size * d.reciprocal >> 64);

    quotient += size - quotient * (uint64_t)d.value >= (uint64_t)d.value;
    return (int64_t)(quotient ^ sign);
}

unsigned sdb__select_int_range(const int64_t *values, struct int_range range, struct selection s,
                               uint16_t *out);
unsigned sdb__select_real_range(const double *values, struct real_range range, struct selection s,
                                uint16_t *out);
unsigned sdb__select_ints(const int64_t *a, const int64_t *b, unsigned accept, struct selection s,
                          uint16_t *out);
unsigned sdb__select_reals(const double *a, const double *b, unsigned accept, struct selection s,
                           uint16_t *out);
/* The positions at which `bytes` has `wanted`. */
unsigned sdb__select_bytes(const uint8_t *bytes, uint8_t wanted, struct selection s, uint16_t *out);

/*
 * `out` must not be an input. False: a result overflows, or a divisor is not positive. `out` is
 * then incomplete.
 */
bool sdb__compute_ints(enum arithmetic op, const int64_t *a, const int64_t *b, struct selection s,
                       int64_t *out);
/* Multiplies by a positive factor. False: a result overflows. */
bool sdb__scale_ints(const int64_t *values, int64_t factor, struct selection s, int64_t *out);
/* Divides in place. */
void sdb__divide_reals(double *values, double divisor, struct selection s);
/*
 * Not for ARITHMETIC_REM. False: some result may be NaN, negative zero, or VECTOR_EXACT_LIMIT or
 * more in magnitude. `out` is complete in any case.
 */
bool sdb__compute_reals(enum arithmetic op, const double *a, const double *b, struct selection s,
                        double *out);
/* False: some integer is VECTOR_EXACT_LIMIT or more in magnitude. `out` is complete in any case. */
bool sdb__ints_to_reals(const int64_t *values, struct selection s, double *out);
/* Sets each selected byte of `out` to vector_is_whole of its value. */
void sdb__mark_whole(const double *values, struct selection s, uint8_t *out);
/* Combines the first `count` bytes of two masks with OR, or with AND. */
void sdb__masks_or(const uint8_t *a, const uint8_t *b, unsigned count, uint8_t *out);
void sdb__masks_and(const uint8_t *a, const uint8_t *b, unsigned count, uint8_t *out);

void sdb__sum_reals(const double *values, struct selection s, struct real_sum *sum);

#endif
