/* SPDX-License-Identifier: Apache-2.0 */
/*
 * table_inner.h: a hash table (sdb/table.h) as its own files see it.
 *
 * Slots are in groups of fifteen. A byte of each key's hash, its *tag*, stands beside those of its
 * group, away from the slots: so one look says which slot may have a key, and mostly that none has,
 * in memory that is small enough to be near. Low bits of the hash choose the group. Is it full, the
 * next one is group ^ 1, then ^ 2, …; who has to pass it sets one of its eight *marks*, by his
 * hash, and nobody looks further whose mark is not set. The last of them to leave clears them all.
 *
 * A slot is two words, a key and its value. A key of up to eight bytes is a word itself; longer
 * ones are *far*: they lie behind their hash and size elsewhere. The slots of a group, and the
 * sizes of their keys, are its *bucket*. Up to 2^SEGMENT_BITS groups are a *segment*, and a
 * directory says which segment is whose:
 *
 *     bits of a hash   … d d d g g g g g g          directory  000 001 010 011 100 101 110 111
 *                        └ segment └ group in it                └───┴── A ──┴───┘   B   A   C …
 *
 * I1 a key stands in the first of its groups that had a free slot when it came, and all before it
 * have its mark, and have counted it, unless their count is at its end (PASSED_MOST), where it
 * stays. I2 free slots have tag 0. I3 a segment is never full.
 */
#ifndef SDB_ENGINE_BASE_TABLE_INNER_H
#define SDB_ENGINE_BASE_TABLE_INNER_H

#define XXH_INLINE_ALL /* of a short key the hash is a matter of some instructions */
#include <xxhash.h>

#include "engine/base/inline.h"
#include "engine/base/lanes.h"
#include "engine/base/mutant.h"
#include "engine/base/table.h"

enum { SLOTS = 15, ALL_SLOTS = (1 << SLOTS) - 1, SEGMENT_BITS = 6, PASSED_MOST = 255 };
enum { SECRET = 24 };               /* words of it */
enum { FAR = SDB_TABLE_SHORT + 1 }; /* in place of a size */

struct group {
    uint8_t tags[SLOTS];
    uint8_t marks;
};

struct far_key {
    uint32_t hash; /* the lower half */
    uint32_t size;
    uint8_t bytes[];
};

_Static_assert(sizeof(struct far_key) == TABLE_HEAD, "who lends keys leaves room for it");

struct slot {
    union {
        uint64_t word; /* its bytes, and zeros */
        struct far_key *far;
    } key;
    void *value;
};

struct bucket {
    uint8_t sizes[SLOTS];
    uint8_t passed;
    struct slot slots[SLOTS];
};

/* An entry of the directory: all that a search needs. Several may be the same. */
struct segment {
    struct group *groups;
    struct bucket *buckets;
};

/* In front of a segment's groups, in the place of one. */
struct segment_head {
    uint32_t room; /* for so many more keys; then it grows */
    unsigned bits; /* of the directory's numbers that lead here */
};

/* Segments that have memory, and are unused. */
struct spares {
    struct segment first;
    size_t count;
    size_t untouched; /* the first so many of their bytes may have no pages yet */
};

struct sdb_table {
    struct segment *segments;          /* the directory */
    uint32_t segment_mask, group_mask; /* of the two below */
    unsigned segment_bits; /* the directory has a segment for each number of so many bits */
    unsigned group_bits;   /* and a segment so many groups; until SEGMENT_BITS there is one */
    uint64_t secret[SECRET]; /* random; with a seed alone long keys could be made to collide */
    uint64_t count;
    uint64_t changes;        /* how often keys have left their slots */
    bool borrows;
    const sdb_allocator *allocator;
    /* table_grow.c */
    struct block *blocks;    /* all memory but for keys, the newest first */
    struct segment only;     /* the directory, while there is one segment */
    struct segment *doubled; /* the next directory; NULL: it is not begun */
    size_t copied;           /* entries of this one that it has, twice each */
    struct spares spares;    /* those that are taken next */
    struct spares later;     /* and then */
};

/* Both halves of a product in one. */
static inline uint64_t fold(uint64_t a, uint64_t b)
{
    return XXH3_mul128_fold64(a, b);
}

static inline uint64_t hash_word(const sdb_table *t, uint64_t word)
{
    return fold(fold(word ^ t->secret[0], t->secret[1]), t->secret[2]);
}

static inline uint32_t mask_of(unsigned bits) { return (uint32_t)((UINT64_C(1) << bits) - 1); }

static inline const struct segment *segment_of(const sdb_table *t, uint32_t hash)
{
    return &t->segments[hash >> SEGMENT_BITS & t->segment_mask];
}

static inline struct segment_head *head_of(const struct segment *s)
{
    return (struct segment_head *)(void *)(s->groups - 1);
}

static inline struct far_key *far_key_of(const void *bytes)
{
    return (struct far_key *)((uintptr_t)bytes - sizeof(struct far_key));
}

/* The lines of a bucket in which most of its keys are. */
static INLINE void bring_near(const struct bucket *b)
{
    __builtin_prefetch(b);
    __builtin_prefetch(&b->slots[3]);
    __builtin_prefetch(&b->slots[7]);
}

/* A bit for each slot that is free; and for each that has a key. */
static inline unsigned free_of(const struct group *g) { return lanes_equal(g, 0) & ALL_SLOTS; }

static inline unsigned used_of(const struct group *g) { return free_of(g) ^ ALL_SLOTS; }

/* Which of a group's marks is a key's: by the bits that a directory needs last. */
static inline unsigned mark_of(uint32_t hash) { return hash >> 29; }

/* A key goes past a group; and one that did has left (I1). */
static inline void pass(const struct segment *s, size_t group, uint32_t hash)
{
    uint8_t *passed = &s->buckets[group].passed;

    s->groups[group].marks |= (uint8_t)(1u << mark_of(hash));
    if (*passed < (MUTANT(passing_not_counted) ? 1 : PASSED_MOST)) ++*passed;
}

static inline void unpass(const struct segment *s, size_t group)
{
    uint8_t *passed = &s->buckets[group].passed;

    if (*passed < PASSED_MOST && --*passed == 0) s->groups[group].marks = 0;
}

/* Gives the segment of a hash room, where it has none. */
SDB_MUST_USE sdb_status sdb__table_grow(sdb_table *t, uint32_t hash);
/* Takes one step towards the memory of later segments: every few puts into a large table. */
enum { PREPARE_EACH = 4, PREPARE_FROM = 1 << 15 /* keys */ };
void sdb__table_prepare(sdb_table *t);

#endif
