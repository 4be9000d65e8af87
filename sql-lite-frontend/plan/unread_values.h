/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unread_values.h: keeps scans from loading large values that a subquery or CTE only passes on.
 *
 * A column whose value no reader needs is marked `is_unread`, from the outside inwards. It stays in
 * use, so that the plan, and with it the order of rows, stays the same.
 */
#ifndef SDB_SQL_PLAN_UNREAD_VALUES_H
#define SDB_SQL_PLAN_UNREAD_VALUES_H

#include "sql-lite-frontend/parse/parse.h"

/* Marks the columns of the sources of `select` that go only into unused or unread `results`. */
void sdb__skip_unread_values(struct parse *p, const struct select *select,
                             const struct fact *results);
/* Marks the columns of the CTEs of `owner` that none of their readers needs. */
void sdb__note_unread_cte_columns(struct parse *p, struct select *owner);

#endif
