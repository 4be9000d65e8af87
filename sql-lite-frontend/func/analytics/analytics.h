/* SPDX-License-Identifier: Apache-2.0 */
/* analytics.h: what the functions from DuckDB and PostgreSQL share: signatures and arguments. */
#ifndef SDB_SQL_FUNC_ANALYTICS_ANALYTICS_H
#define SDB_SQL_FUNC_ANALYTICS_ANALYTICS_H

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/types/typed_expr.h"
#include "sql-lite-frontend/types/typed_value.h"

#define MAY_BE_UNUSED __attribute__((unused))
#define SCALAR_PARAMS                                                                              \
    const struct call *call MAY_BE_UNUSED, const struct value *const *args MAY_BE_UNUSED,          \
        unsigned count MAY_BE_UNUSED, struct value *out
#define STEP_PARAMS                                                                                \
    const struct call *call MAY_BE_UNUSED, void *state, const struct value *const *args,           \
        unsigned count MAY_BE_UNUSED
#define FINISH_PARAMS const struct call *call MAY_BE_UNUSED, void *state, struct value *out

/* The start of an entry in a list of functions. */
#define PURE_SCALAR(word, min_args, max_args, fn, type)                                            \
    .name = (word), (min_args), (max_args), PURE, (fn), .returns = (type)
#define PURE_AGGREGATE(word, args, step, finish, state, type)                                      \
    .name = (word), (args), (args), PURE, NULL, (step), (finish), sizeof(state), .returns = (type)

/* An error that begins with the function's name. */
#define FAIL_CALL(call, format, ...)                                                               \
    FAIL(SDB_INVALID, "%s(): " format, (call)->function->name, __VA_ARGS__)
/* The arguments of "%.*s" for the start of a text value. */
#define TEXT_SHOWN(text) sdb__text_shown_size(text), (const char *)(text).data

static inline bool args_have_null(const struct value *const *args, unsigned count)
{
    while (count && args[count - 1]->type != VALUE_NULL) count--;
    return count != 0;
}

static inline struct value grown_as_text(const struct grown *g)
{
    return value_text(g->size ? (const void *)g->data : "", g->size);
}

/* The offset after the character at `at`. As in length(), invalid UTF-8 is no error. */
static inline size_t text_next_char(struct value text, size_t at)
{
    if (text.data[at++] >= 0xc0)
        while (at < text.size && (text.data[at] & 0xc0) == 0x80) at++;
    return at;
}

/* None of these takes NULL. The `data` of each text is not NULL either. */
SDB_MUST_USE sdb_status sdb__args_texts(const struct call *call, const struct value *const *args,
                                        unsigned count, struct value *out_texts);
/* These accept a text that is a number and nothing else, such as a DECIMAL. */
SDB_MUST_USE sdb_status sdb__arg_real(const struct call *call, const struct value *v, double *out);
SDB_MUST_USE sdb_status sdb__arg_integer(const struct call *call, const struct value *v,
                                         int64_t *out);
int sdb__text_shown_size(struct value text);

/* A zeroed array in the call's arena. SDB_LIMIT: it would exceed the statement's memory. */
SDB_MUST_USE sdb_status sdb__state_array(const struct call *call, size_t count, size_t size,
                                         void **out);
/* For a long loop: fails if the statement was interrupted or is out of time. */
SDB_MUST_USE sdb_status sdb__call_poll(const struct call *call);

extern const struct function sdb__functions_strings[], sdb__functions_regexp[],
    sdb__functions_statistics[], sdb__functions_selection[], sdb__functions_logical[],
    sdb__functions_quantile[], sdb__functions_frequency[], sdb__functions_date_part[],
    sdb__functions_date_math[], sdb__functions_date_make[], sdb__functions_strptime[];

#endif
