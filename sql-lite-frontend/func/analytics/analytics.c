/* SPDX-License-Identifier: Apache-2.0 */
/* analytics.c: the lists of analytic functions, and the conversion of their arguments. */
#include "sql-lite-frontend/func/analytics/analytics.h"

#include <math.h>

#include "sql-lite-frontend/expr/run_meter.h"

const struct function *const sdb__analytic_lists[] = {
    sdb__functions_strings,   sdb__functions_regexp,    sdb__functions_statistics,
    sdb__functions_selection, sdb__functions_logical,   sdb__functions_quantile,
    sdb__functions_frequency, sdb__functions_date_part, sdb__functions_date_math,
    sdb__functions_date_make, sdb__functions_strptime,  NULL};

sdb_status sdb__args_texts(const struct call *call, const struct value *const *args,
                           unsigned count, struct value *out_texts)
{
    for (unsigned i = 0; i < count; i++) {
        struct value text = *args[i];

        assert(text.type != VALUE_NULL);
        if (value_is_number(&text)) TRY(sdb__value_to_text(call->arena, args[i], &text));
        out_texts[i] = value_text(text.size ? (const void *)text.data : "", text.size);
    }
    return SDB_OK;
}

int sdb__text_shown_size(struct value text)
{
    uint32_t size = text.size < 60 ? text.size : 60;

    while (size && size < text.size && (text.data[size] & 0xc0) == 0x80) size--;
    return (int)size;
}

static sdb_status refuse_argument(const struct call *call, const struct value *v,
                                  const char *expected)
{
    struct value text;

    if (v->type == VALUE_BLOB) return FAIL_CALL(call, "expected %s, got a BLOB", expected);
    TRY(sdb__args_texts(call, &v, 1, &text));
    return FAIL_CALL(call, "expected %s, got '%.*s'", expected, TEXT_SHOWN(text));
}

static bool argument_is_number(const struct value *v, struct value *out)
{
    *out = *v;
    return value_is_number(v) ||
           (v->type == VALUE_TEXT && sdb__numeral_read(v->data, v->size, out) == NUMERAL_WHOLE);
}

sdb_status sdb__arg_real(const struct call *call, const struct value *v, double *out)
{
    struct value number;

    if (!argument_is_number(v, &number)) return refuse_argument(call, v, "a number");
    *out = number.type == VALUE_INT ? (double)number.i : number.r;
    return SDB_OK;
}

sdb_status sdb__arg_integer(const struct call *call, const struct value *v, int64_t *out)
{
    struct value number;

    if (!argument_is_number(v, &number) ||
        (number.type == VALUE_REAL && (number.r != floor(number.r) || fabs(number.r) >= 0x1p63)))
        return refuse_argument(call, v, "an integer");
    *out = number.type == VALUE_INT ? number.i : (int64_t)number.r;
    return SDB_OK;
}

sdb_status sdb__state_array(const struct call *call, size_t count, size_t size, void **out)
{
    if (count > call->run->memory_most / size)
        return FAIL(SDB_LIMIT, "%s() has too many values for the statement's memory",
                    call->function->name);
    *out = sdb__arena_alloc(call->arena, count * size);
    if (!*out) return SDB_NOMEM;
    memset(*out, 0, count * size);
    return SDB_OK;
}

sdb_status sdb__call_poll(const struct call *call)
{
    return sdb__run_poll(call->run);
}
