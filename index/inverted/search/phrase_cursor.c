/* SPDX-License-Identifier: Apache-2.0 */
/*
 * phrase_cursor.c: phrases, anchors, column filters and NEAR groups.
 *
 * Documents and positions are both intersected from the rarest term on, so that most candidates
 * fail before the positions of a frequent term are decoded.
 */
#include "index/inverted/search/phrase_cursor.h"
#include <stdlib.h>
#include "engine/base/mutant.h"

bool sdb__phrase_cursor_init(struct phrase_cursor *cursor, struct search_state *state,
                             const struct text_phrase *phrase)
{
    cursor->state = state;
    cursor->phrase = phrase;
    cursor->is_plain = phrase_is_bare_term(phrase) && phrase->node->phrase_count == 1;
    cursor->terms = sdb__search_keep(state, phrase->term_count, sizeof *cursor->terms);
    cursor->rarest = sdb__search_keep(state, phrase->term_count, sizeof(struct term_cursor *));
    if (!cursor->terms || !cursor->rarest) return false;
    cursor->term_count = phrase->term_count;
    for (uint32_t i = 0; i < cursor->term_count; i++) {
        cursor->terms[i].state = state;
        cursor->rarest[i] = &cursor->terms[i];
    }
    return true;
}

void sdb__phrase_cursor_done(struct phrase_cursor *cursor)
{
    for (uint32_t i = 0; i < cursor->term_count; i++) sdb__term_cursor_done(&cursor->terms[i]);
    sdb__search_free(cursor->state, cursor->positions, cursor->position_capacity, sizeof(uint64_t));
}

static int compare_terms(const void *left, const void *right)
{
    uint32_t a = (*(struct term_cursor *const *)left)->source->count;
    uint32_t b = (*(struct term_cursor *const *)right)->source->count;

    return (a > b) - (a < b);
}

uint32_t sdb__phrase_cursor_start(struct phrase_cursor *cursor, size_t segment, bool reversed)
{
    if (!cursor->term_count) return 0;
    for (uint32_t i = 0; i < cursor->term_count; i++) {
        struct term_source *source = sdb__term_source(cursor->state, segment, cursor->phrase, i);

        if (!source || !source->count) return 0;
        sdb__term_cursor_start(&cursor->terms[i], source, reversed);
    }
    if (cursor->term_count > 1)
        qsort(cursor->rarest, cursor->term_count, sizeof(struct term_cursor *), compare_terms);
    return cursor->rarest[0]->source->count;
}

int64_t sdb__phrase_cursor_advance(struct phrase_cursor *cursor, int64_t target, int64_t end)
{
    for (uint32_t i = 0; i < cursor->term_count;) {
        int64_t doc = term_cursor_advance(cursor->rarest[i], target);

        if (doc >= end) return DOC_END;
        i = doc == target || i == 0 ? i + 1 : 0;
        target = doc;
    }
    return target;
}

/* Collects the positions at which the phrase would start, judging by its rarest term. */
static size_t propose(struct phrase_cursor *cursor)
{
    const struct text_phrase *phrase = cursor->phrase;
    uint32_t shift = (uint32_t)(cursor->rarest[0] - cursor->terms);
    const uint64_t *positions;
    size_t count = sdb__term_cursor_positions(cursor->rarest[0], &positions), kept = 0;

    if (!search_reserve(cursor->state, &cursor->positions, &cursor->position_capacity, count,
                        sizeof(uint64_t)))
        return 0;
    for (size_t i = 0; i < count; i++) {
        uint32_t offset = inv_position_offset(positions[i]);

        if (offset >= shift && (!phrase->anchored || offset == shift) &&
            text_node_has_column(phrase->node, inv_position_column(positions[i])))
            cursor->positions[kept++] = positions[i] - shift;
    }
    return kept;
}

/* Keeps those of the first `count` starts at which `term` is in its place. */
static size_t intersect(struct phrase_cursor *cursor, struct term_cursor *term, size_t count)
{
    uint64_t shift = (uint64_t)(term - cursor->terms), *starts = cursor->positions;
    const uint64_t *positions;
    size_t position_count = sdb__term_cursor_positions(term, &positions), at = 0, kept = 0;

    for (size_t i = 0; i < count; i++) {
        while (at < position_count && positions[at] < starts[i] + shift) at++;
        if (at == position_count) break;
        if (positions[at] == starts[i] + shift) starts[kept++] = starts[i];
    }
    return kept;
}

bool sdb__phrase_cursor_confirm(struct phrase_cursor *cursor)
{
    size_t count;

    if (cursor->is_plain) return true;
    count = propose(cursor);
    for (uint32_t i = 1; count && i < cursor->term_count; i++)
        count = intersect(cursor, cursor->rarest[i], count);
    cursor->position_count = count;
    return count != 0;
}

size_t sdb__phrase_cursor_positions(struct phrase_cursor *cursor, const uint64_t **out_positions)
{
    if (cursor->is_plain) return sdb__term_cursor_positions(cursor->terms, out_positions);
    *out_positions = cursor->positions;
    return cursor->position_count;
}

size_t sdb__phrase_cursor_freq(struct phrase_cursor *cursor)
{
    const struct term_source *source = cursor->terms->source;
    const uint64_t *positions;

    if (!cursor->is_plain) return cursor->position_count;
    /* Terms that share a position count once. */
    if (source->merged && (source->term->synonym || cursor->state->options.colocated) &&
        cursor->state->reader->index.detail == INV_DETAIL_FULL)
        return sdb__term_cursor_positions(cursor->terms, &positions);
    return term_cursor_freq(cursor->terms);
}

/* ---- NEAR --------------------------------------------------------------------------------- */

/*
 * Moves the phrases forward until each ends at most `distance` tokens before the last one starts.
 * Returns false if one of them runs out of positions.
 */
static bool find_group(struct phrase_cursor *cursors, uint32_t count, uint32_t distance)
{
    uint64_t last_start = 0;

    for (uint32_t i = 0, settled = 0; settled < count; i = i + 1 < count ? i + 1 : 0) {
        struct phrase_cursor *cursor = &cursors[i];
        uint64_t reach = (uint64_t)cursor->term_count + distance - MUTANT(text_near_too_short);

        while (cursor->positions[cursor->near_at] + reach < last_start)
            if (++cursor->near_at == cursor->position_count) return false;
        if (cursor->positions[cursor->near_at] > last_start) {
            last_start = cursor->positions[cursor->near_at];
            settled = 0;
        }
        settled++;
        if (!search_work(cursor->state, 1)) return false;
    }
    return true;
}

/*
 * After each group, the phrase whose next position comes first moves on. This visits the groups
 * that FTS5 visits, which decides the instances that highlights and scores see.
 */
bool sdb__phrase_cursors_near(struct phrase_cursor *cursors, uint32_t count, uint32_t distance)
{
    for (uint32_t i = 0; i < count; i++) cursors[i].near_at = cursors[i].near_kept = 0;
    while (find_group(cursors, count, distance)) {
        struct phrase_cursor *earliest = NULL;

        for (struct phrase_cursor *cursor = cursors; cursor < cursors + count; cursor++) {
            uint64_t *positions = cursor->positions, position = positions[cursor->near_at];

            if (!cursor->near_kept || positions[cursor->near_kept - 1] != position)
                positions[cursor->near_kept++] = position;
            if (cursor->near_at + 1 < cursor->position_count &&
                (!earliest ||
                 positions[cursor->near_at + 1] < earliest->positions[earliest->near_at + 1]))
                earliest = cursor;
        }
        if (!earliest) break;
        earliest->near_at++;
    }
    for (uint32_t i = 0; i < count; i++) cursors[i].position_count = cursors[i].near_kept;
    return cursors[0].position_count != 0;
}

/* Keeps the positions near one of `other`. Phrases that end at the same token are not near. */
static bool keep_near(struct phrase_cursor *cursor, const struct phrase_cursor *other,
                      uint32_t distance)
{
    const uint64_t *at = other->positions, *end = at + other->position_count;
    size_t kept = 0;

    for (size_t i = 0; i < cursor->position_count; i++) {
        const uint64_t start = cursor->positions[i], after = start + cursor->term_count;
        const uint64_t *nearest;

        while (at < end && *at + other->term_count + distance < start) at++;
        nearest = at + (at < end && *at + other->term_count == after);
        if (nearest < end && *nearest <= after + distance) cursor->positions[kept++] = start;
    }
    cursor->position_count = kept;
    return kept && search_work(cursor->state, 1);
}

bool sdb__phrase_cursors_chain(struct phrase_cursor *cursors, uint32_t count)
{
    for (struct phrase_cursor *c = cursors + 1; c < cursors + count; c++)
        if (!keep_near(c, c - 1, c->phrase->chain_distance)) return false;
    for (struct phrase_cursor *c = cursors + count - 1; c > cursors; c--)
        if (!keep_near(c - 1, c, c->phrase->chain_distance)) return false;
    return true;
}
