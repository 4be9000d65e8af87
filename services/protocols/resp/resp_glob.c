/* SPDX-License-Identifier: Apache-2.0 */
/* resp_glob.c: the glob patterns of KEYS, SCAN and PSUBSCRIBE. They match bytes. */
#include "services/protocols/resp/resp_parse.h"

#include <assert.h>

enum { BACKTRACKING_STEPS = 1024 };

struct byte_range {
    uint8_t low, high;
};

/* Reads the member of a class at pattern[*at], and moves past it. */
static struct byte_range read_class_member(const uint8_t *pattern, size_t size, size_t *at)
{
    uint8_t a = pattern[(*at)++], b = a;

    if (a == '\\' && *at < size) {
        a = b = pattern[(*at)++];
    } else if (*at + 1 < size && pattern[*at] == '-') {
        b = pattern[*at + 1];
        *at += 2;
    }
    return a <= b ? (struct byte_range){a, b} : (struct byte_range){b, a};
}

/* Matches the class that starts at pattern[*at], after its '['. The ']' may be missing. */
static bool class_matches(const uint8_t *pattern, size_t size, size_t *at, uint8_t byte)
{
    size_t i = *at;
    bool is_negated = i < size && pattern[i] == '^', found = false;

    for (i += is_negated; i < size && pattern[i] != ']';) {
        const struct byte_range range = read_class_member(pattern, size, &i);

        found |= byte >= range.low && byte <= range.high;
    }
    *at = i < size ? i + 1 : i;
    return found != is_negated;
}

/* Matches one byte against the element at pattern[*at], and moves past that element. */
static bool element_matches(const uint8_t *pattern, size_t size, size_t *at, uint8_t byte)
{
    uint8_t first = pattern[(*at)++];

    if (first == '?') return true;
    if (first == '[') return class_matches(pattern, size, at, byte);
    if (first == '\\' && *at < size) first = pattern[(*at)++];
    return first == byte;
}

/* After a mismatch, only the latest star needs to take one more byte. */
bool sdb__resp_glob_try(sdb_slice pattern, sdb_slice text, uint64_t max_steps, uint64_t *out_steps)
{
    const uint8_t *elements = pattern.data, *bytes = text.data;
    size_t p = 0, t = 0, after_star = 0, star_end = 0;

    *out_steps = 0;
    while (t < text.size) {
        if (p < pattern.size && elements[p] == '*') {
            after_star = ++p;
            star_end = t;
            if (p == pattern.size) return true;
        } else if (p < pattern.size && element_matches(elements, pattern.size, &p, bytes[t])) {
            t++;
        } else if (after_star) {
            *out_steps += p - after_star;
            if (*out_steps > max_steps) return false;
            p = after_star;
            t = ++star_end;
        } else {
            return false;
        }
    }
    while (p < pattern.size && elements[p] == '*') p++;
    return p == pattern.size;
}

/* element_matches for a block of text. Bit i of below[b] is set if its byte i is less than b. */
static uint64_t element_mask(const uint8_t *pattern, size_t size, size_t *at, const uint64_t *below)
{
    uint8_t first = pattern[(*at)++];
    uint64_t found = 0;
    bool is_negated;

    if (first == '?') return UINT64_MAX;
    if (first != '[') {
        if (first == '\\' && *at < size) first = pattern[(*at)++];
        return below[first + 1] ^ below[first];
    }
    is_negated = *at < size && pattern[*at] == '^';
    for (*at += is_negated; *at < size && pattern[*at] != ']';) {
        const struct byte_range range = read_class_member(pattern, size, at);

        found |= below[range.high + 1] ^ below[range.low];
    }
    if (*at < size) ++*at;
    return is_negated ? ~found : found;
}

/*
 * Bit-parallel matching. Bit i of `ends` is set if the elements so far match the first base + i
 * bytes of the text. Each element carries one bit over to the next block.
 */
bool sdb__resp_glob_parallel(sdb_slice pattern, sdb_slice text)
{
    const uint8_t *elements = pattern.data, *bytes = text.data;
    bool carries[RESP_GLOB_PARALLEL_MAX] = {false};
    uint64_t ends = 0;

    assert(pattern.size <= RESP_GLOB_PARALLEL_MAX);
    for (size_t base = 0; base <= text.size; base += RESP_GLOB_BLOCK) {
        uint64_t below[UINT8_MAX + 2] = {0};

        for (size_t i = 0; i < RESP_GLOB_BLOCK && base + i < text.size; i++)
            below[bytes[base + i] + 1] |= UINT64_C(1) << i;
        for (size_t b = 0; b <= UINT8_MAX; b++) below[b + 1] |= below[b];
        ends = base == 0;
        for (size_t p = 0; p < pattern.size;) {
            bool *carry = &carries[p];

            if (elements[p] == '*') {
                ends = *carry ? UINT64_MAX : ends | -ends;
                *carry = ends != 0;
                p++;
            } else {
                const uint64_t matched = ends & element_mask(elements, pattern.size, &p, below);

                ends = matched << 1 | *carry;
                *carry = matched >> (RESP_GLOB_BLOCK - 1);
            }
        }
    }
    return ends >> (text.size % RESP_GLOB_BLOCK) & 1;
}

bool sdb__resp_glob_matches(sdb_slice pattern, sdb_slice text)
{
    const uint64_t limit = pattern.size <= RESP_GLOB_PARALLEL_MAX ? BACKTRACKING_STEPS : UINT64_MAX;
    uint64_t steps;
    const bool matches = sdb__resp_glob_try(pattern, text, limit, &steps);

    return steps > limit ? sdb__resp_glob_parallel(pattern, text) : matches;
}

sdb_slice sdb__resp_glob_prefix(sdb_slice pattern)
{
    static const char special[] = {'*', '?', '[', '\\'};
    const uint8_t *bytes = pattern.data;
    size_t size = 0;

    while (size < pattern.size && !memchr(special, bytes[size], sizeof special)) size++;
    return (sdb_slice){pattern.data, size};
}
