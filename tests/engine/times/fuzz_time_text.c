/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_time_text.c: any bytes as a duration, a timestamp and an HTTP date. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "engine/text/duration.h"
#include "engine/text/timestamp.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_duration(const uint8_t *data, size_t size)
{
    struct duration d, again;
    char text[80];
    uint64_t ms;

    if (sdb__duration_or_seconds("ttl", data, size, 60, &ms) == SDB_OK && ms - 1 >= 60000) abort();
    if (!sdb__duration_parse(data, size, 0, &d)) return;
    (void)snprintf(text, sizeof text, "%" PRIu64 "mo%" PRIu64 "ms%" PRIu64 "ns", d.months, d.ms,
                   d.ns);
    if (!sdb__duration_parse(text, strlen(text), 0, &again) || memcmp(&d, &again, sizeof d) != 0)
        abort();
}

/* The lenient syntax includes the exact one, and the C library agrees on the date. */
static void check_timestamp(const uint8_t *data, size_t size)
{
    struct timestamp exact, lenient;
    const bool is_valid = sdb__timestamp_parse(data, size, TIMESTAMP_LENIENT, &lenient);
    const time_t local = (time_t)(lenient.seconds + lenient.offset_s);
    char date[40];
    struct tm t;

    if (sdb__timestamp_parse(data, size, TIMESTAMP_EXACT, &exact) &&
        (!is_valid || timestamp_ms(&exact) != timestamp_ms(&lenient)))
        abort();
    if (!is_valid) return;
    if (!gmtime_r(&local, &t)) abort();
    (void)snprintf(date, sizeof date, "%04d-%02d-%02d", t.tm_year + 1900, t.tm_mon + 1, t.tm_mday);
    if (memcmp(date, data, strlen(date)) != 0) abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint64_t year_10001_ms = UINT64_C(253433923200000);
    char *text = strndup(size ? (const char *)data : "", size);

    check_duration(data, size);
    check_timestamp(data, size);
    if (text && sdb__http_date_ms(text) > year_10001_ms) abort();
    free(text);
    return 0;
}
