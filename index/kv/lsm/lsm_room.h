/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm_room.h: LSM keyspaces on a disk that is small or nearly full (core/disk_room.h).
 *
 * A deletion frees space only through compaction, which writes before it frees. So commits leave
 * room for one step of it, and those steps shrink with the free space.
 */
#ifndef SDB_INDEX_KV_LSM_LSM_ROOM_H
#define SDB_INDEX_KV_LSM_LSM_ROOM_H

#include "index/kv/core/database.h"

enum { LSM_STEP_BYTES_MIN = 128 << 10 };

/* `bytes`, but at most a share of `disk_bytes` if those are known. */
static inline uint64_t lsm_within_share(uint64_t bytes, uint64_t disk_bytes, unsigned share)
{
    if (!disk_bytes || bytes <= disk_bytes / share || bytes <= LSM_STEP_BYTES_MIN) return bytes;
    return disk_bytes / share > LSM_STEP_BYTES_MIN ? disk_bytes / share : LSM_STEP_BYTES_MIN;
}

/* Limits what a flush or a slice writes. */
static inline uint64_t lsm_step_bytes(const sdb_db *db, uint64_t bytes)
{
    enum { FREE_SHARE = 8 };

    return lsm_within_share(
        bytes, atomic_load_explicit(&db->room.free_bytes, memory_order_relaxed), FREE_SHARE);
}

/* The most that the compaction of any keyspace takes before it frees space. Under commit_lock. */
uint64_t sdb__lsm_room_to_compact(sdb_db *db);
/* Flushes full memtables, and compacts keyspaces with many deletions. Nothing may be locked. */
void sdb__lsm_free_space(sdb_db *db);

#endif
