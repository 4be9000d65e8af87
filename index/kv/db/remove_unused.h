/* SPDX-License-Identifier: Apache-2.0 */
/* remove_unused.h: removes a database to which nothing has been committed. */
#ifndef SDB_INDEX_KV_DB_REMOVE_UNUSED_H
#define SDB_INDEX_KV_DB_REMOVE_UNUSED_H

#include <sdb/db.h>

/* `key` may be NULL. SDB_EXISTS: it has a commit by now. SDB_BUSY: it is open. */
SDB_MUST_USE sdb_status sdb__db_remove_unused(const sdb_allocator *allocator, const char *path,
                                              const sdb_encryption_key *key);

#endif
