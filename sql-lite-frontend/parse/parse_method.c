/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parse_method.c: the USING clause of CREATE VIRTUAL TABLE and CREATE INDEX.
 *
 * A method's arguments have no grammar of their own: any tokens with balanced parentheses will do.
 * The tokenizer loop therefore passes the whole list as one token, which is split here.
 */
#include "sql-lite-frontend/parse/grammar.h"
#include "sql-lite-frontend/parse/parse.h"

enum { METHOD_ARGS_MAX = 4096 };

static const char *copy_span(struct parse *p, const char *from, const char *to)
{
    const char *copy = sdb__string_keep(p->arena, from, (size_t)(to - from));

    if (!copy && p->status == SDB_OK) p->status = SDB_NOMEM;
    return copy;
}

/* Reads the next token that is not blank, and advances *at past it. */
static int read_token(const char **at, const char *end, struct token *out)
{
    int code;

    do {
        out->text = *at;
        code = sdb__token_read(*at, end, &out->size);
        *at += out->size;
    } while (code == TOKEN_BLANK);
    return code;
}

int sdb__parse_skip_arguments(struct parse *p)
{
    const char *start = p->last.text;

    for (size_t depth = 1; depth;) {
        const int code = read_token(&p->at, p->end, &p->last);

        if (code == TOKEN_END || code == TK_SEMI)
            sdb__parse_fail(p, SDB_INVALID, (uint32_t)(start - p->text),
                            "incomplete input; this parenthesis is not closed");
        if (code == TOKEN_END || code == TOKEN_WRONG || code == TK_SEMI) return code;
        if (code == TK_LP) depth++;
        if (code == TK_RP) depth--;
    }
    p->last = (struct token){start, (uint32_t)(p->at - start)};
    return TK_ARGUMENTS;
}

/* Counts the arguments in a list, and stores them unless `out` is NULL. Empty ones are skipped. */
static unsigned split_arguments(struct parse *p, struct token list, const char **out)
{
    const char *at = list.text + 1, *end = list.text + list.size;
    const char *first = NULL, *last = NULL;
    unsigned count = 0;

    for (size_t depth = 1; depth && at < end;) {
        struct token token;
        const int code = read_token(&at, end, &token);

        if (code == TK_LP) depth++;
        if (code == TK_RP) depth--;
        if (depth > 1 || (depth && code != TK_COMMA)) {
            if (!first) first = token.text;
            last = at;
        } else if (first) {
            if (out) out[count] = copy_span(p, first, last);
            count++;
            first = NULL;
        }
    }
    return count;
}

struct method_spec *sdb__parse_method(struct parse *p, struct token name, struct token arguments)
{
    struct method_spec *spec = sdb__parse_alloc(p, sizeof *spec);
    const unsigned count = arguments.size ? split_arguments(p, arguments, NULL) : 0;
    const char **args;

    spec->name = sdb__parse_name(p, name);
    if (count > METHOD_ARGS_MAX) {
        sdb__parse_fail(p, SDB_LIMIT, (uint32_t)(arguments.text - p->text),
                        "too many arguments; the limit is %d", METHOD_ARGS_MAX);
        return spec;
    }
    args = count ? sdb__parse_array(p, count, sizeof *args) : NULL;
    if (args) spec->arg_count = split_arguments(p, arguments, args);
    spec->args = args;
    return spec;
}

void sdb__parse_index_texts(struct parse *p, struct method_spec *spec, struct token open,
                            struct token close)
{
    const char *at = close.text, *where = NULL, *last = at;
    struct token token;
    size_t depth = 1;

    spec->keys_text = copy_span(p, open.text + 1, close.text);
    for (int code; (code = read_token(&at, p->at, &token)) > TOKEN_END && code != TK_SEMI;) {
        if (code == TK_LP) depth++;
        if (code == TK_RP) depth--;
        if (code == TK_WHERE && !depth && !where) where = at;
        last = at;
    }
    if (where) spec->where_text = copy_span(p, where, last);
}
