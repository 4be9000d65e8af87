/* SPDX-License-Identifier: Apache-2.0 */
/* plan_from_state.c: keeps the state of planning a FROM off the stack, where subqueries nest. */
#include <math.h>

#include "engine/base/heap_local.h"
#include "sql-lite-frontend/plan/plan_from.h"

struct op *sdb__plan_from(struct planner *planner, struct select *core, struct cells *cells,
                          bool *out_ordered)
{
    HEAP_LOCAL(struct from, f, 1, planner->p->arena->allocator);
    struct resolved *resolved = NULL;

    *out_ordered = false;
    if (!f) {
        planner->p->status = SDB_NOMEM;
        return NULL;
    }
    *f = (struct from){.planner = planner, .cells = cells, .rows = 1, .last_right = -1,
                       .wanted = INFINITY, .resolved = &resolved, .core = core};
    return sdb__from_plan(f, core, out_ordered);
}
