/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_table.h: what the two files of the rtree virtual table share.
 *
 * Column 0 is the id, which is also the rowid. The coordinates follow, then the auxiliary columns.
 * Those are the payload of the row in the box table, as a record.
 */
#ifndef SDB_SQL_MODELS_SPATIAL_RTREE_TABLE_H
#define SDB_SQL_MODELS_SPATIAL_RTREE_TABLE_H

#include "index/geo/spatial/box_table.h"
#include "sql-lite-frontend/models/spatial/rtree_method.h"

enum { RTREE_TABLE_COLUMNS_MAX = 100 }; /* as in SQLite */

struct rtree_table {
    struct rtree *tree; /* first: see rtree_method.h */
    unsigned coordinates, auxiliaries;
    bool is_integer;
    struct buffer record;
};

/* rtree_table_scan.c */
sdb_status sdb__rtree_table_plan(struct instance *instance, struct method_path *path);
sdb_status sdb__rtree_table_start(struct instance *instance, const struct method_scan *scan,
                                  void **cursor);
sdb_status sdb__rtree_table_next(void *cursor, struct method_batch *batch);
void sdb__rtree_table_close_cursor(void *cursor);

#endif
