/* SPDX-License-Identifier: Apache-2.0 */
/*
 * disk_reserve.h: keeps other programs from taking the reserve of core/disk_room.h.
 *
 * While its disk is nearly full, a handle allocates the reserve in an unnamed file. That space
 * returns when a deletion or a checkpoint needs it, at a close and at a crash.
 *
 * Both calls need checkpoint_lock.
 */
#ifndef SDB_INDEX_KV_UPKEEP_DISK_RESERVE_H
#define SDB_INDEX_KV_UPKEEP_DISK_RESERVE_H

#include "index/kv/core/database.h"

/* Takes `bytes` of a nearly full disk, beside `owed_bytes`. Returns them if there is room. */
void sdb__disk_reserve_adjust(sdb_db *db, uint64_t bytes, uint64_t owed_bytes);
void sdb__disk_reserve_return(sdb_db *db);

#endif
