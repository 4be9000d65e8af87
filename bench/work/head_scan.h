/* SPDX-License-Identifier: Apache-2.0 */
/* head_scan.h: full scans that read only the first 8 bytes of each value. */
#ifndef SDB_BENCH_WORK_HEAD_SCAN_H
#define SDB_BENCH_WORK_HEAD_SCAN_H

#include "bench/worker.h"

/* Outputs what one scan of the stage's content must add up to. */
bench_answer bench_head_scan_expected(const bench_stage *stage, uint64_t *out_digest);

/* Scans once, or in a timed job until it stops. Compares each scan with job->scan_digest. */
bench_answer bench_worker_scan_heads(bench_worker *worker);

#endif
