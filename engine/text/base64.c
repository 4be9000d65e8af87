/* SPDX-License-Identifier: Apache-2.0 */
/* base64.c: encodes and decodes base64. */
#include "engine/text/base64.h"

size_t sdb__base64_write(const void *data, size_t size, char *out)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    const uint8_t *in = data;
    char *to = out;

    for (size_t at = 0; at < size; at += 3, to += 4) {
        const uint32_t group = (uint32_t)in[at] << 16 | (at + 1 < size ? in[at + 1] : 0U) << 8 |
                               (at + 2 < size ? in[at + 2] : 0U);

        to[0] = digits[group >> 18];
        to[1] = digits[group >> 12 & 63];
        to[2] = digits[group >> 6 & 63];
        to[3] = digits[group & 63];
    }
    if (size % 3) to[-1] = '=';
    if (size % 3 == 1) to[-2] = '=';
    *to = '\0';
    return (size_t)(to - out);
}
