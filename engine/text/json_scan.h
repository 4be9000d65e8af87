/* SPDX-License-Identifier: Apache-2.0 */
/* json_scan.h: the grammar of JSON strings, numbers and words, for scanners and writers. */
#ifndef SDB_ENGINE_TEXT_JSON_SCAN_H
#define SDB_ENGINE_TEXT_JSON_SCAN_H

#include <stdbool.h>
#ifdef __SSE2__
#include <emmintrin.h>
#endif

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/text/hex.h"

/*
 * Returns a position that is not past the first quote, backslash or control character, nor with
 * `only_ascii` past the first non-ASCII byte. It never skips the last byte.
 */
static inline const uint8_t *json_skip_plain(const uint8_t *at, const uint8_t *end, bool only_ascii)
{
    const uint64_t ones = UINT64_MAX / 0xff, high_bits = ones * 0x80;

#ifdef __SSE2__
    for (; end - at > 16; at += 16) {
        const __m128i bytes = _mm_loadu_si128((const void *)at);
        const __m128i controls = _mm_cmpeq_epi8(_mm_min_epu8(bytes, _mm_set1_epi8(0x1f)), bytes);
        const __m128i marks = _mm_cmpeq_epi8(bytes, _mm_set1_epi8('"')) |
                              _mm_cmpeq_epi8(bytes, _mm_set1_epi8('\\')) | controls;
        const unsigned found =
            (unsigned)(_mm_movemask_epi8(marks) | (only_ascii ? _mm_movemask_epi8(bytes) : 0));

        if (found) return at + __builtin_ctz(found);
    }
#endif
    for (; end - at > 8; at += 8) {
        const uint64_t word = get_u64(at);
        /* A borrow can mark further bytes, but only after one that matches. */
        const uint64_t borrows =
            (word - ones * ' ') | ((word ^ ones * '"') - ones) | ((word ^ ones * '\\') - ones);
        const uint64_t found = (only_ascii ? borrows | word : borrows & ~word) & high_bits;

        if (found) return at + __builtin_ctzll(found) / 8;
    }
    return at;
}

/* Returns the first such byte, or `end`. */
static inline const uint8_t *json_plain_end(const uint8_t *at, const uint8_t *end, bool only_ascii)
{
    at = json_skip_plain(at, end, only_ascii);
    if (end - at > 8) return at;
    while (at < end && *at >= ' ' && *at != '"' && *at != '\\' && (!only_ascii || *at < 0x80)) at++;
    return at;
}

/* Writes a code point below 256 as a six-byte escape, and returns 6. */
static inline unsigned json_escape_code(uint8_t code, char to[6])
{
    to[0] = '\\';
    to[1] = 'u';
    to[2] = to[3] = '0';
    hex_encode_with(HEX_LOWER, &code, 1, to + 4);
    return 6;
}

/* The json_take functions move *at past what they match, or to the byte at which they fail. */
static inline bool json_take(const uint8_t **at, const uint8_t *end, char c)
{
    if (*at >= end || **at != (uint8_t)c) return false;
    ++*at;
    return true;
}

static inline bool json_take_word(const uint8_t **at, const uint8_t *end, const char *word)
{
    const size_t size = strlen(word);

    if ((size_t)(end - *at) >= size && memcmp(*at, word, size) == 0) {
        *at += size;
        return true;
    }
    while (json_take(at, end, *word)) word++;
    return false;
}

static inline bool json_take_digits(const uint8_t **at, const uint8_t *end)
{
    const uint8_t *from = *at, *to = from;

    while (to < end && ascii_is_digit(*to)) to++;
    *at = to;
    return to > from;
}

static inline bool json_take_number(const uint8_t **at, const uint8_t *end)
{
    (void)json_take(at, end, '-');
    if (!json_take(at, end, '0') && !json_take_digits(at, end)) return false;
    if (json_take(at, end, '.') && !json_take_digits(at, end)) return false;
    if (!json_take(at, end, 'e') && !json_take(at, end, 'E')) return true;
    if (!json_take(at, end, '+')) (void)json_take(at, end, '-');
    return json_take_digits(at, end);
}

/* Reads uXXXX. Returns the UTF-16 code unit, or -1. */
static inline int32_t json_take_code_unit(const uint8_t **at, const uint8_t *end)
{
    int32_t unit = 0;

    if (!json_take(at, end, 'u')) return -1;
    for (int i = 0; i < 4; i++, ++*at) {
        const int digit = *at < end ? ascii_hex_value(**at) : -1;

        if (digit < 0) return -1;
        unit = unit * 16 + digit;
    }
    return unit;
}

/* Reads what follows a backslash. Returns its one character or its code unit, or -1. */
static inline int32_t json_take_escape(const uint8_t **at, const uint8_t *end)
{
    switch (*at < end ? **at : 0) {
    case '"': case '\\': case '/': case 'b': case 'f': case 'n': case 'r': case 't':
        return *(*at)++;
    default: return json_take_code_unit(at, end);
    }
}

#endif
