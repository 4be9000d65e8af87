/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ordered.h: values as bytes that memcmp puts in the order of the values.
 *
 * Keys of several parts are these, one behind the other: no part's bytes begin another's, so the
 * first part that differs decides. Nothing < numbers < text < other bytes; integers and doubles are
 * one kind, compared exactly, and equal ones have equal bytes.
 *
 *     nothing  10
 *     number   20: zero. Else 20 + n, and w in n bytes, the highest first, where w is twice its
 *              whole part, and one more if a fraction follows: the bits of that double, 8 bytes.
 *              29: 2^63 and more, as the bits of the double. Below zero: the same of -x, with tag
 *              40 - tag and all bytes behind it turned over
 *     text     40, its bytes, with ff behind each 00, then 00 01; DECIMAL: those of decimal.h
 *     bytes    50, likewise
 *
 * (hexadecimal; but the tag below zero is 20 - n, and 17). Descending parts are all turned over.
 *
 * What is appended goes to a struct buffer; SDB_NOMEM leaves it as it was, or with less than a part
 * too many. What is read back is what orders a value: whether a number without a fraction was an
 * integer, and how a text was written that its collation has changed, is not in it.
 */
#ifndef SDB_ENGINE_BASE_ORDERED_H
#define SDB_ENGINE_BASE_ORDERED_H

#include <stdbool.h>

#include "engine/base/mem.h"

/* Which texts are the same, and how they are ordered. */
enum ordered_text {
    ORDERED_BYTES = 0, /* by their bytes */
    ORDERED_NOCASE,    /* A to Z as a to z */
    ORDERED_RTRIM,     /* without the blanks at their ends */
    ORDERED_DECIMAL,   /* as the numbers that they are (decimal.h), behind those that are none */
    ORDERED_INTERVAL,  /* SQL intervals by their length, with 30 days a month */
    ORDERED_TIMESTAMP, /* SQL timestamps, without the trailing zeros of a fraction */
    ORDERED_NESTED     /* SQL lists and structs, member by member */
};

/* How many bytes of a text count under ORDERED_TIMESTAMP. */
static inline size_t ordered_timestamp_size(const uint8_t *text, size_t size)
{
    const size_t point = sizeof "2024-01-31 23:59:00" - 1;

    if (size <= point || text[point] != '.') return size;
    while (text[size - 1] == '0') size--;
    return size == point + 1 ? point : size;
}

enum { ORDERED_INTERVAL_SIZE = 16 };

/* The key of an interval in its stored form: its microseconds plus 2^127, big-endian. */
void sdb__ordered_interval(const uint8_t *text, size_t size, uint8_t to[ORDERED_INTERVAL_SIZE]);

/* ORDERED_NESTED, in ordered_nested.c: compares two texts, or appends the key of one. */
int sdb__ordered_nested_compare(const uint8_t *a, size_t a_size, const uint8_t *b, size_t b_size);
SDB_MUST_USE sdb_status sdb__ordered_nested(const sdb_allocator *a, struct buffer *to,
                                            const uint8_t *text, size_t size);

enum { ORDERED_NUMBER_MOST = 17, ORDERED_TAG_TEXT = 0x40, ORDERED_TAG_BYTES = 0x50 };

SDB_MUST_USE sdb_status sdb__ordered_nothing(const sdb_allocator *a, struct buffer *to);
SDB_MUST_USE sdb_status sdb__ordered_int(const sdb_allocator *a, struct buffer *to, int64_t v);
/* NaN is nothing. */
SDB_MUST_USE sdb_status sdb__ordered_real(const sdb_allocator *a, struct buffer *to, double v);
SDB_MUST_USE sdb_status sdb__ordered_text(const sdb_allocator *a, struct buffer *to,
                                          const void *data, size_t size, enum ordered_text how);
SDB_MUST_USE sdb_status sdb__ordered_bytes(const sdb_allocator *a, struct buffer *to,
                                           const void *data, size_t size);
/* How many bytes the part has that begins at `at`; `turned`: it is in the other order. */
size_t sdb__ordered_size(const uint8_t *at, size_t size, bool turned);
enum ordered_kind {
    ORDERED_NOTHING, ORDERED_WHOLE, ORDERED_REAL, ORDERED_TEXT, ORDERED_OTHER,
    ORDERED_BAD /* it is none of these */
};
struct ordered_value {
    union {
        int64_t whole;
        double real;
        size_t size; /* of text and other bytes */
    };
    bool is_whole; /* of a number */
};
/* Reads a part of `size` bytes. Text and other bytes go to `to`, where there is room for `size`. */
enum ordered_kind sdb__ordered_read(const uint8_t *at, size_t size, bool turned, uint8_t *to,
                                    struct ordered_value *out);
/* Reads the number with which `size` bytes begin: how many it has. 0: they begin with none. */
size_t sdb__ordered_number(const uint8_t *at, size_t size, bool turned, struct ordered_value *out);
/* Has what stands from byte `from` on in the other order. */
void sdb__ordered_turn(struct buffer *buffer, size_t from);

#endif
