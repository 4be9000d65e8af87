/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_record.c: encodes and decodes node and edge records.
 *
 *     node        label count, labels, properties
 *     edge        source, target, type, properties
 *     properties  key and value, repeated by ascending key until the record ends
 *     value       a tag byte, then a zigzag varint, 8 bytes, or a size and the bytes or items
 *
 * Numbers are varints. Decoding trusts nothing.
 */
#include "index/graph/store/graph_record.h"

#include <stdlib.h>

#include "index/graph/store/graph_temporal.h"

enum tag {
    TAG_NULL, TAG_FALSE, TAG_TRUE, TAG_INTEGER, TAG_FLOAT, TAG_STRING, TAG_LIST,
    TAG_TEMPORAL /* plus the enum temporal_kind */
};

enum { RECORD_BYTES_MAX = 1 << 30 };

sdb_status sdb__graph_bad_temporal(const sdb_graph_value *value)
{
    return FAIL(SDB_INVALID, "a %s must be ISO 8601 text, with a UTC offset if it is zoned",
                sdb__temporal_names[value->type - SDB_GRAPH_DATETIME]);
}

/* ---- sorting ------------------------------------------------------------------------------ */

static int compare_labels(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

sdb_status sdb__graph_sort_labels(struct graph *graph, struct graph_node *node)
{
    uint32_t *labels;
    size_t kept = 1;

    if (node->label_count < 2) return SDB_OK;
    labels = sdb__arena_alloc(&graph->scratch, node->label_count * sizeof *labels);
    if (!labels) return SDB_NOMEM;
    memcpy(labels, node->labels, node->label_count * sizeof *labels);
    qsort(labels, node->label_count, sizeof *labels, compare_labels);
    for (size_t i = 1; i < node->label_count; i++)
        if (labels[i] != labels[kept - 1]) labels[kept++] = labels[i];
    node->labels = labels;
    node->label_count = kept;
    return SDB_OK;
}

struct ranked_property {
    uint64_t rank; /* the key, then the position */
    const struct graph_property *property;
};

static int compare_ranks(const void *a, const void *b)
{
    const struct ranked_property *x = a, *y = b;

    return (x->rank > y->rank) - (x->rank < y->rank);
}

static bool is_normalized(const struct graph_property *properties, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (properties[i].value.type == SDB_GRAPH_NULL ||
            (i && properties[i].key <= properties[i - 1].key))
            return false;
    return true;
}

sdb_status sdb__graph_merge_properties(struct graph *graph, struct graph_node *node,
                                       const struct graph_property *changes, size_t count)
{
    const size_t old = node->property_count, total = old + count;
    struct ranked_property *ranked;
    struct graph_property *merged;

    if (!count) return SDB_OK;
    if (!old && is_normalized(changes, count)) {
        node->properties = changes;
        node->property_count = count;
        return SDB_OK;
    }
    ranked = sdb__arena_alloc(&graph->scratch, total * sizeof *ranked);
    merged = sdb__arena_alloc(&graph->scratch, total * sizeof *merged);
    if (!ranked || !merged) return SDB_NOMEM;
    for (size_t i = 0; i < total; i++) {
        const struct graph_property *property = i < old ? &node->properties[i] : &changes[i - old];

        ranked[i] = (struct ranked_property){(uint64_t)property->key << 32 | i, property};
    }
    qsort(ranked, total, sizeof *ranked, compare_ranks);
    node->properties = merged;
    node->property_count = 0;
    for (size_t i = 0; i < total; i++) {
        const struct graph_property *property = ranked[i].property;

        if (i + 1 < total && ranked[i + 1].property->key == property->key) continue;
        if (property->value.type != SDB_GRAPH_NULL) merged[node->property_count++] = *property;
    }
    return SDB_OK;
}

/* ---- encoding ----------------------------------------------------------------------------- */

static sdb_status make_room(struct graph *graph, size_t bytes)
{
    if (graph->value.size + bytes > RECORD_BYTES_MAX)
        return FAIL(SDB_LIMIT, "the properties of a node or edge exceed the limit of 1 GiB");
    return sdb__buffer_reserve(graph->allocator, &graph->value, graph->value.size + bytes);
}

static sdb_status put_number(struct graph *graph, uint64_t number)
{
    TRY(make_room(graph, VARINT_MAX));
    graph->value.size += sdb__varint_put(graph->value.data + graph->value.size, number);
    return SDB_OK;
}

static sdb_status put_name(struct graph *graph, uint32_t name)
{
    TRY(sdb__graph_use_name(graph, name));
    return put_number(graph, name);
}

static sdb_status put_tagged(struct graph *graph, enum tag tag, uint64_t number)
{
    TRY(put_number(graph, tag));
    return put_number(graph, number);
}

static sdb_status put_float(struct graph *graph, double real)
{
    uint64_t bits;

    memcpy(&bits, &real, sizeof bits);
    TRY(put_number(graph, TAG_FLOAT));
    TRY(make_room(graph, sizeof bits));
    put_u64(graph->value.data + graph->value.size, bits);
    graph->value.size += sizeof bits;
    return SDB_OK;
}

static sdb_status put_temporal(struct graph *graph, const sdb_graph_value *value)
{
    char text[TEMPORAL_TEXT_MAX];
    struct temporal t;
    size_t size;

    if (!sdb__temporal_of_property(value, &t)) return sdb__graph_bad_temporal(value);
    size = sdb__temporal_format(&t, text);
    TRY(put_tagged(graph, (enum tag)(TAG_TEMPORAL + t.kind), size));
    TRY(make_room(graph, size));
    return sdb__buffer_append(graph->allocator, &graph->value, text, size);
}

static sdb_status put_value(struct graph *graph, const sdb_graph_value *value, unsigned depth)
{
    switch (value->type) {
    case SDB_GRAPH_NULL: return put_number(graph, TAG_NULL);
    case SDB_GRAPH_BOOLEAN: return put_number(graph, value->integer ? TAG_TRUE : TAG_FALSE);
    case SDB_GRAPH_INTEGER:
        return put_tagged(graph, TAG_INTEGER,
                          (uint64_t)value->integer << 1 ^ (value->integer < 0 ? UINT64_MAX : 0));
    case SDB_GRAPH_FLOAT: return put_float(graph, value->real);
    case SDB_GRAPH_STRING:
        if (value->size && !value->string) break;
        TRY(put_tagged(graph, TAG_STRING, value->size));
        TRY(make_room(graph, value->size));
        return sdb__buffer_append(graph->allocator, &graph->value, value->string, value->size);
    case SDB_GRAPH_LIST:
        if (value->size && !value->items) break;
        if (depth == GRAPH_LIST_DEPTH_MAX)
            return FAIL(SDB_LIMIT, "a property has lists nested more than %d levels deep",
                        GRAPH_LIST_DEPTH_MAX);
        TRY(put_tagged(graph, TAG_LIST, value->size));
        for (uint32_t i = 0; i < value->size; i++)
            TRY(put_value(graph, &value->items[i], depth + 1));
        return SDB_OK;
    default:
        if (graph_type_is_temporal(value->type)) return put_temporal(graph, value);
    }
    return FAIL(SDB_INVALID, "a property value has an unknown type or a NULL pointer");
}

static sdb_status put_properties(struct graph *graph, const struct graph_property *properties,
                                 size_t count)
{
    for (size_t i = 0; i < count; i++) {
        TRY(put_name(graph, properties[i].key));
        TRY(put_value(graph, &properties[i].value, 0));
    }
    return SDB_OK;
}

sdb_status sdb__graph_encode_node(struct graph *graph, const struct graph_node *node)
{
    graph->value.size = 0;
    TRY(put_number(graph, node->label_count));
    for (size_t i = 0; i < node->label_count; i++) TRY(put_name(graph, node->labels[i]));
    return put_properties(graph, node->properties, node->property_count);
}

sdb_status sdb__graph_encode_edge(struct graph *graph, const struct graph_edge *edge,
                                  const struct graph_property *properties, size_t count)
{
    graph->value.size = 0;
    TRY(put_number(graph, edge->source));
    TRY(put_number(graph, edge->target));
    TRY(put_name(graph, edge->type));
    return put_properties(graph, properties, count);
}

/* ---- decoding ----------------------------------------------------------------------------- */

struct input {
    const uint8_t *at, *end;
};

static struct input input_of(sdb_slice bytes)
{
    const uint8_t *at = bytes.size ? bytes.data : (const uint8_t *)"";

    return (struct input){at, at + bytes.size};
}

static size_t remaining(const struct input *in)
{
    return (size_t)(in->end - in->at);
}

static bool get_number(struct input *in, uint64_t max, uint64_t *out)
{
    const size_t size = sdb__varint_get(in->at, in->end, out);

    in->at += size;
    return size && *out <= max;
}

/* Reads the number of elements that follow, each of which takes at least one byte. */
static bool get_count(struct input *in, uint64_t *out)
{
    return get_number(in, UINT32_MAX, out) && *out <= remaining(in);
}

/* Reads a name that must be above *name. */
static bool get_next_name(struct input *in, uint32_t *name)
{
    uint64_t number;

    if (!get_number(in, GRAPH_NAMES_MAX, &number) || number <= *name) return false;
    *name = (uint32_t)number;
    return true;
}

/* Reads a value without the items of a list. A string points into the input. */
static bool get_head(struct input *in, sdb_graph_value *out)
{
    const unsigned tag = in->at < in->end ? *in->at++ : UINT8_MAX;
    uint64_t number = 0;

    *out = (sdb_graph_value){.type = SDB_GRAPH_NULL};
    switch (tag) {
    case TAG_NULL: return true;
    case TAG_FALSE:
    case TAG_TRUE:
        *out = (sdb_graph_value){.type = SDB_GRAPH_BOOLEAN, .integer = tag == TAG_TRUE};
        return true;
    case TAG_INTEGER:
        if (!get_number(in, UINT64_MAX, &number)) return false;
        out->type = SDB_GRAPH_INTEGER;
        out->integer = (int64_t)(number >> 1 ^ (0 - (number & 1)));
        return true;
    case TAG_FLOAT:
        if (remaining(in) < sizeof number) return false;
        number = get_u64(in->at);
        in->at += sizeof number;
        out->type = SDB_GRAPH_FLOAT;
        memcpy(&out->real, &number, sizeof number);
        return true;
    case TAG_STRING:
        if (!get_count(in, &number)) return false;
        *out = (sdb_graph_value){SDB_GRAPH_STRING, (uint32_t)number,
                                 .string = (const char *)in->at};
        in->at += number;
        return true;
    case TAG_LIST:
        if (!get_count(in, &number)) return false;
        *out = (sdb_graph_value){.type = SDB_GRAPH_LIST, .size = (uint32_t)number};
        return true;
    default:
        if (tag >= TAG_TEMPORAL + TEMPORAL_KINDS || !get_count(in, &number)) return false;
        *out = (sdb_graph_value){(sdb_graph_type)(SDB_GRAPH_DATETIME + tag - TAG_TEMPORAL),
                                 (uint32_t)number, .string = (const char *)in->at};
        in->at += number;
        return true;
    }
}

static bool skip_value(struct input *in, unsigned depth)
{
    sdb_graph_value value;

    if (!get_head(in, &value)) return false;
    if (value.type != SDB_GRAPH_LIST) return true;
    if (depth == GRAPH_LIST_DEPTH_MAX) return false;
    for (uint32_t i = 0; i < value.size; i++)
        if (!skip_value(in, depth + 1)) return false;
    return true;
}

/* Copies a value that skip_value has accepted. */
static sdb_status copy_value(struct input *in, struct arena *arena, sdb_graph_value *out)
{
    (void)get_head(in, out);
    if (out->type == SDB_GRAPH_STRING || graph_type_is_temporal(out->type)) {
        char *copy = sdb__arena_alloc(arena, (size_t)out->size + 1);

        if (!copy) return SDB_NOMEM;
        memcpy(copy, out->string, out->size);
        copy[out->size] = '\0';
        out->string = copy;
    } else if (out->type == SDB_GRAPH_LIST && out->size) {
        sdb_graph_value *items = sdb__arena_alloc(arena, out->size * sizeof *items);

        if (!items) return SDB_NOMEM;
        out->items = items;
        for (uint32_t i = 0; i < out->size; i++) TRY(copy_value(in, arena, &items[i]));
    }
    return SDB_OK;
}

static sdb_status malformed(const struct graph *graph)
{
    return sdb__graph_corrupt(graph, "the record of a node or edge is malformed");
}

sdb_status sdb__graph_decode_properties(const struct graph *graph, sdb_slice encoded,
                                        struct arena *arena, struct graph_node *node)
{
    struct input in = input_of(encoded);
    struct graph_property *properties;
    uint32_t key = 0;
    size_t count = 0;

    node->properties = NULL;
    node->property_count = 0;
    for (; remaining(&in); count++)
        if (!get_next_name(&in, &key) || !skip_value(&in, 0)) return malformed(graph);
    if (!count) return SDB_OK;
    properties = sdb__arena_alloc(arena, count * sizeof *properties);
    if (!properties) return SDB_NOMEM;
    in = input_of(encoded);
    key = 0;
    for (size_t i = 0; i < count; i++) {
        (void)get_next_name(&in, &key);
        properties[i].key = key;
        TRY(copy_value(&in, arena, &properties[i].value));
    }
    node->properties = properties;
    node->property_count = count;
    return SDB_OK;
}

sdb_status sdb__graph_decode_property(const struct graph *graph, sdb_slice encoded, uint32_t key,
                                      struct arena *arena, sdb_graph_value *out)
{
    struct input in = input_of(encoded);

    *out = (sdb_graph_value){.type = SDB_GRAPH_NULL};
    for (uint32_t found = 0; remaining(&in) && found < key;) {
        struct input value;

        if (!get_next_name(&in, &found)) return malformed(graph);
        value = in;
        if (!skip_value(&in, 0)) return malformed(graph);
        if (found == key) return copy_value(&value, arena, out);
    }
    return SDB_OK;
}

sdb_status sdb__graph_skip_labels(const struct graph *graph, sdb_slice *record, uint32_t label,
                                  bool *out_has_label)
{
    struct input in = input_of(*record);
    uint32_t found = 0;
    uint64_t count;

    *out_has_label = false;
    if (!get_count(&in, &count)) return malformed(graph);
    for (uint64_t i = 0; i < count; i++) {
        if (!get_next_name(&in, &found)) return malformed(graph);
        if (found == label) *out_has_label = true;
    }
    *record = (sdb_slice){in.at, remaining(&in)};
    return SDB_OK;
}

sdb_status sdb__graph_decode_node(const struct graph *graph, sdb_slice record, struct arena *arena,
                                  struct graph_node *node)
{
    struct input in = input_of(record);
    uint32_t *labels = NULL, label = 0;
    uint64_t count;

    if (!get_count(&in, &count)) return malformed(graph);
    if (count) labels = sdb__arena_alloc(arena, count * sizeof *labels);
    if (count && !labels) return SDB_NOMEM;
    for (uint64_t i = 0; i < count; i++) {
        if (!get_next_name(&in, &label)) return malformed(graph);
        labels[i] = label;
    }
    node->labels = labels;
    node->label_count = count;
    return sdb__graph_decode_properties(graph, (sdb_slice){in.at, remaining(&in)}, arena, node);
}

sdb_status sdb__graph_decode_ends(const struct graph *graph, sdb_slice *record,
                                  struct graph_edge *edge)
{
    struct input in = input_of(*record);

    edge->type = 0;
    if (!get_number(&in, GRAPH_ID_MAX, &edge->source) ||
        !get_number(&in, GRAPH_ID_MAX, &edge->target) || !get_next_name(&in, &edge->type))
        return malformed(graph);
    *record = (sdb_slice){in.at, remaining(&in)};
    return SDB_OK;
}
