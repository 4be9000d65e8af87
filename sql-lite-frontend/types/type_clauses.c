/* SPDX-License-Identifier: Apache-2.0 */
/* type_clauses.c: the rules for the keys and conditions of a query (typing.h). */
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/typing.h"

/* Makes the spellings of a stored timestamp one key. The values stay as they are. */
static void collate_time_key(struct parse *p, struct expr **at)
{
    struct expr key = **at;
    bool is_written;

    if (!(key.strict.flags & TIME_PADDED) ||
        sdb__expr_collation(&key, &is_written) != ORDERED_BYTES || is_written)
        return;
    if (key.kind != EXPR_COLUMN)
        key = (struct expr){.kind = EXPR_COLLATE, .was_column = true, .strict = key.strict,
                            .left = *at, .at = key.at};
    key.collation = ORDERED_TIMESTAMP;
    *at = sdb__expr_clone(p, &key);
}

static void collate_time_keys(struct parse *p, const struct items *keys)
{
    for (struct item *i = keys->first; i && p->status == SDB_OK; i = i->next)
        collate_time_key(p, &i->expr);
}

/* Whether the result of a window function depends on which rows tie in its order. */
static bool depends_on_peers(const struct expr *x)
{
    if (sdb__expr_calls(x, " rank dense_rank percent_rank cume_dist ")) return true;
    return x->window->unit != FRAME_ROWS && !sdb__expr_calls(x, " row_number lag lead ntile ");
}

void sdb__type_call_clauses(struct parse *p, struct expr *x)
{
    sdb__type_condition(p, &x->filter);
    if (x->list.first && (x->distinct || sdb__expr_calls(x, " mode approx_count_distinct ")))
        collate_time_key(p, &x->list.first->expr);
    if (!x->window) return;
    collate_time_keys(p, &x->window->partition);
    if (depends_on_peers(x)) collate_time_keys(p, &x->window->order);
}

void sdb__type_select_clauses(struct parse *p, struct select *core)
{
    if (p->status != SDB_OK) return;
    sdb__type_condition(p, &core->where);
    sdb__type_condition(p, &core->having);
    for (struct source *s = core->from.first; s; s = s->next) sdb__type_condition(p, &s->on);
    collate_time_keys(p, &core->group);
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
