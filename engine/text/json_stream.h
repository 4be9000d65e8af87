/* SPDX-License-Identifier: Apache-2.0 */
/* json_stream.h: validates one JSON value in text that may end too early, and lists its members. */
#ifndef SDB_ENGINE_TEXT_JSON_STREAM_H
#define SDB_ENGINE_TEXT_JSON_STREAM_H

#include <stddef.h>

#include "engine/text/text_cell.h"

struct json_member {
    struct text_cell key, value;
};

struct json_record {
    /* Set by the caller: NULL, or room for the SDB_IMPORT_COLUMNS_MAX members of an object. */
    struct json_member *members;
    bool allows_nonfinite; /* set by the caller: NaN is null, and [-]Infinity is a number */
    unsigned members_wanted; /* set by the caller: if not 0, the scan may stop after so many */
    bool is_cut;             /* it has; the size is then that of the part which was read */
    bool has_nonfinite;
    bool is_compact; /* it is known to have no white space between tokens */
    unsigned count;
    struct text_cell value;   /* the whole value */
    size_t size;         /* of its text; after a failure, the offset of the byte at fault */
    const char *token;   /* after a failure in an escape or a word, its start; otherwise NULL */
    uint64_t lines;      /* line ends in that text */
    const char *problem; /* after SCAN_BAD and SCAN_LIMIT; static storage */
};

/* Scans the value that starts at `at`. Unless `is_last`, more text may follow `end`. */
enum scan_result sdb__json_scan(const char *at, const char *end, bool is_last,
                                struct json_record *record);

static inline bool json_is_space(char c)
{
    return c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

static inline const char *json_skip_spaces(const char *at, const char *end)
{
    while (at < end && json_is_space(*at)) at++;
    return at;
}

#endif
