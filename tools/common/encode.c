/* SPDX-License-Identifier: Apache-2.0 */
/* encode.c: appends the output of the codecs in engine/text to a bytebuf, and quotes text. */
#include "tools/common/encode.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/text/base64.h"
#include "engine/text/hex.h"
#include "engine/text/json.h"
#include "engine/text/json_scan.h"
#include "engine/text/percent.h"
#include "engine/text/utf8.h"
#include "engine/value/real_text.h"

/* Counts bytes that were written into reserved room. */
static void advance(struct bytebuf *out, size_t size)
{
    out->size += size;
    out->data[out->size] = '\0';
}

void encode_percent(struct bytebuf *out, const void *data, size_t size, const char *kept)
{
    if (bytebuf_reserve(out, 3 * size))
        advance(out, sdb__percent_encode(data, size, kept, out->data + out->size));
}

void encode_hex(struct bytebuf *out, const void *data, size_t size)
{
    if (!bytebuf_reserve(out, 2 * size)) return;
    hex_encode(data, size, out->data + out->size);
    advance(out, 2 * size);
}

bool encode_from_hex(struct bytebuf *out, const char *text, size_t size)
{
    size_t count;

    if (size % 2) return false;
    if (!bytebuf_reserve(out, size / 2)) return true; /* `failed` reports it */
    count = hex_decode(text, size, out->data + out->size);
    advance(out, count);
    return count == size / 2;
}

void encode_base64(struct bytebuf *out, const void *data, size_t size)
{
    if (bytebuf_reserve(out, BASE64_LENGTH(size)))
        advance(out, sdb__base64_write(data, size, out->data + out->size));
}

bool encode_from_base64(struct bytebuf *out, const char *text, size_t size)
{
    size_t digits = size, count = 0;
    bool is_valid;

    while (digits && digits + 2 > size && text[digits - 1] == '=') digits--;
    if (size % 4) return false;
    if (!bytebuf_reserve(out, digits * 3 / 4)) return true; /* `failed` reports it */
    is_valid = sdb__base64_read(text, digits, BASE64_STANDARD | BASE64_CANONICAL,
                                out->data + out->size, &count);
    advance(out, count);
    return is_valid;
}

void encode_real(struct bytebuf *out, double real)
{
    char text[REAL_TEXT_MAX];

    if (isfinite(real))
        bytebuf_add(out, text, real_write_shortest(text, real, NOTATION_JSON));
    else
        bytebuf_add_text(out, isnan(real) ? "nan" : real < 0 ? "-9.0e+999" : "9.0e+999");
}

/* How many bytes of p[0…size) need no escape in a JSON string. */
static size_t json_plain(const uint8_t *p, size_t size)
{
    size_t n = 0;

    while (n < size && p[n] >= 0x20 && p[n] != '"' && p[n] != '\\' && p[n] != 0x7f) n++;
    return n;
}

void encode_json(struct bytebuf *out, const void *text, size_t size)
{
    const uint8_t *p = text;
    char escape[6];

    bytebuf_add_byte(out, '"');
    for (size_t at = 0; at < size && !out->failed;) {
        size_t plain = json_plain(p + at, size - at);

        bytebuf_add(out, p + at, plain);
        at += plain;
        if (at == size) break;
        if (p[at] == '\b' || p[at] == '\f' || p[at] == 0x7f)
            bytebuf_add(out, escape, json_escape_code(p[at], escape));
        else
            bytebuf_add(out, escape, sdb__json_escape(p[at], escape));
        at++;
    }
    bytebuf_add_byte(out, '"');
}

void encode_json_member(struct bytebuf *out, const char *name, const void *data, size_t size)
{
    if (utf8_is_valid(data, size)) {
        encode_json(out, name, strlen(name));
        bytebuf_add_byte(out, ':');
        encode_json(out, data, size);
        return;
    }
    encode_json(out, name, strlen(name));
    if (!out->failed) out->size--; /* the closing quote */
    bytebuf_add_text(out, "_base64\":\"");
    encode_base64(out, data, size);
    bytebuf_add_byte(out, '"');
}

/* Whether a character shows as itself. */
static bool is_printable(uint32_t code)
{
    return code >= 0x20 && !(code >= 0x7f && code < 0xa0);
}

/* Whether text can stand as it is: printable UTF-8 that does not look like the quoted form. */
static bool shows_bare(const uint8_t *p, size_t size)
{
    if (!size || p[0] == '"') return false;
    for (size_t at = 0; at < size;) {
        uint32_t code = 0;
        size_t length = utf8_decode(p + at, size - at, &code);

        if (!length || !is_printable(code)) return false;
        at += length;
    }
    return true;
}

/* Appends what stands in the quoted form for the character at p; its length. */
static size_t show_char(struct bytebuf *out, const uint8_t *p, size_t left)
{
    uint32_t code = 0;
    size_t length = utf8_decode(p, left, &code);

    if (length && (code == '"' || code == '\\')) {
        bytebuf_add_byte(out, '\\');
        bytebuf_add_byte(out, (char)code);
    } else if (length && is_printable(code)) {
        bytebuf_add(out, p, length);
    } else if (length && (code == '\n' || code == '\t' || code == '\r')) {
        bytebuf_add_text(out, code == '\n' ? "\\n" : code == '\t' ? "\\t" : "\\r");
    } else {
        if (!length) length = 1;
        for (size_t i = 0; i < length; i++) bytebuf_add_format(out, "\\x%02x", p[i]);
    }
    return length;
}

void encode_shown(struct bytebuf *out, const void *data, size_t size)
{
    const uint8_t *p = data;

    if (shows_bare(p, size)) {
        bytebuf_add(out, data, size);
        return;
    }
    bytebuf_add_byte(out, '"');
    for (size_t at = 0; at < size && !out->failed;) at += show_char(out, p + at, size - at);
    bytebuf_add_byte(out, '"');
}
