/* SPDX-License-Identifier: Apache-2.0 */
/* row_deletion.h: lets a deletion that only writes tombstones use the disk reserve. */
#ifndef SDB_INDEX_KV_CORE_ROW_DELETION_H
#define SDB_INDEX_KV_CORE_ROW_DELETION_H

#include <sdb/kv.h>

/* Notes that the transaction deletes rows, which its keys alone may not show (disk_room.h). */
void sdb__txn_note_row_deletion(sdb_txn *txn);

#endif
