/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_claim.c: how a file becomes the writer of an archive.
 *
 *   1. Decide from the head of the archive and the local state whether the file may write.
 *   2. Put a fence after the head. From here on, no earlier writer can append.
 *   3. Ship the log that earlier handles of this file have left.
 *   4. If the archive still differs from the file, start a new history.
 *   5. If the history has no checkpoint, upload one.
 *   6. Give the old writer time to notice the fence, and check that no rival has come since.
 *
 * Commits are admitted only after that, so a history without a checkpoint has no commits. A crash
 * at any step is repaired by running all steps again.
 */
#include <inttypes.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "services/replication/archive/store/archive_handle.h"
#include "services/replication/archive/store/archive_restore.h"
#include "services/replication/archive/store/archive_writer_path.h"
#include "index/kv/core/log_archive.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/shipping_owner.h"
#include "index/kv/core/two_phase.h"

#define REPLACE_HINT \
    "continue the archive with this file (the option 'replace'; in a server, archive.mode=replace)"

sdb_status sdb__archive_lost_race(const struct archive *archive)
{
    return FAIL(SDB_CONFLICT, "another writer has just taken over %s", archive->store->url);
}

/* Appends an object without commits, and makes it the head. SDB_EXISTS: *head is the rival. */
static sdb_status append_marker(struct bucket *bucket, struct archive_header marker,
                                struct archive_header *head)
{
    uint8_t bytes[ARCHIVE_HEADER_BYTES];

    marker.at = archive_cursor_after(head);
    if (marker.kind == ARCHIVE_HISTORY) marker.history = marker.at.sequence;
    marker.created_ms = sdb__clock_unix_ms();
    marker.size = 0;
    sdb__archive_header_encode(&marker, bytes);
    TRY(sdb__bucket_append(bucket, &marker, bytes, head));
    *head = marker;
    return SDB_OK;
}

sdb_status sdb__archive_fence(struct archive *archive, struct bucket *bucket,
                              struct archive_header *head, const struct log_position *position)
{
    const uint64_t old_writer = head->writer;
    struct log_tail tail;
    sdb_status status;

    do {
        struct archive_header fence = *head;

        fence.kind = ARCHIVE_FENCE;
        fence.salt = 0;
        fence.writer = archive->state.writers[0];
        if (position) fence.end = *position;
        status = append_marker(bucket, fence, head);
        if (status == SDB_EXISTS && head->writer != old_writer)
            return sdb__archive_lost_race(archive);
    } while (status == SDB_EXISTS && !position);
    TRY(status);
    if (old_writer != archive->state.writers[1])
        archive->handover_ns = sdb__clock_now_ns() + 2 * ARCHIVE_MS_NS * archive_round_ms(archive);
    /* After a long pause, the key may have been free only because its object had expired. */
    TRY(sdb__bucket_tail(bucket, head->at.sequence + 1, &tail));
    return tail.last ? sdb__archive_lost_race(archive) : SDB_OK;
}

/* ---- may this file write? ----------------------------------------------------------------- */

struct log_position sdb__archive_file_position(sdb_db *db)
{
    struct log_position position = {0};
    struct wal *wal;

    (void)pthread_mutex_lock(&db->commit_lock);
    wal = atomic_load(&db->wal);
    position.commit = db->last_commit;
    position.lsn = wal ? sdb__wal_end(wal) : db->lsn;
    position.log_id = wal && position.lsn > db->log_first ? db->log_id : db->history;
    (void)pthread_mutex_unlock(&db->commit_lock);
    return position;
}

/* True if the file provably has all commits of the archive, and perhaps later ones. */
static bool contains_head(const struct archive *archive, const struct archive_header *head,
                          const struct log_position *file)
{
    if (archive->state.role == LOCAL_PROMOTED || file->commit < head->end.commit) return false;
    if (file->log_id == archive_lineage(head)) return true;
    return file->log_id == head->end.log_id && archive_wrote_head(&archive->state, head);
}

static sdb_status check_claim(const struct archive *archive, const struct archive_header *head,
                              const struct log_position *file)
{
    const struct local_state *state = &archive->state;
    const char *path = archive->db->path, *url = archive->store->url;
    const bool is_own = archive_wrote_head(state, head);
    const bool is_superseded = state->role != LOCAL_NONE && state->archive_id == head->archive_id &&
                               !is_own && state->cursor.previous != head->checksum;

    if (archive->options.mode == SDB_ARCHIVE_REPLACE || MUTANT(any_file_may_write)) return SDB_OK;
    if (is_own && (state->role == LOCAL_PROMOTED || file->commit >= head->end.commit))
        return SDB_OK;
    if (contains_head(archive, head, file) &&
        (!is_superseded || archive->options.mode == SDB_ARCHIVE_TAKE_OVER))
        return SDB_OK;
    if (is_superseded)
        return FAIL(SDB_CONFLICT, "%s is fenced: another writer has taken over %s. Move the file "
                    "away, and follow or restore the archive to a new one", path, url);
    if (is_own || file->log_id == archive_lineage(head))
        return FAIL(SDB_CONFLICT, "%s ends at commit %" PRIu64 ", but %s has commits up to %" PRIu64
                    ". Restore the archive to a new file, or " REPLACE_HINT, path, file->commit,
                    url, head->end.commit);
    return FAIL(SDB_CONFLICT, "%s holds another database or another history than %s. Restore the "
                "archive to a new file, use another prefix, or " REPLACE_HINT, url, path);
}

/* ---- the steps ---------------------------------------------------------------------------- */

/* The fence may succeed without this process learning of it, so its id is stored first. */
static sdb_status record_claim(struct archive *archive, const struct archive_header *head)
{
    struct local_state *state = &archive->state;

    state->writers[1] = archive_wrote_head(state, head) ? head->writer : 0;
    state->writers[0] = archive_random_id();
    state->archive_id = head->at.sequence ? head->archive_id : archive_random_id();
    state->cursor = archive_cursor_after(head);
    if (state->role != LOCAL_PROMOTED) state->role = LOCAL_WRITER;
    return sdb__local_state_write(archive->io, archive->folder.text, state);
}

static sdb_status start_history(struct archive *archive, struct bucket *bucket,
                                struct archive_header *head, const struct log_position *file)
{
    const bool is_requested =
        archive->state.role == LOCAL_PROMOTED || archive->options.mode == SDB_ARCHIVE_REPLACE;
    const struct archive_header marker = {.kind = ARCHIVE_HISTORY,
                                          .salt = is_requested ? ARCHIVE_HISTORY_REQUESTED : 0,
                                          .archive_id = archive->state.archive_id,
                                          .writer = archive->state.writers[0],
                                          .end = *file};
    const sdb_status status = append_marker(bucket, marker, head);

    if (status == SDB_EXISTS) return sdb__archive_lost_race(archive);
    if (status == SDB_OK) sdb__log_writer_continue(archive, head);
    return status;
}

/* Steps 1 and 2. *out_is_equal: the archive has exactly the file's commits. */
static sdb_status claim(struct archive *archive, struct bucket *bucket, struct archive_header *head,
                        const struct log_position *file, bool *out_is_equal)
{
    sdb_status status;

    do {
        struct log_position position = head->end;

        TRY(check_claim(archive, head, file));
        if (archive->options.mode == SDB_ARCHIVE_WRITE &&
            !archive_wrote_head(&archive->state, head))
            TRY(sdb__archive_expect_writer_gone(archive, bucket, head));
        *out_is_equal = contains_head(archive, head, file) && file->commit == head->end.commit;
        if (*out_is_equal) { /* a restored file has LSNs of its own */
            position.log_id = file->log_id;
            position.lsn = file->lsn;
        }
        TRY(record_claim(archive, head));
        status = sdb__archive_fence(archive, bucket, head,
                                    archive->options.mode == SDB_ARCHIVE_REPLACE && !*out_is_equal
                                        ? NULL : &position);
    } while (status == SDB_EXISTS);
    if (status == SDB_OK) sdb__log_writer_continue(archive, head);
    return status;
}

/* Steps 1 to 4. */
static sdb_status join_archive(struct archive *archive, struct bucket *bucket,
                               struct archive_header *head, const struct log_position *file)
{
    const struct log_position *end = &archive->last.end;
    bool is_equal = false;

    if (head->at.sequence == 0) {
        TRY(record_claim(archive, head));
        return start_history(archive, bucket, head, file);
    }
    if (archive->state.role == LOCAL_PROMOTED && head->writer == archive->state.writers[0])
        return start_history(archive, bucket, head, file);
    TRY(claim(archive, bucket, head, file, &is_equal));
    if (is_equal) return SDB_OK;
    if (archive->state.role != LOCAL_PROMOTED) {
        TRY(sdb__archive_ship_old_logs(archive, bucket));
        *head = archive->last;
        if (end->commit == file->commit && end->log_id == file->log_id && end->lsn == file->lsn)
            return SDB_OK;
        archive_lock(archive);
        archive->counters.has_gap = archive->options.mode != SDB_ARCHIVE_REPLACE;
        archive_unlock(archive);
    }
    return start_history(archive, bucket, head, file);
}

static void note_head(struct archive *archive, const struct archive_head *head)
{
    archive_lock(archive);
    archive->checkpoint = head->checkpoint;
    archive->log_cost = head->log_cost;
    archive_unlock(archive);
}

/* After a gap, the upkeep thread uploads the checkpoint of the new history. */
sdb_status sdb__archive_rejoin(struct archive *archive, struct bucket *bucket)
{
    struct archive_head head;

    TRY(sdb__bucket_head(bucket, &head));
    note_head(archive, &head);
    TRY(join_archive(archive, bucket, &head.header, &archive->start));
    TRY(sdb__archive_record_writer_path(archive, bucket));
    if (sdb__share_is_deposed(archive->db)) return SDB_OK; /* the folder may have new logs */
    return sdb__local_folder_clean(archive->io, archive->folder.text);
}

/* Makes the file of a replica an ordinary database, which may take a commit. */
static sdb_status detach(struct archive *archive)
{
    sdb_status status;

    archive->promoting_thread = thread_self();
    status = sdb_replication_detach(archive->db);
    archive->promoting_thread = 0;
    return status;
}

static sdb_status run_steps(struct archive *archive, struct bucket *bucket)
{
    struct log_position file;
    struct archive_head head;
    uint64_t now_ns;

    if (db_is_deferred(archive->db)) TRY(sdb__recover_store(archive->db));
    TRY(sdb__log_writer_init(archive));
    if (archive->state.role == LOCAL_PROMOTED) TRY(detach(archive));
    TRY(sdb_sync(archive->db));
    file = sdb__archive_file_position(archive->db); /* no commit is admitted, so it stays there */
    archive->shipper.needed_lsn = file.lsn;
    TRY(sdb__bucket_head(bucket, &head));
    note_head(archive, &head);
    TRY(join_archive(archive, bucket, &head.header, &file));
    TRY(sdb__archive_record_writer_path(archive, bucket));
    TRY(sdb__log_archive_store(archive->db));
    if (archive->state.role == LOCAL_PROMOTED) {
        archive->state.role = LOCAL_WRITER;
        TRY(sdb__local_state_write(archive->io, archive->folder.text, &archive->state));
    }
    TRY(sdb__local_folder_clean(archive->io, archive->folder.text));
    if (head.checkpoint.sequence <= archive->last.history)
        TRY(sdb__archive_upload_checkpoint(archive, bucket));
    now_ns = sdb__clock_now_ns();
    if (now_ns < archive->handover_ns) sdb__clock_sleep_ns(archive->handover_ns - now_ns);
    return sdb__archive_check_fence(archive, bucket);
}

sdb_status sdb__archive_become_writer(struct archive *archive, struct bucket *bucket)
{
    sdb_status status = run_steps(archive, bucket);

    if (status == SDB_READONLY && archive->role == SDB_ARCHIVE_FENCED)
        return sdb__archive_lost_race(archive);
    sdb__archive_report(archive, WORK_LOG, status);
    if (status == SDB_CONFLICT) sdb__archive_set_role(archive, SDB_ARCHIVE_FENCED);
    TRY(status);
    archive_lock(archive);
    archive->current_ms = sdb__clock_unix_ms();
    archive->role = SDB_ARCHIVE_WRITER;
    archive_publish(archive);
    status = sdb__archive_thread_start(archive, &archive->ship_thread, sdb__archive_ship_thread);
    if (status == SDB_OK) {
        sdb__attached_recover(archive->db); /* its commits were refused during the open */
        sdb__shipping_begin(archive->handle, archive->handle);
        return sdb__archive_start_upkeep(archive);
    }
    sdb__archive_set_role(archive, SDB_ARCHIVE_STARTING);
    return status;
}
