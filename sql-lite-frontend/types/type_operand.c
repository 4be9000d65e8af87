/* SPDX-License-Identifier: Apache-2.0 */
/* type_operand.c: see type_operand.h. */
#include "sql-lite-frontend/types/type_operand.h"

#include <float.h>
#include <math.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/types/typed_value.h"

enum { YEAR_DIGITS = 4, SHOWN_TEXT_MAX = 40 };

struct operand_conversion {
    struct function function; /* first, so that a call finds the rest */
    enum strict_type type;
    bool orders;
};

/* A word such as 'never' sorts after all times, and a year or a month before those within it. */
static bool is_ordered_like_a_time(const struct value *v)
{
    struct datetime ignored;
    size_t digits = 0;

    while (digits < v->size && ascii_is_digit(v->data[digits])) digits++;
    if (digits == YEAR_DIGITS && (v->size == digits || v->data[digits] == '-')) return true;
    if (ascii_is_alpha(v->data[0])) return sdb__value_is_placeholder(v);
    return sdb__time_literal_read(v, &ignored);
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
        return read_number(&number);
    case STRICT_BOOLEAN:
        return read_number(v) == SDB_OK ? SDB_OK : try_cast(arena, type, v);
    case STRICT_UUID: /* other text, such as a prefix, is ordered as text */
        status = value_is_bytes(v) ? try_cast(arena, type, v) : SDB_END;
        return status == SDB_END && v->type == VALUE_TEXT ? SDB_OK : status;
    case STRICT_TIMESTAMP:
        return v->type == VALUE_TEXT && is_ordered_like_a_time(v) ? SDB_OK : SDB_END;
    case STRICT_JSON: return v->type == VALUE_TEXT ? SDB_OK : SDB_END;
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
    return how->orders ? refuse_operand(how->type, out) : SDB_OK;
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

#define OPERAND_CONVERSION(text, type, orders)                                                     \
    {{.name = (text), 1, 1, PURE, call_operand_conversion}, (type), (orders)}
#define OPERAND_CONVERSIONS(text, type)                                                            \
    {OPERAND_CONVERSION(text, type, false), OPERAND_CONVERSION(text, type, true)}

void sdb__operand_convert(struct parse *p, struct expr **at, struct strict type, bool orders)
{
    static const struct operand_conversion kinds[][2] = {
        OPERAND_CONVERSIONS("decimal", STRICT_DECIMAL), OPERAND_CONVERSIONS("uuid", STRICT_UUID),
        OPERAND_CONVERSIONS("boolean", STRICT_BOOLEAN), OPERAND_CONVERSIONS("json", STRICT_JSON),
        OPERAND_CONVERSIONS("time", STRICT_TIMESTAMP),  OPERAND_CONVERSIONS("number", STRICT_REAL)};
    const unsigned wanted = strict_is_datetime(type) ? STRICT_TIMESTAMP : type.type;
    size_t i = 0;

    while (i + 1 < sizeof kinds / sizeof *kinds && kinds[i]->type != wanted) i++;
    assert(kinds[i]->type == wanted || strict_is_number(type));
    if (p->status == SDB_OK)
        *at = sdb__expr_internal_call(p, &kinds[i][orders].function, *at, strict_of(STRICT_ANY));
}
