/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_score.c: BM25 and TF-IDF, as text_search.h defines them.
 *
 * Statistics are exact: they leave out deleted documents and do not depend on how the index is
 * split into segments. FTS5's formula needs the documents per phrase, which costs a pass over the
 * phrase's postings and positions unless it is a bare term. The order of the floating-point
 * operations is part of that formula, since its results must equal FTS5's to the last bit.
 */
#include "index/inverted/search/search_score.h"
#include "engine/base/status.h"

#define K1 1.2
#define B 0.75
#define FTS5_IDF_MIN 1e-6
/* Between these, bounds can neither overflow nor lose precision to subnormal numbers. */
#define BOUND_WEIGHT_MIN 1e-30
#define BOUND_WEIGHT_MAX 1e30

static uint64_t term_documents(struct search_state *state, const struct text_phrase *phrase,
                               uint32_t index)
{
    uint64_t count = 0;

    for (size_t segment = 0; segment < state->reader->segment_count; segment++) {
        const struct term_source *source = sdb__term_source(state, segment, phrase, index);

        if (!source) break;
        count += sdb__term_source_live_count(state, source);
    }
    return count;
}

static uint64_t count_phrase(struct search_state *state, struct phrase_cursor *cursor)
{
    uint64_t count = 0;

    for (size_t i = 0; i < state->reader->segment_count; i++) {
        const struct inv_segment *segment = &state->reader->segments[i];

        if (!sdb__phrase_cursor_start(cursor, i, false)) continue;
        for (int64_t doc = 0; search_work(state, 1); doc++) {
            doc = sdb__phrase_cursor_advance(cursor, doc, DOC_END);
            if (doc == DOC_END) break;
            count += !inv_segment_is_deleted(segment, (uint32_t)doc) &&
                     sdb__phrase_cursor_confirm(cursor);
        }
    }
    return count;
}

uint64_t sdb__search_phrase_documents(struct search_state *state, uint32_t number)
{
    const struct text_phrase *phrase = state->query->phrases[number];
    uint64_t count = 0;

    if (state->phrase_documents[number] != UINT64_MAX) return state->phrase_documents[number];
    if (phrase->node->kind == TEXT_NODE_NONE) return 0;
    if (phrase_is_bare_term(phrase)) {
        count = term_documents(state, phrase, 0);
    } else {
        struct matcher *matcher = sdb__matcher_acquire(state);

        if (!matcher) return 0;
        if (matcher->phrases[number]) count = count_phrase(state, matcher->phrases[number]);
        sdb__matcher_release(matcher);
    }
    if (state->status == SDB_OK) state->phrase_documents[number] = count;
    return count;
}

static double phrase_idf(struct search_state *state, enum text_formula formula, uint32_t number)
{
    const struct text_phrase *phrase = state->query->phrases[number];
    double total = (double)state->reader->doc_count, idf = 0;

    if (formula == TEXT_FORMULA_FTS5) {
        double hits = (double)sdb__search_phrase_documents(state, number);

        idf = log((total - hits + 0.5) / (hits + 0.5));
        return idf > 0 ? idf : FTS5_IDF_MIN;
    }
    for (uint32_t i = 0; i < phrase->term_count; i++) {
        double hits = (double)term_documents(state, phrase, i);

        idf += formula == TEXT_FORMULA_BM25 ? log(1 + (total - hits + 0.5) / (hits + 0.5))
                                            : 1 + log((total + 1) / (hits + 1));
    }
    return idf;
}

bool sdb__scorer_init(struct scorer *scorer, struct search_state *state,
                      const struct text_ranking *ranking)
{
    const struct inv_reader *reader = state->reader;
    size_t count = ranking->weight_count;
    double **idf;

    if ((unsigned)ranking->formula > TEXT_FORMULA_TFIDF)
        return search_check(state, FAIL(SDB_INVALID, "unknown ranking formula"));
    if (count > reader->index.column_count) count = reader->index.column_count;
    while (count && ranking->weights[count - 1] == 1) count--;
    if (count && reader->index.detail == INV_DETAIL_NONE)
        return search_check(state, FAIL(SDB_INVALID, "column weights need an index that stores "
                                                     "columns, and this one has detail=none"));
    idf = &state->idf[ranking->formula];
    if (!*idf) {
        *idf = sdb__search_keep(state, state->query->phrase_count, sizeof **idf);
        for (uint32_t i = 0; *idf && i < state->query->phrase_count && search_work(state, 1); i++)
            (*idf)[i] = phrase_idf(state, ranking->formula, i);
    }
    *scorer = (struct scorer){state, {ranking->formula, ranking->weights, count}, *idf, 1};
    if (reader->doc_count && reader->token_count)
        scorer->average_length = (double)reader->token_count / (double)reader->doc_count;
    return state->status == SDB_OK;
}

static void weigh_phrase(void *context, struct phrase_cursor *cursor)
{
    const struct scorer *scorer = context;
    const uint64_t *positions;
    double freq = 0;

    if (!scorer->ranking.weight_count) {
        freq = (double)sdb__phrase_cursor_freq(cursor);
    } else {
        size_t count = sdb__phrase_cursor_positions(cursor, &positions);

        for (size_t i = 0; i < count; i++) {
            uint32_t column = inv_position_column(positions[i]);

            freq += column < scorer->ranking.weight_count ? scorer->ranking.weights[column] : 1;
        }
    }
    scorer->state->freqs[cursor->phrase->number] = freq;
}

double sdb__scorer_score(const struct scorer *scorer, const struct matcher *matcher)
{
    struct scorer context = *scorer;
    double *freqs = scorer->state->freqs, score = 0;
    double length = matcher->segment->lengths[matcher_ordinal(matcher, matcher->root->doc)];
    double norm = 1 - B + B * length / scorer->average_length;
    uint32_t count = scorer->state->query->phrase_count;

    sdb__match_node_visit(matcher, matcher->root, weigh_phrase, &context);
    for (uint32_t i = 0; i < count; i++) {
        double freq = freqs[i];

        if (freq == 0) continue;
        freqs[i] = 0;
        if (scorer->ranking.formula == TEXT_FORMULA_TFIDF)
            score += scorer->idf[i] * sqrt(freq / length);
        else
            score += scorer->idf[i] * (freq * (K1 + 1.0) / (freq + K1 * norm));
    }
    (void)search_work(scorer->state, count);
    return score;
}

bool sdb__scorer_bound(const struct scorer *scorer, struct factor_bound *out_bound)
{
    const struct text_ranking *ranking = &scorer->ranking;
    double top = ranking->weight_count < scorer->state->reader->index.column_count ? 1 : 0;

    for (size_t i = 0; i < ranking->weight_count; i++) {
        if (!(ranking->weights[i] >= 0)) return false;
        if (ranking->weights[i] > top) top = ranking->weights[i];
    }
    if (top < BOUND_WEIGHT_MIN || top > BOUND_WEIGHT_MAX) return false;
    /* Every occurrence is assumed to be in the heaviest column. */
    if (ranking->formula == TEXT_FORMULA_TFIDF)
        *out_bound = (struct factor_bound){.square_root = true, .scale = sqrt(top)};
    else
        *out_bound = (struct factor_bound){.scale = K1 + 1.0,
                                           .base = K1 * (1 - B) / top,
                                           .slope = K1 * B / scorer->average_length / top};
    return true;
}
