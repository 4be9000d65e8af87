/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_stream.c: a JSON validator for streams, strict by RFC 8259.
 *
 * Unlike engine/text/json.h, it tells a value that is cut short from one that is wrong, says what
 * is wrong and where, counts lines, and does not recurse. UTF-8 is checked by the caller.
 */
#include "engine/text/json_stream.h"

#include <string.h>
#include <sdb/import.h>

#include "engine/base/ascii.h"
#include "engine/text/json_scan.h"

struct scanner {
    const char *at, *end;
    struct json_record *record;
    bool is_over_limit;
    unsigned depth;
    char closers[SDB_IMPORT_DEPTH_MAX];
};

/* Failures at the end of the text become SCAN_MORE. */
static bool fail(struct scanner *s, const char *problem)
{
    s->record->problem = problem;
    return false;
}

static bool fail_in(struct scanner *s, const char *token, const char *problem)
{
    s->record->token = token;
    return fail(s, problem);
}

static bool exceed(struct scanner *s, const char *problem)
{
    s->is_over_limit = true;
    return fail(s, problem);
}

/* The next byte, or 0 at the end. */
static char peek(const struct scanner *s)
{
    return (char)(s->at < s->end ? *s->at : 0);
}

static char peek_token(struct scanner *s)
{
    for (; s->at < s->end && json_is_space(*s->at); s->at++)
        s->record->lines +=
            *s->at == '\n' || (*s->at == '\r' && (s->at + 1 == s->end || s->at[1] != '\n'));
    return peek(s);
}

/* Reads the digits of \uXXXX. Returns -1 if there are not four. */
static int32_t scan_code_unit(struct scanner *s)
{
    int32_t unit = 0;

    for (int i = 0; i < 4; i++, s->at++) {
        if (!ascii_is_xdigit(peek(s))) return -1;
        unit = unit * 16 + ascii_hex_value(*s->at);
    }
    return unit;
}

static bool take(struct scanner *s, char c)
{
    if (peek(s) != c) return false;
    s->at++;
    return true;
}

/* After a backslash. */
static bool scan_escape(struct scanner *s)
{
    int32_t unit;

    if (peek(s) && strchr("\"\\/bfnrt", *s->at)) return take(s, *s->at);
    if (!take(s, 'u') || (unit = scan_code_unit(s)) < 0) return fail(s, "invalid escape sequence");
    if (unit < 0xd800 || unit >= 0xe000) return true;
    if (unit >= 0xdc00 || !take(s, '\\') || !take(s, 'u')) return fail(s, "unpaired surrogate");
    unit = scan_code_unit(s);
    return (unit >= 0xdc00 && unit < 0xe000) || fail(s, "unpaired surrogate");
}

static bool scan_string(struct scanner *s, struct text_cell *out)
{
    *out = (struct text_cell){.text = ++s->at, .kind = CELL_STRING};
    for (const char *escape;;) {
        s->at = (const char *)json_plain_end((const uint8_t *)s->at, (const uint8_t *)s->end,
                                             false);
        escape = s->at;
        if (!take(s, '\\')) break;
        out->is_escaped = true;
        if (!scan_escape(s)) return fail_in(s, escape, s->record->problem);
    }
    out->size = (uint32_t)(s->at - out->text);
    if (take(s, '"')) return true;
    if (peek(s) != '\n' && peek(s) != '\r') return fail(s, "control character in a string");
    return fail(s, "unterminated string, or a control character in it");
}

static bool take_digits(struct scanner *s)
{
    const char *from = s->at;

    while (s->at < s->end && ascii_is_digit(*s->at)) s->at++;
    return s->at > from || fail(s, "invalid number");
}

static bool scan_number(struct scanner *s)
{
    (void)take(s, '-');
    if (!take(s, '0') && !take_digits(s)) return false;
    if (take(s, '.') && !take_digits(s)) return false;
    if (!take(s, 'e') && !take(s, 'E')) return true;
    if (!take(s, '+')) (void)take(s, '-');
    return take_digits(s);
}

static bool scan_scalar(struct scanner *s, struct text_cell *out)
{
    const char first = peek(s);
    const char *word = first == 't' ? "true" : first == 'f' ? "false" : "null";

    if (first == '"') return scan_string(s, out);
    *out = (struct text_cell){.text = s->at, .kind = first == 'n' ? CELL_NULL : CELL_TRUTH};
    if (first == '-' || ascii_is_digit(first)) {
        out->kind = CELL_NUMBER;
        if (!scan_number(s)) return false;
    } else {
        for (; *word; word++)
            if (!take(s, *word)) return fail_in(s, out->text, "expected a value");
    }
    out->size = (uint32_t)(s->at - out->text);
    return true;
}

/* The member of the outermost object whose value is being scanned, if members are listed. */
static struct json_member *listed_member(const struct scanner *s)
{
    return s->depth == 1 && s->record->count ? &s->record->members[s->record->count - 1] : NULL;
}

/* What precedes a value in an object. */
static bool scan_key(struct scanner *s)
{
    struct json_record *record = s->record;
    struct text_cell key;

    if (s->closers[s->depth - 1] != '}') return true;
    if (peek_token(s) != '"') return fail(s, "expected a member name");
    if (!scan_string(s, &key)) return false;
    if (peek_token(s) != ':') return fail(s, "expected a colon");
    s->at++;
    if (s->depth > 1 || !record->members) return true;
    if (record->count == SDB_IMPORT_COLUMNS_MAX) return exceed(s, "more than 4,096 members");
    record->members[record->count++].key = key;
    return true;
}

/* After a value: closes the arrays and objects that end here, and moves to the next value. */
static bool scan_closers(struct scanner *s)
{
    while (s->depth) {
        struct json_member *member;

        if (peek_token(s) == ',') return take(s, ',') && scan_key(s);
        if (!take(s, s->closers[s->depth - 1]))
            return fail(s, "expected a comma or closing bracket");
        s->depth--;
        member = listed_member(s);
        if (member) member->value.size = (uint32_t)(s->at - member->value.text);
    }
    return true;
}

static bool scan_value(struct scanner *s)
{
    do {
        const char first = peek_token(s);
        struct json_member *member = listed_member(s);
        struct text_cell inner, *cell = member     ? &member->value
                                        : s->depth ? &inner
                                                   : &s->record->value;

        if (first == '{' || first == '[') {
            if (s->depth == SDB_IMPORT_DEPTH_MAX) return exceed(s, "nested deeper than 512 levels");
            *cell = (struct text_cell){.text = s->at++, .kind = CELL_NESTED};
            s->closers[s->depth++] = first == '{' ? '}' : ']';
            if (peek_token(s) != s->closers[s->depth - 1]) {
                if (!scan_key(s)) return false;
                continue;
            }
        } else if (!scan_scalar(s, cell)) {
            return false;
        }
        if (!scan_closers(s)) return false;
    } while (s->depth);
    return true;
}

enum scan_result sdb__json_scan(const char *at, const char *end, bool is_last,
                                struct json_record *record)
{
    struct scanner s;
    bool is_valid;

    *record = (struct json_record){.members = record->members};
    s.at = at;
    s.end = end;
    s.record = record;
    s.is_over_limit = false;
    s.depth = 0;
    is_valid = scan_value(&s);
    record->size = (size_t)(s.at - at);
    if (s.is_over_limit) return SCAN_LIMIT;
    /* A number at the very end may have more digits. */
    if (s.at == end && !is_last && (!is_valid || record->value.kind == CELL_NUMBER))
        return SCAN_MORE;
    if (!is_valid && s.at == end) record->problem = "unexpected end of the file";
    if (record->value.kind == CELL_NESTED) record->value.size = (uint32_t)record->size;
    return is_valid ? SCAN_DONE : SCAN_BAD;
}
