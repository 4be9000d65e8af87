/* SPDX-License-Identifier: Apache-2.0 */
/*
 * engine_list.c
 *
 * Idea: the only place that knows which engines were found when this was configured.
 */
#include "bench/engine.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

extern const bench_engine bench_engine_sdb;
extern const bench_engine bench_engine_sdb_lsm;
#ifdef HAVE_LMDB
extern const bench_engine bench_engine_lmdb;
#endif
#ifdef HAVE_ROCKSDB
extern const bench_engine bench_engine_rocksdb;
#endif
#ifdef HAVE_LEVELDB
extern const bench_engine bench_engine_leveldb;
#endif
#ifdef HAVE_SQLITE
extern const bench_engine bench_engine_sqlite;
#endif
#ifdef HAVE_WIREDTIGER
extern const bench_engine bench_engine_wiredtiger;
#endif

const bench_engine_place bench_engines[] = {
    {"sdb", &bench_engine_sdb},
    {"sdb-lsm", &bench_engine_sdb_lsm},
#ifdef HAVE_LMDB
    {"lmdb", &bench_engine_lmdb},
#else
    {"lmdb", NULL},
#endif
#ifdef HAVE_ROCKSDB
    {"rocksdb", &bench_engine_rocksdb},
#else
    {"rocksdb", NULL},
#endif
#ifdef HAVE_LEVELDB
    {"leveldb", &bench_engine_leveldb},
#else
    {"leveldb", NULL},
#endif
#ifdef HAVE_SQLITE
    {"sqlite", &bench_engine_sqlite},
#else
    {"sqlite", NULL},
#endif
#ifdef HAVE_WIREDTIGER
    {"wiredtiger", &bench_engine_wiredtiger},
#else
    {"wiredtiger", NULL},
#endif
};

const size_t bench_engines_count = sizeof bench_engines / sizeof bench_engines[0];
