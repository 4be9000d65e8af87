/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_builtins.c: cypher(query [, parameters [, graph]]) in SQL.
 *
 * In FROM it has the query's columns, so the query must be a literal. As a scalar function it
 * returns all rows as a JSON array of objects. Either way the query is a nested statement, which
 * reads in the caller's transaction. Only the table function may write, and not from stored SQL.
 */
#include "sql-lite-frontend/exec/compile/compile.h"
#include "sql-lite-frontend/expr/name_guard.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/models/cypher/cypher_source.h"
#include "sql-lite-frontend/models/cypher/cypher_stmt.h"
#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/resolve/resolve.h"

enum { ARG_QUERY, ARG_PARAMETERS, ARG_GRAPH, ARG_COUNT };

/* A call, with the attached database whose view or trigger has it. */
struct cypher_call {
    union {
        struct function scalar;
        struct planned_function rows;
    } as;
    const char *schema; /* NULL: there is none */
};

static const char *calling_schema(const struct resolver *r)
{
    return r->only > DATABASE_ATTACHED ? r->schema->names[r->only - 1] : NULL;
}

/* ---- the nested statement ----------------------------------------------------------------- */

/* `graph` may be NULL. The text must be exactly one statement. */
static sdb_status prepare_nested(struct sdb_sql *sql, const char *schema, const struct value *query,
                                 const struct value *graph, sdb_stmt **out)
{
    sdb_cypher_options options = SDB_CYPHER_OPTIONS_INIT;
    struct arena arena = {.allocator = sql->allocator};
    const char *text = query->size ? (const char *)query->data : "";
    sdb_stmt *next = NULL;
    sdb_status status = SDB_OK;
    size_t size = 0;

    if (query->type != VALUE_TEXT || (graph && graph->type != VALUE_TEXT && !cy_is_null(graph)))
        return FAIL(SDB_INVALID, "the query and the graph of cypher() must be text");
    if (graph && !cy_is_null(graph)) {
        options.graph = sdb__string_keep(&arena, graph->data, graph->size);
        if (!options.graph) status = SDB_NOMEM;
    }
    if (status == SDB_OK)
        status = sdb__cypher_prepare_in(sql, schema, &options, text, query->size, out, &size);
    if (status == SDB_OK && size < query->size)
        status = sdb_cypher_prepare(sql, &options, text + size, query->size - size, &next, NULL);
    if (status == SDB_OK && (next || !*out))
        status = FAIL(SDB_INVALID, "the query must be exactly one statement");
    sdb_stmt_free(next);
    sdb__arena_done(&arena);
    if (status != SDB_OK && status != SDB_NOMEM) (void)sdb__status_add(status, "cypher()");
    return status;
}

/* `object` is NULL, SQL's NULL, or the text of a JSON object. */
static sdb_status bind_parameters(sdb_stmt *stmt, const struct value *object)
{
    struct json_steps steps = {0};

    sdb_stmt_reset(stmt);
    cy_unbind(stmt);
    if (!object || cy_is_null(object)) return SDB_OK;
    if (object->type != VALUE_TEXT || !sdb__json_whole(object->data, object->size, &steps.of) ||
        *steps.of.from != '{')
        return FAIL(SDB_INVALID, "the parameters of cypher() must be a JSON object");
    while (sdb__json_next(&steps))
        for (const struct param_name *p = stmt->parse.names; p; p = p->next)
            if (sdb__json_is_key(steps.key, p->name + 1, strlen(p->name + 1)))
                TRY(sdb_cypher_bind_json(stmt, (unsigned)p->number, (const char *)steps.value.from,
                                         (size_t)(steps.value.to - steps.value.from)));
    return SDB_OK;
}

static sdb_status step_nested(struct run *run, sdb_stmt *stmt)
{
    const sdb_status status = sdb__method_step(run, stmt);

    return status == SDB_INVALID || status == SDB_CONSTRAINT ? sdb__status_add(status, "cypher()")
                                                             : status;
}

/* ---- the table function ------------------------------------------------------------------- */

struct table_op {
    struct op op;
    struct code *parameters;
    struct value query, graph; /* literals */
    const char *schema;
    sdb_stmt *stmt;
    bool is_over;
};

static void table_close(struct op *op)
{
    struct table_op *t = (struct table_op *)op;
    sdb_stmt *stmt = t->stmt;

    t->stmt = NULL;
    sdb_stmt_free(stmt);
}

static sdb_status table_open(struct op *op)
{
    struct table_op *t = (struct table_op *)op;
    const struct value *parameters = NULL;

    t->is_over = false;
    sdb__arena_reset(&op->eval.texts);
    if (!t->stmt) TRY(prepare_nested(op->eval.run->sql, t->schema, &t->query, &t->graph, &t->stmt));
    if (t->parameters) TRY(sdb__code_value(t->parameters, &op->eval, &parameters));
    return bind_parameters(t->stmt, parameters);
}

/* A statement without columns returns one row, with the number of its changes. */
static sdb_status table_next(struct op *op, unsigned want)
{
    struct table_op *t = (struct table_op *)op;

    sdb__arena_reset(&op->eval.texts);
    for (op->count = 0; op->count < want && !t->is_over; op->count++) {
        const sdb_status status = step_nested(op->eval.run, t->stmt);

        if (status < SDB_OK) return status;
        t->is_over = status == SDB_END;
        if (t->is_over && t->stmt->column_count) break;
        for (unsigned i = 0; i < op->width; i++) {
            struct value *v = &op->bindings[i].values[op->count];

            *v = t->is_over ? value_int(t->stmt->run.changes) : *sdb__method_column(t->stmt, i);
            v->spare = 0;
            TRY(sdb__value_keep(&op->eval.texts, v));
        }
    }
    return op->count ? SDB_OK : SDB_END;
}

static void table_describe(const struct op *op, struct sql_text *to)
{
    (void)op;
    sdb__text_add(to, "CALL cypher");
}

/* Returns SQL's NULL for a missing argument. */
static struct value literal_argument(const struct source *source, unsigned number)
{
    const struct item *item = source->args.first;

    for (; item && number; number--) item = item->next;
    return item ? sdb__expr_literal(item->expr) : value_null();
}

struct op *sdb__cypher_op(struct planner *planner, const struct source *source,
                          const struct scope *scope)
{
    static const struct op_kind kind = {.name = "cypher", table_open, table_next, table_close,
                                        table_describe};
    struct table_op *t = sdb__op_new(planner, &kind, sizeof *t, source->column_count, true);
    const struct item *parameters = source->args.first->next;

    if (!t) return NULL;
    t->schema = ((const struct cypher_call *)source->function)->schema;
    t->query = literal_argument(source, ARG_QUERY);
    t->graph = literal_argument(source, ARG_GRAPH);
    if (parameters && sdb__compile(planner, parameters->expr, scope, &t->parameters) != SDB_OK)
        return NULL;
    for (unsigned i = 0; i < t->op.width; i++) {
        t->op.bindings[i].source = source->number;
        t->op.bindings[i].column = (int)i;
    }
    t->op.rows = 100;
    return &t->op;
}

static sdb_status describe_columns(struct resolver *r, const struct source *source,
                                   struct row_function *f, sdb_stmt **out_stmt)
{
    const struct value query = literal_argument(source, ARG_QUERY);
    const struct value graph = literal_argument(source, ARG_GRAPH);
    struct sdb_sql *sql = (struct sdb_sql *)r->schema->sql;
    const char **names;
    sdb_stmt *stmt;

    TRY(prepare_nested(sql, calling_schema(r), &query, &graph, out_stmt));
    stmt = *out_stmt;
    if (!sdb_stmt_reads_only(stmt) && (resolver_is_stored(r) || r->is_definition || sql->depth))
        return FAIL(SDB_INVALID, "unsafe use of cypher(); a view or trigger cannot change a graph");
    f->width = stmt->column_count ? stmt->column_count : 1;
    f->columns = names = sdb__parse_array(r->p, f->width, sizeof *names);
    for (unsigned i = 0; names && i < f->width; i++) {
        const char *name = stmt->column_count ? stmt->columns[i].name : "changes";

        names[i] = sdb__string_keep(r->p->arena, name, strlen(name));
        if (!names[i]) return SDB_NOMEM;
    }
    return r->p->status;
}

const struct row_function *sdb__cypher_source(struct resolver *r, const struct source *source)
{
    struct cypher_call *call = sdb__parse_array(r->p, 1, sizeof *call);
    struct row_function *f;
    bool has_literals = source->args.count >= 1 && source->args.count <= ARG_COUNT;
    sdb_stmt *stmt = NULL;
    unsigned number = 0;
    sdb_status status;

    if (!call) return NULL;
    sdb__guard_late_tables(false);
    call->schema = calling_schema(r);
    f = &call->as.rows.base;
    for (const struct item *i = source->args.first; i; i = i->next, number++)
        has_literals &= number == ARG_PARAMETERS || sdb__expr_is_literal(i->expr);
    *f = (struct row_function){.name = "cypher", .least = 1, .most = ARG_COUNT,
                               .which = ROW_FUNCTION_PLANNED};
    call->as.rows.plan = sdb__cypher_op;
    status = has_literals ? describe_columns(r, source, f, &stmt)
                          : FAIL(SDB_INVALID, "in cypher(query, parameters, graph) the query and "
                                 "the graph must be literals; the last two may be left out");
    if (status != SDB_OK) sdb__parse_fail(r->p, status, source->at, "%s", sdb_errmsg());
    sdb_stmt_free(stmt);
    return r->p->status == SDB_OK ? f : NULL;
}

/* ---- the scalar function ------------------------------------------------------------------ */

static sdb_status add_member(const struct call *call, struct grown *json, sdb_stmt *stmt,
                             unsigned column)
{
    struct cy_context context = {.run = call->run, .parse = &stmt->parse};
    const sdb_cypher_type type = sdb_cypher_column_type(stmt, column);
    const char *name = stmt->columns[column].name;
    struct value v = *sdb__method_column(stmt, column), text = v;
    sdb_status status = SDB_OK;

    TRY(sdb__json_string(call, json, name, strlen(name)));
    TRY(sdb__grown_add(call, json, ":", 1));
    if (type == SDB_CYPHER_STRING) return sdb__json_string(call, json, v.data, v.size);
    if (type == SDB_CYPHER_BOOLEAN) v = cy_bool(v.i != 0);
    if (type < SDB_CYPHER_LIST)
        status = sdb__cy_format(&(struct cy_eval){&context, &stmt->texts, 0, 0}, &v, true, &text);
    sdb__cy_context_done(&context);
    return status == SDB_OK ? sdb__grown_add(call, json, text.data, text.size) : status;
}

static sdb_status collect_rows(const struct call *call, sdb_stmt *stmt, struct value *out)
{
    struct grown json = {0};
    sdb_status status;

    if (!sdb_stmt_reads_only(stmt))
        return FAIL(SDB_INVALID, "the scalar cypher() cannot write; use SELECT * FROM cypher(…)");
    TRY(sdb__grown_add(call, &json, "[", 1));
    while ((status = step_nested(call->run, stmt)) == SDB_OK) {
        if (json.size > 1) TRY(sdb__grown_add(call, &json, ",", 1));
        for (unsigned i = 0; i < stmt->column_count; i++) {
            TRY(sdb__grown_add(call, &json, i ? "," : "{", 1));
            TRY(add_member(call, &json, stmt, i));
        }
        TRY(sdb__grown_add(call, &json, "}", 1));
    }
    if (status != SDB_END) return status;
    TRY(sdb__grown_add(call, &json, "]", 1));
    *out = value_text(json.data, json.size);
    out->subtype = SUBTYPE_JSON;
    return SDB_OK;
}

static sdb_status f_cypher(const struct call *call, const struct value *const *args, unsigned count,
                           struct value *out)
{
    sdb_stmt *stmt = NULL;
    const char *schema = call->function == sdb__feature_cypher.functions
                             ? NULL : ((const struct cypher_call *)call->function)->schema;
    sdb_status status = prepare_nested(call->run->sql, schema, args[ARG_QUERY],
                                       count > ARG_GRAPH ? args[ARG_GRAPH] : NULL, &stmt);

    if (status == SDB_OK)
        status = bind_parameters(stmt, count > ARG_PARAMETERS ? args[ARG_PARAMETERS] : NULL);
    if (status == SDB_OK) status = collect_rows(call, stmt, out);
    sdb_stmt_free(stmt);
    return status;
}

static const struct function *bind_scalar(struct resolver *r, const struct function *found)
{
    struct cypher_call *call = calling_schema(r) ? sdb__parse_array(r->p, 1, sizeof *call) : NULL;

    if (!call) return found;
    *call = (struct cypher_call){.as.scalar = *found, .schema = calling_schema(r)};
    return &call->as.scalar;
}

static const struct function cypher_functions[] = {
    {.name = "cypher", 1, ARG_COUNT, IMPURE, f_cypher, .needs = NEEDS_TABLES},
    {.name = NULL},
};

static const struct function *bind_cypher_function(struct resolver *r, const struct function *found)
{
    return found == cypher_functions ? bind_scalar(r, found) : found;
}

static const struct row_function *find_cypher_source(struct resolver *r,
                                                     const struct source *source)
{
    return sdb__name_compare(source->name, "cypher") == 0 ? sdb__cypher_source(r, source) : NULL;
}

const struct sql_feature sdb__feature_cypher = {
    .functions = cypher_functions,
    .bind_function = bind_cypher_function,
    .find_source = find_cypher_source,
};
