/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_func_math.c: the numeric functions. Outside its domain a function returns NaN. */
#include <math.h>

#include "engine/base/clock.h"
#include "sql-lite-frontend/models/cypher/eval/cypher_eval.h"

#define CALL struct cy_eval *e, const struct cy_call *call, struct value *out

static double cotangent(double x) { return 1 / tan(x); }
static double degrees(double x) { return x * 180 / M_PI; }
static double radians(double x) { return x / 180 * M_PI; }
static double haversine(double x) { return (1 - cos(x)) / 2; }

static sdb_status f_math(CALL)
{
    (void)e;
    *out = cy_float(call->function->math(cy_double(&call->args[0])));
    return SDB_OK;
}

static sdb_status f_atan2(CALL)
{
    (void)e;
    *out = cy_float(atan2(cy_double(&call->args[0]), cy_double(&call->args[1])));
    return SDB_OK;
}

static sdb_status f_constant(CALL)
{
    (void)e;
    *out = cy_float(call->function->variant ? M_PI : M_E);
    return SDB_OK;
}

static sdb_status f_abs(CALL)
{
    const struct value *v = &call->args[0];
    const bool is_negative = v->type == VALUE_INT ? v->i < 0 : signbit(v->r) != 0;

    return sdb__cy_operate(e, is_negative ? X_NEGATE : X_PLUS, v, out);
}

static sdb_status f_sign(CALL)
{
    const double x = cy_double(&call->args[0]);

    (void)e;
    *out = value_int((x > 0) - (x < 0));
    return SDB_OK;
}

static sdb_status f_is_nan(CALL)
{
    (void)e;
    *out = cy_bool(isnan(cy_double(&call->args[0])));
    return SDB_OK;
}

/* A tie rounds towards positive infinity, or with a precision other than 0 away from zero. */
static sdb_status f_round(CALL)
{
    const double x = cy_double(&call->args[0]);
    const int64_t digits = call->count > 1 ? call->args[1].i : 0;
    const double scale = pow(10, (double)digits), scaled = x * scale;

    if (digits < 0) return CY_FAIL(e, CY_E_RANGE, "the precision of round() must not be negative");
    if (!digits)
        *out = cy_float(floor(x) + (x - floor(x) >= 0.5));
    else
        *out = cy_float(fabs(scaled) < 0x1p53 ? round(scaled) / scale : x);
    return SDB_OK;
}

static sdb_status f_rand(CALL)
{
    (void)call;
    *out = cy_float((double)(random_next(e->context->run->random) >> 11) * 0x1p-53);
    return SDB_OK;
}

#define MATH(name, function) {name, 1, 1, {T_NUMBER}, T_FLOAT, f_math, .math = (function)}

const struct cy_function sdb__cy_math_functions[] = {
    {.name = "abs", 1, 1, {T_NUMBER}, 0, f_abs},
    {.name = "sign", 1, 1, {T_NUMBER}, T_INT, f_sign},
    {.name = "isNaN", 1, 1, {T_NUMBER}, T_BOOL, f_is_nan},
    {.name = "round", 1, 2, {T_NUMBER, T_INT}, T_FLOAT, f_round},
    {.name = "rand", 0, 0, {0}, T_FLOAT, f_rand, .flags = F_RANDOM},
    {.name = "e", 0, 0, {0}, T_FLOAT, f_constant, 0},
    {.name = "pi", 0, 0, {0}, T_FLOAT, f_constant, 1},
    {.name = "atan2", 2, 2, {T_NUMBER, T_NUMBER}, T_FLOAT, f_atan2},
    MATH("ceil", ceil), MATH("floor", floor), MATH("sqrt", sqrt), MATH("exp", exp),
    MATH("log", log), MATH("log10", log10), MATH("sin", sin), MATH("cos", cos), MATH("tan", tan),
    MATH("cot", cotangent), MATH("asin", asin), MATH("acos", acos), MATH("atan", atan),
    MATH("degrees", degrees), MATH("radians", radians), MATH("haversin", haversine),
    {.name = NULL},
};
