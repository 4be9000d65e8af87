/* SPDX-License-Identifier: Apache-2.0 */
/* vector_planner.h: plans a SELECT as a pipeline of vectors (batch/typed_query.h). */
#ifndef SDB_SQL_PLAN_SELECT_VECTOR_PLANNER_H
#define SDB_SQL_PLAN_SELECT_VECTOR_PLANNER_H

#include "sql-lite-frontend/ops/vector_operators.h"
#include "sql-lite-frontend/plan/plan_from.h"

/*
 * Whether a SELECT has a vector source, and no feature has a better plan for it. Its views must
 * have been flattened, and the features must not have rewritten it yet.
 */
bool sdb__vector_may_run(struct planner *planner, struct select *core);
/*
 * Decides whether one pipeline runs such a SELECT. If so, *out_copy is the copy to plan. NULL: row
 * operators join its sources, of which one may now be a pipeline; or planner->p has failed. Its
 * only operators are lines of EXPLAIN that give the reasons.
 */
struct typed_query *sdb__vector_analyze(struct planner *planner, struct select *core,
                                        struct cells *cells, struct select **out_copy);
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

/* ---- vector_explain.c --------------------------------------------------------------------- */

/* Adds a line to EXPLAIN that says why row operators do a part. Both strings must last. */
void sdb__vector_explain_rows(struct planner *planner, const char *part, const char *reason);
/* The same for a source that is joined outside the pipeline. */
void sdb__vector_explain_source(struct planner *planner, const struct source *source,
                                const char *reason);
/* The same, with the reason why an expression has no nodes. */
void sdb__vector_explain_expression(struct planner *planner, const char *part,
                                    const struct expr *x);

/* ---- vector_unnest.c ---------------------------------------------------------------------- */

/* Adds the conjuncts of WHERE to query->from, and turns the subqueries in them into relations. */
void sdb__vector_add_where(struct typed_query *query, struct expr *where);
/*
 * Makes a correlated SELECT of aggregates search the groups of an uncorrelated subquery. False: it
 * is unchanged, because it has another form, or planner->p has failed.
 */
bool sdb__vector_group_once(struct planner *planner, struct select *core, struct cells *cells);

/* ---- vector_compile.c --------------------------------------------------------------------- */

/* Whether an expression compiles without a NODE_ROW. */
bool sdb__vector_can_compile(const struct typed_query *query, const struct expr *x);
/* Whether it compiles at all, and its values can be compared without the connection. */
bool sdb__vector_can_evaluate(const struct expr *x);
/* These return NULL if planner->p has failed. */
struct node *sdb__vector_compile(struct typed_query *query, const struct expr *x);
struct node *sdb__vector_column(struct typed_query *query, unsigned relation, int column);
/* Makes `into` also check `other`, if both are ranges of one column. */
bool sdb__vector_merge_ranges(struct typed_query *query, struct node *into, struct node *other);

/* ---- vector_build.c ----------------------------------------------------------------------- */

/* Whether a term is an equality between relations, which may serve as the key of a join. */
static inline bool is_join_equality(const struct term *t)
{
    return (is_op(t->expr, OP_EQ) || is_op(t->expr, OP_IS)) && t->sides[0] && t->sides[1] &&
           !(t->sides[0] & t->sides[1]);
}

/* The relation whose scan can check a term; -1: there is none. */
int sdb__vector_local_relation(const struct typed_query *query, const struct term *t);

/* Gives an operator `width` columns with room for a batch of rows. False: planner->p has failed. */
bool sdb__vector_give_columns(struct planner *planner, struct op *op, unsigned width);

/* ---- vector_results.c --------------------------------------------------------------------- */

/*
 * A stream operator that computes expressions over the columns of `input`, which is root->op or a
 * stream operator above it, and must have no other user. Only rows that pass `filter` are returned;
 * it may be NULL. NULL: planner->p has failed, or an expression cannot be compiled; then `input` is
 * unchanged.
 */
struct op *sdb__vector_project(struct typed_query *root, struct op *input,
                               struct expr *const *exprs, unsigned count, struct expr *filter);

#endif
