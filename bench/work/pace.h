/* SPDX-License-Identifier: Apache-2.0 */
/* pace.h: the rate limits of a workload, which all its threads share. */
#ifndef SDB_BENCH_WORK_PACE_H
#define SDB_BENCH_WORK_PACE_H

#include "bench/measure.h"
#include "bench/worker.h"

/* The rate of a sine wave at a time in the workload. `random` is between -1 and 1. At least 1. */
double bench_sine_rate(const bench_sine *sine, uint64_t elapsed_ms, double random);

/* Books `cost_ns` in a schedule, and returns the time at which the caller may continue. */
uint64_t bench_pace_book(atomic_ullong *due_ns, uint64_t now_ns, uint64_t cost_ns);

bench_answer bench_pace_wait(bench_worker *worker, uint64_t reads, uint64_t writes);

/*
 * Waits until the limits allow the operations that were just done, or until the job ends. Restarts
 * the clock in *since, so that the wait is part of no latency. Fails if the run is interrupted.
 */
static inline bench_answer bench_pace(bench_worker *worker, uint64_t reads, uint64_t writes,
                                      uint64_t *since)
{
    bench_answer answer;

    if (!worker->job->stage->config->is_paced) return BENCH_OK;
    answer = bench_pace_wait(worker, reads, writes);
    *since = bench_now_ns();
    return answer;
}

#endif
