/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_table.c: the access method `graph`: its definition, its writes and its check.
 *
 * The table has a row for each node, edge and index, in that order, so that inserting its rows into
 * an empty graph reproduces it. Nothing is buffered, so SQL's savepoints need no callbacks.
 */
#include <inttypes.h>

#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_features.h"
#include "index/model/data_kind.h"
#include "index/model/model.h"
#include "sql-lite-frontend/api/recover_schema.h"
#include "sql-lite-frontend/models/graph/graph_json.h"
#include "sql-lite-frontend/models/graph/graph_methods.h"

const char *const sdb__graph_kind_names[] = {"node", "edge", "index"};

static sdb_status open_table(struct instance *instance, bool is_new)
{
    if (instance->arg_count) return FAIL(SDB_INVALID, "the graph module takes no arguments");
    TRY(sdb__method_declare(instance, "CREATE TABLE x(kind TEXT, id INTEGER, labels TEXT, "
                            "type TEXT, source INTEGER, target INTEGER, properties TEXT)"));
    if (!is_new) return SDB_OK;
    /* An older release would take the table for a program's, and copy it without its data. */
    TRY(sdb__txn_need_feature(instance->txn, FEATURE_SQL_ENGINES));
    return sdb__graph_create(instance->txn, instance->keyspaces[0]);
}

void sdb__graph_close_nothing(struct instance *instance)
{
    (void)instance;
}

/* ---- writing ------------------------------------------------------------------------------ */

struct row_write {
    struct graph *graph;
    const char *table;
    struct method_change *change;
    struct graph_guard guard;
    struct arena arena;
    enum graph_row_kind kind;
    uint64_t id; /* or GRAPH_NEW_ID */
};

static bool has_value(const struct row_write *w, enum graph_field field)
{
    return w->change->values[field].type != VALUE_NULL;
}

static sdb_status read_id(struct row_write *w, enum graph_field field, const char *name,
                          uint64_t *out_id)
{
    struct value value = w->change->values[field];

    TRY(sdb__value_apply(&w->arena, AFFINITY_INTEGER, &value));
    if (sdb__graph_value_id(&value, out_id)) return SDB_OK;
    return FAIL(SDB_CONSTRAINT, "%s.%s must be an integer between 0 and 2^60 - 1", w->table, name);
}

/* Without a kind, a row is an edge if it has any column of one. */
static sdb_status read_kind(struct row_write *w)
{
    const struct value *kind = &w->change->values[FIELD_KIND];
    const bool like_edge =
        has_value(w, FIELD_TYPE) || has_value(w, FIELD_SOURCE) || has_value(w, FIELD_TARGET);

    w->kind = kind->type != VALUE_NULL ? ROW_KINDS : like_edge ? ROW_EDGE : ROW_NODE;
    for (enum graph_row_kind k = ROW_NODE; k <= ROW_INDEX && kind->type == VALUE_TEXT; k++)
        if (kind->size == strlen(sdb__graph_kind_names[k]) &&
            !memcmp(kind->data, sdb__graph_kind_names[k], kind->size))
            w->kind = k;
    if (w->kind == ROW_KINDS)
        return FAIL(SDB_CONSTRAINT, "%s.kind must be 'node', 'edge' or 'index'", w->table);
    if (like_edge && w->kind != ROW_EDGE)
        return FAIL(SDB_CONSTRAINT, "only an edge has a type, a source and a target");
    if (has_value(w, FIELD_LABELS) && w->kind != ROW_NODE)
        return FAIL(SDB_CONSTRAINT, "only a node has labels");
    w->id = GRAPH_NEW_ID;
    return has_value(w, FIELD_ID) ? read_id(w, FIELD_ID, "id", &w->id) : SDB_OK;
}

static bool may_replace(const struct row_write *w)
{
    return w->change->kind == CHANGE_UPDATE || w->change->conflict == CONFLICT_REPLACE;
}

static sdb_status write_node(struct row_write *w)
{
    const struct value *values = w->change->values;
    struct graph_node node = {.id = w->id};
    sdb_status status;

    TRY(sdb__graph_parse_labels(w->graph, &values[FIELD_LABELS], &w->arena, &node));
    TRY(sdb__graph_parse_properties(w->graph, &values[FIELD_PROPERTIES], &w->arena, &node));
    status = sdb__graph_create_node(w->graph, &node);
    w->id = node.id;
    return status == SDB_EXISTS && may_replace(w) ? sdb__graph_replace_node(w->graph, &node)
                                                  : status;
}

static sdb_status replace_edge(const struct row_write *w, struct graph_edge *edge,
                               const struct graph_node *element)
{
    sdb_txn *txn = sdb__graph_txn(w->graph);
    struct graph_edge old;
    uint64_t savepoint;
    sdb_status status;

    TRY(sdb__graph_read_edge(w->graph, edge->id, &old));
    if (old.source == edge->source && old.target == edge->target && old.type == edge->type)
        return sdb__graph_set_edge_properties(w->graph, edge, element->properties,
                                              element->property_count, true);
    TRY(sdb__model_atomic_begin(txn, &savepoint));
    status = sdb__graph_delete_edge(w->graph, &old);
    if (status == SDB_OK)
        status = sdb__graph_create_edge(w->graph, edge, element->properties,
                                        element->property_count);
    return sdb__model_atomic_end(txn, savepoint, status);
}

static sdb_status write_edge(struct row_write *w)
{
    const struct value *values = w->change->values, *type = &values[FIELD_TYPE];
    struct graph_edge edge = {.id = w->id};
    struct graph_node element;
    sdb_status status;

    if (type->type != VALUE_TEXT) return FAIL(SDB_CONSTRAINT, "an edge needs a type, as text");
    TRY(read_id(w, FIELD_SOURCE, "source", &edge.source));
    TRY(read_id(w, FIELD_TARGET, "target", &edge.target));
    TRY(sdb__graph_add_name(w->graph, (const char *)type->data, type->size, &edge.type));
    TRY(sdb__graph_parse_properties(w->graph, &values[FIELD_PROPERTIES], &w->arena, &element));
    status = sdb__graph_create_edge(w->graph, &edge, element.properties, element.property_count);
    w->id = edge.id;
    return status == SDB_EXISTS && may_replace(w) ? replace_edge(w, &edge, &element) : status;
}

static sdb_status write_index(struct row_write *w)
{
    struct graph_index index;
    sdb_status status;

    if (w->change->kind == CHANGE_UPDATE)
        return FAIL(SDB_INVALID, "an index cannot be updated; delete its row and insert another");
    TRY(sdb__graph_parse_index(w->graph, &w->change->values[FIELD_PROPERTIES], &w->arena, &index));
    w->id = graph_index_id(&index);
    status = sdb__graph_create_index(w->graph, &index, &w->guard);
    return status == SDB_EXISTS ? FAIL(SDB_CONSTRAINT, "%s has such an index already", w->table)
                                : status;
}

static sdb_status write_row(struct row_write *w)
{
    struct method_change *change = w->change;
    sdb_status status;

    TRY(read_kind(w));
    if (change->kind == CHANGE_UPDATE && w->kind != ROW_INDEX &&
        (w->id == GRAPH_NEW_ID || graph_rowid(w->kind, w->id) != change->old_rowid.i))
        return FAIL(SDB_INVALID, "the kind and id of a node or edge cannot be changed");
    status = w->kind == ROW_NODE ? write_node(w) : w->kind == ROW_EDGE ? write_edge(w)
                                                                       : write_index(w);
    if (status == SDB_EXISTS)
        return FAIL(SDB_CONSTRAINT, "UNIQUE constraint failed: %s.id: %s %" PRIu64 " exists",
                    w->table, sdb__graph_kind_names[w->kind], w->id);
    if (status == SDB_OK) change->rowid = value_int(graph_rowid(w->kind, w->id));
    return status;
}

static sdb_status delete_index(struct graph *graph, uint64_t id)
{
    const struct graph_index *indexes;
    size_t count;

    TRY(sdb__graph_indexes(graph, &indexes, &count));
    for (size_t i = 0; i < count; i++) {
        const struct graph_index index = indexes[i];

        if (graph_index_id(&index) == id) return sdb__graph_drop_index(graph, &index);
    }
    return SDB_NOTFOUND;
}

/* Deleting a node deletes its edges, whose rows the statement may delete later. */
static sdb_status delete_row(const struct row_write *w)
{
    const uint64_t rowid = (uint64_t)w->change->old_rowid.i, id = rowid / ROW_KINDS;
    struct graph_edge edge;

    if (rowid % ROW_KINDS == ROW_NODE) return sdb__graph_delete_node(w->graph, id, true, &w->guard);
    if (rowid % ROW_KINDS == ROW_INDEX) return delete_index(w->graph, id);
    TRY(sdb__graph_read_edge(w->graph, id, &edge));
    return sdb__graph_delete_edge(w->graph, &edge);
}

static sdb_status write_change(struct instance *instance, struct method_change *change)
{
    struct row_write w = {.table = instance->name, .change = change,
                          .guard = sdb__graph_sql_guard(change->run),
                          .arena.allocator = instance->allocator};
    sdb_status status;

    TRY(sdb__graph_attach(instance->txn, instance->keyspaces[0], &w.graph));
    status = change->kind == CHANGE_DELETE ? delete_row(&w) : write_row(&w);
    sdb__arena_done(&w.arena);
    if (status == SDB_CONSTRAINT && change->conflict == CONFLICT_REPLACE)
        change->conflict = CONFLICT_ABORT; /* only a row with the same id is replaced */
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static uint64_t estimate_rows(struct instance *instance)
{
    return sdb__graph_estimate_size(instance->keyspaces[0]);
}

static sdb_status check_table(struct instance *instance, struct run *run, struct method_rows *rows)
{
    const struct graph_guard guard = sdb__graph_sql_guard(run);
    struct graph *graph;

    (void)rows;
    TRY(sdb__graph_attach(instance_txn(instance, run), instance->keyspaces[0], &graph));
    return sdb__graph_check(graph, &guard, NULL, NULL);
}

const struct method sdb__method_graph = {
    .name = "graph", .reads_buffer = true, .open = open_table, .close = sdb__graph_close_nothing,
    .estimate = estimate_rows, .plan = sdb__graph_rows_plan, .start = sdb__graph_rows_start,
    .next = sdb__graph_rows_next, .close_cursor = sdb__graph_rows_close, .write = write_change,
    .check = check_table, .open_models = sdb__graph_open_model};

static const sdb_table_copy graph_copy_steps = {
    .noun = "graph",
    .rows = {"SELECT * FROM %T", "", 7},
    .sqlite_columns = "(kind TEXT, id INT, labels TEXT, type TEXT, source INT, target INT, "
                      "properties TEXT)",
    .sqlite_note = "a table with a row for each node, edge and index",
};

#define STAGED_NODES "(SELECT id FROM " STAGING_TABLE " WHERE kind = 'node')"

static sdb_status reload_graph(struct table_reload *r)
{
    TRY(sdb__reload_rows(r, " WHERE kind <> 'edge'"));
    return sdb__reload_rows(r, " WHERE kind = 'edge' AND +source IN " STAGED_NODES
                               " AND +target IN " STAGED_NODES);
}

const struct data_kind sdb__kind_graphs = {
    KIND_TABLE_FACTS("graphs"), .methods = KIND_NAMES("graph"),
    .copy = &graph_copy_steps,
    .reload = reload_graph};
