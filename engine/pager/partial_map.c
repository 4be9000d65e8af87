/* SPDX-License-Identifier: Apache-2.0 */
/*
 * partial_map.c: reads chunks of the page map on demand, and replaces them with the whole map.
 *
 * Invariants: I1 while the map is partial, p->map has no chunks and owns no blocks. I2 an entry is
 *   used only after its chunk's checksum and its address have been verified. Overlaps between
 *   entries matter only to writers, and are found by the whole load.
 * Costs: opening reads 16 bytes for each chunk. A chunk is read under map_lock, for which only
 *   other readers can be waiting.
 */
#include "engine/pager/partial_map.h"

#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "engine/pager/pool.h"
#include "engine/platform/tunable.h"

#define DEFERRED_CHUNKS_MIN ((uint64_t)TUNABLE("deferred_map_chunks", 2, 1)) /* one is needed */

static struct map_entry decode_entry(const uint8_t *entries, uint64_t index)
{
    const uint8_t *at = entries + index * MAP_ENTRY_SIZE;

    return (struct map_entry){get_u64(at), get_u64(at + sizeof(uint64_t))};
}

/* ---- the whole map -------------------------------------------------------------------------- */

/* Collects the ids below the page limit that name no page, lowest on top. */
static sdb_status find_free_ids(struct pager *p, const struct map *map)
{
    const size_t count = (size_t)(p->next_id - 1 - map->pages - map->extents);

    TRY(sdb__mem_reserve(p->allocator, &p->free_ids, &p->free_id_capacity, count,
                         sizeof *p->free_ids));
    for (uint64_t id = p->next_id - 1; p->free_id_count < count; id--) {
        assert(id > PAGE_NONE);
        if (!sdb__map_get(map, id).place) p->free_ids[p->free_id_count++] = (uint32_t)id;
    }
    return SDB_OK;
}

sdb_status sdb__pool_load_map(struct pager *p, struct io_queue *queue)
{
    struct map whole;
    sdb_status status = sdb__map_init(&whole, p->allocator, p->at.page_size);

    assert(!p->map.count && !p->free_id_count); /* I1 */
    if (status == SDB_OK)
        status = sdb__map_load(&whole, queue, p->options.file, &p->superblock, NULL, NULL);
    if (status == SDB_OK) status = find_free_ids(p, &whole);
    if (status == SDB_OK) sdb__map_take_loaded(&p->map, &whole);
    sdb__map_done(&whole);
    return status;
}

static sdb_status load_map_locked(struct pager *p)
{
    struct io_queue *queue;
    sdb_status status;

    if (!p->partial.directory) return SDB_OK;
    TRY(sdb__pool_queue_get(p, &queue));
    status = sdb__pool_load_map(p, queue);
    sdb__pool_queue_put(p, queue);
    TRY(status);
    sdb__partial_map_done(p);
    sdb__pool_measure_locked(p);
    return SDB_OK;
}

sdb_status sdb__pager_load_map(struct pager *p)
{
    if (!p->options.defers_map) return SDB_OK;
    (void)pthread_mutex_lock(&p->map_lock);
    const sdb_status status = load_map_locked(p);

    (void)pthread_mutex_unlock(&p->map_lock);
    return status;
}

/* ---- chunks on demand ----------------------------------------------------------------------- */

/* Reads and verifies a part of the stored map into new memory. SDB_CORRUPT has no message. */
static sdb_status read_map_part(struct pager *p, struct io_queue *queue, struct map_entry at,
                                size_t size, uint8_t **out_bytes)
{
    if (!map_is_inside(&p->superblock, at.place) || place_bytes(at.place) < size)
        return SDB_CORRUPT;
    uint8_t *bytes = sdb__mem_alloc(p->allocator, size);
    const sdb_status status =
        bytes ? sdb__stored_read(queue, p->options.file, at, bytes, size) : SDB_NOMEM;

    if (status != SDB_OK) {
        sdb__mem_free(p->allocator, bytes);
        return status;
    }
    p->partial.bytes += size;
    *out_bytes = bytes;
    return SDB_OK;
}

/* Named snapshots and erased space are loaded into the space map, which needs all entries. */
static bool may_defer_map(const struct pager *p)
{
    const struct superblock *s = &p->superblock;

    return p->options.defers_map && s->chunks >= DEFERRED_CHUNKS_MIN && !s->kept_count &&
           !s->is_erased && p->map.has_seals == !!(s->features & FEATURE_ENCRYPTED);
}

sdb_status sdb__partial_map_open(struct pager *p, struct io_queue *queue)
{
    const struct superblock *s = &p->superblock;
    const struct map_entry at = {s->directory_place, s->directory_checksum};
    struct partial_map *partial = &p->partial;
    uint64_t file_bytes;

    if (!may_defer_map(p)) return sdb__pool_load_map(p, queue);
    TRY(sdb__io_size(p->options.file, &file_bytes));
    const sdb_status status =
        s->chunks > file_bytes / s->page_size
            ? SDB_CORRUPT
            : read_map_part(p, queue, at, (size_t)s->chunks * MAP_ENTRY_SIZE, &partial->directory);

    if (status == SDB_CORRUPT) return sdb__pool_load_map(p, queue); /* it describes the damage */
    TRY(status);
    partial->chunks = (uint8_t **)sdb__mem_zalloc(p->allocator, (size_t)s->chunks,
                                                  sizeof *partial->chunks);
    if (!partial->chunks) return SDB_NOMEM;
    partial->count = (size_t)s->chunks;
    partial->bytes += partial->count * sizeof *partial->chunks;
    return SDB_OK;
}

void sdb__partial_map_done(struct pager *p)
{
    for (size_t i = 0; i < p->partial.count; i++)
        if (p->partial.chunks[i]) sdb__mem_free(p->allocator, p->partial.chunks[i]);
    sdb__mem_free(p->allocator, (void *)p->partial.chunks);
    sdb__mem_free(p->allocator, p->partial.directory);
    p->partial = (struct partial_map){0};
}

static sdb_status read_map_chunk(struct pager *p, size_t index)
{
    const struct map_entry at = decode_entry(p->partial.directory, index);
    struct io_queue *queue;
    sdb_status status;

    TRY(sdb__pool_queue_get(p, &queue));
    status = read_map_part(p, queue, at, map_chunk_bytes(p->map.per_chunk, p->map.has_seals),
                           &p->partial.chunks[index]);
    sdb__pool_queue_put(p, queue);
    sdb__pool_measure_locked(p);
    if (status != SDB_CORRUPT) return status;
    return FAIL(SDB_CORRUPT, "%s: page map: chunk %zu at byte %llu is corrupt: restore a backup",
                sdb__io_path(p->options.file), index, (unsigned long long)place_offset(at.place));
}

sdb_status sdb__partial_map_prepare(struct pager *p, uint64_t id)
{
    const uint64_t index = id / p->map.per_chunk;

    ASSERT_HELD(&p->map_lock);
    if (index < p->partial.count && !p->partial.chunks[index])
        TRY(read_map_chunk(p, (size_t)index));
    const uint64_t place = sdb__partial_map_get(p, id).place;

    if (!place || sdb__map_place_is_valid(&p->superblock, id, place)) return SDB_OK;
    return FAIL(SDB_CORRUPT, "%s: page map: page %llu has an invalid address %#llx",
                sdb__io_path(p->options.file), (unsigned long long)id, (unsigned long long)place);
}

struct map_entry sdb__partial_map_get(const struct pager *p, uint64_t id)
{
    const uint64_t index = id / p->map.per_chunk;

    if (index >= p->partial.count) return (struct map_entry){0, 0};
    assert(p->partial.chunks[index]);
    return decode_entry(p->partial.chunks[index], id % p->map.per_chunk);
}

struct page_seal sdb__partial_map_seal(const struct pager *p, uint64_t id)
{
    const uint8_t *chunk = p->partial.chunks[id / p->map.per_chunk];
    struct page_seal seal;

    assert(chunk && p->map.has_seals);
    memcpy(&seal, chunk + map_chunk_bytes(p->map.per_chunk, false) +
                      id % p->map.per_chunk * sizeof seal, sizeof seal);
    return seal;
}
