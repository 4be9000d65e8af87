/* SPDX-License-Identifier: Apache-2.0 */
/* timestamp.h: reads ISO 8601 timestamps and HTTP dates, in the proleptic Gregorian calendar. */
#ifndef SDB_ENGINE_TEXT_TIMESTAMP_H
#define SDB_ENGINE_TEXT_TIMESTAMP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct timestamp {
    int64_t seconds; /* since 1970-01-01 UTC; a time without an offset counts as UTC */
    int64_t nanoseconds;
    int64_t offset_s;       /* east of UTC, already applied to `seconds` */
    size_t fraction_digits; /* as written */
    bool has_seconds, has_offset;
};

enum timestamp_syntax {
    /* YYYY-MM-DD, then optionally T or a space, HH:MM[:SS[.fffffffff]], and Z or +HH[[:]MM]. */
    TIMESTAMP_EXACT,
    /* Also t, z, a decimal comma, a fraction without :SS, and more digits, which are dropped. */
    TIMESTAMP_LENIENT
};

/* Returns false if the text is malformed, or if the date does not exist. */
bool sdb__timestamp_parse(const void *text, size_t size, enum timestamp_syntax syntax,
                          struct timestamp *out);

enum { TIMESTAMP_TEXT_BYTES = 48 };

/* Writes Unix milliseconds as 2026-01-31T12:34:56.789Z, and returns `out`. */
const char *sdb__timestamp_format_ms(uint64_t ms, char out[TIMESTAMP_TEXT_BYTES]);

/* Unix milliseconds, rounded down. */
static inline int64_t timestamp_ms(const struct timestamp *time)
{
    return time->seconds * 1000 + time->nanoseconds / 1000000;
}

/*
 * Reads a date from an HTTP peer, "Sun, 30 Aug 2015 12:36:00 GMT" or "2015-08-30T12:36:00.000Z", as
 * Unix milliseconds. Numbers need no padding, and the zone is not read. Returns 0 for other text.
 */
uint64_t sdb__http_date_ms(const char *text);

#endif
