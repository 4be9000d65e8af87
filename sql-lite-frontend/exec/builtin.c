/* SPDX-License-Identifier: Apache-2.0 */
/* builtin.c: calls the functions of builtin.h, and converts their arguments. */
#include "sql-lite-frontend/exec/builtin.h"

#include <inttypes.h>

#include "engine/base/status.h"
#include "engine/text/utf8.h"
#include "sql-lite-frontend/exec/use_guard.h"
#include "sql-lite-frontend/schema/connection.h"

const struct function *sdb__builtin_at(size_t index)
{
    EACH_FEATURE(feature)
        for (const struct builtin *each = (*feature)->txn_functions; each && each->run; each++)
            if (!index--) return &each->base.function;
    return NULL;
}

/* ---- calls -------------------------------------------------------------------------------- */

static sdb_status run_builtin(sdb_call *call)
{
    const struct builtin *builtin = (const struct builtin *)call->call->function;
    sdb_status status;

    if (!sdb__builtin_txn(call))
        return FAIL(SDB_INVALID, "%s() cannot be used here", builtin->base.function.name);
    if (builtin->access != BUILTIN_READS) TRY(sdb__session_may_write(sdb_call_sql(call)));
    TRY(sdb__use_check(sdb_call_sql(call),
                       &(struct sql_use){SQL_USES_ARGUMENTS, builtin->base.function.name,
                                         builtin->access != BUILTIN_READS, .call = call}));
    status = builtin->run(call);
    return status == SDB_NOTFOUND || status == SDB_EXISTS ? SDB_INVALID : status;
}

sdb_status sdb__builtin_scalar(const struct call *call, const struct value *const *args,
                               unsigned count, struct value *out)
{
    struct sdb_call own = {.call = call, .args = args, .count = count};

    TRY(run_builtin(&own));
    *out = own.out;
    return own.status;
}

sdb_status sdb__builtin_rows(sdb_call *call)
{
    const struct call *outer = call->call;
    struct arena scratch = {.allocator = outer->run->allocator};
    struct call inner = *outer;
    sdb_status status;

    /* The call's arena lasts for the whole scan, and is needed only until the state exists. */
    if (call->state->memory) inner.arena = &scratch;
    call->call = &inner;
    status = run_builtin(call);
    call->call = outer;
    sdb__arena_done(&scratch);
    return status;
}

int sdb__builtin_database(const sdb_call *call)
{
    return ((const struct builtin *)call->call->function)->database;
}

sdb_db *sdb__builtin_db(const sdb_call *call)
{
    return sdb_call_sql(call)->databases[sdb__builtin_database(call)].db;
}

sdb_txn *sdb__builtin_txn(const sdb_call *call)
{
    return call->call->run->txns[sdb__builtin_database(call)];
}

struct arena *sdb__builtin_arena(const sdb_call *call)
{
    return call->call->arena;
}

sdb_status sdb__builtin_check(const sdb_call *call)
{
    return run_check(call->call->run);
}

/* ---- arguments and results ---------------------------------------------------------------- */

#define FAIL_ARGUMENT(call, arg, format, ...)                                                      \
    FAIL(SDB_INVALID, "argument %u of %s() must " format, (arg) + 1,                               \
         (call)->call->function->name, __VA_ARGS__)

sdb_status sdb__builtin_bytes(sdb_call *call, unsigned arg, sdb_slice *out_bytes)
{
    struct value value;

    if (sdb_arg_type(call, arg) == SDB_NULL) return FAIL_ARGUMENT(call, arg, "%s", "not be NULL");
    value = *call->args[arg];
    if (value.type != VALUE_BLOB)
        TRY(sdb__value_to_text(sdb__builtin_arena(call), call->args[arg], &value));
    *out_bytes = (sdb_slice){value.size ? (const void *)value.data : "", value.size};
    return SDB_OK;
}

sdb_status sdb__builtin_text(sdb_call *call, unsigned arg, const char **out_text)
{
    sdb_slice bytes = {"", 0};

    TRY(sdb__builtin_bytes(call, arg, &bytes));
    if (memchr(bytes.data, 0, bytes.size))
        return FAIL_ARGUMENT(call, arg, "%s", "not contain a NUL character");
    *out_text = sdb__string_keep(sdb__builtin_arena(call), bytes.data, bytes.size);
    return *out_text ? SDB_OK : SDB_NOMEM;
}

sdb_status sdb__builtin_number(sdb_call *call, unsigned arg, uint64_t min, uint64_t max,
                               uint64_t *out_number)
{
    const sdb_type type = sdb_arg_type(call, arg);
    int64_t number = type == SDB_INTEGER ? sdb_arg_int(call, arg) : -1;

    if (type == SDB_NULL) return SDB_OK;
    if (type == SDB_TEXT &&
        !sdb__fields_decode_integer(call->args[arg]->data, call->args[arg]->size, &number))
        number = -1;
    if (number < 0 || (uint64_t)number < min || (uint64_t)number > max)
        return FAIL_ARGUMENT(call, arg, "be an integer from %" PRIu64 " to %" PRIu64, min, max);
    *out_number = (uint64_t)number;
    return SDB_OK;
}

sdb_status sdb__builtin_object(sdb_call *call, unsigned arg, struct json *out_object)
{
    sdb_slice text = {"{}", 2};

    if (sdb_arg_type(call, arg) != SDB_NULL) TRY(sdb__builtin_bytes(call, arg, &text));
    if (sdb__fields_parse(text.data, text.size, out_object) != SDB_OK || *out_object->from != '{')
        return FAIL_ARGUMENT(call, arg, "%s", "be a JSON object");
    return SDB_OK;
}

void sdb__builtin_give_bytes(sdb_call *call, sdb_slice bytes)
{
    if (!bytes.size)
        sdb_give_text(call, "", 0);
    else if (!memchr(bytes.data, 0, bytes.size) && utf8_is_valid(bytes.data, bytes.size))
        sdb_give_text(call, bytes.data, bytes.size);
    else
        sdb_give_blob(call, bytes.data, bytes.size);
}

void sdb__builtin_give_string(sdb_call *call, const char *text)
{
    if (text && *text) sdb_give_text(call, text, strlen(text));
    else sdb_give_null(call);
}
