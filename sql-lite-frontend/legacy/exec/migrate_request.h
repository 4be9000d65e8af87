/* SPDX-License-Identifier: Apache-2.0 */
/* migrate_request.h: how a writer asks for a table to be migrated (legacy/api/migrate.h). */
#ifndef SDB_SQL_LEGACY_EXEC_MIGRATE_REQUEST_H
#define SDB_SQL_LEGACY_EXEC_MIGRATE_REQUEST_H

#include "sql-lite-frontend/exec/stmt_state.h"

/* Whether the running statement can be restarted for a request. */
bool sdb__migrate_may_request(const struct sdb_sql *sql);
/* Records a request, and returns the error with which the statement has to fail. */
SDB_MUST_USE sdb_status sdb__migrate_request(struct sdb_sql *sql, enum table_change change,
                                             const struct table *table, const struct index *index);

#endif
