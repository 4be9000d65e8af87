/* SPDX-License-Identifier: Apache-2.0 */
/*
 * frames.c: the memory of the cache's frames, to which more can be added.
 *
 * Idea: readers find a frame by its number, without a lock, so nothing that they touch may move.
 *   Addresses are therefore reserved for as many frames as there may ever be, and opened as far as
 *   there are some. The system gives memory to what is touched, which for a huge page takes so long
 *   (it is cleared) that a thread of the database's, if it has any, has it done ahead of writers.
 *
 *     one map   │ apron │ pages ███████·········│ apron │ frames ██····│ uses █··│    · reserved
 *
 * Invariants: I1 frame_count only grows, under pool_lock, and all that belongs to a frame is there
 *   before. I2 the apron behind the last frame's page can be read (optimistic.h).
 * Costs: what is only reserved counts for no limit but that of the address space.
 * Not here: how many of the frames are in use (budget.c), and by whom (pool.c).
 */
#include <sys/mman.h>
#include <unistd.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/pager/optimistic.h"
#include "engine/pager/pool.h"

/* As many as fit into so many bytes, and have a number. */
static uint32_t frames_for(const struct pager *p, uint64_t bytes)
{
    uint64_t count = bytes / frame_cost(p), most = SIZE_MAX / 2 / frame_cost(p);

    if (most > WORD_FRAME_MASK - 1) most = WORD_FRAME_MASK - 1;
    return (uint32_t)(count < POOL_FRAMES_LEAST ? POOL_FRAMES_LEAST : count < most ? count : most);
}

static size_t whole_pages(size_t bytes)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE);

    return (bytes + page - 1) / page * page;
}

/* Of so many frames, with both aprons. */
static size_t arena_bytes(const struct pager *p, uint32_t count)
{
    return whole_pages((size_t)count * p->at.page_size + 2 * (size_t)OPTIMISTIC_APRON);
}

static size_t map_bytes(const struct pager *p, uint32_t count)
{
    return arena_bytes(p, count) + whole_pages(count * sizeof *p->frames) +
           count * sizeof *p->at.uses;
}

static bool reserve(struct pager *p, uint32_t count)
{
    uint8_t *map = mmap(NULL, map_bytes(p, count), PROT_NONE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    if (map == MAP_FAILED) return false;
    p->frames_most = count;
    p->at.arena = map + OPTIMISTIC_APRON;
    map += arena_bytes(p, count);
    p->frames = (struct frame *)(void *)map;
    p->at.uses = (policy_uses *)(void *)(map + whole_pages(count * sizeof *p->frames));
    return true;
}

/* Makes all that `count` frames need. After a failure those that there were work as before. */
static sdb_status provide(struct pager *p, uint32_t count)
{
    const int use = PROT_READ | PROT_WRITE;
    size_t bytes = (size_t)count * p->at.page_size;
    uint32_t *free_frames;

    if (mprotect(p->at.arena - OPTIMISTIC_APRON, arena_bytes(p, count), use) != 0 ||
        mprotect(p->frames, count * sizeof *p->frames, use) != 0 ||
        mprotect((void *)p->at.uses, count * sizeof *p->at.uses, use) != 0)
        return FAIL(SDB_NOMEM, "cannot allocate a cache of %zu bytes: use a smaller cache", bytes);
    if (bytes >= ARENA_AHEAD)
        (void)madvise(p->at.arena, bytes, MADV_HUGEPAGE);
    else
        atomic_store_explicit(&p->arena_had, bytes, memory_order_relaxed);
    free_frames = sdb__mem_resize(p->allocator, p->free_frames, count * sizeof *free_frames);
    if (!free_frames) return SDB_NOMEM;
    p->free_frames = free_frames;
    if (p->policy) return sdb__policy_grow(p->policy, count, p->at.uses);
    return sdb__policy_new(p->allocator, p->options.cache_policy, count, p->at.uses, 1, &p->policy);
}

sdb_status sdb__pool_init(struct pager *p)
{
    uint32_t count = frames_for(p, p->options.cache_bytes);
    uint32_t most = frames_for(p, p->options.cache_most_bytes);

    /* where addresses are short, what is needed now goes before what may be wanted later */
    if (!(most > count && reserve(p, most)) && !reserve(p, count))
        return FAIL(SDB_NOMEM,
                    "not enough address space for a cache of %zu bytes: use a smaller cache",
                    arena_bytes(p, count));
    TRY(provide(p, count));
    p->missed = sdb__mem_zalloc(p->allocator, count, sizeof *p->missed);
    if (!p->missed) return SDB_NOMEM;
    for (uint32_t *at = p->free_frames, left = count; left;) *at++ = --left;
    p->budget_bytes = p->options.cache_bytes;
    p->frame_count = p->frame_limit = p->live = p->free_count = p->missed_count = count;
    return SDB_OK;
}

void sdb__pool_done(struct pager *p)
{
    sdb__policy_free(p->policy);
    sdb__mem_free(p->allocator, p->free_frames);
    sdb__mem_free(p->allocator, (void *)p->missed);
    if (p->at.arena) (void)munmap(p->at.arena - OPTIMISTIC_APRON, map_bytes(p, p->frames_most));
}

/* New frames begin as retired ones, for the budget to call. */
static sdb_status grow_locked(struct pager *p, uint64_t bytes)
{
    uint32_t count = frames_for(p, bytes);

    if (bytes <= p->budget_bytes) return SDB_OK;
    if (count > p->frames_most)
        return FAIL(SDB_NOMEM,
                    "not enough address space was reserved for a cache of %llu bytes when %s was "
                    "opened: use a smaller cache",
                    (unsigned long long)bytes, sdb__io_path(p->options.file));
    TRY(provide(p, count));
    for (uint32_t i = p->frame_count; i < count; i++) p->frames[i].is_retired = true;
    p->frame_count = count;
    p->budget_bytes = bytes;
    sdb__pool_fit_locked(p);
    return SDB_OK;
}

sdb_status sdb__pager_grow(struct pager *p, uint64_t cache_bytes)
{
    uint64_t most = p->options.cache_most_bytes;
    sdb_status status;

    (void)pthread_mutex_lock(&p->pool_lock);
    status = grow_locked(p, cache_bytes < most ? cache_bytes : most);
    (void)pthread_mutex_unlock(&p->pool_lock);
    return status;
}

/* ---- memory ahead of its use ---------------------------------------------------------------- */

static bool populate(void *memory, size_t bytes)
{
#ifdef MADV_POPULATE_WRITE
    return madvise(memory, bytes, MADV_POPULATE_WRITE) == 0;
#else
    (void)memory;
    (void)bytes;
    return false;
#endif
}

bool sdb__pager_wants_memory(const struct pager *p)
{
    return atomic_load_explicit(&p->wants_memory, memory_order_relaxed);
}

/* One huge page a call: the address space is locked meanwhile against maps being made. */
void sdb__pager_prepare_memory(struct pager *p)
{
    size_t had = atomic_load_explicit(&p->arena_had, memory_order_relaxed);
    size_t live = (size_t)frames_live(p) * p->at.page_size;

    if (!atomic_exchange_explicit(&p->wants_memory, false, memory_order_relaxed)) return;
    if (had + HUGE_PAGE <= live && populate(p->at.arena + had, HUGE_PAGE))
        had += HUGE_PAGE;
    else /* there is no more to come, or the system cannot */
        had = (size_t)p->frame_count * p->at.page_size;
    atomic_store_explicit(&p->arena_had, had, memory_order_relaxed);
}
