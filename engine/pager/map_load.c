/* SPDX-License-Identifier: Apache-2.0 */
/*
 * map_load.c
 *
 * Idea: one reader of the stored map serves opening (stop at the first damage) and checking (tell
 * all).
 * Invariants: I1 after a load, every entry's run lies within the file's blocks and overlaps no
 * other.
 *   I2 memory and reads are bounded by the size of the file, whatever a forged superblock says.
 * Costs: one read of page_size bytes for each page_size / 16 pages.
 * Not here: what the pages contain.
 */
#include "engine/pager/map.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/pager/stored.h"

struct loader {
    struct map *map;
    struct io_queue *queue;
    struct io_file *file;
    const struct superblock *superblock;
    map_problem_fn problem;
    void *context;
    uint64_t file_blocks; /* the last one may be there in part: an extent's end */
    uint64_t beyond;      /* pages and extents that the file is too short for */
};

/* Reports damage: SDB_CORRUPT when the load must stop there, SDB_OK when it goes on. */
static sdb_status complain(struct loader *l, const char *format, unsigned long long a,
                           unsigned long long b)
{
    char text[200];

    /* The formats are this file's own literals, with two %llu each. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    (void)snprintf(text, sizeof text, format, a, b);
#pragma GCC diagnostic pop
    if (l->problem && l->problem(l->context, text)) return SDB_OK;
    return FAIL(SDB_CORRUPT, "%s: %s", sdb__io_path(l->file), text);
}

/*
 * Reads `bytes` bytes from a place of the map's own and verifies them. *out_good says whether they
 * can be used.
 */
static sdb_status read_verified(struct loader *l, struct map_entry at, uint8_t *to, size_t bytes,
                                const char *what, uint64_t index, bool *out_good)
{
    char format[160];
    sdb_status status = SDB_CORRUPT;

    *out_good = false;
    if (map_is_inside(l->superblock, at.place) && place_blocks(at.place) * SPACE_BLOCK >= bytes &&
        place_first(at.place) + place_blocks(at.place) <= l->file_blocks) {
        status = sdb__space_claim(&l->map->space, place_first(at.place), place_blocks(at.place));
        if (status == SDB_NOMEM) return status;
        if (status == SDB_OK) status = sdb__stored_read(l->queue, l->file, at, to, bytes);
        if (status == SDB_IO || status == SDB_NOMEM) return status;
    }
    if (status == SDB_OK) {
        *out_good = true;
        return SDB_OK;
    }
    (void)snprintf(format, sizeof format,
                   "page map: %s %%llu at byte %%llu is corrupt: restore a backup", what);
    return complain(l, format, (unsigned long long)index,
                    (unsigned long long)place_offset(at.place));
}

bool sdb__map_place_is_valid(const struct superblock *superblock, uint64_t id, uint64_t place)
{
    const uint64_t page_blocks = superblock->page_size / SPACE_BLOCK;

    if (!map_is_inside(superblock, place) || id >= superblock->page_limit || id == 0) return false;
    if (place_kind(place) == PLACE_PACKED)
        return place_blocks(place) < page_blocks && (superblock->features & FEATURE_PACKING);
    if (place_is_packed_extent(place)) return superblock->features & FEATURE_COMPRESSED_VALUES;
    return place_kind(place) == PLACE_EXTENT || place_blocks(place) == page_blocks;
}

/* Takes over one entry of chunk bytes. */
static sdb_status take_entry(struct loader *l, uint64_t id, struct map_entry entry,
                             struct map_entry *out)
{
    if (entry.place == 0) return SDB_OK;
    if (!sdb__map_place_is_valid(l->superblock, id, entry.place))
        return complain(l, "page map: page %llu has an invalid address %#llx", id, entry.place);
    if (place_first(entry.place) + place_blocks(entry.place) > l->file_blocks) {
        l->beyond++;
        return SDB_OK;
    }
    *out = entry;
    map_count(l->map, entry.place, 1);
    return SDB_OK;
}

/* Most pages follow the one before in the file, and then only their end needs a check. */
static sdb_status take_entries(struct loader *l, const uint8_t *bytes, uint64_t first_id,
                               struct map_entry *out)
{
    const struct superblock *s = l->superblock;
    const uint64_t page_blocks = s->page_size / SPACE_BLOCK, page_limit = s->page_limit;
    const uint64_t end = s->end_block < l->file_blocks ? s->end_block : l->file_blocks;
    const uint32_t count = l->map->per_chunk;
    uint64_t adjacent = 0; /* the place after that of the previous entry, if that is a whole page */

    for (uint32_t i = 0; i < count; i++) {
        const uint8_t *at = bytes + i * MAP_ENTRY_SIZE;
        const struct map_entry entry = {get_u64(at), get_u64(at + 8)};

        if (adjacent && entry.place == adjacent && place_first(adjacent) + page_blocks <= end &&
            first_id + i < page_limit) {
            out[i] = entry;
            l->map->pages++;
            adjacent += page_blocks;
            continue;
        }
        TRY(take_entry(l, first_id + i, entry, &out[i]));
        adjacent = out[i].place && place_kind(entry.place) == PLACE_PAGE ? entry.place + page_blocks
                                                                         : 0;
    }
    return SDB_OK;
}

/* Claims the blocks of `count` entries that lie one after another, up to block `end`. */
static sdb_status claim_entries(struct loader *l, struct map_entry *entries, uint64_t first_id,
                                uint32_t count, uint64_t end)
{
    const uint64_t first = place_first(entries->place);
    const sdb_status status = sdb__space_claim(&l->map->space, first, end - first);

    if (status != SDB_CORRUPT) return status;
    if (count == 1) {
        map_count(l->map, entries->place, -1);
        *entries = (struct map_entry){0};
        return complain(l, "page map: page %llu at block %llu overlaps other data", first_id,
                        first);
    }
    for (uint32_t i = 0; i < count; i++)
        TRY(claim_entries(l, &entries[i], first_id + i, 1,
                          place_first(entries[i].place) + place_blocks(entries[i].place)));
    return SDB_OK;
}

/* Pages are mostly stored in the order of their ids, so one claim covers many of them. */
static sdb_status claim_chunk(struct loader *l, struct map_entry *entries, uint64_t first_id)
{
    const uint32_t count = l->map->per_chunk;

    for (uint32_t from = 0, to; from < count; from = to) {
        uint64_t end = place_first(entries[from].place);

        for (to = from; to < count && entries[to].place && place_first(entries[to].place) == end;)
            end += place_blocks(entries[to++].place);
        if (to > from) TRY(claim_entries(l, &entries[from], first_id + from, to - from, end));
        else to++;
    }
    return SDB_OK;
}

static sdb_status load_chunk(struct loader *l, size_t index, uint8_t *bytes)
{
    struct map_chunk *chunk = &l->map->chunks[index];
    const size_t entries = map_chunk_bytes(l->map->per_chunk, false);
    const size_t size = map_chunk_bytes(l->map->per_chunk, sdb__io_cipher(l->file));
    bool good;

    TRY(read_verified(l, chunk->stored, bytes, size, "chunk", index, &good));
    if (good) memcpy(chunk->entries + l->map->per_chunk, bytes + entries, size - entries);
    if (good) TRY(take_entries(l, bytes, index * (uint64_t)l->map->per_chunk, chunk->entries));
    return claim_chunk(l, chunk->entries, index * (uint64_t)l->map->per_chunk);
}

sdb_status sdb__map_load(struct map *map, struct io_queue *queue, struct io_file *file,
                         const struct superblock *superblock, map_problem_fn problem,
                         void *context)
{
    struct loader l = {map, queue, file, superblock, problem, context, 0, 0};
    size_t bytes = (size_t)superblock->chunks * MAP_ENTRY_SIZE;
    uint64_t file_bytes;
    uint8_t *directory = NULL, *chunk = NULL;
    sdb_status status;
    bool good;

    if (sdb__io_cipher(file))
        map->has_seals = true;
    else if (superblock->features & FEATURE_ENCRYPTED)
        return sdb__cipher_fail_mismatch(sdb__io_path(file), true);
    TRY(sdb__io_size(file, &file_bytes));
    l.file_blocks = (file_bytes + SPACE_BLOCK - 1) / SPACE_BLOCK;
    if (superblock->chunks > file_bytes / superblock->page_size)
        return complain(&l, "superblock: %llu page map chunks do not fit in a file of %llu bytes",
                        superblock->chunks, file_bytes);
    TRY(sdb__space_reach(&map->space, superblock->end_block < l.file_blocks ? superblock->end_block
                                                                           : l.file_blocks));
    map->directory = (struct map_entry){superblock->directory_place,
                                        superblock->directory_checksum};
    directory = sdb__mem_alloc(map->allocator, bytes);
    chunk = sdb__mem_alloc(map->allocator, map_chunk_bytes(map->per_chunk, map->has_seals));
    status = directory && chunk ? SDB_OK : SDB_NOMEM;
    if (status == SDB_OK)
        status = read_verified(&l, map->directory, directory, bytes, "directory", 0, &good);
    if (status == SDB_OK && good && superblock->page_limit)
        status = sdb__map_reach(map, superblock->page_limit - 1);
    for (size_t i = 0; status == SDB_OK && good && i < map->count; i++) {
        map->chunks[i].changed = false;
        map->chunks[i].stored.place = get_u64(directory + i * MAP_ENTRY_SIZE);
        map->chunks[i].stored.checksum = get_u64(directory + i * MAP_ENTRY_SIZE + 8);
        status = load_chunk(&l, i, chunk);
    }
    sdb__mem_free(map->allocator, directory);
    sdb__mem_free(map->allocator, chunk);
    if (status == SDB_OK && l.beyond)
        status = complain(&l,
                          "the file is truncated: it has %llu bytes, and %llu pages and large "
                          "values lie past its end; restore a backup",
                          file_bytes, l.beyond);
    return status;
}
