/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_fold.c: maintenance, which merges small deltas and folds large ones into the main tree.
 *
 * Inserting scattered entries one at a time would rewrite a leaf for each. So deltas are first
 * merged into larger packed runs, like the levels of an LSM tree. Once they amount to 1/32 of the
 * main tree, the oldest ones are moved into it a leaf at a time. A packed run is in Hilbert order,
 * so each step changes one region of the main tree, and each changed leaf takes several entries.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/geo/spatial/rtree_inner.h"

enum {
    MERGE_ENTRIES_MAX = 64 * 1024,
    MERGE_RUNS_MAX = 4096,
    FOLD_RATIO = 32,
    FOLD_THRESHOLD_MAX = 256 * 1024, /* bounds the number of runs that a search reads */
    FOLD_RUNS_MAX = 16,              /* folded together */
    STEP_NODES = 256
};

/* ---- merging ------------------------------------------------------------------------------ */

/*
 * Finds the latest group [*out_first, *out_end) of `min_runs` or more. A group grows backwards
 * while the next run is not much larger, so an entry is merged a logarithmic number of times.
 */
static bool find_group(const struct rtree *tree, const struct rtree_view *view, uint64_t first_id,
                       size_t min_runs, size_t *out_first, size_t *out_end)
{
    for (size_t end = view->count, first; end; end = first < end ? first : end - 1) {
        uint64_t total = 0;

        for (first = end; first && end - first < MERGE_RUNS_MAX; first--) {
            const struct rtree_run *run = &view->runs[first - 1];
            uint64_t size = rtree_run_size(run);

            if (run->id < first_id || run->is_folding || total + size > MERGE_ENTRIES_MAX ||
                (total && size > 2 * total + tree->shape.capacity / 4))
                break;
            total += size;
        }
        if (end - first < min_runs) continue;
        *out_first = first;
        *out_end = end;
        return true;
    }
    return false;
}

/* Appends the entries of a tree to `changes`, and deletes its nodes. */
static sdb_status drain_tree(const struct rtree_io *io, const struct rtree_root *root,
                             bool is_delete, struct rtree_changes *changes)
{
    size_t end = changes->count + (size_t)root->count;
    int32_t box[RTREE_COLUMNS_MAX];
    const struct rtree_node *leaf;
    struct rtree_filter all;
    struct rtree_mask slots;
    struct rtree_walk walk;
    sdb_status status;

    if (!root->count) return SDB_OK;
    TRY(sdb__rtree_changes_reserve(io->tree, changes, end));
    sdb__rtree_filter_all(&all);
    sdb__rtree_walk_start(&walk, io, root, &all);
    walk.deletes = true;
    while ((status = sdb__rtree_walk_next(&walk, &leaf, &slots)) == SDB_OK &&
           changes->count + leaf->count <= end) {
        for (unsigned slot = 0; slot < leaf->count; slot++) {
            rtree_node_get(leaf, slot, box);
            rtree_changes_add(&io->tree->shape, changes, is_delete, leaf->ids[slot], box);
        }
    }
    sdb__rtree_walk_done(&walk);
    if (status < SDB_OK) return status;
    if (status == SDB_OK || changes->count != end)
        return sdb__rtree_corrupt(io->tree, "a tree has the wrong number of entries");
    return root->id ? sdb__rtree_delete_node(io, root->id) : SDB_OK;
}

static sdb_status merge_runs(const struct rtree_io *io, const struct rtree_run *runs, size_t count,
                             struct rtree_changes *changes)
{
    size_t kept = MUTANT(rtree_merge_keeps_last_id) ? count - 1 : 0;

    for (size_t i = 0; i < count; i++) {
        TRY(drain_tree(io, &runs[i].tombstones, true, changes));
        TRY(drain_tree(io, &runs[i].entries, false, changes));
        if (i != kept) TRY(sdb__rtree_put_run(io, &(struct rtree_run){.id = runs[i].id}));
    }
    return sdb__rtree_pack_run(io, changes, runs[kept].id);
}

sdb_status sdb__rtree_merge(const struct rtree_io *io, uint64_t first_id, size_t min_runs)
{
    struct rtree_changes changes = {0};
    sdb_status status = SDB_END;
    struct rtree_view *view;
    size_t first, end;

    TRY(sdb__rtree_view(io, &view));
    if (find_group(io->tree, view, first_id, min_runs, &first, &end))
        status = merge_runs(io, view->runs + first, end - first, &changes);
    sdb__rtree_changes_done(io->tree, &changes);
    sdb__rtree_view_release(io->tree, view);
    return status;
}

/* ---- folding ------------------------------------------------------------------------------ */

/* A view, divided into the main tree and the deltas. */
struct layers {
    struct rtree_root main;
    const struct rtree_run *deltas;
    size_t count;
};

static struct layers layers_of(const struct rtree_view *view)
{
    if (view->count && view->runs[0].id == RTREE_RUN_MAIN)
        return (struct layers){view->runs[0].entries, view->runs + 1, view->count - 1};
    return (struct layers){.deltas = view->runs, .count = view->count};
}

static bool is_fold_due(const struct rtree *tree, const struct layers *layers)
{
    uint64_t threshold = layers->main.count / FOLD_RATIO, pending = 0;

    if (!layers->count) return false;
    if (layers->deltas[0].is_folding || atomic_load(&tree->shared->fold_requests)) return true;
    for (size_t i = 0; i < layers->count; i++) pending += rtree_run_size(&layers->deltas[i]);
    return pending >= FOLD_THRESHOLD_MAX ||
           (pending >= threshold && pending >= UINT64_C(2) * tree->shape.capacity);
}

/* Makes the oldest delta the main tree. The former one is then folded into it. */
static sdb_status exchange_main(const struct rtree_io *io, const struct layers *layers)
{
    const struct rtree_run *delta = &layers->deltas[0];

    TRY(sdb__rtree_put_run(io, &(struct rtree_run){.id = delta->id}));
    TRY(sdb__rtree_put_run(io, &(struct rtree_run){.id = RTREE_RUN_MAIN,
                                                   .entries = delta->entries}));
    if (!layers->main.count) return SDB_OK;
    return sdb__rtree_put_run(io, &(struct rtree_run){.id = RTREE_RUN_FORMER_MAIN,
                                                      .is_folding = true, .entries = layers->main});
}

/* One step that moves either the tombstones of the oldest delta, or the entries of several. */
struct fold {
    const struct rtree_io *io;
    const struct layers *layers;
    bool moves_tombstones;
    struct rtree_editor main, sources[FOLD_RUNS_MAX];
    size_t count; /* of sources */
};

static const struct rtree_root *source_root(const struct fold *fold, size_t i)
{
    const struct rtree_run *run = &fold->layers->deltas[i];

    return fold->moves_tombstones ? &run->tombstones : &run->entries;
}

static sdb_status open_sources(struct fold *fold)
{
    const struct layers *layers = fold->layers;

    do {
        size_t i = fold->count++;

        TRY(sdb__rtree_editor_init(&fold->sources[i], fold->io, source_root(fold, i)));
    } while (!fold->moves_tombstones && fold->count < FOLD_RUNS_MAX &&
             fold->count < layers->count && !layers->deltas[fold->count].tombstones.count &&
             layers->deltas[fold->count].is_folding == layers->deltas[0].is_folding &&
             layers->deltas[fold->count].entries.count <= 2 * layers->main.count);
    return SDB_OK;
}

/* The source with the largest share left, so that all of them advance along the curve together. */
static struct rtree_editor *next_source(struct fold *fold)
{
    struct rtree_editor *best = NULL;
    double largest = -1;

    for (size_t i = 0; i < fold->count; i++) {
        double share = (double)fold->sources[i].count / (double)source_root(fold, i)->count;

        if (!fold->sources[i].root || share <= largest) continue;
        largest = share;
        best = &fold->sources[i];
    }
    return best;
}

static sdb_status move_leaves(struct fold *fold)
{
    int32_t box[RTREE_COLUMNS_MAX];
    struct rtree_editor *source;

    for (size_t leaves = 0; leaves < STEP_NODES && fold->main.changed < STEP_NODES &&
                            (source = next_source(fold)) != NULL; leaves++) {
        const struct rtree_node *leaf;

        TRY(sdb__rtree_editor_take_leaf(source, &leaf));
        if (fold->moves_tombstones) {
            TRY(sdb__rtree_editor_delete(&fold->main, leaf));
            continue;
        }
        for (unsigned slot = 0; slot < leaf->count; slot++) {
            rtree_node_get(leaf, slot, box);
            TRY(sdb__rtree_editor_insert(&fold->main, leaf->ids[slot], box));
        }
    }
    return SDB_OK;
}

static sdb_status run_fold(struct fold *fold)
{
    struct rtree_run run = {.id = RTREE_RUN_MAIN};

    TRY(sdb__rtree_editor_init(&fold->main, fold->io, &fold->layers->main));
    TRY(open_sources(fold));
    TRY(move_leaves(fold));
    TRY(sdb__rtree_editor_finish(&fold->main, &run.entries));
    TRY(sdb__rtree_put_run(fold->io, &run));
    for (size_t i = 0; i < fold->count; i++) {
        run = fold->layers->deltas[i];
        run.is_folding = true;
        TRY(sdb__rtree_editor_finish(&fold->sources[i],
                                     fold->moves_tombstones ? &run.tombstones : &run.entries));
        TRY(sdb__rtree_put_run(fold->io, &run));
    }
    return SDB_OK;
}

static sdb_status fold_some(const struct rtree_io *io, const struct layers *layers)
{
    const struct rtree_run *oldest = &layers->deltas[0];
    struct fold fold = {.io = io, .layers = layers,
                        .moves_tombstones = oldest->tombstones.count != 0};
    sdb_status status;

    if (!fold.moves_tombstones && oldest->entries.count > 2 * layers->main.count)
        return exchange_main(io, layers);
    status = run_fold(&fold);
    sdb__rtree_editor_done(&fold.main);
    for (size_t i = 0; i < fold.count; i++) sdb__rtree_editor_done(&fold.sources[i]);
    return status;
}

/* ---- steps -------------------------------------------------------------------------------- */

static sdb_status maintain(const struct rtree_io *io, enum model_backlog *out_backlog)
{
    struct rtree *tree = io->tree;
    struct rtree_view *view;
    struct layers layers;
    sdb_status status;
    bool has_merged;

    atomic_store(&tree->shared->new_runs, 0);
    status = sdb__rtree_merge(io, RTREE_FIRST_ID, RTREE_MERGE_RUNS / 4);
    if (status < SDB_OK) return status;
    has_merged = status == SDB_OK;
    TRY(sdb__rtree_view(io, &view));
    layers = layers_of(view);
    *out_backlog = has_merged && layers.count >= RTREE_MERGE_RUNS ? MODEL_DUE : MODEL_IDLE;
    status = SDB_OK;
    if (is_fold_due(tree, &layers)) {
        *out_backlog = MODEL_DUE;
        status = fold_some(io, &layers);
    }
    sdb__rtree_view_release(tree, view);
    return status;
}

sdb_status sdb__rtree_step(struct model *model, sdb_txn *txn, enum model_backlog *out_backlog)
{
    struct rtree_io io = {.txn = txn};
    struct rtree_shape shape;
    sdb_status status = sdb__rtree_read_shape(txn, model->keyspace, &shape);

    *out_backlog = MODEL_IDLE;
    if (status == SDB_NOTFOUND) return SDB_OK; /* its creation has not been committed */
    TRY(status);
    TRY(sdb__rtree_open(model->keyspace, &shape, &io.tree));
    io.tree->is_verified = true;
    status = maintain(&io, out_backlog);
    sdb__rtree_close(io.tree);
    return status;
}

static sdb_status fold_every_run(struct rtree_shared *shared, sdb_keyspace *keyspace)
{
    sdb_status status;

    atomic_fetch_add(&shared->fold_requests, 1);
    status = sdb__model_maintain(keyspace, 0);
    atomic_fetch_sub(&shared->fold_requests, 1);
    return status;
}

sdb_status sdb__rtree_fold_all(struct rtree *tree)
{
    return fold_every_run(tree->shared, tree->keyspace);
}

sdb_status sdb__rtree_purge(struct model *model)
{
    return fold_every_run(model->state, model->keyspace);
}

static sdb_status find_tombstones(const struct rtree_io *io)
{
    sdb_status status = SDB_END;
    struct rtree_view *view;

    TRY(sdb__rtree_view(io, &view));
    for (size_t i = 0; i < view->count; i++)
        if (view->runs[i].tombstones.count) status = SDB_OK;
    sdb__rtree_view_release(io->tree, view);
    return status;
}

sdb_status sdb__rtree_find_deleted(struct model *model, sdb_txn *txn)
{
    struct rtree_io io = {.txn = txn};
    struct rtree_shape shape;
    sdb_status status;

    TRY(sdb__rtree_read_shape(txn, model->keyspace, &shape));
    TRY(sdb__rtree_open(model->keyspace, &shape, &io.tree));
    status = find_tombstones(&io);
    sdb__rtree_close(io.tree);
    return status;
}
