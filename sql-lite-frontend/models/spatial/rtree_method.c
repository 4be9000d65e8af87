/* SPDX-License-Identifier: Apache-2.0 */
/* rtree_method.c: passes SQL's calls about write buffering on to an R-tree. */
#include "sql-lite-frontend/models/spatial/rtree_method.h"

#include "sql-lite-frontend/exec/op.h"

sdb_status sdb__spatial_poll(void *run) { return run_check(run); }

sdb_status sdb__rtree_method_flush(struct instance *instance)
{
    struct rtree_io io = instance_io(instance, instance->txn, NULL);

    return sdb__rtree_flush(&io);
}

void sdb__rtree_method_mark(struct instance *instance)
{
    sdb__rtree_mark(instance_rtree(instance));
}

void sdb__rtree_method_rollback_to_mark(struct instance *instance)
{
    sdb__rtree_rollback_to_mark(instance_rtree(instance));
}

void sdb__rtree_method_release(struct instance *instance)
{
    sdb__rtree_release(instance_rtree(instance));
}

void sdb__rtree_method_discard(struct instance *instance)
{
    sdb__rtree_discard(instance_rtree(instance));
}
