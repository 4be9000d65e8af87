/* SPDX-License-Identifier: Apache-2.0 */
/* op_measure.c: the groups and the measurements that EXPLAIN shows. */
#include <stdio.h>
#include <string.h>

#include "engine/base/clock.h"
#include "sql-lite-frontend/exec/op.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/schema/connection.h"

struct group *sdb__group_begin(struct planner *planner, const char *what, const char *name)
{
    struct group *group = sdb__plan_alloc(planner, 1, sizeof *group);
    size_t size = strlen(what) + strlen(name) + 1;
    char *text = group ? sdb__plan_alloc(planner, size, 1) : NULL;

    if (!text) return NULL;
    (void)snprintf(text, size, "%s%s", what, name);
    *group = (struct group){.within = planner->group, .text = text};
    planner->group = group;
    planner->groups++;
    return group;
}

void sdb__group_end(struct planner *planner, struct group *group)
{
    if (group) planner->group = group->within;
}

sdb_status sdb__op_measure(struct op *op, unsigned want)
{
    const struct run *run = op->eval.run;
    const sdb_db *db = run->sql->databases[DATABASE_MAIN].db;
    uint64_t begun = sdb__clock_now_ns(), pages = sdb__db_pages(db);
    sdb_status status = want ? op->kind->next(op, want) : op->kind->open(op);

    op->measures.ns += sdb__clock_now_ns() - begun;
    op->measures.pages += sdb__db_pages(db) - pages;
    op->measures.opened += !want;
    if (want && status == SDB_OK) op->measures.rows += op->count;
    return status;
}
