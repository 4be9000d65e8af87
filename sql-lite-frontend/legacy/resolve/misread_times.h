/* SPDX-License-Identifier: Apache-2.0 */
/*
 * misread_times.h: finds the CHECK constraints and generated columns that take a time for a number.
 *
 * In SQLite's dialect, a definition keeps SQLite's meaning where a query would fail, so that
 * `stop - start < 3600` subtracts two years. A new definition of that kind is refused. One that a
 * release has stored still computes what it did, and writing to its table gives a warning.
 */
#ifndef SDB_SQL_LEGACY_RESOLVE_MISREAD_TIMES_H
#define SDB_SQL_LEGACY_RESOLVE_MISREAD_TIMES_H

#include "sql-lite-frontend/exec/stmt_state.h"

/*
 * After CREATE TABLE or ALTER TABLE has stored `d`, and the schema has been reloaded. SDB_INVALID:
 * one of the statement's own expressions misreads a time. A dump gets a warning; a copy, nothing.
 */
SDB_MUST_USE sdb_status sdb__misread_times_refuse(struct sdb_stmt *stmt,
                                                  const struct definition *d);
/* Whether a stored table has such a definition. Failures go to `p`. */
bool sdb__misread_times_find(struct parse *p, const struct schema *schema,
                             const struct table *table);
/* Gives the warning, while an INSERT or UPDATE of `table` is planned. Failures go to `p`. */
void sdb__misread_times_warn(struct parse *p, const struct schema *schema,
                             const struct table *table);

#endif
