/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_group.h: plans GROUP BY and aggregate calls.
 *
 * Input that comes group by group, or has no keys, is aggregated as it is read. Other input goes to
 * a grouper (batch/grouper.h), or is sorted first if a grouper cannot compute its calls.
 */
#ifndef SDB_SQL_PLAN_PLAN_GROUP_H
#define SDB_SQL_PLAN_PLAN_GROUP_H

#include "sql-lite-frontend/batch/grouper.h"
#include "sql-lite-frontend/plan/plan.h"

/* The expressions that the codes of a struct grouping were compiled from. */
struct group_exprs {
    struct expr *const *keys, *const *calls, *const *bare;
};

/* How many keys, bare columns, arguments and filters a grouping has at most. */
static inline size_t grouping_code_count(const struct grouping *by)
{
    size_t count = by->key_count + by->bare_count;

    for (unsigned i = 0; i < by->count; i++)
        count += by->aggregates[i].arg_count + by->aggregates[i].order_count + 1;
    return count;
}

/* ---- plan_group.c ------------------------------------------------------------------------- */

/*
 * Groups the rows of `child`, and rewrites the rest of the SELECT to read the groups. `typed` is
 * the query that produces `child`, or NULL. With `takes_having` it may also apply HAVING, which it
 * then removes from the SELECT.
 */
struct op *sdb__plan_groups(struct planner *planner, struct select *core, struct op *child,
                            struct cells *cells, struct typed_query *typed, bool takes_having);
/* Groups the rows of a row operator. Unless `by` streams, in key order. `exprs` may be NULL. */
struct op *sdb__plan_grouping(struct planner *planner, struct op *child, const struct grouping *by,
                              const struct group_exprs *exprs);

/* ---- plan_accumulators.c ------------------------------------------------------------------ */

struct hash_aggregation {
    struct group_plan plan;
    /* By column of channel 0. An expression may be NULL, and is for the number of a set. */
    const struct expr **exprs;
    struct code **codes;
    bool *is_filter;
    bool needs_order; /* a result depends on the order of the rows */
};

/* Why a grouper cannot compute a grouping; NULL: it can. `is_serial` is as in its plan. */
const char *sdb__hash_aggregation_obstacle(const struct grouping *by, bool is_serial);
/* `exprs` may be NULL. False: planning has failed. */
bool sdb__plan_hash_aggregation(struct planner *planner, const struct grouping *by,
                                const struct group_exprs *exprs, struct hash_aggregation *out);

#endif
