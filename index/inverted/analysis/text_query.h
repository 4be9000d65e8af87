/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_query.h: the syntax tree of a full-text query, and its parser.
 *
 * The language is FTS5's, optionally with suffix (*ing) and fuzzy (word~, word~2) terms. A query is
 * a tree of AND, OR and NOT nodes. Each leaf is one phrase, or a NEAR group of several. Column
 * filters are already pushed down to the leaves, and terms are already tokenized.
 *
 * A query owns all of its memory and does not refer to the text or the tokenizer. Any number of
 * threads may read it.
 */
#ifndef SDB_INDEX_INVERTED_ANALYSIS_TEXT_QUERY_H
#define SDB_INDEX_INVERTED_ANALYSIS_TEXT_QUERY_H

#include "engine/base/mem.h"
#include "index/inverted/analysis/tokenizer.h"

#define TEXT_QUERY_DEPTH_MAX 256     /* levels of the tree */
#define TEXT_QUERY_NESTING_MAX 100   /* nested parentheses; each takes about 600 bytes of stack */
#define TEXT_QUERY_TERMS_MAX 65536u  /* terms, and phrases, of one parsed query */
#define TEXT_QUERY_EDITS_MAX 2u      /* edit distance of a fuzzy term */
#define TEXT_QUERY_NEAR_DEFAULT 10u

enum text_term_kind { TEXT_TERM_EXACT, TEXT_TERM_PREFIX, TEXT_TERM_SUFFIX, TEXT_TERM_FUZZY };

struct text_term {
    const uint8_t *text;
    uint32_t size; /* 1 to TEXT_TOKEN_MAX */
    enum text_term_kind kind;
    unsigned max_edits;        /* FUZZY: 1 or 2, counted in characters */
    struct text_term *synonym; /* a list of alternatives of the same kind; or NULL */
    bool continues;            /* the next term of the phrase belongs to the same word */
    bool ignores_data;         /* EXACT, PREFIX: terms are compared only up to a NUL (tokendata) */
};

/* Terms at consecutive positions. Any of them may be of any kind. */
struct text_phrase {
    struct text_term *terms;
    uint32_t term_count;    /* 0 only in a TEXT_NODE_NONE */
    uint32_t number;        /* its index in text_query.phrases */
    bool anchored;          /* ^: it must start at position 0 of a column */
    uint32_t chain_distance; /* in a chain: the most tokens between it and the phrase before */
    struct text_node *node; /* the leaf that holds it */
};

enum text_node_kind {
    /*
     * A leaf that matches nothing: an empty phrase, or a column filter that leaves no column. Its
     * phrases, if any, still have numbers. It can stand wherever a leaf can.
     */
    TEXT_NODE_NONE,
    TEXT_NODE_MATCH, /* a leaf: one phrase, or a NEAR group if there are several */
    TEXT_NODE_AND,   /* two or more children, none of them an AND */
    TEXT_NODE_OR,    /* two or more children, none of them an OR */
    TEXT_NODE_NOT,   /* exactly two children: the first and not the second */
};

struct text_node {
    enum text_node_kind kind;
    uint32_t height; /* 0 for a leaf */
    struct text_node **children;
    uint32_t child_count;
    /* Leaves only: */
    uint32_t phrase_count;
    struct text_phrase **phrases;
    uint32_t near_distance;  /* the maximum number of tokens between the phrases; <= INT32_MAX */
    bool is_chain;           /* FTS3's NEAR: each phrase need only be near its neighbors */
    const uint64_t *columns; /* a bitmap of (column_count + 63) / 64 words; NULL: all columns */
};

struct text_query {
    struct text_node *root;       /* never NULL */
    struct text_phrase **phrases; /* in FTS5's order */
    uint32_t phrase_count;
    uint32_t column_count;
    struct arena arena;
    struct text_query *merged; /* a list of the queries that sdb__text_query_and gave to this one */
};

static inline bool text_node_has_column(const struct text_node *leaf, uint32_t column)
{
    return !leaf->columns || (leaf->columns[column / 64] >> (column % 64) & 1);
}

/* What the index stores for a term, as in FTS5's `detail` option. */
enum text_query_detail { TEXT_QUERY_DETAIL_FULL, TEXT_QUERY_DETAIL_COLUMN, TEXT_QUERY_DETAIL_NONE };

enum text_query_syntax {
    TEXT_SYNTAX_FTS5,
    TEXT_SYNTAX_EXTENDED,  /* FTS5's, with suffix and fuzzy terms */
    TEXT_SYNTAX_ANY_WORDS, /* free text without operators: the OR of its tokens */
    TEXT_SYNTAX_ALL_WORDS, /* the same with AND */
    TEXT_SYNTAX_FTS3,      /* only for sdb__text_query_fts3 */
    TEXT_SYNTAX_FTS4,      /* the same with ^ before a word */
};

struct text_query_options {
    const sdb_allocator *allocator;
    struct tokenizer *tokenizer;
    const char *const *column_names; /* compared without regard to ASCII case */
    uint32_t column_count;
    enum text_query_detail detail; /* a query that needs more is refused */
    enum text_query_syntax syntax;
};

/*
 * Parses a query, which ends after `size` bytes or at a NUL. The caller handles FTS5's special
 * queries (*reads, *id) first.
 *
 * SDB_INVALID and SDB_LIMIT leave FTS5's message, which programs compare, in sdb_errmsg(), and the
 * byte offset of the error in *out_error_offset. If that pointer is NULL, the message ends with
 * " (at byte N of the query)" instead.
 */
sdb_status sdb__text_query_parse(const struct text_query_options *options, const char *text,
                                 size_t size, struct text_query **out, size_t *out_error_offset);

/*
 * Parses a query of FTS3 or FTS4. A phrase without a column filter searches `default_column`, or
 * all columns if there is no such column.
 */
sdb_status sdb__text_query_fts3(const struct text_query_options *options, uint32_t default_column,
                                const char *text, size_t size, struct text_query **out);

/* Creates a query of one phrase of `query`, or of all phrases of a leaf. It borrows their terms. */
sdb_status sdb__text_query_part(const struct text_query *query, struct text_phrase *const *phrases,
                                uint32_t count, struct text_query **out);

/*
 * Creates the query that a trigram index uses for `column LIKE pattern` or `column GLOB pattern`.
 * It matches a superset of the rows, so the caller still evaluates the operator. *out is NULL if
 * the pattern has no run of three literal characters: every row is then a candidate. A LIKE must
 * have no ESCAPE clause.
 */
sdb_status sdb__text_query_pattern(const struct text_query_options *options, bool glob,
                                   uint32_t column, const char *pattern, size_t size,
                                   struct text_query **out);

/* Restricts every leaf to one column, for `column MATCH ...`. An error leaves it unchanged. */
sdb_status sdb__text_query_restrict(struct text_query *query, uint32_t column);

/*
 * Sets *query to (*query AND other); either may be NULL. It takes `other` even on an error, which
 * leaves *query unchanged. As in FTS5, the phrases of `other` are numbered first.
 */
sdb_status sdb__text_query_and(struct text_query **query, struct text_query *other);

/* Appends the tree in query syntax to `out`, without a NUL. `column_names` may be NULL. */
sdb_status sdb__text_query_format(const struct text_query *query, const char *const *column_names,
                                  const sdb_allocator *allocator, struct buffer *out);

/* Accepts NULL. */
void sdb__text_query_free(struct text_query *query);

#endif
