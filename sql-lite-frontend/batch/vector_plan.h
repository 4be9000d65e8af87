/* SPDX-License-Identifier: Apache-2.0 */
/* vector_plan.h: what the planner needs of typed pipelines. */
#ifndef SDB_SQL_BATCH_VECTOR_PLAN_H
#define SDB_SQL_BATCH_VECTOR_PLAN_H

#include "engine/batch/vector.h"
#include "sql-lite-frontend/exec/op.h"

struct typed_query;
struct vector_cte;

/*
 * Decides whether typed pipelines run a SELECT whose views have been flattened. If so, *out_copy is
 * the copy to plan. NULL: they do not, or planner->p has failed. Its only operator is a line of
 * EXPLAIN that gives the reason.
 */
struct typed_query *sdb__vector_analyze(struct planner *planner, struct select *core,
                                        struct cells *cells, struct select **out_copy);
/* Whether the features must not rewrite the copy: see has_own_plan in vector_source.h. */
bool sdb__vector_skips_rewrite(const struct typed_query *query);
/* In place of sdb__plan_from. */
struct op *sdb__vector_from(struct typed_query *query);

/* Ends the planning of a query, once all its expressions exist. False: planner->p has failed. */
bool sdb__vector_plan_storage(struct typed_query *query);

/*
 * Plans the results, DISTINCT and ORDER BY over `input`. `collations` are those of DISTINCT. NULL:
 * row operators must do it, or planner->p has failed.
 */
struct op *sdb__vector_results(struct typed_query *query, struct op *input,
                               const uint8_t *collations);

/* Whether sdb__open_stream gets vectors from an operator, and does not make them of its rows. */
bool sdb__op_has_vectors(const struct op *op);
/* One use of a materialized CTE whose `select` does. *cte is NULL at first, and shared by all. */
struct op *sdb__op_vector_cte(struct planner *planner, struct op *select, struct vector_cte **cte);

/*
 * Reads the next rows of an open operator as op->width vectors, which are valid until the next
 * call, or returns SDB_END. It continues after the rows that op_next has returned. SDB_NOTFOUND,
 * without a message: use op_next, because the operator produces rows.
 */
SDB_MUST_USE sdb_status sdb__op_next_vectors(struct op *op, const struct vector **out_columns,
                                             struct selection *out);
/* Whether sdb__op_next_vectors would read from the operator now. */
bool sdb__op_gives_vectors(const struct op *op);

#endif
