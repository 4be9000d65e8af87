/* SPDX-License-Identifier: Apache-2.0 */
/* alter_constraint.h: the forms of ALTER TABLE that change a constraint, default or type. */
#ifndef SDB_SQL_ALTER_CONSTRAINT_H
#define SDB_SQL_ALTER_CONSTRAINT_H

#include "sql-lite-frontend/exec/stmt_state.h"

/* Runs the statement on `table`, whose DDL lock the transaction holds. */
SDB_MUST_USE sdb_status sdb__alter_constraint(struct sdb_stmt *stmt, const struct table *table);

/*
 * Returns SDB_CONSTRAINT if a row of `table` has NULL in `column` or, when `column` is NULL, fails
 * `check` (redefine.c).
 */
SDB_MUST_USE sdb_status sdb__redefine_validate_rows(struct sdb_stmt *stmt,
                                                    const struct table *table, const char *column,
                                                    const struct check *check);
/* Replaces the table's CREATE TABLE text, if its rows and indexes fit the new one (redefine.c). */
SDB_MUST_USE sdb_status sdb__redefine_table(struct sdb_stmt *stmt, const struct table *table,
                                            const char *text);

#endif
