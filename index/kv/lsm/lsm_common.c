/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm_common.c: one filter for many runs.
 *
 * Idea: behind a fill there are ten runs or so, and a read would ask the filter of each. But merges
 *   only take keys from run to run: whatever has been merged since some moment is in one filter, to
 *   which every fresh run adds its keys. If that says no, all these runs are passed over. Keys
 *   cannot be taken out again; so when the oldest run takes the others in, or it is full, another
 *   filter is begun, and the one before it goes when nobody needs it.
 *
 *     top, fresh   runs 9 8 7 6         run 1, the oldest
 *     own filters  one filter: no  →    its own filter
 *
 * Invariants: I1 all keys of a merged run with number `from`, or a higher one, are in the filter or
 *   in one that was begun later. A load makes a run without that, and ends them all. I2 views have
 *   those that were there when they were made.
 * Costs: ten bits for each key that there is when one begins, lent by the cache, of which it has a
 *   sixteenth at most; for a read one wait for memory, for a merge of fresh runs some 20 ns a key.
 * Not here: tops and fresh runs, which have filters of their own (lsm_top.c).
 * Source: Dayan & Twitto, Chucky, SIGMOD 2021, whose filter also says which of the runs it is.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/lsm/lsm_merge.h"

enum { BITS_A_KEY = 10, BITS_LEAST = 5, PART_OF_CACHE = 16, LEAST_PART = 8, AHEAD = 8 };
enum { RUNS_LEAST = 3 }; /* with fewer it saves nothing */

/* ---- reading ------------------------------------------------------------------------------ */

void sdb__lsm_common_near(const struct lsm_view *view, uint64_t hash)
{
    for (size_t i = 0; i < LSM_COMMON && view->common[i]; i++)
        sdb__live_near(view->common[i]->keys, hash);
}

uint32_t sdb__lsm_common_ask(const struct lsm_view *view, uint64_t hash)
{
    uint32_t without = UINT32_MAX;

    if (view->count < RUNS_LEAST) return without;
    for (size_t i = 0; i < LSM_COMMON && view->common[i]; i++) {
        if (sdb__live_ask(view->common[i]->keys, hash)) break;
        without = view->common[i]->from;
    }
    return without;
}

/* ---- views -------------------------------------------------------------------------------- */

/* Has a view a run, but the oldest, that only `common` knows, and not the one begun after it? */
static bool is_needed(const struct lsm_view *view, const struct lsm_common *common)
{
    uint32_t end = common->newer ? common->newer->from : UINT32_MAX;

    for (size_t i = 0; i + 1 < view->count; i++)
        if (view->runs[i].number >= common->from && view->runs[i].number < end) return true;
    return false;
}

void sdb__lsm_common_enter(struct lsm *lsm, struct lsm_view *view)
{
    struct lsm_common *common = lsm->common;

    if (view->is_loaded && !MUTANT(load_unknown_to_the_common_filter)) lsm->common_count = 0;
    if (lsm->common_count > 1 && !is_needed(view, common->older)) lsm->common_count = 1;
    for (size_t i = 0; i < lsm->common_count; i++, common = common->older) {
        view->common[i] = common;
        common->uses++;
    }
}

void sdb__lsm_common_leave(struct lsm_view *view)
{
    for (size_t i = 0; i < LSM_COMMON && view->common[i]; i++) view->common[i]->uses--;
}

/* ---- their beginning and end ---------------------------------------------------------------- */

/*
 * Does a merge take the oldest run, and others that the newest common filter knows? Or has that one
 * more keys than it is good for?
 */
static bool is_due(const struct lsm_merge *m)
{
    const struct lsm *lsm = m->lsm;

    if (lsm->common_count == 0 || lsm->common->added > lsm->common->bytes * 8 / BITS_LEAST)
        return true;
    return !m->is_fresh && m->count > 1 && m->first + m->count == m->view->count &&
           m->view->runs[m->first].number >= lsm->common->from;
}

static uint64_t bytes_for(const struct lsm_merge *m)
{
    const sdb_options *options = &m->lsm->keyspace->db->options;
    uint64_t entries = 0, least = options->lsm_memory_bytes / LEAST_PART, bytes;

    for (size_t i = 0; i < m->view->count; i++) entries += m->view->runs[i].entries;
    bytes = entries * BITS_A_KEY / 8;
    if (bytes < least) bytes = least;
    const uint64_t most = sdb__cache_bytes(m->lsm->keyspace->db) / PART_OF_CACHE;

    return bytes < most ? bytes : most;
}

/* Unlinks one that nobody has any more. NULL: there is none. Under lsm.lock. */
static struct lsm_common *take_unused(struct lsm *lsm)
{
    struct lsm_common *common = lsm->common;

    for (size_t i = 0; common && i < lsm->common_count; i++) common = common->older;
    while (common && common->uses) common = common->older;
    if (!common) return NULL;
    if (common->newer)
        common->newer->older = common->older;
    else
        lsm->common = common->older;
    if (common->older) common->older->newer = common->newer;
    return common;
}

void sdb__lsm_common_done(struct lsm *lsm)
{
    sdb_db *db = lsm->keyspace->db;
    struct lsm_common *common;

    do {
        (void)pthread_mutex_lock(&lsm->lock);
        common = take_unused(lsm);
        (void)pthread_mutex_unlock(&lsm->lock);
        if (!common) return;
        sdb__mem_discard(db->allocator, common->keys, common->bytes);
        sdb__pager_unlend(db->pager, common->bytes);
        sdb__mem_free(db->allocator, common);
    } while (true);
}

/* Enters a new one: it will know what is merged from now on. */
static void enter(struct lsm *lsm, struct lsm_common *common)
{
    const struct lsm_view *view;

    (void)pthread_mutex_lock(&lsm->lock);
    view = lsm->newest; /* not the merge's: something may have been loaded since */
    for (size_t i = 0; i < view->count && !common->from; i++)
        if (view->runs[i].level) common->from = view->runs[i].number + 1;
    common->older = lsm->common;
    if (lsm->common) lsm->common->newer = common;
    lsm->common = common;
    if (lsm->common_count < LSM_COMMON) lsm->common_count++;
    (void)pthread_mutex_unlock(&lsm->lock);
}

void sdb__lsm_common_begin(struct lsm_merge *m)
{
    sdb_db *db = m->lsm->keyspace->db;
    struct lsm_common *common;
    bool due;

    sdb__lsm_common_done(m->lsm);
    (void)pthread_mutex_lock(&m->lsm->lock);
    due = is_due(m);
    (void)pthread_mutex_unlock(&m->lsm->lock);
    common = due ? sdb__mem_zalloc(db->allocator, 1, sizeof *common) : NULL;
    if (!common) return;
    common->bytes = bytes_for(m);
    sdb__pager_lend(db->pager, common->bytes);
    common->keys = sdb__live_new(db->allocator, common->bytes);
    if (!common->keys) { /* reads ask each run, as without it */
        sdb__pager_unlend(db->pager, common->bytes);
        sdb__mem_free(db->allocator, common);
        return;
    }
    enter(m->lsm, common);
}

void sdb__lsm_common_add(struct lsm_common *common, const uint64_t *hashes, size_t count)
{
    if (!common || MUTANT(merged_keys_unknown_to_the_common_filter)) return;
    for (size_t i = 0; i < count; i++) {
        if (i + AHEAD < count) sdb__live_near(common->keys, hashes[i + AHEAD]);
        sdb__live_add(common->keys, hashes[i]);
    }
    common->added += count;
}
