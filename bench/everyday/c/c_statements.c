/* SPDX-License-Identifier: Apache-2.0 */
/* Single statements by rowid. Each is prepared once, and runs once for every row of a table.
 *
 * INSERT appends; the others visit the rows in random order. BEGIN and COMMIT are timed, and
 * filling the table is not. The log is a WAL that commits do not sync. */
#include "bench/everyday/c/c_harness.h"

#include <stdlib.h>

#define INSERT "INSERT INTO item VALUES (?1, ?2, ?3)"
#define SELECT "SELECT name, amount FROM item WHERE id = ?1"
#define UPDATE "UPDATE item SET amount = amount + 1 WHERE id = ?1"

static const struct statement {
    const char *name, *sql;
    bool is_insert, has_index, is_autocommit;
} statements[] = {
    {"SELECT", SELECT, .is_insert = false},
    {"INSERT", INSERT, .is_insert = true},
    {"UPDATE", UPDATE, .is_insert = false},
    {"DELETE", "DELETE FROM item WHERE id = ?1", .has_index = true},
    {"autocommit SELECT", SELECT, .is_autocommit = true},
    {"autocommit UPDATE", UPDATE, .is_autocommit = true},
};

const char *statement_name(size_t index)
{
    return index < sizeof statements / sizeof *statements ? statements[index].name : NULL;
}

static void insert_rows(sqlite3_stmt *insert, int rows)
{
    for (int id = 1; id <= rows; id++)
        run(insert, "iti", id, word_for(id).text, id % 1000);
}

/* Returns the numbers from 1 to `rows` in random order. The caller frees them. */
static int *shuffled_ids(int rows)
{
    int *ids = calloc((size_t)rows, sizeof *ids);
    if (!ids)
        abort();
    for (int i = 0; i < rows; i++) {
        int other = random_below(i + 1);
        ids[i] = ids[other];
        ids[other] = i + 1;
    }
    return ids;
}

void time_statement(size_t index, const char *path, int rows)
{
    const struct statement *statement = &statements[index];
    sqlite3 *db = open_database(path);
    exec(db, "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;"
             "CREATE TABLE item(id INTEGER PRIMARY KEY, name TEXT, amount INTEGER)");
    if (statement->has_index)
        exec(db, "CREATE INDEX item_name ON item(name)");
    if (!statement->is_insert) {
        exec(db, "BEGIN");
        insert_rows(prepare(db, INSERT), rows);
        exec(db, "COMMIT");
    }
    int *ids = shuffled_ids(rows);
    sqlite3_stmt *stmt = prepare(db, statement->sql);

    start_clock();
    if (!statement->is_autocommit)
        exec(db, "BEGIN");
    if (statement->is_insert)
        insert_rows(stmt, rows);
    else
        for (int i = 0; i < rows; i++)
            lookup(stmt, "i", ids[i]);
    if (!statement->is_autocommit)
        exec(db, "COMMIT");
    stop_clock();

    free(ids);
    exec(db, "SELECT count(*), sum(id * amount), sum(length(name)) FROM item");
    close_database(db);
}
