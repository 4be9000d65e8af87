/* SPDX-License-Identifier: Apache-2.0 */
/* vector_tests.h: the parts of test_vector. */
#ifndef SDB_TESTS_ENGINE_BATCH_VECTOR_TESTS_H
#define SDB_TESTS_ENGINE_BATCH_VECTOR_TESTS_H

#include "engine/base/clock.h"
#include "tests/sql/sql_fixture.h"

enum { QUERY_SIZE_MAX = 8192 };

/* A random statement, and how far its result is determined. */
struct random_query {
    char text[QUERY_SIZE_MAX];
    size_t size;
    bool is_ordered;        /* both executors must return the rows in the same order */
    bool has_any_of_equals; /* a group may show any of its equal values, such as 1 or 1.0 */
};

#define RANDOM_COLUMNS                                                                             \
    "(i INTEGER, k INTEGER, b INTEGER, r REAL, n DECIMAL(15,2), d NUM, s TEXT, w TEXT, "           \
    "c TEXT COLLATE NOCASE, m)"

/*
 * Appends "(values)" for row number `row` to q->text. Each `flavor` has other dictionaries, and
 * some flavors have NULLs or values that do not fit their column's type.
 */
void random_row(struct random_query *q, uint64_t *random, unsigned row, unsigned flavor);
/* A query of the tables t (large), u (medium), v (small) and the row table x. */
void random_query(struct random_query *q, uint64_t *random);

void add_kernel_cases(Suite *suite);
void add_random_cases(Suite *suite);

#endif
