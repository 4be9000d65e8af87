/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/spatial.h: a transactional R*-tree of boxes, with window and nearest-neighbour queries.
 *
 *     sdb_spatial_insert(txn, index, 7, (double[]){min_x, max_x, min_y, max_y});
 *
 *     sdb_spatial_search(txn, index, SDB_SPATIAL_INTERSECTS, window, &cursor);
 *     while (sdb_spatial_next(cursor, &id, NULL, NULL) == SDB_OK) use(id);
 *     sdb_spatial_cursor_close(cursor);
 *
 * Boxes. A box is an array of 2 * dimensions doubles: the minimum and the maximum on the first
 * axis, then on the second, and so on. It includes its edges, and a point has min == max.
 * Coordinates may be infinite but not NaN. They are stored as float32, rounded outward, and so is
 * a window. A search therefore misses nothing, but may return a box that is within one float32
 * step of matching.
 *
 * Transactions. Calls take a transaction of sdb/kv.h, which may also change other keyspaces. It
 * sees its own changes, and its savepoints and its commit include them without any further call.
 * Two transactions conflict only if they change the same id, or if a serializable one has searched
 * an index that the other changes. A call that fails changes nothing.
 *
 * Threads. An index may be used by any number of threads. A cursor belongs to its transaction.
 *
 * Errors. Besides those listed, a call may return SDB_NOMEM, SDB_IO or SDB_CORRUPT; SDB_INVALID for
 * a NULL argument, an invalid box or a batch; and SDB_READONLY for a change in a read transaction.
 */
#ifndef SDB_SPATIAL_H
#define SDB_SPATIAL_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SDB_SPATIAL_DIMENSIONS_MAX 5u

typedef struct sdb_spatial sdb_spatial;
typedef struct sdb_spatial_cursor sdb_spatial_cursor;

/* Zero in a field selects its default. Begin with SDB_SPATIAL_OPTIONS_INIT. */
typedef struct sdb_spatial_options {
    size_t size;         /* sizeof(sdb_spatial_options) */
    unsigned dimensions; /* 1 to 5. Default: those of the existing index, or 2 for a new one */
    unsigned flags;      /* SDB_KEYSPACE_MUST_EXIST or SDB_KEYSPACE_MUST_MAKE */
} sdb_spatial_options;

#ifdef __cplusplus
#define SDB_SPATIAL_OPTIONS_INIT sdb_spatial_options{sizeof(sdb_spatial_options), 0, 0}
#else
#define SDB_SPATIAL_OPTIONS_INIT ((sdb_spatial_options){.size = sizeof(sdb_spatial_options)})
#endif

/*
 * Opens the index in the keyspace `name`. If there is none, it is created and committed; only
 * transactions that begin afterwards can use it. `options` may be NULL. sdb_keyspace_drop() deletes
 * an index. SDB_NOTFOUND, SDB_EXISTS: as `flags` ask. SDB_INVALID: the keyspace holds something
 * else, or the index has other dimensions. Close *out_index before the database.
 */
SDB_API SDB_MUST_USE sdb_status sdb_spatial_open(sdb_db *db, const char *name,
                                                 const sdb_spatial_options *options,
                                                 sdb_spatial **out_index);
/* Transactions that have used the index may still be committed afterwards. NULL is allowed. */
SDB_API void sdb_spatial_close(sdb_spatial *index);
SDB_API unsigned sdb_spatial_dimensions(const sdb_spatial *index);

/* ---- changes ------------------------------------------------------------------------------ */

/* SDB_EXISTS: the id has a box already. */
SDB_API SDB_MUST_USE sdb_status sdb_spatial_insert(sdb_txn *txn, sdb_spatial *index, int64_t id,
                                                   const double *box);
/* SDB_NOTFOUND: the id has no box. */
SDB_API SDB_MUST_USE sdb_status sdb_spatial_delete(sdb_txn *txn, sdb_spatial *index, int64_t id);

/* Returns SDB_OK with an entry, SDB_END after the last, or an error. It must not write to `txn`. */
typedef sdb_status (*sdb_spatial_source_fn)(void *context, int64_t *out_id, double *out_box);
/*
 * Inserts all entries of `source`, or none. They are sorted into a packed tree in bounded memory.
 * SDB_CONSTRAINT: an id has a box already. An error of `source` is returned.
 */
SDB_API SDB_MUST_USE sdb_status sdb_spatial_load(sdb_txn *txn, sdb_spatial *index,
                                                 sdb_spatial_source_fn source, void *context);

/*
 * Moves all committed changes into the main tree now, in transactions of its own. This is optional:
 * it is done in the background when enough have accumulated.
 */
SDB_API SDB_MUST_USE sdb_status sdb_spatial_compact(sdb_spatial *index);

/* ---- queries ------------------------------------------------------------------------------ */

/* The stored box of an id. SDB_NOTFOUND: it has none. */
SDB_API SDB_MUST_USE sdb_status sdb_spatial_get(sdb_txn *txn, sdb_spatial *index, int64_t id,
                                                double *out_box);

typedef enum sdb_spatial_relation {
    SDB_SPATIAL_INTERSECTS, /* the box has a point in common with the window */
    SDB_SPATIAL_WITHIN,     /* the box lies within the window */
    SDB_SPATIAL_COVERS      /* the window lies within the box */
} sdb_spatial_relation;

/*
 * Both open a cursor over the index as it is now; later changes of the transaction do not affect
 * it. `search` returns the matching entries in no particular order. `nearest` returns all entries
 * by increasing Euclidean distance from `point`, which has one finite coordinate per dimension,
 * and does only the work for those that are read. Close *out_cursor before the transaction ends.
 */
SDB_API SDB_MUST_USE sdb_status sdb_spatial_search(sdb_txn *txn, sdb_spatial *index,
                                                   sdb_spatial_relation relation,
                                                   const double *window,
                                                   sdb_spatial_cursor **out_cursor);
SDB_API SDB_MUST_USE sdb_status sdb_spatial_nearest(sdb_txn *txn, sdb_spatial *index,
                                                    const double *point,
                                                    sdb_spatial_cursor **out_cursor);

/*
 * The next entry, or SDB_END. `out_box` and `out_distance` may be NULL; the distance is 0 in a
 * window search. SDB_INVALID: the transaction has ended, or has rolled back what the cursor reads.
 */
SDB_API SDB_MUST_USE sdb_status sdb_spatial_next(sdb_spatial_cursor *cursor, int64_t *out_id,
                                                 double *out_box, double *out_distance);
/* NULL is allowed. */
SDB_API void sdb_spatial_cursor_close(sdb_spatial_cursor *cursor);

/* Reads and verifies the whole index. *out_count, which may be NULL, is the number of entries. */
SDB_API SDB_MUST_USE sdb_status sdb_spatial_check(sdb_txn *txn, sdb_spatial *index,
                                                  uint64_t *out_count);

#ifdef __cplusplus
}
#endif
#endif
