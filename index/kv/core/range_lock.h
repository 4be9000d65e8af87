/* SPDX-License-Identifier: Apache-2.0 */
/*
 * range_lock.h: locks far beyond the end of a shared database file, by which a process tells all
 * others what it uses. Each has a descriptor of its own, so it holds within a process too, outlives
 * any owner, and ends with its process.
 */
#ifndef SDB_INDEX_KV_CORE_RANGE_LOCK_H
#define SDB_INDEX_KV_CORE_RANGE_LOCK_H

#include <fcntl.h>
#include <sdb/db.h>

#define EXCLUSION_BYTE ((INT64_C(1) << 62) + 16) /* turns.h */
#define TASK_BYTE (EXCLUSION_BYTE + 1)           /* a server runs a scheduled task */
#define STREAM_BYTES (INT64_C(7) << 60)          /* plus the LSNs that a change stream keeps */
#define STREAM_LSN_MAX (UINT64_C(1) << 59)
#define YIELDING_STREAM_BYTES (INT64_C(5) << 60) /* the same if it yields to erasures */
#define NAMED_HASHES (INT64_C(1) << 40)
#define NAMED_BYTES (STREAM_BYTES - NAMED_HASHES) /* plus the hash of a snapshot's name */

struct range_lock;

/*
 * Sets a range to F_RDLCK, F_WRLCK or F_UNLCK, without waiting; size 0 is all the rest. Creates
 * *lock if it is NULL; free it also after a failure. SDB_BUSY, without a message: another is in
 * the way. SDB_READONLY: the path no longer leads to the file.
 */
SDB_MUST_USE sdb_status sdb__range_lock(sdb_db *db, struct range_lock **lock, short type,
                                        int64_t start, int64_t size);
void sdb__range_lock_free(struct range_lock *lock); /* NULL is allowed */
/* Finds any lock in a range. Its type is F_UNLCK if there is none. */
SDB_MUST_USE sdb_status sdb__range_lock_find(sdb_db *db, int64_t start, int64_t size,
                                             struct flock *out_found);

#endif
