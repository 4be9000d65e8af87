/* SPDX-License-Identifier: Apache-2.0 */
/*
 * duration.h: the syntax of durations in options, settings, JSON and SQL.
 *
 * A duration is 0, or one or more whole numbers with units: "90s", "1h30m", "5 minutes". Case is
 * ignored, but "1M" is refused, because other systems use it for a month.
 */
#ifndef SDB_ENGINE_TEXT_DURATION_H
#define SDB_ENGINE_TEXT_DURATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sdb/status.h>

/* The sum of three parts. A part that overflows is UINT64_MAX. */
struct duration {
    uint64_t months, ms;
    uint64_t ns; /* less than a millisecond */
};

enum { DURATION_CAPITAL_M = 1 /* "1M" is a minute */ };

/* Returns false if the text is malformed. The caller checks the range. */
bool sdb__duration_parse(const void *text, size_t size, unsigned flags, struct duration *out);
/* Also refuses fractions of a millisecond, and months and years, whose length varies. */
bool sdb__duration_parse_ms(const void *text, size_t size, unsigned flags, uint64_t *out_ms);

/*
 * Reads a duration, or a bare number of seconds, from 1 ms to `max_s` seconds. Otherwise it returns
 * SDB_INVALID, with a message that starts with `name`.
 */
sdb_status sdb__duration_or_seconds(const char *name, const void *text, size_t size, uint64_t max_s,
                                    uint64_t *out_ms);

#endif
