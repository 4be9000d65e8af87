/* SPDX-License-Identifier: Apache-2.0 */
/* shim_fixture.h: assertions for tests that use SQLite's C API. */
#ifndef SDB_TESTS_SQL_SQLITE3_SHIM_FIXTURE_H
#define SDB_TESTS_SQL_SQLITE3_SHIM_FIXTURE_H

#include <string.h>

#include "sql-lite-frontend/sqlite3/abi.h"
#include "tests/lib/suite.h"

#define OK(call) ck_assert_int_eq(call, SQLITE_OK)
#define RUN(db, text) ck_assert_str_eq(query(db, text), "")
#define RETURNS(db, text, wanted) ck_assert_str_eq(query(db, text), wanted)

enum { RESULT_MAX = 1000 };

static inline int append_row(void *result, int count, char **values, char **names)
{
    char *to = result;

    (void)names;
    for (int i = 0; i < count; i++) {
        const size_t used = strlen(to);

        (void)snprintf(to + used, RESULT_MAX - used, "%s%s", i ? "|" : used ? ";" : "",
                       values[i] ? values[i] : "NULL");
    }
    return 0;
}

/* Returns the rows of a script as "1|a;2|b", or its error message. Valid until the next call. */
static inline const char *query(sqlite3 *db, const char *text)
{
    static char result[RESULT_MAX];

    result[0] = '\0';
    if (sqlite3_exec(db, text, append_row, result, NULL) != SQLITE_OK)
        (void)snprintf(result, sizeof result, "%s", sqlite3_errmsg(db));
    return result;
}

static inline sqlite3_stmt *prepare(sqlite3 *db, const char *text)
{
    sqlite3_stmt *stmt;

    OK(sqlite3_prepare_v2(db, text, -1, &stmt, NULL));
    return stmt;
}

/* Copies the main database. Returns the result of the step: SQLITE_DONE on success. */
static inline int back_up(sqlite3 *from, sqlite3 *to)
{
    sqlite3_backup *backup = sqlite3_backup_init(to, "main", from, "main");
    const int code = sqlite3_backup_step(backup, -1);

    ck_assert_ptr_nonnull(backup);
    (void)sqlite3_backup_finish(backup);
    return code;
}

#endif
