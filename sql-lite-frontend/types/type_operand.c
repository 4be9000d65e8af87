/* SPDX-License-Identifier: Apache-2.0 */
/* type_operand.c: see type_operand.h. */
#include "sql-lite-frontend/types/type_operand.h"

#include <float.h>
#include <math.h>

#include "engine/base/ascii.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/value/real_text.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/typed_value.h"

enum { YEAR_DIGITS = 4, SHOWN_TEXT_MAX = 40 };

struct operand_conversion {
    struct function function; /* first, so that a call finds the rest */
    enum strict_type type;
    enum operand_check check;
};

static bool is_infinity_word(const struct value *v)
{
    const size_t sign = v->data[0] == '-';

    return v->size - sign == strlen("infinity") &&
           ascii_ncasecmp((const char *)v->data + sign, "infinity", v->size - sign) == 0;
}

/* A word such as 'never' sorts after all times, and a year or a month before those within it. */
static bool is_ordered_like_a_time(const struct value *v)
{
    struct datetime ignored;
    size_t digits = 0;

    while (digits < v->size && ascii_is_digit(v->data[digits])) digits++;
    if (digits == YEAR_DIGITS && (v->size == digits || v->data[digits] == '-')) return true;
    return sdb__value_is_placeholder(v) || is_infinity_word(v) ||
           sdb__time_literal_read(v, &ignored);
}

/* Whether a value is one that programs write for "before all others", and that sorts so as text. */
static bool is_lowest_bound(const struct value *v)
{
    struct value number = *v;

    if (v->type == VALUE_TEXT && sdb__numeral_read(v->data, v->size, &number) != NUMERAL_WHOLE)
        return false;
    if (!value_is_number(&number) || MUTANT(zero_bound_refused)) return false;
    return (sdb__value_double(&number) >= -1 && sdb__value_double(&number) <= 0) ||
           sdb__value_double(&number) <= (double)-INT64_MAX;
}

bool sdb__operand_is_lowest_bound(const struct expr *x)
{
    const struct value v = sdb__expr_is_literal(x) ? sdb__expr_literal(x) : value_null();

    return is_lowest_bound(&v);
}

/* Makes a number such as 9999, 99991231 or the largest integer sort after all times. */
static sdb_status read_highest_bound(struct arena *arena, struct value *v)
{
    struct value text;

    if (v->type == VALUE_BLOB) return SDB_END;
    TRY(sdb__value_to_text(arena, v, &text));
    if (text.size >= YEAR_DIGITS && memcmp(text.data, "9999", YEAR_DIGITS) == 0)
        *v = text;
    else if (value_is_number(v) && sdb__value_double(v) >= (double)INT64_MAX)
        *v = value_text("infinity", strlen("infinity"));
    else
        return SDB_END;
    return SDB_OK;
}

static sdb_status read_number(struct value *v)
{
    struct value number;

    if (value_is_number(v)) return SDB_OK;
    if (v->type != VALUE_TEXT || sdb__numeral_read(v->data, v->size, &number) != NUMERAL_WHOLE)
        return SDB_END;
    *v = number;
    return SDB_OK;
}

static sdb_status try_cast(struct arena *arena, enum strict_type type, struct value *v)
{
    sdb_status status;

    ASIDE(status = sdb__typed_cast(arena, strict_of(STRICT_NONE), strict_of(type), v));
    return status == SDB_INVALID ? SDB_END : status;
}

/* SDB_END: the value is of another kind. */
static sdb_status convert_operand_value(struct arena *arena, enum strict_type type, struct value *v)
{
    struct value number = *v;
    sdb_status status;

    switch (type) {
    case STRICT_DECIMAL: /* the text "Inf" is not a decimal, and so would sort before all of them */
        if (v->type == VALUE_REAL && isinf(v->r)) *v = value_real(copysign(DBL_MAX, v->r));
        TRY(sdb__real_to_shortest(arena, v));
        return read_number(&number);
    case STRICT_BOOLEAN:
        return read_number(v) == SDB_OK ? SDB_OK : try_cast(arena, type, v);
    case STRICT_UUID: /* other text, such as a prefix, is ordered as text */
        status = value_is_bytes(v) ? try_cast(arena, type, v) : SDB_END;
        return status == SDB_END && (v->type == VALUE_TEXT || is_lowest_bound(v)) ? SDB_OK : status;
    case STRICT_TIMESTAMP:
        if ((v->type == VALUE_TEXT && is_ordered_like_a_time(v)) || is_lowest_bound(v))
            return SDB_OK;
        return read_highest_bound(arena, v);
    case STRICT_JSON: return v->type == VALUE_TEXT || is_lowest_bound(v) ? SDB_OK : SDB_END;
    default: return read_number(v);
    }
}

static sdb_status refuse_operand(enum strict_type type, const struct value *v)
{
    const char *name = type == STRICT_TIMESTAMP ? "a time"
                       : type == STRICT_REAL    ? "a number"
                                                : sdb__strict_base_name(strict_of(type));

    if (v->type == VALUE_TEXT)
        return FAIL(SDB_INVALID, "%s cannot be compared with '%.*s'; cast one of them", name,
                    (int)(v->size < SHOWN_TEXT_MAX ? v->size : SHOWN_TEXT_MAX),
                    (const char *)v->data);
    return FAIL(SDB_INVALID, "%s cannot be compared with a %s; %s", name,
                v->type == VALUE_BLOB ? "blob" : "number",
                type == STRICT_TIMESTAMP && v->type != VALUE_BLOB
                    ? "use datetime(seconds, 'unixepoch'), or cast a date with ::DATE before "
                      "computing with it"
                    : "cast one of them");
}

static sdb_status call_operand_conversion(const struct call *call, const struct value *const *args,
                                          unsigned count, struct value *out)
{
    const struct operand_conversion *how = (const void *)call->function;
    sdb_status status;

    (void)count;
    *out = *args[0];
    /* Programs write '' for a missing value, and as a bound before all others. */
    if (out->type == VALUE_NULL || (out->type == VALUE_TEXT && !out->size)) return SDB_OK;
    status = convert_operand_value(call->arena, how->type, out);
    if (status != SDB_END) return status;
    if (sdb__call_loads_dump(call)) return SDB_OK;
    return how->check == OPERAND_REFUSED ? refuse_operand(how->type, out) : SDB_OK;
}

static struct value json_scalar(const struct value *v)
{
    if (v->type != VALUE_TEXT) return *v;
    if (v->size == strlen("null") && memcmp(v->data, "null", v->size) == 0) return value_null();
    if (v->size > 2 && v->data[0] == '"' && v->data[v->size - 1] == '"')
        return value_text(v->data + 1, v->size - 2);
    return *v;
}

static sdb_status read_json_scalar(const struct call *call, const struct value *const *args,
                                   unsigned count, struct value *out)
{
    (void)call;
    (void)count;
    *out = json_scalar(args[0]);
    return SDB_OK;
}

/* args[2] is the type, and bit i of args[3] says that args[i] is JSON. */
static sdb_status nullif_converted(const struct call *call, const struct value *const *args,
                                   unsigned count, struct value *out)
{
    const enum strict_type type = (enum strict_type)args[2]->i;
    struct value sides[2];

    (void)count;
    *out = *args[0];
    for (unsigned i = 0; i < 2; i++) {
        sdb_status status;

        sides[i] = args[3]->i >> i & 1 ? json_scalar(args[i]) : *args[i];
        status = type == STRICT_BOOLEAN ? convert_operand_value(call->arena, type, &sides[i])
                                        : try_cast(call->arena, type, &sides[i]);
        if (status < SDB_OK) return status;
    }
    if (sides[1].type != VALUE_NULL &&
        sdb__value_compare(&sides[0], &sides[1], sdb__strict_collation(strict_of(type))) == 0)
        *out = value_null();
    return SDB_OK;
}

void sdb__operand_nullif(struct parse *p, struct expr *call, struct strict type)
{
    static const struct function f = {.name = "nullif", 4, 4, PURE, nullif_converted};
    const struct expr *first = call->list.first->expr, *second = call->list.last->expr;
    const int json = (first->strict.type == STRICT_JSON) + 2 * (second->strict.type == STRICT_JSON);
    const int64_t settings[] = {strict_is_datetime(type) ? STRICT_TIMESTAMP : type.type, json};
    const struct strict result = sdb__expr_type(first);

    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++)
        call->list = sdb__parse_add(p, call->list, sdb__expr_constant(p, value_int(settings[i])),
                                    (struct token){0});
    call->function = &f;
    sdb__expr_set_type(p, call, result);
    if (!call->strict.type) call->strict.type = STRICT_ANY; /* which marks it as resolved */
}

void sdb__operand_read_json(struct parse *p, struct expr **at)
{
    static const struct function f = {.name = "json_scalar", 1, 1, PURE, read_json_scalar};

    *at = sdb__expr_internal_call(p, &f, *at, strict_of(STRICT_ANY));
}

/* Sets *out to the whole part of a decimal, and returns whether that is all of it. */
static bool read_whole_part(const struct value *v, struct value *out)
{
    char text[DECIMAL_TEXT];
    struct decimal d;
    size_t size, point;

    *out = value_null();
    if (v->type != VALUE_TEXT || !sdb__decimal_read(v->data, v->size, &d)) return false;
    size = sdb__decimal_write(&d, text);
    for (point = 0; point < size && text[point] != '.';) point++;
    (void)sdb__numeral_read(text, point, out);
    while (size > point + 1 && text[size - 1] == '0') size--;
    return size <= point + 1;
}

static sdb_status decimal_as_integer(const struct call *call, const struct value *const *args,
                                     unsigned count, struct value *out)
{
    (void)call;
    (void)count;
    if (!read_whole_part(args[0], out) || out->type != VALUE_INT) *out = *args[0];
    return SDB_OK;
}

static sdb_status decimal_among_integers(const struct call *call, const struct value *const *args,
                                         unsigned count, struct value *out)
{
    (void)call;
    (void)count;
    if (read_whole_part(args[0], out)) return SDB_OK;
    if (out->type == VALUE_NULL)
        *out = *args[0];
    else
        *out = value_real(sdb__value_double(out) + (args[0]->data[0] == '-' ? -0.5 : 0.5));
    return SDB_OK;
}

void sdb__operand_for_integer(struct parse *p, struct expr **at, bool compares)
{
    static const struct function functions[] = {
        {.name = "integer", 1, 1, PURE, decimal_as_integer},
        {.name = "among_integers", 1, 1, PURE, decimal_among_integers}};
    const struct strict type = (*at)->strict;

    if (p->status == SDB_OK && type.type == STRICT_DECIMAL &&
        (!type.precision || type.precision > REAL_EXACT_DIGITS))
        *at = sdb__expr_internal_call(p, &functions[compares], *at, strict_of(STRICT_ANY));
}

#define OPERAND_CONVERSION(text, type, check)                                                      \
    {{.name = (text), 1, 1, PURE, call_operand_conversion}, (type), (check)}
#define OPERAND_CONVERSIONS(text, type)                                                            \
    {OPERAND_CONVERSION(text, type, OPERAND_ACCEPTED),                                             \
     OPERAND_CONVERSION(text, type, OPERAND_REFUSED)}

void sdb__operand_convert(struct parse *p, struct expr **at, struct strict type,
                          enum operand_check check)
{
    static const struct operand_conversion kinds[][OPERAND_CHECKS] = {
        OPERAND_CONVERSIONS("decimal", STRICT_DECIMAL), OPERAND_CONVERSIONS("uuid", STRICT_UUID),
        OPERAND_CONVERSIONS("boolean", STRICT_BOOLEAN), OPERAND_CONVERSIONS("json", STRICT_JSON),
        OPERAND_CONVERSIONS("time", STRICT_TIMESTAMP),  OPERAND_CONVERSIONS("number", STRICT_REAL)};
    const unsigned wanted = strict_is_datetime(type) ? STRICT_TIMESTAMP : type.type;
    size_t i = 0;

    while (i + 1 < sizeof kinds / sizeof *kinds && kinds[i]->type != wanted) i++;
    assert(kinds[i]->type == wanted || strict_is_number(type));
    if (p->status == SDB_OK)
        *at = sdb__expr_internal_call(p, &kinds[i][check].function, *at, strict_of(STRICT_ANY));
}

const struct expr *sdb__operand_number_input(const struct expr *x)
{
    return x->kind == EXPR_CALL && x->function && x->function->scalar == call_operand_conversion &&
                   ((const struct operand_conversion *)x->function)->type == STRICT_REAL
               ? x->list.first->expr : NULL;
}

bool sdb__operand_is_time(const struct expr *x)
{
    return x->kind == EXPR_CALL && x->function && x->function->scalar == call_operand_conversion &&
           ((const struct operand_conversion *)x->function)->type == STRICT_TIMESTAMP;
}

static sdb_status order_with_number(const struct call *call, const struct value *const *args,
                                    unsigned count, struct value *out)
{
    struct value time = *args[0];

    *out = value_null();
    if (time.type == VALUE_NULL || args[1]->type == VALUE_NULL) return SDB_OK;
    if (!is_lowest_bound(args[1]) || read_number(&time) == SDB_OK)
        TRY(call_operand_conversion(call, args, count, &time));
    *out = value_int(sdb__value_compare(&time, args[1], ORDERED_BYTES));
    return SDB_OK;
}

void sdb__operand_order_with_number(struct parse *p, struct expr **time, struct expr **number)
{
    static const struct operand_conversion order = {
        {.name = "order", 2, 2, PURE, order_with_number}, STRICT_REAL, OPERAND_REFUSED};

    *time = sdb__expr_internal_call(p, &order.function, *time, strict_of(STRICT_ANY));
    if (p->status != SDB_OK) return;
    (*time)->list = sdb__parse_add(p, (*time)->list, *number, (struct token){0});
    *number = sdb__expr_constant(p, value_int(0));
}

/* NULL: `x` is not a call that sdb__operand_convert has made. */
static const struct operand_conversion *conversion_of(const struct expr *x)
{
    return x->kind == EXPR_CALL && x->function && x->function->scalar == call_operand_conversion
               ? (const void *)x->function : NULL;
}

bool sdb__operand_is_respelling(const struct expr *x)
{
    const struct operand_conversion *how = conversion_of(x);

    return how ? how->check == OPERAND_ACCEPTED
               : x->kind == EXPR_CALL && x->function && x->function->scalar == read_json_scalar;
}

/* Moves *x below the conversions that it has. */
static enum spelling skip_conversions(const struct expr **x)
{
    const struct operand_conversion *how = conversion_of(*x);
    enum spelling spelling;

    if ((*x)->kind == EXPR_COLLATE && (*x)->strict.type == STRICT_DECIMAL) {
        while ((*x)->kind == EXPR_COLLATE || (*x)->kind == EXPR_CAST) *x = (*x)->left;
        how = conversion_of(*x);
        if (!how || how->type != STRICT_DECIMAL) return SPELLING_NONE;
        *x = (*x)->list.first->expr;
        return SPELLING_DECIMAL;
    }
    if (!how && !sdb__time_is_respelling(*x)) return SPELLING_NONE;
    if (!how) {
        spelling = sdb__time_respells_as_date(*x) ? SPELLING_DATE : SPELLING_TIMESTAMP;
        *x = (*x)->list.first->expr;
        how = conversion_of(*x);
        if (how && how->type == STRICT_TIMESTAMP) *x = (*x)->list.first->expr;
        return spelling;
    }
    *x = (*x)->list.first->expr;
    if (how->type == STRICT_UUID) return SPELLING_UUID;
    if (how->type == STRICT_BOOLEAN) return SPELLING_BOOLEAN;
    if (how->type != STRICT_REAL || (*x)->kind != EXPR_CALL ||
        (*x)->function->scalar != read_json_scalar)
        return SPELLING_NONE;
    *x = (*x)->list.first->expr;
    return SPELLING_JSON_NUMBER;
}

enum spelling sdb__operand_spelling(const struct expr *x, const struct expr **out_column)
{
    const enum spelling spelling = skip_conversions(&x);

    if (!spelling || x->kind != EXPR_COLUMN) return SPELLING_NONE;
    *out_column = x;
    return spelling;
}
