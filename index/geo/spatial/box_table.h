/* SPDX-License-Identifier: Apache-2.0 */
/*
 * box_table.h: a table of boxes with unique ids, indexed by an R-tree in the same keyspace.
 *
 * A row is one key: its box, then a payload. That key makes ids unique, and makes transactions that
 * change the same row conflict. The tree's handle does the buffering; see rtree.h.
 */
#ifndef SDB_INDEX_GEO_BOX_TABLE_H
#define SDB_INDEX_GEO_BOX_TABLE_H

#include "index/geo/spatial/rtree.h"

struct box_row {
    int64_t id;
    int32_t box[RTREE_COLUMNS_MAX];
    sdb_slice payload; /* borrowed */
};

/* The payload is valid as a value of sdb_get() is. SDB_NOTFOUND has no message. */
SDB_MUST_USE sdb_status sdb__box_table_get(const struct rtree_io *io, int64_t id,
                                           struct box_row *out);
/* SDB_EXISTS, without a message: the id is taken. */
SDB_MUST_USE sdb_status sdb__box_table_insert(const struct rtree_io *io, const struct box_row *row);
/* SDB_NOTFOUND has no message. */
SDB_MUST_USE sdb_status sdb__box_table_update(const struct rtree_io *io, const struct box_row *row);
SDB_MUST_USE sdb_status sdb__box_table_delete(const struct rtree_io *io, int64_t id);
/* Inserts rows without payloads as one packed tree, or none. SDB_CONSTRAINT: an id is taken. */
SDB_MUST_USE sdb_status sdb__box_table_load(const struct rtree_io *io, rtree_source_fn source,
                                            void *context);
/* An id above all others, which concurrent transactions do not get. SDB_LIMIT: there is none. */
SDB_MUST_USE sdb_status sdb__box_table_new_id(const struct rtree_io *io, int64_t *out_id);

/* A scan by id. Close it with sdb_cursor_close(). The payload is valid as a cursor's value is. */
SDB_MUST_USE sdb_status sdb__box_table_scan(const struct rtree_io *io, sdb_cursor **out);
SDB_MUST_USE sdb_status sdb__box_table_next(const struct rtree_io *io, sdb_cursor *cursor,
                                            struct box_row *out);

/* Checks the tree, and that it has exactly the boxes of the rows. */
SDB_MUST_USE sdb_status sdb__box_table_check(const struct rtree_io *io, struct rtree_report *out);

#endif
