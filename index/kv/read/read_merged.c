/* SPDX-License-Identifier: Apache-2.0 */
/* read_merged.c: the value of a key that the reading transaction has merged into. */
#include "engine/base/status.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/range.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/read/read.h"

sdb_status sdb__read_merged(sdb_txn *txn, sdb_keyspace *keyspace, struct bytes key,
                            uint64_t *out_expiry)
{
    uint32_t id = keyspace->tree.id;
    struct buffer *value = &txn->value.copy;
    sdb_status status = SDB_NOTFOUND;
    struct bytes base;
    bool needs;

    TRY(sdb__merge_needs_base(&txn->writes, id, key, &needs));
    if (needs) {
        status = sdb__read_entry(keyspace, key, &txn->snapshot, txn->snapshot.now_ms, value,
                                 out_expiry);
        if (status < SDB_OK) return status;
        reads_add_key(&txn->reads, id, key);
    }
    base = view(value);
    return sdb__merge_own(txn, keyspace, key, status == SDB_OK ? &base : NULL, value, out_expiry);
}
