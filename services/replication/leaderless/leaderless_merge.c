/* SPDX-License-Identifier: Apache-2.0 */
/* leaderless_merge.c: merges the keys in a backup into one file, as a member merges hints. */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/cluster/quorum/quorum_core.h"
#include "services/replication/leaderless/leaderless_backup.h"

static sdb_status merge_batch(sdb_db *db, sdb_keyspace *storage, sdb_quorum *quorum, sdb_slice body)
{
    sdb_quorum_event event = {.type = SDB_QUORUM_MESSAGE};
    sdb_quorum_output output;
    sdb_txn *txn = NULL;
    sdb_status status;

    sdb__quorum_send(quorum, 0, STORE_MERGE, 0, body);
    if (!quorum->last_message) return SDB_NOMEM;
    event.data = quorum->last_message->data;
    TRY(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    status = sdb_quorum_step_txn(quorum, txn, storage, &event, &output);
    if (status == SDB_OK) return sdb_txn_commit(txn);
    sdb_txn_abort(txn);
    return status;
}

sdb_status sdb__leaderless_merge(sdb_db *db, sdb_slice payload)
{
    static const char *const members[] = {"restore"};
    sdb_quorum_options options = {.size = sizeof options, members, 1, .seed = 1};
    char name[sizeof LEADERLESS_STORAGE_PREFIX + LEADERLESS_NAME_MAX];
    struct varint_reader in = {.rest = payload};
    const sdb_slice keyspace = sdb__varint_read_string(&in);
    sdb_keyspace *storage = NULL;
    sdb_quorum *quorum = NULL;
    sdb_status status;

    options.policy = (sdb_conflict_policy)sdb__varint_read(&in, SDB_POLICY_CRDT);
    if (in.failed || !keyspace.size || keyspace.size > LEADERLESS_NAME_MAX)
        return FAIL(SDB_CORRUPT, "a record of a leaderless keyspace is malformed");
    (void)snprintf(name, sizeof name, LEADERLESS_STORAGE_PREFIX "%.*s", (int)keyspace.size,
                   (const char *)keyspace.data);
    TRY(sdb_keyspace_open(db, name, 0, &storage));
    TRY(sdb_quorum_new(&options, &quorum));
    status = merge_batch(db, storage, quorum, in.rest);
    sdb_quorum_free(quorum);
    return status;
}
