/* SPDX-License-Identifier: Apache-2.0 */
/* type_clauses.c: the rules for the conditions and the order of a query (typing.h). */
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/type_document.h"
#include "sql-lite-frontend/types/type_mixed_order.h"
#include "sql-lite-frontend/types/typing.h"

void sdb__type_select_clauses(struct parse *p, struct select *core)
{
    if (p->status != SDB_OK) return;
    sdb__type_condition(p, &core->where);
    sdb__type_condition(p, &core->having);
    for (struct source *s = core->from.first; s; s = s->next) sdb__type_condition(p, &s->on);
    if (core->before || core->compound) return;
    sdb__type_member_order(p, core->order.first);
    if (core->is_standard) sdb__type_mixed_terms(p, core->order.first);
}

static bool is_truth_word(const struct expr *x)
{
    return x->kind == EXPR_VALUE && x->name && x->value.type == VALUE_INT;
}

void sdb__type_condition_operands(struct parse *p, struct expr *x)
{
    const bool is_logical = x->op == OP_AND || x->op == OP_OR || x->op == OP_NOT ||
                            x->op == OP_IS_TRUE || x->op == OP_IS_FALSE;
    unsigned position = 0;

    if (x->kind == EXPR_UNARY && is_logical) {
        sdb__type_condition(p, &x->left);
        /* IS NOT TRUE has become NOT over a test that the resolver does not visit. */
        if (x->op == OP_NOT && (x->left->op == OP_IS_TRUE || x->left->op == OP_IS_FALSE))
            sdb__type_condition(p, &x->left->left);
    } else if (x->kind == EXPR_BINARY && (is_logical || x->op == OP_EQ || x->op == OP_NE)) {
        if (is_logical || is_truth_word(x->right)) sdb__type_condition(p, &x->left);
        if (is_logical || is_truth_word(x->left)) sdb__type_condition(p, &x->right);
    } else if (x->kind == EXPR_CASE ? !x->left
                                    : x->function && x->function->loop == sdb__eval_case) {
        for (struct item *i = x->list.first; i; i = i->next)
            if (!sdb__choice_returns(x, position++)) sdb__type_condition(p, &i->expr);
    }
}
