/* SPDX-License-Identifier: Apache-2.0 */
/* host_undo.c: writing the undo file at a checkpoint. See undo_file.h. */
#include <assert.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/platform/tunable.h"
#include "index/kv/core/disk_room.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/range.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/read/read.h"
#include "index/kv/share/undo_file.h"

#define UNDO_CHUNK_BYTES TUNABLE("undo_chunk_bytes", 256 << 10, 256)
/* by which a file may grow beyond twice its first size */
#define UNDO_SLACK_BYTES TUNABLE("undo_slack_bytes", 1 << 20, 256)

struct undo_writer {
    struct undo_file file;
    uint64_t size_limit;
    /* The interval, and the newest snapshot that is not after its start. That one is open. */
    uint64_t from, until;
    struct snapshot snapshot;
    sdb_keyspace *keyspace;
    struct wire_out lookups; /* keys whose values the versions lack, each with its commit */
    struct buffer value, later_value, last_key;
};

sdb_status sdb__undo_open(struct undo_file *u, sdb_db *db, unsigned which, unsigned flags)
{
    char path[PATH_MAX];

    *u = (struct undo_file){.db = db, .chunk = {.allocator = db->allocator}};
    sdb__wire_start(&u->chunk, UNDO_HEAD);
    TRY(u->chunk.status);
    sdb__sidecar_path(db->real_path, which, path);
    /* A deposed owner may have it open. */
    if (flags & IO_OPEN_NEW) (void)!sdb__io_remove(db->io, path);
    TRY(sdb__io_open(db->io, path, flags, &u->file));
    return sdb__io_queue_new(db->io, 1, &u->queue);
}

void sdb__undo_close(struct undo_file *u)
{
    sdb__io_queue_free(u->queue);
    sdb__io_close(u->file);
    sdb__buffer_done(u->db->allocator, &u->chunk.buffer);
}

static sdb_status write_undo_chunk(struct undo_writer *w)
{
    struct undo_file *u = &w->file;
    struct cipher *cipher = sdb__io_cipher(u->db->file);
    struct buffer *chunk = &u->chunk.buffer;
    const size_t size = chunk->size - UNDO_HEAD;
    struct cipher_label label;

    if (u->offset + size > w->size_limit && !MUTANT(undo_file_grows_forever)) return SDB_LIMIT;
    TRY(sdb__buffer_reserve(u->db->allocator, chunk, chunk->size + cipher_overhead(cipher)));
    chunk->size += cipher_overhead(cipher);
    put_u64(chunk->data + UNDO_SIZE, chunk->size);
    put_u64(chunk->data + UNDO_SNAPSHOT, w->snapshot.commit);
    put_u64(chunk->data + UNDO_UNTIL, w->until);
    label = undo_label(u);
    TRY(cipher_seal(cipher, &label, chunk->data + UNDO_HEAD, size));
    put_u64(chunk->data + UNDO_DIGEST, undo_digest(u));
    TRY(sdb__io_write(u->queue, u->file, chunk->data, chunk->size, u->offset));
    u->offset += chunk->size;
    u->db->host->undo_bytes += chunk->size;
    chunk->size = UNDO_HEAD;
    return SDB_OK;
}

static sdb_status write_chunk_if_full(struct undo_writer *w)
{
    return w->file.chunk.buffer.size < UNDO_CHUNK_BYTES ? SDB_OK : write_undo_chunk(w);
}

static sdb_status put_undo_entry(struct undo_writer *w, struct bytes key, enum undo_kind kind,
                                 uint64_t number, struct bytes value)
{
    struct wire_out *chunk = &w->file.chunk;

    sdb__wire_put(chunk, w->keyspace->tree.id);
    sdb__wire_put_bytes(chunk, key);
    sdb__wire_put(chunk, kind);
    sdb__wire_put(chunk, number);
    sdb__wire_put_bytes(chunk, value);
    return chunk->status;
}

/* In an LSM keyspace, this also stands for a value that is in the tree of large values. */
static sdb_status put_tombstone(struct undo_writer *w, struct bytes key)
{
    return put_undo_entry(w, key, UNDO_VALUE, EXPIRY_DELETED, (struct bytes){NULL, 0});
}

/* Whether the checkpoint has only the top tree of an LSM keyspace, and not its large values. */
static bool is_dropped_lsm(const sdb_keyspace *keyspace)
{
    return keyspace->lsm && keyspace->dropped &&
           keyspace->dropped <= keyspace->db->host->cut_commit;
}

/* ---- versions ----------------------------------------------------------------------------- */

static sdb_status put_version_value(struct undo_writer *w, struct bytes key,
                                    const struct version *version)
{
    struct bytes value = {version->data, version->kind == VERSION_INLINE ? version->size : 0};
    sdb_db *db = w->file.db;

    if (version->kind == VERSION_EXTENT) {
        TRY(sdb__buffer_reserve(db->allocator, &w->value, (size_t)version->extent.size));
        TRY(sdb__pager_extent_read(db->pager, &version->extent, w->value.data));
        value = (struct bytes){w->value.data, (size_t)version->extent.size};
    }
    return put_undo_entry(w, key, version->kind == VERSION_ABSENT ? UNDO_ABSENT : UNDO_VALUE,
                          version->expiry, value);
}

/*
 * Returns SDB_END when the chunk is full, so that commits do not wait while it is written. A
 * version of an LSM keyspace may refer to older tables, which the checkpoint has merged. Its value
 * is looked up then too.
 */
static sdb_status put_undo_version(void *context, struct bytes key, const struct version *version)
{
    struct undo_writer *w = context;

    if (!version || version->commit > w->until) return SDB_OK;
    if ((w->keyspace->lsm && version->kind == VERSION_ABSENT) || is_dropped_lsm(w->keyspace)) {
        sdb__wire_put_bytes(&w->lookups, key);
        sdb__wire_put(&w->lookups, version->commit);
        TRY(w->lookups.status);
    } else {
        TRY(put_version_value(w, key, version));
    }
    if (w->file.chunk.buffer.size < UNDO_CHUNK_BYTES && w->lookups.buffer.size < UNDO_CHUNK_BYTES)
        return SDB_OK;
    TRY(sdb__buffer_set(w->file.db->allocator, &w->last_key, key));
    return SDB_END;
}

static sdb_status put_looked_up_values(struct undo_writer *w)
{
    struct buffer *list = &w->lookups.buffer;
    struct wire_in in;

    if (!list->size) return SDB_OK;
    for (in = (struct wire_in){list->data, list->data + list->size, false}; wire_has_more(&in);) {
        const struct bytes key = sdb__wire_get_bytes(&in, SDB_KEY_MAX);
        const uint64_t commit = sdb__wire_get(&in, UINT64_MAX);
        uint64_t expiry = 0;
        const sdb_status status =
            is_dropped_lsm(w->keyspace)
                ? sdb__read_entry(w->keyspace, key, &w->snapshot, 0, &w->value, &expiry)
                : sdb__read_shadowed(w->keyspace, key, &w->snapshot, commit, &w->value, &expiry);

        if (status < SDB_OK) return status;
        TRY(status == SDB_OK ? put_undo_entry(w, key, UNDO_VALUE, expiry, view(&w->value))
                             : put_tombstone(w, key));
        TRY(write_chunk_if_full(w));
    }
    assert(!in.is_bad);
    list->size = 0;
    return SDB_OK;
}

/*
 * If no snapshot is open at w->from, a key's first version after it may have been swept. But then
 * the key also has one between w->snapshot and w->from, and no snapshot reads this entry.
 */
static sdb_status put_undo_versions(struct undo_writer *w)
{
    struct version_walk walk = {.keyspace = w->keyspace->tree.id, .snapshot = w->from};

    for (;;) {
        const sdb_status status =
            sdb__versions_walk(&w->file.db->versions, &walk, put_undo_version, w);

        if (status != SDB_OK && status != SDB_END) return status;
        TRY(put_looked_up_values(w));
        TRY(write_chunk_if_full(w));
        if (status == SDB_OK) return SDB_OK;
        walk.start = view(&w->last_key);
        walk.side = START_AFTER_KEY;
    }
}

/* ---- changes of an LSM keyspace that leave no versions: drops and bulk loads -------------- */

/* One end of the interval. */
struct compared_scan {
    struct scan scan;
    sdb_status status;
};

static void settle_in_span(struct compared_scan *c, const struct lsm_load_span *span,
                           sdb_status status)
{
    struct bytes prefix = view(&c->scan.key);

    if (prefix.size > span->sizes[1]) prefix.size = span->sizes[1];
    c->status = status == SDB_OK &&
                        compare_keys(prefix, (struct bytes){span->ends[1], span->sizes[1]}) > 0
                    ? SDB_END : status;
}

/* Puts the entry of `before`, unless `after`, which is NULL or at the same key, has it too. */
static sdb_status put_if_different(struct undo_writer *w, struct scan *before, struct scan *after)
{
    const struct bytes key = view(&before->key);
    struct scan *source = sdb__lsm_scan_at(before);
    const uint64_t expiry = sdb__scan_value_expiry(source);
    struct bytes value, later;

    /* A load hides no large value: it replaces that, which leaves a version. */
    if (source->keyspace != w->keyspace && !is_dropped_lsm(w->keyspace))
        return after && sdb__lsm_scan_at(after)->keyspace == source->keyspace
                   ? SDB_OK : put_tombstone(w, key);
    TRY(sdb__scan_value(before, &w->value, &value));
    if (after && sdb__scan_value_expiry(sdb__lsm_scan_at(after)) == expiry &&
        (sdb__lsm_scan_at(after)->keyspace == source->keyspace || is_dropped_lsm(w->keyspace))) {
        TRY(sdb__scan_value(after, &w->later_value, &later));
        if (compare_keys(value, later) == 0) return SDB_OK;
    }
    return put_undo_entry(w, key, UNDO_VALUE, expiry, value);
}

static sdb_status put_differing_keys(struct undo_writer *w, const struct lsm_load_span *span,
                                     struct compared_scan *before, struct compared_scan *after)
{
    while (before->status == SDB_OK || after->status == SDB_OK) {
        int order;

        if (before->status < SDB_OK || after->status < SDB_OK) break;
        order = after->status != SDB_OK ? -1
                : before->status != SDB_OK ? 1
                : compare_keys(view(&before->scan.key), view(&after->scan.key));
        TRY(order > 0 ? put_tombstone(w, view(&after->scan.key))
                      : put_if_different(w, &before->scan, order ? NULL : &after->scan));
        TRY(write_chunk_if_full(w));
        if (order <= 0) settle_in_span(before, span, sdb__scan_next(&before->scan));
        if (order >= 0) settle_in_span(after, span, sdb__scan_next(&after->scan));
    }
    return before->status < SDB_OK ? before->status : after->status < SDB_OK ? after->status
                                                                             : SDB_OK;
}

static sdb_status put_lsm_differences(struct undo_writer *w)
{
    sdb_keyspace *keyspace = w->keyspace;
    const bool is_dropped = is_dropped_lsm(keyspace);
    const struct snapshot until = {.commit = w->until};
    struct compared_scan before, after = {.status = SDB_END};
    struct lsm_load_span span = {0};
    struct bytes first;
    sdb_status status;
    bool is_needed;

    (void)pthread_mutex_lock(&keyspace->db->commit_lock);
    is_needed = is_dropped ? keyspace->dropped > w->from
                           : lsm_is_loaded_since(keyspace->lsm, w->from);
    if (!is_dropped && (keyspace->lsm->load_span.since <= w->from || MUTANT(earlier_load_missed)))
        span = keyspace->lsm->load_span;
    (void)pthread_mutex_unlock(&keyspace->db->commit_lock);
    if (!is_needed || MUTANT(lsm_differences_not_undone)) return SDB_OK;
    first = (struct bytes){span.ends[0], span.sizes[0]};
    sdb__scan_init(&before.scan, keyspace, &w->snapshot);
    sdb__scan_init(&after.scan, keyspace, &until);
    settle_in_span(&before, &span, sdb__scan_seek(&before.scan, first, false));
    if (!is_dropped || keyspace->dropped > w->until)
        settle_in_span(&after, &span, sdb__scan_seek(&after.scan, first, false));
    status = put_differing_keys(w, &span, &before, &after);
    sdb__scan_done(&before.scan);
    sdb__scan_done(&after.scan);
    return status;
}

/* ---- the file ----------------------------------------------------------------------------- */

static sdb_status write_interval(struct undo_writer *w)
{
    sdb_status status = SDB_OK;

    assert(w->snapshot.commit <= w->from && w->from < w->until);
    w->keyspace = NULL;
    while (status == SDB_OK &&
           (w->keyspace = sdb__keyspace_hold_next(w->file.db, w->keyspace, NULL)) != NULL) {
        status = put_undo_versions(w);
        if (status == SDB_OK && w->keyspace->lsm) status = put_lsm_differences(w);
    }
    sdb__keyspace_release(w->keyspace);
    TRY(status);
    return write_undo_chunk(w);
}

/* Writes the list of the keyspaces that were dropped after `oldest`, and the marker. */
static sdb_status write_ending(struct undo_writer *w, uint64_t oldest, uint64_t first_size)
{
    const uint64_t list = w->file.offset;
    uint8_t marker[UNDO_MARKER];
    sdb_status status = SDB_OK;

    w->keyspace = NULL;
    while (status == SDB_OK &&
           (w->keyspace = sdb__keyspace_hold_next(w->file.db, w->keyspace, NULL)) != NULL) {
        const char *text = w->keyspace->name;
        const struct bytes name = {(const uint8_t *)text, strlen(text)}, none = {0};
        const uint64_t dropped = w->keyspace->dropped;

        if (name.size && dropped > oldest && dropped <= w->until)
            status = put_undo_entry(w, name, UNDO_DROPPED, dropped, none);
    }
    sdb__keyspace_release(w->keyspace);
    TRY(status);
    TRY(write_undo_chunk(w));
    w->snapshot.commit = w->until;
    put_u64(marker + UNDO_FIRST_SIZE, first_size ? first_size : w->file.offset);
    put_u64(marker + UNDO_LIST, list);
    sdb__wire_raw(&w->file.chunk, marker + UNDO_HEAD, UNDO_MARKER - UNDO_HEAD);
    TRY(w->file.chunk.status);
    return write_undo_chunk(w);
}

/* Opens a copy of the first published snapshot in [from, end) that is open here. */
static bool copy_published(sdb_db *db, uint64_t from, uint64_t end, struct snapshot *out)
{
    for (; (from = sdb__share_next_snapshot(db, from)) < end; from++) {
        *out = (struct snapshot){.commit = from};
        if (sdb__snapshot_open_at(db, out, false)) return true;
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

/*
 * Writes the intervals that end after `from`, and the ending. Both ends of an interval stay open
 * while it is written, or its versions could be merged. SDB_END: there is no snapshot.
 */
static sdb_status write_intervals(struct undo_writer *w, uint64_t from, uint64_t checkpoint,
                                  uint64_t first_size)
{
    sdb_db *db = w->file.db;
    struct snapshot ends[2];
    sdb_status status = SDB_OK;
    uint64_t oldest;

    if (!copy_published(db, 0, checkpoint, &ends[0])) return SDB_END;
    oldest = ends[0].commit;
    for (unsigned i = 0; w->until < checkpoint; i ^= 1) {
        const bool has_more = copy_published(db, ends[i].commit + 1, checkpoint, &ends[!i]);

        w->snapshot = (struct snapshot){.commit = ends[i].commit};
        w->from = ends[i].commit > from ? ends[i].commit : from;
        w->until = has_more ? ends[!i].commit : checkpoint;
        if (status == SDB_OK && w->until > from) status = write_interval(w);
        sdb__snapshot_close(db, &ends[i]);
    }
    return status == SDB_OK ? write_ending(w, oldest, first_size) : status;
}

/* Appends to the file of checkpoint `from`, or writes a new file if `from` is 0. */
static sdb_status write_undo(struct host *host, unsigned which, uint64_t from, uint64_t checkpoint)
{
    const sdb_allocator *allocator = host->db->allocator;
    struct undo_writer w = {.size_limit = UINT64_MAX, .lookups = {.allocator = allocator}};
    uint64_t first_size = 0;
    sdb_status status = sdb__undo_open(&w.file, host->db, which,
                                       IO_OPEN_WRITE | (from ? 0 : IO_OPEN_CREATE | IO_OPEN_NEW));

    if (status == SDB_OK && from) status = sdb__undo_read_marker(&w.file, from);
    if (status == SDB_OK && from) {
        first_size = get_u64(w.file.chunk.buffer.data + UNDO_FIRST_SIZE);
        w.file.chunk.buffer.size = UNDO_HEAD;
        w.size_limit = 2 * first_size + UNDO_SLACK_BYTES;
    }
    if (status == SDB_OK) {
        const uint64_t start = w.file.offset, spare = sdb__disk_room_spare(host->db);

        if (w.size_limit > start + spare) w.size_limit = start + spare;
        status = write_intervals(&w, from, checkpoint, first_size);
        if (status != SDB_OK) (void)!sdb__io_truncate(w.file.file, start); /* it may need space */
    }
    sdb__undo_close(&w.file);
    sdb__buffer_done(allocator, &w.lookups.buffer);
    sdb__buffer_done(allocator, &w.value);
    sdb__buffer_done(allocator, &w.later_value);
    sdb__buffer_done(allocator, &w.last_key);
    return status == SDB_OK ? set_undo_commit(host, which, checkpoint) : status;
}

/* Whether the file of the previous checkpoint stays right for all its snapshots when it grows. */
static bool can_extend(struct host *host, unsigned which, uint64_t previous)
{
    sdb_db *db = host->db;
    uint64_t commit = sdb__share_next_snapshot(db, 0);

    if (which == UNDO_FILES || !host->may_extend_undo[which] || commit >= previous ||
        host->board->undo_commits[which] != previous)
        return false;
    for (; commit < previous; commit = sdb__share_next_snapshot(db, commit + 1))
        if (!sdb__snapshot_between(db, commit, commit + 1)) return false; /* it has lost versions */
    for (sdb_keyspace *k = NULL; (k = sdb__keyspace_hold_next(db, k, is_dropped_lsm)) != NULL;) {
        if (k->dropped <= previous || MUTANT(undo_extended_past_lsm_drop)) continue;
        sdb__keyspace_release(k);
        return false; /* its tombstones refer to large values that are gone */
    }
    return true;
}

static sdb_status save_undo(struct host *host, uint64_t previous, uint64_t checkpoint)
{
    const unsigned current = undo_file_of(host->board, previous), other = current == 0;

    host->undo_bytes = 0;
    if (can_extend(host, current, previous) && !MUTANT(undo_file_never_extended) &&
        write_undo(host, current, previous, checkpoint) == SDB_OK)
        return SDB_OK;
    if (!MUTANT(undo_rewritten_unread)) sdb__host_read_undo(host);
    TRY(set_undo_commit(host, other, 0));
    TRY(write_undo(host, other, 0, checkpoint));
    host->may_extend_undo[other] = true;
    return SDB_OK;
}

bool sdb__share_cut(sdb_db *db, struct snapshot *out_cut)
{
    if (!db->host || !db->host->board) return false;
    sdb__host_drop_orphans(db->host, ORPHANS_ENDED);
    db->host->cut_commit = db->last_commit;
    *out_cut = (struct snapshot){.commit = db->last_commit};
    return sdb__share_next_snapshot(db, 0) < db->last_commit &&
           sdb__snapshot_open_at(db, out_cut, true);
}

void sdb__share_save_snapshots(sdb_db *db, struct snapshot *cut)
{
    const uint64_t previous = sdb__pager_superblock(db->pager)->commit;

    sdb__host_drop_orphans(db->host, ORPHANS_ABANDONED);
    if (cut->commit != previous && sdb__share_next_snapshot(db, 0) < cut->commit &&
        !MUTANT(undo_file_not_written))
        ASIDE(save_undo(db->host, previous, cut->commit));
    sdb__snapshot_close(db, cut);
}

bool sdb__share_has_snapshot_before(sdb_db *db, uint64_t commit)
{
    if (!db->host || !db->host->board) return false;
    sdb__host_drop_orphans(db->host, ORPHANS_ABANDONED);
    return sdb__share_next_snapshot(db, 0) < commit;
}

sdb_status sdb__share_remove_undo(sdb_db *db)
{
    if (!db->host || !db->host->board) return SDB_OK;
    if (sdb__share_has_snapshot_before(db, sdb__pager_superblock(db->pager)->commit))
        return SDB_END;
    for (unsigned which = 0; which < UNDO_FILES; which++) {
        char path[PATH_MAX];

        TRY(set_undo_commit(db->host, which, 0));
        sdb__sidecar_path(db->real_path, which, path);
        const sdb_status status = sdb__io_remove(db->io, path);

        if (status != SDB_NOTFOUND) TRY(status);
    }
    return SDB_OK;
}
