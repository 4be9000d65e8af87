/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_follow.c: a read replica, and its promotion to the writer.
 *
 * The replica asks for the next log object until it appears. Where the log cannot be followed,
 * because it has expired, is damaged or starts a new history, it installs a later checkpoint under
 * its open readers. The database stores the last applied commit atomically with the data. The
 * cursor in the state file may lag behind it, and the reader skips what is repeated.
 */
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/core/log_archive.h"
#include "services/replication/archive/store/archive_handle.h"
#include "services/replication/archive/store/folder_store.h"

enum {
    VERIFY_MS = 3000, /* how often a missing next object is checked against a listing */
    SAVE_MS = 5000,
    INSTALL_BACKOFF = 10 /* failing installs take at most 1 in this many seconds */
};

/* ---- the local file ----------------------------------------------------------------------- */

static sdb_status apply_frame(void *context, const struct archive_frame *frame)
{
    const struct archive *archive = context;

    return sdb_replication_apply_log(archive->replication, (sdb_slice){frame->bytes, frame->size},
                                     frame->first, frame->last);
}

sdb_status sdb__archive_refuse_other(const struct archive *archive)
{
    return FAIL(SDB_CONFLICT, "%s is a replica of another archive than the one at %s: remove the "
                "file to follow that one", archive->path, archive->store->url);
}

static sdb_status write_cursor(struct archive *archive, struct archive_cursor cursor)
{
    struct local_state state = archive->state;

    state.cursor = cursor;
    TRY(sdb__local_state_write(archive->io, archive->folder.text, &state));
    archive->state = state;
    return SDB_OK;
}

sdb_status sdb__archive_save_cursor(struct archive *archive)
{
    sdb_position position;

    archive->next_save_ns = sdb__clock_now_ns() + SAVE_MS * ARCHIVE_MS_NS;
    if (archive->state.cursor.sequence == archive->reader.resume.sequence) return SDB_OK;
    TRY(sdb_replication_sync(archive->replication, &position));
    return write_cursor(archive, archive->reader.resume);
}

/* Turns a copy of the downloaded checkpoint into a follower, so that no page is built twice. */
static sdb_status prepare_copy(struct archive *archive, const char *path,
                               const sdb_options *given)
{
    const sdb_restore_options copying = {.size = sizeof copying, .cache_bytes = given->cache_bytes,
                                         .encryption_key = given->encryption_key};
    sdb_options options = *given;
    sdb_replication *replication = NULL;
    sdb_status status;
    sdb_db *db;

    options.flags = SDB_OPEN_MUST_EXIST | SDB_OPEN_NO_THREADS;
    options.archive_folder = NULL;
    TRY(sdb_restore(archive->checkpoint_path.text, path, &copying, NULL));
    TRY(sdb__database_renew_id(archive->io, path, given->encryption_key));
    TRY(sdb_open(path, &options, &db));
    sdb__log_archive_ignore(db);
    memcpy(archive->state.database_id, sdb__pager_superblock(db->pager)->database_id,
           sizeof archive->state.database_id);
    status = sdb_replication_open(db, NULL, &replication);
    if (status == SDB_OK)
        status =
            sdb_replication_install(replication, archive->checkpoint_path.text, SDB_INSTALL_LOG);
    sdb_replication_close(replication);
    if (status == SDB_OK) return sdb_close(db);
    ASIDE(sdb_close(db));
    return status;
}

static sdb_status build_replica(struct archive *archive, struct bucket *bucket, const char *path,
                                const sdb_options *options)
{
    struct archive_header header;
    bool exists;

    TRY(sdb__checkpoint_download(bucket, archive->io, &archive->checkpoint,
                                 archive->checkpoint_path.text, &header));
    /* The replica takes its mode from this file. */
    TRY(sdb__archive_narrow_download(archive->store->url, archive->checkpoint_path.text));
    archive->state = (struct local_state){.role = LOCAL_REPLICA, .archive_id = header.archive_id};
    TRY(prepare_copy(archive, path, options));
    TRY(sdb__path_exists(archive->io, archive->path, &exists));
    if (exists) return FAIL(SDB_BUSY, "%s was created by another process", archive->path);
    TRY(write_cursor(archive, header.at));
    TRY(sdb__database_remove(archive->io, archive->path)); /* the log of a deleted file */
    TRY(sdb__io_rename(archive->io, path, archive->path));
    archive->counters.checkpoints++;
    return sdb__io_parent_sync(archive->io, archive->path);
}

sdb_status sdb__archive_create_replica(struct archive *archive, struct bucket *bucket,
                                       const sdb_options *options)
{
    struct file_path path, part;
    sdb_status status;

    TRY(sdb__bucket_newest_checkpoint(bucket, &archive->checkpoint));
    if (!archive->checkpoint.sequence) return sdb__bucket_empty(bucket);
    TRY(sdb__path_join(&path, archive->folder.text, "/replica", ""));
    TRY(sdb__path_join(&part, path.text, ".part", ""));
    TRY(sdb__local_folder_create(archive->io, archive->folder.text));
    TRY(sdb__archive_narrow_download(archive->store->url, archive->folder.text));
    TRY(sdb__database_remove(archive->io, path.text));
    TRY(sdb__database_remove(archive->io, part.text));
    status = build_replica(archive, bucket, path.text, options);
    ASIDE(sdb__database_remove(archive->io, path.text));
    ASIDE(sdb__database_remove(archive->io, archive->checkpoint_path.text));
    return status;
}

static void publish_progress(struct archive *archive, uint64_t current_ms)
{
    const struct log_reader *reader = &archive->reader;

    archive_lock(archive);
    archive->read_sequence = reader->next.sequence;
    archive->counters.commit = reader->commit;
    archive->counters.commit_ms = reader->commit_ms;
    if (current_ms > archive->current_ms) archive->current_ms = current_ms;
    archive_publish(archive);
}

sdb_status sdb__archive_attach_replica(struct archive *archive)
{
    sdb_replication_info info = {.size = sizeof info};
    const sdb_status status = sdb_replication_peek(archive->db, &info);
    char hint[256];

    if (status == SDB_NOTFOUND || (status == SDB_OK && info.role != SDB_ROLE_FOLLOWER))
        return FAIL(SDB_CONFLICT, "%s was changed while it did not follow %s: remove the file to "
                    "follow again", archive->db->path, archive->store->url);
    TRY(status);
    archive->shipper.needed_lsn = UINT64_MAX;
    sdb__archive_set_role(archive, SDB_ARCHIVE_REPLICA);
    TRY(sdb_replication_open(archive->db, NULL, &archive->replication));
    (void)snprintf(hint, sizeof hint, "it is a read replica of %s", archive->store->url);
    sdb_replication_follow(archive->replication, hint);
    archive->reader =
        (struct log_reader){.db = archive->db, .deliver = apply_frame, .context = archive};
    sdb__log_reader_seek(&archive->reader, archive->state.archive_id, archive->state.cursor,
                         info.applied.index);
    publish_progress(archive, 0);
    return sdb__local_folder_clean(archive->io, archive->folder.text);
}

/* ---- following ---------------------------------------------------------------------------- */

static sdb_status install(struct archive *archive, struct bucket *bucket,
                          const struct archive_checkpoint *checkpoint)
{
    const char *path = archive->checkpoint_path.text;
    const struct archive_cursor nowhere = {0};
    struct archive_header header;

    TRY(sdb__bucket_checkpoint_header(bucket, checkpoint, &header));
    if (header.archive_id != archive->state.archive_id) return sdb__archive_refuse_other(archive);
    TRY(sdb__checkpoint_download(bucket, archive->io, checkpoint, path, &header));
    /* Until the cursor is saved, it is unknown which history the file has. */
    TRY(write_cursor(archive, nowhere));
    sdb__log_reader_seek(&archive->reader, header.archive_id, nowhere, archive->reader.commit);
    TRY(sdb_replication_install(archive->replication, path, SDB_INSTALL_LOG));
    sdb__log_reader_seek(&archive->reader, header.archive_id, header.at, header.end.commit);
    archive->reader.commit_ms = 0;
    archive_lock(archive);
    archive->checkpoint = *checkpoint;
    archive->counters.checkpoints++;
    archive_unlock(archive);
    publish_progress(archive, header.created_ms);
    return sdb__archive_save_cursor(archive);
}

/* Installs the newest checkpoint if it comes after log object `sequence`. SDB_END if not. */
static sdb_status skip_past(struct archive *archive, struct bucket *bucket, uint64_t sequence)
{
    struct archive_checkpoint newest;
    sdb_status status;

    TRY(sdb__bucket_newest_checkpoint(bucket, &newest));
    if (newest.sequence <= sequence) return SDB_END;
    status = install(archive, bucket, &newest);
    ASIDE(sdb__database_remove(archive->io, archive->checkpoint_path.text));
    return status;
}

struct neighbours {
    uint64_t next;
    bool has_previous;
    uint64_t first_later; /* the first object from `next` on; 0 if there is none */
};

static sdb_status note_neighbour(void *context, uint64_t sequence, uint64_t bytes)
{
    struct neighbours *neighbours = context;

    (void)bytes;
    if (sequence < neighbours->next) {
        neighbours->has_previous = true;
        return SDB_OK;
    }
    neighbours->first_later = sequence;
    return SDB_END;
}

/* The next object was not there. SDB_END if it is still to come, SDB_OK if it has just come. */
static sdb_status verify_end(struct archive *archive, struct bucket *bucket)
{
    struct neighbours neighbours = {.next = archive->reader.next.sequence};
    struct archive_header header;
    sdb_status status;

    TRY(sdb__bucket_walk_log(bucket, neighbours.next - 1, note_neighbour, &neighbours));
    if (neighbours.first_later) {
        status = sdb__bucket_log_header(bucket, neighbours.next, &header);
        return status == SDB_NOTFOUND ? sdb__bucket_missing(bucket, neighbours.next) : status;
    }
    if (!neighbours.has_previous) return sdb__bucket_missing(bucket, neighbours.next - 1);
    archive->next_verify_ns = sdb__clock_now_ns() + VERIFY_MS * ARCHIVE_MS_NS;
    return SDB_END;
}

static sdb_status read_object(struct archive *archive, struct bucket *bucket)
{
    struct log_reader *reader = &archive->reader;
    const uint64_t asked_ms = sdb__clock_unix_ms();
    sdb_status status = sdb__log_reader_step(reader, bucket);

    if (status == SDB_OK) {
        archive_lock(archive);
        archive->counters.objects++;
        archive->counters.bytes += reader->object.size;
        archive_unlock(archive);
        if (!reader->history) publish_progress(archive, reader->last.created_ms);
    }
    if (status != SDB_END) return status;
    if (sdb__clock_now_ns() >= archive->next_verify_ns) status = verify_end(archive, bucket);
    if (status == SDB_END) publish_progress(archive, asked_ms);
    return status;
}

/* Applies one object or one checkpoint. SDB_END: the archive has nothing new. */
static sdb_status step(struct archive *archive, struct bucket *bucket)
{
    const struct log_reader *reader = &archive->reader;
    const uint64_t obstacle = reader->history ? reader->history : reader->next.sequence;
    char message[ARCHIVE_ERROR_BYTES];
    sdb_status status, skipped;

    if (reader->history || obstacle == 0) {
        status = skip_past(archive, bucket, obstacle);
        if (status != SDB_END) return status;
        if (obstacle == 0) return sdb__bucket_empty(bucket);
    }
    status = read_object(archive, bucket);
    if (status != SDB_NOTFOUND && status != SDB_CORRUPT && status != SDB_CONFLICT) return status;
    (void)snprintf(message, sizeof message, "%s", sdb_errmsg());
    skipped = skip_past(archive, bucket, obstacle);
    return skipped == SDB_END ? FAIL(status, "%s", message) : skipped;
}

sdb_status sdb__archive_catch_up(struct archive *archive, struct bucket *bucket, uint64_t last)
{
    const struct log_reader *reader = &archive->reader;
    sdb_status status = SDB_OK;

    while (status == SDB_OK && (reader->next.sequence <= last || reader->history)) {
        if (reader->next.sequence <= last) archive->next_verify_ns = 0;
        status = bucket_check(bucket);
        if (status == SDB_OK) status = step(archive, bucket);
    }
    return status == SDB_END ? SDB_OK : status;
}

void *sdb__archive_follow_thread(void *context)
{
    struct archive *archive = context;
    struct bucket bucket = sdb__archive_thread_bucket(archive, &archive->follow_thread);
    unsigned failures = 0;

    sdb__thread_introduce("sdb-follow", false);
    while (!archive->follow_thread.is_stopping) {
        uint64_t begun_ns = sdb__clock_now_ns();
        sdb_status stepped, status;

        bucket.total = 0;
        stepped = step(archive, &bucket);
        status = stepped == SDB_END ? SDB_OK : stepped;
        if (status == SDB_OK && begun_ns >= archive->next_save_ns)
            status = sdb__archive_save_cursor(archive);
        sdb__archive_report(archive, WORK_LOG, status);
        failures = status == SDB_OK ? 0 : failures + 1;
        if (stepped == SDB_OK && status == SDB_OK) continue;
        if (failures > 1 && bucket.total) { /* a checkpoint keeps failing: download it less often */
            begun_ns += INSTALL_BACKOFF * (sdb__clock_now_ns() - begun_ns);
            (void)sdb__archive_pause(archive, &archive->follow_thread, begun_ns, 0, 0);
        }
        if (sdb__archive_pause(archive, &archive->follow_thread, begun_ns, archive->options.poll_ms,
                               failures))
            archive->next_verify_ns = 0;
    }
    return NULL;
}

/* ---- taking over -------------------------------------------------------------------------- */

/* Leaves a replica that has the whole archive, to which nobody else can append. */
static sdb_status fence_and_catch_up(struct archive *archive, struct bucket *bucket,
                                     uint64_t writer)
{
    struct archive_head head;

    /* The old writer is stopped only once this replica has shown that it can follow it. */
    TRY(sdb__bucket_head(bucket, &head));
    if (head.header.at.sequence == 0) return sdb__bucket_empty(bucket);
    if (head.header.archive_id != archive->state.archive_id)
        return sdb__archive_refuse_other(archive);
    TRY(sdb__archive_catch_up(archive, bucket, head.header.at.sequence));
    TRY(sdb__bucket_head(bucket, &head));
    if (head.header.writer != writer) return sdb__archive_lost_race(archive);
    archive->state.writers[0] = archive_random_id();
    TRY(sdb__archive_fence(archive, bucket, &head.header, NULL));
    TRY(sdb__archive_catch_up(archive, bucket, head.header.at.sequence));
    if (archive->reader.next.sequence > head.header.at.sequence) return SDB_OK;
    return sdb__bucket_missing(bucket, archive->reader.next.sequence);
}

sdb_status sdb__archive_promote(struct archive *archive, struct bucket *bucket, uint64_t writer)
{
    struct local_state promoted;
    sdb_position position;

    TRY(fence_and_catch_up(archive, bucket, writer));
    TRY(sdb_replication_sync(archive->replication, &position));
    promoted = archive->state;
    promoted.role = LOCAL_PROMOTED;
    TRY(sdb__local_state_write(archive->io, archive->folder.text, &promoted));
    archive->state = promoted;
    sdb__archive_set_role(archive, SDB_ARCHIVE_STARTING);
    sdb__log_reader_done(&archive->reader, archive->store->allocator);
    sdb_replication_close(archive->replication);
    archive->replication = NULL;
    return sdb__archive_become_writer(archive, bucket);
}
