/* SPDX-License-Identifier: Apache-2.0 */
/* utf8.h: strict validation of UTF-8. */
#ifndef SDB_ENGINE_TEXT_UTF8_H
#define SDB_ENGINE_TEXT_UTF8_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* The length of the UTF-8 sequence at `at`; 0 if it is invalid; -1 if `end` cuts it. */
static inline int utf8_sequence(const uint8_t *at, const uint8_t *end)
{
    const uint8_t lead = *at;
    const int length = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
    /* The second byte rules out overlong forms, surrogates and code points above U+10FFFF. */
    uint8_t low = lead == 0xe0 ? 0xa0 : lead == 0xf0 ? 0x90 : 0x80;
    uint8_t high = lead == 0xed ? 0x9f : lead == 0xf4 ? 0x8f : 0xbf;

    if (lead < 0x80) return 1;
    if (lead < 0xc2 || lead > 0xf4) return 0;
    for (int i = 1; i < length; i++, low = 0x80, high = 0xbf) {
        if (at + i == end) return -1;
        if (at[i] < low || at[i] > high) return 0;
    }
    return length;
}

static inline bool utf8_is_valid(const void *data, size_t size)
{
    const uint8_t *bytes = data;

    for (size_t at = 0; at < size;) {
        const uint64_t high_bits = UINT64_C(0x8080808080808080);
        uint64_t word = high_bits;
        int length = sizeof word;

        if (size - at >= sizeof word) memcpy(&word, bytes + at, sizeof word);
        if (word & high_bits) length = utf8_sequence(bytes + at, bytes + size);
        if (length <= 0) return false;
        at += (size_t)length;
    }
    return true;
}

#endif
