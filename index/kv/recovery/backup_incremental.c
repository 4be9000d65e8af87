/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backup_incremental.c: updates a backup by writing a new checkpoint into it.
 *
 * A backup has the page ids of its database, so the checksums in the two page maps tell what has
 * changed. That is copied as it is stored, still compressed and encrypted, to blocks that are free
 * in the backup. The changed chunks of the map follow, and after a sync the superblocks.
 *
 * Invariants: I1 no block of the backup's old checkpoint is written. I2 nothing is copied whose
 *   checksum does not match. I3 only an unchanged backup of the same database is updated.
 * Costs: both page maps in memory; one read and one write of what has changed.
 */
#include <inttypes.h>
#include <sdb/backup.h>
#include <string.h>

#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "engine/io/copy_access.h"
#include "engine/pager/block_copy.h"
#include "engine/pager/stored.h"
#include "index/kv/core/birth.h"
#include "index/kv/core/database.h"
#include "index/kv/recovery/backup.h"

struct backup_update {
    sdb_db *db;
    const char *path;
    struct block_copy files;
    struct superblock superblock; /* of the source, and in the end of the backup */
    struct map map;               /* the page map of the source, rewritten for the backup */
    struct superblock_pair old;   /* zeros for a new file */
    struct map old_map;           /* its space map also has the new blocks (I1) */
    uint64_t total_bytes;
    sdb_backup_result result;
    sdb_progress_fn progress;
    void *context;
};

/* ---- the old backup ----------------------------------------------------------------------- */

static sdb_status check_old_backup(struct backup_update *u)
{
    TRY(sdb__superblock_read(u->files.out, u->files.target, &u->old));
    const struct superblock *old = &u->old.slot[u->old.newest], *now = &u->superblock;

    if (memcmp(old->database_id, now->database_id, sizeof old->database_id) != 0 ||
        old->page_size != now->page_size)
        return FAIL(SDB_INVALID, "%s is not a backup of %s" BACKUP_MERGED_HINT, u->path,
                    u->db->path);
    if (!old->is_backup || old->kept_count)
        return FAIL(SDB_INVALID, "%s is not a backup, or has been changed since it was made: back "
                    "up to a new file", u->path);
    if (old->commit > now->commit || old->restored_ms != now->restored_ms)
        return FAIL(SDB_INVALID, "%s may have commits that %s lacks, because that was restored or "
                    "is older: back up to a new file", u->path, u->db->path);
    if ((old->features ^ now->features) & FEATURE_ENCRYPTED)
        return sdb__cipher_fail_mismatch(u->path, old->features & FEATURE_ENCRYPTED);
    return SDB_OK;
}

static sdb_status load_old_backup(struct backup_update *u, bool is_new)
{
    const struct cipher *cipher = sdb__io_cipher(u->files.source);
    int64_t holder;
    sdb_status status = sdb__io_lock(u->files.target, IO_LOCK_EXCLUSIVE, &holder);

    if (status == SDB_BUSY) return FAIL(status, "%s is open, and cannot be updated", u->path);
    TRY(status);
    if (!is_new) TRY(check_old_backup(u));
    if (cipher) TRY(sdb__io_set_cipher(u->files.target, &cipher->key, NULL));
    TRY(sdb__map_init(&u->old_map, u->db->allocator, u->superblock.page_size));
    if (is_new) return SDB_OK;
    if (cipher) status = check_old_backup(u); /* now the signature is verified too */
    if (status == SDB_CORRUPT)
        return FAIL(SDB_WRONG_KEY, "%s does not have the data key of %s", u->path, u->db->path);
    TRY(status);
    TRY(sdb__io_narrow(u->files.target, u->files.source));
    /* An earlier update may have ended before its superblock was durable. */
    TRY(sdb__io_sync(u->files.out, u->files.target));
    return sdb__map_load(&u->old_map, u->files.out, u->files.target, &u->old.slot[u->old.newest],
                         NULL, NULL);
}

/* ---- pages and extents -------------------------------------------------------------------- */

static bool is_in_backup(const struct backup_update *u, uint64_t id)
{
    const struct map_entry now = sdb__map_get(&u->map, id), old = sdb__map_get(&u->old_map, id);

    return old.place && old.checksum == now.checksum &&
           place_kind(old.place) == place_kind(now.place) &&
           place_blocks(old.place) == place_blocks(now.place);
}

static sdb_status allocate_in_backup(struct backup_update *u, uint64_t blocks, unsigned kind,
                                     uint64_t *out_place)
{
    uint64_t first;

    TRY(sdb__space_take(&u->old_map.space, blocks, &first));
    *out_place = place_pack(first, blocks, (enum place_kind)kind);
    return SDB_OK;
}

/* Gives an entry its place in the backup. */
static sdb_status update_entry(struct backup_update *u, uint64_t id)
{
    struct map_entry *entry = &u->map.chunks[id / u->map.per_chunk].entries[id % u->map.per_chunk];
    const struct map_entry from = *entry;
    sdb_status status;

    if (!from.place) return SDB_OK;
    if (is_in_backup(u, id)) {
        entry->place = sdb__map_get(&u->old_map, id).place;
        u->result.reused_bytes += place_bytes(from.place);
        return SDB_OK;
    }
    TRY(allocate_in_backup(u, place_blocks(from.place), place_kind(from.place), &entry->place));
    status = sdb__block_copy(&u->files, from, entry->place);
    if (status == SDB_END)
        return FAIL(SDB_CORRUPT, "%s: the data at byte %" PRIu64 " is corrupt (checksum): run sdb "
                    "check", u->db->path, place_offset(from.place));
    TRY(status);
    u->result.copied_bytes += place_bytes(from.place);
    if (u->progress && u->progress(u->context, u->result.copied_bytes, u->total_bytes))
        return FAIL(SDB_CANCELLED, "the backup was cancelled");
    return SDB_OK;
}

static sdb_status update_entries(struct backup_update *u)
{
    for (uint64_t id = 1; id < u->superblock.page_limit; id++) {
        const uint64_t place = sdb__map_get(&u->map, id).place;

        if (place && !is_in_backup(u, id)) u->total_bytes += place_bytes(place);
    }
    for (uint64_t id = 1; id < u->superblock.page_limit; id++) TRY(update_entry(u, id));
    assert(u->result.copied_bytes == u->total_bytes);
    return SDB_OK;
}

/* ---- the map and the superblocks ---------------------------------------------------------- */

static sdb_status write_map_run(struct backup_update *u, const uint8_t *data, size_t size,
                                struct map_entry *out_entry)
{
    TRY(allocate_in_backup(u, stored_blocks(u->files.target, size), PLACE_EXTENT,
                           &out_entry->place));
    return sdb__stored_write(u->files.out, u->files.target, out_entry, data, size);
}

static sdb_status update_chunk(struct backup_update *u, size_t index, uint8_t *out_entry)
{
    const size_t size = map_chunk_bytes(u->map.per_chunk, u->map.has_seals);
    struct map_entry stored;

    assert(size <= BLOCK_COPY_BYTES);
    if (index < u->old_map.count &&
        memcmp(u->map.chunks[index].entries, u->old_map.chunks[index].entries, size) == 0) {
        stored = u->old_map.chunks[index].stored;
    } else {
        sdb__map_encode_chunk(&u->map, index, u->files.memory);
        TRY(write_map_run(u, u->files.memory, size, &stored));
    }
    put_u64(out_entry, stored.place);
    put_u64(out_entry + sizeof stored.place, stored.checksum);
    return SDB_OK;
}

static sdb_status update_map(struct backup_update *u)
{
    const size_t size = u->map.count * MAP_ENTRY_SIZE;
    uint8_t *directory = sdb__mem_alloc(u->db->allocator, size);
    sdb_status status = directory ? SDB_OK : SDB_NOMEM;
    struct map_entry stored = {0, 0};

    for (size_t i = 0; status == SDB_OK && i < u->map.count; i++)
        status = update_chunk(u, i, directory + i * MAP_ENTRY_SIZE);
    if (status == SDB_OK) status = write_map_run(u, directory, size, &stored);
    sdb__mem_free(u->db->allocator, directory);
    u->superblock.directory_place = stored.place;
    u->superblock.directory_checksum = stored.checksum;
    return status;
}

static sdb_status update_superblocks(struct backup_update *u)
{
    struct superblock *next = &u->superblock;
    const uint64_t old_sequence = u->old.slot[u->old.newest].sequence;

    if (old_sequence) next->sequence = old_sequence + 1;
    next->end_block = u->old_map.space.end;
    next->log_id = next->kept_place = next->kept_checksum = next->kept_count = 0;
    next->features &= ~(uint32_t)FEATURE_KEPT;
    next->is_backup = true;
    next->owes_erasure = next->is_erased = false;
    for (unsigned i = 1; i <= SUPERBLOCK_SLOTS; i++) { /* the slot in force comes last */
        TRY(sdb__io_sync(u->files.out, u->files.target));
        TRY(sdb__superblock_write(u->files.out, u->files.target,
                                  (u->old.newest + i) % SUPERBLOCK_SLOTS, next));
    }
    return sdb__io_sync(u->files.out, u->files.target);
}

/* ---- the whole update --------------------------------------------------------------------- */

static sdb_status update_open_backup(struct backup_update *u, struct io *io, bool is_new)
{
    u->files.memory = sdb__mem_alloc(u->db->allocator, BLOCK_COPY_BYTES);
    if (!u->files.memory) return SDB_NOMEM;
    TRY(sdb__io_queue_new(u->db->io, 1, &u->files.in));
    TRY(sdb__io_queue_new(io, 1, &u->files.out));
    TRY(load_old_backup(u, is_new));
    if (is_new) TRY(sdb__birth_end(io, u->db->allocator, u->path));
    TRY(sdb__map_init(&u->map, u->db->allocator, u->superblock.page_size));
    TRY(sdb__map_load(&u->map, u->files.in, u->files.source, &u->superblock, NULL, NULL));
    TRY(update_entries(u));
    TRY(update_map(u));
    TRY(update_superblocks(u));
    return sdb__io_parent_sync(io, u->path);
}

static sdb_status update_backup(const struct backup_job *job, const struct backup_source *source)
{
    struct backup_update u = {
        .db = source->db, .path = source->path, .files.source = source->db->file,
        .superblock = source->superblock, .result.commit = source->superblock.commit,
        .progress = job->progress, .context = job->context};
    struct io *io = source->io;

    if (sdb__io_is_same_file(u.files.source, u.path))
        return FAIL(SDB_INVALID, "%s cannot be its own backup", u.db->path);
    sdb_status status =
        sdb__io_open(io, u.path, IO_OPEN_WRITE | IO_OPEN_CREATE | IO_OPEN_NEW, &u.files.target);
    const bool is_new = status == SDB_OK;

    if (status == SDB_EXISTS) status = sdb__io_open(io, u.path, IO_OPEN_WRITE, &u.files.target);
    if (status == SDB_OK) status = update_open_backup(&u, io, is_new);
    sdb__io_queue_free(u.files.in);
    sdb__io_queue_free(u.files.out);
    sdb__io_close(u.files.target);
    sdb__map_done(&u.map);
    sdb__map_done(&u.old_map);
    sdb__mem_free(u.db->allocator, u.files.memory);
    if (status != SDB_OK && is_new) ASIDE(sdb__io_remove(io, u.path));
    if (status == SDB_OK && job->state) sdb__mem_give(job->state, &u.result, sizeof u.result);
    return status;
}

sdb_status sdb_backup_incremental(sdb_db *db, const char *path, sdb_progress_fn progress,
                                  void *context, sdb_backup_result *out_result)
{
    if (out_result && out_result->size < sizeof out_result->size)
        return FAIL(SDB_INVALID, "sdb_backup_incremental: the result's size is not set");
    return sdb__backup_run(db, &(struct backup_job){update_backup, path, progress, context,
                                                    .state = out_result});
}
