/* SPDX-License-Identifier: Apache-2.0 */
/* utf8.h: validates, decodes and encodes UTF-8, strictly by RFC 3629. */
#ifndef SDB_ENGINE_TEXT_UTF8_H
#define SDB_ENGINE_TEXT_UTF8_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "engine/base/bytes.h"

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

/* Returns the size of the longest valid prefix. */
static inline size_t utf8_valid_size(const void *data, size_t size)
{
    const uint8_t *bytes = data;

    for (size_t at = 0; at < size;) {
        const uint64_t high_bits = UINT64_C(0x8080808080808080);
        uint64_t word = high_bits;
        int length = sizeof word;

        if (size - at >= sizeof word) memcpy(&word, bytes + at, sizeof word);
        if (word & high_bits) length = utf8_sequence(bytes + at, bytes + size);
        if (length <= 0) return at;
        at += (size_t)length;
    }
    return size;
}

static inline bool utf8_is_valid(const void *data, size_t size)
{
    return utf8_valid_size(data, size) == size;
}

/* Decodes the first character and returns its length, or 0 if invalid. `out_code` may be NULL. */
static inline size_t utf8_decode(const void *text, size_t size, uint32_t *out_code)
{
    const uint8_t *at = text;
    const int length = size ? utf8_sequence(at, at + size) : 0;
    uint32_t code;

    if (length <= 0) return 0;
    code = length == 1 ? *at : *at & (0x7fU >> length);
    for (int i = 1; i < length; i++) code = code << 6 | (at[i] & 0x3fU);
    if (out_code) *out_code = code;
    return (size_t)length;
}

/* Writes a code point in at most 4 bytes, even a surrogate, and returns their count. */
static inline size_t utf8_put(uint8_t *to, uint32_t c)
{
    static const uint8_t heads[] = {0, 0, 0xc0, 0xe0, 0xf0};
    size_t size = c < 0x80 ? 1u : c < 0x800 ? 2u : c < 0x10000 ? 3u : 4u;

    for (size_t i = size - 1; i; i--, c >>= 6) to[i] = (uint8_t)(0x80 | (c & 63));
    to[0] = (uint8_t)(heads[size] | c);
    return size;
}

/* Validates UTF-8 that arrives in pieces. Start with zeros; it is complete if `missing` is 0. */
struct utf8_checker {
    uint8_t missing;   /* continuation bytes */
    uint8_t low, high; /* the range of the next one */
};

/* Returns false at the first byte that no valid text can have. */
static inline bool utf8_check(struct utf8_checker *checker, const uint8_t *data, size_t size)
{
    struct utf8_checker state = *checker;

    for (size_t at = 0; at < size; at++) {
        uint8_t c = data[at];

        if (state.missing) {
            if (c < state.low || c > state.high) return false;
            state = (struct utf8_checker){(uint8_t)(state.missing - 1), 0x80, 0xbf};
        } else if (c < 0x80) {
            while (size - at > 8 && !(get_u64(data + at + 1) & 0x8080808080808080)) at += 8;
        } else if (c < 0xc2 || c > 0xf4) {
            return false;
        } else { /* the second byte excludes overlong forms, surrogates and values past U+10FFFF */
            state.missing = c < 0xe0 ? 1 : c < 0xf0 ? 2 : 3;
            state.low = c == 0xe0 ? 0xa0 : c == 0xf0 ? 0x90 : 0x80;
            state.high = c == 0xed ? 0x9f : c == 0xf4 ? 0x8f : 0xbf;
        }
    }
    *checker = state;
    return true;
}

#endif
