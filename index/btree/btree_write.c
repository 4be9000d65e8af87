/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_write.c: setting and removing keys.
 *
 * Idea: latch the leaf; if the change fits, make it; if not, let go, make room (btree_balance.c),
 * begin again. A key that comes behind all others, as the one before it did, is put into that one's
 * leaf without a descent.
 * Invariants: I1 the visitor is called once, when nothing can fail any more. I2 a layer's root is
 *   freed only while the leaf that leads to it is latched exclusively, and is empty. I3 the leaf
 *   remembered in last_leaf is, if its version is still the one remembered, the last one of the
 *   tree: whatever makes it another, or cuts it off, latches it exclusively.
 * Costs: one descent; three when a page splits. A key behind all others needs only the split's.
 * Not here: what becomes of old values (the visitor knows).
 */
#include <assert.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/prefetch.h"
#include "engine/base/status.h"
#include "index/btree/btree_append.h"
#include "index/btree/btree_inner.h"

enum { EXTENT_PAYLOAD = 16 };

/* The size of a value's form in a leaf. */
static size_t payload_size(const struct btree_value *value)
{
    return (value->is_extent ? EXTENT_PAYLOAD : value->data.size) +
           (value->expiry ? NODE_EXPIRY_HEAD : 0);
}

/* A value's form in a leaf. `room` holds an extent's. */
static struct bytes payload_of(const struct btree_value *value,
                               uint8_t room[NODE_EXPIRY_HEAD + EXTENT_PAYLOAD],
                               enum node_kind *out_kind)
{
    size_t head = value->expiry ? NODE_EXPIRY_HEAD : 0;

    *out_kind = head ? NODE_EXPIRING : value->is_extent ? NODE_EXTENT : NODE_INLINE;
    if (!value->is_extent) {
        if (!head) return value->data;
        assert(get_u64(value->data.data - NODE_EXPIRY_HEAD + 1) == value->expiry);
        return (struct bytes){value->data.data - NODE_EXPIRY_HEAD, payload_size(value)};
    }
    if (head) {
        room[0] = NODE_EXTENT;
        put_u64(room + 1, value->expiry);
    }
    put_u64(room + head, value->extent);
    put_u64(room + head + 8, value->size);
    return (struct bytes){room, payload_size(value)};
}

/* Bytes that a cell takes with its slot. */
static size_t cell_need(struct node n, struct bytes key, size_t payload)
{
    return NODE_SLOT + key.size - node_prefix_size(n) + NODE_VALUE_HEAD + payload;
}

/*
 * Makes the layer that part->here leads to, in a latched leaf. SDB_END: there is no room.
 */
static sdb_status make_layer(const struct btree *tree, const struct page *leaf, unsigned slot,
                             const struct part *part)
{
    struct node n = node_of(tree, leaf);
    uint8_t payload[NODE_CHILD];
    uint64_t root;

    if (sdb__node_room(n) < cell_need(n, part->here, sizeof payload)) return SDB_END;
    TRY(sdb__pager_dirty(tree->pager, leaf));
    TRY(sdb__btree_make(tree->pager, tree->id, &root));
    put_u64(payload, root);
    sdb__node_insert(n, slot, part->here, NODE_LAYER, (struct bytes){payload, sizeof payload});
    return SDB_OK;
}

/*
 * Has the memory brought near that a new cell of about `size` bytes will take, while its place is
 * searched for.
 */
static void ask_for_room(struct node n, size_t size)
{
    enum { ASKED_MOST = 512 };
    const uint8_t *heap = n.data + get_u32(n.data + 4);

    if (size > ASKED_MOST) size = ASKED_MOST;
    for (size_t back = 1; back < size + 64; back += 64) prefetch_to_write(heap - back);
}

/* Sets slot `slot` of a latched leaf. SDB_END: there is no room. */
static sdb_status put_here(const struct btree *tree, const struct page *leaf, unsigned slot,
                           bool found, struct bytes key, const struct btree_value *value,
                           btree_visit_fn visit, void *context)
{
    struct node n = node_of(tree, leaf);
    enum node_kind kind, old_kind;
    uint8_t extent[NODE_EXPIRY_HEAD + EXTENT_PAYLOAD];
    struct bytes payload = payload_of(value, extent, &kind), old_payload;
    struct btree_value old;
    size_t room = sdb__node_room(n), need = cell_need(n, key, payload.size);

    if (found) {
        old_payload = node_payload(n, slot, &old_kind);
        old = cell_value(old_kind, old_payload);
        room += cell_need(n, key, old_payload.size);
    } else {
        ask_for_room(n, need);
    }
    if (room < need) return SDB_END;
    TRY(sdb__pager_dirty(tree->pager, leaf));
    TRY(visit(context, found ? &old : NULL));
    if (found)
        sdb__node_replace(n, slot, kind, payload);
    else
        sdb__node_insert(n, slot, key, kind, payload);
    return SDB_OK;
}

void sdb__btree_run_end(struct btree_run *run)
{
    if (run->tree) unlatch(run->tree, &run->leaf, true);
    run->tree = NULL;
}

/* The leaf of a run, if the key belongs there; otherwise the run ends. */
static bool take_run(const struct btree *tree, const struct part *part, struct btree_run *run,
                     struct page *out_leaf)
{
    if (!run || !run->tree) return false;
    if (run->tree == tree && !part->is_long &&
        sdb__btree_holds(node_of(tree, &run->leaf), part->here, false)) {
        *out_leaf = run->leaf;
        run->tree = NULL;
        return true;
    }
    sdb__btree_run_end(run);
    return false;
}

/* The key must be within the leaf's fences, and so have its prefix. */
static bool is_at_slot(struct node n, unsigned slot, struct bytes key)
{
    const size_t prefix = node_prefix_size(n);
    struct bytes suffix;

    if (slot >= node_count(n) || key.size <= prefix) return false;
    suffix = (struct bytes){key.data + prefix, key.size - prefix};
    return get_u32(node_slot(n, slot)) == node_head(suffix) &&
           node_suffix(n, slot).size == suffix.size &&
           memcmp(node_suffix(n, slot).data, suffix.data, suffix.size) == 0;
}

/* ---- keys behind all others --------------------------------------------------------------- */

enum { VERSION_BITS = 24 };

void sdb__btree_remember_last(const struct btree *tree, const struct page *leaf)
{
    uint64_t version = sdb__pager_version(tree->pager, leaf) + 1;

    if (tree->last_leaf)
        atomic_store_explicit(tree->last_leaf,
                              leaf->id << VERSION_BITS | (version & ((1u << VERSION_BITS) - 1)),
                              memory_order_relaxed);
}

/* Whether a node is the tree's last leaf, and the key comes behind all that it has. */
static inline bool is_behind_all(const struct btree *tree, struct node n, struct bytes key)
{
    const unsigned count = node_count(n);
    struct bytes greatest;

    if (node_tree(n) != tree->id || node_level(n) || !node_is_last(n)) return false;
    if (!count) return sdb__btree_holds(n, key, false);
    greatest = node_suffix(n, count - 1); /* the last leaf has no prefix */
    return compare_bytes(key.data, key.size, greatest.data, greatest.size) > 0;
}

/* The remembered leaf, without a latch, and its version. False if it has changed since. */
static inline bool find_last_leaf(const struct btree *tree, struct page *out_leaf,
                                  uint64_t *out_version)
{
    const uint64_t last = atomic_load_explicit(tree->last_leaf, memory_order_relaxed);

    *out_leaf = (struct page){NULL, last >> VERSION_BITS};
    *out_version = last & ((1u << VERSION_BITS) - 1);
    return last != 0 && sdb__pager_version(tree->pager, out_leaf) == *out_version;
}

bool sdb__btree_last_leaf_takes(const struct btree *tree, struct bytes key, size_t payload_bytes)
{
    struct optimistic seen;
    struct page leaf;
    uint64_t version;

    if (!tree->last_leaf || !find_last_leaf(tree, &leaf, &version) ||
        key.size > btree_key_most(sdb__pager_page_size(tree->pager)) ||
        !sdb__optimistic_look(tree->pager, leaf.id, &seen))
        return false;
    const struct node n = seen_node(tree, &seen);

    if (sdb__node_room(n) < cell_need(n, key, payload_bytes) && !MUTANT(full_last_leaf_takes_key))
        return false;
    return is_behind_all(tree, n, key) && sdb__optimistic_holds(tree->pager, &seen);
}

/* Latches the leaf remembered, if the key comes behind all its others. */
static bool latch_last_leaf(const struct btree *tree, struct bytes key, struct page *out_leaf)
{
    struct page leaf;
    uint64_t version;

    if (!find_last_leaf(tree, &leaf, &version) ||
        sdb__pager_latch_exclusive(tree->pager, leaf.id, &leaf) != SDB_OK)
        return false;
    /* What it is, is judged again: versions come back in the end. */
    if (sdb__pager_version(tree->pager, &leaf) == version &&
        is_behind_all(tree, node_of(tree, &leaf), key)) {
        *out_leaf = leaf;
        return true;
    }
    unlatch(tree, &leaf, true);
    atomic_store_explicit(tree->last_leaf, 0, memory_order_relaxed); /* keys come otherwise */
    return false;
}

/* The last leaf, latched, if the key comes behind all others: a run's, or the one remembered. */
static bool take_last_leaf(const struct btree *tree, struct bytes key, struct btree_run *run,
                           struct page *out_leaf)
{
    if (!run || !run->tree) return tree->last_leaf && latch_last_leaf(tree, key, out_leaf);
    if (run->tree != tree || !is_behind_all(tree, node_of(tree, &run->leaf), key)) return false;
    *out_leaf = run->leaf;
    run->tree = NULL;
    return true;
}

/*
 * Puts a key behind all others, if it is one and there is room. SDB_END: nothing was done; if only
 * room is missing, *out_need is set to the size of the cell.
 */
static sdb_status put_last(const struct btree *tree, struct bytes key,
                           const struct btree_value *value, btree_visit_fn visit, void *context,
                           struct btree_run *run, size_t *out_need)
{
    struct page leaf;
    sdb_status status;

    if (key.size > btree_key_most(sdb__pager_page_size(tree->pager)) ||
        !take_last_leaf(tree, key, run, &leaf))
        return SDB_END;
    status = put_here(tree, &leaf, node_count(node_of(tree, &leaf)), false, key, value, visit,
                      context);
    if (status == SDB_OK) sdb__btree_remember_last(tree, &leaf);
    if (status == SDB_END) *out_need = cell_need(node_of(tree, &leaf), key, payload_size(value));
    if (status == SDB_OK && run)
        *run = (struct btree_run){tree, leaf, 0};
    else
        unlatch(tree, &leaf, true);
    return status;
}

/* ---- any key ------------------------------------------------------------------------------ */

/*
 * Puts; *made is the depth (1…) of the deepest layer that was made for the key, 0 if there is none.
 * After every step that lets the leaf go it begins again from the tree's root: a layer may have
 * ended meanwhile.
 */
static sdb_status put(const struct btree *tree, struct bytes key,
                      const struct btree_value *value, btree_visit_fn visit, void *context,
                      struct btree_run *run, unsigned *made)
{
    size_t key_most = btree_key_most(sdb__pager_page_size(tree->pager));
    uint8_t room[PART_ROOM];
    struct part part = {.rest = key, .room = room};
    uint64_t root = tree->root;
    struct page leaf, held;
    unsigned depth = 0;
    bool found;

    for (;;) {
        struct node n;
        unsigned slot;
        size_t need;
        sdb_status status;
        bool is_same_leaf;

        sdb__btree_part_set(&part, key_most, BTREE_NATURAL);
        is_same_leaf = take_run(tree, &part, run, &leaf);
        if (!is_same_leaf)
            TRY(sdb__btree_descend(tree, root, part.here, false, true, depth ? &held : NULL, true,
                                   &leaf));
        n = node_of(tree, &leaf);
        found = is_same_leaf && is_at_slot(n, run->slot, part.here);
        slot = found ? run->slot : sdb__node_search(n, part.here, &found);
        if (found && part.is_long) {
            enum node_kind kind;

            root = get_u64(node_payload(n, slot, &kind).data);
            part.rest.data += key_most;
            part.rest.size -= key_most;
            held = leaf;
            depth++;
            continue;
        }
        if (part.is_long) {
            need = cell_need(n, part.here, NODE_CHILD);
            status = make_layer(tree, &leaf, slot, &part);
            if (status == SDB_OK) *made = depth + 1;
        } else {
            bool is_last = depth == 0 && node_is_last(n) && slot == node_count(n);

            need = cell_need(n, part.here, payload_size(value));
            status = put_here(tree, &leaf, slot, found, part.here, value, visit, context);
            if (status == SDB_OK && is_last) sdb__btree_remember_last(tree, &leaf);
        }
        if (status == SDB_OK && run && depth == 0 && !part.is_long) {
            *run = (struct btree_run){tree, leaf, slot + 1};
            return SDB_OK;
        }
        unlatch(tree, &leaf, true);
        if (status == SDB_END)
            status = sdb__btree_split(tree, key, depth, need);
        else if (!part.is_long)
            return status;
        if (status != SDB_OK) return status;
        part.rest = key;
        root = tree->root;
        depth = 0;
    }
}

sdb_status sdb__btree_drop_layer(const struct btree *tree, struct bytes key, unsigned depth)
{
    size_t key_most = btree_key_most(sdb__pager_page_size(tree->pager));
    uint8_t room[PART_ROOM];
    struct part part = {.rest = key, .room = room};
    uint64_t root = tree->root, above;
    struct page leaf, layer, held;
    bool sparse = false, found;
    sdb_status status = SDB_OK;
    struct node n;
    unsigned slot;

    for (unsigned at = 1;; at++) {
        enum node_kind kind;

        sdb__btree_part_set(&part, key_most, 1);
        TRY(sdb__btree_descend(tree, root, part.here, false, true, at > 1 ? &held : NULL, true,
                               &leaf));
        n = node_of(tree, &leaf);
        slot = sdb__node_search(n, part.here, &found);
        if (!found || !part.is_long) goto out; /* somebody else removed it */
        above = root;
        root = get_u64(node_payload(n, slot, &kind).data);
        if (at == depth) break;
        part.rest.data += key_most;
        part.rest.size -= key_most;
        held = leaf;
    }
    if (root == leaf.id) goto out;
    status = sdb__pager_latch_exclusive(tree->pager, root, &layer);
    if (status != SDB_OK) goto out;
    if (node_level(node_of(tree, &layer)) > 0 || node_count(node_of(tree, &layer)) > 0) {
        unlatch(tree, &layer, true);
        goto out;
    }
    status = sdb__pager_dirty(tree->pager, &leaf);
    if (status == SDB_OK) status = sdb__pager_dirty(tree->pager, &layer);
    if (status == SDB_OK) status = sdb__pager_page_free(tree->pager, &layer);
    else unlatch(tree, &layer, true);
    if (status == SDB_OK) {
        sdb__node_remove(n, slot);
        sparse = leaf.id != above && sdb__node_used(n) < n.size / 4;
    }
out:
    unlatch(tree, &leaf, true);
    if (sparse) return sdb__btree_merge(tree, key, depth - 1);
    return status;
}

sdb_status sdb__btree_put_run(const struct btree *tree, struct bytes key,
                              const struct btree_value *value, btree_visit_fn visit, void *context,
                              struct btree_run *run)
{
    size_t need = 0;
    sdb_status status = put_last(tree, key, value, visit, context, run, &need);
    unsigned made = 0;

    if (need) { /* the split remembers the new last leaf */
        TRY(sdb__btree_split(tree, key, 0, need));
        status = put_last(tree, key, value, visit, context, run, &need);
    }
    if (status != SDB_END) return status;
    status = put(tree, key, value, visit, context, run, &made);
    if (status != SDB_OK) /* layers made for nothing */
        for (; made > 0; made--) ASIDE(sdb__btree_drop_layer(tree, key, made));
    return status;
}

sdb_status sdb__btree_ignore(void *context, const struct btree_value *value)
{
    (void)context;
    (void)value;
    return SDB_OK;
}

sdb_status sdb__btree_put(const struct btree *tree, struct bytes key,
                          const struct btree_value *value, btree_visit_fn visit, void *context)
{
    return sdb__btree_put_run(tree, key, value, visit, context, NULL);
}

/*
 * What to do once a key has gone from a leaf at depth `depth`. The change has been made: what fails
 * here leaves room unused, no more, and is no failure of the change.
 */
static void tidy(const struct btree *tree, struct bytes key, unsigned depth, bool sparse,
                 bool empty)
{
    if (sparse && sdb__btree_merge(tree, key, depth) != SDB_OK) return;
    for (; empty && depth > 0; depth--)
        if (sdb__btree_drop_layer(tree, key, depth) != SDB_OK) return;
}

sdb_status sdb__btree_del_run(const struct btree *tree, struct bytes key, btree_visit_fn visit,
                              void *context, struct btree_run *run)
{
    size_t key_most = btree_key_most(sdb__pager_page_size(tree->pager));
    uint8_t room[PART_ROOM];
    struct part part = {.rest = key, .room = room};
    uint64_t root = tree->root;
    struct page leaf, held;
    unsigned depth = 0;
    bool found;

    for (;; depth++) {
        struct node n;
        enum node_kind kind;
        struct bytes payload;
        struct btree_value old;
        unsigned slot;
        sdb_status status;
        bool is_same_leaf, was_sparse, sparse, empty;

        sdb__btree_part_set(&part, key_most, BTREE_NATURAL);
        is_same_leaf = take_run(tree, &part, run, &leaf);
        if (!is_same_leaf)
            TRY(sdb__btree_descend(tree, root, part.here, false, true, depth ? &held : NULL, true,
                                   &leaf));
        n = node_of(tree, &leaf);
        found = is_same_leaf && is_at_slot(n, run->slot, part.here);
        slot = found ? run->slot : sdb__node_search(n, part.here, &found);
        if (!found) {
            status = visit(context, NULL);
            unlatch(tree, &leaf, true);
            return status;
        }
        payload = node_payload(n, slot, &kind);
        if (part.is_long) {
            root = get_u64(payload.data);
            part.rest.data += key_most;
            part.rest.size -= key_most;
            held = leaf;
            continue;
        }
        old = cell_value(kind, payload);
        status = sdb__pager_dirty(tree->pager, &leaf);
        if (status == SDB_OK) status = visit(context, &old);
        if (status != SDB_OK) {
            unlatch(tree, &leaf, true);
            return status;
        }
        was_sparse = sdb__node_used(n) < n.size / 4;
        sdb__node_remove(n, slot);
        empty = node_count(n) == 0;
        sparse = leaf.id != root && sdb__node_used(n) < n.size / 4;
        /* A sparse leaf whose neighbors were too full is tried again when it has halved. */
        if (run && !depth && (!sparse || (was_sparse && node_count(n) & (node_count(n) - 1)))) {
            *run = (struct btree_run){tree, leaf, slot};
            return SDB_OK;
        }
        unlatch(tree, &leaf, true);
        tidy(tree, key, depth, sparse, empty);
        return SDB_OK;
    }
}

sdb_status sdb__btree_del(const struct btree *tree, struct bytes key, btree_visit_fn visit,
                          void *context)
{
    return sdb__btree_del_run(tree, key, visit, context, NULL);
}
