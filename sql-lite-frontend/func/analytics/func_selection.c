/* SPDX-License-Identifier: Apache-2.0 */
/* func_selection.c: functions that return one of their inputs. In a tie, the first one wins. */
#include "sql-lite-frontend/func/analytics/analytics.h"

/* Unlike max() and min() of several arguments, these skip NULL. */
static sdb_status extreme_argument(SCALAR_PARAMS, int sign)
{
    for (unsigned i = 0; i < count; i++) {
        int order = sign;

        if (args[i]->type == VALUE_NULL) continue;
        if (out->type != VALUE_NULL)
            TRY(collate_compare(call->run, args[i], out, call->collation, &order));
        if (sign * order > 0) *out = *args[i];
    }
    return SDB_OK;
}

static sdb_status f_greatest(SCALAR_PARAMS) { return extreme_argument(call, args, count, out, 1); }
static sdb_status f_least(SCALAR_PARAMS) { return extreme_argument(call, args, count, out, -1); }

struct selected_row {
    struct kept_value result, key;
    bool has_row;
};

static sdb_status step_last_row(STEP_PARAMS)
{
    struct selected_row *s = state;

    s->has_row = true;
    return sdb__kept_value_set(call, &s->result, args[0]);
}

static sdb_status step_first_row(STEP_PARAMS)
{
    const struct selected_row *s = state;

    return s->has_row ? SDB_OK : step_last_row(call, state, args, count);
}

static sdb_status step_any_value(STEP_PARAMS)
{
    return args_have_null(args, count) ? SDB_OK : step_first_row(call, state, args, count);
}

static sdb_status step_by_key(STEP_PARAMS, int sign)
{
    struct selected_row *s = state;
    int order = sign;

    if (args_have_null(args, count)) return SDB_OK;
    if (s->has_row)
        TRY(collate_compare(call->run, args[1], &s->key.value, call->collation, &order));
    if (sign * order <= 0) return SDB_OK;
    TRY(sdb__kept_value_set(call, &s->key, args[1]));
    return step_last_row(call, state, args, count);
}

static sdb_status step_arg_max(STEP_PARAMS) { return step_by_key(call, state, args, count, 1); }
static sdb_status step_arg_min(STEP_PARAMS) { return step_by_key(call, state, args, count, -1); }

static sdb_status finish_selected_row(FINISH_PARAMS)
{
    *out = ((const struct selected_row *)state)->result.value;
    return SDB_OK;
}

#define SELECTING(word, args, step)                                                                \
    {PURE_AGGREGATE(word, args, step, finish_selected_row, struct selected_row, RETURNS_FIRST),    \
     .compares_second = (args) == 2}

const struct function sdb__functions_selection[] = {
    SELECTING("any_value", 1, step_any_value),
    SELECTING("arg_max", 2, step_arg_max),
    SELECTING("arg_min", 2, step_arg_min),
    SELECTING("first", 1, step_first_row),
    {PURE_SCALAR("greatest", 1, ARGS_MOST, f_greatest, RETURNS_COMMON)},
    SELECTING("last", 1, step_last_row),
    {PURE_SCALAR("least", 1, ARGS_MOST, f_least, RETURNS_COMMON)},
    SELECTING("max_by", 2, step_arg_max),
    SELECTING("min_by", 2, step_arg_min),
    {.name = NULL},
};
