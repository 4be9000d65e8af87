/* SPDX-License-Identifier: Apache-2.0 */
/*
 * salvage_rebuild.c: loads the page map of a damaged file, and runs the steps that rebuild it.
 *
 * Only referenced ids get a guess, and a guessed page references more ids, so guessing proceeds in
 * rounds. The search over combinations is limited discrepancy search (Harvey and Ginsberg, IJCAI
 * 1995): it tries those whose ranks add up to 0, then to 1, and so on.
 */
#include "index/kv/salvage/salvage_rebuild.h"

#include <assert.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/pager/stored.h"

enum {
    GUESS_ROUNDS_MAX = 256,       /* a long key is a chain of up to that many pages */
    SEARCH_BYTES_MAX = 256 << 20, /* that one search may hash */
    CHOICE_COST_BYTES = 256,      /* what a call of `choose` counts for at least */
    FIRST_DATA_BLOCK = SUPERBLOCK_SLOTS * SUPERBLOCK_SIZE / SPACE_BLOCK
};

/* ---- blocks ------------------------------------------------------------------------------- */

bool sdb__salvage_is_address(const struct salvage *s, uint64_t place)
{
    const uint64_t blocks = place_blocks(place), page = s->superblock.page_size / SPACE_BLOCK;
    const uint64_t end = s->superblock.end_block ? s->superblock.end_block : s->map->file_blocks;

    if (place_first(place) < FIRST_DATA_BLOCK || place_first(place) + blocks > end) return false;
    if (place_kind(place) == PLACE_PAGE) return blocks == page;
    if (place_is_packed_extent(place)) return s->superblock.features & FEATURE_COMPRESSED_VALUES;
    return place_kind(place) == PLACE_EXTENT || blocks < page;
}

bool sdb__salvage_is_unused(const struct salvage *s, uint64_t place)
{
    const uint64_t first = place_first(place), end = first + place_blocks(place);

    if (first < FIRST_DATA_BLOCK || end > s->map->file_blocks) return false;
    for (uint64_t block = first; block < end; block++)
        if (sdb__blocks_has(&s->map->used, block) || sdb__blocks_has(&s->map->remains, block))
            return false;
    return true;
}

static sdb_status add_blocks(struct salvage *s, struct block_set *set, uint64_t place)
{
    if (!place || place_first(place) + place_blocks(place) > s->map->file_blocks) return SDB_OK;
    return sdb__blocks_add(s->options.allocator, set, place_first(place), place_blocks(place));
}

sdb_status sdb__salvage_note_remains(struct salvage *s, uint64_t place)
{
    return add_blocks(s, &s->map->remains, place);
}

sdb_status sdb__salvage_begin_scan(struct salvage *s)
{
    struct salvage_map *map = s->map;

    sdb__blocks_done(s->options.allocator, &map->used);
    sdb__blocks_done(s->options.allocator, &map->remains);
    map->image_count = map->listed_count = 0;
    map->blank_end = 0;
    TRY(add_blocks(s, &map->used, s->superblock.directory_place));
    for (uint64_t index = 0; index < s->superblock.chunks; index++) {
        if (map->states[index] > MAP_CHUNK_DAMAGED) continue;
        TRY(add_blocks(s, &map->used, stored_entry(map->directory, index).place));
        for (uint64_t id = index * map->per_chunk; id < chunk_end_id(s, index); id++)
            if (!s->ids[id].is_lost) TRY(add_blocks(s, &map->used, s->ids[id].entry.place));
    }
    return SDB_OK;
}

sdb_status sdb__salvage_mark_owned(struct salvage *s)
{
    if (s->map->owned.end) return SDB_OK;
    for (uint64_t id = 1; id < s->superblock.page_limit; id++)
        if (place_is_page(s->ids[id].entry.place) ||
            (s->ids[id].is_visited && !s->ids[id].is_doubtful))
            TRY(add_blocks(s, &s->map->owned, s->ids[id].entry.place));
    return add_blocks(s, &s->map->owned, place_pack(0, FIRST_DATA_BLOCK, PLACE_EXTENT));
}

/* ---- chunks ------------------------------------------------------------------------------- */

sdb_status sdb__salvage_read_stored(struct salvage *s, struct map_entry entry, uint8_t *to)
{
    const size_t size = (size_t)place_bytes(entry.place);

    assert(size <= s->superblock.page_size);
    TRY(sdb__salvage_read_raw(s, place_offset(entry.place), to, size));
    return sdb__digest(to, size, 0) == entry.checksum ? SDB_OK : SDB_CORRUPT;
}

sdb_status sdb__salvage_read_chunk(struct salvage *s, uint64_t place, uint8_t *to)
{
    if (s->seals)
        return sdb__salvage_decrypt_run(s, place, NONCE_DISTANCE_MAX, to, s->map->chunk_bytes);
    return sdb__salvage_read_raw(s, place_offset(place), to, s->map->chunk_bytes);
}

sdb_status sdb__salvage_read_entries(struct salvage *s, uint64_t place, uint8_t *to)
{
    const size_t size = s->superblock.page_size;

    if (s->seals) return sdb__salvage_decrypt_run(s, place, NONCE_DISTANCE_NEXT, to, size);
    return sdb__salvage_read_raw(s, place_offset(place), to, size);
}

/* SDB_CORRUPT: an entry of s->map->chunk, which is not sound, cannot be used. */
static sdb_status verify_entry(struct salvage *s, uint64_t slot)
{
    const struct map_entry entry = stored_entry(s->map->chunk, slot);
    uint8_t *page;
    sdb_status status;

    if (!sdb__salvage_is_address(s, entry.place)) return SDB_CORRUPT;
    for (uint64_t other = 0; other < s->map->per_chunk; other++) /* as after a misdirected write */
        if (other != slot && stored_entry(s->map->chunk, other).place == entry.place)
            return SDB_CORRUPT;
    if (!place_is_page(entry.place)) return SDB_OK; /* its size is not known yet */
    page = sdb__mem_alloc(s->options.allocator, s->superblock.page_size);
    status = page ? sdb__salvage_read_stored(s, entry, page) : SDB_NOMEM;
    sdb__mem_free(s->options.allocator, page);
    return status;
}

sdb_status sdb__salvage_take_chunk(struct salvage *s, uint64_t index, enum chunk_state state)
{
    struct salvage_map *map = s->map;

    map->unsound -= map->states[index] != MAP_CHUNK_SOUND;
    map->unsound += state != MAP_CHUNK_SOUND;
    map->states[index] = state;
    for (uint64_t id = index * map->per_chunk; id < chunk_end_id(s, index); id++) {
        struct salvage_id *to = &s->ids[id];
        const struct map_entry entry = stored_entry(map->chunk, id % map->per_chunk);
        const sdb_status status =
            state == MAP_CHUNK_SOUND ? SDB_OK : verify_entry(s, id % map->per_chunk);

        if (status != SDB_CORRUPT) TRY(status);
        to->is_lost = status == SDB_CORRUPT;
        to->entry = to->is_lost ? (struct map_entry){0, 0} : entry;
        to->is_unmapped = state != MAP_CHUNK_SOUND;
        to->is_doubtful = to->is_lost || state == MAP_CHUNK_GUESSED;
        to->is_intact = to->is_tried = to->is_searched = to->has_no_tag = false;
        if (s->seals) s->seals[id] = stored_seal(s, map->chunk, id % map->per_chunk);
    }
    return SDB_OK;
}

void sdb__salvage_encode_chunk(struct salvage *s, uint64_t index)
{
    assert(!s->seals);
    memset(s->map->chunk, 0, s->map->chunk_bytes);
    for (uint64_t id = index * s->map->per_chunk; id < chunk_end_id(s, index); id++)
        store_entry(s->map->chunk, id % s->map->per_chunk, s->ids[id].entry);
}

static sdb_status load_stored_chunk(struct salvage *s, uint64_t index)
{
    struct salvage_map *map = s->map;
    struct salvage_id part = {.entry = stored_entry(map->directory, index)};
    sdb_status status;

    if (place_kind(part.entry.place) != PLACE_EXTENT ||
        place_blocks(part.entry.place) != map->chunk_blocks ||
        !sdb__salvage_is_address(s, part.entry.place)) {
        memset(map->chunk, 0, map->chunk_bytes);
        return sdb__salvage_take_chunk(s, index, MAP_CHUNK_MISSING);
    }
    status = sdb__salvage_read(s, &part, map->chunk, map->chunk_bytes);
    if (status == SDB_OK) return sdb__salvage_take_chunk(s, index, MAP_CHUNK_SOUND);
    if (status != SDB_CORRUPT) return status;
    TRY(sdb__salvage_read_chunk(s, part.entry.place, map->chunk));
    return sdb__salvage_take_chunk(s, index, MAP_CHUNK_DAMAGED);
}

sdb_status sdb__salvage_load_map(struct salvage *s, uint8_t *chunk)
{
    const struct superblock *super = &s->superblock;
    const size_t size = super->chunks * MAP_ENTRY_SIZE;
    struct salvage_id part = {.entry = {super->directory_place, super->directory_checksum}};
    struct salvage_map *map = sdb__mem_zalloc(s->options.allocator, 1, sizeof *map);
    sdb_status status;

    s->map = map;
    if (!map) return SDB_NOMEM;
    map->chunk = chunk;
    map->per_chunk = super->page_size / MAP_ENTRY_SIZE;
    map->chunk_bytes = map_chunk_bytes((uint32_t)map->per_chunk, s->seals);
    map->chunk_blocks = stored_blocks(s->file, map->chunk_bytes);
    map->file_blocks = (s->file_bytes + SPACE_BLOCK - 1) / SPACE_BLOCK;
    map->directory = sdb__arena_alloc(&s->arena, size);
    map->states = sdb__mem_zalloc(s->options.allocator, super->chunks, sizeof *map->states);
    if (!map->directory || !map->states) return SDB_NOMEM;
    status = sdb__salvage_read(s, &part, map->directory, size);
    if (status != SDB_CORRUPT) TRY(status);
    map->has_bad_directory = status == SDB_CORRUPT;
    if (map->has_bad_directory && s->seals)
        TRY(sdb__salvage_decrypt_run(s, super->directory_place, NONCE_DISTANCE_NONE,
                                     map->directory, size));
    for (uint64_t index = 0; index < super->chunks; index++) TRY(load_stored_chunk(s, index));
    for (uint64_t id = 0; id < super->page_limit; id++)
        if (place_is_page(s->ids[id].entry.place)) s->total += 2;
    return SDB_OK;
}

void sdb__salvage_free_map(struct salvage *s)
{
    if (!s->map) return;
    sdb__blocks_done(s->options.allocator, &s->map->used);
    sdb__blocks_done(s->options.allocator, &s->map->remains);
    sdb__blocks_done(s->options.allocator, &s->map->owned);
    sdb__mem_free(s->options.allocator, s->map->states);
    sdb__mem_free(s->options.allocator, s->map->images);
    sdb__mem_free(s->options.allocator, s->map->listed);
    sdb__mem_free(s->options.allocator, s->map);
}

/* ---- the search --------------------------------------------------------------------------- */

struct search_state {
    const struct table_search *search;
    unsigned *ranks;
    uint64_t limit;  /* of s->trial_bytes */
    uint64_t trials; /* combinations that were hashed */
};

/* Tries each combination whose ranks add up to `sum`. */
static sdb_status try_rank_sum(struct salvage *s, struct search_state *state, unsigned sum)
{
    const struct table_search *search = state->search;
    unsigned *ranks = state->ranks, left = sum;
    size_t slot = 0;

    ranks[0] = 0;
    while (!sum || s->trial_bytes < state->limit) {
        sdb_status status = SDB_END;

        s->trial_bytes += CHOICE_COST_BYTES;
        if (slot == search->slots && !left) {
            if (sdb__digest(search->table, search->size, 0) == search->checksum) return SDB_OK;
            s->trial_bytes += search->size;
            state->trials++;
            TRY(sdb__salvage_progress(s, 0));
        } else if (slot < search->slots && ranks[slot] <= left) {
            status = search->choose(search->context, slot, ranks[slot]);
        }
        if (status == SDB_OK) {
            left -= ranks[slot];
            ranks[++slot] = 0;
            continue;
        }
        if (status != SDB_END || !slot) return status;
        left += ranks[--slot]++;
    }
    return SDB_END;
}

sdb_status sdb__salvage_search(struct salvage *s, const struct table_search *search)
{
    struct search_state state = {search, .limit = s->trial_bytes + SEARCH_BYTES_MAX};
    sdb_status status = SDB_END;

    if (state.limit > TRIAL_BYTES_MAX) state.limit = TRIAL_BYTES_MAX;
    state.ranks = sdb__mem_zalloc(s->options.allocator, search->slots + 1, sizeof *state.ranks);
    if (!state.ranks) return SDB_NOMEM;
    for (unsigned sum = 0; status == SDB_END && (!sum || state.trials); sum++) {
        state.trials = 0;
        status = try_rank_sum(s, &state, sum);
    }
    sdb__mem_free(s->options.allocator, state.ranks);
    return status;
}

/* ---- the steps ---------------------------------------------------------------------------- */

static void forget_references(struct salvage *s)
{
    for (uint64_t id = 0; id < s->superblock.page_limit; id++) {
        s->ids[id].is_intact = s->ids[id].is_referenced = s->ids[id].may_be_inner = false;
        s->ids[id].extent_size = 0;
    }
}

/* Changes whenever a guess does. */
static uint64_t digest_guesses(const struct salvage *s)
{
    uint64_t digest = 0;

    for (uint64_t id = 0; id < s->superblock.page_limit; id++)
        if (s->ids[id].is_unmapped)
            digest += sdb__digest(&s->ids[id].entry, sizeof s->ids[id].entry, id) +
                      (s->seals ? sdb__digest(&s->seals[id], sizeof s->seals[id], id) : 0);
    return digest;
}

static sdb_status rebuild_chunks(struct salvage *s, enum guess_order order, bool is_search)
{
    for (uint64_t index = 0; index < s->superblock.chunks; index++)
        if (s->map->states[index] != MAP_CHUNK_SOUND)
            TRY(sdb__salvage_rebuild_chunk(s, index, order, is_search));
    return SDB_OK;
}

static sdb_status guess_entries(struct salvage *s, enum guess_order order,
                                sdb_status (*read_catalog)(struct salvage *s))
{
    forget_references(s);
    for (uint64_t id = 0; id < s->superblock.page_limit; id++)
        if (s->ids[id].is_lost) s->ids[id].entry = (struct map_entry){0, 0};
    for (unsigned round = 0; round < GUESS_ROUNDS_MAX && s->map->unsound; round++) {
        const uint64_t before = digest_guesses(s);

        TRY(read_catalog(s));
        if (!s->is_scanned) TRY(sdb__salvage_scan(s));
        TRY(sdb__salvage_rebuild_directory(s));
        TRY(rebuild_chunks(s, order, false));
        if (digest_guesses(s) == before) break;
    }
    return SDB_OK;
}

/* If both the directory and chunks were damaged, only the superblock can confirm the guesses. */
static sdb_status confirm_with_superblock(struct salvage *s)
{
    struct salvage_map *map = s->map;
    const size_t size = s->superblock.chunks * MAP_ENTRY_SIZE;
    uint8_t *directory = sdb__salvage_keep(s, map->directory, size);

    if (!directory) return SDB_NOMEM;
    for (uint64_t index = 0; index < s->superblock.chunks; index++) {
        if (map->states[index] == MAP_CHUNK_SOUND) continue;
        sdb__salvage_encode_chunk(s, index);
        put_u64(directory + index * MAP_ENTRY_SIZE + 8,
                sdb__digest(map->chunk, map->chunk_bytes, 0));
    }
    if (sdb__digest(directory, size, 0) != s->superblock.directory_checksum) return SDB_OK;
    for (uint64_t index = 0; index < s->superblock.chunks; index++) {
        if (map->states[index] == MAP_CHUNK_SOUND) continue;
        sdb__salvage_encode_chunk(s, index);
        TRY(sdb__salvage_take_chunk(s, index, MAP_CHUNK_SOUND));
    }
    return SDB_OK;
}

/*
 * Every id below the page limit has been in use. So a guessed chunk that ends with unused ids may
 * be an image from before they were allocated, and nothing that it leads to would show the loss.
 */
static sdb_status report_unaccounted_ids(struct salvage *s)
{
    uint64_t count = 0;
    char message[160];

    for (uint64_t index = 0; index < s->superblock.chunks; index++) {
        if (s->map->states[index] <= MAP_CHUNK_DAMAGED) continue;
        for (uint64_t end = chunk_end_id(s, index); end > 1 && end > index * s->map->per_chunk &&
                                                    !s->ids[end - 1].entry.place; end--)
            count++;
    }
    if (!count) return SDB_OK;
    (void)snprintf(message, sizeof message, "the page map that was found lacks %llu of %llu pages "
                   "and large values; unless they were free, their data is missing",
                   (unsigned long long)count, (unsigned long long)s->superblock.page_limit - 1);
    return sdb__salvage_report(s, (sdb_finding){SDB_FINDING_LOST, .message = message});
}

sdb_status sdb__salvage_rebuild_map(struct salvage *s,
                                    sdb_status (*read_catalog)(struct salvage *s))
{
    struct salvage_map *map = s->map;

    if (!map->unsound) return SDB_OK;
    s->is_rehearsal = true;
    for (unsigned order = 0; order < GUESS_ORDERS && map->unsound && !s->seals; order++) {
        TRY(guess_entries(s, (enum guess_order)order, read_catalog));
        TRY(rebuild_chunks(s, (enum guess_order)order, true));
        if (map->unsound && map->has_bad_directory) TRY(confirm_with_superblock(s));
    }
    if (map->unsound) TRY(guess_entries(s, GUESS_CHANGED, read_catalog));
    s->is_rehearsal = s->is_scanned = false;
    forget_references(s);
    TRY(report_unaccounted_ids(s));
    if (map->unsound)
        return sdb__salvage_report(s, (sdb_finding){SDB_FINDING_UNCERTAIN, .message =
            "the page map is damaged, and what was rebuilt of it could not be verified"});
    return sdb__salvage_report(s, (sdb_finding){SDB_FINDING_REPAIRED, .message =
        "the page map was damaged; it has been rebuilt, and matches its checksum"});
}
