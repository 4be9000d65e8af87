/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_test.h: the fixture of the Parquet and Arrow tests. Each runs in a folder of its own. */
#ifndef SDB_TESTS_FILES_PARQUET_PARQUET_TEST_H
#define SDB_TESTS_FILES_PARQUET_PARQUET_TEST_H

#include <sdb/parquet.h>

#include "engine/base/mem.h"
#include "tests/sql/sql_fixture.h"

extern sdb_sql *sql;

/* A test case with that fixture, added to the suite. */
TCase *parquet_case(Suite *suite, const char *name);
void save_file(const char *path, const void *data, size_t size);
/* Exports a query into a buffer of sdb__mem_default. */
sdb_status export_bytes(const char *query, const sdb_parquet_options *options, struct buffer *out);
void export_file(const char *query, const sdb_parquet_options *options, const char *path);

void add_form_tests(Suite *suite);
void add_damage_tests(Suite *suite);
void add_arrow_tests(Suite *suite);

#endif
