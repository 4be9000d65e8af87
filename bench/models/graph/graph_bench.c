/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_bench.c: graph_bench generate|sdb|sqlite NODES, in the benchmark's folder.
 *
 * The graph grows by copying (Kumar et al., 2000): a new node links to a random older node, to some
 * of that node's targets, and to other random nodes, and a third of its links are returned. That
 * gives skewed in-degrees and many triangles. Ids and the order of the edges are then shuffled, so
 * no engine gains from locality. There are about 8 edges a node, none parallel and no self-loop.
 */
#include "bench/models/graph/graph_bench.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

enum { LINKS = 6 };

static uint32_t random_below(uint64_t limit)
{
    static uint64_t state = 1;

    state = state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (uint32_t)((state >> 32) * limit >> 32);
}

static void shuffle(uint64_t *items, size_t count)
{
    for (size_t i = count; i > 1; i--) {
        const size_t j = random_below(i);
        const uint64_t item = items[j];

        items[j] = items[i - 1];
        items[i - 1] = item;
    }
}

static void choose_links(uint32_t (*links)[LINKS], uint32_t node)
{
    uint32_t *own = links[node];

    own[0] = random_below(node);
    for (unsigned i = 1; i < LINKS;) {
        bool is_new = true;

        own[i] = own[0] > LINKS && random_below(2) ? links[own[0]][i] : random_below(node);
        for (unsigned j = 0; j < i; j++) is_new &= own[j] != own[i];
        i += is_new;
    }
}

static int generate(uint32_t nodes)
{
    uint32_t(*links)[LINKS] = calloc(nodes, sizeof *links);
    uint64_t *ids = calloc(nodes, sizeof *ids), *edges = calloc(nodes, sizeof *edges * 2 * LINKS);
    FILE *node_file = fopen("nodes.csv", "w"), *edge_file = fopen("edges.csv", "w");
    size_t count = 0;

    if (!links || !ids || !edges || !node_file || !edge_file) abort();
    for (uint32_t v = 0; v < nodes; v++) {
        ids[v] = v;
        (void)fprintf(node_file, "%u\n", v);
    }
    shuffle(ids, nodes);
    for (uint32_t v = LINKS + 1; v < nodes; v++) {
        choose_links(links, v);
        for (unsigned i = 0; i < LINKS; i++) {
            edges[count++] = ids[v] << 32 | ids[links[v][i]];
            if (!random_below(3)) edges[count++] = ids[links[v][i]] << 32 | ids[v];
        }
    }
    shuffle(edges, count);
    for (size_t i = 0; i < count; i++)
        (void)fprintf(edge_file, "%u,%u\n", (unsigned)(edges[i] >> 32), (unsigned)edges[i]);
    free(links);
    free(ids);
    free(edges);
    return fclose(node_file) | fclose(edge_file);
}

int main(int argc, char **argv)
{
    const uint32_t nodes = argc == 3 ? (uint32_t)strtoul(argv[2], NULL, 10) : 0;

    if (nodes < 100) {
        (void)fputs("usage: graph_bench generate|sdb|sqlite NODES\n", stderr);
        return 2;
    }
    if (!strcmp(argv[1], "generate")) return generate(nodes);
    if (!strcmp(argv[1], "sdb")) bench_sdb(nodes);
    else bench_sqlite(nodes);
    return 0;
}
