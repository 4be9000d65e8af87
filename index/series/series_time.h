/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_time.h: timestamps, durations and time buckets.
 *
 * A time is a number of nanoseconds since 1970-01-01 UTC, in the years 1700 to 2199. That leaves
 * room in an int64 to add or subtract the widest bucket. The difference of two times may need all
 * 64 bits, so it is unsigned.
 */
#ifndef SDB_INDEX_SERIES_SERIES_TIME_H
#define SDB_INDEX_SERIES_SERIES_TIME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TIME_SECOND INT64_C(1000000000)
#define TIME_DAY (86400 * TIME_SECOND)
#define TIME_MIN (-98615 * TIME_DAY)
#define TIME_MAX (84006 * TIME_DAY - 1)
#define TIME_RANGE_TEXT "the years 1700 to 2199"
#define TIME_WIDTH_MAX (7305 * TIME_DAY) /* 20 years */
/* Buckets start at 2000-01-03, a Monday, so that weeks begin on Monday. */
#define TIME_ORIGIN (10959 * TIME_DAY)

enum { TIME_TEXT_MAX = 29, TIME_MONTHS_MAX = 240 };

static inline bool time_is_valid(int64_t time) { return time >= TIME_MIN && time <= TIME_MAX; }
static inline int64_t time_earlier(int64_t a, int64_t b) { return a < b ? a : b; }
static inline int64_t time_later(int64_t a, int64_t b) { return a > b ? a : b; }
static inline uint64_t time_between(int64_t from, int64_t to)
{
    return (uint64_t)to - (uint64_t)from;
}

/* The latest time that is not after `time` and is a whole number of widths from `origin`. */
static inline int64_t time_floor_from(int64_t time, int64_t width, int64_t origin)
{
    const int64_t rest = (time % width - origin % width) % width;

    return time - (rest < 0 ? rest + width : rest);
}

static inline int64_t time_floor(int64_t time, int64_t width)
{
    return time_floor_from(time, width, TIME_ORIGIN);
}

/* The last nanosecond of the bucket that contains `time`. */
static inline int64_t time_bucket_last(int64_t time, int64_t width)
{
    return time_floor(time, width) + width - 1;
}

enum time_parsed { TIME_OK, TIME_MALFORMED, TIME_OUT_OF_RANGE };

/*
 * Reads an ISO 8601 date, with an optional time, fraction and UTC offset. A time that is out of
 * range is returned as TIME_MIN - 1 or TIME_MAX + 1.
 */
enum time_parsed sdb__time_parse(const void *text, size_t size, int64_t *out_time);
/* Writes 2024-01-31 23:59:00, with 3, 6 or 9 fraction digits if needed. Returns the size. */
size_t sdb__time_format(int64_t time, char to[TIME_TEXT_MAX]);

/* A division of time into buckets. With neither a width nor months there is a single bucket. */
struct time_buckets {
    int64_t width;  /* in nanoseconds, */
    int32_t months; /* or in calendar months */
    int64_t origin; /* the start of any one bucket; only its month counts if `months` is set */
    const struct time_zone *zone; /* for local days or months, with a local origin; or NULL */
};

/*
 * Reads a positive duration such as "90s", "1h30m", "5 minutes" or "1 month", and sets the default
 * origin. Months and years cannot be mixed with other units. Returns false if it is malformed.
 */
bool sdb__time_parse_duration(const void *text, size_t size, struct time_buckets *out);

/* The first and the last nanosecond of the bucket of a valid time. */
void sdb__time_bucket(const struct time_buckets *buckets, int64_t time, int64_t *out_first,
                      int64_t *out_last);

#endif
