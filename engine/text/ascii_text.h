/* SPDX-License-Identifier: Apache-2.0 */
/* ascii_text.h: decimal integers and printable copies, independent of the locale. */
#ifndef SDB_ENGINE_TEXT_ASCII_TEXT_H
#define SDB_ENGINE_TEXT_ASCII_TEXT_H

#include "engine/base/ascii.h"
#include "engine/value/digits.h"

/* Reads a decimal number below 2^63 and advances *text. Returns false if there is none. */
static inline bool ascii_read_number(const char **text, uint64_t *out_number)
{
    uint64_t number = 0;

    if (!ascii_is_digit(**text)) return false;
    for (; ascii_is_digit(**text); ++*text) {
        const unsigned digit = (unsigned)(**text - '0');

        if (number > ((uint64_t)INT64_MAX - digit) / 10) return false;
        number = number * 10 + digit;
    }
    *out_number = number;
    return true;
}

/* Copies outside text for a message: truncated, with '?' for all but printable ASCII. */
static inline void ascii_copy_printable(char *to, size_t capacity, const char *text)
{
    size_t size = 0;

    for (; text[size] && size + 1 < capacity; size++)
        to[size] = (char)(ascii_is_print(text[size]) ? text[size] : '?');
    to[size] = '\0';
}

#endif
