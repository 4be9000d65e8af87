/* SPDX-License-Identifier: Apache-2.0 */
/*
 * moved_file.c: handles whose file was deleted, renamed or replaced.
 *
 * The log folder is named after the path, so the next database at that path needs it. The old
 * handle gives it up by making its file complete and refusing all further commits. Its log stays
 * open, without a name, because a committer may still be waiting on it.
 */
#include "index/kv/db/moved_file.h"

#include <sdb/replace.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/core/log_archive.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/takeover.h"
#include "index/kv/share/share_guest.h"

enum { CHECKPOINTS_MAX = 1000 }; /* of one sdb_release_path */

sdb_status sdb__db_set_path(sdb_db *db, const char *path, const char *name)
{
    char *shown = sdb__mem_strdup(db->allocator, name);
    char *real = shown ? sdb__mem_strdup(db->allocator, path) : NULL;

    sdb__mem_free(db->allocator, real ? db->path : shown);
    if (!real) return SDB_NOMEM;
    sdb__mem_free(db->allocator, db->real_path);
    db->path = shown;
    db->real_path = real;
    return SDB_OK;
}

static sdb_status remove_segment(void *context, const char *name)
{
    const sdb_db *db = context;
    char path[4096];

    if (snprintf(path, sizeof path, "%s/%s", db->wal_folder, name) >= (int)sizeof path)
        return SDB_OK;
    return sdb__io_remove(db->io, path);
}

/* The folder may have been removed too, and created again by another database. */
static bool owns_log_folder(sdb_db *db)
{
    struct wal_identity identity;

    return atomic_load(&db->wal) &&
           sdb__wal_find(db->io, db->wal_folder, sdb__pager_superblock(db->pager)->database_id,
                         db->lsn, &identity) == SDB_OK &&
           identity.log_id == db->log_id;
}

sdb_status sdb_release_path(sdb_db *db)
{
    if (!db) return FAIL(SDB_INVALID, "sdb_release_path: db is NULL");
    TRY(sdb__db_alive(db));
    if (db->readonly || db->is_memory) return SDB_OK;
    if ((db->archive && !db->archive_is_adopted) || !sdb__share_hold(db))
        return FAIL(SDB_BUSY, "%s was deleted or replaced while it was open; close it first",
                    db->path);
    sdb__share_pin(db);
    sdb__workers_stop(db);
    for (unsigned attempt = 0; !db->readonly; attempt++) {
        if (attempt == CHECKPOINTS_MAX)
            return FAIL(SDB_BUSY, "%s was moved, and other threads have written to it during %d "
                        "checkpoints in a row", db->path, CHECKPOINTS_MAX);
        TRY(sdb__db_checkpoint(db, true));
        (void)pthread_mutex_lock(&db->commit_lock);
        db->readonly = !db->changed;
        (void)pthread_mutex_unlock(&db->commit_lock);
    }
    if (!owns_log_folder(db)) return SDB_OK;
    TRY(sdb__log_archive_close(db));
    TRY(sdb__io_folder_list(db->io, db->wal_folder, remove_segment, db));
    return sdb__wal_remove(db->io, db->wal_folder);
}

/* The engine of a guest that has taken over must not serve a new connection from its cache. */
static void check_hosted_engine(sdb_db *engine, const sdb_db *db)
{
    if (sdb__db_check_file(engine) != SDB_OK) (void)sdb__guest_fail_history(db->guest);
}

int sdb_is_overwritten(sdb_db *db)
{
    struct guest *guest;
    bool is_overwritten;

    if (!db || db->inherited || db->is_memory) return 0;
    guest = db->host ? db->host->standby : db->guest;
    sdb__status_aside_begin();
    if (db->guest) sdb__guest_visit_engine(db, check_hosted_engine);
    is_overwritten = sdb__db_check_file(db) != SDB_OK ||
                     (guest && sdb__guest_check_history(guest) != SDB_OK);
    sdb__status_aside_end();
    return is_overwritten;
}
