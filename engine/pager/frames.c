/* SPDX-License-Identifier: Apache-2.0 */
/*
 * frames.c: the memory of the cache's frames and of the state words, mapped as it is needed.
 *
 * Readers find a frame or a state word without a lock, so neither may move. Both are therefore kept
 * in chunks (chunks.h). Each chunk is one mapping, as large as all earlier ones together, so the
 * address space taken is at most twice the memory in use. A chunk of frames looks like this:
 *
 *     │ descriptors, use counters │ pages ███████········· │ apron │
 *       at least APRON_BEFORE                                APRON_AFTER
 *
 * The use counters must be one array for the eviction policy. Each chunk has a new array for all
 * frames so far. The old ones stay mapped, and a use that a reader counts there is lost.
 *
 * Large chunks use huge pages. Clearing one takes so long that a background thread faults them in
 * ahead of writers.
 *
 * Invariants: I1 frames_used <= frames_ready <= frame_count. All three only grow, under pool_lock.
 *   I2 a chunk is published before any state word names one of its frames.
 *   I3 the aprons around every frame can be read (optimistic.h).
 * budget.c decides how many frames may be used, and pool.c hands them out.
 */
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "engine/base/mem.h"
#include "engine/base/memory_limit.h"
#include "engine/base/status.h"
#include "engine/pager/optimistic.h"
#include "engine/pager/pool.h"
#include "engine/platform/os.h"

static const uint64_t words_max = UINT64_C(1) << 30;

static size_t round_up(size_t bytes, size_t unit)
{
    return (bytes + unit - 1) / unit * unit;
}

bool sdb__pool_map(struct mapping *mapping, size_t bytes)
{
    void *memory = sdb__os_map_private(bytes);

    if (memory == MAP_FAILED) return false;
    *mapping = (struct mapping){memory, bytes};
    return true;
}

/* ---- first chunks --------------------------------------------------------------------------- */

/*
 * A process keeps the first chunks of the last pager that it has closed. Mapping them and faulting
 * them in again would be a fifth of the cost of a short connection. A spare begins with its size.
 */
static void *_Atomic spare_words, *_Atomic spare_frames;

/* In its caller, gcc 12 at -O0 would take the result for a dangling pointer. */
static size_t *take_spare(void *_Atomic *spare)
{
    return atomic_exchange(spare, NULL);
}

/* Only the first `zero_bytes` are sure to be zero. */
static bool map_first(void *_Atomic *spare, struct mapping *mapping, size_t bytes,
                      size_t zero_bytes)
{
    size_t *memory = take_spare(spare);

    if (memory && *memory == bytes) {
        *mapping = (struct mapping){memset(memory, 0, zero_bytes), bytes};
        return true;
    }
    if (memory) (void)munmap(memory, *memory);
    return sdb__pool_map(mapping, bytes);
}

static void unmap_first(void *_Atomic *spare, struct mapping *mapping)
{
    size_t *memory = (void *)mapping->memory;

    if (!memory) return;
    *memory = mapping->bytes;
    mapping->memory = NULL;
    memory = atomic_exchange(spare, memory);
    if (memory) (void)munmap(memory, *memory);
}

/* ---- state words ---------------------------------------------------------------------------- */

sdb_status sdb__pool_reach_words(struct pager *p, uint64_t limit)
{
    uint64_t first;

    if (limit > words_max)
        return FAIL(SDB_LIMIT,
                    "%s: the database has reached the maximum of %llu pages of %u bytes: create "
                    "one with larger pages",
                    sdb__io_path(p->options.file), (unsigned long long)words_max, p->at.page_size);
    while ((first = resident_word_limit(&p->at)) < limit) {
        const unsigned chunk = chunk_of(first, FIRST_WORDS);
        const size_t bytes = (size_t)(chunk_end(chunk) - first) * sizeof(uint64_t);
        struct mapping *mapping = &p->word_maps[chunk];

        if (first ? !sdb__pool_map(mapping, bytes)
                  : !map_first(&spare_words, mapping, bytes, bytes))
            return FAIL(SDB_NOMEM, "%s: %llu pages need more address space than this process has",
                        sdb__io_path(p->options.file), (unsigned long long)limit);
        p->at.words[chunk] = (uintptr_t)mapping->memory - (uintptr_t)first * sizeof(uint64_t);
        atomic_store_explicit(&p->at.word_limit, chunk_end(chunk), memory_order_release);
    }
    return SDB_OK;
}

/* ---- frames --------------------------------------------------------------------------------- */

/* The number of frames that fit into `bytes`, within the limits of a frame number. */
static uint32_t frames_for(const struct pager *p, uint64_t bytes)
{
    uint64_t count = bytes / frame_cost(p), most = SIZE_MAX / 2 / frame_cost(p);

    if (most > WORD_FRAME_MASK - 1) most = WORD_FRAME_MASK - 1;
    return (uint32_t)(count < POOL_FRAMES_LEAST ? POOL_FRAMES_LEAST : count < most ? count : most);
}

/* The policy's slots for `frames` frames. A failed allocation then cannot go below the minimum. */
static uint32_t slots_for(uint32_t frames)
{
    return frames < POOL_FRAMES_LEAST ? POOL_FRAMES_LEAST : frames;
}

static bool uses_huge_pages(const struct pager *p, uint32_t first)
{
    return (size_t)first * p->at.page_size >= HUGE_PAGE &&
           (size_t)frames_budgeted(p) * p->at.page_size >= HUGE_CACHE_MIN;
}

/* Maps the chunk that begins with frame `first`. The first chunk also has the `missed` marks. */
static bool map_frames(struct pager *p, uint32_t first)
{
    const unsigned chunk = chunk_of(first, FIRST_FRAMES);
    const uint32_t end = chunk_end(chunk) < p->frames_most ? (uint32_t)chunk_end(chunk)
                                                           : p->frames_most;
    const size_t page_bytes = (size_t)(end - first) * p->at.page_size;
    const size_t descriptors = (end - first) * sizeof(struct frame);
    const bool huge = uses_huge_pages(p, first);
    const size_t alignment = huge ? HUGE_PAGE : (size_t)sysconf(_SC_PAGESIZE);
    const size_t tables = descriptors + slots_for(end) + (first ? 0 : p->missed_count);
    size_t head = round_up(tables < APRON_BEFORE ? APRON_BEFORE : tables,
                           (size_t)sysconf(_SC_PAGESIZE));
    const size_t bytes = head + (huge ? HUGE_PAGE : 0) + page_bytes + APRON_AFTER;
    const policy_uses *old_uses = atomic_load_explicit(&p->at.uses, memory_order_relaxed);
    policy_uses *uses;
    uint8_t *memory;

    if (first ? !sdb__pool_map(&p->frame_maps[chunk], bytes)
              : !map_first(&spare_frames, &p->frame_maps[chunk], bytes, tables))
        return false;
    memory = p->frame_maps[chunk].memory;
    p->frame_address_bytes += bytes;
    head = round_up((uintptr_t)memory + head, alignment) - (uintptr_t)memory;
    if (huge) (void)sdb__os_advise(memory + head, page_bytes, OS_ADVISE_HUGE_PAGES);
    p->at.pages[chunk] = (uintptr_t)memory + head - (uintptr_t)first * p->at.page_size;
    p->descriptors[chunk] = (uintptr_t)memory - first * sizeof(struct frame);
    uses = (policy_uses *)(void *)(memory + descriptors);
    for (uint32_t i = 0; i < first; i++)
        atomic_init(&uses[i], atomic_load_explicit(&old_uses[i], memory_order_relaxed));
    atomic_store_explicit(&p->at.uses, uses, memory_order_release);
    if (first == 0) p->missed = uses + slots_for(end);
    if (p->policy) sdb__policy_move_uses(p->policy, uses);
    return true;
}

/* Makes the free list and the policy large enough for `slots` frames. */
static sdb_status grow_tables(struct pager *p, uint32_t slots)
{
    policy_uses *uses = atomic_load_explicit(&p->at.uses, memory_order_relaxed);
    uint32_t *frames = sdb__mem_resize(p->allocator, p->free_frames, slots * sizeof *frames);

    if (!frames) return SDB_NOMEM;
    p->free_frames = frames;
    if (p->policy) return sdb__policy_grow(p->policy, slots, uses);
    return sdb__policy_new(p->allocator, p->options.cache_policy, slots, uses, 1, &p->policy);
}

sdb_status sdb__pool_extend_locked(struct pager *p)
{
    const uint32_t first = p->frames_ready;
    const unsigned chunk = chunk_of(first, FIRST_FRAMES);
    const uint32_t end = chunk_end(chunk) < p->frame_count ? (uint32_t)chunk_end(chunk)
                                                           : p->frame_count;

    if (!p->frame_maps[chunk].memory && !map_frames(p, first))
        return FAIL(SDB_NOMEM, "not enough address space for %zu bytes of cache (see ulimit -v)",
                    (size_t)end * p->at.page_size);
    if (!p->policy || end > POOL_FRAMES_LEAST) TRY(grow_tables(p, slots_for(end)));
    p->frames_ready = end;
    return SDB_OK;
}

static void set_budget(struct pager *p)
{
    const uint64_t bytes = p->wanted_bytes < p->share_bytes ? p->wanted_bytes : p->share_bytes;

    p->budget_bytes = bytes;
    atomic_store(&p->extents.entry_bytes_max, bytes / 4);
}

sdb_status sdb__pool_init(struct pager *p)
{
    const uint32_t count = frames_for(p, p->options.cache_bytes);
    const uint32_t most = frames_for(p, p->options.cache_most_bytes);

    p->frames_most = most > count ? most : count;
    p->wanted_bytes = p->options.cache_bytes;
    p->share_bytes = p->options.on_pressure ? 0 : UINT64_MAX;
    set_budget(p);
    p->frame_count = p->missed_count = count;
    p->frame_limit = p->live = frames_for(p, p->budget_bytes);
    return sdb__pool_extend_locked(p);
}

void sdb__pool_done(struct pager *p)
{
    sdb__policy_free(p->policy);
    sdb__mem_free(p->allocator, p->free_frames);
    unmap_first(&spare_words, &p->word_maps[chunk_of(0, FIRST_WORDS)]);
    /* Decrypted pages must not outlast their handle. */
    if (!p->map.has_seals && p->missed_count <= APRON_BEFORE)
        unmap_first(&spare_frames, &p->frame_maps[chunk_of(0, FIRST_FRAMES)]);
    for (unsigned i = 0; i < CHUNKS; i++) {
        if (p->frame_maps[i].memory) (void)munmap(p->frame_maps[i].memory, p->frame_maps[i].bytes);
        if (p->word_maps[i].memory) (void)munmap(p->word_maps[i].memory, p->word_maps[i].bytes);
    }
}

void sdb__pool_discard_frames(struct pager *p, uint32_t first, uint32_t count)
{
    /* The system takes back pages of its own size, which may be larger than a frame. */
    const size_t unit = (size_t)sysconf(_SC_PAGESIZE);

    while (count) {
        const uint64_t left = chunk_end(chunk_of(first, FIRST_FRAMES)) - first;
        const uint32_t part = count < left ? count : (uint32_t)left;
        uint8_t *const from = frame_data(p, first);
        const size_t skip = -(uintptr_t)from % unit, size = (size_t)part * p->at.page_size;

        if (size >= skip + unit)
            (void)sdb__os_advise(from + skip, (size - skip) / unit * unit, OS_ADVISE_DISCARD);
        first += part;
        count -= part;
    }
}

/* Sets one of the two limits of the budget. */
static void set_size(struct pager *p, uint64_t *limit, uint64_t bytes)
{
    (void)pthread_mutex_lock(&p->pool_lock);
    *limit = bytes;
    if (frames_for(p, p->wanted_bytes) > p->frame_count)
        p->frame_count = frames_for(p, p->wanted_bytes);
    set_budget(p);
    sdb__pool_fit_locked(p);
    (void)pthread_mutex_unlock(&p->pool_lock);
}

void sdb__pager_resize(struct pager *p, uint64_t cache_bytes)
{
    const struct pager_options *o = &p->options;
    const uint64_t most = o->cache_most_bytes > o->cache_bytes ? o->cache_most_bytes
                                                               : o->cache_bytes;
    const uint64_t extent_bytes = p->extents.bytes;

    set_size(p, &p->wanted_bytes, cache_bytes < most ? cache_bytes : most);
    /* Unlike frames, cached extents are on the heap, which keeps what is freed. */
    if (p->extents.bytes < extent_bytes) sdb__mem_trim(p->allocator);
}

void sdb__pager_set_share(struct pager *p, uint64_t bytes)
{
    const bool shrinks = bytes < p->budget_bytes;

    assert(p->options.on_pressure);
    set_size(p, &p->share_bytes, bytes);
    if (shrinks) ASIDE(sdb__dirty_extents_trim(p)); /* the next commit reports a failure */
}

uint64_t sdb__pager_least_bytes(struct pager *p)
{
    return p->other_bytes + p->lent_bytes + frame_table_bytes(p) +
           POOL_FRAMES_LEAST * frame_cost(p);
}

uint64_t sdb__pager_excess_bytes(struct pager *p)
{
    (void)pthread_mutex_lock(&p->pool_lock);
    const uint32_t live = frames_live(p), limit = p->frame_limit;

    (void)pthread_mutex_unlock(&p->pool_lock);
    return live > limit ? (live - limit) * frame_cost(p) : 0;
}

uint64_t sdb__pager_frame_address_bytes(struct pager *p)
{
    return p->frame_address_bytes;
}

/* ---- memory ahead of its use ---------------------------------------------------------------- */

static bool populate(void *memory, size_t bytes)
{
    return sdb__os_advise(memory, bytes, OS_ADVISE_POPULATE_WRITE) == 0;
}

/*
 * The first frame of the next huge page to fault in. One that a writer is about to reach is left to
 * the writer, because two threads that fault on the same page both clear one.
 */
static uint32_t next_to_populate(const struct pager *p)
{
    const uint32_t huge_page = HUGE_PAGE / p->at.page_size;
    const uint32_t untouched = (uint32_t)round_up(p->frames_used + huge_page * 3 / 4, huge_page);

    return untouched > p->frames_populated ? untouched : p->frames_populated;
}

void sdb__pool_look_ahead_locked(struct pager *p)
{
    const uint32_t huge_page = HUGE_PAGE / p->at.page_size, used = p->frames_used;
    const uint32_t ahead = used / 2 < HUGE_PAGES_AHEAD * huge_page ? used / 2
                                                                   : HUGE_PAGES_AHEAD * huge_page;
    const uint32_t next = next_to_populate(p);

    if (used >= 2 * huge_page && next < used + ahead && next + huge_page <= p->frame_limit &&
        uses_huge_pages(p, next))
        atomic_store_explicit(&p->wants_memory, true, memory_order_relaxed);
}

bool sdb__pager_wants_memory(const struct pager *p)
{
    return atomic_load_explicit(&p->wants_memory, memory_order_relaxed);
}

/* One huge page a call: the address space is locked meanwhile against maps being made. */
void sdb__pager_prepare_memory(struct pager *p)
{
    const uint32_t huge_page = HUGE_PAGE / p->at.page_size;
    uint8_t *memory = NULL;
    uint32_t next;

    if (!atomic_exchange_explicit(&p->wants_memory, false, memory_order_relaxed)) return;
    (void)pthread_mutex_lock(&p->pool_lock);
    next = next_to_populate(p);
    if (next + huge_page <= p->frame_limit) {
        if (next + huge_page > p->frames_ready) ASIDE(sdb__pool_extend_locked(p));
        if (next + huge_page <= p->frames_ready) memory = frame_data(p, next);
        p->frames_populated = next + huge_page;
        sdb__pool_look_ahead_locked(p);
    }
    (void)pthread_mutex_unlock(&p->pool_lock);
    if (!memory || populate(memory, HUGE_PAGE)) return;
    (void)pthread_mutex_lock(&p->pool_lock);
    p->frames_populated = WORD_FRAME_MASK; /* the system cannot do it: stop asking */
    (void)pthread_mutex_unlock(&p->pool_lock);
}
