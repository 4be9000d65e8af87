/* SPDX-License-Identifier: Apache-2.0 */
/*
 * disk_reserve.h: disk space that is held back for the checkpoint that frees more.
 *
 * The blocks of deleted data become free only after a checkpoint, which itself needs blocks. So
 * while its disk is nearly full, a handle allocates some space in an unnamed file. That space
 * returns for a deletion or its checkpoint, at a close and at a crash.
 *
 * The first two calls need checkpoint_lock, and the last takes it.
 */
#ifndef SDB_INDEX_KV_UPKEEP_DISK_RESERVE_H
#define SDB_INDEX_KV_UPKEEP_DISK_RESERVE_H

#include "index/kv/core/database.h"

/* After a checkpoint: takes the reserve if the disk is nearly full, and otherwise returns it. */
void sdb__disk_reserve_adjust(sdb_db *db);
/* After a checkpoint has found the disk full: returns the reserve if that is worth it. */
bool sdb__disk_reserve_spend(sdb_db *db, bool is_closing);
/* Returns the reserve, for the log of a commit. SDB_END instead: the commit deletes nothing. */
SDB_MUST_USE sdb_status sdb__disk_reserve_spend_on_deletions(sdb_db *db,
                                                             const struct write_set *writes);

#endif
