/* SPDX-License-Identifier: Apache-2.0 */
/* calendar.h: dates as numbers of days, for functions of time and the types of STRICT tables. */
#ifndef SDB_SQL_CALENDAR_H
#define SDB_SQL_CALENDAR_H

#include <stdint.h>

static inline int64_t days_of(int64_t year, int64_t month, int64_t day)
{
    int64_t era, of_era;

    year += (month - 1) / 12;
    month = (month - 1) % 12 + 1;
    if (month < 1) {
        month += 12;
        year--;
    }
    if (month <= 2) year--;
    era = (year >= 0 ? year : year - 399) / 400;
    of_era = year - era * 400;
    return era * 146097 + of_era * 365 + of_era / 4 - of_era / 100 +
           (153 * (month + (month > 2 ? -3 : 9)) + 2) / 5 + day - 1 - 719468;
}

#endif
