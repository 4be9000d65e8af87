/* SPDX-License-Identifier: Apache-2.0 */
/* share_large_commit.c: the calls of txn/loop_commit.h that also work in a guest. */
#include "engine/base/clock.h"
#include "index/kv/share/late_calls.h"
#include "index/kv/txn/large_commit.h"
#include "index/kv/txn/loop_commit.h"

enum { GUEST_RETRY_NS = 100000000 };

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
