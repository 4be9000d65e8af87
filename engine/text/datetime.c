/* SPDX-License-Identifier: Apache-2.0 */
/* datetime.c: calendar arithmetic, and the text of dates and times. */
#include "engine/text/datetime.h"

#include <assert.h>

#include "engine/base/ascii.h"
#include "engine/text/calendar.h"
#include "engine/text/time_zone.h"

enum { SECOND_IN_NANOS = 1000000000, CALENDAR_MONTHS = 12 * 10000 };

static bool add_calendar_months(struct datetime *t, int32_t months)
{
    const struct civil_date date = sdb__civil_date(datetime_days(*t));
    const int64_t month = (int64_t)date.year * 12 + date.month - 1 + months;
    int64_t day, last;

    if (month < 0 || month >= CALENDAR_MONTHS) return false;
    day = days_of(0, month + 1, date.day);
    last = days_of(0, month + 2, 0);
    t->seconds = (day < last ? day : last) * DATETIME_DAY_S + datetime_second_of_day(*t);
    return true;
}

bool sdb__datetime_add(struct datetime *t, struct interval by)
{
    /* One second is borrowed, so that the remainder is not negative. */
    const int64_t nanos = t->nanos + by.micros % 1000000 * 1000 + SECOND_IN_NANOS;

    if (!datetime_in_range(*t) || (by.months && !add_calendar_months(t, by.months))) return false;
    t->seconds += (int64_t)by.days * DATETIME_DAY_S + by.micros / 1000000;
    t->seconds += nanos / SECOND_IN_NANOS - 1;
    t->nanos = (int32_t)(nanos % SECOND_IN_NANOS);
    return datetime_in_range(*t);
}

bool sdb__time_of_day_parse(const void *text, size_t size, struct datetime *out)
{
    const uint8_t *bytes = text;
    int64_t fields[3] = {0};
    size_t at = 0, count = 0;

    *out = (struct datetime){0};
    do {
        const size_t start = count ? ++at : at;

        while (at < size && at < start + 2 && ascii_is_digit(bytes[at]))
            fields[count] = 10 * fields[count] + bytes[at++] - '0';
        if (at == start || fields[count] > 59) return false;
    } while (++count < 3 && at < size && bytes[at] == ':');
    if (count == 3 && at + 1 < size && bytes[at] == '.')
        for (int32_t unit = SECOND_IN_NANOS / 10; ++at < size && unit && ascii_is_digit(bytes[at]);
             unit /= 10)
            out->nanos += unit * (bytes[at] - '0');
    out->seconds = 3600 * fields[0] + 60 * fields[1] + fields[2];
    return count > 1 && at == size && out->seconds + (out->nanos > 0) <= DATETIME_DAY_S;
}

static char *write_padded_field(char *to, char separator, int64_t number, int width)
{
    if (separator) *to++ = separator;
    for (int i = width; i--; number /= 10) to[i] = (char)('0' + number % 10);
    return to + width;
}

size_t sdb__date_write(struct datetime t, char *to)
{
    const struct civil_date date = sdb__civil_date(datetime_days(t));
    char *at = write_padded_field(to, 0, date.year, 4);

    assert(datetime_in_range(t));
    at = write_padded_field(at, '-', date.month, 2);
    return (size_t)(write_padded_field(at, '-', date.day, 2) - to);
}

size_t sdb__time_of_day_write(struct datetime t, char *to)
{
    int hour_digits = 2;
    char *at;

    assert(t.seconds >= 0);
    for (int64_t hours = t.seconds / 3600; hours > 99; hours /= 10) hour_digits++;
    at = write_padded_field(to, 0, t.seconds / 3600, hour_digits);
    at = write_padded_field(at, ':', t.seconds / 60 % 60, 2);
    at = write_padded_field(at, ':', t.seconds % 60, 2);
    if (t.nanos) at = write_padded_field(at, '.', t.nanos, 9);
    while (t.nanos && at[-1] == '0') at--;
    return (size_t)(at - to);
}

size_t sdb__datetime_write(struct datetime t, char to[DATETIME_TEXT_MAX])
{
    size_t size = sdb__date_write(t, to);

    to[size++] = ' ';
    t.seconds = datetime_second_of_day(t);
    return size + sdb__time_of_day_write(t, to + size);
}
