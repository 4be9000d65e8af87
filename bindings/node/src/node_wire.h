/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_wire.h: the messages that JavaScript and C exchange. lib/wire.js is the other half.
 *
 * A Node-API call costs about as much as reading a row, so values cross in bulk. A message is a
 * header and a sequence of values, each a tag and a little-endian payload. The header has the
 * message's size (32 bits), its kind, and whether a transaction is open (8 bits each).
 *
 * Short ASCII texts for JavaScript go into a pool beside the message. The pool becomes one string,
 * from which substrings are cut. A substring may keep it alive, so it is small.
 */
#ifndef SDB_NODE_WIRE_H
#define SDB_NODE_WIRE_H

#include <stdbool.h>
#include <string.h>
#include <sdb/sql.h>

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "messages are little-endian");

enum { WIRE_KIND_AT = 4, WIRE_TRANSACTION_AT = 5, WIRE_HEADER_BYTES = 6 };
enum { WIRE_SHARED_BYTES = 256 * 1024, WIRE_POOL_BYTES = 4096, WIRE_POOLED_MAX = 255 };
/* A request has the kind WIRE_RESULT, or WIRE_READ_ONLY if its caller must not write. */
enum wire_kind { WIRE_RESULT, WIRE_FAILURE, WIRE_CALLBACK, WIRE_READ_ONLY };

enum wire_tag {
    TAG_NULL,
    TAG_INT32,
    TAG_INT64,
    TAG_REAL,
    TAG_TEXT,   /* a 32-bit size and UTF-8; from JavaScript, a NUL follows */
    TAG_BLOB,   /* a 32-bit size and bytes */
    TAG_POOLED, /* an 8-bit size: that many further characters of the pool */
    TAG_END,    /* ends a list */
    TAG_TYPED,  /* a parameter, list or struct; two values follow: its SQL type, and its text */
    TAG_VECTOR  /* of a parameter; two values follow: the type of its elements, and their bytes */
};

struct wire_value {
    sdb_type type;
    int64_t integer;
    double real;
    sdb_slice bytes; /* borrowed from the message */
};

/* A growing array of bytes. Zero it to begin. */
struct wire_buffer {
    uint8_t *data;
    size_t size, capacity;
    bool is_short; /* memory ran out, or it would exceed 2 GiB */
};

struct wire_writer {
    struct wire_buffer bytes;
    size_t pool_size;
    char pool[WIRE_POOL_BYTES];
};

struct wire_reader {
    const uint8_t *at, *end;
};

bool wire_grow(struct wire_buffer *buffer, size_t extra);
/* Empties the buffer, and frees it if it is large. */
void wire_clear(struct wire_buffer *buffer);

static inline void wire_append(struct wire_buffer *buffer, const void *data, size_t size)
{
    if (!size || (buffer->capacity - buffer->size < size && !wire_grow(buffer, size))) return;
    memcpy(buffer->data + buffer->size, data, size);
    buffer->size += size;
}

/* ---- writing ------------------------------------------------------------------------------ */

void wire_begin(struct wire_writer *out, enum wire_kind kind);
void put_tag(struct wire_writer *out, enum wire_tag tag);
void put_int(struct wire_writer *out, int64_t value);
void put_real(struct wire_writer *out, double value);
void put_text(struct wire_writer *out, sdb_slice text);
void put_blob(struct wire_writer *out, sdb_slice bytes);
void put_string(struct wire_writer *out, const char *text); /* accepts NULL */
void put_column(struct wire_writer *out, sdb_stmt *stmt, unsigned column);

/* ---- reading; past the end, every value is NULL ------------------------------------------- */

struct wire_reader wire_read(sdb_slice message);
struct wire_value take_value(struct wire_reader *in);
/* A nonnegative integer; 0 for NULL. */
uint64_t take_count(struct wire_reader *in);
/* NULL unless the value is text. */
const char *take_string(struct wire_reader *in);

/* Passes the next tag if it is this one. */
static inline bool take_tag(struct wire_reader *in, enum wire_tag tag)
{
    const bool is_next = in->at < in->end && *in->at == tag;

    in->at += is_next;
    return is_next;
}

static inline sdb_slice take_bytes(struct wire_reader *in)
{
    return take_value(in).bytes;
}

static inline bool take_flag(struct wire_reader *in)
{
    return take_count(in) != 0;
}

#endif
