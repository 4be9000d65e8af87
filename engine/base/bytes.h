/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bytes.h: little-endian fields, variable-length integers, and digests of bytes on disk.
 *
 * Everything on disk is little-endian and may be unaligned; these are the only way to it.
 * Varints are LEB128: seven bits a byte, low ones first, at most ten bytes.
 */
#ifndef SDB_ENGINE_BASE_BYTES_H
#define SDB_ENGINE_BASE_BYTES_H

#include <endian.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

static inline uint16_t get_u16(const void *from)
{
    uint16_t v;
    memcpy(&v, from, sizeof v);
    return le16toh(v);
}

static inline uint32_t get_u32(const void *from)
{
    uint32_t v;
    memcpy(&v, from, sizeof v);
    return le32toh(v);
}

static inline uint64_t get_u64(const void *from)
{
    uint64_t v;
    memcpy(&v, from, sizeof v);
    return le64toh(v);
}

static inline void put_u16(void *to, uint16_t v)
{
    v = htole16(v);
    memcpy(to, &v, sizeof v);
}

static inline void put_u32(void *to, uint32_t v)
{
    v = htole32(v);
    memcpy(to, &v, sizeof v);
}

static inline void put_u64(void *to, uint64_t v)
{
    v = htole64(v);
    memcpy(to, &v, sizeof v);
}

/*
 * Below 0, 0 or above 0: which string comes first, by bytes, then by size. NULL of size 0 is one.
 * Short ones are compared in line, and nothing outside them is touched: memcmp may ask for the line
 * behind them, which at the end of a page is another page's, and far away.
 */
static inline int compare_bytes(const void *a, size_t a_size, const void *b, size_t b_size)
{
    enum { WORD = sizeof(uint64_t), SHORT = 64 };
    const uint8_t *p = (const uint8_t *)a, *q = (const uint8_t *)b;
    size_t common = a_size < b_size ? a_size : b_size, i = 0;
    uint64_t x = 0, y = 0;

    if (common > SHORT) {
        int order = memcmp(a, b, common);

        if (order) return order;
    } else if (common >= WORD) {
        for (; x == y && i < common; i += WORD) {
            size_t at = i + WORD <= common ? i : common - WORD; /* the last ones overlap */

            memcpy(&x, p + at, WORD);
            memcpy(&y, q + at, WORD);
        }
        if (x != y) return be64toh(x) < be64toh(y) ? -1 : 1;
    } else if (common >= WORD / 2) { /* two halves, which may overlap */
        x = get_u32(p) | (uint64_t)get_u32(p + common - 4) << 32;
        y = get_u32(q) | (uint64_t)get_u32(q + common - 4) << 32;
        if (x != y) return __builtin_bswap64(x) < __builtin_bswap64(y) ? -1 : 1;
    } else {
        while (i < common && p[i] == q[i]) i++;
        if (i < common) return p[i] < q[i] ? -1 : 1;
    }
    return (a_size > b_size) - (a_size < b_size);
}

enum { VARINT_MAX = 10 };

/* What the two below do with more than a byte. */
size_t sdb__varint_put_long(uint8_t *to, uint64_t v);
size_t sdb__varint_get_long(const uint8_t *from, const uint8_t *end, uint64_t *out_v);

/* Writes v at `to` (room for VARINT_MAX bytes); returns the bytes used. */
static inline size_t sdb__varint_put(uint8_t *to, uint64_t v)
{
    if (v >= 0x80) return sdb__varint_put_long(to, v);
    *to = (uint8_t)v;
    return 1;
}

/* Reads a varint from [from, end); returns the bytes used, 0 when it is cut short or too long. */
static inline size_t sdb__varint_get(const uint8_t *from, const uint8_t *end, uint64_t *out_v)
{
    if (from >= end || *from >= 0x80) return sdb__varint_get_long(from, end, out_v);
    *out_v = *from;
    return 1;
}

/* XXH3, 64 bits, seeded. */
uint64_t sdb__digest(const void *data, size_t size, uint64_t seed);

#endif
