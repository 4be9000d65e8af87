/* SPDX-License-Identifier: Apache-2.0 */
/* join_rewrites.h: rewrites of a FROM clause for typed pipelines. Failures go to planner->p. */
#ifndef SDB_SQL_PLAN_JOIN_REWRITES_H
#define SDB_SQL_PLAN_JOIN_REWRITES_H

#include "sql-lite-frontend/plan/plan_from.h"

/* ---- plan_cte_filters.c ------------------------------------------------------------------- */

/* Filters the CTE of `first`, if that and later sources of `core` are all its uses. */
void sdb__push_into_cte(struct planner *planner, const struct select *core, struct source *first);

/* ---- plan_full_join.c --------------------------------------------------------------------- */

/* Why the FULL and RIGHT joins of an uncorrelated SELECT cannot be rewritten, or NULL. */
const char *sdb__full_join_obstacle(const struct planner *planner, const struct select *core);
/* Leaves `core` with no FULL JOIN, and with a RIGHT JOIN only of its first two sources. */
void sdb__rewrite_full_joins(struct planner *planner, struct select *core);

#endif
