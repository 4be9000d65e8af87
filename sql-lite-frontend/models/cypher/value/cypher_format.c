/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_format.c: values as text, in JSON or in the literal notation of the openCypher TCK.
 *
 * A node or relationship that the statement has deleted is shown without labels and properties.
 */
#include <inttypes.h>
#include <math.h>

#include "engine/base/ascii.h"
#include "engine/value/real_text.h"
#include "sql-lite-frontend/models/cypher/value/cypher_value.h"

struct printer {
    struct cy_eval *e;
    struct buffer *to;
    bool as_json;
};

size_t sdb__cy_format_float(char to[NUMERAL_MOST], double r)
{
    const struct real_notation notation = {-4, 14, .keeps_whole_part = true, .has_point = true,
                                           .has_point_before_e = true, .has_bare_exponent = true};

    if (!isfinite(r))
        return (size_t)snprintf(to, NUMERAL_MOST, "%s",
                                isnan(r) ? "NaN" : r > 0 ? "Infinity" : "-Infinity");
    return real_write_shortest(to, r, notation);
}

static sdb_status put_bytes(struct printer *p, const void *data, size_t size)
{
    const struct run *run = p->e->context->run;

    TRY(run_judge_size(run, p->to->size + size));
    return sdb__buffer_append(run->allocator, p->to, data, size);
}

static sdb_status put(struct printer *p, const char *text)
{
    return put_bytes(p, text, strlen(text));
}

/* Writes `before`, then an integer. */
static sdb_status put_integer(struct printer *p, const char *before, int64_t number)
{
    char text[48];

    (void)snprintf(text, sizeof text, "%s%" PRId64, before, number);
    return put(p, text);
}

static sdb_status put_float(struct printer *p, double r)
{
    char text[NUMERAL_MOST];

    if (p->as_json && !isfinite(r)) return put(p, isnan(r) ? "null" : r > 0 ? "9e999" : "-9e999");
    return put_bytes(p, text, sdb__cy_format_float(text, r));
}

static sdb_status put_string(struct printer *p, const struct value *v)
{
    const char *quote = p->as_json ? "\"" : "'";
    size_t from = 0;

    TRY(put(p, quote));
    for (size_t i = 0; i < v->size; i++) {
        const uint8_t byte = v->data[i];
        char escape[6] = {'\\', '\''};
        const unsigned size = !p->as_json && byte == '\'' ? 2
                              : !p->as_json && byte == '"' ? 0 : sdb__json_escape(byte, escape);

        if (!size) continue;
        TRY(put_bytes(p, v->data + from, i - from));
        TRY(put_bytes(p, escape, size));
        from = i + 1;
    }
    if (from < v->size) TRY(put_bytes(p, v->data + from, v->size - from));
    return put(p, quote);
}

static sdb_status put_temporal(struct printer *p, const struct value *v)
{
    const struct temporal t = cy_temporal_of(v);
    char text[TEMPORAL_TEXT_MAX];
    const struct value string = value_text(text, sdb__temporal_format(&t, text));

    return put_string(p, &string);
}

/* A key, label or type, in backticks if it needs them. */
static sdb_status put_name(struct printer *p, const struct value *v)
{
    bool is_plain = v->size && !ascii_is_digit(v->data[0]);

    if (p->as_json) return put_string(p, v);
    for (size_t i = 0; i < v->size; i++)
        is_plain &= ascii_is_alnum(v->data[i]) || v->data[i] == '_' || v->data[i] >= 0x80;
    if (is_plain) return put_bytes(p, v->data, v->size);
    TRY(put(p, "`"));
    for (size_t i = 0; i < v->size; i++)
        TRY(v->data[i] == '`' ? put(p, "``") : put_bytes(p, &v->data[i], 1));
    return put(p, "`");
}

static sdb_status put_value(struct printer *p, const struct value *v);

/* Writes every `step`th item from `first` on, in square brackets. */
static sdb_status put_list(struct printer *p, const struct value *v, size_t first, size_t step)
{
    TRY(put(p, "["));
    for (size_t i = first; i < cy_count(v); i += step) {
        const struct value item = cy_item(v, i);

        if (i > first) TRY(put(p, p->as_json ? "," : ", "));
        TRY(put_value(p, &item));
    }
    return put(p, "]");
}

static sdb_status put_map(struct printer *p, const struct value *v)
{
    TRY(put(p, "{"));
    for (size_t i = 0; i < cy_count(v); i += 2) {
        const struct value key = cy_item(v, i), item = cy_item(v, i + 1);

        if (i) TRY(put(p, p->as_json ? "," : ", "));
        TRY(put_name(p, &key));
        TRY(put(p, p->as_json ? ":" : ": "));
        TRY(put_value(p, &item));
    }
    return put(p, "}");
}

/* Reads the labels or the type as a list, and the properties. */
static sdb_status read_entity(struct cy_eval *e, const struct value *v, struct value *out_names,
                              struct value *out_map)
{
    struct cy_context *context = e->context;
    const uint64_t id = cy_id_of(v);
    sdb_status status = SDB_OK;

    if (cy_type_of(v) == CY_NODE) {
        status = sdb__graph_node_exists(context->graph, id);
        if (status == SDB_OK) return sdb__cy_read_node(e, id, out_names, out_map);
        if (status == SDB_NOTFOUND) TRY(sdb__cy_pack(e, CY_LIST, NULL, 0, out_names));
    } else {
        struct graph_edge edge = cy_edge_of(v);
        const sdb_slice name = sdb__graph_name(context->graph, edge.type);
        struct value type = value_text(name.data, name.size);

        TRY(sdb__cy_pack(e, CY_LIST, &type, 1, out_names));
        if (context->counts[SDB_CYPHER_RELATIONSHIPS_DELETED])
            status = sdb__graph_read_edge(context->graph, id, &edge);
        if (status == SDB_OK) return sdb__cy_properties(e, v, out_map);
    }
    return status == SDB_NOTFOUND ? sdb__cy_pack(e, CY_MAP, NULL, 0, out_map) : status;
}

static sdb_status put_json_entity(struct printer *p, const struct value *v,
                                  const struct value *names, const struct value *map)
{
    TRY(put_integer(p, "{\"id\":", (int64_t)cy_id_of(v)));
    if (cy_type_of(v) == CY_NODE) {
        TRY(put(p, ",\"labels\":"));
        TRY(put_value(p, names));
    } else {
        const struct value type = cy_item(names, 0);

        TRY(put(p, ",\"type\":"));
        TRY(put_string(p, &type));
        TRY(put_integer(p, ",\"source\":", (int64_t)cy_edge_of(v).source));
        TRY(put_integer(p, ",\"target\":", (int64_t)cy_edge_of(v).target));
    }
    TRY(put(p, ",\"properties\":"));
    TRY(put_map(p, map));
    return put(p, "}");
}

static sdb_status put_entity(struct printer *p, const struct value *v)
{
    const bool is_node = cy_type_of(v) == CY_NODE;
    struct value names, map;

    TRY(read_entity(p->e, v, &names, &map));
    if (p->as_json) return put_json_entity(p, v, &names, &map);
    TRY(put(p, is_node ? "(" : "["));
    for (size_t i = 0; i < cy_count(&names); i++) {
        const struct value name = cy_item(&names, i);

        TRY(put(p, ":"));
        TRY(put_name(p, &name));
    }
    if (cy_count(&map) && cy_count(&names)) TRY(put(p, " "));
    if (cy_count(&map)) TRY(put_map(p, &map));
    return put(p, is_node ? ")" : "]");
}

static sdb_status put_path(struct printer *p, const struct value *v)
{
    struct value node = cy_item(v, 0);

    if (p->as_json) {
        TRY(put(p, "{\"nodes\":"));
        TRY(put_list(p, v, 0, 2));
        TRY(put(p, ",\"relationships\":"));
        TRY(put_list(p, v, 1, 2));
        return put(p, "}");
    }
    TRY(put(p, "<"));
    TRY(put_value(p, &node));
    for (size_t i = 1; i < cy_count(v); i += 2) {
        const struct value edge = cy_item(v, i);
        const bool is_forward = cy_edge_of(&edge).source == cy_id_of(&node);

        node = cy_item(v, i + 1);
        TRY(put(p, is_forward ? "-" : "<-"));
        TRY(put_value(p, &edge));
        TRY(put(p, is_forward ? "->" : "-"));
        TRY(put_value(p, &node));
    }
    return put(p, ">");
}

static sdb_status put_value(struct printer *p, const struct value *v)
{
    TRY(cy_tick(p->e->context));
    switch (cy_type_of(v)) {
    case CY_NULL: return put(p, "null");
    case CY_BOOL: return put(p, v->i ? "true" : "false");
    case CY_INT: return put_integer(p, "", v->i);
    case CY_FLOAT: return put_float(p, v->r);
    case CY_STRING: return put_string(p, v);
    case CY_LIST: return put_list(p, v, 0, 1);
    case CY_MAP: return put_map(p, v);
    case CY_PATH: return put_path(p, v);
    default: return cy_is(v, T_TEMPORAL) ? put_temporal(p, v) : put_entity(p, v);
    }
}

sdb_status sdb__cy_format(struct cy_eval *e, const struct value *v, bool as_json, struct value *out)
{
    struct printer p = {e, &e->context->scratch, as_json};

    p.to->size = 0;
    TRY(put_value(&p, v));
    *out = value_text(p.to->data, p.to->size);
    return sdb__cy_keep(e, out);
}
