/* SPDX-License-Identifier: Apache-2.0 */
/* statement_end.c: whether SQL text ends with a complete statement. */
#include <sdb/sql.h>

#include "sql-lite-frontend/parse/grammar.h"
#include "sql-lite-frontend/parse/parse.h"

/* Returns the code of the next token at `at`, and moves `at` past it. */
static int next_word(const struct parse *p, const char **at)
{
    uint32_t size;
    int code;

    do {
        code = sdb__token_read(*at, p->end, &size);
        *at += size;
    } while (code == TOKEN_BLANK);
    return code;
}

int sdb_sql_is_whole(const char *text, size_t size)
{
    struct parse p = {.text = text, .at = text, .end = text + size};
    int code, first = 0, second = 0, last = 0;
    bool whole = true, ended = false;

    while ((code = next_word(&p, &p.at)) != TOKEN_END) {
        if (code == TOKEN_WRONG) return false; /* a quote that does not end */
        if (whole) first = second = 0;
        if (!first) first = code;
        else if (!second && code != TK_TEMP) second = code;
        whole = code == TK_SEMI && (first != TK_CREATE || second != TK_TRIGGER || ended);
        ended = code == TK_END && last == TK_SEMI;
        last = code;
    }
    return whole;
}
