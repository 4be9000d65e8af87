/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lanes.h: sixteen bytes compared with one at once; bit i of an answer is that of byte i.
 *
 * The compiler's vectors become SSE2, NEON or plain code. Only the first has an instruction that
 * gathers the bits; elsewhere a multiplication moves those of eight bytes into the highest one.
 */
#ifndef SDB_ENGINE_BASE_LANES_H
#define SDB_ENGINE_BASE_LANES_H

#ifdef __SSE2__
#include <emmintrin.h>
#endif

#include "engine/base/bytes.h"

typedef uint8_t lanes __attribute__((vector_size(16)));

static inline lanes lanes_at(const void *bytes)
{
    lanes v;

    memcpy(&v, bytes, sizeof v);
    return v;
}

/* Of lanes that are 0 or 255. */
static inline unsigned lanes_bits(lanes v)
{
#ifdef __SSE2__
    return (unsigned)_mm_movemask_epi8((__m128i)v);
#else
    const uint64_t own = UINT64_C(0x8040201008040201), sum = UINT64_C(0x0101010101010101);
    const uint8_t *bytes = (const uint8_t *)&v;

    return (unsigned)((get_u64(bytes) & own) * sum >> 56) |
           (unsigned)((get_u64(bytes + 8) & own) * sum >> 56) << 8;
#endif
}

static inline unsigned lanes_equal(const void *bytes, uint8_t byte)
{
    return lanes_bits((lanes)(lanes_at(bytes) == byte));
}

/* The same of a byte that is given four times, which SSE2 spreads in one step. */
static inline unsigned lanes_equal_four(const void *bytes, uint32_t four)
{
    const uint32_t all __attribute__((vector_size(16))) = {four, four, four, four};

    return lanes_bits((lanes)(lanes_at(bytes) == (lanes)all));
}

/*
 * Sets byte `at` to 0 by storing all sixteen: so the store's address is known before `at` is, and
 * later loads need not wait for that.
 */
static inline void lanes_clear(void *bytes, size_t at)
{
    static const uint8_t one_set[31] = {[15] = 255};
    const lanes v = lanes_at(bytes) & ~lanes_at(one_set + 15 - at);

    memcpy(bytes, &v, sizeof v);
}

/* Those that are `byte` or above. */
static inline unsigned lanes_from(const void *bytes, uint8_t byte)
{
    return lanes_bits((lanes)(lanes_at(bytes) >= byte));
}

#endif
