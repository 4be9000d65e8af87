/* SPDX-License-Identifier: Apache-2.0 */
/* timestamp.c: parses ISO 8601 timestamps and HTTP dates. */
#include "engine/text/timestamp.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "engine/base/ascii.h"
#include "engine/text/calendar.h"

enum { FRACTION_DIGITS_MAX = 9 };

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

static void read_fraction(struct text_reader *r, struct timestamp *time)
{
    for (int64_t unit = 100000000; at_digit(r); unit /= 10, time->fraction_digits++)
        time->nanoseconds += (*r->at++ - '0') * unit;
}

static bool read_clock(struct text_reader *r, bool is_lenient, struct timestamp *time)
{
    int64_t hour, minute, second = 0;

    if (!read_number(r, 2, 23, &hour) || !accept(r, ':') || !read_number(r, 2, 59, &minute))
        return false;
    time->has_seconds = accept(r, ':');
    if (time->has_seconds && !read_number(r, 2, 59, &second)) return false;
    time->seconds = hour * 3600 + minute * 60 + second;
    if (!accept(r, '.') && !(is_lenient && accept(r, ','))) return true;
    read_fraction(r, time);
    return time->fraction_digits &&
           (is_lenient || (time->has_seconds && time->fraction_digits <= FRACTION_DIGITS_MAX));
}

/* Reads nothing, Z, +02, +0200 or +02:00. */
static bool read_offset(struct text_reader *r, bool is_lenient, struct timestamp *time)
{
    int64_t hour, minute = 0;
    bool is_west;

    if (r->at == r->end) return true;
    time->has_offset = true;
    (void)accept(r, ' ');
    if (accept(r, 'Z') || (is_lenient && accept(r, 'z'))) return true;
    is_west = accept(r, '-');
    if ((!is_west && !accept(r, '+')) || !read_number(r, 2, 23, &hour)) return false;
    if ((accept(r, ':') || at_digit(r)) && !read_number(r, 2, 59, &minute)) return false;
    time->offset_s = (hour * 60 + minute) * (is_west ? -60 : 60);
    return true;
}

bool sdb__timestamp_parse(const void *text, size_t size, enum timestamp_syntax syntax,
                          struct timestamp *out)
{
    const bool is_lenient = syntax == TIMESTAMP_LENIENT;
    struct text_reader r = {text, text};
    int64_t days;

    *out = (struct timestamp){0};
    if (size == 0) return false;
    r.end += size;
    if (!read_date(&r, &days)) return false;
    if ((accept(&r, ' ') || accept(&r, 'T') || (is_lenient && accept(&r, 't'))) &&
        (!read_clock(&r, is_lenient, out) || !read_offset(&r, is_lenient, out)))
        return false;
    out->seconds += days * 86400 - out->offset_s;
    return r.at == r.end;
}

/* ---- HTTP dates --------------------------------------------------------------------------- */

static bool accept_word(struct text_reader *r, const char *word)
{
    const size_t size = strlen(word);

    if ((size_t)(r->end - r->at) < size || ascii_ncasecmp((const char *)r->at, word, size) != 0)
        return false;
    r->at += size;
    return true;
}

/* Reads a number of at most `max`, and then `separator`. */
static bool read_field(struct text_reader *r, int64_t max, const char *separator, int64_t *out)
{
    if (!at_digit(r)) return false;
    for (*out = 0; at_digit(r) && *out <= max;) *out = *out * 10 + (*r->at++ - '0');
    return *out <= max && accept_word(r, separator);
}

static bool read_month_name(struct text_reader *r, int64_t *out_month)
{
    static const char *const names[] = {"Jan ", "Feb ", "Mar ", "Apr ", "May ", "Jun ",
                                        "Jul ", "Aug ", "Sep ", "Oct ", "Nov ", "Dec "};

    for (*out_month = 1; *out_month <= 12; ++*out_month)
        if (accept_word(r, names[*out_month - 1])) return true;
    return false;
}

uint64_t sdb__http_date_ms(const char *text)
{
    struct text_reader r = {(const uint8_t *)text, (const uint8_t *)text + strlen(text)};
    int64_t year, month, day, hour, minute;
    struct timestamp time = {0};

    if (at_digit(&r)) {
        if (!read_field(&r, 9999, "-", &year) || !read_field(&r, 12, "-", &month) ||
            !read_field(&r, 31, "T", &day))
            return 0;
    } else {
        while (ascii_is_alpha(*r.at)) r.at++;
        if (!accept_word(&r, ", ") || !read_field(&r, 31, " ", &day) ||
            !read_month_name(&r, &month) || !read_field(&r, 9999, " ", &year))
            return 0;
    }
    if (!read_field(&r, 23, ":", &hour) || !read_field(&r, 59, ":", &minute) ||
        !read_field(&r, 60, "", &time.seconds) || year < 1970 || !month || !day)
        return 0;
    if (accept(&r, '.')) read_fraction(&r, &time);
    time.seconds += ((days_of(year, month, day) * 24 + hour) * 60 + minute) * 60;
    return (uint64_t)timestamp_ms(&time);
}

const char *sdb__timestamp_format_ms(uint64_t ms, char out[TIMESTAMP_TEXT_BYTES])
{
    const time_t seconds = (time_t)(ms / 1000);
    struct tm tm = {0};

    (void)gmtime_r(&seconds, &tm);
    (void)snprintf(out, TIMESTAMP_TEXT_BYTES, "%04d-%02hhu-%02hhuT%02hhu:%02hhu:%02hhu.%03uZ",
                   tm.tm_year + 1900, (uint8_t)(tm.tm_mon + 1), (uint8_t)tm.tm_mday,
                   (uint8_t)tm.tm_hour, (uint8_t)tm.tm_min, (uint8_t)tm.tm_sec,
                   (unsigned)(ms % 1000));
    return out;
}
