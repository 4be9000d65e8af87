/* SPDX-License-Identifier: Apache-2.0 */
/* series_test.h: what the files of test_series share. */
#ifndef SDB_TESTS_MODELS_SERIES_SERIES_TEST_H
#define SDB_TESTS_MODELS_SERIES_SERIES_TEST_H

#include "tests/sql/sql_fixture.h"

#define DAY_MS INT64_C(86400000)
#define START_MS INT64_C(1704067200000) /* 2024-01-01 */

/* A connection to a new database without threads, whose clock is kv_clock_ms, at START_MS. */
extern struct io *disk;
extern sdb_db *db;
extern sdb_sql *sql;
void series_reopen(void);

/* A test case with that fixture, added to the suite. */
TCase *series_case(Suite *suite, const char *name);

/* Runs formatted statements, and returns their rows as sql_rows() does. */
const char *query(sdb_sql *connection, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void expect_rows(const char *text, const char *wanted, const char *file, int line);
void expect_error(const char *text, const char *part, const char *file, int line);
#define ROWS_ARE(text, wanted) expect_rows(text, wanted, __FILE__, __LINE__)
#define RUN(text) ROWS_ARE(text, "")
#define FAILS(text, part) expect_error(text, part, __FILE__, __LINE__)

void add_api_tests(Suite *suite);
void add_codec_tests(Suite *suite);
void add_format_tests(Suite *suite);
void add_model_tests(Suite *suite);
void add_refusal_tests(Suite *suite);

#endif
