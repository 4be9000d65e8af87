/* SPDX-License-Identifier: Apache-2.0 */
/*
 * time_zone.h: time zones from the system's tzdata, without the process-wide TZ of the C library.
 *
 * A zone is immutable, so threads may share it. Nothing is cached: loading reads one small file,
 * and an update of tzdata needs no restart. Times are Unix seconds in the years 1 to 10000.
 */
#ifndef SDB_ENGINE_TEXT_TIME_ZONE_H
#define SDB_ENGINE_TEXT_TIME_ZONE_H

#include <sdb/db.h>

enum {
    TIME_ZONE_NAME_MAX = 64,
    TIME_ZONE_OFFSET_MAX_S = 26 * 3600 /* in either direction */
};

struct time_zone;

/*
 * Loads a zone by its IANA name, such as "Europe/Berlin". "UTC" needs no tzdata. Fails with
 * SDB_INVALID for an unknown name or a damaged file, or with SDB_IO or SDB_NOMEM.
 */
sdb_status sdb__time_zone_load(const sdb_allocator *allocator, const char *name,
                               struct time_zone **out_zone);
/* The same from the contents of a TZif file of version 2 or later. */
sdb_status sdb__time_zone_parse(const sdb_allocator *allocator, const void *data, size_t size,
                                struct time_zone **out_zone);
/* Accepts NULL. */
void sdb__time_zone_free(struct time_zone *zone);

/*
 * Returns local time minus UTC, in seconds. `out_until_s` may be NULL. It receives a later time
 * before which the offset does not change, or INT64_MAX.
 */
int32_t sdb__time_zone_offset(const struct time_zone *zone, int64_t unix_s, int64_t *out_until_s);
/*
 * Converts a local time. One that the clocks repeat is the later instant, and one that they skip
 * has the offset from before the change, as in PostgreSQL.
 */
int64_t sdb__time_zone_to_utc(const struct time_zone *zone, int64_t local_s);
/* The first instant at which the clocks show `local_s` or a later time. */
int64_t sdb__time_zone_reaches(const struct time_zone *zone, int64_t local_s);

struct civil_date {
    int year, month, day; /* months and days count from 1 */
    int weekday;          /* 0 is Sunday */
    int days_in_month;
};

/* calendar_date_of (calendar.h), with the weekday and the length of the month. */
struct civil_date sdb__civil_date(int64_t days);

#endif
