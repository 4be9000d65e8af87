/* SPDX-License-Identifier: Apache-2.0 */
#include "index/kv/txn/loop_commit.h"

#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/txn/commit_steps.h"
#include "index/kv/txn/large_commit.h"
#include "index/kv/txn/txn.h"
#include "wal/wal_quick.h"

/* Each of these calls other code, another process or the network. */
static bool has_other_parties(sdb_txn *txn)
{
    sdb_db *db = txn->db;

    for (const struct txn_hook *hook = txn->hooks; hook; hook = hook->next)
        if (!hook->is_quick) return true;
    if (db->has_commit_hooks || db->guest || db->shipper || db_is_replicated(db)) return true;
    /* A handle that is alone with its file gets its turn at once. */
    return (db->options.flags & SDB_OPEN_TAKE_TURNS) &&
           (!db->turns.was_clear || sdb__share_has_others(db));
}

/* A commit would then wait for background work, or do it, or would probably read the disk. */
static bool is_under_pressure(sdb_db *db)
{
    return !db->has_workers || db->log_full || db->lsm_debt_ns || db->looking ||
           db->versions.bytes > db->options.version_bytes / 2 ||
           sdb__pager_wants_checkpoint(db->pager);
}

bool sdb__writes_are_quick(sdb_db *db, const struct write_set *w, size_t extra_bytes)
{
    struct wal *wal = atomic_load(&db->wal);

    if (!wal || w->large || sdb__commit_may_leave_many(db, w) || is_under_pressure(db) ||
        pthread_mutex_trylock(&db->commit_lock) != 0)
        return false;
    (void)pthread_mutex_unlock(&db->commit_lock);
    return sdb__wal_append_is_quick(wal, BODY_HEAD + w->bytes + extra_bytes);
}

bool sdb__commit_is_quick(sdb_txn *txn)
{
    if (has_other_parties(txn)) return false;
    return !txn->writes.count || sdb__writes_are_quick(txn->db, &txn->writes, 0);
}

bool sdb__commit_is_blocked(sdb_txn *txn)
{
    struct unapplied *u = &txn->db->unapplied;
    bool is_blocked;

    if (txn->writes.spill) return false; /* it is large itself, and cannot be walked yet */
    (void)pthread_mutex_lock(&u->lock);
    is_blocked = u->spans && !sdb__commit_may_borrow(txn->db, u, &txn->writes, &txn->reads);
    (void)pthread_mutex_unlock(&u->lock);
    return is_blocked;
}

void sdb__span_refusal_begin(const sdb_txn *txn)
{
    sdb__span_refusal = (struct span_refusal){&txn->writes, false};
}

bool sdb__span_refusal_end(void)
{
    const bool is_refused = sdb__span_refusal.is_refused;

    sdb__span_refusal = (struct span_refusal){NULL, false};
    return is_refused;
}
