/* SPDX-License-Identifier: Apache-2.0 */
/*
 * failed_values.c: reads a VIRTUAL column whose expression failed for some rows (failed_values.h).
 *
 * A reference to such a column becomes a call. Its first argument is the stored value, which it
 * returns. The others are the expressions of the column and of the generated columns that it
 * depends on, each once. Evaluating them raises the row's error.
 */
#include "sql-lite-frontend/resolve/failed_values.h"

#include <assert.h>

#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/types/typed_expr.h"

static sdb_status first_argument(const struct call *call, const struct value *const *args,
                                 unsigned count, struct value *out)
{
    (void)call;
    (void)count;
    *out = *args[0];
    return SDB_OK;
}

static const struct function checked_column = {
    .name = " checked column ", .least = 2, .most = ARGS_MOST, .purity = PURE,
    .scalar = first_argument};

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
    alone.next = NULL;
    add_input(&inputs, column);
    for (unsigned i = 0; i < inputs.count; i++)
        (void)sdb__expr_walk(table.columns[inputs.columns[i]].generated, find_input, &inputs);
    if (inputs.count >= ARGS_MOST)
        sdb__parse_fail(r->p, SDB_LIMIT, call->at, "column %s depends on over %d generated columns",
                        table.columns[column].name, ARGS_MOST - 2);
    while (inputs.count && r->p->status == SDB_OK) {
        struct expr *x =
            sdb__expr_copy(r->p, table.columns[inputs.columns[--inputs.count]].generated);

        sdb__resolve_over(&aside, x, &over);
        call->list = sdb__parse_add(r->p, call->list, x, (struct token){0});
    }
}

void sdb__check_failed_column(struct resolver *r, struct expr *x, const struct select *core)
{
    const struct source *source = core->from.first;
    struct expr *stored;

    if (x->kind != EXPR_COLUMN || r->watch) return;
    while (source && source->number != x->source) source = source->next;
    if (!source || !source->table || !sdb__column_may_have_failed(source->table, x->column)) return;
    stored = sdb__expr_clone(r->p, x);
    if (r->p->status != SDB_OK) return;
    *x = (struct expr){.kind = EXPR_CALL, .name = checked_column.name, .function = &checked_column,
                       .was_column = true, .at = stored->at};
    x->list = sdb__parse_add(r->p, x->list, stored, (struct token){0});
    add_expressions(r, x, source, stored->column);
}
