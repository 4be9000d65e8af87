/* SPDX-License-Identifier: Apache-2.0 */
/*
 * budget.c: how many frames there may be, beside what else counts as the cache.
 *
 * Idea: the page map grows with the database, and others borrow memory. For that, frames are
 *   *retired*: their memory goes back to the system. They are those at the arena's end, whatever
 *   they hold: a gap in a huge page breaks it up, and the system fills the gap to make it whole.
 *
 *     arena   ████·███·████████│······█·······     █ a page   · free, or retired
 *                    frame_limit      in use just then: it goes later
 *
 * Invariants: I1 frame_limit frames, what is kept about them, the page map, the state words in use
 *   and what is lent take no more than budget_bytes, as long as POOL_FRAMES_LEAST are left. I2
 *   no frame below the limit is retired, and none from there on is free.
 * Costs: a pass over the free frames when the limit falls, which it does in steps of a thousandth.
 * Not here: who has the frames below the limit (pool.c).
 */
#include <sys/mman.h>
#include <unistd.h>

#include "engine/base/mutant.h"
#include "engine/pager/pool.h"

enum { STEPS = 1024 };
enum { AGAIN_AFTER = 1024 }; /* frames that were asked for: then those beyond are tried again */

void sdb__pool_measure_locked(struct pager *p)
{
    uint64_t bytes = sdb__map_bytes(&p->map) + p->next_id * sizeof *p->at.words +
                     p->free_id_capacity * sizeof *p->free_ids;

    atomic_store_explicit(&p->other_bytes, bytes, memory_order_relaxed);
}

/* The limit that the budget has room for. Under pool_lock. */
static uint32_t find_limit(const struct pager *p)
{
    uint64_t other = atomic_load_explicit(&p->other_bytes, memory_order_relaxed) + p->lent_bytes;
    uint64_t left = other < p->budget_bytes ? p->budget_bytes - other : 0;
    uint64_t fitting = left / frame_cost(p);
    uint32_t limit = fitting < p->frame_count ? (uint32_t)fitting : p->frame_count;

    limit -= limit % (p->frame_count / STEPS + 1);
    return limit < POOL_FRAMES_LEAST ? POOL_FRAMES_LEAST : limit;
}

void sdb__pool_retire_locked(struct pager *p, uint32_t first, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) p->frames[first + i].is_retired = true;
    atomic_fetch_sub_explicit(&p->live, count, memory_order_relaxed);
    /* it stays mapped; the system takes pages of its own size, which may be larger than a frame */
    if (p->at.page_size % (uint64_t)sysconf(_SC_PAGESIZE) == 0)
        (void)madvise(frame_data(p, first), (size_t)count * p->at.page_size, MADV_DONTNEED);
}

/* Retires the free frames from the limit on; those that were never used stand side by side. */
static void retire_free(struct pager *p)
{
    uint32_t *frames = p->free_frames, kept = 0;

    for (uint32_t i = 0; i < p->free_count; i++) {
        uint32_t last = frames[i];

        if (last < p->frame_limit) {
            frames[kept++] = last;
            continue;
        }
        while (i + 1 < p->free_count && frames[i] > p->frame_limit &&
               frames[i + 1] + 1 == frames[i])
            i++;
        sdb__pool_retire_locked(p, frames[i], last - frames[i] + 1);
    }
    p->free_count = kept;
}

void sdb__pool_fit_locked(struct pager *p)
{
    uint32_t before = p->frame_limit, limit = find_limit(p);

    if (limit == before && (frames_live(p) == limit || ++p->overdue % AGAIN_AFTER)) return;
    p->frame_limit = limit;
    for (uint32_t frame = limit; frame-- > before;) {
        if (!p->frames[frame].is_retired) continue;
        p->frames[frame].is_retired = false;
        atomic_fetch_add_explicit(&p->live, 1, memory_order_relaxed);
        p->free_frames[p->free_count++] = frame;
    }
    if (limit < before) retire_free(p);
    if (!MUTANT(pages_stay_beyond_the_budget)) sdb__pool_vacate_locked(p, limit);
}

void sdb__pager_lend(struct pager *p, uint64_t bytes)
{
    (void)pthread_mutex_lock(&p->pool_lock);
    p->lent_bytes += bytes;
    sdb__pool_fit_locked(p);
    (void)pthread_mutex_unlock(&p->pool_lock);
}

void sdb__pager_unlend(struct pager *p, uint64_t bytes)
{
    (void)pthread_mutex_lock(&p->pool_lock);
    p->lent_bytes -= bytes;
    sdb__pool_fit_locked(p);
    (void)pthread_mutex_unlock(&p->pool_lock);
}
