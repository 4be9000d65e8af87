/* SPDX-License-Identifier: Apache-2.0 */
/*
 * extent_cache.h: large values in memory.
 *
 * An entry is an immutable copy of an extent that has an id, or of a short range of one. A reader
 * pins the entry and uses its bytes in place. The pin outlasts eviction, the extent and the pager.
 * A whole extent was verified when it was read; a range was not, except by decryption.
 *
 * A whole extent of 4 KiB or more is cached at its second read. Many are read only once, and
 * faulting in new memory for them costs more than reading them. While second reads are common, some
 * first reads are cached too.
 *
 * Entries share the cache's budget with the pages (budget.c). Any thread may call.
 */
#ifndef SDB_ENGINE_PAGER_EXTENT_CACHE_H
#define SDB_ENGINE_PAGER_EXTENT_CACHE_H

#include <pthread.h>
#include <stdatomic.h>

#include "engine/base/mem.h"
#include "engine/pager/pager.h"

struct cached_extent {
    struct cached_extent *next; /* in its bucket */
    uint64_t stamp;             /* sdb__extent_cache_stamp just after it was added */
    uint32_t id, offset, size;
    _Atomic uint32_t references; /* the pins, and the cache */
    bool is_whole, was_used;
    _Alignas(16) uint8_t data[];
};

/* The whole extent with this id, pinned and prefetched for a reader of all of it; or NULL. */
struct cached_extent *sdb__extent_cache_find(struct pager *pager, uint64_t id);
/* An entry that contains this range of the extent, pinned; or NULL. SIZE_MAX is all of it. */
struct cached_extent *sdb__extent_cache_find_range(struct pager *pager, uint64_t id,
                                                   uint64_t offset, size_t size);
/*
 * A counter of additions. If an entry that is found has at most this stamp, its id has named the
 * same extent ever since this call.
 */
uint64_t sdb__extent_cache_stamp(const struct pager *pager);

/*
 * Reads a range of an extent into a pinned entry; `offset` is a multiple of SPACE_BLOCK. The cache
 * keeps the entry if `id` still names the extent, and its size and earlier reads qualify it. `id`
 * may be PAGE_NONE. The caller holds no latch. Errors are those of sdb__pager_extent_read. For a
 * compressed extent, the entry has the uncompressed bytes of all pieces that the range overlaps.
 */
SDB_MUST_USE sdb_status sdb__extent_cache_load(struct pager *pager, uint64_t id,
                                               const struct extent *extent, uint64_t offset,
                                               size_t size, struct cached_extent **out_entry);

/* Releases *pin, if it is not NULL, and sets it to NULL. The allocator is the pager's. */
static inline void extent_unpin(const sdb_allocator *allocator, struct cached_extent **pin)
{
    if (!*pin) return;
    if (atomic_fetch_sub_explicit(&(*pin)->references, 1, memory_order_acq_rel) == 1)
        sdb__mem_free(allocator, *pin);
    *pin = NULL;
}

/* ---- inside the pager ----------------------------------------------------------------------- */

enum { EXTENT_SHARDS = 16 };

struct extent_shard {
    pthread_mutex_t lock; /* is taken last, also under pool_lock or map_lock */
    struct cached_extent **buckets;
    uint32_t bucket_count, entry_count, hand;
    uint8_t *read_periods; /* by id / EXTENT_SHARDS: when it was last read from the file; or 0 */
    size_t read_period_count;
};

struct extent_cache {
    struct extent_shard shards[EXTENT_SHARDS];
    _Atomic uint64_t bytes; /* of the entries that can be found */
    _Atomic uint64_t stamp;
    _Atomic uint64_t credit_bytes; /* that may be cached at their first read */
    _Atomic uint64_t missed_bytes; /* the clock of read_periods */
    _Atomic uint64_t entry_bytes_max; /* set with the budget */
    unsigned hand;                    /* the shard to sweep next; under pool_lock */
    int64_t aging_bytes;              /* still to be swept; under pool_lock */
};

void sdb__extent_cache_init(struct extent_cache *cache);
void sdb__extent_cache_done(struct pager *pager);
/* Removes the entries of an id that stops naming its extent. Under map_lock. */
void sdb__extent_cache_forget(struct pager *pager, uint64_t id);
/* Evicts until at most `limit_bytes` are cached. Under pool_lock. */
void sdb__extent_cache_trim(struct pager *pager, uint64_t limit_bytes);
/* Evicts the unused entries among the next `bytes`, as pages are being evicted. Under pool_lock. */
void sdb__extent_cache_age(struct pager *pager, uint64_t bytes);

#endif
