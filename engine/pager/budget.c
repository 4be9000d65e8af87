/* SPDX-License-Identifier: Apache-2.0 */
/*
 * budget.c: how many frames there may be, beside what else counts as the cache.
 *
 * Idea: the page map and the cached extents grow, and others borrow memory. For that, frames are
 *   *retired*: their memory goes back to the system. They are those at the arena's end, whatever
 *   they hold: a gap in a huge page breaks it up, and the system fills the gap to make it whole.
 *
 *     arena   ████·███·████████│······█·······     █ a page   · free, or retired
 *                    frame_limit      in use just then: it goes later
 *
 * Invariants: I1 frame_limit frames, what is kept about them, the page map, the state words in use,
 *   extent_bytes and what is lent take no more than budget_bytes, as long as POOL_FRAMES_LEAST are
 *   left. I2 no frame below the limit is retired, and none from there on is free.
 *   I3 after the system has refused memory, the limit is at most frames_ready until a later
 *   attempt succeeds. I1 is suspended while pages that are in use, or cannot be written, leave no
 *   frame.
 * Costs: a pass over the free frames when the limit falls, which it does in steps of a thousandth.
 * Not here: who has the frames below the limit (pool.c).
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/pool.h"

enum { STEPS = 1024 };
enum { AGAIN_AFTER = 1024 }; /* frames that were asked for: then those beyond are tried again */

void sdb__pool_measure_locked(struct pager *p)
{
    uint64_t bytes = sdb__map_bytes(&p->map) + p->partial.bytes + p->next_id * sizeof(uint64_t) +
                     p->free_id_capacity * sizeof *p->free_ids + sdb__change_buffer_bytes_locked(p);

    if (p->at.mapped.id_limit) bytes += p->next_id * sizeof(struct mapped_slot);
    atomic_store_explicit(&p->other_bytes, bytes, memory_order_relaxed);
}

uint32_t sdb__pool_limit_locked(const struct pager *p, uint64_t other_bytes)
{
    uint64_t other = other_bytes + p->lent_bytes + p->extent_bytes +
                     (p->options.on_pressure ? frame_table_bytes(p) : 0);
    uint64_t left = other < p->budget_bytes ? p->budget_bytes - other : 0;
    uint64_t fitting = left / frame_cost(p);
    uint32_t limit = fitting < p->frame_count ? (uint32_t)fitting : p->frame_count;

    limit -= limit % (frames_budgeted(p) / STEPS + 1);
    if (limit < POOL_FRAMES_LEAST) limit = POOL_FRAMES_LEAST;
    if (limit < p->overdrawn_limit) limit = p->overdrawn_limit;
    return p->is_starved && limit > p->frames_ready ? p->frames_ready : limit;
}

void sdb__pool_retire_locked(struct pager *p, uint32_t first, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) frame_at(p, first + i)->is_retired = true;
    atomic_fetch_sub_explicit(&p->live, count, memory_order_relaxed);
    sdb__pool_discard_frames(p, first, count);
}

/* Retires the free frames from the limit on, neighbours together. */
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

/* Frames that were never used may have been faulted in ahead, or as part of a huge page. */
static void discard_unused(struct pager *p, uint32_t first, uint32_t end)
{
    if (end > p->frames_ready) end = p->frames_ready;
    if (first < end) sdb__pool_discard_frames(p, first, end - first);
}

static void set_limit(struct pager *p, uint32_t limit)
{
    const uint32_t before = p->frame_limit, used = p->frames_used;

    p->frame_limit = limit;
    atomic_fetch_add_explicit(&p->live, frames_unused(p, limit) - frames_unused(p, before),
                              memory_order_relaxed);
    for (uint32_t frame = limit < used ? limit : used; frame-- > before;) {
        if (!frame_at(p, frame)->is_retired) continue;
        frame_at(p, frame)->is_retired = false;
        atomic_fetch_add_explicit(&p->live, 1, memory_order_relaxed);
        p->free_frames[p->free_count++] = frame;
    }
    if (limit >= before) return;
    retire_free(p);
    discard_unused(p, limit < used ? used : limit, before);
}

void sdb__pool_starve_locked(struct pager *p)
{
    p->is_starved = true;
    set_limit(p, p->frames_ready);
}

/* Asks the system again for the memory that it refused. */
static void retry_starved(struct pager *p)
{
    const uint32_t ready = p->frames_ready;

    if (ready < p->frame_count) ASIDE(sdb__pool_extend_locked(p));
    p->is_starved = p->frames_ready == ready && ready < p->frame_count;
}

/*
 * Cached extents may take half of the budget, and more while the pages leave it unused. Their share
 * shrinks in steps, because each change of the frame limit costs a pass over the frames.
 */
static void fit_extents(struct pager *p)
{
    enum { SHRINK_STEPS = 64 };
    const uint64_t other = p->other_bytes + p->lent_bytes + POOL_FRAMES_LEAST * frame_cost(p);
    const uint64_t available = other < p->budget_bytes ? p->budget_bytes - other : 0;
    const uint64_t pages = (frames_live(p) - frames_free(p)) * frame_cost(p) + available / 16;
    const uint64_t limit = pages < available / 2 ? available - pages : available / 2;
    uint64_t bytes;

    sdb__extent_cache_trim(p, limit);
    bytes = atomic_load_explicit(&p->extents.bytes, memory_order_relaxed);
    if (bytes > p->extent_bytes || p->extent_bytes > limit || !bytes ||
        p->extent_bytes - bytes > available / SHRINK_STEPS)
        p->extent_bytes = bytes;
}

void sdb__pool_fit_locked(struct pager *p)
{
    uint32_t limit;

    if (p->extent_bytes || atomic_load_explicit(&p->extents.bytes, memory_order_relaxed))
        fit_extents(p);
    if (p->is_starved && ++p->starved_requests % AGAIN_AFTER == 0) retry_starved(p);
    limit = sdb__pool_limit_locked(p, atomic_load_explicit(&p->other_bytes, memory_order_relaxed));
    if (limit == p->frame_limit && (frames_live(p) == limit || ++p->overdue % AGAIN_AFTER)) return;
    set_limit(p, limit);
    if (!MUTANT(pages_stay_beyond_the_budget)) sdb__pool_vacate_locked(p, limit);
}

void sdb__pool_overdraw_locked(struct pager *p)
{
    const uint32_t count = p->is_starved ? p->frames_ready : p->frame_count;
    uint32_t limit = p->frame_limit;

    while (!p->free_count && !frames_unused(p, limit) && limit < count) {
        limit = count - limit > POOL_BATCH ? limit + POOL_BATCH : count;
        set_limit(p, limit);
    }
    p->overdrawn_limit = limit;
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

void sdb__pager_release_memory(struct pager *p)
{
    const uint64_t all = p->budget_bytes;

    sdb__pager_lend(p, all);
    sdb__pager_unlend(p, all);
}
