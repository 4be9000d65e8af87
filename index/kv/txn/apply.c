/* SPDX-License-Identifier: Apache-2.0 */
/*
 * apply.c: from operations to trees.
 *
 * Idea: a commit and its recovery are the same thing done twice: the same bytes go through the same
 * function.
 * Invariants: I1 operations are applied in order, under commit_lock. I2 whatever an old value held
 *   is given to the version store if an open snapshot may want it, and given back otherwise.
 * Costs: one tree descent an operation. Not here: validation, durability, the log (recover.c).
 */
#include <assert.h>
#include <inttypes.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/dirty_extents.h"
#include "engine/pager/extent_batch.h"
#include "index/btree/btree_append.h"
#include "index/btree/btree_buffered.h"
#include "index/btree/btree_edit.h"
#include "index/btree/btree_prefetch.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/packing.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/value_packing.h"
#include "index/kv/read/read.h"
#include "index/kv/txn/txn.h"

struct change {
    sdb_db *db;
    uint32_t keyspace;
    struct bytes key;
    uint64_t commit;
    bool keep;
    uint64_t time; /* of an OP_REAP */
};

sdb_status sdb__apply_release(sdb_db *db, const struct btree_value *old)
{
    struct extent extent;

    if (!old || !old->is_extent) return SDB_OK;
    TRY(sdb__pager_extent_detach(db->pager, old->extent, old->size, &extent));
    sdb__pager_extent_release(db->pager, &extent);
    return SDB_OK;
}

static inline void note_replaced(sdb_db *db, uint32_t keyspace)
{
    if (atomic_load_explicit(&db->erasure.is_on, memory_order_relaxed))
        sdb__erasure_note_replaced(db, keyspace);
}

/* Settles what becomes of the value that a key had. */
static sdb_status leave_old(void *context, const struct btree_value *old)
{
    struct change *c = context;

    if (old) note_replaced(c->db, c->keyspace);
    if (c->keep && !MUTANT(version_forgotten))
        return sdb__versions_add(c->db, c->keyspace, c->key, c->commit, old);
    return sdb__apply_release(c->db, old);
}

/* The same for a key that is taken away: where nothing was nothing changes. */
static sdb_status leave_taken(void *context, const struct btree_value *old)
{
    return old ? leave_old(context, old) : SDB_OK;
}

/*
 * Puts a value, or (NULL) that there is none, into the top of an LSM keyspace; a large one into the
 * tree beside it. Whichever had the key before has it no more.
 */
static sdb_status put_lsm(sdb_keyspace *keyspace, const struct btree_value *value,
                          struct change *change, struct btree_run *run)
{
    static const uint8_t head[NODE_EXPIRY_HEAD] = {NODE_INLINE, EXPIRY_DELETED};
    const struct btree_value deleted = {.data = {head + sizeof head, 0}, .expiry = EXPIRY_DELETED};
    struct lsm *lsm = keyspace->lsm;
    struct change beside = *change;
    const bool is_put = value != NULL;

    beside.keyspace = lsm->large->tree.id;
    if (value && value->is_extent) {
        if (run) sdb__btree_run_end(run);
        if (value->expiry) TRY(sdb__keyspace_note_expiry(lsm->large, value->expiry));
        atomic_store(&lsm->has_large, true);
        TRY(sdb__btree_put(&lsm->large->tree, change->key, value, leave_old, &beside));
        value = NULL;
    } else if (atomic_load_explicit(&lsm->has_large, memory_order_relaxed)) {
        if (run) sdb__btree_run_end(run);
        TRY(sdb__btree_del(&lsm->large->tree, change->key, leave_taken, &beside));
    }
    sdb__lsm_note_put(lsm, change->key, change->key.size + (value ? value->data.size : 0));
    TRY(sdb__btree_put_run(&keyspace->tree, change->key, value ? value : &deleted, leave_old,
                           change, run));
    if (is_put && atomic_load(&lsm->has_gaps)) sdb__lsm_fill_gap(lsm, change->key);
    return SDB_OK;
}

static sdb_status del(sdb_keyspace *keyspace, struct change *change, struct btree_run *run)
{
    if (!keyspace->lsm)
        return sdb__btree_del_run(&keyspace->tree, change->key, leave_old, change, run);
    keyspace->lsm->new_tombstones++;
    return put_lsm(keyspace, NULL, change, run);
}

sdb_status sdb__apply_del(sdb_keyspace *keyspace, struct bytes key, uint64_t commit, bool keep)
{
    struct change change = {keyspace->db, keyspace->tree.id, key, commit, keep, 0};

    return del(keyspace, &change, NULL);
}

/* Lets a value go that has expired by the operation's time; SDB_NOTFOUND: leaves what is there. */
static sdb_status reap_old(void *context, const struct btree_value *old)
{
    struct change *c = context;

    if (!old || (!is_gone(old->expiry, c->time) && !MUTANT(reaper_removes_what_is_there)))
        return SDB_NOTFOUND;
    /* The leader's reaper knows nothing of the snapshots that are open here. */
    if (c->keep && db_is_replicated(c->db) && sdb__snapshot_floor_ms(c->db) < c->time)
        TRY(leave_old(c, old));
    else
        TRY(sdb__apply_release(c->db, old)); /* no version: no snapshot sees it (reaper.c) */
    atomic_fetch_add_explicit(&c->db->expired_removed, 1, memory_order_relaxed);
    return SDB_OK;
}

static sdb_status apply_reap(sdb_keyspace *keyspace, struct change *change)
{
    sdb_status status = sdb__btree_del(&keyspace->tree, change->key, reap_old, change);

    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/* These two write a large value that no commit has prepared, as in a replay. */
typedef sdb_status (*value_write_fn)(sdb_db *db, const struct kv_op *put, struct extent *out);

static sdb_status write_put_value(sdb_db *db, const struct kv_op *put, struct extent *out)
{
    return sdb__extent_write_value(db->pager, sdb__value_packing(db, put->keyspace),
                                   put->value.data, put->value.size, out);
}

static sdb_status write_merged_value(sdb_db *db, const struct kv_op *put, struct extent *out)
{
    return sdb__pager_extent_write_back(db->pager, put->value.data, put->value.size, out);
}

/* The form of a value in the tree: inline, or an extent, prepared or written now. */
static sdb_status place_value(sdb_db *db, const struct kv_op *op, struct prepared *prepared,
                              value_write_fn write_value, struct btree_value *out)
{
    struct extent extent;

    if (sdb__op_is_inline(sdb__pager_page_size(db->pager), op)) {
        *out = (struct btree_value){.data = op->value, .expiry = op->time};
        return SDB_OK;
    }
    if (prepared)
        extent = prepared->extents[prepared->next++];
    else
        TRY(write_value(db, op, &extent));
    *out = (struct btree_value){.is_extent = true, .size = op->value.size, .expiry = op->time};
    return sdb__pager_extent_adopt(db->pager, &extent, &out->extent);
}

static sdb_status bad_operation(sdb_db *db, uint64_t commit)
{
    return FAIL(SDB_CORRUPT,
                "%s: commit %" PRIu64 " contains an invalid operation: restore a backup", db->path,
                commit);
}

sdb_status sdb__apply_cell(sdb_db *db, struct kv_op *put, struct buffer *cell)
{
    uint8_t head[OP_TIMED_HEAD];
    size_t size = sdb__op_timed_head(head, OP_PUT, put->time);

    TRY(sdb__buffer_append(db->allocator, cell, head, size));
    TRY(sdb__buffer_append(db->allocator, cell, put->value.data, put->value.size));
    put->value.data = cell->data + size;
    return SDB_OK;
}

static sdb_status put_merged(sdb_keyspace *keyspace, const struct btree_value *value,
                             struct change *change)
{
    if (value->expiry) TRY(sdb__keyspace_note_expiry(keyspace, value->expiry));
    if (keyspace->lsm) return put_lsm(keyspace, value, change, NULL);
    return sdb__btree_put(&keyspace->tree, change->key, value, leave_old, change);
}

/* Merges into what the key has now: in recovery, where the operations are applied one by one. */
static sdb_status evaluate_merge(sdb_keyspace *keyspace, const struct kv_op *op,
                                 struct change *change)
{
    sdb_db *db = keyspace->db;
    struct buffer old = {0}, merged = {0}, cell = {0};
    struct btree_value value;
    struct kv_op put = *op;
    struct bytes base;
    sdb_status status = sdb__read_entry(keyspace, op->key, NULL, db->commit_ms, &old, &put.time);

    base = (struct bytes){old.data, old.size};
    if (status == SDB_NOTFOUND) put.time = sdb__keyspace_expiry_at(keyspace, db->commit_ms);
    if (status >= SDB_OK)
        status = sdb__merge_evaluate(db, status == SDB_OK ? &base : NULL, op->value, &merged);
    if (status == SDB_INVALID || status == SDB_LIMIT)
        status = FAIL(SDB_INVALID,
                      "%s: commit %" PRIu64
                      " in the log uses merge operator %u, which is missing or has changed: open "
                      "with the merge_operators it was written with",
                      db->path, change->commit, op->value.size ? op->value.data[0] : 0);
    put.code = OP_PUT;
    put.value = (struct bytes){merged.data, merged.size};
    if (status == SDB_OK && put.time) status = sdb__apply_cell(db, &put, &cell);
    if (status == SDB_OK) status = place_value(db, &put, NULL, write_merged_value, &value);
    if (status == SDB_OK) status = put_merged(keyspace, &value, change);
    sdb__buffer_done(db->allocator, &old);
    sdb__buffer_done(db->allocator, &merged);
    sdb__buffer_done(db->allocator, &cell);
    return status;
}

/* A commit applies only appends to large values, and has prepared their extents. */
static sdb_status apply_merge(sdb_keyspace *keyspace, const struct kv_op *op,
                              struct prepared *prepared, struct change *change)
{
    sdb_db *db = keyspace->db;
    struct stored_value old = {0};
    struct extent extent;

    if (merge_is_append(op->value)) {
        const sdb_status status =
            sdb__read_unless_large(keyspace, op->key, db->commit_ms, NULL, &old);

        if (status < SDB_OK) return status;
    }
    assert(!prepared || old.extent_id != PAGE_NONE);
    if (old.extent_id == PAGE_NONE) return evaluate_merge(keyspace, op, change);
    const sdb_slice suffix = slice_of(merge_operand(op->value));
    struct btree_value value = {.is_extent = true, .size = old.size + suffix.size,
                                .expiry = old.expiry};

    if (value.size > SDB_VALUE_MAX) return bad_operation(db, change->commit);
    if (prepared) extent = prepared->extents[prepared->next++];
    else TRY(sdb__pager_extent_append(db->pager, old.extent_id, old.size, suffix, &extent));
    TRY(sdb__pager_extent_adopt(db->pager, &extent, &value.extent));
    return put_merged(keyspace, &value, change);
}

static inline __attribute__((always_inline)) sdb_status
apply_one(sdb_db *db, const struct kv_op *op, uint64_t commit, bool keep, struct prepared *prepared,
          struct btree_run *run)
{
    struct change change = {db, op->keyspace, op->key, commit, keep, op->time};
    sdb_keyspace *keyspace;
    struct btree_value value;

    if (op->code != OP_PUT && op->code != OP_DEL) sdb__btree_run_end(run);
    if (op->code == OP_MAKE) {
        if (op->value.size && op->value.size != PACKING_SIZE) return bad_operation(db, commit);
        return sdb__keyspace_apply_make(db, op->keyspace, op->key,
                                        op->value.size ? get_u32(op->value.data) : 0, commit);
    }
    if (op->code == OP_DROP && !prepared && MUTANT(drop_not_replayed)) return SDB_OK;
    if (op->code == OP_DROP) {
        note_replaced(db, op->keyspace);
        return sdb__keyspace_apply_drop(db, op->keyspace, commit);
    }
    keyspace = sdb__keyspace_by_id(db, op->keyspace);
    if (!keyspace || atomic_load(&keyspace->dropped))
        return FAIL(SDB_CORRUPT,
                    "%s: commit %" PRIu64
                    " changes keyspace %u, which does not exist: restore a backup",
                    db->path, commit, op->keyspace);
    if (commit == db->last_user_commit) keyspace->state->last_user_commit = commit;
    if (atomic_load_explicit(&db->erasure.is_on, memory_order_relaxed))
        sdb__erasure_note(keyspace, op, run);
    if (op->code == OP_DEL) return del(keyspace, &change, run);
    if (op->code == OP_DELRANGE) return sdb__apply_del_range(keyspace, op, commit, keep);
    if (op->code == OP_MERGE) return apply_merge(keyspace, op, prepared, &change);
    if (op->code == OP_REAP) return keyspace->lsm ? SDB_OK : apply_reap(keyspace, &change);
    if (op->code == OP_LOAD) return sdb__apply_load(keyspace, op->value, commit);
    if (op->code == OP_TTL) return sdb__keyspace_apply_ttl(keyspace, op->time);
    if (op->code == OP_STRATEGY)
        return keyspace->lsm && op->time < LSM_STRATEGIES
                   ? sdb__keyspace_apply_strategy(keyspace, (enum lsm_strategy)op->time)
                   : bad_operation(db, commit);
    if (op->time) {
        if (!atomic_load_explicit(&keyspace->state->expiring, memory_order_relaxed))
            sdb__btree_run_end(run); /* the catalog is going to change */
        TRY(sdb__keyspace_note_expiry(keyspace, op->time));
    }
    if (atomic_load_explicit(&db->looking, memory_order_relaxed) && !op->time && !keyspace->lsm &&
        (!keep || MUTANT(buffered_put_leaves_no_version)) &&
        sdb__btree_put_buffered(&keyspace->tree, op->key, op->value, run)) {
        note_replaced(db, op->keyspace); /* perhaps: the leaf was not read */
        return SDB_OK;
    }
    TRY(place_value(db, op, prepared, write_put_value, &value));
    if (keyspace->lsm) return put_lsm(keyspace, &value, &change, run);
    return sdb__btree_put_run(&keyspace->tree, op->key, &value, leave_old, &change, run);
}

sdb_status sdb__apply(sdb_db *db, const uint8_t *ops, size_t size, uint64_t commit, bool keep,
                      struct prepared *prepared)
{
    struct btree_run run = {0};
    sdb_status status = sdb__apply_run(db, ops, size, commit, keep, prepared, &run);

    sdb__btree_run_end(&run);
    return status;
}

/* Reads a plain put for the tree, and returns its size. Returns 0 for anything else. */
static inline size_t read_put(const struct btree *tree, const uint8_t *at, const uint8_t *end,
                              struct kv_op *out_op)
{
    const size_t size = at < end && *at == OP_PUT ? sdb__op_read(at, end, out_op) : 0;

    return size && out_op->keyspace == tree->id ? size : 0;
}

/* Continues append_puts beyond the last leaf, as long as the puts fill whole leaves. */
static __attribute__((noinline)) sdb_status
append_leaves(const struct btree *tree, struct btree_appender order, const uint8_t **at,
              const uint8_t *end, struct btree_run *run)
{
    enum { LOOKAHEAD = 512 };
    struct btree_entry entries[LOOKAHEAD];
    const uint8_t *next = *at;
    size_t count = 0, added, step;
    struct kv_op op;

    for (;;) {
        for (; count < LOOKAHEAD && (step = read_put(tree, next, end, &op)) != 0 &&
               btree_may_append(&order, op.key, op.value); next += step) {
            /* Copying op's members would load 16 bytes across two stores, which stalls. */
            const uint8_t *value = next + step - op.value.size;

            entries[count++] =
                (struct btree_entry){{value - op.key.size, op.key.size}, {value, op.value.size}};
            order.last = op.key;
        }
        if (count < LOOKAHEAD && (size_t)(next - *at) < order.leaf.size / 2) return SDB_OK;
        sdb__btree_run_end(run);
        TRY(sdb__btree_append_leaves(tree, entries, count, &added));
        if (added) *at = entries[added - 1].value.data + entries[added - 1].value.size;
        if (!added || count < LOOKAHEAD) return SDB_OK;
        count -= added;
        memmove(entries, entries + added, count * sizeof *entries);
    }
}

/*
 * After a put that needed no version, applies puts that follow it in key order at the end of the
 * tree. Advances *from to the first operation that was not applied.
 */
static sdb_status append_puts(sdb_db *db, uint32_t id, const uint8_t **from, const uint8_t *end,
                              struct btree_run *run)
{
    const sdb_keyspace *keyspace = sdb__keyspace_by_id(db, id);
    const uint8_t *at = *from;
    struct btree_appender appender;
    struct kv_op op;
    size_t step;

    if (keyspace->lsm || !btree_append_begin(&keyspace->tree, run, &appender)) return SDB_OK;
    while ((step = read_put(&keyspace->tree, at, end, &op)) != 0 &&
           btree_append(&appender, op.key, op.value))
        at += step;
    *from = at;
    return step ? append_leaves(&keyspace->tree, appender, from, end, run) : SDB_OK;
}

/*
 * After a change that needed no version, applies the plain puts and deletes that follow it in the
 * same leaf. Returns the first operation that was not applied.
 */
static __attribute__((noinline)) const uint8_t *
edit_leaf(sdb_db *db, uint32_t id, const uint8_t *at, const uint8_t *end, struct btree_run *run)
{
    const sdb_keyspace *keyspace = sdb__keyspace_by_id(db, id);
    struct btree_editor editor;

    if (keyspace->lsm || run->tree != &keyspace->tree ||
        atomic_load_explicit(&db->erasure.is_on, memory_order_relaxed))
        return at;
    sdb__btree_edit_begin(run, &editor);
    for (size_t step; at < end && op_replaces((enum op_code)*at); at += step) {
        struct kv_op op;

        step = sdb__op_read(at, end, &op);
        if (!step || op.keyspace != id ||
            !(op.code == OP_PUT ? sdb__btree_edit_put(&editor, op.key, op.value)
                                : sdb__btree_edit_del(&editor, op.key)))
            break;
    }
    sdb__btree_edit_end(&editor, run);
    return at;
}

/*
 * Applies puts and deletes on a tree in prefetched groups, while most of them change the leaf.
 * Advances *at to the first operation that was not applied.
 */
static __attribute__((noinline)) sdb_status
apply_scattered(sdb_db *db, const uint8_t **at, const uint8_t *end, uint64_t commit, bool keep,
                struct prepared *prepared, struct btree_run *run)
{
    enum { GROUP_MIN = 3, GROUP_MAX = 16 };
    const struct btree *tree = run->tree;
    struct btree_hint hints[GROUP_MAX];
    struct kv_op ops[GROUP_MAX];

    for (unsigned changes = GROUP_MAX; changes >= GROUP_MAX / 2;) {
        const uint8_t *next = *at;
        unsigned count = 0;

        while (count < GROUP_MAX && next < end) {
            struct kv_op *op = &ops[count];
            const size_t step = sdb__op_read(next, end, op);

            if (!step || op->keyspace != tree->id || (op->code != OP_PUT && op->code != OP_DEL))
                break;
            next += step;
            if (op->superseded) note_replaced(db, op->keyspace);
            else hints[count++].key = op->key;
        }
        if (count < GROUP_MIN) break;
        sdb__btree_run_end(run);
        changes = sdb__btree_prefetch(tree, hints, count);
        for (unsigned i = 0; i < count; i++) {
            sdb__btree_run_move(tree, &hints[i], run);
            TRY(apply_one(db, &ops[i], commit, keep, prepared, run));
        }
        sdb__btree_run_end(run); /* append_puts must not find a clean leaf there */
        *at = next;
    }
    return SDB_OK;
}

sdb_status sdb__apply_run(sdb_db *db, const uint8_t *ops, size_t size, uint64_t commit, bool keep,
                          struct prepared *prepared, struct btree_run *run)
{
    const uint8_t *at = ops, *end = ops + size;
    uint64_t leaf = PAGE_NONE;
    unsigned jumps = 0; /* consecutive operations that changed the leaf */
    struct kv_op op;

    db->changed = true;
    while (at < end) {
        size_t step = sdb__op_read(at, end, &op);

        if (!step) return bad_operation(db, commit);
        at += step;
        if (op.superseded) {
            note_replaced(db, op.keyspace); /* it is in the log */
            continue;
        }
        TRY(apply_one(db, &op, commit, keep, prepared, run));
        if (at == end || !run->tree) continue;
        jumps = run->leaf.id == leaf ? 0 : jumps + 1;
        leaf = run->leaf.id;
        if (op.code == OP_PUT && !keep && node_is_last((struct node){run->leaf.data, 0})) {
            const uint8_t *first = at;

            TRY(append_puts(db, op.keyspace, &at, end, run));
            if (at == first && !jumps && run->tree) at = edit_leaf(db, op.keyspace, at, end, run);
        } else if (!jumps && !keep) {
            at = edit_leaf(db, op.keyspace, at, end, run);
        } else if (jumps >= 2) {
            jumps = 0;
            if (!atomic_load_explicit(&db->looking, memory_order_relaxed) &&
                run->tree == &sdb__keyspace_by_id(db, op.keyspace)->tree)
                TRY(apply_scattered(db, &at, end, commit, keep, prepared, run));
        }
    }
    return SDB_OK;
}
