/* SPDX-License-Identifier: Apache-2.0 */
/* resp_reply.h: encodes replies in RESP2 or RESP3. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_REPLY_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_REPLY_H

#include <sdb/kv.h>
#include <stdbool.h>

#include "engine/base/mem.h"

/* The first failure, SDB_NOMEM or SDB_LIMIT, stays in `status`, and later writes are ignored. */
struct resp_reply {
    const sdb_allocator *allocator;
    struct buffer bytes;
    size_t max_size;
    bool is_resp3;
    sdb_status status;
};

/* In RESP2 all are arrays, and a map has two elements for each pair. */
enum resp_aggregate { RESP_ARRAY = '*', RESP_MAP = '%', RESP_SET = '~', RESP_PUSH = '>' };

enum { RESP_DOUBLE_MAX = 32 };

/* Formats with 17 digits, as Redis 7.0 does. Returns the size. */
size_t sdb__resp_format_double(double value, char out_text[RESP_DOUBLE_MAX]);

/* These return reply->status, so that a command can end with `return sdb__reply_...`. */

/* A simple string. `text` must not contain a line break. */
sdb_status sdb__reply_simple(struct resp_reply *reply, const char *text);
/* The message starts with a code such as ERR. Control characters become spaces. */
sdb_status sdb__reply_error(struct resp_reply *reply, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
sdb_status sdb__reply_integer(struct resp_reply *reply, int64_t value);
sdb_status sdb__reply_bulk(struct resp_reply *reply, sdb_slice value);
/* A bulk string. */
sdb_status sdb__reply_text(struct resp_reply *reply, const char *text);
/* A number as a bulk string. */
sdb_status sdb__reply_decimal(struct resp_reply *reply, uint64_t value);
/* A verbatim string in RESP3, and a bulk string in RESP2. */
sdb_status sdb__reply_verbatim(struct resp_reply *reply, sdb_slice text);
/* A simple string, in which line breaks become spaces. */
sdb_status sdb__reply_status(struct resp_reply *reply, sdb_slice text);
/* A double in RESP3, and a bulk string in RESP2. The second takes its text. */
sdb_status sdb__reply_double(struct resp_reply *reply, double value);
sdb_status sdb__reply_real(struct resp_reply *reply, sdb_slice text);
/* An integer in RESP2. */
sdb_status sdb__reply_boolean(struct resp_reply *reply, bool value);
sdb_status sdb__reply_null(struct resp_reply *reply);
sdb_status sdb__reply_null_array(struct resp_reply *reply);
/* The header of an aggregate; `count` elements or pairs follow. */
sdb_status sdb__reply_begin(struct resp_reply *reply, enum resp_aggregate type, size_t count);
/* The same, for elements that have already been written, from offset `start` on. */
sdb_status sdb__reply_end(struct resp_reply *reply, enum resp_aggregate type, size_t count,
                          size_t start);
/* Moves what was written since offset `tail` to offset `to`. */
sdb_status sdb__reply_move_tail(struct resp_reply *reply, size_t tail, size_t to);

#endif
