/* SPDX-License-Identifier: Apache-2.0 */
/*
 * numbers.c: which numbers transactions give to new rows that are open at the same time.
 *
 * Idea: each would take the one behind the highest that it sees, and all but the first to commit
 *   would have to run again. So a keyspace remembers the last one that was taken. That counts while
 *   some transaction that took one is open, and for those that do not see what it left. Otherwise
 *   the next number is the one behind the highest, as if nothing had been rolled back or deleted.
 *   Those of schemas are drawn here, too: one that was rolled back is not given again.
 * Invariants: I1 of rows, nothing but speed depends on it: the same number twice is a conflict.
 * Costs: some atomic loads and a store.
 * Not here: numbers that are never given again (sdb/sequence.h).
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/takeover.h"
#include "index/kv/txn/txn.h"

void sdb__numbers_end_locked(sdb_txn *txn, bool may_have_committed)
{
    txn->numbers = false;
    if (may_have_committed) atomic_store(&txn->db->numbered, sdb__snapshot_visible(txn->db));
    atomic_fetch_sub(&txn->db->numbering, 1);
}

enum { FAR = 1 << 20 }; /* somebody chose that number himself: others stay where they are */

/* Has nobody taken numbers of whom the transaction does not know? */
static bool is_alone(const sdb_txn *txn)
{
    return atomic_load(&txn->db->numbering) == 1 &&
           (!txn->has_snapshot || txn->snapshot.commit >= atomic_load(&txn->db->numbered));
}

int64_t sdb__number_next(sdb_txn *txn, sdb_keyspace *keyspace, int64_t highest)
{
    int64_t last, next = highest + 1;

    if (db_is_guest(txn->db)) return sdb__guest_number(txn, keyspace, highest);
    if (!txn->numbers) atomic_fetch_add(&txn->db->numbering, 1);
    txn->numbers = true;
    if (is_alone(txn) || MUTANT(numbers_taken_twice)) {
        atomic_store_explicit(&keyspace->state->number, next, memory_order_relaxed);
    } else {
        last = atomic_load(&keyspace->state->number);
        do
            next = last > highest && (uint64_t)last - (uint64_t)highest < FAR ? last + 1
                                                                              : highest + 1;
        while (!atomic_compare_exchange_weak(&keyspace->state->number, &last, next));
    }
    if (txn->published) sdb__host_note_rowid(txn, keyspace, next);
    return next;
}

uint64_t sdb__db_next_schema(sdb_db *db, uint64_t after)
{
    uint64_t last = atomic_load(&db->last_schema), next;
    sdb_status status;

    if (db_is_guest(db)) {
        ASIDE(status = GUEST_ADMIN(db, ADMIN_NEXT_SCHEMA, .a = after, .result = &next));
        if (status == SDB_OK) return next;
        sdb__guest_fail_all(db);
    }
    do
        next = (last > after ? last : after) + 1;
    while (!atomic_compare_exchange_weak(&db->last_schema, &last, next));
    if (db->host) sdb__host_note_schema(db->host, next);
    return next;
}
