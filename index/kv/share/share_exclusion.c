/* SPDX-License-Identifier: Apache-2.0 */
/* share_exclusion.c: the lock of PRAGMA locking_mode = EXCLUSIVE. See core/turns.h. */
#include "engine/base/status.h"
#include "index/kv/core/range_lock.h"
#include "index/kv/core/sharing.h"

struct exclusion {
    struct range_lock *lock;
    bool writes;
};

bool sdb__exclusion_is_possible(const sdb_db *db)
{
    return db->inode != 0;
}

sdb_status sdb__exclusion_take(sdb_db *db, bool writes, struct exclusion **exclusion)
{
    struct exclusion *held = *exclusion;
    sdb_status status;

    if (held && (held->writes || !writes)) return SDB_OK;
    sdb__share_end_laziness(db); /* an owner without guests does not look for exclusions */
    if (!held) {
        held = sdb__mem_zalloc(db->allocator, 1, sizeof *held);
        if (!held) return SDB_NOMEM;
        db->turns.exclusions++;
    }
    if (sdb__share_exclusion_hint(db)) *sdb__share_exclusion_hint(db) = true;
    status = sdb__range_lock(db, &held->lock, writes ? F_WRLCK : F_RDLCK, EXCLUSION_BYTE, 1);
    if (status == SDB_OK) {
        held->writes = writes;
        *exclusion = held;
    } else if (!*exclusion) {
        sdb__exclusion_free(db, held);
    }
    if (status != SDB_BUSY) return status;
    return FAIL(SDB_BUSY, "database is locked; another connection has %s in exclusive locking mode",
                db->path);
}

void sdb__exclusion_free(sdb_db *db, struct exclusion *exclusion)
{
    if (!exclusion) return;
    sdb__range_lock_free(exclusion->lock);
    db->turns.exclusions--;
    sdb__mem_free(db->allocator, exclusion);
}
