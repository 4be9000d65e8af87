/* SPDX-License-Identifier: Apache-2.0 */
/* disk_reserve.c: see disk_reserve.h. */
#include "index/kv/upkeep/disk_reserve.h"

#include "engine/base/bloom.h"
#include "engine/base/heap_local.h"
#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "engine/io/temporary_file.h"

enum { TAKEN_BELOW = 8, RETURNED_ABOVE = 16 }; /* times the reserve, of free space */

void sdb__disk_reserve_return(sdb_db *db)
{
    ASSERT_HELD(&db->checkpoint_lock);
    db->room.reserve_file_bytes = 0;
    sdb__io_close(db->room.reserve_file);
    db->room.reserve_file = NULL;
}

static sdb_status write_reserve(sdb_db *db, struct io_queue *queue, uint64_t bytes)
{
    enum { PART_BYTES = 64 << 10 };
    HEAP_LOCAL(uint64_t, part, PART_BYTES / sizeof(uint64_t), db->allocator);

    if (!part) return SDB_NOMEM;
    for (uint64_t at = 0; at < bytes; at += PART_BYTES) {
        /* A file system may compress zeros away. */
        for (size_t i = 0; i < PART_BYTES / sizeof *part; i++) part[i] = bloom_mix(at + i);
        TRY(sdb__io_write(queue, db->room.reserve_file, part, PART_BYTES, at));
    }
    return SDB_OK;
}

static sdb_status allocate_reserve(sdb_db *db, uint64_t bytes)
{
    struct io_op op = {.file = db->room.reserve_file, .kind = IO_ALLOCATE, .size = (size_t)bytes};
    struct io_queue *queue;

    /* If the file has had a name, a power loss could bring that back, with the reserve in it. */
    TRY(sdb__io_parent_sync(db->io, db->real_path));
    TRY(sdb__io_queue_new(db->io, 1, &queue));
    ASIDE(sdb__io_run(queue, &op, 1));
    const sdb_status status = op.status == SDB_INVALID /* it cannot allocate */
                                  ? write_reserve(db, queue, bytes) : sdb__io_fail(&op);

    sdb__io_queue_free(queue);
    return status;
}

/* If it fails, the reserve is only left free. */
static sdb_status take_reserve(sdb_db *db, uint64_t bytes)
{
    if (!sdb__io_open_temporary_beside(db->io, db->real_path, &db->room.reserve_file))
        return SDB_OK;
    if (allocate_reserve(db, bytes) == SDB_OK) db->room.reserve_file_bytes = bytes;
    else sdb__disk_reserve_return(db);
    return SDB_OK;
}

void sdb__disk_reserve_adjust(sdb_db *db, uint64_t bytes, uint64_t owed_bytes)
{
    ASSERT_HELD(&db->checkpoint_lock);
    if (!bytes || !sdb__io_is_native(db->io)) return;
    const uint64_t free_bytes = sdb__io_free_space(db->file), times = free_bytes / bytes;

    if (db->room.reserve_file && times > RETURNED_ABOVE) sdb__disk_reserve_return(db);
    else if (!db->room.reserve_file && free_bytes >= 2 * bytes + owed_bytes && times < TAKEN_BELOW)
        ASIDE(take_reserve(db, bytes));
}
