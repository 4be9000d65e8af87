/* SPDX-License-Identifier: Apache-2.0 */
/*
 * thrift.h: Thrift's compact protocol, in which Parquet stores its footer and page headers.
 *
 * The reader allocates nothing. It splits one struct into an array indexed by field id, and leaves
 * nested structs and lists as byte ranges that the caller opens if it needs them. A field that is
 * absent, or has another type than the caller expects, reads as missing.
 */
#ifndef SDB_ENGINE_FORMATS_PARQUET_THRIFT_H
#define SDB_ENGINE_FORMATS_PARQUET_THRIFT_H

#include <stdbool.h>

#include "engine/base/mem.h"

enum { THRIFT_DEPTH_MAX = 32 };

enum thrift_type {
    THRIFT_STOP, THRIFT_TRUE, THRIFT_FALSE, THRIFT_BYTE, THRIFT_I16, THRIFT_I32, THRIFT_I64,
    THRIFT_DOUBLE, THRIFT_BINARY, THRIFT_LIST, THRIFT_SET, THRIFT_MAP, THRIFT_STRUCT, THRIFT_UUID
};

struct thrift_field {
    uint8_t type; /* THRIFT_STOP: the field is absent */
    int64_t number;
    const uint8_t *from, *to; /* the contents of a binary; the encoding of a struct or list */
};

/* A list of structs. */
struct thrift_list {
    const uint8_t *at, *end;
    size_t count; /* at most the list's size in bytes */
};

static inline int64_t thrift_unzigzag(uint64_t n) { return (int64_t)(n >> 1 ^ (0 - (n & 1))); }
static inline uint64_t thrift_zigzag(int64_t n)
{
    return (uint64_t)n << 1 ^ (0 - (uint64_t)(n < 0));
}

static inline int64_t thrift_int(const struct thrift_field *field, int64_t if_missing)
{
    return field->type >= THRIFT_BYTE && field->type <= THRIFT_I64 ? field->number : if_missing;
}

/* Reads the struct at *at into fields[0] to fields[count - 1]. False: malformed or truncated. */
bool sdb__thrift_read(const uint8_t **at, const uint8_t *end, struct thrift_field *fields,
                      unsigned count);
/* The same for a field. False, and all fields absent, if it is not a struct. */
bool sdb__thrift_open(const struct thrift_field *field, struct thrift_field *fields,
                      unsigned count);
/* False if the field is neither a list of structs nor an empty list. */
bool sdb__thrift_open_list(const struct thrift_field *field, struct thrift_list *out);

/* ---- writing ------------------------------------------------------------------------------ */

/* Zero-initialize it and set `allocator`. The first failure stays in `status`. */
struct thrift_writer {
    const sdb_allocator *allocator;
    struct buffer bytes;
    sdb_status status;
    unsigned depth;
    uint8_t last_ids[THRIFT_DEPTH_MAX];
};

/* Field ids must increase within a struct. Id 0 writes a list element or the outermost struct. */
void sdb__thrift_put_int(struct thrift_writer *w, unsigned id, enum thrift_type type, int64_t n);
void sdb__thrift_put_bool(struct thrift_writer *w, unsigned id, bool value);
void sdb__thrift_put_binary(struct thrift_writer *w, unsigned id, const void *data, size_t size);
void sdb__thrift_put_list(struct thrift_writer *w, unsigned id, enum thrift_type type,
                          size_t count);
void sdb__thrift_begin(struct thrift_writer *w, unsigned id);
void sdb__thrift_end(struct thrift_writer *w);
/* Appends bytes that are already encoded. */
void sdb__thrift_put_raw(struct thrift_writer *w, const void *data, size_t size);

#endif
