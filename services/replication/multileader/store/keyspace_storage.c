/* SPDX-License-Identifier: Apache-2.0 */
/* keyspace_storage.c: a keyspace as the storage of a version store. */
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "services/replication/multileader/store/synced_store.h"

static sdb_status get(void *context, sdb_slice key, sdb_slice *out_value)
{
    const struct keyspace_storage *storage = context;

    return sdb_get(storage->txn, storage->keyspace, key, out_value);
}

static sdb_status set(void *context, sdb_slice key, const sdb_slice *value)
{
    const struct keyspace_storage *storage = context;

    if (!storage->txn) return FAIL(SDB_INVALID, "there is no transaction");
    return value ? sdb_put_expiring(storage->txn, storage->keyspace, key, *value, 0)
                 : sdb__del_known(storage->txn, storage->keyspace, key);
}

static sdb_status scan(void *context, const sdb_range *range, sdb_quorum_visit_fn visit,
                       void *visit_context)
{
    const struct keyspace_storage *storage = context;
    sdb_status status = SDB_OK;
    sdb_cursor *cursor;
    sdb_slice key, value;

    TRY(sdb_cursor_open(storage->txn, storage->keyspace, range, &cursor));
    while (status == SDB_OK && (status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK)
        status = visit(visit_context, key, value);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

sdb_quorum_storage sdb__keyspace_storage(struct keyspace_storage *context)
{
    return (sdb_quorum_storage){get, set, scan, context};
}

sdb_status sdb_quorum_step_txn(sdb_quorum *quorum, sdb_txn *txn, sdb_keyspace *keyspace,
                               const sdb_quorum_event *event, sdb_quorum_output *out_output)
{
    struct keyspace_storage context = {txn, keyspace};
    const sdb_quorum_storage storage = sdb__keyspace_storage(&context);

    return sdb_quorum_step(quorum, &storage, event, out_output);
}
