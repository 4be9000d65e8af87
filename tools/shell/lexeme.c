/* SPDX-License-Identifier: Apache-2.0 */
/* lexeme.c: the lexer for text that is being typed (lexeme.h). */
#include "tools/shell/lexeme.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/sqlite3/keyword_list.h"

const char *lexeme_keyword(size_t index)
{
    static const char *const contextual[] = {
        "BLOB", "BOOLEAN", "COPY", "DECIMAL", "DESCRIBE", "FALSE", "ILIKE", "INTEGER", "INTERVAL",
        "LATERAL", "MERGE", "PIVOT", "QUALIFY", "REAL", "SHOW", "STRICT", "SUMMARIZE", "TEXT",
        "TIMESTAMP", "TRUE", "TRUNCATE", "UNPIVOT", "VARCHAR"};
    const size_t reserved = sizeof keywords / sizeof *keywords;

    if (index < reserved) return keywords[index];
    index -= reserved;
    return index < sizeof contextual / sizeof *contextual ? contextual[index] : NULL;
}

bool lexeme_is(struct lexeme lexeme, const char *word)
{
    return strlen(word) == lexeme.size && strncasecmp(lexeme.text, word, lexeme.size) == 0;
}

static bool continues_lexeme(char byte)
{
    return ascii_is_alnum(byte) || byte == '_' || byte == '$' || byte & 0x80;
}

static struct lexeme read_quoted_lexeme(const char *text, size_t size)
{
    const enum lexeme_kind kind = *text == '\'' ? LEXEME_STRING : LEXEME_QUOTED_NAME;

    for (size_t at = 1; at < size; at++) {
        if (text[at] != *text) continue;
        if (++at == size || text[at] != *text) return (struct lexeme){kind, text, at, false};
    }
    return (struct lexeme){kind, text, size, true};
}

static struct lexeme read_word_lexeme(const char *text, size_t size)
{
    const bool is_number = ascii_is_digit(*text);
    struct lexeme word = {is_number ? LEXEME_NUMBER : LEXEME_NAME, text, 1, false};
    const char *keyword;

    while (word.size < size &&
           (continues_lexeme(text[word.size]) || (is_number && text[word.size] == '.')))
        word.size++;
    for (size_t i = 0; word.kind == LEXEME_NAME && (keyword = lexeme_keyword(i)) != NULL; i++)
        if (*keyword == (*text & ~0x20) && lexeme_is(word, keyword)) word.kind = LEXEME_KEYWORD;
    return word;
}

struct lexeme lexeme_read(const char *text, size_t size)
{
    size_t at = 2;

    assert(size > 0);
    if (*text == '\'' || *text == '"' || *text == '`') return read_quoted_lexeme(text, size);
    if (continues_lexeme(*text)) return read_word_lexeme(text, size);
    if (size > 1 && memcmp(text, "--", 2) == 0) {
        while (at < size && text[at] != '\n') at++;
    } else if (size > 1 && memcmp(text, "/*", 2) == 0) {
        while (at < size && (at < 4 || memcmp(text + at - 2, "*/", 2) != 0)) at++;
    } else {
        return (struct lexeme){ascii_is_space(*text) ? LEXEME_SPACE : LEXEME_SYMBOL, text, 1,
                               false};
    }
    return (struct lexeme){LEXEME_COMMENT, text, at, false};
}
