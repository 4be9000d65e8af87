/* SPDX-License-Identifier: Apache-2.0 */
/*
 * deferred.c: recovery that is kept in an overlay until the disk has room for it.
 *
 * If recovery cannot write, sdb_open repeats it on an overlay of the file (engine/io/overlay.h) and
 * leaves the file and the log as they are. The handle then reads normally. A read-only handle stays
 * that way. A writable one is *deferred*: each change first tries to store the overlay, and fails
 * with SDB_FULL while there is no room. Recovery also waits so for a log archive that is missing.
 *
 * The overlay holds exactly one checkpoint, since it is sealed afterwards. Apart from the
 * superblocks, that checkpoint uses only blocks that are free in the file's newest checkpoint. It
 * is stored in the order of any other checkpoint, so a crash at any point is safe, and a failed
 * attempt can be repeated from the start.
 */
#include <assert.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/io/overlay.h"
#include "engine/pager/pager_context.h"
#include "index/kv/core/database.h"
#include "index/kv/core/log_archive.h"

static_assert((int)SUPERBLOCK_SIZE == (int)OVERLAY_BLOCK, "a superblock is flushed on its own");

static sdb_status flush_superblock(sdb_db *db, uint64_t slot)
{
    return sdb__overlay_flush(db->file, slot * SUPERBLOCK_SIZE, (slot + 1) * SUPERBLOCK_SIZE);
}

static sdb_status store_locked(sdb_db *db)
{
    const uint64_t newest = db->old_log.superblock_slot;

    if (!db_is_deferred(db)) return SDB_OK;
    if (sdb__log_archive_is_unavailable(db)) TRY(sdb__log_archive_admit(db));
    TRY(sdb__recover_archive(db));
    /* Until the newest superblock is durable, the one before it still needs its blocks. */
    TRY(sdb__overlay_confirm(db->file, newest * SUPERBLOCK_SIZE));
    if (MUTANT(deferred_superblock_stored_first)) TRY(flush_superblock(db, newest ^ 1));
    TRY(sdb__overlay_flush(db->file, (uint64_t)SUPERBLOCK_SLOTS * SUPERBLOCK_SIZE, UINT64_MAX));
    TRY(flush_superblock(db, newest ^ 1));
    TRY(flush_superblock(db, newest));
    /* Until now, a reader in another process may have begun on the checkpoint before it. */
    if (!MUTANT(deferred_store_ignores_holds)) sdb__pager_update_floor(db->pager);
    db->old_log.id = 0;
    TRY(sdb__wal_remove(db->io, db->old_log.folder));
    sdb__overlay_end(db->file);
    atomic_store_explicit(&db->deferred, false, memory_order_release);
    return SDB_OK;
}

/* Another thread may fail and resign the lease meanwhile. The overlay's writes do not test it. */
static sdb_status store_in_section(sdb_db *db)
{
    sdb_status status;

    TRY(sdb__db_alive(db));
    TRY(sdb__write_lease_begin(&db->io->lease, db->path));
    status = store_locked(db);
    sdb__write_lease_leave(&db->io->lease);
    return status;
}

sdb_status sdb__recover_store(sdb_db *db)
{
    sdb_status status;

    TRY(sdb__db_alive(db));
    (void)pthread_mutex_lock(&db->checkpoint_lock);
    status = MUTANT(deferred_stored_without_lease) ? store_locked(db) : store_in_section(db);
    (void)pthread_mutex_unlock(&db->checkpoint_lock);
    return status == SDB_IO ? sdb__db_kill(db, status) : status;
}
