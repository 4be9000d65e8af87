/* SPDX-License-Identifier: Apache-2.0 */
/* point_lookup.c: examines a statement's plan, whose headers cannot be included with binding.h. */
#include "bindings/python/src/point_lookup.h"

#include <assert.h>
#include <string.h>

#include "sql-lite-frontend/exec/stmt_state.h"

static bool adds_no_rows(const struct op *op)
{
    const char *name = op->kind->name;

    return strcmp(name, "project") == 0 || strcmp(name, "filter") == 0 ||
           strcmp(name, "limit") == 0;
}

bool is_point_lookup(const sdb_stmt *stmt)
{
    assert(!stmt->steps);
    for (const struct op *op = stmt->planner.ops; op; op = op->made)
        if (!op->single && !adds_no_rows(op)) return false;
    return stmt->state == STMT_ROWS && stmt->rows;
}
