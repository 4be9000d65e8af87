/* SPDX-License-Identifier: Apache-2.0 */
/* bench_flags.h: the benchmark's command line, in the syntax of gflags. */
#ifndef SDB_BENCH_DRIVER_BENCH_FLAGS_H
#define SDB_BENCH_DRIVER_BENCH_FLAGS_H

#include "bench/driver/bench_main.h"

enum { BENCH_FLAGS_MAX = 1024, BENCH_FLAG_NAME_SIZE = 80 };

typedef struct bench_flags {
    const bench_program *program;
    bench_config config;
    const bench_engine *engines[BENCH_LIST_MAX];
    const bench_workload *workloads[BENCH_LIST_MAX];
    size_t engine_count, workload_count;
    uint64_t key_size, value_size, threads, inflight, repeat, block_size, bloom_bits;
    const char *db, *report, *merge_operator, *undefok; /* or NULL */
    bool json, histogram, statistics, keep_db, progress, disk, help, is_cache_raised;
    /* The flags on the command line, without those that ask for the default with -1. */
    struct {
        char name[BENCH_FLAG_NAME_SIZE];
        bool lacks_counterpart, is_unknown;
    } given[BENCH_FLAGS_MAX];
    size_t given_count;
} bench_flags;

/* NULL ends `arguments`, which are borrowed. Touches no file. *out_flags must not be moved. */
bench_answer bench_flags_parse(const bench_program *program, const char *const *arguments,
                               bench_flags *out_flags);

/* Whether the command line has a flag that matches `patterns`. */
bool bench_flags_given(const bench_flags *flags, const char *patterns);

void bench_flags_help(const bench_program *program);

/* Whether `name` matches one of the space-separated fnmatch patterns, which may be NULL. */
bool bench_name_matches(const char *patterns, const char *name);

#endif
