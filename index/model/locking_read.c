/* SPDX-License-Identifier: Apache-2.0 */
/* locking_read.c: sdb_get_for_update, which is a read of a guarded key. */
#include <sdb/replication.h>
#include <sdb/txn.h>

#include "engine/base/status.h"

sdb_status sdb_get_for_update(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                              sdb_slice *out_value)
{
    if (!txn || !keyspace || !out_value)
        return FAIL(SDB_INVALID, "sdb_get_for_update: an argument is NULL");
    TRY(sdb_txn_guard(txn, keyspace, key));
    return sdb_get(txn, keyspace, key, out_value);
}
