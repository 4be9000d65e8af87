/* SPDX-License-Identifier: Apache-2.0 */
/* series_time.c: timestamps, durations and time buckets in the proleptic Gregorian calendar. */
#include "index/series/series_time.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "engine/text/calendar.h"

struct text_reader {
    const uint8_t *at, *end;
};

static bool accept(struct text_reader *r, char c)
{
    if (r->at == r->end || *r->at != (uint8_t)c) return false;
    r->at++;
    return true;
}

static bool at_digit(const struct text_reader *r)
{
    return r->at < r->end && ascii_is_digit(*r->at);
}

/* Reads exactly `digits` digits, whose value must not exceed `max`. */
static inline bool read_number(struct text_reader *r, int digits, int64_t max, int64_t *out)
{
    for (*out = 0; digits > 0; digits--) {
        if (!at_digit(r)) return false;
        *out = *out * 10 + (*r->at++ - '0');
    }
    return *out <= max;
}

static bool read_date(struct text_reader *r, int64_t *out_days)
{
    int64_t year, month, day;

    if (!read_number(r, 4, 9999, &year) || !accept(r, '-') || !read_number(r, 2, 12, &month) ||
        !accept(r, '-') || !read_number(r, 2, 31, &day) || month == 0 || day == 0)
        return false;
    *out_days = days_of(year, month, day);
    return day <= 28 || *out_days < days_of(year, month + 1, 1);
}

static bool read_clock(struct text_reader *r, int64_t *out_seconds, int64_t *out_nanoseconds)
{
    int64_t hour, minute, second = 0, unit = TIME_SECOND;

    if (!read_number(r, 2, 23, &hour) || !accept(r, ':') || !read_number(r, 2, 59, &minute))
        return false;
    *out_seconds = hour * 3600 + minute * 60;
    if (!accept(r, ':')) return true;
    if (!read_number(r, 2, 59, &second)) return false;
    *out_seconds += second;
    if (!accept(r, '.')) return true;
    for (; at_digit(r) && unit > 1; r->at++) {
        unit /= 10;
        *out_nanoseconds += (*r->at - '0') * unit;
    }
    return unit < TIME_SECOND;
}

/* Reads nothing, Z, +02, +0200 or +02:00. */
static bool read_offset(struct text_reader *r, int64_t *out_seconds)
{
    int64_t hour, minute = 0, sign = 1;

    if (r->at == r->end) return true;
    (void)accept(r, ' ');
    if (accept(r, 'Z')) return true;
    if (accept(r, '-'))
        sign = -1;
    else if (!accept(r, '+'))
        return false;
    if (!read_number(r, 2, 23, &hour)) return false;
    if ((accept(r, ':') || at_digit(r)) && !read_number(r, 2, 59, &minute)) return false;
    *out_seconds = sign * (hour * 3600 + minute * 60);
    return true;
}

enum time_parsed sdb__time_parse(const void *text, size_t size, int64_t *out_time)
{
    int64_t days, seconds = 0, nanoseconds = 0, offset = 0;
    struct text_reader r = {text, text};

    if (size == 0) return TIME_MALFORMED;
    r.end += size;
    if (!read_date(&r, &days)) return TIME_MALFORMED;
    if ((accept(&r, ' ') || accept(&r, 'T')) &&
        (!read_clock(&r, &seconds, &nanoseconds) || !read_offset(&r, &offset)))
        return TIME_MALFORMED;
    if (r.at != r.end) return TIME_MALFORMED;
    seconds += days * 86400 - offset;
    if (seconds < TIME_MIN / TIME_SECOND || seconds > TIME_MAX / TIME_SECOND) {
        *out_time = seconds < 0 ? TIME_MIN - 1 : TIME_MAX + 1;
        return TIME_OUT_OF_RANGE;
    }
    *out_time = seconds * TIME_SECOND + nanoseconds;
    return TIME_OK;
}

/* ---- formatting --------------------------------------------------------------------------- */

struct civil_date {
    uint32_t year, month, day;
};

/* Counts in years that begin on 1 March, so that the leap day comes last. */
static struct civil_date date_of(int64_t midnight)
{
    const uint32_t days = (uint32_t)(midnight / TIME_DAY + 719468);
    const uint32_t century = (4 * days + 3) / 146097, of_century = days - century * 146097 / 4;
    const uint32_t year = (4 * of_century + 3) / 1461, of_year = of_century - year * 1461 / 4;
    const uint32_t month = (5 * of_year + 2) / 153;

    return (struct civil_date){100 * century + year + (month >= 10), (month + 2) % 12 + 1,
                               of_year - (153 * month + 2) / 5 + 1};
}

static inline void put_digits(char *to, int digits, uint32_t number)
{
    for (; digits > 0; number /= 10) to[--digits] = (char)('0' + number % 10);
}

size_t sdb__time_format(int64_t time, char to[TIME_TEXT_MAX])
{
    static const char pattern[] = "0000-00-00 00:00:00.";
    const int64_t midnight = time_floor_from(time, TIME_DAY, 0);
    const uint32_t seconds = (uint32_t)((time - midnight) / TIME_SECOND);
    const uint32_t fraction = (uint32_t)((time - midnight) % TIME_SECOND);
    const struct civil_date date = date_of(midnight);

    memcpy(to, pattern, sizeof pattern);
    put_digits(to, 4, date.year);
    put_digits(to + 5, 2, date.month);
    put_digits(to + 8, 2, date.day);
    put_digits(to + 11, 2, seconds / 3600);
    put_digits(to + 14, 2, seconds / 60 % 60);
    put_digits(to + 17, 2, seconds % 60);
    if (fraction == 0) return 19;
    put_digits(to + 20, 9, fraction);
    return fraction % 1000000 == 0 ? 23 : fraction % 1000 == 0 ? 26 : 29;
}

/* ---- durations and buckets ---------------------------------------------------------------- */

static const struct unit {
    const char *symbol, *abbreviation, *name;
    int64_t nanoseconds, months;
} units[] = {{"ns", "nsec", "nanosecond", 1, 0},
             {"us", "usec", "microsecond", 1000, 0},
             {"ms", "msec", "millisecond", 1000000, 0},
             {"s", "sec", "second", TIME_SECOND, 0},
             {"m", "min", "minute", 60 * TIME_SECOND, 0},
             {"h", "hr", "hour", 3600 * TIME_SECOND, 0},
             {"d", "day", "day", TIME_DAY, 0},
             {"w", "wk", "week", 7 * TIME_DAY, 0},
             {"mo", "mon", "month", 0, 1},
             {"y", "yr", "year", 0, 12}};

static bool is_word(const char *text, size_t size, const char *word)
{
    const size_t length = strlen(word);

    if (size == length + 1 && ascii_to_lower(text[length]) == 's') size--;
    return size == length && ascii_ncasecmp(text, word, size) == 0;
}

/* Symbols must be in lower case, because other systems use 1M for a month. */
static const struct unit *read_unit(struct text_reader *r)
{
    const char *word;
    size_t size = 0;

    while (accept(r, ' ')) continue;
    for (word = (const char *)r->at; r->at < r->end && ascii_is_alpha(*r->at); r->at++) size++;
    while (accept(r, ' ')) continue;
    for (const struct unit *u = units; u < units + sizeof units / sizeof *units; u++)
        if ((size == strlen(u->symbol) && memcmp(word, u->symbol, size) == 0) ||
            is_word(word, size, u->abbreviation) || is_word(word, size, u->name))
            return u;
    return NULL;
}

bool sdb__time_parse_duration(const void *text, size_t size, struct time_buckets *out)
{
    struct text_reader r = {text, text};
    int64_t width = 0, months = 0;

    if (size == 0) return false;
    for (r.end += size; r.at < r.end;) {
        const struct unit *unit;
        int64_t count = 0;

        if (!at_digit(&r)) return false;
        for (; at_digit(&r) && count <= TIME_WIDTH_MAX; r.at++) count = count * 10 + (*r.at - '0');
        unit = read_unit(&r);
        if (!unit || count > (unit->months ? TIME_MONTHS_MAX : TIME_WIDTH_MAX / unit->nanoseconds))
            return false;
        width += count * unit->nanoseconds;
        months += count * unit->months;
        if (width > TIME_WIDTH_MAX || months > TIME_MONTHS_MAX) return false;
    }
    *out = (struct time_buckets){width, (int32_t)months, TIME_ORIGIN};
    return (width == 0) != (months == 0);
}

static int64_t month_number(int64_t time)
{
    const struct civil_date date = date_of(time_floor_from(time, TIME_DAY, 0));

    return (int64_t)date.year * 12 + date.month - 1;
}

void sdb__time_bucket(const struct time_buckets *buckets, int64_t time, int64_t *out_first,
                      int64_t *out_last)
{
    if (buckets->width) {
        *out_first = time_floor_from(time, buckets->width, buckets->origin);
        *out_last = *out_first + buckets->width - 1;
    } else if (buckets->months) {
        const int64_t month =
            time_floor_from(month_number(time), buckets->months, month_number(buckets->origin));

        *out_first = days_of(0, month + 1, 1) * TIME_DAY;
        *out_last = days_of(0, month + buckets->months + 1, 1) * TIME_DAY - 1;
    } else {
        *out_first = TIME_MIN;
        *out_last = TIME_MAX;
    }
}
