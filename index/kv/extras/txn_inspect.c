/* SPDX-License-Identifier: Apache-2.0 */
#include "index/kv/extras/txn_inspect.h"

#include "engine/base/status.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/read/read.h"

sdb_status sdb__txn_snapshot_expiry(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                                    uint64_t *out_expiry_ms)
{
    sdb_status status;

    *out_expiry_ms = 0;
    if (!txn->snapshot.now_ms || (!txn->db->guest && !keyspace->expiring)) return SDB_OK;
    TRY(sdb__txn_may_read(txn, keyspace));
    status = sdb__read_entry(keyspace, bytes_of(key), &txn->snapshot, txn->snapshot.now_ms, NULL,
                             out_expiry_ms);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

bool sdb__txn_savepoint_may_wait(const sdb_txn *txn)
{
    for (const struct txn_hook *hook = txn->hooks; hook && db_is_guest(txn->db); hook = hook->next)
        if (hook->has_buffer) return true;
    return false;
}
