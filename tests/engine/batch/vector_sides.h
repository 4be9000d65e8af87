/* SPDX-License-Identifier: Apache-2.0 */
/* vector_sides.h: two databases with the same rows, in column tables and in row tables. */
#ifndef SDB_TESTS_ENGINE_BATCH_VECTOR_SIDES_H
#define SDB_TESTS_ENGINE_BATCH_VECTOR_SIDES_H

#include "tests/engine/batch/vector_tests.h"

#define PICK(list) ((list)[random_below(&seed, sizeof(list) / sizeof *(list))])

enum { TYPED, ROWS_ONLY };

extern sdb_db *dbs[2];
extern sdb_sql *sides[2];
extern sdb_sql *small; /* a second connection to the column tables, with a tiny memory budget */
extern uint64_t seed;
extern struct random_query query;

void open_sides(void);
void close_sides(void);
void run_on_both(const char *text);
void create_table(const char *definition, bool is_strict);

/* Asserts the same rows in the same order. False: an integer sum overflows on either side. */
bool agrees(sdb_sql *typed, const char *text);
/* Asserts that both sides fail in the same way. */
void check_error(const char *text);
/* `how` follows EXPLAIN. */
const char *plan_of(sdb_sql *sql, const char *how, const char *text);

/* Appends to `query`. */
__attribute__((format(printf, 1, 2))) void put(const char *format, ...);
/* Adds a row group of random_row to t, with encodings of its own. */
void insert_flavor(unsigned first, unsigned count, unsigned flavor);
/* Creates the STRICT table `log`, with four row groups in the order of `id` and `at`. */
void fill_log(unsigned rows);

/* The cases of vector_json_paths.c. */
void add_json_cases(Suite *suite);

#endif
