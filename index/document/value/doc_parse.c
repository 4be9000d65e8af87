/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_parse.c: JSON text to encoded values, in one pass.
 *
 * The scanner of SQL's JSON functions (engine/text/json.h) reads and unescapes the tokens. ASCII
 * strings without escapes and short numbers take a faster path here.
 */
#include "engine/sync/stack.h"
#include "index/document/value/doc_json.h"

#include <math.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/json.h"
#include "engine/text/json_scan.h"
#include "engine/text/utf8.h"
#include "index/document/value/doc_extended.h"
#include "index/document/value/doc_number.h"

struct parser {
    const uint8_t *at, *end;
    struct doc_builder *b;
    bool is_extended;
    const char *error; /* NULL after a failure: the text is nested too deeply */
};

static bool fail(struct parser *p, const char *error)
{
    p->error = error;
    return false;
}

/* Returns the next character after white space, or -1. */
static inline int peek(struct parser *p)
{
    for (; p->at < p->end; p->at++)
        if (*p->at > ' ' || (*p->at != ' ' && *p->at != '\n' && *p->at != '\t' && *p->at != '\r'))
            return *p->at;
    return -1;
}

/* ---- strings ------------------------------------------------------------------------------ */

/* Appends the characters of the string at p->at, without a header. */
static bool append_unescaped(struct parser *p, size_t *out_size)
{
    struct json token;
    uint8_t *to;

    if (!sdb__json_read(&p->at, p->end, &token))
        return fail(p, p->at == p->end ? "unterminated string"
                       : *p->at < ' '  ? "unescaped control character in a string"
                                       : "invalid escape in a string");
    to = doc_extend(p->b, (size_t)(token.to - token.from));
    if (!to) return false;
    *out_size = sdb__json_unescape(token, to);
    p->b->size = (size_t)(to - p->b->data) + *out_size;
    if (utf8_is_valid(to, *out_size)) return true;
    p->at = token.from;
    return fail(p, "a string has invalid UTF-8 or an unpaired surrogate");
}

static bool parse_escaped(struct parser *p, bool is_name)
{
    struct doc_builder *b = p->b;
    const size_t start = b->size;
    size_t size;

    if (is_name) doc_append_byte(b, DOC_LONG_NAME);
    else sdb__doc_open(b, TAG_STRING);
    if (!append_unescaped(p, &size)) return false;
    if (!is_name) {
        sdb__doc_close(b, start);
    } else if (size < DOC_LONG_NAME) {
        b->data[start] = (uint8_t)size;
    } else if (doc_extend(b, 4)) {
        memmove(b->data + start + 5, b->data + start + 1, size);
        put_u32(b->data + start + 1, (uint32_t)size);
    }
    return true;
}

static inline bool parse_string(struct parser *p, bool is_name)
{
    enum { SHORT = 16 };
    const uint8_t *from = p->at + 1, *stop = json_plain_end(from, p->end, true);
    const sdb_slice text = {from, (size_t)(stop - from)};
    struct doc_builder *b = p->b;

    if (stop == p->end || *stop != '"') return parse_escaped(p, is_name);
    p->at = stop + 1;
    if (text.size <= SHORT && p->end - from >= SHORT && b->capacity - b->size > SHORT + 1) {
        b->data[b->size] = (uint8_t)text.size;
        memcpy(b->data + b->size + 1, from, SHORT);
        b->size += text.size + 1;
    } else if (is_name) {
        sdb__doc_add_name(b, text);
    } else {
        sdb__doc_add_string(b, text);
    }
    return true;
}

/* ---- numbers and literals ----------------------------------------------------------------- */

/* Reads up to 15 digits without an exponent. Dividing two exact doubles rounds correctly. */
static bool parse_short_number(struct parser *p)
{
    static const double scales[] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11,
                                    1e12, 1e13, 1e14};
    const bool is_negative = *p->at == '-';
    const uint8_t *first = p->at + is_negative, *at = first, *point = NULL;
    const uint8_t *limit = p->end - at > 15 ? at + 15 : p->end;
    int64_t digits = 0;

    for (; at < limit; at++) {
        if (ascii_is_digit(*at)) digits = digits * 10 + (*at - '0');
        else if (*at == '.' && !point) point = at;
        else break;
    }
    if (at == first + 15 || at == first || point == first || point == at - 1 ||
        (at < p->end && (*at | 0x20) == 'e') || (*first == '0' && (point ? point : at) > first + 1))
        return false;
    p->at = at;
    if (point) {
        const double magnitude = (double)digits / scales[point ? at - point - 1 : 0];

        sdb__doc_add_double(p->b, is_negative ? -magnitude : magnitude);
    } else {
        sdb__doc_add_number(p->b, is_negative ? -digits : digits);
    }
    return true;
}

static bool parse_number(struct parser *p)
{
    struct doc_number n;
    struct json token;
    struct dec d;
    int64_t whole;
    bool is_integer = true;
    double real;

    if (parse_short_number(p)) return true;
    if (!sdb__json_read(&p->at, p->end, &token) ||
        !sdb__dec_parse((sdb_slice){token.from, (size_t)(token.to - token.from)}, &d))
        return fail(p, "invalid number");
    sdb__dec_encode(&n, d);
    for (const uint8_t *at = token.from + 1; at < token.to; at++) is_integer &= ascii_is_digit(*at);
    if (is_integer && sdb__number_exact(n.bytes, &whole)) {
        sdb__doc_add_number(p->b, whole);
        return true;
    }
    real = sdb__doc_double(n.bytes);
    sdb__doc_add_double(p->b, real);
    if (isfinite(real)) return true;
    p->at = token.from;
    return fail(p, "a number is too large for a double");
}

static bool parse_literal(struct parser *p, enum doc_tag tag)
{
    struct json token;

    if (!sdb__json_read(&p->at, p->end, &token)) return fail(p, "expected a value");
    doc_append_byte(p->b, tag);
    return true;
}

/* ---- arrays and objects ------------------------------------------------------------------- */

static bool parse_value(struct parser *p, unsigned depth);

static bool parse_name(struct parser *p)
{
    if (peek(p) != '"') return fail(p, "expected a field name in double quotes");
    if (!parse_string(p, true)) return false;
    if (peek(p) != ':') return fail(p, "expected ':'");
    p->at++;
    return true;
}

static bool parse_container(struct parser *p, unsigned depth, bool is_object)
{
    const uint8_t *opening = p->at++;
    const int closing = is_object ? '}' : ']';
    const size_t start = sdb__doc_open(p->b, is_object ? TAG_OBJECT : TAG_ARRAY);
    bool may_be_wrapper;

    for (bool has_more = peek(p) != closing; has_more; p->at += has_more) {
        if ((is_object && !parse_name(p)) || !parse_value(p, depth + 1)) return false;
        has_more = peek(p) == ',';
        if (!has_more && peek(p) != closing)
            return fail(p, is_object ? "expected ',' or '}'" : "expected ',' or ']'");
    }
    p->at++;
    if (p->b->status != SDB_OK) return false;
    may_be_wrapper = is_object && p->b->size > start + 3 && p->b->data[start + 3] == '$';
    sdb__doc_close(p->b, start);
    if (!may_be_wrapper || !p->is_extended) return true;
    p->error = sdb__doc_unwrap(p->b, start);
    if (p->error) p->at = opening;
    return !p->error;
}

static bool parse_value(struct parser *p, unsigned depth)
{
    const int first = peek(p);

    switch (first) {
    case '{': case '[':
        if (!stack_admits((size_t)depth * DOC_STACK_PER_LEVEL, STACK_FOR_VALUES)) {
            p->b->status = sdb__stack_fail();
            return false;
        }
        return depth < DOC_DEPTH_MAX ? parse_container(p, depth, first == '{') : fail(p, NULL);
    case '"': return parse_string(p, false);
    case 't': return parse_literal(p, TAG_TRUE);
    case 'f': return parse_literal(p, TAG_FALSE);
    case 'n': return parse_literal(p, TAG_NULL);
    default: break;
    }
    if (first == '-' || ascii_is_digit(first)) return parse_number(p);
    return fail(p, first < 0 ? "unexpected end of text" : "expected a value");
}

sdb_status sdb__doc_parse(struct doc_builder *b, sdb_slice text, enum doc_syntax syntax)
{
    const uint8_t *start = text.size ? text.data : (const void *)"";
    struct parser p = {start, start + text.size, b, syntax != DOC_JSON_PLAIN, NULL};
    size_t line = 1, column = 1;

    if (parse_value(&p, 0) && (peek(&p) < 0 || fail(&p, "unexpected text after the value")))
        return b->status;
    TRY(b->status);
    for (; start < p.at; start++) {
        line += *start == '\n';
        column = *start == '\n' ? 1 : column + ((*start & 0xc0) != 0x80);
    }
    if (!p.error)
        return FAIL(SDB_LIMIT, "JSON is nested more than %d levels deep at line %zu, column %zu",
                    DOC_DEPTH_MAX, line, column);
    return FAIL(SDB_INVALID, "invalid JSON at line %zu, column %zu: %s", line, column, p.error);
}
