/* SPDX-License-Identifier: Apache-2.0 */
/* json_scan.h: skips the ordinary bytes of a JSON string, 8 at a time. */
#ifndef SDB_ENGINE_TEXT_JSON_SCAN_H
#define SDB_ENGINE_TEXT_JSON_SCAN_H

#include <stdbool.h>

#include "engine/base/bytes.h"

/*
 * Returns a position that is not past the first quote, backslash or control character, nor with
 * `only_ascii` past the first non-ASCII byte. It never skips the last byte.
 */
static inline const uint8_t *json_skip_plain(const uint8_t *at, const uint8_t *end, bool only_ascii)
{
    const uint64_t ones = UINT64_MAX / 0xff, high_bits = ones * 0x80;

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

#endif
