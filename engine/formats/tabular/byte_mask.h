/* SPDX-License-Identifier: Apache-2.0 */
/*
 * byte_mask.h: finds any of four bytes in 32 at a time.
 *
 * SSE2 and NEON are part of the base instruction sets, so there is no run-time dispatch.
 */
#ifndef SDB_ENGINE_FORMATS_TABULAR_BYTE_MASK_H
#define SDB_ENGINE_FORMATS_TABULAR_BYTE_MASK_H

#include <stddef.h>
#include <stdint.h>
#if defined(__SSE2__)
#include <emmintrin.h>
#elif defined(__aarch64__)
#include <arm_neon.h>
#endif

enum { MASK_BYTES = 32 };

struct byte_set {
    char bytes[4];
};

/* Bit i is set if at[i] is in the set, for i below 16. */
static inline uint32_t mask_half(const char *at, struct byte_set set)
{
#if defined(__SSE2__)
    const __m128i v = _mm_loadu_si128((const __m128i *)(const void *)at);
    const __m128i first = _mm_or_si128(_mm_cmpeq_epi8(v, _mm_set1_epi8(set.bytes[0])),
                                       _mm_cmpeq_epi8(v, _mm_set1_epi8(set.bytes[1])));
    const __m128i second = _mm_or_si128(_mm_cmpeq_epi8(v, _mm_set1_epi8(set.bytes[2])),
                                        _mm_cmpeq_epi8(v, _mm_set1_epi8(set.bytes[3])));

    return (uint32_t)_mm_movemask_epi8(_mm_or_si128(first, second));
#elif defined(__aarch64__)
    static const uint8_t weights[16] = {1, 2, 4, 8, 16, 32, 64, 128, 1, 2, 4, 8, 16, 32, 64, 128};
    const uint8x16_t v = vld1q_u8((const uint8_t *)at);
    uint8x16_t hits = vdupq_n_u8(0);

    for (int i = 0; i < 4; i++)
        hits = vorrq_u8(hits, vceqq_u8(v, vdupq_n_u8((uint8_t)set.bytes[i])));
    hits = vandq_u8(hits, vld1q_u8(weights));
    return vaddv_u8(vget_low_u8(hits)) | (uint32_t)vaddv_u8(vget_high_u8(hits)) << 8;
#else
    uint32_t mask = 0;

    for (int i = 0; i < 16; i++)
        for (int k = 0; k < 4; k++) mask |= (uint32_t)(at[i] == set.bytes[k]) << i;
    return mask;
#endif
}

/* The same for the bytes from `at` to `end`, at most MASK_BYTES. That many must be readable. */
static inline uint32_t mask_of(const char *at, const char *end, struct byte_set set)
{
    const uint32_t mask = mask_half(at, set) | mask_half(at + 16, set) << 16;

    return end - at >= MASK_BYTES ? mask : mask & ((UINT32_C(1) << (end - at)) - 1);
}

/* The first byte of the set, or `end`. */
static inline const char *mask_find(const char *at, const char *end, struct byte_set set)
{
    for (; at < end; at += MASK_BYTES) {
        const uint32_t mask = mask_of(at, end, set);

        if (mask) return at + __builtin_ctz(mask);
    }
    return end;
}

#endif
