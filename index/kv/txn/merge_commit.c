/* SPDX-License-Identifier: Apache-2.0 */
/*
 * merge_commit.c: what the merges of a commit come to.
 *
 * Idea: under the lock that orders commits the values that merges meet are known, before anything
 * is logged. So they are evaluated then: what does not fit refuses the commit, and what comes out
 * is put into the trees like any other value. The log has the operands, in their places among the
 * other operations; recovery evaluates them one by one (apply.c).
 *
 *     put a 1; merge a +2; merge b +5; del b      a: 3 is put after the others; b: nothing, deleted
 *
 * Appends to a large value are not evaluated. Their operands are joined into one append, which the
 * pager adds to the value's extent (engine/pager/dirty_extents.c).
 *
 * A value that has expired by the time of the commit, which the log has too, is none.
 *
 * Invariants: I1 a key's state, when an operation is passed, is what applying all operations up to
 *   it would have left.
 * Costs: a state for each key that is merged into, a search for it an operation; the values are in
 *   memory until the commit is over. A spilled write set is in the order of its keys: one state at
 *   a time, and the values are spilled too.
 * Not here: operators (merge_ops.c).
 */
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/dirty_extents.h"
#include "index/kv/core/above.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/merge.h"
#include "index/kv/core/range.h"
#include "index/kv/core/replicating.h"
#include "index/kv/read/read.h"
#include "index/kv/txn/commit.h"
#include "index/kv/txn/txn.h"
#include "index/kv/writeset/seen_keys.h"

/* What a key has while the operations are passed. Behind its node in the list. */
struct state {
    bool known;   /* false: what is committed */
    bool present; /* it has a value: `value`, which lies in `own` or in an operation */
    bool merged;  /* the last operation was a merge */
    uint64_t expiry; /* of the value; 0: none */
    struct bytes value;
    struct buffer own;
    uint64_t unread_size; /* not 0: of the committed value, and `own` is an append to it */
};

struct resolving {
    sdb_db *db;
    const struct write_set *writes;
    struct write_set *puts;
    bool keeps_appends;
    struct skiplist states; /* group: keyspace */
    struct arena nodes;
    struct buffer spare;
    /* of a spilled write set, which is in the order of its keys: one key at a time */
    struct state state;
    struct buffer key;
    uint32_t keyspace;
    bool begun;
};

typedef sdb_status (*op_fn)(struct resolving *r, const struct kv_op *op);

static struct state *state_of(struct skip_node *node)
{
    return (struct state *)(void *)((char *)node + skip_node_size(node->levels));
}

struct op_visitor {
    struct resolving *r;
    op_fn fn;
};

static sdb_status visit_unless_superseded(void *context, const struct kv_op *op)
{
    const struct op_visitor *visitor = context;

    return op->superseded ? SDB_OK : visitor->fn(visitor->r, op);
}

static sdb_status each_op(struct resolving *r, const struct write_set *w, op_fn fn)
{
    return sdb__commit_each_op(w, visit_unless_superseded, &(struct op_visitor){r, fn});
}

/* Makes a state for each key that is merged into. */
static sdb_status add_state(struct resolving *r, const struct kv_op *op)
{
    struct skip_path path;
    struct skip_node *node;
    unsigned height;

    if (op->code != OP_MERGE ||
        sdb__skip_find_path(&r->states, op->keyspace, op->key.data, op->key.size, &path))
        return SDB_OK;
    height = sdb__skip_height(&r->states);
    node = sdb__arena_alloc(&r->nodes, skip_node_size(height) + sizeof(struct state));
    if (!node) return SDB_NOMEM;
    node->levels = height;
    sdb__skip_name(node, op->keyspace, op->key.data, op->key.size);
    *state_of(node) = (struct state){0};
    (void)sdb__skip_insert_at(&r->states, node, &path);
    return SDB_OK;
}

static void set_state(struct state *s, const struct bytes *value, uint64_t expiry)
{
    s->known = true;
    s->merged = false;
    s->unread_size = 0;
    s->present = value != NULL;
    s->expiry = expiry;
    if (value) s->value = *value;
}

static void delete_range(struct resolving *r, const struct kv_op *op)
{
    const struct bytes *upper = op_upper(op);
    struct skip_node *node = sdb__skip_seek(&r->states, op->keyspace, op->key.data, op->key.size);

    for (; node && node->group == op->keyspace; node = skip_next(node)) {
        if (upper && compare_bytes(node->key, node->key_size, upper->data, upper->size) >= 0)
            return;
        set_state(state_of(node), NULL, 0);
    }
}

/* Finds out what is committed, or will be by the commits that are pending. */
static sdb_status learn(struct resolving *r, const struct kv_op *op, struct state *s)
{
    sdb_keyspace *keyspace = sdb__keyspace_by_id(r->db, op->keyspace);
    sdb_status status = SDB_END;

    if (db_is_replicated(r->db)) status = sdb__pending_read(keyspace, op->key, &s->own, &s->expiry);
    if (status == SDB_END)
        status = sdb__read_entry(keyspace, op->key, NULL, r->db->commit_ms, &s->own, &s->expiry);
    if (status != SDB_OK && status != SDB_NOTFOUND) return status;
    s->known = true;
    s->present = status == SDB_OK;
    s->value = (struct bytes){s->own.data, s->own.size};
    return SDB_OK;
}

/*
 * Like learn, but leaves a large value unread. A replicated database reads one that expires,
 * because each member's compaction removes it by its own clock.
 */
static sdb_status learn_for_append(struct resolving *r, const struct kv_op *op, struct state *s)
{
    sdb_keyspace *keyspace = sdb__keyspace_by_id(r->db, op->keyspace);
    const bool is_replicated = db_is_replicated(r->db);
    struct stored_value stored = {0};
    sdb_status status = SDB_END;

    if (is_replicated) {
        status = sdb__pending_large_size(keyspace, op->key, &stored.size);
        if (status == SDB_NOTFOUND) return learn(r, op, s);
    }
    if (status == SDB_END)
        status = sdb__read_unless_large(keyspace, op->key, r->db->commit_ms, &s->own, &stored);
    if (status != SDB_OK && status != SDB_NOTFOUND) return status;
    if (stored.size && stored.expiry && is_replicated) return learn(r, op, s);
    set_state(s, status == SDB_OK ? &(struct bytes){s->own.data, s->own.size} : NULL,
              stored.expiry);
    s->unread_size = stored.size;
    return stored.size ? sdb__buffer_set(r->db->allocator, &s->own,
                                         (struct bytes){op->value.data, 1}) : SDB_OK;
}

/* Evaluates the appends so far, because another operator needs the whole value. */
static sdb_status evaluate_appends(struct resolving *r, const struct kv_op *op, struct state *s)
{
    struct buffer appends = s->own;
    sdb_status status;

    s->own = (struct buffer){0};
    s->unread_size = 0;
    status = learn(r, op, s);
    if (status == SDB_OK)
        status = sdb__merge_accumulate(r->db, &s->value, view(&appends), &s->own, &r->spare);
    s->value = view(&s->own);
    sdb__buffer_done(r->db->allocator, &appends);
    return status;
}

/* Merges into what a key has. */
static sdb_status merge(struct resolving *r, const struct kv_op *op, struct state *s)
{
    const bool is_append = merge_is_append(op->value);
    sdb_db *db = r->db;

    if (!s->known) TRY(is_append && r->keeps_appends ? learn_for_append(r, op, s)
                                                     : learn(r, op, s));
    if (s->unread_size && !is_append) TRY(evaluate_appends(r, op, s));
    if (!s->present)
        s->expiry = sdb__keyspace_expiry_at(sdb__keyspace_by_id(db, op->keyspace), db->commit_ms);
    if (s->unread_size) {
        const struct bytes operand = merge_operand(op->value);

        TRY(sdb__merge_check_growth(s->unread_size + merge_operand(view(&s->own)).size,
                                    operand.size));
        TRY(sdb__buffer_append(db->allocator, &s->own, operand.data, operand.size));
    } else {
        TRY(sdb__merge_accumulate(db, s->present ? &s->value : NULL, op->value, &s->own,
                                  &r->spare));
    }
    s->value = view(&s->own);
    s->present = s->merged = true;
    /* A replay evaluates each merge. A replicated database logs the results instead. */
    if (!is_append && s->own.size > sdb__pager_page_size(db->pager) && !db_is_replicated(db) &&
        !MUTANT(merge_work_not_counted))
        sdb__pager_add_redo(db->pager, s->own.size);
    return SDB_OK;
}

/* Passes an operation. */
static sdb_status pass(struct resolving *r, const struct kv_op *op)
{
    struct skip_node *node;
    struct state *s;

    if (op->code == OP_DELRANGE) {
        delete_range(r, op);
        return SDB_OK;
    }
    node = sdb__skip_find(&r->states, op->keyspace, op->key.data, op->key.size);
    if (!node) return SDB_OK;
    s = state_of(node);
    if (op->code != OP_MERGE) {
        set_state(s, op_is_gone(op, r->db->commit_ms) ? NULL : &op->value, op->time);
        return SDB_OK;
    }
    return merge(r, op, s);
}

/* Adds the outcome of a key. */
static sdb_status add_put(struct resolving *r, uint32_t keyspace, struct bytes key,
                          const struct state *s, struct write_set *puts)
{
    const struct kv_op put = {.code = OP_PUT, .keyspace = keyspace, .key = key, .value = s->value,
                           .time = s->expiry};

    if (!s->merged) return SDB_OK;
    if (s->unread_size)
        return sdb__writes_add(puts, OP_MERGE, keyspace, key, s->value, true);
    return sdb__writes_add_timed(puts, &put,
                                 !sdb__op_is_inline(sdb__pager_page_size(r->db->pager), &put));
}

/* ---- of a spilled write set --------------------------------------------------------------- */

/* Adds the outcome of the key that was passed last, and begins another one. */
static sdb_status next_key(struct resolving *r, const struct kv_op *op)
{
    struct bytes key = {r->key.data, r->key.size};
    const struct write_set *w = r->writes;

    TRY(add_put(r, r->keyspace, key, &r->state, r->puts));
    r->state.known = r->state.present = r->state.merged = false;
    r->state.unread_size = 0;
    if (!op) return SDB_OK;
    /* deleted by the transaction before all that it has on the key */
    r->state.known = sdb__spill_covering(w->spill, op->keyspace, op->key) != NULL;
    r->keyspace = op->keyspace;
    r->begun = true;
    r->key.size = 0;
    return sdb__buffer_append(r->db->allocator, &r->key, op->key.data, op->key.size);
}

/* Passes an operation; those on one key come together, and deleted ranges before all. */
static sdb_status pass_sorted(struct resolving *r, const struct kv_op *op)
{
    struct state *s = &r->state;

    if (op->code == OP_DELRANGE) return SDB_OK;
    if (!r->begun || r->keyspace != op->keyspace ||
        compare_bytes(r->key.data, r->key.size, op->key.data, op->key.size) != 0)
        TRY(next_key(r, op));
    if (op->code == OP_MERGE) return merge(r, op, s);
    set_state(s, NULL, op->time);
    if (op_is_gone(op, r->db->commit_ms)) return SDB_OK;
    s->own.size = 0; /* the operation's bytes go with its piece */
    TRY(sdb__buffer_append(r->db->allocator, &s->own, op->value.data, op->value.size));
    s->value = (struct bytes){s->own.data, s->own.size};
    s->present = true;
    return SDB_OK;
}

static sdb_status resolve_sorted(struct resolving *r)
{
    sdb_status status = each_op(r, r->writes, pass_sorted);

    if (status == SDB_OK) status = next_key(r, NULL);
    sdb__buffer_done(r->db->allocator, &r->state.own);
    sdb__buffer_done(r->db->allocator, &r->key);
    sdb__buffer_done(r->db->allocator, &r->spare);
    return status;
}

/* ---- both --------------------------------------------------------------------------------- */

sdb_status sdb__merge_resolve(sdb_db *db, const struct write_set *w, bool keeps_appends,
                              struct write_set *puts)
{
    struct resolving r = {.db = db, .writes = w, .puts = puts, .keeps_appends = keeps_appends,
                          .states = {.random = db->last_commit},
                          .nodes = {.allocator = db->allocator}};
    sdb_status status;

    if (w->spill) return resolve_sorted(&r);
    status = each_op(&r, w, add_state);
    if (status == SDB_OK) status = each_op(&r, w, pass);
    for (struct skip_node *node = skip_first(&r.states); node; node = skip_next(node)) {
        struct state *s = state_of(node);

        if (status == SDB_OK)
            status = add_put(&r, node->group, (struct bytes){node->key, node->key_size}, s, puts);
        sdb__buffer_done(db->allocator, &s->own);
    }
    sdb__buffer_done(db->allocator, &r.spare);
    sdb__arena_done(&r.nodes);
    return status;
}

sdb_status sdb__merge_write_append(sdb_db *db, const struct kv_op *op, struct extent *out_extent)
{
    struct stored_value old = {0};

    ASSERT_HELD(&db->commit_lock);
    TRY(sdb__read_unless_large(sdb__keyspace_by_id(db, op->keyspace), op->key, db->commit_ms, NULL,
                               &old));
    assert(merge_is_append(op->value) && old.extent_id != PAGE_NONE);
    return sdb__pager_extent_append(db->pager, old.extent_id, old.size,
                                    slice_of(merge_operand(op->value)), out_extent);
}

void sdb__merge_hide(uint8_t *at, size_t size)
{
    uint8_t *end = at + size;
    struct kv_op op;

    while (at < end) {
        size_t step = sdb__op_read(at, end, &op);

        if (op.code == OP_MERGE) *at |= OP_SUPERSEDED;
        at += step;
    }
}

static sdb_status note_if_read(void *context, const struct kv_op *op)
{
    sdb_txn *txn = context;
    enum seen_answer answer;
    uint64_t hash;

    if (op->code != OP_MERGE || op_is_sequence(op)) return SDB_OK;
    TRY(sdb__seen_keys_find(txn->reads.seen, op->keyspace, op->key, &answer));
    if (answer == SEEN_NO) return SDB_OK;
    if (answer == SEEN_IF_PRESENT && !MUTANT(absent_key_counts_as_scanned)) {
        sdb_keyspace *keyspace;
        sdb_status status;

        (void)pthread_mutex_lock(&txn->db->keyspace_lock);
        keyspace = sdb__keyspace_by_id(txn->db, op->keyspace); /* the snapshot keeps it valid */
        (void)pthread_mutex_unlock(&txn->db->keyspace_lock);
        if (sdb__keyspace_alive(keyspace) != SDB_OK) return SDB_OK; /* validation refuses it */
        status = sdb__read_committed(keyspace, op->key, &txn->snapshot, NULL);
        if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    }
    hash = seen_hash(op->keyspace, op->key);
    return sdb__buffer_append(txn->db->allocator, &txn->reads.read_merges, &hash, sizeof hash);
}

sdb_status sdb__merge_find_reads(sdb_txn *txn)
{
    struct read_set *reads = &txn->reads;
    sdb_status status;

    if (!txn->writes.merges || !reads->sees || !reads->seen || reads->everything) return SDB_OK;
    status = sdb__db_alive(txn->db);
    if (status == SDB_OK) status = sdb__writes_settle(&txn->writes);
    if (status == SDB_OK) status = sdb__commit_each_op(&txn->writes, note_if_read, txn);
    sdb__seen_hashes_sort(&reads->read_merges);
    return status;
}

enum { OPERAND_FEW = 256 };

sdb_status sdb_merge(sdb_txn *txn, sdb_keyspace *keyspace, unsigned number, sdb_slice key,
                     sdb_slice operand)
{
    uint8_t few[OPERAND_FEW], *value = few;
    sdb_status status;

    if (!keyspace) return FAIL(SDB_INVALID, "sdb_merge: keyspace is NULL");
    TRY(sdb__txn_may_change(txn, keyspace, key, operand));
    TRY(sdb__merge_judge(keyspace->db, number, bytes_of(operand)));
    if (operand.size >= sizeof few) {
        value = sdb__mem_alloc(keyspace->db->allocator, operand.size + 1);
        if (!value) return SDB_NOMEM;
    }
    value[0] = (uint8_t)number;
    if (operand.size) memcpy(value + 1, operand.data, operand.size);
    const struct bytes encoded = {value, operand.size + 1};

    status = id_is_provisional(keyspace->tree.id)
                 ? sdb__txn_merge_provisional(txn, keyspace, key, encoded)
                 : sdb__txn_change(txn, keyspace, OP_MERGE, key, slice_of(encoded), 0);
    if (value != few) sdb__mem_free(keyspace->db->allocator, value);
    return status;
}

sdb_status sdb__sequence_raise(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                               sdb_slice operand)
{
    sdb_status status;

    txn->writes.merge_subsumes = true;
    status = sdb_merge(txn, keyspace, MERGE_SEQUENCE, key, operand);
    txn->writes.merge_subsumes = false;
    return status;
}
