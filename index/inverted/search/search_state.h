/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_state.h: the state that all parts of one search share.
 *
 * Errors are sticky. The first one is stored in `status`; the function that met it returns false,
 * NULL or DOC_END, so inner loops end without testing anything else. Entry points return `status`.
 */
#ifndef SDB_INDEX_INVERTED_SEARCH_SEARCH_STATE_H
#define SDB_INDEX_INVERTED_SEARCH_SEARCH_STATE_H

#include "engine/base/inline.h"
#include "index/inverted/search/text_search.h"

/* Documents are a segment's ordinals, held in an int64_t so that -1 can mean "before the first". */
#define DOC_END ((int64_t)INT32_MAX)

enum { SEARCH_POLL_WORK = 1 << 14 }; /* postings, positions or terms between two polls */

struct matcher;
struct term_source;
struct search_hit;

struct search_state {
    const struct inv_reader *reader;
    const struct text_query *query;
    struct text_search_options options;
    sdb_status status;
    struct arena arena;
    size_t memory, polled_memory; /* bytes held; and what the last poll was told */
    size_t work;                  /* since the last poll */

    size_t term_count;            /* of all phrases; terms are numbered in phrase order */
    size_t *first_term;           /* by phrase */
    struct term_source **sources; /* by segment, then by term; a segment's row starts as NULL */
    struct inv_terms terms;       /* for dictionary lookups and scans */
    struct inv_postings *scratch; /* for reading a posting list at once */
    struct matcher *matchers;     /* all of them */
    struct matcher *idle;         /* those that are not in use */

    uint64_t *phrase_documents;          /* by phrase, or UINT64_MAX until they are counted */
    double *idf[TEXT_FORMULA_TFIDF + 1]; /* by formula, then by phrase; NULL until needed */
    double *freqs;                       /* by phrase; all 0 between two scores */
};

/* Records `status` if it is the first error. Returns whether the search is still sound. */
static inline bool search_check(struct search_state *state, sdb_status status)
{
    if (SELDOM(status != SDB_OK) && state->status == SDB_OK) state->status = status;
    return state->status == SDB_OK;
}

bool sdb__search_poll(struct search_state *state);

/* Counts work, and polls the caller when enough has been done. */
static inline bool search_work(struct search_state *state, size_t work)
{
    state->work += work;
    return SELDOM(state->work >= SEARCH_POLL_WORK) ? sdb__search_poll(state)
                                                   : state->status == SDB_OK;
}

/* Counts memory against options.memory_max. */
bool sdb__search_charge(struct search_state *state, size_t count, size_t size);
/* Zeroed memory that lasts as long as the search. */
void *sdb__search_keep(struct search_state *state, size_t count, size_t size);
/* As sdb__mem_reserve, for an array that is charged to the search. */
bool sdb__search_grow(struct search_state *state, void *array_pointer, size_t *capacity,
                      size_t need, size_t size);
/* Frees such an array. */
void sdb__search_free(struct search_state *state, void *array, size_t capacity, size_t size);

static inline bool search_reserve(struct search_state *state, void *array_pointer,
                                  size_t *capacity, size_t need, size_t size)
{
    return need <= *capacity || sdb__search_grow(state, array_pointer, capacity, need, size);
}

#endif
