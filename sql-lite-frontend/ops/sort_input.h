/* SPDX-License-Identifier: Apache-2.0 */
/* sort_input.h: row operators that prepare the input of a sort or a grouper. */
#ifndef SDB_SQL_OPS_SORT_INPUT_H
#define SDB_SQL_OPS_SORT_INPUT_H

#include "sql-lite-frontend/exec/op.h"

/*
 * The columns of `child`, and one more for each order with a user-defined collation. That order is
 * changed to the new column, whose values compare the same way by their bytes. Returns `child` if
 * there is no such order, and NULL if planning has failed.
 */
struct op *sdb__op_collation_keys(struct planner *planner, struct op *child, struct order *orders,
                                  unsigned count);
/*
 * The columns of `child`, and one more that numbers the runs of adjacent rows that tie in `orders`.
 * It ends with the run that has the last row that its sort will return.
 */
struct op *sdb__op_tie_runs(struct planner *planner, struct op *child, const struct order *orders,
                            unsigned count);
/* Tells such an operator which sort reads it. */
void sdb__tie_runs_of(struct op *runs, const struct op *sort);

#endif
