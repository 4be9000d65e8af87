/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_join.c: the join steps of a pipeline, and the indexes that they probe.
 *
 * A step finds candidates by key, or in a range index, and then checks whatever the keys do not
 * prove. If a row needs at most one match, the step works in place: it narrows the batch and notes
 * the matching row at each position. Otherwise it fills a batch of its own with pairs, and resumes
 * where that became full.
 */
#include "sql-lite-frontend/batch/spilled_rows.h"

enum known_match { MATCH_UNKNOWN, MATCH_NONE, MATCH_FIRST_ROW };
enum { KNOWN_CODES_MAX = 1 << 16 };

struct step_state {
    struct batch *input, *output; /* the same unless the step expands */
    bool has_input, is_exact;
    struct selection found; /* the positions with candidates */
    unsigned at;            /* in `found` */
    uint16_t found_rows[VECTOR_ROWS], checked_rows[VECTOR_ROWS], parents[VECTOR_ROWS];
    /* By position: its candidates are index->rows[cursors[i]] to before index->rows[ends[i]]. */
    uint32_t cursors[VECTOR_ROWS], ends[VECTOR_ROWS];
    /* With a range index, cursors[i] is the next candidate, and this finds the rest. */
    struct range_cursor *searches;
    uint8_t is_matched[VECTOR_ROWS];
    /* By code of one dictionary of probe keys: enum known_match, or the matching row above that. */
    uint32_t *known, codes[VECTOR_ROWS];
    uint64_t dictionary_id;
};

/* ---- keys and indexes --------------------------------------------------------------------- */

sdb_status sdb__vector_batch_keys(struct worker *w, const struct join_key *keys, unsigned count)
{
    struct vector_keys *k = &w->keys;
    struct vector v;

    sdb__arena_reset(&w->eval.texts);
    k->selection = w->batch->selection;
    if (count != 1) memset(w->combined_keys, 0, selection_end(k->selection) * sizeof(int64_t));
    for (unsigned key = 0; key < count && k->selection.count; key++) {
        TRY(sdb__vector_eval(w, keys[key].node, k->selection, &v));
        TRY(sdb__vector_keys(&v, k->selection, keys[key].rule, k));
        for (unsigned i = 0; count > 1 && i < k->selection.count; i++) {
            int64_t *combined = &w->combined_keys[k->selection.rows[i]];

            *combined = (int64_t)(key_hash((uint64_t)*combined) +
                                  (uint64_t)k->keys[k->selection.rows[i]]);
        }
    }
    if (count == 1) return SDB_OK;
    k->keys = w->combined_keys;
    k->key_class = count ? KEYS_HASHED : KEYS_INT;
    return SDB_OK;
}

static bool are_same_keys(const struct build_side *b, const struct join_key *keys, unsigned count)
{
    if (b->key_count != count) return false;
    for (unsigned i = 0; i < count; i++)
        if (!is_same_key(&b->keys[i], &keys[i])) return false;
    return true;
}

/* A stored column of integers without NULL is its own array of keys. */
static const int64_t *column_as_keys(const struct input *input, const struct build_side *b)
{
    const struct slot *slot = b->key_count == 1 ? b->keys->node->slot : NULL;
    const struct vector *v = slot ? &input->table.columns[slot->stored].vector : NULL;

    if (!v || v->type != VECTOR_INT || b->keys->rule.affinity == AFFINITY_TEXT) return NULL;
    return v->nulls && memchr(v->nulls, 1, input->table.rows) ? NULL : v->ints;
}

static sdb_status index_computed_keys(struct execution *e, unsigned relation, struct build_side *b)
{
    const struct pipeline p = sdb__vector_pipeline(e, relation);
    const size_t size = e->inputs[relation].table.rows;
    int64_t *keys = sdb__mem_alloc(&e->pool.allocator, size * sizeof *keys);
    uint32_t *rows = sdb__mem_alloc(&e->pool.allocator, size * sizeof *rows), count = 0;
    struct worker *w = e->workers[0];
    const struct vector_keys *k = &w->keys;
    sdb_status status;

    if (!keys || !rows) return SDB_NOMEM;
    TRY(sdb__vector_begin_pipeline(w, &p));
    for (uint64_t morsel = 0; morsel < p.morsel_count; morsel++) {
        TRY(sdb__vector_seek(w, morsel));
        while ((status = sdb__vector_next(w)) == SDB_OK) {
            TRY(sdb__vector_batch_keys(w, b->keys, b->key_count));
            if (count && b->key_class != k->key_class) b->key_class = KEYS_HASHED;
            if (!count) b->key_class = k->key_class;
            for (unsigned i = 0; i < k->selection.count; i++, count++) {
                keys[count] = k->keys[k->selection.rows[i]];
                rows[count] = w->batch->rows[relation][k->selection.rows[i]];
            }
        }
        if (status != SDB_END) return status;
    }
    b->rows = rows;
    return sdb__join_index_build(&b->index, &e->pool.allocator, keys, count);
}

sdb_status sdb__vector_build_side(struct execution *e, unsigned relation,
                                  const struct join_key *keys, unsigned count,
                                  struct build_side **out)
{
    struct input *input = &e->inputs[relation];
    struct build_side *b = input->builds;

    while (b && !are_same_keys(b, keys, count)) b = b->next;
    *out = b;
    if (b) return SDB_OK;
    *out = b = execution_alloc(e, 1, sizeof *b);
    if (!b) return SDB_NOMEM;
    *b = (struct build_side){.next = input->builds, .key_count = count, .key_class = KEYS_INT};
    for (unsigned i = 0; i < count; i++) b->keys[i] = keys[i];
    if (!input->spilled) { /* otherwise each chunk gets an index of its own */
        const int64_t *column = column_as_keys(input, b);

        TRY(column ? sdb__join_index_build(&b->index, &e->pool.allocator, column, input->table.rows)
                   : index_computed_keys(e, relation, b));
    }
    input->builds = b;
    return SDB_OK;
}

static sdb_status add_range_keys(struct worker *w, const struct join_search *search,
                                 struct range_index *index)
{
    const struct selection s = w->batch->selection;
    const uint32_t *rows = w->batch->rows[w->pipeline->relation];
    uint8_t text[VECTOR_TEXT_MAX];
    struct vector v;

    for (unsigned key = 0; key < RANGE_KEYS_MAX; key++) {
        if (!search->keys[key].own.node) continue;
        TRY(sdb__vector_eval(w, search->keys[key].own.node, s, &v));
        for (unsigned i = 0; i < s.count; i++)
            TRY(sdb__range_index_set(index, key, rows[s.rows[i]],
                                     sdb__vector_get(&v, s.rows[i], text)));
    }
    return SDB_OK;
}

sdb_status sdb__vector_build_ranges(struct execution *e, unsigned relation,
                                    const struct range_index **out)
{
    const struct join_search *search = e->query->relations[relation].search;
    const struct pipeline p = sdb__vector_pipeline(e, relation);
    struct range_index *index = execution_alloc(e, 1, sizeof *index);
    struct worker *w = e->workers[0];
    sdb_status status;

    if (!index) return SDB_NOMEM;
    sdb__range_index_init(index, &e->pool.allocator, e->inputs[relation].table.rows);
    for (unsigned key = 0; key < RANGE_KEYS_MAX; key++)
        if (search->keys[key].own.node)
            TRY(sdb__range_index_add_key(index, key, search->keys[key].rule));
    TRY(sdb__vector_begin_pipeline(w, &p));
    for (uint64_t morsel = 0; morsel < p.morsel_count; morsel++) {
        TRY(sdb__vector_seek(w, morsel));
        while ((status = sdb__vector_next(w)) == SDB_OK) TRY(add_range_keys(w, search, index));
        if (status != SDB_END) return status;
    }
    *out = index;
    return sdb__range_index_build(index);
}

/* ---- probing ------------------------------------------------------------------------------ */

sdb_status sdb__vector_begin_steps(struct worker *w)
{
    const struct pipeline *p = w->pipeline;
    struct execution *e = w->execution;
    struct batch *batch = &w->scanned;

    w->steps = execution_alloc(e, p->step_count, sizeof *w->steps);
    if (!w->steps) return SDB_NOMEM;
    for (unsigned i = 0; i < p->step_count; i++) {
        const struct join_step *step = &p->steps[i];
        const uint64_t added = relation_bit(step->relation) | (step->expands ? step->earlier : 0);

        w->steps[i].input = batch;
        if (step->ranges && !(w->steps[i].searches = execution_alloc(e, VECTOR_ROWS,
                                                                     sizeof(struct range_cursor))))
            return SDB_NOMEM;
        if (step->expands) batch = execution_alloc(e, 1, sizeof *batch);
        if (!batch) return SDB_NOMEM;
        w->steps[i].output = batch;
        for (unsigned r = 0; r < RELATIONS_MAX; r++)
            if (added & relation_bit(r) &&
                !(batch->rows[r] = execution_alloc(e, VECTOR_ROWS, sizeof(uint32_t))))
                return SDB_NOMEM;
    }
    return SDB_OK;
}

static const struct build_side *side_of(const struct worker *w, const struct join_step *step)
{
    return step->spilled ? &w->spilled->side : step->build;
}

static bool needs_check(const struct join_step *step, const struct step_state *state)
{
    return step->residuals.count || !state->is_exact;
}

/* Bounds that need a later relation are left out. */
static sdb_status search_ranges(struct worker *w, const struct join_step *step,
                                struct step_state *state)
{
    const struct join_search *search = w->execution->query->relations[step->relation].search;
    const struct selection s = w->batch->selection;
    uint8_t text[VECTOR_TEXT_MAX];
    struct vector v;

    sdb__arena_reset(&w->eval.texts);
    for (unsigned i = 0; i < s.count; i++)
        sdb__range_cursor_init(step->ranges, &state->searches[s.rows[i]]);
    for (const struct search_bound *b = search->bounds; b < search->bounds + search->bound_count;
         b++) {
        if (b->needs & ~step->earlier) continue;
        TRY(sdb__vector_eval(w, b->other.node, s, &v));
        for (unsigned i = 0; i < s.count; i++)
            TRY(sdb__range_cursor_narrow(step->ranges, &state->searches[s.rows[i]], b->key,
                                         (enum range_test)b->test,
                                         sdb__vector_get(&v, s.rows[i], text), &w->eval.texts));
    }
    state->is_exact = false;
    state->found = (struct selection){state->found_rows, 0};
    for (unsigned i = 0; i < s.count; i++) {
        const uint16_t row = s.rows[i];

        state->cursors[row] = sdb__range_cursor_next(step->ranges, &state->searches[row]);
        state->ends[row] = RANGE_END;
        state->found_rows[state->found.count] = row;
        state->found.count += state->cursors[row] != RANGE_END;
    }
    return SDB_OK;
}

/* Takes the next candidate of a position, which has one. `listed` is from the hash index. */
static inline uint32_t take_candidate(const struct join_step *step, struct step_state *state,
                                      const uint32_t *listed, unsigned position)
{
    const uint32_t cursor = state->cursors[position];

    state->cursors[position] =
        step->ranges ? sdb__range_cursor_next(step->ranges, &state->searches[position])
                     : cursor + 1;
    return step->ranges ? cursor : listed[cursor];
}

/* Finds the candidates of each row of the current batch. w->keys has the rows without NULL keys. */
static sdb_status probe(struct worker *w, const struct join_step *step, struct step_state *state)
{
    const struct build_side *b = side_of(w, step);
    const uint32_t *starts = b->index.starts;

    if (step->ranges) return search_ranges(w, step, state);
    TRY(sdb__vector_batch_keys(w, step->probes, b->key_count));
    state->is_exact = w->keys.key_class == b->key_class && b->key_class != KEYS_HASHED;
    state->found.rows = state->found_rows;
    state->found.count = sdb__join_index_find(&b->index, w->keys.keys, w->keys.selection,
                                              state->found_rows, state->cursors);
    for (unsigned i = 0; i < state->found.count; i++) {
        const unsigned row = state->found_rows[i];
        const uint32_t number = state->cursors[row];

        state->cursors[row] = starts ? starts[number] : number;
        state->ends[row] = starts ? starts[number + 1] : number + 1;
    }
    return SDB_OK;
}

/* Narrows *s to the candidates that match. */
static sdb_status check(struct worker *w, const struct join_step *step, struct step_state *state,
                        struct selection *s)
{
    sdb__arena_reset(&w->eval.texts);
    for (unsigned i = 0; !state->is_exact && i < step->equalities.count; i++)
        TRY(sdb__vector_filter(w, step->equalities.items[i], true, s, state->checked_rows));
    for (unsigned i = 0; i < step->residuals.count; i++)
        TRY(step->role == ROLE_INNER
                ? sdb__vector_filter_early(w, step->residuals.items[i], s, state->checked_rows)
                : sdb__vector_filter(w, step->residuals.items[i], true, s, state->checked_rows));
    return SDB_OK;
}

static void set_selection(struct batch *batch, struct selection s)
{
    uint16_t *room = batch_room(batch);

    batch->selection = (struct selection){memcpy(room, s.rows, s.count * sizeof *room), s.count};
}

static uint32_t null_row(const struct worker *w, const struct join_step *step)
{
    return step->spilled ? w->spilled->table.rows : w->execution->inputs[step->relation].table.rows;
}

/* ---- at most one match -------------------------------------------------------------------- */

/* Each round tries the next candidate of every row that has no match yet. */
static sdb_status mark_first_matches(struct worker *w, const struct join_step *step,
                                     struct step_state *state)
{
    const uint32_t *candidates = side_of(w, step)->index.rows;
    uint32_t *rows = w->batch->rows[step->relation];
    struct selection open = state->found;

    memset(state->is_matched, 0, selection_end(w->batch->selection));
    while (open.count) {
        struct selection matched = open;
        unsigned count = 0;

        for (unsigned i = 0; i < open.count; i++)
            rows[open.rows[i]] = take_candidate(step, state, candidates, open.rows[i]);
        TRY(check(w, step, state, &matched));
        for (unsigned i = 0; i < matched.count; i++) state->is_matched[matched.rows[i]] = 1;
        for (unsigned i = 0; i < open.count; i++) {
            const uint16_t row = open.rows[i];

            state->found_rows[count] = row;
            count += (unsigned)!state->is_matched[row] & (state->cursors[row] < state->ends[row]);
        }
        open.count = count;
        if (count) TRY(sdb__vector_check(w));
    }
    return SDB_OK;
}

/*
 * Skips the candidates that fail the inequality of an ASOF join. They come first in each list, so
 * this is a binary search, of which each round takes one step for all rows.
 */
static sdb_status seek_nearest(struct worker *w, const struct join_step *step,
                               struct step_state *state)
{
    const uint32_t *candidates = side_of(w, step)->index.rows;
    uint32_t *rows = w->batch->rows[step->relation], *lows = state->cursors, highs[VECTOR_ROWS];
    uint16_t *open = state->parents;
    struct selection s = state->found;
    unsigned count;

    /* A condition on the left side alone would otherwise fail for each candidate in turn. */
    for (unsigned i = 0; i < step->residuals.count; i++)
        if (!(step->residuals.items[i]->relations & relation_bit(step->relation)))
            TRY(sdb__vector_filter(w, step->residuals.items[i], true, &s, state->found_rows));
    for (count = 0; count < s.count; count++) {
        open[count] = s.rows[count];
        highs[open[count]] = state->ends[open[count]];
    }
    while (count) {
        struct selection passed = {open, count};
        const unsigned tried = count;

        for (unsigned i = 0; i < tried; i++)
            rows[open[i]] = candidates[((uint64_t)lows[open[i]] + highs[open[i]]) / 2];
        sdb__arena_reset(&w->eval.texts);
        TRY(sdb__vector_filter(w, step->asof, true, &passed, state->checked_rows));
        memset(state->is_matched, 0, sizeof state->is_matched);
        for (unsigned i = 0; i < passed.count; i++) state->is_matched[passed.rows[i]] = 1;
        count = 0;
        for (unsigned i = 0; i < tried; i++) {
            const uint16_t row = open[i];
            const uint32_t middle = lows[row] + (highs[row] - lows[row]) / 2;
            const uint32_t passes = -(uint32_t)state->is_matched[row]; /* a mask, not a branch */

            highs[row] -= (highs[row] - middle) & passes;
            lows[row] += (middle + 1 - lows[row]) & ~passes;
            open[count] = row;
            count += lows[row] < highs[row];
        }
    }
    state->found.count = 0;
    for (unsigned i = 0; i < s.count; i++)
        if (lows[s.rows[i]] < state->ends[s.rows[i]])
            state->found_rows[state->found.count++] = s.rows[i];
    return SDB_OK;
}

/* Sets state->codes if the only key comes as dictionary codes. SDB_END: it does not. */
static sdb_status find_probe_codes(struct worker *w, const struct join_step *step,
                                   struct step_state *state)
{
    const struct selection s = w->batch->selection;
    struct vector v;

    if (step->build->key_count != 1 || step->build->key_class != KEYS_HASHED ||
        step->residuals.count || step->role == ROLE_NOT_IN || step->spilled)
        return SDB_END;
    TRY(sdb__vector_eval(w, step->probes->node, s, &v));
    if (v.type != VECTOR_DICTIONARY || v.dictionary->count >= KNOWN_CODES_MAX) return SDB_END;
    if (!state->known)
        state->known = sdb__mem_alloc(w->arena.allocator, KNOWN_CODES_MAX * sizeof *state->known);
    if (!state->known) return SDB_NOMEM;
    if (state->dictionary_id != v.dictionary->id)
        memset(state->known, 0, (v.dictionary->count + 1) * sizeof *state->known);
    state->dictionary_id = v.dictionary->id;
    for (unsigned i = 0; i < s.count; i++)
        state->codes[s.rows[i]] =
            v.nulls && v.nulls[s.rows[i]] ? v.dictionary->count : v.codes[s.rows[i]];
    return SDB_OK;
}

/* Hashes and compares only the first row of each code, and gives its match to the others. */
static sdb_status match_by_codes(struct worker *w, const struct join_step *step,
                                 struct step_state *state)
{
    const struct selection s = w->batch->selection;
    uint32_t *rows = w->batch->rows[step->relation], *known = state->known;
    uint16_t *misses = state->parents;
    unsigned count = 0;

    for (unsigned i = 0; i < s.count; i++) {
        if (known[state->codes[s.rows[i]]] != MATCH_UNKNOWN) continue;
        known[state->codes[s.rows[i]]] = MATCH_NONE;
        misses[count++] = s.rows[i];
    }
    if (count) {
        w->batch->selection = (struct selection){misses, count};
        TRY(probe(w, step, state));
        TRY(mark_first_matches(w, step, state));
        w->batch->selection = s;
    }
    for (unsigned i = 0; i < count; i++)
        if (state->is_matched[misses[i]])
            known[state->codes[misses[i]]] = rows[misses[i]] + MATCH_FIRST_ROW;
    for (unsigned i = 0; i < s.count; i++) {
        const uint32_t match = known[state->codes[s.rows[i]]];

        state->is_matched[s.rows[i]] = match != MATCH_NONE;
        rows[s.rows[i]] = match - MATCH_FIRST_ROW;
    }
    return SDB_OK;
}

static sdb_status join_in_place(struct worker *w, const struct join_step *step,
                                struct step_state *state)
{
    const struct join_index *index = &side_of(w, step)->index;
    const bool has_chunks = step->spilled && step->role != ROLE_INNER &&
                            spilled_has_chunks(w->spilled);
    /* Until its last chunk, an ASOF join cannot know that a row is unmatched. */
    const bool keeps_matches = step->role == ROLE_INNER || step->role == ROLE_SEMI ||
                               (step->asof && has_chunks && !w->spilled->is_last_chunk);
    struct batch *batch = w->batch;
    uint32_t *rows = batch->rows[step->relation];
    sdb_status status;
    uint16_t *room;

    /* NOT IN is true of everything if there are no rows, and of nothing if one of them is NULL. */
    if (step->role == ROLE_NOT_IN && !null_row(w, step)) return SDB_OK;
    if (step->role == ROLE_NOT_IN && index->count < null_row(w, step)) {
        batch->selection.count = 0;
        return SDB_OK;
    }
    if (step->asof && has_chunks)
        batch->selection = sdb__spilled_unmatched(w, batch->selection, batch_room(batch));
    if (!batch->selection.count) return SDB_OK;
    status = find_probe_codes(w, step, state);
    if (status == SDB_END) {
        TRY(probe(w, step, state));
        if (step->asof) TRY(seek_nearest(w, step, state));
        if (keeps_matches) set_selection(batch, state->found);
        if (step->role == ROLE_NOT_IN) set_selection(batch, w->keys.selection);
        if (keeps_matches && !needs_check(step, state) && !has_chunks) {
            for (unsigned i = 0; step->role == ROLE_INNER && i < state->found.count; i++)
                rows[state->found_rows[i]] = index->rows[state->cursors[state->found_rows[i]]];
            return SDB_OK;
        }
        TRY(mark_first_matches(w, step, state));
        if (has_chunks) sdb__spilled_merge_matches(w, batch->selection, state->is_matched);
    } else {
        TRY(status == SDB_OK ? match_by_codes(w, step, state) : status);
    }
    if (step->role == ROLE_LEFT && !keeps_matches) {
        for (unsigned i = 0; i < batch->selection.count; i++)
            if (!state->is_matched[batch->selection.rows[i]])
                rows[batch->selection.rows[i]] = null_row(w, step);
        return SDB_OK;
    }
    room = batch_room(batch);
    batch->selection = (struct selection){
        room, sdb__select_bytes(state->is_matched, keeps_matches, batch->selection, room)};
    return SDB_OK;
}

/* ---- any number of matches ---------------------------------------------------------------- */

/* Makes the output current, with the earlier relations' rows of `count` parent positions. */
static void copy_parents(struct worker *w, const struct join_step *step, struct step_state *state,
                         unsigned count)
{
    for (uint64_t left = step->earlier; left; left &= left - 1) {
        const unsigned r = (unsigned)__builtin_ctzll(left);
        const uint32_t *from = state->input->rows[r];
        uint32_t *to = state->output->rows[r];

        for (unsigned i = 0; i < count; i++)
            to[i] = from ? from[state->parents[i]] : state->parents[i];
    }
    state->output->selection = (struct selection){sdb__vector_all, count};
    w->batch = state->output;
}

static sdb_status emit_pairs(struct worker *w, const struct join_step *step,
                             struct step_state *state)
{
    const uint32_t *candidates = side_of(w, step)->index.rows;
    uint32_t *rows = state->output->rows[step->relation];
    struct selection matched;
    unsigned count = 0;

    while (state->at < state->found.count && count < VECTOR_ROWS) {
        const uint16_t parent = state->found_rows[state->at];
        const uint32_t end = state->ends[parent];

        for (; state->cursors[parent] < end && count < VECTOR_ROWS; count++) {
            state->parents[count] = parent;
            rows[count] = take_candidate(step, state, candidates, parent);
        }
        state->at += state->cursors[parent] == end;
    }
    copy_parents(w, step, state, count);
    matched = state->output->selection;
    TRY(check(w, step, state, &matched));
    for (unsigned i = 0; step->role == ROLE_LEFT && i < matched.count; i++)
        state->is_matched[state->parents[matched.rows[i]]] = 1;
    if (matched.count < count) set_selection(state->output, matched);
    return SDB_OK;
}

static void emit_unmatched(struct worker *w, const struct join_step *step, struct step_state *state)
{
    const struct selection s = state->input->selection;
    unsigned count = 0;

    if (step->role == ROLE_LEFT) {
        if (step->spilled) sdb__spilled_merge_matches(w, s, state->is_matched);
        count = sdb__select_bytes(state->is_matched, 0, s, state->parents);
    }
    for (unsigned i = 0; i < count; i++) state->output->rows[step->relation][i] = null_row(w, step);
    copy_parents(w, step, state, count);
}

static sdb_status next_after(struct worker *w, unsigned step_count);

static sdb_status expand(struct worker *w, unsigned number)
{
    const struct join_step *step = &w->pipeline->steps[number];
    struct step_state *state = &w->steps[number];

    if (!state->has_input) {
        TRY(next_after(w, number));
        TRY(probe(w, step, state));
        if (step->role == ROLE_INNER) set_selection(state->input, state->found);
        if (step->role == ROLE_LEFT) memset(state->is_matched, 0, sizeof state->is_matched);
        state->has_input = true;
        state->at = 0;
    }
    TRY(sdb__vector_check(w));
    if (state->at < state->found.count) return emit_pairs(w, step, state);
    state->has_input = false;
    emit_unmatched(w, step, state);
    return SDB_OK;
}

/* The next batch that is not empty after the first `step_count` steps. */
static sdb_status next_after(struct worker *w, unsigned step_count)
{
    const struct join_step *step = step_count ? &w->pipeline->steps[step_count - 1] : NULL;

    do {
        if (!step) {
            TRY(sdb__vector_scan_next(w));
        } else if (step->expands) {
            TRY(expand(w, step_count - 1));
        } else {
            TRY(next_after(w, step_count - 1));
            TRY(join_in_place(w, step, &w->steps[step_count - 1]));
        }
        for (unsigned i = 0; step && i < step->filters.count; i++)
            TRY(sdb__vector_narrow(w, step->filters.items[i]));
    } while (!w->batch->selection.count);
    return SDB_OK;
}

sdb_status sdb__vector_next(struct worker *w)
{
    do {
        if (w->error) return sdb__raise_deferred(w, w->error);
        TRY(next_after(w, w->pipeline->step_count));
        if (w->pipeline == &w->execution->main) TRY(sdb__vector_final_checks(w));
    } while (!w->batch->selection.count);
    sdb__arena_reset(&w->eval.texts);
    return SDB_OK;
}
