/* SPDX-License-Identifier: Apache-2.0 */
/* txn_features.c: see core/txn_features.h. */
#include "index/kv/core/txn_features.h"

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/format_level.h"
#include "index/kv/core/sharing.h"
#include "index/kv/txn/txn.h"

/* The bits that are durable, and that a leader states in its entries. */
static uint32_t stored_features(sdb_db *db)
{
    struct superblock superblock;

    if (db_reads_as_guest(db)) return atomic_load(&db->granted_features);
    sdb__pager_pin(db->pager, &superblock);
    sdb__pager_unpin(db->pager);
    return atomic_load(&db->replication) ? superblock.features & atomic_load(&db->needed_features)
                                         : superblock.features;
}

/* False if the request can be neither dropped nor put off. */
static bool defer_feature(sdb_txn *txn, uint32_t feature)
{
    if (!(feature & ~(txn->stored_features | txn->writes.features))) return true;
    txn->stored_features = stored_features(txn->db);
    if (!(feature & ~txn->stored_features)) return true;
    if (!sdb__db_may_use_feature(txn->db, feature)) return false;
    txn->writes.features |= feature;
    return true;
}

sdb_status sdb__txn_need_feature(sdb_txn *txn, uint32_t feature)
{
    /* The second call names the reader that lacks the feature. */
    return defer_feature(txn, feature) ? SDB_OK : sdb__db_need_feature(txn->db, feature);
}

sdb_status sdb__txn_store_features(sdb_txn *txn)
{
    const uint32_t features = txn->writes.features;
    sdb_db *db = txn->db;
    const sdb_status status = sdb__db_need_feature(db, features);

    if (status == SDB_INVALID) return sdb__status_add(SDB_CONFLICT, "not committed");
    TRY(status);
    if (db_is_guest(db) && !db->readonly) atomic_fetch_or(&db->granted_features, features);
    txn->writes.features = 0;
    return SDB_OK;
}
