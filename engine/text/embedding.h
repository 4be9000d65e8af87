/* SPDX-License-Identifier: Apache-2.0 */
/*
 * embedding.h: vectors of numbers as SQL values: blobs, JSON text, and the names of column types.
 *
 * A blob of even size is an array of 32-bit floats. In any other, the last byte names the format
 * (docs/format/vector.md). Bad input is SDB_INVALID, with a message. Results lie in the arena, or
 * point into the input.
 */
#ifndef SDB_ENGINE_TEXT_EMBEDDING_H
#define SDB_ENGINE_TEXT_EMBEDDING_H

#include "engine/value/value.h"

enum { EMBEDDING_DIMENSIONS_MAX = 16000 };

/* These numbers are stored. Those up to 6 are libSQL's. */
enum embedding_format {
    EMBEDDING_FLOAT32 = 1,
    EMBEDDING_FLOAT64 = 2,
    EMBEDDING_BIT = 3,    /* as a number, a bit is 1 or -1 */
    EMBEDDING_FLOAT8 = 4, /* bytes with a common scale and offset */
    EMBEDDING_FLOAT16 = 5,
    EMBEDDING_BFLOAT16 = 6,
    EMBEDDING_INT8 = 16
};

struct embedding {
    const uint8_t *data; /* little-endian and unaligned; NULL where this only describes a type */
    uint32_t dimensions; /* 1 to EMBEDDING_DIMENSIONS_MAX */
    enum embedding_format format;
};

/* Parses a column type such as VECTOR(384). False: it is not one, or has no valid size. */
bool sdb__embedding_find_type(const char *name, struct embedding *out_type);
/*
 * The same for the types that are checked outside STRICT tables too. FLOAT8(n), and BIT(n) up to
 * 64, are not: schemas from PostgreSQL and MySQL use them for numbers.
 */
bool sdb__embedding_find_checked_type(const char *name, struct embedding *out_type);
/* Whether such a type occurs anywhere in SQL text, which is not parsed. */
bool sdb__embedding_mentions_checked_type(const char *text);
/* Finds a format by a name such as "float16". */
bool sdb__embedding_find_format(const char *name, size_t size, enum embedding_format *out);
const char *sdb__embedding_format_name(enum embedding_format format);

/* Interprets a blob, a JSON array or a string of bits. A blob's elements are not checked. */
SDB_MUST_USE sdb_status sdb__embedding_read(const struct value *value, struct arena *arena,
                                            struct embedding *out);
/* Interprets bytes that are only the elements, in a known format. */
SDB_MUST_USE sdb_status sdb__embedding_read_raw(sdb_slice bytes, enum embedding_format format,
                                                struct embedding *out);
/* Refuses NaN, infinity, and numbers beyond the range of a 32-bit float. */
SDB_MUST_USE sdb_status sdb__embedding_check(const struct embedding *vector);
SDB_MUST_USE sdb_status sdb__embedding_check_size(const struct embedding *vector,
                                                  uint32_t dimensions);
/* The JSON of a blob in a column. SDB_INVALID unless `declared` is a vector type that it fits. */
SDB_MUST_USE sdb_status sdb__embedding_column_json(const char *declared, sdb_slice blob,
                                                   struct arena *arena, struct value *out);

double sdb__embedding_at(const struct embedding *vector, uint32_t index);
/* Copies `count` elements, from number `first` on. */
void sdb__embedding_floats(const struct embedding *vector, uint32_t first, uint32_t count,
                           float *out);

/* Checks the elements and returns a blob. Floats are rounded; integers and bits must be exact. */
SDB_MUST_USE sdb_status sdb__embedding_write(const struct embedding *vector,
                                             enum embedding_format format, struct arena *arena,
                                             struct value *out);
/* A blob of the elements as they are, unchecked. Their format is neither bits nor FLOAT8. */
SDB_MUST_USE sdb_status sdb__embedding_tag(const struct embedding *vector, struct arena *arena,
                                           struct value *out);
/* The same as sdb__embedding_write for an array of numbers. */
SDB_MUST_USE sdb_status sdb__embedding_write_numbers(const double *numbers, uint32_t count,
                                                     enum embedding_format format,
                                                     struct arena *arena, struct value *out);
/* Converts a value in place. NULL stays. type->dimensions may be 0, for any size. */
SDB_MUST_USE sdb_status sdb__embedding_cast(const struct embedding *type, struct arena *arena,
                                            struct value *value);
/* A JSON array that reads back as the same elements. */
SDB_MUST_USE sdb_status sdb__embedding_to_json(const struct embedding *vector, struct arena *arena,
                                               struct value *out);

#endif
