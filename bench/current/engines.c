/* SPDX-License-Identifier: Apache-2.0 */
/* engines.c: the engines of the sdb_bench that is linked to the libraries in $(PEERS). */
#include "bench/engine.h"

extern const bench_engine bench_engine_sdb, bench_engine_sdb_lsm;
extern const bench_engine bench_engine_lmdb, bench_engine_rocksdb, bench_engine_leveldb;

const bench_engine_place bench_engines[] = {{"sdb", &bench_engine_sdb},
                                            {"sdb-lsm", &bench_engine_sdb_lsm},
                                            {"lmdb", &bench_engine_lmdb},
                                            {"rocksdb", &bench_engine_rocksdb},
                                            {"leveldb", &bench_engine_leveldb}};
const size_t bench_engines_count = sizeof bench_engines / sizeof *bench_engines;
