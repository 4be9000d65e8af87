/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_reclaim.c: a writer that was stopped takes its file back from another process.
 * A standby that becomes the writer gets the file in the same way.
 *
 * The caller's handle stays a guest. The ship thread opens a new engine in its place, and then
 * joins the archive as after a restart. Commits go on meanwhile, because the place at which the new
 * engine's log starts is noted before the first one. See index/kv/core/shipping_owner.h.
 */
#include <assert.h>

#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/shipping_owner.h"
#include "services/replication/archive/store/archive_handle.h"

void sdb__archive_note_start(struct archive *archive, sdb_db *db)
{
    if (!archive->awaits_start) return;
    (void)pthread_mutex_lock(&archive->start_lock);
    if (archive->awaits_start) archive->start = sdb__archive_file_position(db);
    if (!archive->first_lsn) archive->first_lsn = archive->start.lsn;
    archive->awaits_start = false;
    (void)pthread_mutex_unlock(&archive->start_lock);
}

static void set_engine(struct archive *archive, sdb_db *db)
{
    archive_lock(archive);
    archive->db = db;
    archive_publish(archive);
}

static sdb_status reclaim_file(struct archive *archive)
{
    sdb_db *engine = archive->db;
    sdb_status status;

    assert(archive_lacks_file(engine));
    archive->must_rejoin = true;
    archive->options.mode = SDB_ARCHIVE_WRITE; /* it must not replace a writer that came since */
    sdb__wal_stream_close(archive->writer.stream);
    archive->writer.stream = NULL;
    if (engine != archive->handle) {
        TRY(sdb__share_close(engine));
        set_engine(archive, archive->handle);
        ASIDE(sdb__db_finish(engine));
    }
    archive->awaits_start = true;
    archive->promoting_thread = thread_self();
    status = sdb__shipping_reclaim(archive->handle, &engine);
    archive->promoting_thread = 0;
    if (status != SDB_OK)
        return sdb__status_add(status, "another process owns the file, and its archive's writer "
                                       "cannot take it back");
    sdb__archive_note_start(archive, engine);
    set_engine(archive, engine);
    sdb__shipping_begin(archive->handle, engine);
    return SDB_OK;
}

static sdb_status check_rejoin_deadline(void *context)
{
    const struct archive *archive = context;
    const uint64_t deadline_ns = archive->close_deadline_ns;

    if (!deadline_ns || sdb__clock_now_ns() < deadline_ns) return SDB_OK;
    return FAIL(SDB_TIMEOUT, "%s did not reply within %u ms", archive->store->url,
                archive->options.close_timeout_ms);
}

static sdb_status keep_file_locked(struct archive *archive)
{
    struct bucket bucket = {.store = archive->store, .cancel = {check_rejoin_deadline, archive}};
    sdb_status status;

    if (archive_lacks_file(archive->db)) {
        if (archive->is_closing) return sdb__share_fail_deposed(archive->db);
        TRY(reclaim_file(archive));
    }
    if (!archive->writer.block) TRY(sdb__archive_prepare_successor(archive));
    status = sdb__archive_rejoin(archive, &bucket);
    if (status == SDB_CONFLICT) return sdb__archive_set_fenced(archive, status);
    TRY(status);
    archive_lock(archive);
    archive->must_rejoin = false;
    archive_publish(archive);
    return sdb__archive_start_upkeep(archive);
}

sdb_status sdb__archive_keep_file(struct archive *archive)
{
    sdb_status status;

    if (!archive->must_rejoin && !archive_lacks_file(archive->db)) return SDB_OK;
    /* A checkpoint may be waiting for this thread. It gives up when this error is reported. */
    if (pthread_mutex_trylock(&archive->control) != 0)
        return FAIL(SDB_BUSY, "another process took over %s, and a checkpoint is being uploaded",
                    archive->path);
    status = keep_file_locked(archive);
    (void)pthread_mutex_unlock(&archive->control);
    return status;
}

sdb_status sdb__archive_close_engine(struct archive *archive)
{
    const uint64_t deadline_ns =
        sdb__clock_now_ns() + archive->options.close_timeout_ms * ARCHIVE_MS_NS;
    sdb_status status = SDB_OK;

    archive->close_deadline_ns = deadline_ns;
    archive_lock(archive);
    archive->is_urgent = true;
    (void)pthread_cond_broadcast(&archive->changed);
    while (archive->role == SDB_ARCHIVE_WRITER && archive_lacks_file(archive->db) &&
           sdb__cond_wait_until(&archive->changed, &archive->lock, deadline_ns))
        continue;
    archive_unlock(archive);
    (void)pthread_mutex_lock(&archive->control);
    archive->is_closing = true;
    if (archive->db != archive->handle) status = sdb__share_close(archive->db);
    (void)pthread_mutex_unlock(&archive->control);
    if (status != SDB_OK || !archive_lacks_file(archive->db)) return status;
    if (archive->role == SDB_ARCHIVE_STANDBY) return SDB_OK;
    return FAIL(SDB_BUSY, "another process has taken over %s, and its last commits may not be in "
                "the archive", archive->path);
}
