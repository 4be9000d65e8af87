/* SPDX-License-Identifier: Apache-2.0 */
/* transaction.h: the workload randomtransaction. */
#ifndef SDB_BENCH_WORK_TRANSACTION_H
#define SDB_BENCH_WORK_TRANSACTION_H

#include "bench/worker.h"

bench_answer bench_worker_transact(bench_worker *worker);

/* Applies the commits of a finished worker to the stage's content. */
bench_answer bench_transaction_content(bench_stage *stage, const bench_worker *worker);

#endif
