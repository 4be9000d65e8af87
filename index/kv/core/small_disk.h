/* SPDX-License-Identifier: Apache-2.0 */
/* small_disk.h: what the layers above do so that the disk reserve (disk_room.h) can free them. */
#ifndef SDB_INDEX_KV_CORE_SMALL_DISK_H
#define SDB_INDEX_KV_CORE_SMALL_DISK_H

#include <sdb/kv.h>

/* Notes that the transaction deletes rows, although it may only write tombstones. */
void sdb__txn_note_row_deletion(sdb_txn *txn);

/*
 * Lowers the size of a unit that is rewritten whole, so that the reserve holds its copy and the log
 * of that. It makes one or two system calls.
 */
uint64_t sdb__disk_room_limit_unit(sdb_db *db, uint64_t bytes);

#endif
