/* SPDX-License-Identifier: Apache-2.0 */
/*
 * salvage_directory.c: finds the chunks of the page map without their directory.
 *
 * A chunk is a run of valid addresses. Its index follows from the id of any page that it points to,
 * and if there is such a page, the chunk may have one bad sector. A chunk of only extents, or an
 * empty one, is a candidate for every index. Candidates are ranked by how well they agree with what
 * the pages that are known so far reference.
 */
#include <stdlib.h>

#include "engine/base/status.h"
#include "engine/pager/stored.h"
#include "index/kv/salvage/salvage_rebuild.h"

enum { CHUNK_IMAGES_MAX = 65536, CANDIDATES_MAX = 32, BLANK_CANDIDATES = 4, BAD_SECTORS_MAX = 1 };

/* ---- the scan ----------------------------------------------------------------------------- */

static bool has_only_addresses(const struct salvage *s, const uint8_t *sector)
{
    for (uint64_t i = 0; i < SPACE_BLOCK / MAP_ENTRY_SIZE; i++) {
        const struct map_entry entry = stored_entry(sector, i);

        if (entry.place ? !sdb__salvage_is_address(s, entry.place) : entry.checksum != 0)
            return false;
    }
    return true;
}

/* Zeroes the sectors in `size` bytes of s->map->chunk with invalid entries, and counts them. */
static unsigned clear_bad_sectors(struct salvage *s, size_t size)
{
    unsigned count = 0;

    for (uint8_t *at = s->map->chunk; at < s->map->chunk + size; at += SPACE_BLOCK) {
        if (has_only_addresses(s, at)) continue;
        memset(at, 0, SPACE_BLOCK);
        count++;
    }
    return count;
}

/* Reads the page of entry `slot` of s->map->chunk. *out_id is 0 if it cannot be decoded. */
static sdb_status read_page_id(struct salvage *s, uint64_t slot, uint64_t *out_id)
{
    const struct map_entry entry = stored_entry(s->map->chunk, slot);
    const struct node n = {sdb__pack_room_page(s->room, 1), s->superblock.page_size};
    sdb_status status = SDB_OK;

    TRY(sdb__salvage_read_stored(s, entry, n.data));
    if (s->seals) {
        const struct page_seal seal = stored_seal(s, s->map->chunk, slot);

        status = sdb__stored_open_page(s->file, 0, &seal, n.data, (size_t)place_bytes(entry.place));
    }
    if (status == SDB_OK) status = sdb__salvage_decode(s, entry.place, n.data);
    *out_id = status == SDB_OK ? node_id(n) : 0;
    return status == SDB_CORRUPT ? SDB_OK : status;
}

/* Sets the index and the failures. SDB_CORRUPT: s->map->chunk starts in the middle of a chunk. */
static sdb_status identify_chunk(struct salvage *s, struct chunk_image *image)
{
    const struct salvage_map *map = s->map;

    for (uint64_t slot = 0; slot < map->per_chunk; slot++) {
        const uint64_t place = stored_entry(map->chunk, slot).place;
        uint64_t id = 0;
        sdb_status status = SDB_OK;

        if (place_is_page(place)) status = read_page_id(s, slot, &id);
        if (status != SDB_CORRUPT) TRY(status);
        if (id && id % map->per_chunk != slot) return SDB_CORRUPT;
        if (id) image->index = id / map->per_chunk;
        image->failures += status == SDB_CORRUPT ||
                           (place && !id && sdb__blocks_has(&map->used, place_first(place)));
    }
    return SDB_OK;
}

static sdb_status check_first_sectors(struct salvage *s, uint64_t block)
{
    const size_t size = (size_t)(BAD_SECTORS_MAX + 1) * SPACE_BLOCK;

    TRY(sdb__salvage_read_raw(s, block * SPACE_BLOCK, s->map->chunk, size));
    return clear_bad_sectors(s, size) > BAD_SECTORS_MAX ? SDB_CORRUPT : SDB_OK;
}

/* Reads an image into s->map->chunk, and identifies it. SDB_CORRUPT: it is no usable chunk. */
static sdb_status read_image(struct salvage *s, struct chunk_image *image)
{
    const uint64_t place = image->entry.place;
    const size_t size = s->superblock.page_size;
    unsigned bad_sectors;

    TRY(s->seals ? sdb__salvage_chunk_seal(s, place, &image->seal)
                 : check_first_sectors(s, place_first(place)));
    TRY(sdb__salvage_read_entries(s, place, s->map->chunk));
    bad_sectors = clear_bad_sectors(s, size);
    image->is_blank = salvage_is_blank(s->map->chunk, size);
    /* Only a checksum can choose a blank image, and an encrypted map has none. */
    if (bad_sectors > BAD_SECTORS_MAX || (image->is_blank && (bad_sectors || s->seals)))
        return SDB_CORRUPT;
    if (s->seals) { /* only now is the search for a lost nonce worth its cost */
        TRY(sdb__salvage_read_chunk(s, place, s->map->chunk));
        bad_sectors = clear_bad_sectors(s, size);
    }
    TRY(identify_chunk(s, image));
    return bad_sectors && image->index == CHUNK_INDEX_UNKNOWN ? SDB_CORRUPT : SDB_OK;
}

static sdb_status try_chunk(struct salvage *s, uint64_t block)
{
    struct salvage_map *map = s->map;
    struct chunk_image image = {{place_pack(block, map->chunk_blocks, PLACE_EXTENT), 0},
                                .index = CHUNK_INDEX_UNKNOWN};

    if (map->image_count == CHUNK_IMAGES_MAX || !sdb__salvage_is_unused(s, image.entry.place))
        return SDB_CORRUPT;
    TRY(read_image(s, &image));
    if (image.index != CHUNK_INDEX_UNKNOWN || s->seals) {
        TRY(sdb__salvage_note_remains(s, image.entry.place));
    } else if (image.is_blank) {
        if (block < map->blank_end || block % SPACE_WHOLE) return SDB_CORRUPT;
        map->blank_end = block + map->chunk_blocks;
    }
    if (!s->seals) image.entry.checksum = sdb__digest(map->chunk, map->chunk_bytes, 0);
    TRY(sdb__mem_reserve(s->options.allocator, &map->images, &map->image_capacity,
                         map->image_count + 1, sizeof image));
    map->images[map->image_count++] = image;
    return SDB_OK;
}

/* An older directory is assumed to be as long as the current one, if it is encrypted. */
static sdb_status try_old_directory(struct salvage *s, uint64_t block)
{
    struct salvage_map *map = s->map;
    const uint64_t place = place_pack(
        block, s->seals ? place_blocks(s->superblock.directory_place) : 1, PLACE_EXTENT);
    const size_t listed = map->listed_count;
    size_t size = SPACE_BLOCK;

    if (!sdb__salvage_is_unused(s, place)) return SDB_CORRUPT;
    if (s->seals) {
        size = s->superblock.chunks * MAP_ENTRY_SIZE;
        if (size > map->chunk_bytes) size = map->chunk_bytes;
        TRY(sdb__salvage_decrypt_run(s, place, NONCE_DISTANCE_NONE, map->chunk, size));
    } else {
        TRY(sdb__salvage_read_raw(s, place_offset(place), map->chunk, size));
    }
    for (size_t i = 0; i < size / MAP_ENTRY_SIZE && map->listed_count < CHUNK_IMAGES_MAX; i++) {
        const uint64_t chunk = stored_entry(map->chunk, i).place;

        if (place_kind(chunk) != PLACE_EXTENT || place_blocks(chunk) != map->chunk_blocks ||
            !sdb__salvage_is_address(s, chunk))
            break;
        TRY(sdb__mem_reserve(s->options.allocator, &map->listed, &map->listed_capacity,
                             map->listed_count + 1, sizeof chunk));
        map->listed[map->listed_count++] = chunk;
    }
    return map->listed_count > listed ? sdb__salvage_note_remains(s, place) : SDB_CORRUPT;
}

sdb_status sdb__salvage_try_map(struct salvage *s, uint64_t block)
{
    const sdb_status status = try_chunk(s, block);

    return status == SDB_CORRUPT ? try_old_directory(s, block) : status;
}

/* ---- choosing among the images ------------------------------------------------------------ */

struct candidate {
    const struct chunk_image *image;
    uint64_t mismatches; /* ids that it has and nothing references, or the reverse */
    bool is_outdated;    /* it has pages, and nothing references any of them */
};

/* A chunk whose address is lost. */
struct lost_chunk {
    uint64_t index, old_place; /* the latter is the previous guess */
    struct candidate candidates[CANDIDATES_MAX]; /* the likeliest first; none is blank */
    unsigned count;
    bool is_likely_blank;
};

struct directory_search {
    struct salvage *s;
    struct lost_chunk *chunks;
    size_t count;
};

static sdb_status compare_with_references(struct salvage *s, uint64_t index, struct candidate *c)
{
    TRY(sdb__salvage_read_entries(s, c->image->entry.place, s->map->chunk));
    s->trial_bytes += s->map->chunk_bytes;
    c->is_outdated = c->image->index != CHUNK_INDEX_UNKNOWN;
    for (uint64_t slot = 0; slot < s->map->per_chunk; slot++) {
        const uint64_t place = stored_entry(s->map->chunk, slot).place;
        const uint64_t id = index * s->map->per_chunk + slot;
        const bool is_referenced = id < s->superblock.page_limit && s->ids[id].is_referenced;

        if (is_referenced && place_is_page(place)) c->is_outdated = false;
        c->mismatches += is_referenced != (place != 0) ||
                         (is_referenced && place_is_page(place) == (s->ids[id].extent_size != 0));
    }
    return SDB_OK;
}

/* Images that have referenced pages come first, and outdated ones last. */
static int candidate_class(const struct candidate *c)
{
    return c->is_outdated ? 2 : c->image->index == CHUNK_INDEX_UNKNOWN;
}

static bool is_likelier(const struct salvage *s, const struct candidate *left,
                        const struct candidate *right)
{
    const struct chunk_image *a = left->image, *b = right->image;
    const uint64_t directory = s->superblock.directory_place;
    const int age = s->seals ? sdb__salvage_compare_seals(&a->seal, &b->seal) : 0;

    if (candidate_class(left) != candidate_class(right))
        return candidate_class(left) < candidate_class(right);
    if (a->index == CHUNK_INDEX_UNKNOWN && left->mismatches != right->mismatches)
        return left->mismatches < right->mismatches;
    if (age) return age > 0;
    if (a->failures != b->failures) return a->failures < b->failures;
    if (is_aligned(a->entry.place) != is_aligned(b->entry.place)) return is_aligned(a->entry.place);
    if (a->is_listed != b->is_listed) return b->is_listed;
    return blocks_before(s, a->entry.place, directory) <
           blocks_before(s, b->entry.place, directory);
}

static sdb_status list_candidates(struct salvage *s, struct lost_chunk *chunk)
{
    uint64_t referenced = 0;

    for (uint64_t id = chunk->index * s->map->per_chunk; id < chunk_end_id(s, chunk->index); id++)
        referenced += s->ids[id].is_referenced;
    for (size_t i = 0; i < s->map->image_count; i++) {
        struct candidate c = {.image = &s->map->images[i]};
        const bool is_unindexed = c.image->index == CHUNK_INDEX_UNKNOWN;
        unsigned at = chunk->count;

        if (is_unindexed ? c.image->is_blank || c.image->failures || !referenced ||
                               s->trial_bytes >= TRIAL_BYTES_MAX
                         : c.image->index != chunk->index)
            continue;
        TRY(compare_with_references(s, chunk->index, &c));
        if (is_unindexed && c.mismatches >= referenced) continue; /* a blank one fits as well */
        if (chunk->count < CANDIDATES_MAX) chunk->count++;
        for (; at && is_likelier(s, &c, &chunk->candidates[at - 1]); at--)
            if (at < CANDIDATES_MAX) chunk->candidates[at] = chunk->candidates[at - 1];
        if (at < CANDIDATES_MAX) chunk->candidates[at] = c;
    }
    chunk->is_likely_blank =
        !chunk->count || (chunk->candidates[0].is_outdated && s->map->has_guessed_chunks);
    return SDB_OK;
}

static int compare_places(const void *left, const void *right)
{
    const uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;

    return (a > b) - (a < b);
}

static void mark_listed_images(struct salvage_map *map)
{
    if (!map->listed_count) return;
    qsort(map->listed, map->listed_count, sizeof *map->listed, compare_places);
    for (size_t i = 0; i < map->image_count; i++)
        map->images[i].is_listed = bsearch(&map->images[i].entry.place, map->listed,
                                           map->listed_count, sizeof *map->listed, compare_places);
}

/* An image of unknown index serves one chunk only. */
static bool is_taken(const struct directory_search *d, size_t slot, const struct chunk_image *image)
{
    for (size_t i = 0; i < slot && image->index == CHUNK_INDEX_UNKNOWN; i++)
        if (stored_entry(d->s->map->directory, d->chunks[i].index).place == image->entry.place)
            return true;
    return false;
}

/* Chunks are written in order, so the blank images after the previous chunk come first. */
static const struct chunk_image *next_blank(struct salvage *s, uint64_t index, unsigned skipped)
{
    const struct salvage_map *map = s->map;
    const uint64_t after = index ? place_first(stored_entry(map->directory, index - 1).place) : 0;

    s->trial_bytes += map->image_count * sizeof *map->images;
    for (size_t i = 0; i < 2 * map->image_count; i++) {
        const struct chunk_image *image = &map->images[i % map->image_count];

        if (image->is_blank &&
            (place_first(image->entry.place) > after) == (i < map->image_count) && !skipped--)
            return image;
    }
    return NULL;
}

static sdb_status choose_image(void *context, size_t slot, unsigned rank)
{
    const struct directory_search *d = context;
    const struct lost_chunk *chunk = &d->chunks[slot];
    const struct chunk_image *image = NULL;
    unsigned seen = 0;

    for (unsigned i = 0; chunk->is_likely_blank && i < BLANK_CANDIDATES && seen <= rank; i++)
        seen += (image = next_blank(d->s, chunk->index, i)) != NULL;
    for (unsigned i = 0; i < chunk->count && seen <= rank; i++) {
        image = chunk->candidates[i].image;
        seen += !is_taken(d, slot, image);
    }
    if (seen <= rank && rank) return SDB_END;
    store_entry(d->s->map->directory, chunk->index, seen ? image->entry : (struct map_entry){0, 0});
    return SDB_OK;
}

/*
 * The image to use without a confirmation. One of unknown index could be that of another chunk,
 * whose extents would be wrong values. So it must be the only one that agrees with all references.
 */
static const struct chunk_image *usable_guess(const struct directory_search *d,
                                              const struct lost_chunk *chunk)
{
    const struct candidate *first = &chunk->candidates[0];

    if (chunk->is_likely_blank) return NULL;
    if (first->image->index != CHUNK_INDEX_UNKNOWN) return first->image;
    for (const struct lost_chunk *other = d->chunks; other < d->chunks + d->count; other++)
        for (const struct candidate *c = other->candidates; c < other->candidates + other->count;
             c++)
            if (c != first && !c->mismatches && (other == chunk || c->image == first->image))
                return NULL;
    return first->mismatches ? NULL : first->image;
}

static sdb_status take_guess(struct salvage *s, uint64_t index, const struct chunk_image *image,
                             uint64_t old_place)
{
    struct salvage_map *map = s->map;

    store_entry(map->directory, index, image ? image->entry : (struct map_entry){0, 0});
    if (image ? map->states[index] == MAP_CHUNK_GUESSED && image->entry.place == old_place
              : map->states[index] == MAP_CHUNK_MISSING)
        return SDB_OK;
    memset(map->chunk, 0, map->chunk_bytes);
    if (image) TRY(sdb__salvage_read_chunk(s, image->entry.place, map->chunk));
    return sdb__salvage_take_chunk(s, index, image ? MAP_CHUNK_GUESSED : MAP_CHUNK_MISSING);
}

static sdb_status choose_images(struct directory_search *d)
{
    struct salvage *s = d->s;
    struct salvage_map *map = s->map;
    const struct table_search search = {map->directory, s->superblock.chunks * MAP_ENTRY_SIZE,
                                        d->count, s->superblock.directory_checksum, choose_image,
                                        d};
    const sdb_status status = s->seals ? SDB_END : sdb__salvage_search(s, &search);

    if (status != SDB_END) TRY(status);
    if (status == SDB_OK) map->has_bad_directory = false;
    for (const struct lost_chunk *chunk = d->chunks; chunk < d->chunks + d->count; chunk++) {
        if (status == SDB_END) {
            TRY(take_guess(s, chunk->index, usable_guess(d, chunk), chunk->old_place));
            continue;
        }
        TRY(sdb__salvage_read_chunk(s, stored_entry(map->directory, chunk->index).place,
                                    map->chunk));
        (void)clear_bad_sectors(s, s->superblock.page_size); /* as when its checksum was taken */
        TRY(sdb__salvage_take_chunk(s, chunk->index, MAP_CHUNK_SOUND));
    }
    return SDB_OK;
}

sdb_status sdb__salvage_rebuild_directory(struct salvage *s)
{
    struct directory_search d = {.s = s};
    sdb_status status = SDB_OK;

    d.chunks = sdb__mem_zalloc(s->options.allocator, s->map->unsound, sizeof *d.chunks);
    if (!d.chunks) return SDB_NOMEM;
    mark_listed_images(s->map);
    for (uint64_t index = 0; index < s->superblock.chunks && status == SDB_OK; index++) {
        if (s->map->states[index] <= MAP_CHUNK_DAMAGED) continue;
        d.chunks[d.count].index = index;
        d.chunks[d.count].old_place = stored_entry(s->map->directory, index).place;
        status = list_candidates(s, &d.chunks[d.count++]);
    }
    s->map->has_guessed_chunks = true;
    if (d.count && status == SDB_OK) status = choose_images(&d);
    sdb__mem_free(s->options.allocator, d.chunks);
    return status;
}
