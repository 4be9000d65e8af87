/* SPDX-License-Identifier: Apache-2.0 */
/*
 * txn_features.h: the feature bits (engine/pager/superblock.h) that a transaction's writes need.
 *
 * A request is *pending* until the transaction commits or is prepared. The bit is then made durable
 * just before the commit is validated and logged. A rollback, also to a savepoint from before the
 * request, forgets it, so the file still opens in the release that lacks the feature.
 *
 * Storing a bit takes a checkpoint, which cannot run inside a commit. So the bit stays if that
 * commit then fails, as by a conflict or a crash. Only the transaction's thread may call these.
 */
#ifndef SDB_INDEX_KV_CORE_TXN_FEATURES_H
#define SDB_INDEX_KV_CORE_TXN_FEATURES_H

#include <sdb/kv.h>
#include <stdbool.h>

/*
 * Fails like sdb__db_need_feature (above.h) while a member or replica lacks the feature. If such a
 * reader joins later, the commit fails with SDB_CONFLICT.
 */
SDB_MUST_USE sdb_status sdb__txn_need_feature(sdb_txn *txn, uint32_t feature);

/* For the transaction itself, before its commit. */
SDB_MUST_USE sdb_status sdb__txn_store_features(sdb_txn *txn);

#endif
