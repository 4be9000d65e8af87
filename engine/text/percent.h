/* SPDX-License-Identifier: Apache-2.0 */
/* percent.h: percent-encoding (RFC 3986). */
#ifndef SDB_ENGINE_TEXT_PERCENT_H
#define SDB_ENGINE_TEXT_PERCENT_H

#include "engine/text/hex.h"

#define PERCENT_UNRESERVED "-._~"

/* Returns the byte that a %XX at the start of the text stands for, or -1 if there is none. */
static inline int percent_escape_at(const void *text, size_t size)
{
    const char *at = text;

    return size >= 3 && *at == '%' ? hex_byte(at + 1) : -1;
}

/* Decodes the byte at text[*at] and advances. In a form, '+' is a space. A bad escape gives -1. */
static inline int percent_next(const char *text, size_t size, size_t *at, bool is_form)
{
    const size_t start = (*at)++;
    int byte = (uint8_t)text[start];

    if (byte != '%') return is_form && byte == '+' ? ' ' : byte;
    byte = percent_escape_at(text + start, size - start);
    if (byte >= 0) *at += 2;
    return byte;
}

/* Writes %XX and returns `out`. */
static inline char *percent_put(uint8_t byte, char out[3])
{
    out[0] = '%';
    hex_encode_with(HEX_UPPER, &byte, 1, out + 1);
    return out;
}

/*
 * Escapes all but letters, digits and the characters of `kept`, and adds a NUL. `out` needs
 * 3 * size + 1 bytes. Returns the length.
 */
size_t sdb__percent_encode(const void *data, size_t size, const char *kept, char *out);
/* `out` needs size + 1 bytes, may be `text`, and gets a NUL. Returns false for a bad escape. */
bool sdb__percent_decode(const char *text, size_t size, bool is_form, char *out, size_t *out_size);
/* Decodes a form's value in place. Returns false for a bad escape or %00. */
bool sdb__percent_decode_form(char *text);

#endif
