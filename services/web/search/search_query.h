/* SPDX-License-Identifier: Apache-2.0 */
/* search_query.h: the parameters of a query, and its state while it runs. */
#ifndef SDB_SERVICES_WEB_SEARCH_SEARCH_QUERY_H
#define SDB_SERVICES_WEB_SEARCH_SEARCH_QUERY_H

#include "index/inverted/search/text_search.h"
#include "services/web/search/search_tally.h"

enum {
    QUERY_BYTES_MAX = 1024,
    QUERY_LIMIT_MAX = 1000,
    QUERY_OFFSET_MAX = 100000,
    QUERY_FILTERS_MAX = 32,
    QUERY_FACETS_MAX = 8,
    QUERY_WORD_BYTES = 64 /* longer words are not suggested, corrected or expanded */
};

enum { FILTER_LESS = 1, FILTER_EQUAL = 2, FILTER_GREATER = 4 };

struct query_filter {
    sdb_slice name, value;
    unsigned accepted; /* FILTER_... */
    uint32_t group;    /* a bit, which alternatives share */
    bool is_number, is_date;
    double number;
};

struct query_parameters {
    const char *text;
    uint64_t offset, limit, facet_limit;
    bool matches_any, corrects_typos, highlights, is_local, is_descending;
    sdb_slice sort; /* empty: by score */
    sdb_slice facets[QUERY_FACETS_MAX];
    struct query_filter filters[QUERY_FILTERS_MAX];
    size_t facet_count, filter_count;
    uint32_t filter_groups;
};

/* `text` overrides q; either string may be NULL. */
sdb_status sdb__site_parameters(const char *text, const char *query_string, struct arena *arena,
                                struct query_parameters *out);

struct ranked_hit {
    double key; /* descending; 0 without a sort, and -INFINITY without a value */
    double score;
    uint64_t rowid;
    struct json json; /* when replies are merged */
};

void sdb__site_sort_hits(struct ranked_hit *hits, size_t count);

struct query_run {
    sdb_search *index;
    sdb_txn *txn;
    struct arena arena;
    struct query_parameters parameters;
    struct inv_reader *text_reader, *word_reader;
    struct tokenizer *stemmer;  /* of the index */
    struct tokenizer *splitter; /* of the dictionary, but it keeps wildcards */

    struct text_query *query;
    struct text_search *search; /* in rowid order */
    sdb_slice plain[QUERY_BYTES_MAX / 2 + 1]; /* the parts of the text that may be respelled */
    size_t plain_count;

    struct ranked_hit *hits;
    size_t hit_count, hit_capacity;
    double threshold; /* a lower score cannot reach the page */
    int64_t now;
    uint64_t total;
    struct tally facets[QUERY_FACETS_MAX];
};

/* Sets run->query and run->plain (search_syntax.c). */
sdb_status sdb__site_parse(struct query_run *run, const char *text);
/* Writes the members of a hit, except its score (search_snippet.c). */
sdb_status sdb__site_write_hit(struct query_run *run, uint64_t rowid);

/* ---- search_words.c ----------------------------------------------------------------------- */

/*
 * Counts the documents of each word that is within `max_edits` of `pattern` or, if that is 0, that
 * matches it with * and ?.
 */
sdb_status sdb__site_find_words(struct query_run *run, sdb_slice pattern, unsigned max_edits,
                                struct tally *words);
/* Replaces the unknown words of the text that was parsed last. The result may be the same text. */
sdb_status sdb__site_respell(struct query_run *run, const char *text, const char **out_text);

/* ---- search_merge.c ----------------------------------------------------------------------- */

struct node_reply {
    const char *node;
    struct text_writer body;
    char error[256]; /* empty if the node has answered */
};

/* Combines the replies to a query or to a request for suggestions. It marks malformed ones. */
sdb_status sdb__site_merge(const struct query_parameters *parameters, bool is_suggestion,
                           struct node_reply *replies, size_t count, struct text_writer *out);

#endif
