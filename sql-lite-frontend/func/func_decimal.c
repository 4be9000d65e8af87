/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_decimal.c: exact arithmetic with decimals (engine/base/decimal.h), as SQLite's extension has
 * it. What is no decimal is nothing; a real number is the one that it is written as.
 */
#include "engine/base/decimal.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"

#define ARGS                                                                                       \
    const struct call *call, const struct value *const *args, unsigned count, struct value *out

/* END: it is none. */
static sdb_status load(const struct call *call, const struct value *arg, struct decimal *out)
{
    struct value text;

    if (arg->type == VALUE_BLOB) return SDB_END;
    TRY(sdb__value_to_text(call->arena, arg, &text));
    return text.type != VALUE_NULL && sdb__decimal_read(text.data, text.size, out) ? SDB_OK
                                                                                   : SDB_END;
}

static sdb_status give(const struct call *call, const struct decimal *d, struct value *out)
{
    char text[DECIMAL_TEXT];

    *out = value_text(text, sdb__decimal_write(d, text));
    return sdb__value_keep(call->arena, out);
}

static sdb_status too_long(const struct call *call)
{
    return FAIL(SDB_LIMIT, "%s(): decimal exceeds the limit of %d digits", call->function->name,
                DECIMAL_MOST);
}

static sdb_status f_decimal(ARGS)
{
    struct decimal d;
    sdb_status status = load(call, args[0], &d);

    (void)count;
    return status == SDB_OK ? give(call, &d, out) : status == SDB_END ? SDB_OK : status;
}

enum operation { ADD, SUBTRACT, MULTIPLY, COMPARE };

static sdb_status operate(ARGS, enum operation what)
{
    struct decimal a, b;
    sdb_status status = load(call, args[0], &a);

    (void)count;
    if (status == SDB_OK) status = load(call, args[1], &b);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (what == COMPARE) {
        int order = sdb__decimal_compare(&a, &b);

        *out = value_int((order > 0) - (order < 0));
        return SDB_OK;
    }
    if (what == SUBTRACT) b.negative = b.count && !b.negative;
    if (!(what == MULTIPLY ? sdb__decimal_multiply(&a, &b, &a) : sdb__decimal_add(&a, &b, &a)))
        return too_long(call);
    return give(call, &a, out);
}

static sdb_status f_add(ARGS) { return operate(call, args, count, out, ADD); }
static sdb_status f_subtract(ARGS) { return operate(call, args, count, out, SUBTRACT); }
static sdb_status f_multiply(ARGS) { return operate(call, args, count, out, MULTIPLY); }
static sdb_status f_compare(ARGS) { return operate(call, args, count, out, COMPARE); }

struct total {
    struct decimal *sum; /* NULL: of nothing */
};

static sdb_status step_sum(const struct call *call, void *state, const struct value *const *args,
                           unsigned count)
{
    struct total *t = state;
    struct decimal d;
    sdb_status status = load(call, args[0], &d);

    (void)count;
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (!t->sum) {
        t->sum = sdb__arena_alloc(call->arena, sizeof *t->sum);
        if (!t->sum) return SDB_NOMEM;
        *t->sum = d;
        return SDB_OK;
    }
    return sdb__decimal_add(t->sum, &d, t->sum) ? SDB_OK : too_long(call);
}

static sdb_status finish_sum(const struct call *call, void *state, struct value *out)
{
    const struct total *t = state;

    return t->sum ? give(call, t->sum, out) : SDB_OK;
}

const struct function sdb__functions_decimal[] = {
    {.name = "decimal", 1, 1, PURE, f_decimal},
    {.name = "decimal_add", 2, 2, PURE, f_add},
    {.name = "decimal_cmp", 2, 2, PURE, f_compare},
    {.name = "decimal_mul", 2, 2, PURE, f_multiply},
    {.name = "decimal_sub", 2, 2, PURE, f_subtract},
    {.name = "decimal_sum", 1, 1, PURE, NULL, step_sum, finish_sum, sizeof(struct total)},
    {.name = NULL},
};
