/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_json.c: any bytes as JSON, JSON5 and JSON in a BLOB. What is read is JSON to the letter, and
 * the same again once it was a BLOB; what is not has a place where it is wrong.
 */
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/sdb.h>
#include <sdb/sql.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static sdb_stmt *prepare(sdb_sql *sql, const char *text)
{
    sdb_stmt *stmt;

    if (sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &stmt, NULL) != SDB_OK) abort();
    return stmt;
}

/* Is there a row, and is its first column true? */
static bool holds(sdb_stmt *stmt)
{
    return sdb_stmt_step(stmt) == SDB_OK && sdb_stmt_int(stmt, 0) == 1;
}

static void try_one(sdb_sql *sql, const uint8_t *data, size_t size, bool blob)
{
    sdb_stmt *good =
        prepare(sql, "SELECT json_valid(json(?1), 1) AND json(jsonb(?1)) = json(?1) "
                     "AND json_valid(jsonb(?1), 8) AND json(json_pretty(?1)) = json(?1)");
    sdb_stmt *wrong = prepare(sql, "SELECT json_error_position(?1) > 0 OR typeof(?1) = 'blob'");
    sdb_stmt *tree = prepare(sql, "SELECT count(*) > 0 FROM json_tree(?1)");
    /* These may fail on any input, but a document that is valid stays so. */
    sdb_stmt *edit = prepare(
        sql, "SELECT json_valid(jsonb_set(?1, '$.a.b', 1, '$[0][#]', 'x'), 12) + "
             "json_valid(jsonb_remove(?1, '$.a', '$[#-1]'), 12) + "
             "json_valid(jsonb_patch(?1, ?1), 12) = 3 OR NOT json_valid(?1, 10), "
             "?1 ->> '$.a[1]', ?1 -> '$[0].a', json_array_length(?1)");
    sdb_stmt *const all[] = {good, wrong, tree, edit};

    for (int i = 0; i < 4; i++)
        if ((blob ? sdb_stmt_bind_blob(all[i], 1, data, size)
                  : sdb_stmt_bind_text(all[i], 1, (const char *)data, size)) != SDB_OK)
            abort();
    if (sdb_stmt_step(good) == SDB_OK) {
        if (sdb_stmt_int(good, 0) != 1 || !holds(tree)) abort();
    } else if (!holds(wrong)) {
        abort();
    }
    if (sdb_stmt_step(edit) == SDB_OK && sdb_stmt_int(edit, 0) != 1) abort();
    for (int i = 0; i < 4; i++) sdb_stmt_free(all[i]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static sdb_sql *sql; /* nothing is kept in it */
    static sdb_db *db;

    if (!sql &&
        (sdb_open(":memory:", NULL, &db) != SDB_OK || sdb_sql_open(db, NULL, &sql) != SDB_OK))
        abort();
    try_one(sql, data, size, false);
    try_one(sql, data, size, true);
    return 0;
}
