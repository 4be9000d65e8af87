/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_value.h: the binary encoding of JSON and BSON values, and how to read it.
 *
 * A value is a tag byte and a payload, and contains its own size. A `doc_ref` points to the tag.
 * NULL stands for a missing value. An array's payload is its values; an object's is a name before
 * each value, in the order in which they were written. docs/format/document.md has the details.
 *
 * Bytes from outside must pass sdb__doc_validate. The iterator never leaves its container even if
 * they have not, which lets a scan reject a document without validating all of it.
 *
 * doc_builder.h creates values, and doc_json.h converts them from and to text.
 */
#ifndef SDB_INDEX_DOCUMENT_DOC_VALUE_H
#define SDB_INDEX_DOCUMENT_DOC_VALUE_H

#include <stdbool.h>
#include <sdb/kv.h>

#include "engine/base/bytes.h"

enum {
    DOC_STACK_PER_LEVEL = 1408,      /* the most that a pass over a document or a query takes */
    DOC_DEPTH_MAX = 128,             /* of arrays and objects inside each other */
    DOC_SIZE_MAX = 16 * 1024 * 1024, /* of an encoded value */
    DOC_OID_SIZE = 12
};

typedef const uint8_t *doc_ref;

/* The numbers are BSON's. */
enum doc_type {
    DOC_MISSING = 0, DOC_DOUBLE = 1, DOC_STRING = 2, DOC_OBJECT = 3, DOC_ARRAY = 4, DOC_BINARY = 5,
    DOC_UNDEFINED = 6, DOC_OID = 7, DOC_BOOL = 8, DOC_DATE = 9, DOC_NULL = 10, DOC_REGEX = 11,
    DOC_CODE = 13, DOC_SYMBOL = 14, DOC_INT = 16, DOC_TIMESTAMP = 17, DOC_LONG = 18,
    DOC_DECIMAL = 19, DOC_MAX_KEY = 127, DOC_MIN_KEY = 255
};

enum doc_tag {
    TAG_SHORT_STRING = 0x00, /* plus a size up to 127 */
    TAG_SMALL_INT = 0x80,    /* plus a value up to 63 */
    TAG_NULL = 0xc0, TAG_FALSE, TAG_TRUE, TAG_UNDEFINED, TAG_MIN_KEY, TAG_MAX_KEY,
    TAG_INT8, TAG_INT16, TAG_INT24, TAG_INT32, TAG_LONG, TAG_DOUBLE, TAG_DATE, TAG_TIMESTAMP,
    TAG_OID, TAG_DECIMAL,
    /* A 1-byte payload size follows these tags, and a 4-byte size follows the tag plus one. */
    TAG_STRING = 0xe0, TAG_OBJECT = 0xe2, TAG_ARRAY = 0xe4, TAG_BINARY = 0xe6, TAG_REGEX = 0xe8,
    TAG_CODE = 0xea, TAG_SYMBOL = 0xec
};

enum { DOC_EMPTY_SIZE = 2 };   /* of an empty array or object */
enum { DOC_LONG_NAME = 0xff }; /* in place of a name's size: a 4-byte size follows */

/* By tag: the type, or DOC_MISSING if the tag is invalid; the size if it is fixed, else 0. */
extern const uint8_t sdb__doc_types[256], sdb__doc_sizes[256];
/* Constant values. */
extern const uint8_t sdb__doc_null[], sdb__doc_false[], sdb__doc_true[];
extern const uint8_t sdb__doc_empty_object[], sdb__doc_empty_array[];

static inline enum doc_type doc_type(doc_ref v)
{
    return v ? (enum doc_type)sdb__doc_types[*v] : DOC_MISSING;
}

static inline bool doc_is_object(doc_ref v) { return v && (*v & 0xfe) == TAG_OBJECT; }
static inline bool doc_is_array(doc_ref v) { return v && (*v & 0xfe) == TAG_ARRAY; }
static inline bool doc_is_string(doc_ref v) { return doc_type(v) == DOC_STRING; }
static inline bool doc_is_container(doc_ref v) { return doc_is_object(v) || doc_is_array(v); }

/* DOC_INT or DOC_LONG. */
static inline bool doc_is_integer(doc_ref v)
{
    return doc_type(v) == DOC_INT || doc_type(v) == DOC_LONG;
}

static inline bool doc_is_number(doc_ref v)
{
    return doc_is_integer(v) || doc_type(v) == DOC_DOUBLE || doc_type(v) == DOC_DECIMAL;
}

/* Missing, null or undefined. */
static inline bool doc_is_nullish(doc_ref v) { return !v || *v == TAG_NULL || *v == TAG_UNDEFINED; }

static inline doc_ref doc_of_bool(bool truth) { return truth ? sdb__doc_true : sdb__doc_false; }

/* The encoded size, with the tag. */
static inline size_t doc_size(doc_ref v)
{
    if (sdb__doc_sizes[*v]) return sdb__doc_sizes[*v];
    return *v & 1 ? 5 + (size_t)get_u32(v + 1) : 2 + (size_t)v[1];
}

/* The same for unchecked bytes: 0 unless a whole value lies between `v` and `end`. */
static inline size_t doc_size_within(doc_ref v, const uint8_t *end)
{
    size_t room = (size_t)(end - v), size;

    if (!room) return 0;
    size = sdb__doc_sizes[*v];
    if (!size) {
        if (!sdb__doc_types[*v] || room < (*v & 1 ? 5u : 2u)) return 0;
        size = doc_size(v);
    }
    return size <= room ? size : 0;
}

/* The bytes after the tag and size. For a string, its UTF-8 text, which has no terminator. */
static inline sdb_slice doc_payload(doc_ref v)
{
    if (*v < TAG_STRING) return (sdb_slice){v + 1, sdb__doc_sizes[*v] - 1u};
    return *v & 1 ? (sdb_slice){v + 5, get_u32(v + 1)} : (sdb_slice){v + 2, v[1]};
}

/* The value of a DOC_INT, DOC_LONG, DOC_DATE (milliseconds since 1970) or DOC_TIMESTAMP. */
static inline int64_t doc_integer(doc_ref v)
{
    switch (*v) {
    case TAG_INT8: return (int8_t)v[1];
    case TAG_INT16: return (int16_t)get_u16(v + 1);
    case TAG_INT24: return (int64_t)(int8_t)v[3] * 65536 + get_u16(v + 1);
    case TAG_INT32: return (int32_t)get_u32(v + 1);
    default: return *v < TAG_NULL ? *v - TAG_SMALL_INT : (int64_t)get_u64(v + 1);
    }
}

/* Any number, as the nearest double. */
double sdb__doc_double(doc_ref v);

/* Are the encodings the same? 1 and 1.0 are equal, but not identical. Neither may be missing. */
static inline bool doc_is_identical(doc_ref a, doc_ref b)
{
    return *a == *b && doc_size(a) == doc_size(b) && memcmp(a, b, doc_size(a)) == 0;
}

static inline bool slice_equals(sdb_slice a, sdb_slice b)
{
    return a.size == b.size && compare_bytes(a.data, a.size, b.data, b.size) == 0;
}

static inline sdb_slice slice_of(const char *text) { return (sdb_slice){text, strlen(text)}; }
static inline bool slice_is(sdb_slice s, const char *text)
{
    return s.size == strlen(text) && (!s.size || memcmp(s.data, text, s.size) == 0);
}

/* ---- arrays and objects ------------------------------------------------------------------- */

/* for (struct doc_iter it = doc_iterate(v); doc_next(&it);) use(it.name, it.value); */
struct doc_iter {
    const uint8_t *at, *end;
    bool has_names;
    sdb_slice name; /* in an object */
    doc_ref value;
};

/* A value that is no array or object has no elements. */
static inline struct doc_iter doc_iterate(doc_ref v)
{
    sdb_slice payload;

    if (!v || !doc_is_container(v)) return (struct doc_iter){.at = NULL};
    payload = doc_payload(v);
    return (struct doc_iter){.at = payload.data,
                             .end = (const uint8_t *)payload.data + payload.size,
                             .has_names = doc_is_object(v)};
}

/* Returns false at the end, and at a malformed element; `at` is then before `end`. */
static inline bool doc_next(struct doc_iter *it)
{
    const uint8_t *at = it->at;
    size_t size;

    if (at == it->end) return false;
    if (it->has_names) {
        size = *at++;
        if (size == DOC_LONG_NAME) {
            if (it->end - at < 4) return false;
            size = get_u32(at);
            at += 4;
        }
        if (size > (size_t)(it->end - at)) return false;
        it->name = (sdb_slice){at, size};
        at += size;
    }
    size = doc_size_within(at, it->end);
    if (!size) return false;
    it->value = at;
    it->at = at + size;
    return true;
}

/* The first field of that name. NULL if there is none, or `object` is no object. O(fields). */
doc_ref sdb__doc_field(doc_ref object, sdb_slice name);
static inline doc_ref doc_get(doc_ref object, const char *name)
{
    return sdb__doc_field(object, slice_of(name));
}
/* The element at `index`. NULL if there is none. O(index). */
doc_ref sdb__doc_element(doc_ref array, size_t index);
/* The number of elements or fields; 0 for other values. O(count). */
size_t sdb__doc_count(doc_ref container);

/* ---- whole values ------------------------------------------------------------------------- */

/*
 * SDB_OK if the bytes are exactly one well-formed value. SDB_LIMIT if it is nested deeper than
 * DOC_DEPTH_MAX or than the stack allows, otherwise SDB_CORRUPT.
 */
SDB_MUST_USE sdb_status sdb__doc_validate(const void *data, size_t size);
/* The same for a stored value, which only damage can have made deeper than DOC_DEPTH_MAX. */
SDB_MUST_USE sdb_status sdb__doc_validate_stored(const void *data, size_t size);

/*
 * BSON's total order. Types sort as MinKey, undefined and missing, null, numbers, strings, objects,
 * arrays, binary, ObjectId, booleans, dates, timestamps, regular expressions, code, MaxKey. Numbers
 * compare exactly across their types, with NaN first. The order of an object's fields matters.
 */
int sdb__doc_compare(doc_ref a, doc_ref b);
/* The position of a value's type in that order, from 1. */
unsigned sdb__doc_rank(doc_ref v);
/* The name that $type uses: "string", "long", "missing". */
const char *sdb__doc_type_name(enum doc_type type);

#endif
