/* SPDX-License-Identifier: Apache-2.0 */
/* regexp_function.c: defines regexp(pattern, text) as regexp_matches(text, pattern, 's'). */
#include "tools/common/regexp_function.h"

#include <sdb/function.h>

#include "sql-lite-frontend/exec/own.h"
#include "sql-lite-frontend/func/analytics/func_regexp.h"

/* In SQLite's shell, too, a dot matches a line break. */
static sdb_status call_regexp(sdb_call *call)
{
    const struct value options = value_text("s", 1);
    const struct value *const args[] = {call->args[1], call->args[0], &options};

    return sdb__regexp_matches(call->call, args, 3, &call->out);
}

sdb_status regexp_define(void *context, sdb_sql *sql)
{
    const sdb_function regexp = {.size = sizeof regexp, .name = "regexp", .args = 2,
                                 .flags = SDB_FUNCTION_PURE | SDB_FUNCTION_INNOCUOUS,
                                 .each = call_regexp};

    (void)context;
    return sdb_sql_define(sql, &regexp);
}
