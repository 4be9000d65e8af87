/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_model.c: random patterns on small random multigraphs, against a brute-force matcher.
 *
 * Indexes, DISTINCT and conditions vary, so that every way to start, expand and search is planned.
 */
#include <stdarg.h>

#include "engine/base/clock.h"
#include "tests/models/cypher/cypher_fixture.h"

enum { NODES = 5, EDGES = 8, VARIABLES = 4, LINKS = 3, TUPLES = 625 /* NODES ^ VARIABLES */ };
enum { ANY = -1, RIGHTWARD = 0, LEFTWARD = 1, EITHER = 2, VALUES = 3 };

/* Node i has the property i. A label or type of ANY is none, or in a pattern any. */
struct toy_graph {
    int labels[NODES], values[NODES];
    struct {
        int source, target, type, value;
    } edges[EDGES];
};

struct link {
    int left, right, direction, type, value, min, max;
    bool is_variable_length;
};

struct pattern {
    struct link links[LINKS];
    int count, labels[VARIABLES], values[VARIABLES], numbers[VARIABLES];
};

struct text {
    char data[2048];
    size_t size;
};

static uint64_t state;

static int pick(int count)
{
    return (int)(random_next(&state) % (uint64_t)count);
}

static int pick_or_any(int count, int one_in)
{
    return pick(one_in) ? ANY : pick(count);
}

__attribute__((format(printf, 2, 3))) static void add(struct text *t, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    t->size += (size_t)vsnprintf(t->data + t->size, sizeof t->data - t->size, format, arguments);
    va_end(arguments);
    ck_assert_uint_lt(t->size, sizeof t->data);
}

static void create_graph(sdb_sql *sql, struct toy_graph *g)
{
    static const char *const indexes[] = {
        "CREATE CONSTRAINT FOR (n) REQUIRE n.i IS UNIQUE", "CREATE INDEX FOR (n:L0) ON (n.v)",
        "CREATE INDEX FOR (n) ON (n.v)", "CREATE INDEX FOR ()-[r:T0]-() ON (r.v)"};
    struct text t = {0};

    for (int i = 0; i < NODES; i++) {
        g->labels[i] = pick(2);
        g->values[i] = pick(VALUES);
        add(&t, "CREATE (n%d:L%d {i: %d, v: %d}) ", i, g->labels[i], i, g->values[i]);
    }
    for (int i = 0; i < EDGES; i++) {
        g->edges[i].source = pick(NODES);
        g->edges[i].target = pick(NODES);
        g->edges[i].type = pick(2);
        g->edges[i].value = pick(2);
        add(&t, "CREATE (n%d)-[:T%d {v: %d}]->(n%d) ", g->edges[i].source, g->edges[i].type,
            g->edges[i].value, g->edges[i].target);
    }
    RUN(t.data);
    for (size_t i = 0; i < sizeof indexes / sizeof *indexes; i++)
        if (pick(2)) RUN(indexes[i]);
}

static struct link random_link(int left, int right)
{
    struct link link = {left, right, .min = 1, .max = 1};

    link.direction = pick(3);
    link.type = pick_or_any(2, 2);
    link.value = pick_or_any(2, 5);
    link.is_variable_length = !pick(3);
    if (link.is_variable_length) link.min = pick(3);
    if (link.is_variable_length) link.max = pick(4) ? link.min + pick(3) : EDGES;
    return link;
}

static void add_link(struct text *t, const struct link *link)
{
    add(t, "(x%d)%s[", link->left, link->direction == LEFTWARD ? "<-" : "-");
    if (link->type != ANY) add(t, ":T%d", link->type);
    if (link->is_variable_length) add(t, "*%d..", link->min);
    if (link->is_variable_length && link->max < EDGES) add(t, "%d", link->max);
    if (link->value != ANY) add(t, " {v: %d}", link->value);
    add(t, "]%s(x%d)", link->direction == RIGHTWARD ? "->" : "-", link->right);
}

/* ---- the model ---------------------------------------------------------------------------- */

/* Returns the node that edge `e` leads to from `node`, or ANY. */
static int follow(const struct toy_graph *g, const struct link *link, int e, int node)
{
    if (link->type != ANY && link->type != g->edges[e].type) return ANY;
    if (link->value != ANY && link->value != g->edges[e].value) return ANY;
    if (link->direction != LEFTWARD && g->edges[e].source == node) return g->edges[e].target;
    return link->direction != RIGHTWARD && g->edges[e].target == node ? g->edges[e].source : ANY;
}

/* The ways to complete link `number`, which has reached `node`, and all later links. */
static long count_matches(const struct toy_graph *g, const struct pattern *p, const int *nodes,
                          int number, int node, int length, unsigned used)
{
    const struct link *link = &p->links[number];
    long count = 0;

    if (length >= link->min && node == nodes[link->right])
        count = number + 1 == p->count
                    ? 1 : count_matches(g, p, nodes, number + 1, nodes[link[1].left], 0, used);
    for (int e = 0; e < EDGES && length < link->max; e++) {
        const int next = used >> e & 1 ? ANY : follow(g, link, e, node);

        if (next != ANY)
            count += count_matches(g, p, nodes, number, next, length + 1, used | 1u << e);
    }
    return count;
}

static long count_tuple(const struct toy_graph *g, const struct pattern *p, int tuple,
                        unsigned variables)
{
    int nodes[VARIABLES];

    for (int v = 0; v < VARIABLES; v++, tuple /= NODES) {
        const int node = nodes[v] = tuple % NODES;

        if (!(variables >> v & 1) && node) return 0;
        if (variables >> v & 1 && ((p->labels[v] != ANY && p->labels[v] != g->labels[node]) ||
                                   (p->values[v] != ANY && p->values[v] != g->values[node]) ||
                                   (p->numbers[v] != ANY && p->numbers[v] != node)))
            return 0;
    }
    return count_matches(g, p, nodes, 0, nodes[p->links[0].left], 0, 0);
}

/* ---- queries ------------------------------------------------------------------------------ */

static void add_conditions(struct text *t, struct pattern *p, unsigned variables)
{
    add(t, " WHERE true");
    for (int v = 0; v < VARIABLES; v++) {
        const int value = p->values[v] = pick_or_any(VALUES, 4), form = pick(3);

        p->labels[v] = pick_or_any(2, 3);
        p->numbers[v] = pick_or_any(NODES, 5);
        if (!(variables >> v & 1)) continue;
        if (p->labels[v] != ANY) add(t, " AND x%d:L%d", v, p->labels[v]);
        if (p->numbers[v] != ANY) add(t, " AND %d = x%d.i", p->numbers[v], v);
        if (value != ANY && form == 0) add(t, " AND x%d.v = %d.0", v, value);
        if (value != ANY && form == 1) add(t, " AND x%d.v IN [%d, null, 'a', %d]", v, value, value);
        if (value != ANY && form == 2) add(t, " AND %d < x%d.v <= %d", value - 1, v, value);
    }
}

static int count_row(void *counts, sdb_stmt *stmt)
{
    ((long *)counts)[sdb_stmt_int(stmt, 0)]++;
    return 0;
}

static long check_pattern(sdb_sql *sql, const struct toy_graph *g)
{
    const bool is_distinct = pick(2);
    struct pattern p = {.count = 1 + pick(LINKS)};
    long counts[TUPLES] = {0}, total = 0;
    struct text t = {0};
    unsigned variables = 0;

    for (int i = 0; i < p.count; i++) {
        const int left = pick(VARIABLES);

        p.links[i] = random_link(left, pick(VARIABLES));
        if (p.count > 1 && p.links[i].max > 3) p.links[i].max = 3;
        variables |= 1u << p.links[i].left | 1u << p.links[i].right;
        add(&t, i ? ", " : "MATCH ");
        add_link(&t, &p.links[i]);
    }
    add_conditions(&t, &p, variables);
    add(&t, " RETURN %s 0", is_distinct ? "DISTINCT" : "");
    for (int v = 0, weight = 1; v < VARIABLES; v++, weight *= NODES)
        if (variables >> v & 1) add(&t, " + %d * x%d.i", weight, v);
    MUST(sdb_cypher_exec(sql, NULL, t.data, count_row, counts));
    for (int tuple = 0; tuple < TUPLES; tuple++) {
        const long count = count_tuple(g, &p, tuple, variables);

        if (counts[tuple] != (is_distinct ? count > 0 : count))
            ck_abort_msg("%s: %ld rows of %d, not %ld", t.data, counts[tuple], tuple, count);
        total += count;
    }
    return total;
}

/* Each row is a pair of nodes and a length. A path that is no walk between them is left out. */
static long check_shortest(sdb_sql *sql, const struct toy_graph *g)
{
    static const char *const starts[] = {"", "MATCH (x0), (x1)", "MATCH (x1)"};
    const bool is_all = pick(2);
    struct pattern p = {{random_link(0, 1)}, .count = 1};
    long counts[TUPLES] = {0}, total = 0;
    struct link *link = &p.links[0];
    struct text t = {0};
    int min, max;

    link->is_variable_length = true;
    min = link->min = pick(2);
    max = link->max = pick(2) ? EDGES : 1 + pick(3);
    add(&t, "%s MATCH p = %s(", starts[pick(3)], is_all ? "allShortestPaths" : "shortestPath");
    add_link(&t, link);
    add(&t, ") WITH DISTINCT p, x0, x1 WHERE nodes(p)[0] = x0 AND nodes(p)[-1] = x1 "
            "RETURN x0.i + %d * x1.i + %d * length(p)", NODES, NODES * NODES);
    MUST(sdb_cypher_exec(sql, NULL, t.data, count_row, counts));
    for (int pair = 0; pair < NODES * NODES; pair++) {
        const int nodes[] = {pair % NODES, pair / NODES};
        long found = nodes[0] == nodes[1] && min; /* a cycle is not a shortest path */

        for (int length = 0; length <= EDGES; length++) {
            long count = 0;

            link->min = link->max = length;
            if (!found && length >= min && length <= max)
                found = count = count_matches(g, &p, nodes, 0, nodes[0], 0, 0);
            if (counts[pair + NODES * NODES * length] != (is_all ? count : count > 0))
                ck_abort_msg("%s: wrong for pair %d and length %d", t.data, pair, length);
            total += count;
        }
    }
    return total;
}

START_TEST(patterns_match_a_brute_force_search)
{
    long matches = 0, paths = 0;

    state = suite_seed("cypher_model", 1);
    for (unsigned round = 0; round < suite_counts(15, 40, 1500); round++) {
        sdb_sql *sql = cypher_open(NULL);
        struct toy_graph g;

        create_graph(sql, &g);
        for (int i = 0; i < 25; i++) matches += check_pattern(sql, &g);
        for (int i = 0; i < 5; i++) paths += check_shortest(sql, &g);
        cypher_close(sql);
    }
    ck_assert_int_gt(matches, 1000);
    ck_assert_int_gt(paths, 100);
}
END_TEST

TCase *cypher_model_case(void)
{
    TCase *c = tcase_create("model");

    tcase_set_timeout(c, 600);
    tcase_add_test(c, patterns_match_a_brute_force_search);
    return c;
}
