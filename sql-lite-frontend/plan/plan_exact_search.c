/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_exact_search.c: bounds the cost of a vector index under a filter.
 *
 * The planner assumes that the rows which pass a filter are spread evenly among the nearest ones.
 * If they lie together and far from the query, the search passes most of the table. So the scan
 * counts the candidates that its filters reject. When those have cost nearly as much as an
 * exact search would, it continues with that:
 *
 *     SELECT rowid FROM t WHERE (the terms on t) ORDER BY distance
 */
#include <math.h>

#include "sql-lite-frontend/exec/subquery.h"
#include "sql-lite-frontend/ops/op_method.h"
#include "sql-lite-frontend/plan/method_order.h"
#include "sql-lite-frontend/plan/plan.h"
#include "sql-lite-frontend/plan/plan_sources.h"

struct exact_search {
    struct select *select;
    uint64_t max_rejected;
};

static double exact_cost(const struct from *f, unsigned i, const struct choice *rival)
{
    struct choice bounds;

    if (rival->by_key) return rival->cost;
    for (struct index *index = f->sources[i]->table->indexes; index; index = index->next)
        if (from_has_keys(f, i, index) && sdb__from_key_terms(f, i, index, &bounds))
            return rival->rows * FETCH_COST;
    return from_rows(f->sources[i]) * FETCH_COST;
}

const struct exact_search *sdb__exact_search(const struct from *f, const struct select *core,
                                             unsigned i, const struct choice *c,
                                             const struct choice *rival)
{
    const struct source *source = f->sources[i];
    struct exact_search *search;
    struct expr *where = NULL;
    bool may_reject = false;

    if (rival->method || source->indexed_by || source->table->spec ||
        !sdb__expr_is_repeatable(core->order.first->expr))
        return NULL;
    for (const struct term *t = f->terms; t < terms_end(f); t++) {
        if (t->needs != UINT64_C(1) << i || t->only >= 0 || t->runs ||
            !sdb__expr_is_repeatable(t->expr))
            continue;
        where = conjunction(f->planner->p, where, t->expr);
        may_reject |= !sdb__method_uses_term(c->method, t);
    }
    search = may_reject ? sdb__plan_alloc(f->planner, 1, sizeof *search) : NULL;
    if (!search) return NULL;
    search->select = sdb__from_select_keys(f, i, where, core->order.first);
    search->max_rejected =
        (uint64_t)fmin(exact_cost(f, i, rival) / APPROXIMATE_MARGIN / CANDIDATE_COST, 1e15);
    return search->select ? search : NULL;
}

struct op *sdb__exact_search_scan(struct from *f, unsigned i, const struct choice *c,
                                  struct scan_place place)
{
    struct planner *planner = f->planner;
    struct op *scan = sdb__method_scan(f, i, c, place), *rowids;
    struct group *group = scan ? sdb__group_begin(planner, "IF FEW ROWS PASS", "") : NULL;

    if (!group) return NULL;
    rowids = sdb__subquery_planner.select(planner, c->exact->select, place.outer,
                                          planner->next_source++);
    sdb__group_end(planner, group);
    if (!rowids) return NULL;
    sdb__method_continue_with(scan, rowids, c->exact->max_rejected);
    return scan;
}
