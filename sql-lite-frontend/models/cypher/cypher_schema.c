/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_schema.c: creates, drops and lists property indexes.
 *
 * A uniqueness constraint is a unique index. Creating one replaces a plain index on the same
 * property, and dropping it leaves no index.
 */
#include "sql-lite-frontend/models/cypher/cypher_stmt.h"
#include "sql-lite-frontend/models/graph/graph_sql.h"

const char *const sdb__cy_show_columns[CY_SHOW_WIDTH] = {"name", "type", "entity", "label",
                                                         "property"};

static const char *noun_of(bool is_unique)
{
    return is_unique ? "constraint" : "index";
}

/* Copies the index with the command's name, or else the one on its property. */
static sdb_status find_index(struct cy_context *context, const struct cy_command *command,
                             bool by_name, struct graph_index *out)
{
    struct cy_name *const names[] = {by_name ? command->name : command->key,
                                     by_name ? NULL : command->label};
    const struct graph_index *indexes;
    uint32_t numbers[2] = {0};
    size_t count;

    for (int i = 0; i < 2; i++)
        if (names[i] && !(numbers[i] = cy_find_name(context, names[i]))) return SDB_NOTFOUND;
    if (!numbers[0]) return SDB_NOTFOUND;
    TRY(sdb__graph_indexes(context->graph, &indexes, &count));
    for (size_t i = 0; i < count; i++) {
        *out = indexes[i];
        if (by_name ? out->name == numbers[0]
                    : out->key == numbers[0] && out->label == numbers[1] &&
                          out->on_edges == command->on_edges)
            return SDB_OK;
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
    struct cy_name *const names[] = {command->label, command->key, command->name};
    struct graph_index index;

    for (int by_name = 0; by_name < 2; by_name++) {
        const sdb_status status = find_index(e->context, command, by_name, &index);

        if (status < SDB_OK) return status;
        if (status != SDB_OK || (!by_name && command->is_unique && !index.is_unique)) continue;
        if (command->is_lenient) return SDB_OK;
        return CY_FAIL(e, CY_E_SCHEMA, "%s %s %s exists already", index.is_unique ? "a" : "an",
                       noun_of(index.is_unique), by_name ? "with this name" : "on this property");
    }
    for (int i = 0; i < 3; i++)
        if (names[i]) TRY(sdb__cy_intern(e, names[i]));
    index = (struct graph_index){command->on_edges, command->is_unique,
                                 command->label ? command->label->number : 0, command->key->number,
                                 command->name ? command->name->number : 0};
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

sdb_status sdb__cy_show(struct cy_context *context, bool only_constraints, struct rowset *rows)
{
    const struct graph_index *indexes = NULL;
    size_t count = 0;

    if (context->graph) TRY(sdb__graph_indexes(context->graph, &indexes, &count));
    for (size_t i = 0; i < count; i++) {
        const struct graph_index *index = &indexes[i];
        const char *type = index->is_unique ? "unique" : "index";
        const char *entity = index->on_edges ? "relationship" : "node";
        const struct value row[CY_SHOW_WIDTH] = {
            name_value(context->graph, index->name), value_text(type, strlen(type)),
            value_text(entity, strlen(entity)), name_value(context->graph, index->label),
            name_value(context->graph, index->key)};

        if (index->is_unique || !only_constraints) TRY(sdb__rowset_copy(rows, context->run, row));
    }
    return SDB_OK;
}
