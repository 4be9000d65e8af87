/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_range.c: range(), which excludes its end, and generate_series() over times. Each time is the
 * one before it plus the step, as in DuckDB and PostgreSQL.
 */
#include "sql-lite-frontend/exec/compile/compile.h"
#include "sql-lite-frontend/func/analytics/date_fields.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/parse/sql_text.h"

struct range_op {
    struct op op;
    struct function function; /* the name, and the type of the values */
    struct code **args;
    unsigned arg_count;
    bool includes_stop, is_over;
    int64_t next, stop, step; /* of times: microseconds, and the sign of `span` */
    struct interval span;
};

static sdb_status read_time_range(struct range_op *r, const struct call *call,
                                  const struct value *const *args)
{
    struct datetime start, stop;

    TRY(sdb__arg_datetime(call, args[0], &start));
    TRY(sdb__arg_datetime(call, args[1], &stop));
    TRY(sdb__interval_from_value(args[2], &r->span));
    r->next = datetime_micros(start);
    r->stop = datetime_micros(stop);
    r->step = (r->span.months > 0 || r->span.days > 0 || r->span.micros > 0) -
              (r->span.months < 0 || r->span.days < 0 || r->span.micros < 0);
    return SDB_OK;
}

static sdb_status range_open(struct op *op)
{
    static const struct value zero = {.type = VALUE_INT}, one = {.i = 1, .type = VALUE_INT};
    struct range_op *r = (struct range_op *)op;
    const struct call call = {op->eval.run, &op->eval.texts, 0, &r->function};
    const struct value *args[] = {&zero, &zero, &one};

    sdb__arena_reset(&op->eval.texts);
    for (unsigned i = 0; i < r->arg_count; i++) /* a single argument is the stop */
        TRY(sdb__code_value(r->args[i], &op->eval, &args[r->arg_count == 1 ? 1 : i]));
    r->is_over = args_have_null(args, 3);
    if (r->is_over) return SDB_OK;
    if (r->function.returns == STRICT_INTEGER) {
        TRY(sdb__arg_integer(&call, args[0], &r->next));
        TRY(sdb__arg_integer(&call, args[1], &r->stop));
        TRY(sdb__arg_integer(&call, args[2], &r->step));
    } else {
        TRY(read_time_range(r, &call, args));
    }
    return r->step ? SDB_OK : FAIL_CALL(&call, "%s", "the step must be positive or negative");
}

static bool range_has_next(const struct range_op *r)
{
    if (r->is_over) return false;
    return r->next == r->stop ? r->includes_stop : (r->next < r->stop) == (r->step > 0);
}

static sdb_status range_next(struct op *op, unsigned want MAY_BE_UNUSED)
{
    struct range_op *r = (struct range_op *)op;
    const enum strict_type type = (enum strict_type)r->function.returns;

    sdb__arena_reset(&op->eval.texts);
    for (op->count = 0; op->count < ROWS && range_has_next(r); op->count++) {
        struct value *out = &op->bindings[0].values[op->count];

        if (type == STRICT_INTEGER) {
            *out = value_int(r->next);
            r->is_over = __builtin_add_overflow(r->next, r->step, &r->next);
        } else {
            struct datetime t = datetime_of_units(r->next, MICROS_PER_SECOND);

            TRY(sdb__datetime_to_value(&op->eval.texts, type, t, out));
            r->is_over = !sdb__datetime_add(&t, r->span);
            if (!r->is_over) r->next = datetime_micros(t);
        }
        op->bindings[1].values[op->count] = *out;
    }
    return op->count ? SDB_OK : SDB_END;
}

static void range_close(struct op *op) { ((struct range_op *)op)->is_over = true; }

static void range_describe(const struct op *op, struct sql_text *to)
{
    sdb__text_add(to, "CALL ");
    sdb__text_add(to, ((const struct range_op *)op)->function.name);
}

struct op *sdb__op_range(struct planner *planner, const struct source *source,
                         const struct scope *scope)
{
    static const struct op_kind kind = {.name = "range", range_open, range_next, range_close,
                                        range_describe};
    struct range_op *r = sdb__op_new(planner, &kind, sizeof *r, 2, true);

    if (!r) return NULL;
    assert(source->column_count == 2 && source->args.count <= 3);
    r->function.name = source->function->name;
    r->function.returns = source->columns[0].strict.type;
    r->includes_stop = source->function != &sdb__range_function;
    r->args = sdb__plan_codes(planner, &source->args, 0, scope);
    r->arg_count = source->args.count;
    for (int i = 0; i < 2; i++) {
        r->op.bindings[i].source = source->number;
        r->op.bindings[i].column = i;
    }
    r->op.rows = ROW_FUNCTION_ROWS;
    return r->args ? &r->op : NULL;
}
