/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pager.c: opening, closing, pins, figures.
 *
 * Invariants: I1 a pager that was opened writes nothing until a page is evicted or a checkpoint is
 * made.
 * Costs: opening reads the page map, or only its directory (partial_map.h).
 * Not here: frames (frames.c), what the pages mean.
 */
#include "engine/pager/mapped_read.h"
#include "engine/pager/pager_context.h"
#include "engine/pager/pool.h"
#include "engine/pager/scratch.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"

enum { SHRINK_PIECE = IO_BURST, SHRINK_PAUSE_NS = 100000, SPARE_PAGES = 4 };
enum { FREE_SPACE_LIFE_NS = 1000000000 };

static sdb_status pager_new(const struct pager_options *options, uint32_t page_size,
                            struct pager **out_pager)
{
    struct pager *p = sdb__mem_zalloc(options->allocator, 1, sizeof *p);
    sdb_status status;

    if (!p) return SDB_NOMEM;
    p->options = *options;
    p->allocator = options->allocator;
    p->at.page_size = page_size;
    (void)pthread_mutex_init(&p->pool_lock, NULL);
    (void)pthread_mutex_init(&p->map_lock, NULL);
    (void)pthread_mutex_init(&p->queue_lock, NULL);
    sdb__dirty_extents_init(&p->dirty_extents);
    sdb__extent_cache_init(&p->extents);
    status = sdb__map_init(&p->map, p->allocator, page_size);
    p->map.has_seals = sdb__io_cipher(options->file) != NULL;
    p->map.mapped = &p->at.mapped;
    if (status == SDB_OK) status = sdb__pool_reach_words(p, PAGE_NONE + 1);
    if (status == SDB_OK) status = sdb__pool_init(p);
    if (status == SDB_OK && !options->readonly) {
        p->scratch = sdb__pager_scratch_take(p);
        if (!p->scratch) status = SDB_NOMEM;
    }
    if (status != SDB_OK) {
        sdb__pager_close(p);
        return status;
    }
    atomic_store(&p->epoch, p->map.epoch);
    p->next_id = PAGE_NONE + 1;
    *out_pager = p;
    return SDB_OK;
}

sdb_status sdb__pager_create(const struct pager_options *options, const struct superblock *first,
                             struct pager **out_pager)
{
    struct pager *p;
    sdb_status status;

    TRY(pager_new(options, first->page_size, &p));
    p->superblock = *first;
    if (p->map.has_seals) p->superblock.features |= FEATURE_ENCRYPTED;
    status = sdb__map_reach(&p->map, PAGE_NONE);
    if (status != SDB_OK) {
        sdb__pager_close(p);
        return status;
    }
    sdb__pool_measure_locked(p);
    *out_pager = p;
    return SDB_OK;
}

sdb_status sdb__pager_open(const struct pager_options *options, struct pager **out_pager)
{
    struct superblock_pair pair;
    struct superblock *newest;
    struct io_queue *queue;
    struct pager *p = NULL;
    sdb_status status;

    TRY(sdb__io_queue_new(options->io, 1, &queue));
    status = sdb__superblock_read(queue, options->file, &pair);
    /*
     * A process that died may have written the newest superblock and not synced it: then what it
     * supersedes is still needed. Of two equal ones, the first was synced before the second.
     */
    if (status == SDB_OK && !options->readonly &&
        (pair.status[pair.newest ^ 1] != SDB_OK || pair.slot[0].sequence != pair.slot[1].sequence))
        status = sdb__io_sync(queue, options->file);
    newest = &pair.slot[status == SDB_OK ? pair.newest : 0];
    if (status == SDB_OK) status = pager_new(options, newest->page_size, &p);
    if (status == SDB_OK) {
        p->superblock = *newest;
        p->slot = pair.newest;
        p->lame = pair.status[pair.newest ^ 1] != SDB_OK;
        p->next_id = newest->page_limit > 1 ? newest->page_limit : 1;
        status = sdb__partial_map_open(p, queue);
    }
    if (status == SDB_OK) status = sdb__pool_reach_words(p, newest->page_limit);
    if (status == SDB_OK) {
        status = sdb__kept_load(p, queue, newest);
        sdb__pager_update_floor(p);
        sdb__pool_measure_locked(p);
    }
    sdb__io_queue_free(queue);
    if (status != SDB_OK) {
        sdb__pager_close(p);
        return status;
    }
    *out_pager = p;
    return SDB_OK;
}

/* Has the parent do without at least so many bytes. */
static void borrow(struct pager *p, uint64_t bytes)
{
    if (bytes <= p->borrowed) return;
    sdb__pager_lend(p->parent, bytes - p->borrowed);
    p->borrowed = bytes;
}

sdb_status sdb__pager_open_kept(struct pager *parent, const char *name, uint64_t cache_bytes,
                                struct dictionaries *dictionaries, struct pager **out_pager)
{
    struct pager_options options = parent->options;
    const struct superblock *s;
    struct io_queue *queue;
    struct kept *kept;
    struct pager *p;
    sdb_status status;

    options.readonly = true;
    options.cache_bytes = cache_bytes;
    options.cache_most_bytes = 0;
    options.on_pressure = NULL;
    options.dictionaries = dictionaries;
    options.packing = NULL;
    TRY(sdb__kept_use(parent, name, &kept));
    s = &kept->is.superblock;
    status = pager_new(&options, s->page_size, &p);
    if (status != SDB_OK) {
        sdb__kept_unuse(parent, kept);
        return status;
    }
    p->parent = parent;
    p->of_parent = kept;
    borrow(p, cache_bytes);
    p->superblock = *s;
    p->next_id = s->page_limit > 1 ? s->page_limit : 1;
    status = sdb__pool_queue_get(p, &queue);
    if (status == SDB_OK) {
        status = sdb__pool_load_map(p, queue);
        if (status == SDB_OK) status = sdb__pool_reach_words(p, s->page_limit);
        sdb__pool_queue_put(p, queue);
        sdb__pool_measure_locked(p);
    }
    if (status != SDB_OK) {
        sdb__pager_close(p);
        return status;
    }
    borrow(p, atomic_load(&p->other_bytes) + POOL_FRAMES_LEAST * frame_cost(p));
    *out_pager = p;
    return SDB_OK;
}

void sdb__pager_close(struct pager *p)
{
    if (!p) return;
    if (p->parent) {
        sdb__pager_unlend(p->parent, p->borrowed);
        sdb__kept_unuse(p->parent, p->of_parent);
    }
    sdb__kept_done(p);
    for (size_t i = 0; i < p->queue_count; i++) sdb__io_queue_free(p->queues[i]);
    sdb__mem_free(p->allocator, p->queues);
    sdb__pack_rooms_done(&p->rooms);
    sdb__mem_free(p->allocator, p->free_ids);
    sdb__mem_free(p->allocator, p->scratch);
    sdb__change_buffer_done(p);
    sdb__extent_cache_done(p);
    sdb__dirty_extents_done(p);
    sdb__mapped_slots_done(&p->at.mapped);
    sdb__file_view_done(&p->view, p->options.file);
    sdb__pool_done(p);
    sdb__partial_map_done(p);
    sdb__map_done(&p->map);
    (void)pthread_mutex_destroy(&p->queue_lock);
    (void)pthread_mutex_destroy(&p->map_lock);
    (void)pthread_mutex_destroy(&p->pool_lock);
    sdb__mem_free(p->allocator, p);
}

const struct superblock *sdb__pager_superblock(const struct pager *p)
{
    return &p->superblock;
}

unsigned sdb__pager_slot(const struct pager *p)
{
    return p->slot;
}

bool sdb__pager_is_lame(const struct pager *p)
{
    return p->lame;
}

uint64_t sdb__pager_page_bytes(struct pager *p, uint64_t id, bool *out_packed)
{
    uint64_t place = sdb__pool_entry(p, id).place;

    *out_packed = place && place_kind(place) == PLACE_PACKED;
    return place ? place_bytes(place) : 0;
}

void sdb__pager_need_feature(struct pager *p, uint32_t feature)
{
    atomic_fetch_or(&p->features, feature);
}

bool sdb__pager_has_feature(struct pager *p, uint32_t feature)
{
    if (atomic_load(&p->features) & feature) return true;
    (void)pthread_mutex_lock(&p->map_lock);
    const bool has = p->superblock.features & feature;

    (void)pthread_mutex_unlock(&p->map_lock);
    return has;
}

void sdb__pager_drop_feature(struct pager *p, uint32_t feature)
{
    atomic_fetch_and(&p->features, ~feature);
}

void sdb__pager_pin(struct pager *p, struct superblock *out_superblock)
{
    (void)pthread_mutex_lock(&p->map_lock);
    p->pins++;
    *out_superblock = p->superblock;
    (void)pthread_mutex_unlock(&p->map_lock);
}

void sdb__pager_unpin(struct pager *p)
{
    (void)pthread_mutex_lock(&p->map_lock);
    if (--p->pins == 0) sdb__map_unpinned(&p->map);
    (void)pthread_mutex_unlock(&p->map_lock);
}

static sdb_status truncate_file(struct pager *p, uint64_t bytes)
{
    TRY(sdb__file_view_shorten(&p->view, p->options.file, bytes));
    return sdb__io_truncate(p->options.file, bytes);
}

/* Cuts a piece of what is free off the file's end. *out_done: there is no more. */
static sdb_status shrink_some(struct pager *p, uint64_t spare_bytes, bool *out_done)
{
    uint64_t bytes, wanted;
    sdb_status status;

    (void)pthread_mutex_lock(&p->map_lock); /* so that nobody takes blocks beyond the new end */
    (void)map_collect_pinned(&p->map);
    sdb__space_shrink(&p->map.space);
    wanted = p->map.space.end * SPACE_BLOCK;
    if (p->map.space.floor > p->map.space.end) wanted = p->map.space.floor * SPACE_BLOCK;
    status = sdb__io_size(p->options.file, &bytes);
    *out_done = status != SDB_OK || bytes <= wanted + SHRINK_PIECE;
    if (status == SDB_OK && bytes + SPACE_BLOCK > wanted &&
        (bytes > wanted + spare_bytes || bytes % SPACE_BLOCK != 0))
        status = truncate_file(p, *out_done ? wanted : bytes - SHRINK_PIECE);
    (void)pthread_mutex_unlock(&p->map_lock);
    return status;
}

static sdb_status shrink(struct pager *p, uint64_t spare_bytes)
{
    bool done;

    TRY(shrink_some(p, spare_bytes, &done));
    while (!done) { /* a gigabyte takes the system a second, for which nobody would find space */
        sdb__clock_sleep_ns(SHRINK_PAUSE_NS);
        TRY(shrink_some(p, spare_bytes, &done));
    }
    return SDB_OK;
}

sdb_status sdb__pager_shrink_file(struct pager *p)
{
    return shrink(p, 0);
}

sdb_status sdb__pager_trim_file(struct pager *p)
{
    return shrink(p, (uint64_t)SPARE_PAGES * p->at.page_size);
}

/* A cache that has shrunk evicts dirty pages instead, so that it causes no additional syncs. */
bool sdb__pager_wants_checkpoint(struct pager *p)
{
    if (p->budget_bytes < p->options.cache_bytes) return false;
    return atomic_load_explicit(&p->dirty_count, memory_order_relaxed) > frames_live(p) / 8 * 7;
}

uint64_t sdb__pager_dirty_bytes(struct pager *p)
{
    return (uint64_t)atomic_load_explicit(&p->dirty_count, memory_order_relaxed) * p->at.page_size;
}

uint64_t sdb__pager_free_space(struct pager *p)
{
    const uint64_t now_ns = sdb__clock_now_ns();

    if (now_ns >= p->free_space_until_ns) {
        p->free_space = sdb__io_free_space(p->options.file);
        p->free_space_until_ns = now_ns + FREE_SPACE_LIFE_NS;
    }
    return p->free_space;
}

uint64_t sdb__pager_asked(struct pager *p)
{
    uint64_t asked = 0;

    for (unsigned i = 0; i < POOL_SHARDS; i++)
        asked += atomic_load(&p->counters[i].hits) + atomic_load(&p->counters[i].misses);
    return asked;
}

uint64_t sdb__pager_content_bytes(struct pager *p)
{
    uint64_t whole, blocks;

    (void)pthread_mutex_lock(&p->map_lock);
    whole = p->next_id - 1 - p->free_id_count - p->map.extents - p->map.packed;
    blocks = p->map.packed_blocks + p->map.extent_blocks;
    (void)pthread_mutex_unlock(&p->map_lock);
    return whole * p->at.page_size + blocks * SPACE_BLOCK;
}

bool sdb__pager_is_all_cached(struct pager *p)
{
    enum { CALLS_PER_COUNT = 32 };
    const uint64_t now = 1 + atomic_load_explicit(&p->evicted, memory_order_relaxed);
    uint64_t pages, cached;

    if (p->all_cached_at == now) return true;
    if (p->cache_queries++ % CALLS_PER_COUNT) return false;
    (void)pthread_mutex_lock(&p->pool_lock);
    cached = frames_live(p) - frames_free(p);
    (void)pthread_mutex_unlock(&p->pool_lock);
    (void)pthread_mutex_lock(&p->map_lock);
    pages = p->next_id - 1 - p->free_id_count - p->map.extents;
    (void)pthread_mutex_unlock(&p->map_lock);
    if (cached == pages && !atomic_load(&p->fetching)) p->all_cached_at = now;
    return p->all_cached_at == now;
}

void sdb__pager_stats(struct pager *p, struct pager_stats *out_stats)
{
    struct pager_stats s = {0};
    uint64_t now = sdb__pager_now_ms(), frames;

    (void)pthread_mutex_lock(&p->map_lock);
    if (now > p->superblock.written_ms) s.checkpoint_age_ms = now - p->superblock.written_ms;
    (void)!sdb__io_size(p->options.file, &s.file_bytes);
    s.used_bytes = p->map.space.used * SPACE_BLOCK;
    s.mapped_bytes = p->view.bytes < pager_mmap_limit(p) ? p->view.bytes : pager_mmap_limit(p);
    s.kept = p->kept.list.count;
    s.held_bytes = (p->map.space.used - p->map.space.owned) * SPACE_BLOCK;
    s.hole_bytes = p->map.space.holes * SPACE_UNIT * SPACE_BLOCK;
    s.extents = p->map.extents;
    s.packed_pages = p->map.packed;
    s.packed_bytes = p->map.packed_blocks * SPACE_BLOCK;
    s.pages = p->next_id - 1 - p->free_id_count - s.extents; /* new ones have no place yet */
    (void)pthread_mutex_unlock(&p->map_lock);
    (void)pthread_mutex_lock(&p->pool_lock);
    s.cache_bytes = (uint64_t)(frames_live(p) - frames_free(p)) * p->at.page_size +
                    atomic_load(&p->extents.bytes);
    s.cache_other_bytes = atomic_load(&p->other_bytes);
    frames = sdb__pool_limit_locked(p, s.cache_other_bytes); /* they return when one is needed */
    if (frames < frames_live(p)) frames = frames_live(p);
    s.cache_limit_bytes = frames * p->at.page_size + p->extent_bytes;
    s.cache_other_bytes += frames * (frame_cost(p) - p->at.page_size);
    (void)pthread_mutex_unlock(&p->pool_lock);
    s.dirty_pages = atomic_load(&p->dirty_count);
    s.evicted = atomic_load(&p->evicted);
    s.written = atomic_load(&p->written);
    s.read_ahead = atomic_load(&p->read_ahead);
    for (unsigned i = 0; i < POOL_SHARDS; i++) {
        s.hits += atomic_load(&p->counters[i].hits);
        s.misses += atomic_load(&p->counters[i].misses);
    }
    *out_stats = s;
}

void sdb__pager_update_floor(struct pager *p)
{
    if (!p->options.floor) return;
    (void)pthread_mutex_lock(&p->map_lock);
    sdb__space_set_floor(&p->map.space, p->options.floor(p->options.packing_context));
    (void)pthread_mutex_unlock(&p->map_lock);
}

void *sdb__pager_context(const struct pager *pager)
{
    return pager->options.floor ? pager->options.packing_context : NULL;
}
