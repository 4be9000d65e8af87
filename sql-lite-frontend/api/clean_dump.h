/* SPDX-License-Identifier: Apache-2.0 */
/* clean_dump.h: the stored entries of a snapshot without deleted rows, for a binary dump. */
#ifndef SDB_SQL_API_CLEAN_DUMP_H
#define SDB_SQL_API_CLEAN_DUMP_H

#include <sdb/kv.h>

struct clean_dump;

/*
 * Prepares to read the keyspace `name` as the read transaction `txn` sees it, or all if that is
 * NULL. *out_dump is NULL if none needs cleaning. `progress` may be NULL, and can only cancel.
 * SDB_FULL: the temporary folder has no room (sdb__temporary_db_open). `txn` outlasts a failure.
 */
SDB_MUST_USE sdb_status sdb__clean_dump_open(sdb_db *db, sdb_txn *txn, const char *name,
                                             sdb_progress_fn progress, void *context,
                                             struct clean_dump **out_dump);
/* Replaces a keyspace and `txn` by those to read instead, if it needs that. `dump` may be NULL. */
void sdb__clean_dump_redirect(const struct clean_dump *dump, sdb_txn **txn,
                              sdb_keyspace **keyspace);
/* Call it before `txn` ends. `dump` may be NULL. */
void sdb__clean_dump_close(struct clean_dump *dump);

#endif
