/* SPDX-License-Identifier: Apache-2.0 */
/* own_ids.c: see own_ids.h. */
#include "tests/engine/sim/workload/storage/own_ids.h"

#include <string.h>

#include "index/kv/share/share_guest.h"

bool was_lost_to_own_ids(const sdb_db *db)
{
    const struct guest *guest = NULL;
    uint64_t own_ids_epoch, epoch;

    /* The workload has no atomic operations, and needs none: one thread runs at a time. */
    if (db) memcpy((void *)&guest, (const void *)&db->guest, sizeof db->guest);
    if (!guest) return false;
    memcpy(&own_ids_epoch, (const void *)&guest->own_ids_epoch, sizeof own_ids_epoch);
    memcpy(&epoch, (const void *)&guest->epoch, sizeof epoch);
    return own_ids_epoch && own_ids_epoch + 1 >= epoch &&
           strstr(sdb_errmsg(), "has gone, and this transaction with it");
}
