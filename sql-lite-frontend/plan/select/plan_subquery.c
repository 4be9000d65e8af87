/* SPDX-License-Identifier: Apache-2.0 */
/* plan_subquery.c: plans a SELECT within an expression (exec/subquery.c runs it). */
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/subquery.h"
#include "sql-lite-frontend/plan/plan.h"
#include "sql-lite-frontend/plan/select/plan_engines.h"
#include "sql-lite-frontend/plan/select/plan_select.h"
#include "sql-lite-frontend/resolve/resolve.h"

/* How the columns of IN are compared with what stands before it. */
static sdb_status prepare_in(struct planner *planner, struct subquery *q, const struct expr *x)
{
    const struct fact *facts = x->select->columns;
    const struct item *left = x->left->kind == EXPR_ROW ? x->left->list.first : NULL;
    const struct expr *one = x->left;

    q->affinities = sdb__plan_alloc(planner, q->width, 1);
    q->collations = sdb__plan_alloc(planner, q->width, 1);
    if (!q->affinities || !q->collations) return planner->p->status;
    for (unsigned i = 0; i < q->width; i++) {
        const struct expr other = {.kind = EXPR_COLUMN, .affinity = facts[i].own_affinity,
                                   .collation = facts[i].own_collation};

        if (left) one = left->expr;
        q->affinities[i] = (uint8_t)sdb__compare_affinity(one, &other);
        q->collations[i] = (uint8_t)sdb__compare_collation(one, &other);
        if (left) left = left->next;
    }
    return SDB_OK;
}

/* Is it no column of a row outside? */
static bool is_inside(void *cells, struct expr *x)
{
    if (x->kind != EXPR_COLUMN) return true;
    for (const struct cells *c = cells; c && c->outside; c = c->outside->cells)
        for (unsigned i = 0; i < c->outside->count; i++)
            if (c->outside->bindings[i].source == x->source) return false;
    return true;
}

/* Whether the outer columns are all of a trigger's `new` and `old`, which are fixed for a step. */
static bool reads_only_trigger_row(const struct planner *planner, const struct cells *cells)
{
    const struct scope *row = cells->outside;

    if (!planner->firing) return false;
    while (row->cells && row->cells->outside) row = row->cells->outside;
    for (const struct cell *cell = cells->first; cell; cell = cell->next) {
        unsigned i = 0;

        while (i < row->count && row->bindings[i].source != cell->source) i++;
        if (i == row->count) return false;
    }
    return true;
}

/* Tells the planner that only the first row is read. */
static void limit_to_one_row(struct parse *p, struct select *select)
{
    if (select->limit || !select->from.first || (select->aggregates && !select->group.count))
        return;
    select->limit = sdb__parse_alloc(p, sizeof *select->limit);
    *select->limit = (struct expr){.kind = EXPR_VALUE, .value = value_int(1)};
}

static sdb_status compile_subquery(struct planner *planner, const struct expr *x,
                                   const struct scope *scope, struct code *code)
{
    struct subquery *q =
        sdb__subquery_new(planner, x->kind == EXPR_ANY ? EXPR_IN : x->kind, code->arg_count);
    struct scope *outside = sdb__plan_alloc(planner, 1, sizeof *outside);
    static const char *const titles[2][2] = {
        {"SCALAR SUBQUERY", "CORRELATED SCALAR SUBQUERY"},
        {"LIST SUBQUERY", "CORRELATED LIST SUBQUERY"}};
    struct select *select;
    struct group *group;
    bool single = true;

    if (!q || !outside) return planner->p->status;
    *outside = *scope;
    q->cells.outside = outside;
    q->live = planner->live ||
              !sdb__expr_is_steady(&(struct expr){.kind = EXPR_EXISTS, .select = x->select}, true);
    q->epoch = x->select->epoch;
    q->pick.column = (unsigned)x->column;
    if (x->kind == EXPR_ANY) q->comparison = (uint8_t)x->column;
    if (q->kind == EXPR_IN) TRY(prepare_in(planner, q, x));
    select = sdb__select_copy(planner->p, x->select); /* it may be planned for others, too */
    TRY(planner->p->status);
    if (x->kind == EXPR_EXISTS) sdb__plan_exists(planner->p, select);
    if (q->kind == EXPR_IN) select_ignore_order(select);
    q->is_single = x->kind == EXPR_SELECT && x->is_standard;
    if (q->kind != EXPR_IN && !q->is_single) limit_to_one_row(planner->p, select);
    TRY(planner->p->status);
    group = sdb__group_begin(planner, "", "");
    if (!group) return planner->p->status;
    q->cells.runs_once = sdb__expr_walk_deep(&(struct expr){.kind = EXPR_EXISTS, .select = select},
                                             is_inside, &q->cells);
    q->plan = sdb__plan_select(planner, select, &q->cells, planner->next_source++);
    sdb__group_end(planner, group);
    if (!q->plan) return planner->p->status;
    if (planner->live && planner->has_sqlite_order &&
        reads_only_trigger_row(planner, &q->cells))
        q->live = false; /* SQLite runs it once, like an uncorrelated one */
    group->text = titles[q->kind == EXPR_IN][q->cells.first != NULL];
    for (const struct cell *cell = q->cells.first; cell; cell = cell->next)
        single = single && !cell->from->mask && !q->live;
    for (unsigned i = 0; i < code->arg_count; i++) single = single && !code->args[i]->mask;
    code->data = q;
    code->queries = true;
    TRY(sdb__code_finish(planner, code, sdb__subquery_run,
                         single ? WHEN_EACH_BATCH : WHEN_EACH_ROW));
    q->pick.out = code->out;
    return SDB_OK;
}

const struct subquery_planner sdb__subquery_planner = {
    .compile = compile_subquery,
    .select = sdb__plan_select,
};
