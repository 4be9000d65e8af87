/* SPDX-License-Identifier: Apache-2.0 */
/* resp_glob.c: the glob patterns of KEYS, SCAN and PSUBSCRIBE. They match bytes. */
#include "services/protocols/resp/resp_parse.h"

/* Matches the class that starts at pattern[*at], after its '['. The ']' may be missing. */
static bool class_matches(const uint8_t *pattern, size_t size, size_t *at, uint8_t byte)
{
    size_t i = *at;
    bool is_negated = i < size && pattern[i] == '^', found = false;

    for (i += is_negated; i < size && pattern[i] != ']'; i++) {
        if (pattern[i] == '\\' && i + 1 < size) {
            found |= pattern[++i] == byte;
        } else if (i + 2 < size && pattern[i + 1] == '-') {
            uint8_t a = pattern[i], b = pattern[i + 2];

            found |= a <= b ? byte >= a && byte <= b : byte >= b && byte <= a;
            i += 2;
        } else {
            found |= pattern[i] == byte;
        }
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

bool sdb__resp_glob_matches(sdb_slice pattern, sdb_slice text)
{
    uint64_t steps;

    return sdb__resp_glob_try(pattern, text, UINT64_MAX, &steps);
}

sdb_slice sdb__resp_glob_prefix(sdb_slice pattern)
{
    static const char special[] = {'*', '?', '[', '\\'};
    const uint8_t *bytes = pattern.data;
    size_t size = 0;

    while (size < pattern.size && !memchr(special, bytes[size], sizeof special)) size++;
    return (sdb_slice){pattern.data, size};
}
