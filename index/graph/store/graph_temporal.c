/* SPDX-License-Identifier: Apache-2.0 */
/* graph_temporal.c: the proleptic Gregorian calendar, and the order of temporal values. */
#include "index/graph/store/graph_temporal.h"

#include <assert.h>
#include <float.h>
#include <math.h>
#include <string.h>

#include "engine/text/calendar.h"

const char *const sdb__temporal_names[TEMPORAL_KINDS] = {"datetime", "localdatetime", "date",
                                                         "time",     "localtime",     "duration"};

/* The Monday of the week that has January 4. */
static int64_t first_monday(int64_t year)
{
    const int64_t fourth = days_of(year, 1, 4);

    return fourth - temporal_mod(fourth + 3, 7);
}

struct temporal_date sdb__temporal_date(int64_t days)
{
    const struct calendar_date civil = calendar_date_of(days);
    struct temporal_date date = {.year = civil.year, .month = civil.month, .day = civil.day};

    date.day_of_week = temporal_mod(days + 3, 7) + 1;
    date.week_year = calendar_date_of(days - date.day_of_week + 4).year;
    date.week = (days - first_monday(date.week_year)) / 7 + 1;
    date.quarter = (date.month + 2) / 3;
    date.day_of_quarter = days - days_of(date.year, 3 * date.quarter - 2, 1) + 1;
    date.ordinal_day = days - days_of(date.year, 1, 1) + 1;
    return date;
}

bool sdb__temporal_is_valid_day(int64_t days)
{
    return days >= days_of(-TEMPORAL_YEAR_MAX, 1, 1) && days <= days_of(TEMPORAL_YEAR_MAX, 12, 31);
}

bool sdb__temporal_days(enum temporal_calendar calendar, int64_t year, int64_t period, int64_t day,
                        int64_t *out_days)
{
    const int64_t months = calendar == CALENDAR_MONTH ? 1 : calendar == CALENDAR_QUARTER ? 3 : 12;

    if (year < -TEMPORAL_YEAR_MAX || year > TEMPORAL_YEAR_MAX || period < 1 || period > 53 ||
        day < 1 || day > 366)
        return false;
    if (calendar == CALENDAR_WEEK) {
        *out_days = first_monday(year) + 7 * (period - 1) + day - 1;
        return day <= 7 && *out_days < first_monday(year + 1) &&
               sdb__temporal_is_valid_day(*out_days);
    }
    *out_days = days_of(year, (period - 1) * months + 1, day);
    return period * months <= 12 && *out_days < days_of(year, period * months + 1, 1);
}

bool sdb__temporal_add_months(int64_t *days, int64_t months)
{
    const struct calendar_date date = calendar_date_of(*days);
    int64_t last;

    if (months < INT64_C(-24) * TEMPORAL_YEAR_MAX - 12 ||
        months > INT64_C(24) * TEMPORAL_YEAR_MAX + 12)
        return false;
    *days = days_of(date.year, date.month + months, date.day);
    last = days_of(date.year, date.month + months + 1, 0);
    if (*days > last) *days = last;
    return sdb__temporal_is_valid_day(*days);
}

/* Where a long double is a double, larger integers would have been rounded. */
static bool fits_part(long double part)
{
    return fabsl(part) < (LDBL_MANT_DIG < 64 ? 0x1p53L : 0x1p63L);
}

bool sdb__temporal_duration(long double months, long double days, long double seconds,
                            long double nanos, struct temporal *out)
{
    const long double of_month = (months - truncl(months)) * TEMPORAL_MONTH_S;
    const long double whole_days = truncl(days + of_month / TEMPORAL_DAY_S);
    long double carry;

    if (LDBL_MANT_DIG < 64 && !fits_part(nanos)) return false;
    seconds += (days - whole_days) * TEMPORAL_DAY_S + of_month;
    nanos = truncl(nanos + roundl((seconds - truncl(seconds)) * TEMPORAL_SECOND_NS));
    carry = floorl(nanos / TEMPORAL_SECOND_NS);
    seconds = truncl(seconds) + carry;
    nanos -= carry * TEMPORAL_SECOND_NS;
    if (!fits_part(months) || !fits_part(whole_days) || !fits_part(seconds) ||
        !(nanos >= 0 && nanos < TEMPORAL_SECOND_NS))
        return false;
    *out = (struct temporal){.months = (int64_t)months, .days = (int64_t)whole_days,
                             .seconds = (int64_t)seconds, .nanos = (int32_t)nanos,
                             .kind = TEMPORAL_DURATION};
    return true;
}

static uint8_t *put_ordered(uint8_t *to, int64_t number)
{
    const uint64_t bits = (uint64_t)number ^ UINT64_C(1) << 63;

    for (int shift = 56; shift >= 0; shift -= 8) *to++ = (uint8_t)(bits >> shift);
    return to;
}

/* A duration sorts by its average length, of which only the comparison of huge ones is inexact. */
size_t sdb__temporal_key(const struct temporal *t, uint8_t to[TEMPORAL_KEY_MAX])
{
    uint8_t *at = to;

    assert(t->kind < TEMPORAL_KINDS && t->offset_s != TEMPORAL_NO_OFFSET);
    *at++ = t->kind;
    if (t->kind == TEMPORAL_DURATION) {
        const double length = (double)t->months * TEMPORAL_MONTH_S +
                              (double)t->days * TEMPORAL_DAY_S + (double)t->seconds;

        at = put_ordered(at, (int64_t)fmax(-0x1p62, fmin(length, 0x1p62)));
        at = put_ordered(put_ordered(at, t->nanos), t->months);
        return (size_t)(put_ordered(put_ordered(at, t->days), t->seconds) - to);
    }
    at = put_ordered(at, temporal_instant(t));
    if (t->kind == TEMPORAL_DATE) return (size_t)(at - to);
    at = put_ordered(at, (int64_t)t->nanos * (INT64_C(1) << 32) + t->offset_s);
    memcpy(at, t->zone, strlen(t->zone) + 1);
    return (size_t)(at - to) + strlen(t->zone) + 1;
}
