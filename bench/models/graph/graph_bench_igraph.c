/* SPDX-License-Identifier: Apache-2.0 */
/* graph_bench_igraph.c: graph_bench_igraph NODES. Loading the graph into memory is not timed. */
#include <stdlib.h>

#include "bench/models/graph/graph_bench.h"

#if __has_include(<igraph/igraph.h>)
#include <igraph/igraph.h>

/* igraph's default error handler aborts, so results need no checks. */
static void load(igraph_t *graph, igraph_integer_t nodes)
{
    FILE *file = fopen("edges.csv", "r");
    igraph_vector_int_t ends;
    char line[64], *rest;

    if (!file) abort();
    igraph_vector_int_init(&ends, 0);
    while (fgets(line, sizeof line, file)) {
        igraph_vector_int_push_back(&ends, strtoll(line, &rest, 10));
        igraph_vector_int_push_back(&ends, strtoll(rest + 1, NULL, 10));
    }
    (void)fclose(file);
    igraph_create(graph, &ends, nodes, IGRAPH_DIRECTED);
    igraph_vector_int_destroy(&ends);
}

int main(int argc, char **argv)
{
    igraph_vector_int_t order, layers;
    igraph_vector_t scores;
    uint64_t depths = 0;
    igraph_t graph;
    double start;

    if (argc != 2) return 2;
    load(&graph, strtoll(argv[1], NULL, 10));
    igraph_vector_int_init(&order, 0);
    igraph_vector_int_init(&layers, 0);
    igraph_vector_init(&scores, 0);

    start = cpu_seconds();
    igraph_bfs_simple(&graph, 0, IGRAPH_OUT, &order, &layers, NULL);
    for (igraph_integer_t d = 0; d + 1 < igraph_vector_int_size(&layers); d++)
        depths += (uint64_t)(d * (VECTOR(layers)[d + 1] - VECTOR(layers)[d]));
    report("igraph", "bfs", cpu_seconds() - start, depths);

    start = cpu_seconds();
    igraph_pagerank(&graph, IGRAPH_PAGERANK_ALGO_PRPACK, &scores, NULL, igraph_vss_all(), true,
                    0.85, NULL, NULL);
    report("igraph", "pagerank", cpu_seconds() - start, (uint64_t)igraph_vector_which_max(&scores));

    igraph_to_undirected(&graph, IGRAPH_TO_UNDIRECTED_COLLAPSE, NULL);
    start = cpu_seconds();
    igraph_adjacent_triangles(&graph, &scores, igraph_vss_all());
    report("igraph", "triangles", cpu_seconds() - start, (uint64_t)igraph_vector_sum(&scores) / 3);
    return 0;
}
#else
int main(void)
{
    return 0; /* the table shows it as skipped */
}
#endif
