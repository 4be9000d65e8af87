/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_restore.c: each line is the argument of a restore PRAGMA, which its first byte selects.
 * What was loaded must survive a listing and a check, and its dump must load again.
 */
#include <sdb/kinds.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static sdb_sql *open_in_transaction(sdb_db **out_db)
{
    sdb_sql *sql;

    if (sdb_open(":memory:", NULL, out_db) || sdb_sql_open(*out_db, NULL, &sql) ||
        sdb_sql_exec(sql, "BEGIN", NULL, NULL))
        abort();
    return sql;
}

static int load_again(void *sql, sdb_slice statement)
{
    sdb_stmt *stmt;

    if (sdb_stmt_prepare(sql, statement.data, statement.size, &stmt, NULL) ||
        sdb_stmt_step(stmt) != SDB_END)
        abort();
    sdb_stmt_free(stmt);
    return 0;
}

static void expect_message(void *context, const char *message)
{
    (void)context;
    if (!*message) abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup(size ? (const char *)data : "", size), *rest, statement[1100];
    sdb_db *db, *copy_db;
    sdb_sql *sql = open_in_transaction(&db), *copy = open_in_transaction(&copy_db);

    for (char *line = strtok_r(text, "\n'", &rest); line; line = strtok_r(NULL, "\n'", &rest)) {
        (void)snprintf(statement, sizeof statement, "PRAGMA restore_%s='%.1000s'",
                       *line == 'k' ? "keyspace" : *line == 'p' ? "part" : "entry", line + 1);
        (void)!sdb_sql_exec(sql, statement, NULL, NULL);
    }
    (void)!sdb_sql_exec(sql, "COMMIT", NULL, NULL);
    (void)!sdb_kinds_check(sql, expect_message, expect_message, NULL);
    (void)!sdb_kinds_omitted(db, SDB_COPY_SQLITE, expect_message, NULL);
    if (sdb_kinds_dump(sql, NULL, load_again, expect_message, copy)) abort();
    sdb_sql_close(sql);
    sdb_sql_close(copy);
    if (sdb_close(db) || sdb_close(copy_db)) abort();
    free(text);
    return 0;
}
