/* SPDX-License-Identifier: Apache-2.0 */
/*
 * salvage_entries.c: finds the pages and extents whose entries in a chunk of the map are lost.
 *
 * The candidates for a page are the images that carry its id. An extent carries nothing, and only
 * its size is known, from the cell that references it. Its candidates are the address in an older
 * version of the chunk, and the unused blocks after the extent with the previous id. A compressed
 * one is recognized there by its table of pieces, unless the file is encrypted.
 */
#include <assert.h>

#include "engine/base/status.h"
#include "engine/pager/value_codec.h"
#include "index/kv/core/database.h"
#include "index/kv/salvage/salvage_rebuild.h"
#include "index/kv/salvage/salvage_value.h"

enum { PAGE_CANDIDATES_MAX = 16, EXTENT_CANDIDATES_MAX = 16 };
enum { READ_COST_FACTOR = 8, BLOCK_COST_BYTES = 16 }; /* in bytes hashed, for the budget */

/* A referenced id whose entry is lost. */
struct lost_entry {
    uint64_t id;
    struct map_entry known[PAGE_CANDIDATES_MAX]; /* images, or entries of older chunks */
    unsigned count;
};

struct chunk_search {
    struct salvage *s;
    uint64_t index;
    enum guess_order order;
    struct old_chunks old;
    struct lost_entry *lost;
    size_t count;
    struct buffer extent;
};

/* ---- older versions of the chunk ---------------------------------------------------------- */

/* The number of entries in which `chunk` agrees with what is left of the current one. */
static uint64_t similarity(const struct chunk_search *c, const uint8_t *chunk)
{
    const struct salvage *s = c->s;
    uint64_t equal = 0;

    for (uint64_t id = c->index * s->map->per_chunk; id < chunk_end_id(s, c->index); id++) {
        const struct map_entry entry = stored_entry(chunk, id % s->map->per_chunk);

        equal += !s->ids[id].is_lost && entry.place == s->ids[id].entry.place &&
                 entry.checksum == s->ids[id].entry.checksum;
    }
    return equal;
}

static sdb_status load_old_chunks(struct chunk_search *c)
{
    const struct salvage_map *map = c->s->map;
    uint64_t scores[OLD_CHUNKS_MAX + 1];

    c->old.data = sdb__mem_alloc(c->s->options.allocator, (OLD_CHUNKS_MAX + 1) * map->chunk_bytes);
    if (!c->old.data) return SDB_NOMEM;
    for (size_t i = 0; i < map->image_count; i++) {
        size_t at = c->old.count;
        uint64_t score;

        if (map->images[i].index != c->index ||
            map->images[i].entry.place == stored_entry(map->directory, c->index).place)
            continue;
        TRY(sdb__salvage_read_chunk(c->s, map->images[i].entry.place, map->chunk));
        score = similarity(c, map->chunk);
        for (; at && scores[at - 1] < score; at--) {
            scores[at] = scores[at - 1];
            memcpy(c->old.data + at * map->chunk_bytes, c->old.data + (at - 1) * map->chunk_bytes,
                   map->chunk_bytes);
        }
        scores[at] = score;
        memcpy(c->old.data + at * map->chunk_bytes, map->chunk, map->chunk_bytes);
        if (c->old.count < OLD_CHUNKS_MAX) c->old.count++;
    }
    return SDB_OK;
}

static struct map_entry old_entry(const struct chunk_search *c, size_t version, uint64_t id)
{
    return stored_entry(c->old.data + version * c->s->map->chunk_bytes, id % c->s->map->per_chunk);
}

/* ---- pages -------------------------------------------------------------------------------- */

/* Lower is likelier. */
static uint64_t rank_image(const struct chunk_search *c, uint64_t id, struct map_entry image)
{
    const uint64_t chunk = stored_entry(c->s->map->directory, c->index).place;
    uint64_t version = 0;

    while (version < c->old.count && old_entry(c, version, id).checksum != image.checksum)
        version++;
    if (c->order == GUESS_NEAREST) version = 0;
    if (c->order == GUESS_CHANGED) version = version == c->old.count ? 0 : version + 1;
    return version << 40 |
           blocks_before(c->s, image.place, chunk ? chunk : c->s->superblock.directory_place);
}

static sdb_status list_images(const struct chunk_search *c, struct lost_entry *lost)
{
    struct salvage_pages images;

    TRY(sdb__salvage_images(c->s, lost->id, &images));
    for (size_t i = 0; i < images.count; i++) {
        const struct map_entry image = images.items[i].entry;
        const uint64_t rank = rank_image(c, lost->id, image);
        unsigned at = lost->count;

        if (images.items[i].tree != c->s->ids[lost->id].tree) continue;
        if (lost->count < PAGE_CANDIDATES_MAX) lost->count++;
        for (; at && rank < rank_image(c, lost->id, lost->known[at - 1]); at--)
            if (at < PAGE_CANDIDATES_MAX) lost->known[at] = lost->known[at - 1];
        if (at < PAGE_CANDIDATES_MAX) lost->known[at] = image;
    }
    return SDB_OK;
}

/* ---- extents ------------------------------------------------------------------------------ */

static sdb_status read_candidate(struct chunk_search *c, uint64_t id, struct map_entry *entry)
{
    uint64_t length = c->s->ids[id].extent_size;

    if (place_is_packed_extent(entry->place)) {
        const sdb_status status =
            sdb__salvage_value_length(c->s, place_first(entry->place), length, &length);

        entry->checksum = 0;
        if (status != SDB_OK) return status == SDB_CORRUPT ? SDB_OK : status;
    }
    const size_t size = (size_t)length;

    TRY(sdb__buffer_reserve(c->s->options.allocator, &c->extent, size));
    TRY(sdb__salvage_read_raw(c->s, place_offset(entry->place), c->extent.data, size));
    c->s->trial_bytes += (uint64_t)READ_COST_FACTOR * size;
    entry->checksum = sdb__digest(c->extent.data, size, 0);
    return SDB_OK;
}

static sdb_status list_old_extents(struct chunk_search *c, struct lost_entry *lost)
{
    for (size_t version = 0; version < c->old.count; version++) {
        const struct map_entry old = old_entry(c, version, lost->id);
        struct map_entry found = old;

        if (!place_fits_value(c->s->file, old.place, c->s->ids[lost->id].extent_size) ||
            !sdb__salvage_is_unused(c->s, old.place) ||
            (lost->count && lost->known[lost->count - 1].place == old.place))
            continue;
        if (!c->s->seals) TRY(read_candidate(c, lost->id, &found));
        if (found.checksum == old.checksum) lost->known[lost->count++] = old;
    }
    return SDB_OK;
}

/* SDB_CORRUPT: the blocks show that they are not the extent. Only some extents have a mark. */
static sdb_status check_mark(struct salvage *s, uint64_t id, uint64_t place)
{
    struct page_seal seal;
    uint8_t start[4];

    if (s->seals) return sdb__salvage_run_seal(s, place, &seal);
    if (s->ids[id].tree != CATALOG_TREE) return SDB_OK;
    TRY(sdb__salvage_read_raw(s, place_offset(place), start, sizeof start));
    return get_u32(start) == SALVAGE_DICTIONARY_MAGIC ? SDB_OK : SDB_CORRUPT;
}

static uint64_t end_of_previous_extent(const struct salvage *s, uint64_t id)
{
    for (uint64_t back = 1; back < id && back <= s->map->per_chunk; back++) {
        const uint64_t place = s->ids[id - back].entry.place;

        if (place_is_extent(place)) return place_first(place) + place_blocks(place);
    }
    return 0;
}

static bool may_have_compressed_values(const struct salvage *s)
{
    return s->superblock.features & FEATURE_COMPRESSED_VALUES;
}

/* The address that the extent would have if it began at `block`. */
static sdb_status guess_address(struct salvage *s, uint64_t id, uint64_t block, uint64_t *out_place)
{
    const uint64_t length = s->ids[id].extent_size;
    uint64_t stored = 0;
    sdb_status status = SDB_CORRUPT;

    if (may_have_compressed_values(s) && !s->seals &&
        sdb__salvage_is_unused(s, place_pack(block, 1, PLACE_EXTENT))) {
        s->trial_bytes += (uint64_t)READ_COST_FACTOR * SPACE_BLOCK;
        status = sdb__salvage_value_length(s, block, length, &stored);
    }
    if (status != SDB_CORRUPT) TRY(status);
    *out_place = place_pack(block, stored_blocks(s->file, status == SDB_OK ? stored : length),
                            status == SDB_OK ? PLACE_PACKED_EXTENT : PLACE_EXTENT);
    return SDB_OK;
}

/* Finds what the allocator would choose after passing over `skipped` fits. SDB_END: nothing. */
static sdb_status find_fit(const struct chunk_search *c, uint64_t id, unsigned skipped,
                           uint64_t *out_place)
{
    struct salvage *s = c->s;
    const uint64_t start = end_of_previous_extent(s, id), file_blocks = s->map->file_blocks;

    for (uint64_t step = 0; step < file_blocks && s->trial_bytes < TRIAL_BYTES_MAX; step++) {
        const uint64_t block = (start + step) % file_blocks;
        sdb_status status;

        s->trial_bytes += BLOCK_COST_BYTES;
        TRY(guess_address(s, id, block, out_place));
        if (!is_aligned(*out_place) && c->order != GUESS_UNCHANGED) continue;
        if (!sdb__salvage_is_unused(s, *out_place)) continue;
        status = check_mark(s, id, *out_place);
        if (status == SDB_CORRUPT) continue;
        if (status != SDB_OK || !skipped--) return status;
        step += place_blocks(*out_place) - 1;
    }
    return SDB_END;
}

static sdb_status find_extent(struct chunk_search *c, const struct lost_entry *lost, unsigned rank,
                              struct map_entry *out)
{
    const struct map_entry current = c->s->ids[lost->id].entry;
    const unsigned first_known = c->order == GUESS_NEAREST;

    if (rank >= first_known && rank - first_known < lost->count) {
        *out = lost->known[rank - first_known];
        return SDB_OK;
    }
    if (rank >= first_known) rank -= lost->count;
    if (rank >= EXTENT_CANDIDATES_MAX) return SDB_END;
    TRY(find_fit(c, lost->id, rank, &out->place));
    if (c->s->seals) return SDB_OK; /* its run id is lost, and stays 0 */
    out->checksum = current.checksum;
    return out->place == current.place ? SDB_OK : read_candidate(c, lost->id, out);
}

sdb_status sdb__salvage_read_unowned(struct salvage *s, uint64_t block, uint8_t *to, size_t size,
                                     uint64_t *out_place)
{
    const uint64_t blocks = stored_blocks(s->file, size);
    struct page_seal seal;

    TRY(sdb__salvage_mark_owned(s));
    TRY(sdb__salvage_progress(s, 0));
    for (uint64_t run = 0; block < s->map->file_blocks && s->trial_bytes < TRIAL_BYTES_MAX;
         block++) {
        sdb_status status;

        s->trial_bytes += BLOCK_COST_BYTES;
        run = sdb__blocks_has(&s->map->owned, block) ? 0 : run + 1;
        if (run < blocks) continue;
        *out_place = place_pack(block + 1 - blocks, blocks, PLACE_EXTENT);
        if (!is_aligned(*out_place)) continue;
        status = s->seals ? sdb__salvage_run_seal(s, *out_place, &seal) : SDB_OK;
        if (status == SDB_CORRUPT) continue;
        TRY(status);
        s->trial_bytes += size;
        return s->seals ? sdb__salvage_decrypt_run(s, *out_place, NONCE_DISTANCE_NONE, to, size)
                        : sdb__salvage_read_raw(s, place_offset(*out_place), to, size);
    }
    return SDB_END;
}

/* ---- the chunk ---------------------------------------------------------------------------- */

static sdb_status choose_entry(void *context, size_t slot, unsigned rank)
{
    struct chunk_search *c = context;
    const struct lost_entry *lost = &c->lost[slot];
    struct salvage_id *id = &c->s->ids[lost->id];
    struct map_entry entry = {0, 0};
    sdb_status status = SDB_END;

    assert(id->is_lost);
    if (id->extent_size) {
        status = find_extent(c, lost, rank, &entry);
    } else if (rank < lost->count) {
        entry = lost->known[rank];
        status = SDB_OK;
    }
    if (status != SDB_OK && (status != SDB_END || rank)) return status;
    if (status == SDB_END) entry = (struct map_entry){0, 0};
    if (entry.place != id->entry.place) id->is_intact = false;
    id->entry = entry;
    id->has_no_tag = c->s->seals && !entry.checksum;
    store_entry(c->s->map->chunk, lost->id % c->s->map->per_chunk, entry);
    return SDB_OK;
}

static sdb_status list_lost_entries(struct chunk_search *c)
{
    struct salvage *s = c->s;

    for (uint64_t id = c->index * s->map->per_chunk; id < chunk_end_id(s, c->index); id++) {
        const struct salvage_id *known = &s->ids[id];
        struct lost_entry *lost = &c->lost[c->count];

        if (!known->is_referenced || known->extent_size > SDB_VALUE_MAX ||
            (known->extent_size > s->file_bytes && !may_have_compressed_values(s)))
            continue;
        if (s->seals && !known->extent_size) {
            TRY(sdb__salvage_rebuild_sealed(s, id, &c->old));
        } else if (known->is_lost) {
            lost->id = id;
            TRY(known->extent_size ? list_old_extents(c, lost) : list_images(c, lost));
            c->count++;
        }
    }
    return SDB_OK;
}

static sdb_status choose_entries(struct chunk_search *c, bool is_search)
{
    struct salvage *s = c->s;
    struct salvage_map *map = s->map;

    TRY(load_old_chunks(c));
    TRY(list_lost_entries(c));
    if (is_search && map->states[c->index] == MAP_CHUNK_DAMAGED) {
        sdb_status status;

        sdb__salvage_encode_chunk(s, c->index);
        status = sdb__salvage_search(s, &(struct table_search){map->chunk, map->chunk_bytes,
            c->count, stored_entry(map->directory, c->index).checksum, choose_entry, c});
        if (status == SDB_OK) return sdb__salvage_take_chunk(s, c->index, MAP_CHUNK_SOUND);
        if (status != SDB_END) return status;
    }
    for (size_t slot = 0; slot < c->count; slot++) TRY(choose_entry(c, slot, 0));
    return SDB_OK;
}

sdb_status sdb__salvage_rebuild_chunk(struct salvage *s, uint64_t index, enum guess_order order,
                                      bool is_search)
{
    struct chunk_search c = {s, index, .order = order};
    sdb_status status;

    c.lost = sdb__mem_zalloc(s->options.allocator, s->map->per_chunk, sizeof *c.lost);
    status = c.lost ? choose_entries(&c, is_search) : SDB_NOMEM;
    sdb__buffer_done(s->options.allocator, &c.extent);
    sdb__mem_free(s->options.allocator, c.old.data);
    sdb__mem_free(s->options.allocator, c.lost);
    return status;
}
