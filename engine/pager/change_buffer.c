/* SPDX-License-Identifier: Apache-2.0 */
/*
 * change_buffer.c: a change buffer like InnoDB's, but only in memory, since the log has its data.
 *
 * When a page is written, its free capacity is noted. While it is not cached, changes within that
 * capacity collect in a hash table. A full buffer is emptied in page order: a batch of pages is
 * read in parallel and written together, with several changes for each. A background thread does
 * that shortly before the buffer is full, and a commit only if the thread has fallen behind.
 *
 * Changes are stored in cells of one size, in a mapping of their own. A general allocator would
 * fragment, and would not return the memory to the cache.
 *
 * Invariants: I1 a page is its stored image plus its buffered changes. A frame includes them, and
 *   can still be clean, so a reader never has to write.
 *   I2 changes are dropped only together with the image, under one hold of map_lock.
 *   I3 the buffer is empty at a checkpoint's cut.
 *   I4 only images written after the last cut have a capacity. Recovery does not use those, so
 *   damage to one cannot stop the replay of a change that was accepted without reading it.
 * Costs: up to half of the cache's budget, 32 bytes for each frame, and a byte for each page.
 */
#include "engine/pager/change_buffer.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/mem.h"
#include "engine/base/memory_limit.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/pool.h"
#include "engine/pager/readahead.h"

enum {
    CACHE_SHARE = 2,       /* the buffer takes at most half of the cache, */
    GROWTH_STEPS = 3,      /* and at first a third of that */
    CROWDING = 4,          /* times the cached pages: the cache has shrunk, and needs it back */
    REPLACED_CACHES = 8,   /* replaced images may take this many times the cache, */
    MEMORY_SHARE = 8,      /* and 1/8 of the memory: a recovery on a full disk may hold them */
    RESERVE_CACHES = 2,    /* free disk space for a checkpoint, in caches */
    LIMIT_INTERVAL = 64,   /* replaced images between two checks of those limits */
    HEADROOM_SHARE = 32,   /* of the buffer, which the background thread keeps free */
    IDLE_SECONDS = 2,
    CAPACITY_UNITS = 256,  /* in a page */
    BUCKETS_PER_FRAME = 4,
    CELL_DATA = 62
};

/* A piece of a change. A bucket lists its cells in the order in which they were added. */
struct change_cell {
    uint32_t next, id;
    bool is_last; /* of its change */
    uint8_t data[CELL_DATA];
};

struct change_bucket {
    uint32_t first, last; /* cells */
};

static uint64_t cells_for(uint64_t bytes)
{
    return (bytes + CELL_DATA - 1) / CELL_DATA;
}

static size_t cost_units(const struct pager *p, size_t cost)
{
    return (cost * CAPACITY_UNITS + p->at.page_size - 1) / p->at.page_size;
}

static struct change_bucket *bucket_of(const struct change_buffer *b, uint64_t id)
{
    return &b->buckets[id % b->bucket_count];
}

/* ---- for the rest of the pager -------------------------------------------------------------- */

bool sdb__change_buffer_has_locked(struct pager *p, uint64_t id)
{
    const struct change_buffer *b = &p->changes;
    uint32_t at = b->used_cells ? bucket_of(b, id)->first : 0;

    while (at && b->cells[at].id != id) at = b->cells[at].next;
    return at != 0;
}

bool sdb__change_buffer_has(struct pager *p, uint64_t id)
{
    bool has;

    if (!p->changes.used_cells) return false;
    (void)pthread_mutex_lock(&p->map_lock);
    has = sdb__change_buffer_has_locked(p, id);
    (void)pthread_mutex_unlock(&p->map_lock);
    return has;
}

void sdb__change_buffer_apply(struct pager *p, uint64_t id, uint8_t *page)
{
    const struct change_buffer *b = &p->changes;
    uint8_t change[CHANGE_MAX + CELL_DATA];
    size_t size = 0;

    if (!b->used_cells) return;
    (void)pthread_mutex_lock(&p->map_lock);
    for (uint32_t at = b->used_cells ? bucket_of(b, id)->first : 0; at; at = b->cells[at].next) {
        if (b->cells[at].id != id) continue;
        memcpy(change + size, b->cells[at].data, CELL_DATA);
        size = b->cells[at].is_last ? 0 : size + CELL_DATA;
        if (!size) atomic_load(&p->changes.format)->apply(page, p->at.page_size, change);
    }
    (void)pthread_mutex_unlock(&p->map_lock);
    assert(size == 0);
}

size_t sdb__change_buffer_capacity(struct pager *p, uint8_t *page)
{
    const struct change_format *format = p->changes.format;

    return format ? format->capacity(page, p->at.page_size) : 0;
}

static void drop_changes_locked(struct change_buffer *b, uint64_t id)
{
    struct change_bucket *bucket = bucket_of(b, id);
    uint32_t freed = 0;

    bucket->last = 0;
    for (uint32_t *link = &bucket->first; *link;) {
        const uint32_t cell = *link;

        if (b->cells[cell].id != id) {
            bucket->last = cell;
            link = &b->cells[cell].next;
            continue;
        }
        *link = b->cells[cell].next;
        b->cells[cell].next = b->free_cell;
        b->free_cell = cell;
        freed++;
    }
    b->used_cells -= freed;
    b->freed_cells += freed;
}

void sdb__change_buffer_reset_locked(struct pager *p, uint64_t id, size_t capacity)
{
    struct change_buffer *b = &p->changes;
    const size_t known = b->capacity_count;

    assert(capacity < p->at.page_size);
    if (!b->buckets) return;
    drop_changes_locked(b, id);
    if (capacity && id >= known)
        ASIDE(sdb__mem_reserve(p->allocator, &b->capacities, &b->capacity_count, id + 1, 1));
    if (id >= b->capacity_count) return;
    memset(b->capacities + known, 0, b->capacity_count - known);
    b->capacities[id] = (uint8_t)(capacity * CAPACITY_UNITS / p->at.page_size);
}

void sdb__change_buffer_cut_locked(struct pager *p)
{
    struct change_buffer *b = &p->changes;

    assert(b->used_cells == 0);
    if (!MUTANT(checkpointed_page_takes_changes)) sdb__change_buffer_done(p);
    b->added = 0;
    b->replaced = 0;
    b->replaced_seen = 0;
    sdb__pool_measure_locked(p);
}

uint64_t sdb__change_buffer_bytes_locked(const struct pager *p)
{
    const struct change_buffer *b = &p->changes;
    /* Charged ahead of its use, because the cache gives up frames only at its next miss. */
    const uint64_t cells =
        b->touched_cells < b->max_cells / 2 ? 2 * b->touched_cells : b->max_cells;

    return cells * sizeof *b->cells + b->bucket_count * sizeof *b->buckets + b->capacity_count;
}

void sdb__change_buffer_done(struct pager *p)
{
    struct change_buffer *b = &p->changes;

    if (!b->buckets) return;
    (void)munmap(b->memory.memory, b->memory.bytes);
    sdb__mem_free(p->allocator, b->capacities);
    b->format = NULL;
    b->buckets = NULL;
    b->capacities = NULL;
    b->capacity_count = b->bucket_count = b->hand = b->touched_cells = b->free_cell = 0;
}

/* ---- adding --------------------------------------------------------------------------------- */

static bool accepts_locked(const struct pager *p, uint64_t id, size_t units, uint64_t cells)
{
    const struct change_buffer *b = &p->changes;

    return !b->is_paused && b->replaced_max && id < b->capacity_count &&
           units <= b->capacities[id] && b->used_cells + cells <= b->max_cells;
}

bool sdb__change_buffer_plan(struct pager *p, struct change_plan *plan, uint64_t id, size_t cost)
{
    uint8_t *planned = &plan->units[id % sizeof plan->units];
    const size_t units = (plan->cells ? *planned : 0) + cost_units(p, cost);
    bool accepts;

    (void)pthread_mutex_lock(&p->map_lock);
    accepts = accepts_locked(p, id, units, plan->cells + cells_for(cost));
    (void)pthread_mutex_unlock(&p->map_lock);
    if (!accepts) return false;
    if (!plan->cells) memset(plan->units, 0, sizeof plan->units);
    *planned = (uint8_t)units;
    plan->cells += cells_for(cost);
    return true;
}

static void append_locked(struct pager *p, uint64_t id, const uint8_t *change, size_t size)
{
    struct change_buffer *b = &p->changes;
    struct change_bucket *bucket = bucket_of(b, id);
    uint32_t *link = bucket->last ? &b->cells[bucket->last].next : &bucket->first;

    for (size_t at = 0; at < size; at += CELL_DATA) {
        struct change_cell *cell;

        if (!b->free_cell) { /* an untouched cell is all zeros */
            b->free_cell = ++b->touched_cells;
            sdb__pool_measure_locked(p);
        }
        assert(b->free_cell <= b->max_cells);
        *link = bucket->last = b->free_cell;
        cell = &b->cells[*link];
        b->free_cell = cell->next;
        *cell = (struct change_cell){.id = (uint32_t)id, .is_last = size - at <= CELL_DATA};
        memcpy(cell->data, change + at, cell->is_last ? size - at : CELL_DATA);
        link = &cell->next;
    }
    b->used_cells += (uint32_t)cells_for(size);
    b->added++;
    b->idle_since_ns = 0;
}

bool sdb__change_buffer_add(struct pager *p, uint64_t id, const uint8_t *change, size_t size,
                            size_t cost)
{
    uint64_t word;
    bool is_added;

    assert(size > 0 && size <= cost && cost <= CHANGE_MAX);
    if (id >= resident_word_limit(&p->at)) return false;
    word = atomic_load(word_at(p, id));
    if ((word & (WORD_FRAME_MASK | WORD_EXCLUSIVE)) ||
        !atomic_compare_exchange_strong(word_at(p, id), &word, word | WORD_EXCLUSIVE))
        return false;
    (void)pthread_mutex_lock(&p->map_lock);
    is_added = accepts_locked(p, id, cost_units(p, cost), cells_for(size));
    if (is_added) append_locked(p, id, change, size);
    if (is_added && !MUTANT(mapping_hides_buffered_change)) map_forget_mapped(&p->map, id);
    if (is_added && !MUTANT(buffered_change_takes_no_room))
        p->changes.capacities[id] -= (uint8_t)cost_units(p, cost);
    (void)pthread_mutex_unlock(&p->map_lock);
    atomic_store(word_at(p, id), word + WORD_VERSION_ONE);
    return is_added;
}

/* ---- emptying ------------------------------------------------------------------------------- */

/* Lists up to `max` pages with changes, from where the last call stopped. */
static unsigned next_pages(struct pager *p, uint64_t *ids, unsigned max)
{
    struct change_buffer *b = &p->changes;
    unsigned count = 0;

    (void)pthread_mutex_lock(&p->map_lock);
    for (uint32_t steps = 0; steps < b->bucket_count && count < max; steps++) {
        const unsigned first = count;
        uint32_t at = b->buckets[b->hand].first;

        for (; at && count < max; at = b->cells[at].next) {
            unsigned i = first;

            while (i < count && ids[i] != b->cells[at].id) i++;
            if (i == count) ids[count++] = b->cells[at].id;
        }
        b->hand = (b->hand + 1) % b->bucket_count;
    }
    (void)pthread_mutex_unlock(&p->map_lock);
    return count;
}

/* Waits only for the first page's latch, which avoids deadlocks and still makes progress. */
static sdb_status write_batch(struct pager *p, struct readahead *ahead)
{
    const unsigned max = sdb__readahead_most(ahead);
    uint64_t ids[POOL_BATCH];
    const unsigned count = next_pages(p, ids, max < POOL_BATCH ? max : POOL_BATCH);
    uint32_t frames[POOL_BATCH];
    unsigned latched = 0;
    struct page first;
    sdb_status status;

    if (!count) return SDB_OK;
    if (sdb__readahead_begin(ahead, ids, count)) sdb__readahead_stop(ahead);
    status = sdb__pager_latch_shared(p, ids[0], &first);
    if (status != SDB_OK) /* it may have been freed */
        return sdb__change_buffer_has(p, ids[0]) ? status : SDB_OK;
    for (unsigned i = 0; i < count; i++)
        if (sdb__pool_try_shared(p, ids[i], false, &frames[latched])) ids[latched++] = ids[i];
    sdb__pager_unlatch_shared(p, &first);
    status = sdb__pool_write(p, frames, latched);
    while (latched) sdb__pool_release_shared(p, ids[--latched]);
    return status;
}

/* Writes pages until freed_cells reaches `goal`. What other threads add cannot prolong that. */
static sdb_status write_until(struct pager *p, uint64_t goal)
{
    struct readahead ahead = {.pager = p};
    sdb_status status = SDB_OK;

    while (status == SDB_OK && p->changes.freed_cells < goal) status = write_batch(p, &ahead);
    sdb__readahead_done(&ahead);
    return status;
}

static void enable_locked(struct pager *p, const struct change_format *format)
{
    struct change_buffer *b = &p->changes;
    const uint32_t frames = frames_budgeted(p), buckets = frames * BUCKETS_PER_FRAME;
    const size_t fitting = (size_t)frames * p->at.page_size / CACHE_SHARE / sizeof *b->cells;
    const size_t cells = fitting < INT32_MAX ? fitting : INT32_MAX;

    if (!sdb__pool_map(&b->memory, cells * sizeof *b->cells + buckets * sizeof *b->buckets)) return;
    b->cells = (void *)b->memory.memory;
    b->mapped_cells = (uint32_t)cells - 1;
    b->max_cells = b->mapped_cells / GROWTH_STEPS;
    b->added_seen = b->added;
    b->evicted_seen = p->evicted;
    b->buckets = (void *)(b->cells + cells);
    b->bucket_count = buckets;
    b->format = format;
}

/*
 * A full buffer grows if it has lately taken more changes than the cache has had misses. Its memory
 * then saves more I/O than pages would. Where readers miss more often, or other uses have left
 * the pages less than half of the cache, they keep it.
 */
static void grow_locked(struct pager *p)
{
    struct change_buffer *b = &p->changes;
    const uint32_t step = b->mapped_cells / GROWTH_STEPS;
    const uint64_t evicted = p->evicted;

    if (evicted - b->evicted_seen < frames_budgeted(p)) return; /* too few to judge by */
    if (b->added - b->added_seen > evicted - b->evicted_seen &&
        b->max_cells + step <= b->mapped_cells && frames_live(p) > frames_budgeted(p) / 2)
        b->max_cells += step;
    b->added_seen = b->added;
    b->evicted_seen = evicted;
}

/* Sets how many images may be replaced before a checkpoint is due. */
static void limit_replaced(struct pager *p)
{
    struct change_buffer *b = &p->changes;
    const uint64_t seen = b->replaced + 1, cache = (uint64_t)p->frame_count * p->at.page_size;
    uint64_t bytes;

    if (b->replaced_seen && seen - b->replaced_seen < LIMIT_INTERVAL) return;
    b->replaced_seen = seen;
    bytes = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE) / MEMORY_SHARE;
    if (bytes > REPLACED_CACHES * cache) bytes = REPLACED_CACHES * cache;
    bytes = sdb__memory_default(bytes, MEMORY_SHARE);
    if (bytes <= cache || sdb__io_free_space(p->options.file) < bytes + RESERVE_CACHES * cache)
        bytes = 0;
    b->replaced_max = bytes / p->at.page_size;
}

/* Returns the goal for write_until that leaves `cells` free, or 0 if they are free already. */
static uint64_t plan_room_locked(struct pager *p, uint64_t cells)
{
    const struct change_buffer *b = &p->changes;

    if (b->used_cells + cells > b->max_cells) grow_locked(p);
    if (b->used_cells + cells <= b->max_cells) return 0;
    return b->freed_cells + b->used_cells + cells - b->max_cells;
}

void sdb__change_buffer_prepare(struct pager *p, const struct change_format *format, uint64_t bytes)
{
    struct change_buffer *b = &p->changes;
    uint64_t cells = 2 * cells_for(bytes + CHANGE_MAX), goal; /* cells are partly empty */

    limit_replaced(p);
    (void)pthread_mutex_lock(&p->map_lock);
    if (!b->buckets && p->evicted && b->replaced_max) enable_locked(p, format);
    if (cells > b->max_cells / 2) cells = b->max_cells / 2;
    goal = plan_room_locked(p, cells);
    (void)pthread_mutex_unlock(&p->map_lock);
    if (goal) ASIDE(write_until(p, goal));
}

bool sdb__change_buffer_write_ahead(struct pager *p)
{
    const struct change_buffer *b = &p->changes;
    sdb_status status = SDB_OK;
    uint64_t goal;
    bool is_filling;

    (void)pthread_mutex_lock(&p->map_lock);
    goal = plan_room_locked(p, b->max_cells / HEADROOM_SHARE);
    is_filling = !b->idle_since_ns && b->used_cells > b->max_cells / 4 * 3;
    (void)pthread_mutex_unlock(&p->map_lock);
    if (goal) ASIDE(status = write_until(p, goal));
    return is_filling && status == SDB_OK;
}

sdb_status sdb__change_buffer_drain(struct pager *p)
{
    sdb_status status;
    uint64_t goal;

    (void)pthread_mutex_lock(&p->map_lock);
    p->changes.is_paused = true;
    goal = p->changes.freed_cells + p->changes.used_cells;
    (void)pthread_mutex_unlock(&p->map_lock);
    status = write_until(p, goal);
    if (status != SDB_OK) sdb__change_buffer_resume(p);
    if (status != SDB_CORRUPT && status != SDB_IO) return status;
    return sdb__status_add(status, "cannot apply buffered puts; reopen the database to replay "
                                   "them from the log");
}

void sdb__change_buffer_resume(struct pager *p)
{
    (void)pthread_mutex_lock(&p->map_lock);
    p->changes.is_paused = false;
    (void)pthread_mutex_unlock(&p->map_lock);
}

bool sdb__change_buffer_wants_checkpoint(struct pager *p)
{
    const uint64_t max = p->changes.replaced_max;
    const uint64_t bytes = (uint64_t)p->changes.used_cells * sizeof(struct change_cell);

    if (bytes / CROWDING > (uint64_t)frames_live(p) * p->at.page_size) return true;
    return max ? p->changes.replaced > max : sdb__pager_wants_checkpoint(p);
}

bool sdb__change_buffer_is_empty(struct pager *p)
{
    return p->changes.used_cells == 0;
}

enum change_use sdb__change_buffer_poll(struct pager *p)
{
    struct change_buffer *b = &p->changes;
    const uint64_t now_ns = sdb__clock_now_ns();
    enum change_use use = CHANGES_NONE;

    (void)pthread_mutex_lock(&p->map_lock);
    if (b->touched_cells) {
        if (!b->idle_since_ns) b->idle_since_ns = now_ns;
        use = (now_ns - b->idle_since_ns) / 1000000000 < IDLE_SECONDS ? CHANGES_RECENT
                                                                      : CHANGES_IDLE;
        if (use == CHANGES_IDLE) b->idle_since_ns = now_ns;
    }
    (void)pthread_mutex_unlock(&p->map_lock);
    return use;
}
