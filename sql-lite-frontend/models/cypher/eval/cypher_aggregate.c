/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_aggregate.c: Cypher's aggregates, as functions for the SQL grouping operator.
 *
 * The operator does the grouping, DISTINCT and spilling. All aggregates skip null. Their states
 * start zeroed, and allocate from the operator's arena, which counts towards the memory budget.
 */
#include <math.h>
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "sql-lite-frontend/models/cypher/eval/cypher_temporal.h"

#define STEP const struct call *call, void *state, const struct value *const *args, unsigned count
#define FINISH const struct call *call, void *state, struct value *out

static const struct cy_expr *expr_of(const struct call *call)
{
    return ((const struct cy_aggregate_call *)call->function)->expr;
}

static struct cy_eval eval_of(const struct call *call)
{
    const struct cy_aggregate_call *site = (const struct cy_aggregate_call *)call->function;

    return (struct cy_eval){site->context, call->arena, 0, site->expr->at};
}

static int variant_of(const struct call *call)
{
    return expr_of(call)->function->variant;
}

/* The first argument of the call, which follows the key of DISTINCT. */
static const struct value *operand(const struct call *call, const struct value *const *args,
                                   unsigned count)
{
    return args[count - expr_of(call)->args.count];
}

static sdb_status require_number(const struct call *call, const struct value *v)
{
    const struct cy_eval e = eval_of(call);

    return cy_is(v, T_NUMBER) ? SDB_OK : sdb__cy_require(&e, v, T_NUMBER, "the aggregated value");
}

/* ---- count, sum, avg and the standard deviations ------------------------------------------ */

static sdb_status count_step(STEP)
{
    *(int64_t *)state += !cy_is_null(operand(call, args, count));
    return SDB_OK;
}

static void count_steps(void *const *states, const struct code *arg, const uint16_t *rows,
                        unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        *(int64_t *)states[i] += !cy_is_null(code_at(arg, rows[i]));
}

static sdb_status count_finish(FINISH)
{
    (void)call;
    *out = value_int(*(int64_t *)state);
    return SDB_OK;
}

/* Integers are summed exactly, with the carries out of 64 bits counted apart. */
struct sum {
    int64_t count, integer, carries;
    double real;
    bool has_float;
    struct temporal *duration; /* NULL unless durations are summed */
};

static sdb_status add_duration(const struct call *call, struct sum *sum, const struct value *v)
{
    struct cy_eval e = eval_of(call);
    struct temporal d, *total = sum->duration;

    if (!cy_is(v, T_DURATION) || (!total && sum->count))
        return CY_FAIL(&e, CY_E_TYPE, "durations cannot be aggregated together with other values");
    d = cy_temporal_of(v);
    if (!sum->count++) {
        TRY(sdb__cy_alloc(&e, 1, sizeof d, &sum->duration));
        *sum->duration = d;
    } else if (!sdb__temporal_duration((long double)total->months + (long double)d.months,
                                       (long double)total->days + (long double)d.days,
                                       (long double)total->seconds + (long double)d.seconds,
                                       total->nanos + d.nanos, total)) {
        return CY_FAIL(&e, CY_E_OVERFLOW, "the sum of the durations is too long");
    }
    return SDB_OK;
}

static sdb_status finish_duration(const struct call *call, const struct sum *sum, struct value *out)
{
    struct value args[] = {value_null(), value_int(variant_of(call) ? sum->count : 1)};
    struct cy_eval e = eval_of(call);

    TRY(sdb__cy_temporal(&e, sum->duration, &args[0]));
    return sdb__cy_temporal_operate(&e, X_DIVIDE, args, out);
}

static sdb_status sum_step(STEP)
{
    const struct value *v = operand(call, args, count);
    struct sum *sum = state;

    if (cy_is_null(v)) return SDB_OK;
    if (sum->duration || cy_is(v, T_DURATION)) return add_duration(call, sum, v);
    TRY(require_number(call, v));
    sum->count++;
    if (v->type == VALUE_REAL) {
        sum->has_float = true;
        sum->real += v->r;
    } else if (__builtin_add_overflow(sum->integer, v->i, &sum->integer)) {
        sum->carries += v->i < 0 ? -1 : 1;
    }
    return SDB_OK;
}

static sdb_status sum_finish(FINISH)
{
    const struct sum *sum = state;
    const double total = sum->real + ((double)sum->integer + (double)sum->carries * 0x1p64);
    const struct cy_eval e = eval_of(call);

    if (sum->duration) return finish_duration(call, sum, out);
    if (variant_of(call))
        *out = sum->count ? cy_float(total / (double)sum->count) : value_null();
    else if (sum->has_float || !sum->carries)
        *out = sum->has_float ? cy_float(total) : value_int(sum->integer);
    else
        return CY_FAIL(&e, CY_E_OVERFLOW, "the sum does not fit in a 64-bit integer");
    return SDB_OK;
}

/* Welford's method. */
struct spread {
    double count, mean, squares;
};

static sdb_status spread_step(STEP)
{
    const struct value *v = operand(call, args, count);
    struct spread *s = state;
    double distance;

    if (cy_is_null(v)) return SDB_OK;
    TRY(require_number(call, v));
    distance = cy_double(v) - s->mean;
    s->mean += distance / ++s->count;
    s->squares += distance * (cy_double(v) - s->mean);
    return SDB_OK;
}

static sdb_status spread_finish(FINISH)
{
    const struct spread *s = state;

    *out = cy_float(s->count < 2 ? 0 : sqrt(s->squares / (s->count - variant_of(call))));
    return SDB_OK;
}

/* ---- min and max -------------------------------------------------------------------------- */

struct extreme {
    struct value best;
    uint8_t *room; /* for its bytes, reused so that rising input takes no more memory */
    size_t capacity;
};

/* By orderability, which differs from comparison only where that has no answer. */
static sdb_status order_of(struct cy_context *context, const struct value *a, const struct value *b,
                           int *out)
{
    const enum cy_relation relation = sdb__cy_compare(a, b);
    struct buffer *keys = &context->scratch;
    size_t middle;

    *out = (int)relation - CY_SAME;
    if (relation <= CY_GREATER) return SDB_OK;
    keys->size = 0;
    TRY(sdb__cy_key(context->run->allocator, keys, a));
    middle = keys->size;
    TRY(sdb__cy_key(context->run->allocator, keys, b));
    *out = compare_bytes(keys->data, middle, keys->data + middle, keys->size - middle);
    return SDB_OK;
}

static sdb_status extreme_step(STEP)
{
    const struct value *v = operand(call, args, count);
    struct cy_eval e = eval_of(call);
    struct extreme *s = state;
    int order;

    if (cy_is_null(v)) return SDB_OK;
    if (!cy_is_null(&s->best)) {
        if (cy_stamp(v) && cy_stamp(v) == cy_stamp(&s->best)) return SDB_OK;
        TRY(order_of(e.context, v, &s->best, &order));
        if (variant_of(call) ? order <= 0 : order >= 0) return SDB_OK;
    }
    if (value_is_bytes(v) && v->size >= s->capacity) {
        const size_t capacity = (size_t)v->size + v->size / 2 + 1;

        TRY(sdb__cy_alloc(&e, capacity, 1, &s->room));
        s->capacity = capacity;
    }
    s->best = *v;
    if (value_is_bytes(v)) s->best.data = v->size ? memcpy(s->room, v->data, v->size) : s->room;
    return SDB_OK;
}

static sdb_status extreme_finish(FINISH)
{
    (void)call;
    *out = ((struct extreme *)state)->best;
    return SDB_OK;
}

/* ---- collect and the percentiles ---------------------------------------------------------- */

struct collection {
    struct cy_array values;
    double percentile;
};

static sdb_status collect_step(STEP)
{
    struct cy_eval e = eval_of(call);
    struct value v = *operand(call, args, count);

    if (cy_is_null(&v)) return SDB_OK;
    TRY(sdb__cy_keep(&e, &v));
    return sdb__cy_array_add(&e, &((struct collection *)state)->values, v);
}

static sdb_status collect_finish(FINISH)
{
    struct cy_array *values = &((struct collection *)state)->values;
    struct cy_eval e = eval_of(call);

    return sdb__cy_pack(&e, CY_LIST, values->items, values->count, out);
}

static sdb_status percentile_step(STEP)
{
    const struct cy_eval e = eval_of(call);
    const struct value *percentile = args[count - 1];
    struct collection *s = state;

    if (cy_is_null(operand(call, args, count))) return SDB_OK;
    TRY(require_number(call, operand(call, args, count)));
    TRY(sdb__cy_require(&e, percentile, T_NUMBER, "a percentile"));
    s->percentile = cy_is_null(percentile) ? NAN : cy_double(percentile);
    if (!(s->percentile >= 0 && s->percentile <= 1))
        return CY_FAIL(&e, CY_E_RANGE, "a percentile must be between 0.0 and 1.0");
    return collect_step(call, state, args, count);
}

static int compare_numbers(const void *a, const void *b)
{
    const enum cy_relation relation = sdb__cy_compare(a, b);

    if (relation <= CY_GREATER) return (int)relation - CY_SAME;
    return !!isnan(cy_double(a)) - !!isnan(cy_double(b));
}

static sdb_status percentile_finish(FINISH)
{
    const struct collection *s = state;
    struct value *items = s->values.items;
    const double count = (double)s->values.count, position = s->percentile * (count - 1);
    double low, high;

    if (!s->values.count) return SDB_OK;
    qsort(items, s->values.count, sizeof *items, compare_numbers);
    if (!variant_of(call)) {
        *out = items[(size_t)fmax(ceil(s->percentile * count), 1) - 1];
        return SDB_OK;
    }
    low = cy_double(&items[(size_t)floor(position)]);
    high = cy_double(&items[(size_t)ceil(position)]);
    *out = cy_float(low == high ? low : low + (high - low) * (position - floor(position)));
    return SDB_OK;
}

#define AGGREGATE(kind, type) \
    .name = #kind, .step = kind##_step, .finish = kind##_finish, .state = sizeof(type)

static const struct function counter = {AGGREGATE(count, int64_t), .steps = count_steps};
static const struct function summer = {AGGREGATE(sum, struct sum)};
static const struct function deviation = {AGGREGATE(spread, struct spread)};
static const struct function selector = {AGGREGATE(extreme, struct extreme)};
static const struct function collector = {AGGREGATE(collect, struct collection)};
static const struct function ranker = {AGGREGATE(percentile, struct collection)};

enum { T_SUMMED = T_NUMBER | T_DURATION };

const struct cy_function sdb__cy_aggregates[] = {
    {"count", 1, 1, {T_ANY}, T_INT, .aggregate = &counter},
    {"sum", 1, 1, {T_SUMMED}, T_SUMMED, .variant = 0, .aggregate = &summer},
    {"avg", 1, 1, {T_SUMMED}, T_FLOAT | T_DURATION, .variant = 1, .aggregate = &summer},
    {"min", 1, 1, {T_ANY}, 0, .variant = 0, .aggregate = &selector},
    {"max", 1, 1, {T_ANY}, 0, .variant = 1, .aggregate = &selector},
    {"collect", 1, 1, {T_ANY}, T_LIST, .flags = F_COLLECTS, .aggregate = &collector},
    {"stDev", 1, 1, {T_NUMBER}, T_FLOAT, .variant = 1, .aggregate = &deviation},
    {"stDevP", 1, 1, {T_NUMBER}, T_FLOAT, .variant = 0, .aggregate = &deviation},
    {"percentileDisc", 2, 2, {T_NUMBER, T_NUMBER}, T_NUMBER, .variant = 0, .aggregate = &ranker},
    {"percentileCont", 2, 2, {T_NUMBER, T_NUMBER}, T_FLOAT, .variant = 1, .aggregate = &ranker},
    {.name = NULL},
};
