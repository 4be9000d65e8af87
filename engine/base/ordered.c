/* SPDX-License-Identifier: Apache-2.0 */
/* ordered.c */
#include "engine/base/ordered.h"

#include <math.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/decimal.h"
#include "engine/base/status.h"

enum {
    TAG_NOTHING = 0x10,
    TAG_ZERO = 0x20,
    TAG_HUGE = 0x29,
    TAG_TEXT = ORDERED_TAG_TEXT,
    TAG_BYTES = ORDERED_TAG_BYTES
};

/* Appends a number's bytes: tag, w, and what follows. */
static sdb_status add_number(const sdb_allocator *a, struct buffer *to, bool negative, uint8_t tag,
                             const uint8_t *rest, size_t size)
{
    uint8_t bytes[ORDERED_NUMBER_MOST];

    bytes[0] = negative ? (uint8_t)(2 * TAG_ZERO - tag) : tag;
    for (size_t i = 0; i < size; i++) bytes[i + 1] = negative ? (uint8_t)~rest[i] : rest[i];
    return sdb__buffer_append(a, to, bytes, size + 1);
}

static void put_bits(uint8_t to[8], double v)
{
    uint64_t bits;

    memcpy(&bits, &v, sizeof bits);
    bits = htobe64(bits);
    memcpy(to, &bits, sizeof bits);
}

/* `whole` < 2^63; fraction 0: none. */
static sdb_status add_parts(const sdb_allocator *a, struct buffer *to, bool negative,
                            uint64_t whole, double fraction)
{
    uint64_t w = whole * 2 + (fraction != 0), big = htobe64(w);
    unsigned size = w ? (unsigned)(71 - __builtin_clzll(w)) / 8 : 0;
    uint8_t rest[16];

    memcpy(rest, (const uint8_t *)&big + 8 - size, size);
    if (fraction != 0) put_bits(rest + size, fraction);
    return add_number(a, to, negative, (uint8_t)(TAG_ZERO + size), rest,
                      size + (fraction != 0 ? 8u : 0u));
}

sdb_status sdb__ordered_nothing(const sdb_allocator *a, struct buffer *to)
{
    const uint8_t tag = TAG_NOTHING;

    return sdb__buffer_append(a, to, &tag, 1);
}

sdb_status sdb__ordered_int(const sdb_allocator *a, struct buffer *to, int64_t v)
{
    if (v == INT64_MIN) return sdb__ordered_real(a, to, (double)v);
    return add_parts(a, to, v < 0, (uint64_t)(v < 0 ? -v : v), 0);
}

sdb_status sdb__ordered_real(const sdb_allocator *a, struct buffer *to, double v)
{
    double size = fabs(v), whole;
    uint8_t rest[8];

    if (isnan(v)) return sdb__ordered_nothing(a, to);
    if (size >= 0x1p63) {
        put_bits(rest, size);
        return add_number(a, to, v < 0, TAG_HUGE, rest, sizeof rest);
    }
    whole = floor(size);
    return add_parts(a, to, v < 0, (uint64_t)whole, size - whole);
}

/* Copies bytes so that their end can be seen. */
static size_t escape(uint8_t *to, const uint8_t *data, size_t size, enum ordered_text how)
{
    size_t at = 0;

    for (size_t i = 0; i < size; i++) {
        uint8_t c = data[i];

        if (how == ORDERED_NOCASE && c >= 'A' && c <= 'Z') c = (uint8_t)(c - 'A' + 'a');
        to[at++] = c;
        if (!c) to[at++] = 0xff;
    }
    to[at++] = 0;
    to[at++] = 1;
    return at;
}

static sdb_status add_bytes(const sdb_allocator *a, struct buffer *to, uint8_t tag,
                            const uint8_t *data, size_t size, enum ordered_text how)
{
    size_t zeros = 0;

    for (const uint8_t *at = data, *end = data + size;
         at < end && (at = memchr(at, 0, (size_t)(end - at))) != NULL; at++)
        zeros++;
    TRY(sdb__buffer_reserve(a, to, to->size + size + zeros + 3));
    to->data[to->size++] = tag;
    to->size += escape(to->data + to->size, data, size, how);
    return SDB_OK;
}

sdb_status sdb__ordered_text(const sdb_allocator *a, struct buffer *to, const void *data,
                             size_t size, enum ordered_text how)
{
    const uint8_t *text = data;
    uint8_t key[DECIMAL_KEY];
    struct decimal d;

    if (how == ORDERED_DECIMAL && sdb__decimal_read(data, size, &d)) {
        size = sdb__decimal_key(&d, key);
        text = key;
    }
    while (how == ORDERED_RTRIM && size && text[size - 1] == ' ') size--;
    return add_bytes(a, to, TAG_TEXT, text, size, how);
}

sdb_status sdb__ordered_bytes(const sdb_allocator *a, struct buffer *to, const void *data,
                              size_t size)
{
    return add_bytes(a, to, TAG_BYTES, data, size, ORDERED_BYTES);
}

void sdb__ordered_turn(struct buffer *buffer, size_t from)
{
    for (size_t i = from; i < buffer->size; i++) buffer->data[i] = (uint8_t)~buffer->data[i];
}

size_t sdb__ordered_size(const uint8_t *at, size_t size, bool turned)
{
    uint8_t turn = turned ? 0xff : 0, tag = size ? at[0] ^ turn : TAG_NOTHING;
    size_t part = 1;

    if (tag >= TAG_TEXT) { /* up to 00 01 */
        while (part + 1 < size && ((at[part] ^ turn) != 0 || (at[part + 1] ^ turn) != 1))
            part += (at[part] ^ turn) == 0 ? 2 : 1;
        part += 2;
    } else if (tag > TAG_NOTHING && tag != TAG_ZERO) {
        size_t bytes = (size_t)(tag > TAG_ZERO ? tag - TAG_ZERO : TAG_ZERO - tag);

        if (tag < TAG_ZERO) turn ^= 0xff;
        if (bytes == TAG_HUGE - TAG_ZERO)
            part += 8;
        else if (bytes < size) /* an odd number: a fraction follows */
            part += bytes + ((at[bytes] ^ turn) & 1 ? 8 : 0);
    }
    return part < size ? part : size;
}

bool sdb__ordered_is_number(const uint8_t *at, size_t size, bool turned)
{
    return size && (at[0] ^ (turned ? 0xff : 0)) < TAG_TEXT;
}

static double get_bits(const uint8_t *at, uint8_t turn)
{
    uint64_t bits;
    double v;

    memcpy(&bits, at, sizeof bits);
    bits = be64toh(turn ? ~bits : bits);
    memcpy(&v, &bits, sizeof v);
    return v;
}

static enum ordered_kind read_number(const uint8_t *at, size_t size, uint8_t tag, uint8_t turn,
                                     struct ordered_value *out)
{
    bool negative = tag < TAG_ZERO;
    size_t bytes = (size_t)(negative ? TAG_ZERO - tag : tag - TAG_ZERO);
    double real = 0;
    uint64_t w = 0;

    if (negative) turn ^= 0xff;
    if (bytes == TAG_HUGE - TAG_ZERO) {
        if (size != 9) return ORDERED_BAD;
        real = get_bits(at + 1, turn);
    } else {
        if (bytes > 8 || size <= bytes) return ORDERED_BAD;
        for (size_t i = 1; i <= bytes; i++) w = w << 8 | (uint8_t)(at[i] ^ turn);
        out->whole = (int64_t)(w >> 1);
        if (negative) out->whole = -out->whole;
        if (!(w & 1)) return size == bytes + 1 ? ORDERED_WHOLE : ORDERED_BAD;
        if (size != bytes + 9) return ORDERED_BAD;
        real = (double)(w >> 1) + get_bits(at + 1 + bytes, turn);
    }
    out->real = negative ? -real : real;
    return ORDERED_REAL;
}

enum ordered_kind sdb__ordered_read(const uint8_t *at, size_t size, bool turned, uint8_t *to,
                                    struct ordered_value *out)
{
    uint8_t turn = turned ? 0xff : 0, tag = size ? at[0] ^ turn : 0;

    if (tag == TAG_NOTHING) return ORDERED_NOTHING;
    if (tag > TAG_NOTHING && tag <= TAG_HUGE) return read_number(at, size, tag, turn, out);
    if ((tag != TAG_TEXT && tag != TAG_BYTES) || size < 3) return ORDERED_BAD;
    out->size = 0;
    for (size_t i = 1; i < size - 2; i++) {
        to[out->size++] = at[i] ^ turn;
        if ((at[i] ^ turn) == 0) i++; /* ff */
    }
    return tag == TAG_TEXT ? ORDERED_TEXT : ORDERED_OTHER;
}
