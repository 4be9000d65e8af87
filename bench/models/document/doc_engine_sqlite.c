/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_engine_sqlite.c: the benchmark on SQLite's JSON functions, with prepared statements.
 *
 * A document is validated JSON under its _id as the rowid, with an expression index. It is stored
 * as JSONB where SQLite has that. The cache is as large as sdb's, and the file is locked once.
 */
#include "bench/models/document/doc_bench.h"

#ifdef HAVE_SQLITE_FILES
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#if SQLITE_VERSION_NUMBER >= 3045000
#define JSON "jsonb"
#define AS_TEXT "json(doc)"
#else
#define JSON "json"
#define AS_TEXT "doc"
#endif

enum { INSERT, UPDATE, FIND, SCAN, SUM, STATEMENTS };

static sqlite3 *db;
static sqlite3_stmt *statements[STATEMENTS];
static char path[4096];

static void must(int code, int expected)
{
    if (code == expected) return;
    (void)fprintf(stderr, "doc_bench: SQLite: %s\n", sqlite3_errmsg(db));
    exit(1);
}

static void run(const char *text) { must(sqlite3_exec(db, text, NULL, NULL, NULL), SQLITE_OK); }

static void finish(sqlite3_stmt *stmt)
{
    must(sqlite3_step(stmt), SQLITE_DONE);
    must(sqlite3_reset(stmt), SQLITE_OK);
}

static const char *open_orders(const char *folder)
{
    static const char *const texts[STATEMENTS] = {
        "INSERT INTO orders VALUES (?, " JSON "(?))",
        ("UPDATE orders SET doc = " JSON "_set(doc, '$.visits', doc ->> '$.visits' + 1) "
         "WHERE id = ?"),
        "SELECT " AS_TEXT " FROM orders WHERE doc ->> '$.reference' = ?",
        ("SELECT count(*) FROM orders WHERE doc ->> '$.customer.country' = ? "
         "AND doc ->> '$.total' > ?"),
        "SELECT sum(doc ->> '$.visits') FROM orders"};

    (void)snprintf(path, sizeof path, "%s/orders.sqlite", folder);
    must(sqlite3_open_v2(path, &db,
                         SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, NULL),
         SQLITE_OK);
    run("PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF;"
        "PRAGMA cache_size = -262144; CREATE TABLE orders(id INTEGER PRIMARY KEY, doc);"
        "CREATE INDEX by_reference ON orders(doc ->> '$.reference')");
    for (int i = 0; i < STATEMENTS; i++)
        must(sqlite3_prepare_v2(db, texts[i], -1, &statements[i], NULL), SQLITE_OK);
    return sqlite3_libversion();
}

static void insert(char *const *documents, unsigned first, unsigned count)
{
    run("BEGIN");
    for (unsigned i = 0; i < count; i++) {
        sqlite3_bind_int64(statements[INSERT], 1, first + i);
        sqlite3_bind_text(statements[INSERT], 2, documents[i], -1, SQLITE_STATIC);
        finish(statements[INSERT]);
    }
    run("COMMIT");
}

static void add_visit(const unsigned *ids, unsigned count)
{
    run("BEGIN");
    for (unsigned i = 0; i < count; i++) {
        sqlite3_bind_int64(statements[UPDATE], 1, ids[i]);
        finish(statements[UPDATE]);
    }
    run("COMMIT");
}

static unsigned find(const char *reference)
{
    unsigned id;

    sqlite3_bind_text(statements[FIND], 1, reference, -1, SQLITE_STATIC);
    must(sqlite3_step(statements[FIND]), SQLITE_ROW);
    id = (unsigned)strtoul(strchr((const char *)sqlite3_column_text(statements[FIND], 0), ':') + 1,
                           NULL, 10);
    finish(statements[FIND]);
    return id;
}

static uint64_t only_number(sqlite3_stmt *stmt)
{
    uint64_t number;

    must(sqlite3_step(stmt), SQLITE_ROW);
    number = (uint64_t)sqlite3_column_int64(stmt, 0);
    finish(stmt);
    return number;
}

static unsigned scan(const char *country, unsigned total)
{
    sqlite3_bind_text(statements[SCAN], 1, country, -1, SQLITE_STATIC);
    sqlite3_bind_int64(statements[SCAN], 2, total);
    return (unsigned)only_number(statements[SCAN]);
}

static uint64_t sum_visits(void) { return only_number(statements[SUM]); }

/* This one syncs, as the checkpoints of the other engines do. */
static uint64_t checkpoint(void)
{
    struct stat file;

    run("PRAGMA synchronous = NORMAL; PRAGMA wal_checkpoint(TRUNCATE); PRAGMA synchronous = OFF");
    must(stat(path, &file), 0);
    return (uint64_t)file.st_size;
}

static void close_orders(void)
{
    for (int i = 0; i < STATEMENTS; i++) sqlite3_finalize(statements[i]);
    must(sqlite3_close(db), SQLITE_OK);
}

const struct doc_engine doc_engine_sqlite = {"SQLite", open_orders, insert, add_visit, find, scan,
                                             sum_visits, checkpoint, close_orders};
#endif
