/* SPDX-License-Identifier: Apache-2.0 */
/* graph_algorithm.h: runs the algorithms of sdb/graph.h on a graph in a transaction. */
#ifndef SDB_INDEX_GRAPH_ALGO_GRAPH_ALGORITHM_H
#define SDB_INDEX_GRAPH_ALGO_GRAPH_ALGORITHM_H

#include "index/graph/store/graph.h"

/* As sdb_graph_options, with the numbers of names: 0 for none, GRAPH_NO_NAME for an unknown one. */
struct graph_query {
    sdb_graph_algorithm algorithm;
    sdb_graph_direction direction;
    uint32_t type, label, weight, x, y;
    uint64_t start, goal;
    uint64_t max_depth; /* UINT64_MAX: no limit */
    double (*heuristic)(void *context, uint64_t node);
    void *context;
    double damping, tolerance;
    uint64_t iterations, samples;
    struct graph_guard guard;
};

/* The number of a name for a query. `text` NULL is none. */
static inline uint32_t graph_query_name(struct graph *graph, const char *text, size_t size)
{
    const uint32_t name = text ? sdb__graph_find_name(graph, text, size) : 0;

    return name || !text ? name : GRAPH_NO_NAME;
}

struct graph_run;

/* Starts an algorithm. Close *out before the transaction ends, unless this fails. */
SDB_MUST_USE sdb_status sdb__graph_run_open(struct graph *graph, const struct graph_query *query,
                                            struct graph_run **out);
/* The next result, or SDB_END. It must not be called again after either that or an error. */
SDB_MUST_USE sdb_status sdb__graph_run_next(struct graph_run *run, sdb_graph_step *out);
/* The memory that it holds now. */
uint64_t sdb__graph_run_bytes(const struct graph_run *run);
void sdb__graph_run_close(struct graph_run *run);

#endif
