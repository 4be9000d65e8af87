/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_footprint.c: see btree_footprint.h.
 *
 * A merge makes a neighbor dirty and frees a page, so a deletion costs one page for each leaf. A
 * run of leaves that lose all their keys costs only its two neighbors.
 */
#include "index/btree/btree_footprint.h"

#include "engine/base/status.h"
#include "index/btree/node.h"

enum { LAYER_PAGES = 2, DEPTH_MAX = 64 };

struct touched_page {
    uint64_t left;    /* its neighbor under the same parent, or PAGE_NONE */
    size_t added_bytes;
    unsigned deleted; /* so many keys at its start, in this order */
    bool may_split, is_emptied;
};

static struct touched_page *find_page(const struct btree_footprint *f, uint64_t id)
{
    return sdb_table_get(f->pages, (sdb_slice){&id, sizeof id});
}

static sdb_status touch(struct btree_footprint *f, uint64_t id, uint64_t left,
                        struct touched_page **out_page)
{
    if (!f->pages) {
        f->arena.allocator = f->allocator;
        TRY(sdb_table_new(f->allocator, &f->pages));
    }
    if ((*out_page = find_page(f, id)) != NULL) return SDB_OK;
    *out_page = sdb__arena_alloc(&f->arena, sizeof **out_page);
    if (!*out_page) return SDB_NOMEM;
    **out_page = (struct touched_page){.left = left};
    return sdb_table_put(f->pages, (sdb_slice){&id, sizeof id}, *out_page, NULL);
}

static void add_cell(struct touched_page *page, struct node node, size_t bytes)
{
    page->added_bytes += bytes;
    page->may_split |= page->added_bytes > sdb__node_room(node);
}

static void change_leaf(struct touched_page *page, struct node leaf, struct bytes key,
                        enum footprint_change change, size_t cell_bytes)
{
    bool is_found;
    const unsigned slot = sdb__node_search(leaf, key, &is_found);

    if (change == FOOTPRINT_PUT || (change == FOOTPRINT_REPLACE && !is_found))
        add_cell(page, leaf, cell_bytes);
    if (change == FOOTPRINT_DELETE && is_found && slot == page->deleted)
        page->is_emptied = ++page->deleted == node_count(leaf);
}

sdb_status sdb__btree_footprint_add(struct btree_footprint *f, const struct btree *tree,
                                    struct bytes key, enum footprint_change change,
                                    size_t cell_bytes)
{
    const uint32_t page_size = sdb__pager_page_size(tree->pager);
    const size_t key_max = btree_key_most(page_size);
    uint64_t id = tree->root, left = PAGE_NONE;

    if (key.size > key_max) {
        f->layer_pages += key.size / key_max * LAYER_PAGES;
        key.size = key_max;
        change = FOOTPRINT_PUT; /* the cell that leads to its layer may stay */
    }
    for (unsigned depth = 0; id != PAGE_NONE; depth++) {
        struct touched_page *touched;
        struct page page;

        if (depth == DEPTH_MAX) return FAIL(SDB_CORRUPT, "a tree of the database has a cycle");
        TRY(touch(f, id, left, &touched));
        TRY(sdb__pager_latch_shared(tree->pager, id, &page));
        const struct node node = {page.data, page_size};

        if (node_level(node) == 0) {
            change_leaf(touched, node, key, change, cell_bytes);
            id = PAGE_NONE;
        } else {
            const unsigned slot = sdb__node_route(node, key, false);

            /* Further separators come with further splits, whose cells pay for them. */
            if (change != FOOTPRINT_DELETE && !touched->added_bytes)
                add_cell(touched, node, 2 * key_max);
            left = slot ? node_child(node, slot - 1) : PAGE_NONE;
            id = node_child(node, slot);
        }
        sdb__pager_unlatch_shared(tree->pager, &page);
    }
    return SDB_OK;
}

static bool disappears(const struct touched_page *page)
{
    return page && page->is_emptied && !page->added_bytes;
}

struct footprint_pages sdb__btree_footprint_pages(const struct btree_footprint *f)
{
    struct footprint_pages pages = {.added = f->layer_pages};
    sdb_table_walk walk = {0};
    sdb_slice key;
    void *value;

    while (f->pages && sdb_table_next(f->pages, &walk, &key, &value)) {
        const struct touched_page *page = value;

        if (!disappears(page)) pages.rewritten++;
        else if (!disappears(find_page(f, page->left))) pages.rewritten += 2;
        pages.added += page->may_split;
    }
    return pages;
}

void sdb__btree_footprint_done(struct btree_footprint *f)
{
    sdb_table_free(f->pages);
    sdb__arena_done(&f->arena);
}
