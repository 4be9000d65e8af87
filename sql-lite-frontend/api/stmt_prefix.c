/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stmt_prefix.c: parses the first statement of a long script without looking at the rest.
 *
 * The prefix up to the first semicolon is enough, unless that is in a trigger. A prefix is only a
 * guess: the parser decides, and gets a longer one if it has found no complete statement.
 */
#include <string.h>

#include "sql-lite-frontend/api/language.h"
#include "sql-lite-frontend/api/stmt_plan.h"

/* What closes the string, quoted name or comment that begins at `at`; NULL if none begins. */
static const char *closing_delimiter(const char *at)
{
    switch (*at) {
    case '\'': return "'";
    case '"': return "\"";
    case '`': return "`";
    case '[': return "]";
    case '-': return at[1] == '-' ? "\n" : NULL;
    default: return *at == '/' && at[1] == '*' ? "*/" : NULL;
    }
}

/* Returns the offset after the first semicolon token at `least` or later, or that of the NUL. */
static size_t guess_end(const char *text, size_t from, size_t least)
{
    for (const char *at = text + from, *close;; at++) {
        at += strcspn(at, ";'\"`[-/");
        if (!*at || (*at == ';' && (size_t)(at - text) >= least))
            return (size_t)(at - text) + (*at == ';');
        close = closing_delimiter(at);
        if (close && !(at = strstr(at + strlen(close), close))) return strlen(text);
        if (close) at += strlen(close) - 1;
    }
}

sdb_status sdb__stmt_parse_prefix(struct sdb_stmt *s, const char *text, uint32_t most_bytes,
                                  size_t *out_size)
{
    for (size_t size = guess_end(text, 0, 0);; size = guess_end(text, size, 4 * size)) {
        const sdb_status status = stmt_parse(s, text, size, most_bytes, out_size);

        if (!text[size] || status == SDB_NOMEM || (status == SDB_OK && s->parse.last.size))
            return status;
        sdb__arena_reset(&s->arena);
    }
}
