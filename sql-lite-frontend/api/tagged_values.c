/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tagged_values.c: pointer values and subtypes (sdb/connection.h).
 *
 * Both use the fields of a struct value that records and keys do not encode, so they survive
 * only while the value is passed on as it is.
 */
#include <sdb/connection.h>

#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/exec/own.h"
#include "sql-lite-frontend/method/method.h"

static struct value pointer_value(const sdb_pointer *pointer)
{
    return (struct value){.data = (const uint8_t *)pointer, .type = VALUE_NULL,
                          .subtype = SUBTYPE_POINTER};
}

static const sdb_pointer *pointer_in(const struct value *v)
{
    return v->type == VALUE_NULL && v->subtype == SUBTYPE_POINTER ? (const void *)v->data : NULL;
}

sdb_status sdb_stmt_bind_pointer(sdb_stmt *stmt, unsigned number, const sdb_pointer *pointer)
{
    return sdb__stmt_bind(stmt, number, stmt->language ? value_null() : pointer_value(pointer));
}

void sdb_give_pointer(sdb_call *call, const sdb_pointer *pointer)
{
    sdb_give_null(call);
    call->out = pointer_value(pointer);
}

const sdb_pointer *sdb_arg_pointer(const sdb_call *call, unsigned arg)
{
    return arg < call->count ? pointer_in(call->args[arg]) : NULL;
}

const sdb_pointer *sdb_stmt_pointer(const sdb_stmt *stmt, unsigned column)
{
    return pointer_in(sdb__method_column(stmt, column));
}

void sdb_give_subtype(sdb_call *call, unsigned subtype)
{
    struct value *v = &call->out;

    if (pointer_in(v)) return;
    v->spare = subtype & UINT8_MAX;
    v->subtype = v->spare == 'J' && v->type == VALUE_TEXT ? SUBTYPE_JSON : SUBTYPE_USER;
}

unsigned sdb_arg_subtype(const sdb_call *call, unsigned arg)
{
    return arg < call->count ? value_subtype(call->args[arg]) : 0;
}

unsigned sdb_stmt_subtype(const sdb_stmt *stmt, unsigned column)
{
    return value_subtype(sdb__method_column(stmt, column));
}

int sdb_arg_is_parameter(const sdb_call *call, unsigned arg)
{
    const struct run *run = arg < call->count ? call->call->run : NULL;

    return run && run_is_parameter(run, call->args[arg]);
}
