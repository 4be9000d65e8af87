/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_entity.c: the labels and properties of nodes and relationships, as Cypher values. */
#include "sql-lite-frontend/models/cypher/value/cypher_records.h"

enum { CACHED_ITEMS_MIN = 256, CACHE_ENTRY_BYTES = 128 };

sdb_status sdb__cy_check_deleted(const struct cy_eval *e, sdb_status status)
{
    if (status != SDB_NOTFOUND) return status;
    return CY_FAIL(e, CY_E_DELETED, "the node or relationship has been deleted");
}

/* The graph returns no properties for a deleted edge, without an error. */
static sdb_status check_edge(struct cy_eval *e, uint64_t id)
{
    struct graph_edge edge;

    if (!e->context->counts[SDB_CYPHER_RELATIONSHIPS_DELETED]) return SDB_OK;
    return sdb__cy_check_deleted(e, sdb__graph_read_edge(e->context->graph, id, &edge));
}

static sdb_status from_temporal(struct cy_eval *e, const sdb_graph_value *v, struct value *out)
{
    struct temporal t;

    if (sdb__temporal_of_property(v, &t)) return sdb__cy_temporal(e, &t, out);
    return FAIL(SDB_CORRUPT, "a graph is corrupt: a temporal property is malformed");
}

static sdb_status to_temporal(struct cy_eval *e, const struct value *v, sdb_graph_value *out)
{
    const struct temporal t = cy_temporal_of(v);
    char *text;

    TRY(sdb__cy_alloc(e, TEMPORAL_TEXT_MAX, 1, &text));
    *out = (sdb_graph_value){(sdb_graph_type)(SDB_GRAPH_DATETIME + t.kind),
                             (uint32_t)sdb__temporal_format(&t, text), .string = text};
    return SDB_OK;
}

sdb_status sdb__cy_from_stored(struct cy_eval *e, const sdb_graph_value *v, struct value *out)
{
    struct value *items;

    switch (v->type) {
    case SDB_GRAPH_BOOLEAN: *out = cy_bool(v->integer != 0); return SDB_OK;
    case SDB_GRAPH_INTEGER: *out = value_int(v->integer); return SDB_OK;
    case SDB_GRAPH_FLOAT: *out = cy_float(v->real); return SDB_OK;
    case SDB_GRAPH_STRING: *out = value_text(v->size ? v->string : "", v->size); return SDB_OK;
    case SDB_GRAPH_LIST: break;
    case SDB_GRAPH_NULL: *out = value_null(); return SDB_OK;
    default: return from_temporal(e, v, out);
    }
    TRY(sdb__cy_alloc(e, v->size, sizeof *items, &items));
    for (uint32_t i = 0; i < v->size; i++) TRY(sdb__cy_from_stored(e, &v->items[i], &items[i]));
    return sdb__cy_pack(e, CY_LIST, items, v->size, out);
}

sdb_status sdb__cy_to_stored(struct cy_eval *e, const struct value *v, sdb_graph_value *out)
{
    sdb_graph_value *items;

    switch (cy_type_of(v)) {
    case CY_NULL: *out = (sdb_graph_value){.type = SDB_GRAPH_NULL}; return SDB_OK;
    case CY_BOOL: *out = (sdb_graph_value){SDB_GRAPH_BOOLEAN, .integer = v->i}; return SDB_OK;
    case CY_INT: *out = (sdb_graph_value){SDB_GRAPH_INTEGER, .integer = v->i}; return SDB_OK;
    case CY_FLOAT: *out = (sdb_graph_value){SDB_GRAPH_FLOAT, .real = v->r}; return SDB_OK;
    case CY_STRING:
        *out = (sdb_graph_value){SDB_GRAPH_STRING, v->size, .string = (const char *)v->data};
        return SDB_OK;
    case CY_LIST: break;
    default: return cy_is(v, T_TEMPORAL) ? to_temporal(e, v, out) : SDB_END;
    }
    TRY(sdb__cy_alloc(e, cy_count(v), sizeof *items, &items));
    *out = (sdb_graph_value){SDB_GRAPH_LIST, (uint32_t)cy_count(v), .items = items};
    for (size_t i = 0; i < out->size; i++) {
        const struct value item = cy_item(v, i);

        TRY(sdb__cy_to_stored(e, &item, &items[i]));
    }
    return SDB_OK;
}

struct property_place {
    uint64_t id, is_edge, key, version;
};

static struct property_place place_of(const struct cy_record *record, uint64_t key)
{
    return (struct property_place){cy_id_of(&record->entity), cy_is(&record->entity, T_EDGE), key,
                                   record->version};
}

/* Values borrow from the cache, so nothing leaves it. It stops growing at 1/8 of the budget. */
static sdb_status cache_property(struct cy_eval *e, struct property_place place, struct value *v)
{
    struct cy_context *context = e->context;
    const size_t size = (value_is_bytes(v) ? v->size : 0) +
                        context->properties.keys.count * CACHE_ENTRY_BYTES;

    if (context->properties.counted + size > context->run->memory_most / 8 ||
        context->run->memory + size > context->run->memory_most / 8 * 7)
        return SDB_OK;
    return sdb__cy_cache_add(context, &context->properties, (sdb_slice){&place, sizeof place}, v);
}

static bool find_in_memory(const struct cy_eval *e, const struct cy_record *record, uint32_t key,
                           struct value *out)
{
    const struct cy_buffered *buffered = sdb__cy_record_buffered(record, key);
    const struct property_place place = place_of(record, key);

    if (buffered) *out = buffered->value;
    return buffered ||
           sdb__cy_cache_find(&e->context->properties, (sdb_slice){&place, sizeof place}, out);
}

/* Leaves *out alone for key 0, which stands for a name that the graph does not have. */
static sdb_status scan_record(struct cy_eval *e, const struct value *v, uint32_t key,
                              sdb_graph_value *out)
{
    struct graph *graph = e->context->graph;
    const bool is_edge = cy_type_of(v) != CY_NODE;
    size_t bytes;

    if (is_edge) {
        if (key) TRY(sdb__graph_edge_property(graph, cy_id_of(v), key, e->arena, out));
        if (out->type == SDB_GRAPH_NULL) TRY(check_edge(e, cy_id_of(v)));
    } else {
        TRY(sdb__cy_check_deleted(
            e, key ? sdb__graph_node_property(graph, cy_id_of(v), key, e->arena, out)
                   : sdb__graph_node_exists(graph, cy_id_of(v))));
    }
    bytes = key ? sdb__graph_read_bytes(graph, is_edge) : 0;
    return bytes < CY_LARGE_RECORD_BYTES ? SDB_OK : sdb__cy_decoded_note_scan(e->context, v, bytes);
}

sdb_status sdb__cy_property(struct cy_eval *e, const struct value *v, struct cy_name *key,
                            struct value *out)
{
    sdb_graph_value stored = {.type = SDB_GRAPH_NULL};
    struct cy_record *record;
    uint32_t number;
    bool is_decoded;

    if (cy_type_of(v) == CY_MAP) {
        *out = sdb__cy_map_get(v, key->text, key->size);
        return SDB_OK;
    }
    number = cy_find_name(e->context, key);
    record = e->context->records ? sdb__cy_record_find(e->context, v) : NULL;
    if (record && find_in_memory(e, record, number, out)) return SDB_OK;
    is_decoded = e->context->decoded && sdb__cy_decoded_find(e->context, v, number, &stored);
    if (!is_decoded) TRY(scan_record(e, v, number, &stored));
    if (stored.type == SDB_GRAPH_LIST && stored.size >= CACHED_ITEMS_MIN) {
        if (!record)
            TRY(sdb__cy_record_add(e->context, v, e->context->run->memory_most / 32, &record));
        if (record) record->has_list = true;
    }
    TRY(sdb__cy_from_stored(e, &stored, out));
    if (is_decoded && cy_is(out, T_STRING)) TRY(sdb__cy_keep(e, out));
    /* Small properties are cached too, because finding one means skipping the large ones. */
    if (!record || (!record->has_list && !record->buffered && !cy_is_null(out))) return SDB_OK;
    return cache_property(e, place_of(record, number), out);
}

static struct value name_of(const struct cy_eval *e, uint32_t number)
{
    const sdb_slice name = sdb__graph_name(e->context->graph, number);

    return value_text(name.data, name.size);
}

static sdb_status to_map(struct cy_eval *e, struct value entity,
                         const struct graph_property *properties, size_t count, struct value *out)
{
    const struct cy_record *record = sdb__cy_record_find(e->context, &entity);
    struct value *items;
    size_t used = 0;

    TRY(sdb__cy_alloc(e, 2 * (count + (record ? record->buffered_count : 0)), sizeof *items,
                      &items));
    for (size_t i = 0; i < count; i++) {
        if (sdb__cy_record_buffered(record, properties[i].key)) continue;
        items[used++] = name_of(e, properties[i].key);
        TRY(sdb__cy_from_stored(e, &properties[i].value, &items[used++]));
    }
    for (const struct cy_buffered *b = record ? record->buffered : NULL; b; b = b->next) {
        if (cy_is_null(&b->value)) continue;
        items[used++] = name_of(e, b->key);
        items[used++] = b->value;
    }
    return sdb__cy_pack(e, CY_MAP, items, used, out);
}

sdb_status sdb__cy_read_node(struct cy_eval *e, uint64_t id, struct value *out_labels,
                             struct value *out_map)
{
    struct graph_node node;
    struct value *labels;

    TRY(sdb__cy_check_deleted(e, sdb__graph_read_node(e->context->graph, id, e->arena, &node)));
    if (out_map) TRY(to_map(e, cy_node(id), node.properties, node.property_count, out_map));
    if (!out_labels) return SDB_OK;
    TRY(sdb__cy_alloc(e, node.label_count, sizeof *labels, &labels));
    for (size_t i = 0; i < node.label_count; i++) labels[i] = name_of(e, node.labels[i]);
    return sdb__cy_pack(e, CY_LIST, labels, node.label_count, out_labels);
}

sdb_status sdb__cy_properties(struct cy_eval *e, const struct value *v, struct value *out_map)
{
    const struct graph_property *properties;
    size_t count;

    if (cy_type_of(v) == CY_MAP) {
        *out_map = *v;
        return SDB_OK;
    }
    if (cy_type_of(v) == CY_NODE) return sdb__cy_read_node(e, cy_id_of(v), NULL, out_map);
    TRY(sdb__graph_edge_properties(e->context->graph, cy_id_of(v), e->arena, &properties, &count));
    if (!count) TRY(check_edge(e, cy_id_of(v)));
    return to_map(e, *v, properties, count, out_map);
}
