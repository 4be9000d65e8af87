/* SPDX-License-Identifier: Apache-2.0 */
/*
 * value_guards.h: finds the rows in which a query needs a column's value.
 *
 * If a column is read only in branches of CASE, iif() or coalesce(), and its own row decides which
 * branch is taken, those conditions make a *guard*:
 *
 *     CASE WHEN kind = 1 THEN title ELSE upper(body) END       the query
 *     CASE WHEN kind = 1 THEN 0 ELSE 1 END                     the guard of body
 *
 * A scan computes it for rows whose value is stored in chunks, and loads only those that pass.
 *
 * Invariant: wherever the query computes a condition, its guard has computed the same value.
 */
#ifndef SDB_SQL_EXEC_COMPILE_VALUE_GUARDS_H
#define SDB_SQL_EXEC_COMPILE_VALUE_GUARDS_H

#include "sql-lite-frontend/parse/parse.h"

struct value_guard {
    const struct value_guard *next;
    int column;
    struct expr *condition; /* it is speculative (compile.h) */
};

/* The guards of the columns of `source`. NULL: there are none, or `p` has failed. */
const struct value_guard *sdb__value_guards(struct parse *p, const struct select *core,
                                            const struct source *source);

#endif
