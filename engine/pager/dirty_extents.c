/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dirty_extents.c: write-back caching for the large results of merges.
 *
 * A dirty extent has its blocks and its checksum, but its data has not been written there. As with
 * a dirty page, the log makes it durable, and a checkpoint or an eviction writes it. If the next
 * merge replaces it first, it is never written.
 *
 * The data is a prefix of a *dirty value*, which consists of a *base*, an extent in the file, and a
 * *tail* in memory. An append extends the tail and the running digest, and adds a dirty extent. The
 * earlier ones, which snapshots may read, share the same bytes. A written extent is the next base.
 *
 *     value     |--------- base ---------|--- tail ---|
 *     extents   |-------------------------------|            an old version
 *               |-------------------------------------|      the newest, which has an id
 *
 * Invariants: I1 a checkpoint writes every dirty extent that has an id at its cut. I2 the blocks of
 *   an extent stay allocated while it is in the table, so its place identifies it; a release is
 *   deferred until then. I3 an extent is dirty until its write has ended, so a read finds the data
 *   either here or in the file. I4 a value ends with its last dirty extent or with its base.
 * Costs: up to 1/8 of cache_bytes in addition to the cache. An append costs its suffix, and a bit
 *   in the space map for each block. Writing an extent costs its whole size, in memory too.
 */
#include "engine/pager/dirty_extents.h"

#include <string.h>

#include "engine/base/digest.h"
#include "engine/base/invariant.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/pool.h"

enum { DIRTY_CACHE_DIVISOR = 8, DIRTY_FIRST_BUCKETS = 16 };

struct dirty_extent {
    struct extent extent;          /* is_transient: no checkpoint will name it */
    struct dirty_extent *next;     /* in its bucket */
    struct dirty_value *value;     /* of which it is a dirty extent or the base; or NULL */
    struct dirty_extent *shorter, *longer; /* dirty extents of the same value */
    uint64_t epoch, serial;        /* of its creation */
    uint64_t release_epoch;        /* 0: it has not been released */
    unsigned pins;                 /* threads that read or write its blocks */
    bool is_dirty;
};

struct dirty_value {
    struct dirty_extent *base;     /* may be NULL */
    struct dirty_extent *longest;  /* of its dirty extents; may be NULL */
    struct buffer tail;
    struct dirty_value *older, *newer;
    uint64_t listed_bytes;         /* its share of the budget; 0: it was evicted */
    uint64_t redo_epoch;           /* in which it was last passed to add_redo_locked */
    bool is_extensible;            /* its bytes are verified, and `digest` covers exactly them */
    uint8_t digest[sizeof(struct digest)]; /* a copy, because the heap lacks its alignment */
};

static uint64_t dirty_budget(const struct pager *p)
{
    const uint64_t cache_bytes = p->options.on_pressure ? p->budget_bytes : p->options.cache_bytes;

    return cache_bytes / DIRTY_CACHE_DIVISOR;
}

static uint64_t base_size(const struct dirty_value *value)
{
    return value->base ? value->base->extent.size : 0;
}

static uint64_t dirty_value_size(const struct dirty_value *value)
{
    return base_size(value) + value->tail.size;
}

/* ---- the table of extents ----------------------------------------------------------------- */

static struct dirty_extent **dirty_bucket(const struct dirty_extents *dirty, uint64_t place)
{
    const uint64_t hash = place * UINT64_C(0x9e3779b97f4a7c15) >> 32;

    return &dirty->buckets[hash & (dirty->bucket_count - 1)];
}

static struct dirty_extent *find_dirty(struct dirty_extents *dirty, uint64_t place)
{
    struct dirty_extent *entry = dirty->count ? *dirty_bucket(dirty, place) : NULL;

    ASSERT_HELD(&dirty->lock);
    while (entry && entry->extent.place != place) entry = entry->next;
    return entry;
}

static void link_dirty(struct dirty_extents *dirty, struct dirty_extent *entry)
{
    struct dirty_extent **bucket = dirty_bucket(dirty, entry->extent.place);

    entry->next = *bucket;
    *bucket = entry;
}

/* No entry moves to an earlier bucket, which sdb__dirty_extents_flush relies on. */
static sdb_status grow_dirty_table(struct pager *p)
{
    struct dirty_extents *dirty = &p->dirty_extents;
    const size_t old_count = dirty->bucket_count;
    const size_t count = old_count ? 2 * old_count : DIRTY_FIRST_BUCKETS;
    struct dirty_extent **old = dirty->buckets;
    struct dirty_extent **buckets =
        sdb__mem_zalloc(p->allocator, count, sizeof(struct dirty_extent *));

    if (!buckets) return SDB_NOMEM;
    dirty->buckets = buckets;
    dirty->bucket_count = count;
    for (size_t i = 0; i < old_count; i++) {
        for (struct dirty_extent *entry = old[i], *next; entry; entry = next) {
            next = entry->next;
            link_dirty(dirty, entry);
        }
    }
    sdb__mem_free(p->allocator, (void *)old);
    return SDB_OK;
}

static sdb_status enter_extent(struct pager *p, const struct extent *extent,
                               struct dirty_extent **out_entry)
{
    struct dirty_extents *dirty = &p->dirty_extents;
    struct dirty_extent *entry;

    assert(!find_dirty(dirty, extent->place)); /* I2 */
    if (dirty->count == dirty->bucket_count) TRY(grow_dirty_table(p));
    entry = sdb__mem_alloc(p->allocator, sizeof *entry);
    if (!entry) return SDB_NOMEM;
    *entry = (struct dirty_extent){.extent = *extent, .epoch = atomic_load(&p->epoch),
                                   .serial = ++dirty->last_serial};
    link_dirty(dirty, entry);
    dirty->count++;
    *out_entry = entry;
    return SDB_OK;
}

/* Removes an entry that nothing needs any more, and completes its release. */
static void remove_if_unused(struct pager *p, struct dirty_extent *entry)
{
    struct dirty_extents *dirty = &p->dirty_extents;
    const uint64_t place = entry->extent.place;
    struct dirty_extent **link = dirty_bucket(dirty, place);

    ASSERT_HELD(&dirty->lock);
    if (entry->value || entry->pins) return;
    assert(!entry->is_dirty);
    while (*link != entry) link = &(*link)->next;
    *link = entry->next;
    dirty->count--;
    if (entry->release_epoch && entry->extent.is_transient) {
        sdb__pool_untake(p, place);
    } else if (entry->release_epoch) {
        (void)pthread_mutex_lock(&p->map_lock);
        sdb__map_drop_since(&p->map, place, entry->release_epoch);
        (void)pthread_mutex_unlock(&p->map_lock);
    }
    sdb__mem_free(p->allocator, entry);
}

static void unpin_dirty(struct pager *p, struct dirty_extent *entry)
{
    assert(entry->pins > 0);
    entry->pins--;
    remove_if_unused(p, entry);
}

/* ---- values ------------------------------------------------------------------------------- */

static void unlist_value(struct dirty_extents *dirty, struct dirty_value *value)
{
    if (!value->listed_bytes) return;
    *(value->older ? &value->older->newer : &dirty->oldest) = value->newer;
    *(value->newer ? &value->newer->older : &dirty->newest) = value->older;
    dirty->bytes -= value->listed_bytes;
    value->listed_bytes = 0;
}

static void charge_value(struct dirty_extents *dirty, struct dirty_value *value)
{
    dirty->bytes -= value->listed_bytes;
    value->listed_bytes = sizeof *value + 2 * sizeof(struct dirty_extent) + value->tail.capacity;
    dirty->bytes += value->listed_bytes;
}

static void list_as_newest(struct dirty_extents *dirty, struct dirty_value *value)
{
    unlist_value(dirty, value);
    value->older = dirty->newest;
    value->newer = NULL;
    *(dirty->newest ? &dirty->newest->newer : &dirty->oldest) = value;
    dirty->newest = value;
    charge_value(dirty, value);
}

static void replace_base(struct pager *p, struct dirty_value *value, struct dirty_extent *base)
{
    struct dirty_extent *old = value->base;

    value->base = base;
    if (base) base->value = value;
    if (!old) return;
    old->value = NULL;
    remove_if_unused(p, old);
}

/*
 * Restores I4, and frees what the value no longer needs. Without a dirty extent, it stays only for
 * the next append to its base.
 */
static void trim_value(struct pager *p, struct dirty_value *value)
{
    const uint64_t longest = value->longest ? value->longest->extent.size : 0;
    const size_t tail_size = longest > base_size(value) ? (size_t)(longest - base_size(value)) : 0;

    assert(tail_size <= value->tail.size);
    if (tail_size < value->tail.size) value->is_extensible = false;
    value->tail.size = tail_size;
    if (!tail_size) sdb__buffer_done(p->allocator, &value->tail);
    if (value->listed_bytes) charge_value(&p->dirty_extents, value);
    if (value->longest || (value->listed_bytes && value->is_extensible && value->base &&
                           !value->base->release_epoch))
        return;
    unlist_value(&p->dirty_extents, value);
    replace_base(p, value, NULL);
    sdb__mem_free(p->allocator, value);
}

/* Takes a dirty extent out of its value, which the caller then trims. */
static void unlink_from_value(struct dirty_extent *entry)
{
    assert(entry->is_dirty);
    if (entry->shorter) entry->shorter->longer = entry->longer;
    *(entry->longer ? &entry->longer->shorter : &entry->value->longest) = entry->shorter;
    entry->is_dirty = false;
    entry->value = NULL;
}

/* Appends to a value, and adds a dirty extent for all of it. A failure changes nothing. */
static sdb_status extend_value(struct pager *p, struct dirty_value *value, sdb_slice suffix,
                               uint64_t digest, struct extent *out_extent)
{
    struct dirty_extent *entry = NULL;
    sdb_status status;

    TRY(sdb__extent_allocate(p, dirty_value_size(value) + suffix.size, digest, out_extent));
    status = enter_extent(p, out_extent, &entry);
    if (status == SDB_OK)
        status = sdb__buffer_append(p->allocator, &value->tail, suffix.data, suffix.size);
    if (status != SDB_OK) {
        if (entry) remove_if_unused(p, entry);
        sdb__pool_untake(p, out_extent->place);
        return status;
    }
    entry->is_dirty = true;
    entry->value = value;
    entry->shorter = value->longest;
    if (value->longest) value->longest->longer = entry;
    value->longest = entry;
    list_as_newest(&p->dirty_extents, value);
    return SDB_OK;
}

/* ---- reading and writing ------------------------------------------------------------------ */

/* Releases the lock while it reads the base. */
static sdb_status read_value_locked(struct pager *p, const struct dirty_value *value,
                                    uint64_t offset, uint8_t *to, uint64_t size)
{
    struct dirty_extent *base = value->base;
    const uint64_t left = offset < base_size(value) ? base_size(value) - offset : 0;
    const uint64_t stored = left < size ? left : size;
    sdb_status status;

    assert(offset + size <= dirty_value_size(value));
    if (stored < size)
        memcpy(to + stored, value->tail.data + (offset + stored - base_size(value)),
               (size_t)(size - stored));
    if (!stored) return SDB_OK;
    const struct extent extent = base->extent;

    base->pins++;
    (void)pthread_mutex_unlock(&p->dirty_extents.lock);
    status = sdb__pager_extent_peek(p, &extent, offset, (size_t)stored, to);
    (void)pthread_mutex_lock(&p->dirty_extents.lock);
    unpin_dirty(p, base);
    return status;
}

static void mark_written(struct pager *p, struct dirty_extent *entry)
{
    struct dirty_value *value = entry->value;

    unlink_from_value(entry);
    if (entry->extent.size >= base_size(value)) {
        const size_t written = (size_t)(entry->extent.size - base_size(value));

        value->tail.size -= written;
        if (value->tail.size)
            memmove(value->tail.data, value->tail.data + written, value->tail.size);
        replace_base(p, value, entry);
    }
    trim_value(p, value);
}

/*
 * Writes a dirty extent, and releases the lock meanwhile. The base need not be verified: its damage
 * would fail the new extent's checksum.
 */
static sdb_status write_dirty(struct pager *p, struct dirty_extent *entry)
{
    struct dirty_extents *dirty = &p->dirty_extents;
    const struct extent extent = entry->extent;
    uint8_t *data = sdb__mem_alloc(p->allocator, (size_t)extent.size);
    sdb_status status;

    ASSERT_HELD(&dirty->write_lock);
    assert(entry->is_dirty);
    if (!data) return SDB_NOMEM;
    entry->pins++;
    status = read_value_locked(p, entry->value, 0, data, extent.size);
    (void)pthread_mutex_unlock(&dirty->lock);
    if (status == SDB_OK) status = sdb__extent_store(p, &extent, data);
    if (status == SDB_OK) sdb__pool_note_written(p, extent.place); /* also with erasing off */
    sdb__mem_free(p->allocator, data);
    (void)pthread_mutex_lock(&dirty->lock);
    if (status == SDB_OK && entry->is_dirty) mark_written(p, entry); /* I3 */
    unpin_dirty(p, entry);
    return status;
}

static void lock_for_writes(struct dirty_extents *dirty)
{
    (void)pthread_mutex_lock(&dirty->write_lock);
    (void)pthread_mutex_lock(&dirty->lock);
}

static void unlock_after_writes(struct dirty_extents *dirty)
{
    (void)pthread_mutex_unlock(&dirty->lock);
    (void)pthread_mutex_unlock(&dirty->write_lock);
}

sdb_status sdb__dirty_extents_trim(struct pager *p)
{
    struct dirty_extents *dirty = &p->dirty_extents;
    sdb_status status = SDB_OK;

    lock_for_writes(dirty);
    while (status == SDB_OK && dirty->bytes > dirty_budget(p)) {
        struct dirty_value *value = dirty->oldest;

        if (value->tail.size) {
            status = write_dirty(p, value->longest);
        } else {
            unlist_value(dirty, value);
            trim_value(p, value);
        }
    }
    unlock_after_writes(dirty);
    return status;
}

/* Releases the lock after extend_value, and gives the new extent up if there is no room for it. */
static sdb_status unlock_and_evict(struct pager *p, sdb_status status, const struct extent *extent)
{
    const bool is_over_budget = p->dirty_extents.bytes > dirty_budget(p);

    (void)pthread_mutex_unlock(&p->dirty_extents.lock);
    if (status != SDB_OK || !is_over_budget) return status;
    status = sdb__dirty_extents_trim(p);
    if (status != SDB_OK) sdb__pager_extent_discard(p, extent);
    return status;
}

sdb_status sdb__pager_extent_write_back(struct pager *p, const void *data, uint64_t size,
                                        struct extent *out_extent)
{
    /* A value gains only if its successor fits beside it. */
    if (size > dirty_budget(p) / 2) return sdb__pager_extent_write(p, data, size, out_extent);
    const uint64_t digest = sdb__extent_digest(p, data, size);
    struct dirty_value *value = sdb__mem_zalloc(p->allocator, 1, sizeof *value);
    uint8_t *tail = value ? sdb__mem_alloc(p->allocator, (size_t)size) : NULL;
    sdb_status status;

    if (!tail) {
        sdb__mem_free(p->allocator, value);
        return SDB_NOMEM;
    }
    value->tail = (struct buffer){tail, 0, (size_t)size};
    (void)pthread_mutex_lock(&p->dirty_extents.lock);
    status = extend_value(p, value, (sdb_slice){data, (size_t)size}, digest, out_extent);
    trim_value(p, value);
    return unlock_and_evict(p, status, out_extent);
}

sdb_status sdb__dirty_extents_read(struct pager *p, const struct extent *extent, uint64_t offset,
                                   void *to, uint64_t size)
{
    struct dirty_extents *dirty = &p->dirty_extents;
    sdb_status status = SDB_END;

    if (!dirty->count) return SDB_END;
    (void)pthread_mutex_lock(&dirty->lock);
    const struct dirty_extent *entry = find_dirty(dirty, extent->place);

    /* A vacuum may have moved the caller's extent, and another one may have its blocks now. */
    if (entry && entry->is_dirty && entry->extent.checksum == extent->checksum &&
        entry->extent.size == extent->size)
        status = read_value_locked(p, entry->value, offset, to, size);
    (void)pthread_mutex_unlock(&dirty->lock);
    return status;
}

/* ---- appending ---------------------------------------------------------------------------- */

static void add_redo_locked(struct dirty_extents *dirty, uint64_t bytes)
{
    const uint64_t largest = dirty->largest_redo_bytes;

    dirty->redo_bytes += bytes < largest ? bytes : largest;
    if (bytes > largest) dirty->largest_redo_bytes = bytes;
}

/*
 * Finds or creates the value that ends with an extent. `digest` is that of its verified bytes, or
 * NULL. SDB_END: it is needed, or the extent's value has already been extended.
 */
static sdb_status find_extensible(struct pager *p, const struct extent *extent,
                                  const struct digest *digest, struct dirty_value **out_value)
{
    struct dirty_extent *entry = find_dirty(&p->dirty_extents, extent->place);
    struct dirty_value *value = entry ? entry->value : NULL;

    if (value && dirty_value_size(value) != extent->size) return SDB_END;
    if (!digest && !(value && value->is_extensible)) return SDB_END;
    if (!value) {
        value = sdb__mem_zalloc(p->allocator, 1, sizeof *value);
        if (!value || (!entry && enter_extent(p, extent, &entry) != SDB_OK)) {
            sdb__mem_free(p->allocator, value);
            return SDB_NOMEM;
        }
        replace_base(p, value, entry);
    }
    if (digest) memcpy(value->digest, digest, sizeof *digest);
    value->is_extensible = true;
    *out_value = value;
    return SDB_OK;
}

static sdb_status append_to_value(struct pager *p, struct dirty_value *value, sdb_slice suffix,
                                  struct extent *out_extent)
{
    const uint64_t epoch = atomic_load(&p->epoch);
    struct digest digest;

    memcpy(&digest, value->digest, sizeof digest);
    if (!p->map.has_seals) sdb__digest_add(&digest, suffix.data, suffix.size);
    TRY(extend_value(p, value, suffix, sdb__digest_end(&digest), out_extent));
    memcpy(value->digest, &digest, sizeof digest);
    if (value->redo_epoch != epoch) add_redo_locked(&p->dirty_extents, out_extent->size);
    value->redo_epoch = epoch;
    return SDB_OK;
}

/* The lock keeps a vacuum from moving the extent. SDB_END as for find_extensible. */
static sdb_status try_append(struct pager *p, uint64_t id, uint64_t size, sdb_slice suffix,
                             const struct digest *digest, struct extent *out_extent)
{
    struct dirty_value *value = NULL;
    struct extent old;
    sdb_status status;

    (void)pthread_mutex_lock(&p->dirty_extents.lock);
    status = sdb__pager_extent_find(p, id, size, &old);
    if (status == SDB_OK) status = find_extensible(p, &old, digest, &value);
    if (status == SDB_OK) status = append_to_value(p, value, suffix, out_extent);
    if (value) trim_value(p, value);
    return unlock_and_evict(p, status, out_extent);
}

/* Reads again if a vacuum has moved the extent meanwhile. */
static sdb_status read_extent_by_id(struct pager *p, uint64_t id, uint64_t size, void *to)
{
    struct extent extent = {0};
    sdb_status status = SDB_CORRUPT;

    for (uint64_t place = 0; status == SDB_CORRUPT; place = extent.place) {
        TRY(sdb__pager_extent_find(p, id, size, &extent));
        if (extent.place == place) break;
        status = sdb__pager_extent_read(p, &extent, to);
    }
    return status;
}

sdb_status sdb__pager_extent_append(struct pager *p, uint64_t id, uint64_t size,
                                    sdb_slice suffix, struct extent *out_extent)
{
    sdb_status status = try_append(p, id, size, suffix, NULL, out_extent);
    struct digest digest;
    uint8_t *data;

    if (status != SDB_END) return status;
    data = sdb__mem_alloc(p->allocator, (size_t)size + suffix.size);
    if (!data) return SDB_NOMEM;
    status = read_extent_by_id(p, id, size, data);
    if (status == SDB_OK) {
        sdb__digest_begin(&digest);
        if (!p->map.has_seals) sdb__digest_add(&digest, data, (size_t)size);
        status = try_append(p, id, size, suffix, &digest, out_extent);
    }
    if (status == SDB_END) { /* the value continues with the suffix of a commit that failed */
        if (suffix.size) memcpy(data + size, suffix.data, suffix.size);
        sdb__pager_add_redo(p, size);
        status = sdb__pager_extent_write_back(p, data, size + suffix.size, out_extent);
    }
    sdb__mem_free(p->allocator, data);
    return status;
}

/* ---- releasing and moving ----------------------------------------------------------------- */

void sdb__dirty_extents_note_transient(struct pager *p, uint64_t place)
{
    struct dirty_extent *entry;

    if (!p->dirty_extents.count) return;
    (void)pthread_mutex_lock(&p->dirty_extents.lock);
    entry = find_dirty(&p->dirty_extents, place);
    if (entry) entry->extent.is_transient = true;
    (void)pthread_mutex_unlock(&p->dirty_extents.lock);
}

bool sdb__dirty_extents_release(struct pager *p, uint64_t place, bool is_transient)
{
    struct dirty_extent *entry;

    if (!p->dirty_extents.count) return false;
    (void)pthread_mutex_lock(&p->dirty_extents.lock);
    entry = find_dirty(&p->dirty_extents, place);
    const bool is_known = entry && (entry->is_dirty || !MUTANT(base_of_append_released));

    if (is_known) {
        struct dirty_value *value = entry->value;

        assert(!entry->release_epoch);
        entry->release_epoch = atomic_load(&p->epoch);
        entry->extent.is_transient = is_transient;
        if (entry->is_dirty && is_transient) unlink_from_value(entry); /* otherwise see I1 */
        remove_if_unused(p, entry);
        if (value) trim_value(p, value);
    }
    (void)pthread_mutex_unlock(&p->dirty_extents.lock);
    return is_known;
}

sdb_status sdb__dirty_extents_store(struct pager *p, uint64_t place)
{
    struct dirty_extents *dirty = &p->dirty_extents;
    const struct dirty_extent *entry;
    sdb_status status = SDB_OK;

    if (!dirty->count) return SDB_OK;
    lock_for_writes(dirty);
    /* The count bounds the work, since appends go on. */
    for (size_t left = dirty->count + 1;
         left && status == SDB_OK && (entry = find_dirty(dirty, place)) && entry->value; left--) {
        struct dirty_value *value = entry->value;

        if (value->longest) {
            status = write_dirty(p, value->longest);
        } else {
            unlist_value(dirty, value);
            trim_value(p, value);
        }
    }
    unlock_after_writes(dirty);
    return status;
}

bool sdb__dirty_extents_has_locked(struct pager *p, uint64_t place)
{
    return find_dirty(&p->dirty_extents, place) != NULL;
}

bool sdb__dirty_extents_has(struct pager *p, uint64_t place)
{
    if (!p->dirty_extents.count) return false;
    (void)pthread_mutex_lock(&p->dirty_extents.lock);
    const bool has = sdb__dirty_extents_has_locked(p, place);

    (void)pthread_mutex_unlock(&p->dirty_extents.lock);
    return has;
}

/* ---- checkpoints -------------------------------------------------------------------------- */

void sdb__pager_add_redo(struct pager *p, uint64_t bytes)
{
    (void)pthread_mutex_lock(&p->dirty_extents.lock);
    add_redo_locked(&p->dirty_extents, bytes);
    (void)pthread_mutex_unlock(&p->dirty_extents.lock);
}

uint64_t sdb__pager_redo_bytes(const struct pager *p)
{
    const uint64_t durable = p->dirty_extents.redo_bytes_durable; /* first, as both only grow */

    return p->dirty_extents.redo_bytes - durable;
}

void sdb__dirty_extents_cut(struct pager *p)
{
    struct dirty_extents *dirty = &p->dirty_extents;

    (void)pthread_mutex_lock(&dirty->lock);
    dirty->redo_bytes_cut = dirty->redo_bytes;
    dirty->largest_redo_bytes = 0;
    (void)pthread_mutex_unlock(&dirty->lock);
}

/* With secure delete, the others are written too: their blocks may still hold deleted data. */
static bool is_due_at_checkpoint(const struct pager *p, const struct dirty_extent *entry,
                                 uint64_t last_serial)
{
    if (!entry->is_dirty) return false;
    if (atomic_load(&p->is_erasing)) return entry->serial <= last_serial;
    return !entry->extent.is_transient && entry->epoch < atomic_load(&p->epoch);
}

sdb_status sdb__dirty_extents_flush(struct pager *p)
{
    struct dirty_extents *dirty = &p->dirty_extents;
    sdb_status status = SDB_OK;
    uint64_t last_serial = 0;
    size_t bucket = 0;

    /* The locks are released after each write, so that a commit that must evict gets its turn. */
    for (bool is_done = !dirty->count; !is_done && status == SDB_OK;) {
        struct dirty_extent *entry = NULL;

        lock_for_writes(dirty);
        if (!last_serial) last_serial = dirty->last_serial;
        while (!entry && bucket < dirty->bucket_count) {
            entry = dirty->buckets[bucket];
            while (entry && !is_due_at_checkpoint(p, entry, last_serial)) entry = entry->next;
            bucket += !entry;
        }
        is_done = !entry;
        if (entry) status = write_dirty(p, entry);
        unlock_after_writes(dirty);
    }
    return status;
}

void sdb__dirty_extents_finish(struct pager *p)
{
    p->dirty_extents.redo_bytes_durable = p->dirty_extents.redo_bytes_cut;
}

void sdb__dirty_extents_init(struct dirty_extents *dirty)
{
    (void)pthread_mutex_init(&dirty->write_lock, NULL);
    (void)pthread_mutex_init(&dirty->lock, NULL);
}

void sdb__dirty_extents_done(struct pager *p)
{
    struct dirty_extents *dirty = &p->dirty_extents;

    for (size_t i = 0; i < dirty->bucket_count; i++) {
        for (struct dirty_extent *entry = dirty->buckets[i], *next; entry; entry = next) {
            struct dirty_value *value = entry->value;

            next = entry->next;
            if (entry->is_dirty) unlink_from_value(entry);
            else if (value) value->base = NULL;
            sdb__mem_free(p->allocator, entry);
            if (!value || value->longest || value->base) continue;
            sdb__buffer_done(p->allocator, &value->tail);
            sdb__mem_free(p->allocator, value);
        }
    }
    sdb__mem_free(p->allocator, (void *)dirty->buckets);
    (void)pthread_mutex_destroy(&dirty->lock);
    (void)pthread_mutex_destroy(&dirty->write_lock);
}
