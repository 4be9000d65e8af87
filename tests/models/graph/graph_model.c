/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_model.c: random changes of a graph, compared with plain arrays.
 *
 * Nodes and edges have the property "p", a small integer, which two plain indexes cover. Node ids
 * are multiples of a stride, so that both narrow and 64-bit columns of blocks occur.
 */
#include "tests/models/graph/graph_fixture.h"

enum { NODES = 200, EDGES = 12000, VALUES = 5 };

static const char *const types[] = {"A", "B", "C"};
static const sdb_graph_index node_index = {SDB_GRAPH_NODE, "L", "p", 0};
static const sdb_graph_index edge_index = {SDB_GRAPH_EDGE, NULL, "p", 0};

struct expected {
    struct expected_node {
        bool exists, has_label;
        uint8_t value; /* 0: none */
    } nodes[NODES];
    struct expected_edge {
        uint64_t id;
        uint8_t source, target, type, value;
    } edges[EDGES];
    size_t edge_count;
};

struct trial {
    struct graph_fixture f;
    sdb_txn *txn;
    sdb_graph_cursor *cursor;
    uint64_t random, stride;
    struct expected now, committed, saved;
};

static uint8_t pick(struct trial *t, unsigned count)
{
    return (uint8_t)random_below(&t->random, count);
}

/* A quarter of all picks is node 7, whose edges thus span several blocks. */
static uint8_t pick_node(struct trial *t)
{
    return pick(t, 4) ? pick(t, NODES) : 7;
}

static sdb_graph_property property_of(uint8_t value)
{
    return (sdb_graph_property){"p", value ? integer_value(value) : (sdb_graph_value){0}};
}

static uint8_t value_of(const sdb_graph_element *element)
{
    return element->property_count ? (uint8_t)element->properties[0].value.integer : 0;
}

/* ---- comparing ---------------------------------------------------------------------------- */

static uint64_t mix(uint64_t edge, uint64_t node)
{
    return (edge * UINT64_C(0x9e3779b97f4a7c15) ^ node) * UINT64_C(0xd6e8feb86659fd93) >> 7;
}

static void compare_neighbors(struct trial *t, unsigned node)
{
    const sdb_graph_direction direction = pick(t, 3);
    const unsigned type = pick(t, 4);
    uint64_t balance = 0;
    sdb_graph_step step;

    for (size_t i = 0; i < t->now.edge_count; i++) {
        const struct expected_edge *e = &t->now.edges[i];

        if (type < 3 && e->type != type) continue;
        if (direction != SDB_GRAPH_IN && e->source == node)
            balance += mix(e->id, e->target * t->stride);
        else if (direction != SDB_GRAPH_OUT && e->target == node)
            balance += mix(e->id, e->source * t->stride);
    }
    MUST(sdb_graph_neighbors(t->txn, t->f.graph, node * t->stride, direction,
                             type < 3 ? types[type] : NULL, &t->cursor));
    while (sdb_graph_next(t->cursor, &step) == SDB_OK) balance -= mix(step.edge, step.node);
    ck_assert_msg(!balance, "edges of node %u, direction %d, type %u", node, direction, type);
}

static void compare_edge(struct trial *t, const struct expected_edge *e)
{
    sdb_graph_element edge;

    MUST(sdb_graph_get(t->txn, t->f.graph, SDB_GRAPH_EDGE, e->id, &edge));
    ck_assert(edge.source == e->source * t->stride && edge.target == e->target * t->stride);
    ck_assert(!strcmp(edge.type, types[e->type]) && value_of(&edge) == e->value);
}

static void compare_all(struct trial *t)
{
    const sdb_graph_value wanted = integer_value(1 + pick(t, VALUES - 1));
    uint64_t nodes, edges, labelled = 0, found_nodes = 0, found_edges = 0;

    MUST(sdb_graph_check(t->txn, t->f.graph, &nodes, &edges));
    ck_assert_uint_eq(edges, t->now.edge_count);
    for (unsigned i = 0; i < NODES; i++) {
        const struct expected_node *n = &t->now.nodes[i];
        sdb_graph_element node;

        IS(sdb_graph_get(t->txn, t->f.graph, SDB_GRAPH_NODE, i * t->stride, &node),
           n->exists ? SDB_OK : SDB_NOTFOUND);
        ck_assert(!n->exists || (node.label_count == n->has_label && value_of(&node) == n->value));
        nodes -= n->exists;
        labelled += n->exists && n->has_label;
        found_nodes += n->exists && n->has_label && n->value == wanted.integer;
        if (i == 7 || !pick(t, 4)) compare_neighbors(t, i);
    }
    ck_assert_uint_eq(nodes, 0);
    for (size_t i = 0; i < t->now.edge_count; i++) {
        found_edges += t->now.edges[i].value == wanted.integer;
        if (!pick(t, 50)) compare_edge(t, &t->now.edges[i]);
    }
    MUST(sdb_graph_nodes(t->txn, t->f.graph, "L", &t->cursor));
    ck_assert_uint_eq(count_steps(t->cursor), labelled);
    MUST(sdb_graph_find(t->txn, t->f.graph, &node_index, &wanted, &t->cursor));
    ck_assert_uint_eq(count_steps(t->cursor), found_nodes);
    MUST(sdb_graph_find(t->txn, t->f.graph, &edge_index, &wanted, &t->cursor));
    ck_assert_uint_eq(count_steps(t->cursor), found_edges);
    sdb_graph_cursor_close(t->cursor);
    t->cursor = NULL;
}

/* ---- changing ----------------------------------------------------------------------------- */

static void delete_node(struct trial *t, unsigned node)
{
    struct expected *m = &t->now;
    const bool detach = pick(t, 2);
    size_t kept = 0;

    for (size_t i = 0; i < m->edge_count; i++) {
        if (m->edges[i].source == node || m->edges[i].target == node) continue;
        if (detach) m->edges[kept] = m->edges[i];
        kept++;
    }
    IS(sdb_graph_delete(t->txn, t->f.graph, SDB_GRAPH_NODE, node * t->stride, detach),
       detach || kept == m->edge_count ? SDB_OK : SDB_CONSTRAINT);
    if (detach) m->edge_count = kept;
    m->nodes[node].exists = kept != m->edge_count;
}

static void change_node(struct trial *t)
{
    const unsigned i = pick(t, NODES), action = pick(t, 12);
    const uint8_t value = pick(t, VALUES);
    const sdb_graph_property property = property_of(value);
    struct expected_node *n = &t->now.nodes[i];
    sdb_graph_element node = {i * t->stride, &property, 1, (const char *[]){"L", "L"}, action % 3,
                              .type = NULL};

    IS(sdb_graph_add_node(t->txn, t->f.graph, &node), n->exists ? SDB_EXISTS : SDB_OK);
    if (!n->exists) {
        *n = (struct expected_node){true, node.label_count > 0, value};
    } else if (action < 5) {
        MUST(sdb_graph_set(t->txn, t->f.graph, SDB_GRAPH_NODE, node.id, &property, 1));
        n->value = value;
    } else if (action < 11) {
        n->has_label = action % 2;
        MUST(sdb_graph_set_label(t->txn, t->f.graph, node.id, "L", n->has_label));
    } else {
        delete_node(t, i);
    }
}

static struct expected_edge pick_edge(struct trial *t)
{
    struct expected_edge e = {.id = SDB_GRAPH_NEW_ID};

    e.source = pick_node(t);
    e.target = pick_node(t);
    e.type = pick(t, 3);
    e.value = pick(t, 3) ? 0 : pick(t, VALUES);
    return e;
}

/* Adds an edge directly, or through `loader`. Returns whether its ends exist. */
static bool insert_edge(struct trial *t, sdb_graph_loader *loader, struct expected_edge *e)
{
    const sdb_graph_property property = property_of(e->value);
    const bool is_valid = t->now.nodes[e->source].exists && t->now.nodes[e->target].exists;
    sdb_graph_element edge = {e->id, &property, 1, .type = types[e->type],
                              .source = e->source * t->stride, .target = e->target * t->stride};

    IS(loader ? sdb_graph_load_edge(loader, &edge) : sdb_graph_add_edge(t->txn, t->f.graph, &edge),
       is_valid ? SDB_OK : SDB_CONSTRAINT);
    e->id = edge.id;
    return is_valid;
}

static void change_edge(struct trial *t)
{
    struct expected *m = &t->now;
    const unsigned action = m->edge_count ? pick(t, 8) : 0;
    struct expected_edge added = pick_edge(t), *e;

    if (action < 4) {
        if (m->edge_count < EDGES && insert_edge(t, NULL, &added))
            m->edges[m->edge_count++] = added;
        return;
    }
    e = &m->edges[random_below(&t->random, m->edge_count)];
    if (action == 4) {
        const sdb_graph_property property = property_of(added.value);

        MUST(sdb_graph_set(t->txn, t->f.graph, SDB_GRAPH_EDGE, e->id, &property, 1));
        e->value = added.value;
        return;
    }
    MUST(sdb_graph_delete(t->txn, t->f.graph, SDB_GRAPH_EDGE, e->id, 0));
    IS(sdb_graph_delete(t->txn, t->f.graph, SDB_GRAPH_EDGE, e->id, 0), SDB_NOTFOUND);
    /* The same id comes back, with the same ends or with others. */
    added.id = e->id;
    if (action == 5) added = *e;
    *e = action < 7 && insert_edge(t, NULL, &added) ? added : m->edges[--m->edge_count];
}

static uint64_t edge_hash(const struct expected_edge *e)
{
    return mix((uint64_t)e->source << 8 | e->target, (uint64_t)e->type << 8 | e->value);
}

/* The loader chooses the ids, so the new edges are read back, and compared by a sum of hashes. */
static void load_edges(struct trial *t)
{
    const sdb_graph_options options = {.size = sizeof options, .memory_bytes = 70000};
    struct expected *m = &t->now;
    uint64_t balance = 0, highest = 0;
    sdb_graph_loader *loader;
    sdb_graph_step step;

    if (m->edge_count + 2500 > EDGES) return;
    for (size_t i = 0; i < m->edge_count; i++)
        if (m->edges[i].id > highest) highest = m->edges[i].id;
    MUST(sdb_graph_load_begin(t->txn, t->f.graph, &options, &loader));
    for (unsigned i = 0; i < 2500; i++) {
        struct expected_edge e = pick_edge(t);

        if (insert_edge(t, loader, &e)) balance += edge_hash(&e);
    }
    if (!pick(t, 5)) {
        sdb_graph_load_abort(loader);
        return;
    }
    MUST(sdb_graph_load_finish(loader));
    MUST(sdb_graph_edges(t->txn, t->f.graph, NULL, &t->cursor));
    while (sdb_graph_next(t->cursor, &step) == SDB_OK) {
        sdb_graph_element edge;

        if (step.edge <= highest) continue;
        MUST(sdb_graph_get(t->txn, t->f.graph, SDB_GRAPH_EDGE, step.edge, &edge));
        m->edges[m->edge_count] = (struct expected_edge){
            step.edge, (uint8_t)(step.parent / t->stride), (uint8_t)(step.node / t->stride),
            (uint8_t)(*edge.type - 'A'), value_of(&edge)};
        balance -= edge_hash(&m->edges[m->edge_count++]);
    }
    ck_assert_uint_eq(balance, 0);
}

static void change_randomly(struct trial *t, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        if (pick(t, 5)) change_edge(t);
        else change_node(t);
}

static void run_round(struct trial *t, unsigned round)
{
    uint64_t savepoint;

    t->txn = kv_begin(t->f.db, SDB_TXN_WRITE);
    change_randomly(t, pick(t, 250));
    if (round % 6 == 1) load_edges(t);
    MUST(sdb_savepoint_set(t->txn, &savepoint));
    t->saved = t->now;
    change_randomly(t, pick(t, 250));
    if (!pick(t, 3)) {
        MUST(sdb_savepoint_rollback(t->txn, savepoint));
        t->now = t->saved;
    }
    compare_all(t);
    if (pick(t, 8)) {
        MUST(sdb_txn_commit(t->txn));
        t->committed = t->now;
    } else {
        sdb_txn_abort(t->txn);
        t->now = t->committed;
    }
    if (!pick(t, 3)) MUST(sdb_graph_compact(t->f.graph));
    if (!pick(t, 5)) graph_fixture_reopen(&t->f);
}

START_TEST(random_changes_match_a_model)
{
    static struct trial trial;
    struct trial *t = &trial;

    memset(t, 0, sizeof *t);
    t->random = suite_seed("graph_model", 1) * 2 + (uint64_t)_i;
    t->stride = _i ? SDB_GRAPH_ID_MAX / NODES : 1;
    graph_fixture_open(&t->f, NULL);
    t->txn = kv_begin(t->f.db, SDB_TXN_WRITE);
    MUST(sdb_graph_create_index(t->txn, t->f.graph, &node_index));
    for (unsigned i = 0; i < 3 * NODES; i++) change_node(t);
    change_randomly(t, 300);
    MUST(sdb_graph_create_index(t->txn, t->f.graph, &edge_index));
    MUST(sdb_txn_commit(t->txn));
    t->committed = t->now;
    for (unsigned round = 0; round < suite_counts(4, 12, 80); round++) run_round(t, round);
    t->txn = kv_begin(t->f.db, SDB_TXN_READ);
    compare_all(t);
    sdb_txn_abort(t->txn);
    graph_fixture_close(&t->f);
}
END_TEST

void add_model_tests(TCase *cases)
{
    tcase_add_loop_test(cases, random_changes_match_a_model, 0, 2);
}
