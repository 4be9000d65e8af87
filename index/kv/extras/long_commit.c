/* SPDX-License-Identifier: Apache-2.0 */
#include "index/kv/extras/long_commit.h"

#include <assert.h>

#include "engine/base/status.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/share/share_host.h"
#include "index/kv/read/read.h"
#include "index/kv/txn/commit_steps.h"
#include "index/kv/txn/large_commit.h"
#include "index/kv/txn/loop_commit.h"

struct change_count sdb__txn_count_changes(const sdb_txn *txn)
{
    return (struct change_count){txn->writes.count, txn->writes.range_ops};
}

sdb_status sdb__txn_merge_spill(sdb_txn *txn)
{
    if (!txn->writes.spill || !txn->writes.count || txn->hooks || txn->db->has_commit_hooks ||
        txn->db->guest)
        return SDB_OK;
    TRY(sdb__db_alive(txn->db));
    return sdb__writes_settle(&txn->writes);
}

sdb_status sdb__txn_snapshot_expiry(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                                    uint64_t *out_expiry_ms)
{
    sdb_status status;

    *out_expiry_ms = 0;
    if (!txn->snapshot.now_ms || (!txn->db->guest && !keyspace->expiring)) return SDB_OK;
    TRY(sdb__txn_may_get(txn, keyspace));
    status = sdb__read_entry(keyspace, bytes_of(key), &txn->snapshot, txn->snapshot.now_ms, NULL,
                             out_expiry_ms);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

bool sdb__txn_is_slow_to_encode(const sdb_txn *txn)
{
    enum { SLOW_BYTES = 4 << 20 };

    if (!txn->writes.count) return false; /* a spill outlasts a rollback */
    return !writes_may_pass(&txn->writes) || txn->writes.bytes >= SLOW_BYTES;
}

bool sdb__txn_should_end_batch(const sdb_txn *txn)
{
    for (const struct txn_hook *hook = txn->hooks; hook && db_is_guest(txn->db); hook = hook->next)
        if (hook->has_buffer) return true;
    if (sdb__guest_was_blocked(txn->db)) return true;
    return txn->writes.count >= LARGE_COMMIT_OPS / 2 && sdb__commit_blocker(txn->db);
}

struct range_count {
    sdb_txn *reader;
    size_t keys;
};

static sdb_status count_range_keys(void *context, const struct kv_op *op)
{
    struct range_count *count = context;
    sdb_db *db = count->reader->db;
    sdb_slice lower = {op->key.data, op->key.size}, upper, key;
    sdb_range range = {.lower = &lower};
    const struct bytes *bound;
    sdb_keyspace *keyspace;
    sdb_cursor *cursor;

    if (op->code != OP_DELRANGE || op->superseded) return SDB_OK;
    bound = op_upper(op);
    if (bound) {
        upper = (sdb_slice){bound->data, bound->size};
        range.upper = &upper;
    }
    (void)pthread_mutex_lock(&db->keyspace_lock);
    keyspace = sdb__keyspace_by_id(db, op->keyspace);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    if (!keyspace) return SDB_OK;
    TRY(sdb_cursor_open(count->reader, keyspace, &range, &cursor));
    while (count->keys < LARGE_COMMIT_OPS && sdb_cursor_next(cursor, &key, NULL) == SDB_OK)
        count->keys++;
    sdb_cursor_close(cursor);
    return count->keys < LARGE_COMMIT_OPS ? SDB_OK : SDB_LIMIT;
}

/* The answer only affects scheduling. The commit itself reports a range that cannot be read. */
bool sdb__txn_has_long_ranges(sdb_txn *txn)
{
    struct range_count count = {0};

    if (!txn->writes.range_ops || txn->writes.spill ||
        sdb_txn_begin(txn->db, SDB_TXN_READ, &count.reader) != SDB_OK)
        return false;
    /* In this order, the reader sees no unapplied span of these keyspaces, and so never waits. */
    if (txn->db->guest ? !sdb__commit_blocker(txn->db) : !sdb__commit_is_blocked(txn))
        ASIDE(sdb__commit_each_op(&txn->writes, count_range_keys, &count));
    sdb_txn_abort(count.reader);
    return count.keys == LARGE_COMMIT_OPS;
}

sdb_status sdb__commit_settle_published(sdb_db *db)
{
    struct wal *wal = atomic_load(&db->wal);
    const uint64_t lsn = wal ? sdb__wal_end(wal) : 0;

    assert(db->unapplied.commit);
    if (wal) TRY(sdb__wal_flush(wal, lsn));
    if (!db->host) return SDB_OK;
    /* The end of the commit repeats both. Their readers only look for a change. */
    atomic_fetch_add(db->host->commits, 1);
    if (db->host->board) atomic_store(&db->host->board->last_finished, lsn);
    return SDB_OK;
}
