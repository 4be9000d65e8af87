/* SPDX-License-Identifier: Apache-2.0 */
/*
 * migrate.h: when a table that an earlier release wrote changes to the current format.
 *
 *   statement                   stale results, NOCASE keys      old TIMESTAMP keys
 *   a read                      stay (stale_results.h)          stay (schema/time_keys.h)
 *   a write to the table        are migrated first              stay
 *   REINDEX, sdb upgrade        are migrated                    are migrated
 *
 * Which tables a statement writes is known only while it runs, because of triggers and foreign
 * keys. So a writer that meets a stale table fails with a *request*. The statement is undone, the
 * table is migrated, and the statement runs again.
 *
 * That must not repeat a side effect or an input. A statement that may have one first migrates all
 * tables that its triggers can write. Once it has had one, it writes to a stale table without
 * maintaining the stale indexes, and the table is migrated after the statement.
 */
#ifndef SDB_SQL_API_MIGRATE_H
#define SDB_SQL_API_MIGRATE_H

#include "sql-lite-frontend/api/migrate_all.h"
#include "sql-lite-frontend/api/session.h"

/* ---- migrate.c ---------------------------------------------------------------------------- */

/*
 * Called before a statement runs, if sql->schema has stale entries. Builds the indexes that a
 * conversion left empty, which changes no format. Fails only if the statement could not run either.
 */
SDB_MUST_USE sdb_status sdb__migrate_before(const struct sdb_stmt *stmt);
/* Changes one table, in the open transaction or else in its own. */
SDB_MUST_USE sdb_status sdb__migrate_table(struct sdb_sql *sql, struct table_request request);

/* ---- migrate_write.c ---------------------------------------------------------------------- */

/* Runs a statement that writes, again after each request. `write` must undo a failed statement. */
SDB_MUST_USE sdb_status sdb__migrate_around(struct sdb_stmt *stmt,
                                            sdb_status (*write)(struct sdb_stmt *stmt));
/* Called before a planned INSERT, UPDATE, DELETE or MERGE reads a row. */
SDB_MUST_USE sdb_status sdb__migrate_ahead(struct sdb_stmt *stmt);
/* Whether the running statement can be restarted for a request. */
bool sdb__migrate_may_request(const struct sdb_sql *sql);
/* Records a request, and returns the error with which the statement has to fail. */
SDB_MUST_USE sdb_status sdb__migrate_request(struct sdb_sql *sql, enum table_change change,
                                             const struct table *table, const struct index *index);
/* Called before a statement or a pass changes a table. */
SDB_MUST_USE sdb_status sdb__migrate_for_change(const struct changer *changer);
/*
 * Chooses the form of a new index, or of the primary key if that is NULL, and sets the feature bit
 * that it needs. *out_text is NULL for the old form, and otherwise the table's text. A TIMESTAMP
 * key is old if all others of its database are, or if a member of the cluster needs that.
 */
SDB_MUST_USE sdb_status sdb__migrate_new_key(const struct sdb_sql *sql, int database,
                                             const struct table *table, const struct index *index,
                                             const char **out_text);
/* Remembers the form of each database's keys, which ALTER TABLE may drop and create again. */
void sdb__migrate_note_alter(struct sdb_sql *sql);
/* Gives an index that is about to be filled the duplicates flag, if that was requested. */
SDB_MUST_USE sdb_status sdb__migrate_new_index(struct sdb_stmt *stmt, const struct definition *d);

#endif
