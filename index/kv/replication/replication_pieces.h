/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_pieces.h: lets other commits pass a large one on its way to the members.
 *
 * Before it is validated, a large transaction is replicated in *pieces*. Each piece is a commit of
 * its own, which only stores its bytes in the keyspace of the replication record. A short *join*
 * entry then commits the transaction, and deletes its pieces.
 *
 * Any thread may call these functions.
 */
#ifndef SDB_INDEX_KV_REPLICATION_PIECES_H
#define SDB_INDEX_KV_REPLICATION_PIECES_H

#include <sdb/replication.h>
#include <stdbool.h>

/* From now on, a blocking commit of at least `min_bytes` is sent in pieces. With 0, none is. */
void sdb__replication_use_pieces(sdb_replication *replication, uint64_t min_bytes);

/* Whether an entry belongs to a join, which takes long to apply although it is short. */
bool sdb__replication_entry_joins(sdb_slice entry);

#endif
