/* SPDX-License-Identifier: Apache-2.0 */
/* migrate_all.h: the explicit migration of all tables (migrate.c), for sdb upgrade. */
#ifndef SDB_SQL_LEGACY_API_MIGRATE_ALL_H
#define SDB_SQL_LEGACY_API_MIGRATE_ALL_H

#include <sdb/sql.h>

/* Also tries keys with equal rows again. Returns the last error: SDB_CONSTRAINT if such remain. */
SDB_MUST_USE sdb_status sdb__migrate_all(sdb_sql *sql);

#endif
