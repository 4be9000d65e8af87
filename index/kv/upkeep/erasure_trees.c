/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erasure_trees.c: notes what commits delete, and later removes its traces from the trees.
 *
 * A note is a key or a range of one B+tree, whose leaves may have a stale fence (btree_fence.c).
 * Beyond NOTES_BYTES_MAX, the keyspace is marked for a walk over all its leaves instead. An LSM
 * keyspace is marked for a compaction once a commit hides one of its older values.
 *
 * No key or value changes here, so nothing is logged, as in a vacuum. A rewritten page frees its
 * old blocks only at a checkpoint, so a long walk makes some to keep the file from doubling.
 */
#include <assert.h>

#include "engine/base/clock.h"
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/pager_erase.h"
#include "index/btree/btree_erase.h"
#include "index/kv/core/disk_room.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/range.h"
#include "index/kv/core/sharing.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/read/read.h"

#define NOTES_BYTES_MAX TUNABLE("erasure_notes_bytes", 4 << 20, 256)
enum { RESERVE_ERASURE = 64, WAKING_NS = 50000 };

enum { STEPS_PER_PAUSE = 64, GROWTH_MIN_BYTES = 1 << 20, GROWTH_SHARE = 16 };

/* One run of step 2. */
struct tree_pass {
    sdb_db *db;
    sdb_progress_fn progress;
    void *context;
    uint64_t steps;
    uint64_t bytes_max; /* of used blocks and dirty pages, before a checkpoint is due; 0: not set */
    uint64_t dirty_max; /* the same for dirty pages alone, so that they fit the disk */
};

/* The head of a note, which the bytes of its bounds follow. */
struct note {
    uint32_t keyspace_id; /* its handle may be freed after a drop */
    uint32_t lower_size;
    uint32_t upper_size; /* or one of these: */
};
#define NOTE_ONE_KEY (UINT32_MAX - 1)
#define NOTE_UNBOUNDED UINT32_MAX

/* ---- notes -------------------------------------------------------------------------------- */

static void mark_keyspace(sdb_keyspace *keyspace, uint8_t marks)
{
    keyspace->state->erase_marks |= marks;
    keyspace->db->erasure.has_marks = true;
    keyspace->db->erasure.removals++;
}

static void add_note(sdb_keyspace *keyspace, const struct kv_op *op)
{
    const struct bytes *upper = op->code == OP_DELRANGE ? op_upper(op) : NULL;
    const struct note note = {keyspace->tree.id, (uint32_t)op->key.size,
                              op->code != OP_DELRANGE ? NOTE_ONE_KEY
                              : upper                 ? (uint32_t)upper->size : NOTE_UNBOUNDED};
    struct buffer *notes = &keyspace->db->erasure.notes;
    const size_t size = notes->size + sizeof note + op->key.size + (upper ? upper->size : 0);

    if (keyspace->state->erase_marks & ERASE_WALK) return;
    if (size > (size_t)NOTES_BYTES_MAX ||
        sdb__buffer_reserve(keyspace->db->allocator, notes, size) != SDB_OK) {
        mark_keyspace(keyspace, ERASE_WALK);
        return;
    }
    uint8_t *at = notes->data + notes->size;

    memcpy(at, &note, sizeof note);
    if (op->key.size) memcpy(at + sizeof note, op->key.data, op->key.size);
    if (upper) memcpy(at + sizeof note + op->key.size, upper->data, upper->size);
    notes->size = size;
}

/* An error counts as yes: the compaction will then report it. */
static bool hides_older_value(sdb_keyspace *keyspace, struct bytes key, struct btree_run *run)
{
    struct buffer value = {0};
    uint64_t expiry;
    sdb_status status;

    if (keyspace->lsm->newest->count == 0) return false;
    sdb__btree_run_end(run);
    status = sdb__read_shadowed(keyspace, key, NULL, UINT64_MAX, &value, &expiry);
    sdb__buffer_done(keyspace->db->allocator, &value);
    return status != SDB_NOTFOUND;
}

void sdb__erasure_note(sdb_keyspace *keyspace, const struct kv_op *op, struct btree_run *run)
{
    const bool is_put = op->code == OP_PUT || op->code == OP_MERGE;
    const bool is_delete = op->code == OP_DEL || op->code == OP_DELRANGE;
    const struct lsm *lsm = keyspace->lsm;

    if (op->code != OP_PUT) sdb__erasure_note_replaced(keyspace->db, op->keyspace);
    if (!lsm) {
        if (is_delete || op->code == OP_REAP) add_note(keyspace, op);
        return;
    }
    if ((is_put || is_delete) && atomic_load(&lsm->has_large)) add_note(lsm->large, op);
    if (op->code == OP_DELRANGE) {
        add_note(keyspace, op); /* for the memtable */
        mark_keyspace(keyspace, ERASE_COMPACT | ERASE_REWRITE);
    } else if (!(keyspace->state->erase_marks & ERASE_COMPACT) &&
               (is_delete || op->code == OP_LOAD ||
                (is_put && hides_older_value(keyspace, op->key, run)))) {
        mark_keyspace(keyspace, ERASE_COMPACT);
    }
}

/* Each commit of a guest replaces its receipt, which has no data. */
void sdb__erasure_note_replaced(sdb_db *db, uint32_t keyspace_id)
{
    const sdb_keyspace *receipts = db->receipts;

    if (!receipts || receipts->tree.id != keyspace_id) db->erasure.removals++;
}

void sdb__erasure_note_tree(sdb_keyspace *keyspace)
{
    ASSERT_HELD(&keyspace->db->commit_lock);
    if (keyspace->db->erasure.is_on) mark_keyspace(keyspace, ERASE_WALK);
}

bool sdb__erasure_needs_full_pass(sdb_db *db)
{
    (void)pthread_mutex_lock(&db->commit_lock);
    const bool is_needed = db->erasure.is_on && db->erasure.needs_full_pass;

    (void)pthread_mutex_unlock(&db->commit_lock);
    return is_needed;
}

/* ---- B+trees ------------------------------------------------------------------------------ */

/* Half of the room is left for the next step, the page map and concurrent commits. */
static sdb_status limit_dirty_pages(struct tree_pass *pass)
{
    uint64_t room;

    TRY(sdb__erasure_room(pass->db, &room));
    pass->dirty_max = sdb__pager_dirty_bytes(pass->db->pager) + room / 2;
    return SDB_OK;
}

static sdb_status checkpoint_pass(struct tree_pass *pass)
{
    pass->bytes_max = 0;
    TRY(sdb__db_checkpoint(pass->db, false));
    return limit_dirty_pages(pass);
}

static sdb_status pause_pass(struct tree_pass *pass)
{
    sdb_db *db = pass->db;
    struct pager_stats stats;
    uint64_t bytes;

    if (pass->progress && pass->progress(pass->context, 0, 0))
        return FAIL(SDB_CANCELLED, "the vacuum was cancelled before it had erased deleted data");
    sdb__pager_stats(db->pager, &stats);
    bytes = stats.used_bytes + stats.dirty_pages * sdb__pager_page_size(db->pager);
    if (!pass->bytes_max) pass->bytes_max = bytes + bytes / GROWTH_SHARE + GROWTH_MIN_BYTES;
    return bytes <= pass->bytes_max ? SDB_OK : checkpoint_pass(pass);
}

/* `keyspace` is NULL for the catalog. */
static sdb_status erase_span(struct tree_pass *pass, sdb_keyspace *keyspace, struct btree_span span,
                             bool checks_pages)
{
    sdb_db *db = pass->db;
    struct btree_erasure e = {db->allocator, span, .checks_pages = checks_pages};
    sdb_status status = SDB_OK;

    if (MUTANT(stale_separator_kept) && !checks_pages) return SDB_OK;
    while (status == SDB_OK) {
        status = sdb__disk_room_require(
            db, ROOM_REWRITE, (uint64_t)RESERVE_PAGES * sdb__pager_page_size(db->pager));
        if (status != SDB_OK) break;
        (void)pthread_mutex_lock(&db->commit_lock);
        status = keyspace && atomic_load(&keyspace->dropped) ? SDB_END : sdb__db_alive(db);
        if (status == SDB_OK) status = sdb__pager_reserve(db->pager, RESERVE_ERASURE);
        if (status == SDB_OK)
            status = sdb__btree_erase_step(keyspace ? &keyspace->tree : &db->catalog, &e);
        if (e.has_changed) db->changed = true;
        if (e.is_torn) status = sdb__db_kill(db, status);
        (void)pthread_mutex_unlock(&db->commit_lock);
        /* Otherwise this thread would have the lock again before a waiting commit is awake. */
        if (atomic_load(&db->commits_waiting)) sdb__clock_sleep_ns(WAKING_NS);
        if (status == SDB_OK && sdb__pager_dirty_bytes(db->pager) > pass->dirty_max)
            status = checkpoint_pass(pass);
        if (status == SDB_OK && ++pass->steps % STEPS_PER_PAUSE == 0) status = pause_pass(pass);
    }
    sdb__btree_erase_done(&e);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status erase_span_by_id(struct tree_pass *pass, uint32_t id, struct btree_span span)
{
    sdb_db *db = pass->db;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    sdb_keyspace *keyspace = sdb__keyspace_by_id(db, id);

    if (keyspace) sdb__keyspace_hold(keyspace);
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    if (!keyspace) return SDB_OK; /* its pages are free, and are erased as such */
    const sdb_status status = erase_span(pass, keyspace, span, false);

    sdb__keyspace_release(keyspace);
    return status;
}

static sdb_status erase_noted(struct tree_pass *pass, const struct buffer *notes)
{
    for (size_t at = 0; at < notes->size;) {
        struct note note;

        memcpy(&note, notes->data + at, sizeof note);
        const struct bytes lower = {notes->data + at + sizeof note, note.lower_size};
        const struct bytes upper = {lower.data + lower.size,
                                    note.upper_size < NOTE_ONE_KEY ? note.upper_size : 0};
        const struct btree_span span = {lower, note.upper_size == NOTE_ONE_KEY     ? &lower
                                               : note.upper_size == NOTE_UNBOUNDED ? NULL : &upper};

        TRY(erase_span_by_id(pass, note.keyspace_id, span));
        at += sizeof note + lower.size + upper.size;
    }
    return SDB_OK;
}

/* ---- keyspaces ---------------------------------------------------------------------------- */

static sdb_status erase_keyspace(struct tree_pass *pass, sdb_keyspace *keyspace, bool is_full_pass)
{
    sdb_db *db = pass->db;
    unsigned marks;

    (void)pthread_mutex_lock(&db->commit_lock);
    marks = is_full_pass ? ERASE_WALK | ERASE_COMPACT | ERASE_REWRITE
                         : keyspace->state->erase_marks;
    keyspace->state->erase_marks = 0;
    (void)pthread_mutex_unlock(&db->commit_lock);
    if (keyspace->lsm && marks & ERASE_COMPACT) {
        const sdb_status status = sdb__lsm_erase(keyspace->lsm, (marks & ERASE_REWRITE) != 0);

        if (!atomic_load(&keyspace->dropped)) TRY(status);
    }
    return marks & ERASE_WALK ? erase_span(pass, keyspace, (struct btree_span){0}, is_full_pass)
                              : SDB_OK;
}

static sdb_status erase_keyspaces(struct tree_pass *pass, bool is_full_pass)
{
    sdb_db *db = pass->db;
    sdb_keyspace *keyspace = NULL;
    sdb_status status = SDB_OK;

    while (status == SDB_OK && (keyspace = sdb__keyspace_hold_next(db, keyspace, NULL)) != NULL) {
        /* A deposed handle also lists the next owner's keyspaces, which have no tree here. */
        status = sdb__share_is_deposed(db) ? sdb__share_fail_deposed(db)
                                           : erase_keyspace(pass, keyspace, is_full_pass);
    }
    sdb__keyspace_release(keyspace);
    return status;
}

/* May raise *commit, before which a snapshot can keep deleted data. */
static sdb_status erase_all_noted(struct tree_pass *pass, uint64_t *commit)
{
    sdb_db *db = pass->db;
    struct erasure *e = &db->erasure;
    bool is_full_pass, has_marks;
    struct buffer notes;
    sdb_status status = SDB_OK;

    ASSERT_HELD(&db->merge_lock);
    (void)pthread_mutex_lock(&db->commit_lock);
    is_full_pass = sdb__pager_missed_scrub(db->pager) || e->needs_full_pass;
    has_marks = e->has_marks;
    notes = e->notes;
    e->notes = (struct buffer){0};
    e->needs_full_pass = e->has_marks = false;
    (void)pthread_mutex_unlock(&db->commit_lock);
    if (is_full_pass || has_marks) status = erase_keyspaces(pass, is_full_pass);
    if (status == SDB_OK && !is_full_pass) status = erase_noted(pass, &notes);
    /* The catalog has the names of keyspaces, and its changes are not noted. */
    if (status == SDB_OK) status = erase_span(pass, NULL, (struct btree_span){0}, is_full_pass);
    /* A large value that became an old version before the pass reached it still has its padding. */
    if (is_full_pass) *commit = sdb__snapshot_visible(db);
    sdb__buffer_done(db->allocator, &notes);
    if (status == SDB_OK) return SDB_OK;
    (void)pthread_mutex_lock(&db->commit_lock);
    e->needs_full_pass = true;
    (void)pthread_mutex_unlock(&db->commit_lock);
    return status;
}

/* Short transactions get a moment to end. So does a guest's, whose end the owner learns later. */
static bool await_newer_snapshots(sdb_db *db, uint64_t commit, unsigned wait_ms)
{
    for (unsigned i = 0;; i++) {
        if (!sdb__share_has_snapshot_before(db, commit) && sdb__snapshot_oldest(db) >= commit)
            return true;
        if (i == wait_ms) return false;
        sdb__clock_sleep_ns(SDB_MS_NS);
    }
}

/* Frees the old values and trees that no reader needs, and has the next checkpoint drop them. */
static sdb_status release_unread(sdb_db *db, uint64_t commit, unsigned wait_ms,
                                 enum erasure_delay *delay)
{
    const bool has_readers = !await_newer_snapshots(db, commit, wait_ms);

    sdb__versions_prune(&db->versions, sdb__snapshot_oldest(db));
    TRY(sdb__keyspaces_tidy(db));
    (void)pthread_mutex_lock(&db->commit_lock);
    if (has_readers || atomic_load(&db->unfreed)) *delay = DELAY_TRANSACTION;
    if (sdb__versions_has_runs(&db->versions) && !MUTANT(spilled_versions_not_reported))
        *delay = DELAY_TRANSACTION;
    for (size_t i = 0; i < db->keyspace_count && !db->guest; i++)
        if (db->keyspaces[i]->lsm && db->keyspaces[i]->lsm->newest->older)
            *delay = DELAY_TRANSACTION;
    if (atomic_load(&db->leaked)) *delay = DELAY_DAMAGE;
    if (sdb__pager_has_retired_blocks(db->pager)) db->changed = true;
    (void)pthread_mutex_unlock(&db->commit_lock);
    return SDB_OK;
}

sdb_status sdb__erase_trees(sdb_db *db, unsigned wait_ms, sdb_progress_fn progress, void *context,
                            enum erasure_delay *delay)
{
    struct tree_pass pass = {.db = db, .progress = progress, .context = context};
    sdb_status status;
    uint64_t commit;
    bool is_damaged;

    TRY(limit_dirty_pages(&pass));
    sdb__maintenance_lock(&db->maintenance); /* no step has an older snapshot from now on */
    commit = sdb__snapshot_visible(db);
    sdb__maintenance_unlock(&db->maintenance);
    (void)pthread_mutex_lock(&db->merge_lock);
    status = erase_all_noted(&pass, &commit);
    is_damaged = status == SDB_CORRUPT; /* which must not prevent the checkpoint */
    if (status == SDB_OK || is_damaged) status = release_unread(db, commit, wait_ms, delay);
    if (is_damaged) *delay = DELAY_DAMAGE;
    (void)pthread_mutex_unlock(&db->merge_lock);
    return status;
}
