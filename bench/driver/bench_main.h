/* SPDX-License-Identifier: Apache-2.0 */
/* bench_main.h: the benchmark program behind `sdb bench` and sdb_bench. */
#ifndef SDB_BENCH_DRIVER_BENCH_MAIN_H
#define SDB_BENCH_DRIVER_BENCH_MAIN_H

#include "bench/report.h"

typedef struct bench_program {
    const char *name;
    const bench_engine_place *engines; /* the first is the default */
    size_t engine_count;
    /* It prints name=value lines and checksums, and by default removes its databases. */
    bool compares;
    const bench_host *host; /* or NULL */
    bool (*cancelled)(void);
    /* Runs --disk; NULL if the program lacks it. */
    bool (*measure_disk)(const bench_config *config, uint64_t block_size,
                         const bench_report *report);
} bench_program;

/* NULL ends `arguments`. Returns the exit status: 0, 1 for a failure, 2 for a usage error. */
int bench_main(const bench_program *program, const char *const *arguments);

#endif
