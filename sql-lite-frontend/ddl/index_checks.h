/* SPDX-License-Identifier: Apache-2.0 */
/* index_checks.h: what CREATE INDEX and DROP INDEX need to know about a table. */
#ifndef SDB_SQL_DDL_INDEX_CHECKS_H
#define SDB_SQL_DDL_INDEX_CHECKS_H

#include "sql-lite-frontend/exec/nested.h"

/* Fails if a column of a new index has a failed value (resolve/failed_values.h). */
SDB_MUST_USE sdb_status sdb__index_check_values(struct sdb_sql *sql, const struct table *table,
                                                const struct index *index);

/* Whether `d` names the primary key of a WITHOUT ROWID table, which has no entry of its own. */
bool sdb__index_is_table_key(struct sdb_stmt *stmt, const struct definition *d);

#endif
