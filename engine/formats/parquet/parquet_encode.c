/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_encode.c: the encodings that the writer uses. */
#include "engine/formats/parquet/parquet_encode.h"

#include "engine/base/bitpack.h"
#include "engine/base/status.h"

enum { GROUP = 8 }; /* values that are bit-packed together */
enum { DELTA_BLOCK = 128, DELTA_MINIBLOCKS = 4, DELTA_MINIBLOCK = DELTA_BLOCK / DELTA_MINIBLOCKS };

/* The functions below do not check for room: `size` must be their worst case. */
static sdb_status reserve(const sdb_allocator *a, struct buffer *to, size_t size)
{
    return sdb__buffer_reserve(a, to, to->size + size + BITPACK_PADDING);
}

static void put_varint(struct buffer *to, uint64_t n)
{
    to->size += sdb__varint_put(to->data + to->size, n);
}

static void put_bytes(struct buffer *to, const uint8_t *data, size_t size)
{
    if (size) memcpy(to->data + to->size, data, size);
    to->size += size;
}

/* ---- run-length encoding and bit-packing -------------------------------------------------- */

static void put_packed_run(struct buffer *to, const uint32_t *values, size_t count, unsigned width)
{
    const size_t groups = (count + GROUP - 1) / GROUP;
    size_t used;

    if (!count) return;
    put_varint(to, groups << 1 | 1);
    used = sdb__bitpack_put32(to->data + to->size, values, count, 0, width);
    memset(to->data + to->size + used, 0, groups * width - used);
    to->size += groups * width;
}

sdb_status sdb__parquet_encode_rle(const sdb_allocator *a, struct buffer *to,
                                   const uint32_t *values, size_t count, unsigned width,
                                   bool has_size)
{
    /* Runs shorter than this save less than the headers that they add. */
    const size_t run_min = width < 4 ? 32 : GROUP, start = to->size;
    size_t first_packed = 0, at = 0;

    TRY(reserve(a, to, 4 + (count / GROUP + 2) * (width + VARINT_MAX)));
    if (has_size) to->size += 4;
    while (at < count) {
        size_t end = at + 1;

        while (end < count && values[end] == values[at]) end++;
        if (end - at < run_min) {
            at = count - at < GROUP ? count : at + GROUP;
            continue;
        }
        put_packed_run(to, values + first_packed, at - first_packed, width);
        put_varint(to, (end - at) << 1);
        put_u32(to->data + to->size, values[at]);
        to->size += bitpack_size(1, width);
        first_packed = at = end;
    }
    put_packed_run(to, values + first_packed, count - first_packed, width);
    if (has_size) put_u32(to->data + start, (uint32_t)(to->size - start - 4));
    return SDB_OK;
}

/* ---- delta encodings ---------------------------------------------------------------------- */

/* `values` has one more than `count`. The deltas of 32-bit values wrap around at 32 bits. */
static void put_delta_block(struct buffer *to, const int64_t *values, size_t count, bool is_narrow)
{
    uint64_t deltas[DELTA_BLOCK];
    int64_t min = INT64_MAX;
    uint8_t *widths;

    for (size_t i = 0; i < count; i++) {
        const uint64_t wide = (uint64_t)values[i + 1] - (uint64_t)values[i];
        const int64_t delta = is_narrow ? (int32_t)(uint32_t)wide : (int64_t)wide;

        deltas[i] = (uint64_t)delta;
        min = delta < min ? delta : min;
    }
    for (size_t i = count; i < DELTA_BLOCK; i++) deltas[i] = (uint64_t)min;
    put_varint(to, thrift_zigzag(min));
    widths = to->data + to->size;
    to->size += DELTA_MINIBLOCKS;
    for (size_t m = 0; m < DELTA_MINIBLOCKS; m++) {
        const uint64_t *miniblock = deltas + m * DELTA_MINIBLOCK;
        uint64_t bits = 0;

        for (size_t i = 0; i < DELTA_MINIBLOCK; i++) bits |= miniblock[i] - (uint64_t)min;
        widths[m] = (uint8_t)bitpack_width(bits);
        to->size += sdb__bitpack_put64(to->data + to->size, miniblock, DELTA_MINIBLOCK,
                                       (uint64_t)min, widths[m]);
    }
}

/* The integer that a delta encoding stores for value i. */
typedef int64_t (*integer_fn)(const struct value *values, size_t i);

static int64_t number_at(const struct value *values, size_t i) { return values[i].i; }
static int64_t size_at(const struct value *values, size_t i) { return values[i].size; }

static int64_t prefix_at(const struct value *values, size_t i)
{
    uint32_t n = 0;

    while (i && n < values[i].size && n < values[i - 1].size &&
           values[i].data[n] == values[i - 1].data[n])
        n++;
    return n;
}

static int64_t suffix_at(const struct value *values, size_t i)
{
    return values[i].size - prefix_at(values, i);
}

static void put_deltas(struct buffer *to, const struct value *values, size_t count, integer_fn at,
                       bool is_narrow)
{
    int64_t block[DELTA_BLOCK + 1];

    put_varint(to, DELTA_BLOCK);
    put_varint(to, DELTA_MINIBLOCKS);
    put_varint(to, count);
    put_varint(to, thrift_zigzag(count ? at(values, 0) : 0));
    for (size_t first = 0; first + 1 < count; first += DELTA_BLOCK) {
        const size_t n = count - 1 - first < DELTA_BLOCK ? count - 1 - first : DELTA_BLOCK;

        for (size_t i = 0; i <= n; i++) block[i] = at(values, first + i);
        put_delta_block(to, block, n, is_narrow);
    }
}

static void put_delta_strings(struct buffer *to, const struct value *values, size_t count,
                              bool has_prefixes)
{
    if (has_prefixes) put_deltas(to, values, count, prefix_at, true);
    put_deltas(to, values, count, has_prefixes ? suffix_at : size_at, true);
    for (size_t i = 0; i < count; i++) {
        const size_t prefix = has_prefixes ? (size_t)prefix_at(values, i) : 0;

        if (prefix < values[i].size)
            put_bytes(to, values[i].data + prefix, values[i].size - prefix);
    }
}

/* ---- the other encodings ------------------------------------------------------------------ */

static void put_bits(struct buffer *to, const struct value *values, size_t count)
{
    uint8_t *bits = memset(to->data + to->size, 0, bitpack_size(count, 1));

    for (size_t i = 0; i < count; i++) bits[i / 8] |= (uint8_t)(values[i].i << i % 8);
    to->size += bitpack_size(count, 1);
}

/* Booleans in RLE are one bit-packed run. */
static void put_rle_booleans(struct buffer *to, const struct value *values, size_t count)
{
    const size_t start = to->size;

    to->size += 4;
    if (count) put_varint(to, bitpack_size(count, 1) << 1 | 1);
    put_bits(to, values, count);
    put_u32(to->data + start, (uint32_t)(to->size - start - 4));
}

static void put_plain(struct buffer *to, const struct parquet_type *type,
                      const struct value *values, size_t count)
{
    for (size_t i = 0; !parquet_is_bytes(type) && i < count; i++, to->size += type->width)
        put_u64(to->data + to->size, (uint64_t)values[i].i);
    for (size_t i = 0; parquet_is_bytes(type) && i < count; i++) {
        put_u32(to->data + to->size, values[i].size);
        if (!type->width) to->size += 4;
        put_bytes(to, values[i].data, values[i].size);
    }
}

static void put_split(struct buffer *to, const struct parquet_type *type,
                      const struct value *values, size_t count)
{
    for (size_t byte = 0; byte < type->width; byte++)
        for (size_t i = 0; i < count; i++)
            to->data[to->size++] = parquet_is_bytes(type)
                                       ? values[i].data[byte]
                                       : (uint8_t)((uint64_t)values[i].i >> 8 * byte);
}

sdb_status sdb__parquet_encode(const sdb_allocator *a, struct buffer *to,
                               const struct parquet_type *type, enum parquet_encoding encoding,
                               const struct value *values, size_t count)
{
    size_t size = 9 * (count + (size_t)2 * DELTA_BLOCK); /* what deltas may add */

    for (size_t i = 0; i < count; i++) size += plain_size(type, &values[i]);
    TRY(reserve(a, to, size));
    if (encoding == ENCODING_RLE)
        put_rle_booleans(to, values, count);
    else if (encoding == ENCODING_DELTA_BINARY_PACKED)
        put_deltas(to, values, count, number_at, type->width == 4);
    else if (encoding == ENCODING_BYTE_STREAM_SPLIT)
        put_split(to, type, values, count);
    else if (encoding != ENCODING_PLAIN)
        put_delta_strings(to, values, count, encoding == ENCODING_DELTA_BYTE_ARRAY);
    else if (type->physical == PHYSICAL_BOOLEAN)
        put_bits(to, values, count);
    else
        put_plain(to, type, values, count);
    return SDB_OK;
}
