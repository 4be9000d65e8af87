/* SPDX-License-Identifier: Apache-2.0 */
/*
 * disk_reserve.h: disk space that is held back for the checkpoint that frees more.
 *
 * The blocks of deleted data become free only after a checkpoint, which itself needs blocks. So
 * while its disk is nearly full, a handle allocates some space in an unnamed file. That space
 * returns for such a checkpoint, at a close and at a crash.
 *
 * The calls need checkpoint_lock.
 */
#ifndef SDB_INDEX_KV_UPKEEP_DISK_RESERVE_H
#define SDB_INDEX_KV_UPKEEP_DISK_RESERVE_H

#include "index/kv/core/database.h"

/* After a checkpoint: takes the reserve if the disk is nearly full, and otherwise returns it. */
void sdb__disk_reserve_adjust(sdb_db *db);
/* After a checkpoint has found the disk full: returns the reserve if that is worth it. */
bool sdb__disk_reserve_spend(sdb_db *db, bool is_closing);

#endif
