/* SPDX-License-Identifier: Apache-2.0 */
/* point_lookup.c: examines a statement's plan, whose headers cannot be included with binding.h. */
#include "bindings/python/src/point_lookup.h"

#include <assert.h>

#include "sql-lite-frontend/exec/stmt_state.h"

bool is_point_lookup(const sdb_stmt *stmt)
{
    assert(!stmt->steps);
    for (const struct op *op = stmt->planner.ops; op; op = op->made)
        if (!op->single && !op->kind->adds_no_rows) return false;
    return stmt->state == STMT_ROWS && stmt->rows;
}
