/* SPDX-License-Identifier: Apache-2.0 */
/*
 * token.c
 *
 * Idea: the first byte tells what kind of word it is. Words that the grammar knows stand in a table
 * in their order, in which each first letter has its part.
 */
#include "sql-lite-frontend/parse/token.h"

#include <stdbool.h>
#include <string.h>

#include "sql-lite-frontend/parse/grammar.h"

static const struct keyword {
    char text[18];
    uint8_t code;
} keywords[] = {
    {"ABORT", TK_ABORT}, {"ACTION", TK_ACTION}, {"ADD", TK_ADD}, {"AFTER", TK_AFTER},
    {"ALL", TK_ALL}, {"ALTER", TK_ALTER}, {"ANALYZE", TK_ANALYZE}, {"AND", TK_AND}, {"AS", TK_AS},
    {"ASC", TK_ASC}, {"ATTACH", TK_ATTACH}, {"AUTOINCREMENT", TK_AUTOINCR}, {"BEFORE", TK_BEFORE},
    {"BEGIN", TK_BEGIN}, {"BETWEEN", TK_BETWEEN}, {"BY", TK_BY}, {"CASCADE", TK_CASCADE},
    {"CASE", TK_CASE}, {"CAST", TK_CAST}, {"CHECK", TK_CHECK}, {"COLLATE", TK_COLLATE},
    {"COLUMN", TK_COLUMN}, {"COMMIT", TK_COMMIT}, {"CONFLICT", TK_CONFLICT},
    {"CONSTRAINT", TK_CONSTRAINT}, {"CREATE", TK_CREATE}, {"CROSS", TK_CROSS},
    {"CURRENT", TK_CURRENT}, {"CURRENT_DATE", TK_CURRENT_TIME}, {"CURRENT_TIME", TK_CURRENT_TIME},
    {"CURRENT_TIMESTAMP", TK_CURRENT_TIME}, {"DATABASE", TK_DATABASE}, {"DEFAULT", TK_DEFAULT},
    {"DEFERRABLE", TK_DEFERRABLE}, {"DEFERRED", TK_DEFERRED}, {"DELETE", TK_DELETE},
    {"DESC", TK_DESC}, {"DETACH", TK_DETACH}, {"DISTINCT", TK_DISTINCT}, {"DO", TK_DO},
    {"DROP", TK_DROP}, {"EACH", TK_EACH}, {"ELSE", TK_ELSE}, {"END", TK_END}, {"ESCAPE", TK_ESCAPE},
    {"EXCEPT", TK_EXCEPT}, {"EXCLUDE", TK_EXCLUDE}, {"EXCLUSIVE", TK_EXCLUSIVE},
    {"EXISTS", TK_EXISTS}, {"EXPLAIN", TK_EXPLAIN}, {"FAIL", TK_FAIL}, {"FILTER", TK_FILTER},
    {"FIRST", TK_FIRST}, {"FOLLOWING", TK_FOLLOWING}, {"FOR", TK_FOR}, {"FOREIGN", TK_FOREIGN},
    {"FROM", TK_FROM}, {"FULL", TK_FULL}, {"GLOB", TK_LIKE_KW}, {"GROUP", TK_GROUP},
    {"GROUPS", TK_GROUPS}, {"HAVING", TK_HAVING}, {"IF", TK_IF}, {"IGNORE", TK_IGNORE},
    {"IMMEDIATE", TK_IMMEDIATE}, {"IN", TK_IN}, {"INDEX", TK_INDEX}, {"INDEXED", TK_INDEXED},
    {"INITIALLY", TK_INITIALLY}, {"INNER", TK_INNER}, {"INSERT", TK_INSERT},
    {"INSTEAD", TK_INSTEAD}, {"INTERSECT", TK_INTERSECT}, {"INTO", TK_INTO}, {"IS", TK_IS},
    {"ISNULL", TK_ISNULL}, {"ISOLATION", TK_ISOLATION}, {"JOIN", TK_JOIN}, {"KEY", TK_KEY},
    {"LAST", TK_LAST}, {"LATERAL", TK_LATERAL}, {"LEFT", TK_LEFT},
    {"LIKE", TK_LIKE_KW}, {"LIMIT", TK_LIMIT}, {"MATCH", TK_LIKE_KW},
    {"MATERIALIZED", TK_MATERIALIZED}, {"NATURAL", TK_NATURAL}, {"NO", TK_NO}, {"NOT", TK_NOT},
    {"NOTHING", TK_NOTHING}, {"NOTNULL", TK_NOTNULL}, {"NULL", TK_NULL}, {"NULLS", TK_NULLS},
    {"OF", TK_OF}, {"OFFSET", TK_OFFSET}, {"ON", TK_ON}, {"OR", TK_OR}, {"ORDER", TK_ORDER},
    {"OTHERS", TK_OTHERS}, {"OUTER", TK_OUTER}, {"OVER", TK_OVER}, {"PARTITION", TK_PARTITION},
    {"PLAN", TK_PLAN}, {"PRAGMA", TK_PRAGMA}, {"PRECEDING", TK_PRECEDING}, {"PRIMARY", TK_PRIMARY},
    {"QUERY", TK_QUERY}, {"RAISE", TK_RAISE}, {"RANGE", TK_RANGE}, {"RECURSIVE", TK_RECURSIVE},
    {"REFERENCES", TK_REFERENCES}, {"REGEXP", TK_LIKE_KW}, {"REINDEX", TK_REINDEX},
    {"RELEASE", TK_RELEASE}, {"RENAME", TK_RENAME}, {"REPLACE", TK_REPLACE},
    {"RESTRICT", TK_RESTRICT}, {"RETURNING", TK_RETURNING}, {"RIGHT", TK_RIGHT},
    {"ROLLBACK", TK_ROLLBACK}, {"ROW", TK_ROW}, {"ROWS", TK_ROWS}, {"SAVEPOINT", TK_SAVEPOINT},
    {"SELECT", TK_SELECT}, {"SET", TK_SET}, {"TABLE", TK_TABLE}, {"TEMP", TK_TEMP},
    {"TEMPORARY", TK_TEMP}, {"THEN", TK_THEN}, {"TIES", TK_TIES}, {"TO", TK_TO},
    {"TRANSACTION", TK_TRANSACTION}, {"TRIGGER", TK_TRIGGER}, {"UNBOUNDED", TK_UNBOUNDED},
    {"UNION", TK_UNION}, {"UNIQUE", TK_UNIQUE}, {"UPDATE", TK_UPDATE}, {"USING", TK_USING},
    {"VACUUM", TK_VACUUM}, {"VALUES", TK_VALUES}, {"VIEW", TK_VIEW}, {"WHEN", TK_WHEN},
    {"WHERE", TK_WHERE}, {"WINDOW", TK_WINDOW}, {"WITH", TK_WITH}, {"WITHOUT", TK_WITHOUT},
    {"~", 0},
};

/* Where the words that begin with a letter begin. */
static const uint8_t letters[27] = {
    0, 12, 16, 31, 41, 50, 58, 61, 62, 77, 78, 79, 84, 86,
    93, 101, 106, 107, 122, 125, 133, 138, 141, 146, 146, 146, 146,
};

enum { LETTER = 1, DIGIT = 2, BLANK = 4, HEX = 8 };

#define WITHIN(c, low, high) ((c) >= (low) && (c) <= (high))
#define KIND(c)                                                                                    \
    (WITHIN(c, '0', '9')                                        ? DIGIT | HEX                      \
     : WITHIN((c) | 0x20, 'a', 'f')                             ? LETTER | HEX                     \
     : WITHIN((c) | 0x20, 'a', 'z') || (c) == '_' || (c) > 0x7f ? LETTER                           \
     : (c) == ' ' || WITHIN(c, '\t', '\r')                      ? BLANK : 0)
#define KINDS_4(c) KIND(c), KIND((c) + 1), KIND((c) + 2), KIND((c) + 3)
#define KINDS_16(c) KINDS_4(c), KINDS_4((c) + 4), KINDS_4((c) + 8), KINDS_4((c) + 12)
#define KINDS_64(c) KINDS_16(c), KINDS_16((c) + 16), KINDS_16((c) + 32), KINDS_16((c) + 48)

static inline unsigned kind_of(char c)
{
    static const uint8_t kinds[256] = {KINDS_64(0), KINDS_64(64), KINDS_64(128), KINDS_64(192)};

    return kinds[(unsigned char)c];
}

static inline uint32_t run(const char *at, const char *end, uint32_t size, unsigned kinds)
{
    while (at + size < end && kind_of(at[size]) & kinds) size++;
    return size;
}

static int find_keyword(const char *text, uint32_t size)
{
    unsigned letter = ((unsigned char)text[0] | 0x20u) - 'a';
    char last = (char)(text[size - 1] & ~0x20);

    if (letter >= 26 || size < 2 || size >= sizeof keywords[0].text) return TK_ID;
    for (unsigned i = letters[letter]; i < letters[letter + 1]; i++) {
        const char *word = keywords[i].text;
        uint32_t at = 1;

        if (word[size - 1] != last) continue; /* few have the same at both ends */
        while (at < size && (text[at] & ~0x20) == word[at] && word[at]) at++;
        if (at == size && !word[at]) return keywords[i].code;
    }
    return TK_ID;
}

bool sdb__token_is_name(const char *name)
{
    size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");

    return size && !name[size] && !(kind_of(*name) & DIGIT) &&
           find_keyword(name, (uint32_t)size) == TK_ID;
}

/* A text in quotes, of which two stand for one. */
static int read_quoted(const char *at, const char *end, char quote, int code, uint32_t *out_size)
{
    for (const char *p = at + 1; (p = memchr(p, quote, (size_t)(end - p))) != NULL; p += 2) {
        if (p + 1 < end && p[1] == quote) continue;
        *out_size = (uint32_t)(p + 1 - at);
        return code;
    }
    *out_size = 1;
    return TOKEN_WRONG;
}

size_t sdb__token_unquote(struct token token, char *to)
{
    const char quote = token.text[0] == '[' ? ']' : token.text[0];
    const char *at = token.text + 1, *end = token.text + token.size - 1, *first;
    size_t size = 0;

    for (; at < end && (first = memchr(at, quote, (size_t)(end - at))) != NULL; at = first + 2) {
        memcpy(to + size, at, (size_t)(first + 1 - at));
        size += (size_t)(first + 1 - at);
    }
    if (at < end) {
        memcpy(to + size, at, (size_t)(end - at));
        size += (size_t)(end - at);
    }
    to[size] = '\0';
    return size;
}

/* Digits, of which some may be parted: 1_000. */
static uint32_t run_digits(const char *at, const char *end, uint32_t size, unsigned kind)
{
    size = run(at, end, size, kind);
    while (size && at + size + 1 < end && at[size] == '_' && kind_of(at[size - 1]) & kind &&
           kind_of(at[size + 1]) & kind)
        size = run(at, end, size + 1, kind);
    return size;
}

static int read_number(const char *at, const char *end, uint32_t *out_size)
{
    uint32_t size = run_digits(at, end, 0, DIGIT), digits;
    int code = TK_INTEGER;

    if (size == 1 && at[0] == '0' && at + 2 < end && (at[1] | 0x20) == 'x' &&
        kind_of(at[2]) & HEX) {
        *out_size = run_digits(at, end, 2, HEX);
        return TK_INTEGER;
    }
    if (at + size < end && at[size] == '.') {
        size = run_digits(at, end, size + 1, DIGIT);
        code = TK_FLOAT;
    }
    if (at + size < end && (at[size] | 0x20) == 'e') {
        digits = size + 1;
        if (at + digits < end && (at[digits] == '+' || at[digits] == '-')) digits++;
        if (at + digits < end && kind_of(at[digits]) & DIGIT) {
            size = run_digits(at, end, digits, DIGIT);
            code = TK_FLOAT;
        }
    }
    *out_size = run(at, end, size, DIGIT | LETTER);
    return *out_size == size ? code : TOKEN_WRONG;
}

bool sdb__token_is_two_to_the_63(const char *at, const char *end)
{
    const char *digit = "9223372036854775808";

    while (at < end && (*at == '0' || *at == '_')) at++;
    for (; at < end && *digit && (*at == *digit || *at == '_'); at++) digit += *at != '_';
    return !*digit && (at == end || !memchr("0123456789_.eE", *at, 14));
}

/* Goes on in a name, in which a $ is a letter. */
static uint32_t run_name(const char *at, const char *end, uint32_t size)
{
    while ((size = run(at, end, size, DIGIT | LETTER)) < end - at && at[size] == '$') size++;
    return size;
}

/* ?, ?12, :name, @name, $name; and as Tcl has them: $space::name(index) */
static int read_variable(const char *at, const char *end, uint32_t *out_size)
{
    uint32_t size = *at == '?' ? run(at, end, 1, DIGIT) : run_name(at, end, 1);

    *out_size = size;
    if (*at == '?') return TK_VARIABLE;
    while (end - at > size + 1 && at[size] == ':' && at[size + 1] == ':')
        size = run_name(at, end, size + 2);
    /* The cast operator is no token of SQLite's, and its second colon starts no parameter. */
    if (size == 1 && end - at > 1 && at[0] == ':' && at[1] == ':') *out_size = 2;
    if (size == 1) return TOKEN_WRONG;
    if (at + size < end && at[size] == '(') {
        while (at + size < end && at[size] && at[size] != ')' && !(kind_of(at[size]) & BLANK))
            size++;
        if (at + size == end || at[size++] != ')') return TOKEN_WRONG;
    }
    *out_size = size;
    return TK_VARIABLE;
}

/* Comments end with their line, or with their mark, or with the text. */
static uint32_t comment_size(const char *at, const char *end)
{
    const char *p = at + 2;

    if (at[0] == '-') {
        p = memchr(at, '\n', (size_t)(end - at));
        return (uint32_t)((p ? p + 1 : end) - at);
    }
    while (p + 1 < end && (p[0] != '*' || p[1] != '/')) p++;
    return (uint32_t)((p + 1 < end ? p + 2 : end) - at);
}

static int read_sign(const char *at, const char *end, uint32_t *out_size)
{
    char next = at + 1 < end ? at[1] : '\0';

    *out_size = 1;
    switch (*at) {
    case ';': return TK_SEMI;
    case '(': return TK_LP;
    case ')': return TK_RP;
    case ',': return TK_COMMA;
    case '+': return TK_PLUS;
    case '*': return TK_STAR;
    case '%': return TK_REM;
    case '&': return TK_BITAND;
    case '~': return TK_BITNOT;
    case '.': return TK_DOT;
    case '-':
    case '/':
        if (*at == '-' && next == '>') {
            *out_size = end - at > 2 && at[2] == '>' ? 3 : 2;
            return TK_ARROW;
        }
        if (next != (*at == '-' ? '-' : '*')) return *at == '-' ? TK_MINUS : TK_SLASH;
        *out_size = comment_size(at, end);
        return TOKEN_BLANK;
    case '=': *out_size += next == '='; return TK_EQ;
    case '!': *out_size = 2; return next == '=' ? TK_NE : TOKEN_WRONG;
    case '|': *out_size += next == '|'; return next == '|' ? TK_CONCAT : TK_BITOR;
    case '<':
        *out_size += next == '=' || next == '>' || next == '<';
        return next == '=' ? TK_LE : next == '>' ? TK_NE : next == '<' ? TK_LSHIFT : TK_LT;
    case '>':
        *out_size += next == '=' || next == '>';
        return next == '=' ? TK_GE : next == '>' ? TK_RSHIFT : TK_GT;
    default: return TOKEN_WRONG;
    }
}

int sdb__token_read(const char *at, const char *end, uint32_t *out_size)
{
    unsigned kind;

    *out_size = 0;
    if (at >= end || !*at) return TOKEN_END;
    kind = kind_of(*at);
    if (kind & BLANK) {
        *out_size = run(at, end, 1, BLANK);
        return TOKEN_BLANK;
    }
    if (kind & DIGIT || (*at == '.' && at + 1 < end && kind_of(at[1]) & DIGIT))
        return read_number(at, end, out_size);
    if ((*at | 0x20) == 'x' && at + 1 < end && at[1] == '\'') {
        int code = read_quoted(at + 1, end, '\'', TK_BLOB, out_size);

        (*out_size)++;
        return code;
    }
    if (kind & LETTER) {
        *out_size = 3; /* of a byte order mark, with which some editors begin a file */
        if (*at == '\xef' && end - at >= 3 && at[1] == '\xbb' && at[2] == '\xbf')
            return TOKEN_BLANK;
        *out_size = run_name(at, end, 1);
        return find_keyword(at, *out_size);
    }
    switch (*at) {
    case '\'': return read_quoted(at, end, '\'', TK_STRING, out_size);
    case '"':
    case '`': return read_quoted(at, end, *at, TK_ID, out_size);
    case '[': return read_quoted(at, end, ']', TK_ID, out_size);
    case '?':
    case ':':
    case '@':
    case '$': return read_variable(at, end, out_size);
    default: return read_sign(at, end, out_size);
    }
}

int sdb__name_compare(const char *a, const char *b)
{
    for (;; a++, b++) {
        int x = (unsigned char)*a, y = (unsigned char)*b;

        if (x == y && x) continue;
        if (x >= 'A' && x <= 'Z') x += 'a' - 'A';
        if (y >= 'A' && y <= 'Z') y += 'a' - 'A';
        if (x != y || !x) return x - y;
    }
}
