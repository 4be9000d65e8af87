/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bloom.h: the bits of a key in one line of memory: what Bloom filters are made of here.
 *
 * Who asks waits for memory once, whatever the number of bits. The line is chosen by the upper half
 * of a key's hash; its bits come from a mixture of all of it.
 *
 * Source: Putze et al., Cache-, hash- and space-efficient Bloom filters, WEA 2007.
 */
#ifndef SDB_ENGINE_BASE_BLOOM_H
#define SDB_ENGINE_BASE_BLOOM_H

#include <stdbool.h>
#include <stdint.h>

enum { BLOOM_LINE = 64, BLOOM_WORDS = BLOOM_LINE / 8, BLOOM_MIXED = 7 };

/* A number out of which BLOOM_MIXED places of 9 bits each can be taken. */
static inline uint64_t bloom_mix(uint64_t hash)
{
    uint64_t mixed = (hash ^ hash >> 32) * UINT64_C(0x9e3779b97f4a7c15);

    return mixed ^ mixed >> 29;
}

/* What a hash goes on by when the places of one mixture are used up. */
#define BLOOM_STEP UINT64_C(0xd1342543de82ef95)

/* The places of a key's bits, 0 to 511, one after the other. Begin with the hash alone. */
struct bloom_places {
    uint64_t hash, mixed;
    unsigned left;
};

static inline unsigned bloom_next(struct bloom_places *p)
{
    if (p->left) {
        p->mixed >>= 9;
    } else {
        p->mixed = bloom_mix(p->hash);
        p->hash += BLOOM_STEP;
        p->left = BLOOM_MIXED;
    }
    p->left--;
    return p->mixed & 511;
}

/* Sets the `probes` bits of a key. */
static inline void bloom_set(uint8_t *line, uint64_t hash, unsigned probes)
{
    for (struct bloom_places places = {.hash = hash}; probes; probes--) {
        unsigned place = bloom_next(&places);

        line[place / 8] |= (uint8_t)(1 << place % 8);
    }
}

/* Has a line all of them? */
static inline bool bloom_has_each(const uint8_t *line, uint64_t hash, unsigned probes)
{
    unsigned all = 1;

    for (struct bloom_places places = {.hash = hash}; probes; probes--) {
        unsigned place = bloom_next(&places);

        all &= (unsigned)line[place / 8] >> place % 8;
    }
    return all;
}

/* The same, of several at once where the processor can. */
bool sdb__bloom_has(const uint8_t *line, uint64_t hash, unsigned probes);

#endif
