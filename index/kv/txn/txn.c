/* SPDX-License-Identifier: Apache-2.0 */
/*
 * txn.c: transactions from begin to end, and the changes in them.
 *
 * Idea: a transaction is a snapshot and a write set. Ended ones are kept for the next to begin, so
 * a transaction costs no allocation. A serializable one that may write has a read set too, and
 * commits only if nothing in it was changed since the snapshot (commit.c).
 *
 * Why that is serializable. Let W be the serializable transactions that wrote, in commit order.
 *   When one of them commits as number c, under the lock that orders all commits, what it read at
 *   its snapshot s is what it would read at c − 1: validation found no change between the two in
 *   any range that it passed, and what a range does not hold it would not have met. So it does what
 *   it would have done alone, between c − 1 and c. Batches read nothing, and hold by themselves. A
 *   transaction that wrote nothing, whatever it read, saw the state just behind commit s, and is
 *   placed there: the commits before it are the ones it saw, those behind are the ones it did not.
 *   It needs no validation, which excludes the anomaly of Fekete et al. 2004: that one needs two
 *   writers which together are not serial, and W has none. The order also agrees with the clock:
 *   who begins after a commit has returned sees it.
 * A commit may be seen before it is durable. The log is in commit order, so a crash takes away an
 *   end of the order, and what is left is serial like the whole.
 * Writers that are only isolated by snapshots may run among them. What they write may rest on what
 *   was no longer so; what serializable ones write does not, given what they found.
 *
 * Invariants: I1 a batch has no snapshot and so never conflicts. I2 a transaction object is in
 *   the pool or the caller's, never both. I3 what a serializable transaction that may write
 *   has been told of committed data, or of its absence, is in its read set when the call returns.
 * Costs: a short lock to begin, one to end, and one more for a snapshot that writes.
 * Source: backward validation, Kung & Robinson, TODS 1981; against versions, Neumann et al. 2015.
 * Not here: what a commit does (commit.c); which ranges cursors pass (cursor.c).
 */
#include <assert.h>
#include <inttypes.h>
#include <sdb/txn.h>
#include <sdb/share.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/core/above.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/edit_stamp.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/small_disk.h"
#include "index/kv/core/takeover.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/core/txn_base.h"
#include "index/kv/core/txn_features.h"
#include "index/kv/read/get_many.h"
#include "index/kv/txn/priority_wait.h"
#include "index/kv/txn/txn.h"
#include "index/kv/txn/txn_pool.h"
#include "index/kv/writeset/gaps.h"

enum { IDLE_VALUE_BYTES = 65536 };

/* An idle transaction, or a new one; counted as open. `reads`: with a snapshot. */
static sdb_txn *txn_take(sdb_db *db, bool reads)
{
    sdb_txn *txn;

    (void)pthread_mutex_lock(&db->snapshot_lock);
    const uintptr_t self = thread_self();

    if (db->user != self && !maintenance_in_step(&db->maintenance)) {
        if (db->user) db_expect_readers(db);
        db->user = self;
    }
    txn = txn_pool_take_locked(&db->txns, self);
    db_enter(db);
    if (txn && reads) sdb__snapshot_open_locked(db, &txn->snapshot);
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    if (!txn) {
        txn = sdb__txn_new(db);
        if (!txn) return NULL;
        if (reads) sdb__snapshot_open(db, &txn->snapshot);
    }
    txn->has_snapshot = reads;
    txn->has_read = false;
    txn->writes.limit_bytes = db->options.txn_memory_bytes;
    return txn;
}

void sdb__txn_hold(sdb_txn *txn, uint64_t bytes)
{
    if (bytes > txn->writes.limit_bytes) txn->writes.limit_bytes = bytes;
}

/* Puts an ended transaction away; closes its snapshot if it still has one. The caller leaves. */
static void txn_put(sdb_db *db, sdb_txn *txn, bool may_have_committed)
{
    const bool held_file = txn->holds_file;
    sdb_txn *evicted;
    uint64_t limit = 0;

    if (txn->remote.ticket || txn->remote.has_claims) sdb__guest_end(txn, false);
    if (txn->has_fence) sdb__host_unfence(txn);
    if (txn->published) sdb__host_unpublish_writer(txn);
    txn->session = NULL;
    if (txn->expiry.hold.is_active) sdb__txn_expiry_end(txn, may_have_committed);
    txn->expiry = (struct txn_expiry){0};
    if (txn->has_turn) sdb__turn_end_txn(txn);
    txn->stored_features = txn->writes.features = 0;
    if (txn->priority_hold) sdb__priority_release(db, txn->priority_hold);
    if (txn->flags || txn->writes.mark_count) sdb__writes_reset(&txn->writes);
    if (txn->reads.active || txn->reads.sees) sdb__reads_reset(&txn->reads, false, false);
    if (txn->snapshot_gaps) sdb__gaps_clear(&txn->snapshot_gaps);
    read_value_release(db->allocator, &txn->value, IDLE_VALUE_BYTES);
    read_value_release(db->allocator, &txn->before, IDLE_VALUE_BYTES);
    if (txn->many) sdb__get_many_release(txn, IDLE_VALUE_BYTES);
    (void)pthread_mutex_lock(&db->snapshot_lock);
    if (txn->has_snapshot) limit = sdb__snapshot_close_locked(db, &txn->snapshot);
    if (txn->numbers) sdb__numbers_end_locked(txn, may_have_committed);
    txn->flags = 0; /* for txn_has_ended */
    txn->has_snapshot = false;
    txn->hooks = NULL;
    txn->owner = NULL;
    evicted = txn_pool_put_locked(&db->txns, txn, thread_self());
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    if (limit) sdb__versions_prune(&db->versions, limit);
    if (held_file) sdb__share_end_read(db);
    if (evicted) sdb__txn_pool_retire(evicted);
}

/* Remembers what is read, as far as the commit will ask for it (I3). */
static void begin_reads(sdb_txn *txn)
{
    bool writes = (txn->flags & SDB_TXN_WRITE) && !(txn->flags & SDB_TXN_BATCH);
    bool validates = writes && ((txn->flags & SDB_TXN_SERIALIZABLE) ||
                                (txn->db->options.flags & SDB_OPEN_SERIALIZABLE));

    if (writes) sdb__reads_reset(&txn->reads, validates, !validates);
}

static inline bool can_conflict(unsigned flags)
{
    return (flags & (SDB_TXN_WRITE | SDB_TXN_BATCH)) == SDB_TXN_WRITE;
}

/* In a guest, it reads what `like` reads, unless that is NULL. */
static inline sdb_status begin(sdb_db *db, unsigned flags, sdb_txn *like, sdb_txn **out_txn)
{
    sdb_status status;
    sdb_txn *txn;
    uint32_t priority_hold = 0;
    bool holds_file;
    uint64_t time_ms = 0;

    TRY(sdb__db_alive(db));
    TRY(sdb__io_check_current(db->io, true));
    if ((flags & (SDB_TXN_WRITE | SDB_TXN_BATCH)) && db->readonly)
        return FAIL(SDB_READONLY, "%s is open read-only", db->path);
    if (can_conflict(flags) && priority_may_be_requested())
        TRY(sdb__priority_take(db, &priority_hold));
    holds_file = db_begin_read(db);
    if (atomic_load_explicit(&db->has_deadlines, memory_order_relaxed))
        time_ms = sdb__expiry_now_ms(&db->expiry);
    txn = txn_take(db, !(flags & SDB_TXN_BATCH));
    if (!txn) {
        if (holds_file) sdb__share_end_read(db);
        if (priority_hold) sdb__priority_release(db, priority_hold);
        db_leave(db);
        return SDB_NOMEM;
    }
    txn->holds_file = holds_file;
    txn->priority_hold = priority_hold;
    txn->flags = flags;
    txn->durability = SDB_DURABILITY_DEFAULT;
    txn->own_ms = 0;
    txn->expiry.time_ms = time_ms;
    if (!txn->has_snapshot) txn->snapshot.now_ms = 0;
    txn->cursors = NULL;
    txn->hooks = NULL; /* a call on the ended transaction may have added one before it failed */
    txn->must_abort = false;
    txn->writes.indexed = !(flags & SDB_TXN_BATCH);
    txn->writes.forgetting = (struct forgetting){.txn = can_conflict(flags) ? txn : NULL};
    begin_reads(txn);
    if (db->host && flags && txn->has_snapshot) sdb__host_publish_writer(txn);
    status = db->guest ? sdb__guest_begin(txn, like) : SDB_OK;
    /* In a maintenance step, the handle cannot become a guest, and its blocks may be gone. */
    if (holds_file && !db->guest && !like && maintenance_in_step(&db->maintenance) &&
        sdb__share_is_deposed(db))
        status = sdb__share_fail_deposed(db);
    if (status == SDB_OK)
        *out_txn = txn;
    else
        sdb_txn_abort(txn);
    return status;
}

sdb_status sdb_txn_begin(sdb_db *db, unsigned flags, sdb_txn **out_txn)
{
    /* Compiled programs may pass this bit to have deleted keys forgotten. Never reuse it. */
    const unsigned retired_flag = 1u << 3;

    if (!db || !out_txn) return FAIL(SDB_INVALID, "sdb_txn_begin: an argument is NULL");
    if (can_conflict(flags)) flags &= ~retired_flag;
    if (flags & ~(unsigned)(SDB_TXN_WRITE | SDB_TXN_BATCH | SDB_TXN_SERIALIZABLE))
        return FAIL(SDB_INVALID, "sdb_txn_begin: unknown flags %#x", flags);
    assert(sdb__thread_may_wait());
    if (flags && (db->options.flags & SDB_OPEN_LAZY)) sdb__share_end_laziness(db);
    if (can_conflict(flags) && priority_is_taken(db)) TRY(sdb__priority_before_begin(db));
    return begin(db, flags, NULL, out_txn);
}

sdb_status sdb__txn_begin_at_once(sdb_db *db, unsigned flags, sdb_txn **out_txn)
{
    if (flags && (db->options.flags & SDB_OPEN_LAZY)) sdb__share_end_laziness(db);
    return sdb__txn_begin_lazily(db, flags, out_txn);
}

sdb_status sdb__txn_begin_lazily(sdb_db *db, unsigned flags, sdb_txn **out_txn)
{
    assert(sdb__thread_may_wait());
    return begin(db, flags, NULL, out_txn);
}

sdb_status sdb__txn_twin(sdb_txn *txn, sdb_txn **out)
{
    if (txn->flags != SDB_TXN_READ) return SDB_END;
    TRY(begin(txn->db, SDB_TXN_READ, txn, out));
    (*out)->expiry.time_ms = txn->expiry.time_ms;
    if (!txn->snapshot.is_remote && !MUTANT(twin_sees_later))
        sdb__snapshot_copy(txn->db, &txn->snapshot, &(*out)->snapshot);
    return SDB_OK;
}

void sdb__txn_set_owner(sdb_txn *txn, const struct txn_owner *owner, void *context)
{
    txn->owner = owner;
    txn->owner_context = context;
}

static void note_abort(const sdb_txn *txn)
{
    if (txn->writes.count && db_is_replicated(txn->db))
        sdb__replication_note_abort(txn->db, txn->snapshot.commit);
}

void sdb_txn_abort(sdb_txn *txn)
{
    struct txn_hook *hooks;
    sdb_db *db;

    if (!txn || txn_has_ended(txn) || txn->db->inherited) return;
    if (txn_is_lent(txn)) {
        if (!txn->owner->abort(txn->owner_context)) txn->must_abort = true;
        return;
    }
    db = txn->db;
    hooks = txn->hooks;
    sdb__cursors_orphan(txn);
    if (txn->claims) sdb__claims_end(txn, 0, false);
    if (hooks) note_abort(txn);
    txn_put(db, txn, false);
    if (hooks) sdb__txn_hooks_after(hooks, TXN_ABORTED);
    db_leave(db);
}

/*
 * Erases deleted data, and frees expired values and what dropped keyspaces left, if no thread will.
 * The commit has succeeded: if that fails it is put off, or the handle is dead.
 */
static inline sdb_status tidy(sdb_db *db, bool has_written)
{
    if (has_written && db_lacks_reaper(db)) sdb__reaper_stand_in(db);
    if (atomic_load_explicit(&db->erasure.schedule.has_work, memory_order_relaxed))
        sdb__erasure_run_if_due(db, has_written);
    if (db->has_workers || atomic_load_explicit(&db->unfreed, memory_order_relaxed) == 0 ||
        db->guest)
        return SDB_OK;
    return sdb__keyspaces_tidy(db) == SDB_OK || sdb__db_alive(db) == SDB_OK ? SDB_OK : SDB_IO;
}

sdb_status sdb__txn_lost_keyspace(const sdb_txn *txn)
{
    if (txn->flags & SDB_TXN_BATCH)
        return sdb__status_add(SDB_BUSY, "not committed; open the keyspace again and retry");
    atomic_fetch_add_explicit(&txn->db->conflicts, 1, memory_order_relaxed);
    return sdb__status_add(SDB_CONFLICT, "not committed; open the keyspace again and retry");
}

sdb_status sdb__txn_commit_writes(sdb_txn *txn, struct commit_options *options)
{
    assert(!txn->writes.features || !txn->writes.count);
    options->writes = &txn->writes;
    options->reads = &txn->reads;
    options->snapshot = txn->has_snapshot ? &txn->snapshot : NULL;
    options->durability = txn->durability;
    if (txn->expiry.is_involved) sdb__txn_expiry_commit(txn);
    const sdb_status status = sdb__commit_with(txn->db, options);

    txn->has_snapshot = false; /* it has been closed */
    return status;
}

static sdb_status commit_writes(sdb_txn *txn, struct commit_options *options)
{
    sdb_db *db = txn->db;

    if (txn->writes.merges) TRY(sdb__merge_find_reads(txn));
    options->tells_host = db->host && txn->has_snapshot && !maintenance_in_step(&db->maintenance);
    options->session = txn->session;
    return sdb__txn_commit_writes(txn, options);
}

static sdb_status commit_reads(sdb_txn *txn, struct commit_options *with)
{
    sdb_db *db = txn->db;
    sdb_status status;

    if (!with) {
        if (txn->remote.ticket) sdb__guest_end(txn, true);
        return sdb__db_alive(db);
    }
    with->reads = &txn->reads;
    with->snapshot = &txn->snapshot;
    with->durability = txn->durability;
    if (db_is_guest(db)) return sdb__guest_commit(db, with);
    status = sdb__commit_reads(db, with);
    with->is_done = status == SDB_OK;
    return status;
}

static inline sdb_status finish(sdb_txn *txn, sdb_status status)
{
    struct txn_hook *hooks = txn->hooks;
    const bool has_written = txn->writes.count > 0;
    sdb_db *db = txn->db;

    /* after another failure than a conflict it may be committed all the same */
    if (txn->claims) sdb__claims_end(txn, 0, status != SDB_CONFLICT);
    if (hooks && status != SDB_OK) note_abort(txn);
    if (status == SDB_CONFLICT) sdb__txn_expiry_conflict(txn);
    txn_put(db, txn, has_written);
    if (hooks) sdb__txn_hooks_after(hooks, status == SDB_OK ? TXN_COMMITTED : TXN_ABORTED);
    if (status == SDB_OK) status = tidy(db, has_written);
    db_leave(db);
    return status;
}

sdb_status sdb__txn_finish(sdb_txn *txn, sdb_status outcome)
{
    return finish(txn, outcome);
}

sdb_status sdb__txn_commit_with(sdb_txn *txn, struct commit_options *with)
{
    sdb_db *db = txn->db;
    sdb_status status;

    if (db->inherited) return sdb__db_alive(db);
    if (txn->cursors) {
        sdb_txn_abort(txn);
        return FAIL(SDB_INVALID, "the transaction ended with cursors open, and was aborted: close "
                    "them first");
    }
    status = txn->writes.count ? commit_writes(txn, with ? with : &(struct commit_options){0})
                               : commit_reads(txn, with);
    if (status == SDB_END && with && with->pending) return status;
    /* A guest's status comes from another process, which may run another release. */
    assert(status <= SDB_OK || status == SDB_NOTFOUND || db->guest);
    return finish(txn, status > SDB_OK ? sdb__txn_lost_keyspace(txn) : status);
}

static inline sdb_status before_commit(sdb_txn *txn)
{
    if (txn->must_abort)
        return FAIL(SDB_CANCELLED, "the transaction was rolled back, because sdb_txn_abort was "
                                   "called on it while an SQL statement was running");
    if (txn->hooks && !txn->db->inherited) {
        const sdb_status status = sdb__txn_hooks_before(txn, TXN_BEFORE_COMMIT);

        TRY(status == SDB_NOTFOUND ? sdb__txn_lost_keyspace(txn) : status);
    }
    if (txn->expiry.is_involved && !txn->db->inherited) sdb__txn_expiry_commit(txn);
    if (txn->writes.count && priority_is_taken(txn->db))
        TRY(sdb__priority_before_commit(txn->db, txn));
    if ((txn->db->options.flags & SDB_OPEN_TAKE_TURNS) && txn->writes.count)
        TRY(sdb__turn_begin_txn(txn));
    if (atomic_load_explicit(&txn->db->has_commit_hooks, memory_order_relaxed))
        TRY(sdb__txn_run_thread_hook(txn));
    return txn->writes.features && txn->writes.count && !txn->db->inherited
               ? sdb__txn_store_features(txn) : SDB_OK;
}

sdb_status sdb__txn_before_commit(sdb_txn *txn)
{
    const sdb_status status = before_commit(txn);

    if (status != SDB_OK) sdb__txn_expiry_resume(txn);
    return status;
}

sdb_status sdb_txn_commit(sdb_txn *txn)
{
    sdb_status status;

    if (!txn) return FAIL(SDB_INVALID, "sdb_txn_commit: txn is NULL");
    if (txn_has_ended(txn)) return txn_fail_ended();
    if (txn_is_lent(txn)) return txn->owner->commit(txn->owner_context, NULL);
    status = before_commit(txn);
    if (status == SDB_OK) return sdb__txn_commit_with(txn, NULL);
    sdb_txn_abort(txn);
    return status;
}

/* ---- several databases -------------------------------------------------------------------- */

/* The transactions that are still to be committed, in the order of compare_databases. */
struct pending {
    sdb_txn **txns;
    size_t count;
    sdb_status after; /* what went wrong once one was committed: no reason to undo the others */
};

/* The next one, and within it those behind. */
static sdb_status commit_next(void *context)
{
    struct pending *p = context;
    struct commit_options rest = {.confirm = commit_next, .context = p};
    sdb_status status;

    if (!p->count) return SDB_OK;
    if (--p->count == 0) rest.confirm = NULL;
    status = sdb__txn_commit_with(*p->txns++, &rest);
    if (status == SDB_OK || !rest.is_done) return status;
    if (p->after == SDB_OK) p->after = status;
    return SDB_OK;
}

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* All processes take the commit locks of shared files in the same order. */
static int compare_databases(const void *a, const void *b)
{
    const sdb_db *x = (*(sdb_txn *const *)a)->db, *y = (*(sdb_txn *const *)b)->db;

    if (x->device != y->device) return compare_numbers(x->device, y->device);
    return x->inode || y->inode ? compare_numbers(x->inode, y->inode)
                                : compare_numbers((uintptr_t)x, (uintptr_t)y);
}

static sdb_status sort_by_database(sdb_txn **txns, size_t count)
{
    qsort(txns, count, sizeof *txns, compare_databases);
    for (size_t i = 1; i < count; i++)
        if (txns[i]->db->inode && compare_databases(&txns[i - 1], &txns[i]) == 0)
            return FAIL(SDB_BUSY, "a transaction cannot change %s under two names",
                        txns[i]->db->path);
    return SDB_OK;
}

uint64_t sdb__txn_sight(const sdb_txn *txn)
{
    return txn->flags ? 0 : txn->snapshot.commit;
}

uint64_t sdb__txn_base(const sdb_txn *txn)
{
    return txn->flags && (txn->writes.count || txn->reads.active || !txn->has_snapshot)
               ? 0 : txn->snapshot.commit;
}

uint64_t sdb__txn_snapshot_commit(const sdb_txn *txn)
{
    return txn->snapshot.commit;
}

bool sdb__commit_follows(const sdb_db *db, uint64_t base)
{
    return !db->guest && !db->replication && sdb__snapshot_visible(db) == base + 1;
}

uint64_t sdb__txn_written_bytes(const sdb_txn *txn)
{
    return txn->writes.bytes + txn->writes.dropped_bytes;
}

bool sdb__txn_has_changed(const sdb_txn *txn)
{
    return txn->writes.count > 0;
}

/* Must what it has read still be so when another database is changed? */
static bool is_relied_on(const sdb_txn *txn, bool as_one)
{
    return txn->reads.active && (as_one || txn->db->options.flags & SDB_OPEN_SERIALIZABLE);
}

sdb_status sdb__txns_commit(sdb_txn **txns, size_t count, bool as_one)
{
    struct pending left = {txns, 0, SDB_OK};
    sdb_status status = SDB_OK;
    bool changes = false;

    for (size_t i = 0; i < count && status == SDB_OK; i++) status = before_commit(txns[i]);
    for (size_t i = 0; i < count; i++) changes = changes || txns[i]->writes.count;
    for (size_t i = 0; i < count; i++) {
        sdb_txn *txn = txns[i];

        if ((txn->writes.count || (changes && is_relied_on(txn, as_one))) && !txn->cursors)
            txns[left.count++] = txn;
        else if (status == SDB_OK)
            status = sdb__txn_commit_with(txn, NULL);
        else
            sdb_txn_abort(txn);
    }
    if (status == SDB_OK && left.count > 1) {
        status = sort_by_database(txns, left.count);
        if (status == SDB_OK && (status = sdb__attached_commit(txns, left.count)) != SDB_END)
            return status;
        if (status == SDB_END) status = SDB_OK;
    }
    if (status == SDB_OK) status = commit_next(&left);
    while (left.count) sdb_txn_abort(left.txns[--left.count]);
    return status == SDB_OK ? left.after : status;
}

void sdb_txn_set_durability(sdb_txn *txn, sdb_durability durability)
{
    if (txn) txn->durability = durability;
}

void sdb__txn_note_row_deletion(sdb_txn *txn)
{
    txn->writes.deletes_rows = true;
}

/* ---- changes ------------------------------------------------------------------------------ */

/* Whether the transaction still sees a dropped keyspace whose name another one has taken. */
static bool is_replaced_since(const sdb_txn *txn, const sdb_keyspace *keyspace)
{
    return atomic_load(&keyspace->dropped) > txn->snapshot.commit &&
           sdb__keyspace_by_name(txn->db, keyspace->name);
}

sdb_status sdb__txn_may_change(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                               sdb_slice value)
{
    sdb_status status;

    if (atomic_load_explicit(&keyspace->db->dead, memory_order_relaxed) != SDB_OK)
        return sdb__db_alive(keyspace->db);
    if (keyspace->db->readonly)
        return FAIL(SDB_READONLY, "%s is open read-only", keyspace->db->path);
    if (db_is_follower(keyspace->db)) return sdb__replication_refuse(keyspace->db);
    if (txn && !(txn->flags & (SDB_TXN_WRITE | SDB_TXN_BATCH)))
        return txn_has_ended(txn) ? txn_fail_ended()
                                  : FAIL(SDB_READONLY, "the transaction is read-only");
    if (txn && txn->db != keyspace->db)
        return FAIL(SDB_INVALID,
                    "keyspace \"%s\" belongs to a different database than the transaction",
                    keyspace->name);
    if (key.size > SDB_KEY_MAX)
        return FAIL(SDB_LIMIT, "a key can have at most %u bytes, got %zu", SDB_KEY_MAX,
                    key.size);
    if (value.size > SDB_VALUE_MAX)
        return FAIL(SDB_LIMIT, "a value can have at most %u bytes, got %zu", SDB_VALUE_MAX,
                    value.size);
    if ((!key.data && key.size) || (!value.data && value.size))
        return FAIL(SDB_INVALID, "a slice has a size but no data");
    if (db_is_deferred(keyspace->db)) TRY(sdb__recover_store(keyspace->db));
    if (txn && txn->holds_file) sdb__share_before_change(txn);
    if (txn && writes_change_catalog(&txn->writes) &&
        (status = sdb__txn_keyspace_state(txn, keyspace)) != SDB_END)
        return status;
    status = sdb__keyspace_alive(keyspace);
    if (status == SDB_OK || !txn || !txn->has_snapshot || id_is_provisional(keyspace->tree.id))
        return status;
    TRY(sdb__claim_judge(txn, keyspace));
    return is_replaced_since(txn, keyspace) ? SDB_OK : status; /* the commit will conflict */
}

/* A change without a transaction: a batch of its own, which lives on the stack if it is small. */
static sdb_status change_alone(sdb_db *db, const struct kv_op *op, bool is_large, bool may_renew)
{
    const uint64_t start_ms = may_renew ? sdb__expiry_start_ms(&db->expiry) : 0;
    struct expiry_hold hold = {0};
    struct write_set writes;
    struct write_room room;
    bool has_turn = false;
    sdb_status status;

    db_enter(db);
    if (may_renew) sdb__expiry_hold(&db->expiry, &hold, start_ms, UINT64_MAX);
    sdb__writes_init(&writes, db->allocator, false);
    sdb__writes_lend(&writes, &room);
    status = sdb__writes_add_timed(&writes, op, is_large);
    if (status == SDB_OK && priority_is_taken(db)) status = sdb__priority_before_commit(db, NULL);
    if (status == SDB_OK && (db->options.flags & SDB_OPEN_TAKE_TURNS))
        status = sdb__turn_begin_commit(db, &has_turn);
    if (status == SDB_OK) status = sdb__commit(db, &writes, NULL, NULL, SDB_DURABILITY_DEFAULT);
    if (has_turn) sdb__turn_end(db, &has_turn);
    if (may_renew && status == SDB_OK)
        sdb__expiry_extend(&db->expiry, (struct deadline_range){op->time, op->time}, start_ms);
    if (may_renew) sdb__expiry_release(&db->expiry, &hold);
    sdb__writes_done(&writes);
    if (status == SDB_OK) status = tidy(db, true);
    db_leave(db);
    return status;
}

sdb_status sdb__txn_change(sdb_txn *txn, sdb_keyspace *keyspace, enum op_code code, sdb_slice key,
                           sdb_slice value, uint64_t expiry)
{
    const struct kv_op op = {.code = code, .keyspace = keyspace->tree.id, .key = bytes_of(key),
                          .value = bytes_of(value), .time = expiry};
    bool is_large, may_renew;

    TRY(sdb__txn_may_change(txn, keyspace, key, value));
    may_renew = code == OP_PUT &&
                (expiry || atomic_load_explicit(&keyspace->state->expiring, memory_order_relaxed));
    if (may_renew && txn) {
        sdb__txn_renews(txn, txn->expiry.seen_ms);
        sdb__txn_sets_deadline(txn, expiry);
    }
    /* The first test only saves the call, for entries that fit with any page size. */
    is_large = key.size + value.size + OP_TIMED_HEAD > PAGE_SIZE_LEAST / 4 &&
               !sdb__op_is_inline(sdb__pager_page_size(keyspace->db->pager), &op);
    if (atomic_load_explicit(&keyspace->state->edit_stamps, memory_order_relaxed))
        return sdb__stamped_change(txn, keyspace, &op, is_large);
    if (!txn) return change_alone(keyspace->db, &op, is_large, may_renew);
    if (expiry && txn_now_ms(txn) == 0) txn->own_ms = sdb__db_now_ms(txn->db);
    return sdb__writes_add_timed(&txn->writes, &op, is_large);
}

sdb_status sdb_put(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key, sdb_slice value)
{
    if (!keyspace) return FAIL(SDB_INVALID, "sdb_put: keyspace is NULL");
    if (!txn && db_is_guest(keyspace->db))
        TRY(sdb__guest_refresh(keyspace->db)); /* its time to live */
    return sdb__txn_change(txn, keyspace, OP_PUT, key, value,
                           keyspace->state->ttl_ms ? sdb__keyspace_expiry(keyspace) : 0);
}

/* Whether the transaction sees a value for the key. */
static sdb_status has_key(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key, bool *out_has)
{
    struct kv_op op;
    sdb_status status;

    TRY(sdb__txn_may_read(txn, keyspace));
    TRY(sdb__writes_ready(&txn->writes, keyspace->tree.id));
    status = sdb__writes_find(&txn->writes, keyspace->tree.id, bytes_of(key), &op);
    if (status != SDB_END) {
        *out_has = status == SDB_OK && !op_is_gone(&op, txn_now_ms(txn));
        return status;
    }
    status = sdb__read_committed(keyspace, bytes_of(key), &txn->snapshot, NULL);
    if (status >= SDB_OK) reads_add_key(&txn->reads, keyspace->tree.id, bytes_of(key));
    *out_has = status == SDB_OK;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb_insert(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key, sdb_slice value)
{
    bool has;

    if (!txn || !keyspace) return FAIL(SDB_INVALID, "sdb_insert: an argument is NULL");
    TRY(sdb__txn_may_change(txn, keyspace, key, value));
    TRY(has_key(txn, keyspace, key, &has));
    if (has)
        return FAIL(SDB_EXISTS, "the key already exists in keyspace \"%s\"", keyspace->name);
    return sdb__txn_change(txn, keyspace, OP_PUT, key, value, sdb__keyspace_expiry(keyspace));
}

sdb_status sdb_del(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key)
{
    bool has = true;

    if (!keyspace) return FAIL(SDB_INVALID, "sdb_del: keyspace is NULL");
    TRY(sdb__txn_may_change(txn, keyspace, key, (sdb_slice){NULL, 0}));
    if (txn && (txn->flags & SDB_TXN_WRITE) && !(txn->flags & SDB_TXN_BATCH))
        TRY(has_key(txn, keyspace, key, &has));
    if (!has)
        return FAIL(SDB_NOTFOUND, "there is no such key in keyspace \"%s\"", keyspace->name);
    return sdb__txn_change(txn, keyspace, OP_DEL, key, (sdb_slice){NULL, 0}, 0);
}

sdb_status sdb__del_known(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key)
{
    return sdb__txn_change(txn, keyspace, OP_DEL, key, (sdb_slice){NULL, 0}, 0);
}
