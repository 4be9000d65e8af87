/* SPDX-License-Identifier: Apache-2.0 */
/* name_guard.c: the guard of each thread, and the names that trip it. See name_guard.h. */
#include "sql-lite-frontend/expr/name_guard.h"

#include <string.h>

#include "engine/base/ascii.h"

static _Thread_local struct name_guard *thread_guard;

struct name_guard *sdb__name_guard_set(struct name_guard *guard)
{
    struct name_guard *previous = thread_guard;

    thread_guard = guard;
    return previous;
}

bool sdb__guard_is_tripped(void)
{
    return thread_guard && thread_guard->is_tripped;
}

bool sdb__guard_is_for_statement(void)
{
    return thread_guard && thread_guard->is_for_statement;
}

void sdb__guard_trip(void)
{
    if (thread_guard) thread_guard->is_tripped = true;
}

static bool has_private_name(const struct buffer *list, const char *name)
{
    const char *names = (const char *)list->data;

    for (size_t at = 0; at < list->size; at += strlen(names + at) + 1)
        if (ascii_casecmp(names + at, name) == 0) return true;
    return false;
}

/* Attached databases are searched last, and other processes can add any name to them. */
void sdb__guard_table(const char *name, bool is_found)
{
    if (thread_guard && ((!is_found && thread_guard->names->has_attached) ||
                         has_private_name(&thread_guard->names->tables, name)))
        sdb__guard_trip();
}

void sdb__guard_all_tables(void)
{
    if (thread_guard && (thread_guard->names->has_attached || thread_guard->names->tables.size))
        sdb__guard_trip();
}

void sdb__guard_late_tables(bool prepares_sql)
{
    if (!sdb__guard_is_for_statement()) return;
    sdb__guard_all_tables();
    if (prepares_sql && thread_guard->names->functions.size) sdb__guard_trip();
}

void sdb__guard_function(const char *name)
{
    if (thread_guard && has_private_name(&thread_guard->names->functions, name)) sdb__guard_trip();
}

void sdb__guard_module(const char *name)
{
    if (thread_guard && has_private_name(&thread_guard->names->modules, name)) sdb__guard_trip();
}

void sdb__guard_triggers(void)
{
    if (thread_guard && thread_guard->names->has_triggers) sdb__guard_trip();
}
