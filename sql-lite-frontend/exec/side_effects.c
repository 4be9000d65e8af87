/* SPDX-License-Identifier: Apache-2.0 */
/* side_effects.c: see side_effects.h. */
#include "sql-lite-frontend/exec/side_effects.h"

#include <stdio.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/stmt_state.h"

static bool is_checking(const struct sdb_sql *sql)
{
    return sql->running_checks || (sql->planning && sql->planning->is_check);
}

sdb_status sdb__stored_call_begin(const struct stored_call *call)
{
    const struct own_function *function = &call->copy;
    char caller[160], message[400];

    assert(function->own.flags & SDB_FUNCTION_SIDE_EFFECTS);
    if (call->name) (void)snprintf(caller, sizeof caller, "%s \"%.128s\"", call->kind, call->name);
    else (void)snprintf(caller, sizeof caller, "%s", call->kind);
    if (is_checking(function->sql))
        return FAIL(SDB_INVALID, "unsafe use of %s(); %s calls it, and a check of the database "
                    "cannot have side effects", function->own.name, caller);
    (void)snprintf(message, sizeof message, "%s calls %.64s(), which acts outside the database; "
                   "PRAGMA trusted_schema = OFF refuses such calls", caller, function->own.name);
    sdb_sql_warn(function->sql, message);
    return SDB_OK;
}
