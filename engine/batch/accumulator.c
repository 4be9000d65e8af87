/* SPDX-License-Identifier: Apache-2.0 */
/* accumulator.c: the results are those of the row-at-a-time functions of the same names. */
#include "engine/batch/accumulator.h"

#include "engine/base/inline.h"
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

struct best_state {
    struct value value;
    uint64_t morsel;
};

size_t sdb__accumulator_size(enum aggregate_kind kind)
{
    if (kind == AGGREGATE_COUNT) return sizeof(int64_t);
    return kind >= AGGREGATE_MIN ? sizeof(struct best_state) : sizeof(struct sum_state);
}

static inline void *state_of(const struct accumulator *a, uint8_t *group)
{
    return group + a->offset;
}

static inline const void *const_state_of(const struct accumulator *a, const uint8_t *group)
{
    return group + a->offset;
}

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

static inline bool is_real_at(const struct vector *v, unsigned row)
{
    if (v->type == VECTOR_REAL) return true;
    return v->is_int ? !v->is_int[row] : !vector_is_whole(v->reals[row]);
}

static void sum_each(const struct accumulator *a, const struct vector *v, struct selection s,
                     uint8_t *const *states)
{
    const bool has_reals = v->type == VECTOR_REAL || v->type == VECTOR_NUMERIC;
    uint8_t date[VECTOR_TEXT_MAX];

    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];
        struct sum_state *sum = state_of(a, states[row]);

        if (has_reals) {
            real_sum_add(&sum->real, v->reals[row]);
            sum->tally = (sum->tally + SUM_ONE_ROW) | is_real_at(v, row);
        } else if (v->type == VECTOR_INT) {
            add_int(sum, v->ints[row]);
            sum->tally += SUM_ONE_ROW;
        } else {
            const struct value value = sdb__vector_get(v, row, date);

            add_value(sum, &value);
        }
    }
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

static void sum_all(struct sum_state *state, const struct vector *v, struct selection s)
{
    struct sum_state sum = *state;
    uint8_t date[VECTOR_TEXT_MAX];

    if (v->type == VECTOR_REAL || v->type == VECTOR_NUMERIC) {
        sdb__sum_reals(v->reals, s, &sum.real);
        if (!(sum.tally & SUM_IS_REAL) && has_real(v, s)) sum.tally |= SUM_IS_REAL;
        sum.tally += (uint64_t)s.count * SUM_ONE_ROW;
    } else if (v->type == VECTOR_INT) {
        for (unsigned i = 0; i < s.count; i++) add_int(&sum, v->ints[s.rows[i]]);
        sum.tally += (uint64_t)s.count * SUM_ONE_ROW;
    } else {
        for (unsigned i = 0; i < s.count; i++) {
            const struct value value = sdb__vector_get(v, s.rows[i], date);

            add_value(&sum, &value);
        }
    }
    *state = sum;
}

/* False: the sum is not an integer, or does not fit into one. */
static inline bool whole_sum(const struct sum_state *s, int64_t *out)
{
    return !(s->tally & (SUM_IS_REAL | SUM_OVERFLOWED)) && fabs(s->real.sum) < 0x1p63 &&
           !__builtin_add_overflow(s->whole, (int64_t)s->real.sum, out) &&
           !__builtin_add_overflow(*out, (int64_t)s->real.error, out);
}

static sdb_status sum_result(uint8_t kind, const struct sum_state *s, struct value *out)
{
    const uint64_t rows = s->tally / SUM_ONE_ROW;
    struct real_sum real = s->real;
    int64_t whole = 0;
    const bool is_whole = whole_sum(s, &whole);
    double total = (double)whole;

    if (!is_whole) {
        if (s->whole) add_as_reals(&real, s->whole);
        total = real_sum_value(real);
    }
    if (kind == AGGREGATE_SUM && !is_whole && !(s->tally & SUM_IS_REAL))
        return FAIL(SDB_LIMIT, "integer overflow");
    if (kind == AGGREGATE_TOTAL)
        *out = value_real(total);
    else if (!rows)
        *out = value_null();
    else if (kind == AGGREGATE_AVG)
        *out = value_real(total / (double)rows);
    else
        *out = is_whole ? value_int(whole) : value_real(total);
    return SDB_OK;
}

/* ---- minima and maxima -------------------------------------------------------------------- */

static bool is_better(const struct accumulator *a, const struct best_state *candidate,
                      const struct best_state *best)
{
    int order;

    if (best->value.type == VALUE_NULL) return true;
    order = sdb__value_compare(&candidate->value, &best->value, (enum ordered_text)a->collation);
    if (!order) return candidate->morsel < best->morsel;
    return (order < 0) == (a->kind == AGGREGATE_MIN);
}

static sdb_status offer(const struct accumulator *a, const struct accumulator_input *in,
                        unsigned row, uint8_t *state)
{
    uint8_t date[VECTOR_TEXT_MAX];
    struct best_state candidate = {sdb__vector_get(in->vector, row, date), in->morsel};
    struct best_state *best = state_of(a, state);

    if (!is_better(a, &candidate, best)) return SDB_OK;
    TRY(sdb__value_keep(in->texts, &candidate.value));
    *best = candidate;
    return SDB_OK;
}

/* The first position with the best value, in a vector of numbers or dates. */
static unsigned best_position(bool is_min, const struct vector *v, struct selection s)
{
    const bool has_ints = vector_has_ints(v);
    unsigned best = s.rows[0];

    for (unsigned i = 1; i < s.count; i++) {
        const unsigned row = s.rows[i], low = is_min ? row : best, high = is_min ? best : row;

        if (SELDOM(has_ints ? v->ints[low] < v->ints[high] : v->reals[low] < v->reals[high]))
            best = row;
    }
    return best;
}

/* ---- all kinds ---------------------------------------------------------------------------- */

sdb_status sdb__accumulate(const struct accumulator *a, const struct accumulator_input *in,
                           uint8_t *state)
{
    const struct selection s = in->selection;

    if (!s.count) return SDB_OK;
    if (a->kind == AGGREGATE_COUNT)
        *(int64_t *)state_of(a, state) += s.count;
    else if (a->kind < AGGREGATE_MIN)
        sum_all(state_of(a, state), in->vector, s);
    else if (in->vector->type == VECTOR_REAL || in->vector->type == VECTOR_NUMERIC ||
             vector_orders_as_ints(in->vector, a->collation))
        return offer(a, in, best_position(a->kind == AGGREGATE_MIN, in->vector, s), state);
    else
        for (unsigned i = 0; i < s.count; i++) TRY(offer(a, in, s.rows[i], state));
    return SDB_OK;
}

sdb_status sdb__accumulate_each(const struct accumulator *a, const struct accumulator_input *in,
                                uint8_t *const *states)
{
    const struct selection s = in->selection;

    if (a->kind == AGGREGATE_COUNT)
        for (unsigned i = 0; i < s.count; i++) ++*(int64_t *)state_of(a, states[s.rows[i]]);
    else if (a->kind < AGGREGATE_MIN)
        sum_each(a, in->vector, s, states);
    else
        for (unsigned i = 0; i < s.count; i++) TRY(offer(a, in, s.rows[i], states[s.rows[i]]));
    return SDB_OK;
}

void sdb__accumulator_combine(const struct accumulator *a, uint8_t *into, const uint8_t *from)
{
    if (a->kind == AGGREGATE_COUNT) {
        *(int64_t *)state_of(a, into) += *(const int64_t *)const_state_of(a, from);
    } else if (a->kind < AGGREGATE_MIN) {
        const struct sum_state *other = const_state_of(a, from);
        struct sum_state *sum = state_of(a, into);

        real_sum_merge(&sum->real, other->real);
        add_int(sum, other->whole);
        sum->tally += other->tally / SUM_ONE_ROW * SUM_ONE_ROW;
        sum->tally |= other->tally % SUM_ONE_ROW;
    } else {
        const struct best_state *other = const_state_of(a, from);
        struct best_state *best = state_of(a, into);

        if (other->value.type != VALUE_NULL && is_better(a, other, best)) *best = *other;
    }
}

sdb_status sdb__accumulator_result(const struct accumulator *a, const uint8_t *state,
                                   struct value *out)
{
    if (a->kind == AGGREGATE_COUNT)
        *out = value_int(*(const int64_t *)const_state_of(a, state));
    else if (a->kind >= AGGREGATE_MIN)
        *out = ((const struct best_state *)const_state_of(a, state))->value;
    else
        return sum_result(a->kind, const_state_of(a, state), out);
    return SDB_OK;
}
