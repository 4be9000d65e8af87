/* SPDX-License-Identifier: Apache-2.0 */
/*
 * liveness.c: whether a handle may still be used.
 *
 * A handle dies after a failure that leaves memory and disk out of step, and in the child of a
 * fork(). Calls test one atomic flag for both. An inherited handle's locks may be held by threads
 * that do not exist in the child, so nothing there may take them, not even to free the handle.
 * The owner of a shared file resigns when it dies, so that another process can recover the file.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/pager/file_check.h"
#include "index/kv/core/database.h"
#include "index/kv/core/filter_hooks.h"
#include "index/kv/core/sharing.h"

sdb_status sdb__db_alive(sdb_db *db)
{
    int dead = atomic_load_explicit(&db->dead, memory_order_acquire);

    if (dead == SDB_OK) return SDB_OK;
    if (db->inherited)
        return FAIL(SDB_INVALID, "%s was opened before fork(), and a child process cannot use its "
                    "parent's handle: open the database again in the child", db->path);
    (void)FAIL((sdb_status)dead,
               "%s: the handle is unusable after a failure (%s): close it and open it again",
               db->path, db->dead_text);
    return sdb__status_system(db->dead_errno, (sdb_status)dead);
}

sdb_status sdb__db_kill(sdb_db *db, sdb_status status)
{
    if (status != SDB_CORRUPT && status != SDB_FULL && status != SDB_NOMEM) status = SDB_IO;
    if (sdb__share_is_deposed(db)) return status; /* its engine has ended; it goes on as a guest */
    (void)pthread_mutex_lock(&db->dead_lock);
    if (atomic_load(&db->dead) == SDB_OK) {
        (void)snprintf(db->dead_text, sizeof db->dead_text, "%s", sdb_errmsg());
        db->dead_errno = sdb_errno();
        atomic_store_explicit(&db->dead, (int)status, memory_order_release);
    }
    (void)pthread_mutex_unlock(&db->dead_lock);
    sdb__share_resign(db);
    return status;
}

sdb_status sdb__db_check_file(sdb_db *db)
{
    return sdb__pager_check_file(db->pager) == SDB_OK ? SDB_OK : sdb__db_kill(db, SDB_IO);
}

void sdb__db_after_fork(void *context)
{
    sdb_db *db = context;
    sdb_db *root = db->parent ? db->parent : db;

    if (root->is_memory && !root->reaper.started && !root->tender.started &&
        !sdb__filters_have_thread(root)) {
        /* The child has its own copy of the data. Thread pools are created again on demand. */
        atomic_store(&db->scanners, NULL);
        atomic_store(&db->mergers, NULL);
        return;
    }
    db->inherited = true;
    atomic_store(&db->dead, SDB_INVALID);
}

int sdb_is_inherited(const sdb_db *db)
{
    return db && db->inherited;
}
