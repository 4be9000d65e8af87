/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_kernels.c: the loops over all boxes of a node, with AVX2 where the processor has it.
 *
 * A range test low <= v <= high is the one unsigned comparison v - low <= high - low. Both forms of
 * a kernel return identical results.
 */
#include <float.h>

#include "engine/base/inline.h"
#include "index/geo/spatial/rtree_node.h"

void sdb__rtree_match_portable(const struct rtree_node *node, const struct rtree_filter *filter,
                               struct rtree_mask *out)
{
    *out = (struct rtree_mask){{0}};
    for (unsigned first = 0; first < node->count; first += RTREE_LANES) {
        int32_t outside[RTREE_LANES] = {0};
        uint64_t bits = 0;

        for (size_t c = 0; c < node->columns; c++) {
            const int32_t *v = node->coordinates + c * node->stride + first;

            for (unsigned i = 0; i < RTREE_LANES; i++)
                outside[i] |= (v[i] < filter->low[c]) | (v[i] > filter->high[c]);
        }
        for (unsigned i = 0; i < RTREE_LANES && first + i < node->count; i++)
            bits |= (uint64_t)!outside[i] << i;
        out->words[first / 64] |= bits << first % 64;
    }
}

void sdb__rtree_distances_portable(const struct rtree_shape *shape, const struct rtree_node *node,
                                   const double *point, double *out)
{
    for (unsigned i = 0; i < node->count; i++) {
        double sum = 0;

        for (size_t d = 0; d < shape->dimensions; d++) {
            const int32_t *min = node->coordinates + 2 * d * node->stride + i;
            double below = rtree_to_double(shape, *min) - point[d];
            double above = point[d] - rtree_to_double(shape, min[node->stride]);
            double gap = below > above ? below : above;

            if (gap > 0) sum += gap * gap;
        }
        out[i] = sum < DBL_MAX ? sum : DBL_MAX;
    }
}

#if defined(__x86_64__)
#include <immintrin.h>

#define AVX2 __attribute__((target("avx2")))

static AVX2 INLINE __m256i load_column(const struct rtree_node *node, size_t column, size_t first)
{
    return _mm256_load_si256((const void *)(node->coordinates + column * node->stride + first));
}

static AVX2 INLINE void match_columns(const struct rtree_node *node, size_t columns,
                                      const struct rtree_filter *filter, struct rtree_mask *out)
{
    const uint32_t sign = UINT32_C(1) << 31; /* turns the signed comparison into an unsigned one */
    __m256i low[RTREE_COLUMNS_MAX], span[RTREE_COLUMNS_MAX];
    size_t count = node->count;

    *out = (struct rtree_mask){{0}};
#pragma GCC unroll 4
    for (size_t c = 0; c < columns; c++) {
        uint32_t from = (uint32_t)filter->low[c], to = (uint32_t)filter->high[c];

        if (filter->low[c] > filter->high[c]) return;
        low[c] = _mm256_set1_epi32((int32_t)(from ^ sign));
        span[c] = _mm256_set1_epi32((int32_t)((to - from) ^ sign));
    }
    for (size_t word = 0; 64 * word < count; word++) {
        size_t slots = count - 64 * word < 64 ? count - 64 * word : 64;
        uint64_t rejected = 0;

        for (size_t i = 0; i < slots; i += RTREE_LANES) {
            __m256i outside = _mm256_setzero_si256();

#pragma GCC unroll 4
            for (size_t c = 0; c < columns; c++) {
                __m256i offset = _mm256_sub_epi32(load_column(node, c, 64 * word + i), low[c]);

                outside = _mm256_or_si256(outside, _mm256_cmpgt_epi32(offset, span[c]));
            }
            rejected |= (uint64_t)_mm256_movemask_ps(_mm256_castsi256_ps(outside)) << i;
        }
        out->words[word] = ~rejected & UINT64_MAX >> (64 - slots);
    }
}

static AVX2 void match_avx2(const struct rtree_node *node, const struct rtree_filter *filter,
                            struct rtree_mask *out)
{
    if (node->columns == 4) match_columns(node, 4, filter, out);
    else match_columns(node, node->columns, filter, out);
}

/* rtree_to_float() of 8 coordinates. */
static AVX2 INLINE __m256 to_floats(__m256i v)
{
    return _mm256_castsi256_ps(_mm256_xor_si256(v, _mm256_srli_epi32(_mm256_srai_epi32(v, 31), 1)));
}

static AVX2 INLINE __m256d add_gap(__m256d sum, __m128 min, __m128 max, __m256d at)
{
    __m256d gap = _mm256_max_pd(_mm256_sub_pd(_mm256_cvtps_pd(min), at),
                                _mm256_sub_pd(at, _mm256_cvtps_pd(max)));

    gap = _mm256_max_pd(gap, _mm256_setzero_pd());
    return _mm256_add_pd(sum, _mm256_mul_pd(gap, gap));
}

static AVX2 void distances_avx2(const struct rtree_node *node, const double *point, double *out)
{
    const __m256d limit = _mm256_set1_pd(DBL_MAX);

    for (size_t first = 0; first < node->count; first += RTREE_LANES) {
        __m256d left = _mm256_setzero_pd(), right = left;

        for (size_t c = 0; c < node->columns; c += 2) {
            __m256 min = to_floats(load_column(node, c, first));
            __m256 max = to_floats(load_column(node, c + 1, first));
            __m256d at = _mm256_set1_pd(point[c / 2]);

            left = add_gap(left, _mm256_castps256_ps128(min), _mm256_castps256_ps128(max), at);
            right = add_gap(right, _mm256_extractf128_ps(min, 1), _mm256_extractf128_ps(max, 1),
                            at);
        }
        _mm256_storeu_pd(out + first, _mm256_min_pd(left, limit));
        _mm256_storeu_pd(out + first + 4, _mm256_min_pd(right, limit));
    }
}
#endif

void sdb__rtree_match(const struct rtree_node *node, const struct rtree_filter *filter,
                      struct rtree_mask *out)
{
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2")) {
        match_avx2(node, filter, out);
        return;
    }
#endif
    sdb__rtree_match_portable(node, filter, out);
}

void sdb__rtree_distances(const struct rtree_shape *shape, const struct rtree_node *node,
                          const double *point, double *out)
{
#if defined(__x86_64__)
    if (!shape->is_integer && __builtin_cpu_supports("avx2")) {
        distances_avx2(node, point, out);
        return;
    }
#endif
    sdb__rtree_distances_portable(shape, node, point, out);
}
