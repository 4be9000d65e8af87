/* SPDX-License-Identifier: Apache-2.0 */
/* txn_expiry.c: the times, holds and extensions of transactions and their commits. */
#include "index/kv/core/txn_expiry.h"

#include "engine/base/invariant.h"
#include "index/kv/core/sharing.h"
#include "index/kv/read/read.h"
#include "index/kv/txn/commit.h"
#include "index/kv/txn/txn.h"

uint64_t sdb__txn_expiry_ms(sdb_txn *txn)
{
    if (txn->snapshot.now_ms) return txn->snapshot.now_ms;
    if (!txn->expiry.time_ms) {
        atomic_store_explicit(&txn->db->has_deadlines, true, memory_order_relaxed);
        txn->expiry.time_ms = sdb__expiry_now_ms(&txn->db->expiry);
    }
    return txn->expiry.time_ms;
}

uint64_t sdb__txn_lease_ms(sdb_txn *txn)
{
    const uint64_t begun_ms = sdb__txn_expiry_ms(txn);
    const uint64_t now_ms = sdb__expiry_now_ms(&txn->db->expiry);

    /* A guest has the owner's time only with a snapshot, and cannot tell if that is the newest. */
    if (txn->snapshot.is_remote || !txn->has_snapshot
            ? !txn->snapshot.now_ms : sdb__snapshot_visible(txn->db) == txn->snapshot.commit)
        txn->expiry.time_ms = now_ms;
    return txn->expiry.time_ms > begun_ms ? txn->expiry.time_ms : begun_ms;
}

void sdb__txn_renews(sdb_txn *txn, uint64_t deadline_ms)
{
    struct txn_expiry *expiry = &txn->expiry;
    struct expiry_clock *clock = &txn->db->expiry;

    expiry->is_involved = true;
    if (!deadline_ms || expiry->commit_ms ||
        (expiry->renewed_ms && expiry->renewed_ms <= deadline_ms))
        return;
    if (sdb__expiry_hold_renewal(clock, &expiry->hold, deadline_ms,
                                 sdb__expiry_start_ms(clock) + TXN_MAX_HOLD_MS))
        expiry->renewed_ms = deadline_ms;
    else if (expiry->seen_ms == deadline_ms)
        expiry->seen_ms = 0; /* too late; later reads may be in time */
}

void sdb__txn_sets_deadline(sdb_txn *txn, uint64_t deadline_ms)
{
    txn->expiry.is_involved = true;
    if (deadline_ms > txn->snapshot.now_ms) deadline_range_add(&txn->expiry.written, deadline_ms);
}

void sdb__txn_expiry_commit(sdb_txn *txn)
{
    struct txn_expiry *expiry = &txn->expiry;
    struct expiry_clock *clock = &txn->db->expiry;

    if (expiry->commit_ms) return;
    const uint64_t now_ms = sdb__expiry_start_ms(clock);
    const bool is_overdue =
        expiry->hold.is_active && expiry->hold.limit_ms < now_ms && now_ms < expiry->hold.until_ms;

    expiry->commit_ms = now_ms;
    sdb__expiry_hold(clock, &expiry->hold, is_overdue ? expiry->hold.limit_ms : now_ms, UINT64_MAX);
}

void sdb__txn_expiry_resume(sdb_txn *txn)
{
    struct txn_expiry *expiry = &txn->expiry;

    if (!expiry->commit_ms) return;
    if (expiry->renewed_ms)
        sdb__expiry_hold(&txn->db->expiry, &expiry->hold, expiry->renewed_ms - 1,
                         expiry->commit_ms + TXN_MAX_HOLD_MS);
    else
        sdb__expiry_release(&txn->db->expiry, &expiry->hold);
    expiry->commit_ms = 0;
}

/* The wait counts from the commit's own time, so that a series of conflicts cannot stop expiry. */
void sdb__txn_expiry_conflict(sdb_txn *txn)
{
    struct txn_expiry *expiry = &txn->expiry;
    struct expiry_clock *clock = &txn->db->expiry;

    if (expiry->renewed_ms && expiry->commit_ms) {
        sdb__expiry_hold(clock, &expiry->hold, expiry->commit_ms, UINT64_MAX);
        sdb__expiry_wait_end(clock, &expiry->hold);
    } else {
        sdb__expiry_release(clock, &expiry->hold);
    }
}

void sdb__txn_expiry_end(sdb_txn *txn, bool may_have_committed)
{
    struct txn_expiry *expiry = &txn->expiry;
    struct expiry_clock *clock = &txn->db->expiry;

    if (may_have_committed && expiry->commit_ms)
        sdb__expiry_extend(clock, expiry->written, expiry->commit_ms);
    sdb__expiry_release(clock, &expiry->hold);
}

/* ---- merges ------------------------------------------------------------------------------- */

struct late_values {
    sdb_db *db;
    uint64_t now_ms, wall_ms;
};

/* Returns SDB_EXISTS for a merge into a value that has expired by the wall clock only. */
static sdb_status find_late_merge(void *context, const struct kv_op *op)
{
    const struct late_values *late = context;
    sdb_keyspace *keyspace =
        op->code == OP_MERGE && !op->superseded ? sdb__keyspace_by_id(late->db, op->keyspace)
                                                : NULL;
    struct stored_value stored;
    sdb_status status;

    if (!keyspace || atomic_load(&keyspace->dropped) || !atomic_load(&keyspace->state->expiring))
        return SDB_OK;
    status = sdb__read_unless_large(keyspace, op->key, late->now_ms, NULL, &stored);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    return is_gone(stored.expiry, late->wall_ms) ? SDB_EXISTS : SDB_OK;
}

/*
 * A merge finds a value expired or not by the commit's time, which the log records for recovery. So
 * that is the expiry clock's time where it makes a difference.
 */
sdb_status sdb__commit_set_time(sdb_db *db, const struct write_set *writes)
{
    ASSERT_HELD(&db->commit_lock);
    db->commit_ms = sdb__db_now_ms(db);
    if (!writes || !writes->merges || !atomic_load_explicit(&db->expiring, memory_order_relaxed))
        return SDB_OK;
    struct late_values late = {db, sdb__expiry_now_ms(&db->expiry), db->commit_ms};

    if (late.now_ms >= late.wall_ms) return SDB_OK;
    const sdb_status status = sdb__commit_each_key(writes, find_late_merge, &late);

    if (status != SDB_EXISTS) return status;
    db->commit_ms = late.now_ms;
    return SDB_OK;
}
