/* SPDX-License-Identifier: Apache-2.0 */
/* sql_locking.h: what the rest of the SQL core does for sdb/locking.h. */
#ifndef SDB_SQL_API_SQL_LOCKING_H
#define SDB_SQL_API_SQL_LOCKING_H

#include "sql-lite-frontend/schema/connection.h"

/*
 * Reads between these two calls do not tie the open transaction to its snapshots. That is right
 * for the schema and for planning, which are repeated if a new snapshot has another schema.
 */
unsigned sdb__locking_unread(const struct sdb_sql *sql);
void sdb__locking_keep_unread(struct sdb_sql *sql, unsigned unread);
/* sdb__stmt_plan. A transaction that has read nothing also finds names defined after its BEGIN. */
SDB_MUST_USE sdb_status sdb__locking_plan(struct sdb_stmt *s);

bool sdb__locking_is_exclusive(const struct database *d);
/* DATABASE_ANY means all databases, also those that are attached later. */
void sdb__locking_set_mode(struct sdb_sql *sql, int place, bool is_exclusive);

#endif
