/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bring.c: the pages that a commit will change, read before it takes its turn.
 *
 * Idea: commits are applied one after the other, so a page that is read then has all others wait
 *   for the disk. So each looks beforehand which pages are missing, and has them read: several at a
 *   time for a commit of many changes, side by side with other commits' in any case. Where commits
 *   find everything in memory nobody looks; one that had to read has the next ones do so.
 * Invariants: I1 all of it is a hint: a page may leave again, or another one be needed by then.
 * Costs: a descent a change, while it is done. Not here: changes of ranges, and what was spilled,
 *   which is in the order of its keys.
 */
#include "engine/pager/optimistic.h"
#include "engine/pager/readahead.h"
#include "index/btree/btree_buffered.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/writeset/ops.h"
#include "index/kv/txn/txn.h"
#include "index/kv/txn/write_probe.h"

enum { LOOKING = 256 }; /* commits that look, after one that had to read */
enum { OPS_PER_COMMIT = 64 };
enum { ROUNDS = 4 };    /* as many levels may be missing */
enum { BROUGHT_MOST = 16 * READAHEAD_MOST }; /* more would push each other out */

struct bringing {
    sdb_db *db;
    sdb_keyspace *keyspace; /* of the last operation; held */
    struct readahead ahead;
    uint64_t ids[READAHEAD_MOST];
    unsigned count, most, brought;
};

/* Reads what was gathered, and waits for it. */
static void land(struct bringing *b)
{
    if (b->count == 1)
        (void)!sdb__optimistic_fetch(b->db->pager, b->ids[0]); /* who changes it is told */
    else if (b->count && sdb__readahead_begin(&b->ahead, b->ids, b->count))
        sdb__readahead_stop(&b->ahead);
    b->brought += b->count;
    b->count = 0;
}

/* The page that applying an operation would have to read first. */
static uint64_t find_missing(struct bringing *b, const struct kv_op *op)
{
    if (!op_is_keyed(op->code) || op->superseded) return PAGE_NONE;
    if (!b->keyspace || b->keyspace->tree.id != op->keyspace) {
        sdb__keyspace_release(b->keyspace);
        (void)pthread_mutex_lock(&b->db->keyspace_lock);
        b->keyspace = sdb__keyspace_by_id(b->db, op->keyspace);
        if (b->keyspace) sdb__keyspace_hold(b->keyspace);
        (void)pthread_mutex_unlock(&b->db->keyspace_lock);
    }
    if (!b->keyspace || atomic_load(&b->keyspace->dropped)) return PAGE_NONE;
    if (!b->keyspace->lsm) return sdb__btree_missing(&b->keyspace->tree, op->key, false);
    return op->code == OP_MERGE ? sdb__lsm_missing(b->keyspace->lsm, op->key) : PAGE_NONE;
}

/* Goes through the changes once. False: nothing is missing any more, as far as can be told. */
static bool bring(struct bringing *b, const struct write_set *w)
{
    unsigned before = b->brought;
    struct change_plan plan;

    plan.cells = 0;
    for (const struct write_chunk *chunk = w->first; chunk; chunk = chunk->next) {
        const uint8_t *at = chunk->data, *end = at + chunk->used;
        struct kv_op op;

        for (size_t size; at < end && (size = sdb__op_read(at, end, &op)) != 0; at += size) {
            uint64_t id = find_missing(b, &op);

            if (id == PAGE_NONE) continue;
            sdb__commit_has_read(b->db, 1);
            if (sdb__writes_will_buffer(b->keyspace, w, &op, id, &plan)) continue;
            b->ids[b->count++] = id;
            if (b->count == b->most) land(b);
            if (b->brought >= BROUGHT_MOST) return false;
        }
    }
    land(b);
    return b->brought > before;
}

void sdb__commit_bring(sdb_db *db, const struct write_set *w)
{
    struct bringing b;
    unsigned looking = atomic_load_explicit(&db->looking, memory_order_relaxed);
    size_t counted;

    if (!looking || db->is_memory) return;
    /* A large commit counts as many, so that cached work soon stops paying for this. */
    counted = 1 + w->count / OPS_PER_COMMIT;
    atomic_store_explicit(&db->looking, looking > counted ? looking - (unsigned)counted : 0,
                          memory_order_relaxed);
    if (w->spill || db->dead != SDB_OK) return;
    sdb__btree_prepare_buffer(db->pager, w->bytes);
    b = (struct bringing){.db = db, .ahead = {.pager = db->pager}};
    b.most = sdb__readahead_most(&b.ahead);
    for (unsigned i = 0; b.most && i < ROUNDS && bring(&b, w); i++) continue;
    sdb__keyspace_release(b.keyspace);
    sdb__readahead_done(&b.ahead);
}

void sdb__commit_has_read(sdb_db *db, uint64_t misses)
{
    if (misses) atomic_store_explicit(&db->looking, LOOKING, memory_order_relaxed);
}
