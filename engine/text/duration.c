/* SPDX-License-Identifier: Apache-2.0 */
/* duration.c: parses durations. */
#include "engine/text/duration.h"

#include <inttypes.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"

enum { MS_NS = 1000000 };

static const struct duration_unit {
    const char *symbol, *abbreviation, *name;
    struct duration length;
} units[] = {{"ns", "nsec", "nanosecond", {.ns = 1}},
             {"us", "usec", "microsecond", {.ns = 1000}},
             {"ms", "msec", "millisecond", {.ms = 1}},
             {"s", "sec", "second", {.ms = 1000}},
             {"m", "min", "minute", {.ms = 60000}},
             {"h", "hr", "hour", {.ms = 3600000}},
             {"d", "day", "day", {.ms = 86400000}},
             {"w", "wk", "week", {.ms = 604800000}},
             {"mo", "mon", "month", {.months = 1}},
             {"y", "yr", "year", {.months = 12}}};

/* a * b + c, or UINT64_MAX if that overflows. */
static uint64_t multiply_add(uint64_t a, uint64_t b, uint64_t c)
{
    return __builtin_mul_overflow(a, b, &a) || __builtin_add_overflow(a, c, &a) ? UINT64_MAX : a;
}

static bool is_word(const char *text, size_t size, const char *word)
{
    return size == strlen(word) && ascii_ncasecmp(text, word, size) == 0;
}

static const struct duration_unit *find_unit(const char *word, size_t size, unsigned flags)
{
    size_t singular;

    if (!size || (size == 1 && *word == 'M' && !(flags & DURATION_CAPITAL_M))) return NULL;
    singular = size - (ascii_to_lower(word[size - 1]) == 's');
    for (const struct duration_unit *u = units; u < units + sizeof units / sizeof *units; u++)
        if (is_word(word, size, u->symbol) || is_word(word, singular, u->abbreviation) ||
            is_word(word, singular, u->name))
            return u;
    return NULL;
}

bool sdb__duration_parse(const void *text, size_t size, unsigned flags, struct duration *out)
{
    const char *chars = text;

    *out = (struct duration){0};
    for (size_t at = 0, word; at < size;) {
        const bool is_first = at == 0;
        const struct duration_unit *unit;
        uint64_t count = 0;

        if (!ascii_is_digit(chars[at])) return false;
        for (; at < size && ascii_is_digit(chars[at]); at++)
            count = multiply_add(count, 10, (uint64_t)(chars[at] - '0'));
        while (at < size && chars[at] == ' ') at++;
        if (at == size) return is_first && count == 0;
        for (word = at; at < size && ascii_is_alpha(chars[at]);) at++;
        unit = find_unit(chars + word, at - word, flags);
        if (!unit) return false;
        while (at < size && chars[at] == ' ') at++;
        out->months = multiply_add(count, unit->length.months, out->months);
        out->ms = multiply_add(count, unit->length.ms, out->ms);
        out->ns = multiply_add(count, unit->length.ns, out->ns);
    }
    out->ms = out->ns == UINT64_MAX ? UINT64_MAX : multiply_add(out->ns / MS_NS, 1, out->ms);
    out->ns %= MS_NS;
    return size > 0;
}

bool sdb__duration_parse_ms(const void *text, size_t size, unsigned flags, uint64_t *out_ms)
{
    struct duration duration;

    if (!sdb__duration_parse(text, size, flags, &duration) || duration.months || duration.ns)
        return false;
    *out_ms = duration.ms;
    return true;
}

sdb_status sdb__duration_or_seconds(const char *name, const void *text, size_t size, uint64_t max_s,
                                    uint64_t *out_ms)
{
    const char *chars = text;
    uint64_t ms = 0;
    size_t at = 0;

    for (; at < size && ascii_is_digit(chars[at]); at++)
        ms = multiply_add(ms, 10, (uint64_t)(chars[at] - '0') * 1000);
    if ((at < size && !sdb__duration_parse_ms(text, size, 0, &ms)) || !ms || ms > max_s * 1000)
        return FAIL(SDB_INVALID, "%s must be from 1 to %" PRIu64 " seconds, as a whole number or a "
                    "duration such as 1h30m", name, max_s);
    *out_ms = ms;
    return SDB_OK;
}
