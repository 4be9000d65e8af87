/* SPDX-License-Identifier: Apache-2.0 */
/* db_bench.c: the output of RocksDB's db_bench, as of its version 7.8. */
#include "bench/db_bench.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

void bench_db_bench_head(const bench_config *config, bool compresses_values)
{
    const bench_generator *data = &config->generator;
    static const char *const codecs[] = {"NoCompression", "ZSTD", "LZ4"};
    const time_t now = time(NULL);
    struct tm calendar;
    char date[64] = "?", stored[64] = "stored uncompressed";

    if (localtime_r(&now, &calendar))
        (void)strftime(date, sizeof date, "%a %b %d %H:%M:%S %Y", &calendar);
    if (compresses_values)
        (void)snprintf(stored, sizeof stored, "compressible to %zu bytes",
                       data->value_size * (data->random_percent ? data->random_percent : 50) / 100);
    printf("Keys:       %zu bytes each\n"
           "Values:     %zu bytes each (%s)\n"
           "Entries:    %" PRIu64 "\n"
           "RawSize:    %.1f MB (estimated)\n"
           "Compression: %s\n",
           data->key_size, data->value_size, stored, data->count,
           (double)(data->count * (data->key_size + data->value_size)) / 1048576,
           codecs[config->codec]);
    printf("Date:       %s\nSeed:       %" PRIu64 "\n", date, config->seed);
    printf("------------------------------------------------\n");
}

static void print_histogram(const bench_histogram *latency, const char *operation)
{
    static const double percents[] = {50, 75, 99, 99.9, 99.99};

    printf("Microseconds per %s:\nCount: %" PRIu64 " Average: %.4f\n", operation,
           latency->count, bench_histogram_mean(latency) / 1000);
    printf("Min: %" PRIu64 "  Median: %.4f  Max: %" PRIu64 "\nPercentiles:",
           bench_histogram_percentile(latency, 0) / 1000,
           (double)bench_histogram_percentile(latency, 50) / 1000, (latency->max + 999) / 1000);
    for (size_t i = 0; i < sizeof percents / sizeof *percents; i++)
        printf(" P%g: %.2f", percents[i],
               (double)bench_histogram_percentile(latency, percents[i]) / 1000);
    printf("\n");
}

static bool seeks(const bench_workload *workload)
{
    return workload->kind == BENCH_KIND_SEEK || workload->seeks;
}

static void print_histograms(const bench_workload *workload, const bench_result *result)
{
    static const char *const names[BENCH_OPS] = {"read", "write", "seek", "update"};
    const char *name = seeks(workload) ? "seek" : "read";

    if (workload->kind == BENCH_KIND_WRITE)
        name = workload->remove ? "delete" : workload->merges ? "merge" : "write";
    if (workload->heads) name = "scan";
    if (workload->kind == BENCH_KIND_COMPACT || workload->kind == BENCH_KIND_TRANSACTION)
        name = "op";
    if (workload->kind != BENCH_KIND_MIX) print_histogram(&result->latency, name);
    for (unsigned op = 0; op < BENCH_OPS; op++)
        if (result->by_op[op].count) print_histogram(&result->by_op[op], names[op]);
}

/* Outputs the entries that db_bench counts in MB/s. Returns false if the line has no such rate. */
static bool count_entries(const bench_config *config, const bench_workload *workload,
                          const bench_result *result, uint64_t *out)
{
    *out = result->operations - result->absent + result->by_op[BENCH_OP_UPDATE].count;
    if (workload->kind == BENCH_KIND_TRANSACTION) *out *= config->transaction_sets;
    if (seeks(workload)) {
        *out = result->steps;
        return config->nexts > 0;
    }
    if (workload->kind == BENCH_KIND_MIX) return workload->mix.modify == 100;
    return !workload->missing && !workload->remove && !workload->heads &&
           workload->kind != BENCH_KIND_COMPACT;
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
    uint64_t entries;

    if (!workload || (workload->kind == BENCH_KIND_MIXED && !is_reader)) return;
    printf("%-12s : %11.3f micros/op %.0f ops/sec %.3f seconds %" PRIu64 " operations;",
           is_reader ? workload->name : result->workload,
           seconds * 1e6 * result->threads / operations, (double)result->operations / seconds,
           seconds, result->operations);
    if (count_entries(config, workload, result, &entries))
        printf(" %6.1f MB/s", (double)entries * (double)bytes / 1048576 / seconds);
    if (is_reader || workload->kind == BENCH_KIND_GET || workload->kind == BENCH_KIND_SEEK)
        printf(" (%" PRIu64 " of %" PRIu64 " found)", result->operations - result->absent,
               result->operations);
    if (workload->graph)
        printf(" ( Gets:%" PRIu64 " Puts:%" PRIu64 " Seek:%" PRIu64 ")",
               result->by_op[BENCH_OP_READ].count, result->by_op[BENCH_OP_WRITE].count,
               result->by_op[BENCH_OP_SEEK].count);
    if (workload->kind == BENCH_KIND_TRANSACTION)
        printf(" ( transactions:%" PRIu64 " aborts:%" PRIu64 ")", result->operations,
               result->aborts);
    printf("\n");
    if (with_histogram) print_histograms(workload, result);
}

static double total_of(const bench_stage *stage, const char *name)
{
    const bench_counter *counter = stage->totals.at;

    while (counter->name && strcmp(counter->name, name) != 0) counter++;
    assert(counter->name);
    return (double)counter->value;
}

void bench_db_bench_totals(const bench_stage *stage)
{
    printf("Uptime(secs): %.1f total\nStalls(count): %.0f total\n\n",
           (double)stage->counted_ns / 1e9,
           total_of(stage, "stalls.wal") + total_of(stage, "stalls.compaction"));
    (void)fflush(stdout);
}
