/* SPDX-License-Identifier: Apache-2.0 */
/* graph_fixture.h: a graph on a simulated disk, and short ways to change it. */
#ifndef SDB_TESTS_MODELS_GRAPH_GRAPH_FIXTURE_H
#define SDB_TESTS_MODELS_GRAPH_GRAPH_FIXTURE_H

#include <sdb/graph.h>

#include "engine/base/clock.h"
#include "tests/sql/sql_fixture.h"

struct graph_fixture {
    struct io *io;
    sdb_options options;
    sdb_db *db;
    sdb_graph *graph; /* in the keyspace "g" */
};

void graph_fixture_open(struct graph_fixture *f, const sdb_allocator *allocator);
void graph_fixture_reopen(struct graph_fixture *f);
void graph_fixture_close(struct graph_fixture *f);

static inline sdb_graph_value integer_value(int64_t integer)
{
    return (sdb_graph_value){.type = SDB_GRAPH_INTEGER, .integer = integer};
}

/* Adds nodes without labels and properties, with the ids from `first` to `last`. */
void add_nodes(sdb_txn *txn, sdb_graph *graph, uint64_t first, uint64_t last);
/* Adds an edge of type "E", and returns its id. */
uint64_t add_edge(sdb_txn *txn, sdb_graph *graph, uint64_t source, uint64_t target);
/* Reads a cursor to its end, and returns the number of results. */
uint64_t count_steps(sdb_graph_cursor *cursor);

void add_model_tests(TCase *cases);
void add_algorithm_tests(TCase *cases);
void add_sql_tests(TCase *cases);
void add_crash_tests(TCase *cases);

#endif
