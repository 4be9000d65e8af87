/* SPDX-License-Identifier: Apache-2.0 */
/* commit_log.c: creates the log, and appends write sets to it as the bodies of commits. */
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/cipher.h"
#include "index/kv/core/log_archive.h"
#include "index/kv/core/log_folder.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/no_log.h"
#include "index/kv/core/pending_history.h"
#include "index/kv/txn/commit.h"

enum { SEGMENT_BYTES = 64 * 1024 * 1024, PIECES_MAX = 16 };

/* Makes the log. Under checkpoint_lock and commit_lock, for it writes a superblock. */
static sdb_status begin_log_locked(sdb_db *db)
{
    const struct superblock *superblock = sdb__pager_superblock(db->pager);
    struct wal_options options = {.io = db->io, .allocator = db->allocator,
                                  .folder = db->wal_folder,
                                  .segment_bytes = db->options.log_limit_bytes / 4,
                                  .archive = db->shipper ? NULL : db->archive,
                                  .previous = db->history,
                                  .saves_memory = db->budget_member != NULL,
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
    TRY(sdb__log_archive_admit(db));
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
    const enum wal_succession succession = sdb__log_archive_remember(db);

    status = sdb__pager_announce_log(db->pager, options.identity.log_id, db->lsn);
    if (status != SDB_OK) {
        sdb__wal_close(wal);
        return status == SDB_IO ? sdb__db_kill(db, status) : status;
    }
    sdb__log_archive_begin(db, wal, succession);
    db->log_id = options.identity.log_id;
    db->log_first = db->lsn;
    atomic_store(&db->checkpoint_lsn, db->lsn);
    atomic_store_explicit(&db->wal, wal, memory_order_release);
    return SDB_OK;
}

/* The same for a handle without a log. It too writes a superblock, for the flags of erasure. */
static sdb_status begin_unlogged_locked(sdb_db *db)
{
    ASSERT_HELD(&db->checkpoint_lock);
    ASSERT_HELD(&db->commit_lock);
    assert(!db->host && !db->archive && !db->log_id);
    if (atomic_load(&db->is_unlogged)) return SDB_OK;
    TRY(db_may_commit(db));
    TRY(sdb__log_archive_admit(db));
    /* After a torn superblock, an open would replay an old log that a power failure restored. */
    sdb_status status =
        MUTANT(old_log_outlives_unlogged) ? SDB_OK : sdb__io_parent_sync(db->io, db->real_path);

    if (status == SDB_OK && !MUTANT(unlogged_backup_keeps_mark))
        status = sdb__history_begin_pending(db);
    if (status == SDB_OK && !MUTANT(unlogged_erasure_not_owed))
        status = sdb__pager_announce_log(db->pager, 0, db->lsn);
    if (status != SDB_OK) return status == SDB_IO ? sdb__db_kill(db, status) : status;
    if (!MUTANT(unlogged_commits_keep_log_id))
        db->history = sdb__log_folder_new_id(db->options.flags, db->history);
    db->log_first = db->lsn;
    atomic_store(&db->checkpoint_lsn, db->lsn);
    atomic_store(&db->is_unlogged, true);
    return SDB_OK;
}

sdb_status sdb__commit_create_log(sdb_db *db)
{
    sdb_status status;

    if (db_is_deferred(db)) TRY(sdb__recover_store(db));
    (void)pthread_mutex_lock(&db->checkpoint_lock);
    (void)pthread_mutex_lock(&db->commit_lock);
    status = db_skips_log(db) ? begin_unlogged_locked(db) : begin_log_locked(db);
    (void)pthread_mutex_unlock(&db->commit_lock);
    (void)pthread_mutex_unlock(&db->checkpoint_lock);
    return status;
}

void sdb__commit_hide_merges(struct write_set *w)
{
    for (struct write_chunk *chunk = w->spill ? NULL : w->first; chunk; chunk = chunk->next)
        sdb__merge_hide(chunk->data, chunk->used);
}

/* The log has either the merges, which recovery repeats, or their results. */
static bool is_logged(const struct commit *c, const struct write_set *w)
{
    return w != c->merged || c->kind->is_replicated;
}

struct body_reader {
    const struct commit *commit;
    const struct commit_body *body;
    size_t next_set;
    struct write_walk walk;
    uint8_t *at; /* what is left of a piece */
    size_t left;
    bool has_failed;
};

static sdb_status read_next_piece(struct body_reader *b)
{
    sdb_status status;

    while ((status = sdb__writes_next(&b->walk, &b->at, &b->left)) == SDB_END &&
           b->next_set < b->body->set_count) {
        sdb__writes_walk_done(&b->walk);
        b->walk = (struct write_walk){.w = b->body->sets[b->next_set++]};
    }
    b->has_failed = status != SDB_OK;
    TRY(status);
    assert(is_logged(b->commit, b->walk.w)); /* the size ends before the results of merges */
    if (commit_hides_merges(b->commit, b->walk.w) && b->commit->kind->is_replicated)
        sdb__merge_hide(b->at, b->left);
    return SDB_OK;
}

static sdb_status read_body(void *context, uint8_t *to, size_t size)
{
    struct body_reader *b = context;

    while (size) {
        size_t some;

        if (!b->left) TRY(read_next_piece(b));
        some = b->left < size ? b->left : size;
        memcpy(to, b->at, some);
        b->at += some;
        b->left -= some;
        to += some;
        size -= some;
    }
    return SDB_OK;
}

/*
 * Appends a body one record at a time. If reading a spill back fails, the log holds a partial
 * commit: the handle becomes unusable, and recovery skips that commit.
 */
static sdb_status append_long_body(struct wal *wal, struct body_reader *b, uint64_t *out_lsn)
{
    uint64_t size = b->left;
    sdb_status status;

    for (size_t i = 0; i < b->body->set_count; i++)
        if (is_logged(b->commit, b->body->sets[i])) size += b->body->sets[i]->bytes;
    status = sdb__wal_append_from(wal, size, read_body, b, out_lsn);
    sdb__writes_walk_done(&b->walk);
    return b->has_failed ? sdb__db_kill(b->commit->db, status) : status;
}

/* Returns the LSN of a commit that is not logged. LSNs are multiples of 8. */
static uint64_t advance_lsn(sdb_db *db, const struct commit_body *body)
{
    uint64_t lsn = atomic_load_explicit(&db->lsn, memory_order_relaxed) + BODY_HEAD;

    for (size_t i = 0; i < body->set_count && !MUTANT(unlogged_bytes_not_counted); i++)
        lsn += (body->sets[i]->bytes + 7) / 8 * 8;
    atomic_store_explicit(&db->lsn, lsn, memory_order_relaxed);
    db->changed = true;
    return lsn;
}

sdb_status sdb__commit_append(const struct commit *c, const struct commit_body *body,
                              uint64_t *out_lsn)
{
    sdb_db *db = c->db;
    struct wal *wal = atomic_load_explicit(&db->wal, memory_order_relaxed);
    struct wal_piece pieces[PIECES_MAX];
    uint8_t head[BODY_HEAD];
    size_t count = 0;

    ASSERT_HELD(&db->commit_lock);
    if (!wal) {
        assert(db->is_memory || db->is_unlogged);
        if (!db->is_memory) *out_lsn = advance_lsn(db, body);
        return SDB_OK;
    }
    put_u64(head, db->last_commit + 1);
    put_u64(head + 8, db->commit_ms);
    pieces[count++] = (struct wal_piece){head, sizeof head};
    for (size_t i = 0; i < body->set_count; i++) {
        struct write_set *w = body->sets[i];

        if (!is_logged(c, w)) continue;
        if (w->spill || count + w->chunks > PIECES_MAX)
            return append_long_body(wal, &(struct body_reader){c, body, 1, {.w = body->sets[0]},
                                                               head, sizeof head, false}, out_lsn);
        if (commit_hides_merges(c, w) && c->kind->is_replicated) sdb__commit_hide_merges(w);
        for (const struct write_chunk *chunk = w->first; chunk; chunk = chunk->next)
            if (chunk->used) pieces[count++] = (struct wal_piece){chunk->data, chunk->used};
    }
    return sdb__wal_append(wal, pieces, count, out_lsn);
}
