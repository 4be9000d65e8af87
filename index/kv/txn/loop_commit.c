/* SPDX-License-Identifier: Apache-2.0 */
#include "index/kv/txn/loop_commit.h"

#include "engine/base/clock.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/share/late_calls.h"
#include "index/kv/txn/commit_steps.h"
#include "index/kv/txn/large_commit.h"
#include "index/kv/txn/txn.h"
#include "wal/wal_quick.h"

enum { GUEST_RETRY_NS = 100000000 };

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

/* A guest's commit waits for a late read of its transaction, which may be waiting for a span. */
static bool has_blocked_read(sdb_txn *txn)
{
    struct guest *guest = txn->db->guest;

    return guest && guest->hooks && sdb__commit_blocker(txn->db) &&
           sdb__late_calls_has_txn(late_calls_of(guest), txn);
}

sdb_status sdb__commit_unless_blocked(sdb_txn *txn, bool *out_is_blocked)
{
    sdb_db *db = txn->db;
    sdb_status status = SDB_BUSY;

    *out_is_blocked = has_blocked_read(txn);
    if (*out_is_blocked) {
        sdb_txn_abort(txn);
    } else {
        sdb__span_refusal_begin(txn);
        status = sdb_txn_commit(txn);
        *out_is_blocked = sdb__span_refusal_end();
    }
    if (*out_is_blocked && db->guest) db->guest->blocked_ns = sdb__clock_now_ns();
    return status;
}

bool sdb__guest_was_blocked(sdb_db *db)
{
    return db->guest && sdb__commit_blocker(db) &&
           sdb__clock_now_ns() < db->guest->blocked_ns + GUEST_RETRY_NS;
}

uint64_t sdb__commit_blocker(sdb_db *db)
{
    struct unapplied *u = &db->unapplied;
    uint64_t blocker;

    if (db->guest) {
        const struct board *board = db->guest->member.board;

        blocker = board ? board->large_commit : 0;
        return blocker ? blocker + sdb__clock_now_ns() / GUEST_RETRY_NS : 0;
    }
    (void)pthread_mutex_lock(&u->lock);
    blocker = u->spans ? u->rounds + 1 : 0;
    (void)pthread_mutex_unlock(&u->lock);
    return blocker;
}

void sdb__commit_set_publication_hook(struct publication_hook *hook)
{
    sdb__publication_hook = hook;
}

/* An owner also sets its entry on the board, because it may be deposed before it commits. */
void sdb__commit_request_publication(sdb_db *db, struct publication_hook *hook, bool is_requested)
{
    const struct member *member = sdb__writing_member(db);

    atomic_store_explicit(&hook->is_requested, is_requested, memory_order_relaxed);
    if (member)
        atomic_store_explicit(&member->board->has_queued_writes[member->id % BOARD_QUEUES],
                              is_requested, memory_order_relaxed);
}
