/* SPDX-License-Identifier: Apache-2.0 */
/* timestamp.c: parses a time with a UTC offset. */
#include "tools/common/timestamp.h"

#include <string.h>
#include <time.h>

/* Consumes exactly `count` digits, whose value is at most `max`. */
static bool take_digits(const char **at, int count, int max, int *out)
{
    for (*out = 0; count--; ++*at) {
        if (**at < '0' || **at > '9') return false;
        *out = *out * 10 + (**at - '0');
    }
    return *out <= max;
}

static bool take_one_of(const char **at, const char *characters)
{
    if (!**at || !strchr(characters, **at)) return false;
    ++*at;
    return true;
}

/* Reads Z, +HH, +HHMM or +HH:MM, or the same with a minus sign, as seconds east of UTC. */
static bool read_offset(const char *text, int *out_seconds)
{
    const int sign = *text == '-' ? -1 : 1;
    int hours = 0, minutes = 0;

    if (!take_one_of(&text, "Zz")) {
        if (!take_one_of(&text, "+-") || !take_digits(&text, 2, 23, &hours)) return false;
        if ((take_one_of(&text, ":") || *text) && !take_digits(&text, 2, 59, &minutes))
            return false;
    }
    *out_seconds = sign * (hours * 3600 + minutes * 60);
    return !*text;
}

bool timestamp_parse(const char *text, uint64_t *out_ms)
{
    struct tm tm = {0};
    int year, month, offset, millis = 0;
    int64_t ms;

    if (!take_digits(&text, 4, 9999, &year) || !take_one_of(&text, "-") ||
        !take_digits(&text, 2, 12, &month) || !take_one_of(&text, "-") ||
        !take_digits(&text, 2, 31, &tm.tm_mday) || !take_one_of(&text, "Tt ") ||
        !take_digits(&text, 2, 23, &tm.tm_hour) || !take_one_of(&text, ":") ||
        !take_digits(&text, 2, 59, &tm.tm_min) || !take_one_of(&text, ":") ||
        !take_digits(&text, 2, 59, &tm.tm_sec))
        return false;
    if (take_one_of(&text, ".,")) {
        if (!take_digits(&text, 3, 999, &millis)) return false;
        text += strspn(text, "0123456789");
    }
    (void)take_one_of(&text, " ");
    if (!read_offset(text, &offset)) return false;
    tm.tm_year = year - 1900;
    tm.tm_mon = month - 1;
    ms = ((int64_t)timegm(&tm) - offset) * 1000 + millis;
    *out_ms = (uint64_t)ms;
    return ms > 0 && tm.tm_mon == month - 1;
}
