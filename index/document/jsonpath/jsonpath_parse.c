/* SPDX-License-Identifier: Apache-2.0 */
/* jsonpath_parse.c: a recursive-descent parser for the grammar and the typing rules of RFC 9535. */
#include "engine/base/ascii.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/sync/stack.h"
#include "engine/text/utf8.h"
#include "engine/value/value.h"
#include "index/document/jsonpath/jsonpath_tree.h"
#include "index/document/value/doc_json.h"

#define INDEX_MAX ((INT64_C(1) << 53) - 1)

struct parser {
    struct arena *arena;
    const uint8_t *text, *at, *end;
    unsigned depth;
};

/* ---- tokens ------------------------------------------------------------------------------- */

static sdb_status fail(const struct parser *p, const char *problem)
{
    return FAIL(SDB_INVALID, "invalid JSONPath at offset %zu: %s", (size_t)(p->at - p->text),
                problem);
}

static int peek(const struct parser *p) { return p->at < p->end ? *p->at : -1; }

static bool take(struct parser *p, const char *token)
{
    const size_t size = strlen(token);

    if (size > (size_t)(p->end - p->at) || memcmp(p->at, token, size) != 0) return false;
    p->at += size;
    return true;
}

static void skip_blanks(struct parser *p)
{
    while (peek(p) == ' ' || peek(p) == '\t' || peek(p) == '\n' || peek(p) == '\r') p->at++;
}

/* Takes a token and the blanks around it. Without the token, only the blanks are taken. */
static bool take_spaced(struct parser *p, const char *token)
{
    skip_blanks(p);
    if (!take(p, token)) return false;
    skip_blanks(p);
    return true;
}

static void *new_node(struct parser *p, size_t size)
{
    void *node = sdb__arena_alloc(p->arena, size);

    return node ? memset(node, 0, size) : NULL;
}

int32_t sdb__jsonpath_next_char(const uint8_t **at, const uint8_t *end)
{
    uint32_t code = 0;
    const size_t size = utf8_decode(*at, (size_t)(end - *at), &code);

    *at += size;
    return size ? (int32_t)code : -1;
}

static int32_t take_hex(struct parser *p)
{
    int32_t n = 0;

    for (unsigned i = 0; i < 4; i++, p->at++) {
        if (!ascii_is_xdigit(peek(p))) return -1;
        n = 16 * n + ascii_hex_value(peek(p));
    }
    return n;
}

/* After a backslash. Returns the character, or -1. */
static int32_t take_escape(struct parser *p, int quote)
{
    static const char letters[] = "bfnrt/\\", meanings[] = "\b\f\n\r\t/\\";
    const int c = peek(p);
    const char *letter = c > 0 ? strchr(letters, c) : NULL;
    int32_t high, low;

    if (letter || c == quote) {
        p->at++;
        return letter ? meanings[letter - letters] : quote;
    }
    high = take(p, "u") ? take_hex(p) : -1;
    if (high < 0xd800 || high > 0xdfff) return high;
    low = high < 0xdc00 && take(p, "\\u") ? take_hex(p) : -1;
    return low >= 0xdc00 && low <= 0xdfff ? 0x10000 + (high - 0xd800) * 0x400 + (low - 0xdc00) : -1;
}

static sdb_status parse_string(struct parser *p, sdb_slice *out)
{
    struct doc_builder text = {.arena = p->arena};
    const int quote = *p->at++;

    while (peek(p) != quote) {
        uint8_t bytes[4];
        int32_t c;

        if (peek(p) < ' ')
            return fail(p, peek(p) < 0 ? "unterminated string" : "control character in a string");
        c = take(p, "\\") ? take_escape(p, quote) : sdb__jsonpath_next_char(&p->at, p->end);
        if (c < 0) return fail(p, "invalid escape or UTF-8 in a string");
        doc_append(&text, bytes, utf8_put(bytes, (uint32_t)c));
    }
    p->at++;
    *out = text.size ? doc_builder_bytes(&text) : slice_of("");
    return text.status;
}

static sdb_status parse_shorthand(struct parser *p, sdb_slice *out)
{
    const uint8_t *from = p->at;

    while (peek(p) == '_' || peek(p) >= 0x80 || ascii_is_alpha(peek(p)) ||
           (p->at > from && ascii_is_digit(peek(p))))
        if (sdb__jsonpath_next_char(&p->at, p->end) < 0) return fail(p, "invalid UTF-8");
    if (p->at == from) return fail(p, "expected a name or * after the dot");
    out->size = (size_t)(p->at - from);
    out->data = sdb__string_keep(p->arena, from, out->size);
    return out->data ? SDB_OK : SDB_NOMEM;
}

/* Leaves *out as it is if no integer follows. */
static sdb_status parse_integer(struct parser *p, bool *out_found, int64_t *out)
{
    const bool is_negative = take(p, "-");
    int64_t n = 0;

    *out_found = is_negative || ascii_is_digit(peek(p));
    if (!*out_found) return SDB_OK;
    if (!ascii_is_digit(peek(p))) return fail(p, "expected a digit");
    if (peek(p) == '0' && (is_negative || (p->end - p->at > 1 && ascii_is_digit(p->at[1]))))
        return fail(p, "an index must not be -0 or have leading zeros");
    for (; ascii_is_digit(peek(p)); p->at++) {
        n = 10 * n + (*p->at - '0');
        if (n > INDEX_MAX) return fail(p, "an index must be less than 2^53 in magnitude");
    }
    *out = is_negative ? -n : n;
    return SDB_OK;
}

/* ---- filters ------------------------------------------------------------------------------ */

static sdb_status parse_segments(struct parser *p, const struct path_segment **out);
static sdb_status parse_logical(struct parser *p, enum term_kind kind, struct path_term **out);
static sdb_status parse_operand(struct parser *p, struct path_term **out);

static sdb_status new_term(struct parser *p, enum term_kind kind, struct path_term *operands,
                           struct path_term **out)
{
    *out = new_node(p, sizeof **out);
    if (!*out) return SDB_NOMEM;
    (*out)->kind = kind;
    (*out)->operands = operands;
    return SDB_OK;
}

static sdb_status descend(struct parser *p)
{
    if (++p->depth <= JSONPATH_NESTING_MAX) return stack_check_level((int)p->depth);
    return FAIL(SDB_LIMIT, "a JSONPath query is nested more than %d levels deep",
                JSONPATH_NESTING_MAX);
}

/* The operand of a comparison, or a function's argument of ValueType. */
static sdb_status require_value(const struct parser *p, const struct path_term *term)
{
    if (term->kind > PATH_VALUE)
        return fail(p, "match() and search() are tests, and have no value");
    for (const struct path_segment *s = term->query; s; s = s->next)
        if ((s->is_descendant || s->selectors->next ||
             (s->selectors->kind != SELECT_NAME && s->selectors->kind != SELECT_INDEX)) &&
            !MUTANT(jsonpath_compares_any_query))
            return fail(p, "a query used as a value may have only single names and indexes");
    return SDB_OK;
}

static sdb_status parse_arguments(struct parser *p, struct path_term *call)
{
    struct path_term **link = &call->operands;

    TRY(descend(p));
    skip_blanks(p);
    for (unsigned i = 0; i < (call->kind >= PATH_MATCH ? 2u : 1u); i++, link = &(*link)->next) {
        if (i && !take_spaced(p, ",")) return fail(p, "expected a comma and a second argument");
        TRY(parse_operand(p, link));
        if (call->kind != PATH_COUNT && call->kind != PATH_VALUE)
            TRY(require_value(p, *link));
        else if ((*link)->kind != PATH_QUERY)
            return fail(p, "the argument of count() or value() must be a query");
    }
    p->depth--;
    return take_spaced(p, ")") ? SDB_OK : fail(p, "expected ) after the function's arguments");
}

/* Numbers, true, false and null are written as in JSON. */
static sdb_status parse_literal(struct parser *p, doc_ref *out)
{
    struct doc_builder b = {.arena = p->arena};
    sdb_slice text = {p->at, 0};
    sdb_status status;

    if (peek(p) == '"' || peek(p) == '\'') {
        TRY(parse_string(p, &text));
        sdb__doc_add_string(&b, text);
        return sdb__doc_finish(&b, out);
    }
    for (const uint8_t *at = p->at;
         at < p->end && (ascii_is_alnum(*at) || *at == '-' || *at == '+' || *at == '.'); at++)
        text.size++;
    status = sdb__doc_parse(&b, text, DOC_JSON_PLAIN);
    if (status == SDB_INVALID)
        return fail(p, "expected a query, a literal, or a call of length, count, value, match or "
                    "search");
    TRY(status);
    p->at += text.size;
    return sdb__doc_finish(&b, out);
}

static sdb_status parse_operand(struct parser *p, struct path_term **out)
{
    static const char *const calls[] = {"length(", "count(", "value(", "match(", "search("};

    if (peek(p) == '@' || peek(p) == '$') {
        TRY(new_term(p, PATH_QUERY, NULL, out));
        (*out)->is_relative = *p->at++ == '@';
        return parse_segments(p, &(*out)->query);
    }
    for (unsigned i = 0; i < sizeof calls / sizeof *calls; i++) {
        if (!take(p, calls[i])) continue;
        TRY(new_term(p, (enum term_kind)(PATH_LENGTH + i), NULL, out));
        return parse_arguments(p, *out);
    }
    TRY(new_term(p, PATH_LITERAL, NULL, out));
    return parse_literal(p, &(*out)->literal);
}

static sdb_status parse_test(struct parser *p, bool may_compare, struct path_term **out)
{
    static const char *const operators[] = {"==", "!=", "<=", ">=", "<", ">"};
    struct path_term *left;

    TRY(parse_operand(p, &left));
    for (unsigned i = 0; may_compare && i < sizeof operators / sizeof *operators; i++) {
        if (!take_spaced(p, operators[i])) continue;
        TRY(require_value(p, left));
        TRY(parse_operand(p, &left->next));
        TRY(require_value(p, left->next));
        return new_term(p, (enum term_kind)(PATH_EQ + i), left, out);
    }
    *out = left;
    if (left->kind == PATH_QUERY || left->kind > PATH_VALUE) return SDB_OK;
    return fail(p, "a value is not a test: compare it with ==, !=, <, <=, > or >=");
}

static sdb_status parse_basic(struct parser *p, struct path_term **out)
{
    const bool is_negated = take_spaced(p, "!");

    if (take_spaced(p, "(")) {
        TRY(parse_logical(p, PATH_OR, out));
        if (!take_spaced(p, ")")) return fail(p, "expected )");
    } else {
        TRY(parse_test(p, !is_negated, out));
    }
    return is_negated ? new_term(p, PATH_NOT, *out, out) : SDB_OK;
}

/* A chain of || or && is one term, so its length adds no depth. */
static sdb_status parse_logical(struct parser *p, enum term_kind kind, struct path_term **out)
{
    struct path_term **link = out;

    if (kind == PATH_OR) TRY(descend(p));
    do {
        TRY(kind == PATH_OR ? parse_logical(p, PATH_AND, link) : parse_basic(p, link));
        link = &(*link)->next;
    } while (take_spaced(p, kind == PATH_OR ? "||" : "&&"));
    if (kind == PATH_OR) p->depth--;
    return (*out)->next ? new_term(p, kind, *out, out) : SDB_OK;
}

/* ---- segments ----------------------------------------------------------------------------- */

static sdb_status parse_selector(struct parser *p, struct path_selector *s)
{
    bool has_step;

    if (peek(p) == '"' || peek(p) == '\'') return parse_string(p, &s->name);
    s->kind = take(p, "*") ? SELECT_ALL : take(p, "?") ? SELECT_FILTER : SELECT_INDEX;
    if (s->kind == SELECT_ALL) return SDB_OK;
    if (s->kind == SELECT_FILTER) return parse_logical(p, PATH_OR, &s->filter);
    TRY(parse_integer(p, &s->has_start, &s->start));
    if (!take_spaced(p, ":"))
        return s->has_start ? SDB_OK : fail(p, "expected a quoted name, an index, a slice, * or ?");
    s->kind = SELECT_SLICE;
    s->step = 1;
    TRY(parse_integer(p, &s->has_end, &s->end));
    return take_spaced(p, ":") ? parse_integer(p, &has_step, &s->step) : SDB_OK;
}

static sdb_status parse_segment(struct parser *p, struct path_segment *segment)
{
    struct path_selector **link = &segment->selectors;
    bool has_brackets;

    segment->is_descendant = take(p, "..");
    has_brackets = take(p, "[");
    if (!has_brackets && !segment->is_descendant) p->at++;
    do {
        *link = new_node(p, sizeof **link);
        if (!*link) return SDB_NOMEM;
        if (!has_brackets) {
            if (!take(p, "*")) return parse_shorthand(p, &(*link)->name);
            (*link)->kind = SELECT_ALL;
            return SDB_OK;
        }
        skip_blanks(p);
        TRY(parse_selector(p, *link));
        link = &(*link)->next;
    } while (take_spaced(p, ","));
    return take(p, "]") ? SDB_OK : fail(p, "expected a comma or ]");
}

static sdb_status parse_segments(struct parser *p, const struct path_segment **out)
{
    for (;;) {
        const uint8_t *before = p->at;
        struct path_segment *segment;

        skip_blanks(p);
        if (peek(p) != '.' && peek(p) != '[') {
            p->at = before;
            return SDB_OK;
        }
        *out = segment = new_node(p, sizeof *segment);
        if (!segment) return SDB_NOMEM;
        TRY(parse_segment(p, segment));
        out = &segment->next;
    }
}

sdb_status sdb__jsonpath_parse(struct arena *arena, sdb_slice text, const struct path_segment **out)
{
    const uint8_t *bytes = text.size ? text.data : (const uint8_t *)"";
    struct parser p = {arena, bytes, bytes, bytes + text.size, 0};

    *out = NULL;
    if (text.size > JSONPATH_TEXT_MAX)
        return FAIL(SDB_LIMIT, "a JSONPath query is longer than %d bytes", JSONPATH_TEXT_MAX);
    if (!take(&p, "$")) return fail(&p, "a query must begin with $");
    TRY(parse_segments(&p, out));
    return p.at == p.end ? SDB_OK : fail(&p, "expected a dot, [ or the end of the query");
}
