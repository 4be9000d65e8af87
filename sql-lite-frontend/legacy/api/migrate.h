/* SPDX-License-Identifier: Apache-2.0 */
/*
 * migrate.h: brings outdated tables, indexes and views up to date (schema/outdated.h).
 *
 * It runs when a connection prepares its first statement, not when the file is opened, because the
 * program registers its functions and collations in between. What cannot be stored is left to
 * adopt.h.
 */
#ifndef SDB_SQL_LEGACY_API_MIGRATE_H
#define SDB_SQL_LEGACY_API_MIGRATE_H

#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/legacy/api/migrate_all.h"

/* A new function or setting can let a migration succeed that has failed. */
static inline bool migration_is_due(const struct sdb_sql *sql)
{
    return sql->schema->outdated_entries && sql->schema->migration_tried != sql->settings + 1;
}

/* Migrates what it can, if `stmt` allows a write now. Fails only if that could not run either. */
SDB_MUST_USE sdb_status sdb__migrate_before(const struct sdb_stmt *stmt);
/* Like sdb__migrate_all, but returns only the failures of what the REINDEX statement names. */
SDB_MUST_USE sdb_status sdb__migrate_for_reindex(struct sdb_sql *sql, const struct statement *s);
/* Lets the unique index or primary key with this entry hold equal rows, for a dump. */
SDB_MUST_USE sdb_status sdb__migrate_allow_equal(struct sdb_sql *sql, int database, uint32_t id);

#endif
