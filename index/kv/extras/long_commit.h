/* SPDX-License-Identifier: Apache-2.0 */
/* long_commit.h: recognizing a long commit beforehand, and acknowledging it before its end. */
#ifndef SDB_INDEX_KV_EXTRAS_LONG_COMMIT_H
#define SDB_INDEX_KV_EXTRAS_LONG_COMMIT_H

#include <sdb/kv.h>
#include <stdbool.h>

#include "index/kv/txn/commit_limits.h"

struct change_count {
    size_t all, ranges;
};

struct change_count sdb__txn_count_changes(const sdb_txn *txn);
/*
 * Merges spilled changes now, so that the commit need not. It does nothing if a hook may still add
 * changes, or in a guest. Afterwards the transaction can only end, and after a failure only abort.
 */
SDB_MUST_USE sdb_status sdb__txn_merge_spill(sdb_txn *txn);
/*
 * The expiry of a key in the transaction's snapshot, whatever it has changed since, or 0. It reads
 * no value, so borrowed ones stay valid.
 */
SDB_MUST_USE sdb_status sdb__txn_snapshot_expiry(sdb_txn *txn, sdb_keyspace *keyspace,
                                                 sdb_slice key, uint64_t *out_expiry_ms);
/* Whether making its replication entries takes too long for an event loop. */
bool sdb__txn_is_slow_to_encode(const sdb_txn *txn);
/*
 * True if an event loop should add no further write: the transaction might no longer pass the large
 * commit that is being applied, or its next savepoint would wait for the owner of the file.
 * A guest cannot see spans, so after a blocked commit it sends its writes one at a time.
 */
bool sdb__txn_should_end_batch(const sdb_txn *txn);

/*
 * True if the transaction's range deletions cover at least LARGE_COMMIT_OPS keys. It reads that
 * many at most, perhaps from the disk. False after a spill, if the commit is blocked
 * (loop_commit.h), and in a guest during any large commit.
 */
bool sdb__txn_has_long_ranges(sdb_txn *txn);

/*
 * For a publication hook (loop_commit.h). Gives the commit the guarantees of one that has returned
 * with SDB_DURABILITY_NONE: it survives the process, and other processes notice it.
 */
SDB_MUST_USE sdb_status sdb__commit_settle_published(sdb_db *db);

#endif
