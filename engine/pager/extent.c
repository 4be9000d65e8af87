/* SPDX-License-Identifier: Apache-2.0 */
/*
 * extent.c
 *
 * Idea: bytes too large for a page are written once, in one run, before anything refers to them;
 * afterwards they only change owner. Nobody but the writer knows an extent until it is adopted, so
 * a crash or a refused commit leaves nothing behind.
 * Invariants: I1 an extent's blocks are written before its map entry exists, unless it is dirty
 *   (dirty_extents.c). I2 they are given back only by release or discard, or by the map when an
 *   adopted one is dropped.
 * Costs: one write or read of the whole length, in pieces of EXTENT_PIECE that are in flight
 * together.
 * Not here: caching (extent_cache.c), compressing (extent_batch.c).
 */
#include "engine/pager/pool.h"

#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/extent_prefetch.h"
#include "engine/pager/value_codec.h"

enum { EXTENT_PIECE = 4 * 1024 * 1024, EXTENT_PIECES = 8 };

static const uint64_t EXTENT_MOST = (UINT64_C(1) << 22) * SPACE_BLOCK; /* what a place can say */

static _Thread_local unsigned thread_io_flags;

void sdb__pager_extents_uncached(bool is_on)
{
    thread_io_flags = is_on ? IO_UNCACHED : 0;
}

bool sdb__pager_extents_are_uncached(void)
{
    return thread_io_flags != 0;
}

/* Moves a run of bytes between memory and file. */
static sdb_status move(struct pager *p, enum io_kind kind, uint64_t offset, void *memory,
                       uint64_t size)
{
    struct io_queue *queue;
    sdb_status status = SDB_OK;
    uint64_t at = 0;

    TRY(sdb__pool_queue_get(p, &queue));
    while (status == SDB_OK && at < size) {
        struct io_op ops[EXTENT_PIECES];
        size_t count = 0;

        while (count < EXTENT_PIECES && at < size) {
            size_t piece = size - at < EXTENT_PIECE ? (size_t)(size - at) : EXTENT_PIECE;

            ops[count++] = (struct io_op){.file = p->options.file, .memory = (char *)memory + at,
                                          .offset = offset + at, .size = piece, .kind = kind,
                                          .flags = thread_io_flags};
            at += piece;
        }
        status = sdb__io_run(queue, ops, count);
        for (size_t i = 0; status == SDB_OK && i < count; i++)
            if (ops[i].done < ops[i].size)
                status = FAIL(SDB_CORRUPT, "%s is truncated before byte %llu: restore a backup",
                              sdb__io_path(p->options.file),
                              (unsigned long long)(ops[i].offset + ops[i].size));
    }
    sdb__pool_queue_put(p, queue);
    return status;
}

static sdb_status transfer(const struct sealed_run *run, enum io_kind kind, uint64_t offset,
                           void *memory, size_t size)
{
    if (kind == IO_READ && sdb__extent_prefetch_copy(run->context, run->id, offset, memory, size))
        return SDB_OK;
    return move(run->context, kind, offset, memory, size);
}

sdb_status sdb__extent_transfer(struct pager *p, enum io_kind kind, const struct extent *extent,
                                uint64_t at, void *memory, uint64_t size)
{
    struct cipher *cipher = sdb__io_cipher(p->options.file);
    const struct sealed_run run = {transfer, p, p->options.file, place_offset(extent->place),
                                   place_bytes(extent->place), extent->checksum};

    if (kind == IO_READ) {
        const sdb_status status = sdb__dirty_extents_read(p, extent, at, memory, size);

        if (status != SDB_END) return status;
    }
    if (!cipher) return transfer(&run, kind, run.offset + at, memory, (size_t)size);
    if (kind == IO_WRITE) return cipher->write_run(cipher, &run, at, memory, (size_t)size);
    return cipher->read_run(cipher, &run, at, memory, (size_t)size);
}

uint64_t sdb__extent_digest(const struct pager *p, const void *data, uint64_t size)
{
    return sdb__io_cipher(p->options.file) ? 0 : sdb__digest(data, size, 0);
}

static sdb_status check_size(const struct pager *p, uint64_t size)
{
    const struct cipher *cipher = sdb__io_cipher(p->options.file);

    if (size == 0) return FAIL(SDB_INVALID, "an extent cannot be empty");
    if (size > run_capacity(cipher, EXTENT_MOST))
        return FAIL(SDB_LIMIT, "an extent of %llu bytes exceeds the maximum of %llu",
                    (unsigned long long)size,
                    (unsigned long long)run_capacity(cipher, EXTENT_MOST));
    return SDB_OK;
}

sdb_status sdb__extent_allocate(struct pager *p, uint64_t size, uint64_t digest,
                                struct extent *out_extent)
{
    const struct cipher *cipher = sdb__io_cipher(p->options.file);
    struct extent extent = {.size = size};

    TRY(check_size(p, size));
    extent.checksum = cipher ? sdb__random_seed() : digest;
    TRY(sdb__pool_take(p, run_stored_bytes(cipher, size), PLACE_EXTENT, &extent.place));
    *out_extent = extent;
    return SDB_OK;
}

sdb_status sdb__extent_store(struct pager *p, const struct extent *extent, const void *data)
{
    const bool clears_padding = atomic_load(&p->is_erasing);

    TRY(sdb__pool_clear_last_block(p, extent->place));
    TRY(sdb__extent_transfer(p, IO_WRITE, extent, 0, (void *)(uintptr_t)data, extent->size));
    if (clears_padding) sdb__pool_note_written(p, extent->place);
    return SDB_OK;
}

sdb_status sdb__pager_extent_write(struct pager *p, const void *data, uint64_t size,
                                   struct extent *out_extent)
{
    struct extent extent = {0};
    sdb_status status;

    TRY(check_size(p, size)); /* before the digest reads that many bytes */
    TRY(sdb__extent_allocate(p, size, sdb__extent_digest(p, data, size), &extent));
    status = sdb__extent_store(p, &extent, data);
    if (status != SDB_OK) {
        sdb__pool_untake(p, extent.place);
        return status;
    }
    *out_extent = extent;
    return SDB_OK;
}

sdb_status sdb__pager_extent_adopt(struct pager *p, const struct extent *extent,
                                   uint64_t *out_id)
{
    struct map_entry entry = {extent->place, extent->checksum};
    const bool is_written_back = sdb__dirty_extents_has(p, extent->place);
    uint64_t id;
    sdb_status status;

    TRY(sdb__pool_take_id(p, &id));
    pool_note_entry(p, extent->place);
    (void)pthread_mutex_lock(&p->map_lock);
    status = sdb__map_set(&p->map, id, entry, p->map.epoch, false);
    if (status != SDB_OK) sdb__pool_give_id_locked(p, id);
    else if (!is_written_back) sdb__pool_note_adopted_locked(p, extent->place);
    (void)pthread_mutex_unlock(&p->map_lock);
    if (status == SDB_OK) *out_id = id;
    return status;
}

/* The extent that has an id. Under map_lock. */
static sdb_status find_locked(struct pager *p, uint64_t id, uint64_t size,
                              struct extent *out_extent)
{
    struct map_entry entry;

    TRY(pool_find_locked(p, id, &entry));
    if (!place_fits_value(p->options.file, entry.place, size))
        return FAIL(SDB_CORRUPT,
                    "%s: extent %llu of %llu bytes is referenced but does not exist: run sdb "
                    "check, then restore a backup",
                    sdb__io_path(p->options.file), (unsigned long long)id,
                    (unsigned long long)size);
    *out_extent = (struct extent){entry.place, entry.checksum, size, false};
    return SDB_OK;
}

sdb_status sdb__pager_extent_find(struct pager *p, uint64_t id, uint64_t size,
                                  struct extent *out_extent)
{
    sdb_status status;

    (void)pthread_mutex_lock(&p->map_lock);
    status = find_locked(p, id, size, out_extent);
    (void)pthread_mutex_unlock(&p->map_lock);
    return status;
}

sdb_status sdb__pager_extent_detach(struct pager *p, uint64_t id, uint64_t size,
                                    struct extent *out_extent)
{
    struct extent extent;
    sdb_status status;

    (void)pthread_mutex_lock(&p->map_lock); /* once: it may be moved between two lockings */
    status = find_locked(p, id, size, &extent);
    if (status == SDB_OK)
        extent.is_transient = sdb__map_is_fresh(&p->map, id) || MUTANT(durable_extent_reused);
    if (status == SDB_OK && !extent.is_transient) /* so that releasing it next needs no memory */
        status = sdb__mem_reserve(p->map.allocator, &p->map.dropped.places,
                                  &p->map.dropped.capacity, p->map.dropped.count + 1,
                                  sizeof *p->map.dropped.places);
    if (status == SDB_OK)
        status = sdb__map_set(&p->map, id, (struct map_entry){0, 0}, p->map.epoch, true);
    if (status == SDB_OK) {
        sdb__extent_cache_forget(p, id);
        sdb__pool_give_id_locked(p, id);
    }
    (void)pthread_mutex_unlock(&p->map_lock);
    if (status != SDB_OK) return status;
    if (extent.is_transient) sdb__dirty_extents_note_transient(p, extent.place);
    *out_extent = extent;
    return SDB_OK;
}

void sdb__pager_extent_release(struct pager *p, const struct extent *extent)
{
    if (extent->is_transient) {
        sdb__pager_extent_discard(p, extent);
        return;
    }
    if (sdb__dirty_extents_release(p, extent->place, false)) return;
    (void)pthread_mutex_lock(&p->map_lock);
    sdb__map_drop(&p->map, extent->place);
    (void)pthread_mutex_unlock(&p->map_lock);
}

void sdb__pager_extent_discard(struct pager *p, const struct extent *extent)
{
    if (!sdb__dirty_extents_release(p, extent->place, true)) sdb__pool_untake(p, extent->place);
}

static sdb_status fail_corrupt_value(const struct pager *p, const struct extent *extent)
{
    return FAIL(SDB_CORRUPT,
                "%s: a large value of %llu bytes at byte %llu is corrupt (checksum): run sdb "
                "check, then restore a backup",
                sdb__io_path(p->options.file), (unsigned long long)extent->size,
                (unsigned long long)place_offset(extent->place));
}

struct packed_extent {
    struct pager *pager;
    const struct extent *extent;
};

static sdb_status read_packed_range(void *context, uint64_t offset, void *to, size_t size)
{
    const struct packed_extent *packed = context;

    return sdb__extent_transfer(packed->pager, IO_READ, packed->extent, offset, to, size);
}

/* Decompresses a range. The checksum is verified if that is the whole value. */
static sdb_status read_packed(struct pager *p, const struct extent *extent, uint64_t offset,
                              size_t size, void *memory)
{
    const struct cipher *cipher = sdb__io_cipher(p->options.file);
    struct packed_extent packed = {p, extent};
    const struct value_decoder decoder = {
        p->allocator, sdb__pool_room_get(p),
        {read_packed_range, &packed, run_capacity(cipher, place_bytes(extent->place))},
        extent->size};
    uint64_t digest = extent->checksum;

    if (!decoder.room) return SDB_NOMEM;
    const sdb_status status = size == extent->size
                                  ? sdb__value_decode(&decoder, memory, &digest)
                                  : sdb__value_decode_range(&decoder, offset, size, memory);

    sdb__pool_room_put(p, decoder.room);
    if (status == SDB_CORRUPT || (status == SDB_OK && !cipher && digest != extent->checksum &&
                                  !MUTANT(compressed_checksum_ignored)))
        return fail_corrupt_value(p, extent);
    return status;
}

sdb_status sdb__pager_extent_read(struct pager *p, const struct extent *extent, void *memory)
{
    if (place_is_packed_extent(extent->place))
        return read_packed(p, extent, 0, (size_t)extent->size, memory);
    const sdb_status status = sdb__extent_transfer(p, IO_READ, extent, 0, memory, extent->size);

    if (status != SDB_OK && (status != SDB_CORRUPT || !p->map.has_seals)) return status;
    if ((p->map.has_seals ? status != SDB_OK
                          : sdb__digest(memory, extent->size, 0) != extent->checksum) &&
        !MUTANT(extent_checksum_ignored))
        return fail_corrupt_value(p, extent);
    return SDB_OK;
}

sdb_status sdb__pager_extent_peek(struct pager *p, const struct extent *extent, uint64_t offset,
                                  size_t size, void *memory)
{
    return place_is_packed_extent(extent->place)
               ? read_packed(p, extent, offset, size, memory)
               : sdb__extent_transfer(p, IO_READ, extent, offset, memory, size);
}
