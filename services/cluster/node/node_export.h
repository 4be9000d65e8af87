/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_export.h: lets a backup read a copy of a member's database, and the log after it.
 *
 * A reader is a random number. The node remembers up to NODE_MAX_READERS, and keeps the log that
 * they have not read as it does for a member that lags. It forgets one that stays away. All
 * functions are for the loop's thread.
 */
#ifndef SDB_SERVICES_CLUSTER_NODE_NODE_EXPORT_H
#define SDB_SERVICES_CLUSTER_NODE_NODE_EXPORT_H

#include <sdb/replication.h>

#include "engine/base/mem.h"
#include "services/cluster/node/node.h"

enum { NODE_MAX_READERS = 4, NODE_EXPORT_BYTES = 512 * 1024 };

/*
 * Reads up to NODE_EXPORT_BYTES of the reader's copy into `out`. With `copy_id` 0 it creates a copy
 * if there is none. It returns SDB_END until the bytes are in memory. A read at the end deletes the
 * copy. Returns SDB_NOTFOUND if the copy with this id is gone.
 */
sdb_status sdb__node_export_copy(struct raft_node *node, uint64_t reader, uint64_t copy_id,
                                 uint64_t offset, struct buffer *out, sdb_transfer_info *out_info);

/* Keeps the log from `index` on, or with index 0 forgets the reader. */
void sdb__node_export_hold(struct raft_node *node, uint64_t reader, uint64_t index);

/*
 * Reads an applied entry, borrowed until the next call. Its data is empty unless it is part of a
 * commit. Returns SDB_END if it is not applied or not on this member's disk yet, SDB_BUSY while it
 * is being read, and SDB_NOTFOUND if it has been compacted.
 */
sdb_status sdb__node_export_entry(struct raft_node *node, uint64_t reader, uint64_t index,
                                  sdb_raft_entry *out_entry);

#endif
