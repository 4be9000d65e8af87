/* SPDX-License-Identifier: Apache-2.0 */
/* join_rewrites.h: rewrites of a FROM clause. Failures go to planner->p. */
#ifndef SDB_SQL_PLAN_JOIN_REWRITES_H
#define SDB_SQL_PLAN_JOIN_REWRITES_H

#include "sql-lite-frontend/plan/plan_from.h"

/* Filters the CTE of `first`, if that and later sources of `core` are all its uses. */
void sdb__push_into_cte(struct planner *planner, const struct select *core, struct source *first);

#endif
