/* SPDX-License-Identifier: Apache-2.0 */
/*
 * commit.c: how a write set becomes part of the database.
 *
 *   1 the log is there; large values are written to extents      nothing is locked
 *   2 conflicts are looked for, frames made ready                under commit_lock; may refuse,
 *   nothing changed 3 the body goes into the log's buffer; it has a number now
 *   4 the trees change; the commit becomes visible
 *   5 the log is flushed, or synced with whoever else waits      nothing is locked
 *
 * Idea: order is decided in one place and briefly; waiting for the disk is shared. What is visible
 * may not be durable for a moment, but nothing that depends on it can become durable before it, for
 * the log is in order.
 * Invariants: I1 log order, commit numbers, and the order of a key's changes are the same. I2 a
 *   failure before step 3 changes nothing; one in step 4 kills the handle (the log has the commit,
 *   memory has a part of it).
 * Costs: one lock, one buffer copy, one tree descent an operation; one sync for all who wait
 * together.
 * Source: early lock release and group commit, DeWitt et al. 1984; Johnson et al. 2010 (Aether).
 * Not here: small commits that pass a large one in its step 4 (large_commit.c).
 */
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/no_wait.h"
#include "index/kv/core/latest_commit.h"
#include "index/kv/core/optional_log.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/txn/commit_steps.h"
#include "index/kv/txn/large_commit.h"
#include "index/kv/txn/sequence_rows.h"
#include "index/kv/txn/txn.h"
#include "index/kv/txn/write_probe.h"

enum { KEYS_TOLD = 16 };
enum { SAMPLE = 8 }; /* of so many commits one is asked whether it had to read */

/* Calls fn for each operation, superseded ones too. */
static sdb_status each_op(const struct write_set *w,
                          sdb_status (*fn)(void *context, const struct kv_op *op), void *context)
{
    struct write_walk walk = {.w = w};
    sdb_status status;
    uint8_t *at;
    size_t size;

    while ((status = sdb__writes_next(&walk, &at, &size)) == SDB_OK) {
        const uint8_t *end = at + size;
        struct kv_op op;

        while (at < end && status == SDB_OK) {
            at += sdb__op_read(at, end, &op);
            status = fn(context, &op);
        }
        if (status != SDB_OK) break;
    }
    sdb__writes_walk_done(&walk);
    return status == SDB_END ? SDB_OK : status;
}

struct preparing {
    sdb_db *db;
    struct prepared *prepared;
};

static sdb_status prepare_op(void *context, const struct kv_op *op)
{
    struct preparing *p = context;
    struct prepared *prepared = p->prepared;

    if (op->code != OP_PUT || op->superseded ||
        sdb__op_is_inline(sdb__pager_page_size(p->db->pager), op))
        return SDB_OK;
    TRY(sdb__pager_extent_write(p->db->pager, op->value.data, op->value.size,
                                &prepared->extents[prepared->count]));
    prepared->count++;
    return SDB_OK;
}

/* Writes the extents of a write set's large values. */
static sdb_status prepare(sdb_db *db, const struct write_set *w, struct prepared *prepared)
{
    struct preparing context = {db, prepared};

    if (w->large == 0) return SDB_OK;
    TRY(sdb__db_alive(db)); /* a dead handle writes nothing more */
    TRY(sdb__mem_reserve(db->allocator, &prepared->extents, &prepared->capacity, w->large,
                         sizeof *prepared->extents));
    return each_op(w, prepare_op, &context);
}

/* Gives up the extents that no tree has taken. */
static void unprepare(sdb_db *db, struct prepared *prepared)
{
    for (size_t i = prepared->next; i < prepared->count; i++)
        sdb__pager_extent_discard(db->pager, &prepared->extents[i]);
    sdb__mem_free(db->allocator, prepared->extents);
}

static bool has_model(const sdb_keyspace *keyspace)
{
    return atomic_load(&keyspace->attachment) || atomic_load(&keyspace->has_steps);
}

bool sdb__keyspace_touched(const sdb_keyspace *keyspace, struct bytes lower,
                           const struct bytes *upper, uint64_t since)
{
    if (has_model(keyspace) && keyspace->last_user_commit <= since &&
        !MUTANT(maintenance_counts_as_change))
        return atomic_load(&keyspace->dropped) != 0;
    return atomic_load(&keyspace->dropped) || lsm_is_loaded_since(keyspace->lsm, since) ||
           sdb__versions_touched(&keyspace->db->versions, keyspace->tree.id, lower, upper, since);
}

sdb_status sdb__keyspace_conflict(const sdb_keyspace *keyspace)
{
    atomic_fetch_add_explicit(&keyspace->db->conflicts, 1, memory_order_relaxed);
    return FAIL(SDB_CONFLICT,
                "write conflict: another transaction has changed a key in keyspace \"%s\" since "
                "this one began: retry it",
                keyspace->name);
}

struct validating {
    sdb_db *db;
    const struct read_set *reads;
    const struct snapshot *own;      /* NULL: it is a batch */
    const struct snapshot *snapshot; /* the same; NULL: nothing was committed since */
    uint64_t keys; /* of those so far, as readers that come in between ask; UINT64_MAX: all */
    const sdb_keyspace *last; /* known to exist, which is all that a put in a batch needs */
};

/* Refuses an operation that does not fit what was committed meanwhile. */
static sdb_status validate_op(void *context, const struct kv_op *op)
{
    struct validating *v = context;
    sdb_db *db = v->db;
    const struct read_set *reads = v->reads;
    const struct snapshot *snapshot = v->snapshot;
    sdb_keyspace *keyspace;

    if (v->keys != UINT64_MAX) v->keys |= sdb__snapshot_key(op->keyspace, op->key);
    if (v->last && v->last->tree.id == op->keyspace && !v->own && op->code == OP_PUT) return SDB_OK;
    v->last = keyspace = sdb__keyspace_by_id(db, op->keyspace);
    if (op->code == OP_MAKE) { /* the name may have been taken while we waited for the lock */
        const sdb_keyspace *taken = sdb_trie_get(db->names,
                                                 (sdb_slice){op->key.data, op->key.size});

        if (!taken) taken = sdb__keyspace_unlisted(db, op->key);
        return taken ? FAIL(SDB_EXISTS, "keyspace \"%s\" already exists", taken->name) : SDB_OK;
    }
    if (op->code == OP_TTL && !keyspace) return SDB_OK; /* the operation before makes it */
    if (keyspace && v->own) TRY(sdb__claim_judge_locked(keyspace, v->own));
    if (!keyspace || atomic_load(&keyspace->dropped))
        return FAIL(SDB_NOTFOUND, "keyspace \"%s\" has been dropped",
                    keyspace ? keyspace->name : "?");
    if (op->code == OP_LOAD) { /* it replaces whatever is there */
        v->keys = UINT64_MAX;
        return SDB_OK;
    }
    if (op->code == OP_MERGE &&
        (!reads || op_is_sequence(op) || !sdb__reads_may_have_seen(reads, op->keyspace, op->key)))
        return SDB_OK; /* it meets whatever is there */
    if (snapshot && lsm_is_loaded_since(keyspace->lsm, snapshot->commit) &&
        !MUTANT(load_conflicts_with_nobody))
        return sdb__keyspace_conflict(keyspace);
    if (op->code == OP_DELRANGE && snapshot && keyspace->claim.by == snapshot &&
        has_model(keyspace))
        return SDB_OK; /* only maintenance steps can have changed the range */
    if (op->code == OP_DELRANGE)
        return snapshot && sdb__versions_touched(&db->versions, op->keyspace, op->key,
                                                 op_upper(op), snapshot->commit)
                   ? sdb__keyspace_conflict(keyspace) : SDB_OK;
    if (snapshot && !op->superseded && !MUTANT(conflict_not_noticed) &&
        sdb__versions_changed(&db->versions, op->keyspace, op->key, snapshot->commit) &&
        !keyspace_is_internal(keyspace)) /* a receipt replaces one of an earlier commit */
        return sdb__keyspace_conflict(keyspace);
    return SDB_OK;
}

/* Refuses a serializable transaction that read what was changed meanwhile. */
static sdb_status validate_reads(sdb_db *db, const struct read_set *reads, uint64_t snapshot)
{
    const struct read_range *range = NULL;
    struct read_view v;

    assert(sdb__commit_lock_is_held(db));
    if (db->last_user_commit <= snapshot) return SDB_OK;
    if (reads->everything) {
        atomic_fetch_add_explicit(&db->conflicts, 1, memory_order_relaxed);
        return FAIL(SDB_CONFLICT, "this transaction has read too much to track its read set, and "
                                  "another one has committed since it began: retry it");
    }
    while ((range = sdb__reads_next(reads, range, &v)) != NULL) {
        const sdb_keyspace *keyspace = sdb__keyspace_by_id(db, v.keyspace);

        if (MUTANT(read_ranges_not_validated)) continue;
        if (sdb__keyspace_touched(keyspace, v.lower, v.has_upper ? &v.upper : NULL, snapshot)) {
            atomic_fetch_add_explicit(&db->conflicts, 1, memory_order_relaxed);
            return FAIL(SDB_CONFLICT,
                        "another transaction has changed what this one read in keyspace \"%s\" "
                        "since it began: retry it",
                        keyspace->name);
        }
    }
    return SDB_OK;
}

static sdb_status validate(sdb_db *db, const struct write_set *w, const struct read_set *reads,
                           const struct snapshot *snapshot, const struct large_commit *large,
                           uint64_t *out_keys)
{
    struct validating v = {db, reads, snapshot, snapshot, .keys = 0};

    if (w->count > KEYS_TOLD) v.keys = UINT64_MAX;
    if (snapshot && snapshot->commit == db->last_commit) v.snapshot = NULL;
    if (w->merges && (v.snapshot || !snapshot || db_is_replicated(db)))
        TRY(sdb__sequence_redirect(db, w, snapshot));
    if (v.snapshot && reads && reads->active) TRY(validate_reads(db, reads, snapshot->commit));
    if (v.snapshot && reads && reads->guards)
        TRY(validate_reads(db, reads->guards, snapshot->commit));
    if (!snapshot && v.keys == UINT64_MAX && writes_have_one_keyspace(w) &&
        sdb__keyspace_by_id(db, w->id_ones)) /* such a batch can only fail by a drop */
        TRY(MUTANT(one_keyspace_batch_not_validated)
                ? SDB_OK
                : validate_op(&v, &(struct kv_op){.code = OP_PUT, .keyspace = w->id_ones}));
    /* without a commit since a transaction began, the keyspaces that took its changes are there */
    else if ((!w->indexed || !snapshot || v.snapshot || db->claims || v.keys != UINT64_MAX) &&
             !(large && sdb__large_commit_is_undisturbed(large, snapshot)))
        TRY(each_op(w, validate_op, &v));
    *out_keys = v.keys;
    return db->prepared.is_active ? sdb__prepared_validate(db, w, reads, snapshot, large) : SDB_OK;
}

/* What the merges of a commit come to: it is put after the rest. NULL, where it is given: none. */
struct outcome {
    struct write_set puts;
    struct prepared prepared;
};

static inline sdb_status check_versions(sdb_db *db, const struct write_set *w)
{
    sdb_status status;

    if (atomic_load_explicit(&db->versions.bytes, memory_order_relaxed) <=
            db->options.version_bytes || sdb__prepared_is_finishing(db, w))
        return SDB_OK;
    assert(sdb__commit_lock_is_held(db));
    status = sdb__versions_spill(db);
    if (status == SDB_OK) return SDB_OK;
    return sdb__status_add(SDB_LIMIT, "old versions cannot be spilled, and exceed version_bytes: "
                           "free disk space, or end long-running readers");
}

/* Step 2: everything that may refuse. */
static sdb_status ready(sdb_db *db, const struct write_set *w, const struct read_set *reads,
                        const struct snapshot *snapshot, struct outcome *merged,
                        const struct large_commit *large, uint64_t *out_keys)
{
    TRY(db_may_commit(db));
    if (db_is_replicated(db))
        return FAIL(SDB_CONFLICT, "replication was started during this commit: retry it");
    TRY(validate(db, w, reads, snapshot, large, out_keys));
    TRY(check_versions(db, w));
    TRY(sdb__writes_probe(db, w));
    if (db->log_is_optional && !maintenance_in_step(&db->maintenance))
        TRY(db_set_log_optional(db, false));
    if (merged) {
        if (w->spill)
            sdb__writes_may_spill(&merged->puts, db->pager, db->options.txn_memory_bytes,
                                  &db->spilled_bytes);
        TRY(sdb__merge_resolve(db, w, &merged->puts));
        TRY(sdb__writes_settle(&merged->puts));
        TRY(prepare(db, &merged->puts, &merged->prepared));
    }
    return sdb__pager_reserve(db->pager,
                              RESERVE_PAGES * (w->count + (merged ? merged->puts.count : 0)) +
                                  RESERVE_RANGE * w->range_ops + 2 * RESERVE_PAGES);
}

/* Whether sdb__ready_versions_or_large is asked: it may leave more versions than fit. */
static bool needs_ready(const sdb_db *db, const struct write_set *w)
{
    uint64_t most = sdb__pager_page_size(db->pager) / 4; /* of a value in a leaf */

    return w->range_ops || w->spill || w->count > db->options.version_bytes / most;
}

/* Applies operations in the order of the log, as recovery does. Pages take the space of a spill. */
static sdb_status apply_in_order(sdb_db *db, const struct write_set *w, uint64_t commit,
                                 struct prepared *prepared, bool keep)
{
    struct write_walk walk = {.w = w};
    sdb_status status;
    uint8_t *ops;
    size_t size;

    while ((status = sdb__writes_next(&walk, &ops, &size)) == SDB_OK) {
        if (w->merges && w->spill) sdb__merge_hide(ops, size);
        if (w->spill) sdb__spill_drop_blocks(w->spill, w->spill->runs, walk.block);
        status = sdb__apply(db, ops, size, commit, keep, prepared);
        if (status != SDB_OK) break;
    }
    sdb__writes_walk_done(&walk);
    return status == SDB_END ? SDB_OK : status;
}

/* The log has the merges; what they come to is applied instead. */
static void hide_merges(struct write_set *w)
{
    for (struct write_chunk *chunk = w->first; chunk; chunk = chunk->next)
        sdb__merge_hide(chunk->data, chunk->used);
}

/* What a commit has under commit_lock. */
struct committing {
    struct write_set *w;
    struct prepared prepared;
    struct outcome *merged;     /* or NULL */
    struct large_commit *large; /* or NULL */
    struct large_commit *spare; /* becomes `large` if its ranges turn out long; or NULL */
    uint64_t keys;              /* what validate found */
    bool is_ready, keep;        /* it has been decided whether it leaves versions */
    bool announces;
};

/* Step 4. */
static sdb_status change(sdb_db *db, struct committing *c, uint64_t commit)
{
    struct write_set *w = c->w;
    bool sorts = w->count > QUIET_MOST && !w->spill, keep = c->keep;
    sdb_status status;

    if (!maintenance_in_step(&db->maintenance)) db->last_user_commit = commit;
    if (c->large) atomic_store(&db->unapplied.long_commit, commit);
    /* An indexed set can repeat a key too, because its index is built lazily. */
    if (w->count > 1) atomic_store(&db->unapplied.repeating, commit);
    if (!c->is_ready) keep = sdb__snapshot_apply(db, needs_ready(db, w) ? 1 : w->count, c->keys);
    if (w->merges && !w->spill) hide_merges(w);
    if (c->large) sdb__large_commit_begin(c->large, commit, keep, &c->announces);
    status = sorts ? sdb__apply_sorted(db, w, commit, keep) : SDB_END;
    if (status == SDB_END) status = apply_in_order(db, w, commit, &c->prepared, keep);
    if (status == SDB_OK && c->merged)
        status = apply_in_order(db, &c->merged->puts, commit, &c->merged->prepared, keep);
    if (status != SDB_OK) {
        (void)sdb__db_kill(db, status);
        status = SDB_IO; /* it is in the log: the next to open will see whether it is to stay */
    } else if (db->last_commit < commit) { /* a large one may have been published, and passed */
        db->last_commit = commit;
    }
    if (c->large) sdb__large_commit_end(c->large);
    sdb__snapshot_publish(db, db->last_commit); /* also lets snapshots go on in a dead handle */
    return status;
}

/* Step 5. */
static sdb_status settle(sdb_db *db, uint64_t lsn, sdb_durability durability)
{
    struct wal *wal = atomic_load_explicit(&db->wal, memory_order_acquire);
    sdb_status status;

    ASSERT_NOT_HELD(&db->commit_lock);
    if (!wal) return SDB_OK;
    if (durability == SDB_DURABILITY_DEFAULT) durability = db->options.durability;
    if (durability == SDB_DURABILITY_GROUP) atomic_store(&db->group_waiting, true);
    if (durability == SDB_DURABILITY_GROUP && !db->has_workers) {
        uint64_t now = sdb__clock_now_ns(), last = atomic_load(&db->last_sync_ns);

        if (now - last >= db->options.group_interval_ms * UINT64_C(1000000)) {
            atomic_store(&db->last_sync_ns, now);
            durability = SDB_DURABILITY_FULL;
        }
    }
    status = durability == SDB_DURABILITY_FULL ? sdb__wal_sync(wal, lsn)
                                               : sdb__wal_flush(wal, lsn);
    return status == SDB_OK ? SDB_OK : sdb__db_kill(db, SDB_IO);
}

/*
 * Waits for a running maintenance step if its snapshot would make this commit costly. A small
 * commit accepts that cost rather than wait for a large one.
 */
static bool pause_maintenance(sdb_db *db, const struct write_set *w)
{
    if (!atomic_load_explicit(&db->maintenance.attachments, memory_order_relaxed) ||
        maintenance_in_step(&db->maintenance) || MUTANT(large_commit_ignores_step))
        return false;
    if (!needs_ready(db, w) && w->bytes < db->options.version_bytes / 2) return false;
    return sdb__maintenance_lock_or_skip(&db->maintenance, writes_may_pass(w));
}

static void take_turn(sdb_db *db)
{
    if (pthread_mutex_trylock(&db->commit_lock) == 0) return;
    ASSERT_NOT_HELD(&db->commit_lock);
    atomic_fetch_add_explicit(&db->commits_waiting, 1, memory_order_relaxed);
    (void)pthread_mutex_lock(&db->commit_lock);
    atomic_fetch_sub_explicit(&db->commits_waiting, 1, memory_order_relaxed);
}

sdb_status sdb__commit_reads(sdb_db *db, const struct read_set *reads,
                             const struct snapshot *snapshot, const struct commit_with *with)
{
    sdb_status status;

    take_turn(db);
    status = sdb__db_alive(db);
    if (status == SDB_OK && snapshot->commit != db->last_commit)
        status = validate_reads(db, reads, snapshot->commit);
    if (status == SDB_OK && db->prepared.is_active)
        status = sdb__prepared_validate(db, NULL, reads, snapshot, NULL);
    if (status == SDB_OK && with->fn) status = with->fn(with->context);
    (void)pthread_mutex_unlock(&db->commit_lock);
    return status;
}

static inline sdb_status admit(sdb_db *db)
{
    if (!db->is_memory && !atomic_load_explicit(&db->wal, memory_order_acquire))
        TRY(sdb__commit_create_log(db));
    TRY(sdb__db_wait_for_log(db));
    sdb__lsm_slow_down(db);
    return SDB_OK;
}

static inline sdb_status conclude(sdb_db *db, uint64_t lsn, sdb_durability durability)
{
    atomic_fetch_add_explicit(&db->commits, 1, memory_order_relaxed);
    TRY(settle(db, lsn, durability));
    if (db->host) sdb__host_finished(db, lsn);
    sdb__reaper_need(db);
    sdb__lsm_tend(db);
    return sdb__db_maybe_checkpoint(db);
}

/* Takes commit_lock, or returns true if a large commit has lent it. */
static inline bool take_or_borrow_turn(sdb_db *db, const struct write_set *w,
                                       const struct read_set *reads, bool is_plain)
{
    bool is_lent = false;

    if (pthread_mutex_trylock(&db->commit_lock) == 0) return false;
    ASSERT_NOT_HELD(&db->commit_lock);
    atomic_fetch_add_explicit(&db->commits_waiting, 1, memory_order_relaxed);
    if (is_plain && writes_may_pass(w) && thread_may_borrow(db))
        is_lent = sdb__commit_lock_or_borrow(db, w, reads);
    else
        (void)pthread_mutex_lock(&db->commit_lock);
    atomic_fetch_sub_explicit(&db->commits_waiting, 1, memory_order_relaxed);
    return is_lent;
}

/* Steps 3 and 4. A large commit decides on versions after step 3, so no reader waits for that. */
static inline sdb_status log_and_change(sdb_db *db, struct committing *c, sdb_durability durability,
                                        const struct commit_with *with, uint64_t *out_lsn)
{
    sdb_status status;

    assert(sdb__commit_lock_is_held(db));
    assert(!db->unapplied.paced); /* or its operations would count as those of a large commit */
    c->is_ready = !c->large && needs_ready(db, c->w);
    if (c->is_ready) {
        c->large = c->spare;
        TRY(sdb__ready_versions_or_large(db, c->w, c->merged ? &c->merged->puts : NULL, &c->keep,
                                         &c->large));
    }
    status = with && with->fn ? with->fn(with->context) : SDB_OK;
    if (status == SDB_OK && db->host)
        status = sdb__host_before_log(db, c->w, durability, with && with->tells_host);
    if (status == SDB_OK)
        status = c->large ? sdb__large_commit_append(c->large, c->w, out_lsn)
                          : sdb__commit_append(db, c->w, db->last_commit + 1, out_lsn);
    if (status == SDB_OK && db->host) status = sdb__host_after_log(db, *out_lsn);
    if (status == SDB_OK || MUTANT(applied_though_not_logged))
        return change(db, c, db->last_commit + 1);
    if (c->is_ready) sdb__snapshot_publish(db, db->last_commit);
    return status;
}

static sdb_status commit_here(sdb_db *db, struct write_set *w, const struct read_set *reads,
                              struct snapshot *snapshot, sdb_durability durability,
                              struct commit_with *with, struct no_wait *no_wait)
{
    const bool is_plain = commit_is_plain(with);
    struct committing c = {.w = w};
    struct large_commit large;
    struct outcome room;
    uint64_t lsn = 0, misses = 0;
    bool is_sample, paused, is_lent, is_large;
    sdb_status status = w->spill ? sdb__db_alive(db) : SDB_OK;

    if (status == SDB_OK) status = sdb__writes_settle(w);
    if (w->merges) {
        room = (struct outcome){.puts = {.allocator = db->allocator}};
        c.merged = &room;
    }
    if (status == SDB_OK) status = admit(db);
    if (status == SDB_OK) status = prepare(db, w, &c.prepared);
    if (status == SDB_OK && !no_wait) sdb__commit_bring(db, w);
    if (!maintenance_in_step(&db->maintenance)) note_writer(&db->unapplied);
    is_large = status == SDB_OK && w->count >= LARGE_COMMIT_OPS && is_plain &&
               sdb__large_commit_init(&large, db, w, snapshot);
    if (no_wait && pthread_mutex_trylock(&db->commit_lock) != 0) { /* it is small: loop_commit.h */
        if (snapshot) sdb__snapshot_close(db, snapshot);
        return sdb__no_wait_refuse(no_wait);
    }
    paused = !no_wait && pause_maintenance(db, w);
    is_lent = !no_wait && take_or_borrow_turn(db, w, reads, is_plain && status == SDB_OK);
    if (is_lent && sdb__span_refusal.is_refused) status = SDB_BUSY;
    if (is_large && !commit_is_phase(with)) c.large = &large;
    if (w->range_ops && is_plain && !is_lent && !commit_is_phase(with)) c.spare = &large;
    is_sample = db->last_commit % SAMPLE == 0;
    if (is_sample) misses = sdb__pager_own_misses(db->pager);
    db->commit_ms = sdb__db_now_ms(db);
    if (no_wait) (void)sdb__no_wait_set(no_wait);
    if (status == SDB_OK) status = ready(db, w, reads, snapshot, c.merged, c.large, &c.keys);
    if (no_wait) (void)sdb__no_wait_set(NULL);
    if (snapshot) sdb__snapshot_close(db, snapshot);
    c.announces = status == SDB_OK && db->host && sdb__latest_withdraw(db->host, w);
    if (status == SDB_OK) status = log_and_change(db, &c, durability, with, &lsn);
    if (c.announces) sdb__latest_announce(db->host);
    release_commit_lock(db, is_lent);
    if (status == SDB_OK && with && with->tells_host) sdb__host_committed(db->host, with->session);
    if (paused) sdb__maintenance_unlock(&db->maintenance);
    if (is_sample) sdb__commit_has_read(db, sdb__pager_own_misses(db->pager) - misses);
    if (is_large || c.large) sdb__large_commit_done(&large);
    unprepare(db, &c.prepared);
    if (c.merged) {
        unprepare(db, &c.merged->prepared);
        sdb__writes_done(&c.merged->puts);
    }
    if (status == SDB_IO) return sdb__db_kill(db, status); /* what the header promises of SDB_IO */
    if (status != SDB_OK) return status;
    if (with) with->is_done = true;
    return conclude(db, lsn, durability);
}

static sdb_status commit_as_owner(sdb_db *db, struct write_set *w, const struct read_set *reads,
                                  struct snapshot *snapshot, sdb_durability durability,
                                  struct commit_with *with, struct no_wait *no_wait)
{
    if (!db_is_replicated(db)) {
        const sdb_status status = commit_here(db, w, reads, snapshot, durability, with, no_wait);

        if (status != SDB_CONFLICT) return status;
        if (snapshot || !db_is_replicated(db))
            return sdb__attached_after_conflict(db, snapshot ? NULL : w, durability, with);
    }
    return sdb__replication_commit(db, w, reads, snapshot, durability, with, no_wait);
}

static inline sdb_status commit_anywhere(sdb_db *db, struct write_set *w,
                                         const struct read_set *reads, struct snapshot *snapshot,
                                         sdb_durability durability, struct commit_with *with,
                                         struct no_wait *no_wait)
{
    sdb_status status;

    status = db->shipper ? db->shipper->admit(db->shipper, db) : SDB_OK;
    if (status == SDB_OK && (db->host ? sdb__share_hold(db) : !db->guest)) {
        status = commit_as_owner(db, w, reads, snapshot, durability, with, no_wait);
        if (db->host) sdb__share_release(db);
        return status;
    }
    if (status == SDB_OK && !db->guest) status = sdb__share_fail_deposed(db);
    if (status == SDB_OK) status = sdb__guest_commit(db, w, snapshot, durability, with);
    if (snapshot) sdb__snapshot_close(db, snapshot);
    return status;
}

/* A logged commit must be applied, so it waits for the disk in any thread. */
sdb_status sdb__commit_with(sdb_db *db, struct write_set *w, const struct read_set *reads,
                            struct snapshot *snapshot, sdb_durability durability,
                            struct commit_with *with)
{
    struct no_wait *no_wait = sdb__no_wait_set(NULL);
    const sdb_status status = commit_anywhere(db, w, reads, snapshot, durability, with,
                                              no_wait && no_wait->covers_commit ? no_wait : NULL);

    if (no_wait) (void)sdb__no_wait_set(no_wait);
    return status;
}

/* ---- the steps, for replication ----------------------------------------------------------- */

sdb_status sdb__commit_each_op(const struct write_set *w,
                               sdb_status (*fn)(void *context, const struct kv_op *op),
                               void *context)
{
    return each_op(w, fn, context);
}

sdb_status sdb__commit_admit(sdb_db *db)
{
    TRY(db_may_commit(db));
    return admit(db);
}

sdb_status sdb__commit_write_extents(sdb_db *db, const struct write_set *w,
                                     struct prepared *prepared)
{
    return prepare(db, w, prepared);
}

void sdb__commit_drop_extents(sdb_db *db, struct prepared *prepared)
{
    unprepare(db, prepared);
}

void sdb__commit_lock(sdb_db *db)
{
    take_turn(db);
}

sdb_status sdb__commit_validate(sdb_db *db, const struct write_set *w,
                                const struct read_set *reads, const struct snapshot *snapshot,
                                const struct large_commit *large)
{
    uint64_t keys;

    assert(sdb__commit_lock_is_held(db));
    TRY(db_may_commit(db));
    return validate(db, w, reads, snapshot, large, &keys);
}

sdb_status sdb__commit_check_versions(sdb_db *db, const struct write_set *w)
{
    return check_versions(db, w);
}

bool sdb__commit_may_leave_many(const sdb_db *db, const struct write_set *w)
{
    return needs_ready(db, w);
}

sdb_status sdb__commit_conclude(sdb_db *db, uint64_t lsn, sdb_durability durability)
{
    return conclude(db, lsn, durability);
}
