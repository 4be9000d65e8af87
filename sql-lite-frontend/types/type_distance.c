/* SPDX-License-Identifier: Apache-2.0 */
/* type_distance.c: see type_distance.h. */
#include "sql-lite-frontend/types/type_distance.h"

#include "sql-lite-frontend/expr/exprs.h"

bool sdb__function_is_distance(const struct function *f)
{
    return f && f->scalar && !f->is_user_defined &&
           (strstr(f->name, "distance") || strstr(f->name, "inner_product"));
}

/* The keys of a window or an aggregate only choose rows, and are not part of the value. */
bool sdb__expr_has_distance(const struct expr *x, const struct select *core)
{
    const struct fact *fact;
    const struct item *operand;

    if (!x) return false;
    fact = sdb__expr_fact(x, core);
    if (fact) return fact->is_distance;
    if (x->kind == EXPR_SELECT)
        return (unsigned)x->column < x->select->column_count &&
               x->select->columns[x->column].is_distance;
    if (x->kind == EXPR_CALL && sdb__function_is_distance(x->function)) return true;
    operand = x->list.first;
    for (unsigned left = x->kind == EXPR_CALL ? expr_arg_count(x) : x->list.count;
         left && operand; left--, operand = operand->next)
        if (sdb__expr_has_distance(operand->expr, core)) return true;
    return sdb__expr_has_distance(x->left, core) || sdb__expr_has_distance(x->right, core);
}

void sdb__type_distance_order(struct item *keys, const struct select *core)
{
    for (struct item *key = keys; key; key = key->next)
        if (sdb__expr_has_distance(key->expr, core)) item_sort_as_distance(key);
}
