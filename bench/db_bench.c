/* SPDX-License-Identifier: Apache-2.0 */
/* db_bench.c: the flags and the output of RocksDB's db_bench, as of its version 7.8. */
#include "bench/db_bench.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A flag with a few values. One that sdb_bench has no option for accepts only the value in use. */
static const struct {
    const char *name, *value, *option;
} choices[] = {{"sync", "0", "--durability=none"},
               {"sync", "1", "--durability=full"},
               {"use_direct_reads", "0", "--direct=0"},
               {"use_direct_reads", "1", "--direct=1"},
               {"histogram", "0", "--histogram=0"},
               {"histogram", "1", "--histogram=1"},
               {"compression_type", "none", "--compression=none"},
               {"compression_type", "zstd", "--compression=zstd"},
               {"compression_ratio", "0.5", ""},
               {"bloom_bits", "10", ""},
               {"write_buffer_size", "67108864", ""},
               {"disable_wal", "0", ""},
               {"use_existing_db", "0", ""},
               {"statistics", "0", ""},
               {"duration", "0", ""},
               {"writes", "-1", ""}};

static bool is_named(const char *text, const char *name)
{
    return strcspn(text, "=") == strlen(name) && strncmp(text, name, strlen(name)) == 0;
}

/* gflags also takes --flag, --noflag, true and false. */
static const char *value_of(const char *flag, bool is_negated)
{
    const char *equals = strchr(flag, '=');

    if (!equals) return is_negated ? "0" : "1";
    if (is_negated) return equals;
    if (strcmp(equals, "=true") == 0) return "1";
    return strcmp(equals, "=false") == 0 ? "0" : equals + 1;
}

static const char *translate_choice(const char *argument)
{
    const bool is_negated = strncmp(argument, "--no", 4) == 0;
    const char *flag = argument + (is_negated ? 4 : 2);
    char supported[BENCH_OPTION_SIZE] = "";

    for (size_t i = 0; i < sizeof choices / sizeof *choices; i++) {
        const size_t used = strlen(supported);

        if (!is_named(flag, choices[i].name)) continue;
        if (strcmp(value_of(flag, is_negated), choices[i].value) == 0) return choices[i].option;
        (void)snprintf(supported + used, sizeof supported - used, "%s%s", used ? " or " : "",
                       choices[i].value);
    }
    if (!*supported) return argument;
    (void)fprintf(stderr, "sdb_bench: %s is not supported; the value must be %s\n", argument,
                  supported);
    return NULL;
}

static const char *translate_cache_size(const char *bytes, char buffer[BENCH_OPTION_SIZE])
{
    char *end;
    const unsigned long long size = strtoull(bytes, &end, 10);

    if (*bytes == '-' || *end || size < (1 << 20)) {
        (void)fprintf(stderr, "sdb_bench: --cache_size must be at least 1048576\n");
        return NULL;
    }
    (void)snprintf(buffer, BENCH_OPTION_SIZE, "--cache_mb=%llu", size >> 20);
    return buffer;
}

const char *bench_db_bench_next(char **argv, int *at, char *buffer, size_t size)
{
    const char *flag = argv[*at], *value = argv[*at + 1];
    const bool joins = !strchr(flag, '=') && value && (*value != '-' || strcmp(value, "-1") == 0);

    if (*flag != '-' || snprintf(buffer, size, "%s%s%s%s", flag[1] == '-' ? "" : "-", flag,
                                 joins ? "=" : "", joins ? value : "") >= (int)size)
        return flag;
    *at += joins;
    return buffer;
}

const char *bench_db_bench_translate(const char *argument, char buffer[BENCH_OPTION_SIZE])
{
    const char *value = strchr(argument, '='), *option = NULL;

    if (strncmp(argument, "--", 2) != 0) return argument;
    if (strcmp(argument, "--reads=-1") == 0) return "";
    if (strcmp(argument, "--batch_size=0") == 0) {
        (void)fputs("sdb_bench: --batch_size must be at least 1\n", stderr);
        return NULL;
    }
    if (value && is_named(argument, "--cache_size")) return translate_cache_size(value + 1, buffer);
    if (is_named(argument, "--batch_size")) option = "--batch";
    if (is_named(argument, "--seek_nexts")) option = "--nexts";
    if (!option || !value) return translate_choice(argument);
    return snprintf(buffer, BENCH_OPTION_SIZE, "%s%s", option, value) < BENCH_OPTION_SIZE ? buffer
                                                                                         : argument;
}

void bench_db_bench_head(const bench_config *config)
{
    const bench_generator *data = &config->generator;

    printf("Keys:       %zu bytes each\n"
           "Values:     %zu bytes each (%zu bytes after compression)\n"
           "Entries:    %" PRIu64 "\n"
           "RawSize:    %.1f MB (estimated)\n"
           "Compression: %s\n"
           "------------------------------------------------\n",
           data->key_size, data->value_size, data->value_size / 2, data->count,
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

/* A result exists only if every read was verified, so all keys were found, or none. */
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
        workload->kind != BENCH_KIND_MIX)
        printf(" %6.1f MB/s", operations * (double)bytes / 1048576 / seconds);
    if (is_reader || workload->kind == BENCH_KIND_GET || workload->kind == BENCH_KIND_SEEK)
        printf(" (%" PRIu64 " of %" PRIu64 " found)", workload->missing ? 0 : result->operations,
               result->operations);
    printf("\n");
    if (with_histogram) print_histogram(&result->latency, workload->kind == BENCH_KIND_WRITE);
}
