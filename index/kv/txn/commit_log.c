/* SPDX-License-Identifier: Apache-2.0 */
/* commit_log.c: creates the log, and appends write sets to it as the bodies of commits. */
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "engine/io/cipher.h"
#include "index/kv/core/log_folder.h"
#include "index/kv/core/pending_history.h"
#include "index/kv/txn/commit_steps.h"
#include "index/kv/txn/large_commit.h"
#include "wal/wal_stage.h"

enum { SEGMENT_BYTES = 64 * 1024 * 1024 };

/* Makes the log. Under checkpoint_lock and commit_lock, for it writes a superblock. */
static sdb_status begin_log_locked(sdb_db *db)
{
    const struct superblock *superblock = sdb__pager_superblock(db->pager);
    struct wal_options options = {.io = db->io, .allocator = db->allocator,
                                  .folder = db->wal_folder,
                                  .segment_bytes = db->options.log_limit_bytes / 4,
                                  .archive = db->shipper ? NULL : db->archive,
                                  .previous = db->history,
                                  .packed = db->options.log_compression == SDB_COMPRESSION_LZ4};
    struct wal *wal;
    sdb_status status;

    ASSERT_HELD(&db->checkpoint_lock);
    ASSERT_HELD(&db->commit_lock);
    if (atomic_load_explicit(&db->wal, memory_order_relaxed)) return SDB_OK;
    TRY(db_may_commit(db));
    /* A new log clears its folder, which may have the commits of a successor that crashed. */
    if (sdb__io_is_native(db->io) && !sdb__io_is_same_file(db->file, db->real_path) &&
        sdb__log_folders_exist(db->io, db->real_path) == SDB_OK)
        return FAIL(db->options.flags & SDB_OPEN_SQLITE_NAMES ? SDB_READONLY : SDB_BUSY,
                    "%s was renamed, deleted or replaced, and the log at its path belongs to "
                    "another database", db->path);
    status = sdb__history_begin_pending(db);
    if (status != SDB_OK) return status == SDB_IO ? sdb__db_kill(db, status) : status;
    options.first_lsn = db->lsn;
    options.skipped = superblock->lsn_skipped;
    if (options.segment_bytes > SEGMENT_BYTES) options.segment_bytes = SEGMENT_BYTES;
    memcpy(options.identity.database_id, superblock->database_id,
           sizeof options.identity.database_id);
    options.identity.cipher = sdb__io_cipher(db->file);
    options.identity.log_id = sdb__log_folder_new_id(db->options.flags, db->history);
    TRY(sdb__log_folder_begin(&options, db->real_path, db->wal_folder, &wal));
    status = sdb__pager_announce_log(db->pager, options.identity.log_id, db->lsn);
    if (status != SDB_OK) {
        sdb__wal_close(wal);
        return status == SDB_IO ? sdb__db_kill(db, status) : status;
    }
    db->log_id = options.identity.log_id;
    db->log_first = db->lsn;
    atomic_store(&db->checkpoint_lsn, db->lsn);
    atomic_store_explicit(&db->wal, wal, memory_order_release);
    return SDB_OK;
}

sdb_status sdb__commit_create_log(sdb_db *db)
{
    sdb_status status;

    if (db_is_deferred(db)) TRY(sdb__recover_store(db));
    (void)pthread_mutex_lock(&db->checkpoint_lock);
    (void)pthread_mutex_lock(&db->commit_lock);
    status = begin_log_locked(db);
    (void)pthread_mutex_unlock(&db->commit_lock);
    (void)pthread_mutex_unlock(&db->checkpoint_lock);
    return status;
}

/* Gives the log the body of a spilled commit. */
struct spilled_body {
    struct write_walk walk;
    bool failed;
    uint8_t head[BODY_HEAD];
    const uint8_t *at; /* what is left of a piece */
    size_t left;
};

static sdb_status give_body(void *context, uint8_t *to, size_t size)
{
    struct spilled_body *b = context;

    while (size) {
        size_t some;
        uint8_t *at;

        if (b->left == 0) {
            sdb_status status = sdb__writes_next(&b->walk, &at, &b->left);

            b->failed = status != SDB_OK;
            TRY(status);
            b->at = at;
        }
        some = b->left < size ? b->left : size;
        memcpy(to, b->at, some);
        to += some;
        size -= some;
        b->at += some;
        b->left -= some;
    }
    return SDB_OK;
}

/*
 * Appends a spilled write set one record at a time. If reading it back fails, the log holds a
 * partial commit: the handle becomes unusable, and recovery skips that commit.
 */
static sdb_status append_spilled(sdb_db *db, struct wal *wal, const struct write_set *w,
                                 uint64_t commit, uint64_t *out_lsn)
{
    struct spilled_body body = {.walk = {.w = w}, .left = BODY_HEAD};
    sdb_status status;

    assert(commit == db->last_commit + 1);
    put_u64(body.head, commit);
    put_u64(body.head + 8, db->commit_ms);
    body.at = body.head;
    status = sdb__wal_append_from(wal, BODY_HEAD + w->bytes, give_body, &body, out_lsn);
    sdb__writes_walk_done(&body.walk);
    return body.failed ? sdb__db_kill(db, status) : status;
}

sdb_status sdb__commit_append(sdb_db *db, const struct write_set *w, uint64_t commit,
                              uint64_t *out_lsn)
{
    struct wal *wal = atomic_load_explicit(&db->wal, memory_order_relaxed);
    struct wal_piece few[8], *pieces = few;
    uint8_t head[BODY_HEAD];
    size_t count = 0;
    sdb_status status;

    *out_lsn = 0;
    if (!wal) return SDB_OK;
    if (w->spill) return append_spilled(db, wal, w, commit, out_lsn);
    if (w->chunks + 1 > sizeof few / sizeof *few) {
        pieces = sdb__mem_alloc(db->allocator, (w->chunks + 1) * sizeof *pieces);
        if (!pieces) return SDB_NOMEM;
    }
    put_u64(head, commit);
    put_u64(head + 8, db->commit_ms);
    pieces[count++] = (struct wal_piece){head, sizeof head};
    for (const struct write_chunk *chunk = w->first; chunk; chunk = chunk->next)
        if (chunk->used) pieces[count++] = (struct wal_piece){chunk->data, chunk->used};
    status = sdb__wal_append(wal, pieces, count, out_lsn);
    if (pieces != few) sdb__mem_free(db->allocator, pieces);
    return status;
}

__attribute__((cold)) struct wal_stage *sdb__commit_stage(struct wal *wal,
                                                          const struct write_set *w)
{
    struct spilled_body body = {.walk = {.w = w}};
    struct wal_stage *stage = sdb__wal_stage(wal, w->bytes, give_body, &body);

    sdb__writes_walk_done(&body.walk);
    return stage;
}

__attribute__((cold)) sdb_status sdb__large_commit_append(const struct large_commit *large,
                                                          const struct write_set *w,
                                                          uint64_t *out_lsn)
{
    sdb_db *db = large->db;
    const uint64_t commit = db->last_commit + 1;
    sdb_status status = SDB_END;
    uint8_t head[BODY_HEAD];

    ASSERT_HELD(&db->commit_lock); /* a borrower is never large */
    put_u64(head, commit);
    put_u64(head + 8, db->commit_ms);
    if (large->stage)
        status = sdb__wal_stage_append(large->stage, (struct wal_piece){head, BODY_HEAD}, out_lsn);
    return status == SDB_END ? sdb__commit_append(db, w, commit, out_lsn) : status;
}
