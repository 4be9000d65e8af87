/* SPDX-License-Identifier: Apache-2.0 */
/* multi_read.h: the reader of multireadrandom, for an engine that has get_many. */
#ifndef SDB_BENCH_WORK_MULTI_READ_H
#define SDB_BENCH_WORK_MULTI_READ_H

#include "bench/worker.h"

/* Reads the keys that a loop of gets would, one batch in each call, and checks them alike. */
bench_answer bench_worker_read_many(bench_worker *worker);

#endif
