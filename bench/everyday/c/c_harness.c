/* SPDX-License-Identifier: Apache-2.0 */
/* The helpers of c_harness.h, and the program that runs one benchmark.
 *
 *   PROGRAM                      lists the benchmarks: "statements" or "applications", and a name
 *   PROGRAM NAME [ROWS ROUNDS]   runs one in the current folder; the numbers are for statements
 *
 * A run prints seconds, CPU seconds, peak MiB and the digest. */
#include "bench/everyday/c/c_harness.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#if __has_include(<valgrind/callgrind.h>)
#include <valgrind/callgrind.h>
#else
#define CALLGRIND_START_INSTRUMENTATION
#define CALLGRIND_STOP_INSTRUMENTATION
#endif

static const struct {
    const char *name;
    void (*run)(const char *path);
} applications[] = {
    {"package index, autocommit reads", run_package_index},
    {"cross-reference in memory", run_cross_reference},
    {"ledger with triggers and foreign keys", run_ledger},
    {"metrics with upserts", run_metrics},
    {"music library with joins", run_music_library},
    {"mail spool, a queue", run_mail_spool},
    {"tile cache, values of 2 to 40 KB", run_tile_cache},
    {"backup catalog", run_backup_catalog},
    {"survey import by sqlite3_exec", run_survey_import},
};

static uint64_t digest, random_state = 1;
static double seconds, cpu_seconds;

static _Noreturn void fail(const char *what, const char *why)
{
    (void)fprintf(stderr, "%s: %s\n", what, why);
    exit(1);
}

static _Noreturn void fail_statement(sqlite3_stmt *stmt)
{
    fail(sqlite3_sql(stmt), sqlite3_errmsg(sqlite3_db_handle(stmt)));
}

static void digest_number(uint64_t number)
{
    digest = ((digest << 5 | digest >> 59) ^ number) * 0x9e3779b97f4a7c15U + 1;
}

static void digest_bytes(const void *start, size_t size)
{
    const unsigned char *bytes = start;
    uint64_t piece;
    digest_number(size);
    for (; size >= sizeof piece; size -= sizeof piece, bytes += sizeof piece) {
        memcpy(&piece, bytes, sizeof piece);
        digest_number(piece);
    }
    for (piece = 0; size > 0; size--)
        piece = piece << 8 | *bytes++;
    digest_number(piece);
}

static void digest_column(sqlite3_stmt *stmt, int column)
{
    int type = sqlite3_column_type(stmt, column);
    if (type == SQLITE_INTEGER) {
        digest_number((uint64_t)sqlite3_column_int64(stmt, column));
    } else if (type == SQLITE_FLOAT) {
        double real = sqlite3_column_double(stmt, column);
        digest_bytes(&real, sizeof real);
    } else {
        const void *bytes = type == SQLITE_TEXT ? sqlite3_column_text(stmt, column)
                                                : sqlite3_column_blob(stmt, column);
        digest_bytes(bytes, (size_t)sqlite3_column_bytes(stmt, column));
    }
}

static int digest_texts(void *unused, int count, char **values, char **names)
{
    (void)unused;
    (void)names;
    for (int i = 0; i < count; i++)
        digest_bytes(values[i], values[i] ? strlen(values[i]) : 0);
    return 0;
}

sqlite3 *open_database(const char *path)
{
    sqlite3 *db;
    if (sqlite3_open(path, &db) != SQLITE_OK)
        fail(path, sqlite3_errmsg(db));
    return db;
}

void close_database(sqlite3 *db)
{
    digest_number((uint64_t)sqlite3_total_changes(db));
    for (sqlite3_stmt *stmt; (stmt = sqlite3_next_stmt(db, NULL));)
        sqlite3_finalize(stmt);
    if (sqlite3_close(db) != SQLITE_OK)
        fail("close", sqlite3_errmsg(db));
}

void exec(sqlite3 *db, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    char *sql = sqlite3_vmprintf(format, arguments);
    va_end(arguments);
    if (!sql)
        fail(format, "out of memory");
    if (sqlite3_exec(db, sql, digest_texts, NULL, NULL) != SQLITE_OK)
        fail(sql, sqlite3_errmsg(db));
    sqlite3_free(sql);
}

sqlite3_stmt *prepare(sqlite3 *db, const char *sql)
{
    sqlite3_stmt *stmt;
    if (sqlite3_prepare_v2(db, sql, -1, &stmt, NULL) != SQLITE_OK)
        fail(sql, sqlite3_errmsg(db));
    return stmt;
}

static void bind_list(sqlite3_stmt *stmt, const char *types, va_list values)
{
    for (int i = 1; *types; types++, i++) {
        int status = SQLITE_MISUSE;
        if (*types == 'i') {
            status = sqlite3_bind_int(stmt, i, va_arg(values, int));
        } else if (*types == 'l') {
            status = sqlite3_bind_int64(stmt, i, va_arg(values, int64_t));
        } else if (*types == 'd') {
            status = sqlite3_bind_double(stmt, i, va_arg(values, double));
        } else if (*types == 't') {
            status = sqlite3_bind_text(stmt, i, va_arg(values, const char *), -1, SQLITE_STATIC);
        } else if (*types == 'b') {
            const void *bytes = va_arg(values, const void *);
            status = sqlite3_bind_blob(stmt, i, bytes, va_arg(values, int), SQLITE_STATIC);
        }
        if (status != SQLITE_OK)
            fail(sqlite3_sql(stmt), sqlite3_errstr(status));
    }
}

void bind_values(sqlite3_stmt *stmt, const char *types, ...)
{
    va_list values;
    va_start(values, types);
    bind_list(stmt, types, values);
    va_end(values);
}

bool next_row(sqlite3_stmt *stmt)
{
    int status = sqlite3_step(stmt);
    if (status == SQLITE_ROW) {
        for (int i = 0, count = sqlite3_column_count(stmt); i < count; i++)
            digest_column(stmt, i);
        return true;
    }
    if (status != SQLITE_DONE || sqlite3_reset(stmt) != SQLITE_OK)
        fail_statement(stmt);
    return false;
}

int run(sqlite3_stmt *stmt, const char *types, ...)
{
    va_list values;
    va_start(values, types);
    bind_list(stmt, types, values);
    va_end(values);
    int rows = 0;
    while (next_row(stmt))
        rows++;
    return rows;
}

int64_t lookup(sqlite3_stmt *stmt, const char *types, ...)
{
    va_list values;
    va_start(values, types);
    bind_list(stmt, types, values);
    va_end(values);
    if (!next_row(stmt))
        return -1;
    int64_t first = sqlite3_column_int64(stmt, 0);
    if (sqlite3_reset(stmt) != SQLITE_OK)
        fail_statement(stmt);
    return first;
}

static uint64_t random_number(void)
{
    random_state ^= random_state << 13;
    random_state ^= random_state >> 7;
    random_state ^= random_state << 17;
    return random_state;
}

int random_below(int limit)
{
    return (int)((random_number() >> 16) % (uint64_t)limit);
}

int random_skewed(int limit)
{
    return random_below(1 + random_below(1 + random_below(limit)));
}

void random_bytes(unsigned char *bytes, size_t size)
{
    uint64_t piece = random_number();
    for (; size >= sizeof piece; size -= sizeof piece, bytes += sizeof piece) {
        memcpy(bytes, &piece, sizeof piece);
        piece = random_number();
    }
    memcpy(bytes, &piece, size);
}

word word_for(int number)
{
    word result = {{0}};
    char *next = result.text;
    for (unsigned rest = (unsigned)number + 80; rest > 0; rest /= 80) {
        *next++ = "bcdfghklmnprstvz"[rest % 16];
        *next++ = "aeiou"[rest / 16 % 5];
    }
    return result;
}

static double read_clock(clockid_t clock)
{
    struct timespec now;
    if (clock_gettime(clock, &now) != 0)
        fail("clock_gettime", "failed");
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

void start_clock(void)
{
    seconds -= read_clock(CLOCK_MONOTONIC);
    cpu_seconds -= read_clock(CLOCK_PROCESS_CPUTIME_ID);
    CALLGRIND_START_INSTRUMENTATION;
}

void stop_clock(void)
{
    CALLGRIND_STOP_INSTRUMENTATION;
    cpu_seconds += read_clock(CLOCK_PROCESS_CPUTIME_ID);
    seconds += read_clock(CLOCK_MONOTONIC);
}

/* getrusage would report at least the peak of the parent process. */
static double peak_mib(void)
{
    char line[256];
    double kib = 0;
    FILE *status = fopen("/proc/self/status", "r");
    if (!status)
        fail("/proc/self/status", "cannot be read");
    while (fgets(line, sizeof line, status))
        if (strncmp(line, "VmHWM:", 6) == 0)
            kib = strtod(line + 6, NULL);
    (void)fclose(status);
    return kib / 1024;
}

static int positive_number(const char *text)
{
    char *end;
    long number = strtol(text, &end, 10);
    if (*end || number < 1 || number > 100000000)
        fail(text, "expected a number from 1 to 100000000");
    return (int)number;
}

static void run_benchmark(const char *name, int rows, int rounds)
{
    for (size_t i = 0; i < sizeof applications / sizeof *applications; i++) {
        if (strcmp(name, applications[i].name) != 0)
            continue;
        start_clock();
        applications[i].run("db");
        stop_clock();
        return;
    }
    for (size_t i = 0; statement_name(i); i++) {
        if (strcmp(name, statement_name(i)) != 0)
            continue;
        for (int round = 0; round < rounds; round++)
            time_statement(i, word_for(round).text, rows);
        return;
    }
    fail(name, "there is no such benchmark");
}

int main(int argc, char **argv)
{
    if (argc == 1) {
        for (size_t i = 0; statement_name(i); i++)
            printf("statements %s\n", statement_name(i));
        for (size_t i = 0; i < sizeof applications / sizeof *applications; i++)
            printf("applications %s\n", applications[i].name);
        return 0;
    }
    if (argc != 2 && argc != 4)
        fail(argv[0], "expected no arguments, NAME, or NAME ROWS ROUNDS");
    run_benchmark(argv[1], argc == 4 ? positive_number(argv[2]) : 30000,
                  argc == 4 ? positive_number(argv[3]) : 5);
    printf("%f %f %f %016" PRIx64 "\n", seconds, cpu_seconds, peak_mib(), digest);
    return 0;
}
