/* SPDX-License-Identifier: Apache-2.0 */
/* btree_edit.c: see btree_edit.h. */
#include "index/btree/btree_edit.h"

#include <assert.h>
#include <string.h>

#include "engine/base/inline.h"
#include "index/btree/btree_inner.h"

void sdb__btree_edit_begin(const struct btree_run *run, struct btree_editor *out_editor)
{
    const struct node leaf = node_of(run->tree, &run->leaf);

    assert(!node_level(leaf));
    *out_editor = (struct btree_editor){.leaf = leaf, .slot = run->slot,
                                        .count_before = node_count(leaf),
                                        .used_before = sdb__node_used(leaf)};
}

static void remove_deleted(struct btree_editor *e)
{
    if (!e->deleted) return;
    sdb__node_remove_slots(e->leaf, e->slot - e->deleted, e->slot);
    e->slot -= e->deleted;
    e->deleted = 0;
}

static INLINE bool is_next(const struct btree_editor *e, struct bytes key)
{
    const struct node n = e->leaf;
    const size_t prefix = node_prefix_size(n);

    if (e->slot >= node_count(n) || key.size <= prefix) return false;
    const struct bytes stored = node_suffix(n, e->slot);
    const struct bytes suffix = {key.data + prefix, key.size - prefix};

    return stored.size == suffix.size && get_u32(node_slot(n, e->slot)) == node_head(suffix) &&
           (suffix.size <= sizeof(uint32_t) || compare_keys(stored, suffix) == 0) &&
           compare_bytes(key.data, prefix, node_lower(n).data, prefix) == 0;
}

enum key_place { KEY_ELSEWHERE, KEY_ABSENT, KEY_PRESENT };

static APART enum key_place search_leaf(struct btree_editor *e, struct bytes key)
{
    bool is_found;

    remove_deleted(e);
    if (!sdb__btree_holds(e->leaf, key, false)) return KEY_ELSEWHERE;
    e->slot = sdb__node_search(e->leaf, key, &is_found);
    return is_found ? KEY_PRESENT : KEY_ABSENT;
}

/* Moves to the key's slot, if it belongs into the leaf. */
static INLINE enum key_place move_to_key(struct btree_editor *e, struct bytes key)
{
    if (key.size > btree_key_most(e->leaf.size)) return KEY_ELSEWHERE;
    return is_next(e, key) ? KEY_PRESENT : search_leaf(e, key);
}

bool sdb__btree_edit_put(struct btree_editor *e, struct bytes key, struct bytes value)
{
    const struct node n = e->leaf;
    enum node_kind kind;

    if (key.size + value.size >= n.size / 4) return false;
    remove_deleted(e);
    const enum key_place place = move_to_key(e, key);

    if (place == KEY_ELSEWHERE) return false;
    if (place == KEY_ABSENT) {
        if (sdb__node_room(n) <
            NODE_SLOT + key.size - node_prefix_size(n) + NODE_VALUE_HEAD + value.size)
            return false;
        sdb__node_insert(n, e->slot++, key, NODE_INLINE, value);
        return true;
    }
    const struct bytes old = node_payload(n, e->slot, &kind);

    if (kind != NODE_INLINE || (value.size > old.size && sdb__node_room(n) < value.size - old.size))
        return false;
    if (value.size != old.size) sdb__node_replace(n, e->slot, NODE_INLINE, value);
    else if (value.size) memcpy(n.data + (old.data - n.data), value.data, value.size);
    e->slot++;
    return true;
}

bool sdb__btree_edit_del(struct btree_editor *e, struct bytes key)
{
    const enum key_place place = move_to_key(e, key);
    enum node_kind kind;

    if (place != KEY_PRESENT) return place == KEY_ABSENT;
    (void)node_payload(e->leaf, e->slot, &kind);
    if (kind != NODE_INLINE) return false;
    e->slot++;
    e->deleted++;
    e->last_deleted = key;
    return true;
}

/* As in sdb__btree_del_run, a leaf that was sparse already is tried again when it has halved. */
static bool is_worth_merging(const struct btree_editor *e)
{
    const unsigned count = node_count(e->leaf);

    if (!e->last_deleted.data || sdb__node_used(e->leaf) >= e->leaf.size / 4) return false;
    if (e->used_before >= e->leaf.size / 4 || count <= 1) return true;
    return count < e->count_before &&
           __builtin_clz(count - 1) != __builtin_clz(e->count_before - 1);
}

void sdb__btree_edit_end(struct btree_editor *e, struct btree_run *run)
{
    const struct btree *tree = run->tree;

    remove_deleted(e);
    run->slot = e->slot;
    if (run->leaf.id == tree->root || !is_worth_merging(e)) return;
    sdb__btree_run_end(run);
    (void)!sdb__btree_merge(tree, e->last_deleted, 0); /* a failure only leaves room unused */
}
