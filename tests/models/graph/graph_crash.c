/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_crash.c: the power fails while a graph is changed, loaded and folded.
 *
 * Commit n adds node n, so the number of a recovered state can be read from it. That state must be
 * the last acknowledged one or the next, with all its edges, and the script must be able to go on.
 */
#include "tests/crash/outage.h"
#include "tests/models/graph/graph_fixture.h"

enum { COMMITS = 12, LOAD_EVERY = 5, FOLD_EVERY = 3, FATES = 3 };

static sdb_status add_edges(sdb_txn *txn, sdb_graph *graph, uint64_t n)
{
    const bool in_bulk = n % LOAD_EVERY == 0;
    sdb_graph_loader *loader = NULL;
    sdb_status status = in_bulk ? sdb_graph_load_begin(txn, graph, NULL, &loader) : SDB_OK;

    for (uint64_t i = 0; i < (in_bulk ? 1100u : 40u) && status == SDB_OK; i++) {
        sdb_graph_element edge = {SDB_GRAPH_NEW_ID, &(sdb_graph_property){"n", integer_value(1)},
                                  i % 100 == 0, .type = n % 2 ? "A" : "B", .source = 1 + i % n,
                                  .target = 1 + i * i % n};

        status = in_bulk ? sdb_graph_load_edge(loader, &edge)
                         : sdb_graph_add_edge(txn, graph, &edge);
    }
    return loader ? sdb_graph_load_finish(loader) : status;
}

/* Each commit brings a new label, and replaces a node by one without edges. */
static sdb_status commit(sdb_db *db, sdb_graph *graph, uint64_t n)
{
    const char label[] = {(char)('a' + n), '\0'};
    sdb_graph_element node = {n, &(sdb_graph_property){"n", integer_value((int64_t)n)}, 1,
                              (const char *[]){label}, 1, .type = NULL};
    sdb_txn *txn = NULL;
    sdb_status status = sdb_txn_begin(db, SDB_TXN_WRITE, &txn);

    if (status == SDB_OK) status = sdb_graph_add_node(txn, graph, &node);
    if (status == SDB_OK && n == 2)
        status = sdb_graph_create_index(txn, graph, &(sdb_graph_index){.key = "n", .is_unique = 1});
    if (status == SDB_OK) status = add_edges(txn, graph, n);
    node = (sdb_graph_element){.id = 1 + n * 7 % 11 % n};
    if (status == SDB_OK)
        status = sdb_graph_delete(txn, graph, SDB_GRAPH_NODE, node.id, SDB_GRAPH_DETACH);
    if (status == SDB_OK) status = sdb_graph_add_node(txn, graph, &node);
    if (status == SDB_OK) return sdb_txn_commit(txn);
    sdb_txn_abort(txn);
    return status;
}

/* Returns the number of commits, and a hash of the edges. */
static uint64_t read_state(sdb_db *db, sdb_graph *graph, uint64_t *out_hash)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_graph_cursor *cursor = NULL;
    sdb_graph_step step;
    uint64_t nodes;

    MUST(sdb_graph_check(txn, graph, &nodes, out_hash));
    MUST(sdb_graph_edges(txn, graph, NULL, &cursor));
    while (sdb_graph_next(cursor, &step) == SDB_OK)
        *out_hash = *out_hash * 1000003 + step.parent * COMMITS + step.node;
    sdb_graph_cursor_close(cursor);
    sdb_txn_abort(txn);
    return nodes;
}

/* Returns how many commits were acknowledged. Fills `hashes` unless it is NULL. */
static uint64_t run_script(struct io *io, const sdb_options *options, uint64_t *hashes)
{
    sdb_graph *graph = NULL;
    sdb_db *db = NULL;
    uint64_t done = 0;

    if (sdb__db_open(io, KV_PATH, options, &db) != SDB_OK) return 0;
    if (sdb_graph_open(db, "g", 0, &graph) == SDB_OK)
        while (done < COMMITS && commit(db, graph, done + 1) == SDB_OK) {
            if (++done % FOLD_EVERY == 0 && sdb_graph_compact(graph) != SDB_OK) break;
            if (hashes) ck_assert_uint_eq(read_state(db, graph, &hashes[done]), done);
        }
    ck_assert(done == COMMITS || sdb__sim_is_off(io));
    sdb_graph_close(graph);
    (void)!sdb_close(db);
    return done;
}

static void recover(struct io *io, const sdb_options *options, uint64_t acknowledged,
                    const uint64_t *hashes)
{
    sdb_db *db = kv_open(io, options);
    uint64_t done, hash;
    sdb_graph *graph;

    MUST(sdb_graph_open(db, "g", 0, &graph));
    done = read_state(db, graph, &hash);
    ck_assert(done - acknowledged <= 1 && hash == hashes[done]);
    if (done < COMMITS) {
        MUST(commit(db, graph, done + 1));
        ck_assert(read_state(db, graph, &hash) == done + 1 && hash == hashes[done + 1]);
    }
    sdb_graph_close(graph);
    MUST(sdb_close(db));
    kv_check_file_sound(io);
    sdb__io_free(io);
}

/* With `_i`, transactions spill to disk. */
START_TEST(a_crash_keeps_whole_commits)
{
    uint64_t random = suite_seed("graph_crash", 1) + (uint64_t)_i, hashes[COMMITS + 1] = {0}, steps;
    sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);

    options.checkpoint_bytes = UINT64_C(32) * KIB;
    options.txn_memory_bytes = _i ? UINT64_C(16) * KIB : 0;
    run_script(io, &options, hashes);
    steps = sdb__sim_steps(io);
    sdb__io_free(io);
    for (unsigned trial = 0; trial < suite_counts(12, 40, 150); trial++) {
        const char *what;
        uint64_t acknowledged;

        io = kv_disk(1);
        sdb__sim_power_off_at(io, 1 + random_below(&random, steps));
        acknowledged = run_script(io, &options, NULL);
        for (int fate = 0; fate < FATES; fate++)
            recover(outage_fate(io, fate, &random, &what), &options, acknowledged, hashes);
        sdb__io_free(io);
    }
}
END_TEST

void add_crash_tests(TCase *cases)
{
    tcase_add_loop_test(cases, a_crash_keeps_whole_commits, 0, 2);
}
