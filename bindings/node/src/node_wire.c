/* SPDX-License-Identifier: Apache-2.0 */
/* node_wire.c: encoding and decoding the values of messages. */
#include "bindings/node/src/node_wire.h"

#include <stdlib.h>

enum { KEPT_BYTES_MAX = 1024 * 1024 };

bool wire_grow(struct wire_buffer *buffer, size_t extra)
{
    const size_t capacity = buffer->size * 2 + extra + 256;
    const bool is_allowed = !buffer->is_short && buffer->size + extra <= INT32_MAX;
    uint8_t *data = is_allowed ? realloc(buffer->data, capacity) : NULL;

    buffer->is_short = !data;
    if (!data) return false;
    buffer->data = data;
    buffer->capacity = capacity < INT32_MAX ? capacity : INT32_MAX;
    return true;
}

void wire_clear(struct wire_buffer *buffer)
{
    buffer->size = 0;
    buffer->is_short = false;
    if (buffer->capacity <= KEPT_BYTES_MAX) return;
    free(buffer->data);
    *buffer = (struct wire_buffer){0};
}

void wire_begin(struct wire_writer *out, enum wire_kind kind)
{
    const uint8_t header[WIRE_HEADER_BYTES] = {[WIRE_KIND_AT] = (uint8_t)kind};

    wire_clear(&out->bytes);
    wire_append(&out->bytes, header, sizeof header);
    out->pool_size = 0;
}

static inline void put_tagged(struct wire_writer *out, enum wire_tag tag, const void *payload,
                              size_t size)
{
    struct wire_buffer *buffer = &out->bytes;
    uint8_t *at;

    if (buffer->capacity - buffer->size <= size && !wire_grow(buffer, size + 1)) return;
    at = buffer->data + buffer->size;
    buffer->size += size + 1;
    at[0] = (uint8_t)tag;
    memcpy(at + 1, payload, size);
}

void put_tag(struct wire_writer *out, enum wire_tag tag)
{
    put_tagged(out, tag, "", 0);
}

void put_int(struct wire_writer *out, int64_t value)
{
    const int32_t small = (int32_t)value;

    if (small == value) put_tagged(out, TAG_INT32, &small, sizeof small);
    else put_tagged(out, TAG_INT64, &value, sizeof value);
}

void put_real(struct wire_writer *out, double value)
{
    put_tagged(out, TAG_REAL, &value, sizeof value);
}

static void put_sized(struct wire_writer *out, enum wire_tag tag, sdb_slice bytes)
{
    const uint32_t size = (uint32_t)bytes.size;

    put_tagged(out, tag, &size, sizeof size);
    wire_append(&out->bytes, bytes.data, bytes.size);
}

/* Returns whether the text is ASCII. */
static bool copy_ascii(char *to, const char *from, size_t size)
{
    uint64_t seen = 0, word;
    size_t i = 0;

    for (; i + sizeof word <= size; i += sizeof word) {
        memcpy(&word, from + i, sizeof word);
        memcpy(to + i, &word, sizeof word);
        seen |= word;
    }
    for (; i < size; i++) seen |= (uint8_t)(to[i] = from[i]);
    return !(seen & UINT64_C(0x8080808080808080));
}

void put_text(struct wire_writer *out, sdb_slice text)
{
    const uint8_t size = (uint8_t)text.size;

    if (text.size > WIRE_POOLED_MAX || text.size > WIRE_POOL_BYTES - out->pool_size ||
        !copy_ascii(out->pool + out->pool_size, text.data, text.size)) {
        put_sized(out, TAG_TEXT, text);
        return;
    }
    out->pool_size += size;
    put_tagged(out, TAG_POOLED, &size, sizeof size);
}

void put_blob(struct wire_writer *out, sdb_slice bytes)
{
    put_sized(out, TAG_BLOB, bytes);
}

void put_string(struct wire_writer *out, const char *text)
{
    if (text) put_text(out, (sdb_slice){text, strlen(text)});
    else put_tag(out, TAG_NULL);
}

void put_column(struct wire_writer *out, sdb_stmt *stmt, unsigned column)
{
    switch (sdb_stmt_type(stmt, column)) {
    case SDB_NULL: put_tag(out, TAG_NULL); break;
    case SDB_INTEGER: put_int(out, sdb_stmt_int(stmt, column)); break;
    case SDB_REAL: put_real(out, sdb_stmt_real(stmt, column)); break;
    case SDB_TEXT: put_text(out, sdb_stmt_text(stmt, column)); break;
    case SDB_BLOB: put_blob(out, sdb_stmt_text(stmt, column)); break;
    }
}

struct wire_reader wire_read(sdb_slice message)
{
    const uint8_t *start = message.data;

    if (message.size < WIRE_HEADER_BYTES) return (struct wire_reader){start, start};
    return (struct wire_reader){start + WIRE_HEADER_BYTES, start + message.size};
}

static inline bool take_raw(struct wire_reader *in, void *to, size_t size)
{
    if ((size_t)(in->end - in->at) < size) return false;
    memcpy(to, in->at, size);
    in->at += size;
    return true;
}

struct wire_value take_value(struct wire_reader *in)
{
    struct wire_value value = {.type = SDB_NULL};
    const int tag = in->at < in->end ? *in->at++ : TAG_NULL;
    const size_t terminator = tag == TAG_TEXT;
    uint32_t size;
    int32_t small;

    if (tag == TAG_INT32 && take_raw(in, &small, sizeof small)) {
        value.type = SDB_INTEGER;
        value.integer = small;
    } else if (tag == TAG_REAL && take_raw(in, &value.real, sizeof value.real)) {
        value.type = SDB_REAL;
    } else if (tag == TAG_INT64 && take_raw(in, &value.integer, sizeof value.integer)) {
        value.type = SDB_INTEGER;
    } else if ((tag == TAG_TEXT || tag == TAG_BLOB) && take_raw(in, &size, sizeof size) &&
               size + terminator <= (size_t)(in->end - in->at)) {
        value.type = tag == TAG_TEXT ? SDB_TEXT : SDB_BLOB;
        value.bytes = (sdb_slice){in->at, size};
        in->at += size + terminator;
    }
    return value;
}

uint64_t take_count(struct wire_reader *in)
{
    const struct wire_value value = take_value(in);

    return value.real > 0 && value.real < 0x1p63 ? (uint64_t)value.real : (uint64_t)value.integer;
}

const char *take_string(struct wire_reader *in)
{
    const struct wire_value value = take_value(in);

    return value.type == SDB_TEXT ? value.bytes.data : NULL;
}
