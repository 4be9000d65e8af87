/* SPDX-License-Identifier: Apache-2.0 */
/* disk_room_state.h: what a handle knows of its disk's free space (disk_room.h). */
#ifndef SDB_INDEX_KV_CORE_DISK_ROOM_STATE_H
#define SDB_INDEX_KV_CORE_DISK_ROOM_STATE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct disk_room {
    _Atomic uint64_t credit;      /* bytes that may be claimed before the next measurement */
    _Atomic uint64_t free_bytes;  /* as last measured, less the dirty pages; 0: unknown */
    _Atomic uint64_t total_bytes; /* the same, with the database's content */
    _Atomic bool is_short;        /* less than twice the reserve is free */
    _Atomic bool is_exhausted;    /* the last checkpoint has failed for lack of space */
    struct io_file *reserve_file; /* disk_reserve.h; usually NULL; under checkpoint_lock */
    _Atomic uint64_t reserve_file_bytes;
};

#endif
