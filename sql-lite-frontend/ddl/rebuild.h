/* SPDX-License-Identifier: Apache-2.0 */
/* rebuild.h: gives a table a definition that its stored rows or indexes do not fit. */
#ifndef SDB_SQL_DDL_REBUILD_H
#define SDB_SQL_DDL_REBUILD_H

#include "sql-lite-frontend/exec/stmt_state.h"

/* A column whose values are replaced by those of an SQL expression over the old row. */
struct conversion {
    int column;
    const char *text;
    const char *exact_type; /* as which the column must keep those values; may be NULL */
    bool is_standard;       /* the dialect of `text` */
};

/*
 * Copies `table`, of the connection's schema, to the CREATE TABLE `text`. That starts with the same
 * columns; further ones get their defaults. `conversion` may be NULL.
 */
SDB_MUST_USE sdb_status sdb__rebuild_table(struct sdb_stmt *stmt, const struct table *table,
                                           const char *text, const struct conversion *conversion);

/* Which rows of PRAGMA foreign_key_check count. A key without a unique parent key always does. */
enum orphans { ORPHANS_NONE, ORPHANS_OF_LAST_KEY };
/* Returns SDB_CONSTRAINT if `child` has such a row. `parent` may name the one table of interest. */
SDB_MUST_USE sdb_status sdb__check_orphans(struct sdb_stmt *stmt, const struct table *child,
                                           const char *parent, enum orphans which);
/* The same for each table of the whole `schema` that refers to `parent`. */
SDB_MUST_USE sdb_status sdb__check_children(struct sdb_stmt *stmt, const struct schema *schema,
                                            const struct table *parent, enum orphans which);

#endif
