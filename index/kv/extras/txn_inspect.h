/* SPDX-License-Identifier: Apache-2.0 */
/* txn_inspect.h: calls on a write transaction that several requests of a server share. */
#ifndef SDB_INDEX_KV_EXTRAS_TXN_INSPECT_H
#define SDB_INDEX_KV_EXTRAS_TXN_INSPECT_H

#include <sdb/kv.h>
#include <stdbool.h>

/*
 * The expiry of a key in the transaction's snapshot, whatever it has changed since, or 0. It reads
 * no value, so borrowed ones stay valid.
 */
SDB_MUST_USE sdb_status sdb__txn_snapshot_expiry(sdb_txn *txn, sdb_keyspace *keyspace,
                                                 sdb_slice key, uint64_t *out_expiry_ms);
/* True if its next savepoint would wait for the process that owns the file. */
bool sdb__txn_savepoint_may_wait(const sdb_txn *txn);

#endif
