/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/engine/sim/workload/unshared.h"

#include "index/kv/core/sharing.h"
#include "index/kv/core/takeover.h"
#include "index/kv/txn/txn.h"

bool has_opened_unshared(const sdb_db *db)
{
    /* The hint is on the board. Only the engine is linked so that it can use atomic operations. */
    return db->host && !db->readonly && !sdb__share_exclusion_hint(db) && !is_lazy_reader(db);
}

bool is_lazy_reader(const sdb_db *db)
{
    return sdb__share_is_lazy_reader(db);
}

sdb_status begin_lazily(sdb_db *db, unsigned flags, sdb_txn **out_txn)
{
    return sdb__txn_begin_lazily(db, flags, out_txn);
}

sdb_status commit_with_callback(sdb_txn *txn, sdb_status (*under_lock)(void *), void *context)
{
    const sdb_status status = sdb__txn_before_commit(txn);

    if (status == SDB_OK)
        return sdb__txn_commit_with(
            txn, &(struct commit_options){.confirm = under_lock, .context = context});
    sdb_txn_abort(txn);
    return status;
}
