/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_memo.c: computes an expression of one input once for each distinct value of that input.
 *
 * The input is numbered by codes: those of its dictionary, or the distance of an integer, a date or
 * a period of time from the start of a window. Results are computed on demand, at the first row
 * that has the code. So the expression sees no value that it would not see without the cache, and a
 * large dictionary costs nothing in advance.
 *
 * Results are kept as words while they all have one form. Otherwise they are interned, and text
 * then leaves as a dictionary of its own, which outlives those of the input.
 */
#include "engine/base/mutant.h"
#include "sql-lite-frontend/batch/vector_calls.h"

enum { MEMO_SIZE = 1 << 16, NULL_CODE = MEMO_SIZE - 1 };
enum { MEMO_PASSES = 1, MEMO_KNOWN = 2, MEMO_IS_NULL = 4 };
/* A window is given up if most of so many rows were misses. */
enum { MEMO_TRIAL_ROWS = 2 * MEMO_SIZE };
/* A new dictionary costs its users time for each entry, so it waits for so many rows an entry. */
enum { ROWS_PER_PUBLISHED_ENTRY = 4 };
enum { INTERNED_BYTES_MAX = 4 << 20 };

/* ---- codes -------------------------------------------------------------------------------- */

static void forget_results(struct memo *memo)
{
    memset(memo->states, 0, memo->code_count);
    memo->states[NULL_CODE] = 0;
}

static sdb_status use_codes(struct memo *memo, uint64_t id, uint32_t count)
{
    if (memo->dictionary_id == id || (memo->states && MUTANT(memo_outlives_dictionary)))
        return SDB_OK;
    if (!memo->states) memo->states = sdb__mem_alloc(memo->interner.texts.allocator, MEMO_SIZE);
    if (!memo->states) return SDB_NOMEM;
    memo->dictionary_id = id;
    memo->code_count = count;
    forget_results(memo);
    return SDB_OK;
}

/* False: some value lies outside the window. */
static bool number_in_window(const struct memo *memo, const int64_t *keys, struct selection s,
                             uint32_t *codes)
{
    unsigned all_fit = 1;

    for (unsigned i = 0; i < s.count; i++) {
        const uint64_t code = (uint64_t)keys[s.rows[i]] - memo->window;

        codes[s.rows[i]] = (uint32_t)code;
        all_fit &= code < NULL_CODE;
    }
    return all_fit;
}

/* Centers the window on the keys. False: they are too far apart. */
static bool move_window(struct memo *memo, const int64_t *keys, struct selection s)
{
    int64_t low = INT64_MAX, high = INT64_MIN;
    uint64_t span;

    for (unsigned i = 0; i < s.count; i++) {
        low = keys[s.rows[i]] < low ? keys[s.rows[i]] : low;
        high = keys[s.rows[i]] > high ? keys[s.rows[i]] : high;
    }
    span = (uint64_t)high - (uint64_t)low;
    if (span >= NULL_CODE) return false;
    memo->window = (uint64_t)low - (NULL_CODE - 1 - span) / 2;
    memo->dictionary_id = 0;
    return true;
}

/* The numbers of the periods that the values are in. NULL: they are too large to divide. */
static const int64_t *number_periods(const struct vector *v, struct periods periods,
                                     struct selection s, int64_t *room)
{
    const int64_t second = 1000000, limit = INT64_C(1) << 60;
    const struct divisor day = divisor_of(VECTOR_DAY_MICROS);
    struct divisor unit;

    if (v->type == VECTOR_INT && periods.takes_seconds && periods.micros > second)
        unit = divisor_of(periods.micros / second);
    else if (v->type == VECTOR_TIMESTAMP && periods.micros > 1)
        unit = divisor_of(periods.micros);
    else
        return v->ints;
    for (unsigned i = 0; i < s.count; i++) {
        int64_t t = v->ints[s.rows[i]];

        if (t < -limit || t > limit) return NULL;
        if (periods.repeats_daily) t -= floor_divide(t, day) * VECTOR_DAY_MICROS;
        room[s.rows[i]] = floor_divide(t, unit);
    }
    return room;
}

static sdb_status find_window_codes(struct node_state *state, const struct vector *v,
                                    struct periods periods, struct selection s)
{
    const struct selection valid = sdb__vector_drop_nulls(v, s, state->rows[0]);
    struct memo *memo = &state->memo;
    const int64_t *keys;

    if (memo->rows > MEMO_TRIAL_ROWS && memo->misses > memo->rows / 2) return SDB_END;
    keys = number_periods(v, periods, valid, state->buffer.ints);
    for (unsigned i = 0; v->nulls && i < s.count; i++) state->codes[s.rows[i]] = NULL_CODE;
    memo->rows += s.count;
    if (keys && (number_in_window(memo, keys, valid, state->codes) ||
                 (move_window(memo, keys, valid) &&
                  number_in_window(memo, keys, valid, state->codes))))
        return use_codes(memo, UINT64_MAX - (v->type * 256u + v->scale), NULL_CODE);
    memo->misses += s.count;
    return SDB_END;
}

/* Sets *out to a code for each position. SDB_END: the cache does not apply. */
static sdb_status find_codes(struct node_state *state, const struct vector *v,
                             struct periods periods, struct selection s, const uint32_t **out)
{
    *out = state->codes;
    if (vector_has_ints(v)) return find_window_codes(state, v, periods, s);
    if (v->type != VECTOR_DICTIONARY || v->dictionary->count > NULL_CODE) return SDB_END;
    for (unsigned i = 0; v->nulls && i < s.count; i++)
        state->codes[s.rows[i]] = v->nulls[s.rows[i]] ? NULL_CODE : v->codes[s.rows[i]];
    if (!v->nulls) *out = v->codes;
    state->memo.rows = state->memo.misses = 0;
    return use_codes(&state->memo, v->dictionary->id, v->dictionary->count);
}

/* The same for the column of a NODE_MEMO. Kernels are faster on numbers and timestamps. */
static sdb_status find_column_codes(struct worker *w, const struct node *node, struct selection s,
                                    const uint32_t **out)
{
    struct vector v;

    TRY(sdb__vector_eval(w, node->args[1], s, &v));
    if (v.type != VECTOR_DICTIONARY && (v.type != VECTOR_DATE || node->args[0]->kind == NODE_RANGE))
        return SDB_END;
    return find_codes(w->states[node->id], &v, (struct periods){.micros = 1}, s, out);
}

/* The first position of each code whose result is unknown. It counts as known from now on. */
static struct selection take_misses(struct memo *memo, const uint32_t *codes, struct selection s,
                                    uint16_t *room)
{
    uint8_t *states = memo->states;
    unsigned count = 0;

    for (unsigned i = 0; i < s.count; i++) {
        uint8_t *state = &states[codes[s.rows[i]]];

        if (*state) continue;
        *state = MEMO_KNOWN;
        room[count++] = s.rows[i];
    }
    memo->misses += count;
    return (struct selection){room, count};
}

/* ---- filters ------------------------------------------------------------------------------ */

sdb_status sdb__vector_memo_filter(struct worker *w, const struct node *node, bool wanted,
                                   struct selection *s, uint16_t *room)
{
    struct node_state *state = w->states[node->id];
    uint16_t *passed = room == s->rows ? state->rows[1] : room;
    const uint32_t *codes = NULL;
    sdb_status status = find_column_codes(w, node, *s, &codes);

    if (status == SDB_END) return sdb__vector_filter(w, node->args[0], wanted, s, room);
    while (status == SDB_OK) {
        uint8_t *states = state->memo.states;
        unsigned count = 0, all = MEMO_KNOWN;
        struct selection misses;

        for (unsigned i = 0; i < s->count; i++) {
            const uint16_t row = s->rows[i];
            const unsigned known = states[codes[row]];

            passed[count] = row;
            count += known & MEMO_PASSES;
            all &= known;
        }
        if (all) {
            if (passed != room) memcpy(room, passed, count * sizeof *room);
            *s = (struct selection){room, count};
            break;
        }
        misses = take_misses(&state->memo, codes, *s, state->rows[0]);
        w->is_in_memo = true;
        status = sdb__vector_filter(w, node->args[0], wanted, &misses, state->rows[0]);
        w->is_in_memo = false;
        for (unsigned i = 0; i < misses.count; i++) states[codes[misses.rows[i]]] |= MEMO_PASSES;
        if (status != SDB_OK) forget_results(&state->memo);
    }
    return status;
}

/* ---- results ------------------------------------------------------------------------------ */

/* Whether results, which are not all NULL, can be kept as words. The first ones set the form. */
static bool fit_words(struct memo *memo, struct vector *v, struct selection s,
                      struct vector_buffer *buffer)
{
    if (memo->form.type == VECTOR_DICTIONARY) return false;
    if (!sdb__vector_pack(v, s, VECTOR_DATE, buffer, v))
        (void)sdb__vector_pack(v, s, VECTOR_TIMESTAMP, buffer, v);
    if (!vector_has_words(v) || v->type == VECTOR_NUMERIC) return false;
    if (memo->form.type == VECTOR_MIXED)
        memo->form = (struct vector){.type = v->type, .scale = v->scale};
    return vector_same_form(&memo->form, v);
}

/* SDB_END: earlier results were words, and these do not fit. All have been forgotten. */
static sdb_status keep_results(struct node_state *state, struct vector *v, const uint32_t *codes,
                               struct selection misses)
{
    const struct selection valid = sdb__vector_drop_nulls(v, misses, state->rows[0]);
    struct memo *memo = &state->memo;
    const bool had_words = vector_has_words(&memo->form);
    uint8_t text[VECTOR_TEXT_MAX];

    memo->has_nulls |= valid.count < misses.count;
    for (unsigned i = 0; i < misses.count; i++) {
        memo->states[codes[misses.rows[i]]] |= MEMO_IS_NULL;
        memo->words[codes[misses.rows[i]]] = 0;
    }
    for (unsigned i = 0; i < valid.count; i++) memo->states[codes[valid.rows[i]]] = MEMO_KNOWN;
    if (!valid.count || fit_words(memo, v, valid, &state->buffer)) {
        for (unsigned i = 0; i < valid.count; i++)
            memcpy(&memo->words[codes[valid.rows[i]]], &v->ints[valid.rows[i]], sizeof(int64_t));
        return SDB_OK;
    }
    memo->form = (struct vector){.type = VECTOR_DICTIONARY};
    if (had_words) {
        forget_results(memo);
        return SDB_END;
    }
    for (unsigned i = 0; i < valid.count; i++) {
        const struct value value = sdb__vector_get(v, valid.rows[i], text);
        uint32_t number;

        TRY(sdb__value_intern(&memo->interner, &value, &number));
        memo->words[codes[valid.rows[i]]] = number;
        memo->has_other_than_text |= value.type != VALUE_TEXT;
    }
    return SDB_OK;
}

static void return_interned(struct node_state *state, const uint32_t *codes, struct selection s,
                            struct vector *out)
{
    struct memo *memo = &state->memo;
    const struct value_interner *all = &memo->interner;
    uint32_t highest = 0;

    for (unsigned i = 0; i < s.count; i++) {
        const uint32_t number = (uint32_t)memo->words[codes[s.rows[i]]];

        state->buffer.codes[s.rows[i]] = number;
        highest = number > highest ? number : highest;
    }
    if (highest >= memo->published.count) memo->waiting_rows += s.count;
    if (memo->waiting_rows >= (uint64_t)all->count * ROWS_PER_PUBLISHED_ENTRY) {
        memo->published = (struct vector_dictionary){NULL, all->count, sdb__vector_dictionary_id()};
        memo->waiting_rows = 0;
    }
    memo->published.entries = all->entries;
    out->dictionary = &memo->published;
    if (highest < memo->published.count && !memo->has_other_than_text) return;
    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];

        state->buffer.values[row] =
            out->nulls && out->nulls[row] ? value_null() : all->entries[memo->words[codes[row]]];
    }
    sdb__vector_from_values(state->buffer.values, s, &state->buffer, out);
}

static void return_results(struct node_state *state, const uint32_t *codes, struct selection s,
                           struct vector *out)
{
    const struct memo *memo = &state->memo;
    const int64_t *words = memo->words;

    *out = memo->form;
    out->ints = state->buffer.ints;
    if (out->type == VECTOR_MIXED) out->type = VECTOR_INT; /* all are NULL so far */
    if (memo->has_nulls) {
        uint8_t any = 0;

        for (unsigned i = 0; i < s.count; i++)
            any |= state->buffer.nulls[s.rows[i]] = memo->states[codes[s.rows[i]]] >= MEMO_IS_NULL;
        if (any) out->nulls = state->buffer.nulls;
    }
    if (out->type == VECTOR_DICTIONARY) {
        return_interned(state, codes, s, out);
        return;
    }
    for (unsigned i = 0; i < s.count; i++) state->buffer.ints[s.rows[i]] = words[codes[s.rows[i]]];
}

static sdb_status make_room(struct memo *memo)
{
    struct value_interner *all = &memo->interner;

    if (!memo->words)
        memo->words = sdb__mem_alloc(all->texts.allocator, MEMO_SIZE * sizeof *memo->words);
    if (!memo->words) return SDB_NOMEM;
    if (all->count + VECTOR_ROWS > NULL_CODE || all->texts.used_bytes > INTERNED_BYTES_MAX) {
        sdb__value_interner_clear(all);
        forget_results(memo);
        memo->form = (struct vector){.type = VECTOR_MIXED};
        memo->published.count = 0;
    }
    return SDB_OK;
}

static sdb_status eval_by_codes(struct worker *w, const struct node *node, const uint32_t *codes,
                                struct selection s, struct vector *out)
{
    struct node_state *state = w->states[node->id];
    uint16_t room[VECTOR_ROWS];
    sdb_status status;

    TRY(make_room(&state->memo));
    do {
        const struct selection misses = take_misses(&state->memo, codes, s, room);

        status = SDB_OK;
        if (!misses.count) break;
        w->is_in_memo = true;
        status = node->kind == NODE_MEMO ? sdb__vector_eval(w, node->args[0], misses, out)
                                         : sdb__vector_call(w, node, misses, out);
        w->is_in_memo = false;
        if (status == SDB_OK) status = keep_results(state, out, codes, misses);
    } while (status == SDB_END);
    if (status != SDB_OK) {
        forget_results(&state->memo);
        return status;
    }
    return_results(state, codes, s, out);
    w->work += s.count;
    return SDB_OK;
}

sdb_status sdb__vector_memo_eval(struct worker *w, const struct node *node, struct selection s,
                                 struct vector *out)
{
    const uint32_t *codes = NULL;
    const sdb_status status = find_column_codes(w, node, s, &codes);

    if (status == SDB_END) return sdb__vector_eval(w, node->args[0], s, out);
    return status == SDB_OK ? eval_by_codes(w, node, codes, s, out) : status;
}

sdb_status sdb__vector_memo_call(struct worker *w, const struct node *node, struct selection s,
                                 struct vector *out)
{
    struct node_state *state = w->states[node->id];
    const uint32_t *codes = NULL;
    sdb_status status = SDB_END;
    const struct vector *input;

    if (node->varying < 0 || w->is_in_memo) return sdb__vector_call(w, node, s, out);
    input = &state->args[node->varying];
    /* A kernel would parse the text of a dictionary for each row. A cast to text only checks it. */
    if (node->kernel &&
        (input->type != VECTOR_DICTIONARY || node->tagged.affinity == AFFINITY_TEXT))
        status = node->kernel(w, node, s, out);
    w->work += s.count;
    if (status != SDB_END) return status;
    status = find_codes(state, input, node->periods, s, &codes);
    if (status != SDB_END) return status == SDB_OK ? eval_by_codes(w, node, codes, s, out) : status;
    return input->type == VECTOR_DICTIONARY ? sdb__vector_call(w, node, s, out)
                                            : sdb__vector_eval_tagged(w, node, s, out);
}
