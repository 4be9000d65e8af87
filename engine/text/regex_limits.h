/* SPDX-License-Identifier: Apache-2.0 */
/* regex_limits.h: rejects patterns that would exhaust the stack or memory in regcomp(3). */
#ifndef SDB_ENGINE_TEXT_REGEX_LIMITS_H
#define SDB_ENGINE_TEXT_REGEX_LIMITS_H

/*
 * Checks a POSIX extended regular expression in one pass. Returns NULL if it is within the limits,
 * else a message in static storage. Syntax errors are left for regcomp to report.
 */
const char *sdb__regex_exceeded_limit(const char *pattern);

/* Returns the text after a bracket expression whose '[' precedes `at`. */
const char *sdb__regex_skip_brackets(const char *at);

#endif
