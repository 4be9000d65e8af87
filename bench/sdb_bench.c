/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb_bench.c
 *
 * Idea: sdb and the engines it is compared with, through the same workloads in the same order. The
 * engines take turns run by run, so that a slow minute of the machine does not hit one of them.
 *
 * Invariants:
 *   I1  The exit status is 0 only if every workload of every engine ran and verified and all
 *       checksums agree; 1 if not; 2 if the command line makes no sense.
 *   I2  Without --keep_db, what was made is removed, also when the program is interrupted.
 *
 * Source: the manner of LevelDB's and RocksDB's db_bench.
 * Not here: everything else. Reading order: README.md.
 */
#include "bench/disk.h"
#include "bench/driver/bench_main.h"

#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

enum { GRACE_SECONDS = 30 };

static atomic_int caught; /* the signal that came, or 0 */

/* The alarm ends the program if an engine never returns. */
static void on_signal(int number)
{
    if (atomic_exchange(&caught, number) == 0) alarm(GRACE_SECONDS);
}

static bool interrupted(void)
{
    return atomic_load(&caught) != 0;
}

/* --disk */
static bool disk_run(const bench_config *config, uint64_t block_size, const bench_report *report)
{
    static bench_result results[BENCH_DISK_RESULTS];
    unsigned count;
    bench_answer answer;

    bench_report_head(report, config, NULL, 0);
    answer = bench_disk_run(config, block_size, results, &count);
    for (unsigned i = 0; i < count; i++)
        bench_report_result(report, "disk", 1, config, &results[i]);
    if (answer != BENCH_OK)
        bench_report_failure(report, "disk", config, count == 0 ? "disksync" : "diskread",
                             bench_errmsg());
    return answer == BENCH_OK;
}

int main(int argc, char **argv)
{
    const bench_program program = {.name = "sdb_bench",
                                   .engines = bench_engines,
                                   .engine_count = bench_engines_count,
                                   .compares = true,
                                   .host = &bench_host_linux,
                                   .cancelled = interrupted,
                                   .measure_disk = disk_run};
    const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    int status;

    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGHUP, &action, NULL);
    status = bench_main(&program, (const char *const *)argv + (argc > 0));
    return interrupted() ? 128 + atomic_load(&caught) : status;
}
