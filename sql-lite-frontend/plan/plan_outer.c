/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_outer.c: what cannot be true of NULL, and outer joins that are inner ones for that reason.
 *
 * Idea: an outer join adds rows in which one side is NULL. If WHERE, or the ON of an inner join
 *   behind it, rejects all of those, it need not add them; then its tables may be joined in any
 *   order, and what is said of either leads to rows.
 *
 *     a LEFT JOIN b ON … WHERE b.id = 5          a JOIN b ON … WHERE b.id = 5
 *     a FULL JOIN b ON … WHERE a.id = 5          a LEFT JOIN b ON … WHERE a.id = 5
 *
 * Invariants: I1 in doubt an expression may be true.
 * Costs: for each outer join a walk through the conditions behind it; for a RIGHT one, for each
 *   source before it.
 * Source: Galindo-Legaria & Rosenthal, Outerjoin Simplification and Reordering, TODS 1997.
 * Not here: functions, of which most would pass NULL on.
 */
#include "engine/base/mutant.h"
#include "sql-lite-frontend/plan/plan_from.h"

const struct expr *sdb__expr_not_null(const struct expr *x)
{
    if (x->kind == EXPR_UNARY && x->op == OP_NOT_NULL) return x->left;
    return is_op(x, OP_IS_NOT) && x->right->kind == EXPR_VALUE &&
                   x->right->value.type == VALUE_NULL ? x->left : NULL;
}

const struct expr *sdb__expr_bare(const struct expr *x)
{
    bool exists;

    while (x->kind == EXPR_CALL && !x->function->loop && /* as coalesce() and iif() have */
           x->function->scalar == sdb__function_find(NULL, "likely", 1, &exists)->scalar)
        x = x->list.first->expr;
    return x;
}

bool sdb__expr_is_null(const struct expr *x, struct absent a)
{
    if (a.expr ? sdb__expr_same(x, a.expr) : x->kind == EXPR_COLUMN && x->source == a.source)
        return true;
    switch (x->kind) {
    case EXPR_CAST: case EXPR_COLLATE: return sdb__expr_is_null(x->left, a);
    case EXPR_UNARY: return x->op < OP_IS_NULL && sdb__expr_is_null(x->left, a);
    case EXPR_IN: return !x->select && x->list.count && sdb__expr_is_null(x->left, a);
    case EXPR_CASE: return x->op == OP_AND && sdb__expr_is_null(x->left, a); /* BETWEEN */
    case EXPR_BINARY:
        if (x->op == OP_AND || x->op == OP_OR)
            return sdb__expr_is_null(x->left, a) && sdb__expr_is_null(x->right, a);
        return x->op != OP_IS && x->op != OP_IS_NOT &&
               (sdb__expr_is_null(x->left, a) || sdb__expr_is_null(x->right, a));
    default: return false;
    }
}

bool sdb__expr_rejects(const struct expr *x, struct absent a)
{
    bool asks;

    x = sdb__expr_bare(x);
    if (is_op(x, OP_AND) || (is_op(x, OP_OR) && MUTANT(one_side_of_or_rejects)))
        return sdb__expr_rejects(x->left, a) || sdb__expr_rejects(x->right, a);
    if (is_op(x, OP_OR)) return sdb__expr_rejects(x->left, a) && sdb__expr_rejects(x->right, a);
    asks = x->kind == EXPR_UNARY && (x->op == OP_IS_TRUE || x->op == OP_IS_FALSE);
    return sdb__expr_is_null(asks || x->kind == EXPR_IN || sdb__expr_not_null(x) ? x->left : x, a);
}

/* Are rows without one of `source` left out, behind the join of `behind`? */
static bool is_needed(const struct select *core, const struct source *source,
                      const struct source *behind)
{
    const struct absent row = {NULL, source->number};

    for (const struct source *s = behind->next; s; s = s->next)
        if (s->on && !(s->join & JOIN_FULL) && sdb__expr_rejects(s->on, row)) return true;
    return core->where && sdb__expr_rejects(core->where, row);
}

/* The last one first: once it is an inner join its ON says something of those before it. */
static void narrow(const struct select *core, struct source *s)
{
    if (s->next) narrow(core, s->next);
    if (s->join & JOIN_LEFT && is_needed(core, s, s)) s->join &= (uint8_t)~JOIN_LEFT;
    for (const struct source *i = core->from.first; i != s && s->join & JOIN_RIGHT; i = i->next)
        if (is_needed(core, i, s)) s->join &= (uint8_t)~JOIN_RIGHT;
}

void sdb__plan_outer(const struct select *core)
{
    if (core->from.count > 1 && core->from.count <= SOURCES_MOST) narrow(core, core->from.first);
}
