/* SPDX-License-Identifier: Apache-2.0 */
/* close.c: closing a handle. After a clean close, the file alone is the database. */
#include <inttypes.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/remote/rados/rados_io.h"
#include "index/kv/core/above.h"
#include "index/kv/core/filter_hooks.h"
#include "index/kv/core/log_archive.h"
#include "index/kv/core/shared_budget.h"
#include "index/kv/core/sharing.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/recovery/shared_log.h"

/* The clean end: a checkpoint that needs no log, and no log. */
static sdb_status close_cleanly(sdb_db *db)
{
    struct wal *wal;
    sdb_status archived, kept;

    TRY(sdb__db_alive(db));
    if (db->guest) return sdb__guest_close(db->guest);
    if (!db_is_writable(db) || db->is_memory || sdb__share_is_deposed(db) ||
        sdb__share_is_lazy_reader(db))
        return SDB_OK;
    TRY(sdb__db_check_file(db));
    archived = sdb__log_archive_close(db); /* before the file says that there is no log */
    if (archived != SDB_CORRUPT) TRY(archived); /* else the log could not be replayed either */
    (void)pthread_mutex_lock(&db->commit_lock);
    kept = sdb__lsm_keep_all_figures(db);
    (void)pthread_mutex_unlock(&db->commit_lock);
    TRY(kept);
    TRY(sdb__vacuum_spill_space(db));
    TRY(sdb__db_checkpoint(db, true));
    TRY(archived);
    sdb__streams_retain(db, db->wal_folder, db->log_id);
    wal = atomic_exchange(&db->wal, NULL);
    if (wal) TRY(sdb__wal_discard(wal, db->wal_folder));
    TRY(sdb__erasure_end_close(db));
    TRY(sdb__pager_trim_file(db->pager));
    TRY(sdb__pager_publish(db->pager));
    if (sdb_rados_is_url(db->path)) return SDB_OK; /* each small hole would cost a round trip */
    return db->options.flags & SDB_OPEN_KEEP_SPACE ? SDB_OK : sdb__pager_give_rest(db->pager);
}

sdb_status sdb__db_check_unused(sdb_db *db, uint64_t guest_txns)
{
    uint64_t open, opened;
    bool streaming;

    /* The transactions of an automatic erasure and of a step do not count. */
    (void)pthread_mutex_lock(&db->erasure.schedule.lock);
    sdb__maintenance_lock(&db->maintenance);
    (void)pthread_mutex_lock(&db->snapshot_lock);
    open = db->transaction_count - guest_txns;
    opened = db->opened;
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    sdb__maintenance_unlock(&db->maintenance);
    (void)pthread_mutex_unlock(&db->erasure.schedule.lock);
    if (open)
        return FAIL(SDB_BUSY, "%s: %" PRIu64 " transactions are still open: end them first (a "
                    "get queue counts as one)",
                    db->path, open);
    if (opened)
        return FAIL(SDB_BUSY, "%s: %" PRIu64 " snapshots of it are still open: close them first",
                    db->path, opened);
    (void)pthread_mutex_lock(&db->stream_lock);
    streaming = db->streams != NULL;
    (void)pthread_mutex_unlock(&db->stream_lock);
    if (streaming)
        return FAIL(SDB_BUSY, "%s: a change stream is still open: close it first", db->path);
    return SDB_OK;
}

sdb_status sdb__db_finish(sdb_db *db)
{
    sdb_status status;

    sdb__workers_stop(db);
    sdb__budget_begin_close(db);
    status = close_cleanly(db);
    /* A step before the last checkpoint may have failed, and no log has these commits. */
    if (status != SDB_OK && db->is_unlogged && !MUTANT(failed_close_drops_unlogged))
        ASIDE(sdb_sync(db));
    sdb__db_free(db);
    return status;
}

sdb_status sdb_close(sdb_db *db)
{
    if (!db || db->inherited) return SDB_OK;
    sdb__filters_suspend(db);
    if (db->shipper) return db->shipper->close(db->shipper);
    const sdb_status erased = sdb__erasure_begin_close(db);
    const sdb_status refusal = sdb__share_close(db);

    if (refusal != SDB_OK) {
        sdb__filters_resume(db);
        return refusal;
    }
    TRY(sdb__db_finish(db));
    return erased;
}
