/* SPDX-License-Identifier: Apache-2.0 */
/* window_limit.h: reads only the input rows that the first results of window functions need. */
#ifndef SDB_SQL_PLAN_WINDOW_LIMIT_H
#define SDB_SQL_PLAN_WINDOW_LIMIT_H

#include "sql-lite-frontend/plan/select/window.h"

/* sdb__plan_windows_from; but under a LIMIT it ends the input early, if an index has its order. */
struct op *sdb__plan_window_input(const struct gathering *g, struct cells *cells,
                                  bool *out_ordered);
/* Whether an input in some order would end early for a SELECT with windows; if so, in which. */
bool sdb__window_prefix_order(struct planner *planner, struct select *core, struct items *out);

#endif
