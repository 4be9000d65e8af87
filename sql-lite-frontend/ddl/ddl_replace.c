/* SPDX-License-Identifier: Apache-2.0 */
#include "sql-lite-frontend/ddl/ddl_replace.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/resolve/resolve.h"

/* The old table is gone by the time that the query of the new one runs. */
static sdb_status check_replacing_query(struct sdb_stmt *stmt, const struct table *old)
{
    struct parse own;
    struct resolver r = {.p = &own, .schema = stmt->sql->schema, .guard = session_guard(stmt->sql)};
    size_t size;

    TRY(sdb__parse_within(&stmt->arena, stmt->text, stmt->size, UINT32_MAX, stmt->parse.is_standard,
                          &own, &size));
    sdb__resolve_select(&r, own.statement->definition->select, NULL, NULL);
    TRY(own.status);
    if (!sdb__select_reads(own.statement->definition->select, old)) return SDB_OK;
    return FAIL(SDB_INVALID, "cannot replace table %s with a query that reads it; create another "
                "table, then use DROP TABLE and ALTER TABLE ... RENAME", old->name);
}

/* END: the authorizer wants the statement ignored. */
static sdb_status drop_replaced(struct sdb_stmt *stmt, const struct table *old, bool is_view)
{
    struct statement *create = stmt->parse.statement;
    struct definition target = {.schema = old->schema, .name = create->definition->name};
    struct statement drop = {.kind = is_view ? STATEMENT_DROP_VIEW : STATEMENT_DROP_TABLE,
                             .definition = &target};
    const struct resolver r = {.p = &stmt->parse, .schema = stmt->sql->schema,
                               .guard = session_guard(stmt->sql)};
    const int params = stmt->parse.params;
    sdb_status status;

    if (!sdb__ask_statement(&r, &drop))
        return stmt->parse.status == SDB_OK ? SDB_END : stmt->parse.status;
    if (!is_view && create->definition->select) TRY(check_replacing_query(stmt, old));
    stmt->parse.statement = &drop;
    stmt->parse.params = 0;
    status = sdb__ddl_run(stmt);
    stmt->parse.statement = create;
    stmt->parse.params = params;
    return status;
}

sdb_status sdb__ddl_replace(struct sdb_stmt *stmt)
{
    const struct statement *s = stmt->parse.statement;
    const struct definition *d = s->definition;
    const bool is_view = s->kind == STATEMENT_CREATE_VIEW;
    const int database = d->schema      ? sdb__schema_database(stmt->sql->schema, d->schema)
                         : d->temporary ? DATABASE_TEMP : DATABASE_MAIN;
    const struct table *old =
        database == DATABASES_MOST ? NULL : sdb__schema_table(stmt->sql->schema, database, d->name);
    sdb_status status;

    if (d->lenient || (!is_view && s->kind != STATEMENT_CREATE_TABLE))
        return FAIL(SDB_INVALID, "OR REPLACE applies to tables and views, without IF NOT EXISTS; "
                    "use DROP ... IF EXISTS first");
    status = old ? drop_replaced(stmt, old, is_view) : SDB_OK;
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    return sdb__ddl_run(stmt);
}
