/* SPDX-License-Identifier: Apache-2.0 */
/* plan_select.h: the entry point of the planner. */
#ifndef SDB_SQL_PLAN_SELECT_PLAN_SELECT_H
#define SDB_SQL_PLAN_SELECT_PLAN_SELECT_H

#include "sql-lite-frontend/plan/plan.h"

/* A select: its columns are of source `number`. */
struct op *sdb__plan_select(struct planner *planner, struct select *select, struct cells *cells,
                            int number);
/*
 * Has it a minimum or maximum that may be that of the first row of some order? Then *out asks for
 * that row.
 */
bool sdb__plan_ends(struct planner *planner, const struct select *core, struct select *out);

#endif
