/* SPDX-License-Identifier: Apache-2.0 */
/* typed_ops.c: evaluates the typed operations, one row at a time. */
#include "sql-lite-frontend/types/typed_ops.h"

#include <math.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/types/decimal_math.h"
#include "sql-lite-frontend/types/typed_value.h"

static sdb_status fail_decimal_overflow(void)
{
    return FAIL(SDB_LIMIT, "decimal exceeds the limit of %d digits", DECIMAL_MOST);
}

static sdb_status fail_interval_overflow(void)
{
    return FAIL(SDB_INVALID, "interval out of range");
}

static sdb_status run_typed_cast(enum typed_op op, struct arena *arena,
                                 const struct value *const *args, struct value *out)
{
    const int64_t code = args[1]->i;
    const struct strict from = strict_of((uint8_t)(code >> 24));
    const struct strict to = {.type = (uint8_t)(code >> 16), (uint8_t)(code >> 8), (uint8_t)code};
    sdb_status status;

    *out = *args[0];
    if (op == TYPED_CAST) return sdb__typed_cast(arena, from, to, out);
    ASIDE(status = sdb__typed_cast(arena, from, to, out));
    if (status != SDB_INVALID) return status;
    *out = value_null();
    return SDB_OK;
}

/* ---- decimals ----------------------------------------------------------------------------- */

/* Text that is not a number counts as in SQLite's arithmetic. Only an untyped operand has any. */
static sdb_status read_decimal_operand(struct arena *arena, const struct value *v,
                                       struct decimal *out)
{
    struct value number;

    if (v->type == VALUE_TEXT && sdb__decimal_read(v->data, v->size, out)) return SDB_OK;
    number = sdb__value_number(v);
    return sdb__decimal_from_value(arena, &number, out);
}

static sdb_status run_decimal_operator(enum typed_op op, struct arena *arena,
                                       const struct value *const *args, struct value *out)
{
    struct decimal a, b;
    bool fits;

    TRY(read_decimal_operand(arena, args[0], &a));
    TRY(read_decimal_operand(arena, args[1], &b));
    if (op == TYPED_DECIMAL_REM && !b.count) return SDB_OK;
    if (op == TYPED_DECIMAL_SUB) b.negative = b.count && !b.negative;
    fits = op == TYPED_DECIMAL_MUL   ? sdb__decimal_multiply(&a, &b, &a)
           : op == TYPED_DECIMAL_REM ? sdb__decimal_remainder(&a, &b)
                                     : sdb__decimal_add(&a, &b, &a);
    return fits ? sdb__decimal_to_value(arena, &a, out) : fail_decimal_overflow();
}

static sdb_status run_decimal_function(enum typed_op op, struct arena *arena, const struct value *v,
                                       int64_t places, struct value *out)
{
    struct decimal d;

    TRY(read_decimal_operand(arena, v, &d));
    if (places < -DECIMAL_MOST) places = -DECIMAL_MOST - 1;
    if (op == TYPED_DECIMAL_ABS)
        d.negative = false;
    else if (places < d.places &&
             !sdb__decimal_rescale(&d, (int)places,
                                   (enum decimal_rounding)(op - TYPED_DECIMAL_ROUND)))
        return fail_decimal_overflow();
    return sdb__decimal_to_value(arena, &d, out);
}

/* ---- dates and times ---------------------------------------------------------------------- */

static sdb_status run_date_shift(enum typed_op op, struct arena *arena,
                                 const struct value *const *args, struct value *out)
{
    struct value days = *args[1];
    struct datetime t;

    TRY(sdb__datetime_from_value(args[0], &t));
    TRY(sdb__value_apply(arena, AFFINITY_INTEGER, &days));
    if (days.type != VALUE_INT)
        return FAIL(SDB_INVALID, "a DATE can only be moved by whole days; write the other operand "
                    "as x::INTEGER, x::INTERVAL or x::DATE");
    if (days.i > INT32_MAX || days.i < INT32_MIN) days.i = INT32_MAX; /* out of range too */
    t.seconds += (op == TYPED_DATE_ADD ? days.i : -days.i) * DATETIME_DAY_S;
    return sdb__datetime_to_value(arena, STRICT_DATE, t, out);
}

static sdb_status run_time_shift(enum typed_op op, struct arena *arena,
                                 const struct value *const *args, struct value *out)
{
    const enum strict_type type = (enum strict_type)args[2]->i;
    struct interval given, by = {0};
    struct datetime t;

    TRY((type == STRICT_TIME ? sdb__time_from_value : sdb__datetime_from_value)(args[0], &t));
    TRY(sdb__interval_from_value(args[1], &given));
    if (type == STRICT_TIME) given = (struct interval){.micros = given.micros % DATETIME_DAY_US};
    if (!sdb__interval_add(&by, given, op == TYPED_TIME_ADD ? 1 : -1) || !sdb__datetime_add(&t, by))
        return FAIL(SDB_INVALID, "date out of range; the year must be between 0 and 9999");
    return sdb__datetime_to_value(arena, type, t, out);
}

static struct interval interval_of_micros(int64_t micros)
{
    return (struct interval){0, (int32_t)(micros / DATETIME_DAY_US), micros % DATETIME_DAY_US};
}

static sdb_status run_time_difference(enum typed_op op, struct arena *arena,
                                      const struct value *const *args, struct value *out)
{
    struct datetime a, b;

    TRY(sdb__datetime_from_value(args[0], &a));
    TRY(sdb__datetime_from_value(args[1], &b));
    if (op == TYPED_TIME_DIFF)
        return sdb__interval_to_value(
            arena, interval_of_micros(datetime_micros(a) - datetime_micros(b)), out);
    *out = value_int(datetime_days(a) - datetime_days(b));
    return SDB_OK;
}

static sdb_status run_to_micros(const struct value *v, enum strict_type type, struct value *out)
{
    struct interval span;
    struct datetime t;

    if (type != STRICT_INTERVAL) {
        TRY((type == STRICT_TIME ? sdb__time_from_value : sdb__datetime_from_value)(v, &t));
        *out = value_int(datetime_micros(t));
        return SDB_OK;
    }
    TRY(sdb__interval_from_value(v, &span));
    if (span.months)
        return FAIL(SDB_INVALID, "an interval with months or years has no fixed length, which a "
                    "RANGE frame or a percentile needs; write it in days");
    if (!sdb__interval_add(&span, (struct interval){.micros = DATETIME_DAY_US}, span.days))
        return fail_interval_overflow();
    *out = value_int(span.micros);
    return SDB_OK;
}

static sdb_status run_from_micros(struct arena *arena, const struct value *v, enum strict_type type,
                                  struct value *out)
{
    const struct value rounded = value_real(round(sdb__value_double(v)));
    const struct interval span = interval_of_micros(sdb__value_integer(&rounded));
    struct datetime t = {0};

    if (type == STRICT_INTERVAL) return sdb__interval_to_value(arena, span, out);
    if (!sdb__datetime_add(&t, span)) return fail_interval_overflow();
    return sdb__datetime_to_value(arena, type, t, out);
}

/* ---- intervals ---------------------------------------------------------------------------- */

static sdb_status run_interval_operator(enum typed_op op, struct arena *arena,
                                        const struct value *const *args, struct value *out)
{
    struct value factor = *args[1];
    struct interval span, other;
    bool fits;

    TRY(sdb__interval_from_value(args[0], &span));
    if (op == TYPED_INTERVAL_ADD || op == TYPED_INTERVAL_SUB) {
        TRY(sdb__interval_from_value(args[1], &other));
        fits = sdb__interval_add(&span, other, op == TYPED_INTERVAL_ADD ? 1 : -1);
    } else if (op == TYPED_INTERVAL_MUL && factor.type == VALUE_INT) {
        other = span;
        span = (struct interval){0};
        fits = sdb__interval_add(&span, other, factor.i);
    } else {
        TRY(sdb__typed_cast(arena, strict_of(STRICT_NONE), strict_of(STRICT_REAL), &factor));
        if (op == TYPED_INTERVAL_DIV && factor.r == 0) return SDB_OK;
        fits = op == TYPED_INTERVAL_MUL ? sdb__interval_scale(&span, factor.r, 1)
                                        : sdb__interval_scale(&span, 1, factor.r);
    }
    return fits ? sdb__interval_to_value(arena, span, out) : fail_interval_overflow();
}

struct interval_total {
    struct interval sum;
    int64_t count;
};

static sdb_status change_interval_total(struct interval_total *total, const struct value *v,
                                        int sign)
{
    struct interval span;

    if (v->type == VALUE_NULL) return SDB_OK;
    TRY(sdb__interval_from_value(v, &span));
    total->count += sign;
    return sdb__interval_add(&total->sum, span, sign) ? SDB_OK : fail_interval_overflow();
}

static sdb_status add_to_interval_total(const struct call *call, void *state,
                                        const struct value *const *args, unsigned count)
{
    (void)call;
    (void)count;
    return change_interval_total(state, args[0], 1);
}

static sdb_status remove_from_interval_total(const struct call *call, void *state,
                                             const struct value *const *args, unsigned count)
{
    (void)call;
    (void)count;
    return change_interval_total(state, args[0], -1);
}

static sdb_status finish_interval_total(const struct call *call, void *state, struct value *out)
{
    __extension__ typedef __int128 wide;
    const struct interval_total *total = state;
    const struct interval sum = total->sum;
    const int64_t n = call->function == &sdb__typed_ops[TYPED_INTERVAL_AVG] ? total->count : 1;
    struct interval result;
    int64_t month_days;

    if (!total->count) return SDB_OK;
    month_days = sum.months % n * 30;
    result.months = (int32_t)(sum.months / n);
    result.days = (int32_t)(sum.days / n + month_days / n);
    result.micros =
        (int64_t)((sum.micros + (wide)(sum.days % n + month_days % n) * DATETIME_DAY_US) / n);
    return sdb__interval_to_value(call->arena, result, out);
}

/* ---- the table ---------------------------------------------------------------------------- */

static sdb_status run_typed_op(const struct call *call, const struct value *const *args,
                               unsigned count, struct value *out)
{
    const enum typed_op op = (enum typed_op)(call->function - sdb__typed_ops);
    struct arena *arena = call->arena;

    *out = value_null();
    for (unsigned i = 0; i < count; i++)
        if (args[i]->type == VALUE_NULL) return SDB_OK;
    switch (op) {
    case TYPED_CAST:
    case TYPED_TRY_CAST: return run_typed_cast(op, arena, args, out);
    case TYPED_ERROR:
        return FAIL(SDB_INVALID, "%.*s", (int)args[0]->size, (const char *)args[0]->data);
    case TYPED_REQUIRE_NUMBER:
        *out = *args[0];
        if (value_is_number(out)) return SDB_OK;
        return FAIL(SDB_INVALID, "cannot compute with a time that has no type; write it as "
                    "x::TIMESTAMP or x::DATE, or make its table STRICT");
    case TYPED_DECIMAL_ADD:
    case TYPED_DECIMAL_SUB:
    case TYPED_DECIMAL_MUL:
    case TYPED_DECIMAL_REM: return run_decimal_operator(op, arena, args, out);
    case TYPED_DATE_ADD:
    case TYPED_DATE_SUB: return run_date_shift(op, arena, args, out);
    case TYPED_TIME_ADD:
    case TYPED_TIME_SUB: return run_time_shift(op, arena, args, out);
    case TYPED_DATE_DIFF:
    case TYPED_TIME_DIFF: return run_time_difference(op, arena, args, out);
    case TYPED_INTERVAL_ADD:
    case TYPED_INTERVAL_SUB:
    case TYPED_INTERVAL_MUL:
    case TYPED_INTERVAL_DIV: return run_interval_operator(op, arena, args, out);
    case TYPED_TO_MICROS: return run_to_micros(args[0], (enum strict_type)args[1]->i, out);
    case TYPED_FROM_MICROS:
        return run_from_micros(arena, args[0], (enum strict_type)args[1]->i, out);
    default:
        assert(op >= TYPED_DECIMAL_ABS && op <= TYPED_DECIMAL_CEIL);
        return run_decimal_function(op, arena, args[0],
                                    count > 1 ? sdb__value_integer(args[1]) : 0, out);
    }
}

#define TYPED_SCALAR(op) [TYPED_##op] = {.name = #op, 1, 3, PURE, run_typed_op}
#define TYPED_TOTAL(op)                                                                            \
    [TYPED_##op] = {.name = #op, 1, 1, PURE, NULL, add_to_interval_total, finish_interval_total,   \
                    sizeof(struct interval_total), .inverse = remove_from_interval_total}

const struct function sdb__typed_ops[TYPED_OP_COUNT] = {
    TYPED_SCALAR(CAST),          TYPED_SCALAR(TRY_CAST),      TYPED_SCALAR(ERROR),
    TYPED_SCALAR(DECIMAL_ADD),   TYPED_SCALAR(DECIMAL_SUB),   TYPED_SCALAR(DECIMAL_MUL),
    TYPED_SCALAR(DECIMAL_REM),   TYPED_SCALAR(DECIMAL_ABS),   TYPED_SCALAR(DECIMAL_ROUND),
    TYPED_SCALAR(DECIMAL_TRUNC), TYPED_SCALAR(DECIMAL_FLOOR), TYPED_SCALAR(DECIMAL_CEIL),
    TYPED_SCALAR(DATE_ADD),      TYPED_SCALAR(DATE_SUB),      TYPED_SCALAR(DATE_DIFF),
    TYPED_SCALAR(TIME_ADD),      TYPED_SCALAR(TIME_SUB),      TYPED_SCALAR(TIME_DIFF),
    TYPED_SCALAR(INTERVAL_ADD),  TYPED_SCALAR(INTERVAL_SUB),  TYPED_SCALAR(INTERVAL_MUL),
    TYPED_SCALAR(INTERVAL_DIV),  TYPED_SCALAR(TO_MICROS),     TYPED_SCALAR(FROM_MICROS),
    TYPED_TOTAL(INTERVAL_SUM),   TYPED_TOTAL(INTERVAL_AVG),   TYPED_SCALAR(REQUIRE_NUMBER)};
