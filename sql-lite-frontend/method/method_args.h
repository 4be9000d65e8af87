/* SPDX-License-Identifier: Apache-2.0 */
/* method_args.h: quoted words in the arguments of an access method. */
#ifndef SDB_SQL_METHOD_METHOD_ARGS_H
#define SDB_SQL_METHOD_METHOD_ARGS_H

#include <stdbool.h>
#include <string.h>

#include "engine/base/mem.h"

static inline bool arg_is_quote(char c)
{
    return c == '\'' || c == '"' || c == '`' || c == '[';
}

/* Copies a quoted word to `to`, and returns where it ends. NULL: the quote is not closed. */
static inline const char *arg_copy_quoted(const char *at, char *to)
{
    const char quote = (char)(*at == '[' ? ']' : *at);

    for (at++; *at; at++) {
        if (*at == quote && *++at != quote) {
            *to = '\0';
            return at;
        }
        *to++ = *at;
    }
    return NULL;
}

/* A copy of the text, without its quotes if it has any. NULL: out of memory. */
static inline const char *argument_unquote(struct arena *arena, const char *text)
{
    const size_t size = strlen(text) + 1;
    char *copy = sdb__arena_alloc(arena, size);

    if (copy && (!arg_is_quote(*text) || !arg_copy_quoted(text, copy))) memcpy(copy, text, size);
    return copy;
}

#endif
