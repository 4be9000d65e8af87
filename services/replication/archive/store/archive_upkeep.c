/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_upkeep.c: the writer's periodic checkpoints, expiry, and cleanup of abandoned uploads.
 *
 * A checkpoint is a backup in FILE-archive, which is then uploaded while the log goes on. It is
 * uploaded only after the log has reached its last commit. So even a writer that is fenced
 * meanwhile publishes nothing that the archive's history lacks.
 */
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "services/replication/archive/store/archive_handle.h"

#define UPLOAD_MARKER "upload-"

enum {
    TICK_MS = 1000,
    RETRY_MAX_MS = 5 * 60 * 1000,
    EXPIRY_PERIOD_MAX_MS = 10 * 60 * 1000,
    DEFAULT_LOG_COST = 256 << 20
};

/* ---- checkpoints -------------------------------------------------------------------------- */

/* Some stores list unfinished uploads only by their exact key, so the key is kept in a name. */
static sdb_status upload_marked(struct archive *archive, struct bucket *bucket,
                                struct io_file *file, struct archive_header *header,
                                struct archive_checkpoint *checkpoint)
{
    char key[ARCHIVE_KEY_BYTES];
    struct io_file *marker;
    struct file_path path;

    sdb__archive_checkpoint_key(checkpoint, key);
    TRY(sdb__path_join(&path, archive->folder.text, "/" UPLOAD_MARKER,
                       key + strlen(ARCHIVE_CHECKPOINT_PREFIX)));
    TRY(sdb__io_open(archive->io, path.text, IO_OPEN_WRITE | IO_OPEN_CREATE, &marker));
    sdb__io_close(marker);
    TRY(sdb__checkpoint_upload(bucket, archive->io, file, header, checkpoint));
    ASIDE(sdb__io_remove(archive->io, path.text));
    return SDB_OK;
}

/* `header` is that of the last log object that was shipped before the backup began. */
static sdb_status upload_backup(struct archive *archive, struct bucket *bucket,
                                struct archive_header header, uint64_t begun_ms,
                                struct archive_checkpoint *out_checkpoint)
{
    struct superblock superblock;
    struct io_file *file;
    sdb_status status;

    TRY(sdb__database_superblock(archive->io, archive->checkpoint_path.text, &superblock));
    if (!MUTANT(checkpoint_ahead_of_log))
        TRY(sdb__archive_wait_shipped(archive, superblock.lsn, 0, bucket));
    header.at = archive_cursor_after(&header);
    header.kind = ARCHIVE_CHECKPOINT;
    header.created_ms = superblock.written_ms > begun_ms ? superblock.written_ms : begun_ms;
    header.end = (struct log_position){superblock.commit, 0, superblock.history, superblock.lsn};
    header.features = superblock.features;
    header.salt = sdb__random_seed();
    *out_checkpoint =
        (struct archive_checkpoint){header.at.sequence, header.created_ms, superblock.commit, 0};
    TRY(sdb__io_open(archive->io, archive->checkpoint_path.text, 0, &file));
    status = sdb__io_size(file, &header.size);
    if (status == SDB_OK) status = upload_marked(archive, bucket, file, &header, out_checkpoint);
    sdb__io_close(file);
    return status;
}

sdb_status sdb__archive_upload_checkpoint(struct archive *archive, struct bucket *bucket)
{
    const char *path = archive->checkpoint_path.text;
    struct archive_checkpoint checkpoint;
    struct archive_header last;
    uint64_t log_cost, begun_ms = sdb__clock_unix_ms();
    sdb_status status;

    archive_lock(archive);
    last = archive->last;
    log_cost = archive->log_cost;
    /* No two checkpoints get the same key, which a reader may be downloading. */
    if (begun_ms <= archive->checkpoint.created_ms) begun_ms = archive->checkpoint.created_ms + 1;
    archive_unlock(archive);
    TRY(sdb__local_folder_create(archive->io, archive->folder.text));
    TRY(sdb__database_remove(archive->io, path));
    status = sdb__backup(archive->db, path, false, sdb__bucket_progress, bucket);
    if (status == SDB_OK) status = upload_backup(archive, bucket, last, begun_ms, &checkpoint);
    ASIDE(sdb__database_remove(archive->io, path));
    if (status != SDB_OK) return sdb__status_add(status, "cannot upload a checkpoint");
    archive_lock(archive);
    archive->checkpoint = checkpoint;
    archive->log_cost -= log_cost;
    archive->counters.checkpoints++;
    archive_publish(archive);
    sdb__archive_report(archive, WORK_CHECKPOINT, SDB_OK);
    return SDB_OK;
}

static bool checkpoint_is_due(struct archive *archive)
{
    const struct archive_checkpoint *checkpoint = &archive->checkpoint;
    const uint64_t now_ms = sdb__clock_unix_ms();
    uint64_t limit = archive->options.checkpoint_bytes;
    bool is_due;

    archive_lock(archive);
    if (!limit)
        limit = checkpoint->bytes > DEFAULT_LOG_COST / 2 ? 2 * checkpoint->bytes : DEFAULT_LOG_COST;
    is_due = archive->last.end.commit > checkpoint->commit &&
             (archive->log_cost >= limit ||
              (now_ms > checkpoint->created_ms &&
               now_ms - checkpoint->created_ms >= archive->options.checkpoint_interval_ms));
    if (checkpoint->sequence <= archive->last.history) is_due = true; /* it has been deleted */
    if (archive->failures[WORK_LOG]) is_due = false;
    archive_unlock(archive);
    return is_due;
}

/* ---- expiry ------------------------------------------------------------------------------- */

struct sweep {
    struct archive *archive;
    struct bucket *bucket;
};

static sdb_status abort_marked_upload(void *context, const char *name)
{
    const struct sweep *sweep = context;
    struct object_store *store = sweep->bucket->store;
    struct file_path path;

    if (strncmp(name, UPLOAD_MARKER, strlen(UPLOAD_MARKER)) != 0) return SDB_OK;
    TRY(sdb__path_join(&path, ARCHIVE_CHECKPOINT_PREFIX, name + strlen(UPLOAD_MARKER), ""));
    TRY(store->ops->abort_uploads(store, path.text, &sweep->bucket->cancel));
    TRY(sdb__path_join(&path, sweep->archive->folder.text, "/", name));
    return sdb__io_remove(sweep->archive->io, path.text);
}

static sdb_status abort_abandoned_uploads(struct archive *archive, struct bucket *bucket)
{
    struct sweep sweep = {archive, bucket};
    struct object_store *store = bucket->store;

    if (!store->ops->abort_uploads) return SDB_OK;
    TRY(sdb__io_folder_list(archive->io, archive->folder.text, abort_marked_upload, &sweep));
    /* Those of earlier writers. Only once, since a later writer's upload may be running. */
    if (!archive->has_swept_uploads)
        TRY(store->ops->abort_uploads(store, ARCHIVE_CHECKPOINT_PREFIX, &bucket->cancel));
    archive->has_swept_uploads = true;
    return SDB_OK;
}

sdb_status sdb__archive_expire(struct archive *archive, struct bucket *bucket)
{
    const uint64_t now_ms = sdb__clock_unix_ms(), retention_ms = archive->options.retention_ms;
    const uint64_t cutoff_ms = now_ms > retention_ms ? now_ms - retention_ms : 0;
    struct archive_checkpoint newest;
    uint64_t deleted = 0;
    sdb_status status = sdb__bucket_expire(bucket, cutoff_ms, &deleted, &newest);

    archive_lock(archive);
    archive->counters.expired += deleted;
    if (status == SDB_OK) archive->checkpoint = newest;
    /* A damaged checkpoint is as good as none. */
    if (status == SDB_CORRUPT && newest.created_ms <= cutoff_ms) archive->checkpoint.sequence = 0;
    archive_unlock(archive);
    if (status == SDB_OK) status = abort_abandoned_uploads(archive, bucket);
    if (status != SDB_OK) status = sdb__status_add(status, "cannot delete expired objects");
    sdb__archive_report(archive, WORK_EXPIRY, status);
    return status;
}

/* ---- the thread --------------------------------------------------------------------------- */

/* When one kind of work is next tried, with a delay that doubles while it fails. */
struct schedule {
    uint64_t next_ns, retry_ms;
};

static void reschedule(struct schedule *schedule, sdb_status status, uint64_t period_ms,
                       uint64_t tick_ms)
{
    schedule->retry_ms = status == SDB_OK ? 0 : schedule->retry_ms * 2 + tick_ms;
    if (schedule->retry_ms > RETRY_MAX_MS) schedule->retry_ms = RETRY_MAX_MS;
    schedule->next_ns =
        sdb__clock_now_ns() + (status == SDB_OK ? period_ms : schedule->retry_ms) * ARCHIVE_MS_NS;
}

static bool sleep_tick(struct archive *archive, uint64_t tick_ms)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + tick_ms * ARCHIVE_MS_NS;

    archive_lock(archive);
    while (!archive->upkeep_thread.is_stopping &&
           sdb__cond_wait_until(&archive->changed, &archive->lock, deadline_ns))
        continue;
    archive_unlock(archive);
    return !archive->upkeep_thread.is_stopping && archive->role == SDB_ARCHIVE_WRITER;
}

static uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static void *run_upkeep(void *context)
{
    struct archive *archive = context;
    struct bucket bucket = sdb__archive_thread_bucket(archive, &archive->upkeep_thread);
    const uint64_t tick_ms = min_u64(archive->options.checkpoint_interval_ms, TICK_MS);
    const uint64_t expiry_ms = min_u64(archive->options.retention_ms / 4, EXPIRY_PERIOD_MAX_MS);
    struct schedule checkpoints = {0}, expiry = {0};

    sdb__thread_introduce("sdb-archive", false);
    while (sleep_tick(archive, tick_ms)) {
        (void)pthread_mutex_lock(&archive->control);
        if (sdb__clock_now_ns() >= checkpoints.next_ns && checkpoint_is_due(archive)) {
            const sdb_status status = sdb__archive_upload_checkpoint(archive, &bucket);

            sdb__archive_report(archive, WORK_CHECKPOINT, status);
            reschedule(&checkpoints, status, 0, tick_ms);
            expiry.next_ns = 0;
        }
        if (sdb__clock_now_ns() >= expiry.next_ns)
            reschedule(&expiry, sdb__archive_expire(archive, &bucket), expiry_ms, tick_ms);
        (void)pthread_mutex_unlock(&archive->control);
    }
    return NULL;
}

sdb_status sdb__archive_start_upkeep(struct archive *archive)
{
    sdb_status status = SDB_OK;

    (void)pthread_mutex_lock(&archive->start_lock);
    if (!archive->is_leaving)
        status = sdb__archive_thread_start(archive, &archive->upkeep_thread, run_upkeep);
    (void)pthread_mutex_unlock(&archive->start_lock);
    return status;
}
