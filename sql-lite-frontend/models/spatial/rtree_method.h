/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_method.h: the callbacks that are the same for every method that is built on an R-tree.
 * The state of such a method, instance->self, begins with its `struct rtree *`.
 */
#ifndef SDB_SQL_MODELS_SPATIAL_RTREE_METHOD_H
#define SDB_SQL_MODELS_SPATIAL_RTREE_METHOD_H

#include "index/geo/spatial/rtree.h"
#include "sql-lite-frontend/models/spatial/spatial_methods.h"

/* run_check() of a `struct run`. */
sdb_status sdb__spatial_poll(void *run);

static inline struct rtree *instance_rtree(const struct instance *instance)
{
    return *(struct rtree *const *)instance->self;
}

/* `run` may be NULL: the call then cannot be interrupted. */
static inline struct rtree_io instance_io(const struct instance *instance, sdb_txn *txn,
                                          struct run *run)
{
    return (struct rtree_io){instance_rtree(instance), txn, run ? sdb__spatial_poll : NULL, run};
}

sdb_status sdb__rtree_method_flush(struct instance *instance);
void sdb__rtree_method_mark(struct instance *instance);
void sdb__rtree_method_rollback_to_mark(struct instance *instance);
void sdb__rtree_method_release(struct instance *instance);
void sdb__rtree_method_discard(struct instance *instance);

/* A search flushes by itself, so a lookup by rowid does not force a flush. */
#define RTREE_METHOD_BUFFERING                                                                     \
    .reads_buffer = true, .flush = sdb__rtree_method_flush, .mark = sdb__rtree_method_mark,        \
    .rollback_to_mark = sdb__rtree_method_rollback_to_mark, .release = sdb__rtree_method_release,  \
    .discard = sdb__rtree_method_discard

#endif
