/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_key_pragma.c: the drop-in library's readers of keys, after PRAGMA and in a URI. */
#include <stdint.h>
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/abi.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A shared plain database refuses each key without an Argon2id. None may be left in the name. */
static void open_with_parameters(const uint8_t *data, int size)
{
    char *uri = sqlite3_mprintf("file::memory:?%.*s&cache=shared", size, (const char *)data);
    sqlite3 *plain, *db;

    if (!uri || sqlite3_open("file::memory:?cache=shared", &plain) != SQLITE_OK) abort();
    if (sqlite3_open(uri, &db) == SQLITE_OK &&
        (sqlite3_uri_parameter(sqlite3_db_filename(db, "main"), "key") ||
         sqlite3_uri_parameter(sqlite3_db_filename(db, "main"), "hexkey")))
        abort();
    if (sqlite3_close(db) != SQLITE_OK || sqlite3_close(plain) != SQLITE_OK) abort();
    sqlite3_free(uri);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum { PREFIX_BYTES = 7, INPUT_MAX = 4096 };
    char *text = size <= INPUT_MAX ? malloc(PREFIX_BYTES + size) : NULL; /* without a NUL */
    sqlite3_stmt *stmt = NULL;
    const char *tail = NULL;
    sqlite3 *db;

    if (!text) return 0;
    if (size) open_with_parameters(data, (int)size);
    for (size_t i = 0; i < PREFIX_BYTES + size; i++)
        text[i] = (char)(i < PREFIX_BYTES ? (uint8_t)"PRAGMA "[i] : data[i - PREFIX_BYTES]);
    if (sqlite3_open(":memory:", &db) != SQLITE_OK) abort();
    /* A database that is in use is not encrypted, which saves an Argon2id for each input. */
    if (sqlite3_exec(db, "CREATE TABLE t(a)", NULL, NULL, NULL) != SQLITE_OK) abort();
    (void)sqlite3_prepare_v2(db, text, (int)(PREFIX_BYTES + size), &stmt, &tail);
    if (tail < text || tail > text + PREFIX_BYTES + size) abort();
    (void)sqlite3_finalize(stmt);
    if (sqlite3_close(db) != SQLITE_OK) abort();
    free(text);
    return 0;
}
