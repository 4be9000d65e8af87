/* SPDX-License-Identifier: Apache-2.0 */
/*
 * salvage_map.c: finds the superblock and the page map of a damaged file.
 *
 * A single flipped bit is found by trying each one against the 64-bit checksum. After worse damage,
 * the entries of the directory or of a chunk are still used, because each has the checksum of what
 * it points to. Without a superblock, the file is searched for a directory.
 *
 * An encrypted file needs one intact superblock, and a bit is corrected only in a page, because
 * nothing else has a checksum.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/pager/stored.h"
#include "engine/remote/rados/rados_io.h"
#include "index/btree/node_dense.h"
#include "index/kv/salvage/salvage_rebuild.h"

/* A trial of n bytes hashes 8 n^2 bytes. */
enum { TRIAL_SIZE_MAX = 65536, DIRECTORIES_MAX = 64, SLOT_BODY = SUPERBLOCK_SIZE - 8 };

void *sdb__salvage_keep(struct salvage *s, const void *data, size_t size)
{
    char *copy = sdb__arena_alloc(&s->arena, size + 1);

    if (!copy) return NULL;
    if (size) memcpy(copy, data, size);
    copy[size] = '\0';
    return copy;
}

static bool keep_bound(struct salvage *s, const sdb_slice **bound)
{
    sdb_slice copy;

    if (!*bound) return true;
    copy = (sdb_slice){sdb__salvage_keep(s, (*bound)->data, (*bound)->size), (*bound)->size};
    *bound = sdb__salvage_keep(s, &copy, sizeof copy);
    return copy.data && *bound;
}

static bool keep_label(struct salvage *s, const char **text)
{
    if (!*text) return true;
    *text = sdb__salvage_keep(s, *text, strlen(*text));
    return *text != NULL;
}

sdb_status sdb__salvage_report(struct salvage *s, sdb_finding finding)
{
    if (!keep_label(s, &finding.message) || !keep_label(s, &finding.keyspace) ||
        !keep_label(s, &finding.table) || !keep_bound(s, &finding.lower) ||
        !keep_bound(s, &finding.upper))
        return SDB_NOMEM;
    TRY(sdb__mem_reserve(s->options.allocator, &s->findings, &s->finding_capacity,
                         s->finding_count + 1, sizeof *s->findings));
    s->findings[s->finding_count++] = finding;
    return SDB_OK;
}

sdb_status sdb__salvage_read_raw(struct salvage *s, uint64_t offset, uint8_t *to, size_t size)
{
    sdb_status status = sdb__io_read(s->queue, s->file, to, size, offset);

    if (status != SDB_IO && status != SDB_CORRUPT) return status;
    memset(to, 0, size);
    for (size_t at = 0; at < size && offset + at < s->file_bytes; at += SPACE_BLOCK) {
        status = sdb__io_read(s->queue, s->file, to + at,
                              size - at < SPACE_BLOCK ? size - at : SPACE_BLOCK, offset + at);
        if (status != SDB_IO && status != SDB_CORRUPT) TRY(status);
    }
    return SDB_OK;
}

static void flip_bit(uint8_t *data, uint32_t bit)
{
    data[bit / 8] ^= (uint8_t)(1U << bit % 8);
}

static sdb_status read_corrected(struct salvage *s, struct salvage_id *id, uint8_t *to, size_t size)
{
    const uint64_t offset = place_offset(id->entry.place);
    char message[80];

    TRY(sdb__salvage_read_raw(s, offset, to, size));
    if (id->flipped_bit && id->flipped_bit <= size * 8) flip_bit(to, id->flipped_bit - 1);
    if (sdb__digest(to, size, 0) == id->entry.checksum) return SDB_OK;
    if (id->is_tried || id->is_unmapped || size > TRIAL_SIZE_MAX ||
        offset + size > s->file_bytes || s->trial_bytes >= TRIAL_BYTES_MAX)
        return SDB_CORRUPT;
    id->is_tried = true;
    for (uint32_t bit = 0; bit < size * 8; bit++) {
        flip_bit(to, bit);
        if (sdb__digest(to, size, 0) == id->entry.checksum) {
            id->flipped_bit = bit + 1;
            (void)snprintf(message, sizeof message, "corrected a flipped bit at byte %llu",
                           (unsigned long long)offset + bit / 8);
            return sdb__salvage_report(s, (sdb_finding){SDB_FINDING_REPAIRED, .message = message});
        }
        flip_bit(to, bit);
    }
    s->trial_bytes += (uint64_t)size * size * 8;
    return SDB_CORRUPT;
}

sdb_status sdb__salvage_read(struct salvage *s, struct salvage_id *id, uint8_t *to, size_t size)
{
    sdb_status status;

    if (!s->seals) return read_corrected(s, id, to, size);
    if (place_is_page(id->entry.place)) {
        TRY(read_corrected(s, id, to, size));
        if (id->has_no_tag) return sdb__salvage_decrypt(s, to, size, &s->seals[id - s->ids]);
        return sdb__stored_open_page(s->file, 0, &s->seals[id - s->ids], to, size);
    }
    status = place_is_extent(id->entry.place)
                 ? sdb__stored_read(s->queue, s->file, id->entry, to, size) : SDB_CORRUPT;
    if (status != SDB_OK) memset(to, 0, size);
    return status == SDB_IO ? SDB_CORRUPT : status;
}

/* ---- superblocks -------------------------------------------------------------------------- */

/*
 * The slots differ mostly in their first and last sector. So a sector in between is replaced by
 * that of the other slot, if the checksum then matches.
 */
static sdb_status splice_slot(struct salvage *s, uint64_t slot, uint8_t *bytes)
{
    for (size_t at = SPACE_BLOCK; at < SUPERBLOCK_SIZE - SPACE_BLOCK; at += SPACE_BLOCK) {
        TRY(sdb__salvage_read_raw(s, slot * SUPERBLOCK_SIZE, bytes, SUPERBLOCK_SIZE));
        TRY(sdb__salvage_read_raw(s, (slot ^ 1) * SUPERBLOCK_SIZE + at, bytes + at, SPACE_BLOCK));
        if (sdb__digest(bytes, SLOT_BODY, 0) == get_u64(bytes + SLOT_BODY))
            return sdb__salvage_report(s, (sdb_finding){SDB_FINDING_REPAIRED, .message =
                "restored a sector of a superblock from the other one"});
    }
    return SDB_CORRUPT;
}

/* SDB_INVALID: it is intact, and of a newer format. */
static sdb_status read_slot(struct salvage *s, uint64_t slot, uint8_t *bytes,
                            struct superblock *out)
{
    struct salvage_id id = {.entry.place = slot * SUPERBLOCK_SIZE / SPACE_BLOCK};
    uint64_t digest;

    TRY(sdb__salvage_read_raw(s, slot * SUPERBLOCK_SIZE, bytes, SUPERBLOCK_SIZE));
    id.entry.checksum = get_u64(bytes + SLOT_BODY);
    digest = sdb__digest(bytes, SLOT_BODY, 0);
    if (__builtin_popcountll(digest ^ id.entry.checksum) == 1) {
        put_u64(bytes + SLOT_BODY, digest);
        TRY(sdb__salvage_report(s, (sdb_finding){SDB_FINDING_REPAIRED, .message =
            "corrected a flipped bit in the checksum of a superblock"}));
    } else {
        const sdb_status status = read_corrected(s, &id, bytes, SLOT_BODY);

        TRY(status == SDB_CORRUPT ? splice_slot(s, slot, bytes) : status);
    }
    return sdb__superblock_decode_signed(s->file, bytes, out);
}

/* Reads a chunk, or a page, into PAGE_SIZE_MOST bytes. SDB_CORRUPT: the entry points to neither. */
static sdb_status read_target(struct salvage *s, struct map_entry entry, uint8_t *to)
{
    struct salvage_id id = {.entry = entry, .is_tried = true};

    if (place_bytes(entry.place) > PAGE_SIZE_MOST || place_offset(entry.place) >= s->file_bytes)
        return SDB_CORRUPT;
    return sdb__salvage_read(s, &id, to, (size_t)place_bytes(entry.place));
}

/* Takes a block for a directory. Its score is the number of its pages that are intact. */
static sdb_status try_directory(struct salvage *s, uint64_t block, uint8_t *chunk,
                                struct superblock *out, uint64_t *out_score)
{
    *out = (struct superblock){.directory_place = block, .catalog_root = 1};
    for (*out_score = 0; out->chunks * out->page_size < s->file_bytes; out->chunks++) {
        struct map_entry entry;
        uint64_t size;

        TRY(sdb__salvage_read_raw(s, block * SPACE_BLOCK + out->chunks * MAP_ENTRY_SIZE, chunk,
                                  MAP_ENTRY_SIZE));
        entry = stored_entry(chunk, 0);
        size = place_bytes(entry.place);
        if (place_kind(entry.place) != PLACE_EXTENT || size < PAGE_SIZE_LEAST ||
            (out->chunks && size != out->page_size))
            break;
        TRY(read_target(s, entry, chunk));
        out->page_size = (uint32_t)size;
        out->page_limit += size / MAP_ENTRY_SIZE;
        for (uint64_t i = 0; i < size / MAP_ENTRY_SIZE; i++) {
            entry = stored_entry(chunk, i);
            *out_score += place_is_page(entry.place) &&
                          read_target(s, entry, chunk + PAGE_SIZE_MOST) == SDB_OK;
        }
    }
    return SDB_OK;
}

static sdb_status search_directory(struct salvage *s, uint8_t *scratch)
{
    struct superblock_pair pair;
    uint64_t best = 0, score;
    unsigned tried = 0;

    for (uint64_t at = 0; at < s->file_bytes / SPACE_BLOCK && tried < DIRECTORIES_MAX; at++) {
        struct superblock guess;
        const sdb_status status = try_directory(s, at, scratch, &guess, &score);

        if (status != SDB_CORRUPT) TRY(status);
        TRY(sdb__salvage_progress(s, 0));
        tried += score > 0;
        if (!score || score < best || !sdb__superblock_is_plausible(&guess)) continue;
        best = score;
        s->superblock = guess;
    }
    if (!best) {
        TRY(sdb__superblock_read(s->queue, s->file, &pair)); /* it says what the file is */
        return FAIL(SDB_CORRUPT, "%s has no readable superblock or page map", s->path);
    }
    s->superblock.features = SUPERBLOCK_FEATURES;
    return sdb__salvage_report(s, (sdb_finding){SDB_FINDING_UNCERTAIN, .message =
        "both superblocks are damaged: the checkpoint that was found may not be the newest, and "
        "no log was replayed"});
}

static sdb_status choose_superblock(struct salvage *s, uint8_t *scratch)
{
    for (unsigned slot = 0; slot < SUPERBLOCK_SLOTS; slot++) {
        struct superblock found;
        const sdb_status status = read_slot(s, slot, scratch, &found);

        if (status == SDB_CORRUPT) {
            s->has_bad_slot = true;
            continue;
        }
        TRY(status);
        if (found.sequence >= s->superblock.sequence) s->superblock = found;
    }
    if (!s->superblock.page_size && s->options.encryption_key)
        return FAIL(SDB_CORRUPT, "%s has no authentic superblock", s->path);
    if (!s->superblock.page_size) return search_directory(s, scratch);
    if (!s->has_bad_slot) return SDB_OK;
    return sdb__salvage_report(s, (sdb_finding){SDB_FINDING_REPAIRED, .message =
        "one superblock is damaged; the other was used"});
}

/* ---- the page map ------------------------------------------------------------------------- */

static sdb_status read_map(struct salvage *s, uint8_t *scratch)
{
    const struct superblock *super = &s->superblock;

    TRY(choose_superblock(s, scratch));
    if ((super->features & FEATURE_ENCRYPTED) && !s->options.encryption_key)
        return sdb__cipher_fail_mismatch(s->path, true);
    if (super->chunks > s->file_bytes / super->page_size)
        return FAIL(SDB_CORRUPT, "%s is too short to recover anything from", s->path);
    s->ids = sdb__mem_zalloc(s->options.allocator, super->page_limit, sizeof *s->ids);
    if (s->options.encryption_key)
        s->seals = sdb__mem_zalloc(s->options.allocator, super->page_limit, sizeof *s->seals);
    if (!s->ids || (s->options.encryption_key && !s->seals)) return SDB_NOMEM;
    return sdb__salvage_load_map(s, scratch);
}

sdb_status sdb__salvage_open(struct salvage *s)
{
    const sdb_allocator *allocator = s->options.allocator;
    uint8_t *scratch;
    char *real_path;
    int64_t holder;
    sdb_status status;

    s->arena.allocator = allocator;
    sdb__dictionaries_init(&s->dictionaries, allocator);
    TRY(sdb__io_new_for_path(s->path, IO_ACCESS_READ, SDB_BACKEND_POSIX, allocator, &s->io));
    TRY(sdb__io_resolve(s->io, allocator, s->path, IO_RESOLVE_LINK, &real_path));
    status = sdb__io_open(s->io, real_path, 0, &s->file);
    sdb__mem_free(allocator, real_path);
    if (status == SDB_OK) status = sdb__io_lock(s->file, IO_LOCK_SHARED, &holder);
    if (status == SDB_BUSY)
        return FAIL(SDB_BUSY, "%s is open for writing: close it before recovering it", s->path);
    TRY(status);
    TRY(sdb__io_size(s->file, &s->file_bytes));
    TRY(sdb__io_queue_new(s->io, 1, &s->queue));
    if (s->options.encryption_key) { /* the copy gets the same data key, which the log needs */
        TRY(sdb__superblock_unlock(s->io, s->file, s->options.encryption_key));
        s->options.encryption_key = &sdb__io_cipher(s->file)->key;
    }
    scratch = sdb__arena_alloc(&s->arena, map_chunk_bytes(PAGE_SIZE_MOST / MAP_ENTRY_SIZE, true));
    TRY(scratch ? read_map(s, scratch) : SDB_NOMEM);
    return sdb__pack_room_new(allocator, s->superblock.page_size, &s->dictionaries,
                              &sdb__node_dense, &s->room);
}

void sdb__salvage_done(struct salvage *s)
{
    sdb__pack_room_free(s->room);
    sdb__salvage_forget_dictionaries(s);
    sdb__dictionaries_done(&s->dictionaries);
    sdb__salvage_free_map(s);
    sdb__io_queue_free(s->queue);
    sdb__io_close(s->file);
    if (s->io) sdb__io_free(s->io);
    sdb__mem_free(s->options.allocator, s->ids);
    sdb__mem_free(s->options.allocator, s->seals);
    sdb__mem_free(s->options.allocator, s->orphans.items);
    sdb__mem_free(s->options.allocator, s->images.items);
    sdb__mem_free(s->options.allocator, s->entries);
    sdb__mem_free(s->options.allocator, s->findings);
    sdb__arena_done(&s->arena);
}
