/* SPDX-License-Identifier: Apache-2.0 */
/* dump_dates.c: see dump_dates.h. */
#include "sql-lite-frontend/legacy/ddl/dump_dates.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/legacy/exec/dump_mode.h"
#include "sql-lite-frontend/legacy/schema/impure_dates.h"
#include "sql-lite-frontend/method/drift.h"
#include "sql-lite-frontend/schema/schema_entry.h"

static bool calls_no_clock(void *sql, struct expr *x)
{
    return !sdb__call_reads_clock(sql, x);
}

static bool has_clock_function(struct sdb_sql *sql, const struct table *table)
{
    for (const struct column *c = table->columns; c < table->columns + table->column_count; c++)
        if (!sdb__expr_walk(c->generated, calls_no_clock, sql)) return true;
    for (const struct index *index = table->indexes; index; index = index->next) {
        if (!sdb__expr_walk(index->where, calls_no_clock, sql)) return true;
        for (unsigned i = 0; index->has_expressions && i < index->count; i++)
            if (!sdb__expr_walk(index->parts[i].expr, calls_no_clock, sql)) return true;
    }
    return false;
}

static bool does_not_say_now(void *context, struct expr *x)
{
    (void)context;
    if (x->kind == EXPR_VALUE) return !sdb__date_is_now(&x->value);
    return x->kind != EXPR_CALL ||
           sdb__date_time_position(x->name, strlen(x->name)) < (int)expr_arg_count(x);
}

static bool is_impure_as_written(struct expr *x)
{
    return sdb__expr_may_read_zone(x) || !sdb__expr_walk(x, does_not_say_now, NULL);
}

static sdb_status find_now_in_rows(struct sdb_sql *sql, const struct table *table)
{
    struct sql_text text = {.allocator = sql->allocator};
    sdb_status status;
    sdb_stmt *rows;

    for (unsigned i = 0; i < table->column_count; i++) {
        sdb__text_add(&text, i ? ", " : "SELECT ");
        sdb__text_name(&text, table->columns[i].name);
    }
    sdb__text_add(&text, " FROM ");
    sdb__text_place(&text, table->schema, table->name);
    TRY(sdb__nested_prepare(sql, &text, &rows));
    do {
        status = nested_next(rows);
        for (unsigned i = 0; status == SDB_OK && i < table->column_count; i++)
            if (sdb__date_is_now(stmt_value_at(rows, i))) status = SDB_CONSTRAINT;
    } while (status == SDB_OK);
    nested_free(rows);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__dump_check_dates(struct sdb_sql *sql, const struct table *table)
{
    const struct made *made = sdb__lookup_entry(sql->schema, table, NULL);

    for (const struct index *index = table->indexes; index; index = index->next)
        if (index->reads_zone) return SDB_CONSTRAINT;
    if (has_clock_function(sql, table)) return SDB_CONSTRAINT;
    if (!made || made->has_pure_dates || !sdb__entry_calls_date(&made->entry)) return SDB_OK;
    for (const struct column *c = table->columns; c < table->columns + table->column_count; c++)
        if (is_impure_as_written(c->generated)) return SDB_CONSTRAINT;
    for (const struct check *check = table->checks; check; check = check->next)
        if (is_impure_as_written(check->expr)) return SDB_CONSTRAINT;
    return find_now_in_rows(sql, table);
}

static bool new_index_may_read_zone(const struct definition *d)
{
    for (const struct item *key = d->keys.first; key; key = key->next)
        if (sdb__expr_may_read_zone(key->expr)) return true;
    return sdb__expr_may_read_zone(d->where);
}

sdb_status sdb__dump_allow_dates(struct sdb_stmt *stmt, int database, const struct entry *entry)
{
    const struct statement *s = stmt->parse.statement;

    assert(dump_is_loading(stmt->sql));
    if (!sdb__entry_calls_date(entry)) return SDB_OK;
    if (s->kind == STATEMENT_CREATE_INDEX && new_index_may_read_zone(s->definition))
        sdb__dump_warn(stmt->sql, entry->name, "it may depend on the time zone, so no query reads "
                       "it; store that value in a column and index the column");
    else if (s->kind != STATEMENT_CREATE_TABLE)
        return SDB_OK;
    /* The write that follows inherits the marks of this one. */
    return sdb__schema_write(stmt->sql->databases[database].db, stmt->run.txns[database],
                             &(struct made){.entry = *entry});
}
