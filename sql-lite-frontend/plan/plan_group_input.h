/* SPDX-License-Identifier: Apache-2.0 */
/* plan_group_input.h: the input of a grouping by row operators. */
#ifndef SDB_SQL_PLAN_PLAN_GROUP_INPUT_H
#define SDB_SQL_PLAN_PLAN_GROUP_INPUT_H

#include "sql-lite-frontend/batch/vector_plan.h"

/*
 * Returns `child`, with a further column for each key, argument and filter that is not
 * deterministic. The codes in exprs->by then read those columns. NULL: planner->p has failed.
 */
struct op *sdb__plan_group_input(struct planner *planner, struct op *child,
                                 const struct group_exprs *exprs);

#endif
