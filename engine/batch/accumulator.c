/* SPDX-License-Identifier: Apache-2.0 */
/* accumulator.c: count, sum, total and avg. */
#include "engine/batch/accumulator.h"

#include "engine/base/status.h"
#include "engine/batch/kernels.h"

enum { SUM_IS_REAL = 1, SUM_OVERFLOWED = 2, SUM_ONE_ROW = 4 };

/*
 * The sum is whole + real. Until SUM_IS_REAL is set, `real` has received only integers, which a
 * compensated sum holds exactly.
 */
struct sum_state {
    struct real_sum real;
    int64_t whole;
    uint64_t tally; /* the flags, and SUM_ONE_ROW for each row */
};

/* ---- counts ------------------------------------------------------------------------------- */

static sdb_status count_all(const struct accumulator *a, const struct accumulator_input *in,
                            uint8_t *state)
{
    *(int64_t *)state_of(a, state) += in->selection.count;
    return SDB_OK;
}

static sdb_status count_each(const struct accumulator *accumulator,
                             const struct accumulator_input *in, uint8_t *const *states)
{
    const struct accumulator a = *accumulator;
    const struct selection s = in->selection;

    for (unsigned i = 0; i < s.count; i++) ++*(int64_t *)state_of(&a, states[s.rows[i]]);
    return SDB_OK;
}

static sdb_status combine_counts(const struct accumulator *a, struct arena *arena, uint8_t *into,
                                 const uint8_t *from)
{
    (void)arena;
    *(int64_t *)state_of(a, into) += *(const int64_t *)const_state_of(a, from);
    return SDB_OK;
}

static sdb_status count_result(const struct accumulator *a,
                               const struct accumulator_context *context, uint8_t *state,
                               struct value *out)
{
    (void)context;
    *out = value_int(*(const int64_t *)state_of(a, state));
    return SDB_OK;
}

const struct accumulator_kind sdb__accumulate_rows = {sizeof(int64_t), 0, count_all, count_each,
                                                      combine_counts, count_result};
const struct accumulator_kind sdb__accumulate_count = {sizeof(int64_t), 1, count_all, count_each,
                                                       combine_counts, count_result};

/* ---- sums --------------------------------------------------------------------------------- */

/* Adds an integer in two parts, each of which a double holds exactly. */
static void add_as_reals(struct real_sum *sum, int64_t x)
{
    const int64_t low = x % 65536;

    real_sum_add(sum, (double)(x - low));
    real_sum_add(sum, (double)low);
}

static inline void add_int(struct sum_state *s, int64_t x)
{
    int64_t sum;

    if (SELDOM(__builtin_add_overflow(s->whole, x, &sum))) {
        add_as_reals(&s->real, x);
        s->tally |= SUM_OVERFLOWED;
    } else {
        s->whole = sum;
    }
}

static void add_value(struct sum_state *s, const struct value *v)
{
    struct value number = *v;

    /* Text counts as an integer only if all of it is one. */
    if (v->type == VALUE_TEXT && sdb__numeral_read(v->data, v->size, &number) != NUMERAL_WHOLE)
        number = *v;
    s->tally += SUM_ONE_ROW;
    if (number.type == VALUE_INT) {
        add_int(s, number.i);
    } else {
        real_sum_add(&s->real, sdb__value_double(&number));
        s->tally |= SUM_IS_REAL;
    }
}

#define SUM_BIAS (UINT64_C(1) << 63) /* makes the shifts unsigned, which all processors have */

typedef uint64_t sum_lanes __attribute__((vector_size(32)));

/* `count` is a multiple of 4. sums[0] gets the values, and sums[1] their biased high halves. */
static INLINE void sum_in_lanes(const int64_t *values, unsigned count, uint64_t sums[2])
{
    sum_lanes whole = {0}, high = {0}, x;

    for (unsigned i = 0; i < count; i += 4) {
        memcpy(&x, values + i, sizeof x);
        whole += x;
        high += (x ^ SUM_BIAS) >> 32;
    }
    sums[0] = whole[0] + whole[1] + whole[2] + whole[3];
    sums[1] = high[0] + high[1] + high[2] + high[3];
}

#if defined(__x86_64__)
__attribute__((target("avx2"))) static void sum_in_avx2_lanes(const int64_t *values, unsigned count,
                                                              uint64_t sums[2])
{
    sum_in_lanes(values, count, sums);
}
#endif

static void sum_dense_ints(const int64_t *values, unsigned count, uint64_t sums[2])
{
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2")) {
        sum_in_avx2_lanes(values, count, sums);
        return;
    }
#endif
    sum_in_lanes(values, count, sums);
}

struct split_sum sdb__sum_ints(const int64_t *values, struct selection s)
{
    unsigned i = selection_is_dense(s) ? s.count / 4 * 4 : 0;
    uint64_t sums[2], whole, high;

    sum_dense_ints(values, i, sums);
    whole = sums[0];
    high = sums[1];
    for (; i < s.count; i++) {
        whole += (uint64_t)values[s.rows[i]];
        high += ((uint64_t)values[s.rows[i]] ^ SUM_BIAS) >> 32;
    }
    high -= (uint64_t)s.count << 31;
    return (struct split_sum){(int64_t)high, (int64_t)(whole - (high << 32))};
}

const double *sdb__vector_doubles(const struct vector *v, struct selection s, double *room)
{
    if (v->type == VECTOR_REAL || v->type == VECTOR_NUMERIC) return v->reals;
    if (v->type != VECTOR_INT && v->type != VECTOR_DECIMAL) return NULL;
    if (!sdb__ints_to_reals(v->ints, s, room) && v->type == VECTOR_DECIMAL) return NULL;
    if (v->scale) {
        /* Both operands are exact, so the quotient is correctly rounded. */
        const double divisor = (double)sdb__powers_of_ten[v->scale];

        for (unsigned i = 0; i < s.count; i++) room[s.rows[i]] /= divisor;
    }
    return room;
}

/* A decimal is summed as its text would be: as an integer if it has no places. */
static struct vector summed_form(const struct vector *v, struct selection s, double *room)
{
    if (v->type != VECTOR_DECIMAL) return *v;
    if (!v->scale) return (struct vector){.type = VECTOR_INT, .ints = v->ints};
    return sdb__vector_doubles(v, s, room) ? (struct vector){.type = VECTOR_REAL, .reals = room}
                                           : *v;
}

static inline bool is_real_at(const struct vector *v, unsigned row)
{
    if (v->type == VECTOR_REAL) return true;
    return v->is_int ? !v->is_int[row] : !vector_is_whole(v->reals[row]);
}

static sdb_status sum_each(const struct accumulator *accumulator,
                           const struct accumulator_input *in, uint8_t *const *states)
{
    const struct accumulator a = *accumulator;
    const struct selection s = in->selection;
    double room[VECTOR_ROWS];
    const struct vector v = summed_form(in->args, s, room);
    uint8_t text[VECTOR_TEXT_MAX];

    if (v.type == VECTOR_INT) {
        for (unsigned i = 0; i < s.count; i++) {
            struct sum_state *sum = state_of(&a, states[s.rows[i]]);

            add_int(sum, v.ints[s.rows[i]]);
            sum->tally += SUM_ONE_ROW;
        }
    } else if (v.type == VECTOR_REAL || v.type == VECTOR_NUMERIC) {
        for (unsigned i = 0; i < s.count; i++) {
            struct sum_state *sum = state_of(&a, states[s.rows[i]]);

            real_sum_add(&sum->real, v.reals[s.rows[i]]);
            sum->tally = (sum->tally + SUM_ONE_ROW) | is_real_at(&v, s.rows[i]);
        }
    } else {
        for (unsigned i = 0; i < s.count; i++) {
            const struct value value = sdb__vector_get(in->args, s.rows[i], text);

            add_value(state_of(&a, states[s.rows[i]]), &value);
        }
    }
    return SDB_OK;
}

static bool has_real(const struct vector *v, struct selection s)
{
    enum { STEP = 64 };
    uint8_t is_whole[VECTOR_ROWS];

    if (v->type == VECTOR_REAL) return true;
    /* In steps, because the first few rows usually decide. */
    for (unsigned at = 0; at < s.count; at = at * 16 + STEP) {
        const unsigned end = at * 16 + STEP < s.count ? at * 16 + STEP : s.count;
        const uint8_t *is_int = v->is_int ? v->is_int : is_whole;
        unsigned all = 1;

        if (!v->is_int) sdb__mark_whole(v->reals, (struct selection){s.rows, end}, is_whole);
        for (unsigned i = at; i < end; i++) all &= is_int[s.rows[i]];
        if (!all) return true;
    }
    return false;
}

static void add_split_sum(struct sum_state *s, struct split_sum sum)
{
    const int64_t unit = INT64_C(1) << 32, high = sum.high + sum.low / unit, low = sum.low % unit;

    if (high >= INT32_MIN && high <= INT32_MAX) {
        add_int(s, high * unit + low);
    } else {
        real_sum_add(&s->real, (double)high * (double)unit);
        real_sum_add(&s->real, (double)low);
        s->tally |= SUM_OVERFLOWED;
    }
}

static sdb_status sum_all(const struct accumulator *a, const struct accumulator_input *in,
                          uint8_t *state)
{
    const struct selection s = in->selection;
    double room[VECTOR_ROWS];
    const struct vector v = summed_form(in->args, s, room);
    struct sum_state *sum = state_of(a, state);
    uint8_t text[VECTOR_TEXT_MAX];

    if (v.type == VECTOR_REAL || v.type == VECTOR_NUMERIC) {
        sdb__sum_reals(v.reals, s, &sum->real);
        if (!(sum->tally & SUM_IS_REAL) && has_real(&v, s)) sum->tally |= SUM_IS_REAL;
        sum->tally += (uint64_t)s.count * SUM_ONE_ROW;
    } else if (v.type == VECTOR_INT) {
        add_split_sum(sum, sdb__sum_ints(v.ints, s));
        sum->tally += (uint64_t)s.count * SUM_ONE_ROW;
    } else {
        for (unsigned i = 0; i < s.count; i++) {
            const struct value value = sdb__vector_get(in->args, s.rows[i], text);

            add_value(sum, &value);
        }
    }
    return SDB_OK;
}

static sdb_status combine_sums(const struct accumulator *a, struct arena *arena, uint8_t *into,
                               const uint8_t *from)
{
    const struct sum_state *other = const_state_of(a, from);
    struct sum_state *sum = state_of(a, into);

    (void)arena;
    real_sum_merge(&sum->real, other->real);
    add_int(sum, other->whole);
    sum->tally += other->tally / SUM_ONE_ROW * SUM_ONE_ROW;
    sum->tally |= other->tally % SUM_ONE_ROW;
    return SDB_OK;
}

/* False: the sum is not an integer, or does not fit into one. */
static inline bool whole_sum(const struct sum_state *s, int64_t *out)
{
    return !(s->tally & (SUM_IS_REAL | SUM_OVERFLOWED)) && fabs(s->real.sum) < 0x1p63 &&
           !__builtin_add_overflow(s->whole, (int64_t)s->real.sum, out) &&
           !__builtin_add_overflow(*out, (int64_t)s->real.error, out);
}

static sdb_status sum_result(const struct accumulator *a, const struct accumulator_context *context,
                             uint8_t *state, struct value *out)
{
    const struct sum_state *s = state_of(a, state);
    const uint64_t rows = s->tally / SUM_ONE_ROW;
    struct real_sum real = s->real;
    int64_t whole = 0;
    const bool is_whole = whole_sum(s, &whole);
    double total = (double)whole;

    (void)context;
    if (!is_whole) {
        if (s->whole) add_as_reals(&real, s->whole);
        total = real_sum_value(real);
    }
    if (a->kind == &sdb__accumulate_sum && !is_whole && !(s->tally & SUM_IS_REAL))
        return FAIL(SDB_LIMIT, "integer overflow");
    if (a->kind == &sdb__accumulate_total)
        *out = value_real(total);
    else if (!rows)
        *out = value_null();
    else if (a->kind == &sdb__accumulate_avg)
        *out = value_real(total / (double)rows);
    else
        *out = is_whole ? value_int(whole) : value_real(total);
    return SDB_OK;
}

#define SUM_KIND {sizeof(struct sum_state), 1, sum_all, sum_each, combine_sums, sum_result}

const struct accumulator_kind sdb__accumulate_sum = SUM_KIND;
const struct accumulator_kind sdb__accumulate_total = SUM_KIND;
const struct accumulator_kind sdb__accumulate_avg = SUM_KIND;
