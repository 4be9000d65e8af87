/* SPDX-License-Identifier: Apache-2.0 */
/* txn_base.h: which commit a transaction shows, for callers that cache what they have read. */
#ifndef SDB_INDEX_KV_CORE_TXN_BASE_H
#define SDB_INDEX_KV_CORE_TXN_BASE_H

#include <sdb/kv.h>
#include <stdbool.h>

/* Like sdb__txn_sight, and also for a writer that has no changes yet, and no read set. */
uint64_t sdb__txn_base(const sdb_txn *txn);
/* The number of the last commit in its snapshot, whatever it has read or changed. */
uint64_t sdb__txn_snapshot_commit(const sdb_txn *txn);
/* Makes sdb__txn_has_read true, for a caller that answers from its cache. */
void sdb__txn_note_read(sdb_txn *txn);
/* After a transaction with this base has committed changes: true if its commit is the next one. */
bool sdb__commit_follows(const sdb_db *db, uint64_t base);

#endif
