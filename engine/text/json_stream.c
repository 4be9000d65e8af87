/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_stream.c: a JSON validator for streams, strict by RFC 8259.
 *
 * Unlike engine/text/json.h, it tells a value that is cut short from one that is wrong, says what
 * is wrong and where, and lists members. UTF-8 is checked by the caller.
 *
 * The scanner of json.c accepts the arrays and objects that are complete and valid. The state
 * machine here reads the rest, to find the fault or to accept NaN and Infinity.
 */
#include "engine/text/json_stream.h"

#include <string.h>
#include <sdb/import.h>

#include "engine/base/ascii.h"
#include "engine/text/json_scan.h"
#include "engine/text/json_walk.h"

struct scanner {
    const uint8_t *at, *end;
    struct json_record *record;
    bool is_over_limit;
    unsigned depth;
    char *closers; /* by depth */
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

static const char *position(const struct scanner *s)
{
    return (const char *)s->at;
}

/* The next byte, or 0 at the end. */
static char peek(const struct scanner *s)
{
    return (char)(s->at < s->end ? *s->at : 0);
}

static char peek_token(struct scanner *s)
{
    for (; s->at < s->end && *s->at <= ' ' && json_is_space((char)*s->at); s->at++)
        s->record->lines +=
            *s->at == '\n' || (*s->at == '\r' && (s->at + 1 == s->end || s->at[1] != '\n'));
    return peek(s);
}

static bool take(struct scanner *s, char c)
{
    return json_take(&s->at, s->end, c);
}

/* After a backslash. */
static bool scan_escape(struct scanner *s)
{
    int32_t unit = json_take_escape(&s->at, s->end);

    if (unit < 0) return fail(s, "invalid escape sequence");
    if (unit < 0xd800 || unit >= 0xe000) return true;
    if (unit >= 0xdc00 || !take(s, '\\')) return fail(s, "unpaired surrogate");
    unit = json_take_code_unit(&s->at, s->end);
    return (unit >= 0xdc00 && unit < 0xe000) || fail(s, "unpaired surrogate");
}

static bool scan_string(struct scanner *s, struct text_cell *out)
{
    *out = (struct text_cell){.text = (const char *)++s->at, .kind = CELL_STRING};
    for (const char *escape;;) {
        s->at = json_plain_end(s->at, s->end, false);
        escape = position(s);
        if (!take(s, '\\')) break;
        out->is_escaped = true;
        if (!scan_escape(s)) return fail_in(s, escape, s->record->problem);
    }
    out->size = (uint32_t)(position(s) - out->text);
    if (take(s, '"')) return true;
    if (peek(s) != '\n' && peek(s) != '\r') return fail(s, "control character in a string");
    return fail(s, "unterminated string, or a control character in it");
}

static bool scan_word(struct scanner *s, char first)
{
    if (first == 't') return json_take_word(&s->at, s->end, "true");
    if (first == 'f') return json_take_word(&s->at, s->end, "false");
    return json_take_word(&s->at, s->end, "null");
}

/* After any sign. Python's json module writes these words. */
static bool scan_nonfinite(struct scanner *s, struct text_cell *out)
{
    const bool is_nan = peek(s) == 'N';

    if (!s->record->allows_nonfinite || s->at == s->end ||
        position(s) != out->text + (!is_nan && *out->text == '-'))
        return false;
    out->kind = is_nan ? CELL_NULL : CELL_NUMBER;
    s->record->has_nonfinite = true;
    return json_take_word(&s->at, s->end, is_nan ? "NaN" : "Infinity");
}

static bool scan_scalar(struct scanner *s, struct text_cell *out)
{
    const char first = peek(s);

    if (first == '"') return scan_string(s, out);
    *out = (struct text_cell){.text = position(s), .kind = first == 'n' ? CELL_NULL : CELL_TRUTH};
    if (first == '-' || ascii_is_digit(first)) {
        out->kind = CELL_NUMBER;
        if (!json_take_number(&s->at, s->end) && !scan_nonfinite(s, out))
            return fail(s, "invalid number");
    } else if (!scan_word(s, first) && !scan_nonfinite(s, out)) {
        return fail_in(s, out->text, "expected a value");
    }
    out->size = (uint32_t)(position(s) - out->text);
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
        if (member) member->value.size = (uint32_t)(position(s) - member->value.text);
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
            *cell = (struct text_cell){.text = (const char *)s->at++, .kind = CELL_NESTED};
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

/* ---- valid arrays and objects ------------------------------------------------------------- */

/* Scanning starts at this depth, so that json.c stops at SDB_IMPORT_DEPTH_MAX. */
enum { OUTER_DEPTH = DEPTH_JSON - SDB_IMPORT_DEPTH_MAX };

static INLINE struct text_cell cell_between(const uint8_t *from, const uint8_t *to,
                                            enum cell_kind kind, bool is_escaped)
{
    return (struct text_cell){(const char *)from, (uint32_t)(to - from), (uint8_t)kind, is_escaped};
}

static const uint8_t *list_members(const uint8_t *at, const uint8_t *end,
                                   struct json_record *record, struct json_notes *n)
{
    const bool may_cut = record->members_wanted - 1 < SDB_IMPORT_COLUMNS_MAX;
    struct json_member *m = record->members;
    struct json_member *const full =
        m + (may_cut ? record->members_wanted : SDB_IMPORT_COLUMNS_MAX);
    struct json_items items = {.is_object = true};

    for (; m < full && json_advance(&at, end, &items, n); m++) {
        const uint8_t *const from = at;

        m->key = cell_between(items.key.from + 1, items.key.to - 1, CELL_STRING, n->is_escaped);
        if (*from == '"') {
            at = json_string_end(from, end, n);
            if (at) m->value = cell_between(from + 1, at - 1, CELL_STRING, n->is_escaped);
        } else if (*from <= '9') {
            at = json_scalar_end(from, end, n);
            if (at) m->value = cell_between(from, at, CELL_NUMBER, false);
        } else if (json_opens_items(*from)) {
            at = sdb__json_nested_end(from, end, OUTER_DEPTH + 1, n);
            if (at) m->value = cell_between(from, at, CELL_NESTED, false);
        } else {
            at = sdb__json_scalar_end(from, end, n);
            if (at) m->value = cell_between(from, at, *from == 'n' ? CELL_NULL : CELL_TRUTH, false);
        }
    }
    record->count = (unsigned)(m - record->members);
    record->is_cut = m == full;
    return record->is_cut && !may_cut ? NULL : at;
}

static bool accept_nested(const uint8_t *at, const uint8_t *end, struct json_record *record)
{
    struct json_notes notes = {0};
    const uint8_t *to;

    if (at == end || !json_opens_items(*at)) return false;
    to = *at == '{' && record->members ? list_members(at, end, record, &notes)
                                       : sdb__json_nested_end(at, end, OUTER_DEPTH, &notes);
    if (!to || notes.has_lone_surrogate) return false;
    record->value = cell_between(at, to, CELL_NESTED, false);
    record->size = (size_t)(to - at);
    record->lines = notes.lines;
    record->is_compact = !notes.has_blanks;
    return true;
}

/* ---- any other text ----------------------------------------------------------------------- */

static APART enum scan_result scan_by_tokens(const char *at, const char *end, bool is_last,
                                             struct json_record *record)
{
    char closers[SDB_IMPORT_DEPTH_MAX];
    struct scanner s;
    bool is_valid;

    record->count = 0;
    record->is_cut = false;
    s.at = (const uint8_t *)at;
    s.end = (const uint8_t *)end;
    s.record = record;
    s.is_over_limit = false;
    s.depth = 0;
    s.closers = closers;
    is_valid = scan_value(&s);
    record->size = (size_t)(position(&s) - at);
    if (s.is_over_limit) return SCAN_LIMIT;
    /* A number at the very end may have more digits. */
    if (s.at == s.end && !is_last && (!is_valid || record->value.kind == CELL_NUMBER))
        return SCAN_MORE;
    if (!is_valid && s.at == s.end) record->problem = "unexpected end of the file";
    if (record->value.kind == CELL_NESTED) record->value.size = (uint32_t)record->size;
    return is_valid ? SCAN_DONE : SCAN_BAD;
}

enum scan_result sdb__json_scan(const char *at, const char *end, bool is_last,
                                struct json_record *record)
{
    *record = (struct json_record){.members = record->members,
                                   .allows_nonfinite = record->allows_nonfinite,
                                   .members_wanted = record->members_wanted};
    return accept_nested((const uint8_t *)at, (const uint8_t *)end, record)
               ? SCAN_DONE : scan_by_tokens(at, end, is_last, record);
}
