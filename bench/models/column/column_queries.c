/* SPDX-License-Identifier: Apache-2.0 */
/*
 * column_queries.c: times queries that are read from files, for column.sh and analytics.py.
 *
 *     column_queries DATABASE THREADS MEMORY_MB CACHE_MB RUNS FOLDER FILE...
 *
 * Each query runs once to write its rows to FOLDER/NAME.out, and then RUNS times. Its line of
 * output has its name and the medians of the elapsed and the CPU time, in milliseconds. The last
 * line has the peak resident memory in MB. A size of 0 means the default.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <sdb/sql.h>

enum { TEXT_MAX = 65536, RUNS_MAX = 999, FIRST_FILE = 7 };

static void fail(const char *what, const char *why)
{
    (void)fprintf(stderr, "column_queries: %s: %s\n", what, why);
    exit(1);
}

static int write_row(void *file, sdb_stmt *stmt)
{
    if (!file) return 0;
    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        const sdb_slice text = sdb_stmt_text(stmt, i);

        (void)fprintf(file, "%s%.*s", i ? "|" : "", (int)text.size,
                      text.size ? (const char *)text.data : "");
    }
    (void)fputc('\n', file);
    return 0;
}

static double now_ms(clockid_t clock)
{
    struct timespec t;

    (void)clock_gettime(clock, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

static int by_value(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

static double median(double *times, size_t count)
{
    qsort(times, count, sizeof *times, by_value);
    return times[count / 2];
}

static void time_query(sdb_sql *sql, const char *path, size_t runs, const char *folder)
{
    static char text[TEXT_MAX];
    static double elapsed[RUNS_MAX], cpu[RUNS_MAX];
    const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
    const int name_size = (int)strcspn(name, ".");
    FILE *file = fopen(path, "re");
    char out_path[4096];

    if (!file) fail(path, "cannot open it");
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    (void)fclose(file);
    (void)snprintf(out_path, sizeof out_path, "%s/%.*s.out", folder, name_size, name);
    file = fopen(out_path, "we");
    if (!file) fail(out_path, "cannot create it");
    if (sdb_sql_exec(sql, text, write_row, file) != SDB_OK) fail(path, sdb_errmsg());
    if (fclose(file) != 0) fail(out_path, "cannot write it");
    for (size_t i = 0; i < runs; i++) {
        elapsed[i] = -now_ms(CLOCK_MONOTONIC);
        cpu[i] = -now_ms(CLOCK_PROCESS_CPUTIME_ID);
        if (sdb_sql_exec(sql, text, write_row, NULL) != SDB_OK) fail(path, sdb_errmsg());
        elapsed[i] += now_ms(CLOCK_MONOTONIC);
        cpu[i] += now_ms(CLOCK_PROCESS_CPUTIME_ID);
    }
    (void)printf("%.*s %.2f %.2f\n", name_size, name, median(elapsed, runs), median(cpu, runs));
    (void)fflush(stdout);
}

int main(int argc, char **argv)
{
    const size_t runs = argc > FIRST_FILE ? strtoul(argv[5], NULL, 10) : RUNS_MAX + 1;
    sdb_sql_options sql_options = SDB_SQL_OPTIONS_INIT;
    sdb_options options = SDB_OPTIONS_INIT;
    struct rusage usage;
    sdb_sql *sql;
    sdb_db *db;

    if (runs > RUNS_MAX)
        fail("usage", "column_queries DATABASE THREADS MEMORY_MB CACHE_MB RUNS FOLDER FILE...");
    options.scan_threads = (unsigned)strtoul(argv[2], NULL, 10);
    sql_options.memory_bytes = strtoull(argv[3], NULL, 10) << 20;
    options.cache_bytes = strtoull(argv[4], NULL, 10) << 20;
    if (!sql_options.memory_bytes) options.flags |= SDB_OPEN_READONLY; /* spilling writes */
    if (sdb_open(argv[1], &options, &db) != SDB_OK) fail(argv[1], sdb_errmsg());
    if (sdb_sql_open(db, &sql_options, &sql) != SDB_OK) fail(argv[1], sdb_errmsg());
    for (int i = FIRST_FILE; i < argc; i++) time_query(sql, argv[i], runs, argv[6]);
    sdb_sql_close(sql);
    if (getrusage(RUSAGE_SELF, &usage) == 0) (void)printf("peak %ld\n", usage.ru_maxrss >> 10);
    return sdb_close(db) == SDB_OK ? 0 : 1;
}
