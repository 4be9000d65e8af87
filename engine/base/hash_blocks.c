/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hash_blocks.c: cuts a message into blocks for a compression function, and pads the last one.
 *
 * Stored keys contain these digests, so every build needs them. They are computed here because
 * the amalgamation may depend only on zstd, LZ4 and xxHash.
 */
#include "engine/base/hash_blocks.h"

#include <assert.h>
#include <endian.h>
#include <string.h>

static void compress_block(struct hash_blocks *hash, const uint8_t *bytes)
{
    uint32_t block[HASH_BLOCK_WORDS];

    memcpy(block, bytes, sizeof block);
    if (hash->algorithm->is_big_endian) {
        for (unsigned i = 0; i < HASH_BLOCK_WORDS; i++) block[i] = be32toh(block[i]);
    }
    hash->algorithm->compress(hash->state, block);
}

void sdb__hash_blocks_begin(struct hash_blocks *hash, const struct hash_algorithm *algorithm)
{
    hash->algorithm = algorithm;
    hash->size = 0;
    memcpy(hash->state, algorithm->initial_state, sizeof hash->state);
}

void sdb__hash_blocks_add(struct hash_blocks *hash, const void *data, size_t size)
{
    const uint8_t *next = data;

    while (size) {
        const size_t used = hash->size % HASH_BLOCK_BYTES, room = HASH_BLOCK_BYTES - used;
        const size_t taken = size < room ? size : room;

        if (taken == HASH_BLOCK_BYTES) {
            compress_block(hash, next);
        } else {
            memcpy(hash->pending + used, next, taken);
            if (taken == room) compress_block(hash, hash->pending);
        }
        hash->size += taken;
        next += taken;
        size -= taken;
    }
}

void sdb__hash_blocks_end(struct hash_blocks *hash, uint8_t *out_digest)
{
    static const uint8_t padding[HASH_BLOCK_BYTES] = {0x80};
    const bool is_big_endian = hash->algorithm->is_big_endian;
    const uint64_t bits = is_big_endian ? htobe64(hash->size * 8) : hash->size * 8;

    sdb__hash_blocks_add(hash, padding,
                         HASH_BLOCK_BYTES - (hash->size + sizeof bits) % HASH_BLOCK_BYTES);
    sdb__hash_blocks_add(hash, &bits, sizeof bits);
    assert(hash->size % HASH_BLOCK_BYTES == 0);
    for (size_t i = 0; i < hash->algorithm->state_words; i++) {
        const uint32_t word = is_big_endian ? htobe32(hash->state[i]) : hash->state[i];

        memcpy(out_digest + i * sizeof word, &word, sizeof word);
    }
}

void sdb__hash_blocks_pair(const struct hash_algorithm *algorithm, const void *a, size_t a_size,
                           const void *b, size_t b_size, uint8_t *out_digest)
{
    struct hash_blocks hash;

    sdb__hash_blocks_begin(&hash, algorithm);
    sdb__hash_blocks_add(&hash, a, a_size);
    sdb__hash_blocks_add(&hash, b, b_size);
    sdb__hash_blocks_end(&hash, out_digest);
    explicit_bzero(&hash, sizeof hash); /* the message may be a secret */
}
