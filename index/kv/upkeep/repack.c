/* SPDX-License-Identifier: Apache-2.0 */
/*
 * repack.c: repacking all keyspaces of a database.
 *
 * Each step of index/btree/btree_repack.h runs under commit_lock, so a checkpoint sees all of it or
 * none. No key or value changes, and so nothing is logged: after a crash the log is replayed on the
 * trees of the last checkpoint, packed or not.
 *
 * Rewritten pages go to free blocks, and the old ones become free only with a checkpoint. One is
 * therefore made whenever the rewritten pages would fill the free blocks, which keeps the file from
 * growing by more than CHECKPOINT_MIN_BYTES and a window.
 */
#include "index/kv/upkeep/repack.h"

#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/pager/space.h"
#include "index/btree/btree_repack.h"
#include "index/kv/core/disk_room.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/sharing.h"

enum {
    CHECKPOINT_MIN_BYTES = 256 * 1024,
    CHECKPOINT_MAX_BYTES = 64 * 1024 * 1024,
    STEPS_PER_PAGE = 16, /* a bound, for writers may add pages as fast as they are packed */
    STEPS_PER_REPORT = 64,
    WAKING_NS = 50000
};

struct repacking {
    sdb_db *db;
    struct passed_over *damage;
    sdb_progress_fn progress;
    void *context;
    uint64_t steps, steps_max;
    uint64_t changed_bytes, checkpoint_bytes; /* since the last checkpoint; when the next is due */
};

static uint64_t free_bytes(sdb_db *db)
{
    uint64_t end, used;

    sdb__pager_layout(db->pager, &end, &used);
    return (end - used) * SPACE_BLOCK;
}

static void plan_checkpoint(struct repacking *p)
{
    const uint64_t room = free_bytes(p->db);

    p->changed_bytes = 0;
    p->checkpoint_bytes = room < CHECKPOINT_MIN_BYTES ? CHECKPOINT_MIN_BYTES
                          : room > CHECKPOINT_MAX_BYTES ? CHECKPOINT_MAX_BYTES : room;
}

/* An sdb_progress_fn for the caller's. Nothing has been given back yet. */
static int report(void *context, uint64_t done, uint64_t total)
{
    const struct repacking *p = context;

    (void)done;
    (void)total;
    return p->progress && p->progress(p->context, 0, free_bytes(p->db));
}

static sdb_status note_damage(struct repacking *p)
{
    if (p->damage->count++ == 0)
        (void)snprintf(p->damage->why, sizeof p->damage->why, "%s", sdb_errmsg());
    return sdb__db_alive(p->db);
}

/* Reads the pages of the next step while commits go on. SDB_CORRUPT: one cannot be read. */
static sdb_status read_wanted(sdb_db *db, const struct btree_repack *r)
{
    for (unsigned i = 0; i < r->wanted_count; i++)
        /* Other failures are left to the step: the page may have been freed meanwhile. */
        if (sdb__optimistic_fetch(db->pager, r->wanted[i]) == SDB_IO &&
            sdb__pager_is_unreadable(db->pager, r->wanted[i]))
            return SDB_CORRUPT;
    return SDB_OK;
}

/* `keyspace` NULL: the catalog. SDB_END: the tree is done, or has been dropped. */
static sdb_status take_step(struct repacking *p, sdb_keyspace *keyspace, struct btree_repack *r)
{
    sdb_db *db = p->db;
    const uint64_t window = (uint64_t)REPACK_WINDOW * sdb__pager_page_size(db->pager);
    const uint64_t content = sdb__pager_content_bytes(db->pager);
    sdb_status status;

    TRY(read_wanted(db, r));
    TRY(sdb__disk_room_require(db, ROOM_REWRITE, window < content ? window : content));
    (void)pthread_mutex_lock(&db->commit_lock);
    status = keyspace && atomic_load(&keyspace->dropped) ? SDB_END : sdb__db_alive(db);
    if (status == SDB_OK) status = sdb__pager_reserve(db->pager, REPACK_WINDOW + RESERVE_PAGES);
    if (status == SDB_OK)
        status = sdb__btree_repack_step(keyspace ? &keyspace->tree : &db->catalog, r);
    if (r->changed_pages) db->changed = true;
    (void)pthread_mutex_unlock(&db->commit_lock);
    /* Otherwise this thread would have the lock again before a waiting commit is awake. */
    if (atomic_load(&db->commits_waiting)) sdb__clock_sleep_ns(WAKING_NS);
    p->changed_bytes += r->changed_pages * sdb__pager_page_size(db->pager);
    r->changed_pages = 0;
    return status;
}

static sdb_status between_steps(struct repacking *p)
{
    if (++p->steps % STEPS_PER_REPORT == 0 && report(p, 0, 0))
        return FAIL(SDB_CANCELLED, "the vacuum was cancelled; repacked pages stay repacked");
    if (p->changed_bytes < p->checkpoint_bytes) return SDB_OK;
    TRY(sdb__db_checkpoint(p->db, false));
    plan_checkpoint(p);
    return SDB_OK;
}

static sdb_status repack_tree(struct repacking *p, sdb_keyspace *keyspace)
{
    struct btree_repack r = {.allocator = p->db->allocator};
    sdb_status status = SDB_OK;

    while (status == SDB_OK && p->steps < p->steps_max) {
        status = take_step(p, keyspace, &r);
        if (status == SDB_OK) status = between_steps(p);
    }
    sdb__btree_repack_done(&r);
    if (status == SDB_CORRUPT) return note_damage(p);
    return status == SDB_END ? SDB_OK : status;
}

/* Compaction writes full pages, and drops overwritten and deleted values. */
static sdb_status compact(struct repacking *p, sdb_keyspace *keyspace)
{
    sdb_status status;

    if (sdb__pager_held_end(p->db->pager) > 0) return SDB_OK; /* snapshots hold the old runs */
    if (sdb__erasure_needs_full_pass(p->db)) return SDB_OK; /* which follows, and compacts it */
    status = sdb_compact(keyspace, 0, report, p);
    if (status == SDB_CORRUPT) return note_damage(p);
    return status == SDB_NOTFOUND ? SDB_OK : status; /* it has been dropped */
}

sdb_status sdb__db_repack(sdb_db *db, struct passed_over *damage, sdb_progress_fn progress,
                          void *context)
{
    struct repacking p = {.db = db, .damage = damage, .progress = progress, .context = context};
    sdb_keyspace *keyspace = NULL;
    struct pager_stats stats;
    sdb_status status;

    sdb__pager_stats(db->pager, &stats);
    p.steps_max = stats.pages * STEPS_PER_PAGE;
    plan_checkpoint(&p);
    status = repack_tree(&p, NULL);
    while (status == SDB_OK && p.steps < p.steps_max &&
           (keyspace = sdb__keyspace_hold_next(db, keyspace, NULL)) != NULL) {
        /* A deposed handle also lists the next owner's keyspaces, which have no tree here. */
        if (sdb__share_is_deposed(db)) status = sdb__share_fail_deposed(db);
        else status = keyspace->lsm ? compact(&p, keyspace) : repack_tree(&p, keyspace);
    }
    sdb__keyspace_release(keyspace);
    return status;
}
