/* SPDX-License-Identifier: Apache-2.0 */
/* replace.h: keeps every handle out of a database file while a program replaces or deletes it. */
#ifndef SDB_REPLACE_H
#define SDB_REPLACE_H

#include <sdb/db.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct sdb_replace_lock sdb_replace_lock;

/*
 * Succeeds if no handle in any process has the file at `path` open, and keeps it so until the lock
 * is freed. Guests, read-only handles and deposed owners count, also when they are idle. The file
 * is not read, so it may be damaged or encrypted.
 *
 * Meanwhile, an open with SDB_OPEN_SHARED waits for up to SDB_SHARE_TIMEOUT_MS, and then opens the
 * file that has the name by then. Other opens fail with SDB_BUSY.
 *
 * *out_lock is NULL if there is nothing to lock: no such file exists, or its file system has no
 * locks. A caller that may not write the file gets the same test, but keeps out only writers.
 *
 * SDB_BUSY: the file is open. The call may wait a second for a process that is exiting.
 */
SDB_API SDB_MUST_USE sdb_status sdb_replace_lock_take(const char *path,
                                                      sdb_replace_lock **out_lock);

/* Releases the lock. NULL is allowed. */
SDB_API void sdb_replace_lock_free(sdb_replace_lock *lock);

/*
 * Nonzero if another program has overwritten or truncated the file of this handle, as
 * `cp backup app.sdb` does. The handle then returns SDB_IO: close it, and open the file again.
 * This call reads the start of the file. An unshared read-only handle always gets 0.
 */
SDB_API int sdb_is_overwritten(sdb_db *db);

#ifdef __cplusplus
}
#endif
#endif
