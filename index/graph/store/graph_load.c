/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_load.c: the bulk load of edges.
 *
 * A batch is radix-sorted by source, and gets its ids in that order, so that the outgoing blocks
 * store them in no bits. Each direction is then merged with the existing list and rewritten,
 * under a lock on the whole keyspace. That costs time in proportion to the graph, so a batch that
 * is small beside it is inserted edge by edge instead.
 */
#include "index/graph/store/graph_load.h"

#include <stddef.h>

#include "index/graph/store/graph_record.h"
#include "index/kv/core/above.h"

enum {
    BULK_EDGES_MIN = 1024,
    REWRITE_RATIO = 128, /* inserting one edge costs about as much as rewriting so many */
    RADIX_BITS = 11,
    RUN_ENTRIES = 32 * BLOCK_ENTRIES_MAX /* written after each range deletion */
};

/* ---- collecting --------------------------------------------------------------------------- */

sdb_status sdb__graph_load_node(struct graph_load *load, struct graph_node *node)
{
    TRY(sdb__graph_create_node(load->graph, node));
    return id_set_add(&load->nodes, &load->budget, node->id);
}

static sdb_status need_node(struct graph_load *load, uint64_t node, const char *role)
{
    if (id_set_has(&load->nodes, node)) return SDB_OK;
    TRY(sdb__graph_need_end(load->graph, node, role));
    return id_set_add(&load->nodes, &load->budget, node);
}

static sdb_status keep_record(struct graph_load *load, const struct graph_edge *edge,
                              const struct graph_property *properties, size_t count,
                              uint64_t *out_position)
{
    struct graph *graph = load->graph;
    struct graph_node sorted = {0};
    uint8_t *to;

    sdb__arena_reset(&graph->scratch);
    TRY(sdb__graph_merge_properties(graph, &sorted, properties, count));
    if (!sorted.property_count) return SDB_OK;
    TRY(sdb__graph_encode_edge(graph, edge, sorted.properties, sorted.property_count));
    TRY(budget_reserve(&load->budget, &load->records, &load->record_capacity,
                       load->record_bytes + sizeof(uint32_t) + graph->value.size, 1));
    to = load->records + load->record_bytes;
    put_u32(to, (uint32_t)graph->value.size);
    memcpy(to + sizeof(uint32_t), graph->value.data, graph->value.size);
    *out_position = load->record_bytes + 1;
    load->record_bytes += sizeof(uint32_t) + graph->value.size;
    return SDB_OK;
}

sdb_status sdb__graph_load_edge(struct graph_load *load, const struct graph_edge *edge,
                                const struct graph_property *properties, size_t count)
{
    struct adjacency_entry entry = {edge->source, edge->type, edge->target, 0};

    TRY(need_node(load, edge->source, "source"));
    TRY(need_node(load, edge->target, "target"));
    TRY(sdb__graph_use_name(load->graph, edge->type));
    if (count) TRY(keep_record(load, edge, properties, count, &entry.edge));
    TRY(budget_reserve(&load->budget, &load->entries, &load->capacity, load->count + 1,
                       sizeof entry));
    load->entries[load->count++] = entry;
    return SDB_OK;
}

/* Decodes the properties that were kept for an entry, into graph->arguments. */
static sdb_status kept_properties(const struct graph_load *load, uint64_t position,
                                  struct graph_node *out)
{
    struct graph *graph = load->graph;
    sdb_slice record = {NULL, 0};
    struct graph_edge ends;

    sdb__arena_reset(&graph->arguments);
    if (position) {
        const uint8_t *at = load->records + position - 1;

        record = (sdb_slice){at + sizeof(uint32_t), get_u32(at)};
        TRY(sdb__graph_decode_ends(graph, &record, &ends));
    }
    return sdb__graph_decode_properties(graph, record, &graph->arguments, out);
}

/* ---- sorting ------------------------------------------------------------------------------ */

static uint64_t field_of(const struct adjacency_entry *entry, size_t offset)
{
    uint64_t value;

    memcpy(&value, (const char *)entry + offset, sizeof value);
    return value;
}

/* A stable sort by the member at `offset`. It skips the bits in which all entries agree. */
static sdb_status sort_by(struct graph_load *load, size_t offset)
{
    const size_t count = load->count, mask = (1 << RADIX_BITS) - 1;
    const uint64_t first = field_of(load->entries, offset);
    uint64_t varying = 0;

    for (size_t i = 0; i < count; i++) varying |= field_of(&load->entries[i], offset) ^ first;
    while (varying) {
        const unsigned shift = (unsigned)__builtin_ctzll(varying);
        struct adjacency_entry *from = load->entries, *to = load->spare;
        const size_t capacity = load->capacity;
        size_t starts[1 << RADIX_BITS] = {0};

        TRY(guard_check(&load->budget.guard));
        for (size_t i = 0; i < count; i++) starts[field_of(&from[i], offset) >> shift & mask]++;
        for (size_t digit = 0, sum = 0; digit <= mask; digit++) {
            sum += starts[digit];
            starts[digit] = sum - starts[digit];
        }
        for (size_t i = 0; i < count; i++)
            to[starts[field_of(&from[i], offset) >> shift & mask]++] = from[i];
        load->entries = to;
        load->spare = from;
        load->capacity = load->spare_capacity;
        load->spare_capacity = capacity;
        varying &= ~(mask << shift);
    }
    return SDB_OK;
}

/* Sorts entries that are in the order of their neighbours. */
static sdb_status sort_by_node(struct graph_load *load)
{
    TRY(sort_by(load, offsetof(struct adjacency_entry, type)));
    return sort_by(load, offsetof(struct adjacency_entry, node));
}

/* ---- rewriting a list --------------------------------------------------------------------- */

struct rewrite {
    struct graph_load *load;
    sdb_graph_direction direction;
    uint64_t key_suffix;     /* sets its keys apart from those that a concurrent step writes */
    struct short_key cleared; /* old blocks below this key are deleted */
    struct adjacency_reader reader;
    struct entry_array pending;
};

static sdb_status delete_range(const struct graph *graph, const struct short_key *from,
                               const struct short_key *to)
{
    const sdb_slice lower = key_slice(from), upper = key_slice(to);

    return sdb_del_range(graph->txn, graph->keyspace,
                         &(sdb_range){.lower = &lower, .upper = &upper});
}

/*
 * Replaces the old blocks up to the last pending entry. The reader has decoded all of those. Unless
 * this is the end, entries that may not fill a block stay pending.
 */
static sdb_status write_pending(struct rewrite *r, bool is_end)
{
    struct graph *graph = r->load->graph;
    const size_t bytes = sdb__adjacency_block_bytes(graph), keep = is_end ? 0 : BLOCK_ENTRIES_MAX;
    const unsigned prefix = PREFIX_BLOCK + r->direction;
    const struct adjacency_entry *entries = r->pending.items;
    size_t left = r->pending.count;
    struct short_key key;

    TRY(guard_check(&r->load->budget.guard));
    if (is_end) key_init(&key, prefix + 1);
    else entry_key(&key, prefix, &entries[left - 1]);
    TRY(delete_range(graph, &r->cleared, &key));
    r->cleared = key;
    while (left > keep) {
        const size_t count = sdb__block_fit(entries, left, bytes);

        TRY(sdb__adjacency_put_block(graph, r->direction, entries, count, r->key_suffix));
        entries += count;
        left -= count;
    }
    if (left) memmove(r->pending.items, entries, left * sizeof *entries);
    r->pending.count = left;
    return SDB_OK;
}

static sdb_status emit(struct rewrite *r, const struct adjacency_entry *entry)
{
    r->pending.items[r->pending.count++] = *entry;
    return r->pending.count < RUN_ENTRIES ? SDB_OK : write_pending(r, false);
}

static sdb_status merge_list(struct rewrite *r)
{
    const struct adjacency_entry *added = r->load->entries, *end = added + r->load->count, *old;
    struct graph *graph = r->load->graph;
    struct short_key deltas, deltas_end;
    sdb_status status;
    size_t count;

    key_init(&r->cleared, PREFIX_BLOCK + r->direction);
    TRY(entries_reserve(graph, &r->pending, RUN_ENTRIES));
    TRY(sdb__adjacency_seek(&r->reader, r->direction, &first_entry, &last_entry));
    while ((status = sdb__adjacency_read(&r->reader, &old, &count)) == SDB_OK)
        for (size_t i = 0; i < count; i++) {
            while (added < end && entry_compare(added, &old[i]) < 0) TRY(emit(r, added++));
            TRY(emit(r, &old[i]));
        }
    if (status != SDB_END) return status;
    while (added < end) TRY(emit(r, added++));
    TRY(write_pending(r, true));
    key_init(&deltas, PREFIX_DELTA + r->direction);
    key_init(&deltas_end, PREFIX_DELTA + r->direction + 1);
    return delete_range(graph, &deltas, &deltas_end);
}

static sdb_status rewrite_list(struct graph_load *load, sdb_graph_direction direction,
                               uint64_t first_id)
{
    struct rewrite r = {.load = load, .direction = direction, .key_suffix = first_id,
                        .reader = adjacency_reader(load->graph)};
    const sdb_status status = merge_list(&r);

    sdb__adjacency_done(&r.reader);
    sdb__mem_free(load->graph->allocator, r.pending.items);
    return status;
}

/* ---- writing a batch ---------------------------------------------------------------------- */

/* Numbers the sorted entries, and writes the records of those with properties. */
static sdb_status assign_ids(struct graph_load *load, uint64_t first_id)
{
    for (size_t i = 0; i < load->count; i++) {
        struct adjacency_entry *entry = &load->entries[i];
        const uint64_t position = entry->edge;
        struct graph_edge edge;
        struct graph_node kept;

        entry->edge = first_id + i;
        if (!position) continue;
        edge = edge_of_entry(entry, SDB_GRAPH_OUT);
        TRY(guard_tick(&load->budget.guard, i));
        TRY(kept_properties(load, position, &kept));
        sdb__arena_reset(&load->graph->scratch);
        TRY(sdb__graph_write_edge_record(load->graph, &edge, NULL, kept.properties,
                                         kept.property_count, true));
    }
    return SDB_OK;
}

/* The map from ids to sources consists of blocks without types and neighbours. */
static sdb_status write_sources(struct graph_load *load)
{
    struct graph *graph = load->graph;
    struct adjacency_entry *run = load->spare;

    for (size_t done = 0, count; done < load->count; done += count) {
        struct short_key key;

        count = load->count - done < BLOCK_ENTRIES_MAX ? load->count - done : BLOCK_ENTRIES_MAX;
        for (size_t i = 0; i < count; i++)
            run[i] = (struct adjacency_entry){.node = load->entries[done + i].node,
                                              .edge = load->entries[done + i].edge};
        count = sdb__block_fit(run, count, sdb__adjacency_block_bytes(graph));
        TRY(sdb__block_encode(graph->allocator, run, count, &graph->value));
        key_init_id(&key, PREFIX_EDGE_SOURCES, run[count - 1].edge);
        TRY(sdb_put(graph->txn, graph->keyspace, key_slice(&key), buffer_slice(&graph->value)));
    }
    return SDB_OK;
}

static sdb_status write_in_bulk(struct graph_load *load)
{
    static const uint8_t load_lock[] = {PREFIX_LOAD_LOCK};
    struct graph *graph = load->graph;
    uint64_t first_id = GRAPH_NEW_ID;

    TRY(sdb__txn_claim(graph->txn, graph->keyspace));
    graph->has_loaded = true;
    graph->changes += load->count;
    TRY(sdb__model_lock_key(graph->txn, graph->keyspace, (sdb_slice){load_lock, 1}));
    TRY(sdb__graph_take_ids(graph, COUNTER_EDGES, load->count, &first_id));
    TRY(budget_reserve(&load->budget, &load->spare, &load->spare_capacity, load->count,
                       sizeof *load->spare));
    TRY(sort_by(load, offsetof(struct adjacency_entry, neighbor)));
    TRY(sort_by_node(load));
    TRY(assign_ids(load, first_id));
    TRY(write_sources(load));
    TRY(rewrite_list(load, SDB_GRAPH_OUT, first_id));
    for (size_t i = 0; i < load->count; i++) {
        const struct graph_edge edge = edge_of_entry(&load->entries[i], SDB_GRAPH_OUT);

        load->entries[i] = entry_of_edge(&edge, SDB_GRAPH_IN);
    }
    TRY(sort_by_node(load));
    return rewrite_list(load, SDB_GRAPH_IN, first_id);
}

static sdb_status insert_each(struct graph_load *load)
{
    for (size_t i = 0; i < load->count; i++) {
        struct graph_edge edge = edge_of_entry(&load->entries[i], SDB_GRAPH_OUT);
        struct graph_node kept;

        TRY(guard_tick(&load->budget.guard, i));
        TRY(kept_properties(load, edge.id, &kept));
        edge.id = GRAPH_NEW_ID;
        TRY(sdb__graph_create_edge(load->graph, &edge, kept.properties, kept.property_count));
    }
    return SDB_OK;
}

sdb_status sdb__graph_load_flush(struct graph_load *load)
{
    const uint64_t existing = sdb__graph_estimate_edges(load->graph) + load->loaded;

    TRY(sdb__graph_begin_write(load->graph));
    TRY(load->count <= BULK_EDGES_MIN || load->count < existing / REWRITE_RATIO
            ? insert_each(load) : write_in_bulk(load));
    load->loaded += load->count;
    load->count = load->record_bytes = 0;
    return SDB_OK;
}
