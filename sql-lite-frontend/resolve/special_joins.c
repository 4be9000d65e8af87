/* SPDX-License-Identifier: Apache-2.0 */
/*
 * special_joins.c: rewrites SEMI, ANTI and ASOF joins as subqueries.
 *
 *     a SEMI JOIN b ON c                   a WHERE EXISTS (SELECT 1 FROM b WHERE c)
 *     a ASOF JOIN b ON c AND a.t >= b.t    a JOIN LATERAL (SELECT * FROM b WHERE c AND a.t >= b.t
 *                                                          ORDER BY b.t DESC LIMIT 1)
 *
 * The second is marked, so that it is never run by scanning b for each row (plan_asof.c).
 */
#include "sql-lite-frontend/resolve/asof_term.h"
#include "sql-lite-frontend/resolve/extended_query.h"

/* Returns `SELECT FROM right WHERE its ON clause`, over a copy of the source. NULL: no memory. */
static struct select *matches_of(struct resolver *r, struct select *core,
                                 const struct source *right)
{
    struct source *moved = sdb__parse_alloc(r->p, sizeof *moved);
    struct select *select = sdb__parse_alloc(r->p, sizeof *select);

    if (!right->on && !right->natural)
        sdb__parse_fail(r->p, SDB_INVALID, right->at, "ASOF, SEMI and ANTI joins need ON or USING");
    if (r->p->status != SDB_OK) return NULL;
    *moved = *right;
    moved->next = NULL;
    moved->on = NULL;
    moved->join = JOIN_INNER;
    moved->match = JOIN_MATCHES_ALL;
    *select = (struct select){.from = {moved, moved, 1}, .where = right->on, .at = right->at,
                              .outer = core, .names = core->names, .is_part = true};
    sdb__ask_rows(r, select);
    return select;
}

/* ---- SEMI and ANTI ------------------------------------------------------------------------ */

/* Makes `source` a table of one row, without visible columns. */
static void make_unit_source(struct resolver *r, struct source *source, struct source *next)
{
    struct select *one = sdb__parse_alloc(r->p, sizeof *one);

    one->result = items_of_one(r->p, sdb__parse_constant(r->p, value_int(1), 0));
    if (r->p->status == SDB_OK) sdb__resolve_facts(r, one);
    if (r->p->status != SDB_OK) return;
    one->columns->hidden = one->columns->is_argument = true;
    *source = (struct source){.next = next, .select = one, .number = r->next_source++,
                              .columns = one->columns, .column_count = 1};
}

void sdb__resolve_semi_join(struct resolver *r, struct select *core, struct source *right)
{
    const uint8_t match = right->match;
    struct parse *p = r->p;
    struct select *select;
    struct expr *exists;

    sdb__resolve_source_terms(r, right, core);
    if (right->function && p->status == SDB_OK) sdb__resolve_call_terms(p, right, NULL);
    select = matches_of(r, core, right);
    if (!select) return;
    select->result = items_of_one(p, sdb__parse_constant(p, value_int(1), right->at));
    if (!right->table) { /* the planner hashes a subquery only on the right side of a join */
        select->from.first = sdb__parse_alloc(p, sizeof *right);
        select->from.last->join = JOIN_CROSS;
        select->from.count++;
        make_unit_source(r, select->from.first, select->from.last);
    }
    if (p->status == SDB_OK) sdb__resolve_facts(r, select);
    exists = sdb__parse_select(p, EXPR_EXISTS, (struct token){0}, NULL, select);
    make_unit_source(r, right, right->next);
    right->on = sdb__parse_not(p, match == JOIN_ANTI, exists);
    right->match = match;
}

/* Before a RIGHT or FULL JOIN, a condition cannot move to WHERE, and so its unit source stays. */
static bool precedes_right_join(const struct source *s)
{
    while (s && !(s->join & JOIN_RIGHT)) s = s->next;
    return s != NULL;
}

/* ---- ASOF --------------------------------------------------------------------------------- */

/* Counts the inequalities between the two sides, and returns the last in *out. */
static unsigned find_inequalities(struct expr *x, int right, struct asof_term *out)
{
    struct asof_term term;

    if (is_op(x, OP_AND))
        return find_inequalities(x->left, right, out) + find_inequalities(x->right, right, out);
    if (!sdb__asof_term(x, right, &term) || term.op == OP_EQ) return 0;
    *out = term;
    return 1;
}

struct renumbering {
    int from, to;
};

static bool renumber_column(void *context, struct expr *x)
{
    const struct renumbering *numbers = context;

    if (x->kind == EXPR_COLUMN && x->source == numbers->from) x->source = numbers->to;
    return true;
}

static void rewrite_asof(struct resolver *r, struct select *core, struct source *right)
{
    struct parse *p = r->p;
    struct select *select = matches_of(r, core, right);
    struct renumbering numbers = {right->number, r->next_source++};
    struct fact *facts = sdb__parse_array(p, right->column_count, sizeof *facts);
    struct asof_term bound;

    if (!select || !facts) return;
    assert(select->where); /* an ASOF join is never NATURAL */
    select->from.first->number = numbers.to;
    (void)sdb__expr_walk_deep(select->where, renumber_column, &numbers);
    if (find_inequalities(select->where, numbers.to, &bound) != 1) {
        sdb__parse_fail(p, SDB_INVALID, right->at, "an ASOF join needs exactly one inequality "
                        "between its two sides, such as a.time >= b.time");
        return;
    }
    select->result = sdb__asof_columns(p, select->from.first);
    select->order = items_of_one(p, sdb__expr_copy(p, bound.key));
    select->limit = sdb__parse_constant(p, value_int(1), right->at);
    if (p->status != SDB_OK) return;
    assert(select->order.first);
    select->order.first->descending = bound.op == OP_LT || bound.op == OP_LE;
    select->is_asof = true;
    select->columns = memcpy(facts, right->columns, right->column_count * sizeof *facts);
    select->column_count = right->column_count;
    *right = (struct source){.next = right->next, .select = select, .lateral = true,
                             .alias = right->alias ? right->alias : right->name, .at = right->at,
                             .join = right->join, .number = right->number, .columns = facts,
                             .column_count = right->column_count};
}

void sdb__rewrite_special_joins(struct resolver *r, struct select *core)
{
    for (struct source *left = core->from.first; left && left->next && r->p->status == SDB_OK;) {
        struct source *right = left->next;

        if (right->match == JOIN_ASOF) rewrite_asof(r, core, right);
        if (right->match < JOIN_SEMI || precedes_right_join(right)) {
            left = right;
            continue;
        }
        core->where = conjunction(r->p, core->where, right->on);
        core->from.count--;
        left->next = right->next;
        if (!left->next) core->from.last = left;
    }
}
