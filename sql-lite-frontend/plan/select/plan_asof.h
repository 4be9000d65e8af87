/* SPDX-License-Identifier: Apache-2.0 */
/* plan_asof.h: the subquery that finds the right row of an ASOF join (special_joins.c). */
#ifndef SDB_SQL_PLAN_PLAN_ASOF_H
#define SDB_SQL_PLAN_PLAN_ASOF_H

#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/resolve/asof_term.h"

/* Plans all but the LIMIT. NULL: planning has failed, or an index serves the query as it is. */
struct op *sdb__plan_asof(struct planner *planner, struct select *core, struct cells *cells);

/* Whether a source is the right side of an ASOF join that a typed pipeline should run. */
bool sdb__asof_can_unnest(struct planner *planner, const struct source *source);
/*
 * Turns such a source of `core` into the LEFT JOIN of an uncorrelated subquery, whose rows come
 * nearest first. The caller must keep only the first match of each row. Returns the inequality.
 */
struct expr *sdb__asof_unnest(struct parse *p, struct select *core, struct source *source);

#endif
