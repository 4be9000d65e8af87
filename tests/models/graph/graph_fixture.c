/* SPDX-License-Identifier: Apache-2.0 */
/* graph_fixture.c: see graph_fixture.h. */
#include "tests/models/graph/graph_fixture.h"

void graph_fixture_open(struct graph_fixture *f, const sdb_allocator *allocator)
{
    f->io = kv_disk(1);
    f->options = kv_options(4096);
    f->options.allocator = allocator;
    f->db = kv_open(f->io, &f->options);
    MUST(sdb_graph_open(f->db, "g", 0, &f->graph));
}

void graph_fixture_reopen(struct graph_fixture *f)
{
    sdb_graph_close(f->graph);
    f->db = kv_reopen(f->io, &f->options, f->db);
    MUST(sdb_graph_open(f->db, "g", SDB_KEYSPACE_MUST_EXIST, &f->graph));
}

void graph_fixture_close(struct graph_fixture *f)
{
    sdb_graph_close(f->graph);
    MUST(sdb_close(f->db));
    sdb__io_free(f->io);
}

void add_nodes(sdb_txn *txn, sdb_graph *graph, uint64_t first, uint64_t last)
{
    for (uint64_t id = first; id <= last; id++)
        MUST(sdb_graph_add_node(txn, graph, &(sdb_graph_element){.id = id}));
}

uint64_t add_edge(sdb_txn *txn, sdb_graph *graph, uint64_t source, uint64_t target)
{
    sdb_graph_element edge = {SDB_GRAPH_NEW_ID, .type = "E", .source = source, .target = target};

    MUST(sdb_graph_add_edge(txn, graph, &edge));
    return edge.id;
}

uint64_t count_steps(sdb_graph_cursor *cursor)
{
    sdb_graph_step step;
    sdb_status status;
    uint64_t count = 0;

    while ((status = sdb_graph_next(cursor, &step)) == SDB_OK) count++;
    IS(status, SDB_END);
    return count;
}
