/* SPDX-License-Identifier: Apache-2.0 */
/* resolve_subquery.c: resolves a SELECT within an expression. */
#include "sql-lite-frontend/resolve/message_loss.h"
#include "sql-lite-frontend/resolve/extended_query.h"

/* a IN (SELECT b COLLATE c): a COLLATE c IN … */
static void take_collation(struct parse *p, struct expr **at, const struct expr *result)
{
    bool own, other;
    enum ordered_text how = sdb__expr_collation(result, &other);
    struct expr *left = *at;

    if (!other || sdb__expr_collation(left, &own) == how || own) return;
    *at = sdb__parse_alloc(p, sizeof *left);
    **at = (struct expr){.kind = EXPR_COLLATE, .collation = (uint8_t)how, .left = left,
                         .at = left->at};
}

/* The same for each value of a row. */
static void take_collations(struct parse *p, struct expr *x)
{
    const struct item *result = x->select->result.first;

    if (x->left->kind != EXPR_ROW) {
        take_collation(p, &x->left, result->expr);
        return;
    }
    for (struct item *i = x->left->list.first; i && result; i = i->next, result = result->next)
        take_collation(p, &i->expr, result->expr);
}

void sdb__resolve_subquery(struct resolver *r, struct expr *x, struct select *core)
{
    unsigned count = x->kind == EXPR_IN && x->left->kind == EXPR_ROW ? x->left->list.count : 1;

    if (x->kind == EXPR_IN && x->column && count > 1)
        sdb__parse_fail(r->p, SDB_INVALID, x->at, "a row value allows only = ANY and <> ALL");
    if (x->among) count = x->among;
    /* several may be of one SELECT: they are copies of its expression */
    if (!x->select->names)
        sdb__resolve_select(r, x->select, core, core ? core->names : NULL);
    sdb__message_loss_check_subquery(r->p, x);
    if (r->p->status != SDB_OK || (x->kind == EXPR_IN && core && core->resolving_idle)) return;
    if (x->kind == EXPR_EXISTS) {
        if (x->select->before) return;
        x->select->order = (struct items){0}; /* neither changes whether there is a row */
        x->select->distinct = false; /* (and OFFSET counts equal ones, as in SQLite) */
    } else if (x->select->column_count != count)
        sdb__parse_fail(r->p, SDB_INVALID, x->at, "sub-select returns %u columns - expected %u",
                        x->select->column_count, count);
    else if (x->kind == EXPR_IN && !x->select->values)
        take_collations(r->p, x);
}

void sdb__resolve_subquery_width(struct resolver *r, struct expr *x, struct select *core)
{
    if (!x || x->kind != EXPR_SELECT || x->among || x->select->names) return;
    for (const struct item *i = x->select->result.first; i; i = i->next)
        if (i->expr->kind == EXPR_NAME && i->expr->star) {
            sdb__resolve_select(r, x->select, core, core ? core->names : NULL);
            return;
        }
}
