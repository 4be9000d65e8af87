/* SPDX-License-Identifier: Apache-2.0 */
/*
 * get.c: the value of a key as a transaction sees it: its own write, or else the committed one.
 *
 * A small value without an expiry is copied straight from its leaf. That is the snapshot's value if
 * the version store has nothing for the key afterwards: a commit adds its version before it
 * releases the leaf, and the open snapshot keeps that version. Everything else is left to read.c,
 * which starts at the leaf that was found.
 */
#include "index/kv/read/get.h"

#include <assert.h>
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/core/above.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/range.h"
#include "index/kv/core/sharing.h"
#include "index/kv/read/read.h"

struct get {
    sdb_txn *txn;
    sdb_keyspace *keyspace;
    struct bytes key;
    bool omits_large;
};

/* sdb__txn_may_read and sdb__key_judge, which are called only if one of them may fail. */
static INLINE sdb_status admit(const struct get *g)
{
    sdb_txn *txn = g->txn;

    if (SELDOM(atomic_load_explicit(&txn->db->dead, memory_order_acquire) != SDB_OK ||
               !txn->has_snapshot || g->keyspace->db != txn->db ||
               writes_change_catalog(&txn->writes) || g->key.size > SDB_KEY_MAX ||
               atomic_load_explicit(&g->keyspace->dropped, memory_order_acquire))) {
        TRY(sdb__txn_may_read(txn, g->keyspace));
        return sdb__key_judge(slice_of(g->key));
    }
    assert(sdb__thread_may_wait());
    if (txn->flags) txn->has_read = true;
    return SDB_OK;
}

/* SDB_END: the transaction has not written the key. */
static INLINE sdb_status find_own(const struct get *g, struct kv_op *out_op)
{
    struct write_set *writes = &g->txn->writes;
    const uint32_t id = g->keyspace->tree.id;

    if (!g->txn->flags || sdb__writes_end_before(writes, id, g->key)) return SDB_END;
    TRY(sdb__writes_ready(writes, id));
    return sdb__writes_find(writes, id, g->key, out_op);
}

static APART sdb_status lend_own(struct get g, struct kv_op *op, sdb_slice *out_value)
{
    sdb_txn *txn = g.txn;

    if (op->code == OP_MERGE)
        TRY(sdb__read_merged(txn, g.keyspace, g.key, &op->time));
    else /* it may move or be spilled while it is lent out */
        TRY(sdb__buffer_set(txn->db->allocator, &txn->value.copy, op->value));
    *out_value = slice_of(view(&txn->value.copy));
    return SDB_OK;
}

static APART sdb_status lend_committed(struct get g, const struct btree_expected *place,
                                       sdb_slice *out_value, uint64_t *out_expiry)
{
    sdb_txn *txn = g.txn;
    uint64_t expiry = 0;
    const sdb_status status = sdb__read_pinned_at(g.keyspace, place, g.key, &txn->snapshot,
                                                  g.omits_large, &txn->value, &expiry);

    if (status >= SDB_OK) reads_add_key(&txn->reads, g.keyspace->tree.id, g.key);
    if (status != SDB_OK) return status;
    if (expiry && (!txn->expiry.seen_ms || expiry < txn->expiry.seen_ms))
        txn->expiry.seen_ms = expiry;
    if (out_expiry) *out_expiry = expiry;
    *out_value = slice_of(read_value_bytes(txn->db, &txn->value));
    return SDB_OK;
}

static INLINE bool may_have_version(const struct get *g)
{
    struct versions *versions = &g->txn->db->versions;

    return atomic_load_explicit(&versions->count, memory_order_acquire) &&
           sdb__versions_may_have(versions, g->keyspace->tree.id, g->key, g->txn->snapshot.commit);
}

/* `room` is NULL if the transaction lends every value. `out_expiry` may be NULL. */
static INLINE sdb_status get(struct get g, struct buffer *room, sdb_slice *out_value,
                             uint64_t *out_expiry)
{
    sdb_txn *txn = g.txn;
    const struct btree *tree = &g.keyspace->tree;
    struct buffer *to = room ? room : &txn->value.copy;
    struct btree_expected place;
    struct kv_op op;

    TRY(admit(&g));
    const sdb_status own = find_own(&g, &op);

    if (!room) rotate_values(txn);
    if (own != SDB_END) {
        TRY(own);
        if (op_is_gone(&op, txn_now_ms(txn))) return SDB_NOTFOUND;
        if (op.code != OP_MERGE && op.value.size && op.value.size <= to->capacity) {
            to->size = op.value.size;
            *out_value = (sdb_slice){memcpy(to->data, op.value.data, to->size), to->size};
        } else {
            if (room) rotate_values(txn);
            TRY(lend_own(g, &op, out_value));
        }
        if (out_expiry) *out_expiry = op.time;
        return SDB_OK;
    }
    const bool is_local_tree = !g.keyspace->lsm && !id_is_provisional(tree->id) &&
                               !reads_as_guest(g.keyspace, &txn->snapshot);
    const enum btree_copy copied =
        is_local_tree ? sdb__btree_copy(tree, g.key, to, &place) : BTREE_NOT_COPIED;

    if (SELDOM(copied == BTREE_NOT_COPIED ||
               (may_have_version(&g) && !MUTANT(copied_value_ignores_versions)))) {
        if (room) rotate_values(txn);
        return lend_committed(g, is_local_tree ? &place : NULL, out_value, out_expiry);
    }
    reads_add_key(&txn->reads, tree->id, g.key);
    if (copied == BTREE_ABSENT) return SDB_NOTFOUND;
    if (out_expiry) *out_expiry = 0;
    *out_value = (sdb_slice){to->data, to->size};
    return SDB_OK;
}

static APART sdb_status lend(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                             sdb_slice *out_value, bool omits_large)
{
    return get((struct get){txn, keyspace, bytes_of(key), omits_large}, NULL, out_value, NULL);
}

sdb_status sdb_get(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key, sdb_slice *out_value)
{
    if (!txn || !keyspace || !out_value) return FAIL(SDB_INVALID, "sdb_get: an argument is NULL");
    return lend(txn, keyspace, key, out_value, false);
}

sdb_status sdb__get_unless_large(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                                 sdb_slice *out_value)
{
    return lend(txn, keyspace, key, out_value, true);
}

sdb_status sdb__txn_get(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key, sdb_slice *out_value,
                        uint64_t *out_expiry)
{
    return get((struct get){txn, keyspace, bytes_of(key), false}, NULL, out_value, out_expiry);
}

__attribute__((nonnull)) sdb_status sdb__get_into(sdb_txn *txn, sdb_keyspace *keyspace,
                                                  sdb_slice key, bool omits_large,
                                                  struct buffer *room, sdb_slice *out_value)
{
    return get((struct get){txn, keyspace, bytes_of(key), omits_large}, room, out_value, NULL);
}
