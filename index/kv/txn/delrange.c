/* SPDX-License-Identifier: Apache-2.0 */
/*
 * delrange.c: deleting all keys of a range with one operation.
 *
 * Idea: while nobody reads old data, a range is cut out of its tree without being looked at
 * (btree_cut.c), and its pages are freed later, a few hundred at a time, like those of a dropped
 * keyspace (keyspace.c). If a snapshot is open it needs the keys: then they are deleted one by one
 * and leave versions.
 * Invariants: I1 whether such a commit leaves versions is decided before it is logged, and
 *   no snapshot opens from then until it is visible, unless it leaves them.
 * Costs: a few descents; with open snapshots a descent and a version a key, and before that a
 *   scan of the start of the range.
 * Not here: how a transaction sees its own deleted ranges (writeset.c, cursor.c).
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/edit_stamp.h"
#include "index/kv/core/database.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/core/range.h"
#include "index/kv/read/scan.h"
#include "index/kv/txn/commit.h"
#include "index/kv/txn/txn.h"

/* About what a version takes beside its bytes: itself, its key's entry, what the allocator adds. */
enum { VERSION_COST = 192 };
#define LARGE_COMMIT_COST ((uint64_t)LARGE_COMMIT_OPS * VERSION_COST)

/* ---- applying ----------------------------------------------------------------------------- */

struct cut {
    sdb_db *db;
    struct btree tree; /* what is cut off, but for its root */
};

static sdb_status give_up(void *context, const struct btree_value *old)
{
    struct cut *cut = context;

    return sdb__apply_release(cut->db, old);
}

static sdb_status note_cut(void *context, uint64_t root)
{
    struct cut *cut = context;

    cut->tree.root = root;
    return sdb__keyspace_note_cut(cut->db, &cut->tree);
}

/* Moves a scan to the first key of an operation's range; SDB_END: there is none. */
static sdb_status range_first(struct scan *scan, const struct kv_op *op, struct gaps **gaps)
{
    scan->gaps = gaps;
    sdb__scan_limit(scan, NULL, op_upper(op));
    return sdb__scan_seek(scan, op->key, false);
}

/* SDB_END when the scan's entry lies behind the range. */
static sdb_status range_judge(const struct scan *scan, const struct kv_op *op)
{
    const struct bytes *upper = op_upper(op);

    return upper && compare_bytes(scan->key.data, scan->key.size, upper->data, upper->size) >= 0
               ? SDB_END : SDB_OK;
}

/* Deletes the keys one by one; they leave versions. */
static sdb_status delete_each(sdb_keyspace *keyspace, const struct kv_op *op, uint64_t commit)
{
    const struct snapshot newest = {.commit = UINT64_MAX};
    struct gaps *gaps = NULL;
    struct scan scan;
    sdb_status status;

    sdb__scan_init(&scan, keyspace, &newest);
    status = range_first(&scan, op, &gaps);
    while (status == SDB_OK && (status = range_judge(&scan, op)) == SDB_OK) {
        status = sdb__apply_del(keyspace, view(&scan.key), commit, true);
        if (status == SDB_OK) status = sdb__scan_next(&scan);
    }
    sdb__scan_done(&scan);
    sdb__gaps_clear(&gaps);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__apply_del_range(sdb_keyspace *keyspace, const struct kv_op *op, uint64_t commit,
                                bool keep)
{
    sdb_db *db = keyspace->db;
    struct cut cut = {db, {.id = keyspace->tree.id}};
    size_t first = db->cut_count;

    if (keep && !MUTANT(range_leaves_no_versions)) return delete_each(keyspace, op, commit);
    if (keyspace->lsm) {
        TRY(sdb__apply_del_range(keyspace->lsm->large, op, commit, false));
        first = db->cut_count;
        TRY(sdb__lsm_cut(keyspace, op->key, op_upper(op), give_up, note_cut, &cut));
    } else {
        TRY(sdb__btree_cut(&keyspace->tree, op->key, op_upper(op), give_up, note_cut, &cut));
    }
    return sdb__keyspace_keep_cuts(db, first);
}

/* ---- before the commit -------------------------------------------------------------------- */

struct range_cost {
    sdb_db *db;
    uint64_t bytes; /* of versions; counting stops at LARGE_COMMIT_COST */
};

static sdb_status add_range_cost(void *context, const struct kv_op *op)
{
    const struct snapshot newest = {.commit = UINT64_MAX};
    struct range_cost *cost = context;
    struct gaps *gaps = NULL;
    sdb_keyspace *keyspace;
    struct scan scan;
    sdb_status status;

    if (op->code != OP_DELRANGE || cost->bytes >= LARGE_COMMIT_COST) return SDB_OK;
    keyspace = sdb__keyspace_by_id(cost->db, op->keyspace);
    if (!keyspace) return SDB_OK; /* a replicated commit creates it */
    sdb__scan_init(&scan, keyspace, &newest);
    status = range_first(&scan, op, &gaps);
    while (status == SDB_OK && cost->bytes < LARGE_COMMIT_COST &&
           (status = range_judge(&scan, op)) == SDB_OK) {
        cost->bytes += VERSION_COST + scan.key.size + sdb__scan_weight(&scan);
        status = sdb__scan_next(&scan);
    }
    sdb__scan_done(&scan);
    sdb__gaps_clear(&gaps);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__ranges_reserve(sdb_db *db, const struct write_set *w)
{
    struct range_cost cost = {db, 0};

    TRY(sdb__commit_each_key(w, add_range_cost, &cost));
    if (cost.bytes >= LARGE_COMMIT_COST) {
        sdb__commit_note_large(db);
        cost.bytes = db->options.version_bytes;
    }
    /* leaves that lose keys, and what is above them */
    return sdb__pager_reserve(db->pager,
                              2 * cost.bytes / sdb__pager_page_size(db->pager) + RESERVE_RANGE);
}

/* ---- public ------------------------------------------------------------------------------- */

/* Adds the operation to the transaction, or commits it by itself. */
static sdb_status add(sdb_txn *txn, sdb_keyspace *keyspace, const struct bounds *b)
{
    struct bytes upper = view(&b->upper);
    sdb_txn *own = NULL;
    sdb_status status;

    if (b->lower.size > SDB_KEY_MAX || b->upper.size > SDB_KEY_MAX)
        return FAIL(SDB_LIMIT, "a bound of a range delete can have at most %u bytes, like a key",
                    SDB_KEY_MAX);
    if (sdb__bounds_are_empty(b)) return SDB_OK;
    if (!txn) TRY(sdb_txn_begin(keyspace->db, SDB_TXN_BATCH, &own));
    status = sdb__stamp_range(own ? own : txn, keyspace);
    if (status == SDB_OK)
        status = sdb__writes_add_range(own ? &own->writes : &txn->writes, keyspace->tree.id,
                                       view(&b->lower), b->has_upper ? &upper : NULL);
    if (!own) return status;
    if (status == SDB_OK) return sdb_txn_commit(own);
    sdb_txn_abort(own);
    return status;
}

sdb_status sdb_del_range(sdb_txn *txn, sdb_keyspace *keyspace, const sdb_range *range)
{
    const sdb_slice none = {NULL, 0};
    struct bounds bounds = {0};
    sdb_status status;

    if (!keyspace) return FAIL(SDB_INVALID, "sdb_del_range: keyspace is NULL");
    TRY(sdb__txn_may_change(txn, keyspace, none, none));
    status = sdb__bounds_set(&bounds, keyspace->db->allocator, range);
    if (status == SDB_OK) status = add(txn, keyspace, &bounds);
    sdb__bounds_done(&bounds, keyspace->db->allocator);
    return status;
}
