/* SPDX-License-Identifier: Apache-2.0 */
/* search_rank.h: finds the best matches of a search. */
#ifndef SDB_INDEX_INVERTED_SEARCH_SEARCH_RANK_H
#define SDB_INDEX_INVERTED_SEARCH_SEARCH_RANK_H

#include "index/inverted/search/search_score.h"

struct search_hit {
    double score;
    int64_t rowid;
    uint32_t segment, ordinal;
};

/* The caller frees `hits` with sdb__search_free, also after an error. */
struct search_hits {
    struct search_hit *hits;
    size_t count, capacity;
};

/* Fills the zeroed `out` with the best options.limit matches, or all of them, best first. */
bool sdb__search_rank(struct search_state *state, struct search_hits *out);

#endif
