/* SPDX-License-Identifier: Apache-2.0 */
/* reindex_statement.h: REINDEX. */
#ifndef SDB_SQL_API_REINDEX_STATEMENT_H
#define SDB_SQL_API_REINDEX_STATEMENT_H

#include <sdb/sql.h>

struct statement;

/*
 * Migrates all outdated data, and then rebuilds the indexes and drifting views that `s` selects,
 * each table in one step. A failure does not stop the other tables, and the last one is returned.
 */
SDB_MUST_USE sdb_status sdb__reindex_run(struct sdb_sql *sql, const struct statement *s);

#endif
