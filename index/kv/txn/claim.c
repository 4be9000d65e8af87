/* SPDX-License-Identifier: Apache-2.0 */
/*
 * claim.c: a transaction that has a keyspace to itself.
 *
 * Idea: who builds an index, or gives rows another form, rests on all of a keyspace, and changes
 *   what others have to do when they write to it. Conflicts by keys see neither. So he claims it:
 *   nothing may have been changed there since his snapshot, nobody else commits a change to it
 *   while he is open, nor afterwards anybody who began before he ended.
 *
 *     the claimant's         begin             claim           commit
 *     another's commit:   ok   | the claim fails |    refused    | refused, if it began before
 *
 *   The claimant wins, for he would never get through a busy keyspace if he had to be the quicker.
 * Invariants: I1 a keyspace's claim changes under commit_lock, under which commits ask for it.
 *   I2 a claim lasts until its transaction ends, or is rolled back to a savepoint from before it.
 * Costs: a walk through the keyspace's versions for a claim; two loads for each key of a commit.
 * Source: the SHARE lock that CREATE INDEX takes in PostgreSQL; here others do not wait for it, but
 *   are told to run again.
 * Not here: building an index beside writers (decision 046); batches, which never conflict.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/txn/txn.h"

sdb_status sdb__claim_judge_locked(const sdb_keyspace *keyspace, const struct snapshot *snapshot)
{
    const struct claim *claim = &keyspace->state->claim;

    if (claim->by == snapshot || (!claim->by && (claim->ended <= snapshot->commit ||
                                                 MUTANT(claim_forgotten_at_its_commit))))
        return SDB_OK;
    atomic_fetch_add_explicit(&keyspace->db->conflicts, 1, memory_order_relaxed);
    return FAIL(SDB_CONFLICT,
                "another transaction %s the schema of keyspace \"%s\": retry this transaction",
                claim->by ? "is changing" : "has changed", keyspace->name);
}

sdb_status sdb__claim_judge(sdb_txn *txn, const sdb_keyspace *keyspace)
{
    sdb_status status;

    if (db_is_guest(txn->db)) return sdb__guest_claim(txn, keyspace, CLAIM_TEST, 0);
    (void)pthread_mutex_lock(&txn->db->commit_lock);
    status = sdb__claim_judge_locked(keyspace, &txn->snapshot);
    (void)pthread_mutex_unlock(&txn->db->commit_lock);
    return status;
}

static sdb_status claim_locked(sdb_txn *txn, sdb_keyspace *keyspace)
{
    const struct snapshot *snapshot = &txn->snapshot;
    sdb_db *db = txn->db;

    if (keyspace->state->claim.by == snapshot) return SDB_OK;
    TRY(sdb__claim_judge_locked(keyspace, snapshot));
    if (sdb__keyspace_touched(keyspace, (struct bytes){NULL, 0}, NULL, snapshot->commit) &&
        !MUTANT(changed_keyspace_claimed))
        return sdb__keyspace_conflict(keyspace);
    if (db_is_replicated(db) && sdb__pending_touches(keyspace, (struct bytes){NULL, 0}, NULL))
        return sdb__keyspace_conflict(keyspace);
    if (db->prepared.is_active) TRY(sdb__prepared_check_claim(keyspace));
    keyspace->state->claim.by = snapshot;
    keyspace->state->claim.savepoint = txn->writes.serial;
    keyspace->state->claim.next = txn->claims;
    txn->claims = keyspace;
    db->claims++;
    return SDB_OK;
}

sdb_status sdb__txn_claim(sdb_txn *txn, sdb_keyspace *keyspace)
{
    sdb_status status;

    TRY(sdb__txn_may_read(txn, keyspace));
    TRY(sdb__txn_may_change(txn, keyspace, (sdb_slice){NULL, 0}, (sdb_slice){NULL, 0}));
    if (!txn->session) TRY(sdb__turn_begin(txn->db, &txn->has_turn));
    if (db_is_guest(txn->db))
        return sdb__guest_claim(txn, keyspace, CLAIM_TAKE, txn->writes.serial);
    (void)pthread_mutex_lock(&txn->db->commit_lock);
    status = claim_locked(txn, keyspace);
    (void)pthread_mutex_unlock(&txn->db->commit_lock);
    return status;
}

void sdb__claims_end(sdb_txn *txn, uint64_t savepoint, bool committed)
{
    (void)pthread_mutex_lock(&txn->db->commit_lock);
    for (; txn->claims && txn->claims->state->claim.savepoint >= savepoint;
         txn->claims = txn->claims->state->claim.next) {
        txn->claims->state->claim.by = NULL;
        if (committed) txn->claims->state->claim.ended = txn->db->last_commit;
        txn->db->claims--;
    }
    (void)pthread_mutex_unlock(&txn->db->commit_lock);
}
