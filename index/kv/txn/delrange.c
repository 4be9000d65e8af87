/* SPDX-License-Identifier: Apache-2.0 */
/*
 * delrange.c: deleting all keys of a range with one operation.
 *
 * Idea: while nobody reads old data, a range is cut out of its tree without being looked at
 * (btree_cut.c), and its pages are freed later, a few hundred at a time, like those of a dropped
 * keyspace (keyspace.c). If a snapshot is open it needs the keys: then they are deleted one by one
 * and leave versions. If they are many, small commits pass meanwhile (large_commit.c).
 * A spilled transaction (spill.h), and one of very many operations, is treated likewise: without
 * readers it leaves no versions. With them, its size is estimated first, to reserve cache frames.
 * Invariants: I1 whether such a commit leaves versions is decided before it is logged, and
 *   no snapshot opens from then until it is visible, unless it leaves them.
 * Costs: a few descents; with open snapshots a descent and a version a key, and before that a
 *   scan of the range, or a descent a key.
 * Not here: how a transaction sees its own deleted ranges (writeset.c, cursor.c).
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/edit_stamp.h"
#include "index/kv/core/database.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/core/range.h"
#include "index/kv/read/scan.h"
#include "index/kv/txn/large_commit.h"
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

/* Deletes the keys one by one; they leave versions, unless `large` (or NULL) needs no more. */
static sdb_status delete_each(sdb_keyspace *keyspace, const struct kv_op *op, uint64_t commit,
                              struct large_commit *large)
{
    const struct snapshot newest = {.commit = UINT64_MAX};
    struct gaps *gaps = NULL;
    struct scan scan;
    sdb_status status;

    sdb__scan_init(&scan, keyspace, &newest);
    status = range_first(&scan, op, &gaps);
    while (status == SDB_OK && (status = range_judge(&scan, op)) == SDB_OK) {
        status = sdb__apply_del(keyspace, view(&scan.key), commit, !large || large->keep);
        if (status == SDB_OK && large && --large->ops_until_pause == 0) {
            sdb__scan_rest(&scan);
            status = sdb__large_commit_pause(large);
        }
        if (status == SDB_OK) status = sdb__scan_next(&scan);
    }
    sdb__scan_done(&scan);
    sdb__gaps_clear(&gaps);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__large_commit_del_range(struct large_commit *large, const struct kv_op *op)
{
    sdb_keyspace *keyspace = sdb__keyspace_by_id(large->db, op->keyspace);

    large->db->changed = true;
    if (!large->is_published) keyspace->last_user_commit = large->commit;
    return delete_each(keyspace, op, large->commit, large);
}

sdb_status sdb__apply_del_range(sdb_keyspace *keyspace, const struct kv_op *op, uint64_t commit,
                                bool keep)
{
    sdb_db *db = keyspace->db;
    struct cut cut = {db, {.id = keyspace->tree.id}};
    size_t first = db->cut_count;

    if (keep && !MUTANT(range_leaves_no_versions)) return delete_each(keyspace, op, commit, NULL);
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

/* Adds up what the versions of a range would take, up to a limit. */
static sdb_status add_cost(sdb_keyspace *keyspace, const struct kv_op *op, uint64_t limit,
                           uint64_t *cost)
{
    const struct snapshot newest = {.commit = UINT64_MAX};
    struct gaps *gaps = NULL;
    struct scan scan;
    sdb_status status;

    sdb__scan_init(&scan, keyspace, &newest);
    status = range_first(&scan, op, &gaps);
    while (status == SDB_OK && *cost <= limit &&
           (status = range_judge(&scan, op)) == SDB_OK) {
        *cost += VERSION_COST + scan.key.size + sdb__scan_weight(&scan);
        status = sdb__scan_next(&scan);
    }
    sdb__scan_done(&scan);
    sdb__gaps_clear(&gaps);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_keyspace *keyspace_of(sdb_db *db, const struct kv_op *op)
{
    return sdb__keyspace_by_id(db, op->keyspace);
}

static sdb_status note_size(void *context, const struct btree_value *value)
{
    *(size_t *)context = value && !value->is_extent ? value->data.size : 0;
    return SDB_OK;
}

/* Adds what the version of one key would take. */
static sdb_status add_key_cost(sdb_keyspace *keyspace, const struct kv_op *op, uint64_t *cost)
{
    size_t size = 0;
    sdb_status status = sdb__btree_get(&keyspace->tree, op->key, note_size, &size);

    *cost += VERSION_COST + op->key.size + size;
    return status;
}

/* Adds what the versions would take that an operation leaves. */
static sdb_status add_op_cost(sdb_db *db, const struct kv_op *op, uint64_t limit, uint64_t *cost)
{
    if (!keyspace_of(db, op)) { /* a replicated commit creates it */
        *cost += VERSION_COST + op->key.size;
        return SDB_OK;
    }
    if (op->code == OP_DELRANGE) return add_cost(keyspace_of(db, op), op, limit, cost);
    /* what merges come to is a set of its own; what has expired leaves none */
    if (op->superseded || (op->code != OP_PUT && op->code != OP_DEL)) return SDB_OK;
    return add_key_cost(keyspace_of(db, op), op, cost);
}

/* The same of all operations of a set, until there are more than may. */
static sdb_status add_set_cost(sdb_db *db, const struct write_set *w, uint64_t limit,
                               uint64_t *cost)
{
    struct write_walk walk = {.w = w};
    sdb_status status = SDB_OK;
    uint8_t *at;
    size_t size;

    while (*cost <= limit && (status = sdb__writes_next(&walk, &at, &size)) == SDB_OK) {
        const uint8_t *end = at + size;
        struct kv_op op;

        while (status == SDB_OK && *cost <= limit && at < end) {
            at += sdb__op_read(at, end, &op);
            status = add_op_cost(db, &op, limit, cost);
        }
        if (status != SDB_OK) break;
    }
    sdb__writes_walk_done(&walk);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__ready_versions_or_large(sdb_db *db, const struct write_set *w,
                                        const struct write_set *merged, bool *out_keep,
                                        struct large_commit **large)
{
    const uint64_t limit = db->options.version_bytes; /* where the estimate stops */
    struct large_commit *spare = maintenance_in_step(&db->maintenance) ? NULL : *large;
    uint64_t cost = 0;
    sdb_status status = SDB_OK;

    if (w->spill) atomic_store(&db->unapplied.long_commit, db->last_commit + 1);
    /* Few enough to be quiet, whatever their number: versions of all that ranges hold cost more. */
    *out_keep = sdb__snapshot_apply(db, 1, UINT64_MAX);
    *large = NULL;
    if (*out_keep) status = add_set_cost(db, w, spare ? LARGE_COMMIT_COST - 1 : limit, &cost);
    if (status == SDB_OK && spare && cost >= LARGE_COMMIT_COST) {
        *spare = (struct large_commit){.db = db, .allows_ranges = true};
        if (sdb__large_commit_add(spare, w)) *large = spare;
        cost = limit; /* a full estimate would hold up other writers, so assume the most */
        merged = NULL;
    }
    if (*out_keep && status == SDB_OK && merged)
        status = add_set_cost(db, merged, limit, &cost);
    if (status == SDB_OK && *out_keep) /* leaves that lose keys, and what is above them */
        status = sdb__pager_reserve(db->pager,
                                    2 * cost / sdb__pager_page_size(db->pager) + RESERVE_RANGE);
    if (status != SDB_OK) sdb__snapshot_publish(db, db->last_commit);
    return status;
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
