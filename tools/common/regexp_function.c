/* SPDX-License-Identifier: Apache-2.0 */
/* regexp_function.c: defines regexp(). A pattern is compiled once while it stays the same. */
#include "tools/common/regexp_function.h"

#include <sdb/function.h>
#include <stdlib.h>
#include <string.h>

#include "engine/text/regex_posix.h"
#include "tools/common/bytebuf.h"

enum { REGEXP_PATTERN, REGEXP_SUBJECT, REGEXP_ARGS };
enum { KEPT_ARG_MAX = 1 << 20 }; /* bytes; a pooled connection outlives its statements */

struct regexp_state {
    struct regex_posix *regex; /* NULL until the first call */
    struct bytebuf args[REGEXP_ARGS];
    bool is_bounded;
};

static void free_regexp_state(void *context)
{
    struct regexp_state *state = context;

    sdb__regex_posix_free(state->regex);
    for (unsigned i = 0; i < REGEXP_ARGS; i++) bytebuf_done(&state->args[i]);
    free(state);
}

static sdb_status check_call(void *call) { return sdb_call_check(call); }

/* The result is NULL if an argument is NULL or contains a NUL. */
static sdb_status call_regexp(sdb_call *call)
{
    struct regexp_state *state = sdb_call_context(call);
    sdb_status status;
    bool found;

    for (unsigned i = 0; i < REGEXP_ARGS; i++) {
        const sdb_slice text = sdb_arg_text(call, i);

        if (!text.data || memchr(text.data, 0, text.size)) return SDB_OK;
        bytebuf_clear(&state->args[i]);
        bytebuf_add(&state->args[i], text.data, text.size);
        if (state->args[i].failed) return SDB_NOMEM;
    }
    if (!state->regex) state->regex = sdb__regex_posix_new();
    if (!state->regex) return SDB_NOMEM;
    if (state->is_bounded) sdb__regex_posix_bound(state->regex);
    status = sdb__regex_posix_search(state->regex, bytebuf_text(&state->args[REGEXP_PATTERN]),
                                     bytebuf_text(&state->args[REGEXP_SUBJECT]),
                                     (struct cancel_check){check_call, call}, &found);
    for (unsigned i = 0; i < REGEXP_ARGS; i++)
        if (state->args[i].size > KEPT_ARG_MAX) bytebuf_done(&state->args[i]);
    if (status == SDB_OK) sdb_give_int(call, found);
    return status;
}

static sdb_status define_regexp(sdb_sql *sql, bool is_bounded)
{
    struct regexp_state *state = calloc(1, sizeof *state);
    const sdb_function regexp = {.size = sizeof regexp, .name = "regexp", .args = REGEXP_ARGS,
                                 .flags = SDB_FUNCTION_INNOCUOUS,
                                 .each = call_regexp, .context = state, .done = free_regexp_state};

    if (!state) return SDB_NOMEM;
    state->is_bounded = is_bounded;
    return sdb_sql_define(sql, &regexp);
}

sdb_status regexp_define(void *context, sdb_sql *sql)
{
    (void)context;
    return define_regexp(sql, false);
}

sdb_status regexp_define_bounded(void *context, sdb_sql *sql)
{
    (void)context;
    return define_regexp(sql, true);
}
