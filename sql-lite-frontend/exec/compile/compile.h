/* SPDX-License-Identifier: Apache-2.0 */
/* compile.h: compiles resolved expressions into code (expr/code.h). */
#ifndef SDB_SQL_EXEC_COMPILE_COMPILE_H
#define SDB_SQL_EXEC_COMPILE_COMPILE_H

#include "sql-lite-frontend/exec/op.h"

/* Compiles a resolved expression. *out is the planner's memory. */
SDB_MUST_USE sdb_status sdb__compile(struct planner *planner, const struct expr *x,
                                     const struct scope *scope, struct code **out);
/* Reads what `code` has computed, for the rows that it was run for. NULL: planning has failed. */
struct code *sdb__code_result(struct planner *planner, const struct code *code);
/* For what it needs of the rows that `outer` has, which may be NULL. */
struct cells *sdb__cells_within(struct planner *planner, struct cells *outer);
/* The column of a source, in a batch or in rows outside; NULL: there is none. */
const struct binding *sdb__scope_find(struct planner *planner, const struct scope *scope,
                                      int source, int column);
/* Codes for a list of expressions; NULL: one of them failed. */
struct code **sdb__plan_codes(struct planner *planner, const struct items *list, unsigned extra,
                              const struct scope *scope);

/*
 * Whether `x` may also be computed for rows that the query would not compute it for, provided that
 * its errors are ignored. The program cannot tell that this has happened.
 */
bool sdb__expr_may_speculate(const struct expr *x);

/* When a node is run whose arguments are the same for all rows. */
enum when { WHEN_EACH_ROW, WHEN_EACH_BATCH, WHEN_PLANNED /* at once, if they are constants */ };
/* Gives a node its loop, and room for what it computes. */
SDB_MUST_USE sdb_status sdb__code_finish(struct planner *planner, struct code *code, code_fn loop,
                                         enum when when);

#endif
