/* SPDX-License-Identifier: Apache-2.0 */
/*
 * geo_index.h: what the files of the index methods spatial and quadtree share.
 *
 * The first keeps the bounding box of each geometry in an R-tree, and the second the cell of each
 * point in a quadtree. A row whose geometry is NULL or empty has neither. It gets a key of its own,
 * because an order by distance must still return it.
 */
#ifndef SDB_SQL_MODELS_SPATIAL_GEO_INDEX_H
#define SDB_SQL_MODELS_SPATIAL_GEO_INDEX_H

#include <math.h>

#include "index/geo/spatial/quadtree.h"
#include "sql-lite-frontend/models/spatial/rtree_method.h"

struct geo_index {
    struct rtree *rtree; /* first: see rtree_method.h. NULL in a quadtree index. */
    struct quadtree quadtree;
    struct buffer scratch;
    bool lacks_marks; /* it is known that no connection gives the index any (geo_index_drift.c) */
};

enum { GEO_INDEX_COLUMNS = 4 };

static inline void geo_index_round(const struct geo_box *box, int32_t out[GEO_INDEX_COLUMNS])
{
    out[0] = sdb__rtree_round_down(box->min_x);
    out[1] = sdb__rtree_round_up(box->max_x);
    out[2] = sdb__rtree_round_down(box->min_y);
    out[3] = sdb__rtree_round_up(box->max_y);
}

/* What the index holds for one row. */
struct geo_entry {
    bool is_empty;
    bool may_drift;                 /* another build may give the same geometry another box */
    struct geo_box exact;           /* before it is rounded to one of the next two */
    int32_t box[GEO_INDEX_COLUMNS]; /* in an R-tree */
    uint64_t cell;                  /* in a quadtree */
};

/* Moves each side of a box outward by `margin` times its coordinate, and by at least `margin`. */
static inline struct geo_box geo_index_widen(const struct geo_box *b, double margin)
{
    return (struct geo_box){.min_x = b->min_x - margin * (1 + fabs(b->min_x)),
                            .min_y = b->min_y - margin * (1 + fabs(b->min_y)),
                            .max_x = b->max_x + margin * (1 + fabs(b->max_x)),
                            .max_y = b->max_y + margin * (1 + fabs(b->max_y))};
}

/* Interprets a key of the index; NULL becomes an empty geometry. It lasts until the next call. */
SDB_MUST_USE sdb_status sdb__geo_index_read(const struct instance *instance,
                                            const struct value *key, struct geometry *out);

/* A scan of the rows without a geometry, in rowid order. */
SDB_MUST_USE sdb_status sdb__geo_index_open_empty(const struct instance *instance, sdb_txn *txn,
                                                  sdb_cursor **out);
SDB_MUST_USE sdb_status sdb__geo_index_next_empty(const struct instance *instance,
                                                  sdb_cursor *cursor, int64_t *out_rowid);

/* SDB_OK if the row is one of those, and otherwise SDB_NOTFOUND. */
SDB_MUST_USE sdb_status sdb__geo_index_find_empty(const struct instance *instance, sdb_txn *txn,
                                                  int64_t rowid);

/* geo_index_drift.c */

/* Whether another build may round the box of an R-tree's entry for `g` to other numbers. */
bool sdb__geo_index_rounding_may_drift(const struct geometry *g, const struct geo_box *exact);

/* Before a write: whether each entry has a mark. Adds the marks if the index needs them. */
SDB_MUST_USE sdb_status sdb__geo_index_ensure_marks(struct instance *instance, struct run *run,
                                                    bool *out_has_marks);
/* These two are for an index that has marks. SDB_NOTFOUND: the row had none, and so no entry. */
SDB_MUST_USE sdb_status sdb__geo_index_mark(const struct instance *instance, int64_t rowid);
SDB_MUST_USE sdb_status sdb__geo_index_unmark(const struct instance *instance, int64_t rowid);
SDB_MUST_USE sdb_status sdb__geo_index_unmark_all(const struct instance *instance);
/* SDB_CORRUPT: the index has marks, but not for each entry. */
SDB_MUST_USE sdb_status sdb__geo_index_check_marks(const struct instance *instance,
                                                   struct run *run);
/* After a check has found a difference: fails, and says whether that is drift or damage. */
SDB_MUST_USE sdb_status sdb__geo_index_judge(struct instance *instance, struct run *run);

/*
 * Replaces a computed entry with the row's stored one, or returns SDB_NOTFOUND. Unless
 * `has_any_key`, the entry must be of the same geometry.
 */
SDB_MUST_USE sdb_status sdb__geo_index_locate(const struct instance *instance,
                                              const struct rtree_io *io, int64_t rowid,
                                              bool has_any_key, struct geo_entry *entry);

/* geo_index_scan.c */
sdb_status sdb__geo_index_plan(struct instance *instance, struct method_path *path);
sdb_status sdb__geo_index_start(struct instance *instance, const struct method_scan *scan,
                                void **cursor);
sdb_status sdb__geo_index_next(void *cursor, struct method_batch *batch);
void sdb__geo_index_close_cursor(void *cursor);

#endif
