/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_lambda.c: list_transform(), list_filter() and list_reduce().
 *
 * The resolver has replaced the lambda with its body, and each parameter there with a call of
 * sdb__function_lambda_parameter, which computes nothing. For each element, the loop here stores
 * the parameters in those nodes, and runs the body for the one row.
 */
#include "sql-lite-frontend/func/analytics/list_members.h"

/* The arguments after `bind`. list_reduce() may have its initial value before the last two. */
enum { ARG_LIST, ARG_BODY, ARG_INITIAL, HIDDEN_ARGS = 2 /* the lambda's number, element type */ };
enum lambda_use { LAMBDA_TRANSFORM, LAMBDA_FILTER, LAMBDA_REDUCE };

#define LOOP_PARAMS                                                                                \
    struct code *code MAY_BE_UNUSED, struct eval *e MAY_BE_UNUSED,                                 \
        const uint16_t *rows MAY_BE_UNUSED, unsigned count MAY_BE_UNUSED

static sdb_status loop_parameter(LOOP_PARAMS) { return SDB_OK; }

static void store_parameters(struct code *code, int64_t lambda, uint16_t row,
                             const struct value *values)
{
    if (code->loop == loop_parameter && code->args[0]->out->i == lambda)
        code->out[row] = values[code->args[1]->out->i];
    for (unsigned i = 0; i < code->arg_count; i++)
        store_parameters(code->args[i], lambda, row, values);
}

static sdb_status run_lambda_body(struct code *code, struct eval *e, uint16_t row,
                                  const struct value *parameters, struct value *out)
{
    struct code *body = code->args[ARG_BODY];

    if (e->texts.used_bytes > e->run->memory_most)
        return FAIL(SDB_LIMIT, "the results of a lambda exceed the statement's memory");
    store_parameters(body, code->args[code->arg_count - HIDDEN_ARGS]->out->i, row, parameters);
    TRY(code_run(body, e, &row, 1));
    *out = *code_at(body, row);
    return SDB_OK;
}

static sdb_status run_lambda_row(struct code *code, struct eval *e, uint16_t row,
                                 enum lambda_use use)
{
    const struct call call = {e->run, &e->texts, 0, &sdb__function_lambda_parameter};
    const struct strict type = strict_from_code(code->args[code->arg_count - 1]->out->i);
    bool has_result = code->arg_count > ARG_INITIAL + HIDDEN_ARGS;
    struct value *result = &code->out[row];
    struct grown list = {0};
    struct json_steps steps;

    if (has_result) *result = *code_at(code->args[ARG_INITIAL], row);
    TRY(sdb__nested_open(code_at(code->args[ARG_LIST], row), &steps));
    for (int64_t position = 1; sdb__json_next(&steps); position++, has_result = true) {
        struct value values[] = {*result, value_null(), value_int(position)};

        TRY(sdb__call_poll(&call)); /* the body may read a large value for each element */
        TRY(sdb__member_read(call.arena, steps.value, type, &values[1]));
        if (use == LAMBDA_REDUCE && !has_result)
            *result = values[1];
        else
            TRY(run_lambda_body(code, e, row, values + (use != LAMBDA_REDUCE), result));
        if (use == LAMBDA_TRANSFORM) TRY(sdb__list_add(&call, &list, member_of_text(result)));
        if (use == LAMBDA_FILTER && sdb__value_truth(result) > 0)
            TRY(sdb__list_add(&call, &list, steps.value));
    }
    if (use != LAMBDA_REDUCE) return sdb__list_end(&call, &list, result);
    return has_result ? SDB_OK
                      : FAIL(SDB_INVALID, "list_reduce() of an empty list needs an initial value");
}

static sdb_status run_lambda(LOOP_PARAMS, enum lambda_use use)
{
    for (unsigned i = 0; i < code->arg_count; i++)
        if (i != ARG_BODY) TRY(code_run(code->args[i], e, rows, count));
    for (unsigned i = 0; i < count; i++) {
        code->out[rows[i]] = value_null();
        if (code_at(code->args[ARG_LIST], rows[i])->type != VALUE_NULL)
            TRY(run_lambda_row(code, e, rows[i], use));
    }
    return SDB_OK;
}

static sdb_status loop_transform(LOOP_PARAMS)
{
    return run_lambda(code, e, rows, count, LAMBDA_TRANSFORM);
}

static sdb_status loop_filter(LOOP_PARAMS)
{
    return run_lambda(code, e, rows, count, LAMBDA_FILTER);
}

static sdb_status loop_reduce(LOOP_PARAMS)
{
    return run_lambda(code, e, rows, count, LAMBDA_REDUCE);
}

/* `scalar` marks a function as no aggregate, but its `loop` runs instead. */
static sdb_status refuse_plain_call(SCALAR_PARAMS)
{
    (void)out;
    return FAIL_CALL(call, "%s", "a lambda cannot be used here");
}

/* The resolver puts the lambda's number, from 1, in call->source. */
static void bind_lambda(struct parse *p, struct expr *call)
{
    struct item *list = call->list.first, *body = list->next;
    const struct strict element = sdb__expr_require_list(p, &list->expr, call->name);

    if (!call->source)
        sdb__parse_fail(p, SDB_INVALID, call->at, "%s() needs a lambda, such as lambda x: x + 1",
                        call->name);
    if (call->function->loop == loop_transform) {
        const struct strict type = sdb__member_type_of(body->expr);

        sdb__expr_to_member(p, &body->expr, type);
        call->strict = sdb__list_type_of(p, type);
    } else if (call->function->loop == loop_filter) {
        sdb__expr_coerce(p, &body->expr, strict_of(STRICT_BOOLEAN));
        call->strict = list->expr->strict;
    } else {
        for (struct item *i = body; i; i = i->next) sdb__expr_coerce(p, &i->expr, element);
        call->strict = element;
    }
    sdb__call_append(p, call, value_int(call->source));
    sdb__call_append(p, call, value_int(strict_to_code(element)));
}

/* It is impure, so that no expression over it is folded, shared or moved out of the body. */
const struct function sdb__function_lambda_parameter = {
    .name = "lambda", 2, 2, IMPURE, refuse_plain_call, .loop = loop_parameter};

#define WITH_LAMBDA(word, max_args, fn)                                                            \
    {PURE_SCALAR(word, 2, max_args, refuse_plain_call, STRICT_NONE), .loop = (fn),                 \
     .bind = bind_lambda}

const struct function sdb__functions_lambda[] = {
    WITH_LAMBDA("list_transform", 2, loop_transform),
    WITH_LAMBDA("array_transform", 2, loop_transform),
    WITH_LAMBDA("list_apply", 2, loop_transform),
    WITH_LAMBDA("array_apply", 2, loop_transform),
    WITH_LAMBDA("list_filter", 2, loop_filter),
    WITH_LAMBDA("array_filter", 2, loop_filter),
    WITH_LAMBDA("list_reduce", 3, loop_reduce),
    WITH_LAMBDA("array_reduce", 3, loop_reduce),
    {.name = NULL},
};
