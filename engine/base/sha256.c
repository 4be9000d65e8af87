/* SPDX-License-Identifier: Apache-2.0 */
/* sha256.c: the compression function of SHA-256 (FIPS 180-4, section 6.2). */
#include "engine/base/sha256.h"

#include "engine/base/hash_blocks.h"

/* The first 32 bits of the fractions of the cube roots of the first 64 primes. */
static const uint32_t cube_roots[64] = {
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
};

static inline uint32_t rotate_right(uint32_t word, unsigned bits)
{
    return hash_rotate_left(word, 32 - bits);
}

static void sha256_compress(uint32_t *state, uint32_t block[HASH_BLOCK_WORDS])
{
    uint32_t a = state[0], b = state[1], c = state[2], d = state[3];
    uint32_t e = state[4], f = state[5], g = state[6], h = state[7];

#pragma GCC unroll 64
    for (unsigned i = 0; i < 64; i++) {
        uint32_t *word = &block[i % 16], sum = h + cube_roots[i] + (g ^ (e & (f ^ g)));

        if (i >= 16) {
            const uint32_t early = block[(i - 15) % 16], late = block[(i - 2) % 16];

            *word += rotate_right(early, 7) ^ rotate_right(early, 18) ^ early >> 3;
            *word += rotate_right(late, 17) ^ rotate_right(late, 19) ^ late >> 10;
            *word += block[(i - 7) % 16];
        }
        sum += *word + (rotate_right(e, 6) ^ rotate_right(e, 11) ^ rotate_right(e, 25));
        h = g;
        g = f;
        f = e;
        e = d + sum;
        sum += (a & b) | (c & (a | b));
        sum += rotate_right(a, 2) ^ rotate_right(a, 13) ^ rotate_right(a, 22);
        d = c;
        c = b;
        b = a;
        a = sum;
    }
    state[0] += a;
    state[1] += b;
    state[2] += c;
    state[3] += d;
    state[4] += e;
    state[5] += f;
    state[6] += g;
    state[7] += h;
}

static const struct hash_algorithm sha256_algorithm = {sha256_compress, true, SHA256_SIZE / 4, {
    0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19,
}};

void sdb__sha256(const void *a, size_t a_size, const void *b, size_t b_size,
                 uint8_t out[SHA256_SIZE])
{
    sdb__hash_blocks_pair(&sha256_algorithm, a, a_size, b, b_size, out);
}
