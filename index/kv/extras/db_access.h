/* SPDX-License-Identifier: Apache-2.0 */
/* db_access.h: the permissions of an open database that is the source or the target of a copy. */
#ifndef SDB_INDEX_KV_EXTRAS_DB_ACCESS_H
#define SDB_INDEX_KV_EXTRAS_DB_ACCESS_H

#include <sdb/db.h>
#include <stdbool.h>
#include <sys/stat.h>

/* False if the database is not in a local file. */
bool sdb__db_stat_file(const sdb_db *db, struct stat *out);

/* sdb__access_narrow for the database's file, and for the files beside it that hold its data. */
SDB_MUST_USE sdb_status sdb__db_narrow_access(const sdb_db *db, const struct stat *source);

#endif
