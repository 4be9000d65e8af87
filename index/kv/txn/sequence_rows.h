/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sequence_rows.h: gives a table one row in sqlite_sequence, whichever writers create it.
 *
 * A writer that sees no row for its table creates one with MERGE_SEQUENCE (ops.h), at a rowid of
 * its own choice. If another writer has committed a row for that table meanwhile, or a leader has
 * accepted one, the merge is redirected to that row before it is validated and logged.
 */
#ifndef SDB_INDEX_KV_TXN_SEQUENCE_ROWS_H
#define SDB_INDEX_KV_TXN_SEQUENCE_ROWS_H

#include "index/kv/core/merge.h"

/* The first *slot*: a rowid that only one table uses. They end before twice that. */
#define SEQUENCE_SLOTS (INT64_C(1) << 48)

/* The operator MERGE_SEQUENCE. */
extern const struct merge_extension sdb__merge_sequence;

/* True for a MERGE_SEQUENCE whose key need not exist. */
static inline bool op_creates_sequence(const struct kv_op *op)
{
    return op_is_sequence(op) && op->value.size > 1 && !op->value.data[1];
}

/*
 * Changes keys in a settled write set, which must not be searched afterwards. `snapshot` is NULL
 * for a batch. Under commit_lock.
 */
SDB_MUST_USE sdb_status sdb__sequence_redirect(sdb_db *db, const struct write_set *w,
                                               const struct snapshot *snapshot);

/* Whether the transaction's last change of the key is a merge that creates it. */
SDB_MUST_USE sdb_status sdb__sequence_is_own(sdb_txn *txn, const sdb_keyspace *keyspace,
                                             sdb_slice key, bool *out_is_own);
/* Whether the transaction's database has prepared transactions. It may be a guest's. */
bool sdb__txn_meets_prepared(const sdb_txn *txn);

#endif
