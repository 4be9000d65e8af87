/* SPDX-License-Identifier: Apache-2.0 */
/* plan.h: plans the parts of a SELECT. select/plan_select.h puts them together. */
#ifndef SDB_SQL_PLAN_PLAN_H
#define SDB_SQL_PLAN_PLAN_H

#include "sql-lite-frontend/exec/compile/compile.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/schema/connection.h"

static inline bool planner_optimizes(const struct planner *planner, enum optimization which)
{
    return session_optimizes(planner->run->sql, which);
}

/* The distinct values of source->among. `outer` has the rows that they depend on; may be NULL. */
struct op *sdb__op_among(struct planner *planner, const struct source *source, struct cells *outer);

/* ORDER BY of a compound, whose terms are numbers of columns. NULL: planner->p knows. */
const struct order *sdb__plan_orders(struct planner *planner, const struct select *select);
/* LIMIT and OFFSET, if it has them. */
struct op *sdb__plan_limit(struct planner *planner, struct op *op, const struct select *select,
                           struct cells *cells);
/* The same, but it also returns the rows before the offset. */
struct op *sdb__plan_first_rows(struct planner *planner, struct op *op, const struct select *select,
                                struct cells *cells);
/* Whether the plan is stale: a table has grown tenfold, or a key range has changed in size. */
bool sdb__planner_outgrown(const struct planner *planner);
/* Whether the bound parameters call for another plan: by a pattern, a range's size or a LIMIT. */
bool sdb__planner_misled(const struct planner *planner);
/* About how many rows a table has (table->rows), and how many share the first columns of a key. */
uint64_t sdb__estimate_rows(struct table *table);
double sdb__estimate_partial(const struct index *index); /* rows in it */
double sdb__estimate_alike(struct planner *planner, const struct table *table,
                           const struct index *index, unsigned count);

/*
 * FROM and WHERE: columns are those of the sources that are used. *out_ordered: their rows come as
 * ORDER BY wants them.
 */
struct op *sdb__plan_from(struct planner *planner, struct select *core, struct cells *cells,
                          bool *out_ordered);

/* Rows of WITH, for each of its uses. `once`: this one is opened no more than once. */
struct op *sdb__op_with(struct planner *planner, struct with *with, int number, bool once,
                        struct cells *outer);
/* Takes what it can of the selects in a core's FROM into it (plan_views.c). False: p has failed. */
bool sdb__plan_views(struct planner *planner, struct select *core);
/* Pushes the LIMIT of `core` into its only source, if that is a subquery (plan_pushdown.c). */
void sdb__plan_push_limit(struct planner *planner, const struct select *core);
/* Whether a LIMIT or OFFSET, which may be NULL, is cheap and the same each time it is evaluated. */
bool sdb__limit_is_fixed(const struct expr *x);
/* Has the select of an EXISTS read no columns for its result. p->status. */
void sdb__plan_exists(struct parse *p, struct select *core);

/* The `plan` of a row_generator must call this for each table that its operator reads. */
void sdb__planner_note_read(struct planner *planner, struct table *table);
/*
 * Whether a table has doubled or halved since it was planned (estimate.c). Each of the texts that
 * share a plan would get a new one, so this is stricter than sdb__planner_outgrown.
 */
bool sdb__planner_has_resized_table(const struct planner *planner);

#endif
