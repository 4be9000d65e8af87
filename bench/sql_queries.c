/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_queries.c: queries that are read from files, timed through SQLite's interface in C: linked
 * with libsdb-sqlite3, or with SQLite's own library loaded before it (sql_work.c).
 *
 *     sql_queries DATABASE RUNS FILE…   a line each: its name, milliseconds, rows, their digest
 *
 * A query runs once for its answer, and then RUNS times (0: never) for the median of these. Sums of
 * reals depend on the order in which they are added up: eleven digits of them count.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "sql-lite-frontend/sqlite3/abi.h"

enum { TEXT_MOST = 65536, RUNS_MOST = 99 };

/* Sums of prices may end in a 5 as their twelfth digit: that is rounded up in any order. */
#define NUDGE (1 + 3e-13)

static sqlite3 *db;

static void fail(const char *what)
{
    (void)fprintf(stderr, "sql_queries: %s: %s\n", what, db ? sqlite3_errmsg(db) : "no memory");
    exit(1);
}

static uint64_t add(uint64_t digest, const char *text)
{
    for (; *text; text++) digest = (digest ^ (uint8_t)*text) * UINT64_C(0x100000001b3);
    return digest * 31 + 1;
}

/* Runs a query; *out_rows of them; returns their digest. */
static uint64_t run(const char *text, unsigned *out_rows)
{
    uint64_t digest = UINT64_C(0xcbf29ce484222325);
    sqlite3_stmt *stmt;
    int answer;

    *out_rows = 0;
    if (sqlite3_prepare_v2(db, text, -1, &stmt, NULL) != SQLITE_OK) fail(text);
    while ((answer = sqlite3_step(stmt)) == SQLITE_ROW) {
        for (int i = 0; i < sqlite3_column_count(stmt); i++) {
            char real[64];
            const char *cell = real;

            if (sqlite3_column_type(stmt, i) == SQLITE_FLOAT)
                (void)snprintf(real, sizeof real, "%.11g", sqlite3_column_double(stmt, i) * NUDGE);
            else
                cell = (const char *)sqlite3_column_text(stmt, i);
            digest = add(digest, cell ? cell : "NULL");
        }
        ++*out_rows;
    }
    if (answer != SQLITE_DONE) fail(text);
    (void)sqlite3_finalize(stmt);
    return digest;
}

static double now_ms(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

static int compare(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return (x > y) - (x < y);
}

static void time_file(const char *path, int runs)
{
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    static char text[TEXT_MOST];
    double times[RUNS_MOST] = {0}, begun;
    FILE *file = fopen(path, "re");
    size_t size = file ? fread(text, 1, sizeof text - 1, file) : 0;
    unsigned rows;
    uint64_t digest;

    if (!size || fclose(file) != 0) {
        (void)fprintf(stderr, "sql_queries: %s cannot be read\n", path);
        exit(1);
    }
    text[size] = '\0';
    digest = run(text, &rows);
    for (int i = 0; i < runs; i++) {
        begun = now_ms();
        (void)run(text, &rows);
        times[i] = now_ms() - begun;
    }
    qsort(times, (size_t)runs, sizeof *times, compare);
    (void)printf("%.*s\t%.3f\t%u\t%016llx\n", (int)strcspn(name, "."), name, times[runs / 2], rows,
                 (unsigned long long)digest);
    (void)fflush(stdout);
}

int main(int argc, char **argv)
{
    int runs = argc > 3 ? atoi(argv[2]) : -1;

    if (runs < 0 || runs > RUNS_MOST) {
        (void)fprintf(stderr, "usage: sql_queries DATABASE RUNS FILE...\n");
        return 2;
    }
    if (sqlite3_open(argv[1], &db) != SQLITE_OK) fail(argv[1]);
    if (sqlite3_exec(db, "PRAGMA cache_size = -2097152; PRAGMA mmap_size = 2147418112", NULL, NULL,
                     NULL) != SQLITE_OK)
        fail("its settings");
    (void)printf("# %s\n", sqlite3_sourceid());
    for (int i = 3; i < argc; i++) time_file(argv[i], runs);
    return sqlite3_close(db) == SQLITE_OK ? 0 : 1;
}
