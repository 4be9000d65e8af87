/* SPDX-License-Identifier: Apache-2.0 */
/* db_bench.c: the output of RocksDB's db_bench, as of its version 7.8. */
#include "bench/db_bench.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

void bench_db_bench_head(const bench_config *config)
{
    const bench_generator *data = &config->generator;

    printf("Keys:       %zu bytes each\n"
           "Values:     %zu bytes each (%zu bytes after compression)\n"
           "Entries:    %" PRIu64 "\n"
           "RawSize:    %.1f MB (estimated)\n"
           "Compression: %s\n"
           "------------------------------------------------\n",
           data->key_size, data->value_size,
           data->value_size * (data->random_percent ? data->random_percent : 50) / 100, data->count,
           (double)(data->count * (data->key_size + data->value_size)) / 1048576,
           config->zstd ? "ZSTD" : "NoCompression");
}

static void print_histogram(const bench_histogram *latency, bool is_write)
{
    static const double percents[] = {50, 75, 99, 99.9, 99.99};

    printf("Microseconds per %s:\nCount: %" PRIu64 " Average: %.4f\n", is_write ? "write" : "read",
           latency->count, bench_histogram_mean(latency) / 1000);
    printf("Min: %" PRIu64 "  Median: %.4f  Max: %" PRIu64 "\nPercentiles:",
           bench_histogram_percentile(latency, 0) / 1000,
           (double)bench_histogram_percentile(latency, 50) / 1000, (latency->max + 999) / 1000);
    for (size_t i = 0; i < sizeof percents / sizeof *percents; i++)
        printf(" P%g: %.2f", percents[i],
               (double)bench_histogram_percentile(latency, percents[i]) / 1000);
    printf("\n");
}

void bench_db_bench_result(const bench_config *config, const bench_result *result,
                           bool with_histogram)
{
    const size_t length = strcspn(result->workload, ".");
    const bench_workload *workload = bench_workload_find(result->workload, length);
    const bool is_reader = strcmp(result->workload + length, ".read") == 0;
    const double seconds = (double)(result->wall_ns ? result->wall_ns : 1) / 1e9;
    const double operations = (double)(result->operations ? result->operations : 1);
    const size_t bytes = config->generator.key_size + config->generator.value_size;

    if (!workload || (workload->kind == BENCH_KIND_MIXED && !is_reader)) return;
    printf("%-12s : %11.3f micros/op %.0f ops/sec %.3f seconds %" PRIu64 " operations;",
           is_reader ? workload->name : result->workload,
           seconds * 1e6 * result->threads / operations, operations / seconds, seconds,
           result->operations);
    if (!workload->missing && !workload->remove && workload->kind != BENCH_KIND_SEEK &&
        workload->kind != BENCH_KIND_MIX && workload->kind != BENCH_KIND_COMPACT)
        printf(" %6.1f MB/s",
               (operations - (double)result->absent) * (double)bytes / 1048576 / seconds);
    if (is_reader || workload->kind == BENCH_KIND_GET || workload->kind == BENCH_KIND_SEEK)
        printf(" (%" PRIu64 " of %" PRIu64 " found)", result->operations - result->absent,
               result->operations);
    if (workload->graph)
        printf(" ( Gets:%" PRIu64 " Puts:%" PRIu64 " Seek:%" PRIu64 ")", result->gets,
               result->operations - result->gets - result->seeks, result->seeks);
    printf("\n");
    if (with_histogram) print_histogram(&result->latency, workload->kind == BENCH_KIND_WRITE);
}
