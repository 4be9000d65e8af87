/* SPDX-License-Identifier: Apache-2.0 */
/* dump_needs.c: see dump_needs.h. Each check returns SDB_CONSTRAINT or an error for a need. */
#include "sql-lite-frontend/legacy/api/dump_needs.h"

#include <assert.h>
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/legacy/ddl/compare_stored.h"
#include "sql-lite-frontend/legacy/ddl/dump_dates.h"
#include "sql-lite-frontend/legacy/dml/dump_rows.h"
#include "sql-lite-frontend/legacy/resolve/refused_definitions.h"
#include "sql-lite-frontend/legacy/schema/semantics.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/dml/checked_column.h"

static sdb_status check_stored_values(struct sdb_sql *sql, const struct table *table,
                                      const struct column *column, enum column_check check)
{
    struct sql_text text = {.allocator = sql->allocator};
    struct arena arena = {.allocator = sql->allocator};
    sdb_status status;
    sdb_stmt *rows;

    sdb__text_add(&text, "SELECT ");
    sdb__text_name(&text, column->name);
    sdb__text_add(&text, " FROM ");
    sdb__text_place(&text, table->schema, table->name);
    TRY(sdb__nested_prepare(sql, &text, &rows));
    while ((status = nested_next(rows)) == SDB_OK) {
        sdb__arena_reset(&arena);
        status = sdb__column_run_check(check, column, &arena, *stmt_value_at(rows, 0));
        if (status == SDB_END) status = SDB_CONSTRAINT;
        if (status != SDB_OK) break;
    }
    sdb__arena_done(&arena);
    nested_free(rows);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status check_constraints(struct run *run, const struct table *table)
{
    bool may_fail = table->has_exact_key;

    if (table->is_stale) TRY(sdb__stored_compare(run, table, NULL));
    for (const struct index *i = table->indexes; i; i = i->next) {
        if (i->state == INDEX_DUPLICATES) return SDB_CONSTRAINT;
        const sdb_status status =
            i->state == INDEX_STALE ? sdb__stored_compare(run, table, i) : SDB_OK;

        if (i->unique || status != SDB_CORRUPT) TRY(status);
    }
    for (const struct check *c = table->checks; c && !may_fail; c = c->next)
        may_fail = sdb__expr_may_have_changed(table, c->expr);
    for (const struct column *c = table->columns; c < table->columns + table->column_count; c++)
        may_fail |= c->not_null && sdb__expr_may_have_changed(table, c->generated);
    return may_fail ? sdb__ddl_pass_apart(run, run->sql->schema, STATEMENT_VERIFY, table) : SDB_OK;
}

/* Rows may expire before the dump is loaded. */
static sdb_status check_expiry(struct arena *arena, const struct method_spec *spec)
{
    const struct method *engine = spec && spec->is_engine ? sdb__engine_find(spec->name) : NULL;
    bool has_expiry = false;

    if (engine && engine->has_expiry) TRY(engine->has_expiry(arena, spec, &has_expiry));
    return has_expiry ? SDB_CONSTRAINT : SDB_OK;
}

/* `host` lends its memory, and has the connection's transactions. */
static sdb_status check_table(sdb_stmt *host, const struct table *table)
{
    struct parse p;

    if (table->is_view) {
        if (table->materialization == MATERIALIZED_CURRENT &&
            sdb__semantics_mentions(table->text, "time_bucket_gapfill"))
            return SDB_CONSTRAINT;
        return sdb__matview_check_as_new(&host->run, table);
    }
    TRY(check_expiry(&host->arena, table->spec));
    TRY(sdb__dump_check_dates(host->sql, table));
    parse_init(&p, &host->arena, table->text);
    if (sdb__refused_find(&p, host->sql->schema, table)) return SDB_CONSTRAINT;
    TRY(p.status);
    for (unsigned i = 0; i < table->column_count; i++) {
        enum column_check check;

        TRY(sdb__column_find_check(&host->arena, host->sql->schema, table, i, &check));
        if (check) TRY(check_stored_values(host->sql, table, &table->columns[i], check));
    }
    return table->spec ? SDB_OK : check_constraints(&host->run, table);
}

static sdb_status check_by_name(sdb_stmt *host, const char *name)
{
    const struct table *table;

    TRY(sdb__session_schema(host->sql, host->run.txns));
    TRY(sdb__schema_parse(host->sql->schema, NULL));
    host->run.schema = host->sql->schema;
    table = sdb__schema_table(host->sql->schema, DATABASE_MAIN, name);
    return table && table->text && !table_is_virtual(table) ? check_table(host, table) : SDB_OK;
}

sdb_status sdb__dump_needs_exceptions(sdb_sql *sql, const char *name, bool *out_needs)
{
    static const char any[] = "SELECT 1";
    sdb_status status;
    sdb_stmt *host;

    assert(session_is_open(sql));
    TRY(sdb__nested_text(sql, any, strlen(any), &host));
    memcpy(host->run.txns, sql->txns, sizeof sql->txns);
    status = check_by_name(host, name);
    memset(host->run.txns, 0, sizeof host->run.txns);
    nested_free(host);
    *out_needs = status == SDB_CONSTRAINT || status == SDB_CORRUPT || status == SDB_INVALID;
    return *out_needs ? SDB_OK : status;
}
