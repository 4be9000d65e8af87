/* SPDX-License-Identifier: Apache-2.0 */
/* geo_engine_sdb.c: sdb through SQL and through <sdb/spatial.h>, in a file, without syncs. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sdb/spatial.h>
#include <sdb/sql.h>

#include "bench/models/geo/geo_bench.h"

struct engine {
    sdb_db *db;
    sdb_sql *sql;
    sdb_stmt *begin, *commit, *insert, *window;
    sdb_spatial *index;
};

/* Returns whether the status is SDB_OK rather than SDB_END. */
static bool must(sdb_status status)
{
    if (status == SDB_OK || status == SDB_END) return status == SDB_OK;
    (void)fprintf(stderr, "sdb: %s: %s\n", sdb_status_name(status), sdb_errmsg());
    exit(1);
}

static struct engine *open_database(const char *path)
{
    struct engine *e = calloc(1, sizeof *e);
    sdb_options options = SDB_OPTIONS_INIT;

    if (!e) exit(1);
    options.durability = SDB_DURABILITY_NONE;
    must(sdb_open(path, &options, &e->db));
    return e;
}

static void checkpoint(void *self) { must(sdb_checkpoint(((struct engine *)self)->db)); }

static uint64_t close_database(void *self)
{
    struct engine *e = self;
    sdb_stats stats = {.size = sizeof stats};

    sdb_stmt_free(e->begin);
    sdb_stmt_free(e->commit);
    sdb_stmt_free(e->insert);
    sdb_stmt_free(e->window);
    sdb_sql_close(e->sql);
    sdb_spatial_close(e->index);
    checkpoint(e);
    checkpoint(e); /* space is reusable one checkpoint after it was freed */
    must(sdb_stat(e->db, &stats));
    must(sdb_close(e->db));
    free(e);
    return stats.used_bytes;
}

/* ---- SQL ---------------------------------------------------------------------------------- */

static sdb_stmt *prepare(const struct engine *e, const char *text)
{
    sdb_stmt *stmt;

    must(sdb_stmt_prepare(e->sql, text, strlen(text), &stmt, NULL));
    return stmt;
}

static void *open_sql(const char *path)
{
    struct engine *e = open_database(path);

    must(sdb_sql_open(e->db, NULL, &e->sql));
    must(sdb_sql_exec(e->sql, GEO_CREATE, NULL, NULL));
    e->begin = prepare(e, "BEGIN");
    e->commit = prepare(e, "COMMIT");
    e->insert = prepare(e, GEO_INSERT);
    e->window = prepare(e, GEO_WINDOW);
    return e;
}

static void bind_rectangle(sdb_stmt *stmt, const struct rectangle *r)
{
    must(sdb_stmt_bind_real(stmt, 1, r->min_x));
    must(sdb_stmt_bind_real(stmt, 2, r->max_x));
    must(sdb_stmt_bind_real(stmt, 3, r->min_y));
    must(sdb_stmt_bind_real(stmt, 4, r->max_y));
}

static void run(sdb_stmt *stmt)
{
    must(sdb_stmt_step(stmt));
    sdb_stmt_reset(stmt);
}

static void insert_sql(void *self, const struct rectangle *rectangles, size_t first, size_t count)
{
    const struct engine *e = self;

    if (count > 1) run(e->begin);
    for (size_t i = first; i < first + count; i++) {
        bind_rectangle(e->insert, &rectangles[i]);
        must(sdb_stmt_bind_int(e->insert, 5, (int64_t)i + 1));
        run(e->insert);
    }
    if (count > 1) run(e->commit);
}

static void window_sql(void *self, const struct rectangle *window, struct geo_answer *answer)
{
    const struct engine *e = self;
    int64_t sum = 0;

    bind_rectangle(e->window, window);
    for (; must(sdb_stmt_step(e->window)); answer->count++) sum += sdb_stmt_int(e->window, 0);
    sdb_stmt_reset(e->window);
    answer->sum += (double)sum;
}

/* ---- the C API ---------------------------------------------------------------------------- */

static void *open_api(const char *path)
{
    struct engine *e = open_database(path);

    must(sdb_spatial_open(e->db, "r", NULL, &e->index));
    return e;
}

struct source {
    const struct rectangle *rectangles;
    size_t next, end;
};

static sdb_status next_rectangle(void *context, int64_t *out_id, double *out_box)
{
    struct source *s = context;
    const struct rectangle *r = &s->rectangles[s->next];

    if (s->next == s->end) return SDB_END;
    *out_id = (int64_t)++s->next;
    out_box[0] = r->min_x;
    out_box[1] = r->max_x;
    out_box[2] = r->min_y;
    out_box[3] = r->max_y;
    return SDB_OK;
}

static void insert_api(void *self, const struct rectangle *rectangles, size_t first, size_t count)
{
    struct source source = {rectangles, first, first + count};
    const struct engine *e = self;
    double box[4];
    sdb_txn *txn;
    int64_t id;

    must(sdb_txn_begin(e->db, SDB_TXN_WRITE, &txn));
    while (next_rectangle(&source, &id, box) == SDB_OK)
        must(sdb_spatial_insert(txn, e->index, id, box));
    must(sdb_txn_commit(txn));
}

static void load_api(void *self, const struct rectangle *rectangles, size_t first, size_t count)
{
    struct source source = {rectangles, first, first + count};
    const struct engine *e = self;
    sdb_txn *txn;

    must(sdb_txn_begin(e->db, SDB_TXN_WRITE, &txn));
    must(sdb_spatial_load(txn, e->index, next_rectangle, &source));
    must(sdb_txn_commit(txn));
}

static void window_api(void *self, const struct rectangle *w, struct geo_answer *answer)
{
    const double box[4] = {w->min_x, w->max_x, w->min_y, w->max_y};
    const struct engine *e = self;
    sdb_spatial_cursor *cursor;
    int64_t id, sum = 0;
    sdb_txn *txn;

    must(sdb_txn_begin(e->db, SDB_TXN_READ, &txn));
    must(sdb_spatial_search(txn, e->index, SDB_SPATIAL_INTERSECTS, box, &cursor));
    for (; must(sdb_spatial_next(cursor, &id, NULL, NULL)); answer->count++) sum += id;
    sdb_spatial_cursor_close(cursor);
    sdb_txn_abort(txn);
    answer->sum += (double)sum;
}

static void nearest_api(void *self, float x, float y, unsigned k, struct geo_answer *answer)
{
    const double point[2] = {x, y};
    const struct engine *e = self;
    sdb_spatial_cursor *cursor;
    double distance;
    sdb_txn *txn;
    int64_t id;

    must(sdb_txn_begin(e->db, SDB_TXN_READ, &txn));
    must(sdb_spatial_nearest(txn, e->index, point, &cursor));
    for (; k && must(sdb_spatial_next(cursor, &id, NULL, &distance)); k--) {
        answer->count++;
        answer->sum += distance;
    }
    sdb_spatial_cursor_close(cursor);
    sdb_txn_abort(txn);
}

const struct geo_engine geo_sdb_sql = {"sdb, SQL", true, open_sql, insert_sql,
                                       window_sql, NULL, checkpoint, close_database};
const struct geo_engine geo_sdb_api = {"sdb, C", true, open_api, insert_api,
                                       window_api, nearest_api, checkpoint, close_database};
const struct geo_engine geo_sdb_api_packed = {"sdb, C, bulk load", true, open_api, load_api,
                                              window_api, nearest_api, checkpoint, close_database};
