/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_clone.c: a depth-first copy of a tree, in which each node gets a new id.
 *
 * A page is latched only while it is copied, so the source's writers do not wait. Each node must
 * have the fences that its parent's copy gives it. The leaves therefore cover every key exactly
 * once, whatever was split or merged in between. Unused bytes are zeroed in the copy.
 *
 * Costs: a read and a write of each page and extent; memory for one path, and for one extent.
 */
#include "index/btree/btree_clone.h"

#include <assert.h>
#include <string.h>

#include "engine/base/status.h"
#include "engine/pager/partial_map.h"
#include "engine/pager/uncached.h"
#include "index/btree/btree_erase.h"
#include "index/btree/btree_inner.h"

enum { CLONE_DEPTH_MAX = 128 }; /* of nodes, through all layers */

/* Where a node hangs. `parent.data` is NULL for the root of the tree or of a layer. */
struct clone_position {
    struct node parent;
    unsigned slot, depth;
};

static sdb_status clone_subtree(struct btree_clone *c, uint64_t *id, struct clone_position at);

static bool fits_position(struct node n, struct clone_position at)
{
    const struct node parent = at.parent;

    if (!parent.data) return node_is_last(n) && !node_lower(n).size;
    if (node_level(n) + 1 != node_level(parent) || !node_has_at(parent, at.slot, node_lower(n)))
        return false;
    if (at.slot + 1 < node_count(parent))
        return !node_is_last(n) && node_has_at(parent, at.slot + 1, node_upper(n));
    return node_is_last(n) == node_is_last(parent) &&
           (node_is_last(n) || compare_keys(node_upper(n), node_upper(parent)) == 0);
}

/* A page or extent that has been freed meanwhile reads as corrupt. */
static sdb_status end_if_corrupt(sdb_status status)
{
    return status == SDB_CORRUPT ? SDB_END : status;
}

static sdb_status read_source_node(struct btree_clone *c, uint64_t id, struct clone_position at,
                                   struct node n)
{
    if (at.depth == CLONE_DEPTH_MAX || !c->pages_left) return SDB_END;
    c->pages_left--;
    if (c->poll) TRY(c->poll(c, n.size));
    TRY(end_if_corrupt(sdb__pager_copy_page(c->source->pager, id, n.data)));
    return node_tree(n) == c->source->id && fits_position(n, at) ? SDB_OK : SDB_END;
}

static sdb_status clone_extent(struct btree_clone *c, uint64_t *id, uint64_t size)
{
    struct extent extent;

    if (c->poll) TRY(c->poll(c, size));
    TRY(end_if_corrupt(sdb__pager_extent_find(c->source->pager, *id, size, &extent)));
    TRY(sdb__buffer_reserve(c->allocator, &c->value, (size_t)size));
    TRY(end_if_corrupt(sdb__pager_extent_read(c->source->pager, &extent, c->value.data)));
    return sdb__bulk_extent(&c->bulk, c->value_packing, c->value.data, size, id);
}

/* Copies what the cells of a node refer to, and enters the new ids. */
static sdb_status clone_references(struct btree_clone *c, struct node n, unsigned depth)
{
    const unsigned count = node_count(n);

    if (!node_level(n) && (sdb__btree_has_stale_fence(n) || (depth && !count)))
        c->has_remains = true;
    for (unsigned i = 0; node_level(n) && i < count; i++) {
        uint64_t child = node_child(n, i);

        TRY(clone_subtree(c, &child, (struct clone_position){n, i, depth + 1}));
        sdb__node_set_child(n, i, child);
    }
    for (unsigned i = 0; !node_level(n) && i < count; i++) {
        enum node_kind kind;
        const struct bytes payload = node_payload(n, i, &kind);

        if (kind == NODE_INLINE) continue;
        if (kind == NODE_EXPIRING) return SDB_END; /* the target's catalog would have to know */
        uint64_t id = get_u64(payload.data);

        TRY(kind == NODE_EXTENT
                ? clone_extent(c, &id, get_u64(payload.data + 8))
                : clone_subtree(c, &id, (struct clone_position){.depth = depth + 1}));
        put_u64(n.data + (payload.data - n.data), id);
    }
    return SDB_OK;
}

static void write_target_node(const struct btree_clone *c, struct node n, struct page to)
{
    const size_t slots_end = NODE_HEADER + (size_t)node_count(n) * NODE_SLOT;
    const size_t heap = get_u32(n.data + 4), wasted = get_u32(n.data + 8);

    if (wasted) {
        sdb__node_scrub(n.data, n.size, to.data);
    } else {
        assert(slots_end <= heap && heap <= n.size);
        memcpy(to.data, n.data, n.size);
        memset(to.data + slots_end, 0, heap - slots_end);
    }
    put_u32(to.data + 20, c->target->id);
    put_u64(to.data + 24, to.id);
}

/* Replaces *id with that of the copy. */
static sdb_status clone_subtree(struct btree_clone *c, uint64_t *id, struct clone_position at)
{
    const uint32_t page_size = sdb__pager_page_size(c->source->pager);
    const struct node n = {sdb__mem_alloc(c->allocator, page_size), page_size};
    sdb_status status = n.data ? read_source_node(c, *id, at, n) : SDB_NOMEM;
    struct page page;

    if (status == SDB_OK) status = clone_references(c, n, at.depth);
    if (status == SDB_OK) status = sdb__bulk_page(&c->bulk, &page);
    if (status == SDB_OK) {
        write_target_node(c, n, page);
        *id = page.id;
    }
    sdb__mem_free(c->allocator, n.data);
    return status;
}

sdb_status sdb__btree_clone_write(struct btree_clone *c)
{
    const uint32_t page_size = sdb__pager_page_size(c->source->pager);

    assert(page_size == sdb__pager_page_size(c->target->pager));
    c->bulk.pager = c->target->pager;
    TRY(sdb__pager_load_map(c->source->pager));
    /* Each page takes at least a block. */
    c->pages_left = sdb__pager_content_bytes(c->source->pager) / SPACE_BLOCK;
    TRY(sdb__buffer_reserve(c->allocator, &c->root, page_size));
    const struct node root = {c->root.data, page_size};

    TRY(read_source_node(c, c->source->root, (struct clone_position){.depth = 0}, root));
    TRY(clone_references(c, root, 0));
    return sdb__bulk_write(&c->bulk);
}

sdb_status sdb__btree_clone_install(struct btree_clone *c)
{
    struct pager *pager = c->target->pager;
    const uint32_t page_size = sdb__pager_page_size(pager);
    struct page root;
    sdb_status status;

    TRY(sdb__pager_latch_exclusive(pager, c->target->root, &root));
    assert(!node_count((struct node){root.data, page_size}));
    status = sdb__pager_dirty(pager, &root);
    if (status == SDB_OK) status = sdb__bulk_adopt(&c->bulk);
    if (status == SDB_OK) write_target_node(c, (struct node){c->root.data, page_size}, root);
    sdb__pager_unlatch_exclusive(pager, &root);
    return status;
}

void sdb__btree_clone_done(struct btree_clone *c)
{
    if (c->bulk.pager) sdb__bulk_done(&c->bulk);
    sdb__buffer_done(c->allocator, &c->root);
    sdb__buffer_done(c->allocator, &c->value);
}
