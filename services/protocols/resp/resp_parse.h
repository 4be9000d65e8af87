/* SPDX-License-Identifier: Apache-2.0 */
/* resp_parse.h: the parser of Redis requests: arrays of bulk strings, and inline commands. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_PARSE_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_PARSE_H

#include <sdb/kv.h>
#include <stdbool.h>

#include "engine/base/mem.h"

enum { RESP_INLINE_MAX = 64 * 1024, RESP_ARGS_MAX = 1024 * 1024 };

/* Zero it, then set `allocator`. Each call of sdb__resp_parse replaces the arguments. */
struct resp_request {
    const sdb_allocator *allocator;
    sdb_slice *args; /* point into the input, or into `words` */
    size_t count;    /* 0 for an empty line or array, which gets no reply */
    size_t size;     /* bytes of input */
    size_t capacity;
    struct buffer words; /* the unquoted words of an inline command */
};

/* How far an incomplete request has been checked, so that it is not read again for each packet. */
struct resp_progress {
    size_t offset;
    size_t args_left;
};

/*
 * Parses the first request, of at most `max_size` bytes. SDB_END: it is incomplete; call again with
 * more input and the same `progress`, which starts zeroed and is zeroed again on success.
 * Fails with SDB_INVALID, SDB_LIMIT or SDB_NOMEM.
 */
sdb_status sdb__resp_parse(struct resp_request *request, struct resp_progress *progress,
                           const uint8_t *data, size_t size, size_t max_size);
void sdb__resp_request_done(struct resp_request *request);

/* Parses a decimal integer as Redis does: no plus sign, leading zeros or spaces. */
bool sdb__resp_parse_integer(sdb_slice text, int64_t *out_value);

/* Whether `text` is `word`, which is in lower case, in any case. */
bool sdb__resp_is_word(sdb_slice text, const char *word);

enum { RESP_GLOB_BLOCK = 64, RESP_GLOB_PARALLEL_MAX = 1024 };

/* Matches a Redis glob pattern (* ? [a-z] [^a] \x), with whichever method below is faster. */
bool sdb__resp_glob_matches(sdb_slice pattern, sdb_slice text);
/* Passes over the pattern, of up to RESP_GLOB_PARALLEL_MAX bytes, once for each block of text. */
bool sdb__resp_glob_parallel(sdb_slice pattern, sdb_slice text);
/* Backtracks, in O(pattern size * text size). Returns false once *out_steps exceeds `max_steps`. */
bool sdb__resp_glob_try(sdb_slice pattern, sdb_slice text, uint64_t max_steps, uint64_t *out_steps);
/* Returns the literal start of the pattern, with which every match begins. */
sdb_slice sdb__resp_glob_prefix(sdb_slice pattern);

#endif
