/* SPDX-License-Identifier: Apache-2.0 */
/*
 * large_commit.c: lets small commits pass while a large one is applied.
 *
 * A logged commit is certain to take effect, so it can be *published early*: it becomes visible at
 * once, and its readers wait for the spans that are not applied yet (unapplied.h). It keeps
 * commit_lock, so checkpoints and other background work never meet a part of it. Every PAUSE_OPS
 * operations it *lends* the lock to the small commits that wait. They get the next numbers, so log
 * order, commit order and serial order still agree.
 *
 * Invariants: I1 a borrower neither writes nor has read a key of a span that is not applied, so its
 *   validation and its merges need nothing that is missing. I2 the commit is published before the
 *   lock is lent. I3 it leaves versions while a snapshot older than it is open. I4 the records of
 *   replication and of prepared transactions are read without waiting, so their spans are applied
 *   before publication. I5 it never cuts a range out of a tree, because snapshots may open at any
 *   time. I6 no borrower freezes an LSM memtable, so all of the commit goes into the same one.
 * Costs: one more pass over the write set, outside the lock, and only if several threads use the
 *   database. Small commits wait while the large one is written to the log, unless it is staged.
 */
#include "index/kv/txn/large_commit.h"

#include <assert.h>
#include <string.h>
#include <time.h>

#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/platform/tunable.h"
#include "index/kv/core/latest_commit.h"
#include "index/kv/core/range.h"
#include "index/kv/core/sharing.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/txn/commit_steps.h"
#include "index/kv/txn/loop_commit.h"
#include "index/kv/txn/sequence_rows.h"
#include "index/kv/txn/txn.h"
#include "wal/wal_reserve.h"
#include "wal/wal_stage.h"

#define PAUSE_OPS TUNABLE("pause_ops", 1024, 2)
#define NARROWING_OPS TUNABLE("narrowing_ops", 128, 2)
enum { LOAN_POLL_NS = 2000000, NS_PER_SECOND = 1000000000 };

/* The results of merges are applied last, so a span that has one ends with the commit. */
#define UNTIL_THE_END (UINT64_C(1) << 62)

/* ---- before the lock ---------------------------------------------------------------------- */

static struct key_span *find_span(struct large_commit *large, uint32_t keyspace)
{
    size_t at;

    if (large->current && large->current->keyspace == keyspace) return large->current;
    if (!large->span_count) return NULL;
    at = sdb__spans_search(large->spans, large->span_count, keyspace);
    if (at == large->span_count || large->spans[at].keyspace != keyspace) return NULL;
    return large->current = &large->spans[at];
}

/* Leaves `upper` at the last key. */
static sdb_status widen_span(const sdb_allocator *allocator, struct key_span *span,
                             struct bytes key)
{
    if (compare_keys(key, view(&span->upper)) > 0)
        return sdb__buffer_set(allocator, &span->upper, key);
    if (compare_keys(key, view(&span->lower)) < 0)
        return sdb__buffer_set(allocator, &span->lower, key);
    return SDB_OK;
}

/* A range without an upper bound ends at the greatest possible key. */
static sdb_status widen_span_to_bound(const sdb_allocator *allocator, struct key_span *span,
                                      const struct bytes *upper)
{
    struct buffer *last = &span->upper;

    if (upper) return widen_span(allocator, span, *upper);
    TRY(sdb__buffer_reserve(allocator, last, SDB_KEY_MAX + 1));
    last->size = SDB_KEY_MAX;
    memset(last->data, UINT8_MAX, last->size);
    return SDB_OK;
}

/* SDB_LIMIT: the commit does not qualify. */
static sdb_status add_to_span(void *context, const struct kv_op *op)
{
    static const uint8_t last_rowid[] = {255, 255, 255, 255, 255, 255, 255, 255};
    struct large_commit *large = context;
    const sdb_allocator *allocator = large->db->allocator;
    struct key_span *span = find_span(large, op->keyspace);
    const bool is_range = op->code == OP_DELRANGE && large->allows_ranges;

    if (!op_replaces(op->code) && op->code != OP_MERGE && !is_range) return SDB_LIMIT;
    if (!span) {
        const size_t at = sdb__spans_search(large->spans, large->span_count, op->keyspace);

        if (large->span_count == LARGE_COMMIT_KEYSPACES) return SDB_LIMIT;
        TRY(sdb__mem_reserve(allocator, &large->spans, &large->span_capacity,
                             large->span_count + 1, sizeof *large->spans));
        span = large->current = &large->spans[at];
        memmove(span + 1, span, (large->span_count++ - at) * sizeof *span);
        *span = (struct key_span){.keyspace = op->keyspace};
        TRY(sdb__buffer_set(allocator, &span->lower, op->key));
    }
    if (op->code == OP_MERGE) span->ops_left |= UNTIL_THE_END;
    else span->ops_left += !op->superseded;
    if (op->time && !op->superseded) large->has_expiry = true;
    if (op_creates_sequence(op)) { /* validation may move it to any row */
        large->may_be_redirected = true;
        span->lower.size = 0;
        TRY(widen_span(allocator, span, (struct bytes){last_rowid, sizeof last_rowid}));
    }
    if (is_range) TRY(widen_span_to_bound(allocator, span, op_upper(op)));
    return widen_span(allocator, span, op->key);
}

/* A failure here is not the commit's: its own steps meet the cause again, and report it. */
__attribute__((cold)) bool sdb__large_commit_add(struct large_commit *large,
                                                 const struct write_set *w)
{
    sdb_status status;

    ASIDE(status = sdb__commit_each_op(w, add_to_span, large));
    for (size_t i = 0; status == SDB_OK && i < large->span_count; i++)
        ASIDE(status = sdb__buffer_append(large->db->allocator, &large->spans[i].upper, "", 1));
    if (status != SDB_OK) sdb__large_commit_done(large);
    return status == SDB_OK;
}

__attribute__((cold)) bool sdb__large_commit_init(struct large_commit *large, sdb_db *db,
                                                  const struct write_set *w,
                                                  const struct snapshot *snapshot)
{
    struct wal *wal = atomic_load(&db->wal);

    if (w->range_ops || maintenance_in_step(&db->maintenance) ||
        (!atomic_load(&db->shared) && !atomic_load(&db->unapplied.has_several_writers) &&
         !sdb__share_has_others(db)))
        return false;
    *large = (struct large_commit){.db = db};
    if (!sdb__large_commit_add(large, w)) return false;
    /* Staging syncs, and skips a part of the log, so it is only for the sake of active writers. */
    if (wal && snapshot && snapshot->commit != sdb__snapshot_visible(db) &&
        !large->may_be_redirected)
        ASIDE((large->stage = sdb__commit_stage(wal, w), SDB_OK));
    if (wal && !large->stage) ASIDE(sdb__wal_reserve(wal, w->bytes));
    return true;
}

__attribute__((cold)) void sdb__large_commit_done(struct large_commit *large)
{
    const sdb_allocator *allocator = large->db->allocator;

    for (size_t i = 0; i < large->span_count; i++) {
        sdb__buffer_done(allocator, &large->spans[i].lower);
        sdb__buffer_done(allocator, &large->spans[i].upper);
    }
    sdb__mem_free(allocator, large->spans);
    sdb__wal_stage_free(large->stage);
}

/* ---- under the lock ----------------------------------------------------------------------- */

__attribute__((cold)) bool sdb__large_commit_is_undisturbed(const struct large_commit *large,
                                                            const struct snapshot *snapshot)
{
    sdb_db *db = large->db;

    assert(sdb__commit_lock_is_held(db));
    for (size_t i = 0; i < large->span_count; i++) {
        const struct key_span *span = &large->spans[i];
        const sdb_keyspace *keyspace = sdb__keyspace_by_id(db, span->keyspace);
        const struct bytes upper = view(&span->upper);

        if (!keyspace || atomic_load(&keyspace->dropped)) return false;
        if (!snapshot || keyspace == db->receipts || MUTANT(large_commit_skips_conflicts)) continue;
        if (keyspace->claim.by != snapshot &&
            (keyspace->claim.by || keyspace->claim.ended > snapshot->commit))
            return false;
        if (lsm_is_loaded_since(keyspace->lsm, snapshot->commit) ||
            sdb__versions_touched(&db->versions, span->keyspace, view(&span->lower), &upper,
                                  snapshot->commit))
            return false;
    }
    return true;
}

_Thread_local struct publication_hook *sdb__publication_hook;

static void publish_early(struct large_commit *large)
{
    sdb_db *db = large->db;

    assert(!large->is_published && db->unapplied.spans == large->spans);
    assert(!large->delaying_spans && db->last_commit + 1 == large->commit);
    for (size_t i = 0; i < large->span_count; i++)
        sdb__keyspace_by_id(db, large->spans[i].keyspace)->last_user_commit = large->commit;
    if (large->has_expiry && !MUTANT(published_snapshot_has_no_time))
        atomic_store(&db->expiring, true); /* expiry.c, I3 */
    large->is_published = true;
    db->last_commit = large->commit;
    atomic_store(&db->unapplied.commit, large->commit); /* before a reader can see the commit */
    sdb__snapshot_publish(db, large->commit);
    if (*large->announces) sdb__latest_announce(db->host);
    *large->announces = false;
    if (large->published) large->published(large->context);
    if (sdb__publication_hook) sdb__publication_hook->published(sdb__publication_hook->context);
}

/* Commits that arrive meanwhile may take a turn, but do not add one: the pause has an end. */
static void lend_lock(struct unapplied *u)
{
    assert(u->commit); /* I2 */
    assert(!u->paced);
    (void)pthread_mutex_lock(&u->lock);
    u->loans_left = u->borrowers;
    (void)pthread_cond_broadcast(&u->changed);
    while (u->loans_left) (void)pthread_cond_wait(&u->changed, &u->lock);
    (void)pthread_mutex_unlock(&u->lock);
}

/*
 * A commit that leaves versions holds up no reader, so it is published only for a writer. One that
 * leaves none would hold up all of them. No page may be latched.
 */
static void pause_large_commit(struct large_commit *large)
{
    sdb_db *db = large->db;
    const struct publication_hook *hook = sdb__publication_hook;
    const bool has_borrowers = atomic_load(&db->unapplied.borrowers) != 0;

    ASSERT_HELD(&db->commit_lock);
    large->ops_until_pause = PAUSE_OPS;
    if (large->delaying_spans) return;
    if (hook && (hook->guest_request ? *hook->guest_request : hook->is_requested))
        large->publishes_early = true;
    if (!large->is_published && (has_borrowers || !large->keep || large->publishes_early))
        publish_early(large);
    if (has_borrowers) lend_lock(&db->unapplied);
    if (large->is_published && large->keep)
        large->keep = sdb__snapshot_oldest(db) < large->commit && !MUTANT(published_keeps_nothing);
}

sdb_status sdb__large_commit_pause(struct large_commit *large)
{
    pause_large_commit(large);
    return sdb__db_alive(large->db);
}

__attribute__((cold)) void sdb__large_commit_begin(struct large_commit *large, uint64_t commit,
                                                   bool keep, bool *announces)
{
    struct unapplied *u = &large->db->unapplied;

    assert(commit == large->db->last_commit + 1);
    assert(!u->spans && !u->borrower); /* large commits do not nest */
    large->commit = commit;
    large->keep = keep;
    large->announces = announces;
    for (size_t i = 0; i < large->span_count; i++) {
        struct key_span *span = &large->spans[i];
        const sdb_keyspace *keyspace = sdb__keyspace_by_id(large->db, span->keyspace);

        span->delays_publication =
            span->ops_left && keyspace_is_internal(keyspace) && keyspace != large->db->receipts;
        large->delaying_spans += span->delays_publication;
    }
    (void)pthread_mutex_lock(&u->lock);
    u->spans = large->spans;
    u->span_count = large->span_count;
    (void)pthread_mutex_unlock(&u->lock);
    sdb__maintenance_note_large(&large->db->maintenance, true);
    sdb__host_note_large(large->db->host, commit);
    pause_large_commit(large);
    u->paced = large;
}

static void finish_span(struct large_commit *large, struct key_span *span)
{
    struct unapplied *u = &large->db->unapplied;

    assert(!span->is_applied && !span->ops_left);
    assert(!span->delays_publication || (large->delaying_spans && !large->is_published)); /* I4 */
    large->delaying_spans -= span->delays_publication;
    (void)pthread_mutex_lock(&u->lock);
    span->is_applied = true;
    (void)pthread_cond_broadcast(&u->changed);
    (void)pthread_mutex_unlock(&u->lock);
}

/*
 * Returns the end of the next slice: a pause is due there, a range deletion follows, or *out_last
 * has no operation left.
 */
static const uint8_t *count_slice(struct large_commit *large, const uint8_t *at, const uint8_t *end,
                                  struct key_span **out_last)
{
    while (at < end && large->ops_until_pause && !*out_last) {
        struct key_span *span;
        struct kv_op op;
        const size_t size = sdb__op_read(at, end, &op);

        if (!size) return end; /* sdb__apply_run reports it */
        if (op.code == OP_DELRANGE && !op.superseded) break;
        at += size;
        large->ops_until_pause--;
        if (op.superseded) continue;
        span = find_span(large, op.keyspace);
        assert(span && span->ops_left);
        if (--span->ops_left == 0) *out_last = span;
    }
    return at;
}

/*
 * Shrinks a span to its remaining operations, if they are all among the next few. The keys that it
 * loses are final. Without memory it stays as it is, which only makes others wait.
 */
__attribute__((cold)) static void narrow_span(sdb_db *db, struct key_span *span, const uint8_t *at,
                                              const uint8_t *end)
{
    struct large_commit rest = {.db = db, .allows_ranges = true};
    sdb_status status = SDB_OK;
    struct kv_op op;

    if (span->ops_left > NARROWING_OPS) return;
    for (size_t i = 0, size; status == SDB_OK && i < NARROWING_OPS && at < end; i++, at += size) {
        size = sdb__op_read(at, end, &op);
        if (!size) break;
        if (op.keyspace != span->keyspace || op.superseded) continue;
        ASIDE(status = add_to_span(&rest, &op));
    }
    if (status == SDB_OK && rest.span_count && rest.spans->ops_left == span->ops_left &&
        sdb__buffer_append(db->allocator, &rest.spans->upper, "", 1) == SDB_OK) {
        const struct key_span wide = *span;

        (void)pthread_mutex_lock(&db->unapplied.lock);
        span->lower = rest.spans->lower;
        span->upper = rest.spans->upper;
        (void)pthread_cond_broadcast(&db->unapplied.changed);
        (void)pthread_mutex_unlock(&db->unapplied.lock);
        *rest.spans = wide;
    }
    sdb__large_commit_done(&rest);
}

/* Applies the range deletion at *at, and advances past it. */
__attribute__((cold)) static sdb_status apply_paced_range(struct large_commit *large,
                                                          const uint8_t **at, const uint8_t *end)
{
    struct key_span *span;
    struct kv_op op;
    const size_t size = sdb__op_read(*at, end, &op);

    assert(size && op.code == OP_DELRANGE);
    *at += size;
    span = find_span(large, op.keyspace);
    assert(span && span->ops_left);
    narrow_span(large->db, span, *at - size, end);
    TRY(sdb__large_commit_del_range(large, &op));
    large->ops_until_pause--;
    if (--span->ops_left == 0) finish_span(large, span);
    return SDB_OK;
}

sdb_status sdb__large_commit_apply(struct large_commit *large, const uint8_t *ops, size_t size,
                                   struct prepared *prepared, struct btree_run *run)
{
    sdb_db *db = large->db;
    const uint8_t *end = ops + size;

    ASSERT_HELD(&db->commit_lock);
    db->unapplied.paced = NULL; /* for the slices, and for the borrowers */
    while (ops < end) {
        struct key_span *finished = NULL;
        const uint8_t *slice_end = count_slice(large, ops, end, &finished);

        if (slice_end == ops) {
            sdb__btree_run_end(run);
            TRY(apply_paced_range(large, &ops, end));
        } else {
            TRY(sdb__apply_run(db, ops, (size_t)(slice_end - ops), large->commit, large->keep,
                               prepared, run));
            ops = slice_end;
        }
        if (finished) finish_span(large, finished);
        if (large->ops_until_pause) continue;
        sdb__btree_run_end(run);
        TRY(sdb__large_commit_pause(large));
    }
    db->unapplied.paced = large;
    return SDB_OK;
}

__attribute__((cold)) void sdb__large_commit_end(struct large_commit *large)
{
    struct unapplied *u = &large->db->unapplied;

    ASSERT_HELD(&large->db->commit_lock);
    u->paced = NULL;
    sdb__maintenance_note_large(&large->db->maintenance, false);
    sdb__host_note_large(large->db->host, 0);
    (void)pthread_mutex_lock(&u->lock);
    assert(!u->is_lent && !u->loans_left);
    u->spans = NULL;
    u->span_count = 0;
    u->borrowers = 0;
    u->rounds++;
    /* After a failure, readers that have already found the handle alive must check again. */
    if (!large->db->dead || MUTANT(failed_large_commit_read)) atomic_store(&u->commit, 0);
    (void)pthread_cond_broadcast(&u->changed);
    (void)pthread_mutex_unlock(&u->lock);
}

/* ---- borrowers ---------------------------------------------------------------------------- */

struct borrow_check {
    const struct unapplied *unapplied;
    const sdb_keyspace *prepared;
};

static sdb_status check_borrowed_op(void *context, const struct kv_op *op)
{
    const struct borrow_check *check = context;
    const sdb_keyspace *prepared = check->prepared;
    const bool is_keyed = op_is_keyed(op->code);
    const struct bytes *key = is_keyed && !op_creates_sequence(op) ? &op->key : NULL;

    if (!is_keyed && op->code != OP_DELRANGE && op->code != OP_MAKE && op->code != OP_TTL)
        return SDB_BUSY;
    /* Preparing a transaction validates keys that are not in the write set of that commit. */
    if (prepared && op->keyspace == prepared->tree.id && !MUTANT(prepare_passes_large_commit))
        return SDB_BUSY;
    if (MUTANT(borrower_writes_unapplied_span)) return SDB_OK;
    return sdb__unapplied_has(check->unapplied, op->keyspace, key) ? SDB_BUSY : SDB_OK;
}

static bool has_read_unapplied(const struct unapplied *u, const struct read_set *reads)
{
    return sdb__spans_overlap(u->spans, u->span_count, reads) &&
           !MUTANT(borrower_has_read_unapplied_span);
}

_Thread_local struct span_refusal sdb__span_refusal;

bool sdb__commit_may_borrow(const sdb_db *db, const struct unapplied *u, const struct write_set *w,
                            const struct read_set *reads)
{
    struct borrow_check check = {u, db->prepared.keyspace};

    return u->spans && sdb__commit_each_op(w, check_borrowed_op, &check) == SDB_OK &&
           !(reads && (has_read_unapplied(u, reads->active ? reads : NULL) ||
                       has_read_unapplied(u, reads->guards)));
}

/* Under u->lock. `deadline` may be NULL. */
static bool await_loan(struct unapplied *u, const struct timespec *deadline)
{
    const uint64_t round = u->rounds;
    int error = 0;

    ASSERT_HELD(&u->lock);
    assert(u->borrower != thread_self());
    u->borrowers++;
    while (u->rounds == round && (!u->loans_left || u->is_lent) && !error)
        error = deadline ? pthread_cond_timedwait(&u->changed, &u->lock, deadline)
                         : pthread_cond_wait(&u->changed, &u->lock);
    if (u->rounds != round) return false;
    u->borrowers--;
    if (u->loans_left && !u->is_lent) return u->is_lent = true;
    /* After a timeout, the large commit must not wait for this thread to take the lock. */
    if (u->loans_left > u->borrowers + 1) u->loans_left--;
    return false;
}

static bool borrow_lock(sdb_db *db, const struct write_set *w, const struct read_set *reads,
                        const struct timespec *deadline)
{
    struct unapplied *u = &db->unapplied;
    bool has_loan, may_pass;

    (void)pthread_mutex_lock(&u->lock);
    may_pass = sdb__commit_may_borrow(db, u, w, reads);
    has_loan = (may_pass || (u->spans && sdb__span_refusal.writes == w)) && await_loan(u, deadline);
    if (has_loan) sdb__span_refusal.is_refused = !may_pass;
    if (has_loan) atomic_store_explicit(&u->borrower, thread_self(), memory_order_relaxed);
    (void)pthread_mutex_unlock(&u->lock);
    return has_loan;
}

static struct timespec deadline_after(long wait_ns)
{
    struct timespec deadline;

    (void)clock_gettime(CLOCK_REALTIME, &deadline);
    deadline.tv_nsec += wait_ns;
    deadline.tv_sec += deadline.tv_nsec / NS_PER_SECOND;
    deadline.tv_nsec %= NS_PER_SECOND;
    return deadline;
}

/* The wait for the mutex has a timeout, because a large commit may take it first. */
bool sdb__commit_lock_or_borrow_with(sdb_db *db, pthread_mutex_t *mutex, const struct write_set *w,
                                     const struct read_set *reads)
{
    ASSERT_NOT_HELD(mutex);
    while (!borrow_lock(db, w, reads, NULL)) {
        const struct timespec deadline = deadline_after(LOAN_POLL_NS);

        if (pthread_mutex_timedlock(mutex, &deadline) == 0) return false;
    }
    return true;
}

bool sdb__commit_lock_or_borrow(sdb_db *db, const struct write_set *w, const struct read_set *reads)
{
    return sdb__commit_lock_or_borrow_with(db, &db->commit_lock, w, reads);
}

bool sdb__commit_try_lock_or_borrow(sdb_db *db, const struct write_set *w,
                                    const struct read_set *reads, long patience_ns,
                                    bool *out_is_lent)
{
    const struct timespec deadline = deadline_after(patience_ns);

    *out_is_lent = w && borrow_lock(db, w, reads, &deadline);
    return *out_is_lent || pthread_mutex_timedlock(&db->commit_lock, &deadline) == 0;
}

void sdb__commit_return_loan(sdb_db *db)
{
    struct unapplied *u = &db->unapplied;

    (void)pthread_mutex_lock(&u->lock);
    assert(u->is_lent && u->loans_left);
    assert(u->borrower == thread_self());
    atomic_store_explicit(&u->borrower, 0, memory_order_relaxed);
    u->is_lent = false;
    u->loans_left--;
    (void)pthread_cond_broadcast(&u->changed);
    (void)pthread_mutex_unlock(&u->lock);
}
