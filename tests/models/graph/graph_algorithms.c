/* SPDX-License-Identifier: Apache-2.0 */
/* graph_algorithms.c: the algorithms on random graphs, compared with their definitions. */
#include <math.h>

#include "tests/models/graph/graph_fixture.h"

enum { N = 24, EDGES_MAX = 120 };

#define CLOSE(a, b) ck_assert_msg(fabs((a) - (b)) < 1e-7, "%s is %g, not %g", #a, (a), (b))

/* Node N and the edges of type "X" exist in the graph, and the options exclude them. */
struct sample {
    struct graph_fixture f;
    sdb_txn *txn;
    sdb_graph_cursor *cursor;
    sdb_graph_options options;
    uint64_t random, stride;
    unsigned stored[N][N]; /* edges from one node to another */
    unsigned arcs[N][N];   /* the same in the direction of the options */
    double weights[N][N], distances[N][N], hops[N][N];
    sdb_graph_step results[N];
};

static uint64_t id_of(const struct sample *s, unsigned node)
{
    return 5 + node * s->stride + (s->stride > 1 && node % 2);
}

static unsigned index_of(const struct sample *s, uint64_t id)
{
    return (unsigned)((id - 5) / s->stride);
}

static void note_arc(struct sample *s, unsigned from, unsigned to, double weight)
{
    if (!s->arcs[from][to]++ || weight < s->weights[from][to]) s->weights[from][to] = weight;
}

/* Node i lies at (i, 0), and no edge is shorter than the distance of its ends. */
static void add_random_edge(struct sample *s)
{
    const unsigned a = (unsigned)random_below(&s->random, N + 1);
    const unsigned b = (unsigned)random_below(&s->random, N + 1);
    const bool is_other = !random_below(&s->random, 6);
    const int64_t weight = abs((int)a - (int)b) + (int64_t)random_below(&s->random, 9);
    sdb_graph_element edge = {SDB_GRAPH_NEW_ID, &(sdb_graph_property){"w", integer_value(weight)},
                              1, .type = is_other ? "X" : "E", .source = id_of(s, a),
                              .target = id_of(s, b)};

    MUST(sdb_graph_add_edge(s->txn, s->f.graph, &edge));
    if (is_other || a == N || b == N) return;
    s->stored[a][b]++;
    if (s->options.direction != SDB_GRAPH_IN) note_arc(s, a, b, (double)weight);
    if (s->options.direction == SDB_GRAPH_IN || (s->options.direction == SDB_GRAPH_BOTH && a != b))
        note_arc(s, b, a, (double)weight);
}

static void close_paths(double lengths[N][N])
{
    for (unsigned k = 0; k < N; k++)
        for (unsigned i = 0; i < N; i++)
            for (unsigned j = 0; j < N; j++)
                lengths[i][j] = fmin(lengths[i][j], lengths[i][k] + lengths[k][j]);
}

/* Half of the edges are folded into blocks, and the others stay deltas. */
static void build(struct sample *s)
{
    const uint64_t edges = random_below(&s->random, EDGES_MAX);

    graph_fixture_open(&s->f, NULL);
    s->txn = kv_begin(s->f.db, SDB_TXN_WRITE);
    for (unsigned i = 0; i <= N; i++) {
        const sdb_graph_property place[] = {{"x", integer_value(i)}, {"y", integer_value(0)}};
        sdb_graph_element node = {id_of(s, i), place, 2, (const char *[]){"N"}, i < N,
                                  .type = NULL};

        MUST(sdb_graph_add_node(s->txn, s->f.graph, &node));
    }
    for (uint64_t i = 0; i < edges; i++) {
        add_random_edge(s);
        if (i != edges / 2) continue;
        MUST(sdb_txn_commit(s->txn));
        MUST(sdb_graph_compact(s->f.graph));
        s->txn = kv_begin(s->f.db, SDB_TXN_WRITE);
    }
    for (unsigned i = 0; i < N; i++)
        for (unsigned j = 0; j < N; j++) {
            s->hops[i][j] = i == j ? 0 : s->arcs[i][j] ? 1 : INFINITY;
            s->distances[i][j] = i == j ? 0 : s->arcs[i][j] ? s->weights[i][j] : INFINITY;
        }
    close_paths(s->hops);
    close_paths(s->distances);
}

static unsigned run(struct sample *s, sdb_graph_algorithm algorithm, sdb_graph_options options)
{
    unsigned count = 0;
    sdb_graph_step step;

    MUST(sdb_graph_run(s->txn, s->f.graph, algorithm, &options, &s->cursor));
    for (; count < N && sdb_graph_next(s->cursor, &s->results[count]) == SDB_OK;) count++;
    IS(sdb_graph_next(s->cursor, &step), SDB_END);
    return count;
}

/* ---- searches ----------------------------------------------------------------------------- */

/* Each step must follow a real edge from an earlier result, and add its weight. */
static void check_tree(struct sample *s, unsigned count, bool is_weighted)
{
    for (unsigned i = 1; i < count; i++) {
        const sdb_graph_step *step = &s->results[i], *parent = s->results;
        sdb_graph_element edge;

        while (parent < step && parent->node != step->parent) parent++;
        ck_assert(parent < step && step->depth == parent->depth + 1);
        ck_assert(s->arcs[index_of(s, step->parent)][index_of(s, step->node)]);
        MUST(sdb_graph_get(s->txn, s->f.graph, SDB_GRAPH_EDGE, step->edge, &edge));
        ck_assert((edge.source ^ edge.target) == (step->parent ^ step->node));
        CLOSE(step->distance,
              parent->distance + (is_weighted ? (double)edge.properties[0].value.integer : 1));
    }
}

static void check_search(struct sample *s, sdb_graph_algorithm algorithm, sdb_graph_options options)
{
    const double *expected = (options.weight ? s->distances : s->hops)[index_of(s, options.start)];
    const unsigned count = run(s, algorithm, options);
    unsigned reachable = 0;

    for (unsigned j = 0; j < N; j++)
        reachable += expected[j] <= (options.max_depth ? (double)options.max_depth : 1e9);
    ck_assert_uint_eq(count, reachable);
    check_tree(s, count, options.weight);
    for (unsigned i = 0; i < count && algorithm != SDB_GRAPH_DFS; i++) {
        CLOSE(s->results[i].distance, expected[index_of(s, s->results[i].node)]);
        ck_assert(!i || s->results[i - 1].distance <= s->results[i].distance);
    }
    /* In a depth-first order, a node with an unvisited neighbour is followed by its child. */
    for (unsigned i = 0; i < count && algorithm == SDB_GRAPH_DFS; i++)
        for (unsigned j = i + 1; j < count; j++)
            if (s->arcs[index_of(s, s->results[i].node)][index_of(s, s->results[j].node)])
                ck_assert(s->results[i + 1].parent == s->results[i].node);
}

static void check_path(struct sample *s, sdb_graph_options options)
{
    const double expected = (options.weight ? s->distances : s->hops)[index_of(s, options.start)]
                                                                     [index_of(s, options.goal)];
    const unsigned count = run(s, SDB_GRAPH_SHORTEST_PATH, options);

    ck_assert((count > 0) == (expected <= (options.max_depth ? (double)options.max_depth : 1e9)));
    if (!count) return;
    check_tree(s, count, options.weight);
    ck_assert(s->results[0].node == options.start && s->results[count - 1].node == options.goal);
    ck_assert_uint_eq(s->results[count - 1].depth, count - 1);
    CLOSE(s->results[count - 1].distance, expected);
}

static void check_searches(struct sample *s, unsigned start)
{
    sdb_graph_options options = s->options;

    options.start = id_of(s, start);
    options.goal = id_of(s, (unsigned)random_below(&s->random, N));
    check_search(s, SDB_GRAPH_DFS, options);
    options.max_depth = random_below(&s->random, 2) * 3;
    check_search(s, SDB_GRAPH_BFS, options);
    check_path(s, options);
    options.max_depth = 0;
    options.weight = "w";
    check_search(s, SDB_GRAPH_DIJKSTRA, options);
    check_path(s, options);
    options.x = "x";
    options.y = "y";
    check_path(s, options);
}

/* ---- whole-graph algorithms --------------------------------------------------------------- */

static void check_pagerank(struct sample *s)
{
    double next[N] = {0}, total = 0;

    ck_assert_uint_eq(run(s, SDB_GRAPH_PAGERANK, s->options), N);
    for (unsigned i = 0; i < N; i++) {
        double degree = 0;

        for (unsigned j = 0; j < N; j++) degree += s->arcs[i][j];
        for (unsigned j = 0; j < N; j++)
            next[j] += s->results[i].score * (degree > 0 ? s->arcs[i][j] / degree : 1.0 / N);
        total += s->results[i].score;
    }
    CLOSE(total, 1.0);
    for (unsigned i = 0; i < N; i++) CLOSE(s->results[i].score, 0.15 / N + 0.85 * next[i]);
}

static void check_betweenness(struct sample *s)
{
    double paths[N][N] = {{0}};

    for (unsigned i = 0; i < N; i++) {
        paths[i][i] = 1;
        for (unsigned depth = 1; depth < N; depth++)
            for (unsigned j = 0; j < N; j++)
                for (unsigned k = 0; k < N && s->hops[i][j] == depth; k++)
                    if (s->hops[i][k] == depth - 1) paths[i][j] += paths[i][k] * s->arcs[k][j];
    }
    run(s, SDB_GRAPH_BETWEENNESS, s->options);
    for (unsigned v = 0; v < N; v++) {
        double sum = 0;

        for (unsigned i = 0; i < N; i++)
            for (unsigned j = 0; j < N; j++)
                if (i != v && j != v && paths[i][j] > 0 &&
                    s->hops[i][v] + s->hops[v][j] == s->hops[i][j])
                    sum += paths[i][v] * paths[v][j] / paths[i][j];
        CLOSE(s->results[v].score, s->options.direction == SDB_GRAPH_BOTH ? sum / 2 : sum);
    }
}

/* Mutual reachability defines both kinds of component, given the matching direction. */
static void check_components(struct sample *s)
{
    run(s, s->options.direction == SDB_GRAPH_BOTH ? SDB_GRAPH_COMPONENTS
                                                  : SDB_GRAPH_STRONG_COMPONENTS, s->options);
    for (unsigned v = 0; v < N; v++) {
        unsigned lowest = 0;

        while (isinf(s->hops[v][lowest]) || isinf(s->hops[lowest][v])) lowest++;
        ck_assert(s->results[v].node == id_of(s, v) && s->results[v].integer == id_of(s, lowest));
    }
}

static void check_label_propagation(struct sample *s)
{
    sdb_graph_options options = s->options;
    unsigned labels[4][N];

    for (unsigned v = 0; v < N; v++) labels[0][v] = v;
    for (unsigned round = 1; round < 4; round++)
        for (unsigned v = 0; v < N; v++) {
            unsigned votes[N] = {0}, best = 0;

            for (unsigned w = 0; w < N; w++)
                votes[labels[round - 1][w]] += s->stored[v][w] + (v != w ? s->stored[w][v] : 0);
            for (unsigned label = 0; label < N; label++)
                if (votes[label] > votes[best]) best = label;
            labels[round][v] = votes[best] ? best : labels[round - 1][v];
        }
    options.iterations = 3;
    run(s, SDB_GRAPH_LABEL_PROPAGATION, options);
    for (unsigned v = 0; v < N; v++) ck_assert(s->results[v].integer == id_of(s, labels[3][v]));
}

static bool are_neighbors(const struct sample *s, unsigned a, unsigned b)
{
    return a != b && (s->arcs[a][b] || s->arcs[b][a]);
}

static void check_triangles(struct sample *s)
{
    run(s, SDB_GRAPH_TRIANGLES, s->options);
    for (unsigned v = 0; v < N; v++) {
        unsigned pairs = 0, joined = 0, closed = 0;

        for (unsigned a = 0; a < N; a++)
            for (unsigned b = 0; b < N; b++) {
                if (a == b || !are_neighbors(s, v, a) || !are_neighbors(s, v, b)) continue;
                pairs++;
                joined += s->arcs[a][b] > 0;
                closed += are_neighbors(s, a, b);
            }
        ck_assert_uint_eq(s->results[v].integer, closed / 2);
        CLOSE(s->results[v].score, pairs ? (double)joined / pairs : 0);
    }
}

START_TEST(algorithms_match_their_definitions)
{
    static const uint64_t strides[] = {1, 3, UINT64_C(1) << 40};
    uint64_t random = suite_seed("graph_algorithms", 1);

    for (unsigned round = 0; round < suite_counts(9, 27, 500); round++) {
        struct sample s = {.random = random, .stride = strides[round / 3 % 3],
                           .options = {.size = sizeof s.options, .direction = round % 3,
                                       .type = "E", .label = "N"}};

        build(&s);
        for (unsigned start = 0; start < N; start += 3) check_searches(&s, start);
        check_pagerank(&s);
        check_betweenness(&s);
        check_components(&s);
        check_label_propagation(&s);
        check_triangles(&s);
        sdb_graph_cursor_close(s.cursor);
        sdb_txn_abort(s.txn);
        graph_fixture_close(&s.f);
        random = s.random;
    }
}
END_TEST

/* ---- a larger graph ----------------------------------------------------------------------- */

static int cancel_at_zero(void *calls_left)
{
    return --*(int *)calls_left <= 0;
}

static sdb_status run_to_end(sdb_txn *txn, sdb_graph *graph, sdb_graph_algorithm algorithm,
                             const sdb_graph_options *options)
{
    sdb_graph_cursor *cursor = NULL;
    sdb_status status = sdb_graph_run(txn, graph, algorithm, options, &cursor);
    sdb_graph_step step;

    while (status == SDB_OK) status = sdb_graph_next(cursor, &step);
    sdb_graph_cursor_close(cursor);
    return status;
}

/* Node i leads to 2 * i and 2 * i + 1, and the leaves lead back to the root. */
START_TEST(levels_span_blocks_and_limits_end_the_work)
{
    enum { LAST = 8191 };
    sdb_graph_options options = {.size = sizeof options, .start = 1, .goal = LAST};
    sdb_graph_cursor *cursor = NULL;
    struct graph_fixture f;
    sdb_graph_loader *loader;
    sdb_graph_step step;
    sdb_txn *txn;

    graph_fixture_open(&f, NULL);
    txn = kv_begin(f.db, SDB_TXN_WRITE);
    add_nodes(txn, f.graph, 1, LAST);
    MUST(sdb_graph_load_begin(txn, f.graph, NULL, &loader));
    for (uint64_t i = 2; i <= 2 * LAST + 1; i++)
        if (i % 97)
            MUST(sdb_graph_load_edge(loader, &(sdb_graph_element){.type = "E", .source = i / 2,
                                                                  .target = i > LAST ? 1 : i}));
    MUST(sdb_graph_load_finish(loader));
    for (uint64_t i = 97; i <= LAST; i += 97) add_edge(txn, f.graph, i / 2, i);
    for (options.start = 1; options.start <= LAST; options.start *= 45) {
        uint64_t below = 0;

        MUST(sdb_graph_run(txn, f.graph, SDB_GRAPH_BFS, &options, &cursor));
        for (unsigned i = 0; i < LAST; i++) {
            MUST(sdb_graph_next(cursor, &step));
            ck_assert(!i || step.node == 1 || step.parent == step.node / 2);
            below += step.node >> step.depth % 64 == options.start;
        }
        IS(sdb_graph_next(cursor, &step), SDB_END);
        ck_assert_uint_eq(below, (UINT64_C(1) << (__builtin_clzll(options.start) - 50)) - 1);
    }
    sdb_graph_cursor_close(cursor);
    for (sdb_graph_algorithm a = SDB_GRAPH_BFS; a <= SDB_GRAPH_TRIANGLES; a++) {
        int calls_left = 2;

        options = (sdb_graph_options){.size = sizeof options, .start = 1, .goal = LAST,
                                      .direction = SDB_GRAPH_BOTH, .memory_bytes = 1000};
        SAYS(run_to_end(txn, f.graph, a, &options), SDB_LIMIT, "memory limit of 1000 bytes");
        options.memory_bytes = 0;
        options.cancel = cancel_at_zero;
        options.context = &calls_left;
        if (a != SDB_GRAPH_SHORTEST_PATH) IS(run_to_end(txn, f.graph, a, &options), SDB_CANCELLED);
    }
    options = (sdb_graph_options){.size = sizeof options, .timeout_ms = 1};
    IS(run_to_end(txn, f.graph, SDB_GRAPH_BETWEENNESS, &options), SDB_TIMEOUT);
    sdb_txn_abort(txn);
    graph_fixture_close(&f);
}
END_TEST

void add_algorithm_tests(TCase *cases)
{
    tcase_add_test(cases, algorithms_match_their_definitions);
    tcase_add_test(cases, levels_span_blocks_and_limits_end_the_work);
}
