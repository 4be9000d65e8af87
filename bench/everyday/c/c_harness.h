/* SPDX-License-Identifier: Apache-2.0 */
/* What the C benchmarks share: a thin layer over SQLite's API, random data, a digest and a clock.
 *
 * Any error ends the program with a message. Every row that a helper reads goes into the digest,
 * which must be the same on all engines. */
#ifndef SDB_BENCH_C_HARNESS_H
#define SDB_BENCH_C_HARNESS_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

sqlite3 *open_database(const char *path);
/* Also finalizes the connection's statements. */
void close_database(sqlite3 *db);
/* Runs a script through sqlite3_exec. The format is that of sqlite3_mprintf. */
void exec(sqlite3 *db, const char *format, ...);
sqlite3_stmt *prepare(sqlite3 *db, const char *sql);

/* These bind one parameter for each letter of `types`: i takes an int, l an int64_t, d a double,
 * t a string, and b a pointer and an int with the size. Nothing is copied. */
void bind_values(sqlite3_stmt *stmt, const char *types, ...);
/* Runs the statement to its end, and returns the number of rows. */
int run(sqlite3_stmt *stmt, const char *types, ...);
/* Returns the first column of the first row, or -1 if there is no row. */
int64_t lookup(sqlite3_stmt *stmt, const char *types, ...);
/* Steps. After the last row, it resets the statement and returns false. */
bool next_row(sqlite3_stmt *stmt);

/* The sequence is the same in every run. */
int random_below(int limit);
/* Small numbers are much more frequent than large ones. */
int random_skewed(int limit);
void random_bytes(unsigned char *bytes, size_t size);
/* A pronounceable word that differs for each number. */
typedef struct {
    char text[24];
} word;
word word_for(int number);

/* The time between these calls is added up. Under callgrind, so are the instructions. */
void start_clock(void);
void stop_clock(void);

/* Each application creates its database at `path`. */
void run_backup_catalog(const char *path);
void run_cross_reference(const char *path);
void run_ledger(const char *path);
void run_mail_spool(const char *path);
void run_metrics(const char *path);
void run_music_library(const char *path);
void run_package_index(const char *path);
void run_survey_import(const char *path);
void run_tile_cache(const char *path);

/* The names of the single statements; NULL after the last. */
const char *statement_name(size_t index);
/* Times `rows` executions on a new database. */
void time_statement(size_t index, const char *path, int rows);

#endif
