/* SPDX-License-Identifier: Apache-2.0 */
/*
 * graph_bench_sqlite.c: hops over an edge table that is clustered by source and target.
 *
 * The database is in WAL mode with an exclusive lock and is memory-mapped, so that a query makes no
 * system call. sdb holds its file exclusively as well.
 */
#include <stdlib.h>

#include "bench/models/graph/graph_bench.h"

#ifdef HAVE_SQLITE_FILES
#include <sqlite3.h>

static sqlite3 *lite;

static int check(int code)
{
    if (code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE) return code == SQLITE_ROW;
    (void)fprintf(stderr, "graph_bench: SQLite: %s\n", sqlite3_errmsg(lite));
    exit(EXIT_FAILURE);
}

static void run(const char *text)
{
    check(sqlite3_exec(lite, text, NULL, NULL, NULL));
}

static void insert_rows(const char *path, const char *insert)
{
    FILE *file = fopen(path, "r");
    sqlite3_stmt *stmt;
    char line[64], *rest;

    if (!file) abort();
    check(sqlite3_prepare_v2(lite, insert, -1, &stmt, NULL));
    while (fgets(line, sizeof line, file)) {
        check(sqlite3_bind_int64(stmt, 1, strtoll(line, &rest, 10)));
        if (*rest == ',') check(sqlite3_bind_int64(stmt, 2, strtoll(rest + 1, NULL, 10)));
        check(sqlite3_step(stmt));
        check(sqlite3_reset(stmt));
    }
    check(sqlite3_finalize(stmt));
    (void)fclose(file);
}

static void hop(const char *measure, const char *query, unsigned queries, uint64_t nodes)
{
    sqlite3_stmt *stmt;
    uint64_t sum = 0;
    double start;

    check(sqlite3_prepare_v2(lite, query, -1, &stmt, NULL));
    start = cpu_seconds();
    for (unsigned i = 0; i < queries; i++) {
        check(sqlite3_bind_int64(stmt, 1, (sqlite3_int64)query_node(i, nodes)));
        while (check(sqlite3_step(stmt))) sum += (uint64_t)sqlite3_column_int64(stmt, 0);
        check(sqlite3_reset(stmt));
    }
    report("sqlite", measure, (cpu_seconds() - start) / queries, sum);
    check(sqlite3_finalize(stmt));
}

void bench_sqlite(uint64_t nodes)
{
    check(sqlite3_open_v2("graph.sqlite", &lite,
                          SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, NULL));
    run("PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF;"
        "PRAGMA cache_size = -262144; PRAGMA mmap_size = 1073741824; BEGIN;"
        "CREATE TEMP TABLE staged(source, target);"
        "CREATE TABLE node(id INTEGER PRIMARY KEY, key INT UNIQUE);"
        "CREATE TABLE edge(source INT, target INT, PRIMARY KEY (source, target)) WITHOUT ROWID");
    insert_rows("nodes.csv", "INSERT INTO node VALUES (?1, ?1)");
    insert_rows("edges.csv", "INSERT INTO staged VALUES (?1, ?2)");
    run("INSERT INTO edge SELECT * FROM staged ORDER BY 1, 2; COMMIT; PRAGMA wal_checkpoint;"
        "SELECT sum(target) FROM edge; SELECT sum(key) FROM node NOT INDEXED");
    hop("one_hop", "SELECT target FROM edge WHERE source = ?1", ONE_HOP_QUERIES, nodes);
    hop("two_hops", "SELECT b.target FROM edge a JOIN edge b ON b.source = a.target "
                    "WHERE a.source = ?1", TWO_HOP_QUERIES, nodes);
    hop("one_hop_key", "SELECT b.key FROM node a JOIN edge ON source = a.id JOIN node b "
                       "ON b.id = target WHERE a.key = ?1", ONE_HOP_QUERIES, nodes);
    check(sqlite3_close(lite));
}
#else
void bench_sqlite(uint64_t nodes)
{
    (void)nodes; /* the table shows it as skipped */
}
#endif
