/* SPDX-License-Identifier: Apache-2.0 */
/* standard_functions.c: see standard_functions.h. The results are DuckDB's. */
#include "sql-lite-frontend/func/analytics/standard_functions.h"

#include <math.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/value/real_text.h"
#include "sql-lite-frontend/func/analytics/analytics.h"
#include "sql-lite-frontend/func/json_document.h"
#include "sql-lite-frontend/schema/standard_table.h"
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
        return FAIL(SDB_LIMIT, "integer overflow");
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
    if (args[0]->i == INT64_MIN && args[1]->i == -1) return FAIL(SDB_LIMIT, "integer overflow");
    *out = value_int(args[0]->i / args[1]->i);
    return SDB_OK;
}

static sdb_status f_random_fraction(SCALAR_PARAMS)
{
    *out = value_real((double)(random_next(call->run->random) >> 11) * 0x1p-53);
    return SDB_OK;
}

/* Defines f_NAME, a function of one real `x`. */
#define OF_REAL(name, result)                                                                      \
    static sdb_status f_##name(SCALAR_PARAMS)                                                      \
    {                                                                                              \
        double x;                                                                                  \
                                                                                                   \
        if (args_have_null(args, count)) return SDB_OK;                                            \
        TRY(sdb__arg_real(call, args[0], &x));                                                     \
        *out = (result);                                                                           \
        return SDB_OK;                                                                             \
    }

OF_REAL(cbrt, value_real(cbrt(x)))
OF_REAL(isfinite, value_int(isfinite(x) != 0))
OF_REAL(isinf, value_int(isinf(x) != 0))

static sdb_status f_xor(SCALAR_PARAMS)
{
    int64_t a, b;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__arg_integer(call, args[0], &a));
    TRY(sdb__arg_integer(call, args[1], &b));
    *out = value_int(a ^ b);
    return SDB_OK;
}

/* ---- text --------------------------------------------------------------------------------- */

static sdb_status f_change_case(SCALAR_PARAMS)
{
    TRY(call_sqlite(call, args, count, out));
    return sdb__text_case_beyond_ascii(call, *call->function->name == 'u', out);
}

static sdb_status f_standard_hex(SCALAR_PARAMS)
{
    char digits[NUMERAL_MOST];
    struct grown text = {0};

    if (args_have_null(args, count)) return SDB_OK;
    if (args[0]->type != VALUE_INT) return call_sqlite(call, args, count, out);
    (void)snprintf(digits, sizeof digits, "%llX", (unsigned long long)args[0]->i);
    TRY(sdb__grown_add(call, &text, digits, strlen(digits)));
    *out = grown_as_text(&text);
    return SDB_OK;
}

/* Replaces a real by its text in the standard dialect. */
static sdb_status point_to_text(struct arena *arena, const struct value **arg)
{
    struct value *text;

    if ((*arg)->type != VALUE_REAL) return SDB_OK;
    text = sdb__arena_alloc(arena, sizeof *text + REAL_TEXT_MAX);
    if (!text) return SDB_NOMEM;
    *text = value_text(text + 1, sdb__real_write_standard((char *)(text + 1), (*arg)->r));
    *arg = text;
    return SDB_OK;
}

/* SQLite's printf() would stop at a conversion that it does not know. */
static sdb_status f_standard_printf(SCALAR_PARAMS)
{
    const struct value **given = sdb__arena_alloc(call->arena, count * sizeof(struct value *));
    struct value format;
    unsigned needed = 1;

    if (!given) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++) given[i] = args[i];
    if (args_have_null(args, count)) return SDB_OK;
    for (unsigned i = 0; i < count; i++)
        if (value_is_bytes(args[i]) && text_to_nul(*args[i]).size < args[i]->size)
            return FAIL_CALL(call, "%s", "an argument has a NUL character; use format()");
    TRY(sdb__args_texts(call, args, 1, &format));
    for (uint32_t i = 0; i < format.size; i++) {
        if (format.data[i] != '%') continue;
        while (++i < format.size && strchr("-+ #,.*l0123456789", format.data[i]))
            needed += format.data[i] == '*';
        if (i == format.size || !strchr("%diuxXofeEgGs", format.data[i]))
            return FAIL_CALL(call, "'%.*s' has an unsupported conversion", TEXT_SHOWN(format));
        if (format.data[i] == 's' && needed < count)
            TRY(point_to_text(call->arena, &given[needed]));
        needed += format.data[i] != '%';
    }
    if (count < needed) return FAIL_CALL(call, "'%.*s' needs more arguments", TEXT_SHOWN(format));
    return call_sqlite(call, given, count, out);
}

static void bind_printf(struct parse *p, struct expr *x)
{
    for (const struct item *i = x->list.first; i; i = i->next)
        if (i->expr->strict.type == STRICT_BOOLEAN)
            sdb__parse_fail(p, SDB_INVALID, x->at, "printf(): cast a BOOLEAN to TEXT or INTEGER");
}

static sdb_status f_format_braces(SCALAR_PARAMS)
{
    struct value format, piece;
    struct grown text = {0};
    unsigned next = 1;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args, 1, &format));
    for (uint32_t i = 0; i < format.size; i++) {
        const uint8_t c = format.data[i], after = i + 1 < format.size ? format.data[i + 1] : 0;
        const bool is_brace = c == '{' || c == '}';

        piece = value_text(&format.data[i], 1);
        if (c == '{' && after == '}' && next < count) {
            const struct value *arg = args[next++];

            TRY(point_to_text(call->arena, &arg));
            TRY(sdb__args_texts(call, &arg, 1, &piece));
        } else if (is_brace && after != c) {
            return FAIL_CALL(call, "%s", "only {} is supported, once for each argument");
        }
        TRY(sdb__grown_add(call, &text, piece.data, piece.size));
        i += is_brace;
    }
    if (next < count) return FAIL_CALL(call, "%s", "an argument has no {}; for %s, use printf()");
    *out = grown_as_text(&text);
    return SDB_OK;
}

/* A real is left to point_to_text. */
static void bind_as_texts(struct parse *p, struct expr *x)
{
    for (struct item *i = x->list.first; i; i = i->next) {
        const struct strict type = sdb__expr_type(i->expr);

        if (type.type != STRICT_REAL && !strict_is_dynamic(type))
            sdb__expr_coerce(p, &i->expr, strict_of(STRICT_TEXT));
    }
}

/* The edit distance in bytes, from one row of the usual table at a time. */
static sdb_status f_levenshtein(SCALAR_PARAMS)
{
    struct value texts[2];
    uint32_t *row;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__args_texts(call, args, 2, texts));
    TRY(sdb__state_array(call, (size_t)texts[1].size + 1, sizeof *row, (void **)&row));
    for (uint32_t j = 0; j <= texts[1].size; j++) row[j] = j;
    for (uint32_t i = 0; i < texts[0].size; i++) {
        uint32_t diagonal = row[0]++;

        TRY(sdb__call_poll(call));
        for (uint32_t j = 0; j < texts[1].size; j++) {
            const uint32_t replaced = diagonal + (texts[0].data[i] != texts[1].data[j]);
            const uint32_t shifted = 1 + (row[j] < row[j + 1] ? row[j] : row[j + 1]);

            diagonal = row[j + 1];
            row[j + 1] = replaced < shifted ? replaced : shifted;
        }
    }
    *out = value_int(row[texts[1].size]);
    return SDB_OK;
}

/* ---- types -------------------------------------------------------------------------------- */

/* (value [, the name of its static type]) */
static sdb_status f_standard_typeof(SCALAR_PARAMS)
{
    static const char *const names[] = {"\"NULL\"", "INTEGER", "DOUBLE", "VARCHAR", "BLOB"};

    *out = count > 1 ? *args[1] : value_text(names[args[0]->type], strlen(names[args[0]->type]));
    return SDB_OK;
}

static void bind_typeof(struct parse *p, struct expr *x)
{
    char *buffer = sdb__parse_array(p, STRICT_NAME_MAX, 1);
    const struct strict type = sdb__expr_type(x->list.first->expr);
    const char *name = type.type == STRICT_BLOB ? "BLOB"
                       : buffer                 ? sdb__standard_name(type, NULL, buffer) : NULL;

    if (name)
        x->list = sdb__parse_add(p, x->list, sdb__expr_constant(p, value_text(name, strlen(name))),
                                 (struct token){0});
}

/* ---- the list ----------------------------------------------------------------------------- */

static const struct function standard_functions[] = {
    {PURE_SCALAR("acos", 1, 1, f_checked_math, STRICT_REAL), .drifts_from = 1},
    {PURE_SCALAR("asin", 1, 1, f_checked_math, STRICT_REAL), .drifts_from = 1},
    {PURE_SCALAR("cbrt", 1, 1, f_cbrt, STRICT_REAL), .drifts_from = 1},
    {PURE_SCALAR("divide", 2, 2, f_divide, 0), .bind = bind_divide},
    {PURE_SCALAR("format", 1, ARGS_MOST, f_format_braces, STRICT_TEXT), .bind = bind_as_texts},
    {PURE_SCALAR("hex", 1, 1, f_standard_hex, STRICT_TEXT)},
    {PURE_SCALAR("isfinite", 1, 1, f_isfinite, STRICT_BOOLEAN)},
    {PURE_SCALAR("isinf", 1, 1, f_isinf, STRICT_BOOLEAN)},
    {PURE_SCALAR("json_extract_string", 2, 2, sdb__json_extract_string, STRICT_TEXT)},
    {PURE_SCALAR("levenshtein", 2, 2, f_levenshtein, STRICT_INTEGER)},
    {PURE_SCALAR("ln", 1, 1, f_checked_math, STRICT_REAL), .drifts_from = 1},
    {PURE_SCALAR("log", 1, 2, f_checked_math, STRICT_REAL), .drifts_from = 1},
    {PURE_SCALAR("log10", 1, 1, f_checked_math, STRICT_REAL), .drifts_from = 1},
    {PURE_SCALAR("log2", 1, 1, f_checked_math, STRICT_REAL), .drifts_from = 1},
    {PURE_SCALAR("lower", 1, 1, f_change_case, STRICT_TEXT), .drifts_from = 1},
    {PURE_SCALAR("pow", 2, 2, f_checked_math, STRICT_REAL), .drifts_from = 1},
    {PURE_SCALAR("power", 2, 2, f_checked_math, STRICT_REAL), .drifts_from = 1},
    {PURE_SCALAR("printf", 1, ARGS_MOST, f_standard_printf, STRICT_TEXT), .bind = bind_printf},
    {.name = "random", 0, 0, IMPURE, f_random_fraction, .returns = STRICT_REAL},
    {PURE_SCALAR("round", 1, 2, f_standard_round, 0), .bind = bind_round},
    {PURE_SCALAR("sqrt", 1, 1, f_checked_math, STRICT_REAL)},
    {PURE_SCALAR("typeof", 1, 1, f_standard_typeof, STRICT_TEXT), .bind = bind_typeof},
    {PURE_SCALAR("upper", 1, 1, f_change_case, STRICT_TEXT), .drifts_from = 1},
    {PURE_SCALAR("xor", 2, 2, f_xor, STRICT_INTEGER)},
    {.name = NULL},
};

const char *sdb__standard_synonym(const char *name, unsigned count)
{
    static const char *const synonyms[][2] = {
        {"arbitrary", "first"}, {"argmax", "arg_max"}, {"argmin", "arg_min"},
        {"countif", "count_if"}, {"gen_random_uuid", "uuid"}, {"lcase", "lower"},
        {"listagg", "group_concat"}, {"mean", "avg"}, {"prefix", "starts_with"},
        {"suffix", "ends_with"}, {"to_hex", "hex"}, {"ucase", "upper"}, {"uuidv4", "uuid"},
        {"uuidv7", "uuid7"}};

    for (size_t i = 0; i < sizeof synonyms / sizeof *synonyms; i++)
        if (sdb__name_compare(name, synonyms[i][0]) == 0) return synonyms[i][1];
    return count == 1 && sdb__name_compare(name, "string_agg") == 0 ? "group_concat" : name;
}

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
