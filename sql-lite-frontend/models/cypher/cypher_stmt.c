/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_stmt.c: the stages of a Cypher statement.
 *
 * Preparing parses and checks it. The plan is made by the first run, because only a transaction
 * knows the indexes. It is made again when those change, or when the graph's size changes fourfold.
 */
#include "sql-lite-frontend/models/cypher/cypher_stmt.h"

#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/expr/name_guard.h"
#include "sql-lite-frontend/models/cypher/value/cypher_decoded.h"
#include "sql-lite-frontend/models/graph/graph_sql.h"
#include "sql-lite-frontend/ops/operators.h"

enum { SIZE_CHECK_RUNS = 64 };

static struct cy_statement *statement_of(const struct sdb_stmt *s)
{
    return (struct cy_statement *)s->parse.statement;
}

static const struct cy_options *options_of(const struct sdb_stmt *s)
{
    return s->options;
}

/* ---- preparing ---------------------------------------------------------------------------- */

static sdb_status parse_statement(struct sdb_stmt *s, const char *text, size_t size,
                                  uint32_t max_bytes, size_t *out_size)
{
    const struct cy_command *command;
    struct cy_statement *c;

    parse_init(&s->parse, &s->arena, text);
    s->parse.end = text + size;
    c = sdb__parse_array(&s->parse, 1, sizeof *c);
    if (!c) return SDB_NOMEM;
    s->parse.statement = &c->statement;
    c->compiler.parse = &s->parse;
    c->context = (struct cy_context){.run = &s->run, .parse = &s->parse};
    TRY(sdb__cy_parse(&c->compiler, max_bytes, &c->command));
    *out_size = (size_t)(s->parse.end - text);
    command = c->command;
    if (!command) return SDB_OK;
    c->statement.kind = (command->query ? command->query->writes && !command->is_explain
                                        : command->kind != CY_SHOW_INDEXES)
                            ? STATEMENT_UPDATE : STATEMENT_SELECT;
    return SDB_OK;
}

/* The authorizer is asked about the graph as a whole. SDB_IGNORE also denies. */
static bool is_allowed(const struct sdb_stmt *s, sdb_action action)
{
    const struct guard *guard = session_guard(s->sql);
    const char *graph = options_of(s)->graph;
    const bool is_index = action == SDB_CREATE_INDEX || action == SDB_DROP_INDEX;
    const struct table *table;
    sdb_access access = {action, graph, NULL, "main", NULL};

    if (!guard) return true;
    table = sdb__schema_table(s->sql->schema,
                              sdb__schema_database(s->sql->schema, options_of(s)->schema), graph);
    if (table) access.database = table->schema;
    if (is_index) access.what = "";
    if (is_index || action == SDB_READ || action == SDB_UPDATE)
        access.detail = is_index ? graph : "";
    return guard->fn(guard->context, &access) == SDB_ALLOW;
}

static bool is_authorized(const struct sdb_stmt *s, const struct cy_command *command)
{
    if (!is_allowed(s, SDB_READ)) return false;
    if (command->kind == CY_CREATE_INDEX) return is_allowed(s, SDB_CREATE_INDEX);
    if (command->kind == CY_DROP_INDEX) return is_allowed(s, SDB_DROP_INDEX);
    return s->parse.statement->kind == STATEMENT_SELECT ||
           (is_allowed(s, SDB_INSERT) && is_allowed(s, SDB_UPDATE) && is_allowed(s, SDB_DELETE));
}

static void check_statement(struct sdb_stmt *s)
{
    struct cy_statement *c = statement_of(s);
    const struct cy_command *command = c->command;
    const struct cy_clause *result;
    struct fact *columns;
    bool is_plan;

    if (!command || (command->query && sdb__cy_check(&c->compiler, command->query) != SDB_OK))
        return;
    if (session_guard(s->sql) && schema_complete(&s->parse, s->sql->schema) &&
        !is_authorized(s, command))
        sdb__parse_fail(&s->parse, SDB_DENIED, command->at,
                        "not authorized; the authorizer denied it for %s", options_of(s)->graph);
    is_plan = command->is_explain || command->is_profile;
    result = command->query && !is_plan ? cy_returned(command->query) : NULL;
    s->column_count = result                             ? result->items.count
                      : command->kind == CY_SHOW_INDEXES ? sdb__cy_show_width(command->is_unique)
                                                         : is_plan;
    s->columns = columns = sdb__parse_array(&s->parse, s->column_count, sizeof *columns);
    for (unsigned i = 0; columns && i < s->column_count; i++)
        columns[i].name = result ? result->items.at[i]->name
                          : is_plan ? "plan" : sdb__cy_show_column(command->is_unique, i);
    if (columns && is_plan) columns[0].type = "PLAN";
}

/* ---- the root of a plan ------------------------------------------------------------------- */

/* Returns the query's rows, its plan, or the list of indexes. Closing it ends the run. */
struct root_op {
    struct op op;
    struct sdb_stmt *stmt;
    struct op *query;
    bool is_report;
    struct rowset report;
    size_t next;
    uint64_t graph_changes; /* at the previous batch */
};

static sdb_status report_plan(struct root_op *r, bool is_measured)
{
    struct sdb_stmt *s = r->stmt;
    unsigned count;
    const struct plan_line *lines = sdb__explain(&s->planner, is_measured, &count);
    sdb_status status = lines ? SDB_OK : s->parse.status;

    for (unsigned i = 0; status == SDB_OK && lines && i < count; i++) {
        struct sql_text t = {.allocator = s->run.allocator};
        struct value line;

        for (unsigned above = lines[i].parent; above; above = lines[above - 1].parent)
            sdb__text_add(&t, "  ");
        sdb__text_add(&t, lines[i].text);
        line = value_text(t.buffer.data, t.buffer.size);
        status = t.status == SDB_OK ? sdb__rowset_copy(&r->report, &s->run, &line) : t.status;
        sdb__buffer_done(t.allocator, &t.buffer);
    }
    return status;
}

static sdb_status profile(struct root_op *r)
{
    sdb_status status;

    for (struct op *op = r->stmt->planner.ops; op; op = op->made)
        op->measures = (struct measures){0};
    r->stmt->run.measures = true;
    status = op_open(r->query);
    while (status == SDB_OK) status = op_drain(r->query);
    r->stmt->run.measures = false;
    return status == SDB_END ? report_plan(r, true) : status;
}

static sdb_status root_open(struct op *op)
{
    struct root_op *r = (struct root_op *)op;
    struct cy_statement *c = statement_of(r->stmt);

    if (!r->is_report) return op_open(r->query);
    r->next = 0;
    if (!r->query)
        return sdb__cy_show(&c->context, c->command->is_unique, options_of(r->stmt)->notation,
                            &r->report);
    return c->command->is_profile ? profile(r) : report_plan(r, false);
}

/* Another statement of the transaction may write between two batches of rows. */
static void drop_stale_records(struct root_op *r)
{
    struct cy_context *context = &statement_of(r->stmt)->context;
    const uint64_t changes = context->graph ? sdb__graph_change_count(context->graph) : 0;

    if (changes != r->graph_changes) sdb__cy_decoded_done(context);
    r->graph_changes = changes;
}

static sdb_status root_next(struct op *op, unsigned want)
{
    struct root_op *r = (struct root_op *)op;

    /* The rows of a procedure without a result are not shown. */
    while (!r->is_report && !op->width && statement_of(r->stmt)->statement.kind == STATEMENT_SELECT)
        TRY(op_next(r->query, want));
    if (!r->is_report) {
        drop_stale_records(r);
        TRY(op_next(r->query, want));
        op->count = r->query->count;
        return SDB_OK;
    }
    for (op->count = 0; op->count < want && r->next < r->report.count; op->count++, r->next++)
        for (unsigned i = 0; i < op->width; i++)
            op->bindings[i].values[op->count] = r->report.rows[r->next][i];
    return op->count ? SDB_OK : SDB_END;
}

static void root_close(struct op *op)
{
    struct root_op *r = (struct root_op *)op;

    sdb__rowset_done(&r->report, op->eval.run);
    sdb__cy_context_done(&statement_of(r->stmt)->context);
}

static sdb_status plan_statement(struct sdb_stmt *s, struct cy_statement *c)
{
    static const struct op_kind kind = {.name = "cypher", root_open, root_next, root_close};
    const struct cy_command *command = c->command;
    struct cy_planner p = {&c->compiler, &s->planner, &c->context,
                           .describes = command->is_explain || command->is_profile};
    const bool is_report = p.describes || !command->query;
    struct op *query = NULL;
    struct root_op *r;

    if (c->context.graph) TRY(sdb__graph_indexes(c->context.graph, &p.indexes, &p.index_count));
    if (command->query) query = sdb__cy_plan(&p, command->query, options_of(s)->notation);
    TRY(s->parse.status);
    r = sdb__op_new(&s->planner, &kind, sizeof *r, s->column_count, is_report);
    if (!r) return s->parse.status;
    r->stmt = s;
    r->query = query;
    r->is_report = is_report;
    if (!is_report) sdb__op_pass(&r->op, query);
    sdb__rowset_init(&r->report, &s->run, s->column_count);
    c->root = &r->op;
    if (c->statement.kind == STATEMENT_SELECT) s->rows = c->root;
    return SDB_OK;
}

/* ---- running ------------------------------------------------------------------------------ */

static sdb_status check_parameters(const struct sdb_stmt *s, struct cy_statement *c)
{
    const struct cy_eval e = {&c->context, NULL, 0, c->command->at};

    for (const struct param_name *p = s->parse.names; p && !c->command->is_explain; p = p->next) {
        const struct value *v = &s->run.params[p->number - 1];

        if (v->subtype == CY_UNBOUND)
            return CY_FAIL(&e, CY_E_MISSING_PARAMETER, "parameter %.80s has no value", p->name);
        if (v->type == VALUE_BLOB && !v->subtype)
            return CY_FAIL(&e, CY_E_TYPE, "parameter %.80s is a blob, which Cypher has no type for",
                           p->name);
    }
    return SDB_OK;
}

/* Creates the graph in the statement's transaction. SDB_END: the schema has changed. */
static sdb_status create_graph(struct sdb_stmt *s)
{
    struct sql_text text = {.allocator = s->sql->allocator};

    if (!is_allowed(s, SDB_CREATE_TABLE))
        return FAIL(SDB_DENIED, "not authorized; the authorizer denied it for %s",
                    options_of(s)->graph);
    sdb__text_add(&text, "CREATE VIRTUAL TABLE ");
    sdb__text_name(&text, options_of(s)->graph);
    sdb__text_add(&text, " USING graph");
    return sdb__nested_run(s->sql, &text);
}

/* A missing default graph is empty, unless the caller has more likely forgotten to name another. */
static sdb_status check_missing(const struct sdb_stmt *s)
{
    if (options_of(s)->has_graph)
        return FAIL(SDB_INVALID, "no such graph: %s", options_of(s)->graph);
    sdb__guard_all_tables();
    for (const struct table *t = s->run.schema->tables; t; t = t->next)
        if (t->spec && sdb__name_compare(t->spec->name, "graph") == 0)
            return FAIL(SDB_INVALID, "there is no default graph; name a graph, such as %s",
                        t->name);
    return SDB_OK;
}

static sdb_status find_graph(struct sdb_stmt *s, struct cy_statement *c)
{
    const bool writes = c->statement.kind == STATEMENT_UPDATE;
    const sdb_status status = sdb__graph_sql_use(&s->run, options_of(s)->schema,
                                                 options_of(s)->graph, writes, &c->context.graph);

    if (status != SDB_NOTFOUND) return status;
    c->context.graph = NULL;
    return writes && c->command->kind != CY_DROP_INDEX ? create_graph(s) : check_missing(s);
}

static sdb_status begin_statement(struct sdb_stmt *s)
{
    struct cy_statement *c = statement_of(s);
    uint64_t version = 0, nodes = c->node_count;
    uint64_t identity;
    struct graph *graph;

    memset(c->context.counts, 0, sizeof c->context.counts);
    if (s->caller) s->run.deadline_ns = s->caller->deadline_ns;
    if (s->caller && c->compiler.reads_files)
        return FAIL(SDB_INVALID, "LOAD CSV is not supported within SQL; use read_csv() there");
    TRY(check_parameters(s, c));
    TRY(find_graph(s, c));
    graph = c->context.graph;
    identity = graph ? sdb__graph_identity(graph) : 0;
    if (graph) TRY(sdb__graph_index_version(graph, &version));
    if (graph && (!c->root || s->run.runs % SIZE_CHECK_RUNS == 0))
        nodes = sdb__graph_estimate_nodes(graph, 0);
    if (c->root)
        return identity == c->identity && version == c->index_version &&
                       nodes / 4 <= c->node_count + 100 && c->node_count / 4 <= nodes + 100
                   ? SDB_OK : SDB_END;
    c->identity = identity;
    c->index_version = version;
    c->node_count = nodes;
    return plan_statement(s, c);
}

static sdb_status write_statement(struct sdb_stmt *s)
{
    struct cy_statement *c = statement_of(s);
    sdb_status status;

    s->run.changes = 0;
    if (!c->command->query) return sdb__cy_define(&c->context, c->command);
    TRY(op_open(c->root));
    while ((status = op_drain(c->root)) == SDB_OK)
        for (unsigned row = 0; s->column_count && row < c->root->count; row++)
            TRY(sdb__rowlist_add(&s->returned, &s->run, c->root->bindings, row));
    if (status != SDB_END) return status;
    TRY(sdb__cy_delete_postponed(&c->context, true));
    for (int i = 0; i < SDB_CYPHER_INDEXES_CREATED; i++)
        s->run.changes += (int64_t)c->context.counts[i];
    s->run.total_changes += s->run.changes;
    return sdb__spool_open(&s->returned.rest); /* while a failure can still undo the statement */
}

const struct language sdb__cypher_language = {parse_statement, check_statement, begin_statement,
                                              write_statement};
