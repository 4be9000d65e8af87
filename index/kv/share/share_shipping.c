/* SPDX-License-Identifier: Apache-2.0 */
/* share_shipping.c: see core/shipping_owner.h. */
#include <assert.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "index/kv/core/shipping_owner.h"
#include "index/kv/share/share_guest.h"

void sdb__shipping_begin(sdb_db *handle, sdb_db *engine)
{
    assert(handle->shipper && handle->shipper == engine->shipper);
    if (!engine->host || !engine->host->board) return;
    engine->host->board->shipper = handle->host->member->id;
    if (sdb__share_may_be_deposed(engine)) sdb__write_lease_unpin(&engine->io->lease);
}

void sdb__shipping_end(sdb_db *handle)
{
    struct board *board = handle->host ? host_board(handle->host) : NULL;
    uint64_t own = board ? handle->host->member->id : 0;

    if (board) (void)atomic_compare_exchange_strong(&board->shipper, &own, 0);
}

sdb_status sdb__shipping_reclaim(sdb_db *handle, sdb_db **out_engine)
{
    assert(handle->shipper && sdb__share_is_deposed(handle));
    (void)db_is_guest(handle); /* which gives up its seat */
    if (!sdb__io_is_same_file(handle->file, handle->real_path))
        return FAIL(SDB_IO, "%s was renamed or deleted while its archive's writer was stopped",
                    handle->path);
    return sdb__share_open_deposing(handle, out_engine);
}

sdb_status sdb__share_archive_for_shipper(sdb_db *db)
{
    const uint64_t shipper = db->host->board ? db->host->board->shipper : 0;
    const size_t size = strlen(db->real_path);

    if (db->archive || !shipper || MUTANT(stopped_shippers_log_dropped) ||
        !sdb__file_lock_conflicts(db->host->fd, F_WRLCK, LOCKS_ALIVE, shipper))
        return SDB_OK;
    db->archive = sdb__mem_alloc(db->allocator, size + sizeof SHIPPER_FOLDER_SUFFIX);
    if (!db->archive) return SDB_NOMEM;
    memcpy(db->archive, db->real_path, size);
    memcpy(db->archive + size, SHIPPER_FOLDER_SUFFIX, sizeof SHIPPER_FOLDER_SUFFIX);
    return SDB_OK;
}
