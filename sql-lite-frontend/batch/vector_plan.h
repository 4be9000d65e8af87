/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_plan.h: what the planner and EXPLAIN need of typed pipelines.
 *
 * A SELECT that qualifies is planned twice: from a copy with typed operators, and from the original
 * with row operators only. The second plan is the standby (vector_standby.c).
 */
#ifndef SDB_SQL_BATCH_VECTOR_PLAN_H
#define SDB_SQL_BATCH_VECTOR_PLAN_H

#include "engine/batch/vector.h"
#include "sql-lite-frontend/exec/op.h"

struct gathering;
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

/* GROUP BY and aggregate calls, as expressions over the sources. */
struct group_exprs {
    struct expr *const *keys, *const *calls, *const *bare;
    const struct grouping *by;
    int number; /* of the source that the groups are */
};

/* In place of sdb__op_group. NULL: that must do the grouping, or planner->p has failed. */
struct op *sdb__vector_group(struct typed_query *query, const struct group_exprs *exprs);
/*
 * Puts the result of sdb__vector_group in key order, and returns that of sdb__op_group as it is.
 * With `takes_having` it may first apply HAVING, which it then removes from the query's SELECT.
 */
struct op *sdb__vector_groups_end(struct typed_query *query, struct op *groups, bool takes_having);
/* In place of sdb__op_compound, which it returns unless a side is typed. `right` is `last`. */
struct op *sdb__vector_compound(struct planner *planner, struct op *left, struct op *right,
                                struct select *last, const uint8_t *collations);

/* In place of sdb__plan_windows. NULL: that must do it, or planner->p has failed. */
struct op *sdb__vector_windows(struct typed_query *query, const struct gathering *calls,
                               struct op *input);
/* As sdb__op_sort, which it calls unless `child` produces vectors. `child` may be NULL. */
struct op *sdb__vector_sort(struct planner *planner, struct op *child, const struct order *orders,
                            unsigned count, unsigned width);
/*
 * Plans the results, DISTINCT and ORDER BY over `input`. `collations` are those of DISTINCT. NULL:
 * row operators must do it, or planner->p has failed.
 */
struct op *sdb__vector_results(struct typed_query *query, struct op *input,
                               const uint8_t *collations);

/* Whether an operator is planned to produce vectors. Its standby plan may still produce rows. */
bool sdb__op_has_vectors(const struct op *op);
/* One use of a materialized CTE whose `select` does. *cte is NULL at first, and shared by all. */
struct op *sdb__op_vector_cte(struct planner *planner, struct op *select, struct vector_cte **cte);

/* Operators that are planned until sdb__group_end form a standby plan. */
struct group *sdb__vector_begin_standby(struct planner *planner);
/* Whether a group is part of a standby plan. */
bool sdb__vector_is_standby(const struct group *group);
/* Returns the rows of `typed`, or else those of `standby`. */
struct op *sdb__vector_finish(struct typed_query *query, struct op *typed, struct op *standby);

/*
 * Reads the next rows of an open operator as op->width vectors, which are valid until the next
 * call, or returns SDB_END. It continues after the rows that op_next has returned. SDB_NOTFOUND,
 * without a message: use op_next, because the operator is not the result of typed operators, or has
 * not returned a row yet.
 */
SDB_MUST_USE sdb_status sdb__op_next_vectors(struct op *op, const struct vector **out_columns,
                                             struct selection *out);
/* Whether sdb__op_next_vectors would read from the operator now. */
bool sdb__op_gives_vectors(const struct op *op);

#endif
