/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_build.c
 *
 * Idea: a node is made when it is known where it ends: then its fences tell what its keys have in
 *   common, and it is written once. Until then its cells wait beside it, in order. A node that is
 *   made is a cell of the level above.
 *
 *     level 1   waiting:  "" → 7, d → 9                       ← the next: g → 12
 *     level 0   made: 7 [a b c)d, 9 [d e f)g   waiting: g h i
 *
 * Invariants: I1 what waits of a level fits a node, but for its last cell. I2 fences are as a split
 *   would have made them: the shortest keys that part the leaves.
 * Costs: two copies of an entry, some 50 ns. Memory: a node for each level of each open layer.
 * Source: bulk loading as in Graefe, Modern B-Tree Techniques 2011, here with fences.
 * Not here: pages (engine/pager/bulk.c).
 */
#include "index/btree/btree_build.h"

#include <assert.h>
#include <string.h>

#include "engine/base/status.h"
#include "engine/pager/uncached.h"
#include "index/btree/btree_inner.h"

enum { BUILD_LEVELS = 16 }; /* more than 2^32 pages can need, with a dozen cells a node */

/* A cell that waits for its node. */
struct cell {
    uint32_t at; /* of the key in level.bytes; the payload is behind it */
    uint16_t key_size, payload_size;
    enum node_kind kind;
};

/* What the next node of one level is made of. */
struct level {
    struct buffer lower; /* its fence */
    struct buffer bytes;
    struct cell *cells;
    size_t count, capacity;
    size_t need;         /* of the cells and their slots, if keys had nothing in common */
    bool has_node;       /* it is not the first */
};

/* A tree that is being made. */
struct build_layer {
    struct level levels[BUILD_LEVELS];
};

static uint32_t page_size(const struct btree_build *b)
{
    return sdb__pager_page_size(b->bulk->pager);
}

static struct bytes view(const struct buffer *buffer)
{
    return (struct bytes){buffer->data, buffer->size};
}

static struct bytes key_of(const struct level *level, size_t i)
{
    return (struct bytes){level->bytes.data + level->cells[i].at, level->cells[i].key_size};
}

/* Bytes of a cell and its slot. */
static size_t need_of(const struct cell *cell, unsigned l)
{
    return (size_t)NODE_SLOT + cell->key_size + cell->payload_size + (l ? 0u : NODE_VALUE_HEAD);
}

/* ---- nodes -------------------------------------------------------------------------------- */

static sdb_status add_cell(struct btree_build *b, struct build_layer *layer, unsigned l,
                           struct bytes key, enum node_kind kind, struct bytes payload);

/* Forgets the first `count` cells of a level. */
static void pass_cells(struct level *level, size_t count)
{
    size_t from = count < level->count ? level->cells[count].at : level->bytes.size;

    level->count -= count;
    level->bytes.size -= from;
    if (!level->count) return;
    memmove(level->bytes.data, level->bytes.data + from, level->bytes.size);
    memmove(level->cells, level->cells + count, level->count * sizeof *level->cells);
    for (size_t i = 0; i < level->count; i++) level->cells[i].at -= (uint32_t)from;
}

/*
 * Makes a node of the first `count` cells, which ends at *upper (NULL: the last of its level), and
 * a cell of it in the level above, unless it is alone: then it is *out_root.
 */
static sdb_status make_node(struct btree_build *b, struct build_layer *layer, unsigned l,
                            size_t count, const struct bytes *upper, uint64_t *out_root)
{
    struct level *level = &layer->levels[l];
    uint8_t child[NODE_CHILD];
    struct page page;
    struct node n;

    TRY(sdb__bulk_page(b->bulk, &page));
    n = (struct node){page.data, page_size(b)};
    sdb__node_init(n, l, b->id, page.id, view(&level->lower), upper);
    for (size_t i = 0; i < count; i++) {
        const struct cell *cell = &level->cells[i];
        struct bytes key = key_of(level, i), payload = {key.data + key.size, cell->payload_size};

        sdb__node_insert(n, (unsigned)i, key, cell->kind, payload);
        level->need -= need_of(cell, l);
    }
    if (!upper && !level->has_node) {
        *out_root = page.id;
        return SDB_OK;
    }
    put_u64(child, page.id);
    TRY(add_cell(b, layer, l + 1, view(&level->lower), NODE_INLINE,
                 (struct bytes){child, sizeof child}));
    level->has_node = true;
    level->lower.size = 0;
    if (upper)
        TRY(sdb__buffer_append(b->allocator, &level->lower, upper->data, upper->size));
    pass_cells(level, count);
    return SDB_OK;
}

/* Makes a node of as many cells as fit, and leaves at least one. */
static sdb_status make_full_node(struct btree_build *b, struct build_layer *layer, unsigned l)
{
    struct level *level = &layer->levels[l];
    struct bytes lower = view(&level->lower), upper;
    size_t count = level->count, need = level->need, fences;

    do {
        need -= need_of(&level->cells[--count], l);
        assert(count);
        upper = key_of(level, count);
        if (l == 0) upper.size = separator_size(key_of(level, count - 1), upper);
        fences = lower.size + upper.size;
    } while (NODE_HEADER + fences + need - count * common_size(lower, upper) > page_size(b));
    return make_node(b, layer, l, count, &upper, NULL);
}

/* Can the cells of a level be a node, whatever comes behind them? */
static bool is_too_much(const struct btree_build *b, const struct level *level)
{
    struct bytes lower = view(&level->lower);
    size_t need = NODE_HEADER + lower.size + level->need;

    /* what both fences begin with, all between them does */
    return need > page_size(b) &&
           need - level->count * common_size(lower, key_of(level, level->count - 1)) >
               page_size(b);
}

static sdb_status add_cell(struct btree_build *b, struct build_layer *layer, unsigned l,
                           struct bytes key, enum node_kind kind, struct bytes payload)
{
    struct level *level = &layer->levels[l];
    struct cell *cell;

    assert(l < BUILD_LEVELS);
    TRY(sdb__mem_reserve(b->allocator, &level->cells, &level->capacity, level->count + 1,
                         sizeof *level->cells));
    cell = &level->cells[level->count];
    *cell = (struct cell){(uint32_t)level->bytes.size, (uint16_t)key.size,
                          (uint16_t)payload.size, kind};
    TRY(sdb__buffer_append(b->allocator, &level->bytes, key.data, key.size));
    TRY(sdb__buffer_append(b->allocator, &level->bytes, payload.data, payload.size));
    level->count++;
    level->need += need_of(cell, l);
    return is_too_much(b, level) ? make_full_node(b, layer, l) : SDB_OK;
}

/* ---- layers ------------------------------------------------------------------------------- */

/* Begins another layer below those that are open. */
static sdb_status open_layer(struct btree_build *b)
{
    struct build_layer *layer;

    if (b->open == b->made) {
        TRY(sdb__mem_reserve(b->allocator, &b->layers, &b->capacity, b->made + 1,
                             sizeof *b->layers));
        b->layers[b->made++] = (struct build_layer){0};
    }
    layer = &b->layers[b->open++];
    for (unsigned l = 0; l < BUILD_LEVELS; l++) {
        struct level *level = &layer->levels[l];

        level->count = level->need = level->bytes.size = level->lower.size = 0;
        level->has_node = false;
    }
    return SDB_OK;
}

/* Ends the lowest open layer. Its last nodes have no upper fence, so keys stand there whole. */
static sdb_status close_layer(struct btree_build *b, uint64_t *out_root)
{
    struct build_layer *layer = &b->layers[b->open - 1];

    *out_root = PAGE_NONE;
    for (unsigned l = 0; *out_root == PAGE_NONE; l++) {
        struct level *level = &layer->levels[l];

        while (NODE_HEADER + level->lower.size + level->need > page_size(b))
            TRY(make_full_node(b, layer, l));
        TRY(make_node(b, layer, l, level->count, NULL, out_root));
    }
    b->open--;
    return SDB_OK;
}

/* Ends layers until `open` are left, and enters each in the one above. */
static sdb_status close_layers(struct btree_build *b, size_t open)
{
    size_t most = btree_key_most(page_size(b));
    uint8_t key[PART_ROOM], root[NODE_CHILD];
    uint64_t id;

    while (b->open > open) {
        TRY(close_layer(b, &id));
        put_u64(root, id);
        memcpy(key, b->last.data + (b->open - 1) * most, most);
        key[most] = 0;
        TRY(add_cell(b, &b->layers[b->open - 1], 0, (struct bytes){key, most + 1}, NODE_LAYER,
                     (struct bytes){root, sizeof root}));
        b->leads_on = true;
    }
    return SDB_OK;
}

/* ---- entries ------------------------------------------------------------------------------ */

sdb_status sdb__btree_build_add(struct btree_build *b, struct bytes key, enum node_kind kind,
                                struct bytes payload)
{
    size_t most = btree_key_most(page_size(b)), depth = layers_of(most, key), same = 0;

    if (b->open > 1) { /* how many of the open layers the key goes through as well */
        while (same < depth && same + 1 < b->open &&
               memcmp(b->last.data + same * most, key.data + same * most, most) == 0)
            same++;
        TRY(close_layers(b, same + 1));
    }
    while (b->open <= depth) TRY(open_layer(b));
    b->leads_on |= kind == NODE_EXTENT || (kind == NODE_EXPIRING && payload.data[0]);
    b->last.size = 0;
    TRY(sdb__buffer_append(b->allocator, &b->last, key.data, key.size));
    if (depth) key = (struct bytes){key.data + depth * most, key.size - depth * most};
    return add_cell(b, &b->layers[depth], 0, key, kind, payload);
}

sdb_status sdb__btree_build_end(struct btree_build *b, struct btree *out_tree)
{
    uint64_t root;

    if (b->open == 0) TRY(open_layer(b));
    TRY(close_layers(b, 1));
    TRY(close_layer(b, &root));
    *out_tree = (struct btree){.pager = b->bulk->pager, .root = root, .id = b->id,
                               .plain = !b->leads_on};
    b->leads_on = false;
    return SDB_OK;
}

sdb_status sdb__btree_build_into(struct btree_build *b, const struct btree *target)
{
    struct pager *pager = target->pager;
    struct btree built;
    struct page root;

    assert(target->id == b->id && !target->plain);
    TRY(sdb__btree_build_end(b, &built));
    TRY(sdb__bulk_write(b->bulk));
    TRY(sdb__bulk_adopt(b->bulk));
    TRY(sdb__pager_latch_exclusive(pager, target->root, &root));
    assert(!node_count(node_of(target, &root)));
    sdb_status status = sdb__pager_dirty(pager, &root);

    if (status == SDB_OK) status = sdb__pager_copy_page(pager, built.root, root.data);
    if (status == SDB_OK) put_u64(root.data + 24, root.id);
    sdb__pager_unlatch_exclusive(pager, &root);
    return status == SDB_OK ? sdb__pager_page_drop(pager, built.root) : status;
}

void sdb__btree_build_done(struct btree_build *b)
{
    for (size_t i = 0; i < b->made; i++)
        for (unsigned l = 0; l < BUILD_LEVELS; l++) {
            struct level *level = &b->layers[i].levels[l];

            sdb__buffer_done(b->allocator, &level->lower);
            sdb__buffer_done(b->allocator, &level->bytes);
            sdb__mem_free(b->allocator, level->cells);
        }
    sdb__mem_free(b->allocator, b->layers);
    sdb__buffer_done(b->allocator, &b->last);
    *b = (struct btree_build){.allocator = b->allocator, .bulk = b->bulk, .id = b->id};
}
