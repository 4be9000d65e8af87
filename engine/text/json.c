/* SPDX-License-Identifier: Apache-2.0 */
/* json.c: RFC 8259, to the letter. */
#include "engine/text/json.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "engine/text/json_scan.h"
#include "engine/text/json_walk.h"
#include "engine/text/utf8.h"

const uint8_t *sdb__json_blanks_end(const uint8_t *at, const uint8_t *end, struct json_notes *n)
{
    for (; at < end && (*at == ' ' || *at == '\t' || *at == '\n' || *at == '\r'); at++) {
        n->has_blanks = true;
        n->lines += *at == '\n' || (*at == '\r' && (at + 1 == end || at[1] != '\n'));
    }
    return at;
}

static void skip_blanks(const uint8_t **at, const uint8_t *end)
{
    while (*at < end && **at <= ' ' &&
           (**at == ' ' || **at == '\t' || **at == '\n' || **at == '\r'))
        ++*at;
}

/* After the escape of a surrogate: passes the low one that must follow a high one. */
static const uint8_t *pass_low_surrogate(const uint8_t *at, const uint8_t *end, int32_t first,
                                         struct json_notes *n)
{
    const uint8_t *next = at;
    const int32_t second = json_take(&next, end, '\\') ? json_take_code_unit(&next, end) : -1;

    if (first < 0xdc00 && second >= 0xdc00 && second < 0xe000) return next;
    n->has_lone_surrogate = true;
    return at;
}

const uint8_t *sdb__json_string_rest(const uint8_t *at, const uint8_t *end, struct json_notes *n)
{
    for (int32_t unit;;) {
        const bool is_far_from_end = end - at > (ptrdiff_t)sizeof(lanes);
        const unsigned stops = is_far_from_end ? json_string_stops(at) : 0;

        if (is_far_from_end && !stops) {
            at += sizeof(lanes);
            continue;
        }
        at = stops ? at + __builtin_ctz(stops) : json_plain_end(at, end, false);
        if (json_take(&at, end, '"')) return at;
        if (!json_take(&at, end, '\\') || (unit = json_take_escape(&at, end)) < 0)
            return json_fault(at, n);
        n->is_escaped = true;
        if (unit >= 0xd800 && unit < 0xe000) at = pass_low_surrogate(at, end, unit, n);
    }
}

const uint8_t *sdb__json_scalar_end(const uint8_t *at, const uint8_t *end, struct json_notes *n)
{
    const bool is_valid = *at == 't'   ? json_take_word(&at, end, "true")
                          : *at == 'f' ? json_take_word(&at, end, "false")
                          : *at == 'n' ? json_take_word(&at, end, "null")
                                       : json_take_number(&at, end);

    return is_valid ? at : json_fault(at, n);
}

/* It does not recurse, because its callers could not tell a short stack from invalid text. */
const uint8_t *sdb__json_nested_end(const uint8_t *at, const uint8_t *end, int depth,
                                    struct json_notes *n)
{
    bool is_object[DEPTH_JSON]; /* of the arrays and objects around the current one */
    struct json_items items = json_items_at(at);
    int level = 0;

    if (depth >= DEPTH_JSON) return json_fault(at, n);
    for (;;) {
        if (!json_advance(&at, end, &items, n)) {
            if (!at || !level) return at;
            items.is_object = is_object[--level];
        } else if (*at == '"') {
            at = json_string_end(at, end, n);
        } else if (!json_opens_items(*at)) {
            at = json_scalar_end(at, end, n);
        } else {
            if (depth + level + 1 >= DEPTH_JSON) return json_fault(at, n);
            is_object[level++] = items.is_object;
            items = json_items_at(at);
        }
    }
}

bool sdb__json_read(const uint8_t **at, const uint8_t *end, struct json *out)
{
    struct json_notes notes = {0};
    const uint8_t *to;

    skip_blanks(at, end);
    out->from = *at;
    if (*at >= end) return false;
    to = json_value_end(*at, end, 0, &notes);
    *at = to ? to : notes.fault;
    if (to) out->to = to;
    return to != NULL;
}

size_t sdb__json_minify(struct json value, uint8_t *to)
{
    struct json_notes notes = {0};
    size_t size = 0;

    for (const uint8_t *at = value.from, *kept = at;; kept = at) {
        while (at && at < value.to && *at > ' ')
            at = *at == '"' ? json_string_end(at, value.to, &notes) : at + 1;
        if (!at) at = value.to;
        if (to + size != kept) memmove(to + size, kept, (size_t)(at - kept));
        size += (size_t)(at - kept);
        if (at++ == value.to) return size;
    }
}

bool sdb__json_whole(const uint8_t *text, size_t size, struct json *out)
{
    const uint8_t *end;

    if (!size) return false;
    end = text + size;
    if (!sdb__json_read(&text, end, out)) return false;
    skip_blanks(&text, end);
    return text == end;
}

bool sdb__json_next(struct json_steps *s)
{
    if (!s->at) s->at = s->of.from + 1;
    skip_blanks(&s->at, s->of.to);
    if (*s->at == ',') {
        s->at++;
        skip_blanks(&s->at, s->of.to);
    }
    if (s->at + 1 >= s->of.to) return false; /* the closing one */
    if (*s->of.from == '{') {
        if (!sdb__json_read(&s->at, s->of.to, &s->key)) return false;
        skip_blanks(&s->at, s->of.to);
        s->at++;
    }
    return sdb__json_read(&s->at, s->of.to, &s->value);
}

/* ---- strings ------------------------------------------------------------------------------ */

static uint32_t read_unit(const uint8_t *at)
{
    uint32_t unit = 0;

    for (int i = 0; i < 4; i++) unit = unit << 4 | (uint32_t)ascii_hex_value(at[i]);
    return unit;
}

unsigned sdb__json_escape(uint8_t byte, char to[6])
{
    static const char letters[] = "btn?fr";

    if (byte >= 0x20 && byte != '"' && byte != '\\') return 0;
    to[0] = '\\';
    if (byte >= 0x20 || (byte >= 8 && byte <= 13 && byte != 11)) {
        to[1] = byte < 0x20 ? letters[byte - 8] : (char)byte;
        return 2;
    }
    return json_escape_code(byte, to);
}

/* Puts what the byte or the escape at *from means, at most four bytes, and goes behind it. */
static inline size_t unescape_one(const uint8_t **from, const uint8_t *end, uint8_t *to)
{
    static const uint8_t meant[128] = {['b'] = '\b', ['f'] = '\f', ['n'] = '\n', ['r'] = '\r',
                                       ['t'] = '\t'};
    const uint8_t *at = *from;
    uint32_t unit, low;

    if (*at != '\\') {
        *to = *(*from)++;
        return 1;
    }
    if (at[1] != 'u') {
        *to = at[1] < sizeof meant && meant[at[1]] ? meant[at[1]] : at[1];
        *from += 2;
        return 1;
    }
    unit = read_unit(at + 2);
    *from = at += 6;
    low = end - at >= 6 && at[0] == '\\' && at[1] == 'u' ? read_unit(at + 2) : 0;
    if (unit >= 0xd800 && unit < 0xdc00 && low >= 0xdc00 && low < 0xe000) {
        unit = 0x10000 + ((unit - 0xd800) << 10) + (low - 0xdc00);
        *from += 6;
    }
    return utf8_put(to, unit);
}

size_t sdb__json_unescape(struct json string, uint8_t *to)
{
    size_t size = 0;

    for (const uint8_t *at = string.from + 1, *end = string.to - 1; at < end;) {
        const uint8_t *escape = *at == '\\' ? at : memchr(at, '\\', (size_t)(end - at));
        const size_t plain = (size_t)((escape ? escape : end) - at);

        if (plain) memmove(to + size, at, plain);
        size += plain;
        at += plain;
        if (escape) size += unescape_one(&at, end, to + size);
    }
    return size;
}

bool sdb__json_is_key(struct json key, const char *name, size_t size)
{
    uint8_t text[4];
    size_t length = (size_t)(key.to - key.from) - 2;

    if (!memchr(key.from, '\\', length + 2))
        return length == size && (!size || memcmp(key.from + 1, name, size) == 0);
    for (const uint8_t *at = key.from + 1; at < key.to - 1; name += length, size -= length) {
        length = unescape_one(&at, key.to - 1, text);
        if (length > size || memcmp(text, name, length) != 0) return false;
    }
    return size == 0;
}

/* ---- paths -------------------------------------------------------------------------------- */

static bool read_index(const char **at, const char *end, struct json_step *out)
{
    int64_t n = 0;
    bool back = false;

    if (*at < end && **at == '#') {
        back = true;
        ++*at;
        if (*at < end && **at == ']') {
            ++*at;
            out->number = INT64_MAX;
            return true;
        }
        if (*at >= end || *(*at)++ != '-') return false;
    }
    if (*at >= end || **at < '0' || **at > '9') return false;
    for (; *at < end && **at >= '0' && **at <= '9'; ++*at)
        if (n < INT32_MAX) n = n * 10 + **at - '0';
    if (*at >= end || *(*at)++ != ']') return false;
    out->number = !back ? n : n ? -n : INT64_MAX; /* #-0 is # */
    return true;
}

/* A quoted name that is no JSON string, as "C:\dir\", is taken literally up to the next quote. */
static bool read_quoted_name(const char **at, const char *end, struct json_step *out)
{
    const uint8_t *from = (const uint8_t *)*at, *last = (const uint8_t *)end;
    const uint8_t *to = json_string_end(from, last, &(struct json_notes){0});

    if (to && (to == last || *to == '.' || *to == '[')) {
        out->string = (struct json){from, to};
    } else {
        to = memchr(from + 1, '"', (size_t)(last - from - 1));
        if (!to++) return false;
    }
    out->name = *at + 1;
    out->size = (size_t)(to - from) - 2;
    *at = (const char *)to;
    return true;
}

bool sdb__json_step(const char **at, const char *end, struct json_step *out)
{
    *out = (struct json_step){0};
    if (*at >= end) return false;
    if (**at == '[') {
        ++*at;
        return read_index(at, end, out);
    }
    if (*(*at)++ != '.' || *at >= end) return false;
    if (**at == '"') return read_quoted_name(at, end, out);
    out->name = *at;
    while (*at < end && **at != '.' && **at != '[') ++*at;
    out->size = (size_t)(*at - out->name);
    return out->size > 0;
}
