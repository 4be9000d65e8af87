/* SPDX-License-Identifier: Apache-2.0 */
/* type_cast.c: explicit casts, and the promotion of untyped expressions (typing.h). */
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/decimal_math.h"
#include "sql-lite-frontend/types/type_nested.h"
#include "sql-lite-frontend/types/type_param.h"
#include "sql-lite-frontend/types/type_vector.h"
#include "sql-lite-frontend/types/typed_value.h"
#include "sql-lite-frontend/types/written_time.h"

void sdb__type_refuse(const struct typing *t, struct expr *x, const char *format, ...)
{
    enum { MESSAGE_SIZE = 200 };
    char *message = t->origin == TYPING_LENIENT ? NULL : sdb__parse_array(t->p, MESSAGE_SIZE, 1);
    va_list list;

    if (!message) return;
    va_start(list, format);
    (void)vsnprintf(message, MESSAGE_SIZE, format, list);
    va_end(list);
    if (t->origin == TYPING_STATEMENT || x->window)
        sdb__parse_fail(t->p, SDB_INVALID, x->at, "%s", message);
    else
        *x = *sdb__expr_typed_op(t->p, TYPED_ERROR, strict_of(STRICT_ANY),
                                 sdb__expr_constant(t->p, value_text(message, strlen(message))),
                                 NULL, NULL);
}

static bool is_no_refusal(void *message, struct expr *x)
{
    if (x->kind != EXPR_CALL || x->function != &sdb__typed_ops[TYPED_ERROR]) return true;
    *(const char **)message = (const char *)x->list.first->expr->value.data;
    return false;
}

const char *sdb__expr_refusal(struct expr *x)
{
    const char *message = NULL;

    (void)sdb__expr_walk(x, is_no_refusal, (void *)&message);
    return message;
}

/* ---- casts -------------------------------------------------------------------------------- */

static void make_typed_cast(const struct typing *t, struct expr *x, struct strict to)
{
    char from_name[STRICT_NAME_MAX], to_name[STRICT_NAME_MAX];
    const bool is_exact = strict_is_integer(to) || to.type == STRICT_DECIMAL;
    struct expr *made = x->left;
    struct strict from;

    sdb__type_promote(t, made, is_exact ? strict_of(STRICT_DECIMAL) : to);
    from = sdb__expr_type(made);
    if (x->op != OP_TRY_CAST && !sdb__typed_can_cast(from, to)) {
        sdb__type_refuse(x->op ? &(struct typing){t->p, .origin = TYPING_STATEMENT} : t, x,
                         "cannot cast %s to %s", sdb__strict_name(from, from_name),
                         sdb__strict_name(to, to_name));
        return;
    }
    /* A cast that changes nothing must not hide a column from its indexes. */
    if (from.type == to.type && strict_is_temporal(to) && !from.flags &&
        made->kind == EXPR_COLUMN && x->op != OP_TRY_CAST) {
        *x = *made;
        return;
    }
    if (x->is_standard) sdb__written_time_cast(t->p, &made, to);
    made = sdb__expr_typed_op(t->p, x->op == OP_TRY_CAST ? TYPED_TRY_CAST : TYPED_CAST, to, made,
                              sdb__expr_constant(t->p, value_int(typed_cast_code(from, to))), NULL);
    if (to.type < STRICT_BLOB) made = sdb__expr_plain_cast(t->p, made, sdb__strict_affinity(to));
    *x = *made;
}

bool sdb__cast_target(const struct expr *x, struct strict *out)
{
    return x->name && sdb__name_compare(x->name, "numeric") != 0 &&
           sdb__strict_find_alias(x->name, out);
}

static bool is_untyped_node(void *context, struct expr *x)
{
    (void)context;
    return !expr_is_typed(x);
}

/* Whether SQLite's CAST to one of its own types gives the right result. */
static bool plain_cast_suffices(struct strict from, const struct expr *x, struct strict to)
{
    if (!strict_is_own(from) || from.type == STRICT_JSON) return true;
    if (x->affinity != sdb__strict_affinity(to)) return false;
    /* As in SQLite, the number of a date is its year, and that of a time its hour. */
    if (strict_is_number(to) && (strict_is_datetime(from) || from.type == STRICT_TIME)) return true;
    if (to.type == STRICT_TEXT) return !strict_is_number(from) && from.type != STRICT_INTERVAL;
    return from.type == STRICT_BOOLEAN || (from.type == STRICT_DECIMAL && to.type == STRICT_REAL);
}

void sdb__type_cast(const struct typing *t, struct expr *x)
{
    struct strict to;

    if (x->op) {
        if (sdb__strict_find_alias(x->name, &to))
            make_typed_cast(t, x, to);
        else
            sdb__parse_fail(t->p, SDB_INVALID, x->at, "no such type: %s; the types are "
                            STRICT_TYPE_NAMES, x->name);
        x->is_written_cast = true;
    } else if (sdb__expr_walk(x->left, is_untyped_node, NULL)) {
        return;
    } else if (sdb__cast_target(x, &to)) {
        if (strict_is_own(to) || !plain_cast_suffices(x->left->strict, x, to))
            make_typed_cast(t, x, to);
    } else if (x->left->strict.type == STRICT_INTERVAL && x->affinity >= AFFINITY_NUMERIC) {
        sdb__type_refuse(t, x, "cannot cast an interval to %s", x->name ? x->name : "a number");
    }
}

/* ---- promotion ---------------------------------------------------------------------------- */

/* Reads a literal with a point, or an integer too large for 64 bits, but none with an exponent. */
static bool read_exact_literal(const struct expr *x, struct decimal *out)
{
    return x->kind == EXPR_VALUE && x->value.type == VALUE_REAL && x->spelling &&
           !strpbrk(x->spelling, "eE") && sdb__decimal_read(x->spelling, strlen(x->spelling), out);
}

static __attribute__((noinline)) void promote_literal(struct parse *p, struct expr *x)
{
    struct decimal d;

    if (!read_exact_literal(x, &d)) return;
    p->status = sdb__decimal_to_value(p->arena, &d, &x->value);
    sdb__expr_set_type(p, x, strict_decimal(d.count > d.places ? d.count : d.places + 1, d.places));
}

static void promote_operands(const struct typing *t, struct expr *x, struct strict context)
{
    unsigned position = 0;

    if (x->op == OP_DIV) context = strict_of(STRICT_REAL);
    if (x->left && x->kind != EXPR_CASE) sdb__type_promote(t, x->left, context);
    if (x->right) sdb__type_promote(t, x->right, context);
    for (struct item *i = x->list.first; i; i = i->next)
        if (sdb__choice_returns(x, position++)) sdb__type_promote(t, i->expr, context);
}

static void promote_clock_call(struct expr *x)
{
    if (sdb__expr_calls(x, " current_date date "))
        x->strict = strict_of(STRICT_DATE);
    else if (sdb__expr_calls(x, " current_timestamp "))
        x->strict = strict_of(STRICT_TIMESTAMP);
    else if (sdb__expr_calls(x, " current_time "))
        x->strict = strict_of(STRICT_TIME);
    else if (sdb__expr_calls(x, " datetime "))
        x->strict.hint = STRICT_TIMESTAMP;
}

void sdb__type_promote(const struct typing *t, struct expr *x, struct strict context)
{
    const uint8_t pass = context.type == STRICT_DECIMAL ? 2 : 1;
    struct strict to;

    /* Each node is visited once for each kind of context, so the cost stays linear. */
    if (t->p->status != SDB_OK || x->strict.type || x->promoted & pass) return;
    x->promoted |= pass;
    x->has_only_params = false;
    if (x->kind == EXPR_VALUE) {
        if (context.type == STRICT_DECIMAL) promote_literal(t->p, x);
    } else if (x->kind == EXPR_PARAM || x->param_type) {
        sdb__type_param(t->p, x);
    } else if (x->kind == EXPR_CAST) {
        if (sdb__cast_target(x, &to) && strict_is_own(to)) make_typed_cast(t, x, to);
    } else if (expr_is_arithmetic(x)) {
        promote_operands(t, x, context);
        if (expr_is_typed(x->left) || expr_is_typed(x->right)) sdb__type_arithmetic(t, x);
    } else if (sdb__expr_is_choice(x)) {
        promote_operands(t, x, context);
        sdb__type_choice(t, x);
    } else if (!strict_is_number(context)) {
        promote_clock_call(x);
    }
}

void sdb__type_as_plain_number(struct parse *p, struct expr **at)
{
    if ((*at)->strict.flags == DECIMAL_COMPUTED) *at = sdb__expr_plain_cast(p, *at, AFFINITY_REAL);
}

struct value sdb__decimal_as_plain(struct value text)
{
    size_t first = 0, end = text.size;
    struct value number;

    if (text.type != VALUE_TEXT ||
        sdb__numeral_read(text.data, text.size, &number) != NUMERAL_WHOLE)
        return text;
    if (number.type == VALUE_INT) return number;
    while (first < end && strchr("-0.", text.data[first])) first++;
    while (first < end && strchr("0.", text.data[end - 1])) end--;
    if (first == end) return number;
    if (memchr(text.data + first, '.', end - first)) end--;
    if (end - first <= REAL_EXACT_DIGITS && isnormal(number.r)) return number;
    for (end = text.size; text.data[end - 1] == '0';) end--;
    if (text.data[end - 1] == '.' &&
        sdb__numeral_read(text.data, end - 1, &number) == NUMERAL_WHOLE && number.type == VALUE_INT)
        return number;
    return text;
}

static sdb_status store_decimal(const struct call *call, const struct value *const *args,
                                unsigned count, struct value *out)
{
    (void)call;
    (void)count;
    *out = sdb__decimal_as_plain(*args[0]);
    return SDB_OK;
}

void sdb__type_as_stored_number(struct parse *p, struct expr **at)
{
    static const struct function f = {.name = "number", 1, 1, PURE, store_decimal};
    const struct expr *inner = sdb__expr_without_wrapper(*at);

    if ((*at)->strict.type != STRICT_DECIMAL) return;
    /* Another arm of a compound has made it one, so it is stored as what it was. */
    if ((*at)->strict.flags & TYPE_UNCERTAIN && inner != *at && inner->kind != EXPR_SELECT &&
        !sdb__expr_is_choice(inner)) {
        *at = sdb__expr_clone(p, inner);
        (*at)->strict = strict_of(STRICT_ANY);
    } else {
        *at = sdb__expr_internal_call(p, &f, *at, strict_of(STRICT_ANY));
    }
}

static sdb_status drop_utc_offset(const struct call *call, const struct value *const *args,
                                  unsigned count, struct value *out)
{
    enum { OFFSET_SIZE = 3 };

    (void)call;
    (void)count;
    *out = *args[0];
    if (out->type == VALUE_TEXT && out->size > OFFSET_SIZE &&
        memcmp(out->data + out->size - OFFSET_SIZE, "+00", OFFSET_SIZE) == 0)
        out->size -= OFFSET_SIZE;
    return SDB_OK;
}

void sdb__type_as_plain_time(struct parse *p, struct expr **at)
{
    static const struct function f = {.name = "in_utc", 1, 1, PURE, drop_utc_offset};

    if ((*at)->strict.type == STRICT_TIMESTAMPTZ)
        *at = sdb__expr_internal_call(p, &f, *at, strict_of(STRICT_TIMESTAMP));
    else if ((*at)->strict.hint == STRICT_TIMESTAMPTZ) /* as in coalesce(x, 'never') */
        *at = sdb__expr_internal_call(
            p, &f, *at, (struct strict){.type = STRICT_ANY, .hint = STRICT_TIMESTAMP});
}

void sdb__type_promote_assigned(struct parse *p, struct expr *x, struct strict column)
{
    /* What the rules would refuse stays as it is, and the column checks the value. */
    const struct typing t = {p, .origin = TYPING_LENIENT};

    if (!strict_is_own(column)) return;
    if (x->kind == EXPR_CAST || (strict_is_datetime(column) && expr_is_arithmetic(x)))
        sdb__type_promote(&t, x, column);
}

/* Rounds away the digits that neither a real nor a column with args[1] places would keep. */
static sdb_status drop_excess_digits(const struct call *call, const struct value *const *args,
                                     unsigned count, struct value *out)
{
    struct decimal d;
    int places;

    (void)count;
    *out = *args[0];
    if (out->type != VALUE_TEXT || !sdb__decimal_read(out->data, out->size, &d)) return SDB_OK;
    places = (int)d.places - (int)d.count + REAL_EXACT_DIGITS;
    if (places < args[1]->i) places = (int)args[1]->i;
    if (places >= (int)d.places) return SDB_OK;
    (void)sdb__decimal_rescale(&d, places, DECIMAL_HALF_UP); /* fewer places always fit */
    return sdb__decimal_to_value(call->arena, &d, out);
}

void sdb__type_assigned_arithmetic(struct parse *p, struct expr **at, struct strict column)
{
    static const struct function f = {.name = "drop_excess_digits", 2, 2, PURE, drop_excess_digits};
    const struct strict type = (*at)->strict;
    struct expr *call, *places;

    if (column.type == STRICT_LIST) sdb__type_vector_as_list(p, at, NULL);
    if (strict_is_nested(type) && strict_is_nested(column)) sdb__nested_assign(p, at, column);
    if (column.type != STRICT_DECIMAL || !column.precision || type.type != STRICT_DECIMAL ||
        !(type.flags & DECIMAL_COMPUTED) || (type.precision && type.places <= column.places))
        return;
    call = sdb__expr_internal_call(p, &f, *at, type);
    places = sdb__expr_constant(p, value_int(column.places));
    if (p->status != SDB_OK) return;
    call->list = sdb__parse_add(p, call->list, places, (struct token){0});
    sdb__expr_set_type(p, call, type);
    *at = call;
}

void sdb__type_assigned_literal(struct parse *p, struct expr *x, struct strict column)
{
    struct decimal d;
    struct value v;
    sdb_status status;

    if (column.type != STRICT_DECIMAL) return;
    if (!read_exact_literal(x->op == OP_NEGATE ? x->left : x, &d) || d.count <= REAL_EXACT_DIGITS)
        return;
    d.negative = x->op == OP_NEGATE;
    status = sdb__decimal_to_value(p->arena, &d, &v);
    if (status == SDB_OK) status = sdb__strict_take(column, p->arena, &v);
    if (status == SDB_OK) *x = (struct expr){.kind = EXPR_VALUE, .value = v, .at = x->at};
    if (status == SDB_NOMEM) p->status = status;
}

/* ---- dates that promotion cannot reach ---------------------------------------------------- */

/* The expression behind a column of a subquery, or NULL. *scope becomes that subquery. */
static const struct expr *subquery_result(const struct expr *x, const struct select **scope)
{
    const struct select *query = x->kind == EXPR_SELECT ? x->select : NULL;
    const struct item *item;

    for (const struct select *core = *scope; core && !query; core = core->outer)
        for (const struct source *s = core->from.first; s; s = s->next)
            if (s->columns && s->number == x->source)
                query = s->with && !s->with->busy ? s->with->select : s->select;
    if (!query) return NULL;
    item = query->values ? query->values->items.first : query->result.first;
    for (int i = 0; item && i < x->column; i++) item = item->next;
    *scope = query;
    return item ? item->expr : NULL;
}

/* Whether it is a date from a subquery that SQLite's CAST or arithmetic reduces to its year. */
static bool is_reduced_date(const struct expr *x, const struct select *scope)
{
    enum { STEPS_MAX = 64 }; /* a recursive CTE can lead back to itself */
    bool is_shifted = false, is_nested = false;
    struct strict to;

    for (unsigned step = 0; step < STEPS_MAX && x && !expr_is_typed(x); step++) {
        if (x->kind == EXPR_COLUMN || x->kind == EXPR_SELECT) {
            x = subquery_result(x, &scope);
            is_nested = true;
        } else if (x->kind == EXPR_BINARY && (x->op == OP_ADD || x->op == OP_SUB)) {
            x = x->left;
            is_shifted = true;
        } else if (sdb__expr_calls(x, " min max coalesce ifnull ")) {
            x = x->list.first->expr;
        } else if (x->kind == EXPR_CAST) {
            return is_nested && sdb__cast_target(x, &to) && strict_is_datetime(to);
        } else {
            return is_nested && is_shifted &&
                   sdb__expr_calls(x, " current_date current_timestamp date datetime ");
        }
    }
    return false;
}

static void refuse_reduced_date(const struct typing *t, const struct expr *other, struct expr **at,
                                const struct select *scope)
{
    if (!strict_is_datetime(other->strict) || !is_reduced_date(*at, scope)) return;
    *at = sdb__expr_clone(t->p, *at);
    sdb__type_refuse(t, *at, "this date from a subquery has no type and becomes a number; in the "
                     "subquery, write x::DATE or x::TIMESTAMP for CAST, and today() for "
                     "CURRENT_DATE");
}

void sdb__type_check_nested_dates(const struct typing *t, struct expr *x,
                                  const struct select *scope)
{
    if (t->p->status != SDB_OK || !x->left) return;
    if (x->kind == EXPR_BINARY) {
        refuse_reduced_date(t, x->left, &x->right, scope);
        refuse_reduced_date(t, x->right, &x->left, scope);
    } else if (!sdb__expr_is_choice(x)) { /* IN and BETWEEN */
        for (struct item *i = x->list.first; i; i = i->next) {
            refuse_reduced_date(t, x->left, &i->expr, scope);
            refuse_reduced_date(t, i->expr, &x->left, scope);
        }
    }
}
