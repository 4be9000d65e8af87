/* SPDX-License-Identifier: Apache-2.0 */
/* archive_handle.c: threads, status, the admission of commits, and the calls on an open archive. */
#include "services/replication/archive/store/archive_handle.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/core/shipping_owner.h"

enum { BACKOFF_MAX_MS = 2000, BACKOFF_DOUBLINGS_MAX = 8, CANCEL_POLL_MS = 50, HURRY_POLL_MS = 20 };

/* With a full backlog, commits stop waiting for a request that has taken this long. */
enum { STALL_MS = 3000 };

/* ---- threads ------------------------------------------------------------------------------ */

void sdb__archive_set_role(struct archive *archive, sdb_archive_role role)
{
    archive_lock(archive);
    archive->role = role;
    archive_publish(archive);
}

void sdb__archive_report(struct archive *archive, enum archive_work work, sdb_status status)
{
    if (status == SDB_CANCELLED && archive->close_deadline_ns == 0) return;
    archive_lock(archive);
    if (status == SDB_OK && archive->failures[work] == SDB_OK) {
        archive_unlock(archive);
        return;
    }
    /* The cause of an outage says more than the end of the wait for it. */
    if (status != SDB_CANCELLED || archive->failures[work] == SDB_OK) {
        archive->failures[work] = status == SDB_CANCELLED ? SDB_TIMEOUT : status;
        (void)snprintf(archive->errors[work], ARCHIVE_ERROR_BYTES, "%s",
                       status == SDB_OK ? "" : sdb_errmsg());
    }
    archive->counters.errors += status != SDB_OK;
    archive_publish(archive);
}

sdb_status sdb__archive_thread_start(struct archive *archive, struct archive_thread *thread,
                                     void *(*body)(void *archive))
{
    if (thread->is_running) return SDB_OK;
    thread->is_stopping = false;
    thread->is_running = sdb__thread_start(&thread->id, body, archive);
    return thread->is_running ? SDB_OK : sdb__thread_fail("the archive");
}

void sdb__archive_thread_stop(struct archive *archive, struct archive_thread *thread)
{
    if (!thread->is_running) return;
    archive_lock(archive);
    thread->is_stopping = true;
    archive_publish(archive);
    (void)pthread_join(thread->id, NULL);
    thread->is_running = false;
}

static sdb_status check_stopping(void *context)
{
    const struct archive_thread *thread = context;

    return thread->is_stopping ? FAIL(SDB_CANCELLED, "the archive is being closed") : SDB_OK;
}

struct bucket sdb__archive_thread_bucket(struct archive *archive, struct archive_thread *thread)
{
    return (struct bucket){.store = archive->store, .cancel = {check_stopping, thread}};
}

/* One wait of a pause, under `lock`. A standby cannot signal, so its request is polled. */
static bool await_change(struct archive *archive, uint64_t deadline_ns, bool has_standby)
{
    const uint64_t poll_ns = sdb__clock_now_ns() + HURRY_POLL_MS * ARCHIVE_MS_NS;

    if (!has_standby || poll_ns >= deadline_ns)
        return sdb__cond_wait_until(&archive->changed, &archive->lock, deadline_ns);
    (void)sdb__cond_wait_until(&archive->changed, &archive->lock, poll_ns);
    if (sdb__shipping_must_hurry(archive->handle)) archive->is_urgent = true;
    return true;
}

bool sdb__archive_pause(struct archive *archive, const struct archive_thread *thread,
                        uint64_t begun_ns, unsigned period_ms, unsigned failures)
{
    uint64_t deadline_ns = begun_ns + period_ms * ARCHIVE_MS_NS;
    const bool has_standby =
        archive->role == SDB_ARCHIVE_WRITER && sdb__shipping_has_standby(archive->handle);
    bool was_urgent;

    if (failures) {
        const uint64_t wait_ms = (uint64_t)period_ms
                                 << (failures < BACKOFF_DOUBLINGS_MAX ? failures - 1
                                                                      : BACKOFF_DOUBLINGS_MAX);

        deadline_ns = sdb__clock_now_ns() +
                      (wait_ms < BACKOFF_MAX_MS ? wait_ms : BACKOFF_MAX_MS) * ARCHIVE_MS_NS;
    }
    archive_lock(archive);
    while (!thread->is_stopping && (failures || !archive->is_urgent) &&
           await_change(archive, deadline_ns, has_standby))
        continue;
    was_urgent = archive->is_urgent;
    archive->is_urgent = false;
    archive_unlock(archive);
    return was_urgent;
}

/* ---- waiting for the log thread ----------------------------------------------------------- */

uint64_t sdb__archive_log_end(sdb_db *db)
{
    struct wal *wal = atomic_load_explicit(&db->wal, memory_order_acquire);

    return wal ? sdb__wal_end(wal) : 0;
}

static uint64_t backlog_bytes(struct archive *archive, sdb_db *db)
{
    const uint64_t needed = archive->shipper.needed_lsn, end = sdb__archive_log_end(db);
    const uint64_t shipped = needed ? needed : archive->first_lsn;

    return end > shipped ? end - shipped : 0;
}

/* Under `lock`. */
static sdb_status log_failure(const struct archive *archive)
{
    return FAIL(archive->failures[WORK_LOG], "%s", archive->errors[WORK_LOG]);
}

/* Under `lock`. */
static sdb_status timed_out(const struct archive *archive, const char *what)
{
    return FAIL(SDB_TIMEOUT, "timed out waiting for %s %s%s%s", what, archive->store->url,
                archive->failures[WORK_LOG] ? ": " : "", archive->errors[WORK_LOG]);
}

/* Under `lock`. */
static void hurry(struct archive *archive)
{
    archive->is_urgent = true;
    (void)pthread_cond_broadcast(&archive->changed);
}

sdb_status sdb__archive_wait_shipped(struct archive *archive, uint64_t lsn, uint64_t deadline_ns,
                                     struct bucket *bucket)
{
    sdb_status status = SDB_OK;

    archive_lock(archive);
    if (archive->shipper.needed_lsn < lsn) hurry(archive);
    while (status == SDB_OK && archive->shipper.needed_lsn < lsn) {
        const uint64_t now_ns = sdb__clock_now_ns();

        if (archive->role == SDB_ARCHIVE_FENCED || (!deadline_ns && archive->failures[WORK_LOG]))
            status = log_failure(archive);
        else if (deadline_ns && now_ns >= deadline_ns)
            status = timed_out(archive, "the upload to");
        else if (!bucket || (status = bucket_check(bucket)) == SDB_OK)
            (void)sdb__cond_wait_until(&archive->changed, &archive->lock,
                                       deadline_ns ? deadline_ns
                                                   : now_ns + CANCEL_POLL_MS * ARCHIVE_MS_NS);
    }
    archive_unlock(archive);
    return status;
}

static sdb_status refuse_fenced(struct archive *archive)
{
    sdb_status status;

    archive_lock(archive);
    status = FAIL(SDB_READONLY, "%s", archive->errors[WORK_LOG]);
    archive_unlock(archive);
    return status;
}

static sdb_status check_stalled(void *context)
{
    const struct archive *archive = context;
    const uint64_t request_ns = archive->request_ns;

    if (!request_ns || sdb__clock_now_ns() - request_ns < STALL_MS * ARCHIVE_MS_NS) return SDB_OK;
    return FAIL(SDB_TIMEOUT, "a request to %s has been waiting for over %d s", archive->store->url,
                STALL_MS / 1000);
}

static sdb_status wait_for_backlog(struct archive *archive, sdb_db *db)
{
    const uint64_t limit = archive->options.backlog_bytes;
    struct bucket bucket = {.cancel = {check_stalled, archive}};
    const sdb_status status =
        sdb__archive_wait_shipped(archive, sdb__archive_log_end(db) - limit + 1, 0, &bucket);

    if (status == SDB_OK || status == SDB_READONLY) return status;
    return sdb__status_add(SDB_FULL, "the archive's backlog has reached its limit of %" PRIu64
                           " bytes, so commits fail until uploads succeed again", limit);
}

/* Other processes cannot know that a writer is starting, so their commits wait for it. */
static void await_start(struct archive *archive)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + ARCHIVE_START_WAIT_MS * ARCHIVE_MS_NS;

    if (!archive->options.stands_by || archive->opening_thread == thread_self()) return;
    archive_lock(archive);
    while (archive->role == SDB_ARCHIVE_STARTING && !archive->is_leaving &&
           sdb__cond_wait_until(&archive->changed, &archive->lock, deadline_ns))
        continue;
    archive_unlock(archive);
}

sdb_status sdb__archive_admit(struct log_shipper *shipper, sdb_db *db)
{
    struct archive *archive = (struct archive *)shipper;

    if (archive->role == SDB_ARCHIVE_STARTING) await_start(archive);
    switch (atomic_load(&archive->role)) {
    case SDB_ARCHIVE_WRITER:
        if (archive_lacks_file(db)) return SDB_OK; /* the owner admits it */
        sdb__archive_note_start(archive, db);
        if (backlog_bytes(archive, db) < archive->options.backlog_bytes ||
            archive->promoting_thread == thread_self())
            return SDB_OK;
        return wait_for_backlog(archive, db);
    case SDB_ARCHIVE_STANDBY:                /* the owner admits it */
    case SDB_ARCHIVE_REPLICA: return SDB_OK; /* replication refuses all but its own commits */
    case SDB_ARCHIVE_FENCED: return refuse_fenced(archive);
    case SDB_ARCHIVE_NONE:
    case SDB_ARCHIVE_STARTING: break;
    }
    if (archive->promoting_thread == thread_self()) return SDB_OK;
    return FAIL(SDB_BUSY, "%s accepts no commits until it has become the writer of %s", db->path,
                archive->store->url);
}

/* ---- public calls ------------------------------------------------------------------------- */

static struct archive *archive_of(sdb_db *db)
{
    return db && !db->inherited ? (struct archive *)db->shipper : NULL;
}

static sdb_status require_archive(sdb_db *db, const char *call)
{
    if (!archive_of(db))
        return FAIL(SDB_INVALID, "%s: the database was not opened with sdb_archive_open", call);
    return sdb__db_alive(db);
}

static sdb_status check_deadline(void *deadline_ns)
{
    if (sdb__clock_now_ns() < *(const uint64_t *)deadline_ns) return SDB_OK;
    return FAIL(SDB_TIMEOUT, "timed out waiting for the object store");
}

static sdb_status wait_for_replica(struct archive *archive, uint64_t deadline_ns)
{
    struct bucket bucket = {.store = archive->store, .cancel = {check_deadline, &deadline_ns}};
    sdb_status status = SDB_OK;
    struct log_tail tail;
    uint64_t first;

    archive_lock(archive);
    first = archive->read_sequence;
    archive_unlock(archive);
    TRY(sdb__bucket_tail(&bucket, first, &tail));
    archive_lock(archive);
    if (archive->read_sequence <= tail.last) hurry(archive);
    while (status == SDB_OK && archive->read_sequence <= tail.last &&
           archive->role == SDB_ARCHIVE_REPLICA)
        if (!sdb__cond_wait_until(&archive->changed, &archive->lock, deadline_ns))
            status = timed_out(archive, "the commits of");
    archive_unlock(archive);
    return status;
}

/* After a gap, a restore needs the checkpoint of the new history too. */
static sdb_status wait_restorable(struct archive *archive, uint64_t lsn, uint64_t deadline_ns)
{
    sdb_status status = SDB_OK;

    archive_lock(archive);
    while (status == SDB_OK && !archive_is_restorable(archive)) {
        const char *error = archive->errors[archive->must_rejoin ? WORK_LOG : WORK_CHECKPOINT];

        if (archive->role == SDB_ARCHIVE_FENCED)
            status = FAIL(SDB_READONLY, "%s", archive->errors[WORK_LOG]);
        else if (!sdb__cond_wait_until(&archive->changed, &archive->lock, deadline_ns))
            status = FAIL(SDB_TIMEOUT, "timed out waiting for the upload to %s%s%s",
                          archive->store->url, *error ? ": " : "", error);
    }
    archive_unlock(archive);
    return status == SDB_OK ? sdb__archive_wait_shipped(archive, lsn, deadline_ns, NULL) : status;
}

sdb_status sdb_archive_flush(sdb_db *db, unsigned timeout_ms)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + timeout_ms * ARCHIVE_MS_NS;
    struct archive *archive = archive_of(db);
    struct log_state log;

    TRY(require_archive(db, "sdb_archive_flush"));
    if (archive->role == SDB_ARCHIVE_REPLICA) return wait_for_replica(archive, deadline_ns);
    if (archive->role == SDB_ARCHIVE_STANDBY) {
        const sdb_status status = sdb__archive_wait_for_writer(archive, deadline_ns);

        if (status != SDB_END) return status;
    }
    if (archive->role != SDB_ARCHIVE_WRITER) return sdb__archive_admit(&archive->shipper, db);
    if (!db_is_guest(db)) return wait_restorable(archive, sdb__archive_log_end(db), deadline_ns);
    TRY(sdb__log_state(db, true, &log));
    /* A new owner's log may follow a gap, which is known only once that log is shipped. */
    TRY(sdb__archive_wait_shipped(archive, log.end_lsn, deadline_ns, NULL));
    return wait_restorable(archive, log.end_lsn, deadline_ns);
}

sdb_status sdb_archive_checkpoint(sdb_db *db)
{
    struct archive *archive = archive_of(db);
    struct watched_bucket watched;
    sdb_status status;

    TRY(require_archive(db, "sdb_archive_checkpoint"));
    if (archive->role == SDB_ARCHIVE_FENCED) return refuse_fenced(archive);
    if (archive->role != SDB_ARCHIVE_WRITER)
        return FAIL(SDB_READONLY, "%s is not the writer of %s", db->path, archive->store->url);
    sdb__bucket_watch(&watched, archive->store, NULL, NULL);
    (void)pthread_mutex_lock(&archive->control);
    status = archive->must_rejoin
                 ? FAIL(SDB_BUSY, "%s is still joining %s", db->path, archive->store->url)
                 : sdb__archive_upload_checkpoint(archive, &watched.bucket);
    if (status == SDB_OK) status = sdb__archive_expire(archive, &watched.bucket);
    (void)pthread_mutex_unlock(&archive->control);
    return status;
}

static sdb_status take_over(struct archive *archive, struct bucket *bucket)
{
    struct archive_head head;
    sdb_status status;

    if (archive->role == SDB_ARCHIVE_WRITER) return SDB_OK;
    if (archive->role == SDB_ARCHIVE_FENCED) return refuse_fenced(archive);
    if (archive->role == SDB_ARCHIVE_STANDBY)
        return FAIL(SDB_BUSY, "another process archives %s", archive->path);
    if (archive->role == SDB_ARCHIVE_STARTING) return sdb__archive_become_writer(archive, bucket);
    TRY(sdb__bucket_head(bucket, &head));
    TRY(sdb__object_store_probe(archive->store, &bucket->cancel));
    sdb__archive_thread_stop(archive, &archive->follow_thread);
    status = sdb__archive_promote(archive, bucket, head.header.writer);
    if (archive->role == SDB_ARCHIVE_REPLICA)
        TRY(sdb__archive_thread_start(archive, &archive->follow_thread,
                                      sdb__archive_follow_thread));
    return status;
}

sdb_status sdb_archive_take_over(sdb_db *db)
{
    struct archive *archive = archive_of(db);
    struct watched_bucket watched;
    sdb_status status;

    TRY(require_archive(db, "sdb_archive_take_over"));
    if (archive->role == SDB_ARCHIVE_WRITER) return SDB_OK;
    sdb__bucket_watch(&watched, archive->store, NULL, NULL);
    (void)pthread_mutex_lock(&archive->control);
    status = take_over(archive, &watched.bucket);
    (void)pthread_mutex_unlock(&archive->control);
    return status;
}

static void fill_status(struct archive *archive, sdb_archive_status *status)
{
    const uint64_t now_ms = sdb__clock_unix_ms();

    archive_lock(archive);
    *status = archive->counters;
    status->role = archive->role;
    status->url = archive->store->url;
    status->backlog_bytes = backlog_bytes(archive, archive->db);
    status->backlog_limit_bytes = archive->options.backlog_bytes;
    if ((status->role == SDB_ARCHIVE_REPLICA || status->backlog_bytes) &&
        now_ms > archive->current_ms)
        status->lag_ms = now_ms - archive->current_ms;
    status->checkpoint_commit = archive->checkpoint.commit;
    status->checkpoint_ms = archive->checkpoint.created_ms;
    for (size_t i = WORK_KINDS; i--;)
        if (archive->failures[i]) memcpy(status->error, archive->errors[i], sizeof status->error);
    archive_unlock(archive);
}

void sdb_archive_stat(sdb_db *db, sdb_archive_status *out_status)
{
    sdb_archive_status status = {.role = SDB_ARCHIVE_NONE, .url = ""};

    if (!out_status || out_status->size < sizeof out_status->size) return;
    struct archive *archive = archive_of(db);

    if (archive && archive->role == SDB_ARCHIVE_STANDBY)
        sdb__archive_stat_standby(archive, &status);
    else if (archive)
        fill_status(archive, &status);
    sdb__mem_give(out_status, &status, sizeof status);
}

const char *sdb_archive_role_name(sdb_archive_role role)
{
    static const char *const names[] = {"none", "writer", "replica", "starting", "fenced",
                                        "standby"};

    return (size_t)role < sizeof names / sizeof *names ? names[role] : "unknown";
}
