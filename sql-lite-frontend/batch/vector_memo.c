/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_memo.c: computes an expression of one column once for each dictionary code, or each date.
 *
 * Results are computed on demand, at the first row that has the code. So the expression sees no
 * value that it would not see without the cache, and a large dictionary costs nothing in advance.
 */
#include "engine/base/mutant.h"
#include "sql-lite-frontend/batch/execution.h"

enum { MEMO_SIZE = 1 << 16, NULL_CODE = MEMO_SIZE - 1 };
enum { MEMO_PASSES = 1, MEMO_KNOWN = 2 };

#define DATES_ID UINT64_MAX

static sdb_status use_dictionary(struct memo *memo, uint64_t id, size_t count)
{
    if (memo->dictionary_id == id || (memo->states && MUTANT(memo_outlives_dictionary)))
        return SDB_OK;
    if (!memo->states) memo->states = sdb__mem_alloc(memo->texts.allocator, MEMO_SIZE);
    if (!memo->states) return SDB_NOMEM;
    memset(memo->states, 0, count);
    memo->states[NULL_CODE] = 0;
    memo->dictionary_id = id;
    sdb__arena_reset(&memo->texts);
    return SDB_OK;
}

/* Dates are numbered within a window around the first one. False: some lie outside it. */
static bool number_dates(const struct memo *memo, const struct vector *v, struct selection s,
                         uint32_t *codes)
{
    unsigned all_fit = 1;

    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];
        const uint64_t code = (uint64_t)v->ints[row] - (uint64_t)memo->first_day;
        const bool is_null = v->nulls && v->nulls[row];

        codes[row] = is_null ? NULL_CODE : (uint32_t)code;
        all_fit &= is_null || code < NULL_CODE;
    }
    return all_fit;
}

/* Sets *out to a code for each position, or to NULL if the cache does not apply. */
static sdb_status find_codes(struct worker *w, const struct node *node, struct selection s,
                             const uint32_t **out)
{
    struct node_state *state = w->states[node->id];
    struct memo *memo = &state->memo;
    struct vector v;

    *out = NULL;
    TRY(sdb__vector_eval(w, node->args[1], s, &v));
    if (v.type == VECTOR_DICTIONARY && v.dictionary->count <= NULL_CODE) {
        TRY(use_dictionary(memo, v.dictionary->id, v.dictionary->count));
        for (unsigned i = 0; v.nulls && i < s.count; i++)
            state->codes[s.rows[i]] = v.nulls[s.rows[i]] ? NULL_CODE : v.codes[s.rows[i]];
        *out = v.nulls ? state->codes : v.codes;
    } else if (v.type == VECTOR_DATE && node->args[0]->kind != NODE_RANGE) {
        if (memo->dictionary_id != DATES_ID)
            memo->first_day = (v.nulls && v.nulls[*s.rows] ? 0 : v.ints[*s.rows]) - MEMO_SIZE / 2;
        TRY(use_dictionary(memo, DATES_ID, MEMO_SIZE));
        if (number_dates(memo, &v, s, state->codes)) *out = state->codes;
    }
    return SDB_OK;
}

/* The first position of each code whose result is unknown. It counts as known from now on. */
static struct selection take_misses(struct memo *memo, const uint32_t *codes, struct selection s,
                                    uint16_t *room)
{
    unsigned count = 0;

    for (unsigned i = 0; i < s.count; i++) {
        uint8_t *state = &memo->states[codes[s.rows[i]]];

        if (*state) continue;
        *state = MEMO_KNOWN;
        room[count++] = s.rows[i];
    }
    return (struct selection){room, count};
}

sdb_status sdb__vector_memo_filter(struct worker *w, const struct node *node, bool wanted,
                                   struct selection *s, uint16_t *room)
{
    struct node_state *state = w->states[node->id];
    uint16_t *passed = room == s->rows ? state->rows[1] : room;
    const uint32_t *codes;

    TRY(find_codes(w, node, *s, &codes));
    if (!codes) return sdb__vector_filter(w, node->args[0], wanted, s, room);
    for (;;) {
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
            return SDB_OK;
        }
        misses = take_misses(&state->memo, codes, *s, state->rows[0]);
        TRY(sdb__vector_filter(w, node->args[0], wanted, &misses, state->rows[0]));
        for (unsigned i = 0; i < misses.count; i++) states[codes[misses.rows[i]]] |= MEMO_PASSES;
    }
}

sdb_status sdb__vector_memo_eval(struct worker *w, const struct node *node, struct selection s,
                                 struct vector *out)
{
    struct node_state *state = w->states[node->id];
    struct memo *memo = &state->memo;
    uint8_t date[VECTOR_TEXT_MAX];
    const uint32_t *codes;
    struct selection misses;

    TRY(find_codes(w, node, s, &codes));
    if (!codes) return sdb__vector_eval(w, node->args[0], s, out);
    if (!memo->values)
        memo->values = sdb__mem_alloc(memo->texts.allocator, MEMO_SIZE * sizeof *memo->values);
    if (!memo->values) return SDB_NOMEM;
    misses = take_misses(memo, codes, s, state->rows[0]);
    if (misses.count) TRY(sdb__vector_eval(w, node->args[0], misses, out));
    for (unsigned i = 0; i < misses.count; i++) {
        struct value *value = &memo->values[codes[misses.rows[i]]];

        *value = sdb__vector_get(out, misses.rows[i], date);
        TRY(sdb__value_keep(&memo->texts, value));
    }
    for (unsigned i = 0; i < s.count; i++)
        state->buffer.values[s.rows[i]] = memo->values[codes[s.rows[i]]];
    sdb__vector_from_values(state->buffer.values, s, &state->buffer, out);
    return SDB_OK;
}
