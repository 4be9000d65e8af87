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

#include "index/geo/spatial/quadtree.h"
#include "sql-lite-frontend/models/spatial/rtree_method.h"

struct geo_index {
    struct rtree *rtree; /* first: see rtree_method.h. NULL in a quadtree index. */
    struct quadtree quadtree;
    struct buffer scratch;
};

enum { GEO_INDEX_COLUMNS = 4 };

static inline void geo_index_round(const struct geo_box *box, int32_t out[GEO_INDEX_COLUMNS])
{
    out[0] = sdb__rtree_round_down(box->min_x);
    out[1] = sdb__rtree_round_up(box->max_x);
    out[2] = sdb__rtree_round_down(box->min_y);
    out[3] = sdb__rtree_round_up(box->max_y);
}

/* Interprets a key of the index; NULL becomes an empty geometry. It lasts until the next call. */
SDB_MUST_USE sdb_status sdb__geo_index_read(const struct instance *instance,
                                            const struct value *key, struct geometry *out);

/* A scan of the rows without a geometry, in rowid order. */
SDB_MUST_USE sdb_status sdb__geo_index_open_empty(const struct instance *instance, sdb_txn *txn,
                                                  sdb_cursor **out);
SDB_MUST_USE sdb_status sdb__geo_index_next_empty(const struct instance *instance,
                                                  sdb_cursor *cursor, int64_t *out_rowid);

/* geo_index_scan.c */
sdb_status sdb__geo_index_plan(struct instance *instance, struct method_path *path);
sdb_status sdb__geo_index_start(struct instance *instance, const struct method_scan *scan,
                                void **cursor);
sdb_status sdb__geo_index_next(void *cursor, struct method_batch *batch);
void sdb__geo_index_close_cursor(void *cursor);

#endif
