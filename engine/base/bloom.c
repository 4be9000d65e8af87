/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bloom.c
 *
 * Idea: with AVX2 the seven places of a mixture are lanes of a vector. Each picks its 32 bits out
 *   of either half of the line, and shifts its bit to where a sign is.
 * Invariants: I1 the answer is that of bloom_has_each: filters go from machine to machine.
 * Costs: some 25 instructions for seven places, 70 one by one.
 * Not here: which line (filter_bloom.c, index/lsm/node_filter.c).
 */
#include "engine/base/bloom.h"

#ifdef __x86_64__
#include <immintrin.h>

/* A bit for each place of a mixture, if the line has it. */
static inline __attribute__((target("avx2"))) unsigned found_in(const uint8_t *line, uint64_t mixed)
{
    __m256i all = _mm256_set1_epi64x((long long)mixed);
    __m256i even = _mm256_srlv_epi64(all, _mm256_setr_epi64x(0, 18, 36, 54));
    __m256i places = _mm256_blend_epi32(even, _mm256_slli_epi64(even, 32 - 9), 0xaa);
    __m256i words = _mm256_srli_epi32(places, 5);
    __m256 low = _mm256_permutevar8x32_ps(_mm256_loadu_ps((const void *)line), words);
    __m256 high = _mm256_permutevar8x32_ps(_mm256_loadu_ps((const void *)(line + 32)), words);
    __m256 picked = _mm256_blendv_ps(low, high, (__m256)_mm256_slli_epi32(places, 31 - 8));
    __m256i above = _mm256_andnot_si256(places, _mm256_set1_epi32(31));

    return (unsigned)_mm256_movemask_ps((__m256)_mm256_sllv_epi32((__m256i)picked, above));
}

static __attribute__((target("avx2"))) bool has_at_once(const uint8_t *line, uint64_t hash,
                                                        unsigned probes)
{
    unsigned missing = 0;

    for (; probes > BLOOM_MIXED; probes -= BLOOM_MIXED, hash += BLOOM_STEP)
        missing |= ~found_in(line, bloom_mix(hash)) & ((1u << BLOOM_MIXED) - 1);
    return !(missing | (~found_in(line, bloom_mix(hash)) & ((1u << probes) - 1)));
}
#endif

bool sdb__bloom_has(const uint8_t *line, uint64_t hash, unsigned probes)
{
#ifdef __x86_64__
    if (__builtin_cpu_supports("avx2")) return has_at_once(line, hash, probes);
#endif
    return bloom_has_each(line, hash, probes);
}
