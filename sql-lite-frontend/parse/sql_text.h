/* SPDX-License-Identifier: Apache-2.0 */
/* sql_text.h: a string builder for SQL text, with quoting, and a reader of its tokens. */
#ifndef SDB_SQL_PARSE_SQL_TEXT_H
#define SDB_SQL_PARSE_SQL_TEXT_H

#include "sql-lite-frontend/parse/parse.h"

/*
 * The size of the list or struct literal that a token with [ or { begins, with all that is nested
 * in it. For one of SQLite's names in brackets, it is the token's own size. In nested_syntax.c.
 */
uint32_t sdb__bracketed_size(struct token token, const char *end);

/* The next word of a text; its size is 0 at the end. A list or struct literal is one word. */
static inline struct token next_word(const char **at, const char *end)
{
    struct token word = {*at, 0};

    while (*at < end) {
        int code = sdb__token_read(*at, end, &word.size);

        word.text = *at;
        if (**at == '[' || **at == '{') word.size = sdb__bracketed_size(word, end);
        *at += word.size;
        if (code != TOKEN_BLANK) return word;
    }
    return (struct token){end, 0};
}

/* A text that is being written; `status`: of the first part for which there was no memory. */
struct sql_text {
    const sdb_allocator *allocator;
    struct buffer buffer;
    sdb_status status;
};

void sdb__text_add(struct sql_text *t, const char *what);
void sdb__text_add_bytes(struct sql_text *t, const char *what, size_t size);
/* The same in quotes of a kind, those within doubled: " for names, ' for texts. */
void sdb__text_quote(struct sql_text *t, const char *what, char quote);
static inline void sdb__text_name(struct sql_text *t, const char *name)
{
    sdb__text_quote(t, name, '"');
}

/* A name in quotes only if it needs them. */
void sdb__text_word(struct sql_text *t, const char *name);
/* A table with its database before it: a temporary one may have the same name. */
void sdb__text_place(struct sql_text *t, const char *schema, const char *name);

/* Puts what was written into an arena, ended by a zero, and frees the text. */
SDB_MUST_USE sdb_status sdb__text_keep(struct sql_text *t, struct arena *arena, const char **out);
/*
 * The SELECT that was written, to stand for the statement that `p` reads. Frees the text. NULL:
 * p->status.
 */
struct select *sdb__text_select(struct parse *p, struct sql_text *t);

#endif
