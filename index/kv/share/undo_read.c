/* SPDX-License-Identifier: Apache-2.0 */
/* undo_read.c: a new owner restores old versions from the undo file. See undo_file.h. */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/versions_run.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/share/undo_file.h"

struct undo_reader {
    struct undo_file *file;
    uint64_t checkpoint;
    uint64_t until; /* of the last interval */
    struct versions versions;
    uint64_t snapshots[BOARD_SNAPSHOTS]; /* those published at which an interval begins */
    size_t snapshot_count;
};

static sdb_status read_undo_chunk(struct undo_file *u)
{
    struct buffer *chunk = &u->chunk.buffer;
    struct cipher *cipher = sdb__io_cipher(u->db->file);
    struct cipher_label label;
    uint64_t size, file_size;

    TRY(sdb__io_size(u->file, &file_size));
    TRY(sdb__io_read(u->queue, u->file, chunk->data, UNDO_HEAD, u->offset));
    size = get_u64(chunk->data + UNDO_SIZE);
    if (size < UNDO_HEAD + cipher_overhead(cipher) || size > MESSAGE_MAX || size > file_size)
        return SDB_CORRUPT;
    TRY(sdb__buffer_reserve(u->db->allocator, chunk, (size_t)size));
    chunk->size = (size_t)size;
    TRY(sdb__io_read(u->queue, u->file, chunk->data, chunk->size, u->offset));
    if (get_u64(chunk->data + UNDO_DIGEST) != undo_digest(u)) return SDB_CORRUPT;
    label = undo_label(u);
    chunk->size -= cipher_overhead(cipher);
    TRY(cipher_unseal(cipher, &label, chunk->data + UNDO_HEAD, chunk->size - UNDO_HEAD));
    u->offset += size;
    return SDB_OK;
}

sdb_status sdb__undo_read_marker(struct undo_file *u, uint64_t checkpoint)
{
    const uint64_t marker = UNDO_MARKER + cipher_overhead(sdb__io_cipher(u->db->file));
    const struct buffer *chunk = &u->chunk.buffer;
    uint64_t size;

    TRY(sdb__io_size(u->file, &size));
    if (size < marker) return SDB_CORRUPT;
    u->offset = size - marker;
    TRY(read_undo_chunk(u));
    if (chunk->size != UNDO_MARKER || get_u64(chunk->data + UNDO_SNAPSHOT) != checkpoint ||
        get_u64(chunk->data + UNDO_FIRST_SIZE) > size || get_u64(chunk->data + UNDO_LIST) > size)
        return SDB_CORRUPT;
    return SDB_OK;
}

static sdb_status restore_dropped(sdb_db *db, uint32_t id, struct bytes name, uint64_t commit)
{
    sdb_keyspace *keyspace = sdb__keyspace_by_id(db, id);

    /* Once the snapshots from before the drop have ended, it may have been freed. */
    if (!sdb__snapshot_between(db, 0, commit) && !MUTANT(outdated_drop_restored)) return SDB_OK;
    if (keyspace && keyspace->name[0] && keyspace->dropped == commit) return SDB_OK;
    if (!keyspace || !keyspace->dropped || keyspace->name[0] || keyspace_is_hidden(keyspace) ||
        !commit || commit > db->last_commit || name.size > SDB_KEYSPACE_NAME_MAX ||
        sdb__keyspace_judge_name(name))
        return SDB_CORRUPT;
    memcpy(keyspace->name, name.data, name.size);
    keyspace->dropped = commit;
    if (commit > db->last_drop) db->last_drop = commit;
    return SDB_OK;
}

/* Reads skip a tree of large values that is empty in the checkpoint, and with it its versions. */
static void expect_large_values(sdb_db *db, uint32_t large_id)
{
    const sdb_keyspace *keyspace = sdb__keyspace_by_id(db, large_id & ~LSM_LARGE);

    if (keyspace && keyspace->lsm) keyspace->lsm->has_large = true;
}

/* `versions` is NULL for the list of dropped keyspaces. */
static sdb_status add_undo_entries(const struct undo_file *u, struct versions *versions)
{
    const struct buffer *chunk = &u->chunk.buffer;
    struct wire_in in = {chunk->data + UNDO_HEAD, chunk->data + chunk->size, false};

    while (wire_has_more(&in)) {
        const uint32_t keyspace = (uint32_t)sdb__wire_get(&in, UINT32_MAX);
        const struct bytes key = sdb__wire_get_bytes(&in, SDB_KEY_MAX);
        const enum undo_kind kind = (enum undo_kind)sdb__wire_get(&in, UNDO_DROPPED);
        const uint64_t number = sdb__wire_get(&in, UINT64_MAX);
        const struct btree_value value = {.data = sdb__wire_get_bytes(&in, SDB_VALUE_MAX),
                                          .expiry = number};

        if (in.is_bad) break;
        if (keyspace & LSM_LARGE) expect_large_values(u->db, keyspace);
        if (kind == UNDO_DROPPED)
            TRY(restore_dropped(u->db, keyspace, key, number));
        else if (!versions)
            return SDB_CORRUPT;
        else
            TRY(sdb__versions_add_to(u->db, versions, keyspace, key,
                                     get_u64(chunk->data + UNDO_UNTIL),
                                     kind == UNDO_VALUE ? &value : NULL));
    }
    return sdb__wire_finish(&in);
}

static sdb_status read_intervals(struct undo_reader *r)
{
    struct undo_file *u = r->file;

    for (u->offset = 0;;) {
        uint64_t snapshot, until;

        TRY(read_undo_chunk(u));
        snapshot = get_u64(u->chunk.buffer.data + UNDO_SNAPSHOT);
        until = get_u64(u->chunk.buffer.data + UNDO_UNTIL);
        if (until < r->until || until > r->checkpoint || snapshot > until) return SDB_CORRUPT;
        if (snapshot == until) {
            if (until != r->until) return SDB_CORRUPT;
            if (until == r->checkpoint) return SDB_OK;
            continue;
        }
        /* An interval that begins at a checkpoint names a snapshot that has an earlier one. */
        if (until > r->until && snapshot >= r->until && r->snapshot_count < BOARD_SNAPSHOTS &&
            sdb__share_next_snapshot(u->db, snapshot) == snapshot)
            r->snapshots[r->snapshot_count++] = snapshot;
        r->until = until;
        if (sdb__snapshot_between(u->db, 0, until)) TRY(add_undo_entries(u, &r->versions));
    }
}

static sdb_status restore_versions(struct host *host)
{
    sdb_db *db = host->db;
    struct undo_reader *r = sdb__mem_zalloc(db->allocator, 1, sizeof *r);
    sdb_status status;

    if (!r) return SDB_NOMEM;
    r->file = host->unread_undo;
    r->checkpoint = host->unread_before;
    sdb__versions_init(&r->versions, db->allocator, db->pager);
    status = read_intervals(r);
    if (status == SDB_OK) status = sdb__versions_prepend(db, &r->versions);
    if (status == SDB_OK)
        sdb__host_end_orphans(host, r->checkpoint, r->snapshots, r->snapshot_count);
    sdb__versions_done(&r->versions);
    sdb__mem_free(db->allocator, r);
    return status;
}

void sdb__host_close_undo(struct host *host)
{
    if (!host->unread_undo) return;
    sdb__undo_close(host->unread_undo);
    sdb__mem_free(host->db->allocator, host->unread_undo);
    host->unread_undo = NULL;
    host->unread_before = 0;
}

void sdb__host_read_undo(struct host *host)
{
    sdb_status status = SDB_END;

    if (!host->unread_before) return;
    (void)pthread_mutex_lock(&host->db->commit_lock);
    if (sdb__snapshot_between(host->db, 0, host->unread_before))
        ASIDE(status = restore_versions(host));
    if (status != SDB_OK) sdb__host_end_orphans(host, host->unread_before, NULL, 0);
    sdb__host_close_undo(host);
    (void)pthread_mutex_unlock(&host->db->commit_lock);
}

static sdb_status read_last_list(struct undo_file *u, uint64_t checkpoint)
{
    TRY(sdb__undo_read_marker(u, checkpoint));
    u->offset = get_u64(u->chunk.buffer.data + UNDO_LIST);
    TRY(read_undo_chunk(u));
    return MUTANT(dropped_keyspace_freed_unread) ? SDB_OK : add_undo_entries(u, NULL);
}

/* The file stays open, because a later owner may replace it beside a read-only handle. */
void sdb__host_open_undo(struct host *host)
{
    sdb_db *db = host->db;
    const uint64_t checkpoint = db->last_commit;
    const unsigned which = undo_file_of(host_board(host), checkpoint);
    uint64_t commit = sdb__share_next_snapshot(db, 0);
    sdb_status status;

    if (which == UNDO_FILES || commit >= checkpoint) return;
    host->unread_undo = sdb__mem_alloc(db->allocator, sizeof *host->unread_undo);
    if (!host->unread_undo) return;
    ASIDE(status = sdb__undo_open(host->unread_undo, db, which, 0));
    if (status != SDB_OK) {
        sdb__host_close_undo(host);
        return;
    }
    host->unread_before = checkpoint;
    for (; commit < checkpoint; commit = sdb__share_next_snapshot(db, commit + 1))
        sdb__share_adopt_snapshots(db, commit);
    /*
     * Dropped keyspaces need their names now, or they would be freed. If an owner has died while it
     * appended, the list is found from the start.
     */
    ASIDE(status = read_last_list(host->unread_undo, checkpoint));
    if (status != SDB_OK) sdb__host_read_undo(host);
}
