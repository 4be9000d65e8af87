/* SPDX-License-Identifier: Apache-2.0 */
/*
 * map.c
 *
 * Idea: two instants at once. While a checkpoint is being written, an entry can differ from what it
 * was at the cut; the first such change copies its chunk's entries to `before`, which the
 * checkpoint stores.
 *
 *          cut                       durable
 *     ------|---------------------------|------
 *     old image written, entry set      |        epoch e: goes to entries (and to before, if there)
 *           page changes, is evicted, entry set  epoch e+1: goes to entries only
 *
 * Invariants: I1 an image of epoch e is written before the same page changes in e+1, so a set with
 *   the older epoch never finds a newer entry in its way. I2 a place is in `space` as used from its
 *   writing until it is given back in map_end, or at once if no checkpoint can know it (it is
 *   fresh).
 * Costs: 16 bytes a page, 1 bit for freshness; page_size bytes for a chunk that changes under a
 * checkpoint.
 * Not here: reading and writing pages; locks.
 */
#include "engine/pager/map.h"

#include <assert.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "engine/base/memory_limit.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum { CHUNKS_MOST = 16 };

static_assert(sizeof(struct map_entry) == MAP_ENTRY_SIZE, "an entry in memory is one on disk");

sdb_status sdb__map_init(struct map *map, const sdb_allocator *allocator, uint32_t page_size)
{
    assert(page_size >= MAP_ENTRY_SIZE && (page_size & (page_size - 1)) == 0);
    *map = (struct map){.allocator = allocator, .per_chunk = page_size / MAP_ENTRY_SIZE,
                        .epoch = 1};
    return sdb__space_init(&map->space, allocator,
                           SUPERBLOCK_SLOTS * SUPERBLOCK_SIZE / SPACE_BLOCK);
}

static void run_list_done(const sdb_allocator *allocator, struct run_list *list)
{
    sdb__mem_free(allocator, list->places);
    *list = (struct run_list){0};
}

void sdb__map_done(struct map *map)
{
    if (!map->allocator) return;
    for (size_t i = 0; i < map->made; i++) {
        sdb__mem_free(map->allocator, map->chunks[i].before);
        if (!map->chunks[i].owns) continue;
        sdb__mem_free(map->allocator, map->chunks[i].entries);
        sdb__mem_free(map->allocator, map->chunks[i].fresh);
    }
    sdb__mem_free(map->allocator, map->chunks);
    run_list_done(map->allocator, &map->dropped_cut);
    run_list_done(map->allocator, &map->dropped);
    run_list_done(map->allocator, &map->dropped_pinned);
    sdb__space_done(&map->space);
    *map = (struct map){0};
}

/*
 * Gives memory to as many chunks again as there are, up to CHUNKS_MOST: a writer who asks the
 * system for more waits for whoever fetches memory for the cache meanwhile. A load gets all that
 * it `needs` at once.
 */
static sdb_status make_chunks(struct map *map, size_t needs)
{
    size_t count = map->made ? map->made : 1;
    const size_t bytes = map_chunk_bytes(map->per_chunk, map->has_seals);
    struct map_entry *entries;
    uint64_t *fresh;

    if (count > CHUNKS_MOST) count = CHUNKS_MOST;
    if (count < needs) count = needs;
    TRY(sdb__mem_reserve(map->allocator, &map->chunks, &map->capacity, map->made + count,
                         sizeof *map->chunks));
    entries = count <= SIZE_MAX / bytes ? sdb__mem_alloc(map->allocator, count * bytes) : NULL;
    fresh = sdb__mem_zalloc(map->allocator, count * (map->per_chunk / 64), sizeof *fresh);
    if (!entries || !fresh) {
        sdb__mem_free(map->allocator, entries);
        sdb__mem_free(map->allocator, fresh);
        return SDB_NOMEM;
    }
    sdb__mem_populate(map->allocator, entries, count * bytes);
    memset(entries, 0, count * bytes);
    for (size_t i = 0; i < count; i++)
        map->chunks[map->made++] = (struct map_chunk){
            .entries = entries + i * (bytes / sizeof *entries),
            .fresh = fresh + i * (map->per_chunk / 64), .changed = true, .owns = i == 0};
    return SDB_OK;
}

sdb_status sdb__map_reach(struct map *map, uint64_t id)
{
    size_t need = (size_t)(id / map->per_chunk) + 1;

    if (map->made < need) TRY(make_chunks(map, need - map->made));
    if (map->count < need) map->count = need;
    return SDB_OK;
}

void sdb__map_take_loaded(struct map *map, struct map *loaded)
{
    const struct space empty = map->space;

    assert(!map->chunks && map->has_seals == loaded->has_seals && map->epoch == loaded->epoch);
    map->chunks = loaded->chunks;
    map->count = loaded->count;
    map->capacity = loaded->capacity;
    map->made = loaded->made;
    map->directory = loaded->directory;
    map->pages = loaded->pages;
    map->extents = loaded->extents;
    map->extent_blocks = loaded->extent_blocks;
    map->packed = loaded->packed;
    map->packed_blocks = loaded->packed_blocks;
    map->space = loaded->space;
    map->space.floor = empty.floor;
    *loaded = (struct map){.allocator = map->allocator, .space = empty};
}

uint64_t sdb__map_bytes(const struct map *map)
{
    uint64_t chunk = map_chunk_bytes(map->per_chunk, map->has_seals) + map->per_chunk / 8;
    size_t places = map->dropped.capacity + map->dropped_cut.capacity +
                    map->dropped_pinned.capacity;

    return (map->made + map->copied_most) * chunk + map->capacity * sizeof *map->chunks +
           places * sizeof *map->dropped.places +
           (map->space.word_capacity + map->space.held.capacity + map->space.erased.capacity +
            map->space.unwritten.capacity + map->space.due.capacity) * sizeof *map->space.words +
           map->space.idle_capacity;
}

struct map_entry sdb__map_get(const struct map *map, uint64_t id)
{
    const size_t index = (size_t)(id >> __builtin_ctz(map->per_chunk)); /* a power of two */

    if (index >= map->count) return (struct map_entry){0, 0};
    return map->chunks[index].entries[id & (map->per_chunk - 1)];
}

static void run_list_add(struct map *map, struct run_list *list, uint64_t place)
{
    if (sdb__mem_reserve(map->allocator, &list->places, &list->capacity, list->count + 1,
                         sizeof *list->places) == SDB_OK)
        list->places[list->count++] = place;
    else
        map->has_leaked = true;
}

void sdb__map_free_place(struct map *map, uint64_t place)
{
    (void)map_collect_pinned(map);
    if (map->mapped && sdb__mapped_slots_defer_free(map->mapped, place_first(place))) return;
    sdb__space_give(&map->space, place_first(place), place_blocks(place));
}

static bool is_fresh(const struct map *map, const struct map_chunk *chunk, uint64_t slot)
{
    return chunk->fresh_epoch == map->epoch && (chunk->fresh[slot / 64] >> (slot % 64) & 1);
}

bool sdb__map_is_fresh(const struct map *map, uint64_t id)
{
    return is_fresh(map, &map->chunks[id / map->per_chunk], id % map->per_chunk);
}

static void set_fresh(struct map *map, struct map_chunk *chunk, uint64_t slot, bool fresh)
{
    uint64_t bit = UINT64_C(1) << (slot % 64);

    if (chunk->fresh_epoch != map->epoch) {
        memset(chunk->fresh, 0, map->per_chunk / 64 * sizeof *chunk->fresh);
        chunk->fresh_epoch = map->epoch;
    }
    if (fresh)
        chunk->fresh[slot / 64] |= bit;
    else
        chunk->fresh[slot / 64] &= ~bit;
}

/* Copies the chunk's entries as of the cut, before the first newer change. */
static sdb_status keep_before(struct map *map, struct map_chunk *chunk)
{
    size_t bytes = map_chunk_bytes(map->per_chunk, map->has_seals);

    if (!map->cutting || chunk->before) return SDB_OK;
    chunk->before = sdb__mem_alloc(map->allocator, bytes);
    if (!chunk->before) return SDB_NOMEM;
    memcpy(chunk->before, chunk->entries, bytes);
    if (++map->copied > map->copied_most) map->copied_most = map->copied;
    return SDB_OK;
}

sdb_status sdb__map_set(struct map *map, uint64_t id, struct map_entry entry, uint64_t epoch,
                        bool keep_old)
{
    struct map_chunk *chunk = &map->chunks[id / map->per_chunk];
    uint64_t slot = id % map->per_chunk;
    struct map_entry *now = &chunk->entries[slot];
    bool of_cut = map->cutting && epoch < map->epoch, fresh = is_fresh(map, chunk, slot);

    if (now->place && !keep_old && (of_cut || !fresh))
        TRY(sdb__mem_reserve(map->allocator,
                             of_cut ? &map->dropped_cut.places : &map->dropped.places,
                             of_cut ? &map->dropped_cut.capacity : &map->dropped.capacity,
                             (of_cut ? map->dropped_cut.count : map->dropped.count) + 1,
                             sizeof(uint64_t)));
    if (!of_cut) TRY(keep_before(map, chunk));
    if (!MUTANT(rewritten_id_stays_mapped)) map_forget_mapped(map, id);
    if (now->place && !keep_old) {
        if (of_cut)
            map->dropped_cut.places[map->dropped_cut.count++] = now->place;
        else if (fresh || MUTANT(blocks_reused_too_early))
            sdb__map_free_place(map, now->place);
        else
            map->dropped.places[map->dropped.count++] = now->place;
    }
    map_count(map, now->place, -1);
    map_count(map, entry.place, 1);
    *now = entry;
    if (of_cut) {
        if (chunk->before) chunk->before[slot] = entry;
        chunk->changed_cut = true;
    } else {
        set_fresh(map, chunk, slot, entry.place != 0);
        chunk->changed = true;
    }
    return SDB_OK;
}

void sdb__map_set_seal(struct map *map, uint64_t id, const struct page_seal *seal, uint64_t epoch)
{
    struct map_entry *before = map->chunks[id / map->per_chunk].before;

    if (!map->has_seals) return;
    *map_seal(map, id) = *seal;
    if (before && map->cutting && epoch < map->epoch && !MUTANT(seal_missing_from_cut))
        ((struct page_seal *)(before + map->per_chunk))[id % map->per_chunk] = *seal;
}

void sdb__map_drop(struct map *map, uint64_t place)
{
    run_list_add(map, &map->dropped, place);
}

void sdb__map_drop_since(struct map *map, uint64_t place, uint64_t epoch)
{
    run_list_add(map, epoch < map->epoch ? &map->dropped_cut : &map->dropped, place);
}

void sdb__map_cut(struct map *map)
{
    assert(!map->cutting);
    for (size_t i = 0; i < map->count; i++) {
        map->chunks[i].changed_cut |= map->chunks[i].changed;
        map->chunks[i].changed = false;
    }
    for (size_t i = 0; i < map->dropped.count; i++)
        run_list_add(map, &map->dropped_cut, map->dropped.places[i]);
    map->dropped.count = 0;
    map->epoch++;
    map->cutting = true;
}

void sdb__map_encode_chunk(const struct map *map, size_t index, uint8_t *to)
{
    const struct map_chunk *chunk = &map->chunks[index];
    const struct map_entry *entries = chunk->before ? chunk->before : chunk->entries;

    for (uint32_t i = 0; i < map->per_chunk; i++) {
        put_u64(to + i * MAP_ENTRY_SIZE, entries[i].place);
        put_u64(to + i * MAP_ENTRY_SIZE + 8, entries[i].checksum);
    }
    if (map->has_seals)
        memcpy(to + (size_t)map->per_chunk * MAP_ENTRY_SIZE, entries + map->per_chunk,
               map->per_chunk * sizeof(struct page_seal));
}

void sdb__map_retire(struct map *map, uint64_t place, bool pinned)
{
    if (!pinned) sdb__map_free_place(map, place);
    else run_list_add(map, &map->dropped_pinned, place);
}

/* Settles where a chunk or the directory stands, now that the checkpoint has ended. */
static void settle(struct map *map, struct map_entry *stored, struct map_entry *next,
                   bool durable, bool pinned)
{
    if (next->place && durable) {
        if (stored->place) sdb__map_retire(map, stored->place, pinned);
        *stored = *next;
    } else if (next->place) {
        sdb__map_free_place(map, next->place);
    }
    *next = (struct map_entry){0, 0};
}

void sdb__map_end(struct map *map, bool durable, bool pinned)
{
    map->cutting = false;
    map->copied = 0;
    (void)map_collect_pinned(map);
    for (size_t i = 0; i < map->count; i++) {
        struct map_chunk *chunk = &map->chunks[i];

        sdb__mem_free(map->allocator, chunk->before);
        chunk->before = NULL;
        if (durable) chunk->changed_cut = false;
        settle(map, &chunk->stored, &chunk->next, durable, pinned);
    }
    settle(map, &map->directory, &map->directory_next, durable, pinned);
    if (!durable) return; /* what was dropped waits for the next checkpoint */
    for (size_t i = 0; i < map->dropped_cut.count; i++)
        sdb__map_retire(map, map->dropped_cut.places[i], pinned);
    map->dropped_cut.count = 0;
}

void sdb__map_unpinned(struct map *map)
{
    for (size_t i = 0; i < map->dropped_pinned.count; i++)
        sdb__map_free_place(map, map->dropped_pinned.places[i]);
    map->dropped_pinned.count = 0;
}
