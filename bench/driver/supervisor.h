/* SPDX-License-Identifier: Apache-2.0 */
/* supervisor.h: starts the threads of a workload, shows their progress and ends them on time. */
#ifndef SDB_BENCH_DRIVER_SUPERVISOR_H
#define SDB_BENCH_DRIVER_SUPERVISOR_H

#include "bench/measure.h"
#include "bench/worker.h"

/* Returns when all workers have ended, with job->timeline filled in. */
bench_answer bench_supervise(bench_job *job, bench_worker *workers, unsigned count,
                             bench_point *out_start);

#endif
