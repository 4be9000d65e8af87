/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_decode.c: the encodings of Parquet's levels and values. */
#include "engine/formats/parquet/parquet_decode.h"

#include "engine/base/mutant.h"
#include "engine/base/status.h"

static bool take_varint(const uint8_t **at, const uint8_t *end, uint64_t *out)
{
    const size_t size = sdb__varint_get(*at, end, out);

    *at += size;
    return size != 0;
}

static size_t smaller(uint64_t a, uint64_t b) { return (size_t)(a < b ? a : b); }

/* ---- run-length encoding and bit-packing -------------------------------------------------- */

static bool next_run(struct rle_decoder *d)
{
    uint64_t header;
    size_t size, room;

    if (!take_varint(&d->at, d->end, &header) || header > UINT32_MAX) return false;
    room = (size_t)(d->end - d->at);
    d->left = header >> 1;
    d->index = 0;
    d->packed = NULL;
    if (header & 1 && d->width) { /* Some writers do not pad the last run. */
        size = smaller(d->left * d->width, room);
        d->left = size * 8 / d->width;
        d->packed = d->at;
    } else {
        size = bitpack_size(1, d->width);
        if (size > room) return false;
        if (header & 1) d->left *= 8;
        d->value = (uint32_t)(get_u32(d->at) & ((UINT64_C(1) << 8 * size) - 1));
    }
    d->at += size;
    return true;
}

static uint32_t big_endian_at(const uint8_t *from, uint64_t index, unsigned width)
{
    const uint64_t bit = index * width;

    return (uint32_t)(__builtin_bswap64(get_u64(from + bit / 8)) << bit % 8 >> (64 - width));
}

static void unpack_run(const struct rle_decoder *d, size_t count, uint32_t *out)
{
    size_t i = 0;

    if (d->is_big_endian)
        for (; i < count; i++) out[i] = big_endian_at(d->packed, d->index + i, d->width);
    for (; i < count && (d->index + i) % 8; i++)
        out[i] = bitpack_at(d->packed, d->index + i, d->width);
    if (i < count)
        sdb__bitpack_get32(d->packed + (d->index + i) / 8 * d->width, count - i, 0, d->width,
                           out + i);
}

bool sdb__parquet_rle_get(struct rle_decoder *d, size_t count, uint32_t *out)
{
    while (count) {
        const size_t step = smaller(count, d->left);

        if (!step && !next_run(d)) return false;
        if (d->packed)
            unpack_run(d, step, out);
        else
            for (size_t i = 0; i < step; i++) out[i] = d->value;
        d->left -= step;
        d->index += step;
        out += step;
        count -= step;
    }
    return true;
}

/* ---- DELTA_BINARY_PACKED ------------------------------------------------------------------ */

static bool delta_start(struct delta_decoder *d, const uint8_t *from, const uint8_t *end)
{
    uint64_t block, miniblocks, first;

    *d = (struct delta_decoder){.at = from, .end = end, .has_first = true};
    if (from == end) return true; /* a page of only NULLs */
    if (!take_varint(&d->at, end, &block) || !take_varint(&d->at, end, &miniblocks) ||
        !take_varint(&d->at, end, &d->left) || !take_varint(&d->at, end, &first))
        return false;
    if (!block || block > INT32_MAX || !miniblocks || block % miniblocks || block / miniblocks % 8)
        return false;
    d->miniblocks = (uint32_t)miniblocks;
    d->index = d->miniblock_size = (uint32_t)(block / miniblocks);
    d->last = (uint64_t)thrift_unzigzag(first);
    return true;
}

static bool next_miniblock(struct delta_decoder *d)
{
    size_t room;

    if (!d->miniblocks_left) {
        if (!take_varint(&d->at, d->end, &d->min_delta) || d->miniblocks > (size_t)(d->end - d->at))
            return false;
        d->min_delta = (uint64_t)thrift_unzigzag(d->min_delta);
        d->miniblocks_left = d->miniblocks;
        d->widths = d->at;
        d->at += d->miniblocks;
    }
    d->miniblocks_left--;
    d->width = *d->widths++;
    room = (size_t)(d->end - d->at);
    if (d->width > 64 || bitpack_size(smaller(d->left, d->miniblock_size), d->width) > room)
        return false;
    d->packed = d->at;
    d->at += smaller(bitpack_size(d->miniblock_size, d->width), room);
    d->index = 0;
    return true;
}

static bool delta_get(struct delta_decoder *d, size_t count, uint64_t *out)
{
    if (count > d->left) return false;
    if (count && d->has_first) {
        *out++ = d->last;
        d->has_first = false;
        d->left--;
        count--;
    }
    while (count) {
        uint64_t group[8], last = d->last;
        size_t step, skip;

        if (d->index == d->miniblock_size && !next_miniblock(d)) return false;
        /* Unpacking starts at a byte boundary, which every eighth value has. */
        skip = d->index % 8;
        step = smaller(count, skip ? 8 - skip : d->miniblock_size - d->index);
        sdb__bitpack_get64(d->packed + (size_t)(d->index / 8) * d->width, skip + step, d->min_delta,
                           d->width, skip ? group : out);
        if (skip) memcpy(out, group + skip, step * sizeof *out);
        for (size_t i = 0; i < step; i++) out[i] = last += out[i];
        d->last = last;
        d->index += (uint32_t)step;
        d->left -= step;
        out += step;
        count -= step;
    }
    return true;
}

/* Starts a decoder at *at, and moves *at past its data. */
static bool delta_split(struct delta_decoder *d, const uint8_t **at, const uint8_t *end)
{
    struct delta_decoder probe;

    if (!delta_start(d, *at, end)) return false;
    probe = *d;
    for (probe.left -= probe.left > 0; probe.left;
         probe.left -= smaller(probe.left, probe.miniblock_size))
        if (!next_miniblock(&probe)) return false;
    *at = probe.at;
    return true;
}

/* ---- values ------------------------------------------------------------------------------- */

static const char *const encoding_names[] = {
    "PLAIN", NULL, "PLAIN_DICTIONARY", "RLE", "BIT_PACKED", "DELTA_BINARY_PACKED",
    "DELTA_LENGTH_BYTE_ARRAY", "DELTA_BYTE_ARRAY", "RLE_DICTIONARY", "BYTE_STREAM_SPLIT"};

static sdb_status expect(const struct value_decoder *d, bool is_valid)
{
    if (is_valid) return SDB_OK;
    return FAIL(SDB_CORRUPT, "the %s values are malformed or end early",
                encoding_names[d->encoding]);
}

static bool encoding_applies(enum parquet_encoding encoding, const struct parquet_type *type)
{
    switch (encoding) {
    case ENCODING_RLE: return type->physical == PHYSICAL_BOOLEAN;
    case ENCODING_BIT_PACKED: return false;
    case ENCODING_DELTA_BINARY_PACKED:
        return type->physical == PHYSICAL_INT32 || type->physical == PHYSICAL_INT64;
    case ENCODING_DELTA_LENGTH_BYTE_ARRAY:
    case ENCODING_DELTA_BYTE_ARRAY: return type->physical >= PHYSICAL_BYTE_ARRAY;
    case ENCODING_BYTE_STREAM_SPLIT: return type->width != 0;
    default: return true;
    }
}

sdb_status sdb__parquet_decoder_start(struct value_decoder *d, const struct parquet_type *type,
                                      int64_t encoding, const uint8_t *from, size_t size)
{
    if (encoding < 0 || encoding > ENCODING_BYTE_STREAM_SPLIT || !encoding_names[encoding])
        return FAIL(SDB_INVALID, "encoding %lld is not supported", (long long)encoding);
    if (encoding == ENCODING_PLAIN_DICTIONARY) encoding = ENCODING_RLE_DICTIONARY;
    if (!encoding_applies((enum parquet_encoding)encoding, type))
        return FAIL(SDB_CORRUPT, "the %s encoding does not apply to the column's type",
                    encoding_names[encoding]);
    *d = (struct value_decoder){.type = type, .at = from, .end = from + size,
                                .encoding = (uint8_t)encoding, .previous = d->previous};
    d->previous.size = 0;
    d->rle = rle_decoder_of(from, 0, 0);
    switch (encoding) {
    case ENCODING_RLE_DICTIONARY:
        if (size) d->rle = rle_decoder_of(from + 1, size - 1, from[0]);
        return expect(d, d->rle.width <= 32);
    case ENCODING_RLE:
        if (size >= 4) d->rle = rle_decoder_of(from + 4, smaller(get_u32(from), size - 4), 1);
        return SDB_OK;
    case ENCODING_DELTA_BINARY_PACKED: return expect(d, delta_start(&d->deltas, from, d->end));
    case ENCODING_DELTA_LENGTH_BYTE_ARRAY:
        return expect(d, delta_split(&d->deltas, &d->at, d->end));
    case ENCODING_DELTA_BYTE_ARRAY:
        return expect(d, delta_split(&d->prefixes, &d->at, d->end) &&
                             delta_split(&d->deltas, &d->at, d->end));
    case ENCODING_BYTE_STREAM_SPLIT:
        d->stride = size / type->width;
        return expect(d, size % type->width == 0);
    default: return SDB_OK;
    }
}

sdb_status sdb__parquet_decode_codes(struct value_decoder *d, unsigned count, uint32_t limit,
                                     uint32_t *out)
{
    uint32_t max = 0;

    TRY(expect(d, sdb__parquet_rle_get(&d->rle, count, out)));
    for (unsigned i = 0; i < count; i++) max = out[i] > max ? out[i] : max;
    if (!count || max < limit + MUTANT(parquet_code_past_dictionary)) return SDB_OK;
    return FAIL(SDB_CORRUPT, "index %u is outside the dictionary of %u values", max, limit);
}

static bool decode_booleans(struct value_decoder *d, unsigned count, int64_t *out)
{
    uint32_t bits[VECTOR_ROWS];

    if (d->encoding == ENCODING_RLE) {
        if (!sdb__parquet_rle_get(&d->rle, count, bits)) return false;
        for (unsigned i = 0; i < count; i++) out[i] = bits[i] & 1;
        return true;
    }
    if (bitpack_size(d->index + count, 1) > (size_t)(d->end - d->at)) return false;
    for (unsigned i = 0; i < count; i++, d->index++)
        out[i] = d->at[d->index / 8] >> d->index % 8 & 1;
    return true;
}

static bool decode_plain_ints(struct value_decoder *d, unsigned count, int64_t *out)
{
    const uint8_t *from = d->at;
    const size_t size = (size_t)count * d->type->width;

    if (size > (size_t)(d->end - from)) return false;
    if (d->type->width == 4)
        for (size_t i = 0; i < count; i++) out[i] = (int32_t)get_u32(from + 4 * i);
    else
        for (size_t i = 0; i < count; i++) out[i] = (int64_t)get_u64(from + 8 * i);
    d->at += size;
    return true;
}

static bool decode_split_ints(struct value_decoder *d, unsigned count, uint64_t *out)
{
    if (count > d->stride - d->index) return false;
    memset(out, 0, count * sizeof *out);
    for (size_t byte = 0; byte < d->type->width; byte++) {
        const uint8_t *stream = d->at + byte * d->stride + d->index;

        for (unsigned i = 0; i < count; i++) out[i] |= (uint64_t)stream[i] << 8 * byte;
    }
    d->index += count;
    return true;
}

sdb_status sdb__parquet_decode_ints(struct value_decoder *d, unsigned count, int64_t *out)
{
    if (d->type->physical == PHYSICAL_BOOLEAN) return expect(d, decode_booleans(d, count, out));
    if (d->encoding == ENCODING_PLAIN) return expect(d, decode_plain_ints(d, count, out));
    TRY(expect(d, d->encoding == ENCODING_BYTE_STREAM_SPLIT
                      ? decode_split_ints(d, count, (uint64_t *)out)
                      : delta_get(&d->deltas, count, (uint64_t *)out)));
    if (d->type->width == 4)
        for (unsigned i = 0; i < count; i++) out[i] = (int32_t)(uint32_t)out[i];
    return SDB_OK;
}

/* `sizes` is NULL for PLAIN, where each value has a fixed width or follows its size. */
static bool take_strings(struct value_decoder *d, unsigned count, const uint64_t *sizes,
                         struct value *out)
{
    const bool has_prefix = !sizes && !d->type->width;
    const uint8_t *at = d->at;

    for (unsigned i = 0; i < count; i++) {
        uint32_t size = sizes ? (uint32_t)sizes[i] : d->type->width;

        if (has_prefix) {
            if (d->end - at < 4) return false;
            size = get_u32(at);
            at += 4;
        }
        if (size > (size_t)(d->end - at)) return false;
        out[i] = value_blob(at, size);
        at += size;
    }
    d->at = at;
    return true;
}

/* `out` holds the suffixes. */
static sdb_status add_prefixes(struct value_decoder *d, unsigned count, struct arena *texts,
                               struct value *out)
{
    struct value last = value_blob(d->previous.data, d->previous.size);
    uint64_t prefixes[VECTOR_ROWS];

    TRY(expect(d, delta_get(&d->prefixes, count, prefixes)));
    for (unsigned i = 0; i < count; last = out[i++]) {
        const uint32_t prefix = (uint32_t)prefixes[i];
        uint8_t *joined;

        TRY(expect(d, prefix <= last.size && prefix <= (uint32_t)INT32_MAX - out[i].size));
        if (!prefix) continue;
        if (i && !out[i].size) {
            out[i] = value_blob(last.data, prefix);
            continue;
        }
        joined = sdb__arena_alloc(texts, (size_t)prefix + out[i].size);
        if (!joined) return SDB_NOMEM;
        memcpy(joined, last.data, prefix);
        memcpy(joined + prefix, out[i].data, out[i].size);
        out[i] = value_blob(joined, (size_t)prefix + out[i].size);
    }
    d->previous.size = 0;
    return sdb__buffer_append(texts->allocator, &d->previous, last.data, last.size);
}

static sdb_status decode_split_bytes(struct value_decoder *d, unsigned count, struct arena *texts,
                                     struct value *out)
{
    const size_t width = d->type->width;
    uint8_t *to;

    TRY(expect(d, count <= d->stride - d->index));
    to = sdb__arena_alloc(texts, count * width);
    if (!to) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++, d->index++, to += width) {
        for (size_t byte = 0; byte < width; byte++) to[byte] = d->at[byte * d->stride + d->index];
        out[i] = value_blob(to, width);
    }
    return SDB_OK;
}

sdb_status sdb__parquet_decode_bytes(struct value_decoder *d, unsigned count, struct arena *texts,
                                     struct value *out)
{
    uint64_t sizes[VECTOR_ROWS];

    if (!count) return SDB_OK;
    if (d->encoding == ENCODING_PLAIN) return expect(d, take_strings(d, count, NULL, out));
    if (d->encoding == ENCODING_BYTE_STREAM_SPLIT) return decode_split_bytes(d, count, texts, out);
    TRY(expect(d, delta_get(&d->deltas, count, sizes) && take_strings(d, count, sizes, out)));
    if (d->encoding == ENCODING_DELTA_BYTE_ARRAY) TRY(add_prefixes(d, count, texts, out));
    for (unsigned i = 0; d->type->width && i < count; i++)
        TRY(expect(d, out[i].size == d->type->width));
    return SDB_OK;
}
