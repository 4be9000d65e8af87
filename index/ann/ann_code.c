/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ann_code.c: rotating, quantizing and decoding vectors.
 *
 * After a random rotation the elements of a unit vector are nearly normal with a known variance, so
 * one fixed quantizer suits all data. The decoded vector is scaled until its error is orthogonal to
 * the original, which makes estimates unbiased and more exact for near queries (Gao and Long,
 * "RaBitQ", 2024). The rotation is part of the format (docs/format/vector.md).
 */
#include "index/ann/ann_code.h"

#include <math.h>

#include "engine/base/status.h"

enum { ROTATION_ROUNDS = 3, HALF_BLOCK = ANN_BLOCK / 2, CENTROID_MAX = 63, POINT_MAX = 127 };
#define LEVEL_STEP 0.335f /* in standard deviations: the best for 16 equal steps */
#define NORM_MAX 1e30
#define NORM_MIN 1e-30    /* a shorter vector has the code of zero */

struct ann_shape sdb__ann_shape(enum ann_space space, uint32_t dimensions)
{
    const size_t padded = ((size_t)dimensions + ANN_BLOCK - 1) / ANN_BLOCK * ANN_BLOCK;

    return (struct ann_shape){space, dimensions, padded,
                              space == SPACE_BITS ? padded / 8 : CODE_HEADER + padded / 2,
                              CENTROID_HEADER + padded};
}

static void ann_put_float(uint8_t *to, double value)
{
    const float number = (float)value;
    uint32_t bits;

    memcpy(&bits, &number, sizeof bits);
    put_u32(to, bits);
}

/* ---- the rotation ------------------------------------------------------------------------- */

sdb_status sdb__ann_encoder_init(struct ann_encoder *encoder, const sdb_allocator *a,
                                 const struct ann_shape *shape)
{
    const size_t signs = ROTATION_ROUNDS * shape->padded;
    uint64_t state = 1;

    encoder->shape = *shape;
    encoder->signs = sdb__mem_zalloc(a, signs + 2 * shape->padded, sizeof(float));
    if (!encoder->signs) return SDB_NOMEM;
    encoder->rotated = encoder->signs + signs;
    encoder->spare = encoder->rotated + shape->padded;
    for (size_t i = 0; i < signs; i++) {
        state = state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
        encoder->signs[i] = state >> 63 ? -0.125f : 0.125f; /* 1 / sqrt(ANN_BLOCK) */
    }
    return SDB_OK;
}

void sdb__ann_encoder_done(struct ann_encoder *encoder, const sdb_allocator *a)
{
    sdb__mem_free(a, encoder->signs);
    encoder->signs = NULL;
}

typedef float float_quad __attribute__((vector_size(4 * sizeof(float))));

/* Multiplies a block by the signs and by a Hadamard matrix, and scatters it at a stride. */
static void transform_block(const float *from, const float *signs, float *to, size_t stride)
{
    enum { QUADS = ANN_BLOCK / 4 };
    float_quad quads[QUADS];

    for (size_t i = 0; i < QUADS; i++) {
        float_quad v, s;

        memcpy(&v, from + 4 * i, sizeof v);
        memcpy(&s, signs + 4 * i, sizeof s);
        v *= s;
        v = (float_quad){v[1], v[0], v[3], v[2]} + v * (float_quad){1, -1, 1, -1};
        quads[i] = (float_quad){v[2], v[3], v[0], v[1]} + v * (float_quad){1, 1, -1, -1};
    }
#pragma GCC unroll 4
    for (size_t span = 1; span < QUADS; span *= 2) {
#pragma GCC unroll 16
        for (size_t i = 0; i < QUADS; i++) {
            const float_quad low = quads[i], high = quads[i | span];

            if (i & span) continue;
            quads[i] = low + high;
            quads[i | span] = low - high;
        }
    }
#pragma GCC unroll 64
    for (size_t i = 0; i < ANN_BLOCK; i++) to[i * stride] = quads[i / 4][i % 4];
}

/* The constant length of the inner loops lets the compiler vectorize them, here and below. */
static double block_product(const float *a, const float *b, size_t count)
{
    float sums[16] = {0};
    double total = 0;

    for (size_t at = 0; at < count; at += 16)
        for (size_t i = 0; i < 16; i++) sums[i] += a[at + i] * b[at + i];
    for (size_t i = 0; i < 16; i++) total += (double)sums[i];
    return total;
}

static float largest_magnitude(const float *values, size_t count)
{
    float largest[16] = {0};

    for (size_t at = 0; at < count; at += 16)
        for (size_t i = 0; i < 16; i++) {
            const float magnitude = fabsf(values[at + i]);

            largest[i] = magnitude > largest[i] ? magnitude : largest[i];
        }
    for (size_t i = 1; i < 16; i++) largest[0] = largest[i] > largest[0] ? largest[i] : largest[0];
    return largest[0];
}

static void multiply_all(float *values, size_t count, float factor)
{
    for (size_t at = 0; at < count; at += 16)
        for (size_t i = 0; i < 16; i++) values[at + i] *= factor;
}

/* Leaves the rotated unit vector, or zero, in encoder->rotated. Returns the norm. */
static double rotate_vector(struct ann_encoder *encoder, const struct embedding *vector)
{
    const size_t padded = encoder->shape.padded, blocks = padded / ANN_BLOCK;
    float *from = encoder->spare, *to = encoder->rotated;
    double length;
    int exponent;

    static_assert(ROTATION_ROUNDS % 2, "the last round must write to `rotated`");
    sdb__ann_widen(vector, 0, vector->dimensions, from);
    memset(from + vector->dimensions, 0, (padded - vector->dimensions) * sizeof *from);
    /* Scaling by two powers of two keeps the squares in range, even for subnormal numbers. */
    (void)frexpf(largest_magnitude(from, padded), &exponent);
    multiply_all(from, padded, ldexpf(1, -exponent / 2));
    multiply_all(from, padded, ldexpf(1, exponent / 2 - exponent));
    length = sqrt(block_product(from, from, padded));
    if (length > 0) multiply_all(from, padded, (float)(1 / length));
    for (size_t round = 0; round < ROTATION_ROUNDS; round++) {
        const float *signs = encoder->signs + round * padded;
        float *const next = from;

        for (size_t i = 0; i < blocks; i++)
            transform_block(from + i * ANN_BLOCK, signs + i * ANN_BLOCK, to + i, blocks);
        from = to;
        to = next;
    }
    return encoder->shape.space == SPACE_DIRECTIONS ? length > 0 : ldexp(length, exponent);
}

/* ---- encoding ----------------------------------------------------------------------------- */

static sdb_status check_for_shape(const struct ann_shape *shape, const struct embedding *vector)
{
    assert((vector->format == EMBEDDING_BIT) == (shape->space == SPACE_BITS));
    TRY(sdb__embedding_check_size(vector, shape->dimensions));
    return sdb__embedding_check(vector);
}

static void copy_code_bits(const struct ann_shape *shape, const uint8_t *bits, uint8_t *out_code)
{
    const size_t whole = shape->dimensions / 8, rest = shape->dimensions % 8;

    memset(out_code, 0, shape->code_bytes);
    memcpy(out_code, bits, whole);
    if (rest) out_code[whole] = (uint8_t)(bits[whole] & ((1u << rest) - 1));
}

/* Rounds factor * value + offset down into 0 to `max`, and leaves level - center in `rounded`. */
static void quantize_block(const float *restrict values, float factor, float center, int32_t max,
                           float *restrict rounded, int32_t *restrict levels)
{
    for (size_t i = 0; i < ANN_BLOCK; i++) {
        int32_t level = (int32_t)(values[i] * factor + center + 0.5f);

        level = level < 0 ? 0 : level;
        level = level > max ? max : level;
        levels[i] = level;
        rounded[i] = (float)level - center;
    }
}

sdb_status sdb__ann_encode(struct ann_encoder *encoder, const struct embedding *vector,
                           uint8_t *out_code)
{
    const struct ann_shape *shape = &encoder->shape;
    const float factor = sqrtf((float)shape->padded) / LEVEL_STEP;
    double norm, along, square;

    TRY(check_for_shape(shape, vector));
    if (shape->space == SPACE_BITS) {
        copy_code_bits(shape, vector->data, out_code);
        return SDB_OK;
    }
    norm = rotate_vector(encoder, vector);
    if (norm > NORM_MAX) return FAIL(SDB_INVALID, "the norm of an indexed vector is at most 1e30");
    memset(out_code, 0, shape->code_bytes);
    if (norm < NORM_MIN) return SDB_OK;
    for (size_t at = 0; at < shape->padded; at += ANN_BLOCK) {
        uint8_t *to = out_code + CODE_HEADER + at / 2;
        int32_t levels[ANN_BLOCK];

        quantize_block(encoder->rotated + at, factor, 7.5f, 15, encoder->spare + at, levels);
        for (size_t i = 0; i < HALF_BLOCK; i++)
            to[i] = (uint8_t)(levels[i] | levels[i + HALF_BLOCK] << 4);
    }
    along = block_product(encoder->spare, encoder->rotated, shape->padded);
    square = block_product(encoder->spare, encoder->spare, shape->padded);
    ann_put_float(out_code + CODE_NORM, norm);
    ann_put_float(out_code + CODE_SCALE, norm / along);
    ann_put_float(out_code + CODE_ERROR, norm * sqrt(fmax(square / (along * along) - 1, 0)));
    return SDB_OK;
}

static int32_t sum_point_values(const int8_t *values, size_t count)
{
    int32_t sum = 0;

    for (size_t at = 0; at < count; at += ANN_BLOCK)
        for (size_t i = 0; i < ANN_BLOCK; i++) sum += values[at + i];
    return sum;
}

sdb_status sdb__ann_encode_query(struct ann_encoder *encoder, const struct embedding *vector,
                                 struct ann_point *out)
{
    const struct ann_shape *shape = &encoder->shape;
    float largest;

    TRY(check_for_shape(shape, vector));
    if (shape->space == SPACE_BITS) {
        copy_code_bits(shape, vector->data, (uint8_t *)encoder->spare);
        sdb__ann_decode(shape, (const uint8_t *)encoder->spare, out);
        return SDB_OK;
    }
    out->norm = rotate_vector(encoder, vector);
    largest = largest_magnitude(encoder->rotated, shape->padded);
    for (size_t at = 0; at < shape->padded; at += ANN_BLOCK) {
        int8_t *to = out->values + at;
        int32_t levels[ANN_BLOCK];

        quantize_block(encoder->rotated + at, largest > 0 ? POINT_MAX / largest : 0, POINT_MAX,
                       2 * POINT_MAX, encoder->spare + at, levels);
        for (size_t i = 0; i < ANN_BLOCK; i++) to[i] = (int8_t)(levels[i] - POINT_MAX);
    }
    out->sum = sum_point_values(out->values, shape->padded);
    out->scale = out->norm * (double)largest / POINT_MAX;
    out->error = out->scale * sqrt((double)shape->padded / 12); /* of rounding to equal steps */
    return SDB_OK;
}

/* ---- validation --------------------------------------------------------------------------- */

static bool are_plausible_floats(const uint8_t *header, size_t size)
{
    for (size_t at = 0; at < size; at += sizeof(float)) {
        const double number = ann_get_float(header + at);

        if (!(number >= 0 && number <= 1000 * NORM_MAX)) return false;
    }
    return true;
}

bool sdb__ann_code_is_valid(const struct ann_shape *shape, sdb_slice code)
{
    const uint8_t *header = code.data;

    if (code.size != shape->code_bytes) return false;
    return shape->space == SPACE_BITS || (are_plausible_floats(header, CODE_HEADER) &&
                                          ann_get_float(header + CODE_SCALE) <= NORM_MAX);
}

bool sdb__ann_centroid_is_valid(const struct ann_shape *shape, sdb_slice centroid)
{
    const uint8_t *bytes = centroid.data;
    uint64_t all = 0;

    if (centroid.size != shape->centroid_bytes) return false;
    for (size_t at = CENTROID_HEADER; at < centroid.size; at += 8) all |= get_u64(bytes + at);
    return !(all & UINT64_C(0x8080808080808080)) && are_plausible_floats(bytes, CENTROID_HEADER);
}

bool sdb__ann_codes_agree(const struct ann_shape *shape, const uint8_t *a, const uint8_t *b)
{
    size_t different = 0;

    if (memcmp(a, b, shape->code_bytes) == 0) return true;
    if (shape->space == SPACE_BITS) return false;
    for (size_t i = CODE_HEADER; i < shape->code_bytes; i++) different += a[i] != b[i];
    for (size_t at = CODE_NORM; at <= CODE_SCALE; at += sizeof(float))
        if (fabs(ann_get_float(a + at) - ann_get_float(b + at)) > ann_get_float(a + at) / 20)
            return false;
    return different <= shape->padded / 16;
}

/* ---- decoding, and centroids -------------------------------------------------------------- */

static void decode_block(const uint8_t *restrict from, int8_t *restrict to)
{
    for (size_t i = 0; i < HALF_BLOCK; i++) {
        to[i] = (int8_t)(2 * (from[i] & 15) - 15);
        to[i + HALF_BLOCK] = (int8_t)(2 * (from[i] >> 4) - 15);
    }
}

/* Byte i of the result is 1 if bit i is set, and otherwise -1. */
static uint64_t signs_of_bits(uint8_t bits)
{
    const uint64_t ones = UINT64_C(0x0101010101010101);
    const uint64_t own_bits = bits * ones & UINT64_C(0x8040201008040201);

    return ~(((own_bits + 0x7f * ones) >> 7 & ones) * 0xfe);
}

void sdb__ann_decode(const struct ann_shape *shape, const uint8_t *code, struct ann_point *out)
{
    if (shape->space == SPACE_BITS) {
        for (size_t i = 0; i < shape->code_bytes; i++)
            put_u64((uint8_t *)out->values + 8 * i, signs_of_bits(code[i]));
        out->scale = 1;
    } else {
        for (size_t at = 0; at < shape->padded; at += ANN_BLOCK)
            decode_block(code + CODE_HEADER + at / 2, out->values + at);
        out->scale = ann_get_float(code + CODE_SCALE) / 2;
    }
    out->sum = sum_point_values(out->values, shape->padded);
}

static void accumulate_block(const int8_t *restrict values, float scale, float *restrict sums)
{
    for (size_t i = 0; i < ANN_BLOCK; i++) sums[i] += scale * (float)values[i];
}

void sdb__ann_accumulate(const struct ann_shape *shape, const struct ann_point *point, float *sums)
{
    for (size_t at = 0; at < shape->padded; at += ANN_BLOCK)
        accumulate_block(point->values + at, (float)point->scale, sums + at);
}

void sdb__ann_make_centroid(const struct ann_shape *shape, const float *sums, size_t count,
                            uint8_t *out_centroid)
{
    const double largest = (double)largest_magnitude(sums, shape->padded);
    const bool is_usable = largest > 0 && isfinite(largest);
    const double factor = is_usable ? CENTROID_MAX / largest : 0;
    const double scale = is_usable ? largest / CENTROID_MAX / (double)count : 0;
    int32_t square = 0;

    assert(count);
    for (size_t i = 0; i < shape->padded; i++) {
        const double level = is_usable ? (double)sums[i] * factor : 0;
        const int32_t stored = (int32_t)(level + CENTROID_MAX + 1.5);

        out_centroid[CENTROID_HEADER + i] = (uint8_t)stored;
        square += (stored - CENTROID_MAX - 1) * (stored - CENTROID_MAX - 1);
    }
    ann_put_float(out_centroid + CENTROID_NORM, scale * sqrt(square));
    ann_put_float(out_centroid + CENTROID_SCALE, scale);
}

void sdb__ann_centroid_point(const struct ann_shape *shape, const uint8_t *centroid,
                             struct ann_point *out)
{
    for (size_t i = 0; i < shape->padded; i++)
        out->values[i] = (int8_t)(centroid[CENTROID_HEADER + i] - CENTROID_MAX - 1);
    out->sum = sum_point_values(out->values, shape->padded);
    out->scale = ann_get_float(centroid + CENTROID_SCALE);
}
