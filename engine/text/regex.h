/* SPDX-License-Identifier: Apache-2.0 */
/*
 * regex.h: Perl-compatible regular expressions over UTF-8, with bounded cost.
 *
 * The syntax and the results are PCRE2's. A search for a regular pattern (regex_nfa.h) takes linear
 * time. Others return SDB_LIMIT if they backtrack too much. Every search polls `cancel`, and ends
 * with its failure. Invalid UTF-8 in a subject is allowed and matches nothing. If sdb was built
 * without PCRE2, sdb__regex_new returns SDB_INVALID and says so.
 *
 * A regex holds the result of its last match, so one thread may use it at a time.
 */
#ifndef SDB_ENGINE_TEXT_REGEX_H
#define SDB_ENGINE_TEXT_REGEX_H

#include <stdbool.h>
#include <sdb/kv.h>

#include "engine/base/work_meter.h"

enum {
    REGEX_PATTERN_MAX = 32768,     /* bytes */
    REGEX_NESTING_MAX = 100,       /* of parentheses */
    REGEX_STEPS_MAX = 10000000,    /* backtracking steps of one match */
    REGEX_DEPTH_MAX = 1000000,     /* pending backtracking points */
    REGEX_HEAP_MAX = 32 * 1024     /* KiB for those points */
};

enum {
    REGEX_IGNORE_CASE = 1 << 0, /* i */
    REGEX_MULTILINE = 1 << 1,   /* m: ^ and $ match at line breaks */
    REGEX_DOT_ALL = 1 << 2,     /* s: . matches a line break */
    REGEX_EXTENDED = 1 << 3,    /* x: white space and # comments are ignored */
    REGEX_WHOLE = 1 << 4,       /* the pattern must match the whole subject */
    REGEX_STRICT_DOLLAR = 1 << 5, /* $ does not match before a final line break */
    REGEX_VALID_SUBJECT = 1 << 6  /* the caller validates the UTF-8, and starts at a character */
};

struct regex;

/* Compiles a pattern. SDB_INVALID gives the reason and the offset. `a` must outlive the regex. */
SDB_MUST_USE sdb_status sdb__regex_new(const sdb_allocator *a, sdb_slice pattern, unsigned flags,
                                       struct regex **out_regex);
/* NULL is allowed. */
void sdb__regex_free(struct regex *regex);

/* Searches from byte offset `start`. Returns SDB_LIMIT if one of the limits above is reached. */
SDB_MUST_USE sdb_status sdb__regex_match(struct regex *regex, sdb_slice subject, size_t start,
                                         struct cancel_check cancel, bool *out_found);
/* The number of capture groups, not counting the whole match. */
unsigned sdb__regex_group_count(const struct regex *regex);
/* The byte range of a group in the last match; 0 is the whole match. False if it is unset. */
bool sdb__regex_group(const struct regex *regex, unsigned group, size_t *out_start,
                      size_t *out_end);

#endif
