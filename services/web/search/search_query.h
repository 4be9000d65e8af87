/* SPDX-License-Identifier: Apache-2.0 */
/* search_query.h: the parameters of a query, and its state while it runs. */
#ifndef SDB_SERVICES_WEB_SEARCH_SEARCH_QUERY_H
#define SDB_SERVICES_WEB_SEARCH_SEARCH_QUERY_H

#include "index/inverted/analysis/text_unicode.h"
#include "index/inverted/search/text_search.h"
#include "services/web/search/search_fields.h"
#include "services/web/search/search_tally.h"

enum {
    QUERY_BYTES_MAX = 1024,
    QUERY_LIMIT_MAX = 1000,
    QUERY_OFFSET_MAX = 100000,
    QUERY_FILTERS_MAX = 32,
    QUERY_FACETS_MAX = 8,
    QUERY_SORTS_MAX = 8,
    QUERY_PATTERNS_MAX = 16,
    QUERY_EXACT_MAX = 32, /* further words do not count as exact ones */
    QUERY_WORD_BYTES = 64 /* longer words are not suggested, corrected or expanded */
};

/* The share of its score that a match of alternatives can gain by having their words as typed. */
#define EXACT_BONUS 0.25

enum { FILTER_LESS = 1, FILTER_EQUAL = 2, FILTER_GREATER = 4 };

struct query_filter {
    size_t field;
    sdb_slice value;   /* NUL-terminated */
    unsigned accepted; /* FILTER_... */
    uint32_t group;    /* a bit, which alternatives share */
    bool is_negated, is_number, is_period;
    bool looks_malformed; /* as price==10 does; it is still valid for text */
    double number;
    double from, to; /* the period in Unix seconds, without its end */
};

struct query_sort {
    size_t field;
    bool is_descending;
};

/* What becomes of a member in a filter, facet or sort that no document of the index has. */
enum unknown_members {
    UNKNOWN_BY_INDEX, /* the index's option "strict" decides */
    UNKNOWN_ALLOWED,
    UNKNOWN_REFUSED,
    UNKNOWN_REPORTED /* for the node that merges replies, since another node may have the member */
};

struct query_parameters {
    const char *text;
    uint64_t offset, limit, facet_limit;
    bool matches_any, corrects_typos, highlights, is_local, completes_last_word;
    enum unknown_members unknown_members;
    /* The members in use. A `field` is a position in this list. */
    sdb_slice names[QUERY_FILTERS_MAX + QUERY_FACETS_MAX + QUERY_SORTS_MAX];
    size_t name_count, date_field; /* SIZE_MAX without the member "date" */
    sdb_slice facets[QUERY_FACETS_MAX];
    size_t facet_fields[QUERY_FACETS_MAX];
    struct query_filter filters[QUERY_FILTERS_MAX];
    struct query_sort sorts[QUERY_SORTS_MAX];
    size_t facet_count, filter_count, sort_count;
    const char *vector; /* NULL, or a JSON array or base64 */
    uint64_t neighbors;
    double effort;
    uint32_t filter_groups; /* those that a match must have, and no others */
};

/* Returns the position of a name in `names`, and adds it if it is new. */
size_t sdb__site_use_field(struct query_parameters *parameters, sdb_slice name);
/* `text` overrides q; either string may be NULL. */
sdb_status sdb__site_parameters(const char *text, const char *query_string, struct arena *arena,
                                struct query_parameters *out);

struct sort_key {
    enum { KEY_NUMBER, KEY_TEXT, KEY_MISSING } kind;
    bool is_descending;
    double number;
    sdb_slice text; /* also that of a number which the double may have rounded */
};

struct ranked_hit {
    struct sort_key *keys;
    uint32_t key_count;
    uint32_t exact_words; /* the words of the query that the document has as typed */
    double score;
    uint64_t rowid;
    struct json json; /* when replies are merged */
};

/* A wildcard whose stems also belong to words that it does not match. */
struct pattern_check {
    const struct text_node *leaf;
    struct text_term *words;  /* those that it matches, unless `prefix` covers their stems */
    struct text_term prefix;  /* of stems; empty unless the only wildcard is a final * */
    struct rowid_probe *word_probe, *prefix_probe;
};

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
    bool has_alternatives; /* a match need not have all of those */

    struct rowid_probe *probes, *exact[QUERY_EXACT_MAX], **phrase_probes;
    struct pattern_check checks[QUERY_PATTERNS_MAX];
    size_t exact_count, check_count;
    bool has_phrases; /* of several terms, which must lie within one value */
    struct text_query *whole_query; /* if `query` leaves out the exclusions, for their checks */

    struct field_reader fields;
    uint32_t compared_filters; /* a bit for each filter that has met a value of a fitting type */
    uint32_t typed_filters;    /* the same for a number or a date, if the filter looks malformed */
    uint32_t literal_filters;  /* the same for a value that is exactly its text */
    struct sort_key keys[QUERY_SORTS_MAX]; /* of the current match */
    struct arena key_arena;
    struct unicode_cache characters;
    struct text_writer scratch;

    struct neighbor *neighbors; /* by rowid (search_vector.c) */
    size_t neighbor_count;

    struct ranked_hit *hits;
    size_t hit_count, hit_capacity, key_bytes;
    size_t cutoff; /* the position plus 1 of a hit that a match must beat to reach the page, or 0 */
    int64_t now;
    uint64_t total, unfiltered;
    struct tally facets[QUERY_FACETS_MAX];
};

/* Sets run->query, run->plain and run->checks (search_syntax.c). */
sdb_status sdb__site_parse(struct query_run *run, const char *text);
/* Writes the members of a hit, except its score (search_snippet.c). */
sdb_status sdb__site_write_hit(struct query_run *run, uint64_t rowid);

/* ---- search_filter.c: these use the values in run->fields --------------------------------- */

sdb_status sdb__site_read_filter(const char *text, struct query_parameters *out);
bool sdb__site_passes_filters(struct query_run *run, double date);
sdb_status sdb__site_count_facets(struct query_run *run);
/* After the last match: fails if the type of a member does not suit its filter, facet or sort. */
sdb_status sdb__site_check_fields(const struct query_run *run);
/* Writes a member of a reply that lists the names whose bits are set, unless there are none. */
void sdb__site_write_names(const struct query_parameters *p, const char *member, uint64_t fields,
                           struct text_writer *out);
/* After the last match: sets a bit for each name that has no value in any document of the index. */
sdb_status sdb__site_find_unknown(const struct query_run *run, uint64_t *out_fields);
/* Fails with SDB_INVALID if the bit of any name is set. */
sdb_status sdb__site_refuse_unknown(const struct query_parameters *p, uint64_t fields);

static inline bool query_is_strict(const struct query_parameters *p, const sdb_search *index)
{
    return p->unknown_members == UNKNOWN_BY_INDEX ? index->options.is_strict
                                                  : p->unknown_members == UNKNOWN_REFUSED;
}

/* ---- search_order.c ----------------------------------------------------------------------- */

sdb_status sdb__site_read_sort(const char *list, struct query_parameters *out);
/* Negative if the first ranked_hit comes before the second. */
int sdb__site_compare_hits(const void *left, const void *right);
void sdb__site_sort_hits(struct ranked_hit *hits, size_t count);
/* Sets the keys from run->fields. They are borrowed until the next call, unless they are kept. */
sdb_status sdb__site_find_keys(struct query_run *run, double date, struct ranked_hit *hit);
sdb_status sdb__site_keep_keys(struct query_run *run, struct ranked_hit *hit);
/* Shortens run->hits, and frees their keys. */
void sdb__site_drop_hits(struct query_run *run, size_t kept);
/* Both concern the members of a hit in a reply that decide its place. */
void sdb__site_write_order(const struct ranked_hit *hit, struct text_writer *out);
sdb_status sdb__site_read_order(const struct query_parameters *p, struct json json,
                                struct arena *arena, struct ranked_hit *hit);

/* ---- search_exact.c: the rowids of one parsed query must ascend ---------------------------- */

sdb_status sdb__site_open_exact(struct query_run *run);
sdb_status sdb__site_open_checks(struct query_run *run);
/* Counts the exact words of a hit or, for alternatives, raises its score. */
sdb_status sdb__site_rank_exact(struct query_run *run, struct ranked_hit *hit);
/* Whether a match of run->query also holds for the words and values as written. */
sdb_status sdb__site_verify(struct query_run *run, uint64_t rowid, bool *out_matches);
void sdb__site_close_probes(struct query_run *run);

/* ---- search_phrase.c ---------------------------------------------------------------------- */

/* Whether an instance lies within one value. `search` has one phrase, and is at that rowid. */
sdb_status sdb__site_verify_phrase(struct query_run *run, struct text_search *search,
                                   uint32_t term_count, uint64_t rowid, bool *out_holds);

/* ---- search_words.c ----------------------------------------------------------------------- */

/* Sets run->word_reader, unless it is open. */
sdb_status sdb__site_open_words(struct query_run *run);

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
