/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json5.c
 *
 * Idea: one pass, which copies what is JSON already and writes the rest anew. A function that is
 *   false has left `at` where the text is wrong, or has set `status`.
 * Costs: some ns a byte: text that is JSON to the letter does not come here.
 */
#include "sql-lite-frontend/func/json5.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "engine/sync/stack.h"
#include "engine/text/json.h"

struct reader {
    const struct call *call;
    const uint8_t *at, *end;
    struct grown *out;
    sdb_status status;
};

static bool put(struct reader *r, const void *data, size_t size)
{
    r->status = sdb__grown_add(r->call, r->out, data, size);
    return r->status == SDB_OK;
}

/* The byte at `at` + n; 0: the text has ended. */
static uint8_t peek(const struct reader *r, size_t n)
{
    return n < (size_t)(r->end - r->at) ? r->at[n] : 0;
}

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}
static bool is_letter(uint8_t c)
{
    return (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
}
static bool is_hex(uint8_t c)
{
    return is_digit(c) || ((c | 0x20) >= 'a' && (c | 0x20) <= 'f');
}

/* ---- blanks and comments ------------------------------------------------------------------ */

/* The size of a blank; 0: there is none. */
static size_t blank_size(const struct reader *r)
{
    static const char *const others[] = {"\xc2\xa0",     "\xe1\x9a\x80", "\xe2\x80\xa8",
                                         "\xe2\x80\xa9", "\xe2\x80\xaf", "\xe2\x81\x9f",
                                         "\xe3\x80\x80", "\xef\xbb\xbf"};
    size_t left = (size_t)(r->end - r->at);
    uint8_t c = peek(r, 0);

    if (c < 0x80) return left && (c == ' ' || (c >= '\t' && c <= '\r'));
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        size_t size = strlen(others[i]);

        if (size <= left && memcmp(r->at, others[i], size) == 0) return size;
    }
    return c == 0xe2 && peek(r, 1) == 0x80 && peek(r, 2) >= 0x80 && peek(r, 2) <= 0x8a ? 3 : 0;
}

/* The size of a comment that ends. */
static size_t comment_size(const struct reader *r)
{
    size_t left = (size_t)(r->end - r->at);
    const uint8_t *found;

    if (peek(r, 0) != '/') return 0;
    if (peek(r, 1) == '/') {
        found = memchr(r->at, '\n', left);
        return found ? (size_t)(found - r->at) + 1 : left;
    }
    if (peek(r, 1) != '*') return 0;
    found = memmem(r->at + 2, left - 2, "*/", 2);
    return found ? (size_t)(found - r->at) + 2 : 0;
}

static void skip(struct reader *r)
{
    size_t size;

    while ((size = blank_size(r)) != 0 || (size = comment_size(r)) != 0) r->at += size;
}

/* ---- texts -------------------------------------------------------------------------------- */

/* The end of a line: \n, \r, \r\n, or one of Unicode's; 0: there is none. */
static size_t line_end(const struct reader *r, size_t from)
{
    if (peek(r, from) == '\r') return peek(r, from + 1) == '\n' ? 2 : 1;
    if (peek(r, from) == '\n') return 1;
    return peek(r, from) == 0xe2 && peek(r, from + 1) == 0x80 && (peek(r, from + 2) | 1) == 0xa9
               ? 3
               : 0;
}

/* Behind a backslash, which is where `at` is. */
static bool read_escape(struct reader *r)
{
    uint8_t c = peek(r, 1);
    char made[8];
    size_t line;

    if (c == 'u') {
        for (size_t i = 2; i < 6; i++)
            if (!is_hex(peek(r, i))) return false;
        r->at += 6;
        return put(r, r->at - 6, 6);
    }
    if (c == 'x' && is_hex(peek(r, 2)) && is_hex(peek(r, 3))) {
        r->at += 4;
        return put(r, made, (size_t)snprintf(made, sizeof made, "\\u00%c%c", r->at[-2], r->at[-1]));
    }
    line = line_end(r, 1);
    if (line) { /* the text goes on behind it */
        r->at += 1 + line;
        return true;
    }
    if (!c || !strchr("\"\\/bfnrt'v0", c) || (c == '0' && is_digit(peek(r, 2)))) return false;
    r->at += 2;
    if (c == '\'') return put(r, "'", 1);
    if (c == 'v') return put(r, "\\u000b", 6);
    if (c == '0') return put(r, "\\u0000", 6);
    return put(r, r->at - 2, 2);
}

static bool read_text(struct reader *r)
{
    const uint8_t quote = *r->at++;
    char escape[6];

    if (!put(r, "\"", 1)) return false;
    while (r->at < r->end && *r->at != quote) {
        const uint8_t *from = r->at;
        unsigned size;

        while (r->at < r->end && *r->at != quote && !sdb__json_escape(*r->at, escape)) r->at++;
        if (r->at > from && !put(r, from, (size_t)(r->at - from))) return false;
        if (r->at == r->end || *r->at == quote) break;
        if (*r->at == '\\') {
            if (!read_escape(r)) return false;
            continue;
        }
        if (!*r->at) return false;
        size = sdb__json_escape(*r->at++, escape);
        if (!put(r, escape, size)) return false;
    }
    if (r->at == r->end) return false;
    r->at++;
    return put(r, "\"", 1);
}

/* A name without quotes. */
static bool read_name(struct reader *r)
{
    if (!put(r, "\"", 1)) return false;
    for (bool first = true;; first = false) {
        uint8_t c = peek(r, 0);

        if (c == '\\' && peek(r, 1) == 'u') {
            if (!read_escape(r)) return false;
        } else if (is_letter(c) || c == '_' || c == '$' || (is_digit(c) && !first) ||
                   (c >= 0x80 && !blank_size(r))) {
            r->at++;
            if (!put(r, &c, 1)) return false;
        } else {
            return !first && put(r, "\"", 1);
        }
    }
}

/* ---- numbers and words -------------------------------------------------------------------- */

/* A word, whatever its case if that says so, and no more letters behind it. */
static bool takes_word(struct reader *r, const char *word, bool any_case)
{
    size_t size = strlen(word);

    for (size_t i = 0; i < size; i++)
        if ((any_case ? peek(r, i) | 0x20 : peek(r, i)) != word[i]) return false;
    if (is_letter(peek(r, size)) || is_digit(peek(r, size))) return false;
    r->at += size;
    return true;
}

static bool read_word(struct reader *r)
{
    static const char *const plain[] = {"true", "false", "null"};

    for (size_t i = 0; i < 3; i++)
        if (takes_word(r, plain[i], false)) return put(r, plain[i], strlen(plain[i]));
    if (takes_word(r, "infinity", true) || takes_word(r, "inf", true)) return put(r, "9e999", 5);
    if (takes_word(r, "nan", true) || takes_word(r, "qnan", true) || takes_word(r, "snan", true))
        return put(r, "null", 4);
    return false;
}

static bool read_hex(struct reader *r)
{
    uint64_t n = 0;
    bool fits = true;
    char made[32];

    for (r->at += 2; is_hex(peek(r, 0)); r->at++) {
        uint8_t c = *r->at;

        fits = fits && n >> 60 == 0;
        n = n << 4 | (uint64_t)(is_digit(c) ? c - '0' : (c | 0x20) - 'a' + 10);
    }
    return fits ? put(r, made, (size_t)snprintf(made, sizeof made, "%" PRIu64, n))
                : put(r, "9.0e999", 7);
}

/* Digits from `at` on; how many. */
static size_t take_digits(struct reader *r)
{
    const uint8_t *from = r->at;

    while (is_digit(peek(r, 0))) r->at++;
    return (size_t)(r->at - from);
}

/* A point or a sign with nothing of a number behind it is itself what is wrong. */
static bool begins_number(const struct reader *r)
{
    uint8_t c = peek(r, 0), next = peek(r, 1);

    if (c == '+' || c == '-') return is_digit(next) || next == '.' || (next | 0x20) == 'i';
    return is_digit(c == '.' ? next : c);
}

static bool read_number(struct reader *r)
{
    const uint8_t *from;
    size_t whole, part = 1;

    if (peek(r, 0) == '+' || peek(r, 0) == '-') {
        if (*r->at++ == '-' && !put(r, "-", 1)) return false;
        if ((peek(r, 0) | 0x20) == 'i') return read_word(r);
    }
    if (peek(r, 0) == '0' && (peek(r, 1) | 0x20) == 'x' && is_hex(peek(r, 2))) return read_hex(r);
    if (peek(r, 0) == '0' && is_digit(peek(r, 1))) return false;
    from = r->at;
    whole = take_digits(r);
    if (!(whole ? put(r, from, whole) : peek(r, 0) == '.' && put(r, "0", 1))) return false;
    if (peek(r, 0) == '.') {
        from = r->at++;
        part = take_digits(r);
        if (!(part ? put(r, from, part + 1) : whole && put(r, ".0", 2))) return false;
    }
    if ((peek(r, 0) | 0x20) == 'e') {
        from = r->at++;
        if (peek(r, 0) == '+' || peek(r, 0) == '-') r->at++;
        if (!take_digits(r) || !put(r, from, (size_t)(r->at - from))) return false;
    }
    return !is_letter(peek(r, 0)) && peek(r, 0) != '.';
}

/* ---- values ------------------------------------------------------------------------------- */

static bool read_value(struct reader *r, int depth);

static bool read_list(struct reader *r, int depth)
{
    bool object = *r->at == '{';
    uint8_t closing = object ? '}' : ']';

    if (!put(r, r->at++, 1)) return false;
    for (bool first = true;; first = false) {
        skip(r);
        if (peek(r, 0) == closing) break; /* perhaps behind a comma */
        if (!first && !put(r, ",", 1)) return false;
        if (object) {
            bool quoted = peek(r, 0) == '"' || peek(r, 0) == '\'';

            if (!(quoted ? read_text(r) : read_name(r))) return false;
            skip(r);
            if (peek(r, 0) != ':' || !put(r, r->at++, 1)) return false;
        }
        if (!read_value(r, depth + 1)) return false;
        skip(r);
        if (peek(r, 0) != ',') break;
        r->at++;
    }
    return peek(r, 0) == closing && put(r, r->at++, 1);
}

static bool read_value(struct reader *r, int depth)
{
    uint8_t c;

    skip(r);
    c = peek(r, 0);
    if (c == '{' || c == '[') {
        if (!stack_admits_level(depth)) r->status = sdb__stack_fail();
        return r->status == SDB_OK && depth < DEPTH_JSON && read_list(r, depth);
    }
    if (c == '"' || c == '\'') return read_text(r);
    if (begins_number(r)) return read_number(r);
    return read_word(r);
}

sdb_status sdb__json5_read(const struct call *call, const uint8_t *text, size_t size,
                           struct grown *out, size_t *out_wrong)
{
    struct reader r = {.call = call, .at = text, .end = size ? text + size : text, .out = out};
    bool good = read_value(&r, 0);

    if (good) skip(&r);
    *out_wrong = good && r.at == r.end ? JSON5_GOOD : (size_t)(r.at - text);
    return r.status;
}
