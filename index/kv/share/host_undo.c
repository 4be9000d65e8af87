/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host_undo.c: the old versions that guests' snapshots need beyond a checkpoint.
 *
 * A checkpoint that is newer than a published snapshot comes with an undo file, NAME-sdbundo0 or 1.
 * Only running processes need it, so it is not synced. If it cannot be written or read, the
 * snapshots end with this owner. So do those that need a dropped keyspace or an old view of an LSM
 * keyspace, which versions do not describe.
 *
 * The file is a series of chunks, from the oldest snapshot to the checkpoint. Each has a head, and
 * then entries as in share_wire.h: keyspace, key, whether it had a value, expiry, value.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/range.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/share/share_host.h"

enum { UNDO_CHUNK_BYTES = 256 * 1024 };
enum { /* offsets of the u64s in a chunk's head */
    UNDO_DIGEST = 0, /* of the rest of the chunk */
    UNDO_SIZE = 8,
    UNDO_SNAPSHOT = 16, /* that reads the entries */
    UNDO_UNTIL = 24,    /* the next snapshot, or the checkpoint, which does not */
    UNDO_HEAD = 32
};

struct undo_file {
    sdb_db *db;
    struct io_file *file;
    struct io_queue *queue;
    uint64_t offset, until;
    struct version_walk walk;
    struct wire_out chunk;
    struct buffer value, last_key;
};

static sdb_status open_undo(struct undo_file *u, sdb_db *db, unsigned which, unsigned flags)
{
    char path[PATH_MAX];

    *u = (struct undo_file){.db = db, .chunk = {.allocator = db->allocator}};
    sdb__wire_start(&u->chunk, UNDO_HEAD);
    TRY(u->chunk.status);
    sdb__sidecar_path(db->real_path, which, path);
    if (flags) (void)!sdb__io_remove(db->io, path); /* a deposed owner may have it open */
    TRY(sdb__io_open(db->io, path, flags, &u->file));
    return sdb__io_queue_new(db->io, 1, &u->queue);
}

static void close_undo(struct undo_file *u)
{
    sdb__io_queue_free(u->queue);
    sdb__io_close(u->file);
    sdb__buffer_done(u->db->allocator, &u->chunk.buffer);
    sdb__buffer_done(u->db->allocator, &u->value);
    sdb__buffer_done(u->db->allocator, &u->last_key);
}

static uint64_t undo_digest(const struct undo_file *u)
{
    return sdb__digest(u->chunk.buffer.data + UNDO_SIZE, u->chunk.buffer.size - UNDO_SIZE,
                       host_board(u->db->host)->id + u->offset);
}

/* ---- writing ------------------------------------------------------------------------------ */

static const sdb_keyspace *keyspace_after(sdb_db *db, uint32_t id)
{
    const sdb_keyspace *found;
    size_t low = 0;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    for (size_t high = db->keyspace_count; low < high;) {
        const size_t middle = low + (high - low) / 2;

        if (db->keyspaces[middle]->tree.id <= id) low = middle + 1;
        else high = middle;
    }
    found = low < db->keyspace_count ? db->keyspaces[low] : NULL;
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return found;
}

bool sdb__host_can_undo(sdb_db *db, uint64_t commit)
{
    bool can;

    (void)pthread_mutex_lock(&db->commit_lock);
    can = db->last_drop <= commit;
    for (size_t i = 0; can && i < db->keyspace_count; i++) {
        const sdb_keyspace *keyspace = db->keyspaces[i];

        can = !keyspace->lsm || keyspace->dropped ||
              !(lsm_is_loaded_since(keyspace->lsm, commit) ||
                sdb__versions_touched(&db->versions, keyspace->tree.id, (struct bytes){NULL, 0},
                                      NULL, commit));
    }
    (void)pthread_mutex_unlock(&db->commit_lock);
    return can;
}

static sdb_status write_undo_chunk(struct undo_file *u)
{
    struct buffer *chunk = &u->chunk.buffer;

    put_u64(chunk->data + UNDO_SIZE, chunk->size);
    put_u64(chunk->data + UNDO_SNAPSHOT, u->walk.snapshot);
    put_u64(chunk->data + UNDO_UNTIL, u->until);
    put_u64(chunk->data + UNDO_DIGEST, undo_digest(u));
    TRY(sdb__io_write(u->queue, u->file, chunk->data, chunk->size, u->offset));
    u->offset += chunk->size;
    chunk->size = UNDO_HEAD;
    return SDB_OK;
}

/* Returns SDB_END when the chunk is full, so that commits do not wait while it is written. */
static sdb_status put_undo_entry(void *context, struct bytes key, const struct version *version)
{
    struct undo_file *u = context;
    struct bytes value;

    if (!version || version->commit > u->until) return SDB_OK;
    value = (struct bytes){version->data, version->kind == VERSION_INLINE ? version->size : 0};
    if (version->kind == VERSION_EXTENT) {
        TRY(sdb__buffer_reserve(u->db->allocator, &u->value, (size_t)version->extent.size));
        TRY(sdb__pager_extent_read(u->db->pager, &version->extent, u->value.data));
        value = (struct bytes){u->value.data, (size_t)version->extent.size};
    }
    sdb__wire_put(&u->chunk, u->walk.keyspace);
    sdb__wire_put_bytes(&u->chunk, key);
    sdb__wire_put(&u->chunk, version->kind != VERSION_ABSENT);
    sdb__wire_put(&u->chunk, version->expiry);
    sdb__wire_put_bytes(&u->chunk, value);
    TRY(u->chunk.status);
    if (u->chunk.buffer.size < UNDO_CHUNK_BYTES) return SDB_OK;
    TRY(sdb__buffer_set(u->db->allocator, &u->last_key, key));
    return SDB_END;
}

static sdb_status write_interval(struct undo_file *u, uint64_t snapshot, uint64_t until)
{
    const sdb_keyspace *keyspace;
    sdb_status status;

    u->until = until;
    u->walk = (struct version_walk){.snapshot = snapshot};
    while ((keyspace = keyspace_after(u->db, u->walk.keyspace)) != NULL) {
        u->walk = (struct version_walk){.keyspace = keyspace->tree.id, .snapshot = snapshot};
        while ((status = sdb__versions_walk(&u->db->versions, &u->walk, put_undo_entry, u)) ==
               SDB_END) {
            TRY(write_undo_chunk(u));
            u->walk.start = view(&u->last_key);
            u->walk.side = START_AFTER_KEY;
        }
        TRY(status);
    }
    return write_undo_chunk(u);
}

/* Opens a copy of the first published snapshot in [from, end) that can be saved. */
static bool copy_published(sdb_db *db, uint64_t from, uint64_t end, struct snapshot *out)
{
    for (; (from = sdb__share_next_snapshot(db, from)) < end; from++) {
        *out = (struct snapshot){.commit = from};
        if (sdb__host_can_undo(db, from) && sdb__snapshot_open_at(db, out, false)) return true;
    }
    return false;
}

static sdb_status set_undo_commit(struct host *host, unsigned which, uint64_t commit)
{
    TRY(sdb__write_lease_begin(&host->db->io->lease, host->db->path));
    host->board->undo_commits[which] = commit;
    sdb__write_lease_leave(&host->db->io->lease);
    return SDB_OK;
}

/* Both ends of an interval stay open while it is written, or its versions could be merged. */
static sdb_status write_undo(struct host *host, unsigned which, uint64_t checkpoint)
{
    sdb_db *db = host->db;
    struct snapshot ends[2];
    struct undo_file u;
    bool has_more = true;
    sdb_status status;

    host->undo_bytes = 0;
    TRY(set_undo_commit(host, which, 0));
    if (!copy_published(db, 0, checkpoint, &ends[0])) return SDB_OK;
    status = open_undo(&u, db, which, IO_OPEN_WRITE | IO_OPEN_CREATE | IO_OPEN_NEW);
    for (unsigned i = 0; has_more; i ^= 1) {
        has_more = copy_published(db, ends[i].commit + 1, checkpoint, &ends[!i]);
        if (status == SDB_OK)
            status = write_interval(&u, ends[i].commit, has_more ? ends[!i].commit : checkpoint);
        sdb__snapshot_close(db, &ends[i]);
    }
    if (status == SDB_OK) status = write_interval(&u, checkpoint, checkpoint); /* marks the end */
    if (status != SDB_OK && u.file) (void)!sdb__io_truncate(u.file, 0); /* the disk may be full */
    host->undo_bytes = u.offset;
    close_undo(&u);
    return status == SDB_OK ? set_undo_commit(host, which, checkpoint) : status;
}

bool sdb__share_cut(sdb_db *db, struct snapshot *out_cut)
{
    if (!db->host || !db->host->board) return false;
    db->host->cut_commit = db->last_commit;
    *out_cut = (struct snapshot){.commit = db->last_commit};
    return sdb__share_next_snapshot(db, 0) < db->last_commit &&
           sdb__snapshot_open_at(db, out_cut, true);
}

void sdb__share_save_snapshots(sdb_db *db, struct snapshot *cut)
{
    const uint64_t previous = sdb__pager_superblock(db->pager)->commit;
    struct host *host = db->host;

    sdb__host_drop_orphans(host, false);
    if (cut->commit != previous && !MUTANT(undo_file_not_written))
        ASIDE(write_undo(host, host->board->undo_commits[0] == previous, cut->commit));
    sdb__snapshot_close(db, cut);
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status read_undo_chunk(struct undo_file *u)
{
    struct buffer *chunk = &u->chunk.buffer;
    uint64_t size;

    TRY(sdb__io_read(u->queue, u->file, chunk->data, UNDO_HEAD, u->offset));
    size = get_u64(chunk->data + UNDO_SIZE);
    if (size < UNDO_HEAD || size > MESSAGE_MAX) return SDB_CORRUPT;
    TRY(sdb__buffer_reserve(u->db->allocator, chunk, (size_t)size));
    chunk->size = (size_t)size;
    TRY(sdb__io_read(u->queue, u->file, chunk->data, chunk->size, u->offset));
    if (get_u64(chunk->data + UNDO_DIGEST) != undo_digest(u)) return SDB_CORRUPT;
    u->offset += size;
    return SDB_OK;
}

static sdb_status add_undo_entries(const struct undo_file *u)
{
    const struct buffer *chunk = &u->chunk.buffer;
    struct wire_in in = {chunk->data + UNDO_HEAD, chunk->data + chunk->size, false};

    while (wire_has_more(&in)) {
        const uint32_t keyspace = (uint32_t)sdb__wire_get(&in, UINT32_MAX);
        const struct bytes key = sdb__wire_get_bytes(&in, SDB_KEY_MAX);
        const bool has_value = sdb__wire_get(&in, 1);
        struct btree_value value = {.expiry = sdb__wire_get(&in, UINT64_MAX)};

        value.data = sdb__wire_get_bytes(&in, SDB_VALUE_MAX);
        TRY(sdb__versions_add(u->db, keyspace, key, u->until, has_value ? &value : NULL));
    }
    return sdb__wire_finish(&in);
}

static sdb_status read_undo(struct undo_file *u, sdb_db *db, unsigned which)
{
    TRY(open_undo(u, db, which, 0));
    for (;;) {
        uint64_t snapshot, until;

        TRY(read_undo_chunk(u));
        snapshot = get_u64(u->chunk.buffer.data + UNDO_SNAPSHOT);
        until = get_u64(u->chunk.buffer.data + UNDO_UNTIL);
        if (until < u->until || until > db->last_commit) return SDB_CORRUPT;
        if (snapshot == db->last_commit) return until == snapshot ? SDB_OK : SDB_CORRUPT;
        if (until > u->until) sdb__share_adopt_snapshots(db, snapshot);
        u->until = until;
        TRY(add_undo_entries(u));
    }
}

void sdb__host_read_undo(struct host *host)
{
    const struct board *board = host_board(host);
    sdb_db *db = host->db;
    const unsigned which = board->undo_commits[0] != db->last_commit;
    struct undo_file u;
    sdb_status status;

    if (board->undo_commits[which] != db->last_commit ||
        sdb__share_next_snapshot(db, 0) >= db->last_commit)
        return;
    ASIDE(status = read_undo(&u, db, which));
    close_undo(&u);
    if (status != SDB_OK) sdb__host_drop_orphans(host, true);
}
