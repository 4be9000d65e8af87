/* SPDX-License-Identifier: Apache-2.0 */
/*
 * statement_end.c: whether SQL text ends with a complete statement.
 *
 * A semicolon ends a statement, except inside a comment, a string or a quoted name. A statement
 * that starts with [EXPLAIN ...] CREATE [TEMP] TRIGGER ends only at "; END ;". These are the rules
 * of sqlite3_complete(). Unlike that function, text with no statement at all counts as complete.
 *
 * The parser's tokenizer is not used: a malformed token such as 1x or ! must not keep a statement
 * open, or an interactive caller would never get to report the syntax error.
 * Cost: one pass over the text, no allocation.
 */
#include <stdbool.h>
#include <string.h>
#include <sdb/connection.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/parse/dialect.h"

enum lexeme {
    LEX_SPACE, /* white space or a comment */
    LEX_UNTERMINATED,
    LEX_OPEN_LINE_COMMENT, /* which the end of the text closes */
    LEX_SEMICOLON,
    LEX_EXPLAIN,
    LEX_CREATE,
    LEX_TEMP,
    LEX_TRIGGER,
    LEX_END,
    LEX_OTHER
};

enum position {
    BETWEEN_STATEMENTS,
    IN_STATEMENT,
    AFTER_EXPLAIN,
    AFTER_CREATE,
    IN_TRIGGER,
    AFTER_TRIGGER_SEMICOLON,
    AFTER_TRIGGER_END
};

static bool is_name_byte(char c)
{
    return ascii_is_alnum(c) || c == '_' || c == '$' || (unsigned char)c >= 0x80;
}

static enum lexeme classify_word(const char *word, size_t size)
{
    static const struct {
        const char *text;
        enum lexeme lexeme;
    } keywords[] = {{"explain", LEX_EXPLAIN}, {"create", LEX_CREATE},   {"temp", LEX_TEMP},
                    {"temporary", LEX_TEMP},  {"trigger", LEX_TRIGGER}, {"end", LEX_END}};

    for (size_t i = 0; i < sizeof keywords / sizeof *keywords; i++)
        if (strlen(keywords[i].text) == size && ascii_ncasecmp(word, keywords[i].text, size) == 0)
            return keywords[i].lexeme;
    return LEX_OTHER;
}

/* Moves *at past the next `closer`. Returns false, with *at at the end, if there is none. */
static bool skip_past(const char **at, const char *end, const char *closer)
{
    size_t size = strlen(closer);
    const char *found = memmem(*at, (size_t)(end - *at), closer, size);

    *at = found ? found + size : end;
    return found != NULL;
}

/* Reads the lexeme at *at, which is before `end`. A doubled quote reads as two adjacent strings. */
static enum lexeme next_lexeme(const char **at, const char *end, bool has_lists)
{
    const char *start = (*at)++;
    bool has_next = *at < end;

    if (*start == ';') return LEX_SEMICOLON;
    if (strchr(" \t\n\f\r", *start)) return LEX_SPACE;
    if (*start == '-' && has_next && start[1] == '-')
        return skip_past(at, end, "\n") ? LEX_SPACE : LEX_OPEN_LINE_COMMENT;
    if (*start == '/' && has_next && start[1] == '*') {
        (*at)++;
        return skip_past(at, end, "*/") ? LEX_SPACE : LEX_UNTERMINATED;
    }
    if (*start == '[' && has_lists) return LEX_OTHER;
    if (strchr("'\"`[", *start)) {
        const char quote[] = {*start, '\0'};

        return skip_past(at, end, *start == '[' ? "]" : quote) ? LEX_OTHER : LEX_UNTERMINATED;
    }
    if (!is_name_byte(*start)) return LEX_OTHER;
    while (*at < end && is_name_byte(**at)) (*at)++;
    return classify_word(start, (size_t)(*at - start));
}

static enum position advance(enum position position, enum lexeme lexeme)
{
    if (lexeme == LEX_SPACE) return position;
    if (lexeme == LEX_SEMICOLON)
        return position == IN_TRIGGER || position == AFTER_TRIGGER_SEMICOLON
                   ? AFTER_TRIGGER_SEMICOLON
                   : BETWEEN_STATEMENTS;
    switch (position) {
    case BETWEEN_STATEMENTS:
        if (lexeme == LEX_EXPLAIN) return AFTER_EXPLAIN;
        return lexeme == LEX_CREATE ? AFTER_CREATE : IN_STATEMENT;
    case AFTER_EXPLAIN:
        if (lexeme == LEX_OTHER) return AFTER_EXPLAIN; /* QUERY PLAN */
        return lexeme == LEX_CREATE ? AFTER_CREATE : IN_STATEMENT;
    case AFTER_CREATE:
        if (lexeme == LEX_TEMP) return AFTER_CREATE;
        return lexeme == LEX_TRIGGER ? IN_TRIGGER : IN_STATEMENT;
    case AFTER_TRIGGER_SEMICOLON: return lexeme == LEX_END ? AFTER_TRIGGER_END : IN_TRIGGER;
    case IN_TRIGGER:
    case AFTER_TRIGGER_END: return IN_TRIGGER;
    default: return IN_STATEMENT;
    }
}

static sdb_text_ending find_ending(const char *text, size_t size, bool is_standard)
{
    static const sdb_missing missing[] = {
        [BETWEEN_STATEMENTS] = SDB_MISSING_NOTHING,   [IN_STATEMENT] = SDB_MISSING_SEMICOLON,
        [AFTER_EXPLAIN] = SDB_MISSING_SEMICOLON,      [AFTER_CREATE] = SDB_MISSING_SEMICOLON,
        [IN_TRIGGER] = SDB_MISSING_SEMICOLON_AND_END, [AFTER_TRIGGER_SEMICOLON] = SDB_MISSING_END,
        [AFTER_TRIGGER_END] = SDB_MISSING_SEMICOLON};
    sdb_text_ending ending = {.is_blank = true};
    enum position position = BETWEEN_STATEMENTS;
    const char *end;
    bool has_lists;

    if (!size) return ending;
    end = text + (size == SDB_SQL_WHOLE ? strlen(text) : strnlen(text, size));
    has_lists = sdb__dialect_is_standard(text, end, is_standard);
    while (text < end) {
        const char first = *text;
        enum lexeme lexeme = next_lexeme(&text, end, has_lists);

        if (lexeme == LEX_UNTERMINATED || lexeme == LEX_OPEN_LINE_COMMENT) {
            ending.unterminated = (char)(first == '[' ? ']' : first);
            break;
        }
        ending.is_blank = ending.is_blank && lexeme == LEX_SPACE;
        ending.parentheses += (first == '(') - (first == ')');
        position = advance(position, lexeme);
        if (lexeme == LEX_SEMICOLON && position == BETWEEN_STATEMENTS)
            has_lists = sdb__dialect_is_standard(text, end, is_standard);
    }
    ending.missing = missing[position];
    return ending;
}

bool sdb__sql_is_whole(const char *text, size_t size, bool is_standard)
{
    const sdb_text_ending ending = find_ending(text, size, is_standard);

    return ending.missing == SDB_MISSING_NOTHING &&
           (!ending.unterminated || ending.unterminated == '-');
}

int sdb_sql_is_whole(const char *text, size_t size)
{
    return sdb__sql_is_whole(text, size, false);
}

sdb_text_ending sdb_sql_ending(const char *text, size_t size)
{
    return find_ending(text, size, false);
}
