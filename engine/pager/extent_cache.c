/* SPDX-License-Identifier: Apache-2.0 */
/*
 * extent_cache.c: a sharded hash table of extents by id, with CLOCK eviction over its buckets.
 *
 * Invariants: I1 an entry that can be found has the bytes of the extent that its id names: it is
 *   added and forgotten under map_lock. I2 an id has at most RANGES_MAX entries.
 */
#include "engine/pager/extent_cache.h"

#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/pool.h"
#include "engine/pager/value_codec.h"

/* These suffice for the small columns on both sides of a large one, and for their checksums. */
enum { RANGES_MAX = 4, RANGE_BYTES_MAX = 16384 };
enum { FIRST_BUCKETS = 16 };
enum { SECOND_READ_BYTES_MIN = 4096 }; /* a smaller extent is cached at its first read */
enum { PERIODS_PER_BUDGET = 4, CREDIT_PER_REREAD = 4 };

static struct extent_shard *shard_of(struct pager *p, uint64_t id)
{
    return &p->extents.shards[id % EXTENT_SHARDS];
}

static struct cached_extent **bucket_of(const struct extent_shard *shard, uint64_t id)
{
    return &shard->buckets[id / EXTENT_SHARDS & (shard->bucket_count - 1)];
}

/* It includes the entry's share of the buckets, of which there are up to twice as many. */
static uint64_t entry_cost(const struct cached_extent *entry)
{
    return sizeof *entry + 2 * sizeof(struct cached_extent *) + entry->size;
}

void sdb__extent_cache_init(struct extent_cache *cache)
{
    for (unsigned i = 0; i < EXTENT_SHARDS; i++)
        (void)pthread_mutex_init(&cache->shards[i].lock, NULL);
}

static void unlink_entry(struct pager *p, struct extent_shard *shard, struct cached_extent **link)
{
    struct cached_extent *entry = *link;

    *link = entry->next;
    shard->entry_count--;
    atomic_fetch_sub_explicit(&p->extents.bytes, entry_cost(entry), memory_order_relaxed);
    extent_unpin(p->allocator, &entry);
}

void sdb__extent_cache_done(struct pager *p)
{
    for (unsigned i = 0; i < EXTENT_SHARDS; i++) {
        struct extent_shard *shard = &p->extents.shards[i];

        for (uint32_t k = 0; k < shard->bucket_count; k++)
            while (shard->buckets[k]) unlink_entry(p, shard, &shard->buckets[k]);
        sdb__mem_free(p->allocator, shard->buckets);
        sdb__mem_free(p->allocator, shard->read_periods);
        (void)pthread_mutex_destroy(&shard->lock);
    }
}

/* ---- finding -------------------------------------------------------------------------------- */

static bool contains(const struct cached_extent *entry, uint64_t offset, uint64_t end)
{
    return entry->is_whole || (entry->offset <= offset && end <= entry->offset + entry->size);
}

/*
 * The pin waits for the entry's header, and no later load can pass it. So the start of the value
 * and the next page of memory, which needs its own address translation, are requested first.
 */
static INLINE void prefetch_entry(const struct cached_extent *entry)
{
    enum { LINE = 64, LINES = 4, MEMORY_PAGE = 4096 };
    const uintptr_t start = (uintptr_t)entry, next_page = (start | (MEMORY_PAGE - 1)) + 1;

    for (uintptr_t i = 0; i < LINES; i++) {
        /* NOLINTBEGIN(performance-no-int-to-ptr): these may lie beyond the entry */
        __builtin_prefetch((const void *)(start + i * LINE));
        __builtin_prefetch((const void *)(next_page + i * LINE));
        /* NOLINTEND(performance-no-int-to-ptr) */
    }
}

static INLINE struct cached_extent *pin_entry(struct pager *p, uint64_t id, uint64_t offset,
                                              size_t size, bool prefetches)
{
    struct extent_shard *shard = shard_of(p, id);
    struct cached_extent *entry;

    (void)pthread_mutex_lock(&shard->lock);
    entry = shard->buckets ? *bucket_of(shard, id) : NULL;
    if (entry && prefetches) prefetch_entry(entry);
    while (entry && (entry->id != id || !contains(entry, offset, offset + size)))
        entry = entry->next;
    if (entry) {
        entry->was_used = true;
        atomic_fetch_add_explicit(&entry->references, 1, memory_order_relaxed);
    }
    (void)pthread_mutex_unlock(&shard->lock);
    return entry;
}

struct cached_extent *sdb__extent_cache_find(struct pager *p, uint64_t id)
{
    return pin_entry(p, id, 0, SIZE_MAX, true);
}

struct cached_extent *sdb__extent_cache_find_range(struct pager *p, uint64_t id, uint64_t offset,
                                                   size_t size)
{
    return pin_entry(p, id, offset, size, false);
}

uint64_t sdb__extent_cache_stamp(const struct pager *p)
{
    return atomic_load(&p->extents.stamp);
}

/* ---- adding and removing -------------------------------------------------------------------- */

/* Removes the entries of an id, except its `kept` newest ranges. */
static void remove_entries(struct pager *p, struct extent_shard *shard, uint64_t id, unsigned kept)
{
    for (struct cached_extent **link = bucket_of(shard, id); *link;) {
        if ((*link)->id == id && !kept) {
            unlink_entry(p, shard, link);
            continue;
        }
        kept -= (*link)->id == id;
        link = &(*link)->next;
    }
}

void sdb__extent_cache_forget(struct pager *p, uint64_t id)
{
    struct extent_shard *shard = shard_of(p, id);

    ASSERT_HELD(&p->map_lock);
    (void)pthread_mutex_lock(&shard->lock);
    if (shard->entry_count && !MUTANT(replaced_value_stays_cached)) remove_entries(p, shard, id, 0);
    if (id / EXTENT_SHARDS < shard->read_period_count) shard->read_periods[id / EXTENT_SHARDS] = 0;
    (void)pthread_mutex_unlock(&shard->lock);
}

/* Doubles the buckets. Without memory, their chains just grow. */
static void grow_buckets(struct pager *p, struct extent_shard *shard)
{
    struct cached_extent **old = shard->buckets, **buckets;
    const uint32_t old_count = shard->bucket_count, count = old ? 2 * old_count : FIRST_BUCKETS;

    ASIDE(buckets = sdb__mem_zalloc(p->allocator, count, sizeof(struct cached_extent *)));
    if (!buckets) return;
    shard->buckets = buckets;
    shard->bucket_count = count;
    for (uint32_t i = 0; old && i < old_count; i++) {
        for (struct cached_extent *entry = old[i], *next; entry; entry = next) {
            next = entry->next;
            entry->next = *bucket_of(shard, entry->id);
            *bucket_of(shard, entry->id) = entry;
        }
    }
    sdb__mem_free(p->allocator, old);
}

static void link_entry(struct pager *p, struct cached_extent *entry)
{
    struct extent_shard *shard = shard_of(p, entry->id);

    ASSERT_HELD(&p->map_lock);
    (void)pthread_mutex_lock(&shard->lock);
    if (shard->entry_count >= shard->bucket_count) grow_buckets(p, shard);
    if (shard->buckets) {
        remove_entries(p, shard, entry->id, entry->is_whole ? 0 : RANGES_MAX - 1);
        entry->stamp = atomic_fetch_add(&p->extents.stamp, 1) + 1;
        atomic_fetch_add_explicit(&entry->references, 1, memory_order_relaxed);
        entry->next = *bucket_of(shard, entry->id);
        *bucket_of(shard, entry->id) = entry;
        shard->entry_count++;
        atomic_fetch_add_explicit(&p->extents.bytes, entry_cost(entry), memory_order_relaxed);
    }
    (void)pthread_mutex_unlock(&shard->lock);
}

static void add_entry(struct pager *p, const struct extent *extent, struct cached_extent *entry)
{
    (void)pthread_mutex_lock(&p->map_lock);
    const struct map_entry current = pool_entry_locked(p, entry->id);

    if ((current.place == extent->place && current.checksum == extent->checksum) ||
        MUTANT(replaced_value_gets_cached))
        link_entry(p, entry);
    (void)pthread_mutex_unlock(&p->map_lock);
    (void)pthread_mutex_lock(&p->pool_lock);
    sdb__pool_fit_locked(p);
    (void)pthread_mutex_unlock(&p->pool_lock);
}

/*
 * Notes a read from the file, and returns whether the cache could have kept the extent since the
 * previous one. Time passes in periods, in each of which a part of the budget's size is read.
 */
static bool was_read_recently(struct pager *p, const struct cached_extent *entry)
{
    struct extent_shard *shard = shard_of(p, entry->id);
    const size_t slot = entry->id / EXTENT_SHARDS;
    const uint64_t missed = atomic_fetch_add(&p->extents.missed_bytes, entry->size);
    const uint64_t period_bytes = p->budget_bytes / PERIODS_PER_BUDGET + 1;
    const unsigned now = 1 + (unsigned)(missed / period_bytes % UINT8_MAX);
    sdb_status status = SDB_OK;
    unsigned then = 0;

    (void)pthread_mutex_lock(&shard->lock);
    const size_t count = shard->read_period_count;

    if (slot >= count)
        ASIDE(status = sdb__mem_reserve(p->allocator, &shard->read_periods,
                                        &shard->read_period_count, slot + 1, 1));
    if (status == SDB_OK) {
        memset(shard->read_periods + count, 0, shard->read_period_count - count);
        then = shard->read_periods[slot];
        shard->read_periods[slot] = (uint8_t)now;
    }
    (void)pthread_mutex_unlock(&shard->lock);
    return then && (now + UINT8_MAX - then) % UINT8_MAX <= PERIODS_PER_BUDGET;
}

/*
 * A second read from the file suggests that other values will be read again too. So it earns credit
 * for a few first reads, which are then cached at once. A race only misjudges one value.
 */
static bool is_likely_reread(struct pager *p, const struct cached_extent *entry)
{
    const uint64_t credit = p->extents.credit_bytes;

    if (was_read_recently(p, entry)) {
        if (credit < p->extents.entry_bytes_max)
            p->extents.credit_bytes = credit + (uint64_t)CREDIT_PER_REREAD * entry->size;
        return true;
    }
    if (credit < entry->size) return false;
    p->extents.credit_bytes = credit - entry->size;
    return true;
}

static bool is_admitted(struct pager *p, const struct cached_extent *entry)
{
    if (entry->size > (entry->is_whole ? p->extents.entry_bytes_max : RANGE_BYTES_MAX))
        return false;
    return (!entry->is_whole || entry->size < SECOND_READ_BYTES_MIN ||
            is_likely_reread(p, entry)) && !sdb__pager_extents_are_uncached();
}

static_assert((int)VALUE_PIECE <= (int)RANGE_BYTES_MAX, "a piece can be cached");

/* A piece is decompressed whole, so the reads of its other bytes should find it in the cache. */
static void widen_to_pieces(const struct extent *extent, uint64_t *offset, size_t *size)
{
    const uint64_t end = value_piece_count(*offset + *size) * VALUE_PIECE;

    *offset -= *offset % VALUE_PIECE;
    *size = (size_t)((end < extent->size ? end : extent->size) - *offset);
}

sdb_status sdb__extent_cache_load(struct pager *p, uint64_t id, const struct extent *extent,
                                  uint64_t offset, size_t size, struct cached_extent **out_entry)
{
    if (place_is_packed_extent(extent->place)) widen_to_pieces(extent, &offset, &size);
    struct cached_extent *entry = sdb__mem_alloc(p->allocator, sizeof *entry + size);
    sdb_status status;

    assert(offset % SPACE_BLOCK == 0 && offset + size <= extent->size);
    if (!entry) return SDB_NOMEM;
    *entry = (struct cached_extent){.id = (uint32_t)id, .offset = (uint32_t)offset,
                                    .size = (uint32_t)size, .references = 1,
                                    .is_whole = size == extent->size};
    status = entry->is_whole ? sdb__pager_extent_read(p, extent, entry->data)
                             : sdb__pager_extent_peek(p, extent, offset, size, entry->data);
    if (status != SDB_OK) {
        sdb__mem_free(p->allocator, entry);
        return status;
    }
    if (id != PAGE_NONE && !sdb__pager_extents_are_uncached()) pool_report_pressure(p, size);
    if (id != PAGE_NONE && is_admitted(p, entry)) add_entry(p, extent, entry);
    *out_entry = entry;
    return SDB_OK;
}

/* ---- evicting ------------------------------------------------------------------------------- */

/*
 * Advances the clock by one bucket, and returns the bytes that it has passed. Entries that were
 * used since its last visit stay, unless `evicts_all`.
 */
static uint64_t sweep_bucket(struct pager *p, bool evicts_all)
{
    struct extent_shard *shard = &p->extents.shards[p->extents.hand++ % EXTENT_SHARDS];
    uint64_t passed = 0;

    ASSERT_HELD(&p->pool_lock);
    (void)pthread_mutex_lock(&shard->lock);
    if (shard->entry_count) {
        struct cached_extent **link;

        do link = &shard->buckets[shard->hand++ & (shard->bucket_count - 1)];
        while (!*link);
        while (*link) {
            passed += entry_cost(*link);
            if (evicts_all || !(*link)->was_used) {
                unlink_entry(p, shard, link);
                continue;
            }
            (*link)->was_used = false;
            link = &(*link)->next;
        }
    }
    (void)pthread_mutex_unlock(&shard->lock);
    return passed;
}

void sdb__extent_cache_trim(struct pager *p, uint64_t limit_bytes)
{
    uint64_t passed = 0, bytes;

    /* Readers could mark entries as fast as the clock clears them, so it gives up on marks. */
    while ((bytes = atomic_load_explicit(&p->extents.bytes, memory_order_relaxed)) > limit_bytes)
        passed += sweep_bucket(p, passed > 2 * bytes);
}

void sdb__extent_cache_age(struct pager *p, uint64_t bytes)
{
    struct extent_cache *cache = &p->extents;

    cache->aging_bytes += (int64_t)bytes;
    while (cache->aging_bytes > 0 && atomic_load_explicit(&cache->bytes, memory_order_relaxed))
        cache->aging_bytes -= (int64_t)sweep_bucket(p, false);
    if (cache->aging_bytes > 0) cache->aging_bytes = 0;
}
