/* SPDX-License-Identifier: Apache-2.0 */
/* graph_sql.c: finds graphs in the schema, for statements and for the C API. */
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/models/graph/graph_methods.h"
#include "sql-lite-frontend/parse/sql_text.h"

static sdb_status find_graph(const struct schema *schema, int database, const char *name,
                             struct table **out)
{
    TRY(sdb__schema_parse(schema, NULL));
    *out = sdb__schema_table(schema, database, name);
    if (!*out) return SDB_NOTFOUND;
    if ((*out)->spec && sdb__name_compare((*out)->spec->name, sdb__method_graph.name) == 0)
        return SDB_OK;
    return FAIL(SDB_INVALID, "%s is a table, not a graph", name);
}

sdb_status sdb__graph_sql_use(struct run *run, const char *schema, const char *name, bool writes,
                              struct graph **out)
{
    struct table *table;

    TRY(find_graph(run->schema, sdb__schema_database(run->schema, schema),
                   name ? name : GRAPH_DEFAULT_NAME, &table));
    if (writes) TRY(sdb__database_may_write(&run->sql->databases[table->database]));
    return sdb__graph_attach(run->txns[table->database], table->keyspace, out);
}

sdb_status sdb__graph_sql_argument(struct run *run, const char *schema, const struct value *name,
                                   struct graph **out)
{
    struct arena arena = {.allocator = run->allocator};
    const char *text = GRAPH_DEFAULT_NAME;
    sdb_status status;

    if (name && name->type != VALUE_NULL) {
        if (name->type != VALUE_TEXT)
            return FAIL(SDB_INVALID, "the first argument must be the name of a graph, or NULL");
        text = sdb__string_keep(&arena, name->data, name->size);
    }
    status = text ? sdb__graph_sql_use(run, schema, text, false, out) : SDB_NOMEM;
    if (status == SDB_NOTFOUND) status = FAIL(SDB_INVALID, "no such graph: %s", text);
    sdb__arena_done(&arena);
    return status;
}

bool sdb__graph_value_id(const struct value *value, uint64_t *out_id)
{
    if (!value_is_number(value)) return false;
    *out_id = (uint64_t)sdb__value_integer(value);
    return *out_id <= GRAPH_ID_MAX && (value->type == VALUE_INT || value->r == (double)*out_id);
}

static sdb_status check_run(void *run)
{
    return run_check(run);
}

struct graph_guard sdb__graph_sql_guard(struct run *run)
{
    const uint64_t left = run->memory < run->memory_most ? run->memory_most - run->memory : 1;

    return (struct graph_guard){check_run, run, left};
}

/* ---- the C API ---------------------------------------------------------------------------- */

static sdb_status create_graph(struct sdb_sql *sql, const char *name)
{
    struct sql_text text = {.allocator = sql->allocator};
    sdb_status status;

    sdb__text_add(&text, "CREATE VIRTUAL TABLE IF NOT EXISTS ");
    sdb__text_name(&text, name);
    sdb__text_add(&text, " USING graph");
    sdb__text_add_bytes(&text, "", 1);
    status = text.status;
    if (status == SDB_OK) status = sdb_sql_exec_sqlite(sql, (const char *)text.buffer.data, NULL,
                                                       NULL);
    sdb__buffer_done(sql->allocator, &text.buffer);
    return status;
}

static sdb_status look_up(struct sdb_sql *sql, const char *name, struct table **out)
{
    TRY(sdb__session_look(sql));
    return find_graph(sql->schema, DATABASE_ANY, name, out);
}

sdb_status sdb_graph_open_sql(struct sdb_sql *sql, const char *name, unsigned flags,
                              sdb_graph **out_graph)
{
    struct table *table;
    sdb_status status;

    if (!sql || !out_graph || flags > SDB_KEYSPACE_MUST_MAKE)
        return FAIL(SDB_INVALID, "sdb_graph_open_sql: an argument is NULL or invalid");
    TRY(session_check_process(sql));
    if (!name) name = GRAPH_DEFAULT_NAME;
    status = look_up(sql, name, &table);
    if (status == SDB_OK && flags == SDB_KEYSPACE_MUST_MAKE)
        return FAIL(SDB_EXISTS, "graph %s already exists", name);
    if (status == SDB_NOTFOUND && flags != SDB_KEYSPACE_MUST_EXIST) {
        TRY(create_graph(sql, name));
        status = look_up(sql, name, &table);
    }
    if (status == SDB_NOTFOUND) return FAIL(SDB_NOTFOUND, "no such graph: %s", name);
    TRY(status);
    return sdb__graph_new_handle(sql->databases[table->database].db, table->keyspace, out_graph);
}
