/* SPDX-License-Identifier: Apache-2.0 */
/* ann_sketch.c: see ann_sketch.h. */
#include "index/ann/ann_sketch.h"

#include <math.h>

/* The top bits of a block's 64 levels. Their order is arbitrary, but the same for a query. */
static uint64_t block_signs(const uint8_t *levels)
{
    uint64_t signs = 0;

    for (size_t i = 0; i < 4; i++)
        signs |= (get_u64(levels + 8 * i) & UINT64_C(0x8888888888888888)) >> i;
    return signs;
}

void sdb__ann_sketch_codes(const struct ann_shape *shape, const uint8_t *codes, size_t count,
                           uint8_t *out_sketches)
{
    const size_t size = ann_sketch_bytes(shape);

    for (; size && count; count--, codes += shape->code_bytes, out_sketches += size) {
        memcpy(out_sketches, codes + CODE_NORM, SKETCH_HEADER);
        for (size_t at = 0; at < shape->padded; at += ANN_BLOCK)
            put_u64(out_sketches + SKETCH_HEADER + at / 8,
                    block_signs(codes + CODE_HEADER + at / 2));
    }
}

void sdb__ann_sketch_query(const struct ann_encoder *encoder, double deviations,
                           struct ann_sketch_query *query)
{
    const float sign_share = 1 / (float)encoder->shape.padded;

    assert(encoder->shape.space != SPACE_BITS);
    for (size_t at = 0; at < encoder->shape.padded; at += ANN_BLOCK) {
        const float *low = encoder->rotated + at, *high = low + ANN_BLOCK / 2;
        uint8_t levels[ANN_BLOCK / 2];

        for (size_t i = 0; i < sizeof levels; i++)
            levels[i] = (uint8_t)((low[i] >= 0) << 3 | (high[i] >= 0) << 7);
        put_u64(query->signs + at / 8, block_signs(levels));
    }
    /* The count of different signs is about binomial, and varies most at one half. */
    for (size_t i = 0; i <= SKETCH_ANGLES; i++) {
        const float seen = (float)i / SKETCH_ANGLES, p = seen < 0.5f ? seen : 0.5f;
        const float least = seen - sign_share - (float)deviations * sqrtf(p * (1 - p) * sign_share);

        query->cosines[i] = least > 0 ? cosf((float)M_PI * least) : 1;
    }
}

static inline __attribute__((always_inline)) void
bound_each_sketch(size_t padded, const struct ann_sketch_query *query, const uint8_t *sketch,
                  size_t count, double *restrict out)
{
    enum { FRACTION_BITS = 24 };
    const uint64_t angles_per_sign = ((uint64_t)SKETCH_ANGLES << FRACTION_BITS) / padded;
    const size_t bytes = padded / 8;
    const uint8_t *const signs = query->signs;
    const enum ann_metric metric = query->metric;
    const double own = query->norm;

    for (size_t i = 0; i < count; i++, sketch += SKETCH_HEADER + bytes) {
        const double norm = ann_get_float(sketch);
        uint64_t different = 0;
        double cosine;

#pragma GCC unroll 2
        for (size_t at = 0; at < bytes; at += 8)
            different += (uint64_t)__builtin_popcountll(get_u64(sketch + SKETCH_HEADER + at) ^
                                                        get_u64(signs + at));
        cosine = (double)query->cosines[different * angles_per_sign >> FRACTION_BITS];
        if (metric == METRIC_L2) out[i] = norm * (norm - 2 * own * cosine) + own * own;
        else if (metric == METRIC_NEGATIVE_DOT) out[i] = -norm * own * cosine;
        else out[i] = norm * own > 0 ? 1 - cosine : 1;
    }
}

#ifdef ANN_AVX2
ANN_AVX2 static void bound_sketches_popcnt(size_t padded, const struct ann_sketch_query *query,
                                           const uint8_t *sketches, size_t count, double *out)
{
    bound_each_sketch(padded, query, sketches, count, out);
}
#endif

void sdb__ann_sketch_bounds(const struct ann_shape *shape, const struct ann_sketch_query *query,
                            const uint8_t *sketches, size_t count, double *out)
{
#ifdef ANN_AVX2
    if (sdb__ann_has_simd()) {
        bound_sketches_popcnt(shape->padded, query, sketches, count, out);
        return;
    }
#endif
    bound_each_sketch(shape->padded, query, sketches, count, out);
}
