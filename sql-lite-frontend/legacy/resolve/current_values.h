/* SPDX-License-Identifier: Apache-2.0 */
/*
 * current_values.h: reads the generated columns of a table that awaits its migration.
 *
 * A reference to such a column becomes its expression, so no operator knows of old results.
 */
#ifndef SDB_SQL_LEGACY_RESOLVE_CURRENT_VALUES_H
#define SDB_SQL_LEGACY_RESOLVE_CURRENT_VALUES_H

#include "sql-lite-frontend/resolve/resolve.h"

/*
 * Whether an unresolved expression is lower or upper of a TEXT column. No release has changed those
 * results, and programs replace the two functions to handle all of Unicode.
 */
bool sdb__expr_only_changes_case(const struct table *table, const struct expr *x);
/*
 * Whether a generated column is never computed again. Its values may depend on the program, the
 * clock or the time zone, or be a parent key, whose children would then belong to another row.
 * The schema must be whole.
 */
bool sdb__column_keeps_values(const struct schema *schema, const struct table *table,
                              unsigned column);
/* SDB_INVALID: an expression of the table, which may be NULL, needs what the connection lacks. */
SDB_MUST_USE sdb_status sdb__definition_check(const struct schema *schema,
                                              const struct table *table, const struct expr *x);
/* `x` is a column of `source`, whose table is stale. Returns whether it has been replaced. */
bool sdb__current_value_resolve(struct resolver *r, struct expr *x, const struct source *source);

#endif
