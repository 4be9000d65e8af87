/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_query_build.h: builds the tree of a text query from the bottom up.
 *
 * While a tree is built, the children of a node are a linked list, so that a chain of ANDs or ORs
 * is flattened in constant time per operator. sdb__query_builder_finish turns the lists into arrays
 * and numbers the phrases. Everything is allocated in the query's arena.
 */
#ifndef SDB_INDEX_INVERTED_ANALYSIS_TEXT_QUERY_BUILD_H
#define SDB_INDEX_INVERTED_ANALYSIS_TEXT_QUERY_BUILD_H

#include "engine/base/status.h"
#include "index/inverted/analysis/text_query.h"

#define TEXT_QUERY_TOO_DEEP()                                                                      \
    FAIL(SDB_LIMIT, "fts5 expression tree is too large (maximum depth %d)", TEXT_QUERY_DEPTH_MAX)

struct query_node {
    struct text_node node;
    struct query_node *first_child, *last_child, *next_sibling;
    bool only_stopwords; /* a leaf that is empty because all of its words were dropped */
};

struct query_builder {
    const struct text_query_options *options;
    struct text_query *query;
    uint32_t term_count;
};

sdb_status sdb__query_builder_init(struct query_builder *builder,
                                   const struct text_query_options *options);

/* If `status` is SDB_OK, completes the query and returns it in *out. Otherwise frees it. */
sdb_status sdb__query_builder_finish(struct query_builder *builder, sdb_status status,
                                     struct query_node *root, struct text_query **out);

/* Returns zeroed memory, or NULL. */
void *sdb__query_builder_alloc(struct query_builder *builder, size_t size);

/* Counts one term or column name against TEXT_QUERY_TERMS_MAX. */
sdb_status sdb__query_builder_count(struct query_builder *builder);

/*
 * Tokenizes `text` and appends the tokens to a phrase as exact terms. `flags` are
 * TOKENIZE_* flags in addition to TOKENIZE_QUERY.
 */
sdb_status sdb__query_builder_terms(struct query_builder *builder, struct text_phrase *phrase,
                                    unsigned flags, const char *text, size_t size);

/* The same, but the first token is a suffix: it is neither stemmed nor dropped as a stop word. */
sdb_status sdb__query_builder_suffix(struct query_builder *builder, struct text_phrase *phrase,
                                     const char *text, size_t size);

/* Appends one token to a phrase as an exact term. */
sdb_status sdb__query_builder_token(struct query_builder *builder, struct text_phrase *phrase,
                                    const struct text_token *token);

/* Sets the kind of a term and of its synonyms. */
void sdb__query_term_set_kind(struct text_term *term, enum text_term_kind kind, unsigned max_edits);

/* Creates a leaf without phrases. `columns` is a bitmap in the arena, or NULL. */
sdb_status sdb__query_builder_leaf(struct query_builder *builder, const uint64_t *columns,
                                   struct query_node **out);

/* Copies a phrase into a leaf. Only a chain keeps an empty phrase beside others. */
sdb_status sdb__query_builder_add_phrase(struct query_builder *builder, struct query_node *leaf,
                                         const struct text_phrase *phrase);

/* Sets *left to (*left KIND right). If *left is NULL, it becomes `right`. */
sdb_status sdb__query_builder_join(struct query_builder *builder, enum text_node_kind kind,
                                   struct query_node **left, struct query_node *right);

/* The query that the TEXT_SYNTAX_*_WORDS syntaxes make of free text. */
sdb_status sdb__text_query_words(const struct text_query_options *options, const char *text,
                                 size_t size, struct text_query **out);

static inline size_t text_columns_words(uint32_t column_count)
{
    return ((size_t)column_count + 63) / 64;
}

#endif
