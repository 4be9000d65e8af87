/* SPDX-License-Identifier: Apache-2.0 */
/* sql_fixture.h: statements, and what they must give, as text: "1|one;2|NULL". */
#ifndef SDB_TESTS_SQL_SQL_FIXTURE_H
#define SDB_TESTS_SQL_SQL_FIXTURE_H

#include <string.h>
#include <sdb/sql.h>

#include "tests/index/kv/kv_fixture.h"

/* The rows of all statements of a text, or how it failed. Valid until the next call. */
const char *sql_rows(sdb_sql *sql, const char *text);

#define GIVES(text, wanted) ck_assert_str_eq(sql_rows(sql, text), wanted)
/* It fails, with a sentence that has this part. */
#define BALKS(text, part)                                                                          \
    do {                                                                                           \
        const char *said_ = sql_rows(sql, text);                                                   \
        ck_assert_msg(strstr(said_, "SDB_") && strstr(said_, part), "%s: %s", text, said_);        \
    } while (0)
#define DO(text) GIVES(text, "")

#endif
