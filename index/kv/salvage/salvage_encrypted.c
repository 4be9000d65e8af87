/* SPDX-License-Identifier: Apache-2.0 */
/*
 * salvage_encrypted.c: reads the damaged page map of an encrypted file.
 *
 * The cipher garbles only the 16-byte blocks that are damaged, so the rest of a chunk can be
 * decrypted, though not authenticated. The pages that it leads to still are, by their own tags.
 * A lost address is found by trying the page's seal on the unused blocks. A lost nonce is found by
 * counting up and down from nonces that were drawn at about the same time.
 */
#include "engine/base/status.h"
#include "engine/pager/stored.h"
#include "index/kv/salvage/salvage_rebuild.h"

enum {
    SEAL_SALT_BYTES = 16,
    KNOWN_NONCES_MAX = 64, /* that are counted from, for a page whose seal is lost */
    DECRYPTION_COST_BYTES = 4096
};

static uint64_t seal_counter(const struct page_seal *seal)
{
    return get_u64(seal->bytes + SEAL_SALT_BYTES);
}

/* A counter starts at 0 in each process, so its high bytes tell it from random bytes. */
static bool is_seal(const struct page_seal *seal)
{
    return seal_counter(seal) >> 40 == 0 && !salvage_is_blank(seal->bytes, SEAL_SALT_BYTES);
}

/* Step 0 is the nonce itself; then come the next one, the previous one, and so on. */
static struct page_seal nearby_nonce(struct page_seal seal, unsigned step)
{
    const uint64_t distance = (step + 1) / 2;

    put_u64(seal.bytes + SEAL_SALT_BYTES,
            step % 2 ? seal_counter(&seal) + distance : seal_counter(&seal) - distance);
    return seal;
}

int sdb__salvage_compare_seals(const struct page_seal *a, const struct page_seal *b)
{
    if (memcmp(a->bytes, b->bytes, SEAL_SALT_BYTES) != 0) return 0;
    return (seal_counter(a) > seal_counter(b)) - (seal_counter(a) < seal_counter(b));
}

sdb_status sdb__salvage_decrypt(struct salvage *s, uint8_t *data, size_t size,
                                const struct page_seal *seal)
{
    struct cipher *cipher = sdb__io_cipher(s->file);

    return cipher->decrypt_unverified(cipher, data, data, size, seal->bytes);
}

/* Decrypts a copy of the start of a message. SDB_END: the budget for trials is used up. */
static sdb_status try_nonce(struct salvage *s, const uint8_t *stored, size_t size,
                            const struct page_seal *seal, uint8_t *out)
{
    if (s->trial_bytes >= TRIAL_BYTES_MAX) return SDB_END;
    s->trial_bytes += DECRYPTION_COST_BYTES;
    memcpy(out, stored, size);
    return sdb__salvage_decrypt(s, out, size, seal);
}

/* ---- runs --------------------------------------------------------------------------------- */

static size_t segment_bytes(uint64_t place, uint64_t at)
{
    const uint64_t rest = place_bytes(place) - at;

    return rest < SEGMENT_STORED_BYTES ? (size_t)rest : SEGMENT_STORED_BYTES;
}

/* `at` is the offset of a segment in its run. */
static sdb_status read_segment_seal(struct salvage *s, uint64_t place, uint64_t at,
                                    struct page_seal *out)
{
    TRY(sdb__salvage_read_raw(s, place_offset(place) + at + segment_bytes(place, at) - SEAL_BYTES,
                              out->bytes, SEAL_BYTES));
    return is_seal(out) ? SDB_OK : SDB_CORRUPT;
}

sdb_status sdb__salvage_run_seal(struct salvage *s, uint64_t place, struct page_seal *out)
{
    return read_segment_seal(s, place, 0, out);
}

sdb_status sdb__salvage_chunk_seal(struct salvage *s, uint64_t place, struct page_seal *out)
{
    const sdb_status status = read_segment_seal(s, place, 0, out);

    if (status != SDB_CORRUPT || place_bytes(place) <= SEGMENT_STORED_BYTES) return status;
    return read_segment_seal(s, place, SEGMENT_STORED_BYTES, out);
}

/* Over a tenth of the bytes of entries and of seals are zeros, against 1 in 256 of random ones. */
static bool is_map_data(const uint8_t *data, size_t size)
{
    size_t zeros = 0;

    for (size_t i = 0; i < size; i++) zeros += !data[i];
    return zeros >= size / 16;
}

/* Tries the nonces near those of the chunk's other segments, and last near the directory's. */
static sdb_status guess_segment_nonce(struct salvage *s, uint64_t place, unsigned distance,
                                      const uint8_t *stored, struct page_seal *out)
{
    uint8_t start[SPACE_BLOCK / 2];

    for (uint64_t at = 0; at < place_bytes(place) + SEGMENT_STORED_BYTES;
         at += SEGMENT_STORED_BYTES) {
        struct page_seal known;
        sdb_status status = at < place_bytes(place)
                                ? read_segment_seal(s, place, at, &known)
                                : sdb__salvage_run_seal(s, s->superblock.directory_place, &known);

        for (unsigned step = 1; status == SDB_OK && step <= 2 * distance; step++) {
            *out = nearby_nonce(known, step);
            if (!is_seal(out)) continue;
            status = try_nonce(s, stored, sizeof start, out, start);
            if (status == SDB_OK && is_map_data(start, sizeof start)) return SDB_OK;
        }
        if (status != SDB_CORRUPT && status != SDB_END) TRY(status);
    }
    return SDB_CORRUPT;
}

static sdb_status decrypt_segment(struct salvage *s, uint64_t place, uint64_t at, unsigned distance,
                                  uint8_t *segment)
{
    const size_t size = segment_bytes(place, at) - SEAL_BYTES;
    struct page_seal seal;
    sdb_status status = read_segment_seal(s, place, at, &seal);

    if (status == SDB_OK || (status == SDB_CORRUPT && distance))
        TRY(sdb__salvage_read_raw(s, place_offset(place) + at, segment, size));
    if (status == SDB_CORRUPT && distance)
        status = guess_segment_nonce(s, place, distance, segment, &seal);
    return status == SDB_OK ? sdb__salvage_decrypt(s, segment, size, &seal) : status;
}

sdb_status sdb__salvage_decrypt_run(struct salvage *s, uint64_t place, unsigned distance,
                                    uint8_t *to, size_t size)
{
    uint8_t *segment = sdb__mem_alloc(s->options.allocator, SEGMENT_STORED_BYTES);
    sdb_status status = segment ? SDB_OK : SDB_NOMEM;

    memset(to, 0, size);
    for (uint64_t at = 0, done = 0; status == SDB_OK && done < size && at < place_bytes(place);
         at += SEGMENT_STORED_BYTES, done += SEGMENT_DATA_BYTES) {
        const size_t held = segment_bytes(place, at) - SEAL_BYTES;

        status = decrypt_segment(s, place, at, distance, segment);
        if (status == SDB_OK) memcpy(to + done, segment, held < size - done ? held : size - done);
        if (status == SDB_CORRUPT) status = SDB_OK;
    }
    sdb__mem_free(s->options.allocator, segment);
    return status;
}

/* ---- pages -------------------------------------------------------------------------------- */

/* The address that the decrypted start of page `id` implies at `block`, or 0 if it is no such. */
static uint64_t implied_address(const struct salvage *s, uint64_t id, uint64_t block,
                                uint8_t *start)
{
    const uint64_t page_blocks = s->superblock.page_size / SPACE_BLOCK;
    const uint64_t blocks = ((uint64_t)get_u32(start) + PACK_HEAD + SPACE_BLOCK - 1) / SPACE_BLOCK;

    if (node_id((struct node){start, NODE_HEADER}) == id)
        return place_pack(block, page_blocks, PLACE_PAGE);
    if (blocks >= page_blocks || start[4] > PACK_ZSTD_WITH + PACK_DENSE) return 0;
    return place_pack(block, blocks, PLACE_PACKED);
}

/* SDB_CORRUPT: the seal does not authenticate the bytes at `place`. */
static sdb_status take_authentic(struct salvage *s, uint64_t id, uint64_t place,
                                 struct page_seal seal)
{
    uint8_t *page = sdb__pack_room_page(s->room, 1);
    struct map_entry entry = {place, 0};

    if (!place_is_page(place) || !sdb__salvage_is_address(s, place)) return SDB_CORRUPT;
    TRY(sdb__salvage_read_raw(s, place_offset(place), page, (size_t)place_bytes(place)));
    entry.checksum = sdb__digest(page, (size_t)place_bytes(place), 0);
    TRY(sdb__stored_open_page(s->file, 0, &seal, page, (size_t)place_bytes(place)));
    s->ids[id].entry = entry;
    s->seals[id] = seal;
    return SDB_OK;
}

static sdb_status find_address(struct salvage *s, uint64_t id)
{
    const uint64_t from = id > 1 ? place_first(s->ids[id - 1].entry.place) : 0;
    uint8_t stored[NODE_HEADER], start[NODE_HEADER];

    for (uint64_t step = 0; step < s->map->file_blocks && is_seal(&s->seals[id]); step++) {
        const uint64_t block = (from + step) % s->map->file_blocks;
        sdb_status status;

        if (sdb__blocks_has(&s->map->used, block)) continue;
        TRY(sdb__salvage_progress(s, 0));
        TRY(sdb__salvage_read_raw(s, block * SPACE_BLOCK, stored, sizeof stored));
        TRY(try_nonce(s, stored, sizeof stored, &s->seals[id], start));
        status = take_authentic(s, id, implied_address(s, id, block, start), s->seals[id]);
        if (status == SDB_CORRUPT) continue;
        TRY(status);
        s->ids[id].is_lost = false;
        s->ids[id].is_doubtful = s->map->states[id / s->map->per_chunk] != MAP_CHUNK_DAMAGED;
        return SDB_OK;
    }
    return SDB_CORRUPT;
}

/* Lists a nonce unless one close to it is listed already. */
static void add_known_nonce(struct page_seal *known, size_t *count, const struct page_seal *seal)
{
    if (!is_seal(seal) || *count == KNOWN_NONCES_MAX) return;
    for (size_t i = 0; i < *count; i++)
        if (memcmp(known[i].bytes, seal->bytes, SEAL_SALT_BYTES) == 0 &&
            seal_counter(&known[i]) / (NONCE_DISTANCE_MAX / 2) ==
                seal_counter(seal) / (NONCE_DISTANCE_MAX / 2))
            return;
    known[(*count)++] = *seal;
}

/* Counts from the nonce of the page's chunk, and from those of the pages with the nearest ids. */
static sdb_status find_nonce(struct salvage *s, uint64_t id, struct page_seal *known)
{
    const uint64_t place = s->ids[id].entry.place, limit = s->superblock.page_limit;
    uint8_t stored[NODE_HEADER], start[NODE_HEADER];
    const sdb_status status = sdb__salvage_run_seal(
        s, stored_entry(s->map->directory, id / s->map->per_chunk).place, known);
    size_t count = status == SDB_OK;

    if (status != SDB_CORRUPT) TRY(status);
    for (uint64_t distance = 0; distance < limit && count < KNOWN_NONCES_MAX; distance++) {
        if (id + distance < limit) add_known_nonce(known, &count, &s->seals[id + distance]);
        if (distance < id) add_known_nonce(known, &count, &s->seals[id - distance]);
    }
    TRY(sdb__salvage_read_raw(s, place_offset(place), stored, sizeof stored));
    for (size_t i = 0; i < count; i++) {
        TRY(sdb__salvage_progress(s, 0));
        for (unsigned step = 0; step <= 2 * NONCE_DISTANCE_MAX; step++) {
            const struct page_seal seal = nearby_nonce(known[i], step);

            if (!is_seal(&seal)) continue;
            TRY(try_nonce(s, stored, sizeof stored, &seal, start));
            if (implied_address(s, id, place_first(place), start) != place) continue;
            s->seals[id] = seal;
            s->ids[id].has_no_tag = s->ids[id].is_doubtful = true;
            return SDB_OK;
        }
    }
    return SDB_CORRUPT;
}

/* With its address known, any seal that authenticates the page is the right one. */
static sdb_status take_from_old_chunks(struct salvage *s, uint64_t id, const struct old_chunks *old)
{
    const uint64_t slot = id % s->map->per_chunk, place = s->ids[id].entry.place;
    sdb_status status = SDB_CORRUPT;

    for (size_t i = 0; i < old->count && status == SDB_CORRUPT; i++) {
        const uint8_t *chunk = old->data + i * s->map->chunk_bytes;

        status = take_authentic(s, id, place ? place : stored_entry(chunk, slot).place,
                                stored_seal(s, chunk, slot));
    }
    return status;
}

sdb_status sdb__salvage_rebuild_sealed(struct salvage *s, uint64_t id, const struct old_chunks *old)
{
    struct salvage_id *page = &s->ids[id];
    struct page_seal *known;
    sdb_status status;

    if (page->is_intact || page->is_searched) return SDB_OK;
    page->is_searched = true;
    status = page->entry.place ? take_authentic(s, id, page->entry.place, s->seals[id])
                               : find_address(s, id);
    if (status == SDB_CORRUPT) status = take_from_old_chunks(s, id, old);
    if (status == SDB_CORRUPT && place_is_page(page->entry.place)) {
        known = sdb__mem_zalloc(s->options.allocator, KNOWN_NONCES_MAX, sizeof *known);
        status = known ? find_nonce(s, id, known) : SDB_NOMEM;
        sdb__mem_free(s->options.allocator, known);
    }
    return status == SDB_CORRUPT || status == SDB_END ? SDB_OK : status;
}
