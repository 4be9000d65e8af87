/* SPDX-License-Identifier: Apache-2.0 */
/* sql_text.h: a string builder for SQL text, with quoting, and a reader of its tokens. */
#ifndef SDB_SQL_PARSE_SQL_TEXT_H
#define SDB_SQL_PARSE_SQL_TEXT_H

#include "sql-lite-frontend/parse/parse.h"

/* The next word of a text in SQLite's dialect; its size is 0 at the end. */
static inline struct token next_word(const char **at, const char *end)
{
    struct token word = {*at, 0};

    while (*at < end) {
        int code = sdb__token_read(*at, end, &word.size);

        word.text = *at;
        *at += word.size;
        if (code != TOKEN_BLANK) return word;
    }
    return (struct token){end, 0};
}

/* The same in either dialect. In the standard one, [ is a word. In nested_syntax.c. */
struct token sdb__next_word_in(const char **at, const char *end, bool is_standard);
/* The same, but a whole list or struct literal is one word. */
struct token sdb__next_term(const char **at, const char *end, bool is_standard);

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
