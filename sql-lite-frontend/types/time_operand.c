/* SPDX-License-Identifier: Apache-2.0 */
/*
 * time_operand.c: comparisons with dates and timestamps.
 *
 * Times are text whose byte order is their order in time, so the other operand must be written in
 * the same form. It is converted before planning, and so scans, indexes, joins and filters agree.
 *
 *   compared with           converted              refused
 *   the time of a series    every operand          all but a time or a placeholder
 *   DATE, TIMESTAMP(TZ)     every operand          a range bound that does not sort like a time;
 *                                                  any other literal but a time or a placeholder
 *   TIME_UNCHECKED          literal times          a bound like 1.2.2024 or 2024-2-1
 *
 * A stored TIMESTAMP keeps the trailing zeros of its fraction (TIME_PADDED). It has the collation
 * ORDERED_TIMESTAMP, which ignores them, and so do its keys (schema/time_keys.h).
 *
 * A refused literal is a type error. Other operands are refused when they are evaluated.
 */
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/batch/vector.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/typed_value.h"
#include "sql-lite-frontend/types/typing.h"

enum { DAY_TEXT_SIZE = 10, SECOND_TEXT_SIZE = 19, OPERAND_SHOWN_MAX = 40 };

enum time_form {
    FORM_SHORTEST, /* a timestamp without trailing zeros in its fraction */
    FORM_SERIES, FORM_ZONED,
    FORM_DATE, /* a date at midnight, and otherwise a timestamp, which sorts between two dates */
    FORM_AS_GIVEN, FORM_COUNT
};

enum time_refusal { REFUSES_NOTHING, REFUSES_UNSORTABLE, REFUSES_ALL, REFUSAL_COUNT };

struct time_conversion {
    struct function function; /* first, so that a call finds the rest */
    enum time_form form;
    enum time_refusal refuses;
};

/* ---- values ------------------------------------------------------------------------------- */

bool sdb__text_sorts_like_time(const struct value *v)
{
    static const char pattern[] = "0000-00-00 00:00:00.000000000";
    const uint8_t *text = v->data;
    const size_t size = v->size;

    if (size >= sizeof pattern) return false;
    for (size_t i = 0; i < size; i++)
        if (pattern[i] == '0' ? !ascii_is_digit(text[i]) : text[i] != (uint8_t)pattern[i])
            return false;
    return !size || size > SECOND_TEXT_SIZE || pattern[size] != '0' || pattern[size - 1] != '0';
}

static sdb_status normalize_fraction(struct arena *arena, enum time_form form, struct value *v)
{
    const size_t start = SECOND_TEXT_SIZE + 1;
    size_t digits = v->size > start ? v->size - start : 0, size;
    char *text;

    while (digits && v->data[start + digits - 1] == '0') digits--;
    if (form == FORM_SERIES) digits = (digits + 2) / 3 * 3;
    size = digits ? start + digits : SECOND_TEXT_SIZE;
    if (size <= v->size) {
        v->size = (uint32_t)size;
        return SDB_OK;
    }
    text = sdb__arena_alloc(arena, size);
    if (!text) return SDB_NOMEM;
    *v = value_text(memcpy(memset(text, '0', size), v->data, v->size), size);
    text[SECOND_TEXT_SIZE] = '.';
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
    if (text.type == VALUE_BLOB && how->refuses == REFUSES_UNSORTABLE &&
        how->form != FORM_AS_GIVEN)
        return SDB_END;
    if (text.type != VALUE_TEXT) return SDB_OK;
    if (how->form == FORM_AS_GIVEN) return is_unsortable_date(v) ? SDB_END : SDB_OK;
    status = sdb__time_literal_parse(arena, how->form == FORM_SERIES, &text);
    if (status == SDB_END && how->refuses != REFUSES_ALL &&
        (!how->refuses || sdb__text_sorts_like_time(&text))) {
        *v = text; /* a year as a number would sort before all text */
        return SDB_OK;
    }
    TRY(status);
    if (how->form == FORM_ZONED)
        TRY(sdb__strict_take(strict_of(STRICT_TIMESTAMPTZ), arena, &text));
    else
        TRY(normalize_fraction(arena, how->form, &text));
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
    if (out->type == VALUE_BLOB) return FAIL(SDB_INVALID, "a time cannot be compared with a blob");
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
#define CONVERSIONS(form)                                                                          \
    [form] = {CONVERSION(form, REFUSES_NOTHING), CONVERSION(form, REFUSES_UNSORTABLE),             \
              CONVERSION(form, REFUSES_ALL)}

static const struct time_conversion conversions[FORM_COUNT][REFUSAL_COUNT] = {
    CONVERSIONS(FORM_SHORTEST), CONVERSIONS(FORM_SERIES), CONVERSIONS(FORM_ZONED),
    CONVERSIONS(FORM_DATE), CONVERSIONS(FORM_AS_GIVEN)};

/* ---- expressions -------------------------------------------------------------------------- */

/* Replaces *at instead of changing it, because BETWEEN shares its left operand. */
static void apply_conversion(struct parse *p, enum time_form form, enum time_refusal refuses,
                             struct expr **at)
{
    const struct time_conversion *how = &conversions[form][refuses];
    struct expr *x = *at, *made = sdb__parse_alloc(p, sizeof *made);
    sdb_status status = SDB_END;

    if (p->status != SDB_OK) return;
    *made = *x;
    if (x->kind == EXPR_VALUE) status = convert_time(how, p->arena, &made->value);
    if (status == SDB_END) /* with a type, it counts as resolved */
        *made = (struct expr){.kind = EXPR_CALL, .name = how->function.name, .at = x->at,
                              .function = &how->function, .strict = strict_of(STRICT_ANY),
                              .list = sdb__parse_add(p, (struct items){0}, x, (struct token){0})};
    else
        p->status = status;
    if (p->status == SDB_OK) *at = made;
}

bool sdb__time_is_respelling(const struct expr *x)
{
    return x->kind == EXPR_CALL && x->function && x->function->scalar == call_conversion &&
           ((const struct time_conversion *)x->function)->refuses == REFUSES_NOTHING;
}

bool sdb__time_cannot_fail(const struct expr *x)
{
    if (x->kind != EXPR_CALL || !x->function || x->function->scalar != call_conversion)
        return false;
    return sdb__time_is_respelling(x) || (strict_is_datetime(x->list.first->expr->strict) &&
                                          !(x->list.first->expr->strict.flags & TYPE_UNCERTAIN));
}

bool sdb__time_respells_as_date(const struct expr *x)
{
    assert(sdb__time_is_respelling(x));
    return ((const struct time_conversion *)x->function)->form == FORM_DATE;
}

int sdb__time_conversion_form(const struct function *f)
{
    const enum time_form form =
        f->scalar == call_conversion ? ((const struct time_conversion *)f)->form : FORM_AS_GIVEN;

    if (form == FORM_SHORTEST) return TIMESTAMP_TRIMMED;
    if (form == FORM_SERIES) return TIMESTAMP_GROUPED;
    return form == FORM_ZONED ? TIMESTAMP_ZONED : -1;
}

static bool is_range_operator(unsigned op) { return op >= OP_LT && op <= OP_GE; }

/* Whether a value of type `other` compares with a time of type `time` without a conversion. */
static bool compares_as_is(struct strict time, struct strict other)
{
    if (time.type != other.type) return false;
    if ((time.flags | other.flags) & TIME_PADDED) return !(time.flags & TIME_OF_SERIES);
    return time.flags == other.flags && !(time.flags & TIME_OF_FILE);
}

static bool tests_for_placeholder(unsigned op, const struct expr *x)
{
    return !is_range_operator(op) && x->kind == EXPR_VALUE && sdb__value_is_placeholder(&x->value);
}

static enum time_refusal refusal_of(unsigned op, const struct expr *x)
{
    if (!sdb__expr_is_constant(x)) return REFUSES_NOTHING;
    if (is_range_operator(op)) return REFUSES_UNSORTABLE;
    return x->kind == EXPR_VALUE ? REFUSES_ALL : REFUSES_NOTHING;
}

static enum time_form form_beside(struct strict type)
{
    if (type.type == STRICT_TIMESTAMP) return FORM_SHORTEST;
    return type.type == STRICT_DATE ? FORM_DATE : FORM_ZONED;
}

void sdb__time_convert(struct parse *p, struct expr **at, struct strict type)
{
    apply_conversion(p, form_beside(type), REFUSES_NOTHING, at);
}

/* If `x` is a conversion that was not folded although its operand is a literal, reports why. */
static void refuse_literal(const struct typing *t, struct expr *x)
{
    if (t->p->status != SDB_OK || x->kind != EXPR_CALL || x->function->scalar != call_conversion ||
        x->list.first->expr->kind != EXPR_VALUE)
        return;
    const struct call call = {.arena = t->p->arena, .function = x->function};
    const struct value *literal = &x->list.first->expr->value;
    const sdb_status status = call_conversion(&call, &literal, 1, &(struct value){0});

    if (status == SDB_INVALID)
        sdb__type_refuse(t, x, "%s", sdb_errmsg());
    else
        t->p->status = status;
}

/* Converts *at, which `op` compares with a time of `type`. */
static void convert_operand(const struct typing *t, struct strict type, unsigned op,
                            struct expr **at)
{
    const struct expr *x = *at;
    const enum time_refusal refuses = refusal_of(op, x);
    /* An IN list takes its collation only from the left side. */
    const bool loses_collation = x->strict.flags & ~type.flags & TIME_PADDED;

    if ((compares_as_is(type, x->strict) && !loses_collation) || expr_is_null_literal(x)) return;
    if (tests_for_placeholder(op, x)) return;
    /* A COLLATE for plain text would take the place of the timestamp's own. */
    while (type.flags & TIME_PADDED && (*at)->kind == EXPR_COLLATE &&
           time_collation((*at)->collation) == ORDERED_TIMESTAMP)
        *at = (*at)->left;
    if (type.flags & TIME_OF_SERIES)
        apply_conversion(t->p, FORM_SERIES, type.type ? REFUSES_ALL : REFUSES_NOTHING, at);
    else if (strict_is_datetime(type))
        apply_conversion(t->p, form_beside(type), refuses, at);
    else if (type.flags & TIME_UNCHECKED && refuses == REFUSES_UNSORTABLE)
        apply_conversion(t->p, FORM_AS_GIVEN, refuses, at);
    if (x->kind == EXPR_VALUE) refuse_literal(t, *at);
}

/* Whether it is a literal time that is not written in the stored form. */
static bool is_irregular_time(struct parse *p, const struct expr *x)
{
    struct value v = x->value;
    sdb_status status;

    if (x->kind != EXPR_VALUE || v.type != VALUE_TEXT || sdb__text_sorts_like_time(&v))
        return false;
    status = sdb__time_literal_parse(p->arena, false, &v);
    if (status == SDB_NOMEM) p->status = status;
    return status == SDB_OK;
}

static bool may_have_index(const struct expr *x)
{
    return x->kind == EXPR_COLUMN && !(x->strict.flags & TIME_OF_FILE);
}

/* Of two operands, the one with the higher rank keeps its form. 0: it is not a time. */
static int form_rank(struct expr *x)
{
    if (x->strict.flags & TIME_OF_SERIES) return 5;
    if (!strict_is_datetime(x->strict)) return x->strict.flags & TIME_UNCHECKED ? 1 : 0;
    return sdb__expr_is_fixed(x) ? 2 : may_have_index(x) ? 4 : 3;
}

/* An unchecked DATE column is not converted beside a DATE. */
static bool is_compared_as_text(struct strict time, const struct expr *other)
{
    return other->kind == EXPR_COLUMN && !strict_is_own(other->strict) &&
           other->strict.hint == STRICT_DATE && time.type == STRICT_DATE;
}

static void convert_comparison(const struct typing *t, struct expr *x)
{
    const bool is_mirrored = form_rank(x->right) > form_rank(x->left);
    struct expr **time = is_mirrored ? &x->right : &x->left;
    struct expr **other = is_mirrored ? &x->left : &x->right;
    const struct strict type = (*time)->strict;

    if (compares_as_is(type, (*other)->strict) || is_compared_as_text(type, *other)) return;
    if (type.flags & TIME_UNCHECKED && is_irregular_time(t->p, *other)) {
        /* The column may hold times in the literal's form too, so both sides are converted. */
        apply_conversion(t->p, FORM_SERIES, REFUSES_NOTHING, time);
        apply_conversion(t->p, FORM_SERIES, REFUSES_NOTHING, other);
    } else {
        convert_operand(t, type, x->op, other);
    }
}

/* *left is looked for in a column of a subquery. */
static void convert_subquery(const struct typing *t, struct expr **left, struct select *select,
                             unsigned column)
{
    struct strict own = (*left)->strict, other;
    struct expr ***slots;
    size_t count;

    if (column >= select->column_count) return;
    other = select->columns[column].strict;
    if (compares_as_is(own, other)) return;
    if (!strict_is_datetime(own)) {
        if (!own.hint || (*left)->kind != EXPR_COLUMN || other.flags & TIME_OF_SERIES)
            convert_operand(t, other, OP_EQ, left);
        return;
    }
    slots = sdb__column_slots(t->p, select, column, &count);
    for (size_t i = 0; i < count; i++) convert_operand(t, (*left)->strict, OP_EQ, slots[i]);
    /* The collation of a stored timestamp would keep the indexes of *left from applying. */
    if (own.type != other.type && !(own.flags & TIME_PADDED) &&
        select->columns[column].own_collation == ORDERED_TIMESTAMP)
        select->columns[column].own_collation = ORDERED_BYTES;
}

/* An IN list, BETWEEN, or the tests of a CASE. */
static void convert_listed(const struct typing *t, struct expr *x)
{
    const bool has_results = x->kind == EXPR_CASE && x->op != OP_AND;
    const struct strict type = x->left->strict;
    bool converts_both = false;

    for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next) {
        converts_both |= type.flags & TIME_UNCHECKED && is_irregular_time(t->p, i->expr);
        converts_both |= !strict_is_own(type) && strict_is_datetime(i->expr->strict);
    }
    if (converts_both) apply_conversion(t->p, FORM_SERIES, REFUSES_NOTHING, &x->left);
    for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next)
        if (converts_both)
            apply_conversion(t->p, FORM_SERIES, REFUSES_NOTHING, &i->expr);
        else
            convert_operand(t, x->left->strict, x->op == OP_AND ? OP_GE : OP_EQ, &i->expr);
}

void sdb__time_resolve(const struct typing *t, struct expr *x)
{
    unsigned column = 0;

    if (x->kind == EXPR_BINARY)
        convert_comparison(t, x);
    else if (!x->select)
        convert_listed(t, x);
    else if (x->left->kind != EXPR_ROW)
        convert_subquery(t, &x->left, x->select, 0);
    else
        for (struct item *i = x->left->list.first; i; i = i->next)
            convert_subquery(t, &i->expr, x->select, column++);
}
