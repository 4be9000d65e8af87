/* SPDX-License-Identifier: Apache-2.0 */
/* date_fields.c: the names and values of the parts of a date. Weeks follow ISO 8601. */
#include "sql-lite-frontend/func/analytics/date_fields.h"

#include "engine/base/ascii.h"

const char *const sdb__month_names[12] = {"January", "February", "March", "April", "May", "June",
                                          "July", "August", "September", "October", "November",
                                          "December"};
const char *const sdb__weekday_names[7] = {"Sunday", "Monday", "Tuesday", "Wednesday", "Thursday",
                                           "Friday", "Saturday"};
const int64_t sdb__date_unit_lengths[PART_MILLENNIUM + 1] = {
    1, 1000, MICROS_PER_SECOND, 60 * MICROS_PER_SECOND, 3600 * MICROS_PER_SECOND, DATETIME_DAY_US,
    7 * DATETIME_DAY_US, 1, 3, 12, 120, 1200, 12000};

enum { PART_NAME_SIZE = 16 };

/* The most common names come first. Those of 2 letters or more also have a plural. */
static const struct part_name {
    char name[PART_NAME_SIZE];
    enum date_part part;
} part_names[] = {
    {"year", PART_YEAR}, {"month", PART_MONTH}, {"day", PART_DAY}, {"hour", PART_HOUR},
    {"minute", PART_MINUTE}, {"second", PART_SECOND}, {"week", PART_WEEK}, {"epoch", PART_EPOCH},
    {"quarter", PART_QUARTER}, {"dow", PART_DOW}, {"isodow", PART_ISODOW}, {"doy", PART_DOY},
    {"dayofweek", PART_DOW}, {"weekday", PART_DOW}, {"dayofyear", PART_DOY},
    {"dayofmonth", PART_DAY}, {"weekofyear", PART_WEEK}, {"isoyear", PART_ISOYEAR},
    {"yearweek", PART_YEARWEEK}, {"millisecond", PART_MILLISECOND},
    {"microsecond", PART_MICROSECOND}, {"decade", PART_DECADE}, {"century", PART_CENTURY},
    {"centuries", PART_CENTURY}, {"millennium", PART_MILLENNIUM}, {"millennia", PART_MILLENNIUM},
    {"julian", PART_JULIAN}, {"timezone", PART_TIMEZONE}, {"timezone_hour", PART_TIMEZONE_HOUR},
    {"timezone_minute", PART_TIMEZONE_MINUTE}, {"y", PART_YEAR}, {"yr", PART_YEAR},
    {"mon", PART_MONTH}, {"w", PART_WEEK}, {"d", PART_DAY}, {"h", PART_HOUR}, {"hr", PART_HOUR},
    {"m", PART_MINUTE}, {"min", PART_MINUTE}, {"s", PART_SECOND}, {"sec", PART_SECOND},
    {"ms", PART_MILLISECOND}, {"msec", PART_MILLISECOND}, {"us", PART_MICROSECOND},
    {"usec", PART_MICROSECOND}, {"", PART_UNKNOWN}};

static enum date_part find_part_name(const char key[PART_NAME_SIZE])
{
    const struct part_name *each = part_names;

    while (*each->name && memcmp(each->name, key, PART_NAME_SIZE) != 0) each++;
    return each->part;
}

enum date_part sdb__date_part_named(const struct value *name)
{
    char key[PART_NAME_SIZE] = "";
    enum date_part part;

    if (name->type != VALUE_TEXT || name->size >= sizeof key) return PART_UNKNOWN;
    for (size_t i = 0; i < name->size; i++) key[i] = (char)ascii_to_lower(name->data[i]);
    part = find_part_name(key);
    if (part != PART_UNKNOWN || name->size < 3 || key[name->size - 1] != 's') return part;
    key[name->size - 1] = '\0';
    return find_part_name(key);
}

/* 1 is Monday. */
static int64_t iso_weekday(int64_t days) { return (days % 7 + 10) % 7 + 1; }

int64_t sdb__iso_year_start(int64_t year)
{
    const int64_t in_first_week = days_of(year, 1, 4);

    return in_first_week - iso_weekday(in_first_week) + 1;
}

static int64_t calendar_part(enum date_part part, int64_t days)
{
    const bool is_iso = part == PART_WEEK || part == PART_ISOYEAR || part == PART_YEARWEEK;
    /* A week belongs to the year of its Thursday. */
    const struct civil_date date = sdb__civil_date(is_iso ? days + 4 - iso_weekday(days) : days);
    const int64_t week = is_iso ? (days - sdb__iso_year_start(date.year)) / 7 + 1 : 0;

    switch (part) {
    case PART_DAY: return date.day;
    case PART_WEEK: return week;
    case PART_MONTH: return date.month;
    case PART_QUARTER: return (date.month + 2) / 3;
    case PART_DECADE: return date.year / 10;
    case PART_CENTURY: return date.year > 0 ? (date.year + 99) / 100 : -1;
    case PART_MILLENNIUM: return date.year > 0 ? (date.year + 999) / 1000 : -1;
    case PART_YEARWEEK: return date.year * INT64_C(100) + week;
    case PART_DOY: return days - days_of(date.year, 1, 1) + 1;
    default: assert(part == PART_YEAR || part == PART_ISOYEAR); return date.year;
    }
}

int64_t sdb__date_part_of(enum date_part part, struct datetime t)
{
    switch (part) {
    case PART_MICROSECOND:
    case PART_MILLISECOND:
    case PART_SECOND:
        return datetime_micro_of_day(t) % (60 * MICROS_PER_SECOND) / sdb__date_unit_lengths[part];
    case PART_MINUTE: return datetime_second_of_day(t) / 60 % 60;
    case PART_HOUR: return datetime_second_of_day(t) / 3600;
    case PART_DOW: return iso_weekday(datetime_days(t)) % 7;
    case PART_ISODOW: return iso_weekday(datetime_days(t));
    default: return calendar_part(part, datetime_days(t));
    }
}

bool sdb__date_exists(int64_t year, int64_t month, int64_t day)
{
    return year >= 0 && year <= 9999 && month >= 1 && month <= 12 && day >= 1 &&
           day <= days_of(year, month + 1, 1) - days_of(year, month, 1);
}

sdb_status sdb__arg_date_part(const struct call *call, const struct value *name,
                              enum date_part *out)
{
    struct value text;

    *out = sdb__date_part_named(name);
    if (*out != PART_UNKNOWN) return SDB_OK;
    TRY(sdb__args_texts(call, &name, 1, &text));
    return FAIL_CALL(call, "unknown date part '%.*s'; the first argument is a part such as 'year', "
                     "'month', 'week', 'day' or 'hour'", TEXT_SHOWN(text));
}

sdb_status sdb__arg_datetime(const struct call *call, const struct value *v, struct datetime *out)
{
    if (!value_is_number(v)) return sdb__datetime_from_value(v, out);
    return FAIL_CALL(call, "%s", "expected a date or a timestamp, got a number; convert seconds "
                     "since 1970 with to_timestamp()");
}

sdb_status sdb__arg_local_time(const struct call *call, const struct value *v,
                               const struct value *zone_name, struct local_time *out)
{
    *out = (struct local_time){0};
    TRY(sdb__arg_datetime(call, v, &out->clock));
    if (!zone_name) return SDB_OK;
    TRY(sdb__cached_zone(call->run, zone_name, &out->zone));
    out->offset_s = sdb__time_zone_offset(out->zone, out->clock.seconds, NULL);
    out->clock.seconds += out->offset_s;
    return SDB_OK;
}
