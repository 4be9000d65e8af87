/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_node.c: reads and writes nodes.
 *
 * A node is one record, one key for each label, and its index entries. Deleting it writes its node
 * lock and guards its link locks. Adding an edge does the opposite (graph_edge.c), so the two
 * conflict in either order, while two transactions that add edges do not.
 */
#include <inttypes.h>

#include "engine/base/mutant.h"
#include "index/graph/store/adjacency.h"
#include "index/graph/store/graph_record.h"
#include "index/kv/core/above.h"

/* ---- reading ------------------------------------------------------------------------------ */

sdb_status sdb__graph_node_exists(struct graph *graph, uint64_t node)
{
    struct short_key key;

    if (node > GRAPH_ID_MAX) return SDB_NOTFOUND;
    if (node == graph->cached_node) return SDB_OK;
    graph->cached_node = GRAPH_NEW_ID;
    key_init_id(&key, PREFIX_NODE, node);
    TRY(sdb__graph_get(graph, key_slice(&key), &graph->node_record));
    graph->cached_node = node;
    return SDB_OK;
}

sdb_status sdb__graph_has_label(struct graph *graph, uint64_t node, uint32_t label, bool *out_has)
{
    sdb_slice record;

    TRY(sdb__graph_node_exists(graph, node));
    record = buffer_slice(&graph->node_record);
    return sdb__graph_skip_labels(graph, &record, label, out_has);
}

sdb_status sdb__graph_read_node(struct graph *graph, uint64_t node, struct arena *arena,
                                struct graph_node *out)
{
    TRY(sdb__graph_node_exists(graph, node));
    out->id = node;
    return sdb__graph_decode_node(graph, buffer_slice(&graph->node_record), arena, out);
}

sdb_status sdb__graph_node_property(struct graph *graph, uint64_t node, uint32_t key,
                                    struct arena *arena, sdb_graph_value *out)
{
    sdb_slice record;
    bool ignored;

    TRY(sdb__graph_node_exists(graph, node));
    record = buffer_slice(&graph->node_record);
    TRY(sdb__graph_skip_labels(graph, &record, 0, &ignored));
    return sdb__graph_decode_property(graph, record, key, arena, out);
}

size_t sdb__graph_read_bytes(const struct graph *graph, bool of_edge)
{
    return of_edge ? graph->edge_record.size : graph->node_record.size;
}

/* ---- writing ------------------------------------------------------------------------------ */

static sdb_status write_label(struct graph *graph, uint32_t label, uint64_t node, bool present)
{
    struct short_key key;

    label_key(&key, label, node);
    return present ? sdb_put(graph->txn, graph->keyspace, key_slice(&key), (sdb_slice){NULL, 0})
                   : sdb__del_known(graph->txn, graph->keyspace, key_slice(&key));
}

/* Writes or deletes the keys of the labels that `node` has and `other` lacks. */
static sdb_status write_labels(struct graph *graph, const struct graph_node *node,
                               const struct graph_node *other, bool present)
{
    const size_t other_count = other ? other->label_count : 0;

    for (size_t i = 0, j = 0; node && i < node->label_count; i++) {
        while (j < other_count && other->labels[j] < node->labels[i]) j++;
        if (j == other_count || other->labels[j] != node->labels[i])
            TRY(write_label(graph, node->labels[i], node->id, present));
    }
    return SDB_OK;
}

/* Changes node `id` from one sorted form to another. NULL stands for its absence. */
static sdb_status write_node(struct graph *graph, uint64_t id, const struct graph_node *before,
                             const struct graph_node *after)
{
    struct short_key key;

    if (after) TRY(sdb__graph_encode_node(graph, after));
    TRY(sdb__graph_update_indexes(graph, false, before, after));
    graph->cached_node = GRAPH_NEW_ID;
    TRY(write_labels(graph, before, after, false));
    TRY(write_labels(graph, after, before, true));
    key_init_id(&key, PREFIX_NODE, id);
    return after ? sdb_put(graph->txn, graph->keyspace, key_slice(&key),
                           buffer_slice(&graph->value))
                 : sdb__del_known(graph->txn, graph->keyspace, key_slice(&key));
}

static sdb_status normalize(struct graph *graph, const struct graph_node *given,
                            struct graph_node *out)
{
    *out = (struct graph_node){given->id, given->labels, given->label_count, NULL, 0};
    TRY(sdb__graph_sort_labels(graph, out));
    return sdb__graph_merge_properties(graph, out, given->properties, given->property_count);
}

static sdb_status begin_update(struct graph *graph, uint64_t id, struct graph_node *out_before)
{
    TRY(sdb__graph_begin_write(graph));
    return sdb__graph_read_node(graph, id, &graph->scratch, out_before);
}

sdb_status sdb__graph_create_node(struct graph *graph, struct graph_node *node)
{
    struct graph_node sorted;

    TRY(sdb__graph_begin_write(graph));
    if (sdb__graph_may_have_id(graph, COUNTER_NODES, node->id)) {
        const sdb_status status = sdb__graph_node_exists(graph, node->id);

        if (status != SDB_NOTFOUND) return status == SDB_OK ? SDB_EXISTS : status;
    }
    TRY(normalize(graph, node, &sorted));
    TRY(sdb__graph_take_ids(graph, COUNTER_NODES, 1, &sorted.id));
    TRY(write_node(graph, sorted.id, NULL, &sorted));
    node->id = sorted.id;
    return SDB_OK;
}

sdb_status sdb__graph_replace_node(struct graph *graph, const struct graph_node *node)
{
    struct graph_node before, after;

    TRY(begin_update(graph, node->id, &before));
    TRY(normalize(graph, node, &after));
    return write_node(graph, node->id, &before, &after);
}

sdb_status sdb__graph_set_node_properties(struct graph *graph, uint64_t node,
                                          const struct graph_property *properties, size_t count,
                                          bool replace)
{
    struct graph_node before, after;

    TRY(begin_update(graph, node, &before));
    after = before;
    if (replace) after.property_count = 0;
    TRY(sdb__graph_merge_properties(graph, &after, properties, count));
    return write_node(graph, node, &before, &after);
}

size_t sdb__graph_written_bytes(const struct graph *graph) { return graph->value.size; }

sdb_status sdb__graph_set_label(struct graph *graph, uint64_t node, uint32_t label, bool present,
                                bool *out_changed)
{
    struct graph_node before, after;
    uint32_t *labels;
    size_t count = 0;
    bool has_label;

    TRY(sdb__graph_begin_write(graph));
    TRY(sdb__graph_has_label(graph, node, label, &has_label));
    if (out_changed) *out_changed = has_label != present;
    if (has_label == present) return SDB_OK;
    TRY(sdb__graph_read_node(graph, node, &graph->scratch, &before));
    labels = sdb__arena_alloc(&graph->scratch, (before.label_count + 1) * sizeof *labels);
    if (!labels) return SDB_NOMEM;
    for (size_t i = 0; i < before.label_count; i++)
        if (before.labels[i] != label) labels[count++] = before.labels[i];
    if (present) labels[count++] = label;
    after = before;
    after.labels = labels;
    after.label_count = count;
    TRY(sdb__graph_sort_labels(graph, &after));
    return write_node(graph, node, &before, &after);
}

static sdb_status delete_edges(struct graph *graph, uint64_t node, bool detach,
                               const struct graph_guard *guard)
{
    struct graph_edges *cursor = NULL;
    struct graph_edge edge;
    sdb_status status = sdb__graph_scan_neighbors(graph, node, SDB_GRAPH_BOTH, 0, &cursor);

    for (uint64_t i = 1; status == SDB_OK; i++) {
        status = sdb__graph_next_edge(cursor, &edge);
        if (status == SDB_OK && !detach)
            status = FAIL(SDB_CONSTRAINT, "cannot delete node %" PRIu64 ": it still has edges",
                          node);
        if (status == SDB_OK) status = sdb__graph_delete_edge(graph, &edge);
        if (status == SDB_OK) status = guard_tick(guard, i);
    }
    sdb__graph_close_edges(cursor);
    if (status == SDB_NOTFOUND)
        return sdb__graph_corrupt(graph, "an edge is stored in only one direction");
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__graph_delete_node(struct graph *graph, uint64_t node, bool detach,
                                  const struct graph_guard *guard)
{
    struct short_key first, last;
    struct graph_node before;

    TRY(sdb__graph_begin_write(graph));
    TRY(sdb__graph_node_exists(graph, node));
    TRY(delete_edges(graph, node, detach, guard));
    TRY(begin_update(graph, node, &before));
    link_lock_key(&first, node, 0);
    link_lock_key(&last, node, GRAPH_ID_MAX);
    if (!MUTANT(node_delete_ignores_new_edges))
        TRY(sdb__model_guard(graph->txn, graph->keyspace, key_slice(&first), key_slice(&last)));
    node_lock_key(&first, node);
    TRY(sdb__model_lock_key(graph->txn, graph->keyspace, key_slice(&first)));
    return write_node(graph, node, &before, NULL);
}
