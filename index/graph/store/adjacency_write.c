/* SPDX-License-Identifier: Apache-2.0 */
/*
 * adjacency_write.c: writes deltas, and folds them into blocks.
 *
 * A delta's sequence number exceeds that of every delta of its entry that the writer sees, so a
 * step never deletes the key that a user is writing. Two writers of one entry conflict on the
 * edge's record, which orders their deltas.
 *
 * Folding starts when there are enough deltas to pay for rewriting blocks, and makes one pass over
 * both directions. Each fold rewrites one block with its deltas, splitting it evenly if it has
 * grown, and joining it with the next one if it has become small.
 */
#include "index/graph/store/adjacency.h"
#include "index/kv/core/above.h"

#define FOLD_DELTAS_MIN TUNABLE("graph_fold_deltas_min", 2048, 4)

enum {
    FOLD_DELTAS_PER_BLOCK = 8, /* a pass starts at this average, if that is more */
    FOLD_DELTAS_MAX = 4096,    /* in one fold */
    SURVEY_RATIO = 32,         /* reading so many deltas costs about as much as one search */
    DELTA_COST = 64            /* as bytes of a step's budget */
};

size_t sdb__adjacency_block_bytes(const struct graph *graph)
{
    enum { BLOCK_BYTES_MAX = 960, LONGER_KEY = 8 };
    const size_t chunk = sdb__model_chunk_size(graph->keyspace) - LONGER_KEY;

    return chunk < BLOCK_BYTES_MAX ? chunk : BLOCK_BYTES_MAX;
}

sdb_status sdb__adjacency_put_block(struct graph *graph, sdb_graph_direction direction,
                                    const struct adjacency_entry *entries, size_t count,
                                    uint64_t key_suffix)
{
    struct short_key key;

    TRY(sdb__block_encode(graph->allocator, entries, count, &graph->value));
    entry_key(&key, PREFIX_BLOCK + direction, &entries[count - 1]);
    key_add_number(&key, key_suffix);
    return sdb_put(graph->txn, graph->keyspace, key_slice(&key), buffer_slice(&graph->value));
}

/* ---- deltas ------------------------------------------------------------------------------- */

static sdb_status note_delta(void *context, sdb_slice key, sdb_slice value)
{
    struct graph *graph = context;
    struct adjacency_key delta;

    (void)value;
    TRY(sdb__adjacency_read_key(graph, key, *(const uint8_t *)key.data, &delta));
    if (delta.entry.edge > graph->highest_delta_edge) graph->highest_delta_edge = delta.entry.edge;
    return SDB_OK;
}

/*
 * Looking for an entry's earlier deltas makes the transaction keep its writes sorted, which is most
 * of the cost of a new edge. One that writes many reads all deltas once instead, and then knows
 * that higher edge ids have none. A bulk load hides deltas that a rollback could bring back.
 */
static sdb_status survey_deltas(struct graph *graph)
{
    sdb_status status = SDB_OK;
    unsigned saved;

    if (graph->has_surveyed || graph->has_loaded ||
        graph->deltas_written < graph->shared->fold_threshold / SURVEY_RATIO)
        return SDB_OK;
    saved = sdb__model_untracked_begin(graph->txn);
    for (unsigned d = SDB_GRAPH_OUT; d <= SDB_GRAPH_IN && status == SDB_OK; d++)
        status = sdb__graph_each(graph->txn, graph->keyspace, PREFIX_DELTA + d, NULL, note_delta,
                                 graph);
    sdb__model_untracked_end(graph->txn, saved);
    graph->has_surveyed = status == SDB_OK;
    return status;
}

/* The next even sequence number of an entry. */
static sdb_status next_sequence(struct graph *graph, unsigned prefix,
                                const struct adjacency_entry *entry, uint64_t *out)
{
    struct adjacency_key found;
    sdb_cursor *cursor = NULL;
    struct short_key key;
    sdb_slice stored;
    sdb_status status;

    entry_key(&key, prefix, entry);
    status = sdb__adjacency_move(graph, &cursor, &key, &stored, NULL);
    while (status == SDB_OK &&
           (status = sdb__adjacency_read_key(graph, stored, prefix, &found)) == SDB_OK &&
           !entry_compare(&found.entry, entry)) {
        *out = (found.sequence | 1) + 1;
        status = sdb__adjacency_move(graph, &cursor, NULL, &stored, NULL);
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__adjacency_change(struct graph *graph, const struct graph_edge *edge, bool present)
{
    bool has_no_deltas;

    TRY(survey_deltas(graph));
    has_no_deltas = graph->has_surveyed && edge->id > graph->highest_delta_edge;
    if (edge->id > graph->highest_delta_edge) graph->highest_delta_edge = edge->id;
    graph->deltas = DELTAS_SOME;
    for (sdb_graph_direction d = SDB_GRAPH_OUT; d <= SDB_GRAPH_IN; d++) {
        const struct adjacency_entry entry = entry_of_edge(edge, d);
        struct short_key key;
        uint64_t sequence = 0;

        if (!has_no_deltas) TRY(next_sequence(graph, PREFIX_DELTA + d, &entry, &sequence));
        entry_key(&key, PREFIX_DELTA + d, &entry);
        key_add_number(&key, sequence + !present);
        graph->deltas_written++;
        TRY(sdb_put(graph->txn, graph->keyspace, key_slice(&key), (sdb_slice){NULL, 0}));
        link_lock_key(&key, entry.node, entry.edge);
        TRY(sdb__model_lock_key(graph->txn, graph->keyspace, key_slice(&key)));
    }
    return SDB_OK;
}

/* ---- folding ------------------------------------------------------------------------------ */

struct fold {
    struct graph *graph;
    sdb_cursor *blocks, *deltas;
    sdb_graph_direction direction;
    struct entry_array stored, merged;
    size_t bytes, delta_count; /* of this step */
};

/* Appends a block's entries to fold->stored, and deletes it. */
static sdb_status take_block(struct fold *fold, sdb_slice key, sdb_slice value)
{
    struct graph *graph = fold->graph;
    struct entry_array *stored = &fold->stored;
    struct adjacency_block block;
    struct adjacency_key ignored;

    TRY(sdb__adjacency_read_key(graph, key, PREFIX_BLOCK + fold->direction, &ignored));
    TRY(sdb__adjacency_parse(graph, value, &block));
    TRY(entries_reserve(graph, stored, block.count));
    stored->count += sdb__block_decode(&block, 0, 0, &last_entry, block.count,
                                       stored->items + stored->count);
    return sdb__del_known(graph->txn, graph->keyspace, key);
}

/*
 * Takes the block that `entry` belongs in, and the next one if it is small. *out_last is the last
 * entry whose deltas belong to them.
 */
static sdb_status take_blocks(struct fold *fold, const struct adjacency_entry *entry,
                              struct adjacency_entry *out_last)
{
    struct graph *graph = fold->graph;
    const unsigned prefix = PREFIX_BLOCK + fold->direction;
    struct short_key target;
    sdb_slice key, value;
    sdb_status status;

    fold->stored.count = 0;
    *out_last = last_entry;
    entry_key(&target, prefix, entry);
    status = sdb__adjacency_move(graph, &fold->blocks, &target, &key, &value);
    if (status == SDB_OK) status = take_block(fold, key, value);
    if (status == SDB_END) { /* it lies after the last block, which is extended */
        status = sdb_cursor_seek_back(fold->blocks, key_slice(&target), &key, &value);
        if (status == SDB_OK) status = take_block(fold, key, value);
        return status == SDB_END ? SDB_OK : status;
    }
    if (status == SDB_OK && value.size < sdb__adjacency_block_bytes(graph) / 4) {
        status = sdb__adjacency_move(graph, &fold->blocks, NULL, &key, &value);
        if (status == SDB_OK) status = take_block(fold, key, value);
    }
    if (status == SDB_OK) *out_last = fold->stored.items[fold->stored.count - 1];
    return status == SDB_END ? SDB_OK : status;
}

/* Applies and deletes the deltas from `start` up to `last`. */
static sdb_status merge_deltas(struct fold *fold, const struct short_key *start,
                               const struct adjacency_entry *last)
{
    struct graph *graph = fold->graph;
    const struct entry_array *stored = &fold->stored;
    struct entry_array *merged = &fold->merged;
    struct adjacency_key delta;
    size_t at = 0, taken = 0;
    sdb_slice key;
    sdb_status status = sdb__adjacency_move(graph, &fold->deltas, start, &key, NULL);

    merged->count = 0;
    TRY(entries_reserve(graph, merged, stored->count + FOLD_DELTAS_MAX));
    /* An entry's remaining deltas may be left behind: they are later, so they still decide. */
    for (; status == SDB_OK && taken < FOLD_DELTAS_MAX; taken++) {
        status = sdb__adjacency_read_key(graph, key, PREFIX_DELTA + fold->direction, &delta);
        if (status != SDB_OK || entry_compare(&delta.entry, last) > 0) break;
        while (at < stored->count && entry_compare(&stored->items[at], &delta.entry) <= 0)
            merged->items[merged->count++] = stored->items[at++];
        if (merged->count && !entry_compare(&merged->items[merged->count - 1], &delta.entry))
            merged->count--;
        if (delta.sequence % 2 == 0) merged->items[merged->count++] = delta.entry;
        TRY(sdb__del_known(graph->txn, graph->keyspace, key));
        status = sdb__adjacency_move(graph, &fold->deltas, NULL, &key, NULL);
    }
    if (status < SDB_OK) return status;
    if (!taken) return sdb__graph_corrupt(graph, "an adjacency block does not match its key");
    while (at < stored->count) merged->items[merged->count++] = stored->items[at++];
    fold->delta_count += taken;
    return SDB_OK;
}

static sdb_status write_blocks(struct fold *fold)
{
    struct graph *graph = fold->graph;
    const size_t bytes = sdb__adjacency_block_bytes(graph);
    const struct adjacency_entry *entries = fold->merged.items;

    for (size_t left = fold->merged.count; left;) {
        size_t count = sdb__block_fit(entries, left, bytes);

        if (count < left && left < 2 * count) count = (left + 1) / 2;
        TRY(sdb__adjacency_put_block(graph, fold->direction, entries, count, 0));
        fold->bytes += graph->value.size;
        entries += count;
        left -= count;
    }
    return SDB_OK;
}

/* Folds the first delta at or after *position, with others of its block. SDB_END: there is none. */
static sdb_status fold_next(struct fold *fold, struct short_key *position)
{
    struct adjacency_entry last;
    struct adjacency_key delta;
    sdb_slice key;

    TRY(sdb__adjacency_move(fold->graph, &fold->deltas, position, &key, NULL));
    fold->direction = *(const uint8_t *)key.data == PREFIX_DELTA ? SDB_GRAPH_OUT : SDB_GRAPH_IN;
    TRY(sdb__adjacency_read_key(fold->graph, key, PREFIX_DELTA + fold->direction, &delta));
    entry_key(position, PREFIX_DELTA + fold->direction, &delta.entry);
    TRY(take_blocks(fold, &delta.entry, &last));
    TRY(merge_deltas(fold, position, &last));
    return write_blocks(fold);
}

uint64_t sdb__adjacency_fold_threshold(sdb_keyspace *keyspace)
{
    const uint64_t deltas =
        2 * sdb__graph_estimate_keys(keyspace, PREFIX_BLOCK) * FOLD_DELTAS_PER_BLOCK;

    return deltas > FOLD_DELTAS_MIN ? deltas : FOLD_DELTAS_MIN;
}

/* If the commit of a step fails, the next pass finds its deltas. */
sdb_status sdb__adjacency_fold(struct graph *graph, enum model_backlog *out_backlog)
{
    struct graph_shared *shared = graph->shared;
    struct fold fold = {.graph = graph};
    sdb_status status = SDB_OK;

    *out_backlog = MODEL_IDLE;
    if (!shared->is_folding) {
        if (shared->deltas < shared->fold_threshold) return SDB_OK;
        shared->deltas = 0;
        shared->is_folding = true;
        key_init(&shared->fold_position, PREFIX_DELTA);
    }
    TRY(sdb__graph_begin_write(graph));
    while (status == SDB_OK && fold.bytes + fold.delta_count * DELTA_COST < MODEL_STEP_BYTES)
        status = fold_next(&fold, &shared->fold_position);
    sdb_cursor_close(fold.blocks);
    sdb_cursor_close(fold.deltas);
    sdb__mem_free(graph->allocator, fold.stored.items);
    sdb__mem_free(graph->allocator, fold.merged.items);
    if (status == SDB_END) {
        shared->is_folding = false;
        shared->fold_threshold = sdb__adjacency_fold_threshold(graph->keyspace);
    }
    if (shared->is_folding || shared->deltas >= shared->fold_threshold)
        *out_backlog = MODEL_DUE;
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__graph_compact(sdb_db *db, sdb_keyspace *keyspace)
{
    struct graph *graph;
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    status = sdb__graph_attach(txn, keyspace, &graph);
    if (status == SDB_OK) graph->shared->deltas = UINT64_MAX / 2; /* starts a new pass */
    sdb_txn_abort(txn);
    return status == SDB_OK ? sdb__model_maintain(keyspace, 0) : status;
}
