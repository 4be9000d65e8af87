/* SPDX-License-Identifier: Apache-2.0 */
/* log_archive_api.c: shows and forgets the archive that a file remembers (core/log_archive.h). */
#include <sdb/backup.h>

#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/core/log_archive.h"
#include "index/kv/core/sharing.h"

/* A guest has no current page map, but the file has the owner's superblock. SDB_END: none. */
static sdb_status read_newest_superblock(sdb_db *db, struct superblock *out)
{
    struct superblock_pair pair;
    uint64_t size;

    TRY(sdb__db_alive(db));
    if (!db_reads_as_guest(db)) {
        sdb__pager_pin(db->pager, out);
        sdb__pager_unpin(db->pager);
        return SDB_OK;
    }
    TRY(sdb__io_size(db->file, &size));
    if (size == 0) return SDB_END;
    TRY(sdb__superblock_look(db->io, db->file, &pair));
    *out = pair.slot[pair.newest];
    return SDB_OK;
}

sdb_status sdb__log_archive_find_own(sdb_db *db)
{
    struct superblock superblock;

    if (db->parent) db = db->parent;
    TRY(read_newest_superblock(db, &superblock));
    return sdb__log_archive_find_own_in(db, &superblock);
}

sdb_status sdb_log_archive_stat(sdb_db *db, sdb_log_archive_info *out_info)
{
    sdb_log_archive_info info = {.size = sizeof info};
    struct superblock superblock;

    if (!db || !out_info || out_info->size < sizeof out_info->size)
        return FAIL(SDB_INVALID, "sdb_log_archive_stat: an argument is NULL, or has no size");
    if (db->parent) db = db->parent;
    const sdb_status status = read_newest_superblock(db, &superblock);

    if (status != SDB_END)
        TRY(status == SDB_OK ? sdb__log_archive_describe(db, &superblock, &info) : status);
    sdb__mem_give(out_info, &info, sizeof info);
    return SDB_OK;
}

sdb_status sdb_log_archive_forget(const char *path, const sdb_options *options)
{
    sdb_options alone;
    sdb_db *db;

    TRY(sdb__options_fill(options, &alone));
    alone.flags = (alone.flags & SDB_OPEN_DISCARD_LOG) | SDB_OPEN_MUST_EXIST | SDB_OPEN_NO_THREADS;
    TRY(sdb_open(path, &alone, &db));
    sdb__log_archive_ignore(db);
    sdb_status status = db_is_deferred(db) ? sdb__recover_store(db) : SDB_OK;

    if (status == SDB_OK) status = sdb__log_archive_clear(db);
    if (status == SDB_OK) return sdb_close(db);
    ASIDE(sdb_close(db));
    return status;
}
