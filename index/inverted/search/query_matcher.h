/* SPDX-License-Identifier: Apache-2.0 */
/*
 * query_matcher.h: a tree of cursors that finds the matches of a query in one segment.
 *
 * As for a phrase, matching has two phases: candidates come from document numbers alone, and
 * confirming one may read positions. Ranking rejects most candidates between the two. Recursion
 * is as deep as the query, which TEXT_QUERY_DEPTH_MAX limits.
 */
#ifndef SDB_INDEX_INVERTED_SEARCH_QUERY_MATCHER_H
#define SDB_INDEX_INVERTED_SEARCH_QUERY_MATCHER_H

#include "index/inverted/search/phrase_cursor.h"

struct match_node {
    int64_t doc; /* the current candidate; if DOC_END, the children must not be used */
    enum text_node_kind kind;
    uint32_t count;                /* of children or phrases */
    struct match_node **children;  /* for AND, by ascending cost */
    struct phrase_cursor *phrases; /* of a leaf */
    struct term_cursor *term;      /* of a leaf that is one plain term; else NULL */
    const struct text_node *syntax;
    uint64_t cost;     /* an upper bound of the number of candidates */
    int64_t confirmed; /* the last candidate that was tested */
    bool matches;      /* and its result */
};

struct matcher {
    struct search_state *state;
    struct match_node *root;
    struct phrase_cursor **phrases; /* by number; NULL for those that can never match */
    size_t segment_index;
    const struct inv_segment *segment;
    bool reversed;
    int64_t target, end; /* the last target of sdb__matcher_find; no match is at or after `end` */
    struct matcher *next, *next_idle;
};

/* Takes an idle matcher or builds one. The search owns it. Returns NULL on an error. */
struct matcher *sdb__matcher_acquire(struct search_state *state);
void sdb__matcher_release(struct matcher *matcher);
void sdb__matchers_done(struct search_state *state);

/* Moves before the first document of a segment, of which only those below `end` can match. */
void sdb__matcher_start(struct matcher *matcher, size_t segment, bool reversed, int64_t end);

/* Moves to the first live match from `target` on, in either direction. DOC_END if there is none. */
int64_t sdb__matcher_find(struct matcher *matcher, int64_t target);

int64_t sdb__match_node_move(const struct matcher *matcher, struct match_node *node,
                             int64_t target);

/* Returns the first candidate of a node that is at least `target`, or DOC_END. */
static inline int64_t match_node_advance(const struct matcher *matcher, struct match_node *node,
                                         int64_t target)
{
    if (node->doc >= target) return node->doc;
    if (node->term) return node->doc = term_cursor_advance(node->term, target);
    return sdb__match_node_move(matcher, node, target);
}

/* Whether the node's current candidate is a match. */
bool sdb__match_node_confirm(const struct matcher *matcher, struct match_node *node);

/*
 * Calls `visit` for each phrase that takes part in the confirmed match of `node`: those of the
 * branches that match, and none from the right side of a NOT.
 */
typedef void (*phrase_visit_fn)(void *context, struct phrase_cursor *phrase);
void sdb__match_node_visit(const struct matcher *matcher, struct match_node *node,
                           phrase_visit_fn visit, void *context);

/* Converts a document number of a matcher to its ordinal, or back. */
static inline uint32_t matcher_ordinal(const struct matcher *matcher, int64_t doc)
{
    return (uint32_t)(matcher->reversed ? matcher->segment->doc_count - 1 - doc : doc);
}

/* The ordinals [*out_first, *out_end) of a segment whose rowids are in [min_rowid, max_rowid]. */
void sdb__segment_range(const struct inv_segment *segment, int64_t min_rowid, int64_t max_rowid,
                        int64_t *out_first, int64_t *out_end);

#endif
