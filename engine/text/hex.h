/* SPDX-License-Identifier: Apache-2.0 */
/* hex.h: bytes as pairs of hexadecimal digits. */
#ifndef SDB_ENGINE_TEXT_HEX_H
#define SDB_ENGINE_TEXT_HEX_H

#include "engine/base/ascii.h"

#define HEX_LOWER "0123456789abcdef"
#define HEX_UPPER "0123456789ABCDEF"

/* Writes 2 * size characters from HEX_LOWER or HEX_UPPER, and no NUL. Returns their end. */
static inline char *hex_encode_with(const char *digits, const void *data, size_t size, void *out)
{
    char *to = out;

    for (size_t i = 0; i < size; i++) {
        const uint8_t byte = ((const uint8_t *)data)[i];

        *to++ = digits[byte >> 4];
        *to++ = digits[byte & 15];
    }
    return to;
}

/* Writes 2 * size digits in lower case, and a NUL. */
static inline void hex_encode(const void *data, size_t size, char *out)
{
    *hex_encode_with(HEX_LOWER, data, size, out) = '\0';
}

/* Returns the value of two digits of either case, or -1. It does not read past a non-digit. */
static inline int hex_byte(const void *text)
{
    const uint8_t *digits = text;
    const int high = ascii_hex_value(digits[0]), low = high < 0 ? -1 : ascii_hex_value(digits[1]);

    return low < 0 ? -1 : high * 16 + low;
}

/*
 * Decodes the pairs of digits that the text starts with, and returns their count. `size` may be
 * SIZE_MAX for NUL-terminated text. `out` may be `text`.
 */
static inline size_t hex_decode(const void *text, size_t size, void *out)
{
    size_t count = 0;

    for (; count < size / 2; count++) {
        const int byte = hex_byte((const char *)text + 2 * count);

        if (byte < 0) break;
        ((uint8_t *)out)[count] = (uint8_t)byte;
    }
    return count;
}

#endif
