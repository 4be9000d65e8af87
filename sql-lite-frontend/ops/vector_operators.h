/* SPDX-License-Identifier: Apache-2.0 */
/* vector_operators.h: the constructors of the operators that return vectors. */
#ifndef SDB_SQL_OPS_VECTOR_OPERATORS_H
#define SDB_SQL_OPS_VECTOR_OPERATORS_H

#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/batch/window/vector_window.h"
#include "sql-lite-frontend/ops/operators.h"

struct vector_cte;

/* ---- op_default_order.c ------------------------------------------------------------------- */

/* The first `width` columns of a stream operator, sorted unless *is_unordered when it is opened. */
struct op *sdb__vector_default_order(struct planner *planner, struct op *input,
                                     const struct order *orders, unsigned count, unsigned width,
                                     const bool *is_unordered);
/* The same with all columns, by the first `count` and the `is_unordered` of the input's root. */
struct op *sdb__vector_order_by_keys(struct planner *planner, struct op *input,
                                     const uint8_t *collations, unsigned count);
/* Whether an operator reads all rows of FROM: to group, sort, remove duplicates or for a window. */
bool sdb__vector_feeds_operator(const struct select *core);
/* Tells the operator of a SELECT that its only reader does not depend on the order of its rows. */
void sdb__vector_ignore_order(struct op *op);
/* The same if the operator is a use of a CTE (op_vector_cte.c). Any other is left as it is. */
void sdb__vector_cte_ignore_order(struct op *op);

/* ---- op_hash_group.c, op_union_all.c ------------------------------------------------------ */

/*
 * The first row with each value of the first `key_count` columns, in no order. One more column
 * orders them as they were in `input`. NULL: a collation is user-defined, or planner->p has failed.
 */
struct op *sdb__vector_distinct(struct typed_query *root, struct op *input,
                                const uint8_t *collations, unsigned key_count);
/* The groups of a plan, whose channel 0 has the columns of `input`, in the order of their keys. */
struct op *sdb__op_hash_group(struct planner *planner, struct op *input,
                              const struct group_plan *plan);
/* The two sides of a UNION ALL that has vectors; NULL for any other operator. */
struct op *const *sdb__union_all_sides(const struct op *op);

/* ---- op_vector.c -------------------------------------------------------------------------- */

/* The operator of a query that has all its relations. Its caller gives it columns. */
struct op *sdb__op_vector(struct typed_query *query, unsigned relation_count);
/* The query that was planned for a SELECT; NULL: there is none. */
struct typed_query *sdb__vector_query_of(const struct planner *planner,
                                         const struct select *select);
/* An operator that only describes the scan of a relation. */
struct op *sdb__op_vector_line(struct planner *planner, const struct relation *relation);

/* ---- op_vector_cte.c, op_vector_sort.c, op_running.c -------------------------------------- */

/* One use of a CTE whose `select` has vectors. All uses share *cte, at first NULL. */
struct op *sdb__op_vector_cte(struct planner *planner, struct op *select, struct vector_cte **cte);
/* Returns the columns of `child`, any collation keys, and the calls, in the window's order. */
struct op *sdb__op_vector_window(struct planner *planner, struct op *child,
                                 struct window_plan *window);
/* The same without a sort, if the result of each call is known as soon as its row is read. */
struct op *sdb__op_running(struct planner *planner, struct op *child, const struct window_plan *by);

#endif
