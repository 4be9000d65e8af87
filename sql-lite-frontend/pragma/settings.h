/* SPDX-License-Identifier: Apache-2.0 */
/* settings.h: what PRAGMA sets and returns. */
#ifndef SDB_SQL_PRAGMA_SETTINGS_H
#define SDB_SQL_PRAGMA_SETTINGS_H

#include "sql-lite-frontend/schema/connection.h"

/* PRAGMA cache_size. `place` is DATABASES_MOST if it names no database. */
SDB_MUST_USE sdb_status sdb__session_set_cache(struct sdb_sql *sql, int place, int64_t size);
/* PRAGMA mmap_size. DATABASE_ANY means all databases, also those that are attached later. */
SDB_MUST_USE sdb_status sdb__session_set_mmap(struct sdb_sql *sql, int place, uint64_t bytes);
/* PRAGMA shrink_memory: frees cached plans, spare blocks, and the pages of its databases. */
void sdb__session_release_memory(struct sdb_sql *sql);
/* One of them, of that database; 0: it has not been set (func_verify.c). */
SDB_MUST_USE sdb_status sdb__setting_read(const struct run *run, int64_t place, sdb_slice name,
                                          struct value *out);
/* That, or another one that is told when a PRAGMA runs; NULL: there is none (settings.c). */
SDB_MUST_USE sdb_status sdb__setting_tell(const struct run *run, int64_t place, sdb_slice name,
                                          struct value *out);
/* Does a PRAGMA change one that is kept? */
bool sdb__session_keeps(const struct statement *pragma);
/* PRAGMA (settings.c) changes a setting of the connection, or of the database; what it answers. */
SDB_MUST_USE sdb_status sdb__session_set(struct sdb_sql *sql, const struct statement *pragma);
struct select *sdb__session_pragma(const struct sdb_sql *sql, struct parse *p,
                                   const struct statement *pragma);

/* PRAGMA locking_mode */
bool sdb__locking_is_exclusive(const struct database *d);
/* DATABASE_ANY means all databases, also those that are attached later. */
void sdb__locking_set_mode(struct sdb_sql *sql, int place, bool is_exclusive);

#endif
