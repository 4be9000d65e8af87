/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tuple.c: the public tuple codec (sdb/tuple.h).
 *
 * A field is encoded as SQL encodes a column of an index key (engine/base/ordered.h). This file
 * adds what outside input needs: it accepts only canonical bytes, and reads the direction of a
 * field from the high bit of its tag. Each call checks all of its input before it writes anything.
 */
#include <sdb/tuple.h>

#include <assert.h>
#include <math.h>

#include "engine/base/ordered.h"
#include "engine/base/status.h"
#include "engine/text/utf8.h"

enum { DESCENDING_BIT = 0x80, AFTER_ESCAPED_ZERO = 0xff, AFTER_FINAL_ZERO = 0x01 };

static bool is_string(const sdb_tuple_field *field)
{
    return field->type == SDB_TUPLE_TEXT || field->type == SDB_TUPLE_BYTES;
}

/*
 * Writes a valid field and returns its size. The caller provides the room: the exact size of text
 * or bytes, and otherwise ORDERED_NUMBER_MOST. So the buffer never grows, and needs no allocator.
 */
static size_t put_field(const sdb_tuple_field *field, void *to)
{
    struct buffer out = {.data = to, .capacity = SIZE_MAX};
    const sdb_slice bytes = field->bytes;
    sdb_status status;

    switch (field->type) {
    case SDB_TUPLE_INTEGER: status = sdb__ordered_int(NULL, &out, field->integer); break;
    case SDB_TUPLE_REAL: status = sdb__ordered_real(NULL, &out, field->real); break;
    case SDB_TUPLE_TEXT:
        status = sdb__ordered_text(NULL, &out, bytes.data, bytes.size, ORDERED_BYTES);
        break;
    case SDB_TUPLE_BYTES: status = sdb__ordered_bytes(NULL, &out, bytes.data, bytes.size); break;
    default: status = sdb__ordered_nothing(NULL, &out); break;
    }
    assert(status == SDB_OK && !(*out.data & DESCENDING_BIT));
    (void)status;
    if (field->descending) sdb__ordered_turn(&out, 0);
    return out.size;
}

static sdb_status fail_too_large(void)
{
    return FAIL(SDB_LIMIT, "a tuple may have at most %u bytes", SDB_KEY_MAX);
}

/* Validates a field, and adds its encoded size to *total. `number` counts from 1. */
static sdb_status measure_field(const sdb_tuple_field *field, size_t number, size_t *total)
{
    uint8_t scratch[ORDERED_NUMBER_MOST];

    if ((unsigned)field->type > SDB_TUPLE_BYTES)
        return FAIL(SDB_INVALID, "tuple field %zu has the unknown type %d", number,
                    (int)field->type);
    if (field->type == SDB_TUPLE_REAL && isnan(field->real))
        return FAIL(SDB_INVALID, "tuple field %zu is NaN, which has no order", number);
    if (is_string(field)) {
        const uint8_t *data = field->bytes.data;
        const size_t size = field->bytes.size;

        if (size > SDB_KEY_MAX) return fail_too_large();
        if (size && !data)
            return FAIL(SDB_INVALID, "tuple field %zu has a size but no data", number);
        if (field->type == SDB_TUPLE_TEXT && !utf8_is_valid(data, size))
            return FAIL(SDB_INVALID, "tuple field %zu is not valid UTF-8; encode it as bytes",
                        number);
        *total += size + 3;
        for (size_t i = 0; i < size; i++) *total += data[i] == 0;
    } else {
        *total += put_field(field, scratch);
    }
    return *total > SDB_KEY_MAX ? fail_too_large() : SDB_OK;
}

sdb_status sdb_tuple_encode(const sdb_tuple_field *fields, size_t count, void *buffer,
                            size_t capacity, size_t *out_size)
{
    uint8_t number[ORDERED_NUMBER_MOST], *to = buffer;
    size_t total = 0;

    if (!out_size || (count && !fields))
        return FAIL(SDB_INVALID, "sdb_tuple_encode: fields or out_size is NULL");
    for (size_t i = 0; i < count; i++) TRY(measure_field(&fields[i], i + 1, &total));
    if (buffer && total > capacity)
        return FAIL(SDB_LIMIT, "the tuple needs %zu bytes, but the buffer has %zu", total,
                    capacity);
    for (size_t i = 0; buffer && i < count; i++) {
        const size_t size = put_field(&fields[i], is_string(&fields[i]) ? to : number);

        if (!is_string(&fields[i])) memcpy(to, number, size);
        to += size;
    }
    assert(!buffer || to == (uint8_t *)buffer + total);
    *out_size = total;
    return SDB_OK;
}

/* Returns the encoded size of the text or bytes at `at`, or 0 if they are malformed. */
static size_t scan_escaped(const uint8_t *at, size_t size, const sdb_tuple_field *field)
{
    const uint8_t flip = field->descending ? 0xff : 0;
    struct utf8_checker checker = {0};

    for (size_t i = 1; i + 1 < size; i++) {
        const uint8_t byte = at[i] ^ flip;

        /* The final zero is checked too, which detects a truncated character. */
        if (field->type == SDB_TUPLE_TEXT && !utf8_check(&checker, &byte, 1)) return 0;
        if (byte) continue;
        i++;
        if ((at[i] ^ flip) == AFTER_FINAL_ZERO) return i + 1;
        if ((at[i] ^ flip) != AFTER_ESCAPED_ZERO) return 0;
    }
    return 0;
}

/*
 * Reads the field at `at`, except for the content of text and bytes. Returns its encoded size, or 0
 * if it is malformed. NULL and numbers are canonical if encoding them again gives the same bytes.
 */
static size_t scan_field(const uint8_t *at, size_t size, sdb_tuple_field *field)
{
    const bool descending = *at & DESCENDING_BIT;
    const uint8_t tag = descending ? (uint8_t)~*at : *at;
    uint8_t canonical[ORDERED_NUMBER_MOST];
    struct ordered_value value;
    size_t used;

    *field = (sdb_tuple_field){.type = SDB_TUPLE_NULL, .descending = descending};
    if (tag == ORDERED_TAG_TEXT || tag == ORDERED_TAG_BYTES) {
        field->type = tag == ORDERED_TAG_TEXT ? SDB_TUPLE_TEXT : SDB_TUPLE_BYTES;
        return scan_escaped(at, size, field);
    }
    if (sdb__ordered_number(at, size, descending, &value)) {
        if (value.is_whole || value.real == -0x1p63) { /* INT64_MIN is stored as a real */
            field->type = SDB_TUPLE_INTEGER;
            field->integer = value.is_whole ? value.whole : INT64_MIN;
        } else {
            field->type = SDB_TUPLE_REAL;
            field->real = value.real;
        }
    }
    used = put_field(field, canonical);
    return used <= size && memcmp(at, canonical, used) == 0 ? used : 0;
}

static sdb_status count_fields(const uint8_t *key, size_t size, size_t *out_count)
{
    sdb_tuple_field field;

    if (size > SDB_KEY_MAX) return fail_too_large();
    *out_count = 0;
    for (size_t at = 0; at < size; ++*out_count) {
        const size_t used = scan_field(key + at, size - at, &field);

        if (!used)
            return FAIL(SDB_INVALID, "not a tuple: field %zu, at offset %zu, is malformed",
                        *out_count + 1, at);
        at += used;
    }
    return SDB_OK;
}

sdb_status sdb_tuple_decode(sdb_slice key, void *buffer, sdb_tuple_field *out_fields,
                            size_t max_fields, size_t *out_count)
{
    const uint8_t *data = key.data;
    uint8_t *to = buffer;
    size_t count = 0;

    if (!out_count || (key.size && (!data || (out_fields && !buffer))))
        return FAIL(SDB_INVALID, "sdb_tuple_decode: key.data, buffer or out_count is NULL");
    TRY(count_fields(data, key.size, &count));
    if (out_fields && count > max_fields)
        return FAIL(SDB_LIMIT, "the tuple has %zu fields, but there is room for %zu", count,
                    max_fields);
    for (size_t i = 0, at = 0; out_fields && i < count; i++) {
        sdb_tuple_field *field = &out_fields[i];
        const size_t used = scan_field(data + at, key.size - at, field);
        struct ordered_value value = {.size = 0};

        assert(used);
        if (is_string(field)) {
            sdb__ordered_read(data + at, used, field->descending, to, &value);
            field->bytes = (sdb_slice){to, value.size};
            to += value.size;
        }
        at += used;
    }
    *out_count = count;
    return SDB_OK;
}
