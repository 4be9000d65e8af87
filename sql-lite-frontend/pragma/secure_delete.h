/* SPDX-License-Identifier: Apache-2.0 */
/* secure_delete.h: a connection's part in secure delete (index/kv/core/erasure.h). */
#ifndef SDB_SQL_PRAGMA_SECURE_DELETE_H
#define SDB_SQL_PRAGMA_SECURE_DELETE_H

#include "sql-lite-frontend/schema/connection.h"

enum { SECURE_DELETE_OFF, SECURE_DELETE_ON, SECURE_DELETE_FAST };

/*
 * Sets the level of one database, or of all with DATABASE_ANY. One whose files cannot be erased
 * keeps its level. A failure changes none.
 */
SDB_MUST_USE sdb_status sdb__secure_delete_set(struct sdb_sql *sql, int place, uint8_t level);
/* The same for the pragma. It also opens the models, so that sdb_checkpoint finds them. */
SDB_MUST_USE sdb_status sdb__secure_delete_pragma(struct sdb_sql *sql, int place, uint8_t level);
/* Before a database is detached or the connection closes: erases what the connection deleted. */
void sdb__secure_delete_before_close(struct sdb_sql *sql, int place);
/* Opens all data models of a database. If some fail, it returns the first failure. */
SDB_MUST_USE sdb_status sdb__secure_delete_open_models(struct sdb_sql *sql, int place);

/* One erasure at any level. A delay or failure is a warning, unless its checkpoint fails. */
SDB_MUST_USE sdb_status sdb__secure_delete_erase(struct sdb_sql *sql, int place);
/* The same within sdb_vacuum, where only a delay is a warning. */
SDB_MUST_USE sdb_status sdb__secure_delete_vacuum(struct sdb_sql *sql, int place,
                                                  sdb_progress_fn progress, void *context);

/* PRAGMA wal_checkpoint for one database, all (DATABASE_ANY) or none (DATABASES_MOST). */
SDB_MUST_USE sdb_status sdb__checkpoint_run(struct sdb_sql *sql, int place);
/* True if the last one has left deleted data in a database. */
bool sdb__checkpoint_is_busy(const struct sdb_sql *sql);
/* Its row. A checkpoint leaves nothing in the log; NOOP passes the database whose log it counts. */
struct select *sdb__checkpoint_answer(struct parse *p, sdb_db *db);

#endif
