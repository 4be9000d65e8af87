/* SPDX-License-Identifier: Apache-2.0 */
#include "index/kv/txn/loop_commit.h"

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/txn/commit_steps.h"
#include "index/kv/txn/large_commit.h"
#include "index/kv/txn/txn.h"
#include "wal/wal_quick.h"

enum { STEP_LOCK_POLL_NS = 200000 };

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

/*
 * A range deletion takes the step lock (maintenance.h), which a large commit may hold to its end.
 * Returns the ticket that the commit would get, or 0 if it needs none or the lock is free.
 */
static uint64_t next_step_ticket(sdb_txn *txn)
{
    struct maintenance *m = &txn->db->maintenance;
    uint64_t ticket;

    if (!txn->writes.range_ops || txn->writes.spill || !m->attachments) return 0;
    (void)pthread_mutex_lock(&m->mutex);
    ticket = m->serving == m->next_ticket ? 0 : m->next_ticket;
    (void)pthread_mutex_unlock(&m->mutex);
    return ticket;
}

/* Waits for the earlier tickets. Returns false as soon as a large commit is being applied. */
static bool await_step_ticket(sdb_db *db, uint64_t ticket)
{
    for (; !sdb__commit_blocker(db); sdb__clock_sleep_ns(STEP_LOCK_POLL_NS)) {
        bool is_due;

        (void)pthread_mutex_lock(&db->maintenance.mutex);
        is_due = db->maintenance.serving >= ticket;
        (void)pthread_mutex_unlock(&db->maintenance.mutex);
        if (is_due) return true;
    }
    return false;
}

bool sdb__commit_is_blocked(sdb_txn *txn)
{
    struct unapplied *u = &txn->db->unapplied;
    bool is_blocked;

    if (txn->writes.spill) return false; /* it is large itself, and cannot be walked yet */
    if (next_step_ticket(txn) && sdb__commit_blocker(txn->db)) return true;
    (void)pthread_mutex_lock(&u->lock);
    is_blocked = u->spans && !sdb__commit_may_borrow(u, &txn->writes, &txn->reads);
    (void)pthread_mutex_unlock(&u->lock);
    return is_blocked;
}

sdb_status sdb__commit_unless_blocked(sdb_txn *txn, bool *out_is_blocked)
{
    const uint64_t ticket = next_step_ticket(txn);
    sdb_status status;

    if (ticket && !await_step_ticket(txn->db, ticket)) {
        sdb_txn_abort(txn);
        *out_is_blocked = true;
        return FAIL(SDB_BUSY, "a range deletion has to wait for a large commit");
    }
    sdb__span_refusal = (struct span_refusal){&txn->writes, false};
    status = sdb_txn_commit(txn);
    *out_is_blocked = sdb__span_refusal.is_refused;
    sdb__span_refusal = (struct span_refusal){NULL, false};
    return status;
}

uint64_t sdb__commit_blocker(sdb_db *db)
{
    struct unapplied *u = &db->unapplied;
    uint64_t blocker;

    (void)pthread_mutex_lock(&u->lock);
    blocker = u->spans ? u->rounds + 1 : 0;
    (void)pthread_mutex_unlock(&u->lock);
    return blocker;
}
