/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resident.h: where the pages are that are in memory: what a pager begins with, for the functions
 * that are so short and so often called that they are in line (here and in optimistic.h).
 *
 * A *state word* for each page id: frame + 1 (28 bits, 0: not in memory), exclusive latch (1),
 * shared latches (11), version (24). All latching is compare-and-swap on the word.
 */
#ifndef SDB_ENGINE_PAGER_RESIDENT_H
#define SDB_ENGINE_PAGER_RESIDENT_H

#include "engine/base/policy.h"
#include "engine/pager/mapped_slots.h"

#define WORD_FRAME_BITS 28
#define WORD_FRAME_MASK ((UINT64_C(1) << WORD_FRAME_BITS) - 1)
#define WORD_EXCLUSIVE (UINT64_C(1) << WORD_FRAME_BITS)
#define WORD_SHARED_ONE (UINT64_C(1) << (WORD_FRAME_BITS + 1))
#define WORD_SHARED_MASK (UINT64_C(0x7ff) << (WORD_FRAME_BITS + 1))
#define WORD_VERSION_ONE (UINT64_C(1) << 40)

enum { FIRST_WORDS = 1024, FIRST_FRAMES = 32 }; /* in the first chunks (chunks.h, frames.c) */

/* A table entry is set before word_limit or a state word leads to it, and never changes. */
struct resident {
    _Atomic uint64_t word_limit; /* ids are below it; only grows */
    policy_uses *_Atomic uses;   /* of each frame, for the policy; readers write nothing else */
    uint32_t page_size;
    uintptr_t words[CHUNKS], pages[CHUNKS];
    struct mapped_slots mapped;
};

/*
 * Has a page in memory brought near that is going to be searched: its header, the slots of some
 * seventy entries, and its end, all on their way at once.
 */
static inline void resident_ask(const struct resident *at, const uint8_t *data)
{
    enum { SEARCHED = 576 };

    for (unsigned i = 0; i < SEARCHED; i += 64) __builtin_prefetch(data + i);
    __builtin_prefetch(data + at->page_size - 64);
}

static inline uint8_t *resident_frame(const struct resident *at, uint32_t frame)
{
    return chunk_element(at->pages, FIRST_FRAMES, frame, at->page_size);
}

/* Notes that the page in a frame was used: a load, and a store as long as that changes anything. */
static inline void resident_touch(const struct resident *at, uint32_t frame)
{
    policy_touch(&atomic_load_explicit(&at->uses, memory_order_acquire)[frame]);
}

static inline uint64_t resident_word_limit(const struct resident *at)
{
    return atomic_load_explicit(&at->word_limit, memory_order_acquire);
}

/* The state word of a page id below word_limit. */
static inline _Atomic uint64_t *resident_word(const struct resident *at, uint64_t id)
{
    return chunk_element(at->words, FIRST_WORDS, id, sizeof(uint64_t));
}

struct pager;

static inline const struct resident *resident_of(const struct pager *pager)
{
    return (const struct resident *)(const void *)pager;
}

static inline uint32_t sdb__pager_page_size(const struct pager *pager)
{
    return resident_of(pager)->page_size;
}

#endif
