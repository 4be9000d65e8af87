/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expr_effects.h: what a resolved expression may do besides returning a value.
 *
 * The search looks into subqueries and into CTEs that are inlined. It ignores the body of a
 * materialized CTE, which runs once for the statement whatever reads it.
 */
#ifndef SDB_SQL_PLAN_EXPR_EFFECTS_H
#define SDB_SQL_PLAN_EXPR_EFFECTS_H

#include <stdbool.h>

struct expr;

/*
 * Whether it calls a function that validates its input, such as a typed cast of text, a JSON
 * function or a user-defined one. Queries protect such calls by other conditions, so a plan must
 * not compute them for additional rows. Overflow and size limits do not count.
 */
bool sdb__expr_may_reject(const struct expr *x);

#endif
