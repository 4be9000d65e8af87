/* SPDX-License-Identifier: Apache-2.0 */
/* hash_blocks.h: the buffering and padding (Merkle-Damgard) that MD5, SHA-1 and SHA-256 share. */
#ifndef SDB_ENGINE_BASE_HASH_BLOCKS_H
#define SDB_ENGINE_BASE_HASH_BLOCKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { HASH_BLOCK_BYTES = 64, HASH_BLOCK_WORDS = 16, HASH_STATE_WORDS_MAX = 8 };

struct hash_algorithm {
    /* Mixes a block, which it may overwrite, into the state. */
    void (*compress)(uint32_t *state, uint32_t block[HASH_BLOCK_WORDS]);
    bool is_big_endian;
    unsigned state_words; /* the digest is the final state */
    uint32_t initial_state[HASH_STATE_WORDS_MAX];
};

struct hash_blocks {
    const struct hash_algorithm *algorithm;
    uint64_t size;
    uint32_t state[HASH_STATE_WORDS_MAX];
    uint8_t pending[HASH_BLOCK_BYTES];
};

void sdb__hash_blocks_begin(struct hash_blocks *hash, const struct hash_algorithm *algorithm);
/* `data` may be NULL if `size` is 0. */
void sdb__hash_blocks_add(struct hash_blocks *hash, const void *data, size_t size);
void sdb__hash_blocks_end(struct hash_blocks *hash, uint8_t *out_digest);
/* Hashes `a` followed by `b`. The digest may overwrite them. */
void sdb__hash_blocks_pair(const struct hash_algorithm *algorithm, const void *a, size_t a_size,
                           const void *b, size_t b_size, uint8_t *out_digest);

/* `bits` is from 1 to 31. */
static inline uint32_t hash_rotate_left(uint32_t word, unsigned bits)
{
    return word << bits | word >> (32 - bits);
}

#endif
