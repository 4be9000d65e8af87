/* SPDX-License-Identifier: Apache-2.0 */
/* graph_json.c: converts labels, properties and index definitions to and from JSON. */
#include "sql-lite-frontend/models/graph/graph_json.h"

#include <inttypes.h>
#include <math.h>

#include "engine/base/c_locale.h"
#include "engine/base/status.h"
#include "engine/value/real_text.h"
#include "index/graph/store/graph_temporal.h"
#include "engine/text/json.h"

static const char not_a_number[] = "{\"$numberDouble\":\"NaN\"}";

/* ---- writing ------------------------------------------------------------------------------ */

static void write_string(struct sql_text *out, sdb_slice string)
{
    const char *text = string.data;
    size_t start = 0;

    sdb__text_add(out, "\"");
    for (size_t i = 0; i < string.size; i++) {
        char escape[6];
        const unsigned size = sdb__json_escape((uint8_t)text[i], escape);

        if (!size) continue;
        sdb__text_add_bytes(out, text + start, i - start);
        sdb__text_add_bytes(out, escape, size);
        start = i + 1;
    }
    if (start < string.size) sdb__text_add_bytes(out, text + start, string.size - start);
    sdb__text_add(out, "\"");
}

static void write_float(struct sql_text *out, double real)
{
    char text[NUMERAL_MOST];

    if (!isfinite(real)) {
        sdb__text_add(out, isnan(real) ? not_a_number : real < 0 ? "-9e999" : "9e999");
        return;
    }
    sdb__text_add_bytes(out, text, real_write_shortest(text, real, NOTATION_JSON));
}

void sdb__graph_json_value(struct sql_text *out, const sdb_graph_value *value)
{
    char text[NUMERAL_MOST];

    switch (value->type) {
    case SDB_GRAPH_NULL: sdb__text_add(out, "null"); break;
    case SDB_GRAPH_BOOLEAN: sdb__text_add(out, value->integer ? "true" : "false"); break;
    case SDB_GRAPH_INTEGER:
        (void)snprintf(text, sizeof text, "%" PRId64, value->integer);
        sdb__text_add(out, text);
        break;
    case SDB_GRAPH_FLOAT: write_float(out, value->real); break;
    case SDB_GRAPH_STRING: write_string(out, (sdb_slice){value->string, value->size}); break;
    case SDB_GRAPH_LIST:
        sdb__text_add(out, "[");
        for (uint32_t i = 0; i < value->size; i++) {
            if (i) sdb__text_add(out, ",");
            sdb__graph_json_value(out, &value->items[i]);
        }
        sdb__text_add(out, "]");
        break;
    default:
        sdb__text_add(out, "{\"$");
        sdb__text_add(out, sdb__temporal_names[value->type - SDB_GRAPH_DATETIME]);
        sdb__text_add(out, "\":");
        write_string(out, (sdb_slice){value->string, value->size});
        sdb__text_add(out, "}");
    }
}

void sdb__graph_json_labels(struct sql_text *out, const struct graph *graph,
                            const struct graph_node *node)
{
    sdb__text_add(out, "[");
    for (size_t i = 0; i < node->label_count; i++) {
        if (i) sdb__text_add(out, ",");
        write_string(out, sdb__graph_name(graph, node->labels[i]));
    }
    sdb__text_add(out, "]");
}

void sdb__graph_json_properties(struct sql_text *out, const struct graph *graph,
                                const struct graph_node *node)
{
    sdb__text_add(out, "{");
    for (size_t i = 0; i < node->property_count; i++) {
        if (i) sdb__text_add(out, ",");
        write_string(out, sdb__graph_name(graph, node->properties[i].key));
        sdb__text_add(out, ":");
        sdb__graph_json_value(out, &node->properties[i].value);
    }
    sdb__text_add(out, "}");
}

static void write_member(struct sql_text *out, const struct graph *graph, const char *start,
                         uint32_t name)
{
    if (!name) return;
    sdb__text_add(out, start);
    write_string(out, sdb__graph_name(graph, name));
}

void sdb__graph_json_index(struct sql_text *out, const struct graph *graph,
                           const struct graph_index *index)
{
    sdb__text_add(out, index->on_edges ? "{\"on\":\"edge\"" : "{\"on\":\"node\"");
    write_member(out, graph, ",\"label\":", index->label);
    write_member(out, graph, index->more_keys[0] ? ",\"key\":[" : ",\"key\":", index->key);
    for (unsigned i = 1; i < GRAPH_INDEX_KEYS_MAX; i++)
        write_member(out, graph, ",", graph_index_key(index, i));
    if (index->more_keys[0]) sdb__text_add(out, "]");
    write_member(out, graph, ",\"name\":", index->name);
    sdb__text_add(out, index->is_unique ? ",\"unique\":true}" : ",\"unique\":false}");
}

/* ---- parsing ------------------------------------------------------------------------------ */

static size_t json_size(struct json json)
{
    return (size_t)(json.to - json.from);
}

static bool json_is(struct json json, const char *text)
{
    return json_size(json) == strlen(text) && !memcmp(json.from, text, strlen(text));
}

static size_t count_members(struct json json)
{
    struct json_steps steps = {.of = json};
    size_t count = 0;

    while (sdb__json_next(&steps)) count++;
    return count;
}

/* Validates a column that must hold an array or an object, as `empty` does. */
static sdb_status parse_column(const struct value *text, const char *column, const char *empty,
                               struct json *out)
{
    if (text->type == VALUE_NULL) {
        *out = (struct json){(const uint8_t *)empty, (const uint8_t *)empty + 2};
        return SDB_OK;
    }
    if (text->type == VALUE_TEXT && sdb__json_whole(text->data, text->size, out) &&
        *out->from == (uint8_t)*empty)
        return SDB_OK;
    return FAIL(SDB_INVALID, "the %s column of a graph must hold a JSON %s", column,
                *empty == '[' ? "array of strings" : "object");
}

static sdb_status parse_string(struct json json, struct arena *arena, sdb_graph_value *out)
{
    uint8_t *text = sdb__arena_alloc(arena, json_size(json));

    if (!text) return SDB_NOMEM;
    *out = (sdb_graph_value){SDB_GRAPH_STRING, (uint32_t)sdb__json_unescape(json, text),
                             .string = (const char *)text};
    return SDB_OK;
}

static sdb_status parse_name(struct graph *graph, struct json json, struct arena *arena,
                             uint32_t *out_name)
{
    sdb_graph_value name;

    if (*json.from != '"')
        return FAIL(SDB_INVALID, "a label, property key or index name must be a JSON string");
    TRY(parse_string(json, arena, &name));
    return sdb__graph_add_name(graph, name.string, name.size, out_name);
}

static sdb_status parse_number(struct json json, struct arena *arena, sdb_graph_value *out)
{
    struct value number;
    const char *text;

    (void)sdb__numeral_read(json.from, json_size(json), &number);
    if (number.type == VALUE_INT) {
        *out = (sdb_graph_value){.type = SDB_GRAPH_INTEGER, .integer = number.i};
        return SDB_OK;
    }
    text = sdb__string_keep(arena, json.from, json_size(json));
    if (!text) return SDB_NOMEM;
    *out = (sdb_graph_value){.type = SDB_GRAPH_FLOAT, .real = c_strtod(text, NULL)};
    return SDB_OK;
}

/* A temporal value, such as {"$date":"2024-01-31"}. Storing it validates the text. */
static sdb_status parse_object(struct json json, struct arena *arena, sdb_graph_value *out)
{
    struct json_steps steps = {.of = json};
    const bool has_text = count_members(json) == 1 && sdb__json_next(&steps) &&
                          *steps.value.from == '"';

    for (unsigned kind = 0; has_text && kind < TEMPORAL_KINDS; kind++) {
        char key[32];
        const int size = snprintf(key, sizeof key, "$%s", sdb__temporal_names[kind]);

        if (!sdb__json_is_key(steps.key, key, (size_t)size)) continue;
        TRY(parse_string(steps.value, arena, out));
        out->type = (sdb_graph_type)(SDB_GRAPH_DATETIME + kind);
        return SDB_OK;
    }
    return FAIL(SDB_INVALID, "a property value cannot be a JSON object");
}

static sdb_status parse_value(struct json json, struct arena *arena, unsigned depth,
                              sdb_graph_value *out)
{
    struct json_steps steps = {.of = json};
    sdb_graph_value *items;

    *out = (sdb_graph_value){.type = SDB_GRAPH_NULL};
    switch (*json.from) {
    case 'n': return SDB_OK;
    case 't':
    case 'f':
        *out = (sdb_graph_value){.type = SDB_GRAPH_BOOLEAN, .integer = *json.from == 't'};
        return SDB_OK;
    case '"': return parse_string(json, arena, out);
    case '{':
        *out = (sdb_graph_value){.type = SDB_GRAPH_FLOAT, .real = NAN};
        return json_is(json, not_a_number) ? SDB_OK : parse_object(json, arena, out);
    case '[': break;
    default: return parse_number(json, arena, out);
    }
    if (depth == GRAPH_LIST_DEPTH_MAX)
        return FAIL(SDB_LIMIT, "a property has lists nested more than %d levels deep",
                    GRAPH_LIST_DEPTH_MAX);
    items = sdb__arena_alloc(arena, (count_members(json) + 1) * sizeof *items);
    if (!items) return SDB_NOMEM;
    *out = (sdb_graph_value){.type = SDB_GRAPH_LIST, .items = items};
    while (sdb__json_next(&steps))
        TRY(parse_value(steps.value, arena, depth + 1, &items[out->size++]));
    return SDB_OK;
}

sdb_status sdb__graph_parse_labels(struct graph *graph, const struct value *text,
                                   struct arena *arena, struct graph_node *node)
{
    struct json_steps steps = {0};
    uint32_t *labels;

    TRY(parse_column(text, "labels", "[]", &steps.of));
    labels = sdb__arena_alloc(arena, (count_members(steps.of) + 1) * sizeof *labels);
    if (!labels) return SDB_NOMEM;
    node->labels = labels;
    node->label_count = 0;
    while (sdb__json_next(&steps))
        TRY(parse_name(graph, steps.value, arena, &labels[node->label_count++]));
    return SDB_OK;
}

sdb_status sdb__graph_parse_properties(struct graph *graph, const struct value *text,
                                       struct arena *arena, struct graph_node *node)
{
    struct json_steps steps = {0};
    struct graph_property *property;

    TRY(parse_column(text, "properties", "{}", &steps.of));
    property = sdb__arena_alloc(arena, (count_members(steps.of) + 1) * sizeof *property);
    if (!property) return SDB_NOMEM;
    node->properties = property;
    for (node->property_count = 0; sdb__json_next(&steps); node->property_count++, property++) {
        TRY(parse_name(graph, steps.key, arena, &property->key));
        TRY(parse_value(steps.value, arena, 0, &property->value));
    }
    return SDB_OK;
}

static bool is_member(const struct json_steps *steps, const char *name)
{
    return sdb__json_is_key(steps->key, name, strlen(name));
}

static sdb_status parse_keys(struct graph *graph, struct json json, struct arena *arena,
                             struct graph_index *index)
{
    struct json_steps steps = {.of = json};
    uint32_t key = 0;

    for (unsigned count = 0; sdb__json_next(&steps); count++) {
        if (count == GRAPH_INDEX_KEYS_MAX)
            return FAIL(SDB_LIMIT, "an index can have at most %d keys", GRAPH_INDEX_KEYS_MAX);
        TRY(parse_name(graph, steps.value, arena, &key));
        graph_index_set_key(index, count, key);
    }
    return SDB_OK;
}

sdb_status sdb__graph_parse_index(struct graph *graph, const struct value *text,
                                  struct arena *arena, struct graph_index *out)
{
    struct json_steps steps = {0};
    bool is_valid = true;

    *out = (struct graph_index){0};
    TRY(parse_column(text, "properties", "{}", &steps.of));
    while (is_valid && sdb__json_next(&steps)) {
        uint32_t *name = is_member(&steps, "label") ? &out->label
                         : is_member(&steps, "key") ? &out->key
                         : is_member(&steps, "name") ? &out->name : NULL;

        if (name == &out->key && *steps.value.from == '[') {
            TRY(parse_keys(graph, steps.value, arena, out));
        } else if (name) {
            TRY(parse_name(graph, steps.value, arena, name));
        } else if (is_member(&steps, "on")) {
            out->on_edges = json_is(steps.value, "\"edge\"");
            is_valid = out->on_edges || json_is(steps.value, "\"node\"");
        } else {
            out->is_unique = json_is(steps.value, "true");
            is_valid = is_member(&steps, "unique") &&
                       (out->is_unique || json_is(steps.value, "false"));
        }
    }
    if (is_valid && out->key) return SDB_OK;
    return FAIL(SDB_INVALID, "an index is defined by a JSON object with \"key\", and optionally "
                "\"label\", \"name\", \"unique\": true and \"on\": \"edge\"");
}
