/* SPDX-License-Identifier: Apache-2.0 */
/*
 * optimistic.h: reading a page without latching it.
 *
 * A reader looks at the page's state word, reads the page, and looks at the word again: if it is
 * the same, nobody has changed the page meanwhile, and what was read is true. Readers so write no
 * shared memory, and never wait.
 *
 *     sdb__optimistic_begin(pager, id, &seen)      false: latch it instead (or bring it in)
 *     … read seen.data: anything may stand there, even half of a change …
 *     sdb__optimistic_holds(pager, &seen)          false: forget what was read, begin again
 *
 * Rules
 *   R1 Nothing read is acted upon before it holds, but for reading on: a child's id may be looked
 *   up, a size be used to read within the aprons of the frame.
 *   R2 Sizes and offsets taken from the page are bounded (u16 fields) so that no read leaves the
 *   apron, whatever stands there: there is readable memory that far on both sides of all frames.
 *   R3 A page leaves its frame, and is changed, only under its exclusive latch, which changes the
 *   word; frames stay mapped as long as the pager is open.
 *   R4 The word is a seqlock: begin acquires, holds has an acquire fence before it looks again, and
 *   whoever latches exclusively has a release fence before the first change (latch.c, pool.c).
 *
 * The version in the word comes back after 2^24 exclusive latches of one page: a reader would have
 * to sleep in the middle of a read for all of them, and wake at the very one.
 *
 * Threads: any. Under ThreadSanitizer begin always says false, since it cannot see that what was
 * read in vain is thrown away: there, everything is latched.
 * Source: optimistic lock coupling, Leis et al., IEEE Data Eng. Bull. 2019; fences as in Boehm, Can
 * Seqlocks Get Along with Programming Language Memory Models?, MSPC 2012.
 */
#ifndef SDB_ENGINE_PAGER_OPTIMISTIC_H
#define SDB_ENGINE_PAGER_OPTIMISTIC_H

#include "engine/base/mutant.h"
#include "engine/pager/pager.h"

#if defined(__SANITIZE_THREAD__)
#define OPTIMISTIC 0
#endif
#ifndef OPTIMISTIC
#define OPTIMISTIC 1
#endif

/* What must be the same at the end: everything but the shared latches. */
#define WORD_SEEN (~WORD_SHARED_MASK)

/*
 * Readable memory before and after every frame. Two fence sizes of up to 64 KiB are subtracted from
 * the end of a page. The farthest read forwards is of a slot: 65535 × 8 bytes, after the header.
 */
enum { APRON_BEFORE = 128 * 1024, APRON_AFTER = 516 * 1024 };

struct optimistic {
    const uint8_t *data; /* page_size bytes */
    uint64_t id;
    uint64_t word;       /* the state word as it was */
    const _Atomic uint64_t *state;
};

/*
 * False: the page is not in memory, is being changed, or cannot exist. Asks the processor for
 * nothing: for those who read one line of the page.
 */
static inline bool sdb__optimistic_look(const struct pager *pager, uint64_t id,
                                        struct optimistic *out_seen)
{
    const struct resident *at = resident_of(pager);
    const _Atomic uint64_t *state;
    uint64_t word;
    uint32_t frame;

    if (!OPTIMISTIC || id == PAGE_NONE || id >= resident_word_limit(at)) return false;
    state = resident_word(at, id);
    word = atomic_load_explicit(state, memory_order_acquire);
    frame = (uint32_t)(word & WORD_FRAME_MASK);
    if (!frame || (word & WORD_EXCLUSIVE)) return false;
    *out_seen = (struct optimistic){resident_frame(at, frame - 1), id, word & WORD_SEEN, state};
    resident_touch(at, frame - 1);
    return true;
}

/* The same for those who are going to search it. */
static inline bool sdb__optimistic_begin(const struct pager *pager, uint64_t id,
                                         struct optimistic *out_seen)
{
    if (!sdb__optimistic_look(pager, id, out_seen)) return false;
    resident_ask(resident_of(pager), out_seen->data);
    return true;
}

/* True: everything read from the page since begin was so. */
static inline bool sdb__optimistic_holds(const struct pager *pager, const struct optimistic *seen)
{
    (void)pager;
    atomic_thread_fence(memory_order_acquire);
    if (MUTANT(optimistic_read_not_validated)) return true;
    return (atomic_load_explicit(seen->state, memory_order_relaxed) & WORD_SEEN) == seen->word;
}

/* Counts `pages` optimistic reads that held as hits of the cache (latch.c, beside its own). */
void sdb__optimistic_count(struct pager *pager, uint64_t pages);

/*
 * As sdb__optimistic_begin, of a page that is not in memory and is not to come there: it is read
 * into `room` (page_size bytes), and verified. That spares a full cache pages which are wanted
 * once; the system's cache has them if they are wanted again. False: bring it in, which also tells
 * what is wrong with it: it was missed of late, frames are free, or the file is read past the
 * system's cache (fetch.c).
 */
bool sdb__optimistic_glance(struct pager *pager, uint64_t id, uint8_t *room,
                            struct optimistic *out_seen);

/* Brings a page into memory; what latching it says (latch.c). */
SDB_MUST_USE sdb_status sdb__optimistic_fetch(struct pager *pager, uint64_t id);

#endif
