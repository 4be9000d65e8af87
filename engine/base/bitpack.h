/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bitpack.h: arrays of integers with a fixed number of bits each.
 *
 * Value i of width w occupies bits i * w to (i + 1) * w - 1 of a little-endian bit string. The
 * layout is the same for any count, and allows random access. A base is subtracted before packing
 * (frame of reference); sorted values are first turned into deltas.
 *
 * A patched block is a self-describing form of up to 128 values. It stores the high bits of a few
 * outliers apart, so that they do not widen all others (PFOR, Zukowski et al., ICDE 2006):
 *
 *     width                                                     low bits
 *     width + 128, outlier count, high width, outlier indexes,  low bits, high bits
 *
 * Packing may overwrite, and unpacking may read, up to BITPACK_PADDING bytes after the packed data.
 * Unpacking uses AVX2 where the processor has it.
 */
#ifndef SDB_ENGINE_BASE_BITPACK_H
#define SDB_ENGINE_BASE_BITPACK_H

#include "engine/base/bytes.h"

enum {
    BITPACK_PADDING = 32,
    BITPACK_BLOCK = 128,
    BITPACK_HAS_OUTLIERS = 128,
    BITPACK_PATCHED_MAX = 1 + 4 * BITPACK_BLOCK /* bytes that sdb__bitpack_patched_put returns */
};

/* The bits needed for `max`. */
static inline unsigned bitpack_width(uint64_t max)
{
    return max ? 64 - (unsigned)__builtin_clzll(max) : 0;
}

static inline size_t bitpack_size(size_t count, unsigned width)
{
    return (count * width + 7) / 8;
}

/* Packs the low `width` bits (0 to 32) of each value minus `base`. Returns bitpack_size. */
size_t sdb__bitpack_put32(uint8_t *to, const uint32_t *values, size_t count, uint32_t base,
                          unsigned width);
void sdb__bitpack_get32(const uint8_t *from, size_t count, uint32_t base, unsigned width,
                        uint32_t *out_values);
/* The same without SIMD. */
void sdb__bitpack_get32_portable(const uint8_t *from, size_t count, uint32_t base, unsigned width,
                                 uint32_t *out_values);

/* Value i of an array of width 0 to 32, without its base. */
static inline uint32_t bitpack_at(const uint8_t *from, size_t i, unsigned width)
{
    const size_t bit = i * width;

    return (uint32_t)(get_u64(from + bit / 8) >> bit % 8 & ((UINT64_C(1) << width) - 1));
}

/* The same pair for widths 0 to 64. */
size_t sdb__bitpack_put64(uint8_t *to, const uint64_t *values, size_t count, uint64_t base,
                          unsigned width);
void sdb__bitpack_get64(const uint8_t *from, size_t count, uint64_t base, unsigned width,
                        uint64_t *out_values);

/* Replaces each value by its difference from the one before, minus `step`, modulo 2^32. */
void sdb__bitpack_delta(uint32_t *values, size_t count, uint32_t previous, uint32_t step);
/* The inverse. */
void sdb__bitpack_undelta(uint32_t *values, size_t count, uint32_t previous, uint32_t step);
void sdb__bitpack_undelta_portable(uint32_t *values, size_t count, uint32_t previous,
                                   uint32_t step);

/* Writes a patched block of 1 to BITPACK_BLOCK values, at its best width. Returns its size. */
size_t sdb__bitpack_patched_put(uint8_t *to, const uint32_t *values, size_t count);
/* The size of the patched block at `from`, or 0 if it is malformed or does not end by `end`. */
size_t sdb__bitpack_patched_size(const uint8_t *from, const uint8_t *end, size_t count);
/* The width of the largest value in a patched block whose size is not 0. */
static inline unsigned bitpack_patched_width(const uint8_t *from)
{
    return from[0] % (unsigned)BITPACK_HAS_OUTLIERS +
           (from[0] & BITPACK_HAS_OUTLIERS ? from[2] : 0u);
}
/* Decodes a patched block and adds `base` to each value. Returns its size, or 0 if malformed. */
size_t sdb__bitpack_patched_get(const uint8_t *from, const uint8_t *end, size_t count,
                                uint32_t base, uint32_t *out_values);

#endif
