/* SPDX-License-Identifier: Apache-2.0 */
/*
 * term_cursor.h: a cursor over the postings of one query term in one segment.
 *
 * A cursor only moves to higher document numbers. A reversed cursor numbers the documents from the
 * end of the segment, so the code above it needs no second direction.
 */
#ifndef SDB_INDEX_INVERTED_SEARCH_TERM_CURSOR_H
#define SDB_INDEX_INVERTED_SEARCH_TERM_CURSOR_H

#include <math.h>
#include "index/inverted/search/term_source.h"

/*
 * Bounds the factor that a score formula applies to an idf, given only an unweighted frequency and
 * a document length. The factor grows with the frequency and with frequency / length.
 */
struct factor_bound {
    double scale, base, slope; /* BM25: scale * freq / (freq + base + slope * length) */
    bool square_root;          /* TF-IDF instead: scale * sqrt(freq / length) */
};

static inline double factor_bound(const struct factor_bound *bound, uint32_t freq, uint32_t length)
{
    if (SELDOM(bound->square_root)) return bound->scale * sqrt((double)freq / length);
    return bound->scale * freq / (freq + bound->base + bound->slope * length);
}

struct term_cursor {
    int64_t doc;
    const uint32_t *docs;  /* the loaded block, or all of a merged list */
    const uint32_t *freqs; /* the frequency in each of `docs`, or NULL until they are needed */
    uint32_t at, count;
    bool reversed, is_open;
    struct search_state *state;
    struct term_source *source;
    struct inv_postings *postings; /* kept for the next segment */
    uint32_t charged_blocks;
    uint32_t bound_block; /* where the last search for block bounds ended */
    double block_bound;   /* of that block, or negative if it is not known */
};

/* Moves before the first document of `source`. Nothing is read yet. */
void sdb__term_cursor_start(struct term_cursor *cursor, struct term_source *source, bool reversed);
void sdb__term_cursor_done(struct term_cursor *cursor);

int64_t sdb__term_cursor_move(struct term_cursor *cursor, int64_t target);

/* Returns the first document that is at least `target`, or DOC_END. It may be a deleted one. */
static inline int64_t term_cursor_advance(struct term_cursor *cursor, int64_t target)
{
    if (cursor->doc >= target) return cursor->doc;
    if (cursor->at + 1 < cursor->count && cursor->docs[cursor->at + 1] >= target &&
        !cursor->reversed)
        return cursor->doc = cursor->docs[++cursor->at];
    return sdb__term_cursor_move(cursor, target);
}

bool sdb__term_cursor_load_freqs(struct term_cursor *cursor);

/* The frequency in the current document. A merged list counts a shared position for each term. */
static inline uint32_t term_cursor_freq(struct term_cursor *cursor)
{
    return cursor->freqs || sdb__term_cursor_load_freqs(cursor) ? cursor->freqs[cursor->at] : 0;
}

/* Returns the number of positions in the current document. They are borrowed until it moves. */
uint32_t sdb__term_cursor_positions(struct term_cursor *cursor, const uint64_t **out_positions);

/* ---- pruning, for cursors that are not reversed; `from` must not decrease ------------------ */

/* The last document of the block in which a search for `from` ends, or DOC_END. */
int64_t sdb__term_cursor_block_end(struct term_cursor *cursor, int64_t from);

/* An upper bound of the factor for the documents in [from, to]. */
double sdb__term_cursor_bound(struct term_cursor *cursor, const struct factor_bound *bound,
                              int64_t from, int64_t to);

/*
 * Moves to the first document in [from, to] whose factor can reach `needed`, and returns it.
 * If there is none, it returns a number above `to`, and has not moved past any document above `to`.
 */
int64_t sdb__term_cursor_skip_weak(struct term_cursor *cursor, const struct factor_bound *bound,
                                   int64_t from, int64_t to, double needed);

#endif
