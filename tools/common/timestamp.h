/* SPDX-License-Identifier: Apache-2.0 */
/* timestamp.h: times on the command line. */
#ifndef SDB_TOOLS_TIMESTAMP_H
#define SDB_TOOLS_TIMESTAMP_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Reads a time such as 2026-01-31T12:34:56.789+02:00 as Unix milliseconds, rounded down and above
 * 0. It needs Z or an offset. The optional fraction has at least 3 digits.
 */
bool timestamp_parse(const char *text, uint64_t *out_ms);

#endif
