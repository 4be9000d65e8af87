/* SPDX-License-Identifier: Apache-2.0 */
/* background_error.c: see background_error.h. */
#include "index/kv/core/background_error.h"

#include <assert.h>

#include "engine/base/status.h"
#include "index/kv/core/sharing.h"

/*
 * Work that has lost a race, or has passed to another owner or leader, has not failed. A compaction
 * filter stays with its handle when that is deposed.
 */
static bool was_interrupted(const sdb_db *db, sdb_background_job job, sdb_status status)
{
    return status == SDB_CONFLICT || status == SDB_BUSY || status == SDB_CANCELLED ||
           (status == SDB_READONLY && db->is_follower) ||
           (job != SDB_BACKGROUND_FILTER && !db->dead && sdb__share_is_deposed(db));
}

sdb_status sdb__background_result(sdb_db *db, sdb_background_job job, sdb_status status)
{
    struct listeners *all = &sdb__share_public_handle(db)->listeners;

    assert((unsigned)job < BACKGROUND_JOBS_MAX);
    if (was_interrupted(db, job, status)) return status;
    const bool is_repeated = atomic_exchange(&all->last_status[job], status) == status;

    if (status >= SDB_OK) return status;
    const bool is_fatal = db->dead != SDB_OK;
    const sdb_background_error error = {
        job, status, status == SDB_NOMEM ? sdb_status_text(status) : sdb_errmsg(), is_fatal};

    if (atomic_exchange(&all->was_fatal, is_fatal) != is_fatal || !is_repeated)
        sdb__listeners_notify(db, (sdb_activity){.kind = SDB_ACTIVITY_ERROR, .error = &error});
    return status;
}
