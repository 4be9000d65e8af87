/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_sql.c: any text as SQL, on a database in memory. Each statement that can be prepared is run,
 * within a little time and memory; afterwards the schema can still be read, by a connection that
 * has not seen how it came about.
 */
#include <stdlib.h>
#include <string.h>
#include <sdb/sdb.h>

#include "tests/fuzz/any_sql.h"

enum { TEXT_MOST = 20000 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    char *text = size < TEXT_MOST ? malloc(size + 1) : NULL;
    sdb_sql *sql, *other;
    sdb_db *db;
    int rows = 0;

    if (!text) return 0;
    memcpy(text, data, size);
    text[size] = '\0';
    options.memory_bytes = 1 << 18;
    options.time_ms = 50;
    if (sdb_open(":memory:", NULL, &db) != SDB_OK || sdb_sql_open(db, &options, &sql) != SDB_OK)
        abort();
    run(sql, text);
    free(text);
    sdb_sql_close(sql);
    if (sdb_sql_open(db, NULL, &other) != SDB_OK ||
        sdb_sql_exec(other, "SELECT * FROM sqlite_schema LIMIT 900", count_row, &rows) != SDB_OK)
        abort();
    sdb_sql_close(other);
    if (sdb_close(db) != SDB_OK) abort();
    return 0;
}
