/* SPDX-License-Identifier: Apache-2.0 */
/*
 * collate.c: COLLATE with a collation of the program's own (resolve.h).
 *
 * Idea: such a collation is a function that gives a text's place in the order, as bytes
 *   (sdb/function.h). A term that orders or groups by it becomes a call of that function, so nobody
 *   else knows of it; a comparison has the function beside it, and asks it for two texts
 *   (eval_arith.c). Of the two sides of a comparison the left one has the say, if it has a COLLATE.
 * Not here: results that have such a collation, min, max and the like, IN (SELECT …), indexes:
 *   all of them are refused, for none of them would do what is meant.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/function.h"
#include "sql-lite-frontend/resolve.h"

/* NULL: it is not there, and r->p has failed. */
static const struct function *function_of(struct resolver *r, const struct expr *collate)
{
    char name[COLLATION_MOST + sizeof "collate "];
    const struct function *function;
    bool exists;

    (void)snprintf(name, sizeof name, "collate %s", collate->name);
    function = sdb__function_find(r->schema->functions, name, 1, &exists);
    if (!function) function = sdb__watch_any(r);
    if (!function)
        sdb__parse_fail(r->p, SDB_INVALID, collate->at, "there is no collation \"%s\"",
                        collate->name);
    return function;
}

struct expr *sdb__collate_key(struct resolver *r, const struct expr *collate, struct expr *of)
{
    struct expr *call = sdb__parse_alloc(r->p, sizeof *call);

    *call = (struct expr){.kind = EXPR_CALL, .at = collate->at, .has_collation = true,
                          .list = sdb__parse_add(r->p, (struct items){0}, of, (struct token){0}),
                          .function = function_of(r, collate)};
    if (call->function) call->name = call->function->name;
    return call;
}

static void refuse(struct resolver *r, const struct expr *x, const char *where)
{
    if (function_of(r, x))
        sdb__parse_fail(r->p, SDB_INVALID, x->at, "%s: a collation of your own, \"%s\", does not "
                        "fit", where, x->name);
}

/* Does a function compare its arguments? */
static bool compares(const struct expr *call)
{
    return call->distinct || sdb__name_compare(call->name, "min") == 0 ||
           sdb__name_compare(call->name, "max") == 0 ||
           sdb__name_compare(call->name, "nullif") == 0;
}

static struct expr *bare(struct expr *x)
{
    return expr_collates(x) ? x->left : x;
}

static void collate_list(struct resolver *r, struct expr *x)
{
    for (struct item *i = x->list.first; i; i = i->next) {
        if (!expr_collates(i->expr)) continue;
        if (x->kind == EXPR_CALL && compares(x)) refuse(r, i->expr, x->name);
        i->expr = bare(i->expr); /* it says nothing there */
    }
}

void sdb__collate_within(struct resolver *r, struct expr *x)
{
    bool is_comparison = x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT;

    if (expr_collates(x)) {
        refuse(r, x, "COLLATE");
    } else if (is_comparison || x->kind == EXPR_IN) {
        const struct expr *by = x->left->kind == EXPR_COLLATE || x->kind == EXPR_IN ? x->left
                                                                                    : x->right;

        if (expr_collates(by)) {
            x->function = function_of(r, by);
            if (x->select) refuse(r, by, "IN (SELECT …)");
        }
        x->left = bare(x->left);
        x->right = bare(x->right);
        collate_list(r, x);
    } else if (x->kind == EXPR_CALL && !x->has_collation) {
        collate_list(r, x);
    }
}

void sdb__collate_items(struct resolver *r, const struct items *items)
{
    for (struct item *i = items->first; i && r->p->status == SDB_OK; i = i->next)
        if (expr_collates(i->expr)) i->expr = sdb__collate_key(r, i->expr, i->expr->left);
}
