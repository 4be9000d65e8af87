/* SPDX-License-Identifier: Apache-2.0 */
/* type_standard.c: see type_standard.h. */
#include "sql-lite-frontend/types/type_standard.h"

#include <math.h>
#include <stdlib.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/c_locale.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/schema/standard_table.h"
#include "sql-lite-frontend/schema/vector_column.h"
#include "sql-lite-frontend/types/type_nested.h"
#include "sql-lite-frontend/types/type_vector.h"

/* ---- exact literals ----------------------------------------------------------------------- */

static bool is_decimal_literal(const struct expr *x)
{
    while (x->kind == EXPR_UNARY && (x->op == OP_NEGATE || x->op == OP_PLUS)) x = x->left;
    return x->kind == EXPR_VALUE && x->value.type == VALUE_REAL && x->is_standard && x->spelling &&
           !strpbrk(x->spelling, "eE");
}

static bool is_exact_number(const struct expr *x)
{
    const struct strict type = sdb__expr_type(x);

    return is_decimal_literal(x) || expr_is_null_literal(x) ||
           ((strict_is_integer(type) || type.type == STRICT_DECIMAL) &&
            !(type.flags & TYPE_UNCERTAIN));
}

static void make_literal_exact(struct parse *p, struct expr *x)
{
    if (!is_decimal_literal(x)) return;
    sdb__type_promote(&(struct typing){.p = p}, x, strict_of(STRICT_DECIMAL));
    /* A receiver without types then gets a number, not text. */
    if (x->strict.type == STRICT_DECIMAL) x->strict.flags = DECIMAL_COMPUTED;
}

void sdb__standard_literals(struct parse *p, const struct items *list)
{
    for (const struct item *i = list->first; i; i = i->next) make_literal_exact(p, i->expr);
}

/* ---- common types ------------------------------------------------------------------------- */

static unsigned certain_type(const struct expr *x)
{
    const struct strict type = sdb__expr_type(x);

    if (type.flags & TYPE_UNCERTAIN || x->kind == EXPR_PARAM) return STRICT_NONE;
    return type.type == STRICT_INT ? STRICT_INTEGER : type.type;
}

/* Text beside numbers makes them text in a compound, and becomes a number everywhere else. */
static struct strict unify_plain_types(struct parse *p, struct expr **const *slots, size_t count,
                                       bool is_compound)
{
    const unsigned numbers = 1U << STRICT_INTEGER | 1U << STRICT_REAL, text = 1U << STRICT_TEXT;
    unsigned seen = 0;
    bool is_exact = true;
    struct strict type;

    for (size_t i = 0; i < count; i++) is_exact = is_exact && is_exact_number(*slots[i]);
    for (size_t i = 0; i < count; i++) {
        if (is_exact) make_literal_exact(p, *slots[i]);
        if (!expr_is_null_literal(*slots[i])) seen |= 1U << certain_type(*slots[i]);
    }
    if (!(seen & (seen - 1))) return strict_of(STRICT_NONE);
    if (is_compound && seen & text) seen &= ~(1U << STRICT_DECIMAL | 1U << STRICT_BOOLEAN);
    if (seen & ~(numbers | text)) return strict_of(STRICT_NONE);
    type = strict_of(is_compound && seen & text  ? STRICT_TEXT
                     : seen & 1U << STRICT_REAL ? STRICT_REAL : STRICT_INTEGER);
    for (size_t i = 0; i < count; i++) sdb__expr_coerce(p, slots[i], type);
    return type;
}

void sdb__standard_columns(struct parse *p, struct select *last)
{
    for (unsigned column = 0; column < last->column_count && p->status == SDB_OK; column++) {
        size_t count = 0;
        struct expr ***slots = sdb__column_slots(p, last, column, &count);
        const struct strict type = unify_plain_types(p, slots, count, last->before != NULL);

        if (type.type) sdb__column_set_type(last, column, type);
    }
}

static void unify_branches(struct parse *p, struct expr *x)
{
    struct expr ***slots = (struct expr ***)sdb__parse_array(p, x->list.count + 1, sizeof *slots);
    unsigned position = 0;
    size_t count = 0;

    if (!slots) return;
    for (struct item *i = x->list.first; i; i = i->next)
        if (sdb__choice_returns(x, position++)) slots[count++] = &i->expr;
    if (x->right) slots[count++] = &x->right;
    (void)unify_plain_types(p, slots, count, false);
}

/* Text that is compared with a number must be one. */
static void compare_as_number(struct parse *p, struct expr **at, const struct expr *other)
{
    const unsigned type = certain_type(other);

    if ((type != STRICT_INTEGER && type != STRICT_REAL) || certain_type(*at) != STRICT_TEXT) return;
    /* As in DuckDB, only a literal is rounded to an integer. */
    sdb__expr_coerce(p, at, strict_of(type == STRICT_INTEGER && !expr_is_text_literal(*at)
                                          ? STRICT_DECIMAL : type));
}

/* A shorter literal compares correctly as a real. */
static void keep_all_digits(struct parse *p, struct expr **at)
{
    const struct expr *x = *at;

    if (!is_decimal_literal(x)) return;
    while (x->left) x = x->left;
    if (strlen(x->spelling) > REAL_EXACT_DIGITS) make_literal_exact(p, *at);
}

static void convert_compared(struct parse *p, struct expr *x)
{
    const bool has_results = sdb__expr_is_choice(x);

    if (x->kind == EXPR_BINARY) {
        if (is_exact_number(x->left) && is_exact_number(x->right)) {
            keep_all_digits(p, &x->left);
            keep_all_digits(p, &x->right);
        }
        compare_as_number(p, &x->left, x->right);
        compare_as_number(p, &x->right, x->left);
    }
    for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next)
        compare_as_number(p, &x->left, i->expr);
    for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next)
        compare_as_number(p, &i->expr, x->left);
}

/* ---- blobs as text, with \xAB for a byte -------------------------------------------------- */

static sdb_status unescape_blob(const struct call *call, const struct value *const *args,
                                unsigned count, struct value *out)
{
    (void)count;
    *out = *args[0];
    return sdb__blob_unescape(call->arena, out);
}

static sdb_status try_unescape_blob(const struct call *call, const struct value *const *args,
                                    unsigned count, struct value *out)
{
    sdb_status status;

    ASIDE(status = unescape_blob(call, args, count, out));
    if (status == SDB_INVALID) *out = value_null();
    return status == SDB_INVALID ? SDB_OK : status;
}

static sdb_status escape_blob(const struct call *call, const struct value *const *args,
                              unsigned count, struct value *out)
{
    (void)count;
    *out = *args[0];
    return sdb__blob_escape(call->arena, call->run->limits[SDB_LIMIT_VALUE_BYTES], out);
}

/*
 * Prepares text that becomes a BLOB, and a BLOB that becomes text. The literal x'0d0a' is SQLite's,
 * and keeps its bytes: dumps write text that way.
 */
static void convert_escapes(struct parse *p, struct expr **at, struct strict to, bool may_fail)
{
    static const struct function try = {.name = "TRY_UNESCAPE_BLOB", 1, 1, PURE, try_unescape_blob};
    static const struct function unescape = {.name = "UNESCAPE_BLOB", 1, 1, PURE, unescape_blob};
    static const struct function escape = {.name = "ESCAPE_BLOB", 1, 1, PURE, escape_blob};
    const unsigned from = certain_type(*at);

    if (from == STRICT_TEXT && to.type == STRICT_BLOB)
        *at = sdb__expr_internal_call(p, may_fail ? &unescape : &try, *at, strict_of(STRICT_BLOB));
    else if (from == STRICT_BLOB && to.type == STRICT_TEXT && (*at)->kind != EXPR_VALUE)
        *at = sdb__expr_internal_call(p, &escape, *at, strict_of(STRICT_ANY));
}

/* ---- numbers as text ---------------------------------------------------------------------- */

/* The fewest digits that read back as the same real, with an exponent below 1e-4 and from 1e16. */
static sdb_status real_as_text(const struct call *call, const struct value *const *args,
                               unsigned count, struct value *out)
{
    enum { DIGITS_MAX = 17 };
    struct value back = value_null();
    char *text;
    int digits = 0, size = 0;
    long power;

    (void)count;
    *out = *args[0];
    if (out->type != VALUE_REAL) return SDB_OK;
    text = sdb__arena_alloc(call->arena, NUMERAL_MOST);
    if (!text) return SDB_NOMEM;
    while (digits < DIGITS_MAX && (!digits || sdb__value_double(&back) != out->r)) {
        size = c_snprintf(text, NUMERAL_MOST, "%.*e", digits++, out->r);
        (void)sdb__numeral_read(text, (size_t)size, &back);
    }
    power = isfinite(out->r) ? strtol(strchr(text, 'e') + 1, NULL, 10) : DIGITS_MAX;
    if (power >= -4 && power < 16)
        size = c_snprintf(text, NUMERAL_MOST, "%.*f",
                          digits - power > 1 ? digits - (int)power - 1 : 1, out->r);
    *out = value_text(text, (size_t)size);
    return SDB_OK;
}

/* For a value that becomes text. SQLite's conversion would keep 15 digits. */
static void keep_digits_in_text(struct parse *p, struct expr **at)
{
    static const struct function f = {.name = "REAL_AS_TEXT", 1, 1, PURE, real_as_text};

    make_literal_exact(p, *at);
    if (sdb__expr_type(*at).type == STRICT_REAL)
        *at = sdb__expr_internal_call(p, &f, *at, strict_of(STRICT_ANY));
}

/* ---- before the other rules --------------------------------------------------------------- */

/* floor(n) and the like count as the integers that they are. */
static void strengthen_integer(struct parse *p, struct expr **at)
{
    if (strict_is_weak(sdb__expr_type(*at)) && certain_type(*at) == STRICT_INTEGER)
        *at = sdb__expr_plain_cast(p, *at, AFFINITY_INTEGER);
}

static void convert_arithmetic(struct parse *p, struct expr *x)
{
    if (x->op == OP_DIV || !is_exact_number(x->left) || !is_exact_number(x->right)) return;
    make_literal_exact(p, x->left);
    make_literal_exact(p, x->right);
    if (x->right->strict.type == STRICT_DECIMAL) strengthen_integer(p, &x->left);
    if (x->left->strict.type == STRICT_DECIMAL) strengthen_integer(p, &x->right);
}

static void convert_arguments(const struct typing *t, struct expr *x)
{
    struct expr *first = x->list.first->expr;

    if (sdb__expr_calls(x, " abs ceil ceiling floor trunc sum ") ||
        (x->function->bind && sdb__words_contain("round typeof", x->function->name)))
        sdb__standard_literals(t->p, &x->list);
    for (struct item *i = x->list.first; i && sdb__expr_calls(x, " concat concat_ws "); i = i->next)
        keep_digits_in_text(t->p, &i->expr);
    if (sdb__expr_calls(x, " group_concat string_agg ") && first->strict.type == STRICT_BOOLEAN)
        sdb__expr_coerce(t->p, &x->list.first->expr, strict_of(STRICT_TEXT));
    for (struct item *i = x->list.first; i && sdb__expr_builds_json(x); i = i->next)
        if (i->expr->strict.type == STRICT_BOOLEAN || i->expr->strict.type == STRICT_DECIMAL)
            sdb__expr_coerce(t->p, &i->expr, strict_of(STRICT_JSON));
    for (const struct item *i = x->list.first; i; i = i->next)
        if (i->expr->kind == EXPR_COLLATE && !i->expr->was_column &&
            (x->function == &sdb__function_exact_like ||
             sdb__expr_calls(x, " contains instr strpos starts_with ends_with ")))
            sdb__parse_fail(t->p, SDB_INVALID, i->expr->at, "%s does not support COLLATE; use "
                            "lower() or ILIKE", x->name);
    if (sdb__expr_calls(x, " sum avg abs ceil ceiling floor trunc sign ") &&
        certain_type(first) == STRICT_TEXT)
        sdb__type_refuse(t, x, "%s() is not defined for TEXT; cast it to a number", x->name);
    else if (x->function->scalar && sdb__expr_calls(x, " min max "))
        sdb__type_refuse(t, x, "%s() takes one argument; use least() or greatest()", x->name);
}

static void require_integer(struct parse *p, struct expr **at)
{
    if (*at && certain_type(*at) == STRICT_TEXT) sdb__expr_coerce(p, at, strict_of(STRICT_INTEGER));
}

static void make_binary(struct expr *x, enum expr_op op, struct expr *left, struct expr *right)
{
    *x = (struct expr){.kind = EXPR_BINARY, .op = (uint8_t)op, .left = left, .right = right,
                       .is_standard = true, .at = x->at};
}

static sdb_status shift_left(const struct call *call, const struct value *const *args,
                             unsigned count, struct value *out)
{
    const int64_t x = sdb__value_integer(args[0]), by = sdb__value_integer(args[1]);

    (void)call;
    (void)count;
    if (args[0]->type == VALUE_NULL || args[1]->type == VALUE_NULL) return SDB_OK;
    if (x < 0 || by < 0) return FAIL(SDB_INVALID, "the operands of << must not be negative");
    if (x && (by >= 63 || x > INT64_MAX >> by)) return FAIL(SDB_LIMIT, "integer overflow");
    *out = value_int(x ? x << by : 0);
    return SDB_OK;
}

static void make_checked_shift(struct parse *p, struct expr *x)
{
    static const struct function f = {.name = "SHIFT_LEFT", 2, 2, PURE, shift_left};
    struct expr *call = sdb__expr_internal_call(p, &f, x->left, strict_of(STRICT_INTEGER));

    if (p->status != SDB_OK) return;
    call->list = sdb__parse_add(p, call->list, x->right, (struct token){0});
    *x = *call;
}

void sdb__standard_operands(const struct typing *t, struct expr *x)
{
    struct parse *p = t->p;
    const struct integer_range *range;
    struct strict to;

    if (sdb__expr_calls(x, " mod "))
        make_binary(x, OP_REM, x->list.first->expr, x->list.last->expr);
    if (x->list.count == 1 && sdb__expr_calls(x, " date "))
        *x = (struct expr){.kind = EXPR_CAST, .op = OP_CAST, .name = "DATE", .is_standard = true,
                           .left = x->list.first->expr, .at = x->at};
    if (x->op >= OP_BIT_AND && x->op <= OP_BIT_NOT) {
        require_integer(p, &x->left);
        require_integer(p, &x->right);
    }
    if (x->op == OP_SHIFT_LEFT) make_checked_shift(p, x);
    if (x->op == OP_NEGATE && !sdb__expr_is_literal(x) && certain_type(x->left) == STRICT_INTEGER)
        make_binary(x, OP_SUB, sdb__expr_constant(p, value_int(0)), x->left); /* may overflow */
    if (p->status != SDB_OK) return;
    if (expr_is_standard_arithmetic(x)) {
        convert_arithmetic(p, x);
    } else if (x->kind == EXPR_CAST) {
        if (x->name) x->name = sdb__standard_type_name(x->name, &range);
        if (!x->name || !sdb__strict_find_alias(x->name, &to)) return;
        sdb__type_vector_as_text(p, x);
        if (to.type == STRICT_TEXT) keep_digits_in_text(p, &x->left);
        convert_escapes(p, &x->left, to, x->op != OP_TRY_CAST);
    } else if (x->op == OP_CONCAT) {
        keep_digits_in_text(p, &x->left);
        keep_digits_in_text(p, &x->right);
    } else if (x->left && (x->list.first || (x->op >= OP_EQ && x->op <= OP_IS_NOT))) {
        convert_compared(p, x);
    } else if (x->kind == EXPR_CALL && x->function && x->list.first) {
        if (sdb__function_is_nested(x->function)) sdb__standard_literals(p, &x->list);
        convert_arguments(t, x);
    }
    if (p->status == SDB_OK && sdb__expr_is_choice(x)) unify_branches(p, x);
}

/* ---- after them --------------------------------------------------------------------------- */

/* (value, minimum, maximum, type). Without the type, a value outside the range gives NULL. */
static sdb_status check_integer_range(const struct call *call, const struct value *const *args,
                                      unsigned count, struct value *out)
{
    (void)call;
    *out = *args[0];
    if (out->type != VALUE_INT || (out->i >= args[1]->i && out->i <= args[2]->i)) return SDB_OK;
    *out = value_null();
    if (count < 4) return SDB_OK;
    return FAIL(SDB_INVALID, "%lld is out of range for %.*s", (long long)args[0]->i,
                (int)args[3]->size, (const char *)args[3]->data);
}

static void limit_to_range(struct parse *p, struct expr *x, const struct integer_range *range,
                           bool may_fail)
{
    static const struct function f = {.name = "CHECK_RANGE", 3, 4, PURE, check_integer_range};
    const struct value bounds[] = {value_int(range->min), value_int(range->max),
                                   value_text(range->name, strlen(range->name))};
    struct expr *call = sdb__expr_internal_call(p, &f, sdb__expr_clone(p, x), x->strict);

    for (int i = 0; i < 2 + may_fail && p->status == SDB_OK; i++)
        call->list =
            sdb__parse_add(p, call->list, sdb__expr_constant(p, bounds[i]), (struct token){0});
    call = sdb__expr_plain_cast(p, call, AFFINITY_INTEGER);
    if (p->status == SDB_OK) *x = *call;
}

void sdb__standard_result(const struct typing *t, struct expr *x, const struct expr *written)
{
    const struct integer_range *range = NULL;

    if (t->p->status != SDB_OK) return;
    if (written->kind == EXPR_CAST && written->name)
        (void)sdb__standard_type_name(written->name, &range);
    if (range) limit_to_range(t->p, x, range, written->op != OP_TRY_CAST);
    if (x->strict.type) return;
    if (sdb__expr_is_predicate(x)) {
        x->strict = strict_of(STRICT_BOOLEAN);
    } else if (x->op == OP_DIV) {
        x->strict = strict_of(STRICT_REAL);
    } else if (sdb__expr_calls(x, " current_date current_time current_timestamp date ")) {
        sdb__type_promote(t, x, strict_of(STRICT_DATE));
    }
}

void sdb__standard_assignment(struct parse *p, struct expr **at, const struct column *column)
{
    const struct strict type = column->strict;

    if (!column->is_spatial && !column_is_vector(column, &(struct embedding){0}))
        convert_escapes(p, at, type, true);
    if ((*at)->strict.nested && type.type == STRICT_JSON) sdb__expr_coerce(p, at, type);
    if (!strict_is_integer(type) && type.type != STRICT_TEXT && type.type != STRICT_DECIMAL) return;
    if ((*at)->strict.nested) sdb__expr_coerce(p, at, type);
    if (is_decimal_literal(*at)) make_literal_exact(p, *at = sdb__expr_copy(p, *at));
    if (type.type == STRICT_TEXT) keep_digits_in_text(p, at);
    /* The column's affinity would make a real of a decimal, and a digit of a BOOLEAN. */
    if (strict_is_integer(type) ? (*at)->strict.type == STRICT_DECIMAL
                                : (*at)->strict.type == STRICT_BOOLEAN)
        sdb__expr_coerce(p, at, type);
}

struct expr *sdb__standard_cast_for(struct parse *p, struct expr *x, const struct column *column)
{
    const struct integer_range *range;
    struct strict type;

    if (column->policy != POLICY_ROUND || strict_is_dynamic(column->strict) ||
        !sdb__strict_find_alias(sdb__standard_type_name(column->type, &range), &type))
        return x;
    return sdb__expr_clone(p, &(struct expr){.kind = EXPR_CAST, .op = OP_CAST, .left = x,
                                             .name = column->type, .affinity = column->affinity,
                                             .is_standard = true, .at = x->at});
}
