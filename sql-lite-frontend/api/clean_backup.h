/* SPDX-License-Identifier: Apache-2.0 */
/* clean_backup.h: what erasures and clean copies need to know of the SQL schema. */
#ifndef SDB_SQL_API_CLEAN_BACKUP_H
#define SDB_SQL_API_CLEAN_BACKUP_H

#include <sdb/sql.h>

/* Opens the data models of the database's tables and indexes, and changes nothing. */
SDB_MUST_USE sdb_status sdb__sql_open_models(sdb_db *db);

/*
 * For a dump of stored entries: opens a temporary copy whose entries have no deleted rows
 * (index/kv/extras/clean_copy.h). SDB_END: those of `db` have none either.
 */
SDB_MUST_USE sdb_status sdb__sql_open_clean_copy(sdb_db *db, sdb_progress_fn progress,
                                                 void *context, sdb_db **out_copy);

/* What VACUUM of the main database does after sdb_kinds_vacuum, with the progress of sdb_vacuum. */
SDB_MUST_USE sdb_status sdb__sql_vacuum_and_erase(sdb_sql *sql, sdb_progress_fn progress,
                                                  void *context);

#endif
