/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_functions.c: the table functions that run graph algorithms, such as graph_pagerank().
 *
 * Arguments are hidden columns, so each may be given by position, or by name in WHERE. A function
 * is described by the list of its columns: first the results, then the arguments.
 */
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "index/graph/algo/graph_algorithm.h"
#include "sql-lite-frontend/models/graph/graph_methods.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/plan/cost.h"

enum column_role {
    END_OF_COLUMNS,
    NODE, PARENT, EDGE, DEPTH, DISTANCE, SCORE, COMPONENT, COMMUNITY, TRIANGLES, CLUSTERING,
    GRAPH, START, GOAL, DIRECTION, EDGE_TYPE, NODE_LABEL, WEIGHT, X, Y, MAX_DEPTH, DAMPING,
    TOLERANCE, ITERATIONS, SAMPLES, ROLE_COUNT
};

static const char *const role_names[ROLE_COUNT] = {
    NULL, "node", "parent", "edge", "depth", "distance", "score", "component", "community",
    "triangles", "clustering", "graph", "start", "goal", "direction", "edge_type", "node_label",
    "weight", "x", "y", "max_depth", "damping", "tolerance", "iterations", "samples"};

enum { COLUMNS_MAX = 16 };

struct signature {
    sdb_graph_algorithm algorithm;
    unsigned required; /* so many arguments after the graph */
    uint8_t columns[COLUMNS_MAX];
};

#define SEARCH_RESULTS NODE, PARENT, EDGE, DEPTH
#define SELECTION      DIRECTION, EDGE_TYPE, NODE_LABEL

static const struct signature signatures[FUNCTION_COUNT] = {
    [FUNCTION_BFS] = {SDB_GRAPH_BFS, 1, {SEARCH_RESULTS, GRAPH, START, SELECTION, MAX_DEPTH}},
    [FUNCTION_DFS] = {SDB_GRAPH_DFS, 1, {SEARCH_RESULTS, GRAPH, START, SELECTION, MAX_DEPTH}},
    [FUNCTION_DIJKSTRA] = {SDB_GRAPH_DIJKSTRA, 1,
                           {SEARCH_RESULTS, DISTANCE, GRAPH, START, WEIGHT, SELECTION}},
    [FUNCTION_SHORTEST_PATH] = {SDB_GRAPH_SHORTEST_PATH, 2,
                                {SEARCH_RESULTS, DISTANCE, GRAPH, START, GOAL, WEIGHT, SELECTION,
                                 MAX_DEPTH}},
    [FUNCTION_ASTAR] = {SDB_GRAPH_SHORTEST_PATH, 5,
                        {SEARCH_RESULTS, DISTANCE, GRAPH, START, GOAL, WEIGHT, X, Y, SELECTION}},
    [FUNCTION_PAGERANK] = {SDB_GRAPH_PAGERANK, 0,
                           {NODE, SCORE, GRAPH, SELECTION, DAMPING, ITERATIONS, TOLERANCE}},
    [FUNCTION_BETWEENNESS] = {SDB_GRAPH_BETWEENNESS, 0, {NODE, SCORE, GRAPH, SELECTION, SAMPLES}},
    [FUNCTION_COMPONENTS] = {SDB_GRAPH_COMPONENTS, 0,
                             {NODE, COMPONENT, GRAPH, EDGE_TYPE, NODE_LABEL}},
    [FUNCTION_STRONG_COMPONENTS] = {SDB_GRAPH_STRONG_COMPONENTS, 0,
                                    {NODE, COMPONENT, GRAPH, EDGE_TYPE, NODE_LABEL}},
    [FUNCTION_LABEL_PROPAGATION] = {SDB_GRAPH_LABEL_PROPAGATION, 0,
                                    {NODE, COMMUNITY, GRAPH, EDGE_TYPE, NODE_LABEL, ITERATIONS}},
    [FUNCTION_TRIANGLES] = {SDB_GRAPH_TRIANGLES, 0,
                            {NODE, TRIANGLES, CLUSTERING, GRAPH, SELECTION}}};

static const struct signature *signature_of(const struct instance *instance)
{
    return &signatures[instance->method - sdb__graph_functions];
}

static sdb_status open_function(struct instance *instance, bool is_new)
{
    const uint8_t *columns = signature_of(instance)->columns;
    struct sql_text text = {.allocator = instance->allocator};
    sdb_status status;

    (void)is_new;
    for (const uint8_t *role = columns; *role; role++) {
        const bool is_real = *role == DISTANCE || *role == SCORE || *role == CLUSTERING;

        sdb__text_add(&text, role == columns ? "CREATE TABLE x(" : ", ");
        sdb__text_add(&text, role_names[*role]);
        sdb__text_add(&text, *role >= GRAPH ? " HIDDEN" : is_real ? " REAL" : " INTEGER");
    }
    sdb__text_add_bytes(&text, ")", 2);
    status = text.status;
    if (status == SDB_OK) status = sdb__method_declare(instance, (const char *)text.buffer.data);
    sdb__buffer_done(instance->allocator, &text.buffer);
    return status;
}

/* A whole-graph algorithm is costly, so that the planner does not run it for each outer row. */
static sdb_status plan_function(struct instance *instance, struct method_path *path)
{
    enum { SEARCH_ROWS = 1000, GRAPH_ROWS = 100000 };
    const struct signature *signature = signature_of(instance);
    uint32_t given = 0, waiting = 0;

    for (unsigned i = 0; i < path->term_count; i++) {
        struct method_term *term = &path->terms[i];
        const unsigned role = term->column < 0 ? NODE : signature->columns[term->column];

        if (term->op != TERM_EQ || role < GRAPH || given >> role & 1) continue;
        term->used = term->exact = term->usable;
        *(term->usable ? &given : &waiting) |= 1u << role;
    }
    path->verdict = waiting & ~given ? PATH_IMPOSSIBLE : PATH_FOUND;
    path->rows = signature->required ? SEARCH_ROWS : GRAPH_ROWS;
    path->cost = path->rows * GRAPH_ROW_COST;
    return SDB_OK;
}

/* ---- arguments ---------------------------------------------------------------------------- */

struct function_cursor {
    struct instance *instance;
    struct run *run;
    struct graph *graph;
    const struct value *given[ROLE_COUNT]; /* NULL: absent, or SQL's NULL */
    struct graph_run *algorithm;           /* NULL: there are no more rows */
    uint64_t charged;                      /* to run->memory */
    int64_t rows;
};

static sdb_status bad_argument(const struct function_cursor *c, unsigned role, const char *expected)
{
    return FAIL(SDB_INVALID, "%s: %s must be %s", c->instance->method->name, role_names[role],
                expected);
}

static sdb_status read_name(const struct function_cursor *c, enum column_role role, uint32_t *out)
{
    const struct value *v = c->given[role];

    if (!v) return SDB_OK;
    if (v->type != VALUE_TEXT) return bad_argument(c, role, "text");
    *out = graph_query_name(c->graph, v->size ? (const char *)v->data : "", v->size);
    return SDB_OK;
}

static sdb_status read_whole(const struct function_cursor *c, enum column_role role, uint64_t least,
                             uint64_t *out)
{
    if (!c->given[role] || (sdb__graph_value_id(c->given[role], out) && *out >= least))
        return SDB_OK;
    return bad_argument(c, role, role <= GOAL ? "the id of a node"
                                 : least      ? "a positive integer" : "a non-negative integer");
}

static sdb_status read_fraction(const struct function_cursor *c, enum column_role role, double *out)
{
    const struct value *v = c->given[role];

    if (!v) return SDB_OK;
    *out = value_is_number(v) ? sdb__value_double(v) : 0;
    return *out > 0 && *out < 1 ? SDB_OK : bad_argument(c, role, "above 0 and below 1");
}

static sdb_status read_direction(const struct function_cursor *c, sdb_graph_direction *out)
{
    static const char *const names[] = {"out", "in", "both"};
    const struct value *v = c->given[DIRECTION];

    if (!v) return SDB_OK;
    for (*out = SDB_GRAPH_OUT; *out <= SDB_GRAPH_BOTH && v->type == VALUE_TEXT; ++*out)
        if (v->size == strlen(names[*out]) &&
            !ascii_ncasecmp((const char *)v->data, names[*out], v->size))
            return SDB_OK;
    return bad_argument(c, DIRECTION, "'out', 'in' or 'both'");
}

static sdb_status read_query(const struct function_cursor *c, struct graph_query *query)
{
    const struct signature *signature = signature_of(c->instance);
    const uint8_t *graph = memchr(signature->columns, GRAPH, COLUMNS_MAX);

    for (unsigned i = 1; i <= signature->required; i++)
        if (!c->given[graph[i]]) return bad_argument(c, graph[i], "given, and not NULL");
    *query = (struct graph_query){.algorithm = signature->algorithm, .max_depth = UINT64_MAX,
                                  .guard = sdb__graph_sql_guard(c->run)};
    TRY(read_whole(c, START, 0, &query->start));
    TRY(read_whole(c, GOAL, 0, &query->goal));
    TRY(read_whole(c, MAX_DEPTH, 0, &query->max_depth));
    TRY(read_whole(c, ITERATIONS, 1, &query->iterations));
    TRY(read_whole(c, SAMPLES, 1, &query->samples));
    TRY(read_name(c, EDGE_TYPE, &query->type));
    TRY(read_name(c, NODE_LABEL, &query->label));
    TRY(read_name(c, WEIGHT, &query->weight));
    TRY(read_name(c, X, &query->x));
    TRY(read_name(c, Y, &query->y));
    TRY(read_fraction(c, DAMPING, &query->damping));
    TRY(read_fraction(c, TOLERANCE, &query->tolerance));
    return read_direction(c, &query->direction);
}

/* ---- running ------------------------------------------------------------------------------ */

static void charge_memory(struct function_cursor *c)
{
    const uint64_t bytes = c->algorithm ? sdb__graph_run_bytes(c->algorithm) : 0;

    c->run->memory += bytes - c->charged;
    c->charged = bytes;
}

static void stop(struct function_cursor *c)
{
    sdb__graph_run_close(c->algorithm);
    c->algorithm = NULL;
    charge_memory(c);
}

static sdb_status start_function(struct instance *instance, const struct method_scan *scan,
                                 void **cursor)
{
    struct function_cursor *c = *cursor;
    struct graph_query query;

    if (c) stop(c);
    else c = *cursor = sdb__mem_alloc(instance->allocator, sizeof *c);
    if (!c) return SDB_NOMEM;
    *c = (struct function_cursor){.instance = instance, .run = scan->run};
    for (unsigned i = 0; i < scan->path->term_count; i++) {
        const struct method_term *term = &scan->path->terms[i];

        if (term->used && term->args[0]->type != VALUE_NULL)
            c->given[signature_of(instance)->columns[term->column]] = term->args[0];
    }
    TRY(sdb__graph_sql_argument(scan->run, instance_home(instance), c->given[GRAPH], &c->graph));
    TRY(read_query(c, &query));
    TRY(sdb__graph_run_open(c->graph, &query, &c->algorithm));
    charge_memory(c);
    return SDB_OK;
}

static struct value id_value(uint64_t id)
{
    return id == SDB_GRAPH_NO_ID ? value_null() : value_int((int64_t)id);
}

static struct value column_value(const struct function_cursor *c, const sdb_graph_step *step,
                                 unsigned role)
{
    switch (role) {
    case NODE: return id_value(step->node);
    case PARENT: return id_value(step->parent);
    case EDGE: return id_value(step->edge);
    case DEPTH: return value_int((int64_t)step->depth);
    case DISTANCE: return value_real(step->distance);
    case SCORE:
    case CLUSTERING: return value_real(step->score);
    case COMPONENT:
    case COMMUNITY:
    case TRIANGLES: return value_int((int64_t)step->integer);
    default: return c->given[role] ? *c->given[role] : value_null();
    }
}

static sdb_status next_rows(void *cursor, struct method_batch *batch)
{
    struct function_cursor *c = cursor;
    const uint8_t *columns = signature_of(c->instance)->columns;
    sdb_status status = c->algorithm ? SDB_OK : SDB_END;
    sdb_graph_step step;

    while (status == SDB_OK && batch->count < batch->want &&
           (status = sdb__graph_run_next(c->algorithm, &step)) == SDB_OK) {
        for (unsigned i = 0; columns[i]; i++)
            if (batch->columns[i])
                batch->columns[i][batch->count] = column_value(c, &step, columns[i]);
        batch->rowids[batch->count++] = ++c->rows;
    }
    if (status == SDB_OK) charge_memory(c);
    else stop(c);
    return status == SDB_END && batch->count ? SDB_OK : status;
}

static void close_cursor(void *cursor)
{
    struct function_cursor *c = cursor;

    stop(c);
    sdb__mem_free(c->instance->allocator, c);
}

#define FUNCTION(function_name)                                                                    \
    {.name = (function_name), .is_eponymous = true, .is_eponymous_only = true,                     \
     .open = open_function, .close = sdb__graph_close_nothing, .plan = plan_function,              \
     .start = start_function, .next = next_rows, .close_cursor = close_cursor}

const struct method sdb__graph_functions[FUNCTION_COUNT] = {
    [FUNCTION_BFS] = FUNCTION("graph_bfs"),
    [FUNCTION_DFS] = FUNCTION("graph_dfs"),
    [FUNCTION_DIJKSTRA] = FUNCTION("graph_dijkstra"),
    [FUNCTION_SHORTEST_PATH] = FUNCTION("graph_shortest_path"),
    [FUNCTION_ASTAR] = FUNCTION("graph_astar"),
    [FUNCTION_PAGERANK] = FUNCTION("graph_pagerank"),
    [FUNCTION_BETWEENNESS] = FUNCTION("graph_betweenness"),
    [FUNCTION_COMPONENTS] = FUNCTION("graph_components"),
    [FUNCTION_STRONG_COMPONENTS] = FUNCTION("graph_strong_components"),
    [FUNCTION_LABEL_PROPAGATION] = FUNCTION("graph_label_propagation"),
    [FUNCTION_TRIANGLES] = FUNCTION("graph_triangles")};
