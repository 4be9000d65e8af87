/* SPDX-License-Identifier: Apache-2.0 */
/* commit_destination.c: see commit_destination.h. */
#include "index/kv/txn/commit_destination.h"

#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "engine/pager/file_check.h"
#include "index/kv/core/log_archive.h"

sdb_status sdb__commit_check_contents(sdb_db *db)
{
    return sdb__io_is_direct(db->file) ? sdb__pager_check_file_if_due(db->pager)
                                       : sdb__pager_check_file(db->pager);
}

static void check_current_segment(void *context)
{
    sdb_db *db = context;
    struct wal *wal = atomic_load(&db->wal);

    if (wal) sdb__wal_check_current(wal);
}

static APART sdb_status check_file_and_archive(sdb_db *db)
{
    struct wal *wal = atomic_load(&db->wal);

    TRY(sdb__commit_check_contents(db));
    if (wal) sdb__wal_check_start(wal, atomic_load(&db->checkpoint_lsn));
    check_current_segment(db);
    sdb__pager_check_path(db->pager);
    TRY(sdb__log_archive_check_shipper(db));
    db->file_checked_ms = db->commit_ms;
    return SDB_OK;
}

sdb_status sdb__commit_check_destination(sdb_db *db, bool is_full)
{
    if (db->commit_ms != db->file_checked_ms) TRY(check_file_and_archive(db));
    else if (is_full && !sdb__io_is_direct(db->file)) check_current_segment(db);
    else sdb__pager_check_links_after_pause(db->pager, check_current_segment, db);
    if (sdb__pager_has_lost_path(db->pager))
        return FAIL(SDB_READONLY, "%s was deleted or replaced while it was open: read the data "
                    "that you still need from this handle, and open the path again", db->path);
    if (!sdb__wal_is_missing(atomic_load(&db->wal))) return SDB_OK;
    return FAIL(SDB_READONLY, "the log %s was deleted or moved while it was in use: close the "
                "database in every process, which keeps the earlier commits, and open it again",
                db->wal_folder);
}
