/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_compare.c: comparisons with a typed operand (typing.h).
 *
 * The typed side stays as it is, so that its indexes and zone maps apply, and the other side is
 * converted. A literal that does not convert is refused, except the '' with which programs test for
 * a missing value. A parameter that does not convert to a UUID or a BOOLEAN matches nothing.
 */
#include <float.h>
#include <math.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/typed_value.h"
#include "sql-lite-frontend/types/typing.h"

static sdb_status convert_if_possible(const struct call *call, const struct value *const *args,
                                      unsigned count, struct value *out)
{
    sdb_status status = SDB_OK;

    (void)count;
    *out = *args[0];
    if (value_is_bytes(out))
        ASIDE(status = sdb__typed_cast(call->arena, strict_of(STRICT_NONE),
                                       strict_of(call->function->returns), out));
    return status == SDB_INVALID ? SDB_OK : status;
}

static struct expr *converted_if_possible(struct parse *p, struct expr *x, struct strict type)
{
    static const struct function functions[] = {
        {.name = "boolean", 1, 1, PURE, convert_if_possible, .returns = STRICT_BOOLEAN},
        {.name = "uuid", 1, 1, PURE, convert_if_possible, .returns = STRICT_UUID}};
    const struct function *f = &functions[type.type == STRICT_UUID];

    return sdb__expr_internal_call(p, f, x, strict_of(STRICT_ANY));
}

void sdb__type_condition(struct parse *p, struct expr **at)
{
    if (*at && (*at)->strict.flags & TEXT_OF_FILE && p->status == SDB_OK)
        *at = converted_if_possible(p, *at, strict_of(STRICT_BOOLEAN));
}

static bool are_comparable_types(struct strict type, const struct expr *x)
{
    const struct strict other = sdb__expr_type(x);

    if (other.type == type.type || other.type == STRICT_JSON ||
        (type.flags | other.flags) & TYPE_UNCERTAIN)
        return true;
    if (strict_is_datetime(type) && x->kind == EXPR_VALUE && !x->strict.type)
        return true; /* time_operand.c decides */
    if (strict_is_number(other)) return strict_is_number(type);
    return !strict_is_own(other) || (strict_is_datetime(type) && strict_is_datetime(other));
}

static void meet_literal(const struct typing *t, struct strict type, struct expr **at)
{
    const struct strict plain = strict_of(type.type);
    struct value v;

    if (!value_is_bytes(&(*at)->value) || !(*at)->value.size) return;
    if (sdb__literal_converts(t->p, *at, plain, &v)) {
        *at = sdb__expr_constant(t->p, v);
        (*at)->strict = strict_of(STRICT_ANY);
    } else if (t->origin == TYPING_STATEMENT && !(type.flags & TYPE_UNCERTAIN) &&
               t->p->status == SDB_OK) {
        t->p->status = sdb__typed_cast(t->p->arena, strict_of(STRICT_NONE), plain, &v);
    }
}

/* Whether the affinity and collation of a DECIMAL on the other side are enough. */
static bool compares_as_decimal(const struct expr *x)
{
    return sdb__expr_is_constant(x) || sdb__expr_affinity(x) >= AFFINITY_NUMERIC;
}

static void wrap_as_decimal(struct parse *p, struct expr **at)
{
    if ((*at)->strict.type == STRICT_DECIMAL) return;
    *at = sdb__expr_clone(p, *at);
    sdb__expr_set_type(p, *at, (struct strict){.type = STRICT_DECIMAL, .flags = TYPE_UNCERTAIN});
}

/* The text "Inf" is not a decimal, and so would sort before all of them. */
static sdb_status limit_infinity(const struct call *call, const struct value *const *args,
                                 unsigned count, struct value *out)
{
    (void)call;
    (void)count;
    *out = *args[0];
    if (out->type == VALUE_REAL && isinf(out->r)) *out = value_real(copysign(DBL_MAX, out->r));
    return SDB_OK;
}

static void make_finite(struct parse *p, struct expr **at)
{
    static const struct function f = {.name = "finite", 1, 1, PURE, limit_infinity};
    const struct expr *x = *at;
    const struct strict type = sdb__expr_type(x);

    if (sdb__expr_is_literal(x)) {
        const struct value v = sdb__expr_literal(x);

        if (v.type != VALUE_REAL || !isinf(v.r)) return;
    }
    if ((x->kind == EXPR_PARAM || type.type == STRICT_REAL) &&
        sdb__expr_affinity(x) < AFFINITY_NUMERIC)
        *at = sdb__expr_internal_call(p, &f, *at, strict_of(STRICT_ANY));
}

/* Converts *at, which is compared with a value of `type`. */
static void meet_type(const struct typing *t, struct strict type, struct expr **at)
{
    char name[STRICT_NAME_MAX], other[STRICT_NAME_MAX];
    struct parse *p = t->p;

    if (p->status != SDB_OK || (!strict_is_own(type) && !type.hint)) return;
    if (sdb__expr_is_literal(*at))
        sdb__type_assigned_literal(p, *at, strict_of(type.type));
    else
        sdb__type_promote(t, *at, type);
    if (type.hint || type.type == STRICT_JSON || (*at)->strict.type == type.type) return;
    if (type.type == STRICT_DECIMAL) make_finite(p, at);
    if (!are_comparable_types(type, *at)) {
        *at = sdb__expr_clone(p, *at);
        sdb__type_refuse(t, *at, "%s cannot be compared with %s; cast one of them",
                         sdb__strict_name(type, name),
                         sdb__strict_name(sdb__expr_type(*at), other));
    } else if (strict_is_datetime(type)) {
        return;
    } else if (strict_is_temporal(type)) {
        sdb__expr_coerce(p, at, type);
    } else if ((*at)->kind == EXPR_VALUE) {
        meet_literal(t, type, at);
    } else if (type.type == STRICT_DECIMAL) {
        if (!compares_as_decimal(*at)) wrap_as_decimal(p, at);
    } else if (((*at)->kind != EXPR_COLUMN || (*at)->strict.flags & TEXT_OF_FILE) &&
               !strict_is_number(sdb__expr_type(*at))) {
        *at = converted_if_possible(p, *at, type);
    }
}

static void meet_subquery(const struct typing *t, struct expr **left, struct select *select,
                          unsigned column)
{
    struct strict own, other;
    struct expr ***slots;
    size_t count;

    if (column >= select->column_count) return;
    own = (*left)->strict;
    other = select->columns[column].strict;
    meet_type(t, other, left);
    if (!strict_is_own(own) || strict_is_own(other)) return;
    slots = sdb__column_slots(t->p, select, column, &count);
    for (size_t i = 0; i < count; i++) {
        meet_type(t, own, slots[i]);
        if (own.type == STRICT_DECIMAL) wrap_as_decimal(t->p, slots[i]);
    }
    if (sdb__strict_collation(own) != ORDERED_BYTES) sdb__column_set_type(select, column, own);
}

static void meet_listed(const struct typing *t, struct expr *x)
{
    const bool has_results = x->kind == EXPR_CASE && x->op != OP_AND;

    for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next) {
        if (strict_is_own(x->left->strict) || !strict_is_own(i->expr->strict)) continue;
        meet_type(t, i->expr->strict, &x->left);
        /* IN takes only the affinity and collation of its left side. */
        if (i->expr->strict.type == STRICT_DECIMAL) wrap_as_decimal(t->p, &x->left);
        break;
    }
    for (struct item *i = x->list.first; i; i = has_results ? i->next->next : i->next)
        meet_type(t, x->left->strict, &i->expr);
}

/* CHECK (stop - start < 5) keeps SQLite's subtraction, as an interval is not a number. */
static void restore_subtraction(struct parse *p, struct expr **at, const struct expr *other)
{
    const struct expr *x = *at;

    if (x->strict.type != STRICT_INTERVAL || !strict_is_number(sdb__expr_type(other))) return;
    while (x->kind == EXPR_COLLATE || x->kind == EXPR_CAST) x = x->left;
    if (x->kind != EXPR_CALL || x->function != &sdb__typed_ops[TYPED_TIME_DIFF]) return;
    *at = sdb__expr_clone(p, &(struct expr){.kind = EXPR_BINARY, .op = OP_SUB, .at = x->at,
                                            .left = x->list.first->expr,
                                            .right = x->list.last->expr,
                                            .strict = strict_of(STRICT_ANY)});
}

void sdb__type_comparison(const struct typing *t, struct expr *x)
{
    unsigned column = 0;

    if (x->kind == EXPR_BINARY && t->origin == TYPING_DEFINITION) {
        restore_subtraction(t->p, &x->left, x->right);
        restore_subtraction(t->p, &x->right, x->left);
    }
    if (x->kind == EXPR_BINARY) {
        meet_type(t, x->left->strict, &x->right);
        meet_type(t, x->right->strict, &x->left);
    } else if (!x->select) {
        meet_listed(t, x);
    } else if (x->left->kind != EXPR_ROW) {
        meet_subquery(t, &x->left, x->select, 0);
    } else {
        for (struct item *i = x->left->list.first; i; i = i->next)
            meet_subquery(t, &i->expr, x->select, column++);
    }
    if (t->p->status == SDB_OK) sdb__time_resolve(t, x);
}
