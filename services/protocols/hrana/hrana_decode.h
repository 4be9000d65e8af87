/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hrana_decode.h: reads the JSON of requests. Any thread may call these functions.
 *
 * A body is decoded completely before any of it runs. Unknown members are ignored, as the protocol
 * requires. Mistakes are SDB_INVALID.
 */
#ifndef SDB_SERVICES_PROTOCOLS_HRANA_HRANA_DECODE_H
#define SDB_SERVICES_PROTOCOLS_HRANA_HRANA_DECODE_H

#include <sdb/sql.h>

#include "engine/text/json_fields.h"

enum hrana_type {
    HRANA_EXECUTE,
    HRANA_BATCH,
    HRANA_SEQUENCE,
    HRANA_DESCRIBE,
    HRANA_GET_AUTOCOMMIT,
    HRANA_STORE_SQL,
    HRANA_CLOSE_SQL,
    HRANA_CLOSE,       /* only over HTTP */
    HRANA_OPEN_STREAM, /* from here on, only over WebSocket */
    HRANA_CLOSE_STREAM,
    HRANA_OPEN_CURSOR,
    HRANA_FETCH_CURSOR,
    HRANA_CLOSE_CURSOR,
    HRANA_TYPES
};

struct hrana_argument {
    const char *name; /* NULL for a positional one */
    sdb_type type;
    union {
        int64_t integer;
        double real;
        sdb_slice bytes;
    };
};

struct hrana_condition {
    enum { HRANA_IF_OK, HRANA_IF_ERROR, HRANA_IF_NOT, HRANA_IF_AND, HRANA_IF_OR,
           HRANA_IF_AUTOCOMMIT } type;
    size_t step; /* an earlier one */
    struct hrana_condition *first_operand, *next;
};

struct hrana_step {
    sdb_slice sql; /* with NULL data, the stored text `sql_id` */
    int32_t sql_id;
    bool wants_rows;
    struct hrana_argument *arguments; /* the positional ones come first */
    size_t argument_count;
    struct hrana_condition *condition; /* optional */
    enum { HRANA_SKIPPED, HRANA_SUCCEEDED, HRANA_FAILED } outcome; /* set when it runs */
};

struct hrana_request {
    enum hrana_type type;
    struct hrana_step *steps; /* one, for the types other than a batch that have SQL or its id */
    size_t step_count;
};

/* Zero it and set the arena's allocator. It does not refer to the JSON. */
struct hrana_body {
    struct arena arena;
    const char *baton; /* optional */
    struct hrana_request *requests;
    size_t request_count;
    size_t item_count; /* requests and steps */
};

const char *sdb__hrana_type_name(enum hrana_type type);
bool sdb__hrana_has_type(struct json object, const char *name);
/* A member that is null counts as absent. */
struct json_field sdb__hrana_field(struct json object, const char *name);
sdb_status sdb__hrana_decode_id(struct json object, const char *name, int32_t *out_id);
sdb_status sdb__hrana_decode_type(struct json request, enum hrana_type *out_type);

/* Decodes one request, in the arena of `body`. */
sdb_status sdb__hrana_decode_request(struct hrana_body *body, struct json json,
                                     struct hrana_request *out_request);
/* These two decode the bodies of the HTTP routes. A cursor becomes one HRANA_OPEN_CURSOR. */
sdb_status sdb__hrana_decode_pipeline(struct hrana_body *body, struct json json);
sdb_status sdb__hrana_decode_cursor(struct hrana_body *body, struct json json);
/* {"request": REQUEST, "stored": [{"sql_id": ID, "sql": TEXT}, ...]}, from a WebSocket. */
sdb_status sdb__hrana_decode_single(struct hrana_body *body, struct json json);

#endif
