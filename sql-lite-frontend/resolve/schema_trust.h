/* SPDX-License-Identifier: Apache-2.0 */
/*
 * schema_trust.h: what stored SQL may use.
 *
 * Stored SQL is text from a database other than temp: a view, a trigger, an expression of a table
 * or an index, a scheduled job, or a query that a virtual table builds from its arguments. It can
 * never use a direct-only function or table, a function with side effects, or another database.
 * With PRAGMA trusted_schema = OFF it also cannot use a program's functions and modules unless they
 * are innocuous, nor the pragma_ tables.
 *
 * These rules apply while names are resolved, and a violation fails r->p. A change of the setting
 * makes every statement plan again, including cached and nested ones.
 */
#ifndef SDB_SQL_RESOLVE_SCHEMA_TRUST_H
#define SDB_SQL_RESOLVE_SCHEMA_TRUST_H

#include "sql-lite-frontend/resolve/resolve.h"

struct own_function;

/* `core` is the query that has the call, or NULL for a table function. */
void sdb__trust_function(struct resolver *r, const struct own_function *function,
                         const struct select *core, uint32_t at);
/* For a virtual table that is connected. */
void sdb__trust_virtual_table(struct resolver *r, const struct table *table, uint32_t at);
/* For a source that is one of the pragma_ tables. */
void sdb__trust_pragma_table(struct resolver *r, const struct source *source);
/* For a source whose name is qualified by a database. */
void sdb__trust_database(struct resolver *r, const struct source *source);

/* Whether PRAGMA integrity_check must skip a CHECK because it has side effects. If so, it warns. */
bool sdb__trust_skips_check(const struct schema *schema, const struct table *table,
                            const struct check *check);

#endif
