/* SPDX-License-Identifier: Apache-2.0 */
/*
 * term_source.h: the postings that one term of a query stands for in one segment.
 *
 * A prefix, suffix or fuzzy term, or one with synonyms, expands to any number of dictionary terms.
 * Their postings are merged into one list in memory, which is then treated as a single term.
 */
#ifndef SDB_INDEX_INVERTED_SEARCH_TERM_SOURCE_H
#define SDB_INDEX_INVERTED_SEARCH_TERM_SOURCE_H

#include "index/inverted/search/search_state.h"

struct term_source {
    const struct text_term *term; /* NULL until it has been looked up */
    const struct inv_segment *segment;
    uint32_t count; /* postings; 0 if the segment has none */
    bool merged;
    struct inv_term entry; /* if it is not merged; includes deleted documents */
    /* A merged list, which has only live documents: */
    uint32_t *docs, *freqs;
    size_t *starts;      /* count + 1 offsets into `positions` */
    uint64_t *positions; /* NULL until sdb__term_source_positions */
};

/* Looks term `index` of a phrase up, once per search. Returns NULL on an error. */
struct term_source *sdb__term_source(struct search_state *state, size_t segment,
                                     const struct text_phrase *phrase, uint32_t index);

/* Loads all positions of a merged list. A position that several terms share is kept once. */
bool sdb__term_source_positions(struct search_state *state, struct term_source *source);

/* The number of live documents in the list. */
uint32_t sdb__term_source_live_count(struct search_state *state, const struct term_source *source);

/* The first index in [from, count) whose value is at least `target`, or count. */
static inline uint32_t search_gallop(const uint32_t *values, uint32_t from, uint32_t count,
                                     int64_t target)
{
    uint32_t step = 1, size;

    while (step <= count - from && values[from + step - 1] < target) {
        from += step;
        step *= 2;
    }
    for (size = step - 1 < count - from ? step - 1 : count - from; size;) {
        uint32_t half = size / 2;
        bool below = values[from + half] < target;

        from = below ? from + half + 1 : from;
        size = below ? size - half - 1 : half;
    }
    return from;
}

#endif
