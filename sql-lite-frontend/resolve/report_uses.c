/* SPDX-License-Identifier: Apache-2.0 */
/* report_uses.c: describes resolved names to the connection's use guard (exec/use_guard.h). */
#include <string.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/exec/builtin.h"
#include "sql-lite-frontend/exec/use_guard.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/resolve/method_resolve.h"
#include "sql-lite-frontend/resolve/resolve.h"

/* A nested statement and the definition of a table have no authorizer, but are reported too. */
static bool reports_uses(const struct resolver *r)
{
    if (!r->schema || !sdb__use_guard_active(r->schema->sql) || r->p->status != SDB_OK)
        return false;
    return r->guard || r->is_aside || (r->schema->sql->depth && !r->is_definition && !r->watch);
}

static void report_use(const struct resolver *r, struct sql_use use, uint32_t at)
{
    sdb_status status;

    /* The engine maintains sqlite_sequence and the statistics with nested statements. */
    if (use.kind == SQL_USES_TABLE && !r->guard && !resolver_is_stored(r) &&
        ascii_ncasecmp(use.name, "sqlite_", strlen("sqlite_")) == 0)
        return;
    status = sdb__use_check(r->schema->sql, &use);
    if (status != SDB_OK) sdb__parse_fail(r->p, status, at, "%s", sdb_errmsg());
}

/* Whether a table function computes its rows from its arguments. */
static bool is_generator(const struct row_function *f)
{
    if (!f || f->own) return false;
    if (f->which != ROW_FUNCTION_PLANNED) return !f->list || f->list == sdb__json_each;
    return f == &sdb__range_function || f == &sdb__time_series_function;
}

static void report_source(const struct resolver *r, const struct source *source,
                          const struct table *table, bool writes)
{
    const struct sql_use other = {SQL_USES_SOURCE, source->name, .writes = writes,
                                  .reads_only_arguments = is_generator(source->function)};

    report_use(r, table ? sdb__use_of_table(table, writes) : other, source->at);
}

void sdb__use_check_source(const struct resolver *r, const struct source *source)
{
    const struct table *table;

    if (!reports_uses(r) || !source->name || source->with || source->inspection) return;
    table = schema_use(r->p, r->schema, sdb__resolve_place(r, source), source->name);
    /* A table function may have the name of a table. */
    if (table && (table->is_view ? !source->select : table != source->table)) table = NULL;
    report_source(r, source, table, false);
}

void sdb__use_check_target(const struct resolver *r, const struct source *target)
{
    const struct table *table;

    if (!reports_uses(r)) return;
    table = schema_use(r->p, r->schema, sdb__resolve_place(r, target), target->name);
    if (table) report_source(r, target, table, true);
    else report_use(r, (struct sql_use){SQL_USES_TABLE, target->name, .writes = true}, target->at);
}

void sdb__use_check_call(const struct resolver *r, const struct expr *call)
{
    const struct function *function;
    bool is_own = false;

    if (!reports_uses(r) || call->kind != EXPR_CALL || !call->function) return;
    function = call->function;
    if (sdb__function_is_method(function)) return; /* it reads a table of the query */
    (void)sdb__function_own(r->schema->functions, call->name, call->list.count, false, &is_own);
    if (!is_own && (!function->scalar || function->purity != IMPURE)) return;
    /* A write cannot avoid its table's definition, so there only a way to other data counts. */
    if (r->is_aside && (is_own || function->needs == NEEDS_NOTHING)) return;
    const bool reads_data =
        is_own || function->scalar == sdb__builtin_scalar || function->needs == NEEDS_TABLES;

    report_use(r, (struct sql_use){SQL_USES_FUNCTION, call->name,
                                   .reads_only_arguments = !reads_data}, call->at);
}
