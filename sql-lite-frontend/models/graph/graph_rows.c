/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_rows.c: scans of a graph's table, and the table functions graph_nodes and graph_edges.
 *
 * All three are views of the same rows, with different columns. An equality on the rowid, id,
 * kind, type, source or target narrows the scan; SQL still checks it.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/models/graph/graph_json.h"
#include "sql-lite-frontend/models/graph/graph_methods.h"
#include "sql-lite-frontend/plan/cost.h"

struct shape {
    unsigned kinds; /* a bit for each enum graph_row_kind */
    enum graph_field fields[FIELD_GRAPH];
};

static const struct shape *shape_of(const struct instance *instance)
{
    static const struct shape table = {1 << ROW_NODE | 1 << ROW_EDGE | 1 << ROW_INDEX,
        {FIELD_KIND, FIELD_ID, FIELD_LABELS, FIELD_TYPE, FIELD_SOURCE, FIELD_TARGET,
         FIELD_PROPERTIES}};
    static const struct shape nodes = {1 << ROW_NODE,
        {FIELD_ID, FIELD_LABELS, FIELD_PROPERTIES, FIELD_GRAPH, FIELD_LABEL}};
    static const struct shape edges = {1 << ROW_EDGE,
        {FIELD_ID, FIELD_TYPE, FIELD_SOURCE, FIELD_TARGET, FIELD_PROPERTIES, FIELD_GRAPH,
         FIELD_LABEL}};

    return instance->method == &sdb__method_graph         ? &table
           : instance->method == &sdb__method_graph_nodes ? &nodes : &edges;
}

static enum graph_field field_of(const struct instance *instance, int column)
{
    return column < 0 ? FIELD_ROWID : shape_of(instance)->fields[column];
}

/* ---- planning ----------------------------------------------------------------------------- */

sdb_status sdb__graph_rows_plan(struct instance *instance, struct method_path *path)
{
    enum { UNKNOWN_ROWS = 100000, DEGREE = 10 };
    bool has[FIELD_COUNT] = {false}, is_waiting[FIELD_COUNT] = {false};

    for (unsigned i = 0; i < path->term_count; i++) {
        struct method_term *term = &path->terms[i];
        const enum graph_field field = field_of(instance, term->column);
        const bool is_argument = field == FIELD_GRAPH || field == FIELD_LABEL;

        if (term->op != TERM_EQ || has[field] || field == FIELD_LABELS ||
            field == FIELD_PROPERTIES || term->collation != ORDERED_BYTES)
            continue;
        is_waiting[field] = is_argument && !term->usable;
        has[field] = term->used = term->usable;
        term->exact = term->used && is_argument;
    }
    path->verdict = is_waiting[FIELD_GRAPH] || is_waiting[FIELD_LABEL] ? PATH_IMPOSSIBLE
                                                                       : PATH_FOUND;
    if (has[FIELD_ID] || has[FIELD_ROWID]) {
        path->rows = 1;
        path->description = "by id";
    } else if (has[FIELD_SOURCE] || has[FIELD_TARGET]) {
        path->rows = DEGREE;
        path->description = has[FIELD_SOURCE] ? "by source" : "by target";
    } else {
        path->rows = instance->keyspaces[0] && path->table_rows > DEGREE * DEGREE
                         ? path->table_rows : UNKNOWN_ROWS;
        if (has[FIELD_KIND] || has[FIELD_TYPE]) path->rows /= 2;
    }
    path->cost = SEEK_COST + path->rows;
    return SDB_OK;
}

/* ---- scanning ----------------------------------------------------------------------------- */

struct row_cursor {
    struct instance *instance;
    struct graph *graph;
    const struct value *given[FIELD_COUNT]; /* by an equality, or NULL */
    unsigned kinds;                         /* that have not been started */
    enum graph_row_kind kind;               /* being read; ROW_KINDS: none */
    uint64_t id, source, target;            /* to look for, or GRAPH_NEW_ID */
    uint32_t label;                         /* or type; 0: any */
    size_t position;                        /* rows of this kind so far */
    struct graph_ids *nodes;
    struct graph_edges *edges;
    struct arena arena;
    struct sql_text json;
    /* The present row. Only its id is in `element` until properties are needed. */
    struct graph_node element;
    struct graph_edge edge;
    struct graph_index index;
};

static void narrow_to_id(struct row_cursor *c, enum graph_field field, unsigned kinds,
                         uint64_t *out_id)
{
    *out_id = GRAPH_NEW_ID;
    if (c->given[field]) c->kinds &= sdb__graph_value_id(c->given[field], out_id) ? kinds : 0;
}

static void narrow_to_name(struct row_cursor *c, const struct value *name)
{
    c->label = name->type == VALUE_TEXT
                   ? sdb__graph_find_name(c->graph, (const char *)name->data, name->size) : 0;
    if (!c->label) c->kinds = 0;
}

static void narrow(struct row_cursor *c)
{
    const struct value *kind = c->given[FIELD_KIND], *rowid = c->given[FIELD_ROWID];
    const struct value *label = c->given[FIELD_LABEL];

    narrow_to_id(c, FIELD_ID, 1 << ROW_NODE | 1 << ROW_EDGE, &c->id);
    narrow_to_id(c, FIELD_SOURCE, 1 << ROW_EDGE, &c->source);
    narrow_to_id(c, FIELD_TARGET, 1 << ROW_EDGE, &c->target);
    if (rowid) {
        c->id = (uint64_t)sdb__value_integer(rowid) / ROW_KINDS;
        c->kinds &= 1u << (uint64_t)sdb__value_integer(rowid) % ROW_KINDS;
    }
    for (enum graph_row_kind k = ROW_NODE; k <= ROW_INDEX && kind; k++) {
        const char *name = sdb__graph_kind_names[k];

        if (kind->type != VALUE_TEXT || kind->size != strlen(name) ||
            memcmp(kind->data, name, kind->size) != 0)
            c->kinds &= ~(1u << k);
    }
    c->label = 0;
    if (c->given[FIELD_TYPE]) c->kinds &= 1 << ROW_EDGE;
    if (label && label->type != VALUE_NULL) narrow_to_name(c, label);
    else if (c->given[FIELD_TYPE]) narrow_to_name(c, c->given[FIELD_TYPE]);
}

static void close_scans(struct row_cursor *c)
{
    sdb__graph_close_ids(c->nodes);
    sdb__graph_close_edges(c->edges);
    c->nodes = NULL;
    c->edges = NULL;
}

sdb_status sdb__graph_rows_start(struct instance *instance, const struct method_scan *scan,
                                 void **cursor)
{
    struct row_cursor *c = *cursor;
    struct graph *graph;

    if (!c) c = *cursor = sdb__mem_zalloc(instance->allocator, 1, sizeof *c);
    if (!c) return SDB_NOMEM;
    c->instance = instance;
    c->arena.allocator = c->json.allocator = instance->allocator;
    for (unsigned i = 0; i < scan->path->term_count; i++) {
        const struct method_term *term = &scan->path->terms[i];

        if (term->used) c->given[field_of(instance, term->column)] = term->args[0];
    }
    TRY(instance->keyspaces[0] ? sdb__graph_attach(scan->txn, instance->keyspaces[0], &graph)
                               : sdb__graph_sql_argument(scan->run, instance_home(instance),
                                                         c->given[FIELD_GRAPH], &graph));
    if (graph != c->graph) close_scans(c);
    c->graph = graph;
    c->kinds = shape_of(instance)->kinds;
    c->kind = ROW_KINDS;
    narrow(c);
    return SDB_OK;
}

static sdb_status next_node(struct row_cursor *c)
{
    bool has_label = true;

    if (c->id == GRAPH_NEW_ID) {
        if (!c->position) TRY(sdb__graph_scan_nodes(c->graph, c->label, &c->nodes));
        return sdb__graph_next_id(c->nodes, &c->element.id);
    }
    if (c->position) return SDB_END;
    c->element.id = c->id;
    TRY(c->label ? sdb__graph_has_label(c->graph, c->id, c->label, &has_label)
                 : sdb__graph_node_exists(c->graph, c->id));
    return has_label ? SDB_OK : SDB_END;
}

static sdb_status start_edges(struct row_cursor *c)
{
    if (c->source != GRAPH_NEW_ID && c->target != GRAPH_NEW_ID)
        return sdb__graph_scan_between(c->graph, c->source, c->target, SDB_GRAPH_OUT, c->label,
                                       &c->edges);
    if (c->source != GRAPH_NEW_ID)
        return sdb__graph_scan_neighbors(c->graph, c->source, SDB_GRAPH_OUT, c->label, &c->edges);
    if (c->target != GRAPH_NEW_ID)
        return sdb__graph_scan_neighbors(c->graph, c->target, SDB_GRAPH_IN, c->label, &c->edges);
    return sdb__graph_scan_edges(c->graph, c->label, &c->edges);
}

static sdb_status next_edge(struct row_cursor *c)
{
    if (c->id == GRAPH_NEW_ID) {
        if (!c->position) TRY(start_edges(c));
        TRY(sdb__graph_next_edge(c->edges, &c->edge));
    } else {
        if (c->position) return SDB_END;
        TRY(sdb__graph_read_edge(c->graph, c->id, &c->edge));
        if (c->label && c->edge.type != c->label) return SDB_END;
    }
    c->element.id = c->edge.id;
    return SDB_OK;
}

static sdb_status next_index(struct row_cursor *c)
{
    const struct graph_index *indexes;
    size_t count;

    TRY(sdb__graph_indexes(c->graph, &indexes, &count));
    if (c->position >= count) return SDB_END;
    c->index = indexes[c->position];
    c->element.id = graph_index_id(&c->index);
    return SDB_OK;
}

static sdb_status next_row(struct row_cursor *c)
{
    for (;;) {
        const sdb_status status = c->kind == ROW_NODE    ? next_node(c)
                                  : c->kind == ROW_EDGE  ? next_edge(c)
                                  : c->kind == ROW_INDEX ? next_index(c) : SDB_END;

        c->position++;
        if (status <= SDB_OK) return status;
        c->kind = c->kinds ? (enum graph_row_kind)__builtin_ctz(c->kinds) : ROW_KINDS;
        if (!c->kinds) return SDB_END;
        c->kinds &= c->kinds - 1;
        c->position = 0;
    }
}

static sdb_status json_field(struct row_cursor *c, enum graph_field field, struct arena *texts,
                             struct value *out)
{
    struct graph_node *element = &c->element;
    sdb_status status = SDB_OK;

    sdb__arena_reset(&c->arena);
    c->json.buffer.size = 0;
    if (c->kind == ROW_NODE)
        status = sdb__graph_read_node(c->graph, element->id, &c->arena, element);
    if (c->kind == ROW_EDGE)
        status = sdb__graph_edge_properties(c->graph, element->id, &c->arena, &element->properties,
                                            &element->property_count);
    if (status == SDB_NOTFOUND) return FAIL(SDB_CORRUPT, "a graph's label refers to no node");
    TRY(status);
    if (field == FIELD_LABELS) sdb__graph_json_labels(&c->json, c->graph, element);
    else if (c->kind == ROW_INDEX) sdb__graph_json_index(&c->json, c->graph, &c->index);
    else sdb__graph_json_properties(&c->json, c->graph, element);
    TRY(c->json.status);
    TRY(limit_judge(c->instance->sql->limits, SDB_LIMIT_VALUE_BYTES, c->json.buffer.size));
    *out = value_text(c->json.buffer.data, c->json.buffer.size);
    out->subtype = SUBTYPE_JSON;
    return sdb__value_keep(texts, out);
}

static sdb_status read_field(struct row_cursor *c, enum graph_field field, struct arena *texts,
                             struct value *out)
{
    const char *kind = sdb__graph_kind_names[c->kind];

    *out = value_null();
    if (field == FIELD_PROPERTIES || (field == FIELD_LABELS && c->kind == ROW_NODE))
        return json_field(c, field, texts, out);
    if (field == FIELD_KIND) *out = value_text(kind, strlen(kind));
    if (field == FIELD_ID && c->kind != ROW_INDEX) *out = value_int((int64_t)c->element.id);
    if (field >= FIELD_GRAPH && c->given[field]) *out = *c->given[field];
    if (c->kind != ROW_EDGE) return SDB_OK;
    if (field == FIELD_SOURCE) *out = value_int((int64_t)c->edge.source);
    if (field == FIELD_TARGET) *out = value_int((int64_t)c->edge.target);
    if (field == FIELD_TYPE) {
        const sdb_slice type = sdb__graph_name(c->graph, c->edge.type);

        *out = value_text(type.data, type.size);
    }
    return SDB_OK;
}

sdb_status sdb__graph_rows_next(void *cursor, struct method_batch *batch)
{
    struct row_cursor *c = cursor;
    const enum graph_field *fields = shape_of(c->instance)->fields;
    sdb_status status = SDB_OK;

    while (batch->count < batch->want && (status = next_row(c)) == SDB_OK) {
        for (unsigned i = 0; i < c->instance->column_count; i++)
            if (batch->columns[i])
                TRY(read_field(c, fields[i], batch->texts, &batch->columns[i][batch->count]));
        batch->rowids[batch->count++] = graph_rowid(c->kind, c->element.id);
    }
    return status == SDB_END && batch->count ? SDB_OK : status;
}

void sdb__graph_rows_close(void *cursor)
{
    struct row_cursor *c = cursor;
    const sdb_allocator *allocator = c->arena.allocator;

    close_scans(c);
    sdb__arena_done(&c->arena);
    sdb__buffer_done(allocator, &c->json.buffer);
    sdb__mem_free(allocator, c);
}

/* ---- the table functions ------------------------------------------------------------------ */

static sdb_status open_function(struct instance *instance, bool is_new)
{
    (void)is_new;
    return sdb__method_declare(
        instance, instance->method == &sdb__method_graph_nodes
                      ? "CREATE TABLE x(id INTEGER, labels TEXT, properties TEXT, graph HIDDEN, "
                        "with_label HIDDEN)"
                      : "CREATE TABLE x(id INTEGER, type TEXT, source INTEGER, target INTEGER, "
                        "properties TEXT, graph HIDDEN, with_type HIDDEN)");
}

#define ROW_FUNCTION_CALLBACKS                                                                     \
    .is_eponymous = true, .is_eponymous_only = true, .open = open_function,                        \
    .close = sdb__graph_close_nothing, .plan = sdb__graph_rows_plan,                               \
    .start = sdb__graph_rows_start, .next = sdb__graph_rows_next,                                  \
    .close_cursor = sdb__graph_rows_close

const struct method sdb__method_graph_nodes = {.name = "graph_nodes", ROW_FUNCTION_CALLBACKS};
const struct method sdb__method_graph_edges = {.name = "graph_edges", ROW_FUNCTION_CALLBACKS};
