/* SPDX-License-Identifier: Apache-2.0 */
/* geo_bench.h: an engine in the spatial benchmark. A call that fails ends the program. */
#ifndef SDB_BENCH_MODELS_GEO_GEO_BENCH_H
#define SDB_BENCH_MODELS_GEO_GEO_BENCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Floats, so that no engine rounds and all must give the same answers. */
struct rectangle {
    float min_x, max_x, min_y, max_y;
};

/* Of the ids in a window; for nearest neighbours, `sum` is that of their distances. */
struct geo_answer {
    uint64_t count;
    double sum;
};

struct geo_engine {
    const char *name;
    bool is_stored; /* in the file at `path` */
    void *(*open)(const char *path);
    /* Inserts rectangles[first] and those after it in one transaction. Its id is its index + 1. */
    void (*insert)(void *self, const struct rectangle *rectangles, size_t first, size_t count);
    /* Add to *answer. Each query is its own transaction. `nearest` may be NULL. */
    void (*window)(void *self, const struct rectangle *window, struct geo_answer *answer);
    void (*nearest)(void *self, float x, float y, unsigned k, struct geo_answer *answer);
    /* Writes all that is committed to the main file; or NULL. */
    void (*checkpoint)(void *self);
    /* Returns the bytes in use, in the file or on the heap. */
    uint64_t (*close)(void *self);
};

extern const struct geo_engine geo_sdb_sql, geo_sdb_api, geo_sdb_api_packed;
/* NULL: SQLite is not installed, or lacks the R*Tree module. */
const struct geo_engine *geo_sqlite(void);

#define GEO_CREATE "CREATE VIRTUAL TABLE r USING rtree(id, min_x, max_x, min_y, max_y)"
#define GEO_INSERT "INSERT INTO r VALUES (?5, ?1, ?2, ?3, ?4)"
#define GEO_WINDOW                                                                                 \
    "SELECT id FROM r WHERE max_x >= ?1 AND min_x <= ?2 AND max_y >= ?3 AND min_y <= ?4"

#endif
