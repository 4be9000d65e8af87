/* SPDX-License-Identifier: Apache-2.0 */
/*
 * failed_values.c: reads a VIRTUAL column whose expression failed for some rows (failed_values.h).
 *
 * A reference to such a column becomes a call, which returns its first argument:
 *
 *     (stored value, key of the row, stored input, its expression, ..., stored value, expression)
 *
 * The inputs are the generated columns that it depends on, each once. Evaluating the expressions
 * raises the row's error.
 */
#include "sql-lite-frontend/resolve/failed_values.h"

#include <assert.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/legacy/resolve/current_values.h"
#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/types/typed_expr.h"

enum { INPUTS_MAX = ARGS_MOST / 2 - 1 };

/* An expression may succeed now, if it failed for a limit or in a program's function. */
static sdb_status check_stored_value(const struct call *call, const struct value *const *args,
                                     unsigned count, struct value *out)
{
    const bool has_row = args[1]->type != VALUE_NULL; /* an outer join may have none */

    (void)call;
    for (unsigned i = 2; has_row && i + 1 < count; i += 2)
        if (args[i]->type == VALUE_NULL && args[i + 1]->type != VALUE_NULL)
            return FAIL(SDB_INVALID, "a generated column has no value in this row, because its "
                        "expression failed when it was added; UPDATE the row to compute it");
    *out = *args[0];
    return SDB_OK;
}

static const struct function checked_column = {
    .name = " checked column ", .least = 4, .most = ARGS_MOST, .purity = PURE,
    .scalar = check_stored_value};

bool sdb__column_may_have_failed(const struct table *table, int column)
{
    if (!table->has_failed_values || column < 0 || column >= (int)table->column_count ||
        !column_may_fail(table, &table->columns[column]))
        return false;
    for (const struct index *index = table->indexes; index; index = index->next)
        for (unsigned i = 0; i < index->count; i++)
            if (index->parts[i].column == column) return false; /* CREATE INDEX has read it */
    return true;
}

/* The generated columns that one depends on, in the order in which they were found. */
struct inputs {
    const struct table *table;
    bool *is_listed; /* by column */
    int *columns;
    unsigned count;
};

static void add_input(struct inputs *inputs, int column)
{
    if (column < 0 || !inputs->table->columns[column].generated || inputs->is_listed[column])
        return;
    assert(inputs->count < inputs->table->column_count);
    inputs->is_listed[column] = true;
    inputs->columns[inputs->count++] = column;
}

static bool find_input(void *context, struct expr *x)
{
    struct inputs *inputs = context;

    if (x->kind == EXPR_NAME) add_input(inputs, sdb__table_column(inputs->table, x->name));
    return true;
}

/* Only a qualified name finds a column that a join has merged, or one of OLD and NEW. */
static bool qualify_column(void *context, struct expr *x)
{
    const struct table *table = context;

    if (x->kind == EXPR_NAME && !x->table && sdb__table_column(table, x->name) >= 0)
        x->table = table->name;
    return true;
}

static void add_argument(struct parse *p, struct expr *call, struct expr *argument)
{
    call->list = sdb__parse_add(p, call->list, argument, (struct token){0});
}

/* A column that is NULL in no row. */
static unsigned key_column(const struct source *source)
{
    if (source->table->without_rowid) return (unsigned)source->table->key[0].column;
    assert(fact_is_rowid(&source->columns[source->table->column_count]));
    return source->table->column_count;
}

/* Appends the expressions to a call. Their own references read the stored values. */
static void add_expressions(struct resolver *r, struct expr *call, const struct source *source,
                            int column)
{
    struct table table = *source->table;
    struct source alone = *source;
    struct select over = {.from.first = &alone};
    struct resolver aside = resolver_aside(r);
    struct inputs inputs = {
        .table = &table,
        .is_listed = sdb__parse_array(r->p, table.column_count, sizeof(bool)),
        .columns = sdb__parse_array(r->p, table.column_count, sizeof(int))};

    if (!inputs.is_listed || !inputs.columns) return;
    table.has_failed_values = false;
    alone.table = &table;
    alone.alias = table.name;
    alone.next = NULL;
    add_input(&inputs, column);
    for (unsigned i = 0; i < inputs.count; i++)
        (void)sdb__expr_walk(table.columns[inputs.columns[i]].generated, find_input, &inputs);
    if (inputs.count > INPUTS_MAX)
        sdb__parse_fail(r->p, SDB_LIMIT, call->at, "column %s depends on over %d generated columns",
                        table.columns[column].name, INPUTS_MAX - 1);
    while (inputs.count && r->p->status == SDB_OK) {
        const int input = inputs.columns[--inputs.count];
        struct expr *x = sdb__expr_copy(r->p, table.columns[input].generated);

        if (r->p->status == SDB_OK) (void)sdb__expr_walk(x, qualify_column, &table);
        sdb__resolve_over(&aside, x, &over);
        add_argument(r->p, call, sdb__source_column(r->p, source, (unsigned)input));
        add_argument(r->p, call, x);
    }
}

void sdb__column_wrap(struct parse *p, struct expr *x, const struct source *source,
                      const struct function *function)
{
    struct expr *stored = sdb__expr_clone(p, x);

    if (p->status != SDB_OK) return;
    *x = (struct expr){.kind = EXPR_CALL, .name = function->name, .function = function,
                       .was_column = true, .at = stored->at};
    add_argument(p, x, stored);
    add_argument(p, x, sdb__source_column(p, source, key_column(source)));
}

void sdb__check_failed_column(struct resolver *r, struct expr *x, const struct select *core)
{
    const struct source *source = core->from.first;
    const int column = x->column;

    if (x->kind != EXPR_COLUMN || r->watch) return;
    while (source && source->number != x->source) source = source->next;
    if (!source || !source->table) return;
    if (source->table->is_stale && sdb__current_value_resolve(r, x, source)) return;
    if (!sdb__column_may_have_failed(source->table, column)) return;
    sdb__column_wrap(r->p, x, source, &checked_column);
    if (r->p->status == SDB_OK) add_expressions(r, x, source, column);
}
