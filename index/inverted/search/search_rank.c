/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_rank.c: top-k ranking with block-max pruning.
 *
 * The threshold is the score of the worst of the k best matches so far. The top level of the query
 * is a list of clauses: all are required under AND, and any one suffices under OR. A segment is
 * searched in windows, which end where a block of postings does. In each window, every clause has
 * an upper bound from the impacts of its blocks.
 *
 * AND skips a window whose bounds add up to less than the threshold. OR uses MAXSCORE: the weakest
 * clauses, whose bounds together stay below the threshold, cannot produce a result alone. Only the
 * other, essential ones propose candidates. Each clause that is moved to a candidate replaces its
 * window bound by a bound for that document, and the candidate is dropped as soon as the sum falls
 * short.
 *
 * Bounds only reject. A candidate that passes is confirmed and scored by the same code as in an
 * exhaustive search, so the results are identical. Bounds read no positions: a phrase is bounded by
 * its least frequent term, and column weights by the largest weight.
 */
#include "index/inverted/search/search_rank.h"
#include <stdlib.h>
#include "engine/base/mutant.h"

/* Bounds and scores are rounded differently; with this margin, no tie is pruned. */
#define THRESHOLD_SLACK (1 - 1e-9)

enum { WINDOW_PER_CLAUSE = 32, INSERTION_SORT_MAX = 16 };

struct clause {
    struct match_node *node;
    double idf;   /* if the node is one phrase; else 0 */
    double bound; /* in the current window */
    double below; /* the sum of the bounds of the clauses that are evaluated after this one */
    double order; /* for OR: clauses with a low value are the first to become non-essential */
};

struct ranker {
    struct search_state *state;
    struct scorer scorer;
    struct factor_bound factor;
    struct matcher *matcher;
    struct search_hits *best; /* once it has `limit` hits, a heap with the worst one first */
    uint64_t limit;
    double threshold; /* slightly below the score to beat; 0 until there is one */
    struct clause *clauses;
    size_t clause_count, clause_capacity;
};

/* ---- the best hits ------------------------------------------------------------------------ */

/* Negative weights can produce NaN, which ranks last. */
static bool is_better(const struct search_hit *a, const struct search_hit *b)
{
    if (a->score > b->score) return true;
    if (a->score < b->score) return false;
    if (!isnan(a->score) != !isnan(b->score)) return isnan(b->score);
    return a->rowid < b->rowid;
}

static void sift_down(struct search_hit *heap, size_t count, size_t at, struct search_hit hit)
{
    for (size_t child; (child = 2 * at + 1) < count; at = child) {
        if (child + 1 < count && is_better(&heap[child], &heap[child + 1])) child++;
        if (!is_better(&hit, &heap[child])) break;
        heap[at] = heap[child];
    }
    heap[at] = hit;
}

static void make_heap(struct search_hits *best)
{
    for (size_t i = best->count / 2; i-- > 0;) sift_down(best->hits, best->count, i, best->hits[i]);
}

/* Scores the confirmed match of the matcher, and keeps it if it is among the best. */
static void offer(struct ranker *ranker)
{
    const struct matcher *matcher = ranker->matcher;
    struct search_hits *best = ranker->best;
    uint32_t ordinal = (uint32_t)matcher->root->doc;
    struct search_hit hit = {sdb__scorer_score(&ranker->scorer, matcher),
                             inv_segment_rowid(matcher->segment, ordinal),
                             (uint32_t)matcher->segment_index, ordinal};

    if (best->count == ranker->limit) {
        if (!is_better(&hit, best->hits)) return;
        sift_down(best->hits, best->count, 0, hit);
    } else {
        if (!search_reserve(ranker->state, &best->hits, &best->capacity, (best->count | 15) + 1,
                            sizeof hit))
            return;
        best->hits[best->count++] = hit;
        if (best->count < ranker->limit) return;
        make_heap(best);
    }
    ranker->threshold = best->hits->score * (MUTANT(text_ties_pruned) ? 1 + 1e-9 : THRESHOLD_SLACK);
}

static void consider(struct ranker *ranker, int64_t doc)
{
    const struct matcher *matcher = ranker->matcher;

    if (!inv_segment_is_deleted(matcher->segment, (uint32_t)doc) &&
        match_node_advance(matcher, matcher->root, doc) == doc &&
        sdb__match_node_confirm(matcher, matcher->root))
        offer(ranker);
}

/* Heapsort needs no memory and can be cancelled. */
static void sort_hits(struct ranker *ranker)
{
    struct search_hits *best = ranker->best;

    if (best->count < ranker->limit) make_heap(best);
    for (size_t count = best->count; count > 1 && search_work(ranker->state, 8); count--) {
        struct search_hit last = best->hits[count - 1];

        best->hits[count - 1] = best->hits[0];
        sift_down(best->hits, count - 1, 0, last);
    }
}

/* ---- bounds ------------------------------------------------------------------------------- */

static uint32_t scoring_parts(const struct match_node *node)
{
    return node->kind == TEXT_NODE_NOT ? 1 : node->count;
}

/* An upper bound of what a node adds to the score of any document in [from, to]. */
static double window_bound(struct ranker *ranker, struct match_node *node, int64_t from, int64_t to)
{
    double sum = 0;

    for (uint32_t i = 0; node->doc <= to && i < scoring_parts(node); i++) {
        struct phrase_cursor *phrase;
        double lowest = HUGE_VAL;

        if (node->kind != TEXT_NODE_MATCH) {
            sum += window_bound(ranker, node->children[i], from, to);
            continue;
        }
        phrase = &node->phrases[i];
        for (uint32_t k = 0; k < phrase->term_count; k++) {
            double factor = sdb__term_cursor_bound(&phrase->terms[k], &ranker->factor, from, to);

            if (factor < lowest) lowest = factor;
        }
        sum += ranker->scorer.idf[phrase->phrase->number] * lowest;
    }
    return sum;
}

/* The same for the node's current candidate, which has `length` tokens. */
static double candidate_bound(struct ranker *ranker, struct match_node *node, uint32_t length)
{
    double sum = 0;

    for (uint32_t i = 0; i < scoring_parts(node); i++) {
        struct phrase_cursor *phrase;
        uint32_t lowest = UINT32_MAX;

        if (node->kind != TEXT_NODE_MATCH) {
            if (node->children[i]->doc == node->doc)
                sum += candidate_bound(ranker, node->children[i], length);
            continue;
        }
        phrase = &node->phrases[i];
        for (uint32_t k = 0; k < phrase->term_count; k++) {
            uint32_t freq = term_cursor_freq(&phrase->terms[k]);

            if (freq < lowest) lowest = freq;
        }
        sum += ranker->scorer.idf[phrase->phrase->number] *
               factor_bound(&ranker->factor, lowest, length);
    }
    return sum;
}

static INLINE double clause_bound(struct ranker *ranker, const struct clause *clause,
                                  uint32_t length)
{
    struct term_cursor *term = clause->node->term;

    if (!term) return candidate_bound(ranker, clause->node, length);
    return clause->idf * factor_bound(&ranker->factor, term_cursor_freq(term), length);
}

/* Where the next block ends among the terms that propose the node's candidates. */
static int64_t block_end(struct match_node *node, int64_t from)
{
    int64_t end = DOC_END;

    if (node->doc == DOC_END) return end;
    if (node->kind == TEXT_NODE_MATCH)
        return sdb__term_cursor_block_end(node->phrases->rarest[0], from);
    for (uint32_t i = 0; i < (node->kind == TEXT_NODE_OR ? node->count : 1); i++) {
        int64_t child_end = block_end(node->children[i], from);

        if (child_end < end) end = child_end;
    }
    return end;
}

/* The end of the window that starts at `from`, judging by clauses [first, end). */
static int64_t window_end(struct ranker *ranker, size_t first, size_t end, int64_t from)
{
    /* Setting a window up takes time for every term, so a long query gets long windows. */
    int64_t shortest = from + (int64_t)ranker->state->term_count * WINDOW_PER_CLAUSE, to = DOC_END;

    for (size_t i = first; i < end; i++) {
        int64_t clause_end = block_end(ranker->clauses[i].node, from);

        if (clause_end < to) to = clause_end;
    }
    if (to < shortest) to = shortest;
    return to < ranker->matcher->end ? to : ranker->matcher->end - 1;
}

/*
 * The next candidate of a clause that every result in [from, to] must match, or a number above
 * `to`. It may skip candidates that miss the threshold even if the other clauses add `others`.
 */
static INLINE int64_t propose(struct ranker *ranker, const struct clause *clause, int64_t from,
                              int64_t to, double others)
{
    struct match_node *node = clause->node;

    if (node->doc > to) return node->doc;
    if (clause->idf > 0 && ranker->threshold > others) {
        from = sdb__term_cursor_skip_weak(node->phrases->rarest[0], &ranker->factor, from, to,
                                          (ranker->threshold - others) / clause->idf);
        if (from > to) return from;
    }
    return match_node_advance(ranker->matcher, node, from);
}

/* ---- AND: the clauses are evaluated from first to last ------------------------------------ */

static void search_window_all(struct ranker *ranker, int64_t from, int64_t to)
{
    const struct matcher *matcher = ranker->matcher;
    const struct clause *clauses = ranker->clauses, *end = clauses + ranker->clause_count;

    while (from <= to && search_work(ranker->state, 1)) {
        int64_t doc = propose(ranker, clauses, from, to, clauses->below);
        const struct clause *clause = clauses + 1;
        double sum = 0;

        if (doc > to) return;
        while (clause < end && (from = match_node_advance(matcher, clause->node, doc)) == doc)
            clause++;
        if (clause < end) continue;
        from = doc + 1;
        for (clause = clauses; clause < end; clause++)
            sum += clause_bound(ranker, clause, matcher->segment->lengths[doc]);
        if (sum >= ranker->threshold) consider(ranker, doc);
    }
}

static void search_all(struct ranker *ranker, int64_t from)
{
    while (from < ranker->matcher->end && search_work(ranker->state, ranker->state->term_count)) {
        int64_t to = window_end(ranker, 0, 1, from);
        double sum = 0;

        for (size_t i = ranker->clause_count; i-- > 0;) {
            ranker->clauses[i].below = sum;
            sum += window_bound(ranker, ranker->clauses[i].node, from, to);
        }
        if (sum >= ranker->threshold) search_window_all(ranker, from, to);
        from = to + 1;
        for (size_t i = 0; i < ranker->clause_count; i++)
            if (ranker->clauses[i].node->doc > from) from = ranker->clauses[i].node->doc;
    }
}

/* ---- OR: the clauses are evaluated from last to first ------------------------------------- */

static int compare_clauses(const void *left, const void *right)
{
    double a = ((const struct clause *)left)->order, b = ((const struct clause *)right)->order;

    return (a > b) - (a < b);
}

/* Orders the clauses so that those with many postings and low bounds come first. */
static void order_clauses(struct ranker *ranker, int64_t from, int64_t to)
{
    struct clause *clauses = ranker->clauses;
    size_t count = ranker->clause_count;
    double sum = 0;

    for (size_t i = 0; i < count; i++) {
        struct clause clause = clauses[i];
        size_t at = i;

        clause.bound = window_bound(ranker, clause.node, from, to);
        clause.order = clause.bound / (double)clause.node->cost;
        for (; count <= INSERTION_SORT_MAX && at && clauses[at - 1].order > clause.order; at--)
            clauses[at] = clauses[at - 1];
        clauses[at] = clause;
    }
    if (count > INSERTION_SORT_MAX) qsort(clauses, count, sizeof *clauses, compare_clauses);
    for (size_t i = 0; i < count; i++) {
        clauses[i].below = sum;
        sum += clauses[i].bound;
    }
}

/*
 * The next candidate of the essential clauses, which start at `first`. Up to the second lowest of
 * their candidates, the leading clause has help only from the non-essential ones.
 */
static int64_t propose_any(struct ranker *ranker, size_t first, int64_t from, int64_t to)
{
    const struct clause *begin = ranker->clauses + first;
    const struct clause *end = ranker->clauses + ranker->clause_count;

    while (from <= to && search_work(ranker->state, (size_t)(end - begin))) {
        const struct clause *leader = begin;
        int64_t lowest = DOC_END, second = to + 1;

        for (const struct clause *clause = begin; clause < end; clause++) {
            int64_t doc = match_node_advance(ranker->matcher, clause->node, from);
            int64_t higher = doc < lowest ? lowest : doc;

            leader = doc < lowest ? clause : leader;
            lowest = doc < lowest ? doc : lowest;
            second = higher < second ? higher : second;
        }
        if (lowest >= second) return lowest;
        lowest = propose(ranker, leader, lowest, second - 1, begin->below);
        if (lowest < second) return lowest;
        from = second;
    }
    return DOC_END;
}

/* Returns the index of the first clause that was still essential at the end. */
static size_t search_window_any(struct ranker *ranker, int64_t from, int64_t to)
{
    const struct matcher *matcher = ranker->matcher;
    const struct clause *clauses = ranker->clauses;
    size_t first = 0, count = ranker->clause_count;

    while (from <= to && search_work(ranker->state, count)) {
        int64_t doc;
        uint32_t length;
        double sum = 0;
        size_t i;

        while (first < count && clauses[first].below + clauses[first].bound < ranker->threshold)
            first++;
        if (first == count) break;
        doc = propose_any(ranker, first, from, to);
        if (doc > to) break;
        length = matcher->segment->lengths[doc];
        for (i = first; i < count; i++)
            if (clauses[i].node->doc == doc) sum += clause_bound(ranker, &clauses[i], length);
        for (i = first; i > 0 && sum + clauses[i].below >= ranker->threshold; i--)
            if (match_node_advance(matcher, clauses[i - 1].node, doc) == doc)
                sum += clause_bound(ranker, &clauses[i - 1], length);
        if (sum >= ranker->threshold) consider(ranker, doc);
        from = doc + 1;
    }
    return first;
}

static void search_any(struct ranker *ranker, int64_t from)
{
    size_t first = 0, count = ranker->clause_count;

    while (from < ranker->matcher->end && search_work(ranker->state, ranker->state->term_count)) {
        int64_t to = window_end(ranker, first < count ? first : count - 1, count, from);

        order_clauses(ranker, from, to);
        first = search_window_any(ranker, from, to);
        from = to + 1;
    }
}

/* ---- segments ----------------------------------------------------------------------------- */

static void add_clause(struct ranker *ranker, struct match_node *node)
{
    struct clause *clause = &ranker->clauses[ranker->clause_count];

    if (!node->cost) return;
    *clause = (struct clause){.node = node};
    if (node->kind == TEXT_NODE_MATCH && node->count == 1)
        clause->idf = ranker->scorer.idf[node->phrases->phrase->number];
    ranker->clause_count++;
}

static void search_pruned(struct ranker *ranker, int64_t from)
{
    struct match_node *node = ranker->matcher->root;

    if (!node->cost) return;
    while (node->kind == TEXT_NODE_NOT) node = node->children[0]; /* `consider` applies the rest */
    if (!search_reserve(ranker->state, &ranker->clauses, &ranker->clause_capacity, node->count,
                        sizeof *ranker->clauses))
        return;
    ranker->clause_count = 0;
    if (node->kind == TEXT_NODE_MATCH) add_clause(ranker, node);
    else for (uint32_t i = 0; i < node->count; i++) add_clause(ranker, node->children[i]);
    if (node->kind == TEXT_NODE_OR) search_any(ranker, from);
    else search_all(ranker, from);
}

bool sdb__search_rank(struct search_state *state, struct search_hits *out)
{
    const struct text_search_options *options = &state->options;
    struct ranker ranker = {.state = state, .best = out};
    bool prunes;

    ranker.limit = options->limit ? options->limit : UINT64_MAX;
    if (!sdb__scorer_init(&ranker.scorer, state, &options->ranking)) return false;
    prunes = options->limit && sdb__scorer_bound(&ranker.scorer, &ranker.factor);
    ranker.matcher = sdb__matcher_acquire(state);
    if (!ranker.matcher) return false;
    for (size_t i = 0; i < state->reader->segment_count && state->status == SDB_OK; i++) {
        int64_t doc, end;

        sdb__segment_range(&state->reader->segments[i], options->min_rowid, options->max_rowid,
                           &doc, &end);
        if (doc >= end) continue;
        sdb__matcher_start(ranker.matcher, i, false, end);
        if (prunes) search_pruned(&ranker, doc);
        else for (; (doc = sdb__matcher_find(ranker.matcher, doc)) < end; doc++) offer(&ranker);
    }
    sdb__matcher_release(ranker.matcher);
    sdb__search_free(state, ranker.clauses, ranker.clause_capacity, sizeof *ranker.clauses);
    sort_hits(&ranker);
    return state->status == SDB_OK;
}
