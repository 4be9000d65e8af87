/* SPDX-License-Identifier: Apache-2.0 */
/* stored_params.c: see stored_params.h. */
#include "sql-lite-frontend/types/stored_params.h"

#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/expr/sql_feature.h"

/* Whether a call that is not yet resolved may return its argument `arg`. */
static bool returns_argument(const struct expr *call, const struct item *arg, unsigned position)
{
    if (sdb__words_contain("iif if", call->name)) return position % 2 || !arg->next;
    if (sdb__words_contain("nullif", call->name))
        return !position && arg->next && arg->next->expr->kind == EXPR_VALUE;
    return sdb__words_contain("coalesce ifnull", call->name);
}

static void keep_zone(struct parse *p, struct expr *x)
{
    if (sdb__param_is_literal(p, x) && sdb__param_bound_type(p, x) == STRICT_TIMESTAMPTZ)
        x->is_standard = false;
}

static void keep_zones_of_branches(struct parse *p, struct expr *x)
{
    const bool is_case = x->kind == EXPR_CASE && x->op != OP_AND;
    unsigned position = 0;

    if (!is_case && (x->kind != EXPR_CALL || !x->name)) return;
    for (const struct item *i = x->list.first; i; i = i->next, position++)
        if (is_case ? position % 2 : returns_argument(x, i, position))
            sdb__type_stored_params(p, i->expr, STRICT_TEXT);
    if (x->right) sdb__type_stored_params(p, x->right, STRICT_TEXT);
}

void sdb__type_stored_params(struct parse *p, struct expr *x, enum strict_type type)
{
    if (type == STRICT_TEXT) keep_zone(p, x);
    if (type == STRICT_TEXT || type == STRICT_NONE || type == STRICT_ANY || type == STRICT_BLOB)
        keep_zones_of_branches(p, x);
}

void sdb__type_passed_params(struct parse *p, const struct items *results)
{
    if (!p->param_types || !p->statement) return;
    const unsigned kind = p->statement->kind;

    if (kind != STATEMENT_INSERT && kind != STATEMENT_UPDATE) return;
    for (const struct item *i = results->first; i; i = i->next) keep_zone(p, i->expr);
}
