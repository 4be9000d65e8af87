/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cron.h: cron expressions and their occurrences in a time zone. See docs/messaging/scheduler.md.
 */
#ifndef SDB_SERVICES_MESSAGING_SCHEDULER_STORE_CRON_H
#define SDB_SERVICES_MESSAGING_SCHEDULER_STORE_CRON_H

#include <stdbool.h>

#include "engine/text/time_zone.h"

#define CRON_NEVER INT64_MAX
enum { CRON_TEXT_MAX = 512 };
enum cron_field {
    CRON_SECOND, CRON_MINUTE, CRON_HOUR, CRON_DAY, CRON_MONTH, CRON_WEEKDAY, CRON_FIELDS
};

/* Which day fields count as unrestricted, so that a day must match both and not either one. */
enum cron_day_rule {
    CRON_LEADING_STAR, /* one that starts with a star, as in Vixie cron */
    CRON_LONE_STAR     /* only a star without a step or a list, as in sdb 0.2.0 */
};

struct cron {
    uint64_t values[CRON_FIELDS]; /* bit n is set if n matches; day 0 is the last of the month */
    uint64_t nth_weekdays;        /* bit 7 * n + weekday; n is 0 for the last of the month */
    bool matches_either_day;      /* both day fields are restricted */
};

/* Fails with SDB_INVALID, also for a date that never comes, such as February 30. */
sdb_status sdb__cron_parse(const char *text, enum cron_day_rule rule, struct cron *out_cron);
/* sdb_cron_next under either rule. */
sdb_status sdb__cron_next_ms(const char *text, enum cron_day_rule rule, const char *time_zone,
                             uint64_t after_ms, uint64_t *out_ms);
/* The first occurrence after a Unix time, or CRON_NEVER if there is none before 2200. */
int64_t sdb__cron_next(const struct cron *cron, const struct time_zone *zone, int64_t after_s);
/* The Unix time of a local time. A skipped or repeated one takes the offset before the change. */
int64_t sdb__cron_local_to_unix(const struct time_zone *zone, int64_t local_s);

#endif
