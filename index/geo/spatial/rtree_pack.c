/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_pack.c: packed trees, built bottom-up from entries in Hilbert order.
 *
 * Source: Kamel and Faloutsos, "On packing R-trees", 1993.
 * Costs: 16 bytes an entry for the sort, and one unfinished node for each level.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/geo/spatial/rtree_inner.h"

sdb_status sdb__rtree_changes_reserve(const struct rtree *tree, struct rtree_changes *changes,
                                      size_t need)
{
    size_t capacity = changes->capacity ? 2 * changes->capacity : RTREE_INLINE_MAX;
    void *grown;

    if (need <= changes->capacity) return SDB_OK;
    if (capacity > tree->buffer_limit && need <= tree->buffer_limit) capacity = tree->buffer_limit;
    if (capacity < need) capacity = need;
    grown = sdb__mem_resize(tree->allocator, changes->entries,
                            capacity * rtree_entry_size(&tree->shape));
    if (!grown) return SDB_NOMEM;
    changes->entries = grown;
    grown = sdb__mem_resize(tree->allocator, changes->is_delete, capacity * sizeof(bool));
    if (!grown) return SDB_NOMEM;
    changes->is_delete = grown;
    changes->capacity = capacity;
    return SDB_OK;
}

void sdb__rtree_changes_done(const struct rtree *tree, struct rtree_changes *changes)
{
    sdb__mem_free(tree->allocator, changes->entries);
    sdb__mem_free(tree->allocator, changes->is_delete);
    *changes = (struct rtree_changes){0};
}

/* ---- the packer --------------------------------------------------------------------------- */

static sdb_status append(struct rtree_packer *packer, unsigned level, int64_t id,
                         const int32_t *box);

/* Stores the unfinished node of a level, and enters it in the level above. */
static sdb_status finish_node(struct rtree_packer *packer, unsigned level)
{
    struct rtree_node *node = packer->levels[level];
    uint64_t id;

    TRY(sdb__rtree_put_node(packer->io, node, &id));
    node->count = 0;
    return append(packer, level + 1, (int64_t)id, node->box);
}

/* With at least 4 entries a node, RTREE_HEIGHT_MAX levels hold 2^64 entries. */
static sdb_status append(struct rtree_packer *packer, unsigned level, int64_t id,
                         const int32_t *box)
{
    const struct rtree *tree = packer->io->tree;

    if (level == packer->height) {
        packer->levels[level] = sdb__rtree_node_new(tree->allocator, rtree_columns(&tree->shape),
                                                    level, tree->shape.capacity);
        if (!packer->levels[level]) return SDB_NOMEM;
        packer->height++;
    }
    if (packer->levels[level]->count == tree->shape.capacity) TRY(finish_node(packer, level));
    rtree_node_append(packer->levels[level], id, box);
    return SDB_OK;
}

sdb_status sdb__rtree_packer_add(struct rtree_packer *packer, const struct rtree_entry *entry)
{
    packer->count++;
    return append(packer, 0, entry->id, entry->box);
}

sdb_status sdb__rtree_packer_finish(struct rtree_packer *packer, struct rtree_root *out)
{
    *out = (struct rtree_root){.count = packer->count};
    if (!packer->count) return SDB_OK;
    if (packer->height == 1 && packer->count <= RTREE_INLINE_MAX) {
        out->pin.node = packer->levels[--packer->height];
        sdb__rtree_node_summarize(out->pin.node);
        return SDB_OK;
    }
    for (unsigned level = 0; level + 1 < packer->height; level++) TRY(finish_node(packer, level));
    return sdb__rtree_put_node(packer->io, packer->levels[packer->height - 1], &out->id);
}

void sdb__rtree_packer_done(struct rtree_packer *packer)
{
    while (packer->height)
        sdb__mem_free(packer->io->tree->allocator, packer->levels[--packer->height]);
}

/* ---- runs --------------------------------------------------------------------------------- */

/* Packs the changes whose indexes are in `items`. */
static sdb_status pack_tree(const struct rtree_io *io, const struct rtree_changes *changes,
                            uint64_t *items, uint64_t *scratch, size_t count,
                            struct rtree_root *out)
{
    enum { PREFETCH_DISTANCE = 16 };
    const struct rtree_shape *shape = &io->tree->shape;
    struct rtree_packer packer = {.io = io};
    sdb_status status = SDB_OK;

    if (count > shape->capacity) sdb__hilbert_sort(shape, changes->entries, items, scratch, count);
    for (size_t i = 0; status == SDB_OK && i < count; i++) {
        if (i + PREFETCH_DISTANCE < count)
            __builtin_prefetch(
                rtree_entry_at(shape, changes->entries, (uint32_t)items[i + PREFETCH_DISTANCE]));
        status = sdb__rtree_packer_add(&packer,
                                       rtree_entry_at(shape, changes->entries, (uint32_t)items[i]));
    }
    if (status == SDB_OK) status = sdb__rtree_packer_finish(&packer, out);
    sdb__rtree_packer_done(&packer);
    return status;
}

/*
 * The changes of one id alternate, so a delete cancels the insert before it, if there is one.
 * Sets is_cancelled[] of both. `table` has 2 * changes->count places.
 */
static void cancel_pairs(const struct rtree_shape *shape, const struct rtree_changes *changes,
                         uint32_t *table, uint64_t *is_cancelled)
{
    uint64_t places = 2 * changes->count;

    memset(table, 0, places * sizeof *table);
    for (uint32_t i = 0; i < changes->count; i++) {
        int64_t id = rtree_entry_at(shape, changes->entries, i)->id;
        uint64_t at = ((uint64_t)id * UINT64_C(0x9e3779b97f4a7c15) >> 32) * places >> 32;

        while (table[at] && rtree_entry_at(shape, changes->entries, table[at] - 1)->id != id)
            if (++at == places) at = 0;
        if (table[at] && changes->is_delete[i] && !changes->is_delete[table[at] - 1] &&
            !MUTANT(rtree_insert_outlives_its_delete))
            is_cancelled[i] = is_cancelled[table[at] - 1] = true;
        table[at] = i + 1; /* the latest change of that id */
    }
}

/*
 * Lists the indexes of the changes that remain: first the inserts, whose number is returned, then
 * *out_deletes deletes.
 */
static size_t list_net_changes(const struct rtree_shape *shape, const struct rtree_changes *changes,
                               uint64_t *items, uint64_t *scratch, size_t *out_deletes)
{
    size_t inserts = 0, deletes = 0;

    memset(items, 0, changes->count * sizeof *items);
    if (memchr(changes->is_delete, true, changes->count))
        cancel_pairs(shape, changes, (void *)scratch, items);
    for (size_t i = 0; i < changes->count; i++) {
        if (items[i]) continue;
        if (changes->is_delete[i]) memcpy(&scratch[deletes++], &(uint64_t){i}, sizeof *scratch);
        else items[inserts++] = i;
    }
    memcpy(items + inserts, scratch, deletes * sizeof *items);
    *out_deletes = deletes;
    return inserts;
}

sdb_status sdb__rtree_pack_run(const struct rtree_io *io, const struct rtree_changes *changes,
                               uint64_t id)
{
    const struct rtree *tree = io->tree;
    uint64_t *items = sdb__mem_alloc(tree->allocator, 2 * changes->count * sizeof *items);
    struct rtree_run run = {.id = id};
    size_t inserts, deletes;
    uint64_t *scratch;
    sdb_status status;

    if (!items) return SDB_NOMEM;
    scratch = items + changes->count;
    inserts = list_net_changes(&tree->shape, changes, items, scratch, &deletes);
    status = pack_tree(io, changes, items, scratch, inserts, &run.entries);
    if (status == SDB_OK)
        status = pack_tree(io, changes, items + inserts, scratch, deletes, &run.tombstones);
    if (status == SDB_OK) status = sdb__rtree_put_run(io, &run);
    sdb__rtree_unpin(tree, &run.entries.pin);
    sdb__rtree_unpin(tree, &run.tombstones.pin);
    sdb__mem_free(tree->allocator, items);
    return status;
}
