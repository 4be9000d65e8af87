/* SPDX-License-Identifier: Apache-2.0 */
/* type_call.c: the types of function calls, and RANGE frames over typed keys (typing.h). */
#include <math.h>

#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/type_param.h"

static struct expr *as_microseconds(struct parse *p, struct expr *x, unsigned type)
{
    return sdb__expr_typed_op(p, TYPED_TO_MICROS, strict_of(STRICT_INTEGER), x,
                              sdb__expr_constant(p, value_int(type)), NULL);
}

/* ---- RANGE frames ------------------------------------------------------------------------- */

static struct expr *scaled_exactly(struct parse *p, struct expr *x, double factor)
{
    x = sdb__expr_typed_op(p, TYPED_DECIMAL_MUL, strict_of(STRICT_DECIMAL), x,
                           sdb__expr_constant(p, value_real(factor)), NULL);
    x = sdb__expr_typed_op(p, TYPED_DECIMAL_FLOOR, strict_of(STRICT_TEXT), x, NULL, NULL);
    return sdb__expr_plain_cast(p, x, AFFINITY_NUMERIC);
}

static struct expr *frame_distance(struct parse *p, struct expr *x, struct strict key)
{
    enum { ANY_SCALE_PLACES = 18 };

    if (!x) return NULL;
    if (x->is_standard) sdb__type_param_as_literal(p, x);
    if (key.type == STRICT_DECIMAL)
        return scaled_exactly(p, x, pow(10, key.precision ? key.places : ANY_SCALE_PLACES));
    if (key.type == STRICT_DATE && strict_is_integer(sdb__expr_type(x)))
        return scaled_exactly(p, x, (double)DATETIME_DAY_US);
    return as_microseconds(p, x, STRICT_INTERVAL);
}

/* The window operator measures distances between numbers, so the key and offsets become those. */
static void type_range_frame(struct parse *p, struct window *w)
{
    const struct expr *offset = w->from.offset ? w->from.offset : w->to.offset;
    struct expr **key;
    struct strict type;

    if (w->unit != FRAME_RANGE || !offset || w->order.count != 1) return;
    key = &w->order.first->expr;
    type = (*key)->strict;
    if (!strict_is_own(type) && offset->strict.type == STRICT_INTERVAL)
        type = strict_of(STRICT_TIMESTAMP);
    if (type.type != STRICT_DECIMAL && !strict_is_temporal(type)) return;
    *key = type.type == STRICT_DECIMAL ? frame_distance(p, *key, type)
                                       : as_microseconds(p, *key, type.type);
    w->from.offset = frame_distance(p, w->from.offset, type);
    w->to.offset = frame_distance(p, w->to.offset, type);
}

/* ---- SQLite's functions of typed arguments ------------------------------------------------ */

#define PERCENTILE_NAMES " median percentile percentile_cont percentile_disc "

static void type_decimal_rounding(struct parse *p, struct expr *x, enum typed_op op)
{
    struct expr *number = x->list.first->expr;
    struct expr *digits = x->list.count > 1 ? x->list.last->expr : NULL;
    struct strict type = number->strict;

    if (digits && !sdb__expr_is_literal(digits)) {
        type = strict_of(STRICT_DECIMAL);
    } else if (op != TYPED_DECIMAL_ABS && type.precision) {
        const struct value given = digits ? sdb__expr_literal(digits) : value_int(0);
        const int64_t places = sdb__value_integer(&given);

        if (places < 0 && !type.places) type = sdb__decimal_type_union(type, type, 1);
        if (places < type.places) type.places = (uint8_t)(places > 0 ? places : 0);
    }
    type.flags = DECIMAL_COMPUTED;
    *x = *sdb__expr_typed_op(p, op, type, number, digits, NULL);
}

static void type_decimal_median(const struct typing *t, struct expr *x)
{
    struct item *first = x->list.first, *half = sdb__parse_alloc(t->p, sizeof *half);
    struct expr *fraction = sdb__expr_constant(t->p, value_real(0.5));
    bool exists;

    if (t->p->status != SDB_OK) return;
    *half = (struct item){.expr = fraction, .next = first->next}; /* before any ORDER BY terms */
    first->next = half;
    if (!half->next) x->list.last = half;
    x->list.count++;
    x->name = "quantile_cont";
    x->function = sdb__function_find(NULL, x->name, 2, &exists);
    x->function->bind(t->p, x);
    sdb__expr_set_type(t->p, x, x->strict);
}

static void type_decimal_call(const struct typing *t, struct expr *x)
{
    static const char *const roundings[] = {" abs ", " round ", " trunc ", " floor ",
                                            " ceil ceiling "};
    struct expr **first = &x->list.first->expr;
    struct strict type = (*first)->strict;
    bool exists;

    if (sdb__expr_calls(x, " sum ")) {
        const uint8_t flags = type.precision ? 0 : type.flags & DECIMAL_COMPUTED;

        x->function = sdb__function_find(NULL, "decimal_sum", 1, &exists);
        type = sdb__decimal_type_union(type, type, STRICT_PRECISION_PORTABLE);
        type.flags = flags;
        sdb__expr_set_type(t->p, x, type);
    } else if (type.precision && sdb__expr_calls(x, " median ")) {
        type_decimal_median(t, x);
    } else if (sdb__expr_calls(x, PERCENTILE_NAMES)) {
        *first = sdb__expr_plain_cast(t->p, *first, AFFINITY_REAL);
    } else if (sdb__expr_calls(x, " mod ")) {
        *x = (struct expr){.kind = EXPR_BINARY, .op = OP_REM, .left = *first,
                           .right = x->list.last->expr, .at = x->at};
        sdb__type_arithmetic(t, x);
    } else {
        for (unsigned i = 0; i < sizeof roundings / sizeof *roundings; i++)
            if (sdb__expr_calls(x, roundings[i]))
                type_decimal_rounding(t->p, x, (enum typed_op)(TYPED_DECIMAL_ABS + i));
    }
}

static void type_temporal_call(const struct typing *t, struct expr *x)
{
    struct parse *p = t->p;
    struct expr **first = &x->list.first->expr;
    struct strict type = strict_of((*first)->strict.type);
    char name[STRICT_NAME_MAX];

    if (type.type == STRICT_INTERVAL && sdb__expr_calls(x, " sum avg ")) {
        x->function =
            &sdb__typed_ops[sdb__expr_calls(x, " sum ") ? TYPED_INTERVAL_SUM : TYPED_INTERVAL_AVG];
        sdb__expr_set_type(p, x, type);
    } else if (sdb__expr_calls(x, " avg" PERCENTILE_NAMES)) {
        *first = as_microseconds(p, *first, type.type);
        if (type.type == STRICT_DATE && !sdb__expr_calls(x, " percentile_disc "))
            type.type = STRICT_TIMESTAMP;
        *x = *sdb__expr_typed_op(p, TYPED_FROM_MICROS, type, sdb__expr_clone(p, x),
                                 sdb__expr_constant(p, value_int(type.type)), NULL);
    } else if (sdb__expr_calls(x, " sum total abs round trunc floor ceil ceiling sign mod sqrt pow "
                                  "power exp ln log log10 log2 ")) {
        sdb__type_refuse(t, x, "%s() is not defined for %s", x->name, sdb__strict_name(type, name));
    }
}

bool sdb__expr_builds_json(const struct expr *x)
{
    return sdb__expr_calls(x, " json_array json_object json_group_array json_group_object json_set "
                              "json_insert json_replace json_quote jsonb_array jsonb_object "
                              "jsonb_group_array jsonb_group_object jsonb_set jsonb_insert "
                              "jsonb_replace ");
}

/* A computed decimal is a number in JSON, and SQLite's date functions do not read "+00". */
static void adapt_typed_arguments(const struct typing *t, struct expr *x)
{
    struct parse *p = t->p;
    unsigned count = expr_arg_count(x);
    bool exists;
    const bool is_builtin = x->function->bind || x->function->returns ||
                            x->function == sdb__function_find(NULL, x->name, count, &exists);

    for (struct item *i = x->list.first; i && count--; i = i->next) {
        const struct strict type = i->expr->strict;

        if (!is_builtin) sdb__type_as_plain_number(p, &i->expr);
        if (type.type == STRICT_DECIMAL && i == x->list.first->next &&
            sdb__expr_calls(x, PERCENTILE_NAMES))
            i->expr = sdb__expr_plain_cast(p, i->expr, AFFINITY_REAL);
        if (type.flags == DECIMAL_COMPUTED && sdb__expr_builds_json(x))
            sdb__expr_coerce(p, &i->expr, strict_of(STRICT_JSON));
        if (type.type == STRICT_BOOLEAN && sdb__expr_calls(x, " concat concat_ws "))
            sdb__expr_coerce(p, &i->expr, strict_of(STRICT_TEXT));
        if ((type.type == STRICT_TIMESTAMPTZ || type.hint == STRICT_TIMESTAMPTZ) &&
            sdb__expr_calls(x, " date time datetime julianday unixepoch strftime timediff "))
            sdb__type_as_plain_time(p, &i->expr);
    }
}

/* Whether a literal format has a code that only DuckDB's strftime() knows. */
static bool has_extended_time_code(const struct expr *format)
{
    static const char codes[] = "aAbBchnxXyzZ-";
    const struct value *text = &format->value;

    if (!expr_is_text_literal(format)) return false;
    for (size_t i = 0; i + 1 < text->size; i++) {
        if (text->data[i] != '%') continue;
        if (memchr(codes, text->data[++i], sizeof codes - 1)) return true;
    }
    return false;
}

/* With the format first, SQLite's function stays unless it would only return NULL. */
static void choose_strftime(struct expr *x)
{
    struct expr *first = x->list.first->expr, *second = x->list.last->expr;

    if (!expr_is_typed(first)) {
        if (!has_extended_time_code(first)) return;
        x->list.first->expr = second;
        x->list.last->expr = first;
    }
    x->function = &sdb__function_typed_strftime;
}

#define TIME_BUCKET_NAMES " time_bucket time_bucket_gapfill "

/* Only its values tell whether such a bucket is a number, or a time in the form of a series. */
static void type_untyped_bucket(struct expr *x)
{
    if (strict_is_number(sdb__expr_strong_type(x->list.first->next->expr))) return;
    x->strict.hint = STRICT_TIMESTAMP;
    x->strict.flags = TIME_UNCHECKED | TIME_OF_SERIES;
}

/* The bucket of a number is a number, and that of a DATE is a DATE only for an INTERVAL width. */
static void type_time_bucket(const struct typing *t, struct expr *x)
{
    struct parse *p = t->p;
    const struct strict time = sdb__expr_strong_type(x->list.first->next->expr);
    const bool by_interval = x->list.first->expr->strict.type == STRICT_INTERVAL;
    struct expr *bucket;

    if (!strict_is_datetime(time) && time.type != STRICT_TEXT) {
        type_untyped_bucket(x);
        return;
    }
    x->strict = (struct strict){.type = STRICT_TIMESTAMP, .flags = TIME_OF_SERIES};
    if (!sdb__expr_calls(x, " time_bucket ")) return; /* gap filling looks for the bare call */
    if (time.type == STRICT_TIMESTAMPTZ ||
        (time.type == STRICT_DATE && by_interval && x->list.count == 2)) {
        bucket = sdb__expr_clone(p, x);
        sdb__expr_coerce(p, &bucket, strict_of(time.type));
        if (p->status == SDB_OK) *x = *bucket;
    }
}

static void type_sqlite_call(const struct typing *t, struct expr *x)
{
    const struct strict first = x->list.first->expr->strict;
    const bool is_time = strict_is_datetime(first) || first.hint;

    if (sdb__expr_is_choice(x))
        sdb__type_choice(t, x);
    else if (sdb__expr_calls(x, " first last locf likely unlikely likelihood "))
        sdb__expr_set_type(t->p, x, first);
    else if (is_time && sdb__expr_calls(x, " date datetime "))
        x->strict.hint = sdb__expr_calls(x, " date ") ? STRICT_DATE : STRICT_TIMESTAMP;
    else if (first.type == STRICT_JSON && sdb__expr_calls(x, " -> json "))
        x->strict = first;
    else if (sdb__expr_calls(x, TIME_BUCKET_NAMES))
        type_time_bucket(t, x);
    else if (first.type == STRICT_DECIMAL)
        type_decimal_call(t, x);
    else if (strict_is_temporal(first))
        type_temporal_call(t, x);
    else if (sdb__expr_calls(x, " sum avg total "))
        sdb__type_require_number(t->p, &x->list.first->expr);
}

/* ---- functions that declare their type ---------------------------------------------------- */

static void type_declared_call(const struct typing *t, struct expr *x)
{
    const struct function *f = x->function;

    for (struct item *i = x->list.first; i; i = i->next)
        sdb__type_promote(t, i->expr, strict_of(STRICT_NONE));
    if (t->p->status != SDB_OK) return;
    if (f->returns == RETURNS_COMMON) {
        assert(!f->bind);
        sdb__type_choice(t, x);
        return;
    }
    if (f->returns != RETURNS_FIRST)
        x->strict = strict_of(f->returns);
    else if (x->list.first)
        x->strict = sdb__expr_type(x->list.first->expr);
    if (f->bind) f->bind(t->p, x);
    /* An affinity converts the other side of a comparison, as in left(zip, 2) = 75. */
    if (f->scalar && (f->returns == STRICT_TEXT || f->returns == STRICT_INTEGER))
        *x = *sdb__expr_plain_cast(t->p, sdb__expr_clone(t->p, x), sdb__strict_affinity(x->strict));
    /* With a type it counts as resolved, and is not bound again. */
    if (f->bind && !x->strict.type) x->strict.type = STRICT_ANY;
    sdb__expr_set_type(t->p, x, x->strict);
}

void sdb__type_call(const struct typing *t, struct expr *x)
{
    const struct item *typed = x->list.first;

    if (!x->function) return;
    if (x->window) type_range_frame(t->p, x->window);
    sdb__type_condition(t->p, &x->filter);
    if (t->p->status != SDB_OK) return;
    while (typed && !expr_is_typed(typed->expr)) typed = typed->next;
    if (typed && x->list.count == 2 && sdb__expr_calls(x, " strftime ")) choose_strftime(x);
    if (typed) adapt_typed_arguments(t, x);
    if (t->p->status != SDB_OK) return;
    if (x->function->returns || x->function->bind)
        type_declared_call(t, x);
    else if (typed)
        type_sqlite_call(t, x);
    else if (sdb__expr_calls(x, TIME_BUCKET_NAMES))
        type_untyped_bucket(x);
}
