/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_repack.c: repacking, which moves cells to the left until pages are full.
 *
 * A *window* is up to REPACK_WINDOW neighbours with one parent. Each page of it takes all of the
 * next one if that fits; otherwise a leaf takes as many of its cells as fit. A window of leaves is
 * left alone unless it promises to shrink by a sixteenth, so a packed tree is only read.
 *
 *     before  │ab   │c    │def  │gh   │i    │        after  │abcde│fghi │
 *
 * A *round* goes through each level from left to right, top level first. Cells never cross from one
 * parent to another, so another round follows if parents have become sparse: it merges them, and
 * then the leaves that have become neighbours. After its rounds, a tree's layers (btree.h) are
 * repacked depth first.
 *
 * Invariants: I1 nothing is changed before all pages of the change are dirty and the result is
 *   known to fit. I2 pages that a named snapshot holds stay as they are: a copy would only add to
 *   the file.
 */
#include "index/btree/btree_repack.h"

#include <string.h>
#include <sdb/kv.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/btree/btree_inner.h"

enum { ROUNDS_MAX = 8, GAIN_SHARE = 16 };

static size_t key_max(const struct btree *tree)
{
    return btree_key_most(sdb__pager_page_size(tree->pager));
}

static struct bytes position_of(const struct btree_repack *r)
{
    return (struct bytes){r->position, r->position_size};
}

static void set_position(struct btree_repack *r, struct bytes key)
{
    memcpy(r->position, key.data, key.size);
    r->position_size = key.size;
}

/* Moves the position past a node. Returns false if that is the last one of its level. */
static bool move_past(struct btree_repack *r, struct node n)
{
    set_position(r, node_upper(n));
    return !node_is_last(n);
}

static void begin_phase(struct btree_repack *r, enum repack_phase phase)
{
    r->phase = phase;
    r->position_size = 0;
}

/* The path has one byte after the prefixes of its layers, so that it leads into the last one. */
static struct bytes path_of(const struct btree *tree, const struct btree_repack *r)
{
    if (r->depth == 0) return (struct bytes){r->position, 0};
    return (struct bytes){r->path.data, r->depth * key_max(tree) + 1};
}

/*
 * Latches the node at `level` that covers the position, or the root if that is lower. SDB_NOTFOUND:
 * the layer has been deleted.
 */
static sdb_status latch_node(const struct btree *tree, const struct btree_repack *r, unsigned level,
                             struct page *out_page)
{
    uint8_t room[PART_ROOM];
    struct part part = {.rest = path_of(tree, r), .room = room};

    TRY(sdb__btree_enter(tree, &part, r->depth, out_page));
    while (node_level(node_of(tree, out_page)) > level) {
        const unsigned slot = sdb__node_route(node_of(tree, out_page), position_of(r), false);
        struct page child;
        const sdb_status status = sdb__btree_latch_child(tree, out_page, slot, &child);

        unlatch(tree, out_page, true);
        TRY(status);
        *out_page = child;
    }
    return SDB_OK;
}

/* The first slot from `slot` on that leads to a layer; the number of cells if there is none. */
static unsigned find_layer_cell(struct node leaf, unsigned slot)
{
    enum node_kind kind = NODE_INLINE;

    for (; slot < node_count(leaf); slot++) {
        (void)node_payload(leaf, slot, &kind);
        if (kind == NODE_LAYER) break;
    }
    return slot;
}

/* ---- a window ------------------------------------------------------------------------------- */

struct window {
    struct page parent;
    unsigned slot, count;
};

/* Lists the pages that are not in memory, unless the last step did. True: there are some. */
static bool wants_pages(const struct btree *tree, struct btree_repack *r, const struct window *w)
{
    const bool has_asked = r->wanted_count > 0;

    r->wanted_count = 0;
    for (unsigned i = 0; !has_asked && i < w->count; i++) {
        const uint64_t id = node_child(node_of(tree, &w->parent), w->slot + i);

        if (!sdb__pager_is_here(tree->pager, id)) r->wanted[r->wanted_count++] = id;
    }
    return r->wanted_count > 0;
}

/* Decides whether to pack a window, and notes if its leaves lead to layers. */
static sdb_status survey(const struct btree *tree, struct btree_repack *r, const struct window *w,
                         bool *out_worthwhile)
{
    size_t used = 0, capacity = 0, cells = 0, needed;
    bool is_held = false;

    for (unsigned i = 0; i < w->count; i++) {
        struct page page;
        struct node n;

        TRY(sdb__btree_latch_child(tree, &w->parent, w->slot + i, &page));
        n = node_of(tree, &page);
        used += sdb__node_used(n);
        capacity += sdb__node_used(n) + sdb__node_room(n);
        cells += node_count(n);
        if (r->level == 0 && find_layer_cell(n, 0) < node_count(n)) r->has_layers = true;
        unlatch(tree, &page, true);
        is_held = is_held || sdb__pager_is_held(tree->pager, page.id);
    }
    capacity /= w->count;
    capacity -= used / (cells + 1) / 2; /* on average half a cell is left over */
    needed = used / capacity + 1;
    *out_worthwhile = !is_held && needed < w->count &&
                      (r->level > 0 || (w->count - needed) * GAIN_SHARE >= w->count);
    return SDB_OK;
}

/*
 * Moves all of `right` into `left`, which is in `slot` of the parent, and frees it. SDB_END: it
 * does not fit, and is still latched. Otherwise `right` is unlatched.
 */
static sdb_status absorb(const struct btree *tree, const struct page *parent, unsigned slot,
                         const struct page *left, const struct page *right, uint8_t *memory)
{
    const struct page *const changed[] = {parent, left, right};
    const struct node l = node_of(tree, left), r = node_of(tree, right);
    const struct bytes upper = node_upper(r);
    const struct node both = {memory, l.size};
    const unsigned lost = MUTANT(repack_loses_a_cell) && node_level(r) == 0 && node_count(r) > 0;

    sdb__node_init(both, node_level(l), tree->id, left->id, node_lower(l),
                   node_is_last(r) ? NULL : &upper);
    if (!sdb__node_copy(both, l, 0, node_count(l)) || !sdb__node_copy(both, r, lost, node_count(r)))
        return SDB_END;
    for (size_t i = 0; i < sizeof changed / sizeof changed[0]; i++) {
        const sdb_status status = sdb__pager_dirty(tree->pager, changed[i]);

        if (status == SDB_OK) continue;
        unlatch(tree, right, true);
        return status;
    }
    TRY(sdb__pager_page_free(tree->pager, right));
    memcpy(l.data, both.data, l.size);
    sdb__node_remove(node_of(tree, parent), slot + 1);
    return SDB_OK;
}

/* Fills *left from its right neighbour. If that remains, it becomes *left in the next slot. */
static sdb_status fill_from_right(const struct btree *tree, struct btree_repack *r,
                                  struct window *w, struct page *left)
{
    struct page right;
    uint8_t *scratch;
    sdb_status status;

    /* The survey has checked the fences of both, so they are different pages. */
    TRY(sdb__btree_latch_child(tree, &w->parent, w->slot + 1, &right));
    scratch = sdb__pager_scratch_take(tree->pager);
    if (!scratch) {
        unlatch(tree, &right, true);
        return SDB_NOMEM;
    }
    status = absorb(tree, &w->parent, w->slot, left, &right, scratch);
    sdb__pager_scratch_return(tree->pager, scratch);
    if (status == SDB_OK) *(r->level ? &r->has_merged_inner : &r->has_merged_leaves) = true;
    if (status != SDB_END) return status;
    status = SDB_OK;
    if (r->level == 0) status = sdb__btree_shift(tree, &w->parent, w->slot, left, &right, false);
    unlatch(tree, left, true);
    *left = right;
    w->slot++;
    r->changed_pages++;
    return status;
}

/* Packs the window if that is worthwhile, and leaves w->slot at its last page. */
static sdb_status pack_window(const struct btree *tree, struct btree_repack *r, struct window *w)
{
    sdb_status status = SDB_OK;
    struct page left;
    bool worthwhile;

    TRY(survey(tree, r, w, &worthwhile));
    if (!worthwhile) {
        w->slot += w->count - 1;
        return SDB_OK;
    }
    r->changed_pages++;
    TRY(sdb__btree_latch_child(tree, &w->parent, w->slot, &left));
    for (unsigned i = 1; i < w->count && status == SDB_OK; i++)
        status = fill_from_right(tree, r, w, &left);
    unlatch(tree, &left, true);
    return status;
}

/* ---- phases --------------------------------------------------------------------------------- */

static void end_level(struct btree_repack *r)
{
    if (r->level > 1 || (r->level == 1 && (r->round == 1 || r->has_merged_inner))) {
        r->level--;
        begin_phase(r, REPACK_LEVEL);
    } else if ((r->has_merged_inner || r->has_merged_leaves) && r->round < ROUNDS_MAX) {
        begin_phase(r, REPACK_BEGIN_ROUND);
    } else {
        begin_phase(r, REPACK_FIND_LAYER);
    }
}

/* Handles the window at the position. The next one begins with its last page. */
static sdb_status step_in_parent(const struct btree *tree, struct btree_repack *r, struct window *w)
{
    const struct node parent = node_of(tree, &w->parent);

    if (node_level(parent) <= r->level) { /* deletes have made the tree lower */
        begin_phase(r, REPACK_BEGIN_ROUND);
        return SDB_OK;
    }
    w->slot = sdb__node_route(parent, position_of(r), false);
    w->count = node_count(parent) - w->slot;
    if (w->count > REPACK_WINDOW) w->count = REPACK_WINDOW;
    if (wants_pages(tree, r, w)) return SDB_OK;
    TRY(pack_window(tree, r, w));
    if (w->slot + 1 < node_count(parent))
        r->position_size = sdb__node_key(parent, w->slot, r->position);
    else if (!move_past(r, parent))
        end_level(r);
    return SDB_OK;
}

static sdb_status step_in_level(const struct btree *tree, struct btree_repack *r)
{
    struct window w;
    sdb_status status;

    TRY(latch_node(tree, r, r->level + 1, &w.parent));
    status = step_in_parent(tree, r, &w);
    unlatch(tree, &w.parent, true);
    return status;
}

static sdb_status begin_round(const struct btree *tree, struct btree_repack *r)
{
    struct page root;
    unsigned level, count;

    TRY(latch_node(tree, r, UINT8_MAX, &root));
    level = node_level(node_of(tree, &root));
    count = node_count(node_of(tree, &root));
    unlatch(tree, &root, true);
    if (level > 0 && count == 1) { /* the root takes its only child's place */
        r->changed_pages++;
        return sdb__btree_merge(tree, path_of(tree, r), r->depth);
    }
    r->round++;
    r->has_merged_inner = r->has_merged_leaves = false;
    r->level = level ? level - 1 : 0;
    if (level == 0) r->has_layers = true; /* it may: the search will tell */
    begin_phase(r, level ? REPACK_LEVEL : REPACK_FIND_LAYER);
    return SDB_OK;
}

/* Goes on in the layer above, after the cell that leads to this one. SDB_END: there is none. */
static sdb_status leave_layer(const struct btree *tree, struct btree_repack *r)
{
    const size_t size = key_max(tree);

    if (r->depth == 0) return SDB_END;
    r->depth--;
    set_position(r, (struct bytes){r->path.data + r->depth * size, size});
    r->position[r->position_size++] = 1;
    r->phase = REPACK_FIND_LAYER;
    r->has_layers = true;
    return SDB_OK;
}

/* Enters the layer whose cell has the position as its key. */
static sdb_status enter_layer(const struct btree *tree, struct btree_repack *r)
{
    r->path.size = r->depth * key_max(tree);
    if (r->path.size > SDB_KEY_MAX)
        return FAIL(SDB_CORRUPT, "tree %u has a key longer than the maximum: run sdb check",
                    tree->id);
    TRY(sdb__buffer_append(r->allocator, &r->path, r->position, r->position_size));
    r->depth++;
    r->round = 0;
    r->has_layers = false;
    begin_phase(r, REPACK_BEGIN_ROUND);
    return SDB_OK;
}

/* Searches one leaf for the next layer. */
static sdb_status find_layer(const struct btree *tree, struct btree_repack *r)
{
    bool is_exact, is_found, has_more = false;
    struct page page;
    struct node leaf;
    unsigned slot;

    if (!r->has_layers) return leave_layer(tree, r);
    TRY(latch_node(tree, r, 0, &page));
    leaf = node_of(tree, &page);
    slot = find_layer_cell(leaf, sdb__node_search(leaf, position_of(r), &is_exact));
    is_found = slot < node_count(leaf);
    if (is_found)
        r->position_size = sdb__node_key(leaf, slot, r->position);
    else
        has_more = move_past(r, leaf);
    unlatch(tree, &page, true);
    if (is_found) return enter_layer(tree, r);
    return has_more ? SDB_OK : leave_layer(tree, r);
}

sdb_status sdb__btree_repack_step(const struct btree *tree, struct btree_repack *r)
{
    sdb_status status;

    if (r->phase != REPACK_LEVEL) r->wanted_count = 0;
    if (r->phase == REPACK_BEGIN_ROUND)
        status = begin_round(tree, r);
    else if (r->phase == REPACK_LEVEL)
        status = step_in_level(tree, r);
    else
        status = find_layer(tree, r);
    return status == SDB_NOTFOUND ? leave_layer(tree, r) : status;
}

void sdb__btree_repack_done(struct btree_repack *r)
{
    sdb__buffer_done(r->allocator, &r->path);
}
