/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dirty_extents.c: write-back caching for the large results of merges.
 *
 * A dirty extent has its blocks and its checksum, but its data is only in memory. As with a dirty
 * page, the log makes it durable, and a checkpoint or an eviction writes it. If the next merge
 * replaces it first, it is never written, so a series of appends writes little but their operands.
 *
 * Invariants: I1 a checkpoint writes every extent that was dirty at its cut. I2 the blocks of a
 *   dirty extent are allocated: they are freed after sdb__dirty_extents_forget, or by a checkpoint,
 *   which I1 covers. I3 an entry is written and removed under the lock, so a read finds the data
 *   either here or in the file.
 * Costs: up to 1/8 of cache_bytes in addition to the cache. While any extent is dirty, each read of
 *   an extent searches up to DIRTY_EXTENTS_MAX entries, and may wait for the write of one.
 */
#include "engine/pager/dirty_extents.h"

#include <string.h>

#include "engine/base/invariant.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/pager/pool.h"

enum { DIRTY_EXTENTS_MAX = 1024, DIRTY_CACHE_DIVISOR = 8 };

struct dirty_extent {
    struct extent extent;
    uint8_t *data;
};

static struct dirty_extent *find_dirty(struct dirty_extents *dirty, uint64_t place)
{
    ASSERT_HELD(&dirty->lock);
    for (size_t i = dirty->count; i-- > 0;)
        if (dirty->entries[i].extent.place == place) return &dirty->entries[i];
    return NULL;
}

static void remove_dirty(struct pager *p, struct dirty_extent *entry)
{
    struct dirty_extents *dirty = &p->dirty_extents;
    const size_t later = --dirty->count - (size_t)(entry - dirty->entries);

    ASSERT_HELD(&dirty->lock);
    dirty->bytes -= entry->extent.size;
    sdb__mem_free(p->allocator, entry->data);
    memmove(entry, entry + 1, later * sizeof *entry);
}

static sdb_status write_oldest_dirty(struct pager *p)
{
    struct dirty_extent *oldest = p->dirty_extents.entries;

    assert(p->dirty_extents.count > 0);
    TRY(sdb__extent_store(p, &oldest->extent, oldest->data));
    remove_dirty(p, oldest);
    return SDB_OK;
}

static sdb_status add_dirty(struct pager *p, const struct dirty_extent *entry, uint64_t max_bytes)
{
    struct dirty_extents *dirty = &p->dirty_extents;

    assert(!find_dirty(dirty, entry->extent.place)); /* I2 */
    while (dirty->count == DIRTY_EXTENTS_MAX || dirty->bytes + entry->extent.size > max_bytes)
        TRY(write_oldest_dirty(p));
    TRY(sdb__mem_reserve(p->allocator, &dirty->entries, &dirty->capacity, dirty->count + 1,
                         sizeof *entry));
    dirty->entries[dirty->count++] = *entry;
    dirty->bytes += entry->extent.size;
    return SDB_OK;
}

sdb_status sdb__pager_extent_write_back(struct pager *p, const void *data, uint64_t size,
                                        struct extent *out_extent)
{
    const uint64_t max_bytes = p->options.cache_bytes / DIRTY_CACHE_DIVISOR;
    struct dirty_extent entry;
    sdb_status status = SDB_NOMEM;

    /* A value gains only if its successor fits beside it. */
    if (size > max_bytes / 2) return sdb__pager_extent_write(p, data, size, out_extent);
    TRY(sdb__extent_allocate(p, data, size, &entry.extent));
    entry.data = sdb__mem_alloc(p->allocator, (size_t)size);
    if (entry.data) {
        memcpy(entry.data, data, (size_t)size);
        (void)pthread_mutex_lock(&p->dirty_extents.lock);
        status = add_dirty(p, &entry, max_bytes);
        (void)pthread_mutex_unlock(&p->dirty_extents.lock);
    }
    if (status != SDB_OK) {
        sdb__mem_free(p->allocator, entry.data);
        sdb__pool_untake(p, entry.extent.place);
        return status;
    }
    *out_extent = entry.extent;
    return SDB_OK;
}

sdb_status sdb__dirty_extents_flush(struct pager *p)
{
    struct dirty_extents *dirty = &p->dirty_extents;
    sdb_status status = SDB_OK;

    for (size_t left = dirty->count; left && status == SDB_OK; left--) {
        (void)pthread_mutex_lock(&dirty->lock);
        if (dirty->count) status = write_oldest_dirty(p);
        (void)pthread_mutex_unlock(&dirty->lock);
    }
    return status;
}

bool sdb__dirty_extents_read(struct pager *p, const struct extent *extent, uint64_t offset,
                             void *to, uint64_t size)
{
    struct dirty_extents *dirty = &p->dirty_extents;

    if (!dirty->count) return false;
    (void)pthread_mutex_lock(&dirty->lock);
    const struct dirty_extent *entry = find_dirty(dirty, extent->place);
    /* A vacuum may have moved the caller's extent, and another one may have its blocks now. */
    const bool is_dirty =
        entry && entry->extent.checksum == extent->checksum && entry->extent.size == extent->size;

    assert(!is_dirty || offset + size <= extent->size);
    if (is_dirty) memcpy(to, entry->data + offset, (size_t)size);
    (void)pthread_mutex_unlock(&dirty->lock);
    return is_dirty;
}

bool sdb__dirty_extents_has_locked(struct pager *p, uint64_t place)
{
    return find_dirty(&p->dirty_extents, place) != NULL;
}

void sdb__dirty_extents_forget(struct pager *p, uint64_t place)
{
    struct dirty_extent *entry;

    if (!p->dirty_extents.count) return;
    (void)pthread_mutex_lock(&p->dirty_extents.lock);
    entry = find_dirty(&p->dirty_extents, place);
    if (entry) remove_dirty(p, entry);
    (void)pthread_mutex_unlock(&p->dirty_extents.lock);
}

void sdb__dirty_extents_done(struct pager *p)
{
    struct dirty_extents *dirty = &p->dirty_extents;

    for (size_t i = 0; i < dirty->count; i++) sdb__mem_free(p->allocator, dirty->entries[i].data);
    sdb__mem_free(p->allocator, dirty->entries);
    (void)pthread_mutex_destroy(&dirty->lock);
}
