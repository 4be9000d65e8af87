/* SPDX-License-Identifier: Apache-2.0 */
/* db_bench.h: the output of RocksDB's db_bench. */
#ifndef SDB_BENCH_DB_BENCH_H
#define SDB_BENCH_DB_BENCH_H

#include "bench/workload.h"

void bench_db_bench_head(const bench_config *config, bool compresses_values);
void bench_db_bench_result(const bench_config *config, const bench_result *result,
                           bool with_histogram);

/* The lines of `stats` that RocksDB's benchmark.sh reads, from sdb's counters. */
void bench_db_bench_totals(const bench_stage *stage);

#endif
