/* SPDX-License-Identifier: Apache-2.0 */
/*
 * phrase_cursor.h: the documents and positions at which a phrase occurs in one segment.
 *
 * Matching has two phases. sdb__phrase_cursor_advance finds a candidate, which has all terms of the
 * phrase, and sdb__phrase_cursor_confirm then looks at their positions.
 */
#ifndef SDB_INDEX_INVERTED_SEARCH_PHRASE_CURSOR_H
#define SDB_INDEX_INVERTED_SEARCH_PHRASE_CURSOR_H

#include "index/inverted/search/term_cursor.h"

struct phrase_cursor {
    struct search_state *state;
    const struct text_phrase *phrase;
    struct term_cursor *terms;   /* in the phrase's order */
    struct term_cursor **rarest; /* the same, by ascending number of postings */
    uint32_t term_count;
    bool is_plain; /* one term, and every candidate is a match with all of its positions */
    /* The positions of the first term in the confirmed document, unless the phrase is plain: */
    uint64_t *positions;
    size_t position_count, position_capacity;
    size_t near_at, near_kept; /* for sdb__phrase_cursors_near */
};

/* True if a phrase is a single term without an anchor or a column filter. */
static inline bool phrase_is_bare_term(const struct text_phrase *phrase)
{
    return phrase->term_count == 1 && !phrase->anchored && !phrase->node->columns;
}

/* `cursor` must be zeroed. sdb__phrase_cursor_done is needed even after an error. */
bool sdb__phrase_cursor_init(struct phrase_cursor *cursor, struct search_state *state,
                             const struct text_phrase *phrase);
void sdb__phrase_cursor_done(struct phrase_cursor *cursor);

/*
 * Moves before the first document of a segment. Returns an upper bound of the number of candidates.
 * If that is 0, the cursor must not be used until it is started again.
 */
uint32_t sdb__phrase_cursor_start(struct phrase_cursor *cursor, size_t segment, bool reversed);

/* Returns the first candidate in [target, end), or DOC_END. */
int64_t sdb__phrase_cursor_advance(struct phrase_cursor *cursor, int64_t target, int64_t end);

/* Whether the candidate contains the phrase, at its anchor and in its columns. */
bool sdb__phrase_cursor_confirm(struct phrase_cursor *cursor);

/*
 * Whether confirmed phrases occur within `distance` tokens of each other. Only the positions that
 * take part in such a group remain.
 */
bool sdb__phrase_cursors_near(struct phrase_cursor *cursors, uint32_t count, uint32_t distance);

/* The same for a chain, in which each phrase has its own distance from the one before. */
bool sdb__phrase_cursors_chain(struct phrase_cursor *cursors, uint32_t count);

/* Returns the number of positions in the confirmed document; they are borrowed until it moves. */
size_t sdb__phrase_cursor_positions(struct phrase_cursor *cursor, const uint64_t **out_positions);

/* The number of occurrences in the confirmed document. */
size_t sdb__phrase_cursor_freq(struct phrase_cursor *cursor);

#endif
