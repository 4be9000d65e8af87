/* SPDX-License-Identifier: Apache-2.0 */
/* sql_locking.h: what the rest of the SQL core does for sdb/locking.h. */
#ifndef SDB_SQL_API_SQL_LOCKING_H
#define SDB_SQL_API_SQL_LOCKING_H

#include "index/kv/core/priority.h"
#include "sql-lite-frontend/schema/connection.h"

/*
 * For a statement that is about to write in an open transaction. If that has read nothing yet, it
 * waits for another transaction's priority and moves behind its commit, to avoid a conflict.
 */
SDB_MUST_USE sdb_status sdb__locking_await_priority(struct sdb_stmt *s);
/* Lets what stops the statement also end the thread's waits for priority. Returns the old watch. */
struct priority_watch sdb__locking_watch(struct sdb_stmt *s);
/* The databases that a planned statement reads, with a bit for each place. */
unsigned sdb__locking_reads(const struct sdb_stmt *s);
/* sdb__stmt_plan. A transaction that has read nothing also finds names defined after its BEGIN. */
SDB_MUST_USE sdb_status sdb__locking_plan(struct sdb_stmt *s);

#endif
