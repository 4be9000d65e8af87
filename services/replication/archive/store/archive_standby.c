/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_standby.c: several processes open one file with its archive, and one of them ships.
 *
 * The writer holds a lock on the file (index/kv/core/shipping_owner.h). The others are standbys:
 * guests whose ship thread polls that lock. The one that gets it goes on as a writer that was
 * deposed (archive_reclaim.c). While a standby exists, every owner keeps its log in FILE-archive,
 * so the archive has no gap.
 *
 * The writer reports its progress in FILE-archive/status. A report counts only while the handle
 * that wrote it is open, so the file is never synced, and has the machine's byte order.
 */
#include <assert.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/shipping_owner.h"
#include "services/replication/archive/store/archive_handle.h"

enum { REPORT_VERSION = 1, REPORT_READS_MAX = 3, REPORT_POLL_MS = 5, URL_SHOWN_BYTES = 200 };

/* A standby's open waits for the start of the writer, which may upload a checkpoint. */
enum { WRITER_START_MAX_MS = 10 * 60 * 1000 };

struct writer_report {
    uint64_t checksum; /* of the rest, seeded with REPORT_VERSION */
    uint64_t writer, url_digest;
    uint64_t restorable_lsn; /* 1 + the end of the log that a restore gets; 0 if it gets none */
    uint64_t role, has_gap, commit, commit_ms, lag_ms, backlog_bytes, backlog_limit_bytes;
    uint64_t checkpoint_commit, checkpoint_ms, objects, bytes, checkpoints, expired, errors;
    char url[URL_SHOWN_BYTES], error[ARCHIVE_ERROR_BYTES];
};

static uint64_t report_checksum(const struct writer_report *report)
{
    return sdb__digest((const uint8_t *)report + sizeof report->checksum,
                       sizeof *report - sizeof report->checksum, REPORT_VERSION);
}

static uint64_t url_digest(const struct archive *archive)
{
    return sdb__digest((const uint8_t *)archive->store->url, strlen(archive->store->url), 0);
}

static sdb_status move_report(struct archive *archive, bool writes, struct writer_report *report)
{
    struct io_queue *queue = NULL;
    struct file_path path;
    struct io_file *file;
    sdb_status status;

    TRY(sdb__path_join(&path, archive->folder.text, "/status", ""));
    TRY(sdb__io_open(archive->io, path.text, writes ? IO_OPEN_WRITE | IO_OPEN_CREATE : 0, &file));
    status = sdb__io_queue_new(archive->io, 1, &queue);
    if (status == SDB_OK)
        status = writes ? sdb__io_write(queue, file, report, sizeof *report, 0)
                        : sdb__io_read(queue, file, report, sizeof *report, 0);
    sdb__io_queue_free(queue);
    sdb__io_close(file);
    return status;
}

/* ---- the writer's side -------------------------------------------------------------------- */

sdb_status sdb__archive_tell_standbys(struct archive *archive)
{
    sdb_archive_status s = {.size = sizeof s};

    if (!archive->options.stands_by && !sdb__shipping_has_standby(archive->handle)) return SDB_OK;
    sdb_archive_stat(archive->handle, &s);
    struct writer_report report = {
        .writer = sdb__shipping_id(archive->handle), .url_digest = url_digest(archive),
        .role = s.role, .has_gap = s.has_gap != 0, .commit = s.commit, .commit_ms = s.commit_ms,
        .lag_ms = s.lag_ms, .backlog_bytes = s.backlog_bytes,
        .backlog_limit_bytes = s.backlog_limit_bytes, .checkpoint_commit = s.checkpoint_commit,
        .checkpoint_ms = s.checkpoint_ms, .objects = s.objects, .bytes = s.bytes,
        .checkpoints = s.checkpoints, .expired = s.expired, .errors = s.errors};

    archive_lock(archive);
    if (archive_is_restorable(archive)) report.restorable_lsn = archive->shipper.needed_lsn + 1;
    archive_unlock(archive);
    (void)snprintf(report.url, sizeof report.url, "%s", s.url);
    (void)snprintf(report.error, sizeof report.error, "%s", s.error);
    report.checksum = report_checksum(&report);
    if (report.checksum == archive->reported_checksum) return SDB_OK;
    TRY(sdb__local_folder_create(archive->io, archive->folder.text));
    TRY(move_report(archive, true, &report));
    archive->reported_checksum = report.checksum;
    return SDB_OK;
}

/* ---- a standby's side --------------------------------------------------------------------- */

/* False if no writer that is open has reported. A read that overlaps a write is repeated. */
static bool read_report(struct archive *archive, struct writer_report *report)
{
    bool is_intact = false;

    sdb__status_aside_begin();
    for (unsigned i = 0; i < REPORT_READS_MAX && !is_intact; i++)
        is_intact = move_report(archive, false, report) == SDB_OK &&
                    report->checksum == report_checksum(report);
    sdb__status_aside_end();
    report->url[sizeof report->url - 1] = report->error[sizeof report->error - 1] = '\0';
    return is_intact && sdb__shipping_is_open(archive->handle, report->writer);
}

static sdb_status check_url(const struct archive *archive, const struct writer_report *report)
{
    if (report->url_digest == url_digest(archive)) return SDB_OK;
    return FAIL(SDB_INVALID, "another process archives %s in %s, and not in %s", archive->path,
                report->url, archive->store->url);
}

void sdb__archive_stat_standby(struct archive *archive, sdb_archive_status *status)
{
    struct writer_report r;

    *status = (sdb_archive_status){.role = SDB_ARCHIVE_STANDBY, .url = archive->store->url};
    if (!read_report(archive, &r)) {
        (void)snprintf(status->error, sizeof status->error, "the archive's writer is changing");
        return;
    }
    *status = (sdb_archive_status){
        .role = r.role == SDB_ARCHIVE_FENCED ? SDB_ARCHIVE_FENCED : SDB_ARCHIVE_STANDBY,
        .url = archive->store->url, .has_gap = r.has_gap != 0, .commit = r.commit,
        .commit_ms = r.commit_ms, .lag_ms = r.lag_ms, .backlog_bytes = r.backlog_bytes,
        .backlog_limit_bytes = r.backlog_limit_bytes, .checkpoint_commit = r.checkpoint_commit,
        .checkpoint_ms = r.checkpoint_ms, .objects = r.objects, .bytes = r.bytes,
        .checkpoints = r.checkpoints, .expired = r.expired, .errors = r.errors};
    memcpy(status->error, r.error, sizeof status->error);
}

static void count_waiter(struct archive *archive, bool begins)
{
    archive_lock(archive);
    archive->standby_waiters += begins ? 1 : -1;
    sdb__shipping_ask_to_hurry(archive->handle, archive->standby_waiters > 0);
    archive_unlock(archive);
}

static sdb_status poll_reports(struct archive *archive, uint64_t lsn, uint64_t deadline_ns)
{
    while (archive->role == SDB_ARCHIVE_STANDBY) {
        struct writer_report report;
        const bool has_report = read_report(archive, &report);
        const char *error = has_report ? report.error : "no writer is running";

        if (has_report) {
            TRY(check_url(archive, &report));
            if (report.role == SDB_ARCHIVE_FENCED) return FAIL(SDB_READONLY, "%s", error);
            if (report.restorable_lsn > lsn) return SDB_OK;
        }
        if (sdb__clock_now_ns() >= deadline_ns)
            return FAIL(SDB_TIMEOUT, "timed out waiting for the upload to %s by another process"
                        "%s%s", archive->store->url, *error ? ": " : "", error);
        sdb__clock_sleep_ns(REPORT_POLL_MS * ARCHIVE_MS_NS);
    }
    return SDB_END;
}

sdb_status sdb__archive_wait_for_writer(struct archive *archive, uint64_t deadline_ns)
{
    struct log_state log;
    sdb_status status;

    TRY(sdb__log_state(archive->handle, true, &log));
    count_waiter(archive, true);
    status = poll_reports(archive, log.end_lsn, deadline_ns);
    count_waiter(archive, false);
    return status;
}

/* SDB_END: another handle is the writer, or this one is closing. */
static sdb_status try_to_succeed(struct archive *archive)
{
    (void)pthread_mutex_lock(&archive->start_lock);
    const sdb_status status = archive->is_leaving ? SDB_END : sdb__shipping_elect(archive->handle);

    if (status == SDB_OK) {
        archive->must_rejoin = true;
        archive_lock(archive);
        archive->role = SDB_ARCHIVE_WRITER;
        archive->current_ms = sdb__clock_unix_ms();
        archive->is_urgent = true;
        archive_publish(archive);
    }
    (void)pthread_mutex_unlock(&archive->start_lock);
    return status;
}

void sdb__archive_stand_by(struct archive *archive)
{
    while (archive->role == SDB_ARCHIVE_STANDBY && !archive->ship_thread.is_stopping &&
           try_to_succeed(archive) != SDB_OK)
        (void)sdb__archive_pause(archive, &archive->ship_thread, sdb__clock_now_ns(),
                                 archive->options.poll_ms, 0);
}

/* The owner cannot be deposed during a commit, so that is tried again. */
static sdb_status start_as_writer(struct archive *archive, struct bucket *bucket)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + ARCHIVE_START_WAIT_MS * ARCHIVE_MS_NS;
    sdb_status status;

    do status = sdb__archive_keep_file(archive);
    while (status == SDB_BUSY && archive_lacks_file(archive->db) &&
           sdb__clock_now_ns() < deadline_ns);
    if (status != SDB_OK) {
        sdb__archive_set_role(archive, SDB_ARCHIVE_STANDBY); /* the close ships nothing */
        return status;
    }
    TRY(sdb__archive_thread_start(archive, &archive->ship_thread, sdb__archive_ship_thread));
    (void)pthread_mutex_lock(&archive->control);
    archive_lock(archive);
    const bool is_restorable = archive_is_restorable(archive);

    archive_unlock(archive);
    if (!is_restorable) status = sdb__archive_upload_checkpoint(archive, bucket);
    (void)pthread_mutex_unlock(&archive->control);
    return status;
}

sdb_status sdb__archive_start_guest(struct archive *archive, struct bucket *bucket)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + WRITER_START_MAX_MS * ARCHIVE_MS_NS;
    struct writer_report report;

    assert(archive->options.stands_by && archive->handle->guest);
    sdb__archive_set_role(archive, SDB_ARCHIVE_STANDBY);
    /* A writer reports when it has started. If it fails or dies before that, this one tries. */
    while (!read_report(archive, &report)) {
        const sdb_status status = try_to_succeed(archive);

        if (status == SDB_OK) return start_as_writer(archive, bucket);
        if (status != SDB_END) return status;
        TRY(bucket_check(bucket));
        if (sdb__clock_now_ns() >= deadline_ns)
            return FAIL(SDB_BUSY, "another process has been starting to archive %s for %d s",
                        archive->path, WRITER_START_MAX_MS / 1000);
        sdb__clock_sleep_ns(REPORT_POLL_MS * ARCHIVE_MS_NS);
    }
    TRY(check_url(archive, &report));
    if (report.role == SDB_ARCHIVE_FENCED) return FAIL(SDB_CONFLICT, "%s", report.error);
    return sdb__archive_thread_start(archive, &archive->ship_thread, sdb__archive_ship_thread);
}
