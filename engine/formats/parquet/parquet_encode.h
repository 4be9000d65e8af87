/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_encode.h: encoders for levels and for raw values (parquet_convert.h). All append. */
#ifndef SDB_ENGINE_FORMATS_PARQUET_PARQUET_ENCODE_H
#define SDB_ENGINE_FORMATS_PARQUET_PARQUET_ENCODE_H

#include "engine/formats/parquet/parquet_file.h"

/* The hybrid of run-length encoding and bit-packing. `has_size`: a 4-byte size comes first. */
SDB_MUST_USE sdb_status sdb__parquet_encode_rle(const sdb_allocator *a, struct buffer *to,
                                                const uint32_t *values, size_t count,
                                                unsigned width, bool has_size);

/* Any encoding that applies to the type, other than a dictionary's. */
SDB_MUST_USE sdb_status sdb__parquet_encode(const sdb_allocator *a, struct buffer *to,
                                            const struct parquet_type *type,
                                            enum parquet_encoding encoding,
                                            const struct value *values, size_t count);

/* The bytes of a value in PLAIN, with a boolean rounded up to one. */
static inline size_t plain_size(const struct parquet_type *type, const struct value *v)
{
    return type->physical == PHYSICAL_BYTE_ARRAY ? 4 + (size_t)v->size
           : type->width                         ? type->width
                                                 : 1;
}

#endif
