/* SPDX-License-Identifier: Apache-2.0 */
/* plan_with.c: plans a name in WITH once, and an operator (ops/op_with.c) for each use. */
#include "sql-lite-frontend/batch/vector_plan.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/subquery.h"
#include "sql-lite-frontend/ops/op_with.h"
#include "sql-lite-frontend/ops/vector_operators.h"
#include "sql-lite-frontend/plan/plan.h"
#include "sql-lite-frontend/resolve/resolve.h"

/* What is kept of this use is good as long as those are the same. */
static void need_around(struct planner *planner, const struct shared *s, struct cells *outer)
{
    const struct scope scope = {NULL, 0, outer};

    for (const struct cell *c = s->cells ? s->cells->first : NULL; c; c = c->next)
        (void)sdb__scope_find(planner, &scope, c->source, c->column);
}

/* The steps of a name that reads itself: `again` is the first one of its selects that does. */
static sdb_status plan_steps(struct planner *planner, const struct with *with, struct select *last,
                             struct select *again, struct shared *s)
{
    const struct order *orders = NULL;
    const bool was_in_step = planner->is_in_step;
    bool unites = again->before != NULL;

    for (struct select *i = last; i != again->before; i = i->before) {
        unites = unites && i->compound <= COMPOUND_UNION;
        s->row_by_row = s->row_by_row || i->distinct;
    }
    if (!unites) {
        sdb__parse_fail(planner->p, SDB_INVALID, with->at,
                        "circular reference: %s; a recursive CTE requires UNION or UNION ALL",
                        with->name);
        return planner->p->status;
    }
    for (const struct select *i = last; i != again->before; i = i->before)
        if (i->aggregates || i->group.count || i->windowed)
            sdb__parse_fail(planner->p, SDB_INVALID, i->at, "%s", i->windowed
                            ? "cannot use window functions in recursive queries"
                            : "recursive aggregate queries not supported");
    TRY(planner->p->status);
    if (last->order.count) orders = sdb__plan_orders(planner, last);
    sdb__waiting_init(&s->queue, planner->run, with->fact_count, orders,
                      orders ? last->order.count : 0);
    s->row = sdb__plan_alloc(planner, with->fact_count, sizeof *s->row);
    if (!s->row) return planner->p->status;
    s->bounds.limit = last->limit;
    s->bounds.offset = last->offset;
    last->limit = last->offset = NULL;
    last->order = (struct items){0};
    s->distinct = last->compound == COMPOUND_UNION;
    s->first = sdb__subquery_planner.select(planner, again->before, s->cells,
                                            planner->next_source++);
    for (struct select *i = last; i != again; i = i->before) i->compound = COMPOUND_UNION_ALL;
    again->before = NULL;
    again->compound = COMPOUND_NONE;
    planner->is_in_step = true;
    s->again = sdb__subquery_planner.select(planner, last, s->cells, planner->next_source++);
    planner->is_in_step = was_in_step;
    return planner->p->status;
}

/* Plans its parts, once for all uses. */
static sdb_status plan_parts(struct planner *planner, struct with *with)
{
    struct shared *s = sdb__plan_alloc(planner, 1, sizeof *s);
    uint8_t *collations = sdb__plan_alloc(planner, with->fact_count, 1);
    struct select *last = sdb__select_copy(planner->p, with->select), *again = last;

    if (!s || !collations || planner->p->status != SDB_OK) return planner->p->status;
    if (with->reaches) { /* it reads the outer rows of the statement that defines it */
        s->cells = sdb__cells_within(planner, with->around);
        if (!s->cells) return planner->p->status;
    }
    with->shared = s;
    s->epoch = &planner->run->runs;
    s->is_read_late = planner->live && planner->has_sqlite_order;
    s->collations = collations;
    for (unsigned i = 0; i < with->fact_count; i++)
        collations[i] = with->select->columns[i].collation;
    sdb__given_init(&s->rows, planner->run, with->fact_count);
    sdb__keyset_init(&s->seen.keys, planner->run);
    if (with->recursive) {
        for (struct select *i = with->select; i != with->again; i = i->before)
            again = again->before;
        return plan_steps(planner, with, last, again, s);
    }
    s->first = sdb__subquery_planner.select(planner, last, s->cells, planner->next_source++);
    return planner->p->status;
}

/* Only a SELECT keeps vectors: in other statements, triggers can make the rows stale meanwhile. */
static bool keeps_vectors(const struct planner *planner, const struct shared *s)
{
    const struct statement *statement = planner->p->statement;

    return statement && statement->kind == STATEMENT_SELECT && s->first && !s->again && !s->cells &&
           sdb__op_has_vectors(s->first);
}

static struct op *read_vectors(struct planner *planner, struct shared *s, int number)
{
    struct op *op = sdb__op_vector_cte(planner, s->first, &s->vectors);

    for (unsigned i = 0; op && i < op->width; i++) {
        op->bindings[i].source = number;
        op->bindings[i].column = (int)i;
    }
    if (op) op->rows = 100;
    return op;
}

struct op *sdb__op_with(struct planner *planner, struct with *with, int number, bool once,
                        struct cells *outer)
{
    bool inner = with->busy;
    struct shared *s;
    struct op *op;

    if (!with->shared) {
        struct group *group = sdb__group_begin(planner, "MATERIALIZE ", with->name);
        const bool cannot_retry = planner->retry.is_impossible;

        with->busy = true;
        /* any outer row may be the first to read it */
        planner->retry.is_impossible |= outer != NULL;
        if (plan_parts(planner, with) != SDB_OK) return NULL;
        planner->retry.is_impossible = cannot_retry;
        with->busy = false;
        sdb__group_end(planner, group);
    }
    s = with->shared;
    if (!s) return NULL; /* planner->p has failed */
    if (!inner && keeps_vectors(planner, s)) return read_vectors(planner, s, number);
    op = sdb__op_with_reader(planner, with, number, inner);
    if (!op || inner) return op;
    /* A join that is short of memory frees its rows, and reads them again in the next step. */
    s->readers += once && (!planner->is_in_step || MUTANT(step_rereads_forgotten_rows)) ? 1 : 2;
    need_around(planner, s, outer);
    return sdb__plan_limit(planner, op, &s->bounds, NULL);
}
