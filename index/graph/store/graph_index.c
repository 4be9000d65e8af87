/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_index.c: property indexes: their definitions, and the upkeep of their entries.
 *
 * An entry's key is the index and the value in an order-preserving form. A plain index appends the
 * id. A unique one stores the id as the value instead, so two transactions that insert the same
 * value write the same key and conflict. NaN equals nothing and is not indexed.
 */
#include <assert.h>
#include <math.h>

#include "engine/base/md.h"
#include "engine/base/ordered.h"
#include "index/graph/store/graph_record.h"
#include "index/graph/store/graph_temporal.h"
#include "index/kv/core/above.h"

enum { DEFINITION_BYTES = 13, FLAG_EDGES = 1, FLAG_UNIQUE = 2, MORE_KEYS_SHIFT = 2 };

static const uint8_t definitions_key[] = {PREFIX_INDEXES};

/* ---- definitions -------------------------------------------------------------------------- */

/* Returns false if they are malformed. */
static bool parse_definitions(const uint8_t *data, size_t size, struct graph_index *indexes,
                              size_t *out_count)
{
    *out_count = 0;
    for (size_t at = 0; at < size; ++*out_count) {
        const unsigned more = data[at] >> MORE_KEYS_SHIFT;
        struct graph_index *index = &indexes[*out_count];

        if (more >= GRAPH_INDEX_KEYS_MAX || size - at < DEFINITION_BYTES + 4 * more ||
            *out_count == GRAPH_INDEXES_MAX)
            return false;
        *index = (struct graph_index){.on_edges = data[at] & FLAG_EDGES, data[at] & FLAG_UNIQUE,
                                      get_u32(data + at + 1), get_u32(data + at + 5),
                                      get_u32(data + at + 9)};
        at += DEFINITION_BYTES;
        for (unsigned i = 0; i < more; i++, at += 4) index->more_keys[i] = get_u32(data + at);
        if (graph_index_key_count(index) != 1 + more) return false;
    }
    return true;
}

static sdb_status load_definitions(struct graph *graph)
{
    struct buffer *stored = &graph->other_key;
    const sdb_status status = sdb__graph_get(graph, (sdb_slice){definitions_key, 1}, stored);
    const size_t size = status == SDB_OK ? stored->size : 0;
    struct graph_index *indexes;
    size_t count;

    if (status < SDB_OK) return status;
    /* With room for one more. */
    indexes = sdb__mem_alloc(graph->allocator, (size / DEFINITION_BYTES + 1) * sizeof *indexes);
    if (!indexes) return SDB_NOMEM;
    if (!parse_definitions(stored->data, size, indexes, &count)) {
        sdb__mem_free(graph->allocator, indexes);
        return sdb__graph_corrupt(graph, "its index definitions are malformed");
    }
    sdb__mem_free(graph->allocator, graph->indexes);
    graph->indexes = indexes;
    graph->index_count = count;
    graph->index_version = size ? sdb__digest(stored->data, size, 0) : 0;
    graph->has_indexes = true;
    return SDB_OK;
}

static sdb_status need_definitions(struct graph *graph)
{
    return graph->has_indexes ? SDB_OK : load_definitions(graph);
}

static sdb_status store_definitions(struct graph *graph)
{
    uint8_t stored[GRAPH_INDEXES_MAX * (DEFINITION_BYTES + 4 * GRAPH_INDEX_KEYS_MAX)], *at = stored;

    graph->has_indexes = false;
    for (size_t i = 0; i < graph->index_count; i++) {
        const struct graph_index *index = &graph->indexes[i];
        const unsigned more = graph_index_key_count(index) - 1;

        *at = (uint8_t)((index->on_edges ? FLAG_EDGES : 0) | (index->is_unique ? FLAG_UNIQUE : 0) |
                        more << MORE_KEYS_SHIFT);
        put_u32(at + 1, index->label);
        put_u32(at + 5, index->key);
        put_u32(at + 9, index->name);
        at += DEFINITION_BYTES;
        for (unsigned k = 0; k < more; k++, at += 4) put_u32(at, index->more_keys[k]);
    }
    return sdb_put(graph->txn, graph->keyspace, (sdb_slice){definitions_key, 1},
                   (sdb_slice){stored, (size_t)(at - stored)});
}

sdb_status sdb__graph_indexes(struct graph *graph, const struct graph_index **out,
                              size_t *out_count)
{
    TRY(need_definitions(graph));
    *out = graph->indexes;
    *out_count = graph->index_count;
    return SDB_OK;
}

sdb_status sdb__graph_index_version(struct graph *graph, uint64_t *out_version)
{
    TRY(need_definitions(graph));
    *out_version = graph->index_version;
    return SDB_OK;
}

sdb_status sdb__graph_find_index(struct graph *graph, const struct graph_index *index,
                                 const struct graph_index **out)
{
    TRY(need_definitions(graph));
    for (size_t i = 0; i < graph->index_count; i++) {
        const struct graph_index *stored = &graph->indexes[i];

        if (!graph_index_is_same(stored, index)) continue;
        *out = stored;
        return SDB_OK;
    }
    return SDB_NOTFOUND;
}

/* ---- keys --------------------------------------------------------------------------------- */

static sdb_status append_byte(const struct graph *graph, struct buffer *key, uint8_t byte)
{
    return sdb__buffer_append(graph->allocator, key, &byte, 1);
}

static sdb_status append_temporal(const struct graph *graph, struct buffer *key,
                                  const sdb_graph_value *value)
{
    uint8_t bytes[TEMPORAL_KEY_MAX];
    struct temporal t;
    size_t size;

    if (!sdb__temporal_of_property(value, &t)) return sdb__graph_bad_temporal(value);
    size = sdb__temporal_key(&t, bytes);
    bytes[0] += INDEX_TAG_TEMPORAL;
    return sdb__buffer_append(graph->allocator, key, bytes, size);
}

static sdb_status append_value(const struct graph *graph, struct buffer *key,
                               const sdb_graph_value *value, unsigned depth)
{
    const sdb_allocator *a = graph->allocator;

    switch (value->type) {
    case SDB_GRAPH_BOOLEAN: return append_byte(graph, key, INDEX_TAG_FALSE + (value->integer != 0));
    case SDB_GRAPH_INTEGER: return sdb__ordered_int(a, key, value->integer);
    case SDB_GRAPH_FLOAT: return sdb__ordered_real(a, key, value->real);
    case SDB_GRAPH_STRING:
        return sdb__ordered_text(a, key, value->size ? value->string : "", value->size,
                                 ORDERED_BYTES);
    case SDB_GRAPH_LIST:
        TRY(append_byte(graph, key, INDEX_TAG_LIST));
        /* A deeper list cannot be stored, so the key that it gets here matches nothing. */
        if (depth == GRAPH_LIST_DEPTH_MAX) return append_byte(graph, key, UINT8_MAX);
        for (uint32_t i = 0; i < value->size; i++)
            TRY(append_value(graph, key, &value->items[i], depth + 1));
        return append_byte(graph, key, 0);
    default:
        return graph_type_is_temporal(value->type) ? append_temporal(graph, key, value)
                                                   : sdb__ordered_nothing(a, key);
    }
}

/* The keys of a composite index follow a 0, which is no name. Their values need no list. */
static sdb_status append_composite(const struct graph *graph, struct buffer *key,
                                   const struct graph_index *index, const sdb_graph_value *list)
{
    const unsigned count = graph_index_key_count(index);

    assert(!list || (list->type == SDB_GRAPH_LIST && list->size == count));
    TRY(append_byte(graph, key, (uint8_t)count));
    for (unsigned i = 0; i < count; i++) {
        const uint32_t name = htobe32(graph_index_key(index, i));

        TRY(sdb__buffer_append(graph->allocator, key, &name, sizeof name));
    }
    for (unsigned i = 0; list && i < count; i++) TRY(append_value(graph, key, &list->items[i], 0));
    return SDB_OK;
}

sdb_status sdb__graph_index_prefix(struct graph *graph, const struct graph_index *index,
                                   const sdb_graph_value *value, struct buffer *key)
{
    struct short_key prefix;
    uint8_t hash[SHA1_SIZE];

    key_init(&prefix, PREFIX_INDEX_ENTRY);
    key_add_number(&prefix, (uint64_t)index->label << 1 | index->on_edges);
    key_add_number(&prefix, index->more_keys[0] ? 0 : index->key);
    key->size = 0;
    TRY(sdb__buffer_append(graph->allocator, key, prefix.data, prefix.size));
    if (index->more_keys[0])
        TRY(append_composite(graph, key, index, value));
    else if (value)
        TRY(append_value(graph, key, value, 0));
    if (key->size <= INDEX_KEY_BYTES) return SDB_OK;
    sdb__sha1(key->data, key->size, "", 0, hash);
    key->size = INDEX_KEY_BYTES;
    return sdb__buffer_append(graph->allocator, key, hash, sizeof hash);
}

static const sdb_graph_value *indexed_value(const struct graph_index *index, uint32_t key,
                                            const struct graph_node *element)
{
    bool has_label = !index->label;

    for (size_t i = 0; i < element->label_count && !has_label; i++)
        has_label = element->labels[i] == index->label;
    for (size_t i = 0; i < element->property_count && has_label; i++) {
        const sdb_graph_value *value = &element->properties[i].value;

        if (element->properties[i].key == key)
            return value->type == SDB_GRAPH_FLOAT && isnan(value->real) ? NULL : value;
    }
    return NULL;
}

sdb_status sdb__graph_index_key(struct graph *graph, const struct graph_index *index,
                                const struct graph_node *element, struct buffer *key)
{
    const unsigned count = graph_index_key_count(index);
    sdb_graph_value values[GRAPH_INDEX_KEYS_MAX];
    const sdb_graph_value list = {SDB_GRAPH_LIST, count, .items = values};
    uint64_t id;

    key->size = 0;
    if (!element) return SDB_OK;
    for (unsigned i = 0; i < count; i++) {
        const sdb_graph_value *value = indexed_value(index, graph_index_key(index, i), element);

        if (!value) return SDB_OK;
        values[i] = *value;
    }
    TRY(sdb__graph_index_prefix(graph, index, count > 1 ? &list : values, key));
    id = htobe64(element->id);
    return index->is_unique ? SDB_OK : sdb__buffer_append(graph->allocator, key, &id, sizeof id);
}

/* ---- entries ------------------------------------------------------------------------------ */

static sdb_status duplicate(const struct graph *graph, const struct graph_index *index)
{
    return FAIL(SDB_CONSTRAINT, "UNIQUE constraint failed: another %s%s%.100s has the same value "
                "of property %.100s%s", index->on_edges ? "edge" : "node",
                !index->label ? "" : index->on_edges ? " of type " : " with label ",
                (const char *)sdb__graph_name(graph, index->label).data,
                (const char *)sdb__graph_name(graph, index->key).data,
                index->more_keys[0] ? " and the other properties of the constraint" : "");
}

/* Leaves the new key in graph->key and the old one in graph->other_key. SDB_END: they are equal. */
static sdb_status make_keys(struct graph *graph, const struct graph_index *index,
                            const struct graph_node *before, const struct graph_node *after)
{
    const struct buffer *key = &graph->key, *old = &graph->other_key;

    TRY(sdb__graph_index_key(graph, index, after, &graph->key));
    TRY(sdb__graph_index_key(graph, index, before, &graph->other_key));
    return compare_bytes(key->data, key->size, old->data, old->size) ? SDB_OK : SDB_END;
}

static sdb_status check_unique(struct graph *graph, const struct graph_index *index,
                               const struct graph_node *before, const struct graph_node *after)
{
    sdb_status status = index->is_unique ? make_keys(graph, index, before, after) : SDB_END;

    if (status != SDB_OK || !graph->key.size) return status < SDB_OK ? status : SDB_OK;
    status = sdb__graph_get(graph, buffer_slice(&graph->key), &graph->other_key);
    return status == SDB_OK ? duplicate(graph, index) : status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status write_entry(struct graph *graph, const struct graph_index *index,
                              const struct graph_node *before, const struct graph_node *after)
{
    const sdb_status status = make_keys(graph, index, before, after);
    uint8_t id[VARINT_MAX];

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (graph->other_key.size)
        TRY(sdb__del_known(graph->txn, graph->keyspace, buffer_slice(&graph->other_key)));
    if (!after || !graph->key.size) return SDB_OK;
    return sdb_put(graph->txn, graph->keyspace, buffer_slice(&graph->key),
                   (sdb_slice){id, index->is_unique ? sdb__varint_put(id, after->id) : 0});
}

sdb_status sdb__graph_update_indexes(struct graph *graph, bool is_edge,
                                     const struct graph_node *before,
                                     const struct graph_node *after)
{
    if (!(before && before->property_count) && !(after && after->property_count)) return SDB_OK;
    TRY(need_definitions(graph));
    for (size_t i = 0; i < graph->index_count; i++)
        if (graph->indexes[i].on_edges == is_edge)
            TRY(check_unique(graph, &graph->indexes[i], before, after));
    for (size_t i = 0; i < graph->index_count; i++)
        if (graph->indexes[i].on_edges == is_edge)
            TRY(write_entry(graph, &graph->indexes[i], before, after));
    return SDB_OK;
}

/* ---- creating and dropping ---------------------------------------------------------------- */

struct element_scan {
    struct graph *graph;
    bool edges;
    graph_element_fn fn;
    void *context;
    struct arena arena;
};

static sdb_status visit_record(void *context, sdb_slice key, sdb_slice record)
{
    struct element_scan *scan = context;
    struct graph_node element = {0};
    struct graph_edge edge;

    if (!key_read_id(key, scan->edges ? PREFIX_EDGE : PREFIX_NODE, &element.id))
        return sdb__graph_corrupt(scan->graph, "the key of a node or edge is malformed");
    sdb__arena_reset(&scan->arena);
    if (scan->edges) {
        TRY(sdb__graph_decode_ends(scan->graph, &record, &edge));
        element.labels = &edge.type;
        element.label_count = 1;
        TRY(sdb__graph_decode_properties(scan->graph, record, &scan->arena, &element));
    } else {
        TRY(sdb__graph_decode_node(scan->graph, record, &scan->arena, &element));
    }
    return scan->fn(scan->context, &element);
}

sdb_status sdb__graph_each_element(struct graph *graph, bool edges, const struct graph_guard *guard,
                                   graph_element_fn fn, void *context)
{
    struct element_scan scan = {graph, edges, fn, context, {.allocator = graph->allocator}};
    const sdb_status status = sdb__graph_each(graph->txn, graph->keyspace,
                                              edges ? PREFIX_EDGE : PREFIX_NODE, guard,
                                              visit_record, &scan);

    sdb__arena_done(&scan.arena);
    return status;
}

struct index_build {
    struct graph *graph;
    struct graph_index index;
};

static sdb_status index_element(void *context, const struct graph_node *element)
{
    const struct index_build *build = context;

    TRY(check_unique(build->graph, &build->index, NULL, element));
    return write_entry(build->graph, &build->index, NULL, element);
}

static sdb_status remove_index(struct graph *graph, const struct graph_index *stored)
{
    const size_t i = (size_t)(stored - graph->indexes);

    TRY(sdb__graph_index_prefix(graph, stored, NULL, &graph->key));
    TRY(sdb_del_range(graph->txn, graph->keyspace,
                      &(sdb_range){.prefix = buffer_slice(&graph->key)}));
    graph->index_count--;
    memmove(&graph->indexes[i], &graph->indexes[i + 1], (graph->index_count - i) * sizeof *stored);
    return SDB_OK;
}

static sdb_status build_index(struct index_build *build, const struct graph_index *replaced,
                              const struct graph_guard *guard)
{
    struct graph *graph = build->graph;
    const struct graph_index *index = &build->index;

    for (unsigned i = 0; i < graph_index_key_count(index); i++)
        TRY(sdb__graph_use_name(graph, graph_index_key(index, i)));
    if (index->label) TRY(sdb__graph_use_name(graph, index->label));
    if (index->name) TRY(sdb__graph_use_name(graph, index->name));
    TRY(sdb__txn_claim(graph->txn, graph->keyspace));
    if (replaced) TRY(remove_index(graph, replaced));
    graph->indexes[graph->index_count++] = *index;
    TRY(store_definitions(graph));
    return sdb__graph_each_element(graph, index->on_edges, guard, index_element, build);
}

sdb_status sdb__graph_create_index(struct graph *graph, const struct graph_index *index,
                                   const struct graph_guard *guard)
{
    struct index_build build = {graph, *index};
    const struct graph_index *stored = NULL;
    uint64_t savepoint;
    sdb_status status;

    TRY(sdb__graph_begin_write(graph));
    status = sdb__graph_find_index(graph, index, &stored);
    if (status < SDB_OK) return status;
    if (stored && (stored->is_unique || !index->is_unique)) return SDB_EXISTS;
    if (!stored && graph->index_count == GRAPH_INDEXES_MAX)
        return FAIL(SDB_LIMIT, "a graph can have at most %d indexes", GRAPH_INDEXES_MAX);
    TRY(sdb__model_atomic_begin(graph->txn, &savepoint));
    status = sdb__model_atomic_end(graph->txn, savepoint, build_index(&build, stored, guard));
    graph->has_indexes = false;
    return status;
}

sdb_status sdb__graph_drop_index(struct graph *graph, const struct graph_index *index)
{
    const struct graph_index *stored;

    TRY(sdb__graph_begin_write(graph));
    TRY(sdb__graph_find_index(graph, index, &stored));
    TRY(sdb__txn_claim(graph->txn, graph->keyspace));
    TRY(remove_index(graph, stored));
    return store_definitions(graph);
}
