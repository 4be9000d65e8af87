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

static uint64_t bits_of(double v)
{
    uint64_t bits;

    memcpy(&bits, &v, sizeof bits);
    return bits;
}

static void put_big(uint8_t to[8], uint64_t word)
{
    word = htobe64(word);
    memcpy(to, &word, sizeof word);
}

/* Appends a number: its tag, the last `size` bytes of w, and `bits` of a double unless 0. */
static inline sdb_status add_number(const sdb_allocator *a, struct buffer *to, bool negative,
                                    unsigned tag, uint64_t w, unsigned size, uint64_t bits)
{
    const uint64_t turn = negative ? UINT64_MAX : 0;
    uint8_t *at;

    TRY(sdb__buffer_reserve(a, to, to->size + ORDERED_NUMBER_MOST));
    at = to->data + to->size;
    to->size += 1 + size + (bits ? sizeof bits : 0);
    *at = (uint8_t)(negative ? 2 * TAG_ZERO - tag : tag);
    put_big(at + 1, (w ^ turn) << (64 - 8 * size) % 64);
    if (bits) put_big(at + 1 + size, bits ^ turn);
    return SDB_OK;
}

/* `whole` < 2^63; fraction 0: none. */
static inline sdb_status add_parts(const sdb_allocator *a, struct buffer *to, bool negative,
                                   uint64_t whole, double fraction)
{
    uint64_t w = whole * 2 + (fraction != 0);
    unsigned size = w ? (unsigned)(71 - __builtin_clzll(w)) / 8 : 0;

    return add_number(a, to, negative, TAG_ZERO + size, w, size,
                      fraction != 0 ? bits_of(fraction) : 0);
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
    double size = fabs(v);
    int64_t whole;

    if (isnan(v)) return sdb__ordered_nothing(a, to);
    if (size >= 0x1p63) return add_number(a, to, v < 0, TAG_HUGE, 0, 0, bits_of(size));
    whole = (int64_t)size;
    return add_parts(a, to, v < 0, (uint64_t)whole, size - (double)whole);
}

/* Copies bytes so that none of them looks like their end. */
static size_t escape(uint8_t *to, const uint8_t *data, size_t size, enum ordered_text how)
{
    uint8_t mask = 0xff;
    size_t at = 0;

    for (size_t i = 0; i < size; i++) {
        uint8_t c = data[i] & mask;

        if (how == ORDERED_NOCASE && c >= 'A' && c <= 'Z') c = (uint8_t)(c - 'A' + 'a');
        to[at++] = c;
        if (c) continue;
        to[at++] = 0xff;
        if (how == ORDERED_NOCASE) mask = 0; /* every byte after a NUL counts as NUL */
    }
    return at;
}

static sdb_status add_bytes(const sdb_allocator *a, struct buffer *to, uint8_t tag,
                            const uint8_t *data, size_t size, enum ordered_text how)
{
    bool is_plain = size && how != ORDERED_NOCASE && !memchr(data, 0, size);
    uint8_t *at;

    TRY(sdb__buffer_reserve(a, to, to->size + (is_plain ? size : 2 * size) + 3));
    at = to->data + to->size;
    *at++ = tag;
    if (is_plain) memcpy(at, data, size);
    at += is_plain ? size : escape(at, data, size, how);
    *at++ = 0;
    *at++ = 1;
    to->size = (size_t)(at - to->data);
    return SDB_OK;
}

void sdb__ordered_interval(const uint8_t *text, size_t size, uint8_t to[ORDERED_INTERVAL_SIZE])
{
    __extension__ unsigned __int128 total = (unsigned __int128)1 << 127, term = 0;
    uint64_t field = 0, unit = 1000000;
    bool is_negative = false, in_fraction = false;

    for (size_t i = 0; i <= size; i++) {
        const int c = i < size ? text[i] : 0;

        if (c >= '0' && c <= '9') {
            field = 10 * field + (uint64_t)(c - '0');
            if (in_fraction) {
                term *= 10;
                unit /= 10;
            }
        } else if (c == ':') {
            term = 60 * (term + field);
            field = 0;
        } else if (!c || c == 'y' || c == 'm' || c == 'd') { /* the y of "day" adds 0 */
            term = (term + field) * unit;
            if (c) term *= UINT64_C(86400) * (c == 'y' ? 360 : c == 'm' ? 30 : 1);
            total += is_negative ? -term : term;
            term = field = 0;
            is_negative = false;
        }
        is_negative |= c == '-';
        in_fraction |= c == '.';
    }
    for (int i = ORDERED_INTERVAL_SIZE; i--; total >>= 8) to[i] = (uint8_t)total;
}

sdb_status sdb__ordered_text(const sdb_allocator *a, struct buffer *to, const void *data,
                             size_t size, enum ordered_text how)
{
    const uint8_t *text = data;
    uint8_t key[DECIMAL_KEY];
    struct decimal d;

    if (how == ORDERED_NESTED) return sdb__ordered_nested(a, to, text, size);
    if (how == ORDERED_DECIMAL && sdb__decimal_read(data, size, &d)) {
        size = sdb__decimal_key(&d, key);
        text = key;
    } else if (how == ORDERED_INTERVAL) {
        sdb__ordered_interval(text, size, key);
        size = ORDERED_INTERVAL_SIZE;
        text = key;
    }
    if (how == ORDERED_TIMESTAMP) size = ordered_timestamp_size(text, size);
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

static double get_bits(const uint8_t *at, uint8_t turn)
{
    uint64_t bits;
    double v;

    memcpy(&bits, at, sizeof bits);
    bits = be64toh(turn ? ~bits : bits);
    memcpy(&v, &bits, sizeof v);
    return v;
}

size_t sdb__ordered_number(const uint8_t *at, size_t size, bool turned, struct ordered_value *out)
{
    const uint8_t tag = size ? at[0] ^ (turned ? 0xff : 0) : 0;
    const bool negative = tag < TAG_ZERO;
    const uint8_t turn = turned != negative ? 0xff : 0;
    size_t bytes = (size_t)(negative ? TAG_ZERO - tag : tag - TAG_ZERO);
    uint64_t w = 0;

    if (bytes == TAG_HUGE - TAG_ZERO) { /* as if all of it were a fraction */
        bytes = 0;
        w = 1;
    }
    if (bytes > 8 || size <= bytes) return 0;
    for (size_t i = 1; i <= bytes; i++) w = w << 8 | (uint8_t)(at[i] ^ turn);
    out->is_whole = !(w & 1);
    out->whole = (int64_t)(w >> 1);
    if (out->is_whole) {
        if (negative) out->whole = -out->whole;
        return 1 + bytes;
    }
    if (size < bytes + 9) return 0;
    out->real = (double)out->whole + get_bits(at + 1 + bytes, turn);
    if (negative) out->real = -out->real;
    return bytes + 9;
}

enum ordered_kind sdb__ordered_read(const uint8_t *at, size_t size, bool turned, uint8_t *to,
                                    struct ordered_value *out)
{
    uint8_t turn = turned ? 0xff : 0, tag = size ? at[0] ^ turn : 0;
    size_t count = 0;

    if (tag == TAG_NOTHING) return ORDERED_NOTHING;
    if (size && sdb__ordered_number(at, size, turned, out) == size)
        return out->is_whole ? ORDERED_WHOLE : ORDERED_REAL;
    if ((tag != TAG_TEXT && tag != TAG_BYTES) || size < 3) return ORDERED_BAD;
    for (size_t i = 1; i < size - 2; i++)
        if ((to[count++] = at[i] ^ turn) == 0) i++; /* ff */
    out->size = count;
    return tag == TAG_TEXT ? ORDERED_TEXT : ORDERED_OTHER;
}
