/* SPDX-License-Identifier: Apache-2.0 */
/* use_guard.c: installs and calls the connection's authorizer and use guard. */
#include "sql-lite-frontend/exec/use_guard.h"

#include "sql-lite-frontend/schema/connection.h"

void sdb_sql_on_access(sdb_sql *sql, sdb_access_fn fn, void *context)
{
    if (fn || sql->guard.fn) session_expire_plans(sql);
    sql->guard = (struct guard){fn, context, false};
}

void sdb_sql_on_sqlite_access(sdb_sql *sql, sdb_access_fn fn, void *context)
{
    sdb_sql_on_access(sql, fn, context);
    sql->guard.is_sqlite = true;
}

static sdb_verdict authorize_for_use_guard(void *context, const sdb_access *access)
{
    const struct use_guard *guard = context;

    return guard->authorize(guard->context, access);
}

void sdb__use_guard_install(sdb_sql *sql, struct use_guard *guard)
{
    sdb_sql_on_access(sql, authorize_for_use_guard, guard);
}

bool sdb__use_guard_caches_plans(const sdb_sql *sql)
{
    return sql->guard.fn == authorize_for_use_guard &&
           ((const struct use_guard *)sql->guard.context)->caches_plans;
}

const struct use_guard *sdb__use_guard_active(const sdb_sql *sql)
{
    const struct use_guard *guard =
        sql && sql->guard.fn == authorize_for_use_guard ? sql->guard.context : NULL;

    return guard && guard->check ? guard : NULL;
}

sdb_status sdb__use_check(const sdb_sql *sql, const struct sql_use *use)
{
    const struct use_guard *guard = sdb__use_guard_active(sql);

    return guard ? guard->check(guard->context, use) : SDB_OK;
}

struct sql_use sdb__use_of_table(const struct table *table, bool writes)
{
    return (struct sql_use){SQL_USES_TABLE, table->name, writes,
                            .module = table_is_virtual(table) ? table->spec->name : NULL};
}

sdb_status sdb__use_check_read(const sdb_sql *sql, const struct table *table)
{
    const struct sql_use use = sdb__use_of_table(table, false);

    return sdb__use_check(sql, &use);
}
