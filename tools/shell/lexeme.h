/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lexeme.h: splits unfinished SQL for highlighting and completion. Unlike the parser's tokenizer,
 * it accepts any bytes, and returns comments and open quotes. It never decides what runs.
 */
#ifndef SDB_TOOLS_LEXEME_H
#define SDB_TOOLS_LEXEME_H

#include <stdbool.h>
#include <stddef.h>

enum lexeme_kind {
    LEXEME_SPACE,
    LEXEME_COMMENT,
    LEXEME_KEYWORD,
    LEXEME_NAME,
    LEXEME_QUOTED_NAME,
    LEXEME_STRING,
    LEXEME_NUMBER,
    LEXEME_SYMBOL
};

struct lexeme {
    enum lexeme_kind kind;
    const char *text;
    size_t size;  /* at least 1 */
    bool is_open; /* its closing quote is missing */
};

/* Returns the first lexeme of a text that is not empty. */
struct lexeme lexeme_read(const char *text, size_t size);
/* Compares without regard to case. */
bool lexeme_is(struct lexeme lexeme, const char *word);
/* Returns a keyword or type name in uppercase, or NULL past the last one. */
const char *lexeme_keyword(size_t index);

#endif
