/* SPDX-License-Identifier: Apache-2.0 */
/* lsm_room.c: see lsm_room.h. */
#include "index/kv/lsm/lsm_room.h"

#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "index/kv/core/background_error.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/sharing.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/lsm/lsm_build.h"

enum {
    OVERHEAD_SHARE = 2, /* of keys and values: cells, inner nodes and filters */
    TOMBSTONE_SHARE = 128, /* of the entries: fewer are not worth a compaction */
    MEMTABLE_ENTRY_BYTES = 128 /* assumed, since a memtable does not count its entries */
};

static uint64_t largest_table_bytes(const struct lsm_run *run)
{
    uint64_t largest = 0;

    for (size_t i = 0; i < run->count; i++)
        if (run->tables[i]->bytes > largest) largest = run->tables[i]->bytes;
    return largest;
}

/*
 * A flush copies the memtables. A slice writes about a table of each run, and each run can keep a
 * clipped table whose first part has been copied already. Each new table ends in a partial page.
 */
static uint64_t room_to_compact(const struct lsm *lsm)
{
    uint64_t flush = atomic_load(&lsm->top_bytes), slice = 0, all = 0;

    for (size_t i = 0; i < lsm->newest->count; i++) {
        const struct lsm_run *run = &lsm->newest->runs[i];

        if (run->level == 0) flush += run->bytes;
        else slice += 2 * largest_table_bytes(run);
        all += run->bytes;
    }
    const uint64_t bytes = flush + (slice < all ? slice : all);
    const sdb_db *db = lsm->keyspace->db;

    return bytes + bytes / OVERHEAD_SHARE +
           bytes / sdb__lsm_table_bytes(db) * sdb__pager_page_size(db->pager);
}

static bool is_live_lsm(const sdb_keyspace *keyspace)
{
    return keyspace->lsm && !atomic_load(&keyspace->dropped);
}

uint64_t sdb__lsm_room_to_compact(sdb_db *db)
{
    uint64_t most = 0;

    ASSERT_HELD(&db->commit_lock);
    for (size_t i = 0; i < db->keyspace_count; i++) {
        const sdb_keyspace *keyspace = db->keyspaces[i];
        const uint64_t bytes = is_live_lsm(keyspace) ? room_to_compact(keyspace->lsm) : 0;

        if (bytes > most) most = bytes;
    }
    return most;
}

static bool has_many_tombstones(sdb_keyspace *keyspace)
{
    const struct lsm *lsm = keyspace->lsm;

    (void)pthread_mutex_lock(&keyspace->db->commit_lock);
    uint64_t tombstones = lsm->new_tombstones, entries = lsm->top_bytes / MEMTABLE_ENTRY_BYTES;

    for (size_t i = 0; i < lsm->newest->count; i++) {
        entries += lsm->newest->runs[i].entries;
        /* No compaction visits those that are left in the only run. */
        if (lsm->newest->count > 1) tombstones += lsm->newest->runs[i].deleted;
    }
    (void)pthread_mutex_unlock(&keyspace->db->commit_lock);
    return tombstones > entries / TOMBSTONE_SHARE;
}

static sdb_status compact_for_space(sdb_db *db)
{
    sdb_status status = atomic_load(&db->lsm_due) ? sdb__lsm_work(db) : SDB_OK;
    sdb_keyspace *k = NULL;

    if (sdb__pager_held_end(db->pager) > 0) return status; /* snapshots hold the old runs */
    while ((k = sdb__keyspace_hold_next(db, k, is_live_lsm)) != NULL) {
        const sdb_status result = has_many_tombstones(k) ? sdb_compact(k, 0, NULL, NULL) : SDB_OK;

        if (result < SDB_OK) status = result;
    }
    return status;
}

void sdb__lsm_free_space(sdb_db *db)
{
    if (sdb__share_is_deposed(db)) return;
    ASIDE(sdb__background_result(db, SDB_BACKGROUND_COMPACTION, compact_for_space(db)));
}
