/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_kernels.c: the loops over the boxes of a node, with AVX2 where the processor has it.
 *
 * Both forms of a kernel return identical results. The compiler vectorizes the portable form of the
 * match for the instructions that every processor of the target has.
 */
#include <float.h>

#include "engine/base/inline.h"
#include "index/geo/spatial/rtree_node.h"

/* Matches the groups whose bits are set in `groups`. The padding of the last group may match. */
typedef void match_fn(const struct rtree_node *node, size_t columns,
                      const struct rtree_filter *filter, uint32_t groups, struct rtree_mask *out);

static uint32_t all_groups(const struct rtree_node *node)
{
    return (uint32_t)((UINT64_C(1) << rtree_group_count(node->count)) - 1);
}

static INLINE void add_group(struct rtree_mask *mask, size_t group, unsigned bits)
{
    mask->words[group / 8] |= (uint64_t)bits << group % 8 * RTREE_LANES;
}

static INLINE void match_node(match_fn *match, const struct rtree_node *node, unsigned columns,
                              const struct rtree_filter *filter, struct rtree_mask *out)
{
    uint32_t groups = all_groups(node);
    unsigned count = node->count;

    if (node->groups) {
        struct rtree_mask near = {{0}};
        struct rtree_filter parents;

        rtree_filter_parents(filter, columns, &parents);
        match(node->groups, columns, &parents, all_groups(node->groups), &near);
        groups &= (uint32_t)near.words[0];
        for (uint32_t rest = groups; rest; rest &= rest - 1)
            __builtin_prefetch(node->ids + (size_t)__builtin_ctz(rest) * RTREE_LANES);
    }
    *out = (struct rtree_mask){{0}};
    match(node, columns, filter, groups, out);
    out->words[count / 64] &= (UINT64_C(1) << count % 64) - 1;
}

static void match_portable(const struct rtree_node *node, size_t columns,
                           const struct rtree_filter *filter, uint32_t groups,
                           struct rtree_mask *out)
{
    for (; groups; groups &= groups - 1) {
        size_t group = (size_t)__builtin_ctz(groups);
        int32_t outside[RTREE_LANES] = {0};
        unsigned bits = 0;

        for (size_t c = 0; c < columns; c++) {
            const int32_t *v = node->coordinates + c * node->stride + group * RTREE_LANES;

            for (unsigned i = 0; i < RTREE_LANES; i++)
                outside[i] |= (v[i] < filter->low[c]) | (v[i] > filter->high[c]);
        }
        for (unsigned i = 0; i < RTREE_LANES; i++) bits |= (unsigned)!outside[i] << i;
        add_group(out, group, bits);
    }
}

void sdb__rtree_match_portable(const struct rtree_node *node, const struct rtree_filter *filter,
                               struct rtree_mask *out)
{
    match_node(match_portable, node, node->columns, filter, out);
}

void sdb__rtree_distances_portable(const struct rtree_shape *shape, const struct rtree_node *node,
                                   unsigned group, const double *point, double out[RTREE_LANES])
{
    for (size_t i = 0; i < RTREE_LANES; i++) {
        const int32_t *slot = node->coordinates + (size_t)group * RTREE_LANES + i;
        double sum = 0;

        for (size_t d = 0; d < shape->dimensions; d++) {
            double below = rtree_to_double(shape, slot[2 * d * node->stride]) - point[d];
            double above = point[d] - rtree_to_double(shape, slot[(2 * d + 1) * node->stride]);
            double gap = below > above ? below : above;

            if (gap > 0) sum += gap * gap;
        }
        out[i] = sum < DBL_MAX ? sum : DBL_MAX;
    }
}

#if defined(__x86_64__)
#include <immintrin.h>

#define AVX2 __attribute__((target("avx2")))

static AVX2 INLINE __m256i load_group(const struct rtree_node *node, size_t column, size_t group)
{
    return _mm256_load_si256(
        (const void *)(node->coordinates + column * node->stride + group * RTREE_LANES));
}

static AVX2 INLINE void match_groups(const struct rtree_node *node, size_t columns,
                                     const struct rtree_filter *filter, uint32_t groups,
                                     struct rtree_mask *out)
{
    for (; groups; groups &= groups - 1) {
        size_t group = (size_t)__builtin_ctz(groups);
        __m256i outside = _mm256_setzero_si256();

#pragma GCC unroll 4
        for (size_t c = 0; c < columns; c++) {
            __m256i v = load_group(node, c, group);
            __m256i below = _mm256_cmpgt_epi32(_mm256_set1_epi32(filter->low[c]), v);
            __m256i above = _mm256_cmpgt_epi32(v, _mm256_set1_epi32(filter->high[c]));

            outside = _mm256_or_si256(outside, _mm256_or_si256(below, above));
        }
        add_group(out, group, (unsigned)_mm256_movemask_ps(_mm256_castsi256_ps(outside)) ^ 0xff);
    }
}

static AVX2 void match_avx2(const struct rtree_node *node, const struct rtree_filter *filter,
                            struct rtree_mask *out)
{
    if (node->columns == 4) match_node(match_groups, node, 4, filter, out);
    else match_node(match_groups, node, node->columns, filter, out);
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

static AVX2 void distances_avx2(const struct rtree_node *node, size_t group, const double *point,
                                double *out)
{
    const __m256d limit = _mm256_set1_pd(DBL_MAX);
    __m256d left = _mm256_setzero_pd(), right = left;

    for (size_t c = 0; c < node->columns; c += 2) {
        __m256 min = to_floats(load_group(node, c, group));
        __m256 max = to_floats(load_group(node, c + 1, group));
        __m256d at = _mm256_set1_pd(point[c / 2]);

        left = add_gap(left, _mm256_castps256_ps128(min), _mm256_castps256_ps128(max), at);
        right = add_gap(right, _mm256_extractf128_ps(min, 1), _mm256_extractf128_ps(max, 1), at);
    }
    _mm256_storeu_pd(out, _mm256_min_pd(left, limit));
    _mm256_storeu_pd(out + 4, _mm256_min_pd(right, limit));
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
                          unsigned group, const double *point, double out[RTREE_LANES])
{
#if defined(__x86_64__)
    if (!shape->is_integer && __builtin_cpu_supports("avx2")) {
        distances_avx2(node, group, point, out);
        return;
    }
#endif
    sdb__rtree_distances_portable(shape, node, group, point, out);
}
