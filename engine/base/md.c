/* SPDX-License-Identifier: Apache-2.0 */
/* md.c: the compression functions of MD5 (RFC 1321) and SHA-1 (FIPS 180-4, section 6.1). */
#include "engine/base/md.h"

#include "engine/base/hash_blocks.h"

/* floor(2^32 * |sin(i + 1)|) */
static const uint32_t md5_sines[64] = {
    0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a, 0xa8304613, 0xfd469501,
    0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be, 0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821,
    0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8,
    0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a,
    0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70,
    0x289b7ec6, 0xeaa127fa, 0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665,
    0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92, 0xffeff47d, 0x85845dd1,
    0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391,
};

static void md5_compress(uint32_t *state, uint32_t block[HASH_BLOCK_WORDS])
{
    static const uint8_t shifts[4][4] = {
        {7, 12, 17, 22}, {5, 9, 14, 20}, {4, 11, 16, 23}, {6, 10, 15, 21}};
    uint32_t a = state[0], b = state[1], c = state[2], d = state[3];

#pragma GCC unroll 64
    for (unsigned i = 0; i < 64; i++) {
        uint32_t sum = a + md5_sines[i];

        if (i < 16) sum += block[i] + (d ^ (b & (c ^ d)));
        else if (i < 32) sum += block[(5 * i + 1) % 16] + (c & ~d) + (b & d);
        else if (i < 48) sum += block[(3 * i + 5) % 16] + (b ^ c ^ d);
        else sum += block[7 * i % 16] + (c ^ (b | ~d));
        a = d;
        d = c;
        c = b;
        b += hash_rotate_left(sum, shifts[i / 16][i % 4]);
    }
    state[0] += a;
    state[1] += b;
    state[2] += c;
    state[3] += d;
}

static void sha1_compress(uint32_t *state, uint32_t block[HASH_BLOCK_WORDS])
{
    uint32_t a = state[0], b = state[1], c = state[2], d = state[3], e = state[4];

#pragma GCC unroll 80
    for (unsigned i = 0; i < 80; i++) {
        uint32_t *word = &block[i % 16], sum = hash_rotate_left(a, 5) + e;

        if (i >= 16) {
            *word ^= block[(i - 3) % 16] ^ block[(i - 8) % 16] ^ block[(i - 14) % 16];
            *word = hash_rotate_left(*word, 1);
        }
        if (i < 20) sum += 0x5a827999 + (d ^ (b & (c ^ d)));
        else if (i < 40) sum += 0x6ed9eba1 + (b ^ c ^ d);
        else if (i < 60) sum += 0x8f1bbcdc + ((b & c) | (d & (b | c)));
        else sum += 0xca62c1d6 + (b ^ c ^ d);
        e = d;
        d = c;
        c = hash_rotate_left(b, 30);
        b = a;
        a = sum + *word;
    }
    state[0] += a;
    state[1] += b;
    state[2] += c;
    state[3] += d;
    state[4] += e;
}

static const struct hash_algorithm md5_algorithm = {
    md5_compress, false, MD5_SIZE / 4, {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476}};
static const struct hash_algorithm sha1_algorithm = {
    sha1_compress, true, SHA1_SIZE / 4,
    {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0}};

void sdb__md5_begin(struct hash_blocks *hash)
{
    sdb__hash_blocks_begin(hash, &md5_algorithm);
}

void sdb__md5(const void *a, size_t a_size, const void *b, size_t b_size, uint8_t out[MD5_SIZE])
{
    sdb__hash_blocks_pair(&md5_algorithm, a, a_size, b, b_size, out);
}

void sdb__sha1(const void *a, size_t a_size, const void *b, size_t b_size, uint8_t out[SHA1_SIZE])
{
    sdb__hash_blocks_pair(&sha1_algorithm, a, a_size, b, b_size, out);
}
