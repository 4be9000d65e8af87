/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_call.c: functions that give rows, in FROM: json_each(x), json_tree(x), generate_series(a, b).
 *
 * Their arguments may be columns of what stands before them: for each of its rows the function is
 * called anew. What JSON has is listed when it is called; a series is counted as rows are asked
 * for, and a program's own function gives some at a time (func_rows.c).
 */
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/compile/compile.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/exec/own.h"
#include "sql-lite-frontend/func/table/rowsource.h"

struct call_op {
    struct op op;
    const struct row_function *function;
    int which;             /* the function's, with the columns that it may leave out */
    struct code **args;
    unsigned arg_count;
    struct value hidden[HIDDEN_MOST];
    unsigned hidden_count; /* up to the last one that is read; the others stay nothing */
    struct rowset rows;
    size_t at;
    int64_t next, left, step; /* of a series; left: rows */
    struct own_rows own;      /* of a program's function */
    bool is_over;
};

/* ---- a series ----------------------------------------------------------------------------- */

static sdb_status open_series(struct call_op *c, const struct value *const *args)
{
    uint64_t span;
    int64_t stop = INT64_MAX;

    c->left = 0;
    for (unsigned i = 0; i < c->arg_count; i++)
        if (args[i]->type == VALUE_NULL) return SDB_OK;
    c->next = sdb__value_integer(args[0]);
    if (c->arg_count > 1) stop = sdb__value_integer(args[1]);
    c->step = c->arg_count > 2 ? sdb__value_integer(args[2]) : 1;
    if (!c->step) c->step = 1;
    if (c->step > 0 ? c->next > stop : c->next < stop) return SDB_OK;
    span = c->step > 0 ? (uint64_t)stop - (uint64_t)c->next : (uint64_t)c->next - (uint64_t)stop;
    span /= c->step > 0 ? (uint64_t)c->step : 0 - (uint64_t)c->step;
    c->left = span >= INT64_MAX ? INT64_MAX : (int64_t)span + 1;
    return SDB_OK;
}

static void next_series(struct call_op *c)
{
    struct op *op = &c->op;

    for (; op->count < ROWS && c->left; op->count++) {
        op->bindings[0].values[op->count] = value_int(c->next);
        if (--c->left) c->next += c->step;
    }
}

/* ---- the operator ------------------------------------------------------------------------- */

static void call_close(struct op *op)
{
    struct call_op *c = (struct call_op *)op;

    c->is_over = true;
    sdb__own_rows_end(&c->own, op->eval.run);
    sdb__rowset_done(&c->rows, op->eval.run);
    c->at = 0;
    c->left = 0;
}

static sdb_status take_hidden(struct call_op *c, const struct value *const *args)
{
    const struct argument *arguments = sdb__row_function_arguments(c->function);

    for (unsigned i = 0; i < c->hidden_count; i++) {
        c->hidden[i] = i < c->arg_count ? *args[i] : arguments[i].standard;
        if (c->hidden[i].type == VALUE_BLOB && c->function->list == sdb__json_each) continue;
        TRY(sdb__value_cast(&c->op.eval.texts, arguments[i].affinity, &c->hidden[i]));
    }
    return SDB_OK;
}

/* Not inlined: its array must not be on the stack while subqueries in the arguments run. */
static APART sdb_status start_call(struct op *op)
{
    struct call_op *c = (struct call_op *)op;
    const struct value *args[ARGS_MOST];

    for (unsigned i = 0; i < c->arg_count; i++) args[i] = code_at(c->args[i], 0);
    TRY(take_hidden(c, args));
    c->is_over = !c->function->own;
    if (c->function->own || c->arg_count < c->function->least) return SDB_OK;
    return c->function->list ? c->function->list(op->eval.run, &c->rows, args, c->arg_count,
                                                 c->which)
                             : open_series(c, args);
}

static sdb_status call_open(struct op *op)
{
    struct call_op *c = (struct call_op *)op;
    const struct value *value;

    c->is_over = true;
    if (c->function->own) sdb__own_rows_end(&c->own, op->eval.run);
    rowset_empty(&c->rows);
    c->at = 0;
    c->left = 0;
    sdb__arena_reset(&op->eval.texts);
    for (unsigned i = 0; i < c->arg_count; i++) TRY(sdb__code_value(c->args[i], &op->eval, &value));
    return start_call(op);
}

/* Has a program's function give its next rows. */
static sdb_status next_own(struct call_op *c)
{
    struct run *run = c->op.eval.run;
    const struct value *args[ARGS_MOST];

    for (unsigned i = 0; i < c->arg_count; i++) args[i] = code_at(c->args[i], 0);
    sdb__rowset_done(&c->rows, run);
    c->at = 0;
    return sdb__own_rows(&c->own, run, &c->rows, args, c->arg_count, &c->is_over);
}

static sdb_status call_next(struct op *op, unsigned want)
{
    struct call_op *c = (struct call_op *)op;
    size_t count;

    (void)want;
    op->count = 0;
    if (!c->function->list && !c->function->own) next_series(c);
    if (c->at == c->rows.count && !c->is_over) TRY(next_own(c));
    count = c->rows.count - c->at < ROWS ? c->rows.count - c->at : ROWS;
    for (const struct binding *b = op->bindings; b < op->bindings + op->width && b->mask; b++)
        for (size_t row = 0; row < count; row++)
            b->values[row] = c->rows.rows[c->at + row][b->column];
    c->at += count;
    op->count += (unsigned)count;
    return op->count ? SDB_OK : SDB_END;
}

static void call_describe(const struct op *op, struct sql_text *to)
{
    sdb__text_add(to, "CALL ");
    sdb__text_add(to, ((const struct call_op *)op)->function->name);
}

/* json_each() has many columns that are costly to compute, and for a join to copy. */
static void drop_unused_columns(struct call_op *c, const struct source *source)
{
    c->op.width = 0;
    for (unsigned i = 0; i < source->column_count; i++) {
        if (source->columns[i].used)
            c->op.bindings[c->op.width++] = c->op.bindings[i];
        else
            c->which |= 1 << (JSON_EACH_UNUSED_SHIFT + i);
    }
}

struct op *sdb__op_call(struct planner *planner, const struct source *source,
                        const struct scope *scope)
{
    static const struct op_kind kind = {.name = "call", call_open, call_next, call_close,
                                        call_describe};
    struct call_op *c;
    unsigned at = 0;

    if (source->function == &sdb__unnest_function) return sdb__op_unnest(planner, source, scope);
    if (source->function == &sdb__range_function || source->function == &sdb__time_series_function)
        return sdb__op_range(planner, source, scope);
    if (source->function->which == ROW_FUNCTION_PLANNED)
        return ((const struct planned_function *)source->function)->plan(planner, source, scope);
    c = sdb__op_new(planner, &kind, sizeof *c, source->column_count, true);
    if (!c) return NULL;
    for (unsigned i = source->function->width, k = 0; i < source->column_count; i++, k++) {
        c->op.bindings[i] = (struct binding){.values = &c->hidden[k]}; /* one for all rows */
        if (source->columns[i].used) c->hidden_count = k + 1;
    }
    c->function = source->function;
    c->own = (struct own_rows){.function = c->function->own,
                               .arena = {.allocator = planner->run->allocator}};
    c->is_over = true;
    c->args = sdb__plan_alloc(planner, source->args.count, sizeof *c->args);
    for (const struct item *i = source->args.first; c->args && i; i = i->next)
        if (sdb__compile(planner, i->expr, scope, &c->args[at++]) != SDB_OK) return NULL;
    c->arg_count = at;
    for (unsigned i = 0; i < c->op.width; i++) {
        c->op.bindings[i].source = source->number;
        c->op.bindings[i].column = (int)i;
    }
    c->which = c->function->which;
    if (c->function->list == sdb__json_each) drop_unused_columns(c, source);
    c->op.rows = ROW_FUNCTION_ROWS;
    sdb__rowset_init(&c->rows, planner->run, c->function->width);
    return planner->p->status == SDB_OK ? &c->op : NULL;
}
