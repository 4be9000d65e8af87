/* SPDX-License-Identifier: Apache-2.0 */
/*
 * change_buffer.c: a change buffer like InnoDB's, but only in memory, since the log has its data.
 *
 * When a page is written, its free capacity is noted. While it is not cached, changes within that
 * capacity collect in a hash table. A full buffer is emptied in page order: a batch of pages is
 * read in parallel and written together, with several changes for each.
 *
 * Invariants: I1 a page is its stored image plus its buffered changes. A frame includes them, and
 *   can still be clean, so a reader never has to write.
 *   I2 changes are dropped only together with the image, under one hold of map_lock.
 *   I3 the buffer is empty at a checkpoint's cut.
 *   I4 only images written after the last cut have a capacity. Recovery does not use those, so
 *   damage to one cannot stop the replay of a change that was accepted without reading it.
 * Costs: up to 1/8 of the cache's budget, a pointer for each frame, and a byte for each page.
 */
#include "engine/pager/change_buffer.h"

#include <string.h>

#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/pool.h"
#include "engine/pager/readahead.h"

enum {
    CACHE_SHARE = 8,       /* the buffer takes at most 1/8 of the cache */
    REPLACED_CACHES = 8,   /* replaced images may take this many times the cache */
    CAPACITY_UNITS = 256,  /* in a page */
    ALLOCATION_BYTES = 16  /* the allocator's overhead */
};

struct page_changes {
    struct page_changes *next;
    uint32_t id, size;
    uint8_t data[];
};

enum { PAGE_OVERHEAD = sizeof(struct page_changes) + ALLOCATION_BYTES };

static uint64_t max_bytes(const struct pager *p)
{
    return (uint64_t)p->frame_count * p->at.page_size / CACHE_SHARE;
}

static size_t cost_units(const struct pager *p, size_t cost)
{
    return (cost * CAPACITY_UNITS + p->at.page_size - 1) / p->at.page_size;
}

/* The link to a page's changes, or the null link at the end of its bucket. */
static struct page_changes **find_locked(struct change_buffer *b, uint64_t id)
{
    struct page_changes **link = &b->buckets[id % b->bucket_count];

    while (*link && (*link)->id != id) link = &(*link)->next;
    return link;
}

/* ---- what the rest of the pager reports ----------------------------------------------------- */

bool sdb__change_buffer_has_locked(struct pager *p, uint64_t id)
{
    return p->changes.bytes && *find_locked(&p->changes, id);
}

/* The result stays valid only while the page is latched exclusively. */
static const struct page_changes *changes_of(struct pager *p, uint64_t id)
{
    const struct page_changes *changes;

    if (!p->changes.bytes) return NULL;
    (void)pthread_mutex_lock(&p->map_lock);
    changes = *find_locked(&p->changes, id);
    (void)pthread_mutex_unlock(&p->map_lock);
    return changes;
}

bool sdb__change_buffer_has(struct pager *p, uint64_t id)
{
    return changes_of(p, id) != NULL;
}

void sdb__change_buffer_apply(struct pager *p, uint64_t id, uint8_t *page)
{
    const struct page_changes *changes = changes_of(p, id);
    const struct change_format *format = p->changes.format;

    if (changes) format->apply(page, p->at.page_size, changes->data, changes->size);
}

size_t sdb__change_buffer_capacity(struct pager *p, uint8_t *page)
{
    const struct change_format *format = p->changes.format;

    return format ? format->capacity(page, p->at.page_size) : 0;
}

void sdb__change_buffer_reset_locked(struct pager *p, uint64_t id, size_t capacity)
{
    struct change_buffer *b = &p->changes;
    const size_t known = b->capacity_count;
    struct page_changes **link, *changes;

    assert(capacity < p->at.page_size);
    if (!b->buckets) return;
    link = find_locked(b, id);
    changes = *link;
    if (changes) {
        *link = changes->next;
        b->bytes -= PAGE_OVERHEAD + changes->size;
        sdb__mem_free(p->allocator, changes);
    }
    if (capacity && id >= known)
        ASIDE(sdb__mem_reserve(p->allocator, &b->capacities, &b->capacity_count, id + 1, 1));
    if (id >= b->capacity_count) return;
    memset(b->capacities + known, 0, b->capacity_count - known);
    b->capacities[id] = (uint8_t)(capacity * CAPACITY_UNITS / p->at.page_size);
}

void sdb__change_buffer_cut_locked(struct pager *p)
{
    struct change_buffer *b = &p->changes;

    assert(b->bytes == 0);
    if (b->capacities && !MUTANT(checkpointed_page_takes_changes))
        memset(b->capacities, 0, b->capacity_count);
    b->peak_bytes = 0;
    b->replaced = 0;
    sdb__pool_measure_locked(p);
}

void sdb__change_buffer_done(struct pager *p)
{
    struct change_buffer *b = &p->changes;

    for (uint32_t i = 0; i < b->bucket_count; i++)
        while (b->buckets[i]) sdb__change_buffer_reset_locked(p, b->buckets[i]->id, 0);
    sdb__mem_free(p->allocator, b->buckets);
    sdb__mem_free(p->allocator, b->capacities);
}

/* ---- adding --------------------------------------------------------------------------------- */

static bool accepts_locked(const struct pager *p, uint64_t id, size_t cost)
{
    const struct change_buffer *b = &p->changes;

    return !b->is_paused && id < b->capacity_count && cost_units(p, cost) <= b->capacities[id] &&
           b->bytes + PAGE_OVERHEAD + cost <= max_bytes(p);
}

bool sdb__change_buffer_accepts(struct pager *p, uint64_t id, size_t cost)
{
    bool accepts;

    (void)pthread_mutex_lock(&p->map_lock);
    accepts = accepts_locked(p, id, cost);
    (void)pthread_mutex_unlock(&p->map_lock);
    return accepts;
}

static bool append_locked(struct pager *p, uint64_t id, const uint8_t *change, size_t size)
{
    struct change_buffer *b = &p->changes;
    struct page_changes **link = find_locked(b, id), *changes;
    const size_t before = *link ? (*link)->size : 0;

    ASIDE(changes = sdb__mem_resize(p->allocator, *link, sizeof *changes + before + size));
    if (!changes) return false;
    if (!before) *changes = (struct page_changes){.id = (uint32_t)id};
    memcpy(changes->data + before, change, size);
    changes->size += (uint32_t)size;
    *link = changes;
    b->bytes += size + (before ? 0 : PAGE_OVERHEAD);
    b->added++;
    if (b->bytes > b->peak_bytes) {
        b->peak_bytes = b->bytes;
        sdb__pool_measure_locked(p);
    }
    return true;
}

bool sdb__change_buffer_add(struct pager *p, uint64_t id, const uint8_t *change, size_t size,
                            size_t cost)
{
    uint64_t word;
    bool is_added;

    assert(size > 0 && size <= cost);
    if (id >= resident_word_limit(&p->at)) return false;
    word = atomic_load(word_at(p, id));
    if ((word & (WORD_FRAME_MASK | WORD_EXCLUSIVE)) ||
        !atomic_compare_exchange_strong(word_at(p, id), &word, word | WORD_EXCLUSIVE))
        return false;
    (void)pthread_mutex_lock(&p->map_lock);
    is_added = accepts_locked(p, id, cost) && append_locked(p, id, change, size);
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
        const struct page_changes *changes = b->buckets[b->hand];

        for (; changes && count < max; changes = changes->next) ids[count++] = changes->id;
        if (!changes) b->hand = (b->hand + 1) % b->bucket_count;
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

static sdb_status shrink_to(struct pager *p, uint64_t bytes)
{
    struct readahead ahead = {.pager = p};
    sdb_status status = SDB_OK;

    while (status == SDB_OK && p->changes.bytes > bytes) status = write_batch(p, &ahead);
    sdb__readahead_done(&ahead);
    return status;
}

static void enable(struct pager *p, const struct change_format *format)
{
    struct change_buffer *b = &p->changes;
    const uint32_t count = p->frame_count;

    (void)pthread_mutex_lock(&p->map_lock);
    if (!b->buckets) {
        ASIDE(b->buckets = sdb__mem_zalloc(p->allocator, count, sizeof(struct page_changes *)));
        b->bucket_count = b->buckets ? count : 0;
        b->format = b->buckets ? format : NULL;
    }
    (void)pthread_mutex_unlock(&p->map_lock);
}

void sdb__change_buffer_prepare(struct pager *p, const struct change_format *format, uint64_t bytes)
{
    const uint64_t max = max_bytes(p), wanted = 2 * bytes + p->at.page_size;
    const uint64_t goal = max - (wanted < max / 2 ? wanted : max / 2);

    if (!p->changes.format && atomic_load_explicit(&p->evicted, memory_order_relaxed))
        enable(p, format);
    if (p->changes.bytes > goal) ASIDE(shrink_to(p, goal));
}

static void set_paused(struct pager *p, bool is_paused)
{
    (void)pthread_mutex_lock(&p->map_lock);
    p->changes.is_paused = is_paused;
    (void)pthread_mutex_unlock(&p->map_lock);
}

sdb_status sdb__change_buffer_drain(struct pager *p)
{
    sdb_status status;

    set_paused(p, true);
    status = shrink_to(p, 0);
    if (status != SDB_OK) set_paused(p, false);
    if (status != SDB_CORRUPT) return status;
    return FAIL(status, "%s: a page written since the last checkpoint is corrupt: reopen the "
                "database to rebuild it from the log, and check the disk",
                sdb__io_path(p->options.file));
}

void sdb__change_buffer_resume(struct pager *p)
{
    set_paused(p, false);
}

bool sdb__change_buffer_wants_checkpoint(struct pager *p)
{
    return p->changes.replaced > (uint64_t)REPLACED_CACHES * p->frame_count;
}
