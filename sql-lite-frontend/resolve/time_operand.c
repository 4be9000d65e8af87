/* SPDX-License-Identifier: Apache-2.0 */
/*
 * time_operand.c: comparisons with dates and timestamps.
 *
 * Times are text whose byte order is their order in time, so the other operand must be written in
 * the same form. It is converted before planning, and so scans, indexes, joins and filters agree.
 *
 *   compared with           converted              refused
 *   the time of a series    every operand          all that is not a time
 *   STRICT DATE, TIMESTAMP  literals, parameters   a range bound that does not sort like a time
 *   TIME_UNCHECKED          literal times          a bound like 1.2.2024 or 2024-2-1
 *
 * A refusal happens when the operand is evaluated, so a view that has one can still be listed.
 */
#include "sql-lite-frontend/resolve/time_operand.h"

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/kinds/kind_list.h"
#include "sql-lite-frontend/method/instance.h"

enum { DAY_TEXT_SIZE = 10, SECOND_TEXT_SIZE = 19, OPERAND_SHOWN_MAX = 40 };

enum time_form { FORM_SERIES, FORM_TIMESTAMP, FORM_DATE, FORM_AS_GIVEN, FORM_COUNT };

struct time_conversion {
    struct function function; /* first, so that a call finds the rest */
    enum time_form form;
    bool refuses;
};

uint8_t sdb__time_column_type(const struct table *table, const struct column *column)
{
    const uint8_t type = column->strict.type;

    if (type == STRICT_TIMESTAMP && sdb__kind_of_table(table)->has_exact_time)
        return STRICT_TIMESTAMP | TIME_OF_SERIES;
    if (type || !table_has_engine(table) || !column->type) return type;
    return ascii_casecmp(column->type, "DATE") == 0 ||
                   ascii_ncasecmp(column->type, "DATETIME", 8) == 0 ||
                   ascii_ncasecmp(column->type, "TIMESTAMP", 9) == 0
               ? TIME_UNCHECKED : STRICT_NONE;
}

/* ---- values ------------------------------------------------------------------------------- */

/* Whether the text is whole leading fields of the stored form, like 2024-03 or 2024-02-31. */
static bool sorts_like_a_time(const uint8_t *text, size_t size)
{
    static const char pattern[] = "0000-00-00 00:00:00.000000000";

    if (size >= sizeof pattern) return false;
    for (size_t i = 0; i < size; i++)
        if (pattern[i] == '0' ? !ascii_is_digit(text[i]) : text[i] != (uint8_t)pattern[i])
            return false;
    return !size || size > SECOND_TEXT_SIZE || pattern[size] != '0' || pattern[size - 1] != '0';
}

/* Gives a timestamp 0, 3, 6 or 9 fraction digits. */
static sdb_status normalize_fraction(struct arena *arena, struct value *v)
{
    const size_t start = SECOND_TEXT_SIZE + 1;
    size_t digits = v->size > start ? v->size - start : 0, size;
    char *text;

    while (digits && v->data[start + digits - 1] == '0') digits--;
    size = digits ? start + (digits + 2) / 3 * 3 : SECOND_TEXT_SIZE;
    if (size <= v->size) {
        v->size = (uint32_t)size;
        return SDB_OK;
    }
    text = sdb__arena_alloc(arena, size);
    if (!text) return SDB_NOMEM;
    *v = value_text(memcpy(memset(text, '0', size), v->data, v->size), size);
    return SDB_OK;
}

/* Whether the text begins with a date of three numbers that do not have 4, 2 and 2 digits. */
static bool is_unsortable_date(const struct value *v)
{
    size_t digits[3] = {0}, field = 0;

    for (size_t i = 0; i < v->size; i++) {
        const uint8_t c = v->data[i];

        if (ascii_is_digit(c))
            digits[field]++;
        else if (field < 2 && digits[field] && (c == '-' || c == '/' || c == '.'))
            field++;
        else
            break;
    }
    return digits[2] && (digits[0] != 4 || digits[1] != 2 || digits[2] != 2);
}

/* SDB_END: the conversion refuses the value. */
static sdb_status convert_time(const struct time_conversion *how, struct arena *arena,
                               struct value *v)
{
    struct value text = *v;
    sdb_status status;

    if (value_is_number(v) && how->refuses && how->form != FORM_AS_GIVEN)
        TRY(sdb__value_to_text(arena, v, &text));
    if (text.type != VALUE_TEXT) return SDB_OK;
    if (how->form == FORM_AS_GIVEN) return is_unsortable_date(v) ? SDB_END : SDB_OK;
    status = sdb__time_literal_parse(arena, how->form == FORM_SERIES, &text);
    if (status == SDB_END &&
        (!how->refuses || (how->form != FORM_SERIES && sorts_like_a_time(text.data, text.size))))
        return SDB_OK;
    TRY(status);
    if (how->form != FORM_TIMESTAMP) TRY(normalize_fraction(arena, &text));
    if (how->form == FORM_DATE && text.size == SECOND_TEXT_SIZE && !sdb__strict_seconds(text.data))
        text.size = DAY_TEXT_SIZE;
    *v = text;
    return SDB_OK;
}

static sdb_status call_conversion(const struct call *call, const struct value *const *args,
                                  unsigned count, struct value *out)
{
    sdb_status status;

    (void)count;
    *out = *args[0];
    status = convert_time((const struct time_conversion *)call->function, call->arena, out);
    if (status != SDB_END) return status;
    if (value_is_number(out))
        return FAIL(SDB_INVALID, "a time cannot be compared with a number; use "
                    "datetime(seconds, 'unixepoch')");
    return FAIL(SDB_INVALID, "a time cannot be compared with '%.*s'; write it as '2024-01-31' or "
                "'2024-01-31 23:59:00'",
                (int)(out->size < OPERAND_SHOWN_MAX ? out->size : OPERAND_SHOWN_MAX),
                out->size ? (const char *)out->data : "");
}

#define CONVERSION(form, refuses)                                                                  \
    {{.name = "timestamp", 1, 1, PURE, call_conversion}, (form), (refuses)}
#define CONVERSIONS(form) [form] = {CONVERSION(form, false), CONVERSION(form, true)}

static const struct time_conversion conversions[FORM_COUNT][2] = {
    CONVERSIONS(FORM_SERIES), CONVERSIONS(FORM_TIMESTAMP), CONVERSIONS(FORM_DATE),
    CONVERSIONS(FORM_AS_GIVEN)};

/* ---- expressions -------------------------------------------------------------------------- */

/* Replaces *at instead of changing it, because BETWEEN shares its left operand. */
static void apply_conversion(struct parse *p, enum time_form form, bool refuses, struct expr **at)
{
    const struct time_conversion *how = &conversions[form][refuses];
    struct expr *x = *at, *made = sdb__parse_alloc(p, sizeof *made);
    sdb_status status = SDB_END;

    if (p->status != SDB_OK) return;
    *made = *x;
    if (x->kind == EXPR_VALUE) status = convert_time(how, p->arena, &made->value);
    if (status == SDB_END) /* with a type, it counts as resolved */
        *made = (struct expr){.kind = EXPR_CALL, .name = how->function.name, .at = x->at,
                              .function = &how->function, .strict = STRICT_ANY,
                              .list = sdb__parse_add(p, (struct items){0}, x, (struct token){0})};
    else
        p->status = status;
    if (p->status == SDB_OK) *at = made;
}

/* *at is compared with a value of `type`. `is_bound`: by <, <=, > or >=. */
static void convert_operand(struct parse *p, uint8_t type, bool is_bound, struct expr **at)
{
    const bool is_given = (*at)->kind == EXPR_VALUE || (*at)->kind == EXPR_PARAM;

    if (type & TIME_OF_SERIES && !((*at)->strict & TIME_OF_SERIES))
        apply_conversion(p, FORM_SERIES, true, at);
    else if (is_given && (type == STRICT_TIMESTAMP || type == STRICT_DATE))
        apply_conversion(p, type == STRICT_DATE ? FORM_DATE : FORM_TIMESTAMP, is_bound, at);
    else if (is_given && is_bound && type == TIME_UNCHECKED)
        apply_conversion(p, FORM_AS_GIVEN, true, at);
}

/* Whether it is a literal time that is not written in the stored form. */
static bool is_irregular_time(struct parse *p, const struct expr *x)
{
    struct value v = x->value;
    sdb_status status;

    if (x->kind != EXPR_VALUE || v.type != VALUE_TEXT || sorts_like_a_time(v.data, v.size))
        return false;
    status = sdb__time_literal_parse(p->arena, false, &v);
    if (status == SDB_NOMEM) p->status = status;
    return status == SDB_OK;
}

/* An unchecked column may hold times in the literal's form too, so both sides are converted. */
static void convert_pair(struct parse *p, struct expr **time, bool is_bound, struct expr **other)
{
    if ((*time)->strict == TIME_UNCHECKED && is_irregular_time(p, *other)) {
        apply_conversion(p, FORM_SERIES, false, time);
        apply_conversion(p, FORM_SERIES, false, other);
    } else {
        convert_operand(p, (*time)->strict, is_bound, other);
    }
}

static void convert_nth(struct parse *p, struct item *item, unsigned number)
{
    for (; item && number; number--) item = item->next;
    if (item) convert_operand(p, TIME_OF_SERIES, false, &item->expr);
}

/* *left is looked for in a column of a subquery. */
static void convert_subquery(struct parse *p, struct expr **left, struct select *select,
                             unsigned column)
{
    if (column >= select->column_count) return;
    convert_operand(p, select->columns[column].strict, false, left);
    for (; select && (*left)->strict & TIME_OF_SERIES; select = select->before) {
        for (struct rows *row = select->values; row; row = row->next)
            convert_nth(p, row->items.first, column);
        convert_nth(p, select->result.first, column);
    }
}

static void convert_in(struct parse *p, struct expr *x)
{
    bool converts_both = false;
    unsigned column = 0;

    for (struct item *i = x->list.first; i && x->left->strict == TIME_UNCHECKED; i = i->next)
        converts_both = converts_both || is_irregular_time(p, i->expr);
    if (converts_both) apply_conversion(p, FORM_SERIES, false, &x->left);
    for (struct item *i = x->list.first; i; i = i->next)
        if (converts_both)
            apply_conversion(p, FORM_SERIES, false, &i->expr);
        else
            convert_operand(p, x->left->strict, false, &i->expr);
    if (x->select && x->left->kind == EXPR_ROW)
        for (struct item *i = x->left->list.first; i; i = i->next)
            convert_subquery(p, &i->expr, x->select, column++);
    else if (x->select)
        convert_subquery(p, &x->left, x->select, 0);
}

/* Whether a call is of a series function that returns a time of its series. */
static bool returns_series_time(const struct expr *x)
{
    static const struct {
        const char *name;
        bool is_second;
    } functions[] = {{"time_bucket", true}, {"time_bucket_gapfill", true}, {"first", false},
                     {"last", false}};
    const struct item *first = x->list.first;
    bool exists;

    for (size_t i = 0; first && first->next && i < sizeof functions / sizeof *functions; i++)
        if ((functions[i].is_second ? first->next : first)->expr->strict & TIME_OF_SERIES &&
            x->function == sdb__function_find(NULL, functions[i].name, expr_arg_count(x), &exists))
            return true;
    return false;
}

void sdb__time_resolve(struct parse *p, struct expr *x)
{
    if (x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT) {
        const bool is_bound = x->op >= OP_LT && x->op <= OP_GE;

        convert_pair(p, &x->left, is_bound, &x->right);
        convert_pair(p, &x->right, is_bound, &x->left);
    } else if (x->kind == EXPR_IN) {
        convert_in(p, x);
    } else if (x->kind == EXPR_CASE && x->left) {
        const bool is_between = x->op == OP_AND;
        bool is_test = true;

        for (struct item *i = x->list.first; i; i = i->next, is_test = is_between || !is_test)
            if (is_test) convert_operand(p, x->left->strict, is_between, &i->expr);
    } else if (x->kind == EXPR_CALL ? returns_series_time(x)
                                    : x->op == OP_PLUS && x->left &&
                                          x->left->strict & TIME_OF_SERIES) {
        x->strict = TIME_OF_SERIES;
    }
}
