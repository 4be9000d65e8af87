/* SPDX-License-Identifier: Apache-2.0 */
/* json.c: RFC 8259, to the letter. */
#include "engine/text/json.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "engine/text/json_scan.h"
#include "engine/text/utf8.h"

static void skip_blanks(const uint8_t **at, const uint8_t *end)
{
    while (*at < end && (**at == ' ' || **at == '\t' || **at == '\n' || **at == '\r')) ++*at;
}

static bool read_string(const uint8_t **at, const uint8_t *end)
{
    ++*at;
    do {
        *at = json_plain_end(*at, end, false);
        if (json_take(at, end, '"')) return true;
    } while (json_take(at, end, '\\') && json_take_escape(at, end) >= 0);
    return false;
}

static bool read_value(const uint8_t **at, const uint8_t *end, int depth);

/* An array or object. */
static bool read_list(const uint8_t **at, const uint8_t *end, int depth)
{
    bool object = **at == '{';
    uint8_t closing = object ? '}' : ']';

    ++*at;
    skip_blanks(at, end);
    if (*at < end && **at == closing) {
        ++*at;
        return true;
    }
    for (;;) {
        skip_blanks(at, end);
        if (object) {
            if (*at >= end || **at != '"' || !read_string(at, end)) return false;
            skip_blanks(at, end);
            if (*at >= end || *(*at)++ != ':') return false;
            skip_blanks(at, end);
        }
        if (!read_value(at, end, depth + 1)) return false;
        skip_blanks(at, end);
        if (*at >= end) return false;
        if (**at == closing) {
            ++*at;
            return true;
        }
        if (*(*at)++ != ',') return false;
    }
}

static bool read_value(const uint8_t **at, const uint8_t *end, int depth)
{
    if (*at >= end) return false;
    switch (**at) {
    case '{': case '[': return depth < DEPTH_JSON && read_list(at, end, depth);
    case '"': return read_string(at, end);
    case 't': return json_take_word(at, end, "true");
    case 'f': return json_take_word(at, end, "false");
    case 'n': return json_take_word(at, end, "null");
    default: return json_take_number(at, end);
    }
}

bool sdb__json_read(const uint8_t **at, const uint8_t *end, struct json *out)
{
    skip_blanks(at, end);
    out->from = *at;
    if (!read_value(at, end, 0)) return false;
    out->to = *at;
    return true;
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
static size_t unescape_one(const uint8_t **from, const uint8_t *end, uint8_t *to)
{
    static const char letters[] = "bfnrt", meant[] = "\b\f\n\r\t";
    const uint8_t *at = *from;
    uint32_t unit, low;

    if (*at != '\\') {
        *to = *(*from)++;
        return 1;
    }
    if (at[1] != 'u') {
        const char *letter = strchr(letters, at[1]);

        *to = letter ? (uint8_t)meant[letter - letters] : at[1];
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
    const uint8_t *from = (const uint8_t *)*at, *to = from, *last = (const uint8_t *)end;

    if (read_string(&to, last) && (to == last || *to == '.' || *to == '[')) {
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
