/* SPDX-License-Identifier: Apache-2.0 */
/*
 * term_cursor.c: moving through a posting list, and bounding its scores block by block.
 *
 * Each part of a list is read when it is first needed: the skip data at the first move, a block's
 * documents when a target falls into it, its frequencies for a score, and positions last. A merged
 * list behaves like one long block that is already loaded.
 */
#include "index/inverted/search/term_cursor.h"
#include "engine/base/mutant.h"

/* An estimate of the read buffers that the store keeps for an open list. */
enum { LIST_BUFFER_BYTES = 8192 };

void sdb__term_cursor_start(struct term_cursor *cursor, struct term_source *source, bool reversed)
{
    if (cursor->source != source) cursor->is_open = false;
    cursor->source = source;
    cursor->reversed = reversed;
    cursor->doc = source && source->count ? -1 : DOC_END;
    cursor->docs = cursor->freqs = NULL;
    cursor->at = cursor->count = cursor->bound_block = 0;
    cursor->block_bound = -1;
}

void sdb__term_cursor_done(struct term_cursor *cursor)
{
    if (cursor->postings) sdb__inv_postings_done(cursor->postings);
}

static APART bool open_postings(struct term_cursor *cursor)
{
    struct search_state *state = cursor->state;
    uint32_t blocks = cursor->source->count / INV_BLOCK;

    if (!cursor->postings && sdb__search_charge(state, 1, LIST_BUFFER_BYTES))
        cursor->postings = sdb__search_keep(state, 1, sizeof *cursor->postings);
    if (!cursor->postings) return false;
    if (blocks > cursor->charged_blocks) {
        if (!sdb__search_charge(state, blocks - cursor->charged_blocks, sizeof(struct inv_block)))
            return false;
        cursor->charged_blocks = blocks;
    }
    cursor->is_open =
        search_check(state, sdb__inv_postings_open(cursor->postings, cursor->source->segment,
                                                   &cursor->source->entry));
    return cursor->is_open;
}

static bool is_open(struct term_cursor *cursor)
{
    return cursor->is_open || open_postings(cursor);
}

static int64_t finish(struct term_cursor *cursor)
{
    cursor->count = 0;
    return cursor->doc = DOC_END;
}

static bool load(struct term_cursor *cursor, uint32_t block)
{
    struct inv_postings *postings = cursor->postings;

    if (!search_check(cursor->state, sdb__inv_postings_load(postings, block)) ||
        !search_work(cursor->state, INV_BLOCK))
        return false;
    cursor->docs = postings->docs;
    cursor->freqs = NULL;
    cursor->count = postings->count;
    cursor->at = 0;
    return true;
}

static void load_merged(struct term_cursor *cursor)
{
    cursor->docs = cursor->source->docs;
    cursor->freqs = cursor->source->freqs;
    cursor->count = cursor->source->count;
}

/* Finds the last posting whose ordinal is at most the one that `target` stands for. */
static int64_t move_back(struct term_cursor *cursor, int64_t target)
{
    int64_t last = (int64_t)cursor->source->segment->doc_count - 1, ordinal = last - target;

    if (ordinal < 0) return finish(cursor);
    if (cursor->source->merged) {
        if (!cursor->docs) load_merged(cursor);
        if (cursor->docs[0] > ordinal) return finish(cursor);
    } else if (!cursor->docs || cursor->docs[0] > ordinal) {
        uint32_t block;

        if (!is_open(cursor)) return finish(cursor);
        block = sdb__inv_postings_find(cursor->postings, 0, (uint32_t)ordinal);
        if (block == cursor->postings->block_count) block--;
        if (!load(cursor, block)) return finish(cursor);
        if (cursor->docs[0] > ordinal && (block == 0 || !load(cursor, block - 1)))
            return finish(cursor);
    }
    if (cursor->at && cursor->docs[cursor->at - 1] <= ordinal) cursor->at--;
    else cursor->at = search_gallop(cursor->docs, 1, cursor->count, ordinal + 1) - 1;
    return cursor->doc = last - cursor->docs[cursor->at];
}

/* The first index from `at` on with a value of at least `target`, which a block must contain. */
static uint32_t find_in_block(const uint32_t *docs, uint32_t at, uint32_t count, uint32_t target)
{
    enum { STRIDE = 8 };
    uint32_t below = 0;

    while (at + STRIDE <= count && docs[at + STRIDE - 1] < target) at += STRIDE;
    if (at + STRIDE > count) {
        while (docs[at] < target) at++;
        return at;
    }
    for (size_t i = 0; i < STRIDE; i++) below += docs[at + i] < target; /* without branches */
    return at + below;
}

int64_t sdb__term_cursor_move(struct term_cursor *cursor, int64_t target)
{
    if (SELDOM(cursor->reversed)) return move_back(cursor, target);
    if (cursor->source->merged) {
        if (!cursor->docs) load_merged(cursor);
        cursor->at = search_gallop(cursor->docs, cursor->at, cursor->count, target);
        return cursor->at < cursor->count ? cursor->doc = cursor->docs[cursor->at] : finish(cursor);
    }
    while (!cursor->docs || cursor->docs[cursor->count - 1] < target) {
        uint32_t block;

        if (target >= DOC_END || !is_open(cursor)) return finish(cursor);
        block = cursor->docs ? cursor->postings->block + 1 : 0;
        block = sdb__inv_postings_find(cursor->postings, block, (uint32_t)target);
        if (block >= cursor->postings->block_count || !load(cursor, block)) return finish(cursor);
    }
    cursor->at = find_in_block(cursor->docs, cursor->at, cursor->count, (uint32_t)target);
    return cursor->doc = cursor->docs[cursor->at];
}

bool sdb__term_cursor_load_freqs(struct term_cursor *cursor)
{
    if (!search_check(cursor->state, sdb__inv_postings_freqs(cursor->postings))) return false;
    cursor->freqs = cursor->postings->freqs;
    return true;
}

uint32_t sdb__term_cursor_positions(struct term_cursor *cursor, const uint64_t **out_positions)
{
    struct search_state *state = cursor->state;
    struct term_source *source = cursor->source;
    uint32_t count = 0;

    *out_positions = NULL;
    if (state->status != SDB_OK) return 0;
    if (source->merged) {
        if (!source->positions && !sdb__term_source_positions(state, source)) return 0;
        *out_positions = source->positions + source->starts[cursor->at];
        count = (uint32_t)(source->starts[cursor->at + 1] - source->starts[cursor->at]);
    } else if (!search_check(state, sdb__inv_postings_positions(cursor->postings, cursor->at,
                                                                out_positions, &count))) {
        return 0;
    }
    return search_work(state, count) ? count : 0;
}

/* ---- pruning ------------------------------------------------------------------------------ */

/* Moves bound_block to the block in which a search for `from` ends. False if there is none. */
static bool find_bound_block(struct term_cursor *cursor, int64_t from)
{
    const struct inv_postings *postings;

    if (cursor->doc == DOC_END || !is_open(cursor)) return false;
    postings = cursor->postings;
    if (cursor->doc > from) from = cursor->doc;
    if (cursor->bound_block < postings->block_count &&
        postings->blocks[cursor->bound_block].last < from) {
        cursor->bound_block = sdb__inv_postings_find(postings, cursor->bound_block, (uint32_t)from);
        cursor->block_bound = -1;
    }
    return cursor->bound_block < postings->block_count;
}

int64_t sdb__term_cursor_block_end(struct term_cursor *cursor, int64_t from)
{
    if (cursor->doc == DOC_END || cursor->source->merged || !find_bound_block(cursor, from))
        return DOC_END;
    return cursor->postings->blocks[cursor->bound_block].last;
}

static double bound_of_block(const struct inv_block *block, const struct factor_bound *bound)
{
    uint32_t count = MUTANT(text_block_bound_too_low) ? 1 : block->impact_count;
    double best = 0;

    for (uint32_t i = 0; i < count; i++) {
        double factor = factor_bound(bound, block->impacts[i].freq, block->impacts[i].length);

        if (factor > best) best = factor;
    }
    return best;
}

double sdb__term_cursor_bound(struct term_cursor *cursor, const struct factor_bound *bound,
                              int64_t from, int64_t to)
{
    const struct inv_block *blocks;
    double best;

    if (cursor->doc > to) return 0;
    if (cursor->source->merged) return bound->square_root ? HUGE_VAL : bound->scale;
    if (!find_bound_block(cursor, from)) return 0;
    blocks = cursor->postings->blocks;
    if (cursor->block_bound < 0)
        cursor->block_bound = bound_of_block(&blocks[cursor->bound_block], bound);
    best = cursor->block_bound;
    for (uint32_t block = cursor->bound_block;
         blocks[block].last < to && block + 1 < cursor->postings->block_count;) {
        double factor = bound_of_block(&blocks[++block], bound);

        if (factor > best) best = factor;
    }
    return best;
}

/* The first index from the cursor on whose document is above `to` or can reach `needed`. */
static uint32_t scan_block(const struct term_cursor *cursor, const struct factor_bound *bound,
                           int64_t to, double needed)
{
    const uint32_t *docs = cursor->docs, *freqs = cursor->freqs;
    const uint32_t *lengths = cursor->source->segment->lengths;
    uint32_t at = cursor->at, count = cursor->count;
    /* factor >= needed, rearranged to gain * freq >= base + slope * length, which is cheaper. */
    double gain = bound->square_root ? bound->scale * bound->scale : bound->scale - needed;
    double base = bound->square_root ? 0 : needed * bound->base;
    double slope = needed * (bound->square_root ? needed : bound->slope);

    while (at < count && docs[at] <= to && gain * freqs[at] < base + slope * lengths[docs[at]])
        at++;
    return at;
}

int64_t sdb__term_cursor_skip_weak(struct term_cursor *cursor, const struct factor_bound *bound,
                                   int64_t from, int64_t to, double needed)
{
    while (term_cursor_advance(cursor, from) <= to && needed > 0) {
        uint32_t at;

        if (!cursor->freqs && !sdb__term_cursor_load_freqs(cursor)) return finish(cursor);
        at = scan_block(cursor, bound, to, needed);
        cursor->at = at < cursor->count ? at : at - 1;
        cursor->doc = cursor->docs[cursor->at];
        if (at < cursor->count) break;
        from = cursor->doc + 1;
        if (from > to) return from; /* the next block may never be needed */
    }
    return cursor->doc;
}
