/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm_due.c: what is merged next.
 *
 * Idea: fresh runs are merged first, since they hold memory. Others that the plan
 *   (index/lsm/plan.h) wants to be one are a *group*, which is merged slice by slice
 *   (lsm_merge.h); while it is, newer runs may form another. The newest group, which is the
 *   smallest, has its turn first. After each merge of fresh runs come slices, in proportion to
 *   the backlog (work_owed). If those take long, the top overfills and commits slow down
 *   (lsm_top.c). Readers make a group due when they have spent as much
 *   time in its runs as merging them takes: so reads cost at most twice what they would if one
 *   knew how many will come.
 *
 *   While much is put, new keys are left in runs of their own, for merging them would only help
 *   readers. When nothing is, all runs become one if the newer ones have as much as the oldest.
 *
 *   Sizes say nothing of space that nobody sees any more. So everything is merged, too, when a
 *   third of the entries says that a key is deleted, and a table of the oldest run is written anew
 *   when half of it has expired: whatever is written again, at least half as much has gone.
 *
 *     ·  ·  │ · · · ·  ───  │ ── ── ──  ────────────
 *     fresh   group 2         group 1
 *
 * Invariants: I1 groups have no runs in common; the newest is last in lsm.groups. I2 what a group
 *   is is only in memory: after a restart the plan decides anew, from what the slices have left.
 * Costs: a pass over the runs for each slice. Not here: the merge (lsm_merge.c).
 */
#include "engine/base/heap_local.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/lsm/lsm_merge.h"

enum { FROZEN_MOST = 2, PLANNED = 128 };
enum { BACKLOG_FACTOR = 32 };

/* Finds the newest fresh runs that are neighbours: loads (load.c) may have come between. */
static size_t find_fresh(const struct lsm_view *view, size_t *out_first)
{
    size_t first = 0, end;

    while (first < view->count && view->runs[first].level) first++;
    for (end = first; end < view->count && view->runs[end].level == 0;) end++;
    *out_first = first;
    return end - first;
}

/* How many of the runs come before the one behind the last that is fresh. */
static size_t behind_fresh(const struct lsm_view *view)
{
    size_t end = view->count;

    while (end && view->runs[end - 1].level) end--;
    return end;
}

/* Is the top to be frozen? */
static bool is_wanted(const struct lsm *lsm)
{
    return sdb__lsm_is_full(lsm) || atomic_load(&lsm->wants_filter);
}

/*
 * Freezes the top if it is to be, unless too many wait already; the next one takes *live, which is
 * NULL then. Under commit_lock.
 */
static sdb_status freeze_full(struct lsm *lsm, struct live_filter **live)
{
    struct live_filter *next = *live;
    size_t first;

    if (!is_wanted(lsm) || find_fresh(lsm->newest, &first) >= FROZEN_MOST) return SDB_OK;
    *live = NULL;
    atomic_store(&lsm->wants_filter, false);
    return sdb__lsm_freeze(lsm, lsm->keyspace->db->last_commit, next);
}

/* Finds the runs of a group. False: they have become one, or nothing. */
static bool find_group(const struct lsm_view *view, const struct lsm_group *group,
                       size_t *out_first, size_t *out_count)
{
    size_t first = 0, end;

    while (first < view->count && view->runs[first].number > group->newest) first++;
    for (end = first; end < view->count && view->runs[end].number >= group->oldest;) end++;
    *out_first = first;
    *out_count = end - first;
    return *out_count > 1;
}

static void note_group(struct lsm *lsm, const struct lsm_run *runs, size_t count)
{
    lsm->groups[lsm->group_count++] = (struct lsm_group){runs[0].number, runs[count - 1].number};
}

/* Does a third of what these runs have say that something else is deleted? */
static bool is_hollow(const struct lsm_run *runs, size_t count)
{
    uint64_t entries = 0, deleted = 0;

    for (size_t i = 0; i < count; i++) {
        entries += runs[i].entries;
        deleted += runs[i].deleted;
    }
    return count > 1 && deleted && deleted >= entries / 3 && !MUTANT(deletions_stay_for_good);
}

/* How many of the runs from `first` up to `end` the plan wants to be one. */
static size_t ask_plan(const struct lsm *lsm, size_t first, size_t end)
{
    struct lsm_size sizes[PLANNED];
    size_t count = 0;

    for (; first + count < end && count < PLANNED; count++) {
        const struct lsm_run *run = &lsm->newest->runs[first + count];

        sizes[count] = (struct lsm_size){run->bytes, run->again};
    }
    return (lsm->is_idle ? sdb__lsm_plan_idle : sdb__lsm_plan)(
        (enum lsm_strategy)lsm->strategy, lsm->keyspace->db->options.lsm_memory_bytes, sizes, count,
        first + count == lsm->newest->count);
}

/* Makes what is due of the runs from `first` up to `end` the newest group. */
static void add_group(struct lsm *lsm, size_t first, size_t end)
{
    const struct lsm_run *runs = lsm->newest->runs;
    size_t count = 0;

    if (lsm->group_count == LSM_GROUPS) return;
    if (lsm->group_count == 0) {
        count = sdb__lsm_sought(lsm, runs + first, end - first);
        if (is_hollow(runs + first, end - first)) count = end - first;
    }
    if (count)
        atomic_store(&lsm->seeks, 0);
    else
        count = ask_plan(lsm, first, end);
    if (count) note_group(lsm, &runs[first], count);
}

/* Will all runs become one when the groups are done? Then what these write is written in vain. */
static bool are_groups_in_vain(const struct lsm *lsm)
{
    const struct lsm_view *view = lsm->newest;

    return lsm->is_idle && lsm->group_count && view->count &&
           lsm->groups[0].oldest > view->runs[view->count - 1].number &&
           ask_plan(lsm, 0, view->count) == view->count && !MUTANT(group_merged_in_vain);
}

/* Has half of what a table of the oldest run has expired? */
static bool is_stale(const struct lsm *lsm)
{
    const struct lsm_view *view = lsm->newest;

    return view->count && view->runs[view->count - 1].level &&
           atomic_load(&lsm->stale_ms) <= sdb__snapshot_floor_ms(lsm->keyspace->db);
}

/*
 * The bytes that slices must write after a flush, before the next one. The backlog is what has
 * been flushed since the oldest group was formed. Each flushed byte owes BACKLOG_FACTOR times the
 * ratio of the backlog to the older data. Summed over the flushes, that is all of the older data
 * by the time the ratio is 1/4, so even a full compaction has ended by then.
 */
static uint64_t work_owed(const struct lsm *lsm, const struct lsm_run *flushed, size_t count)
{
    const struct lsm_view *view = lsm->newest;
    double bytes = 0, backlog = 0, older = 1, owed;

    if (!lsm->group_count || MUTANT(backlog_owes_one_slice)) return 1;
    for (size_t i = 0; i < count; i++) bytes += (double)flushed[i].bytes;
    for (size_t i = 0; i < view->count; i++)
        *(view->runs[i].number > lsm->groups[0].newest ? &backlog : &older) +=
            (double)view->runs[i].bytes;
    owed = 1 + bytes * BACKLOG_FACTOR * backlog / older;
    return owed < (double)INT64_MAX ? (uint64_t)owed : INT64_MAX;
}

/* Chooses what to merge, and pins it. False: nothing is due. Under commit_lock. */
static bool choose(struct lsm_merge *m)
{
    struct lsm *lsm = m->lsm;
    size_t first, fresh = find_fresh(lsm->newest, &first), end = lsm->newest->count;

    if (!fresh && are_groups_in_vain(lsm)) lsm->group_count = 0;
    while (lsm->group_count &&
           !find_group(lsm->newest, &lsm->groups[lsm->group_count - 1], &m->first, &m->count))
        lsm->group_count--;
    if (!lsm->is_idle || !fresh || lsm->owed_bytes) /* else the last ones are to be in it */
        add_group(lsm, behind_fresh(lsm->newest), lsm->group_count ? m->first : end);
    if (!lsm->group_count) lsm->owed_bytes = 0;
    m->is_fresh = fresh && !lsm->owed_bytes;
    if (m->is_fresh) {
        lsm->owed_bytes = work_owed(lsm, lsm->newest->runs + first, fresh);
        m->first = first;
        m->count = fresh;
    } else if (lsm->group_count) {
        (void)find_group(lsm->newest, &lsm->groups[lsm->group_count - 1], &m->first, &m->count);
    } else if (is_stale(lsm)) {
        m->first = end - 1;
        m->count = 1;
    } else {
        return false;
    }
    m->view = sdb__lsm_enter(lsm, NULL);
    lsm->merge = m;
    return true;
}

/* Counts a slice. One that fails must not keep the memtable from being flushed. */
static void pay(struct lsm *lsm, sdb_status status, uint64_t written)
{
    lsm->owed_bytes = status == SDB_OK && written < lsm->owed_bytes ? lsm->owed_bytes - written : 0;
}

sdb_status sdb__lsm_merge_due(struct lsm *lsm)
{
    const uint64_t before = atomic_load(&lsm->merged_bytes);
    sdb_db *db = lsm->keyspace->db;
    HEAP_LOCAL(struct lsm_merge, m, 1, db->allocator);
    struct live_filter *live;
    bool chosen = false;
    sdb_status status;

    if (atomic_load(&db->closing)) return SDB_END;
    if (!m) return SDB_NOMEM;
    memset(m, 0, sizeof *m);
    m->lsm = lsm;
    live = is_wanted(lsm) ? sdb__lsm_live(lsm) : NULL; /* while commits need not wait */
    (void)pthread_mutex_lock(&db->commit_lock);
    status = sdb__db_alive(db);
    if (status == SDB_OK && atomic_load(&lsm->keyspace->dropped)) status = SDB_END;
    if (status == SDB_OK) status = freeze_full(lsm, &live);
    if (status == SDB_OK) chosen = choose(m);
    (void)pthread_mutex_unlock(&db->commit_lock);
    sdb__mem_free(db->allocator, live);
    if (status != SDB_OK) return status;
    if (!chosen) return SDB_END;
    sdb__lsm_common_begin(m);
    status = sdb__lsm_merge(m);
    if (!m->is_fresh) pay(lsm, status, atomic_load(&lsm->merged_bytes) - before);
    TRY(status);
    return sdb__db_after_merge(lsm->keyspace, m->is_fresh);
}

/* ---- all of it ------------------------------------------------------------------------------ */

/* Freezes what has been put; *out_newest: the newest run there is then, *out_bytes: of all. */
static sdb_status begin_all(struct lsm *lsm, uint32_t *out_newest, uint64_t *out_bytes)
{
    sdb_db *db = lsm->keyspace->db;
    bool empty = true;
    sdb_status status;

    (void)pthread_mutex_lock(&db->commit_lock);
    status = sdb__db_alive(db);
    if (status == SDB_OK && !MUTANT(dropped_keyspace_is_frozen))
        status = sdb__keyspace_alive(lsm->keyspace);
    if (status == SDB_OK) status = sdb__lsm_is_empty(db, &lsm->keyspace->tree, &empty);
    if (status == SDB_OK && !empty && !MUTANT(top_left_out_of_a_compaction))
        status = sdb__lsm_freeze(lsm, db->last_commit, NULL);
    *out_newest = lsm->newest->count ? lsm->newest->runs[0].number : 0;
    for (size_t i = 0; i < lsm->newest->count; i++) *out_bytes += lsm->newest->runs[i].bytes;
    (void)pthread_mutex_unlock(&db->commit_lock);
    return status;
}

/*
 * Have all runs up to `newest` become one? If none of them is fresh any more they are a group from
 * now on.
 */
static bool is_done(struct lsm *lsm, uint32_t newest)
{
    const struct lsm_group all = {.newest = newest};
    sdb_db *db = lsm->keyspace->db;
    size_t first, count;
    bool done, fresh;

    (void)pthread_mutex_lock(&db->commit_lock);
    done = !find_group(lsm->newest, &all, &first, &count);
    fresh = behind_fresh(lsm->newest) > first;
    if (!fresh && !done && (lsm->group_count == 0 || lsm->groups[0].oldest)) {
        lsm->groups[0] = all;
        lsm->group_count = 1;
    }
    (void)pthread_mutex_unlock(&db->commit_lock);
    return done && !fresh;
}

sdb_status sdb__lsm_merge_all(struct lsm *lsm, sdb_progress_fn progress, void *context)
{
    struct lsm_watch watch = {progress, context, atomic_load(&lsm->merged_bytes), 0};
    sdb_status status = SDB_OK;
    uint32_t newest = 0;

    TRY(begin_all(lsm, &newest, &watch.total));
    if (progress) lsm->watch = &watch;
    while (status == SDB_OK && !is_done(lsm, newest)) status = sdb__lsm_merge_due(lsm);
    if (status == SDB_END && is_done(lsm, newest)) status = SDB_OK; /* a range was deleted */
    lsm->watch = NULL;
    lsm->group_count = 0;
    TRY(sdb__keyspace_alive(lsm->keyspace)); /* perhaps it was dropped meanwhile */
    return status == SDB_END ? FAIL(SDB_CANCELLED, "the database is being closed") : status;
}

/* Chooses the oldest run, and pins it, if one of its tables has traces. Under commit_lock. */
static bool choose_traces(struct lsm_merge *m)
{
    struct lsm *lsm = m->lsm;
    const struct lsm_view *view = lsm->newest;
    bool has_traces = false;

    if (!view->count || atomic_load(&lsm->keyspace->dropped)) return false;
    const struct lsm_run *oldest = &view->runs[view->count - 1];

    for (size_t i = 0; oldest->level && i < oldest->count; i++)
        has_traces |= lsm_has_traces(oldest->tables[i], m->erase_below);
    if (!has_traces) return false;
    m->first = view->count - 1;
    m->count = 1;
    m->view = sdb__lsm_enter(lsm, NULL);
    lsm->merge = m;
    return true;
}

sdb_status sdb__lsm_erase(struct lsm *lsm, bool rewrites_all)
{
    sdb_db *db = lsm->keyspace->db;
    uint32_t erase_below;

    (void)pthread_mutex_lock(&db->commit_lock);
    erase_below = rewrites_all ? lsm->next_number : 0;
    (void)pthread_mutex_unlock(&db->commit_lock);
    TRY(sdb__lsm_merge_all(lsm, NULL, NULL));
    for (;;) {
        HEAP_LOCAL(struct lsm_merge, m, 1, db->allocator);
        bool is_chosen;

        if (!m) return SDB_NOMEM;
        memset(m, 0, sizeof *m);
        m->lsm = lsm;
        m->is_erasing = true;
        m->erase_below = erase_below;
        (void)pthread_mutex_lock(&db->commit_lock);
        is_chosen = choose_traces(m);
        (void)pthread_mutex_unlock(&db->commit_lock);
        if (!is_chosen) return SDB_OK;
        TRY(sdb__lsm_merge(m));
        TRY(sdb__db_after_merge(lsm->keyspace, false));
    }
}
