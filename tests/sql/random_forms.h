/* SPDX-License-Identifier: Apache-2.0 */
/* random_forms.h: more forms for random_queries.c. Each text is valid until the next call. */
#ifndef SDB_TESTS_SQL_RANDOM_FORMS_H
#define SDB_TESTS_SQL_RANDOM_FORMS_H

#include <stdbool.h>
#include <stdint.h>

/* A script that replaces the tables and views. With `is_columnar`, they have ENGINE = COLUMN. */
const char *random_forms_tables(uint64_t seed, uint64_t number, bool has_keys, bool is_columnar);

/*
 * A statement that returns rows. *out_is_exact is false if it may return any one of several equal
 * values, such as 'a' and 'A'.
 */
const char *random_forms_query(uint64_t seed, uint64_t number, bool *out_is_exact);

#endif
