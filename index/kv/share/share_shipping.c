/* SPDX-License-Identifier: Apache-2.0 */
/* share_shipping.c: see core/shipping_owner.h. */
#include <assert.h>
#include <errno.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "index/kv/core/shipping_owner.h"
#include "index/kv/share/share_guest.h"

/* NULL if the handle does not share its file. */
static struct member *member_of(sdb_db *handle)
{
    if (handle->host) return handle->host->member;
    return handle->guest ? &handle->guest->member : NULL;
}

static bool is_locked_elsewhere(sdb_db *handle, int64_t area, uint64_t number)
{
    const struct member *member = member_of(handle);

    return member && sdb__file_lock_conflicts(member->fd, F_WRLCK, area, number);
}

void sdb__shipping_begin(sdb_db *handle, sdb_db *engine)
{
    assert(handle->shipper && handle->shipper == engine->shipper);
    if (!engine->host || !engine->host->board) return;
    engine->host->board->shipper = sdb__shipping_id(handle);
    if (sdb__share_may_be_deposed(engine)) sdb__write_lease_unpin(&engine->io->lease);
}

void sdb__shipping_end(sdb_db *handle)
{
    const struct member *member = member_of(handle);
    struct board *board = member ? member->board : NULL;
    uint64_t own = sdb__shipping_id(handle);

    if (board) (void)atomic_compare_exchange_strong(&board->shipper, &own, 0);
}

sdb_status sdb__shipping_reclaim(sdb_db *handle, sdb_db **out_engine)
{
    assert(handle->shipper && (handle->guest || sdb__share_is_deposed(handle)));
    (void)db_is_guest(handle); /* which gives up its seat */
    if (!sdb__io_is_same_file(handle->file, handle->real_path))
        return FAIL(SDB_IO, "%s was renamed or deleted while its archive's writer was stopped",
                    handle->path);
    return sdb__share_open_deposing(handle, out_engine);
}

uint64_t sdb__shipping_id(sdb_db *handle)
{
    const struct member *member = member_of(handle);

    return member ? member->id : 0;
}

bool sdb__shipping_is_open(sdb_db *handle, uint64_t id)
{
    return id && id < LOCK_NUMBERS && is_locked_elsewhere(handle, LOCKS_ALIVE, id);
}

sdb_status sdb__shipping_elect(sdb_db *handle)
{
    const struct member *member = member_of(handle);
    const int error = member ? sdb__file_lock_set(member->fd, F_WRLCK, LOCKS_SHIPPER, 0) : 0;

    if (!error) return SDB_OK;
    return error == EAGAIN ? SDB_END : sdb__posix_fail("lock", handle->path, error);
}

sdb_status sdb__shipping_stand_by(sdb_db *handle)
{
    const struct member *member = member_of(handle);
    const int error = member ? sdb__file_lock_set(member->fd, F_RDLCK, LOCKS_STANDBY, 0) : 0;

    return error ? sdb__posix_fail("lock", handle->path, error) : SDB_OK;
}

bool sdb__shipping_has_standby(sdb_db *handle)
{
    return is_locked_elsewhere(handle, LOCKS_STANDBY, 0);
}

/* Without the lock, the upload comes at its usual time. */
void sdb__shipping_ask_to_hurry(sdb_db *handle, bool asks)
{
    (void)sdb__file_lock_set(member_of(handle)->fd, asks ? F_RDLCK : F_UNLCK, LOCKS_HURRY, 0);
}

bool sdb__shipping_must_hurry(sdb_db *handle)
{
    return is_locked_elsewhere(handle, LOCKS_HURRY, 0);
}

bool sdb__shipping_is_elsewhere(const sdb_db *owner)
{
    const struct host *host = owner->host;

    if (!host || !host->board) return false;
    const uint64_t shipper = host->board->shipper;

    return (shipper && sdb__file_lock_conflicts(host->fd, F_WRLCK, LOCKS_ALIVE, shipper)) ||
           sdb__file_lock_conflicts(host->fd, F_WRLCK, LOCKS_STANDBY, 0);
}

sdb_status sdb__share_archive_for_shipper(sdb_db *db)
{
    const size_t size = strlen(db->real_path);

    if (db->archive || MUTANT(stopped_shippers_log_dropped) || !sdb__shipping_is_elsewhere(db))
        return SDB_OK;
    db->archive = sdb__mem_alloc(db->allocator, size + sizeof SHIPPER_FOLDER_SUFFIX);
    if (!db->archive) return SDB_NOMEM;
    memcpy(db->archive, db->real_path, size);
    memcpy(db->archive + size, SHIPPER_FOLDER_SUFFIX, sizeof SHIPPER_FOLDER_SUFFIX);
    return SDB_OK;
}
