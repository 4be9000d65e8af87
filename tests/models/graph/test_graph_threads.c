/* SPDX-License-Identifier: Apache-2.0 */
/* test_graph_threads.c: threads add edges and delete nodes while the background thread folds. */
#include <pthread.h>
#include <sdb/graph.h>

#include "engine/base/clock.h"
#include "tests/index/kv/kv_fixture.h"

enum { THREADS = 3, NODES = 40, EDGES_EACH = 20 };

struct writer {
    sdb_db *db;
    sdb_graph *graph;
    uint64_t random, added;
    bool deletes;
};

/* Node 0 is never deleted, so its self-loops can be counted. Others may be missing. */
static sdb_status add_edges(struct writer *w, sdb_txn *txn)
{
    for (unsigned i = 0; i < EDGES_EACH; i++) {
        sdb_graph_element edge = {SDB_GRAPH_NEW_ID, .type = i % 2 ? "A" : "B"};
        sdb_status status;

        if (i >= 2) edge.target = random_below(&w->random, NODES - 1) + 1;
        status = sdb_graph_add_edge(txn, w->graph, &edge);
        if (status != SDB_OK && status != SDB_CONSTRAINT) return status;
    }
    return SDB_OK;
}

static sdb_status change(sdb_txn *txn, void *context)
{
    struct writer *w = context;
    sdb_graph_element node = {.id = random_below(&w->random, NODES - 1) + 1};
    sdb_status status;

    if (!w->deletes) return add_edges(w, txn);
    status = sdb_graph_add_node(txn, w->graph, &node);
    if (status != SDB_EXISTS) return status;
    return sdb_graph_delete(txn, w->graph, SDB_GRAPH_NODE, node.id, SDB_GRAPH_DETACH);
}

static void *work(void *context)
{
    struct writer *w = context;

    for (unsigned i = 0; i < suite_counts(200, 500, 1000); i++) {
        MUST(sdb_txn_run(w->db, SDB_TXN_WRITE, change, w, 600000));
        w->added += w->deletes ? 0 : 2;
    }
    return NULL;
}

START_TEST(concurrent_writers_leave_no_dangling_edge)
{
    const uint64_t seed = suite_seed("graph_threads", 1);
    sdb_options options = SDB_OPTIONS_INIT;
    struct writer workers[THREADS];
    pthread_t threads[THREADS];
    sdb_graph_cursor *cursor = NULL;
    struct kv_folder folder;
    sdb_graph_step step;
    uint64_t loops = 0;
    sdb_graph *graph;
    sdb_txn *txn;
    sdb_db *db;

    kv_folder_make(&folder);
    options.durability = SDB_DURABILITY_NONE;
    MUST(sdb_open(kv_in(&folder, "g.sdb"), &options, &db));
    MUST(sdb_graph_open(db, "g", 0, &graph));
    txn = kv_begin(db, SDB_TXN_WRITE);
    for (uint64_t id = 0; id < NODES; id++)
        MUST(sdb_graph_add_node(txn, graph, &(sdb_graph_element){.id = id}));
    MUST(sdb_txn_commit(txn));
    for (unsigned i = 0; i < THREADS; i++) {
        workers[i] = (struct writer){db, graph, seed * THREADS + i, 0, i == 0};
        ck_assert(pthread_create(&threads[i], NULL, work, &workers[i]) == 0);
    }
    for (unsigned i = 0; i < THREADS; i++) {
        ck_assert(pthread_join(threads[i], NULL) == 0);
        loops += workers[i].added;
    }
    txn = kv_begin(db, SDB_TXN_READ);
    MUST(sdb_graph_check(txn, graph, NULL, NULL));
    MUST(sdb_graph_neighbors(txn, graph, 0, SDB_GRAPH_IN, NULL, &cursor));
    while (sdb_graph_next(cursor, &step) == SDB_OK) loops--;
    ck_assert_uint_eq(loops, 0);
    sdb_graph_cursor_close(cursor);
    sdb_txn_abort(txn);
    sdb_graph_close(graph);
    MUST(sdb_close(db));
    kv_folder_remove(&folder);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("graph_threads");
    TCase *cases = tcase_create("threads");

    tcase_set_timeout(cases, 600);
    tcase_add_test(cases, concurrent_writers_leave_no_dangling_edge);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
