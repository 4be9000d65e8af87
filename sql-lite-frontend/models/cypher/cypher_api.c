/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_api.c: the functions of <sdb/cypher.h>. */
#include "sql-lite-frontend/models/cypher/cypher_stmt.h"
#include "sql-lite-frontend/models/graph/graph_sql.h"

sdb_status sdb_cypher_prepare(sdb_sql *sql, const sdb_cypher_options *options, const char *text,
                              size_t size, sdb_stmt **out_stmt, size_t *out_size)
{
    return sdb__cypher_prepare_in(sql, NULL, options, text, size, out_stmt, out_size);
}

sdb_status sdb__cypher_prepare_in(sdb_sql *sql, const char *schema,
                                  const sdb_cypher_options *options, const char *text, size_t size,
                                  sdb_stmt **out_stmt, size_t *out_size)
{
    const sdb_cypher_options given = options && options->size >= sizeof given
                                         ? *options : SDB_CYPHER_OPTIONS_INIT;
    const char *graph = given.graph ? given.graph : GRAPH_DEFAULT_NAME;
    const size_t name_size = strlen(graph) + 1;
    struct cy_options *kept;
    sdb_stmt *stmt = NULL;
    sdb_status status;

    if (!sql || !text || !out_stmt)
        return FAIL(SDB_INVALID, "sdb_cypher_prepare: an argument is NULL");
    if ((options && options->size < sizeof given) || (unsigned)given.notation > SDB_CYPHER_LITERAL)
        return FAIL(SDB_INVALID,
                    "sdb_cypher_prepare: the options have an invalid size or notation");
    kept = sdb__mem_alloc(sql->allocator, sizeof *kept + name_size);
    if (!kept) return SDB_NOMEM;
    kept->notation = given.notation;
    kept->has_graph = given.graph != NULL;
    kept->schema = schema;
    memcpy(kept->graph, graph, name_size);
    status = sdb__stmt_prepare(sql, &sdb__cypher_language, kept, text, size, &stmt, out_size);
    if (!stmt) sdb__mem_free(sql->allocator, kept);
    if (stmt) cy_unbind(stmt);
    if (status == SDB_OK) *out_stmt = stmt;
    return status;
}

sdb_status sdb_cypher_exec(sdb_sql *sql, const sdb_cypher_options *options, const char *text,
                           sdb_row_fn fn, void *context)
{
    size_t left = text ? strlen(text) : 0, used = 0;

    do {
        sdb_stmt *stmt = NULL;
        sdb_status status;

        TRY(sdb_cypher_prepare(sql, options, text, left, &stmt, &used));
        status = stmt ? SDB_OK : SDB_END;
        while (status == SDB_OK && (status = sdb_stmt_step(stmt)) == SDB_OK)
            if (fn && fn(context, stmt))
                status = FAIL(SDB_CANCELLED, "the row callback cancelled the statement");
        sdb_stmt_free(stmt);
        if (status != SDB_END) return status;
        text += used;
        left -= used;
    } while (left);
    return SDB_OK;
}

static sdb_status require_cypher(const sdb_stmt *stmt)
{
    if (stmt && stmt->language == &sdb__cypher_language) return SDB_OK;
    return FAIL(SDB_INVALID, "the statement was not prepared with sdb_cypher_prepare");
}

sdb_status sdb_cypher_bind_bool(sdb_stmt *stmt, unsigned number, int value)
{
    TRY(require_cypher(stmt));
    return sdb__stmt_bind(stmt, number, cy_bool(value != 0));
}

sdb_status sdb_cypher_bind_json(sdb_stmt *stmt, unsigned number, const char *json, size_t size)
{
    struct cy_context context;
    struct arena arena;
    struct run run;
    struct value value;
    sdb_status status;

    TRY(require_cypher(stmt));
    if (!json) return FAIL(SDB_INVALID, "sdb_cypher_bind_json: the text is NULL");
    run = stmt->run; /* without the deadline or the cancellation of an earlier run */
    run.deadline_ns = 0;
    run.watch = &(struct watch){0};
    context = (struct cy_context){.run = &run, .parse = &stmt->parse};
    arena = (struct arena){.allocator = run.allocator};
    status = sdb__cy_from_json(&(struct cy_eval){&context, &arena, 0, 0}, json,
                               size == SDB_SQL_WHOLE ? strlen(json) : size, &value);
    if (status == SDB_OK) status = sdb__stmt_bind(stmt, number, value);
    sdb__arena_done(&arena);
    return status;
}

sdb_cypher_type sdb_cypher_column_type(const sdb_stmt *stmt, unsigned column)
{
    const struct value *v = sdb__method_column(stmt, column);

    if (stmt->language && v->spare) return (sdb_cypher_type)(v->spare - 1);
    return v->type == VALUE_BLOB ? SDB_CYPHER_STRING : (sdb_cypher_type)cy_type_of(v);
}

uint64_t sdb_cypher_count(const sdb_stmt *stmt, sdb_cypher_counter which)
{
    if (stmt->language != &sdb__cypher_language || !stmt->is_planned ||
        (unsigned)which > SDB_CYPHER_INDEXES_DROPPED)
        return 0;
    return ((const struct cy_statement *)stmt->parse.statement)->context.counts[which];
}
