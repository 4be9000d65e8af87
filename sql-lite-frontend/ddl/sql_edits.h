/* SPDX-License-Identifier: Apache-2.0 */
/* sql_edits.h: changes single tokens of an SQL text, and keeps its layout and its comments. */
#ifndef SDB_SQL_DDL_SQL_EDITS_H
#define SDB_SQL_DDL_SQL_EDITS_H

#include "sql-lite-frontend/parse/sql_text.h"

struct edited_token {
    struct token token;
    const char *prefix, *replacement, *suffix; /* each may be NULL */
};

/* The last token is empty, and is at the end of the text. */
struct sql_edits {
    const char *text;
    struct edited_token *tokens;
    size_t count;
};

SDB_MUST_USE sdb_status sdb__edits_init(struct sql_edits *edits, struct arena *arena,
                                        const char *text);
/* The first token that begins at or after a byte offset. */
struct edited_token *sdb__edits_at(const struct sql_edits *edits, size_t at);
/*
 * The first token from `from` on, outside further parentheses, that is one of some blank-separated
 * words, a closing parenthesis, or the end.
 */
struct edited_token *sdb__edits_seek(struct edited_token *from, const char *words);
/* Whether a token is one of some blank-separated words, in any case. */
bool sdb__edits_is(const struct edited_token *token, const char *words);
/* Removes the tokens from `first` up to `end`, with the blanks before each. */
void sdb__edits_remove(struct edited_token *first, const struct edited_token *end);
/* Appends the edited tokens from `first` up to `end`, and what is between them. */
void sdb__edits_write(const struct edited_token *first, const struct edited_token *end,
                      struct sql_text *to);

#endif
