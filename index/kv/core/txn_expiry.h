/* SPDX-License-Identifier: Apache-2.0 */
/*
 * txn_expiry.h: how a transaction reads and holds the database's expiry clock (expiry_clock.h).
 *
 * A transaction holds the clock in two cases. From a renewal on, the clock stays before the
 * deadline that is being replaced. During a commit that has to do with deadlines, it stays at the
 * time of the call. Other transactions do not affect it, however long they are.
 *
 * The engine makes these calls for values with an expiry. A layer that stores deadlines of its own,
 * such as a queue, makes them itself.
 */
#ifndef SDB_INDEX_KV_CORE_TXN_EXPIRY_H
#define SDB_INDEX_KV_CORE_TXN_EXPIRY_H

#include <sdb/txn.h>

#include "index/kv/core/expiry_clock.h"

/* A caller may leave a transaction open, so it holds the clock only so long before its commit. */
enum { TXN_MAX_HOLD_MS = EXPIRY_MAX_HOLD_MS };

struct txn_expiry {
    uint64_t time_ms;    /* a reading of the clock that suits the snapshot, or 0 */
    uint64_t seen_ms;    /* the earliest expiry of the committed values that it has got, or 0 */
    uint64_t renewed_ms; /* the earliest deadline that it renews, or 0 */
    uint64_t commit_ms;  /* when its commit began to hold the clock, or 0 */
    bool is_involved;    /* it has changed something that has, or may have had, a deadline */
    struct deadline_range written;
    struct expiry_hold hold;
};

/* The time by which the transaction judges deadlines, also if the database has no expiring key. */
uint64_t sdb__txn_expiry_ms(sdb_txn *txn);
/* The same, but it advances from call to call for as long as the snapshot is the newest one. */
uint64_t sdb__txn_lease_ms(sdb_txn *txn);

/* The transaction renews or settles something that it has found with this deadline. */
void sdb__txn_renews(sdb_txn *txn, uint64_t deadline_ms);
/* The transaction stores this deadline. It is extended if the commit has to wait. */
void sdb__txn_sets_deadline(sdb_txn *txn, uint64_t deadline_ms);

/* For txn.c: before the first wait of an involved transaction's commit. A repeat does nothing. */
void sdb__txn_expiry_commit(sdb_txn *txn);
/* That wait has failed, and the transaction may stay open. */
void sdb__txn_expiry_resume(sdb_txn *txn);
/* The commit has lost a conflict. If a renewal has waited for that, its retry is still in time. */
void sdb__txn_expiry_conflict(sdb_txn *txn);
/* A transaction that holds the clock has ended. */
void sdb__txn_expiry_end(sdb_txn *txn, bool may_have_committed);

#endif
