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

#include "engine/base/inline.h"
#include "sql-lite-frontend/legacy/api/migrate_all.h"
#include "sql-lite-frontend/legacy/dml/dump_rows.h"
#include "sql-lite-frontend/api/session.h"

/* Changes one table, in the open transaction or else in its own. */
SDB_MUST_USE sdb_status sdb__migrate_table(struct sdb_sql *sql, struct table_request request);

/*
 * Called before a statement runs, if migrate_concerns_start. Builds the indexes that a conversion
 * left empty, which changes no format. Fails only if the statement could not run either.
 */
SDB_MUST_USE sdb_status sdb__migrate_before(const struct sdb_stmt *stmt);

static inline bool migrate_concerns_start(const struct sdb_stmt *stmt)
{
    return stmt->sql->schema->stale_entries && !stmt->caller;
}

static inline bool migrate_concerns_plan(const struct sdb_stmt *stmt)
{
    return stmt->run.assumptions || stmt->sql->schema->stale_entries;
}

/* The slow paths of the two functions below. */
SDB_MUST_USE sdb_status sdb__migrate_for_plan(struct sdb_stmt *stmt,
                                              sdb_status (*replan)(struct sdb_stmt *stmt));
bool sdb__migrate_is_left_to_caller(const struct sdb_sql *sql);
SDB_MUST_USE sdb_status sdb__migrate_after(struct sdb_stmt *stmt,
                                           sdb_status (*write)(struct sdb_stmt *stmt),
                                           sdb_status status);

/*
 * Called in a statement's transactions, before its plan reads a row. Verifies the stale results
 * that the plan reads, and calls `replan` if one differs. For a write, it may fail with a request.
 */
static inline sdb_status migrate_for_plan(struct sdb_stmt *stmt,
                                          sdb_status (*replan)(struct sdb_stmt *stmt))
{
    return migrate_concerns_plan(stmt) ? sdb__migrate_for_plan(stmt, replan) : SDB_OK;
}

static inline void migrate_end_statement(struct migration_state *state)
{
    state->request.change = TABLE_UNCHANGED;
    state->may_restart = state->is_dump_statement = false;
    state->new_index_changes = state->old_time_databases = 0;
}

/* Runs a statement that writes, again after each request. `write` must undo a failed statement. */
static INLINE sdb_status migrate_around(struct sdb_stmt *stmt,
                                        sdb_status (*write)(struct sdb_stmt *stmt))
{
    struct sdb_sql *sql = stmt->sql;
    struct migration_state *state = &sql->migration;

    if ((sql->depth || sql->running > 1) && sdb__migrate_is_left_to_caller(sql)) return write(stmt);
    if (SELDOM(state->dump.mode != DUMP_NONE)) sdb__dump_note_statement(stmt);
    state->may_restart = true;
    state->effects = sql->effects;
    const sdb_status status = write(stmt);

    if (SELDOM(status != SDB_OK || state->deferred.change))
        return sdb__migrate_after(stmt, write, status);
    migrate_end_statement(state);
    return SDB_OK;
}

#endif
