/* SPDX-License-Identifier: Apache-2.0 */
/*
 * geo_engine_sqlite.c: SQLite's R*Tree, in a file with a write-ahead log and without syncs. Its
 * cache is as large as sdb's default one.
 */
#include "bench/models/geo/geo_bench.h"

#ifdef HAVE_SQLITE_FILES
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>

struct engine {
    sqlite3 *db;
    sqlite3_stmt *begin, *commit, *insert, *window;
};

/* Returns whether there is a row. */
static bool must(const struct engine *e, int code)
{
    if (code == SQLITE_OK || code == SQLITE_DONE || code == SQLITE_ROW) return code == SQLITE_ROW;
    (void)fprintf(stderr, "SQLite: %s\n", sqlite3_errmsg(e->db));
    exit(1);
}

static sqlite3_stmt *prepare(const struct engine *e, const char *text)
{
    sqlite3_stmt *stmt;

    must(e, sqlite3_prepare_v2(e->db, text, -1, &stmt, NULL));
    return stmt;
}

static void *open_database(const char *path)
{
    const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
    struct engine *e = calloc(1, sizeof *e);

    if (!e) exit(1);
    must(e, sqlite3_open_v2(path, &e->db, flags, NULL));
    must(e, sqlite3_exec(e->db, "PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL;"
                         "PRAGMA synchronous = OFF; PRAGMA cache_size = -262144;" GEO_CREATE,
                         NULL, NULL, NULL));
    e->begin = prepare(e, "BEGIN");
    e->commit = prepare(e, "COMMIT");
    e->insert = prepare(e, GEO_INSERT);
    e->window = prepare(e, GEO_WINDOW);
    return e;
}

static void bind_rectangle(const struct engine *e, sqlite3_stmt *stmt, const struct rectangle *r)
{
    must(e, sqlite3_bind_double(stmt, 1, r->min_x));
    must(e, sqlite3_bind_double(stmt, 2, r->max_x));
    must(e, sqlite3_bind_double(stmt, 3, r->min_y));
    must(e, sqlite3_bind_double(stmt, 4, r->max_y));
}

static void run(const struct engine *e, sqlite3_stmt *stmt)
{
    must(e, sqlite3_step(stmt));
    must(e, sqlite3_reset(stmt));
}

static void insert(void *self, const struct rectangle *rectangles, size_t first, size_t count)
{
    const struct engine *e = self;

    if (count > 1) run(e, e->begin);
    for (size_t i = first; i < first + count; i++) {
        bind_rectangle(e, e->insert, &rectangles[i]);
        must(e, sqlite3_bind_int64(e->insert, 5, (int64_t)i + 1));
        run(e, e->insert);
    }
    if (count > 1) run(e, e->commit);
}

static void window(void *self, const struct rectangle *w, struct geo_answer *answer)
{
    const struct engine *e = self;
    int64_t sum = 0;

    bind_rectangle(e, e->window, w);
    for (; must(e, sqlite3_step(e->window)); answer->count++)
        sum += sqlite3_column_int64(e->window, 0);
    must(e, sqlite3_reset(e->window));
    answer->sum += (double)sum;
}

static void checkpoint(void *self)
{
    const struct engine *e = self;

    must(e, sqlite3_wal_checkpoint(e->db, NULL));
}

static uint64_t close_database(void *self)
{
    struct engine *e = self;
    sqlite3_stmt *size = prepare(e, "SELECT (page_count - freelist_count) * page_size FROM "
                                    "pragma_page_count, pragma_freelist_count, pragma_page_size");
    uint64_t bytes = must(e, sqlite3_step(size)) ? (uint64_t)sqlite3_column_int64(size, 0) : 0;

    must(e, sqlite3_finalize(size));
    must(e, sqlite3_finalize(e->begin));
    must(e, sqlite3_finalize(e->commit));
    must(e, sqlite3_finalize(e->insert));
    must(e, sqlite3_finalize(e->window));
    must(e, sqlite3_close(e->db));
    free(e);
    return bytes;
}

const struct geo_engine *geo_sqlite(void)
{
    static const struct geo_engine engine = {"SQLite, SQL", true, open_database, insert,
                                             window, NULL, checkpoint, close_database};

    return sqlite3_compileoption_used("ENABLE_RTREE") ? &engine : NULL;
}
#else
const struct geo_engine *geo_sqlite(void) { return NULL; }
#endif
