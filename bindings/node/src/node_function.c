/* SPDX-License-Identifier: Apache-2.0 */
/* node_function.c: scalar, aggregate and window functions that are written in JavaScript. */
#include "bindings/node/src/node_session.h"

enum function_kind { FUNCTION_SCALAR, FUNCTION_AGGREGATE, FUNCTION_WINDOW };

void put_arguments(struct wire_writer *out, sdb_call *call)
{
    for (unsigned i = 0; i < sdb_call_args(call); i++) {
        switch (sdb_arg_type(call, i)) {
        case SDB_NULL: put_tag(out, TAG_NULL); break;
        case SDB_INTEGER: put_int(out, sdb_arg_int(call, i)); break;
        case SDB_REAL: put_real(out, sdb_arg_real(call, i)); break;
        case SDB_TEXT: put_text(out, sdb_arg_text(call, i)); break;
        case SDB_BLOB: put_blob(out, sdb_arg_text(call, i)); break;
        }
    }
}

void give_value(sdb_call *call, struct wire_value value)
{
    switch (value.type) {
    case SDB_NULL: sdb_give_null(call); break;
    case SDB_INTEGER: sdb_give_int(call, value.integer); break;
    case SDB_REAL: sdb_give_real(call, value.real); break;
    case SDB_TEXT: sdb_give_text(call, value.bytes.data, value.bytes.size); break;
    case SDB_BLOB: sdb_give_blob(call, value.bytes.data, value.bytes.size); break;
    }
}

static sdb_status call_scalar(sdb_call *call)
{
    const struct target *function = sdb_call_context(call);
    struct wire_reader answer;

    put_arguments(callback_begin(function->session, CALLBACK_SCALAR, function->id), call);
    PROPAGATE(callback_send(function->session, &answer));
    give_value(call, take_value(&answer));
    return SDB_OK;
}

/* JavaScript keeps a group's accumulator, and answers with its id. */
static sdb_status call_aggregate(sdb_call *call, enum callback kind)
{
    const struct target *function = sdb_call_context(call);
    const bool has_result = kind == CALLBACK_VALUE || kind == CALLBACK_FINISH;
    uint64_t *group = sdb_call_state(call, sizeof *group);
    struct wire_writer *out = callback_begin(function->session, kind, function->id);
    struct wire_reader answer;

    if (!group) return out_of_memory();
    put_int(out, (int64_t)*group);
    if (!has_result) put_arguments(out, call);
    PROPAGATE(callback_send(function->session, &answer));
    *group = take_count(&answer);
    if (has_result) give_value(call, take_value(&answer));
    return SDB_OK;
}

static sdb_status call_step(sdb_call *call)
{
    return call_aggregate(call, CALLBACK_STEP);
}

static sdb_status call_inverse(sdb_call *call)
{
    return call_aggregate(call, CALLBACK_INVERSE);
}

static sdb_status call_value(sdb_call *call)
{
    return call_aggregate(call, CALLBACK_VALUE);
}

static sdb_status call_finish(sdb_call *call)
{
    return call_aggregate(call, CALLBACK_FINISH);
}

/* id, kind, name, number of arguments or NULL, deterministic, direct only */
static sdb_status define_function(struct session *s, struct wire_reader *in)
{
    sdb_function function = {.size = sizeof function, .done = target_free};
    const uint64_t id = take_count(in), kind = take_count(in);
    struct wire_value arity;

    function.name = take_string(in);
    arity = take_value(in);
    function.args = arity.type == SDB_NULL ? SDB_ARGS_ANY : (int)arity.real;
    if (take_flag(in)) function.flags |= SDB_FUNCTION_PURE;
    if (take_flag(in)) function.flags |= SDB_FUNCTION_DIRECT_ONLY;
    if (kind == FUNCTION_SCALAR) {
        function.each = call_scalar;
    } else {
        function.step = call_step;
        function.finish = call_finish;
    }
    if (kind == FUNCTION_WINDOW) {
        function.inverse = call_inverse;
        function.value = call_value;
    }
    function.context = target_new(s, id);
    return function.context ? sdb_sql_define(s->sql, &function) : out_of_memory();
}

const struct operation function_operations[] = {
    {"defineFunction", define_function, ACCESS_NONE},
    {0},
};
