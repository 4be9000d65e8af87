/* SPDX-License-Identifier: Apache-2.0 */
/* replace_lock.h: the lock of sdb/replace.h, as a handle that is being opened sees it. */
#ifndef SDB_INDEX_KV_CORE_REPLACE_LOCK_H
#define SDB_INDEX_KV_CORE_REPLACE_LOCK_H

#include <sdb/replace.h>
#include <stdbool.h>

/* Whether the file can be read, and has sdb's magic number in one of its superblocks. */
bool sdb__replace_is_database(const char *path);

/*
 * Like sdb_replace_lock_take, but keeps out only handles that share the file. The caller keeps out
 * the others by opening the file without SDB_OPEN_SHARED.
 */
SDB_MUST_USE sdb_status sdb__replace_lock_out_sharers(const sdb_allocator *allocator,
                                                      const char *path,
                                                      sdb_replace_lock **out_lock);

/* Marks the file as open until the handle closes it. Ends with sdb__replace_check_current. */
SDB_MUST_USE sdb_status sdb__replace_mark_open(const sdb_db *db);

/* After a handle has locked its file. SDB_BUSY with ESTALE: it must open its path again. */
SDB_MUST_USE sdb_status sdb__replace_check_current(const sdb_db *db);

#endif
