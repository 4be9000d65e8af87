/* SPDX-License-Identifier: Apache-2.0 */
/* base64.c: encodes and decodes base64. */
#include "engine/text/base64.h"

#include "engine/base/ascii.h"

#define SHARED_DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

static inline void write_group(const char *digits, uint32_t group, char *to)
{
    to[0] = digits[group >> 18];
    to[1] = digits[group >> 12 & 63];
    to[2] = digits[group >> 6 & 63];
    to[3] = digits[group & 63];
}

/* Returns the length without padding. */
static size_t write_digits(const char *digits, const uint8_t *in, size_t size, char *out)
{
    size_t length = 0;

    for (; size >= 3; size -= 3, in += 3, length += 4)
        write_group(digits, (uint32_t)(in[0] << 16 | in[1] << 8 | in[2]), out + length);
    if (!size) return length;
    write_group(digits, (uint32_t)(in[0] << 16 | (size == 2 ? in[1] << 8 : 0)), out + length);
    return length + size + 1;
}

size_t sdb__base64_write(const void *data, size_t size, char *out)
{
    size_t length = write_digits(SHARED_DIGITS "+/", data, size, out);

    while (length % 4) out[length++] = '=';
    out[length] = '\0';
    return length;
}

size_t sdb__base64_write_url(const void *data, size_t size, char *out)
{
    const size_t length = write_digits(SHARED_DIGITS "-_", data, size, out);

    out[length] = '\0';
    return length;
}

static int digit_value(uint8_t c, unsigned flags)
{
    if (ascii_is_upper(c)) return c - 'A';
    if (ascii_is_lower(c)) return c - 'a' + 26;
    if (ascii_is_digit(c)) return c - '0' + 52;
    if ((flags & BASE64_STANDARD) && (c == '+' || c == '/')) return c == '+' ? 62 : 63;
    if ((flags & BASE64_URL) && (c == '-' || c == '_')) return c == '-' ? 62 : 63;
    return -1;
}

bool sdb__base64_read(const void *text, size_t size, unsigned flags, void *out, size_t *out_size)
{
    const uint8_t *digits = text;
    uint8_t *bytes = out;
    size_t count = 0;
    uint32_t bits = 0;

    if ((flags & BASE64_PADDING) && size && size % 4 == 0 && digits[size - 1] == '=')
        size -= digits[size - 2] == '=' ? 2 : 1;
    if (size % 4 == 1) return false;
    for (size_t i = 0; i < size; i++) {
        const int digit = digit_value(digits[i], flags);

        if (digit < 0) return false;
        bits = bits << 6 | (uint32_t)digit;
        if (i % 4) bytes[count++] = (uint8_t)(bits >> (6 - i % 4 * 2));
    }
    if ((flags & BASE64_CANONICAL) && (bits & ((1U << (size % 4 * 6 % 8)) - 1))) return false;
    *out_size = count;
    return true;
}
