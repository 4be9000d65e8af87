/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backup.c: a copy of one checkpoint, as a database of its own.
 *
 * Idea: a pinned checkpoint does not change, so it is copied piece by piece while writers go on.
 * Ids stay, places are new: first the pages in the order of their ids, then the extents, then map
 * and directory, without a gap.
 *
 *     superblocks (last) │ page 1, 2, 4 … │ extent 3, 9 … │ chunk 0, 1 … │ directory
 *
 * The map alone does not tell the length of an extent, to which its checksum belongs; the leaves
 * do, and all of them pass by before the first extent. One that no leaf names is of no use, and is
 * left out. A compressed one states its own length, and is copied without being decompressed.
 *
 * The copy's superblock says as of which LSN, commit and time it is, and which log it was made in:
 * a restore goes on from there with the logs that follow (restore.c).
 *
 * Everything is decrypted as it is read, and encrypted as it is written, so the two files may have
 * different keys, or one of them none.
 *
 * Invariants: I1 nothing is copied whose checksum does not match. I2 the superblocks are written
 *   when all else is durable: until then the file is no database. I3 after a failure there is no
 *   file.
 * Costs: one read and one write of everything; 18 bytes of memory a page.
 * Not here: named snapshots, which a copy has none of; copying the log (a checkpoint is whole
 *   without it); copies that only take what changed (backup_incremental.c).
 */
#include "index/kv/recovery/backup.h"

#include <inttypes.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/digest.h"
#include "engine/base/status.h"
#include "engine/pager/map.h"
#include "engine/pager/pack.h"
#include "engine/pager/value_codec.h"
#include "index/btree/node_dense.h"
#include "engine/remote/rados/rados_io.h"
#include "index/kv/core/birth.h"
#include "index/kv/core/database.h"
#include "index/kv/core/leaked_trees.h"
#include "index/kv/core/missing_objects.h"
#include "index/kv/core/sharing.h"

enum { BATCH = 32, PIECE = 64 * SEGMENT_DATA_BYTES };

_Static_assert(PIECE % SPACE_BLOCK == 0, "a piece is whole blocks and whole segments");

struct copy {
    sdb_db *db;
    struct superblock superblock; /* the pinned one; at the end, the copy's */
    bool fresh;                   /* the copy gets an id of its own */
    const sdb_encryption_key *key; /* of the copy, or NULL */
    uint32_t page_size;
    struct map map;       /* of the checkpoint; entries that were copied have their new place */
    /* for each id of an extent: 1 + unused bytes of its last block; 0: not known */
    uint16_t *unused;
    uint64_t id_limit;
    uint8_t *memory;      /* PIECE bytes, or BATCH pages */
    struct pack_room *room; /* to unpack pages in */
    struct io *io;        /* of the copy */
    struct io_file *file;
    struct io_queue *in, *out;
    uint64_t next_block;  /* the copy's first block that is not written yet */
    uint64_t done, total; /* bytes, for progress */
    sdb_progress_fn progress;
    void *context;
};

static struct map_entry *entry_of(struct copy *c, uint64_t id)
{
    return &c->map.chunks[id / c->map.per_chunk].entries[id % c->map.per_chunk];
}

static sdb_status advance(struct copy *c, uint64_t bytes)
{
    c->done += bytes;
    if (c->done > c->total) c->total = c->done; /* encryption has made the copy larger */
    if (c->progress && c->progress(c->context, c->done, c->total))
        return FAIL(SDB_CANCELLED, "the backup was cancelled");
    return SDB_OK;
}

/*
 * Writes bytes at the end of the copy, filled up with zeros to whole blocks: `memory` has room for
 * them.
 */
static sdb_status append(struct copy *c, uint8_t *memory, size_t size)
{
    size_t blocks = (size + SPACE_BLOCK - 1) / SPACE_BLOCK;

    memset(memory + size, 0, blocks * SPACE_BLOCK - size);
    TRY(sdb__io_write(c->out, c->file, memory, blocks * SPACE_BLOCK,
                      c->next_block * SPACE_BLOCK));
    c->next_block += blocks;
    return advance(c, blocks * SPACE_BLOCK);
}

/* ---- pages -------------------------------------------------------------------------------- */

static uint64_t capacity_of(const struct copy *c, uint64_t place)
{
    return run_capacity(sdb__io_cipher(c->db->file), place_bytes(place));
}

/* Notes the lengths of the extents that a leaf names. */
static void note_extents(struct copy *c, struct node n)
{
    for (unsigned i = 0; node_level(n) == 0 && i < node_count(n); i++) {
        enum node_kind kind;
        struct bytes payload = node_payload(n, i, &kind);
        uint64_t id, size, place;

        (void)node_take_expiry(&kind, &payload);
        if (kind != NODE_EXTENT) continue;
        id = get_u64(payload.data);
        size = get_u64(payload.data + 8);
        if (id >= c->id_limit || size == 0 || size > SDB_VALUE_MAX) continue;
        place = entry_of(c, id)->place;
        if (!place_fits_value(c->db->file, place, size)) continue;
        c->unused[id] =
            place_is_packed_extent(place) ? 1 : (uint16_t)(1 + capacity_of(c, place) - size);
    }
}

static sdb_status damaged(struct copy *c, const char *what, uint64_t id, uint64_t place,
                          const char *wrong)
{
    return FAIL(SDB_CORRUPT,
                "%s: %s %" PRIu64 " at byte %" PRIu64
                " is corrupt (%s): run sdb check; an older backup may have it",
                c->db->path, what, id, place_offset(place), wrong);
}

/* Judges a page that was read, and notes what it names; its bytes stay compressed. */
static sdb_status judge_page(struct copy *c, const struct io_op *op, uint64_t id)
{
    struct map_entry entry = *entry_of(c, id);
    uint8_t *page = op->memory;
    const char *wrong = NULL;
    sdb_status status;

    if (op->done < op->size) return damaged(c, "page", id, entry.place, "the file is truncated");
    status = sdb__stored_open_page(op->file, entry.checksum, map_seal(&c->map, id), page, op->size);
    if (status == SDB_CORRUPT) return damaged(c, "page", id, entry.place, "checksum");
    TRY(status);
    if (place_kind(entry.place) == PLACE_PACKED) {
        page = sdb__pack_room_page(c->room, 0);
        memcpy(page, op->memory, op->size);
        TRY(sdb__unpack(c->room, page, op->size, &wrong));
    }
    if (!wrong) wrong = sdb__node_verify(page, c->page_size, id);
    if (wrong) return damaged(c, "page", id, entry.place, wrong);
    note_extents(c, (struct node){page, c->page_size});
    return SDB_OK;
}

/* Copies the pages that were read into c->memory. */
static sdb_status copy_batch(struct copy *c, struct io_op *ops, const uint64_t *ids, size_t count)
{
    struct cipher *cipher = sdb__io_cipher(c->file);
    size_t size = 0;

    if (count == 0) return SDB_OK;
    TRY(sdb__io_run(c->in, ops, count));
    for (size_t i = 0; i < count; i++) {
        struct map_entry *entry = entry_of(c, ids[i]);

        TRY(judge_page(c, &ops[i], ids[i]));
        if (cipher)
            TRY(cipher->encrypt(cipher, &(struct cipher_label){CIPHER_PAGE, {0}}, ops[i].memory,
                                ops[i].memory, ops[i].size, map_seal(&c->map, ids[i])->bytes));
        if (c->map.has_seals) entry->checksum = sdb__digest(ops[i].memory, ops[i].size, 0);
        memmove(c->memory + size, ops[i].memory, ops[i].size);
        entry->place = place_pack(c->next_block + size / SPACE_BLOCK, ops[i].size / SPACE_BLOCK,
                                  (enum place_kind)place_kind(entry->place));
        size += ops[i].size;
    }
    return append(c, c->memory, size);
}

static sdb_status copy_pages(struct copy *c)
{
    struct io_op ops[BATCH];
    uint64_t ids[BATCH];
    size_t count = 0;

    for (uint64_t id = 1; id < c->id_limit; id++) {
        uint64_t place = entry_of(c, id)->place;

        if (!place_is_page(place)) continue;
        ids[count] = id;
        ops[count] = (struct io_op){.file = c->db->file, .kind = IO_READ,
                                    .memory = c->memory + count * c->page_size,
                                    .offset = place_offset(place),
                                    .size = (size_t)place_bytes(place)};
        if (++count < BATCH) continue;
        TRY(copy_batch(c, ops, ids, count));
        count = 0;
    }
    return copy_batch(c, ops, ids, count);
}

/* ---- extents ------------------------------------------------------------------------------ */

static sdb_status copy_extent(struct copy *c, uint64_t id, uint64_t size)
{
    struct map_entry *entry = entry_of(c, id);
    struct cipher *source = sdb__io_cipher(c->db->file), *target = sdb__io_cipher(c->file);
    const struct map_entry copy = {
        place_pack(c->next_block, stored_blocks(c->file, size),
                   (enum place_kind)place_kind(entry->place)),
        target ? sdb__random_seed() : 0};
    const struct sealed_run to = sdb__stored_run(c->out, c->file, copy);
    struct digest digest;

    if (size > run_capacity(target, SDB_VALUE_MAX))
        return FAIL(SDB_LIMIT, "%s has a value of %" PRIu64 " bytes, but an encrypted one can have "
                    "at most %" PRIu64, c->db->path, size, run_capacity(target, SDB_VALUE_MAX));
    sdb__digest_begin(&digest);
    for (uint64_t at = 0; at < size; at += PIECE) {
        size_t piece = size - at < PIECE ? (size_t)(size - at) : PIECE;
        sdb_status status =
            sdb__stored_read_range(c->in, c->db->file, *entry, at, c->memory, piece);

        if (source && status == SDB_CORRUPT)
            return damaged(c, "extent", id, entry->place, "checksum");
        TRY(status);
        sdb__digest_add(&digest, c->memory, piece);
        if (target) TRY(target->write_run(target, &to, at, c->memory, piece));
        TRY(target ? advance(c, run_stored_bytes(target, piece)) : append(c, c->memory, piece));
    }
    if (!source && sdb__digest_end(&digest) != entry->checksum)
        return damaged(c, "extent", id, entry->place, "checksum");
    *entry = (struct map_entry){copy.place, target ? copy.checksum : sdb__digest_end(&digest)};
    c->next_block = place_first(copy.place) + place_blocks(copy.place);
    return SDB_OK;
}

struct source_extent {
    const struct copy *copy;
    struct map_entry entry;
};

static sdb_status read_source_extent(void *context, uint64_t offset, void *to, size_t size)
{
    const struct source_extent *e = context;

    return sdb__stored_read_range(e->copy->in, e->copy->db->file, e->entry, offset, to, size);
}

static sdb_status copy_compressed_extent(struct copy *c, uint64_t id)
{
    struct source_extent extent = {c, *entry_of(c, id)};
    const struct value_source source = {read_source_extent, &extent,
                                        capacity_of(c, extent.entry.place)};
    uint64_t length = 0;
    const sdb_status status = sdb__value_length(&source, &length);

    if (status == SDB_CORRUPT) return damaged(c, "extent", id, extent.entry.place, "its length");
    return status == SDB_OK ? copy_extent(c, id, length) : status;
}

static sdb_status copy_extents(struct copy *c)
{
    for (uint64_t id = 1; id < c->id_limit; id++) {
        struct map_entry *entry = entry_of(c, id);
        uint64_t bytes = place_blocks(entry->place) * SPACE_BLOCK;

        if (!place_is_extent(entry->place)) continue;
        if (c->unused[id] == 0) {
            *entry = (struct map_entry){0, 0};
            TRY(advance(c, bytes));
        } else if (place_is_packed_extent(entry->place)) {
            TRY(copy_compressed_extent(c, id));
        } else {
            TRY(copy_extent(c, id, capacity_of(c, entry->place) - (c->unused[id] - 1u)));
        }
    }
    return SDB_OK;
}

/* ---- map and superblocks ------------------------------------------------------------------ */

/* Writes bytes of the map's own, and says where they stand. */
static sdb_status append_map(struct copy *c, uint8_t *memory, size_t size, uint8_t *out_entry)
{
    struct map_entry at = {place_pack(c->next_block, stored_blocks(c->file, size), PLACE_EXTENT),
                           sdb__digest(memory, size, 0)};

    if (c->key) {
        TRY(sdb__stored_write(c->out, c->file, &at, memory, size));
        c->next_block += place_blocks(at.place);
    }
    put_u64(out_entry, at.place);
    put_u64(out_entry + 8, at.checksum);
    return c->key ? advance(c, size) : append(c, memory, size);
}

static sdb_status copy_map(struct copy *c)
{
    struct superblock *s = &c->superblock;
    size_t size = (size_t)s->chunks * MAP_ENTRY_SIZE;
    uint8_t entry[MAP_ENTRY_SIZE];
    uint8_t *directory = sdb__mem_alloc(c->db->allocator, size + SPACE_BLOCK);
    sdb_status status = directory ? SDB_OK : SDB_NOMEM;

    for (size_t i = 0; status == SDB_OK && i < s->chunks; i++) {
        sdb__map_encode_chunk(&c->map, i, c->memory);
        status = append_map(c, c->memory, map_chunk_bytes(c->map.per_chunk, c->key),
                            directory + i * MAP_ENTRY_SIZE);
    }
    if (status == SDB_OK) status = append_map(c, directory, size, entry);
    sdb__mem_free(c->db->allocator, directory);
    if (status != SDB_OK) return status;
    s->directory_place = get_u64(entry);
    s->directory_checksum = get_u64(entry + 8);
    s->end_block = c->next_block;
    return SDB_OK;
}

static sdb_status write_superblocks(struct copy *c)
{
    uint64_t id[2] = {sdb__random_seed(), sdb__random_seed()};

    c->superblock.log_id = 0;
    c->superblock.kept_place = c->superblock.kept_checksum = c->superblock.kept_count = 0;
    /* A plain copy must not write to the archive of an encrypted database unless it is told to. */
    if (!c->key && c->superblock.features & FEATURE_ENCRYPTED)
        memset(c->superblock.archive.database, 0, sizeof c->superblock.archive.database);
    c->superblock.features &= ~(uint32_t)(FEATURE_KEPT | FEATURE_ENCRYPTED);
    if (c->key) c->superblock.features |= FEATURE_ENCRYPTED;
    if (!c->fresh && !MUTANT(backup_not_marked)) c->superblock.is_backup = true;
    c->superblock.owes_erasure = c->superblock.is_erased = false;
    if (c->fresh) {
        memcpy(c->superblock.database_id, id, sizeof c->superblock.database_id);
        c->superblock.history = 0;
    }
    TRY(sdb__io_sync(c->out, c->file));
    for (unsigned slot = 0; slot < SUPERBLOCK_SLOTS; slot++) {
        TRY(sdb__superblock_write(c->out, c->file, slot, &c->superblock));
        TRY(sdb__io_sync(c->out, c->file));
        TRY(advance(c, SUPERBLOCK_SIZE));
    }
    return SDB_OK;
}

/* ---- all of it ---------------------------------------------------------------------------- */

/* Reads the map of the pinned checkpoint, and makes memory ready. */
static sdb_status prepare(struct copy *c)
{
    const sdb_allocator *allocator = c->db->allocator;
    uint64_t directory_blocks;

    c->page_size = c->superblock.page_size;
    c->next_block = SUPERBLOCK_SLOTS * SUPERBLOCK_SIZE / SPACE_BLOCK;
    TRY(sdb__io_queue_new(c->db->io, BATCH, &c->in));
    TRY(sdb__io_queue_new(c->io, 1, &c->out));
    TRY(sdb__map_init(&c->map, allocator, c->page_size));
    c->map.has_seals = c->key != NULL;
    TRY(sdb__map_load(&c->map, c->in, c->db->file, &c->superblock, NULL, NULL));
    c->id_limit = (uint64_t)c->map.count * c->map.per_chunk;
    TRY(sdb__pack_room_new(allocator, c->page_size, &c->db->dictionaries,
                           &sdb__node_dense, &c->room));
    c->memory = sdb__mem_alloc(allocator, (size_t)BATCH * PAGE_SIZE_MOST);
    c->unused = sdb__mem_zalloc(allocator, (size_t)c->id_limit, sizeof *c->unused);
    if (!c->memory || !c->unused) return SDB_NOMEM;
    for (uint64_t id = 1; id < c->id_limit; id++) {
        uint64_t place = entry_of(c, id)->place;

        if (place) c->total += place_blocks(place) * SPACE_BLOCK;
    }
    directory_blocks = (c->superblock.chunks * MAP_ENTRY_SIZE + SPACE_BLOCK - 1) / SPACE_BLOCK;
    c->total += c->superblock.chunks * c->page_size + directory_blocks * SPACE_BLOCK +
                SUPERBLOCK_SLOTS * SUPERBLOCK_SIZE;
    return SDB_OK;
}

/* Writes the copy into the new, empty file. */
static sdb_status fill(struct copy *c)
{
    int64_t holder;

    TRY(sdb__io_lock(c->file, IO_LOCK_EXCLUSIVE, &holder));
    if (c->key) TRY(sdb__io_set_cipher(c->file, c->key, NULL));
    TRY(prepare(c));
    TRY(copy_pages(c));
    TRY(copy_extents(c));
    TRY(copy_map(c));
    return write_superblocks(c);
}

/* Makes the file, fills it, and makes its name last; or leaves nothing. */
static sdb_status copy_to(struct copy *c, const char *path)
{
    sdb_status status;

    TRY(sdb__io_open(c->io, path, IO_OPEN_WRITE | IO_OPEN_CREATE | IO_OPEN_NEW, &c->file));
    /* of a file that has gone: the copy of an empty database would be taken for unfinished */
    status = sdb__birth_end(c->io, c->db->allocator, path);
    if (status == SDB_OK) status = fill(c);
    if (status == SDB_OK) status = sdb__io_parent_sync(c->io, path);
    sdb__io_queue_free(c->out);
    sdb__io_close(c->file);
    if (status == SDB_OK) return SDB_OK;
    ASIDE(sdb__io_remove(c->io, path));
    ASIDE(sdb__io_parent_sync(c->io, path));
    return status;
}

/* job->state is a struct copy with `fresh` and `key`, or NULL for the source's id and key. */
static sdb_status copy_checkpoint(const struct backup_job *job, const struct backup_source *source)
{
    sdb_db *db = source->db;
    const struct copy *how = job->state;
    struct copy c = {.db = db, .superblock = source->superblock, .fresh = how && how->fresh,
                     .key = how ? how->key : db->options.encryption_key, .io = source->io,
                     .progress = job->progress, .context = job->context};
    const sdb_status status = copy_to(&c, source->path);

    sdb__io_queue_free(c.in);
    sdb__map_done(&c.map);
    sdb__pack_room_free(c.room);
    sdb__mem_free(db->allocator, c.unused);
    sdb__mem_free(db->allocator, c.memory);
    return status;
}

static sdb_status copy_pinned(const struct backup_job *job, struct backup_source *source)
{
    sdb_db *db = source->db;
    sdb_status status;

    TRY(sdb__leaked_reclaim(db));
    if (!db->readonly) TRY(sdb__db_checkpoint(db, false));
    sdb__pager_pin(db->pager, &source->superblock);
    status = job->copy(job, source);
    sdb__pager_unpin(db->pager);
    return status;
}

void sdb__backup_target_close(struct backup_source *source)
{
    sdb__mem_free(source->db->allocator, (char *)source->path);
    if (source->io != source->db->io) sdb__io_free(source->io);
}

sdb_status sdb__backup_target_open(sdb_db *db, const char *path, struct backup_source *out)
{
    char *target = NULL;
    sdb_status status;

    if (!db || !path || !*path) return FAIL(SDB_INVALID, "sdb_backup: an argument is missing");
    if (strcmp(path, ":memory:") == 0)
        return FAIL(SDB_INVALID, "sdb_backup: the destination must be a file, not :memory:");
    TRY(sdb__db_alive(db));
    TRY(sdb__db_require_whole(db));
    *out = (struct backup_source){.db = db, .io = db->io};
    if ((db->parent ? db->parent : db)->owns_io) { /* its backend's paths are fixed */
        TRY(sdb__io_new_for_path(path, IO_ACCESS_CREATE, SDB_BACKEND_POSIX, db->allocator,
                                 &out->io));
        sdb__io_inherit_access(out->io, db->file);
    }
    status = sdb__io_resolve(out->io, db->allocator, path, 0, &target);
    out->path = target;
    if (status != SDB_OK) sdb__backup_target_close(out);
    return status;
}

static sdb_status run_on_checkpoint(sdb_db *db, const struct backup_job *job)
{
    struct backup_source source;

    TRY(sdb__backup_target_open(db, job->path, &source));
    const sdb_status status = copy_pinned(job, &source);

    sdb__backup_target_close(&source);
    return status;
}

sdb_status sdb__backup_run(sdb_db *db, const struct backup_job *job)
{
    sdb_status status;

    if (!db || db->inherited) return run_on_checkpoint(db, job);
    if (!sdb__share_stay_local(db)) return sdb__guest_backup(db, job);
    status = run_on_checkpoint(db, job);
    db_leave(db);
    if (status == SDB_BUSY && db_is_guest(db)) /* it was deposed before its checkpoint */
        return sdb__guest_backup(db, job);
    return status;
}

sdb_status sdb_backup(sdb_db *db, const char *path, sdb_progress_fn progress, void *context)
{
    return sdb__backup_run(db, &(struct backup_job){copy_checkpoint, path, progress,
                                                    .context = context});
}

sdb_status sdb__backup(sdb_db *db, const char *path, bool fresh, sdb_progress_fn progress,
                       void *context)
{
    return sdb__backup_with_key(db, path, fresh, db ? db->options.encryption_key : NULL, progress,
                                context);
}

sdb_status sdb__backup_with_key(sdb_db *db, const char *path, bool fresh,
                                const sdb_encryption_key *key, sdb_progress_fn progress,
                                void *context)
{
    struct copy how = {.fresh = fresh, .key = key};

    return run_on_checkpoint(db, &(struct backup_job){copy_checkpoint, path, progress, context,
                                                      .state = &how});
}
