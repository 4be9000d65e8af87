/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/tuple.h: keys of several typed fields, encoded so that memcmp order is the tuple order.
 *
 *     sdb_tuple_field fields[] = {
 *         {.type = SDB_TUPLE_TEXT, .bytes = {"ada", 3}},
 *         {.type = SDB_TUPLE_INTEGER, .descending = true, .integer = 1815}};
 *     unsigned char buffer[64];
 *     sdb_slice key = {buffer, 0};
 *     sdb_status status = sdb_tuple_encode(fields, 2, buffer, sizeof buffer, &key.size);
 *
 * Order. The first field that differs decides, and a tuple precedes the tuples that extend it.
 * Ascending fields sort as NULL < numbers < text < bytes. Text and bytes compare bytewise.
 * Descending fields sort in the reverse order, and after all ascending ones.
 *
 * Numbers. Integers and reals are compared exactly, by value, and equal numbers have the same
 * encoding. So 1.0 and 1 are one key, as are -0.0 and 0. A whole number in the range of int64_t
 * decodes as SDB_TUPLE_INTEGER. Infinities are allowed, and NaN is not.
 *
 * Ranges. An encoded tuple is the concatenation of its encoded fields. As sdb_range.prefix, it
 * selects exactly the tuples that start with those fields: ("a") matches ("a") and ("a", 1), but
 * neither ("ab") nor ("a\0"). With the byte 0xff appended, it is an upper bound for them.
 *
 * The encoding is stable (docs/format/tuple.md). The functions need no database, allocate nothing
 * and may be called from any thread.
 */
#ifndef SDB_TUPLE_H
#define SDB_TUPLE_H

#include <stdbool.h>
#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef enum sdb_tuple_type {
    SDB_TUPLE_NULL,
    SDB_TUPLE_INTEGER,
    SDB_TUPLE_REAL,
    SDB_TUPLE_TEXT, /* UTF-8, which may contain NUL */
    SDB_TUPLE_BYTES
} sdb_tuple_type;

/* One field. Of the last three members, only the one for `type` is used. */
typedef struct sdb_tuple_field {
    sdb_tuple_type type;
    bool descending;
    int64_t integer;
    double real;
    sdb_slice bytes; /* of SDB_TUPLE_TEXT and SDB_TUPLE_BYTES */
} sdb_tuple_field;

/*
 * Encodes `count` fields into `buffer`, which has room for `capacity` bytes and must not overlap
 * them, and sets *out_size. If `buffer` is NULL, it only checks the fields and sets *out_size.
 * NULL takes 1 byte, an integer at most 9 and a real at most 16. Text and bytes take their size
 * plus 3, and 1 more for each zero byte.
 *
 * SDB_INVALID: a field is NaN, is text that is not UTF-8, or has an unknown type.
 * SDB_LIMIT: the result is larger than `capacity` or SDB_KEY_MAX.
 */
SDB_API SDB_MUST_USE sdb_status sdb_tuple_encode(const sdb_tuple_field *fields, size_t count,
                                                 void *buffer, size_t capacity, size_t *out_size);

/*
 * Decodes `key` into `out_fields`, which has room for `max_fields`, and sets *out_count. Text and
 * bytes are copied to `buffer`, without a terminating NUL, and the fields point there. `buffer`
 * must have room for key.size bytes and must not overlap the key. If `out_fields` is NULL, it only
 * checks the key and sets *out_count; `buffer` may then be NULL too.
 *
 * SDB_INVALID: sdb_tuple_encode() does not produce these bytes. The message gives the offset.
 * SDB_LIMIT: the key has more than `max_fields` fields, or more than SDB_KEY_MAX bytes.
 */
SDB_API SDB_MUST_USE sdb_status sdb_tuple_decode(sdb_slice key, void *buffer,
                                                 sdb_tuple_field *out_fields, size_t max_fields,
                                                 size_t *out_count);

#ifdef __cplusplus
}
#endif
#endif
