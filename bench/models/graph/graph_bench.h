/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_bench.h: what the programs of the graph benchmark share.
 *
 * Each engine runs in a folder that has nodes.csv and edges.csv, and prints one line for each
 * measure: the engine, the measure, CPU seconds, and an answer that all engines must agree on.
 */
#ifndef SDB_BENCH_MODELS_GRAPH_GRAPH_BENCH_H
#define SDB_BENCH_MODELS_GRAPH_GRAPH_BENCH_H

#include <stdint.h>
#include <stdio.h>
#include <time.h>

enum { ONE_HOP_QUERIES = 100000, TWO_HOP_QUERIES = 20000 };

static inline double cpu_seconds(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (double)now.tv_sec + 1e-9 * (double)now.tv_nsec;
}

static inline void report(const char *engine, const char *measure, double seconds, uint64_t answer)
{
    printf("%s %s %.9g %llu\n", engine, measure, seconds, (unsigned long long)answer);
}

/* The start of query `i`. Consecutive ones are far apart. */
static inline uint64_t query_node(unsigned i, uint64_t nodes)
{
    return i * UINT64_C(2654435761) % nodes;
}

void bench_sdb(uint64_t nodes);
void bench_sqlite(uint64_t nodes);

#endif
