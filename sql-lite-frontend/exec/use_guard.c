/* SPDX-License-Identifier: Apache-2.0 */
/* use_guard.c: installs and calls the connection's authorizer and use guard. */
#include "sql-lite-frontend/exec/use_guard.h"

#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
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

void sdb__use_guard_set(sdb_sql *sql, struct use_guard *guard)
{
    sql->guard = (struct guard){authorize_for_use_guard, guard, sql->guard.is_sqlite};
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

bool sdb__use_may_read(const sdb_sql *sql, const struct table *table)
{
    sdb_status status;

    if (!sdb__use_guard_active(sql)) return true;
    ASIDE(status = sdb__use_check_read(sql, table));
    return status == SDB_OK;
}

/* ---- hidden work -------------------------------------------------------------------------- */

const struct table *sdb__hidden_work_begin(sdb_sql *sql, const struct table *table, bool is_hidden)
{
    const struct table *outer = sql->hidden_work;

    if (is_hidden && !outer && !MUTANT(hidden_work_quotes_values)) sql->hidden_work = table;
    return outer;
}

static const char *withhold_text(const sdb_sql *sql, const char *text)
{
    const struct use_guard *guard = sdb__use_guard_active(sql);

    assert(guard && guard->withhold);
    return guard->withhold(guard->context, text);
}

static const char *hidden_object_kind(const struct table *table)
{
    return table->is_view ? "materialized view" : "table";
}

/* The messages of these have only names, and say what to do next. */
static bool quotes_no_data(sdb_status status)
{
    return status == SDB_OK || status == SDB_NOMEM || status == SDB_CANCELLED ||
           status == SDB_TIMEOUT || status == SDB_CONFLICT || status == SDB_DENIED;
}

sdb_status sdb__hidden_work_end(sdb_sql *sql, const struct table *outer, sdb_status status)
{
    const struct table *table = sql->hidden_work;

    sql->hidden_work = outer;
    if (table == outer || quotes_no_data(status)) return status;
    const char *reason = withhold_text(sql, sdb_errmsg());

    return FAIL(status, "%s \"%.128s\": %s; %s", hidden_object_kind(table), table->name,
                status == SDB_INVALID ? "an expression fails for a row" : sdb_status_text(status),
                reason);
}

void sdb__hidden_work_warning(const sdb_sql *sql, const char *text, char *out, size_t size)
{
    const struct table *table = sql->hidden_work;

    (void)snprintf(out, size, "%s \"%.128s\" has a warning; %s", hidden_object_kind(table),
                   table->name, withhold_text(sql, text));
}
