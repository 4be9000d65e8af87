/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_model.h: random documents and queries, and a brute-force evaluator that works on the
 * documents' words, straight from the definitions in text_search.h.
 */
#ifndef SDB_TESTS_MODELS_TEXT_SEARCH_SEARCH_MODEL_H
#define SDB_TESTS_MODELS_TEXT_SEARCH_SEARCH_MODEL_H

#include "index/inverted/search/text_api.h"
#include "index/inverted/search/text_search.h"

enum {
    MODEL_COLUMNS = 3,
    MODEL_COLUMN_WORDS = 40,
    MODEL_WORDS = 150,
    MODEL_PHRASES = 128,
    MODEL_TEXT = 8192
};

struct model_document {
    bool live;
    int64_t rowid;
    uint8_t sizes[MODEL_COLUMNS];
    uint8_t words[MODEL_COLUMNS][MODEL_COLUMN_WORDS];
};

struct search_model {
    uint64_t random;
    char words[MODEL_WORDS][8];
    struct model_document *documents; /* by ascending rowid */
    size_t document_count;
    sdb_db *db;
    sdb_text *text;
};

struct model_match {
    int64_t rowid;
    double score;
    uint64_t digest; /* of its instances; see model_digest */
};

uint32_t model_random(struct search_model *model, uint32_t bound);

/* Builds an index in memory, with overlapping segments and with replaced and deleted documents. */
void model_open(struct search_model *model, uint64_t seed, size_t document_count);
void model_close(struct search_model *model);

void model_column_text(const struct search_model *model, const struct model_document *document,
                       int column, char out[MODEL_TEXT]);

/* Writes a random query. `extended` allows suffix and fuzzy terms. */
void model_query_text(struct search_model *model, bool extended, char out[MODEL_TEXT]);
struct text_query *model_parse(struct search_model *model, const char *text);

/* `weights` has room for MODEL_COLUMNS. */
struct text_ranking model_ranking(struct search_model *model, double *weights);

/* Stores all matches in rowid order and returns their number. */
size_t model_evaluate(const struct search_model *model, const struct text_query *query,
                      const struct text_ranking *ranking, struct model_match *out_matches,
                      uint64_t out_phrase_documents[MODEL_PHRASES]);

/* Adds an instance to a digest that starts at 0. The order matters. */
uint64_t model_digest(uint64_t digest, uint32_t phrase, uint32_t column, uint32_t position);
/* The current document of a search. */
struct model_match model_current(struct text_search *search, int64_t rowid);

#endif
