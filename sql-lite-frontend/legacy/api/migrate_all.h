/* SPDX-License-Identifier: Apache-2.0 */
/* migrate_all.h: the explicit migration of all tables (migrate.c), for REINDEX and sdb upgrade. */
#ifndef SDB_SQL_LEGACY_API_MIGRATE_ALL_H
#define SDB_SQL_LEGACY_API_MIGRATE_ALL_H

#include <sdb/sql.h>

struct statement;

/*
 * Migrates all tables. For REINDEX, it also rebuilds the indexes that `s` selects; otherwise `s` is
 * NULL. SDB_CONSTRAINT: a UNIQUE index has duplicate keys.
 */
SDB_MUST_USE sdb_status sdb__migrate_reindex(struct sdb_sql *sql, const struct statement *s);

/* `pending` is the set of the formats that sdb__migrate_reindex would end (old_formats.h). */
typedef sdb_status (*pending_fn)(void *context, const char *table, unsigned pending);
/* Calls `fn` for each table that has something pending. It reads only the schema. */
SDB_MUST_USE sdb_status sdb__migrate_list(struct sdb_sql *sql, pending_fn fn, void *context);

#endif
