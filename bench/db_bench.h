/* SPDX-License-Identifier: Apache-2.0 */
/* db_bench.h: the flags and the output of RocksDB's db_bench, for sdb_bench. */
#ifndef SDB_BENCH_DB_BENCH_H
#define SDB_BENCH_DB_BENCH_H

#include "bench/workload.h"

enum { BENCH_OPTION_SIZE = 64 };

/*
 * Translates a flag of db_bench into an option of sdb_bench, or into "" if it changes nothing. Any
 * other argument is returned as it is. Returns NULL, with a message on stderr, for a value that
 * sdb_bench cannot honour.
 */
const char *bench_db_bench_translate(const char *argument, char buffer[BENCH_OPTION_SIZE]);

/* Returns argv[*at] as --name=value, also if it is -name=value or --name value. May advance *at. */
const char *bench_db_bench_next(char **argv, int *at, char *buffer, size_t size);

void bench_db_bench_head(const bench_config *config);
void bench_db_bench_result(const bench_config *config, const bench_result *result,
                           bool with_histogram);

#endif
