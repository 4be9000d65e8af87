/* SPDX-License-Identifier: Apache-2.0 */
/* alike.c: compares two trees node by node, and pairs the sources and CTEs of their subqueries. */
#include "sql-lite-frontend/expr/alike.h"

#include "engine/base/inline.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/expr/function.h"

/* Two subqueries or two lambdas that are being compared. The outermost pairing has neither. */
struct pairing {
    const struct pairing *outer;
    const struct select *a, *b;
    struct parse *p;
    const struct alike_rules *rules;
    int lambda_a, lambda_b;
};

static bool exprs_alike(const struct pairing *c, const struct expr *x, const struct expr *y);
static bool selects_alike(const struct pairing *c, const struct select *a, const struct select *b);

static bool sources_correspond(const struct pairing *c, int x, int y)
{
    for (; c; c = c->outer) {
        if (!c->a) continue;
        for (const struct source *a = c->a->from.first, *b = c->b->from.first; a && b;
             a = a->next, b = b->next)
            if (a->number == x || b->number == y) return a->number == x && b->number == y;
    }
    return x == y;
}

static bool ctes_correspond(const struct pairing *c, const struct with *x, const struct with *y)
{
    for (; c; c = c->outer) {
        if (!c->a) continue;
        for (const struct with *a = c->a->with, *b = c->b->with; a && b; a = a->next, b = b->next)
            if (a == x || b == y) return a == x && b == y;
    }
    return x == y;
}

static bool owners_correspond(const struct pairing *c, const struct select *x,
                              const struct select *y)
{
    for (; c; c = c->outer)
        if (c->a && (c->a == x || c->b == y)) return c->a == x && c->b == y;
    return x == y;
}

/* A lambda's parameter, the impure call with a loop, has its lambda's number and a position. */
static bool lambda_parameters_correspond(const struct pairing *c, const struct expr *x,
                                         const struct expr *y)
{
    const int64_t a = x->list.first->expr->value.i, b = y->list.first->expr->value.i;

    if (x->list.last->expr->value.i != y->list.last->expr->value.i) return false;
    for (; c; c = c->outer)
        if (c->lambda_a == a || c->lambda_b == b) return c->lambda_a == a && c->lambda_b == b;
    return a == b;
}

static bool lists_alike(const struct pairing *c, const struct items *a, const struct items *b)
{
    const struct item *x = a->first, *y = b->first;

    for (; x && y; x = x->next, y = y->next)
        if (!items_sort_alike(x, y) || !exprs_alike(c, x->expr, y->expr)) return false;
    return !x && !y;
}

static bool windows_alike(const struct pairing *c, const struct window *a, const struct window *b)
{
    if (!a || !b) return a == b;
    return a->unit == b->unit && a->exclude == b->exclude && a->from.kind == b->from.kind &&
           a->to.kind == b->to.kind && lists_alike(c, &a->partition, &b->partition) &&
           lists_alike(c, &a->order, &b->order) && exprs_alike(c, a->from.offset, b->from.offset) &&
           exprs_alike(c, a->to.offset, b->to.offset);
}

static bool from_clauses_alike(const struct pairing *c)
{
    const struct source *a = c->a->from.first, *b = c->b->from.first;

    for (; a && b; a = a->next, b = b->next)
        if (a->join != b->join || a->match != b->match || a->function != b->function ||
            !c->rules->tables(a, b) || !ctes_correspond(c, a->with, b->with) ||
            !lists_alike(c, &a->args, &b->args) || !exprs_alike(c, a->on, b->on) ||
            (!a->with && !selects_alike(c, a->select, b->select)))
            return false;
    return !a && !b;
}

/* A CTE that nothing reads has not been resolved. */
static bool with_clauses_alike(const struct pairing *c)
{
    const struct with *a = c->a->with, *b = c->b->with;

    for (; a && b; a = a->next, b = b->next)
        if (!a->facts != !b->facts || (a->facts && !selects_alike(c, a->select, b->select)))
            return false;
    return !a && !b;
}

static bool values_clauses_alike(const struct pairing *c)
{
    const struct rows *a = c->a->values, *b = c->b->values;

    for (; a && b; a = a->next, b = b->next)
        if (!lists_alike(c, &a->items, &b->items)) return false;
    return !a && !b && c->a->generator == c->b->generator;
}

static bool selects_alike(const struct pairing *outer, const struct select *a,
                          const struct select *b)
{
    const struct pairing c = {outer, a, b, outer->p, outer->rules, 0, 0};

    if (!a || !b) return a == b;
    return a->compound == b->compound && a->distinct == b->distinct && a->rolled == b->rolled &&
           from_clauses_alike(&c) && lists_alike(&c, &a->result, &b->result) &&
           exprs_alike(&c, a->where, b->where) && lists_alike(&c, &a->group, &b->group) &&
           (!a->rolled || memcmp(a->sets, b->sets, (size_t)a->rolled * a->group.count) == 0) &&
           exprs_alike(&c, a->having, b->having) && lists_alike(&c, &a->order, &b->order) &&
           exprs_alike(&c, a->limit, b->limit) && exprs_alike(&c, a->offset, b->offset) &&
           values_clauses_alike(&c) && with_clauses_alike(&c) &&
           selects_alike(&c, a->before, b->before);
}

/* Compares two operations without their operands. Its copies stay out of the recursion's frames. */
static APART bool operations_alike(const struct expr *x, const struct expr *y)
{
    struct item operand = {0};
    struct expr nodes[] = {*x, *y};

    for (struct expr *node = nodes; node < nodes + 2; node++) {
        node->left = node->right = node->filter = NULL;
        node->list = (struct items){&operand, &operand, 1};
        node->select = NULL;
        node->window = NULL;
        node->identity = 1;
    }
    return sdb__expr_same(&nodes[0], &nodes[1]);
}

/* A call has the number of its lambda as its `source`, and as its second to last argument. */
static APART bool lambda_calls_alike(const struct pairing *c, const struct expr *x,
                                     const struct expr *y)
{
    const struct pairing inner = {c, NULL, NULL, c->p, c->rules, x->source, y->source};
    const struct item *a = x->list.first, *b = y->list.first;

    if (x->list.count != y->list.count) return false;
    for (; a; a = a->next, b = b->next)
        if (a->next != x->list.last && !exprs_alike(&inner, a->expr, b->expr)) return false;
    return true;
}

static bool exprs_alike(const struct pairing *c, const struct expr *x, const struct expr *y)
{
    if (!x || !y) return x == y;
    while (sdb__expr_is_check(x)) x = x->list.first->expr;
    while (sdb__expr_is_check(y)) y = y->list.first->expr;
    if (x->kind != y->kind) return false;
    if (x->kind == EXPR_PARAM) return c->rules->params(c->p, x, y);
    if (x->kind == EXPR_COLUMN)
        return x->column == y->column && sources_correspond(c, x->source, y->source);
    if (!operations_alike(x, y)) return false;
    if (x->kind == EXPR_CALL && x->function->loop && x->function->purity == IMPURE)
        return lambda_parameters_correspond(c, x, y);
    if (x->kind == EXPR_CALL && x->function->bind && x->function->loop && x->source)
        return lambda_calls_alike(c, x, y);
    return (!x->select || x->column == y->column) &&
           owners_correspond(c, x->owner, y->owner) && exprs_alike(c, x->left, y->left) &&
           exprs_alike(c, x->right, y->right) && lists_alike(c, &x->list, &y->list) &&
           exprs_alike(c, x->filter, y->filter) && windows_alike(c, x->window, y->window) &&
           selects_alike(c, x->select, y->select);
}

bool sdb__expr_alike(struct parse *p, const struct expr *x, const struct expr *y,
                     const struct alike_rules *rules)
{
    return exprs_alike(&(struct pairing){.p = p, .rules = rules}, x, y);
}
