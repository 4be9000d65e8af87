/* SPDX-License-Identifier: Apache-2.0 */
/* archive_open.c: opens a database together with its archive, and closes both. */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "services/replication/archive/store/archive_handle.h"
#include "services/replication/archive/store/folder_store.h"
#include "index/kv/core/filter_hooks.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/shipping_owner.h"

#define HOUR_MS UINT64_C(3600000)

/* Longer times are cut to 100 years, so that no sum of them overflows. */
#define DURATION_MAX_MS (HOUR_MS * 24 * 365 * 100)

enum { OPENS_MAX = 100, REOPEN_PAUSE_MS = 10 };

/* ---- closing ------------------------------------------------------------------------------ */

static void free_archive(struct archive *archive)
{
    const sdb_allocator allocator = archive->allocator;

    if (archive->store) sdb__log_reader_done(&archive->reader, archive->store->allocator);
    if (archive->store && archive->owns_store) archive->store->ops->close(archive->store);
    if (archive->io) sdb__io_free(archive->io);
    sdb__mem_free(&allocator, archive->path);
    (void)pthread_cond_destroy(&archive->changed);
    (void)pthread_mutex_destroy(&archive->lock);
    (void)pthread_mutex_destroy(&archive->control);
    (void)pthread_mutex_destroy(&archive->start_lock);
    sdb__mem_free(&allocator, archive);
}

/* Waits for as long as uploads succeed. The ship thread moves the deadline after each one. */
static sdb_status ship_rest(struct archive *archive)
{
    uint64_t end_lsn = sdb__archive_log_end(archive->db), deadline_ns, left;
    sdb_status status;

    if (end_lsn < archive->start.lsn) end_lsn = archive->start.lsn;
    archive->close_deadline_ns =
        sdb__clock_now_ns() + archive->options.close_timeout_ms * ARCHIVE_MS_NS;
    do {
        deadline_ns = archive->close_deadline_ns;
        status = sdb__archive_wait_shipped(archive, end_lsn, deadline_ns, NULL);
    } while (status == SDB_TIMEOUT && archive->close_deadline_ns > deadline_ns);
    sdb__archive_thread_stop(archive, &archive->ship_thread);
    if (archive->shipper.needed_lsn >= end_lsn) return SDB_OK;
    left = archive->db->last_commit - archive->last.end.commit;
    return sdb__status_add(status, "%" PRIu64 " commit%s only in %s, and not in the archive", left,
                           left == 1 ? " is" : "s are", archive->db->path);
}

static void set_leaving(struct archive *archive)
{
    (void)pthread_mutex_lock(&archive->start_lock);
    archive_lock(archive);
    archive->is_leaving = true;
    archive_publish(archive);
    (void)pthread_mutex_unlock(&archive->start_lock);
}

/* A standby's last commits are shipped by the writer or, if that is gone, by itself. */
static sdb_status leave(struct archive *archive)
{
    sdb_status status = SDB_OK;

    if (archive->role == SDB_ARCHIVE_STANDBY && archive->ship_thread.is_running)
        status = sdb_archive_flush(archive->handle, archive->options.close_timeout_ms);
    set_leaving(archive);
    sdb__archive_thread_stop(archive, &archive->upkeep_thread);
    if (!archive_lacks_file(archive->handle)) return status;
    if (status == SDB_OK) return sdb__archive_close_engine(archive);
    ASIDE(sdb__archive_close_engine(archive));
    return status;
}

/* The database has no users left. The first error is the one that is reported. */
static sdb_status shut_down(struct archive *archive)
{
    char message[ARCHIVE_ERROR_BYTES];
    sdb_status status = leave(archive), finished;

    sdb__shipping_end(archive->handle);
    sdb__workers_stop(archive->db); /* they may commit */
    if (status != SDB_OK || archive->role == SDB_ARCHIVE_STANDBY)
        sdb__archive_thread_stop(archive, &archive->ship_thread);
    else if (archive->ship_thread.is_running)
        status = ship_rest(archive);
    else if (archive->replication && archive->reader.db)
        status = sdb__archive_save_cursor(archive);
    (void)snprintf(message, sizeof message, "%s", status == SDB_OK ? "" : sdb_errmsg());
    sdb__log_writer_done(archive);
    sdb_replication_close(archive->replication);
    sdb__io_inherit_access(archive->io, NULL);
    if (archive->db != archive->handle) ASIDE(sdb__db_finish(archive->handle));
    finished = sdb__db_finish(archive->db);
    free_archive(archive);
    return status == SDB_OK || finished != SDB_OK ? finished : FAIL(status, "%s", message);
}

static sdb_status close_archive(struct log_shipper *shipper)
{
    struct archive *archive = (struct archive *)shipper;
    const bool was_following = archive->follow_thread.is_running;
    sdb_status status;

    sdb__archive_thread_stop(archive, &archive->follow_thread);
    status = sdb__share_close(archive->handle);
    if (status == SDB_OK) return shut_down(archive);
    sdb__filters_resume(archive->handle);
    if (was_following)
        TRY(sdb__archive_thread_start(archive, &archive->follow_thread,
                                      sdb__archive_follow_thread));
    return status;
}

/* ---- options ------------------------------------------------------------------------------ */

static uint64_t duration_or(uint64_t ms, uint64_t default_ms)
{
    return ms == 0 ? default_ms : ms < DURATION_MAX_MS ? ms : DURATION_MAX_MS;
}

static sdb_status fill_options(const sdb_archive_options *given, sdb_archive_options *out)
{
    *out = SDB_ARCHIVE_OPTIONS_INIT;
    if (!given || given->size < sizeof given->size)
        return FAIL(SDB_INVALID, "sdb_archive_open: initialize the archive's options with "
                                 "SDB_ARCHIVE_OPTIONS_INIT");
    memcpy(out, given, given->size < sizeof *out ? given->size : sizeof *out);
    if ((unsigned)out->mode > SDB_ARCHIVE_REPLACE)
        return FAIL(SDB_INVALID, "sdb_archive_open: unknown mode %d", (int)out->mode);
    if (out->stands_by && out->mode != SDB_ARCHIVE_WRITE && out->mode != SDB_ARCHIVE_REPLACE)
        return FAIL(SDB_INVALID, "sdb_archive_open: a standby cannot follow or take over");
    if (!out->interval_ms) out->interval_ms = 400;
    if (!out->poll_ms) out->poll_ms = 100;
    if (!out->close_timeout_ms) out->close_timeout_ms = 10000;
    if (!out->backlog_bytes) out->backlog_bytes = UINT64_C(1) << 30;
    out->checkpoint_interval_ms = duration_or(out->checkpoint_interval_ms, 6 * HOUR_MS);
    out->retention_ms = duration_or(out->retention_ms, 24 * HOUR_MS);
    return SDB_OK;
}

static sdb_status check_database_options(const char *path, const sdb_options *given,
                                         sdb_options *out)
{
    TRY(sdb__options_fill(given, out));
    if (!path || !*path) return FAIL(SDB_INVALID, "sdb_archive_open: the path is missing");
    if (strcmp(path, ":memory:") == 0 || strstr(path, "://"))
        return FAIL(SDB_INVALID, "only a local file can have an archive, and %s is not one", path);
    if (out->archive_folder)
        return FAIL(SDB_INVALID, "a database cannot have both an archive folder and an archive in "
                                 "an object store");
    if (out->flags & SDB_OPEN_READONLY)
        return FAIL(SDB_INVALID, "a database with an archive cannot be opened read-only");
    if (out->flags & SDB_OPEN_NO_LOG)
        return FAIL(SDB_INVALID, "a log archive needs a log, so SDB_OPEN_NO_LOG cannot be used");
    out->flags &= ~(unsigned)SDB_OPEN_READONLY_FALLBACK;
    return SDB_OK;
}

static sdb_status new_archive(const sdb_allocator *allocator, struct archive **out_archive)
{
    struct archive *archive = sdb__mem_zalloc(allocator, 1, sizeof *archive);

    if (!archive) return SDB_NOMEM;
    if (!sdb__cond_init(&archive->changed)) {
        sdb__mem_free(allocator, archive);
        return FAIL(SDB_NOMEM, "cannot create a condition variable");
    }
    (void)pthread_mutex_init(&archive->lock, NULL);
    (void)pthread_mutex_init(&archive->control, NULL);
    (void)pthread_mutex_init(&archive->start_lock, NULL);
    archive->shipper.admit = sdb__archive_admit;
    archive->shipper.close = close_archive;
    archive->allocator = *allocator;
    archive->role = SDB_ARCHIVE_STARTING;
    archive->opening_thread = thread_self();
    *out_archive = archive;
    return SDB_OK;
}

/* ---- opening ------------------------------------------------------------------------------ */

/* Drops a state that was written for another file than the one that is open now. */
static sdb_status load_state(struct archive *archive)
{
    const uint8_t *id = sdb__pager_superblock(archive->db->pager)->database_id;
    struct local_state *state = &archive->state;

    TRY(sdb__local_state_read(archive->io, archive->folder.text, state));
    if (memcmp(state->database_id, id, sizeof state->database_id) != 0)
        *state = (struct local_state){0};
    memcpy(state->database_id, id, sizeof state->database_id);
    return SDB_OK;
}

static sdb_status start_replica(struct archive *archive, struct bucket *bucket,
                                const struct archive_header *head)
{
    if (head->at.sequence == 0) return sdb__bucket_empty(bucket);
    if (head->archive_id != archive->state.archive_id)
        return sdb__archive_refuse_other(archive);
    TRY(sdb__archive_attach_replica(archive));
    if (archive->options.mode == SDB_ARCHIVE_TAKE_OVER)
        return sdb__archive_promote(archive, bucket, head->writer);
    TRY(sdb__archive_catch_up(archive, bucket, head->at.sequence));
    return sdb__archive_thread_start(archive, &archive->follow_thread, sdb__archive_follow_thread);
}

/* Each member of a cluster has a log of its own, so none can continue another's archive. */
static sdb_status refuse_member(sdb_db *db)
{
    sdb_replication_info info = {.size = sizeof info};
    const sdb_status status = sdb_replication_peek(db, &info);

    if (status == SDB_OK && info.role == SDB_ROLE_FOLLOWER)
        return FAIL(SDB_INVALID, "%s is a member of a cluster, or a replica, and cannot be the "
                    "writer of an archive", db->path);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status refuse_replica(const struct archive *archive)
{
    return FAIL(SDB_INVALID, "%s is a read replica: follow the archive (--follow), or take it over "
                "(--take-over)", archive->db->path);
}

sdb_status sdb__archive_prepare_successor(struct archive *archive)
{
    TRY(load_state(archive));
    if (archive->state.role == LOCAL_REPLICA || archive->state.role == LOCAL_PROMOTED)
        return refuse_replica(archive);
    TRY(refuse_member(archive->db));
    return sdb__log_writer_init(archive);
}

/* SDB_END: a standby has been elected first, and needs the file, so the open starts again. */
static sdb_status elect_owner(struct archive *archive)
{
    const sdb_status status = sdb__shipping_elect(archive->handle);

    if (status != SDB_END) return status;
    if (!archive->options.stands_by)
        return FAIL(SDB_BUSY, "another process archives %s", archive->path);
    sdb__archive_set_role(archive, SDB_ARCHIVE_STANDBY);
    return SDB_END;
}

static sdb_status start_role(struct archive *archive, struct bucket *bucket,
                             const struct archive_header *head)
{
    const sdb_archive_mode mode = archive->options.mode;
    const char *path = archive->db->path;

    if (archive->db->guest && !archive->options.stands_by)
        return FAIL(SDB_BUSY, "%s is open in another process, so this one cannot archive it", path);
    sdb__io_inherit_access(archive->io, archive->db->file);
    TRY(sdb__archive_store_narrow(archive->store, archive->db->file));
    if (archive->options.stands_by) TRY(sdb__shipping_stand_by(archive->handle));
    if (archive->db->guest) return sdb__archive_start_guest(archive, bucket);
    TRY(elect_owner(archive));
    TRY(load_state(archive));
    if (archive->state.role != LOCAL_REPLICA && mode == SDB_ARCHIVE_FOLLOW)
        return FAIL(SDB_INVALID, "%s is not a replica of an archive, and following would overwrite "
                    "it: move it away, or choose a new file", path);
    if (archive->state.role == LOCAL_REPLICA && mode == SDB_ARCHIVE_WRITE)
        return refuse_replica(archive);
    if (archive->state.role == LOCAL_REPLICA && mode != SDB_ARCHIVE_REPLACE)
        return start_replica(archive, bucket, head);
    if (archive->state.role == LOCAL_REPLICA) {
        archive->state.role = LOCAL_PROMOTED;
        TRY(sdb__local_state_write(archive->io, archive->folder.text, &archive->state));
    }
    if (archive->state.role != LOCAL_PROMOTED) TRY(refuse_member(archive->db));
    return sdb__archive_become_writer(archive, bucket);
}

/* Fails before an empty database would be created in front of an archive that has one. */
static sdb_status create_missing_file(struct archive *archive, struct bucket *bucket,
                                      const struct archive_header *head, const sdb_options *options)
{
    const sdb_archive_mode mode = archive->options.mode;
    bool exists;

    TRY(sdb__path_exists(archive->io, archive->path, &exists));
    if (exists || (options->flags & SDB_OPEN_MUST_EXIST)) return SDB_OK;
    if (mode == SDB_ARCHIVE_FOLLOW || (mode == SDB_ARCHIVE_TAKE_OVER && head->at.sequence))
        return sdb__archive_create_replica(archive, bucket, options);
    if (mode == SDB_ARCHIVE_WRITE && head->at.sequence)
        return FAIL(SDB_CONFLICT, "%s already holds a database, and %s does not exist. Restore it, "
                    "take it over (--take-over), or use another prefix", archive->store->url,
                    archive->path);
    return SDB_OK;
}

static sdb_status open_database(struct archive *archive, const char *path, sdb_options *options)
{
    struct watched_bucket watched;
    struct archive_head head;

    sdb__bucket_watch(&watched, archive->store, options->progress, options->progress_context);
    TRY(sdb__io_resolve(archive->io, &archive->allocator, path, IO_RESOLVE_LINK, &archive->path));
    TRY(sdb__path_join(&archive->folder, archive->path, SHIPPER_FOLDER_SUFFIX, ""));
    TRY(sdb__path_join(&archive->checkpoint_path, archive->folder.text, "/checkpoint", ""));
    archive->current_ms = sdb__clock_unix_ms();
    TRY(sdb__bucket_head(&watched.bucket, &head));
    if (archive->options.mode != SDB_ARCHIVE_FOLLOW)
        TRY(sdb__object_store_probe(archive->store, &watched.bucket.cancel));
    TRY(create_missing_file(archive, &watched.bucket, &head.header, options));
    options->archive_folder = archive->folder.text;
    TRY(sdb__db_open_shipped(path, options, &archive->shipper, &archive->handle));
    archive->db = archive->handle;
    return start_role(archive, &watched.bucket, &head.header);
}

static sdb_status open_store(struct archive *archive)
{
    if (!archive->options.url) return FAIL(SDB_INVALID, "sdb_archive_open: the URL is missing");
    archive->owns_store = true;
    return sdb__archive_store_open(archive->options.url, archive->options.s3,
                                   archive->options.mode == SDB_ARCHIVE_FOLLOW ? NULL : archive->io,
                                   &archive->store);
}

static sdb_status open_once(struct object_store *store, const char *path,
                            const sdb_options *options, const sdb_archive_options *archive_options,
                            sdb_db **out_db)
{
    struct archive *archive = NULL;
    sdb_options filled;
    sdb_status status;

    if (!out_db) return FAIL(SDB_INVALID, "sdb_archive_open: out_db is NULL");
    TRY(check_database_options(path, options, &filled));
    TRY(new_archive(filled.allocator, &archive));
    archive->store = store;
    status = fill_options(archive_options, &archive->options);
    if (status == SDB_OK)
        status = sdb__io_new(SDB_BACKEND_POSIX, &archive->allocator, &archive->io);
    if (status == SDB_OK && !store) status = open_store(archive);
    if (status == SDB_OK) archive->shipper.url = archive->store->url;
    if (status == SDB_OK) status = open_database(archive, path, &filled);
    if (status == SDB_OK) {
        *out_db = archive->handle;
    } else if (archive->handle) {
        ASIDE(sdb_close(archive->handle));
    } else {
        free_archive(archive);
    }
    return status;
}

sdb_status sdb__archive_open(struct object_store *store, const char *path,
                             const sdb_options *options, const sdb_archive_options *archive_options,
                             sdb_db **out_db)
{
    for (unsigned i = 0; i < OPENS_MAX; i++) {
        const sdb_status status = open_once(store, path, options, archive_options, out_db);

        if (status != SDB_END) return status;
        sdb__clock_sleep_ns(REOPEN_PAUSE_MS * ARCHIVE_MS_NS);
    }
    return FAIL(SDB_BUSY, "another process archives %s, but does not take the file", path);
}

sdb_status sdb_archive_open(const char *path, const sdb_options *options,
                            const sdb_archive_options *archive, sdb_db **out_db)
{
    return sdb__archive_open(NULL, path, options, archive, out_db);
}
