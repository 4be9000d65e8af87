/* SPDX-License-Identifier: Apache-2.0 */
/* series_time.c: timestamps, durations and time buckets in the proleptic Gregorian calendar. */
#include "index/series/series_time.h"

#include <string.h>

#include "engine/text/calendar.h"
#include "engine/text/duration.h"
#include "engine/text/time_zone.h"
#include "engine/text/timestamp.h"

enum time_parsed sdb__time_parse(const void *text, size_t size, int64_t *out_time)
{
    struct timestamp time;

    if (!sdb__timestamp_parse(text, size, TIMESTAMP_EXACT, &time)) return TIME_MALFORMED;
    if (time.seconds < TIME_MIN / TIME_SECOND || time.seconds > TIME_MAX / TIME_SECOND) {
        *out_time = time.seconds < 0 ? TIME_MIN - 1 : TIME_MAX + 1;
        return TIME_OUT_OF_RANGE;
    }
    *out_time = time.seconds * TIME_SECOND + time.nanoseconds;
    return TIME_OK;
}

/* ---- formatting --------------------------------------------------------------------------- */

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
    const struct calendar_date date = calendar_date_of(midnight / TIME_DAY);

    memcpy(to, pattern, sizeof pattern);
    put_digits(to, 4, (uint32_t)date.year);
    put_digits(to + 5, 2, (uint32_t)date.month);
    put_digits(to + 8, 2, (uint32_t)date.day);
    put_digits(to + 11, 2, seconds / 3600);
    put_digits(to + 14, 2, seconds / 60 % 60);
    put_digits(to + 17, 2, seconds % 60);
    if (fraction == 0) return 19;
    put_digits(to + 20, 9, fraction);
    return fraction % 1000000 == 0 ? 23 : fraction % 1000 == 0 ? 26 : 29;
}

/* ---- durations and buckets ---------------------------------------------------------------- */

bool sdb__time_parse_duration(const void *text, size_t size, struct time_buckets *out)
{
    enum { MS_NS = 1000000 };
    struct duration d;

    if (!sdb__duration_parse(text, size, 0, &d) || d.months > TIME_MONTHS_MAX ||
        d.ms > TIME_WIDTH_MAX / MS_NS)
        return false;
    *out = (struct time_buckets){(int64_t)(d.ms * MS_NS + d.ns), (int32_t)d.months, TIME_ORIGIN,
                                 NULL};
    return out->width <= TIME_WIDTH_MAX && (out->width == 0) != (out->months == 0);
}

static int64_t month_number(int64_t time)
{
    const struct calendar_date date =
        calendar_date_of(time_floor_from(time, TIME_DAY, 0) / TIME_DAY);

    return date.year * 12 + date.month - 1;
}

static void local_bucket(struct time_buckets buckets, int64_t time, int64_t *out_first,
                         int64_t *out_last)
{
    const struct time_zone *zone = buckets.zone;
    const int64_t second = time_floor_from(time, TIME_SECOND, 0) / TIME_SECOND;
    int64_t local = time + sdb__time_zone_offset(zone, second, NULL) * TIME_SECOND, first, last;

    buckets.zone = NULL;
    do { /* again if the clocks were set back across midnight: the new day has begun */
        sdb__time_bucket(&buckets, local, &first, &last);
        local = last + 1;
        *out_first = sdb__time_zone_reaches(zone, first / TIME_SECOND) * TIME_SECOND;
        *out_last = sdb__time_zone_reaches(zone, local / TIME_SECOND) * TIME_SECOND - 1;
    } while (*out_last < time);
}

void sdb__time_bucket(const struct time_buckets *buckets, int64_t time, int64_t *out_first,
                      int64_t *out_last)
{
    if (buckets->zone) {
        local_bucket(*buckets, time, out_first, out_last);
    } else if (buckets->width) {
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
