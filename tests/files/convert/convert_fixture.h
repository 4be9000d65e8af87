/* SPDX-License-Identifier: Apache-2.0 */
/* convert_fixture.h: SQLite files in a temporary folder, and their comparison with sdb's. */
#ifndef SDB_TESTS_FILES_CONVERT_CONVERT_FIXTURE_H
#define SDB_TESTS_FILES_CONVERT_CONVERT_FIXTURE_H

#include <sqlite3.h>
#include <sdb/convert.h>

#include "tests/lib/suite.h"

#define OK(call) ck_assert_msg((call) == SDB_OK, "%s", sdb_errmsg())

/* Each case runs in an empty folder of its own. */
TCase *convert_case(Suite *suite, const char *name);
void add_fault_cases(Suite *suite);

sqlite3 *lite_open(const char *path);
void lite_run(sqlite3 *lite, const char *script);
/* Opens the file, runs a script and closes it. */
void lite_script(const char *path, const char *script);
void copy_file(const char *from, const char *to);
bool same_bytes(const char *a, const char *b);
/* The names in the current folder, sorted and separated by spaces. Valid until the next call. */
const char *listing(void);

/*
 * Creates "a.db" as a killed SQLite program leaves it: with a -wal, or with a hot -journal. Table t
 * has the committed rows (1, 'kept') to (200, 'kept'), and an uncommitted change.
 */
void leave_crashed(bool with_wal);
/* Asserts that the file has exactly those rows. It is opened with SQLite if it is SQLite's. */
void expect_committed(const char *path);

/* Asserts that a query has the same rows, with the same types, on both sides. Returns how many. */
unsigned expect_same(sqlite3 *lite, sdb_sql *sql, const char *query);

#endif
