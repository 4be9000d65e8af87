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
#ifndef SDB_SQL_LEGACY_API_MIGRATE_H
#define SDB_SQL_LEGACY_API_MIGRATE_H

#include "sql-lite-frontend/legacy/api/migrate_all.h"
#include "sql-lite-frontend/api/session.h"

/* Changes one table, in the open transaction or else in its own. */
SDB_MUST_USE sdb_status sdb__migrate_table(struct sdb_sql *sql, struct table_request request);

/* The slow paths of the two functions below. */
SDB_MUST_USE sdb_status sdb__migrate_before(const struct sdb_stmt *stmt);
SDB_MUST_USE sdb_status sdb__migrate_for_plan(struct sdb_stmt *stmt,
                                              sdb_status (*replan)(struct sdb_stmt *stmt));

/*
 * Called before a statement runs. Builds the indexes that a conversion left empty, which changes
 * no format. Fails only if the statement could not run either.
 */
static inline sdb_status migrate_before(const struct sdb_stmt *stmt)
{
    return stmt->sql->schema->stale_entries && !stmt->caller ? sdb__migrate_before(stmt) : SDB_OK;
}

/*
 * Called in a statement's transactions, before its plan reads a row. Verifies the stale results
 * that the plan reads, and calls `replan` if one differs. For a write, it may fail with a request.
 */
static inline sdb_status migrate_for_plan(struct sdb_stmt *stmt,
                                          sdb_status (*replan)(struct sdb_stmt *stmt))
{
    return stmt->run.assumptions || stmt->sql->schema->stale_entries
               ? sdb__migrate_for_plan(stmt, replan) : SDB_OK;
}

/* Runs a statement that writes, again after each request. `write` must undo a failed statement. */
SDB_MUST_USE sdb_status sdb__migrate_around(struct sdb_stmt *stmt,
                                            sdb_status (*write)(struct sdb_stmt *stmt));

#endif
