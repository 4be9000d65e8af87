/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_fixture.h: a connection to a database in memory, and Cypher results as text. */
#ifndef SDB_TESTS_MODELS_CYPHER_CYPHER_FIXTURE_H
#define SDB_TESTS_MODELS_CYPHER_CYPHER_FIXTURE_H

#include <sdb/cypher.h>

#include "tests/sql/sql_fixture.h"

/* The rows of all statements as literals, "1|'a';2|null", or the error. Valid until reused. */
const char *cypher_rows(sdb_sql *sql, const char *text);
/* The connection owns nothing else; close it with cypher_close. `options` may be NULL. */
sdb_sql *cypher_open(const sdb_sql_options *options);
void cypher_close(sdb_sql *sql);

#define RETURNS(text, expected) ck_assert_str_eq(cypher_rows(sql, text), expected)
#define RUN(text) RETURNS(text, "")

TCase *cypher_lists_case(void);
TCase *cypher_model_case(void);

#endif
