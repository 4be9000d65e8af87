/* SPDX-License-Identifier: Apache-2.0 */
/* any_sql.h: statements run whatever comes of them, up to the first that cannot be prepared. */
#ifndef SDB_TESTS_FUZZ_ANY_SQL_H
#define SDB_TESTS_FUZZ_ANY_SQL_H

#include <sdb/sql.h>

enum { ROWS_MOST = 1000 };

static int count_row(void *context, sdb_stmt *stmt)
{
    int *rows = context;

    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) (void)sdb_stmt_text(stmt, i);
    return ++*rows > ROWS_MOST;
}

static void run(sdb_sql *sql, const char *text)
{
    sdb_stmt *stmt;
    size_t size;

    while (*text && sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &stmt, &size) == SDB_OK) {
        int rows = 0;

        while (stmt && sdb_stmt_step(stmt) == SDB_OK && !count_row(&rows, stmt)) continue;
        sdb_stmt_free(stmt);
        text += size;
    }
}

#endif
