/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm_work.c: who freezes and merges, and when: a thread of the database's, the commit that finds a
 * top full if there is none, or whoever asks for it.
 *
 * Invariants: I1 one thread at a time merges (merge_lock); it takes the keyspaces in turn.
 * Costs: a merge without threads makes the commit wait that began it.
 * Not here: what is done (lsm_merge.c), what next (index/lsm/plan.h).
 */
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/space.h"
#include "index/kv/core/background_error.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/no_log.h"
#include "index/kv/core/sharing.h"
#include "index/kv/lsm/lsm.h"

enum { TEND_INTERVAL_MS = 1000, IDLE_PART = 16, HOLE_PASS_BYTES = 64 << 20 };
enum { DELAY_STEP_NS = 500000, DELAY_MAX_NS = 1000000000 };
enum tender_state { TENDER_NONE, TENDER_STARTED, TENDER_UNWANTED };

static bool is_lsm(const sdb_keyspace *keyspace)
{
    return keyspace->lsm != NULL;
}

static bool has_full_memtable(const sdb_keyspace *keyspace)
{
    return keyspace->lsm && !atomic_load(&keyspace->dropped) && sdb__lsm_is_full(keyspace->lsm);
}

/* Whether the memtable of a keyspace other than `except` waits to be frozen. */
static bool is_another_full(sdb_db *db, const struct lsm *except)
{
    sdb_keyspace *full = sdb__keyspace_hold_next(db, NULL, has_full_memtable);

    if (full && full->lsm == except) full = sdb__keyspace_hold_next(db, full, has_full_memtable);
    sdb__keyspace_release(full);
    return full != NULL;
}

/*
 * Freezes a top that nobody adds to, unless it is small: each read looks into it, without a filter.
 */
static sdb_status freeze_idle(struct lsm *lsm)
{
    sdb_db *db = lsm->keyspace->db;
    sdb_status status;

    if (atomic_load(&lsm->top_bytes) < db->options.lsm_memory_bytes / IDLE_PART) return SDB_OK;
    (void)pthread_mutex_lock(&db->commit_lock);
    status = sdb__db_alive(db);
    if (status == SDB_OK && !atomic_load(&lsm->keyspace->dropped))
        status = sdb__lsm_freeze(lsm, db->last_commit, NULL);
    (void)pthread_mutex_unlock(&db->commit_lock);
    return status;
}

/* Since when nothing has been put, as far as who merges has seen. */
struct lull {
    uint64_t put_bytes, since_ns;
};

/* Notes whether the keyspace is idle by now, or is no longer. */
static sdb_status watch_lull(struct lsm *lsm, struct lull *lull)
{
    uint64_t put = atomic_load(&lsm->put_bytes), now = sdb__clock_now_ns();
    bool was_idle = lsm->is_idle;

    if (put != lull->put_bytes) *lull = (struct lull){put, now};
    /* without threads it is who would put that merges */
    lsm->is_idle = atomic_load(&lsm->awaited) ||
                   (atomic_load(&lsm->keyspace->db->tender.running) &&
                    now - lull->since_ns >= TEND_INTERVAL_MS * SDB_MS_NS);
    if (was_idle || !lsm->is_idle) return SDB_OK;
    lsm->owed_bytes = 0;
    return freeze_idle(lsm);
}

/*
 * Does all that is due for one keyspace, into which nothing was put since some time. Under
 * merge_lock. Where nothing has been committed yet a checkpoint follows each merge, as nobody else
 * makes one: the first commit, which syncs the file, would wait for all that was merged, and what
 * was replaced would take its space until then.
 *
 * With `out_has_more`, it stops early and sets that if another keyspace has a full memtable.
 */
static sdb_status work_off(struct lsm *lsm, uint64_t since_ns, bool *out_has_more)
{
    struct lull lull = {atomic_load(&lsm->put_bytes), since_ns};
    sdb_db *db = lsm->keyspace->db;
    sdb_status status;

    do {
        status = watch_lull(lsm, &lull);
        if (status == SDB_OK) status = sdb__lsm_merge_due(lsm);
        if (status == SDB_OK && !db->is_memory && !db_has_begun_commits(db))
            status = sdb__db_checkpoint(db, false);
    } while (status == SDB_OK &&
             !(out_has_more && is_another_full(db, lsm) && !MUTANT(one_keyspace_starves_others)));
    if (status == SDB_OK && out_has_more) *out_has_more = true;
    lsm->is_idle = false;
    return status == SDB_END || status == LSM_STOPPED ? SDB_OK : status;
}

/* A damaged keyspace does not stop the compaction of the others. */
static sdb_status work_off_all(sdb_db *db, bool is_quiet)
{
    sdb_status result = SDB_OK;

    for (bool has_more = true; has_more; is_quiet = false) {
        has_more = false;
        for (sdb_keyspace *k = NULL; (k = sdb__keyspace_hold_next(db, k, is_lsm)) != NULL;) {
            const sdb_status status =
                work_off(k->lsm, is_quiet ? 0 : sdb__clock_now_ns(), &has_more);

            if (status != SDB_OK) result = status;
            if (status == SDB_OK || status == SDB_CORRUPT) continue;
            sdb__keyspace_release(k);
            return status;
        }
    }
    return result;
}

sdb_status sdb__lsm_work(sdb_db *db)
{
    sdb_status status = SDB_OK;

    (void)pthread_mutex_lock(&db->merge_lock);
    atomic_store(&db->lsm_due, false);
    status = work_off_all(db, false);
    (void)pthread_mutex_unlock(&db->merge_lock);
    return status;
}

bool sdb__lsm_is_stale(sdb_db *db)
{
    uint64_t now_ms = sdb__snapshot_floor_ms(db);
    sdb_keyspace *k = NULL;

    do k = sdb__keyspace_hold_next(db, k, is_lsm);
    while (k && (atomic_load(&k->dropped) || atomic_load(&k->lsm->stale_ms) > now_ms));
    sdb__keyspace_release(k);
    return k != NULL;
}

sdb_status sdb__lsm_freeze_full(sdb_db *db)
{
    sdb_status status = SDB_OK;
    sdb_keyspace *k = NULL;

    if (!atomic_load_explicit(&db->lsm_due, memory_order_relaxed)) return SDB_OK;
    while (status == SDB_OK && (k = sdb__keyspace_hold_next(db, k, has_full_memtable)) != NULL)
        status = sdb__lsm_freeze(k->lsm, db->last_commit, NULL);
    sdb__keyspace_release(k);
    return status;
}

sdb_status sdb_compact(sdb_keyspace *keyspace, unsigned flags, sdb_progress_fn progress,
                       void *context)
{
    bool is_due = flags & SDB_COMPACT_DUE;
    sdb_status status;
    sdb_db *db;

    if (!keyspace) return FAIL(SDB_INVALID, "sdb_compact: keyspace is NULL");
    db = keyspace->db;
    TRY(sdb__db_alive(db));
    if (db->readonly) return FAIL(SDB_READONLY, "%s is open read-only", db->path);
    if (db_is_guest(db)) return GUEST_ADMIN(db, ADMIN_COMPACT, .keyspace = keyspace, .a = flags);
    if (db_is_deferred(db)) TRY(sdb__recover_store(db));
    if (MUTANT(dropped_keyspace_is_frozen)) sdb__keyspace_hold(keyspace);
    else TRY(sdb__keyspace_hold_alive(keyspace));
    if (!keyspace->lsm) {
        sdb__keyspace_release(keyspace);
        return SDB_OK;
    }
    atomic_fetch_add(&keyspace->lsm->awaited, is_due);
    (void)pthread_mutex_lock(&db->merge_lock);
    status = is_due ? work_off(keyspace->lsm, 0, NULL)
                    : sdb__lsm_merge_all(keyspace->lsm, progress, context);
    atomic_fetch_sub(&keyspace->lsm->awaited, is_due);
    (void)pthread_mutex_unlock(&db->merge_lock);
    sdb__keyspace_release(keyspace);
    return status < 0 && sdb__share_is_deposed(db) ? sdb__share_fail_deposed(db) : status;
}

/*
 * Free space becomes holes once it has stayed free through SPACE_IDLE checkpoints, which an idle
 * database does not make. Each pass here stands for one. A commit after `commit` ends the work.
 */
static sdb_status release_free_space(sdb_db *db, uint64_t commit)
{
    struct pager_stats stats = {0};
    sdb_status status = SDB_OK;

    if (db->options.flags & SDB_OPEN_KEEP_SPACE) return SDB_OK;
    for (unsigned pass = 1; status == SDB_OK && atomic_load(&db->visible) == commit; pass++) {
        const uint64_t before = stats.hole_bytes;

        if (atomic_load(&db->closing) || sdb__share_is_deposed(db)) break;
        (void)pthread_mutex_lock(&db->checkpoint_lock);
        status = sdb__db_alive(db);
        if (status == SDB_OK) status = sdb__pager_give_back(db->pager, HOLE_PASS_BYTES);
        (void)pthread_mutex_unlock(&db->checkpoint_lock);
        sdb__pager_stats(db->pager, &stats);
        if (pass >= SPACE_IDLE && stats.hole_bytes <= before) break;
    }
    return status;
}

/*
 * If nothing has been committed since the last look: merges what has been put, and makes what was
 * merged durable (work_off).
 */
static sdb_status settle(sdb_db *db)
{
    uint64_t commit = atomic_load(&db->visible);
    bool is_quiet = commit == db->tended_commit;
    sdb_status status = SDB_OK;

    db->tended_commit = commit;
    if (!is_quiet) return SDB_OK;
    (void)pthread_mutex_lock(&db->merge_lock);
    status = work_off_all(db, true);
    (void)pthread_mutex_unlock(&db->merge_lock);
    if (status != SDB_OK || !atomic_exchange(&db->has_merged, false)) return status;
    TRY(sdb__db_checkpoint(db, false));
    return release_free_space(db, commit);
}

static sdb_status tend(void *context, bool woken)
{
    sdb_status status = sdb__lsm_work(context);

    if (status == SDB_OK && !woken) status = settle(context);
    return sdb__background_result(context, SDB_BACKGROUND_COMPACTION, status);
}

/* Starts or wakes the thread that merges. False: there is none. */
static bool wake_tender(sdb_db *db)
{
    static const struct worker_job merging = {"sdb-merge", true, TEND_INTERVAL_MS, tend};
    int none = TENDER_NONE;

    if (db->has_workers && atomic_compare_exchange_strong(&db->tender_state, &none,
                                                          TENDER_STARTED) &&
        !sdb__worker_start(&db->tender, &merging, db))
        atomic_store(&db->tender_state, TENDER_NONE);
    if (!db->has_workers || atomic_load(&db->tender_state) != TENDER_STARTED) return false;
    return sdb__worker_wake(&db->tender);
}

void sdb__lsm_tend(sdb_db *db)
{
    if (atomic_load_explicit(&db->lsm_due, memory_order_relaxed) && !wake_tender(db))
        (void)sdb__background_result(db, SDB_BACKGROUND_COMPACTION, sdb__lsm_work(db));
}

/*
 * The debt is an upper bound: the wait ends when no memtable is full any more, or when the
 * compaction thread has ended its round, perhaps with an error.
 */
void sdb__lsm_slow_down(sdb_db *db)
{
    uint64_t debt = atomic_load_explicit(&db->lsm_debt_ns, memory_order_relaxed), start, now;
    sdb_keyspace *full;

    if (debt < DELAY_STEP_NS) return;
    debt = atomic_exchange(&db->lsm_debt_ns, 0);
    if (MUTANT(writers_do_not_wait_for_compaction)) return;
    if (debt > DELAY_MAX_NS) debt = DELAY_MAX_NS;
    now = start = sdb__clock_now_ns();
    while (now - start < debt && atomic_load(&db->tender.woken) &&
           (full = sdb__keyspace_hold_next(db, NULL, has_full_memtable)) != NULL) {
        const uint64_t before = now;

        sdb__clock_sleep_ns(DELAY_STEP_NS);
        now = sdb__clock_now_ns();
        atomic_fetch_add_explicit(&full->lsm->held_up_ns, now - before, memory_order_relaxed);
        sdb__keyspace_release(full);
    }
    if (now == start) return;
    atomic_fetch_add(&db->merge_waits, 1);
    sdb__listeners_notify(db, (sdb_activity){.kind = SDB_ACTIVITY_COMPACTION_STALL,
                                             .duration_ns = now - start});
}

void sdb__lsm_ask(sdb_db *db)
{
    if (!atomic_exchange(&db->lsm_due, true)) (void)wake_tender(db);
}

void sdb__lsm_stop(sdb_db *db)
{
    atomic_store(&db->tender_state, TENDER_UNWANTED);
    sdb__worker_stop(&db->tender);
}
