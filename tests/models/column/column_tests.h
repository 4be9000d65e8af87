/* SPDX-License-Identifier: Apache-2.0 */
/* column_tests.h: what the parts of test_column share. */
#ifndef SDB_TESTS_MODELS_COLUMN_COLUMN_TESTS_H
#define SDB_TESTS_MODELS_COLUMN_COLUMN_TESTS_H

#include <sdb/column.h>

#include "engine/base/clock.h"
#include "tests/sql/sql_fixture.h"

#define NUMBERS(count)                                                                             \
    "WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < " #count ") "

/* A database on a simulated disk and without threads, so that commits merge, and a connection. */
extern sdb_db *db;
extern sdb_sql *sql;
void open_database(void);
void close_database(void);
void reopen_database(void);
sdb_sql *new_connection(void);

/* Valid until the next call. */
const char *format(const char *pattern, ...) __attribute__((format(printf, 1, 2)));
/* A digest of the types and values of a query's rows, in their order. */
uint64_t query_digest(sdb_sql *connection, const char *query);
sdb_keyspace *keyspace_of(const char *table);

/* As GIVES and BALKS, but as functions, which compile faster. */
void expect_rows(sdb_sql *connection, const char *text, const char *wanted);
void expect_error(sdb_sql *connection, const char *text, const char *part);

TCase *new_case(Suite *suite, const char *name);
void add_segment_cases(Suite *suite);
void add_model_cases(Suite *suite);
void add_format_cases(Suite *suite);
void add_crash_cases(Suite *suite);

#endif
