/* SPDX-License-Identifier: Apache-2.0 */
/* calendar.h: dates as numbers of days, for functions of time and the types of STRICT tables. */
#ifndef SDB_SQL_CALENDAR_H
#define SDB_SQL_CALENDAR_H

#include <stdbool.h>
#include <stdint.h>

#include "engine/base/bytes.h"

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

struct calendar_date {
    int64_t year;
    int month, day; /* from 1 */
};

/*
 * The inverse of days_of. It counts in eras of 400 years, whose years begin on 1 March so that a
 * leap day comes last. Source: Neri and Schneider, Euclidean Affine Functions, 2022.
 */
static inline struct calendar_date calendar_date_of(int64_t days)
{
    const int64_t shifted = days + 719468, era = shifted / 146097 - (shifted % 146097 < 0);
    const uint32_t of_era = (uint32_t)(shifted - era * 146097);
    const uint32_t century = (4 * of_era + 3) / 146097, of_century = of_era - century * 146097 / 4;
    const uint32_t year = (4 * of_century + 3) / 1461, of_year = of_century - year * 1461 / 4;
    const uint32_t month = (5 * of_year + 2) / 153;

    return (struct calendar_date){400 * era + (100 * century + year + (month >= 10)),
                                  (int)(month < 10 ? month + 3 : month - 9),
                                  (int)(of_year - (153 * month + 2) / 5 + 1)};
}

/*
 * Checks 8 bytes against a pattern such as "00:00:00", in which 0 stands for any digit. Byte i of
 * *out_pairs is then the two-digit number that starts at byte i.
 */
static inline bool calendar_match(const void *text, const char pattern[8], uint64_t *out_pairs)
{
    const uint64_t ones = UINT64_MAX / 0xff, marks = get_u64(pattern) ^ ones * '0';
    const uint64_t is_mark = ((marks + ones * 0x7f) & ones * 0x80) >> 7;
    const uint64_t digits = get_u64(text) ^ get_u64(pattern);

    *out_pairs = digits * 10 + (digits >> 8);
    return !(((digits + ones * (0x80 - 10) + is_mark * 9) | digits) & ones * 0x80);
}

/* Reads the 10 bytes of YYYY-MM-DD as a year, month and day. False: it is no such date. */
static inline bool calendar_read_date(const void *text, unsigned out[3])
{
    static const uint8_t days[] = {31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    uint64_t first, last;

    if (!calendar_match(text, "0000-00-", &first) ||
        !calendar_match((const uint8_t *)text + 2, "00-00-00", &last))
        return false;
    out[0] = (uint8_t)first * 100u + (uint8_t)last;
    out[1] = (uint8_t)(last >> 24);
    out[2] = (uint8_t)(last >> 48);
    if (out[1] - 1 >= 12 || out[2] - 1 >= days[out[1] - 1]) return false;
    return out[1] != 2 || out[2] < 29 || (out[0] % 4 == 0 && (out[0] % 100 || out[0] % 400 == 0));
}

#endif
