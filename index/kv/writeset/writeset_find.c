/* SPDX-License-Identifier: Apache-2.0 */
/*
 * writeset_find.c: what a transaction sees of its own changes (writeset.h).
 *
 * Idea: the index is asked first, then the ranges in memory, then what was spilled: each is newer
 *   than the next.
 * Costs: one look into a table for a key; a seek has the keyspace's entries be put in order first.
 * Not here: what the index is told, and when (writeset.c).
 */
#include "index/kv/writeset/writeset.h"

#include <assert.h>

#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

bool sdb__writes_end_before(struct write_set *w, uint32_t keyspace, struct bytes key)
{
    w->asked_keyspaces |= keyspace_bit(keyspace);
    if (writes_may_cover(w, keyspace) && !MUTANT(write_bound_ignores_ranges)) return false;
    return write_bounds_exclude(&w->bounds, keyspace, key);
}

bool sdb__writes_covers(const struct write_set *w, uint32_t keyspace, struct bytes key,
                        struct write_range *out_range)
{
    const struct write_range *range = w->range_ops ? sdb__writes_covering(w, keyspace, key) : NULL;
    const struct spill_range *spilled;

    if (range) {
        *out_range = *range;
        return true;
    }
    if (!w->spill || !w->indexed) return false;
    spilled = sdb__spill_covering(w->spill, keyspace, key);
    if (!spilled) return false;
    *out_range = (struct write_range){.keyspace = keyspace, .lower = spilled->lower,
                                      .upper = spilled->upper, .has_upper = spilled->has_upper};
    return true;
}

/* Looks for a key that the index lacks in the deleted ranges and the runs. */
static APART sdb_status find_older(struct write_set *w, uint32_t keyspace, struct bytes key,
                                   struct kv_op *out_op)
{
    struct write_range range;

    if (w->spill && w->indexed && !(w->range_ops && sdb__writes_covering(w, keyspace, key))) {
        sdb_status status = sdb__spill_find(w->spill, keyspace, key, out_op);

        if (status != SDB_END) return status;
    }
    if (!sdb__writes_covers(w, keyspace, key, &range)) return SDB_END;
    *out_op = (struct kv_op){.code = OP_DEL, .keyspace = keyspace, .key = key};
    return SDB_OK;
}

sdb_status sdb__writes_find(struct write_set *w, uint32_t keyspace, struct bytes key,
                            struct kv_op *out_op)
{
    const bool is_searched = write_index_may_have(&w->index, keyspace);
    const uint32_t hash = is_searched ? write_hash(keyspace, key) : 0;

    assert(!writes_are_late(w, keyspace));
    w->found = is_searched ? sdb__write_index_find(&w->index, keyspace, key, hash) : NULL;
    w->has_missed = is_searched && !w->found;
    w->missed_hash = hash;
    if (w->found) {
        writes_read_op(w->found->link.at, out_op);
        return SDB_OK;
    }
    return w->spill || w->range_ops ? find_older(w, keyspace, key, out_op) : SDB_END;
}

const struct write_link *sdb__writes_chain(const struct write_set *w, uint32_t keyspace,
                                           struct bytes key)
{
    assert(!writes_are_late(w, keyspace));
    const struct write_entry *entry =
        sdb__write_index_find(&w->index, keyspace, key, write_hash(keyspace, key));

    return entry ? &entry->link : NULL;
}

/* Gives the entry in memory, unless it lies behind the spilled one in the direction of the move. */
static bool give_own(const struct skip_node *entry, const struct kv_op *spilled, int direction,
                     struct kv_op *out_op)
{
    if (!entry || direction * compare_bytes(entry->key, entry->key_size, spilled->key.data,
                                            spilled->key.size) > 0)
        return false;
    *out_op = sdb__writes_op(write_entry_of(entry)->link.at);
    return true;
}

/* Has the list have the keys of a keyspace, in order. */
static sdb_status ready_list(struct write_set *w, uint32_t keyspace)
{
    TRY(sdb__writes_ready(w, keyspace));
    return sdb__write_index_order(&w->index, keyspace, w->allocator, &w->nodes);
}

/* The first node of the keyspace with a key >= key (`behind`: > key), or NULL. */
static const struct skip_node *node_after(const struct skiplist *list, uint32_t keyspace,
                                          struct bytes key, bool behind)
{
    const struct skip_node *node = sdb__skip_seek(list, keyspace, key.data, key.size);

    if (node && behind && node->group == keyspace &&
        compare_bytes(node->key, node->key_size, key.data, key.size) == 0)
        node = skip_next(node);
    return node && node->group == keyspace ? node : NULL;
}

/* The last node of the keyspace with a key < *key (NULL: of all), or NULL. */
static const struct skip_node *node_before(const struct skiplist *list, uint32_t keyspace,
                                           const struct bytes *key)
{
    const struct skip_node *node = key ? sdb__skip_seek_before(list, keyspace, key->data, key->size)
                                       : sdb__skip_seek_before(list, keyspace + 1, NULL, 0);

    return node && node->group == keyspace ? node : NULL;
}

/*
 * A seek jumps over one deleted range. It reports a key in the next one as deleted, so that its
 * cursor records many small ranges as one gap.
 */
static sdb_status give_as_deleted(struct kv_op *op)
{
    *op = (struct kv_op){.code = OP_DEL, .keyspace = op->keyspace, .key = op->key};
    return SDB_OK;
}

/* The next spilled operation, or that of `node` if it is nearer. SDB_END: no more are spilled. */
static sdb_status spilled_after(struct write_set *w, uint32_t keyspace, struct bytes key,
                                bool behind, const struct skip_node *node, struct kv_op *out_op)
{
    for (bool has_jumped = false;; has_jumped = true) {
        const struct write_range *range;

        TRY(sdb__spill_seek(w->spill, keyspace, key, behind && !has_jumped, out_op));
        if (give_own(node, out_op, 1, out_op)) return SDB_OK;
        range = w->range_ops ? sdb__writes_covering(w, keyspace, out_op->key) : NULL;
        if (!range) return SDB_OK;
        if (!range->has_upper) return SDB_END;
        if (has_jumped) return give_as_deleted(out_op);
        key = range->upper;
    }
}

static sdb_status spilled_before(struct write_set *w, uint32_t keyspace, const struct bytes *key,
                                 const struct skip_node *node, struct kv_op *out_op)
{
    for (bool has_jumped = false;; has_jumped = true) {
        const struct write_range *range;

        TRY(sdb__spill_seek_before(w->spill, keyspace, key, out_op));
        if (give_own(node, out_op, -1, out_op)) return SDB_OK;
        range = w->range_ops ? sdb__writes_covering(w, keyspace, out_op->key) : NULL;
        if (!range) return SDB_OK;
        if (has_jumped) return give_as_deleted(out_op);
        key = &range->lower;
    }
}

sdb_status sdb__lookahead_seek(struct write_lookahead *next, struct write_set *w, uint32_t keyspace,
                               const struct bytes *key, bool behind, bool backward,
                               struct kv_op *out_op)
{
    const bool is_beyond = !backward && sdb__writes_end_before(w, keyspace, *key);
    bool is_spilled = !is_beyond && w->spill && spill_may_have(w->spill, keyspace);
    const struct skip_node *node = NULL;
    sdb_status status = SDB_END;

    next->is_set = false;
    if (!is_beyond && write_index_may_have(&w->index, keyspace)) {
        TRY(ready_list(w, keyspace));
        node = backward ? node_before(&w->index.list, keyspace, key)
                        : node_after(&w->index.list, keyspace, *key, behind);
    }
    if (is_spilled && (node || !backward)) {
        const struct bytes least = backward ? (struct bytes){node->key, node->key_size} : *key;

        /* Work at the end of a keyspace, such as finding its last rowid, reads no run. */
        is_spilled = !write_bounds_exclude(&w->spill->largest, keyspace, least);
    }
    if (is_spilled)
        status = backward ? spilled_before(w, keyspace, key, node, out_op)
                          : spilled_after(w, keyspace, *key, behind, node, out_op);
    if (status < SDB_OK) return status;
    next->node = is_spilled ? NULL : node;
    next->has_entry = status == SDB_OK || node;
    if (status == SDB_OK) {
        next->copy.size = 0;
        TRY(sdb__buffer_append(w->allocator, &next->copy, out_op->key.data, out_op->key.size));
        next->key = (struct bytes){next->copy.data, next->copy.size};
    } else if (node) {
        *out_op = sdb__writes_op(write_entry_of(node)->link.at);
        next->key = out_op->key;
    }
    next->epoch = w->epoch;
    next->is_set = true;
    return SDB_OK;
}

sdb_status sdb__lookahead_op(const struct write_lookahead *next, struct write_set *w,
                             uint32_t keyspace, struct kv_op *out_op)
{
    if (!next->node) return sdb__writes_find(w, keyspace, next->key, out_op);
    *out_op = sdb__writes_op(write_entry_of(next->node)->link.at);
    return SDB_OK;
}
