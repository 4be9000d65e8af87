/* SPDX-License-Identifier: Apache-2.0 */
/* live_read.h: reads that are verified at once, because other threads write meanwhile. */
#ifndef SDB_BENCH_WORK_LIVE_READ_H
#define SDB_BENCH_WORK_LIVE_READ_H

#include "bench/worker.h"

/* Verifies the answer to a get, and counts an absent entry. Overwrites worker->value. */
bench_answer bench_live_check(bench_worker *worker, uint64_t code, bench_answer answer,
                              bench_bytes value);

/* Seeks to `code` with the open cursor, and takes up to `nexts` steps. */
bench_answer bench_live_scan(bench_worker *worker, uint64_t code, uint64_t nexts, bool backward);

#endif
