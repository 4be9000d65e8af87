/* SPDX-License-Identifier: Apache-2.0 */
/* btree_erase.c: scrubs nodes, and walks a tree and its layers in search of stale fences. */
#include "index/btree/btree_erase.h"

#include <sdb/kv.h>

#include "engine/base/status.h"
#include "engine/pager/pager_erase.h"
#include "index/btree/btree_inner.h"

enum { FILTER_PAGE = 2 };    /* the flag of a leaf whose free space holds a filter */
enum { RENEWALS_MAX = 1024 }; /* steps without progress; a sound tree needs a few for each level */

void sdb__node_scrub(const uint8_t *data, uint32_t page_size, uint8_t *to)
{
    const struct node n = {(uint8_t *)data, page_size};
    const size_t fences = node_fence_bytes(n);

    if (data[1] & FILTER_PAGE) {
        memcpy(to, data, page_size);
        return;
    }
    memset(to, 0, page_size);
    memcpy(to, data, NODE_HEADER + (size_t)node_count(n) * NODE_SLOT);
    memcpy(to + page_size - fences, data + page_size - fences, fences);
    for (unsigned i = 0; i < node_count(n); i++) {
        const struct bytes suffix = node_suffix(n, i);
        enum node_kind kind;
        const size_t rest = node_level(n) ? NODE_CHILD
                                          : NODE_VALUE_HEAD + node_payload(n, i, &kind).size;

        memcpy(to + (suffix.data - data), suffix.data, suffix.size + rest);
    }
}

/* ---- the walk ----------------------------------------------------------------------------- */

/* The tree itself, or one of its layers. */
struct layer_walk {
    uint64_t root;
    struct btree_span span;  /* without the prefixes of the layers above */
    struct buffer *position; /* the cells before it are done */
};

static size_t layer_key_max(const struct btree *tree)
{
    return btree_key_most(sdb__pager_page_size(tree->pager));
}

static struct bytes contents(const struct buffer *buffer)
{
    return (struct bytes){buffer->data, buffer->size};
}

/* Sets the position to the key of the cell that holds `key` or leads to it. */
static sdb_status move_to_cell(const struct btree *tree, const struct btree_erasure *e,
                               struct buffer *position, struct bytes key)
{
    const size_t max = layer_key_max(tree);

    TRY(sdb__buffer_reserve(e->allocator, position, max + 1));
    position->size = key.size > max ? max + 1 : key.size;
    if (key.size) memcpy(position->data, key.data, position->size);
    if (key.size > max) position->data[max] = 0;
    return SDB_OK;
}

/* True if `key` continues in the layer of the cell at the position. */
static bool enters_layer(const struct layer_walk *w, struct bytes key)
{
    return key.size >= w->position->size &&
           memcmp(key.data, w->position->data, w->position->size - 1) == 0;
}

static bool is_past_span(const struct layer_walk *w)
{
    return w->span.upper && compare_keys(contents(w->position), *w->span.upper) > 0;
}

/* What one look at the leaf of the position has found, in the order of precedence. */
struct leaf_finding {
    uint64_t layer; /* the root of its next layer, at whose cell the position now is; or 0 */
    bool is_stale, is_last;
};

static void find_next_layer(struct node leaf, const struct layer_walk *w, struct leaf_finding *out)
{
    uint8_t room[PART_ROOM];
    bool found;

    for (unsigned i = sdb__node_search(leaf, contents(w->position), &found); i < node_count(leaf);
         i++) {
        enum node_kind kind;
        const struct bytes payload = node_payload(leaf, i, &kind);

        if (kind != NODE_LAYER) continue;
        const struct bytes key = {room, sdb__node_key(leaf, i, room)};

        if (w->span.upper && compare_keys(key, *w->span.upper) > 0) return;
        memcpy(w->position->data, key.data, key.size);
        w->position->size = key.size;
        out->layer = get_u64(payload.data);
        return;
    }
}

static sdb_status erase_paddings(const struct btree *tree, struct node leaf)
{
    for (unsigned i = 0; i < node_count(leaf); i++) {
        enum node_kind kind;
        const struct bytes payload = node_payload(leaf, i, &kind);
        const struct btree_value value = cell_value(kind, payload);

        if (value.is_extent) TRY(sdb__pager_erase_padding(tree->pager, value.extent, value.size));
    }
    return SDB_OK;
}

/* If the leaf needs no more work, the position moves to the next one. */
static __attribute__((noinline)) sdb_status
examine_leaf(const struct btree *tree, const struct btree_erasure *e, const struct layer_walk *w,
             struct leaf_finding *out)
{
    sdb_status status = SDB_OK;
    struct page page;
    struct node leaf;

    if (e->checks_pages) TRY(sdb__btree_dirty_unscrubbed(tree, w->root, contents(w->position)));
    TRY(sdb__btree_descend(tree, w->root, contents(w->position), false, false, NULL, false, &page));
    leaf = node_of(tree, &page);
    *out = (struct leaf_finding){0, sdb__btree_has_stale_fence(leaf), node_is_last(leaf)};
    find_next_layer(leaf, w, out);
    if (!out->layer && !out->is_stale) {
        if (e->checks_pages) status = erase_paddings(tree, leaf);
        memcpy(w->position->data, node_upper(leaf).data, node_upper(leaf).size);
        w->position->size = node_upper(leaf).size;
    }
    unlatch(tree, &page, false);
    return status;
}

/* Removes the layer that e->path leads to, if it has no keys. */
static __attribute__((noinline)) sdb_status
drop_if_empty(const struct btree *tree, struct btree_erasure *e, uint64_t root)
{
    const unsigned depth = (unsigned)(e->path.size / layer_key_max(tree));
    struct page page;
    bool is_empty;

    TRY(sdb__btree_descend(tree, root, (struct bytes){NULL, 0}, false, false, NULL, false, &page));
    is_empty = node_count(node_of(tree, &page)) == 0 && node_is_last(node_of(tree, &page));
    unlatch(tree, &page, false);
    if (!is_empty) return SDB_OK;
    e->has_changed = true;
    TRY(sdb__buffer_append(e->allocator, &e->path, "", 1)); /* some key in that layer */
    TRY(sdb__btree_merge(tree, contents(&e->path), depth));
    return sdb__btree_drop_layer(tree, contents(&e->path), depth);
}

static sdb_status take_step(const struct btree *tree, struct btree_erasure *e,
                            const struct layer_walk *w);

/* Walks the layer of the cell at the position, and moves past that cell. */
static sdb_status erase_layer(const struct btree *tree, struct btree_erasure *e,
                              const struct layer_walk *above, uint64_t root)
{
    const size_t max = layer_key_max(tree), path_size = e->path.size;
    const struct btree_span *span = &above->span;
    struct buffer position = {0};
    struct layer_walk w = {.root = root, .position = &position};
    struct bytes upper;
    sdb_status status;

    if (path_size >= SDB_KEY_MAX)
        return FAIL(SDB_CORRUPT, "tree %u has too many layers: run sdb check", tree->id);
    if (enters_layer(above, span->lower))
        w.span.lower = (struct bytes){span->lower.data + max, span->lower.size - max};
    if (span->upper && enters_layer(above, *span->upper)) {
        upper = (struct bytes){span->upper->data + max, span->upper->size - max};
        w.span.upper = &upper;
    }
    TRY(sdb__buffer_append(e->allocator, &e->path, above->position->data, max));
    status = move_to_cell(tree, e, &position, w.span.lower);
    while (status == SDB_OK) status = take_step(tree, e, &w);
    sdb__buffer_done(e->allocator, &position);
    if (status == SDB_END) status = drop_if_empty(tree, e, root);
    e->path.size = path_size;
    above->position->data[max] = 1;
    return status;
}

static sdb_status take_step(const struct btree *tree, struct btree_erasure *e,
                            const struct layer_walk *w)
{
    for (unsigned i = 0; i < RENEWALS_MAX; i++) {
        struct leaf_finding found;

        TRY(examine_leaf(tree, e, w, &found));
        if (found.layer) return erase_layer(tree, e, w, found.layer);
        if (!found.is_stale) return found.is_last || is_past_span(w) ? SDB_END : SDB_OK;
        e->has_changed = true;
        const sdb_status status =
            sdb__btree_renew_fence(tree, w->root, contents(w->position), &e->is_torn);

        if (status != SDB_END) return status;
    }
    return FAIL(SDB_CORRUPT, "a separator of tree %u cannot be replaced: run sdb check", tree->id);
}

sdb_status sdb__btree_erase_step(const struct btree *tree, struct btree_erasure *e)
{
    const struct layer_walk top = {tree->root, e->span, &e->position};

    if (!e->has_begun) TRY(move_to_cell(tree, e, &e->position, e->span.lower));
    e->has_begun = true;
    e->has_changed |= e->checks_pages;
    return take_step(tree, e, &top);
}

void sdb__btree_erase_done(struct btree_erasure *e)
{
    sdb__buffer_done(e->allocator, &e->position);
    sdb__buffer_done(e->allocator, &e->path);
}
