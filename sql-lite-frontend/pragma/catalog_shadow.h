/* SPDX-License-Identifier: Apache-2.0 */
/* catalog_shadow.h: what the drop-in library's catalog says of SQLite's shadow tables. */
#ifndef SDB_SQL_PRAGMA_CATALOG_SHADOW_H
#define SDB_SQL_PRAGMA_CATALOG_SHADOW_H

#include "sql-lite-frontend/schema/schema.h"

struct shadow_table {
    struct shadow_table *next;
    const char *name, *text;
};

/* Columns of one that has the only copy of some data, and cannot be read: a dump then fails. */
#define SHADOW_UNREADABLE "(missing /* sdb cannot show this table; copy with .backup */)"

/* Adds OWNER_suffix to a list, unless a real table has that name. `columns` starts with "(". */
void sdb__shadow_add(struct parse *p, const struct schema *schema, const struct table *owner,
                     const char *suffix, const char *columns, struct shadow_table **list);

/* The shadow tables that sqlite_schema lists after a table, for the statement in `p`. */
const struct shadow_table *sdb__shadow_listed(struct parse *p, const struct schema *schema,
                                              const struct table *owner);

/* The definition of a shadow table, for PRAGMA table_info; or NULL. */
struct table *sdb__shadow_definition(struct parse *p, const struct schema *schema, int database,
                                     const char *name);

#endif
