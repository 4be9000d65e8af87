/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_edit.c: inserts and deletes in one tree, copy-on-write.
 *
 * A node is copied to memory when it is first changed, and its key is deleted then. Its ancestors
 * have been copied before it. At the end, all copies are stored under new ids, children first.
 * Until then, the box that a parent has for a copy covers it, but may be too large.
 * A leaf that falls below a quarter of its capacity is dissolved and its entries are inserted
 * again (Guttman, 1984). An inner node is removed only when it is empty.
 */
#include "engine/base/status.h"
#include "index/geo/spatial/rtree_inner.h"

struct edit_node {
    struct rtree_node *node; /* with room for one entry above the capacity */
    struct edit_node *next;
    struct edit_node *children[]; /* of an inner node, by slot; NULL: not copied */
};

/* Copies `from`, or creates an empty node if that is NULL. */
static sdb_status new_node(struct rtree_editor *editor, const struct rtree_node *from,
                           unsigned level, struct edit_node **out)
{
    const struct rtree *tree = editor->io->tree;
    const sdb_allocator *a = tree->allocator;
    unsigned slots = tree->shape.capacity + 1;
    struct edit_node *edit =
        sdb__mem_zalloc(a, 1, sizeof *edit + (level ? slots : 0) * sizeof(struct edit_node *));

    if (!edit) return SDB_NOMEM;
    edit->next = editor->all;
    editor->all = edit;
    editor->changed++;
    edit->node = from ? sdb__rtree_node_copy(a, from, slots)
                      : sdb__rtree_node_new(a, rtree_columns(&tree->shape), level, slots);
    if (!edit->node) return SDB_NOMEM;
    *out = edit;
    return SDB_OK;
}

/* Makes sure that parent->children[slot] has been copied. */
static sdb_status copy_child(struct rtree_editor *editor, struct edit_node *parent, unsigned slot)
{
    uint64_t id = (uint64_t)parent->node->ids[slot];
    unsigned level = parent->node->level - 1u;
    struct rtree_pin pin;
    sdb_status status;

    if (parent->children[slot]) return SDB_OK;
    TRY(sdb__rtree_pin(editor->io, id, (int)level, &pin));
    status = new_node(editor, pin.node, level, &parent->children[slot]);
    sdb__rtree_unpin(editor->io->tree, &pin);
    return status == SDB_OK ? sdb__rtree_delete_node(editor->io, id) : status;
}

sdb_status sdb__rtree_editor_init(struct rtree_editor *editor, const struct rtree_io *io,
                                  const struct rtree_root *root)
{
    *editor = (struct rtree_editor){.io = io, .count = root->count};
    if (!root->count) return SDB_OK;
    TRY(new_node(editor, root->pin.node, root->pin.node->level, &editor->root));
    return root->id ? sdb__rtree_delete_node(io, root->id) : SDB_OK;
}

void sdb__rtree_editor_done(struct rtree_editor *editor)
{
    const struct rtree *tree = editor->io->tree;

    while (editor->all) {
        struct edit_node *edit = editor->all;

        editor->all = edit->next;
        sdb__mem_free(tree->allocator, edit->node);
        sdb__mem_free(tree->allocator, edit);
    }
    sdb__rtree_guard_done(&editor->guard);
    sdb__rtree_changes_done(tree, &editor->orphans);
}

static void copy_slot(struct edit_node *to, unsigned to_slot, const struct edit_node *from,
                      unsigned from_slot)
{
    int32_t box[RTREE_COLUMNS_MAX];

    rtree_node_get(from->node, from_slot, box);
    rtree_node_set(to->node, to_slot, box);
    to->node->ids[to_slot] = from->node->ids[from_slot];
    if (from->node->level) to->children[to_slot] = from->children[from_slot];
}

/* The last slot takes its place. */
static void remove_slot(struct edit_node *edit, unsigned slot)
{
    copy_slot(edit, slot, edit, --edit->node->count);
}

/* ---- inserting ---------------------------------------------------------------------------- */

static void set_child(struct edit_node *parent, unsigned slot, struct edit_node *child)
{
    sdb__rtree_node_summarize(child->node);
    rtree_node_set(parent->node, slot, child->node->box);
    parent->node->ids[slot] = 0;
    parent->children[slot] = child;
}

/* Splits parent->children[slot], which is overfull. */
static sdb_status split_child(struct rtree_editor *editor, struct edit_node *parent, unsigned slot)
{
    struct edit_node *full = parent->children[slot], *sibling;
    unsigned count = full->node->count, stay, kept = 0;
    bool moves[RTREE_SLOTS_MAX] = {0};
    uint8_t order[RTREE_SLOTS_MAX];

    TRY(new_node(editor, NULL, full->node->level, &sibling));
    stay = sdb__rtree_choose_split(&editor->io->tree->shape, full->node, order);
    for (unsigned i = stay; i < count; i++) moves[order[i]] = true;
    for (unsigned i = 0; i < count; i++) {
        if (moves[i]) copy_slot(sibling, sibling->node->count++, full, i);
        else copy_slot(full, kept++, full, i);
    }
    full->node->count = (uint16_t)kept;
    set_child(parent, slot, full);
    set_child(parent, parent->node->count++, sibling);
    return SDB_OK;
}

static sdb_status split_root(struct rtree_editor *editor)
{
    unsigned level = editor->root->node->level + 1u;
    struct edit_node *root;

    if (level == RTREE_HEIGHT_MAX)
        return FAIL(SDB_LIMIT, "an R-tree can have at most %d levels", RTREE_HEIGHT_MAX);
    TRY(new_node(editor, NULL, level, &root));
    root->children[root->node->count++] = editor->root;
    editor->root = root;
    return split_child(editor, root, 0);
}

sdb_status sdb__rtree_editor_insert(struct rtree_editor *editor, int64_t id, const int32_t *box)
{
    const struct rtree_shape *shape = &editor->io->tree->shape;
    struct edit_node *at, *parents[RTREE_HEIGHT_MAX];
    unsigned depth = 0, slots[RTREE_HEIGHT_MAX];

    if (!editor->root) TRY(new_node(editor, NULL, 0, &editor->root));
    for (at = editor->root; at->node->level; depth++) {
        unsigned slot = sdb__rtree_choose_subtree(shape, at->node, box);
        int32_t grown[RTREE_COLUMNS_MAX] = {0};

        TRY(copy_child(editor, at, slot));
        rtree_node_get(at->node, slot, grown);
        if (!rtree_box_covers(grown, box, at->node->columns)) {
            rtree_box_extend(grown, box, at->node->columns);
            rtree_node_set(at->node, slot, grown);
        }
        parents[depth] = at;
        slots[depth] = slot;
        at = at->children[slot];
    }
    rtree_node_append(at->node, id, box);
    editor->count++;
    editor->has_inserted = true;
    for (; at->node->count > shape->capacity; at = parents[depth]) {
        if (!depth--) return split_root(editor);
        TRY(split_child(editor, parents[depth], slots[depth]));
    }
    return SDB_OK;
}

/* ---- deleting ----------------------------------------------------------------------------- */

/* The nodes from the root down to the one being visited. */
struct path {
    struct edit_node *nodes[RTREE_HEIGHT_MAX]; /* by level; NULL: not copied */
    unsigned slots[RTREE_HEIGHT_MAX];          /* by level: the child that was taken */
};

struct deletion {
    struct rtree_editor *editor;
    const struct rtree_node *tombstones;
    struct rtree_mask missing;   /* those whose entries have not been found yet */
    struct rtree_filter parents; /* accepts the subtrees that may hold one */
    struct path path;
};

/* Copies the nodes of the path down to the leaf. */
static sdb_status copy_path(struct deletion *d)
{
    for (unsigned level = d->editor->root->node->level; level; level--) {
        struct edit_node *parent = d->path.nodes[level];

        TRY(copy_child(d->editor, parent, d->path.slots[level]));
        d->path.nodes[level - 1] = parent->children[d->path.slots[level]];
    }
    return SDB_OK;
}

static sdb_status delete_in_leaf(struct deletion *d, const struct rtree_node *leaf,
                                 struct rtree_mask candidates)
{
    unsigned at;

    if (!d->path.nodes[0] &&
        (d->tombstones->max_id < leaf->min_id || d->tombstones->min_id > leaf->max_id))
        return SDB_OK;
    while (rtree_mask_take(&candidates, &at)) {
        int slot = rtree_leaf_find(leaf, d->tombstones->ids[at]);

        if (slot < 0) continue;
        if (!d->path.nodes[0]) TRY(copy_path(d));
        remove_slot(d->path.nodes[0], (unsigned)slot);
        leaf = d->path.nodes[0]->node;
        rtree_mask_clear(&d->missing, at);
        d->editor->count--;
    }
    return SDB_OK;
}

/* Removes a copied child that is empty, or is an underfull leaf with siblings. */
static sdb_status condense(struct rtree_editor *editor, struct edit_node *parent, unsigned slot)
{
    const struct rtree *tree = editor->io->tree;
    const struct rtree_node *child = parent->children[slot]->node;
    int32_t box[RTREE_COLUMNS_MAX];

    if (child->count &&
        (child->level || child->count >= tree->shape.capacity / 4 || parent->node->count == 1))
        return SDB_OK;
    TRY(sdb__rtree_changes_reserve(tree, &editor->orphans, editor->orphans.count + child->count));
    for (unsigned i = 0; i < child->count; i++) {
        rtree_node_get(child, i, box);
        rtree_changes_add(&tree->shape, &editor->orphans, false, child->ids[i], box);
    }
    editor->count -= child->count;
    remove_slot(parent, slot);
    return SDB_OK;
}

/* The missing tombstones that lie within the box of a slot. */
static struct rtree_mask candidates_for(const struct deletion *d, const struct rtree_node *node,
                                        unsigned slot)
{
    int32_t box[RTREE_COLUMNS_MAX];
    struct rtree_filter within;
    struct rtree_mask mask;

    rtree_node_get(node, slot, box);
    sdb__rtree_filter_all(&within);
    sdb__rtree_filter_within(&within, box, node->columns);
    sdb__rtree_match(d->tombstones, &within, &mask);
    for (unsigned w = 0; w < RTREE_SLOTS_MAX / 64; w++) mask.words[w] &= d->missing.words[w];
    return mask;
}

static sdb_status delete_below(struct deletion *d, const struct rtree_node *node,
                               struct rtree_mask candidates);

static sdb_status delete_in_child(struct deletion *d, const struct rtree_node *node, unsigned slot,
                                  struct rtree_mask candidates)
{
    const struct rtree_io *io = d->editor->io;
    struct edit_node *parent = d->path.nodes[node->level];
    struct edit_node *child = parent ? parent->children[slot] : NULL;
    uint64_t id = (uint64_t)node->ids[slot];
    struct rtree_pin pin;
    sdb_status status;

    d->path.slots[node->level] = slot;
    d->path.nodes[node->level - 1] = child;
    if (child) return delete_below(d, child->node, candidates);
    if (node->level > 1) TRY(sdb__rtree_guard_visit(io->tree, &d->editor->guard, id));
    TRY(sdb__rtree_pin(io, id, node->level - 1, &pin));
    status = delete_below(d, pin.node, candidates);
    sdb__rtree_unpin(io->tree, &pin);
    return status;
}

/* Slots are visited from the last, so removing one moves only a slot that is done. */
static sdb_status delete_below(struct deletion *d, const struct rtree_node *node,
                               struct rtree_mask candidates)
{
    struct rtree_mask touched;

    if (!node->level) return delete_in_leaf(d, node, candidates);
    sdb__rtree_match(node, &d->parents, &touched);
    for (unsigned slot = node->count; slot-- && !rtree_mask_is_empty(&d->missing);) {
        if (!rtree_mask_has(&touched, slot)) continue;
        candidates = candidates_for(d, node, slot);
        if (rtree_mask_is_empty(&candidates)) continue;
        TRY(delete_in_child(d, node, slot, candidates));
        if (d->path.nodes[node->level - 1])
            TRY(condense(d->editor, d->path.nodes[node->level], slot));
    }
    return SDB_OK;
}

/* Removes a root that is empty or has a single child. */
static sdb_status shrink(struct rtree_editor *editor)
{
    while (editor->root->node->level && editor->root->node->count == 1) {
        TRY(copy_child(editor, editor->root, 0));
        editor->root = editor->root->children[0];
    }
    if (!editor->root->node->count) editor->root = NULL;
    return SDB_OK;
}

sdb_status sdb__rtree_editor_delete(struct rtree_editor *editor,
                                    const struct rtree_node *tombstones)
{
    const struct rtree *tree = editor->io->tree;
    struct deletion d = {.editor = editor, .tombstones = tombstones};

    sdb__rtree_filter_all(&d.parents);
    sdb__rtree_match(tombstones, &d.parents, &d.missing);
    sdb__rtree_filter_intersects(&d.parents, tombstones->box, tombstones->columns);
    sdb__rtree_guard_done(&editor->guard);
    if (editor->root) {
        d.path.nodes[editor->root->node->level] = editor->root;
        TRY(delete_below(&d, editor->root->node, d.missing));
        TRY(shrink(editor));
    }
    if (!rtree_mask_is_empty(&d.missing))
        return sdb__rtree_corrupt(tree, "a deleted entry does not exist");
    while (editor->orphans.count) {
        const struct rtree_entry *orphan =
            rtree_entry_at(&tree->shape, editor->orphans.entries, --editor->orphans.count);

        TRY(sdb__rtree_editor_insert(editor, orphan->id, orphan->box));
    }
    return SDB_OK;
}

sdb_status sdb__rtree_editor_take_leaf(struct rtree_editor *editor,
                                       const struct rtree_node **out_leaf)
{
    struct edit_node *at = editor->root, *fork = NULL; /* the lowest ancestor that keeps a child */

    for (; at->node->level; at = at->children[at->node->count - 1]) {
        TRY(copy_child(editor, at, at->node->count - 1u));
        if (at->node->count > 1) fork = at;
    }
    if (fork) fork->node->count--;
    else editor->root = NULL;
    editor->count -= at->node->count;
    *out_leaf = at->node;
    return SDB_OK;
}

/* ---- storing ------------------------------------------------------------------------------ */

static sdb_status store(const struct rtree_editor *editor, struct edit_node *edit, uint64_t *out_id)
{
    struct rtree_node *node = edit->node;

    for (unsigned slot = 0; node->level && slot < node->count; slot++) {
        uint64_t id;

        if (!edit->children[slot]) continue;
        TRY(store(editor, edit->children[slot], &id));
        node->ids[slot] = (int64_t)id;
        rtree_node_set(node, slot, edit->children[slot]->node->box);
    }
    if (editor->has_inserted) sdb__hilbert_sort_node(&editor->io->tree->shape, node);
    return sdb__rtree_put_node(editor->io, node, out_id);
}

sdb_status sdb__rtree_editor_finish(struct rtree_editor *editor, struct rtree_root *out)
{
    *out = (struct rtree_root){.count = editor->count};
    if (!editor->root != !editor->count || editor->count > INT64_MAX)
        return sdb__rtree_corrupt(editor->io->tree, "a tree has the wrong number of entries");
    return editor->root ? store(editor, editor->root, &out->id) : SDB_OK;
}
