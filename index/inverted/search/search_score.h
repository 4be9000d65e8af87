/* SPDX-License-Identifier: Apache-2.0 */
/* search_score.h: collection statistics, and the exact score of a match. */
#ifndef SDB_INDEX_INVERTED_SEARCH_SEARCH_SCORE_H
#define SDB_INDEX_INVERTED_SEARCH_SEARCH_SCORE_H

#include "index/inverted/search/query_matcher.h"

struct scorer {
    struct search_state *state;
    struct text_ranking ranking; /* weight_count is 0 if all weights are 1 */
    const double *idf;           /* by phrase; positive */
    double average_length;
};

/* The number of live documents that contain a phrase; it is counted once per search. */
uint64_t sdb__search_phrase_documents(struct search_state *state, uint32_t phrase);

/* Borrows the weights of `ranking`. It is cheap after the first call for a formula. */
bool sdb__scorer_init(struct scorer *scorer, struct search_state *state,
                      const struct text_ranking *ranking);

/* The score of the confirmed match of `matcher`. */
double sdb__scorer_score(const struct scorer *scorer, const struct matcher *matcher);

/* Returns false if the weights allow no bound: one is negative or extreme, or all are 0. */
bool sdb__scorer_bound(const struct scorer *scorer, struct factor_bound *out_bound);

#endif
