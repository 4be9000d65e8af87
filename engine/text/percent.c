/* SPDX-License-Identifier: Apache-2.0 */
/* percent.c: percent-encodes and decodes whole strings. */
#include "engine/text/percent.h"

#include <string.h>

size_t sdb__percent_encode(const void *data, size_t size, const char *kept, char *out)
{
    char *to = out;

    for (size_t i = 0; i < size; i++) {
        const uint8_t byte = ((const uint8_t *)data)[i];

        if (ascii_is_alnum(byte) || (byte && strchr(kept, byte))) *to++ = (char)byte;
        else to = percent_put(byte, to) + 3;
    }
    *to = '\0';
    return (size_t)(to - out);
}

bool sdb__percent_decode(const char *text, size_t size, bool is_form, char *out, size_t *out_size)
{
    size_t count = size && !is_form && !memchr(text, '%', size) ? size : 0;

    if (count) memmove(out, text, count);
    for (size_t at = count; at < size;) {
        const int byte = percent_next(text, size, &at, is_form);

        if (byte < 0) return false;
        out[count++] = (char)byte;
    }
    out[count] = '\0';
    *out_size = count;
    return true;
}

bool sdb__percent_decode_form(char *text)
{
    size_t size = 0;

    return sdb__percent_decode(text, strlen(text), true, text, &size) && strlen(text) == size;
}
