/* SPDX-License-Identifier: Apache-2.0 */
/*
 * datetime.h: the dates, times and intervals of SQL, as numbers and as text.
 *
 * The calendar is proleptic Gregorian, from year 0 to 9999, without leap seconds.
 */
#ifndef SDB_ENGINE_TEXT_DATETIME_H
#define SDB_ENGINE_TEXT_DATETIME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { DATETIME_DAY_S = 86400, DATETIME_TEXT_MAX = 32, INTERVAL_TEXT_MAX = 80 };
#define DATETIME_DAY_US INT64_C(86400000000)

struct datetime {
    int64_t seconds; /* since 1970-01-01 UTC, or since midnight for a time of day */
    int32_t nanos;   /* 0 to 999,999,999 */
};

/* The fields are independent, because months and days vary in length. */
struct interval {
    int32_t months, days;
    int64_t micros;
};

static inline int64_t datetime_second_of_day(struct datetime t)
{
    return (t.seconds % DATETIME_DAY_S + DATETIME_DAY_S) % DATETIME_DAY_S;
}

static inline int64_t datetime_days(struct datetime t)
{
    return (t.seconds - datetime_second_of_day(t)) / DATETIME_DAY_S;
}

static inline int64_t datetime_micros(struct datetime t)
{
    return t.seconds * 1000000 + t.nanos / 1000;
}

static inline bool datetime_in_range(struct datetime t)
{
    return t.seconds >= INT64_C(-62167219200) && t.seconds <= INT64_C(253402300799);
}

/* Adds months, clamping the day of the month, and then the rest. False: out of range. */
bool sdb__datetime_add(struct datetime *t, struct interval by);
/* Reads H:MM[:SS[.fffffffff]], up to 24:00:00. */
bool sdb__time_of_day_parse(const void *text, size_t size, struct datetime *out);
/* These return the size, and write neither a NUL nor the trailing zeros of a fraction. */
size_t sdb__date_write(struct datetime t, char *to);
size_t sdb__time_of_day_write(struct datetime t, char *to); /* also more than 24 hours */
size_t sdb__datetime_write(struct datetime t, char to[DATETIME_TEXT_MAX]);

/* ---- interval.c --------------------------------------------------------------------------- */

/* Reads quantities with units, [-]H:MM[:SS[.f]], and a final "ago". False: malformed or too big. */
bool sdb__interval_parse(const void *text, size_t size, struct interval *out);
/* Writes "1 year 2 months 3 days 04:05:06", without the parts that are 0. Returns the size. */
size_t sdb__interval_write(struct interval span, char to[INTERVAL_TEXT_MAX]);
/* Adds `times` times `other`. False: a field overflows. */
bool sdb__interval_add(struct interval *span, struct interval other, int64_t times);
/* Multiplies by factor / divisor. Fractions carry down, with 30 days a month. False: overflow. */
bool sdb__interval_scale(struct interval *span, double factor, double divisor);

#endif
