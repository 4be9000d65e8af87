/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_edge.c: reads and writes edges.
 *
 * An edge is an entry in both adjacency lists, and usually a record under its id. A bulk load
 * leaves out the record of an edge without properties. A compact map from ids to sources then leads
 * to the adjacency list, which decides whether the edge still exists. Every change of an edge
 * writes the key of its record, so two writers of one edge conflict.
 */
#include <inttypes.h>

#include "engine/base/mutant.h"
#include "index/graph/store/adjacency.h"
#include "index/graph/store/graph_record.h"
#include "index/kv/core/above.h"

/* ---- reading ------------------------------------------------------------------------------ */

/* SDB_NOTFOUND: the edge has no record. */
static sdb_status read_record(struct graph *graph, uint64_t id, struct graph_edge *out_edge,
                              sdb_slice *out_properties)
{
    struct short_key key;

    *out_properties = (sdb_slice){NULL, 0};
    if (id > GRAPH_ID_MAX) return SDB_NOTFOUND;
    key_init_id(&key, PREFIX_EDGE, id);
    TRY(sdb__graph_get(graph, key_slice(&key), &graph->edge_record));
    *out_properties = buffer_slice(&graph->edge_record);
    out_edge->id = id;
    return sdb__graph_decode_ends(graph, out_properties, out_edge);
}

sdb_status sdb__graph_loaded_source(struct graph *graph, sdb_cursor **cursor, uint64_t id,
                                    uint64_t *out_source, uint64_t *out_last_id)
{
    struct adjacency_block block;
    struct short_key target;
    sdb_slice key, value;
    uint64_t last;
    size_t position, low = 0;
    sdb_status status;

    key_init_id(&target, PREFIX_EDGE_SOURCES, id);
    status = sdb__adjacency_move(graph, cursor, &target, &key, &value);
    if (status < SDB_OK) return status;
    if (status == SDB_END || !key_read_id(key, PREFIX_EDGE_SOURCES, &last)) return SDB_NOTFOUND;
    TRY(sdb__adjacency_parse(graph, value, &block));
    if (last - id >= block.count) return SDB_NOTFOUND;
    position = block.count - 1 - (last - id);
    for (size_t high = block.group_count - 1; low < high;) {
        const size_t middle = (low + high) / 2;

        if (block_group_end(&block, middle) <= position) low = middle + 1;
        else high = middle;
    }
    *out_source = column_at(&block.nodes, low);
    *out_last_id = last - (block.count - block_group_end(&block, low));
    return SDB_OK;
}

/* Looks for edge `id` among the outgoing entries from `first` to `last`. */
static sdb_status find_entry(struct adjacency_reader *reader, const struct adjacency_entry *first,
                             const struct adjacency_entry *last, uint64_t id,
                             struct graph_edge *out)
{
    const struct adjacency_entry *entries;
    sdb_status status;
    size_t count;

    TRY(sdb__adjacency_seek(reader, SDB_GRAPH_OUT, first, last));
    while ((status = sdb__adjacency_read(reader, &entries, &count)) == SDB_OK)
        for (size_t i = 0; i < count; i++) {
            if (entries[i].edge != id) continue;
            *out = edge_of_entry(&entries[i], SDB_GRAPH_OUT);
            return SDB_OK;
        }
    return status == SDB_END ? SDB_NOTFOUND : status;
}

sdb_status sdb__graph_read_edge(struct graph *graph, uint64_t edge, struct graph_edge *out)
{
    struct adjacency_reader reader = adjacency_reader(graph);
    struct adjacency_entry first = first_entry, last = last_entry;
    sdb_slice properties;
    uint64_t ignored;
    sdb_status status = read_record(graph, edge, out, &properties);

    if (status != SDB_NOTFOUND || edge > GRAPH_ID_MAX) return status;
    status = sdb__graph_loaded_source(graph, &reader.blocks, edge, &first.node, &ignored);
    last.node = first.node;
    if (status == SDB_OK) status = find_entry(&reader, &first, &last, edge, out);
    sdb__adjacency_done(&reader);
    return status;
}

sdb_status sdb__graph_edge_properties(struct graph *graph, uint64_t edge, struct arena *arena,
                                      const struct graph_property **out, size_t *out_count)
{
    struct graph_edge ends;
    struct graph_node element;
    sdb_slice properties;
    const sdb_status status = read_record(graph, edge, &ends, &properties);

    if (status < SDB_OK) return status;
    TRY(sdb__graph_decode_properties(graph, properties, arena, &element));
    *out = element.properties;
    *out_count = element.property_count;
    return SDB_OK;
}

sdb_status sdb__graph_edge_property(struct graph *graph, uint64_t edge, uint32_t key,
                                    struct arena *arena, sdb_graph_value *out)
{
    struct graph_edge ends;
    sdb_slice properties;
    const sdb_status status = read_record(graph, edge, &ends, &properties);

    if (status < SDB_OK) return status;
    return sdb__graph_decode_property(graph, properties, key, arena, out);
}

/* ---- writing ------------------------------------------------------------------------------ */

static struct graph_node element_of(const struct graph_edge *edge)
{
    return (struct graph_node){.id = edge->id, .labels = &edge->type, .label_count = 1};
}

sdb_status sdb__graph_write_edge_record(struct graph *graph, const struct graph_edge *edge,
                                        const struct graph_node *before,
                                        const struct graph_property *changes, size_t count,
                                        bool replace)
{
    struct graph_node after = before && !replace ? *before : element_of(edge);
    struct short_key key;

    TRY(sdb__graph_merge_properties(graph, &after, changes, count));
    TRY(sdb__graph_encode_edge(graph, edge, after.properties, after.property_count));
    TRY(sdb__graph_update_indexes(graph, true, before, &after));
    key_init_id(&key, PREFIX_EDGE, edge->id);
    return sdb_put(graph->txn, graph->keyspace, key_slice(&key), buffer_slice(&graph->value));
}

sdb_status sdb__graph_need_end(struct graph *graph, uint64_t node, const char *role)
{
    const sdb_status status = sdb__graph_node_exists(graph, node);

    if (status != SDB_NOTFOUND) return status;
    return FAIL(SDB_CONSTRAINT, "cannot create an edge: its %s, node %" PRIu64 ", does not exist",
                role, node);
}

/* Checks that a node exists, and makes the commit conflict with its deletion. */
static sdb_status hold_node(struct graph *graph, uint64_t node, const char *role)
{
    struct short_key key;

    TRY(sdb__graph_need_end(graph, node, role));
    if (MUTANT(new_edge_ignores_node_delete)) return SDB_OK;
    node_lock_key(&key, node);
    return sdb__model_guard(graph->txn, graph->keyspace, key_slice(&key), key_slice(&key));
}

sdb_status sdb__graph_create_edge(struct graph *graph, struct graph_edge *edge,
                                  const struct graph_property *properties, size_t count)
{
    struct graph_edge created = *edge;

    TRY(sdb__graph_begin_write(graph));
    if (sdb__graph_may_have_id(graph, COUNTER_EDGES, edge->id)) {
        struct graph_edge other;
        const sdb_status status = sdb__graph_read_edge(graph, edge->id, &other);

        if (status != SDB_NOTFOUND) return status == SDB_OK ? SDB_EXISTS : status;
    }
    TRY(hold_node(graph, edge->source, "source"));
    TRY(hold_node(graph, edge->target, "target"));
    TRY(sdb__graph_take_ids(graph, COUNTER_EDGES, 1, &created.id));
    TRY(sdb__graph_write_edge_record(graph, &created, NULL, properties, count, true));
    TRY(sdb__adjacency_change(graph, &created, true));
    edge->id = created.id;
    return SDB_OK;
}

/* Checks that the edge exists with these ends, and reads its properties. */
static sdb_status begin_update(struct graph *graph, const struct graph_edge *edge,
                               struct graph_node *out_before)
{
    struct graph_edge stored;
    sdb_slice properties;
    sdb_status status;

    TRY(sdb__graph_begin_write(graph));
    status = read_record(graph, edge->id, &stored, &properties);
    if (status == SDB_NOTFOUND) {
        const struct adjacency_entry entry = entry_of_edge(edge, SDB_GRAPH_OUT);
        struct adjacency_reader reader = adjacency_reader(graph);

        status = find_entry(&reader, &entry, &entry, edge->id, &stored);
        sdb__adjacency_done(&reader);
    }
    TRY(status);
    if (stored.source != edge->source || stored.target != edge->target || stored.type != edge->type)
        return SDB_NOTFOUND;
    *out_before = element_of(edge);
    return sdb__graph_decode_properties(graph, properties, &graph->scratch, out_before);
}

sdb_status sdb__graph_set_edge_properties(struct graph *graph, const struct graph_edge *edge,
                                          const struct graph_property *properties, size_t count,
                                          bool replace)
{
    struct graph_node before;

    TRY(begin_update(graph, edge, &before));
    return sdb__graph_write_edge_record(graph, edge, &before, properties, count, replace);
}

sdb_status sdb__graph_delete_edge(struct graph *graph, const struct graph_edge *edge)
{
    struct graph_node before;
    struct short_key key;

    TRY(begin_update(graph, edge, &before));
    TRY(sdb__graph_update_indexes(graph, true, &before, NULL));
    key_init_id(&key, PREFIX_EDGE, edge->id);
    TRY(sdb__del_known(graph->txn, graph->keyspace, key_slice(&key)));
    return sdb__adjacency_change(graph, edge, false);
}
