/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ann_products.c: integer inner products of a point with codes and with centroids.
 *
 * Stored elements are unsigned, as VPMADDUBSW needs, and the point's sum removes their offset. That
 * instruction saturates at 16 bits, which is why a centroid has 7-bit elements.
 */
#include "index/ann/ann_code.h"

#ifdef ANN_AVX2
#include <immintrin.h>
#endif

#define CODE_OFFSET 7.5
#define CENTROID_OFFSET 64.0

static int32_t code_product_portable(const int8_t *point, const uint8_t *code, size_t padded)
{
    int32_t sum = 0;

    for (size_t at = 0; at < padded; at += ANN_BLOCK, code += ANN_BLOCK / 2)
        for (size_t i = 0; i < ANN_BLOCK / 2; i++)
            sum += (int16_t)((code[i] & 15) * point[at + i] +
                             (code[i] >> 4) * point[at + i + ANN_BLOCK / 2]);
    return sum;
}

static int32_t centroid_product_portable(const int8_t *point, const uint8_t *values, size_t padded)
{
    int32_t sum = 0;

    for (size_t at = 0; at < padded; at += ANN_BLOCK)
        for (size_t i = 0; i < ANN_BLOCK; i++) sum += values[at + i] * point[at + i];
    return sum;
}

#ifdef ANN_AVX2
enum { PRODUCT_WAYS = 4 };

ANN_AVX2 static inline __m256i load_32_bytes(const void *from) { return _mm256_loadu_si256(from); }

ANN_AVX2 static inline __m256i widen_pairs(__m256i products)
{
    return _mm256_madd_epi16(products, _mm256_set1_epi16(1));
}

ANN_AVX2 static inline __m256i code_block_product(const uint8_t *code, __m256i low, __m256i high)
{
    const __m256i bytes = load_32_bytes(code), mask = _mm256_set1_epi8(15);

    return widen_pairs(_mm256_add_epi16(
        _mm256_maddubs_epi16(_mm256_and_si256(bytes, mask), low),
        _mm256_maddubs_epi16(_mm256_and_si256(_mm256_srli_epi16(bytes, 4), mask), high)));
}

ANN_AVX2 static inline __m256i centroid_block_product(const uint8_t *values, __m256i low,
                                                      __m256i high)
{
    return _mm256_add_epi32(widen_pairs(_mm256_maddubs_epi16(load_32_bytes(values), low)),
                            widen_pairs(_mm256_maddubs_epi16(load_32_bytes(values + 32), high)));
}

ANN_AVX2 static inline void store_four_totals(const __m256i sums[PRODUCT_WAYS], double *out)
{
    const __m256i all = _mm256_hadd_epi32(_mm256_hadd_epi32(sums[0], sums[1]),
                                          _mm256_hadd_epi32(sums[2], sums[3]));

    _mm256_storeu_pd(out, _mm256_cvtepi32_pd(_mm_add_epi32(_mm256_castsi256_si128(all),
                                                           _mm256_extracti128_si256(all, 1))));
}

/* Takes four items at a time. At the end of the list, the last item fills the free places. */
ANN_AVX2 static inline __attribute__((always_inline)) void
products_avx2(bool are_codes, const int8_t *point, size_t padded, const uint8_t *items,
              const uint32_t *positions, size_t stride, size_t count, double *out)
{
    for (size_t first = 0; first < count; first += PRODUCT_WAYS) {
        const size_t taken = count - first < PRODUCT_WAYS ? count - first : PRODUCT_WAYS;
        const uint8_t *item[PRODUCT_WAYS];
        __m256i sums[PRODUCT_WAYS];
        double totals[PRODUCT_WAYS];

#pragma GCC unroll 4
        for (size_t k = 0; k < PRODUCT_WAYS; k++) {
            const size_t number = first + (k < taken ? k : taken - 1);

            item[k] = items + (are_codes ? positions[number] : number) * stride;
            sums[k] = _mm256_setzero_si256();
        }
        for (size_t at = 0; at < padded; at += ANN_BLOCK) {
            const __m256i low = load_32_bytes(point + at), high = load_32_bytes(point + at + 32);

#pragma GCC unroll 4
            for (size_t k = 0; k < PRODUCT_WAYS; k++) {
                const __m256i product = are_codes ? code_block_product(item[k] + at / 2, low, high)
                                                  : centroid_block_product(item[k] + at, low, high);

                sums[k] = _mm256_add_epi32(sums[k], product);
            }
        }
        store_four_totals(sums, taken == PRODUCT_WAYS ? out + first : totals);
        if (taken < PRODUCT_WAYS) memcpy(out + first, totals, taken * sizeof *out);
    }
}

ANN_AVX2 static void code_products_avx2(const struct ann_shape *shape, const int8_t *point,
                                        const uint8_t *codes, const uint32_t *positions,
                                        size_t count, double *out)
{
    products_avx2(true, point, shape->padded, codes + CODE_HEADER, positions, shape->code_bytes,
                  count, out);
}

ANN_AVX2 static void centroid_products_avx2(const struct ann_shape *shape, const int8_t *point,
                                            const uint8_t *centroids, size_t count, double *out)
{
    products_avx2(false, point, shape->padded, centroids + CENTROID_HEADER, NULL,
                  shape->centroid_bytes, count, out);
}
#endif

void sdb__ann_code_products(const struct ann_shape *shape, const struct ann_point *point,
                            const uint8_t *codes, const uint32_t *positions, size_t count,
                            double *out)
{
    const double offset = CODE_OFFSET * point->sum, scale = point->scale;
    const size_t stride = shape->code_bytes;
    const bool has_simd = sdb__ann_has_simd();

    assert(shape->space != SPACE_BITS);
#ifdef ANN_AVX2
    if (has_simd && count) code_products_avx2(shape, point->values, codes, positions, count, out);
#endif
    for (size_t i = 0; !has_simd && i < count; i++)
        out[i] = code_product_portable(point->values, codes + positions[i] * stride + CODE_HEADER,
                                       shape->padded);
    for (size_t i = 0; i < count; i++)
        out[i] = (out[i] - offset) * scale *
                 ann_get_float(codes + positions[i] * stride + CODE_SCALE);
}

void sdb__ann_centroid_products(const struct ann_shape *shape, const struct ann_point *point,
                                const uint8_t *centroids, size_t count, double *out)
{
    const double offset = CENTROID_OFFSET * point->sum, scale = point->scale;
    const size_t stride = shape->centroid_bytes;
    const bool has_simd = sdb__ann_has_simd();

#ifdef ANN_AVX2
    if (has_simd && count) centroid_products_avx2(shape, point->values, centroids, count, out);
#endif
    for (size_t i = 0; !has_simd && i < count; i++)
        out[i] = centroid_product_portable(point->values, centroids + i * stride + CENTROID_HEADER,
                                           shape->padded);
    for (size_t i = 0; i < count; i++)
        out[i] = (out[i] - offset) * scale * ann_get_float(centroids + i * stride + CENTROID_SCALE);
}
