/* SPDX-License-Identifier: Apache-2.0 */
/* misread_times.c: see misread_times.h. */
#include "sql-lite-frontend/legacy/resolve/misread_times.h"

#include <sdb/hook.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/legacy/exec/dump_mode.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/types/typing.h"

#define MISREAD_TIME_ADVICE                                                                        \
    "treats a time as a number, such as its year; use an INTERVAL, date_diff() or unixepoch()"

static bool is_integer_literal(const struct expr *x, int64_t value)
{
    return x && x->kind == EXPR_VALUE && x->value.type == VALUE_INT && x->value.i == value;
}

/* `day + 0` and `day * 1` are how SQLite programs ask for the year. */
static bool asks_for_leading_number(const struct expr *x)
{
    return (x->op == OP_ADD && is_integer_literal(x->right, 0)) ||
           (x->op == OP_MUL && is_integer_literal(x->right, 1));
}

static bool is_time(const struct expr *x) { return x && strict_is_temporal(x->strict); }

/* A year sorts among dates, and 0 before all of them. Seconds and Julian days do not. */
static bool is_misordered(const struct expr *time, const struct expr *number)
{
    enum { LAST_DATE_AS_NUMBER = 99991231 };

    if (!is_time(time) || !strict_is_number(sdb__expr_type(number)) ||
        is_integer_literal(number, 0))
        return false;
    if (time->strict.type == STRICT_INTERVAL) return true;
    return sdb__expr_calls(number, " unixepoch julianday ") ||
           (number->kind == EXPR_VALUE && sdb__value_double(&number->value) > LAST_DATE_AS_NUMBER);
}

/* The type rules have replaced each operation that is defined for times. */
static bool keeps_times(void *context, struct expr *x)
{
    (void)context;
    if (expr_is_arithmetic(x) && x->op != OP_PLUS)
        return (!is_time(x->left) && !is_time(x->right)) || asks_for_leading_number(x);
    if (x->kind == EXPR_BINARY && sdb__comparison_orders(x))
        return !is_misordered(x->left, x->right) && !is_misordered(x->right, x->left);
    return !sdb__expr_calls(x, " abs round trunc floor ceil ceiling sign mod ") ||
           !is_time(x->list.first->expr);
}

/* `column` is the one that `x` generates, or NULL. */
static bool misreads_time(struct parse *p, const struct schema *schema, const struct table *table,
                          const struct column *column, const struct expr *x)
{
    struct source source = {.schema = table->schema, .name = table->name};
    struct resolver r = {.p = p, .schema = schema, .has_digit_booleans = true};
    struct select *over = sdb__resolve_table(&r, &source, NULL);
    struct expr *copy = sdb__expr_copy(p, x);

    sdb__resolve_over(&r, copy, over);
    if (p->status != SDB_OK) return false;
    if (column && strict_is_number(column->strict) && is_time(copy) && !asks_for_leading_number(x))
        return true;
    return !sdb__expr_walk(copy, keeps_times, NULL);
}

static bool has_time_column(const struct table *table)
{
    for (unsigned i = 0; i < table->column_count; i++)
        if (strict_is_temporal(table->columns[i].strict)) return true;
    return false;
}

static sdb_status refuse_among(struct sdb_stmt *stmt, const struct table *table, const char *name,
                               const struct constraint *first)
{
    for (const struct constraint *c = first; c; c = c->next) {
        const int column = c->kind == CONSTRAINT_GENERATED ? sdb__table_column(table, name) : -1;
        struct parse p;

        if (c->kind != CONSTRAINT_CHECK && column < 0) continue;
        parse_init(&p, &stmt->arena, stmt->text);
        p.end = stmt->text + stmt->size;
        const bool misreads = misreads_time(&p, stmt->sql->schema, table,
                                            column < 0 ? NULL : &table->columns[column], c->expr);

        if (misreads && sdb__dump_grants(stmt->sql, table))
            sdb__dump_warn(stmt->sql, table->name,
                           "a CHECK constraint or generated column " MISREAD_TIME_ADVICE);
        else if (misreads)
            sdb__parse_fail(&p, SDB_INVALID, c->expr->at, "%s%s " MISREAD_TIME_ADVICE,
                            column < 0 ? "a CHECK constraint" : "generated column ",
                            column < 0 ? "" : name);
        TRY(p.status);
    }
    return SDB_OK;
}

bool sdb__misread_times_find(struct parse *p, const struct schema *schema,
                             const struct table *table)
{
    bool misreads = false;

    if (table->is_standard || table->is_view || !has_time_column(table)) return false;
    for (const struct check *c = table->checks; c && !misreads; c = c->next)
        misreads = misreads_time(p, schema, table, NULL, c->expr);
    for (const struct column *c = table->columns; c < table->columns + table->column_count; c++)
        misreads = misreads || (c->generated && misreads_time(p, schema, table, c, c->generated));
    return misreads;
}

void sdb__misread_times_warn(struct parse *p, const struct schema *schema,
                             const struct table *table)
{
    char message[300];

    if (!sdb__misread_times_find(p, schema, table)) return;
    (void)snprintf(message, sizeof message, "a CHECK constraint or generated column of table "
                   "%.100s " MISREAD_TIME_ADVICE, table->name);
    sdb_sql_warn(schema->sql, message);
}

sdb_status sdb__misread_times_refuse(struct sdb_stmt *stmt, const struct definition *d)
{
    struct sdb_sql *sql = stmt->sql;
    const struct table *table;

    if (sql->depth || stmt->ignores_dialect ||
        (!d->columns && !d->constraints.first))
        return SDB_OK;
    table = sdb__schema_table(sql->schema, d->database, d->name);
    if (!table || !has_time_column(table)) return SDB_OK;
    for (const struct column_definition *c = d->columns; c; c = c->next)
        TRY(refuse_among(stmt, table, c->name, c->constraints.first));
    return refuse_among(stmt, table, NULL, d->constraints.first);
}
