/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_sql.c: a contentless FTS5 table as an engine of text_driver.c. The program is linked with
 * libsdb-sqlite3; text.sh preloads SQLite's library to run the same statements there.
 */
#include <stdio.h>
#include <stdlib.h>
#include "bench/models/text/text_engine.h"
#include "sql-lite-frontend/sqlite3/abi.h"

static sqlite3 *db;
static sqlite3_stmt *begin, *commit, *insert, *top, *count;

static void must(int code)
{
    if (code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE) return;
    (void)fprintf(stderr, "text_sql: %s\n", sqlite3_errmsg(db));
    exit(1);
}

static sqlite3_stmt *prepare(const char *text)
{
    sqlite3_stmt *statement = NULL;

    must(sqlite3_prepare_v2(db, text, -1, &statement, NULL));
    return statement;
}

static void run(sqlite3_stmt *statement)
{
    must(sqlite3_step(statement));
    must(sqlite3_reset(statement));
}

const char *engine_version(void)
{
    static char version[200];

    (void)snprintf(version, sizeof version, "%s\t%s", sqlite3_libversion(), sqlite3_sourceid());
    return version;
}

int engine_cache_mb(void)
{
    return 256; /* sdb's default */
}

void engine_open(const char *path, int create)
{
    char pragmas[200];

    (void)snprintf(pragmas, sizeof pragmas,
                   "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;"
                   "PRAGMA cache_size = -%d",
                   engine_cache_mb() * 1024);
    must(sqlite3_open(path, &db));
    must(sqlite3_exec(db, pragmas, NULL, NULL, NULL));
    if (create)
        must(sqlite3_exec(db,
                          "CREATE VIRTUAL TABLE t USING fts5(title, body, content = '',"
                          " tokenize = 'unicode61 remove_diacritics 0')",
                          NULL, NULL, NULL));
    begin = prepare("BEGIN");
    commit = prepare("COMMIT");
    insert = prepare("INSERT INTO t(rowid, title, body) VALUES(?, ?, ?)");
    top = prepare("SELECT rowid, rank FROM t WHERE t MATCH ? ORDER BY rank LIMIT 10");
    count = prepare("SELECT count(*) FROM t WHERE t MATCH ?");
}

void engine_close(void)
{
    sqlite3_stmt *statements[] = {begin, commit, insert, top, count, NULL};

    for (int i = 0; statements[i]; i++) must(sqlite3_finalize(statements[i]));
    must(sqlite3_close(db));
}

void engine_begin(void)
{
    run(begin);
}

void engine_add(int64_t id, const char *title, const char *body)
{
    must(sqlite3_bind_int64(insert, 1, id));
    must(sqlite3_bind_text(insert, 2, title, -1, NULL));
    must(sqlite3_bind_text(insert, 3, body, -1, NULL));
    run(insert);
}

void engine_commit(void)
{
    run(commit);
}

int engine_top(const struct bench_query *query, struct bench_hit *hits)
{
    int found = 0;

    must(sqlite3_bind_text(top, 1, query->match, -1, NULL));
    while (found < BENCH_TOP && sqlite3_step(top) == SQLITE_ROW) {
        hits[found].id = sqlite3_column_int64(top, 0);
        hits[found++].score = -sqlite3_column_double(top, 1);
    }
    must(sqlite3_reset(top));
    return found;
}

uint64_t engine_count(const struct bench_query *query)
{
    uint64_t matches;

    must(sqlite3_bind_text(count, 1, query->match, -1, NULL));
    must(sqlite3_step(count));
    matches = (uint64_t)sqlite3_column_int64(count, 0);
    must(sqlite3_reset(count));
    return matches;
}
