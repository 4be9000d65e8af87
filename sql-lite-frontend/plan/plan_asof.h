/* SPDX-License-Identifier: Apache-2.0 */
/* plan_asof.h: the subquery that finds the right row of an ASOF join (special_joins.c). */
#ifndef SDB_SQL_PLAN_PLAN_ASOF_H
#define SDB_SQL_PLAN_PLAN_ASOF_H

#include "sql-lite-frontend/plan/plan_from.h"

/* `key op probe`. The key reads only the right side, and the probe only other sources. */
struct asof_term {
    struct expr *key, *probe;
    enum expr_op op;
    uint8_t affinity, collation;
};

/* Whether `x` is such an equation or inequality. `right` is the number of a source. */
bool sdb__asof_term(struct expr *x, int right, struct asof_term *out);
/* All columns of a source, with NULL in place of the unused ones. */
struct items sdb__asof_columns(struct parse *p, const struct source *source);
/* Plans all but the LIMIT. NULL: planning has failed, or an index serves the query as it is. */
struct op *sdb__plan_asof(struct planner *planner, struct select *core, struct cells *cells);

/* Whether a source is the right side of an ASOF join that a typed pipeline should run. */
bool sdb__asof_can_unnest(struct planner *planner, const struct source *source);
/*
 * Turns such a source of `core` into the LEFT JOIN of an uncorrelated subquery, whose rows come
 * nearest first. The caller must keep only the first match of each row. Returns the inequality.
 */
struct expr *sdb__asof_unnest(struct parse *p, struct select *core, struct source *source);

/* A compiled term. Only the last key is not an equation, and only it may lack a probe. */
struct asof_key {
    struct code *key, *probe;
    enum expr_op op;
    uint8_t affinity, collation;
};

/* The rows of `child` that satisfy the keys, nearest first. `cells`: the child's outer values. */
struct op *sdb__op_asof(struct planner *planner, struct op *child, struct cells *cells,
                        const struct asof_key *keys, unsigned count);

#endif
