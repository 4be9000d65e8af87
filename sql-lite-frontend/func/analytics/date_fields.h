/* SPDX-License-Identifier: Apache-2.0 */
/* date_fields.h: the named parts of a date, and the arguments of the date functions. */
#ifndef SDB_SQL_FUNC_ANALYTICS_DATE_FIELDS_H
#define SDB_SQL_FUNC_ANALYTICS_DATE_FIELDS_H

#include "engine/text/calendar.h"
#include "sql-lite-frontend/func/analytics/analytics.h"
#include "sql-lite-frontend/func/analytics/call_cache.h"

enum date_part {
    /* Units of a fixed length. */
    PART_MICROSECOND, PART_MILLISECOND, PART_SECOND, PART_MINUTE, PART_HOUR, PART_DAY, PART_WEEK,
    /* Units of whole months. */
    PART_MONTH, PART_QUARTER, PART_YEAR, PART_DECADE, PART_CENTURY, PART_MILLENNIUM,
    /* Others. */
    PART_ISOYEAR, PART_YEARWEEK, PART_DOW, PART_ISODOW, PART_DOY, PART_EPOCH, PART_JULIAN,
    PART_TIMEZONE, PART_TIMEZONE_HOUR, PART_TIMEZONE_MINUTE, PART_UNKNOWN
};

#define MICROS_PER_SECOND INT64_C(1000000)

/* A time as the clocks of a zone show it. */
struct local_time {
    struct datetime clock;
    int32_t offset_s;
    const struct time_zone *zone; /* NULL: UTC */
};

/* `unit` must be positive. */
static inline int64_t floor_quotient(int64_t x, int64_t unit) { return x / unit - (x % unit < 0); }

static inline struct datetime datetime_of_units(int64_t units, int64_t per_second)
{
    const int64_t fraction = (units % per_second + per_second) % per_second;

    return (struct datetime){floor_quotient(units, per_second),
                             (int32_t)(fraction * (1000000000 / per_second))};
}

static inline int64_t datetime_micro_of_day(struct datetime t)
{
    return datetime_second_of_day(t) * MICROS_PER_SECOND + t.nanos / 1000;
}

extern const char *const sdb__month_names[12], *const sdb__weekday_names[7]; /* from Sunday */
/* In microseconds up to PART_WEEK, and then in months. */
extern const int64_t sdb__date_unit_lengths[PART_MILLENNIUM + 1];

enum date_part sdb__date_part_named(const struct value *name);
/* Any part before PART_EPOCH. */
int64_t sdb__date_part_of(enum date_part part, struct datetime t);
/* The Monday of week 1, in days since 1970. */
int64_t sdb__iso_year_start(int64_t year);
bool sdb__date_exists(int64_t year, int64_t month, int64_t day);

SDB_MUST_USE sdb_status sdb__arg_date_part(const struct call *call, const struct value *name,
                                           enum date_part *out);
SDB_MUST_USE sdb_status sdb__arg_datetime(const struct call *call, const struct value *v,
                                          struct datetime *out);
/* Reads a time, which is in UTC unless it has an offset. `zone_name` may be NULL. */
SDB_MUST_USE sdb_status sdb__arg_local_time(const struct call *call, const struct value *v,
                                            const struct value *zone_name, struct local_time *out);

/* Returns a time in the type that the function declares. */
static inline sdb_status return_datetime(const struct call *call, struct datetime t,
                                         struct value *out)
{
    return sdb__datetime_to_value(call->arena, (enum strict_type)call->function->returns, t, out);
}

/* In a `bind`: calls another form of the function instead. */
static inline void call_variant(struct expr *x, const struct function *variant)
{
    x->function = variant;
    x->strict = strict_of(variant->returns);
}

/* The formats that %c, %F, %T, %x and %X stand for; otherwise NULL (func_strftime.c). */
const char *sdb__time_format_expansion(int code);

#endif
