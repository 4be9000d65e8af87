/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_percentile.c: median(x), percentile(x, of 100), percentile_cont(x, of 1) and
 * percentile_disc(x, of 1).
 *
 * All numbers of a group are kept, and sorted when somebody asks: 8 bytes each. Between two of them
 * the first three take the part that is due; percentile_disc takes the lower one.
 */
#include <stdlib.h>
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"

struct numbers {
    struct grown all; /* double */
    double part;      /* 0 to 1 */
};

static sdb_status step_part(const struct call *call, struct numbers *n, const struct value *x,
                            double part)
{
    double number;

    if (!(part >= 0 && part <= 1))
        return FAIL(SDB_INVALID, "the fraction argument to %s() is not between 0.0 and %d.0",
                    call->function->name,
                    strcmp(call->function->name, "percentile") == 0 ? 100 : 1);
    if (n->all.size && part != n->part)
        return FAIL(SDB_INVALID, "the fraction argument to %s() is not the same for all input rows",
                    call->function->name);
    n->part = part;
    if (x->type == VALUE_NULL) return SDB_OK;
    if (!value_is_number(x))
        return FAIL(SDB_INVALID, "input to %s() is not numeric", call->function->name);
    number = sdb__value_double(x);
    if (n->all.size + sizeof number > n->all.capacity) /* they are no value, which has its limit */
        TRY(sdb__grown_widen(call, &n->all, n->all.size + sizeof number, SDB_VALUE_MAX));
    return sdb__grown_add(call, &n->all, &number, sizeof number);
}

#define STEP const struct call *call, void *state, const struct value *const *args, unsigned count

static sdb_status step_median(STEP)
{
    (void)count;
    return step_part(call, state, args[0], 0.5);
}

static sdb_status step_one(STEP)
{
    (void)count;
    return step_part(call, state, args[0],
                     value_is_number(args[1]) ? sdb__value_double(args[1]) : -1);
}

static sdb_status step_hundred(STEP)
{
    (void)count;
    return step_part(call, state, args[0],
                     value_is_number(args[1]) ? sdb__value_double(args[1]) / 100 : -1);
}

static int compare(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return (x > y) - (x < y);
}

static sdb_status finish(void *state, struct value *out, bool between)
{
    struct numbers *n = state;
    double *all = (double *)(void *)n->all.data, place;
    size_t count = n->all.size / sizeof *all, at;

    if (!count) return SDB_OK;
    qsort(all, count, sizeof *all, compare);
    place = n->part * (double)(count - 1);
    at = (size_t)place;
    if (!between || at + 1 == count)
        *out = value_real(all[at]);
    else
        *out = value_real(all[at] + (place - (double)at) * (all[at + 1] - all[at]));
    return SDB_OK;
}

static sdb_status finish_between(const struct call *call, void *state, struct value *out)
{
    (void)call;
    return finish(state, out, true);
}

static sdb_status finish_at(const struct call *call, void *state, struct value *out)
{
    (void)call;
    return finish(state, out, false);
}

const struct function sdb__functions_percentile[] = {
    {.name = "median", 1, 1, PURE, NULL, step_median, finish_between, sizeof(struct numbers)},
    {.name = "percentile", 2, 2, PURE, NULL, step_hundred, finish_between, sizeof(struct numbers)},
    {.name = "percentile_cont", 2, 2, PURE, NULL, step_one, finish_between, sizeof(struct numbers)},
    {.name = "percentile_disc", 2, 2, PURE, NULL, step_one, finish_at, sizeof(struct numbers)},
    {.name = NULL},
};
