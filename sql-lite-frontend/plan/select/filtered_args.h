/* SPDX-License-Identifier: Apache-2.0 */
/*
 * filtered_args.h: keeps an aggregate from computing its arguments for rows that FILTER rejects.
 *
 * A computed argument gets a *guard*, CASE WHEN filter THEN argument END, so that operators may
 * still compute all arguments for whole batches.
 *
 * Row code computes the filter once, and its guards read that result. In a pipeline each guard
 * computes the filter again, so a filter whose calls the program could observe is left to row code.
 */
#ifndef SDB_SQL_PLAN_SELECT_FILTERED_ARGS_H
#define SDB_SQL_PLAN_SELECT_FILTERED_ARGS_H

#include "sql-lite-frontend/exec/compile/compile.h"

/* The arguments and ORDER BY terms of a call, with their guards. The call stays unchanged. */
struct items sdb__guarded_args(struct parse *p, const struct expr *call);
/* Whether a pipeline may compute the guards of a call. */
bool sdb__guards_allow_vectors(const struct expr *call);
/* Compiles one of those arguments. The operator must run `filter`, which may be NULL, before it. */
SDB_MUST_USE sdb_status sdb__compile_guarded(struct planner *planner, const struct expr *arg,
                                             const struct code *filter, const struct scope *scope,
                                             struct code **out);
/* Whether computing an argument for a rejected row is cheap, and has no effect but an error. */
bool sdb__guard_may_be_skipped(const struct expr *guard);

#endif
