/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_footprint.c: see btree_footprint.h.
 *
 * A merge makes a neighbor dirty and frees a page, so a deletion costs one page for each leaf. A
 * run of leaves that lose all their keys costs only its two neighbors.
 *
 * A put costs only what its cell grows by. A leaf without room for that is split, and the new
 * leaves are taken to be half full. Keys that ascend beyond the last one of a tree are *appended*,
 * and fill their leaves (choose_cut in btree_balance.c, and btree_append.c).
 */
#include "index/btree/btree_footprint.h"

#include <assert.h>
#include <string.h>

#include "engine/base/status.h"
#include "index/btree/node.h"

enum {
    LAYER_PAGES = 2,
    APPEND_PAGES = 3, /* the last leaf, the neighbor that it shifts cells to, and a new level */
    DEPTH_MAX = 64
};

struct touched_tree {
    uint64_t appended_bytes;
    size_t key_bytes_max, appended_cell_max;
    bool is_cut, is_cleared; /* by the deletion of a range, and of all keys */
    bool is_unordered;       /* the appended keys do not ascend, or some may be deleted again */
    size_t last_size;
    uint8_t last[]; /* the last appended key */
};

struct touched_page {
    const struct touched_tree *tree;
    uint64_t left; /* its neighbor under the same parent, or PAGE_NONE */
    uint64_t added_bytes;
    uint64_t reused_bytes; /* of replaced cells, which a deletion may have removed first */
    size_t room;
    unsigned deleted; /* so many keys at its start, in this order */
    bool may_split, is_emptied, has_deletions;
};

struct cell_change {
    struct bytes key;
    enum footprint_change kind;
    size_t payload_bytes;
    bool is_long; /* the key continues in a layer */
};

static struct touched_page *find_page(const struct btree_footprint *f, uint64_t id)
{
    return sdb_table_get(f->pages, (sdb_slice){&id, sizeof id});
}

static sdb_status touch_tree(struct btree_footprint *f, const struct btree *tree,
                             struct touched_tree **out_tree)
{
    const sdb_slice id = {&tree->id, sizeof tree->id};

    f->arena.allocator = f->allocator;
    if (!f->pages) TRY(sdb_table_new(f->allocator, &f->pages));
    if (!f->trees) TRY(sdb_table_new(f->allocator, &f->trees));
    *out_tree = sdb_table_get(f->trees, id);
    if (*out_tree) return SDB_OK;
    *out_tree = sdb__arena_alloc(
        &f->arena, sizeof **out_tree + btree_key_most(sdb__pager_page_size(tree->pager)));
    if (!*out_tree) return SDB_NOMEM;
    memset(*out_tree, 0, sizeof **out_tree);
    return sdb_table_put(f->trees, id, *out_tree, NULL);
}

static sdb_status touch_page(struct btree_footprint *f, const struct touched_tree *tree,
                             uint64_t id, uint64_t left, struct touched_page **out_page)
{
    *out_page = find_page(f, id);
    if (*out_page) return SDB_OK;
    *out_page = sdb__arena_alloc(&f->arena, sizeof **out_page);
    if (!*out_page) return SDB_NOMEM;
    **out_page = (struct touched_page){.tree = tree, .left = left};
    return sdb_table_put(f->pages, (sdb_slice){&id, sizeof id}, *out_page, NULL);
}

static size_t cell_size(const struct cell_change *change)
{
    return NODE_SLOT + change->key.size + NODE_VALUE_HEAD + change->payload_bytes;
}

static void change_beyond_end(struct touched_tree *tree, const struct cell_change *change)
{
    const struct bytes key = change->key, last = {tree->last, tree->last_size};
    const size_t bytes = cell_size(change);

    if (tree->appended_bytes && compare_keys(key, last) <= 0) tree->is_unordered = true;
    if (change->kind == FOOTPRINT_DELETE) return;
    tree->is_unordered |= change->is_long || change->kind == FOOTPRINT_EDIT;
    tree->appended_bytes += bytes;
    if (bytes > tree->appended_cell_max) tree->appended_cell_max = bytes;
    if (key.size) memcpy(tree->last, key.data, key.size);
    tree->last_size = key.size;
}

static size_t reusable_bytes(struct node leaf, unsigned slot, const struct cell_change *change)
{
    enum node_kind kind;
    const size_t old_bytes = node_payload(leaf, slot, &kind).size;

    if (change->kind == FOOTPRINT_EDIT || change->is_long) return 0;
    if (change->kind == FOOTPRINT_REPLACE || old_bytes >= change->payload_bytes)
        return cell_size(change);
    return cell_size(change) - (change->payload_bytes - old_bytes);
}

static void count_freed(struct btree_footprint *f, struct node leaf, unsigned slot,
                        const struct cell_change *change)
{
    enum node_kind kind;
    struct bytes payload = node_payload(leaf, slot, &kind);

    if (change->kind != FOOTPRINT_DELETE && change->kind != FOOTPRINT_PUT) return;
    (void)node_take_expiry(&kind, &payload);
    f->deleted_keys += change->kind == FOOTPRINT_DELETE;
    f->freed_bytes +=
        change->key.size + (kind == NODE_EXTENT ? get_u64(payload.data + 8) : payload.size);
}

static void change_leaf(struct btree_footprint *f, struct touched_tree *tree,
                        struct touched_page *page, struct node leaf,
                        const struct cell_change *change)
{
    bool is_found;
    const unsigned slot = sdb__node_search(leaf, change->key, &is_found);

    if (is_found) count_freed(f, leaf, slot, change);
    if (node_is_last(leaf) && slot == node_count(leaf)) {
        change_beyond_end(tree, change);
        page->may_split |= change->kind != FOOTPRINT_DELETE &&
                           tree->appended_bytes + page->added_bytes > page->room;
    } else if (change->kind == FOOTPRINT_DELETE) {
        page->has_deletions |= is_found;
        if (is_found && slot == page->deleted && !change->is_long)
            page->is_emptied = ++page->deleted == node_count(leaf);
    } else {
        const size_t reused = is_found && !tree->is_cut ? reusable_bytes(leaf, slot, change) : 0;

        page->reused_bytes += reused;
        page->added_bytes += cell_size(change) - reused;
        page->may_split |= change->kind == FOOTPRINT_EDIT;
    }
}

static sdb_status touch_path(struct btree_footprint *f, const struct btree *tree,
                             struct touched_tree *touched_tree, const struct cell_change *change)
{
    const uint32_t page_size = sdb__pager_page_size(tree->pager);
    uint64_t id = tree->root, left = PAGE_NONE;

    for (unsigned depth = 0; id != PAGE_NONE; depth++) {
        struct touched_page *touched;
        struct page page;

        if (depth == DEPTH_MAX) return FAIL(SDB_CORRUPT, "a tree of the database has a cycle");
        TRY(touch_page(f, touched_tree, id, left, &touched));
        TRY(sdb__pager_latch_shared(tree->pager, id, &page));
        const struct node node = {page.data, page_size};

        touched->room = sdb__node_room(node);
        if (node_level(node) == 0) {
            change_leaf(f, touched_tree, touched, node, change);
            id = PAGE_NONE;
        } else {
            const unsigned slot = sdb__node_route(node, change->key, false);

            /* Further separators come with further splits, whose cells pay for them. */
            touched->may_split |= change->kind != FOOTPRINT_DELETE &&
                                  touched->room < 2 * btree_key_most(page_size);
            left = slot ? node_child(node, slot - 1) : PAGE_NONE;
            id = node_child(node, slot);
        }
        sdb__pager_unlatch_shared(tree->pager, &page);
    }
    return SDB_OK;
}

sdb_status sdb__btree_footprint_add(struct btree_footprint *f, const struct btree *tree,
                                    struct bytes key, enum footprint_change change,
                                    size_t payload_bytes)
{
    const size_t key_max = btree_key_most(sdb__pager_page_size(tree->pager));
    struct cell_change cell = {key, change, payload_bytes, key.size > key_max};
    struct touched_tree *touched;

    TRY(touch_tree(f, tree, &touched));
    if (cell.is_long) {
        f->layer_pages += key.size / key_max * LAYER_PAGES;
        cell.key.size = key_max;
        cell.payload_bytes = NODE_CHILD;
    }
    if (cell.key.size > touched->key_bytes_max) touched->key_bytes_max = cell.key.size;
    if (tree->root != PAGE_NONE && !touched->is_cleared) return touch_path(f, tree, touched, &cell);
    change_beyond_end(touched, &cell);
    return SDB_OK;
}

sdb_status sdb__btree_footprint_cut(struct btree_footprint *f, const struct btree *tree,
                                    bool is_whole)
{
    struct touched_tree *touched;

    TRY(touch_tree(f, tree, &touched));
    touched->is_cut = true;
    touched->is_cleared |= is_whole;
    touched->is_unordered |= touched->appended_bytes > 0;
    return SDB_OK;
}

/* New leaves of so many bytes, and the inner nodes above them, which are at least half full. */
static uint64_t with_parents(const struct touched_tree *tree, uint64_t bytes, uint32_t page_size)
{
    const uint64_t fanout = page_size / 2 / (NODE_SLOT + tree->key_bytes_max + 1 + NODE_CHILD);

    assert(fanout > 1);
    return bytes + bytes / (fanout - 1);
}

/* A leaf is complete when the next cell does not fit beside its header and its two fences. */
static uint64_t appended_space(const struct touched_tree *tree, uint32_t page_size)
{
    const size_t unused = NODE_HEADER + 2 * tree->key_bytes_max + tree->appended_cell_max;
    const size_t filled =
        tree->is_unordered || unused > page_size / 2 ? page_size / 2 : page_size - unused;
    const uint64_t bytes = with_parents(tree, tree->appended_bytes * page_size / filled, page_size);

    return bytes + (tree->appended_bytes > filled ? (uint64_t)APPEND_PAGES * page_size : 0);
}

static uint64_t split_space(const struct touched_page *page, uint32_t page_size)
{
    const uint64_t bytes = page->added_bytes + (page->has_deletions ? page->reused_bytes : 0);

    if (!page->may_split && bytes <= page->room) return 0;
    return with_parents(page->tree, page_size + 2 * bytes, page_size);
}

static bool disappears(const struct touched_page *page)
{
    return page && page->is_emptied && !page->added_bytes && !page->reused_bytes;
}

struct footprint_bytes sdb__btree_footprint_bytes(const struct btree_footprint *f,
                                                  uint32_t page_size)
{
    struct footprint_bytes bytes = {.added = f->layer_pages * page_size};
    sdb_table_walk pages = {0}, trees = {0};
    sdb_slice key;
    void *value;

    while (f->pages && sdb_table_next(f->pages, &pages, &key, &value)) {
        const struct touched_page *page = value;

        if (!disappears(page)) bytes.rewritten += page_size;
        else if (!disappears(find_page(f, page->left))) bytes.rewritten += UINT64_C(2) * page_size;
        bytes.added += split_space(page, page_size);
    }
    while (f->trees && sdb_table_next(f->trees, &trees, &key, &value))
        bytes.added += appended_space(value, page_size);
    return bytes;
}

void sdb__btree_footprint_done(struct btree_footprint *f)
{
    sdb_table_free(f->trees);
    sdb_table_free(f->pages);
    sdb__arena_done(&f->arena);
}
