/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_cte_filters.c: pushes predicates into a CTE that one FROM clause reads several times.
 *
 *     WITH c AS (SELECT y, ... GROUP BY y) SELECT ... FROM c a, c b WHERE a.y = 1 AND b.y = 2
 *
 * The CTE needs only the rows that some use accepts, so its WHERE gets `y = 1 OR y = 2`. Each use
 * still checks its own predicates. The filtered CTE is a copy, because another copy of the reading
 * query may have other predicates. AS MATERIALIZED prevents the rewrite.
 *
 * Source: El-Helw et al., Optimization of Common Table Expressions in MPP Database Systems, 2015.
 */
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/join_rewrites.h"

static bool reads_only_source(void *source, struct expr *x)
{
    return !x->select &&
           (x->kind != EXPR_COLUMN || x->source == ((const struct source *)source)->number);
}

/* The conjuncts of `x` that an arm of use->select can check, in its terms. NULL: none. */
static struct expr *conjuncts_for_arm(struct parse *p, struct source *use, const struct select *arm,
                                      struct expr *x)
{
    if (!x || p->status != SDB_OK) return NULL;
    if (is_op(x, OP_AND)) {
        struct expr *left = conjuncts_for_arm(p, use, arm, x->left);

        return conjunction(p, left, conjuncts_for_arm(p, use, arm, x->right));
    }
    if (!sdb__expr_walk(x, reads_only_source, use)) return NULL;
    x = sdb__predicate_for_arm(p, use, arm, x);
    return p->status != SDB_OK || sdb__expr_may_reject(x) ? NULL : x;
}

/* NULL: some use needs all rows of the arm. */
static struct expr *filter_of_uses(struct parse *p, const struct select *core,
                                   const struct with *with, const struct select *arm)
{
    struct expr *any = NULL;

    for (const struct source *s = core->from.first; s; s = s->next) {
        struct source use = *s;
        struct expr *own;

        if (s->with != with) continue;
        use.select = with->select;
        own = conjuncts_for_arm(p, &use, arm, s->on);
        if (!(s->join & JOIN_LEFT))
            own = conjunction(p, own, conjuncts_for_arm(p, &use, arm, core->where));
        if (!own || p->status != SDB_OK) return NULL;
        any = any ? sdb__parse_binary(p, OP_OR, any, own) : own;
    }
    return any;
}

static bool is_first_of_all_uses(const struct source *first)
{
    unsigned uses = 0;

    for (const struct source *s = first; s; s = s->next) uses += s->with == first->with;
    return uses > 1 && uses == first->with->uses;
}

void sdb__push_into_cte(struct planner *planner, const struct select *core, struct source *first)
{
    struct parse *p = planner->p;
    const struct with *with = first->with;
    struct with *copy;

    if (with->keeping != KEEP_IF_SHARED || with->shared || !p->statement ||
        p->statement->kind != STATEMENT_SELECT || !is_first_of_all_uses(first) ||
        with->recursive || with->reaches ||
        !sdb__expr_is_steady(&(struct expr){.kind = EXPR_EXISTS, .select = with->select}, true))
        return;
    copy = sdb__plan_alloc(planner, 1, sizeof *copy);
    if (!copy) return;
    *copy = *with;
    copy->select = sdb__select_copy(p, with->select);
    for (struct source *s = first; s; s = s->next)
        if (s->with == with) s->with = copy;
    for (struct select *arm = copy->select; p->status == SDB_OK && arm; arm = arm->before)
        arm->where = conjunction(p, arm->where, filter_of_uses(p, core, copy, arm));
}
