/* SPDX-License-Identifier: Apache-2.0 */
/* text_writer.c: appends text, numbers and JSON strings to a growing buffer. */
#include "engine/text/text_writer.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>

#include "engine/text/ascii_text.h"
#include "engine/text/base64.h"
#include "engine/text/hex.h"
#include "engine/text/json.h"
#include "engine/text/json_scan.h"
#include "engine/text/percent.h"
#include "engine/text/utf8.h"
#include "engine/value/digits.h"
#include "engine/value/real_text.h"
#include "engine/value/value.h"

static bool grow(struct text_writer *out, size_t need)
{
    struct buffer *buffer = &out->buffer;
    const size_t capacity = need + buffer->size + 32;
    uint8_t *larger;

    if (!out->arena) return sdb__buffer_reserve(out->allocator, buffer, need) == SDB_OK;
    larger = sdb__arena_alloc(out->arena, capacity);
    if (!larger) return false;
    if (buffer->size) memcpy(larger, buffer->data, buffer->size);
    buffer->data = larger;
    buffer->capacity = capacity;
    return true;
}

/* Returns room for `size` more bytes, or NULL. */
static inline uint8_t *reserve(struct text_writer *out, size_t size)
{
    const size_t need = out->buffer.size + size;

    if (!out->failed && need > out->buffer.capacity) out->failed = !grow(out, need);
    return out->failed ? NULL : out->buffer.data + out->buffer.size;
}

/* Fails the writer if `size` more bytes would exceed its limit. */
static inline bool admit(struct text_writer *out, size_t size)
{
    if (out->has_max_size && !out->failed && size > out->max_size - out->buffer.size)
        out->failed = out->is_too_long = true;
    return !out->failed;
}

/* Adds `size` bytes of the reserved room to the text. */
static void advance(struct text_writer *out, size_t size)
{
    if (admit(out, size)) out->buffer.size += size;
}

void sdb__write_bytes(struct text_writer *out, const void *data, size_t size)
{
    uint8_t *room = size && admit(out, size) ? reserve(out, size) : NULL;

    if (!room) return;
    memcpy(room, data, size);
    out->buffer.size += size;
}

void sdb__write_terminated(struct text_writer *out, const void *data, size_t size)
{
    uint8_t *room = admit(out, size) ? reserve(out, size + 1) : NULL;

    if (!room) return;
    if (size) memcpy(room, data, size);
    room[size] = '\0';
    out->buffer.size += size;
}

void sdb__write_format(struct text_writer *out, const char *format, ...)
{
    va_list arguments;
    uint8_t *room;
    int size;

    va_start(arguments, format);
    size = vsnprintf(NULL, 0, format, arguments);
    va_end(arguments);
    room = size > 0 ? reserve(out, (size_t)size + 1) : NULL;
    if (!room) return;
    va_start(arguments, format);
    (void)vsnprintf((char *)room, (size_t)size + 1, format, arguments);
    va_end(arguments);
    advance(out, (size_t)size);
}

void sdb__write_int(struct text_writer *out, int64_t value)
{
    char digits[ASCII_INTEGER_MAX], *end = digits + sizeof digits;
    const char *start = ascii_format_integer(value, end);

    sdb__write_bytes(out, start, (size_t)(end - start));
}

void sdb__write_real(struct text_writer *out, double value)
{
    char text[REAL_TEXT_MAX];

    if (isfinite(value))
        sdb__write_bytes(out, text, real_write_shortest(text, value, NOTATION_JSON));
    else
        write_text(out, isnan(value) ? "null" : value < 0 ? "-9e999" : "9e999");
}

void sdb__write_string(struct text_writer *out, const void *text, size_t size)
{
    sdb__write_string_replacing(out, text, size, "\\ufffd");
}

void sdb__write_string_replacing(struct text_writer *out, const void *text, size_t size,
                                 const char *replacement)
{
    const uint8_t *bytes = text;
    size_t copied = 0, at = 0;

    write_text(out, "\"");
    while (at < size) {
        const uint8_t byte = bytes[at];
        const int length =
            byte < 0x80 || !replacement ? 1 : utf8_sequence(bytes + at, bytes + size);
        char escape[6];

        if (length > 0 && byte >= 0x20 && byte != '"' && byte != '\\') {
            at += (size_t)length;
            if (length == 1) at = (size_t)(json_skip_plain(bytes + at, bytes + size, true) - bytes);
            continue;
        }
        sdb__write_bytes(out, bytes + copied, at - copied);
        if (length > 0)
            sdb__write_bytes(out, escape, sdb__json_escape(byte, escape));
        else
            write_text(out, replacement);
        copied = ++at;
    }
    if (copied < size) sdb__write_bytes(out, bytes + copied, size - copied);
    write_text(out, "\"");
}

void sdb__write_hex(struct text_writer *out, const void *data, size_t size)
{
    char *room = (char *)reserve(out, 2 * size + 1);

    if (!room) return;
    hex_encode(data, size, room);
    advance(out, 2 * size);
}

void sdb__write_percent(struct text_writer *out, const void *data, size_t size, const char *kept)
{
    char *room = (char *)reserve(out, 3 * size + 1);

    if (room) advance(out, sdb__percent_encode(data, size, kept, room));
}

void sdb__write_base64(struct text_writer *out, const void *data, size_t size)
{
    char *room;

    write_text(out, "\"");
    room = (char *)reserve(out, BASE64_LENGTH(size) + 1);
    if (room) advance(out, sdb__base64_write(data, size, room));
    write_text(out, "\"");
}

void sdb__write_bytes_member(struct text_writer *out, const char *name, sdb_slice bytes)
{
    const bool is_text = utf8_is_valid(bytes.data, bytes.size);

    write_text(out, "\"");
    write_text(out, name);
    write_text(out, is_text ? "\":" : "_base64\":");
    if (is_text)
        sdb__write_string(out, bytes.data, bytes.size);
    else
        sdb__write_base64(out, bytes.data, bytes.size);
}
