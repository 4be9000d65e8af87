/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_partial.c: whether a partial index has all rows that a query wants.
 *
 * Idea: it has if a term says what its WHERE does: each side of an AND, one of an OR; and
 *   x IS NOT NULL is said by whatever cannot be true without x.
 * Invariants: I1 in doubt it has not.
 * Source: SQLite's "Partial Indexes", 3. What follows there has to here, or INDEXED BY would refuse
 *   what SQLite runs.
 * Not here: arithmetic. x > 2 does not say x > 1.
 */
#include "sql-lite-frontend/plan/key_probe.h"

/* What x IS NULL is about; NULL: it is something else. */
static const struct expr *null_of(const struct expr *x)
{
    if (x->kind == EXPR_UNARY && x->op == OP_IS_NULL) return x->left;
    return is_op(x, OP_IS) && x->right->kind == EXPR_VALUE && x->right->value.type == VALUE_NULL
               ? x->left : NULL;
}

/* a < b and b > a */
static bool is_turned(const struct expr *x, const struct expr *y)
{
    if (x->kind != EXPR_BINARY || x->op < OP_EQ || x->op > OP_IS_NOT) return false;
    return is_op(y, turned((enum expr_op)x->op)) &&
           sdb__expr_same(x->left, y->right) && sdb__expr_same(x->right, y->left) &&
           sdb__compare_collation(x->left, x->right) == sdb__compare_collation(y->left, y->right);
}

/* Is `said` the comparison `x`, but with a parameter that is bound to its literal? */
static bool is_bound_to(const struct from *f, const struct expr *said, const struct expr *x)
{
    return x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT && is_op(said, x->op) &&
           said->right->kind == EXPR_PARAM && x->right->kind == EXPR_VALUE &&
           x->right->value.type != VALUE_NULL && sdb__expr_same(said->left, x->left) &&
           sdb__probe_parameter(f->planner, said->right, &x->right->value);
}

static bool has_term(const struct from *f, unsigned i, const struct expr *x)
{
    const struct absent value = {sdb__expr_not_null(x), 0};

    for (unsigned t = 0; t < f->term_count; t++) {
        const struct term *term = &f->terms[t];
        const struct expr *said = sdb__expr_bare(term->expr);

        if (!term_may_lead(f, term, i)) continue;
        if (sdb__expr_same(said, sdb__expr_bare(x)) || is_turned(said, x) ||
            (null_of(x) && sdb__expr_same(null_of(said), null_of(x))) ||
            (value.expr && sdb__expr_rejects(said, value)) || is_bound_to(f, said, x))
            return true;
    }
    return false;
}

bool sdb__from_says(const struct from *f, unsigned i, struct expr *where)
{
    if (is_op(where, OP_AND))
        return sdb__from_says(f, i, where->left) && sdb__from_says(f, i, where->right);
    if (is_op(where, OP_OR) &&
        (sdb__from_says(f, i, where->left) || sdb__from_says(f, i, where->right)))
        return true;
    where = sdb__from_as_list(f->planner->p, where); /* as terms are */
    return f->planner->p->status == SDB_OK && has_term(f, i, where);
}

/* SELECT count(*) FROM t asks for the size of a table, not for a way to its rows. */
static bool only_counts(const struct from *f, const struct select *core)
{
    const struct expr *x = core->result.count == 1 ? core->result.first->expr : NULL;

    return f->count == 1 && !f->term_count && core->aggregates && !core->group.count && x &&
           x->kind == EXPR_CALL && !x->list.count && !x->filter;
}

void sdb__from_judge_indexed(const struct from *f, const struct select *core)
{
    for (unsigned i = (unsigned)(f->last_right + 1); i < f->count; i++) {
        const struct source *s = f->sources[i];
        const struct index *index;

        if (!s->insists || !s->table || only_counts(f, core)) continue;
        for (index = s->table->indexes; index && !sdb__from_has_rows(f, i, index);)
            index = index->next;
        if (!index)
            sdb__parse_fail(f->planner->p, SDB_INVALID, s->at, "no query solution; the query does "
                            "not imply the WHERE clause of partial index \"%s\"",
                            s->indexed_by);
    }
}
