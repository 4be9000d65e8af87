/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_search.h: runs a full-text query on a snapshot of an index.
 *
 * A search is a cursor over the matching documents, in rowid order or best first. For its current
 * document it reports what FTS5 gives to auxiliary functions: phrase instances, token counts and
 * scores. Phrase counts and sizes are in the query, and token totals are in the reader.
 *
 * The reader and the query must outlive the search. One thread uses a search at a time. After an
 * error other than a wrong argument, all later calls return the same status.
 */
#ifndef SDB_INDEX_INVERTED_SEARCH_TEXT_SEARCH_H
#define SDB_INDEX_INVERTED_SEARCH_TEXT_SEARCH_H

#include "index/inverted/analysis/highlight.h"
#include "index/inverted/analysis/text_query.h"
#include "index/inverted/store/inv_reader.h"

struct text_search;

#define TEXT_SEARCH_MEMORY_DEFAULT ((size_t)256 << 20)

/*
 * With N documents, of which n contain the phrase, f its weighted frequency in a document of L
 * tokens, and A the average of L, a score is the sum over all phrases of:
 */
enum text_formula {
    /*
     * idf * 2.2 f / (f + 1.2 (0.25 + 0.75 L / A)), with idf = ln((N - n + 0.5) / (n + 0.5)), or
     * 1e-6 if that is not positive. FTS5's bm25() is exactly -1.0 times this score.
     */
    TEXT_FORMULA_FTS5,
    /*
     * The same with idf = ln(1 + (N - n + 0.5) / (n + 0.5)), summed over the terms of the phrase.
     * Here n counts the documents that contain the term in any column.
     */
    TEXT_FORMULA_BM25,
    /* idf * sqrt(f / L), with idf = 1 + ln((N + 1) / (n + 1)), summed over the phrase's terms. */
    TEXT_FORMULA_TFIDF,
};

/* Higher scores are better. With INV_DETAIL_NONE, weights other than 1 give SDB_INVALID. */
struct text_ranking {
    enum text_formula formula;
    const double *weights; /* by column; copied. Columns from weight_count on have weight 1. */
    size_t weight_count;
};

enum text_order {
    TEXT_ORDER_ROWID,
    TEXT_ORDER_ROWID_DESC,
    TEXT_ORDER_RANK, /* by descending score, then by ascending rowid */
};

/* Start from TEXT_SEARCH_OPTIONS_INIT. */
struct text_search_options {
    const sdb_allocator *allocator;
    enum text_order order;
    int64_t min_rowid, max_rowid; /* inclusive; they do not change any score */
    struct text_ranking ranking;  /* for TEXT_ORDER_RANK */
    uint64_t limit; /* TEXT_ORDER_RANK: returns only the best `limit`, and prunes; 0: all */
    bool colocated; /* the tokenizer may put several tokens at one position (synonyms) */
    /*
     * Lets searches of one query on one reader share the documents per phrase, which can be costly
     * to count: an entry for each phrase, UINT64_MAX until a search fills it in. May be NULL.
     */
    uint64_t *phrase_documents;
    /*
     * SDB_LIMIT if the search needs more bytes; 0 means TEXT_SEARCH_MEMORY_DEFAULT. A prefix,
     * suffix or fuzzy term takes 8 bytes per document; with positions 16, and 8 per occurrence.
     * Ranking without a limit takes 24 bytes per match.
     */
    size_t memory_max;
    /*
     * Called regularly in long loops, and before large allocations, with the bytes that the search
     * holds or is about to hold. Any status but SDB_OK ends the search. May be NULL.
     */
    sdb_status (*poll)(void *context, size_t memory_bytes);
    void *context;
};

#define TEXT_SEARCH_OPTIONS_INIT                                                                   \
    ((struct text_search_options){                                                                 \
        .allocator = &sdb__mem_default, .min_rowid = INT64_MIN, .max_rowid = INT64_MAX})

/* Opens a search before its first document. */
sdb_status sdb__text_search_open(const struct inv_reader *reader, const struct text_query *query,
                                 const struct text_search_options *options,
                                 struct text_search **out);
/* Accepts NULL. */
void sdb__text_search_close(struct text_search *search);

/* Moves to the next document, or returns SDB_END. The first call of a ranked search ranks. */
sdb_status sdb__text_search_next(struct text_search *search, int64_t *out_rowid);

/*
 * Moves to the first document at or after `rowid` in the search's order, or returns SDB_END. It
 * may move backwards. SDB_INVALID for TEXT_ORDER_RANK.
 */
sdb_status sdb__text_search_seek(struct text_search *search, int64_t rowid, int64_t *out_rowid);

/* Counts the matches within the rowid bounds, whatever the limit. The cursor does not move. */
sdb_status sdb__text_search_count(struct text_search *search, uint64_t *out_count);

/* The number of documents in the index that contain a phrase, within its column filter. */
sdb_status sdb__text_search_phrase_documents(struct text_search *search, uint32_t phrase,
                                             uint64_t *out_count);

/* ---- the current document; SDB_INVALID if there is none ----------------------------------- */

/*
 * The instances that take part in the match, sorted by column, position and phrase. They are
 * borrowed until the cursor moves. They have what sdb__inv_postings_positions reports: with
 * INV_DETAIL_COLUMN all positions are 0, and with INV_DETAIL_NONE there are no instances.
 */
sdb_status sdb__text_search_instances(struct text_search *search,
                                      const struct text_instance **out_instances,
                                      size_t *out_count);

/* Its score under `ranking`. NULL means options.ranking, which a ranked search already knows. */
sdb_status sdb__text_search_score(struct text_search *search, const struct text_ranking *ranking,
                                  double *out_score);

#endif
