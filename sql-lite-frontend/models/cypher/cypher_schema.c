/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_schema.c: creates, drops and lists property indexes.
 *
 * A uniqueness constraint is a unique index. Creating one replaces a plain index on the same
 * property, and dropping it leaves no index.
 */
#include "sql-lite-frontend/models/cypher/cypher_stmt.h"
#include "sql-lite-frontend/models/graph/graph_sql.h"

/* The columns from SHOW_ID on are Neo4j's. Those that sdb has no value for are null. */
enum {
    SHOW_PROPERTY = 4, SHOW_ID, SHOW_ENTITY_TYPE, SHOW_LABELS, SHOW_PROPERTIES, SHOW_OWNER,
    SHOW_STATE, SHOW_PERCENT, SHOW_CONSTRAINTS_WIDTH = 11, SHOW_INDEXES_WIDTH = 15
};

unsigned sdb__cy_show_width(bool only_constraints)
{
    return only_constraints ? SHOW_CONSTRAINTS_WIDTH : SHOW_INDEXES_WIDTH;
}

const char *sdb__cy_show_column(bool only_constraints, unsigned column)
{
    static const char *const names[SHOW_INDEXES_WIDTH] = {
        "name", "type", "entity", "label", "property", "id", "entityType", "labelsOrTypes",
        "properties", "owningConstraint", "state", "populationPercent", "indexProvider", "lastRead",
        "readCount"};

    if (!only_constraints || column < SHOW_OWNER) return names[column];
    return column == SHOW_OWNER ? "ownedIndex" : "propertyType";
}

static const char *noun_of(bool is_unique)
{
    return is_unique ? "constraint" : "index";
}

/* The command's index, with 0 for each name that the graph lacks. False: it lacks one. */
static bool number_index(struct cy_context *context, const struct cy_command *command,
                         struct graph_index *out)
{
    bool is_known = command->keys.count > 0;

    *out = (struct graph_index){.on_edges = command->on_edges, .is_unique = command->is_unique};
    if (command->name) out->name = cy_find_name(context, command->name);
    if (command->label) out->label = cy_find_name(context, command->label);
    for (unsigned i = 0; i < command->keys.count; i++) {
        graph_index_set_key(out, i, cy_find_name(context, command->keys.at[i]));
        is_known = is_known && graph_index_key(out, i);
    }
    return is_known && (out->label || !command->label);
}

/* Copies the index with the command's name, or else the one on its properties. */
static sdb_status find_index(struct cy_context *context, const struct cy_command *command,
                             bool by_name, struct graph_index *out)
{
    struct graph_index wanted;
    const bool is_known = number_index(context, command, &wanted);
    const struct graph_index *indexes;
    size_t count;

    if (by_name ? !wanted.name : !is_known) return SDB_NOTFOUND;
    TRY(sdb__graph_indexes(context->graph, &indexes, &count));
    for (size_t i = 0; i < count; i++) {
        *out = indexes[i];
        if (by_name ? out->name == wanted.name : graph_index_is_same(out, &wanted)) return SDB_OK;
    }
    return SDB_NOTFOUND;
}

static sdb_status drop_index(const struct cy_eval *e, const struct cy_command *command)
{
    struct graph_index index;
    const sdb_status status = find_index(e->context, command, command->name != NULL, &index);

    if (status == SDB_NOTFOUND && command->is_lenient) return SDB_OK;
    if (status == SDB_NOTFOUND)
        return CY_FAIL(e, CY_E_SCHEMA, "no such %s", noun_of(command->is_unique));
    TRY(status);
    if (index.is_unique && !command->is_unique)
        return CY_FAIL(e, CY_E_SCHEMA, "this is a constraint; use DROP CONSTRAINT");
    if (command->is_unique && !index.is_unique)
        return CY_FAIL(e, CY_E_SCHEMA, "this is an index; use DROP INDEX");
    e->context->counts[SDB_CYPHER_INDEXES_DROPPED]++;
    return sdb__graph_drop_index(e->context->graph, &index);
}

static sdb_status create_index(const struct cy_eval *e, const struct cy_command *command)
{
    const struct graph_guard guard = sdb__graph_sql_guard(e->context->run);
    struct graph_index index;

    for (int by_name = 0; by_name < 2; by_name++) {
        const sdb_status status = find_index(e->context, command, by_name, &index);

        if (status < SDB_OK) return status;
        if (status != SDB_OK || (!by_name && command->is_unique && !index.is_unique)) continue;
        if (command->is_lenient) return SDB_OK;
        return CY_FAIL(e, CY_E_SCHEMA, "%s %s %s exists already", index.is_unique ? "a" : "an",
                       noun_of(index.is_unique), by_name ? "with this name" : "on this property");
    }
    if (command->label) TRY(sdb__cy_intern(e, command->label));
    for (unsigned i = 0; i < command->keys.count; i++) TRY(sdb__cy_intern(e, command->keys.at[i]));
    if (command->name) TRY(sdb__cy_intern(e, command->name));
    (void)number_index(e->context, command, &index);
    e->context->counts[SDB_CYPHER_INDEXES_CREATED]++;
    return sdb__cy_locate(e, sdb__graph_create_index(e->context->graph, &index, &guard));
}

sdb_status sdb__cy_define(struct cy_context *context, const struct cy_command *command)
{
    const struct cy_eval e = {context, NULL, 0, command->at};

    return command->kind == CY_CREATE_INDEX ? create_index(&e, command) : drop_index(&e, command);
}

static struct value name_value(const struct graph *graph, uint32_t number)
{
    sdb_slice name;

    if (!number) return value_null();
    name = sdb__graph_name(graph, number);
    return value_text(name.data, name.size);
}

static sdb_status add_neo4j_columns(struct cy_eval *e, const struct graph_index *index,
                                    sdb_cypher_notation notation, struct value *row, unsigned width)
{
    const struct graph *graph = e->context->graph;
    const char *entity = index->on_edges ? "RELATIONSHIP" : "NODE";
    struct value label = name_value(graph, index->label), keys[GRAPH_INDEX_KEYS_MAX];
    const unsigned count = graph_index_key_count(index);

    for (unsigned i = 0; i < count; i++) keys[i] = name_value(graph, graph_index_key(index, i));
    row[SHOW_ENTITY_TYPE] = value_text(entity, strlen(entity));
    if (index->label) TRY(sdb__cy_pack(e, CY_LIST, &label, 1, &row[SHOW_LABELS]));
    TRY(sdb__cy_pack(e, CY_LIST, keys, count, &row[SHOW_PROPERTIES]));
    if (index->is_unique) row[SHOW_OWNER] = name_value(graph, index->name);
    if (width == SHOW_INDEXES_WIDTH) { /* CREATE INDEX fills an index before it returns */
        row[SHOW_STATE] = value_text("ONLINE", strlen("ONLINE"));
        row[SHOW_PERCENT] = value_real(100);
    }
    for (unsigned i = SHOW_ID; i < width; i++)
        TRY(sdb__cy_to_result(e, (enum cy_code_kind)(CY_CODE_JSON + (int)notation), &row[i]));
    return SDB_OK;
}

/* The keys of a composite index are separated by commas. */
static sdb_status show_index(struct cy_eval *e, const struct graph_index *index, size_t id,
                             sdb_cypher_notation notation, struct rowset *rows)
{
    struct cy_context *context = e->context;
    const char *type = index->is_unique ? "unique" : "index";
    const char *entity = index->on_edges ? "relationship" : "node";
    struct value row[SHOW_INDEXES_WIDTH] = {
        name_value(context->graph, index->name), value_text(type, strlen(type)),
        value_text(entity, strlen(entity)), name_value(context->graph, index->label)};
    struct buffer *keys = &context->scratch;

    row[SHOW_ID] = value_int((int64_t)id);
    TRY(add_neo4j_columns(e, index, notation, row, rows->width));
    keys->size = 0;
    for (unsigned i = 0; i < graph_index_key_count(index); i++) {
        const sdb_slice key = sdb__graph_name(context->graph, graph_index_key(index, i));

        if (i) TRY(sdb__buffer_append(context->run->allocator, keys, ", ", 2));
        TRY(sdb__buffer_append(context->run->allocator, keys, key.data, key.size));
    }
    row[SHOW_PROPERTY] = value_text(keys->size ? keys->data : (const uint8_t *)"", keys->size);
    return sdb__rowset_copy(rows, context->run, row);
}

sdb_status sdb__cy_show(struct cy_context *context, bool only_constraints,
                        sdb_cypher_notation notation, struct rowset *rows)
{
    struct arena arena = {.allocator = context->run->allocator};
    struct cy_eval e = {context, &arena, 0, 0};
    sdb_status status = SDB_OK;
    const struct graph_index *indexes = NULL;
    size_t count = 0;

    if (context->graph) TRY(sdb__graph_indexes(context->graph, &indexes, &count));
    for (size_t i = 0; i < count && status == SDB_OK; i++)
        if (indexes[i].is_unique || !only_constraints)
            status = show_index(&e, &indexes[i], i + 1, notation, rows);
    sdb__arena_done(&arena);
    return status;
}
