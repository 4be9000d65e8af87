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
 * The first sort->most rows of `child`, which is sorted by `orders`, and all that tie with the last
 * of them. It may also return the rest of a batch.
 */
struct op *sdb__op_first_ties(struct planner *planner, struct op *child, const struct order *orders,
                              unsigned count);
/* Tells such an operator which sort reads it. */
void sdb__first_ties_of(struct op *ties, const struct op *sort);

#endif
