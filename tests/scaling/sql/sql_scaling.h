/* SPDX-License-Identifier: Apache-2.0 */
/* sql_scaling.h: a database that counts work, for the parts of test_sql_scaling. */
#ifndef SDB_TESTS_SCALING_SQL_SQL_SCALING_H
#define SDB_TESTS_SCALING_SQL_SQL_SCALING_H

#include "engine/base/clock.h"
#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"

extern sdb_db *db;
extern sdb_sql *sql;

/* Calls of the progress handler, and bytes allocated, since the start. */
uint64_t progress_calls(void);
uint64_t allocated_bytes(void);

/* Runs formatted SQL, as sql_rows does. */
const char *rows_of(const char *format, ...) __attribute__((format(printf, 1, 2)));
#define RUN(...) ck_assert_str_eq(rows_of(__VA_ARGS__), "")

void add_frame_tests(TCase *cases);
void add_schema_tests(TCase *cases);

#endif
