/* SPDX-License-Identifier: Apache-2.0 */
/* unknown_collation.c: reports an unknown collation where it is used. */
#include "sql-lite-frontend/resolve/unknown_collation.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"

static bool is_known(const struct resolver *r, const char *name)
{
    const struct column probe = {.collation = COLLATION_OWN, .collation_text = name};
    sdb__status_aside_begin();
    const sdb_status status = sdb__collate_judge(r->schema, &probe);

    sdb__status_aside_end();
    return status == SDB_OK;
}

void sdb__collation_resolve_or_mark(struct resolver *r, struct expr *x)
{
    /* A connection has few collation numbers, so all unknown names share one. Using it fails. */
    static const struct column unknown = {.collation = COLLATION_OWN,
                                          .collation_text = "(unknown)"};

    if (!expr_collates(x) || r->watch || is_known(r, x->name)) {
        sdb__collate_resolve(r, x);
        return;
    }
    x->collation = sdb__collate_column(r, &unknown);
    x->is_unknown = r->p->has_unknown_collation = true;
}

/* The explicit COLLATE that applies to `x`, as sdb__expr_collation finds it, or NULL. */
static const struct expr *explicit_collate(const struct expr *x)
{
    const struct expr *found;

    if (!x || x->kind == EXPR_COLUMN || x->kind == EXPR_SELECT) return NULL;
    if (x->kind == EXPR_COLLATE) return x->was_column ? NULL : x;
    found = explicit_collate(x->left);
    for (const struct item *i = x->list.first; i && !found; i = i->next)
        found = explicit_collate(i->expr);
    return found ? found : explicit_collate(x->right);
}

/* Checks the collation of `x` or, if it has no explicit one, that of `other` (may be NULL). */
static void check(struct resolver *r, const struct expr *x, const struct expr *other)
{
    const struct expr *collate = explicit_collate(x);

    if (!collate) collate = explicit_collate(other);
    if (collate && collate->is_unknown)
        sdb__parse_fail(r->p, SDB_INVALID, collate->at, "no such collation sequence: %s",
                        collate->name);
}

static void check_each(struct resolver *r, const struct item *item)
{
    for (; item; item = item->next) check(r, item->expr, NULL);
}

static void check_arm(struct resolver *r, const struct select *arm)
{
    check_each(r, arm->values ? arm->values->items.first : arm->result.first);
}

static void check_call(struct resolver *r, const struct expr *x)
{
    const char *name = x->function ? x->function->name : "";
    const struct item *order = x->list.first;

    if (x->distinct || strcmp(name, "min") == 0 || strcmp(name, "max") == 0 ||
        strcmp(name, "nullif") == 0)
        check(r, x, NULL);
    for (unsigned i = expr_arg_count(x); i && order; i--) order = order->next;
    check_each(r, order);
    if (!x->window) return;
    check_each(r, x->window->partition.first);
    check_each(r, x->window->order.first);
}

static void check_in(struct resolver *r, const struct expr *x)
{
    if (x->left->kind == EXPR_ROW)
        check_each(r, x->left->list.first);
    else if (x->select || x->list.count)
        check(r, x->left, NULL);
    if (x->select) check_arm(r, x->select);
}

static bool is_null_test(const struct expr *x)
{
    return x->op >= OP_IS && x->right->kind == EXPR_VALUE && x->right->value.type == VALUE_NULL;
}

void sdb__collation_check_operation(struct resolver *r, const struct expr *x)
{
    unsigned position = 0;

    if (!r->p->has_unknown_collation || r->p->status != SDB_OK) return;
    if (x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT && !is_null_test(x))
        check(r, x->left, x->right);
    if (x->kind == EXPR_CALL) check_call(r, x);
    if (x->kind == EXPR_IN) check_in(r, x);
    if (x->kind != EXPR_CASE || !x->left) return;
    for (const struct item *i = x->list.first; i; i = i->next, position++)
        if (x->op == OP_AND || position % 2 == 0) check(r, x->left, i->expr); /* AND: BETWEEN */
}

void sdb__collation_check_clauses(struct resolver *r, const struct select *select)
{
    bool compares_rows = select->before && select->order.count;

    if (!r->p->has_unknown_collation || r->p->status != SDB_OK) return;
    for (const struct select *arm = select; arm; arm = arm->before) {
        compares_rows = compares_rows || arm->compound > COMPOUND_UNION_ALL;
        if (compares_rows || arm->distinct) check_arm(r, arm);
        check_each(r, arm->group.first);
        check_each(r, arm->order.first);
    }
}

void sdb__collation_check_result(struct resolver *r, const struct select *select)
{
    if (!r->p->has_unknown_collation || r->p->status != SDB_OK) return;
    for (const struct select *arm = select; arm; arm = arm->before) check_arm(r, arm);
}
