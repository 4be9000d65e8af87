/* SPDX-License-Identifier: Apache-2.0 */
/* standard_functions.c: see standard_functions.h. The results are DuckDB's. */
#include "sql-lite-frontend/func/analytics/standard_functions.h"

#include <math.h>

#include "engine/base/clock.h"
#include "sql-lite-frontend/func/analytics/analytics.h"
#include "sql-lite-frontend/types/typing.h"

static const struct function *sqlite_function(const char *name, unsigned count)
{
    return sdb__function_find(NULL, name, count, &(bool){false});
}

/* Calls SQLite's function of the same name. */
static sdb_status call_sqlite(SCALAR_PARAMS)
{
    return sqlite_function(call->function->name, count)->scalar(call, args, count, out);
}

/* ---- numbers ------------------------------------------------------------------------------ */

static sdb_status f_checked_math(SCALAR_PARAMS)
{
    TRY(call_sqlite(call, args, count, out));
    if (out->type != VALUE_NULL || args_have_null(args, count)) return SDB_OK;
    return FAIL_CALL(call, "%s", "the argument is outside its domain");
}

static sdb_status round_integer(int64_t x, int64_t places, struct value *out)
{
    enum { INTEGER_DIGITS = 18 };
    int64_t unit = 1, rest;

    if (places < -INTEGER_DIGITS) x = places = 0;
    for (; places < 0; places++) unit *= 10;
    rest = x % unit;
    x -= rest;
    if (2 * (rest < 0 ? -rest : rest) >= unit &&
        __builtin_add_overflow(x, rest < 0 ? -unit : unit, &x))
        return FAIL(SDB_INVALID, "integer overflow");
    *out = value_int(x);
    return SDB_OK;
}

static sdb_status f_standard_round(SCALAR_PARAMS)
{
    int64_t places = 0;
    double x, scale, rounded;

    if (args_have_null(args, count)) return SDB_OK;
    if (count > 1) TRY(sdb__arg_integer(call, args[1], &places));
    if (args[0]->type == VALUE_INT) return round_integer(args[0]->i, places, out);
    TRY(sdb__arg_real(call, args[0], &x));
    scale = pow(10, fabs((double)places));
    rounded = places < 0 ? round(x / scale) * scale : round(x * scale) / scale;
    *out = value_real(isfinite(rounded) ? rounded : places < 0 ? 0 : x);
    return SDB_OK;
}

/* The result is an integer if all of the first `count` arguments are. */
static void bind_like_numbers(struct expr *x, unsigned count)
{
    x->strict = strict_of(STRICT_INTEGER);
    for (const struct item *i = x->list.first; count--; i = i->next) {
        const struct strict type = sdb__expr_type(i->expr);

        if (type.type == STRICT_REAL || type.type == STRICT_DECIMAL) x->strict.type = STRICT_REAL;
        else if ((!strict_is_integer(type) || type.flags) && x->strict.type != STRICT_REAL)
            x->strict.type = STRICT_ANY;
    }
}

static void bind_round(struct parse *p, struct expr *x)
{
    if (!strict_is_own(x->list.first->expr->strict)) {
        bind_like_numbers(x, 1);
        return;
    }
    x->function = sqlite_function("round", x->list.count); /* which is exact for a DECIMAL */
    sdb__type_call(&(struct typing){.p = p}, x);
}

static void bind_divide(struct parse *p, struct expr *x)
{
    (void)p;
    bind_like_numbers(x, 2);
}

static sdb_status f_divide(SCALAR_PARAMS)
{
    double a, b;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__arg_real(call, args[0], &a));
    TRY(sdb__arg_real(call, args[1], &b));
    if (b == 0) return SDB_OK;
    *out = value_real(a / b);
    if (args[0]->type != VALUE_INT || args[1]->type != VALUE_INT) return SDB_OK;
    if (args[0]->i == INT64_MIN && args[1]->i == -1) return FAIL(SDB_INVALID, "integer overflow");
    *out = value_int(args[0]->i / args[1]->i);
    return SDB_OK;
}

static sdb_status f_random_fraction(SCALAR_PARAMS)
{
    *out = value_real((double)(random_next(call->run->random) >> 11) * 0x1p-53);
    return SDB_OK;
}

/* ---- text --------------------------------------------------------------------------------- */

static sdb_status f_change_case(SCALAR_PARAMS)
{
    TRY(call_sqlite(call, args, count, out));
    return sdb__text_case_beyond_ascii(call, *call->function->name == 'u', out);
}

/* ---- the list ----------------------------------------------------------------------------- */

static const struct function standard_functions[] = {
    {PURE_SCALAR("acos", 1, 1, f_checked_math, STRICT_REAL)},
    {PURE_SCALAR("asin", 1, 1, f_checked_math, STRICT_REAL)},
    {PURE_SCALAR("divide", 2, 2, f_divide, 0), .bind = bind_divide},
    {PURE_SCALAR("ln", 1, 1, f_checked_math, STRICT_REAL)},
    {PURE_SCALAR("log", 1, 2, f_checked_math, STRICT_REAL)},
    {PURE_SCALAR("log10", 1, 1, f_checked_math, STRICT_REAL)},
    {PURE_SCALAR("log2", 1, 1, f_checked_math, STRICT_REAL)},
    {PURE_SCALAR("lower", 1, 1, f_change_case, STRICT_TEXT)},
    {.name = "random", 0, 0, IMPURE, f_random_fraction, .returns = STRICT_REAL},
    {PURE_SCALAR("round", 1, 2, f_standard_round, 0), .bind = bind_round},
    {PURE_SCALAR("sqrt", 1, 1, f_checked_math, STRICT_REAL)},
    {PURE_SCALAR("upper", 1, 1, f_change_case, STRICT_TEXT)},
    {.name = NULL},
};

const struct function *sdb__standard_function(const char *name, unsigned count)
{
    if (sdb__name_compare(name, "like") == 0 && sqlite_function(name, count))
        return &sdb__function_exact_like;
    for (const struct function *f = standard_functions; f->name; f++)
        if (sdb__name_compare(name, f->name) == 0 && (int)count >= f->least &&
            (int)count <= f->most)
            return f;
    return NULL;
}

bool sdb__function_is_standard(const struct function *function)
{
    return (uintptr_t)function - (uintptr_t)standard_functions < sizeof standard_functions;
}
