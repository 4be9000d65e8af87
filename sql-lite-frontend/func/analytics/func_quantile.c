/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_quantile.c: quantile_disc() and quantile_cont(), over values of any ordered type.
 *
 * The values are split between two binary heaps, whose roots are the neighbours at the split. A
 * result moves the split to the wanted rank. That costs O(log n) for each new row, so a growing
 * window frame can ask after every row. A negative fraction reverses the order.
 */
#include <math.h>

#include "sql-lite-frontend/func/analytics/analytics.h"
#include "sql-lite-frontend/func/moving_aggregates.h"
#include "sql-lite-frontend/types/decimal_math.h"

enum quantile_side { SIDE_LOWER, SIDE_UPPER };

struct quantile {
    struct value *slots; /* the lower heap grows from the front, the upper one from the back */
    size_t capacity, counts[2];
    double fraction;
};

/* ---- the heaps ---------------------------------------------------------------------------- */

static struct value *quantile_slot(const struct quantile *q, enum quantile_side side, size_t i)
{
    return &q->slots[side == SIDE_LOWER ? i : q->capacity - 1 - i];
}

/* Whether `a` belongs nearer to the root of a heap than `b`. */
static sdb_status is_nearer_split(const struct call *call, const struct quantile *q,
                                  enum quantile_side side, const struct value *a,
                                  const struct value *b, bool *out)
{
    int order;

    TRY(collate_compare(call->run, a, b, call->collation, &order));
    *out = (side == SIDE_LOWER) == !signbit(q->fraction) ? order > 0 : order < 0;
    return SDB_OK;
}

/* Puts `v` in the free slot `at`, or above it. */
static sdb_status quantile_sift_up(const struct call *call, struct quantile *q,
                                   enum quantile_side side, size_t at, struct value v)
{
    for (bool rises; at; at = (at - 1) / 2) {
        const struct value *parent = quantile_slot(q, side, (at - 1) / 2);

        TRY(is_nearer_split(call, q, side, &v, parent, &rises));
        if (!rises) break;
        *quantile_slot(q, side, at) = *parent;
    }
    *quantile_slot(q, side, at) = v;
    return SDB_OK;
}

/* Moves the root of one heap to the other. */
static sdb_status quantile_move_root(const struct call *call, struct quantile *q,
                                     enum quantile_side side)
{
    const enum quantile_side other = side == SIDE_LOWER ? SIDE_UPPER : SIDE_LOWER;
    const struct value root = *quantile_slot(q, side, 0);
    const size_t count = --q->counts[side];
    size_t at = 0;

    for (size_t child; (child = 2 * at + 1) < count; at = child) {
        bool is_right = false;

        if (child + 1 < count)
            TRY(is_nearer_split(call, q, side, quantile_slot(q, side, child + 1),
                                quantile_slot(q, side, child), &is_right));
        child += is_right;
        *quantile_slot(q, side, at) = *quantile_slot(q, side, child);
    }
    TRY(quantile_sift_up(call, q, side, at, *quantile_slot(q, side, count)));
    return quantile_sift_up(call, q, other, q->counts[other]++, root);
}

static size_t quantile_count(const struct quantile *q) { return q->counts[0] + q->counts[1]; }

/* Makes the value with `rank` values before it the root of the lower heap. */
static sdb_status quantile_split(const struct call *call, struct quantile *q, size_t rank)
{
    assert(rank < quantile_count(q));
    for (size_t moves = 1; q->counts[SIDE_LOWER] != rank + 1; moves++) {
        TRY(quantile_move_root(call, q, q->counts[SIDE_LOWER] > rank ? SIDE_LOWER : SIDE_UPPER));
        if (moves % ROWS == 0) TRY(sdb__call_poll(call));
    }
    return SDB_OK;
}

static sdb_status quantile_grow(const struct call *call, struct quantile *q)
{
    struct quantile old;
    void *slots;

    /* A split near its final place leaves few values to move at the end. */
    if (q->capacity)
        TRY(quantile_split(call, q, quantile_discrete_rank(fabs(q->fraction), q->capacity)));
    old = *q;
    TRY(sdb__state_array(call, 2 * old.capacity + 2, sizeof *q->slots, &slots));
    q->slots = slots;
    q->capacity = 2 * old.capacity + 2;
    for (enum quantile_side side = SIDE_LOWER; side <= SIDE_UPPER; side++)
        for (size_t i = 0; i < q->counts[side]; i++)
            *quantile_slot(q, side, i) = *quantile_slot(&old, side, i);
    return SDB_OK;
}

static sdb_status step_quantile(STEP_PARAMS)
{
    struct quantile *q = state;
    struct value v = *args[0];
    double fraction = NAN;
    bool is_upper = false;

    if (args[1]->type != VALUE_NULL) TRY(sdb__arg_real(call, args[1], &fraction));
    if (!(fabs(fraction) <= 1) || (q->slots && fraction != q->fraction))
        return FAIL_CALL(call, "%s", "the fraction must be between -1 and 1, and the same for all "
                         "rows");
    if (v.type == VALUE_NULL) return SDB_OK;
    if (!q->slots) q->fraction = fraction;
    if (quantile_count(q) == q->capacity) TRY(quantile_grow(call, q));
    TRY(sdb__value_keep(call->arena, &v));
    if (q->counts[SIDE_LOWER]) TRY(is_nearer_split(call, q, SIDE_LOWER, &v, q->slots, &is_upper));
    return quantile_sift_up(call, q, is_upper ? SIDE_UPPER : SIDE_LOWER, q->counts[is_upper]++, v);
}

static sdb_status step_real_quantile(STEP_PARAMS)
{
    struct value v = args[0]->type == VALUE_NULL ? value_null() : value_real(0);

    if (v.type != VALUE_NULL) TRY(sdb__arg_real(call, args[0], &v.r));
    return step_quantile(call, state, (const struct value *const[]){&v, args[1]}, count);
}

/* ---- results ------------------------------------------------------------------------------ */

static sdb_status finish_discrete(FINISH_PARAMS)
{
    struct quantile *q = state;

    if (!q->slots) return SDB_OK;
    TRY(quantile_split(call, q, quantile_discrete_rank(fabs(q->fraction), quantile_count(q))));
    *out = *q->slots;
    return SDB_OK;
}

/* Moves *v toward `next` by `share` of their distance, truncated to the scale as in DuckDB. */
static sdb_status interpolate_decimal(const struct call *call, struct value *v,
                                      const struct value *next, double share)
{
    const struct value factor = value_real(share);
    struct decimal low, high, part;
    unsigned places;
    bool fits;

    TRY(sdb__decimal_from_value(call->arena, v, &low));
    TRY(sdb__decimal_from_value(call->arena, next, &high));
    places = low.places;
    if (low.count <= QUANTILE_DOUBLE_DIGITS && high.count <= QUANTILE_DOUBLE_DIGITS) {
        /* This rounds as DuckDB does. */
        const double scale = pow(10, places), from = round(sdb__value_double(v) * scale);
        const double to = round(sdb__value_double(next) * scale);
        const struct value units = value_int((int64_t)from + (int64_t)((to - from) * share));

        TRY(sdb__decimal_from_value(call->arena, &units, &low));
        low.places = places;
        return sdb__decimal_to_value(call->arena, &low, v);
    }
    part = low;
    part.negative = part.count && !part.negative;
    fits = sdb__decimal_add(&high, &part, &high);
    TRY(sdb__decimal_from_value(call->arena, &factor, &part));
    if (!fits || !sdb__decimal_multiply(&high, &part, &part) ||
        !sdb__decimal_rescale(&part, (int)places, DECIMAL_TRUNCATE) ||
        !sdb__decimal_add(&low, &part, &low))
        return FAIL_CALL(call, "decimal exceeds the limit of %d digits", DECIMAL_MOST);
    return sdb__decimal_to_value(call->arena, &low, v);
}

static sdb_status finish_continuous(FINISH_PARAMS)
{
    struct quantile *q = state;
    const struct value *next;
    double rank, share;

    if (!q->slots) return SDB_OK;
    share = modf(fabs(q->fraction) * (double)(quantile_count(q) - 1), &rank);
    TRY(quantile_split(call, q, (size_t)rank));
    *out = *q->slots;
    if (share == 0) return SDB_OK;
    next = quantile_slot(q, SIDE_UPPER, 0);
    if (out->type == VALUE_TEXT) return interpolate_decimal(call, out, next, share);
    if (out->r != next->r) *out = value_real(out->r + share * (next->r - out->r));
    return SDB_OK;
}

/* Times are interpolated as microseconds, and decimals without a fixed scale as reals. */
static void bind_quantile_cont(struct parse *p, struct expr *x)
{
    static const struct function of_decimals = {PURE_AGGREGATE(
        "quantile_cont", 2, step_quantile, finish_continuous, struct quantile, RETURNS_FIRST)};
    struct expr **first = &x->list.first->expr;
    const struct strict given = (*first)->strict;
    struct strict type = strict_of(given.hint ? given.hint : given.type);

    if (type.type == STRICT_DECIMAL && given.precision && !(given.flags & TYPE_UNCERTAIN)) {
        x->function = &of_decimals;
        x->strict = given;
    } else if (strict_is_temporal(type)) {
        *first = sdb__expr_typed_op(p, TYPED_TO_MICROS, strict_of(STRICT_INTEGER), *first,
                                    sdb__expr_constant(p, value_int(type.type)), NULL);
        if (type.type == STRICT_DATE) type.type = STRICT_TIMESTAMP;
        *x = *sdb__expr_typed_op(p, TYPED_FROM_MICROS, type, sdb__expr_clone(p, x),
                                 sdb__expr_constant(p, value_int(type.type)), NULL);
    }
}

#define DISCRETE_QUANTILE(word)                                                                    \
    {PURE_AGGREGATE(word, 2, step_quantile, finish_discrete, struct quantile, RETURNS_FIRST)}

const struct function sdb__functions_quantile[] = {
    DISCRETE_QUANTILE("quantile"),
    {PURE_AGGREGATE("quantile_cont", 2, step_real_quantile, finish_continuous, struct quantile,
                    STRICT_REAL), .bind = bind_quantile_cont},
    DISCRETE_QUANTILE("quantile_disc"),
    {.name = NULL},
};
