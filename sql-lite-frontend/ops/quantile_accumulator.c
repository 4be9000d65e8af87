/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quantile_accumulator.c: medians and quantiles with a constant fraction.
 *
 * While a group's values have one form, they are kept in chunks, as integers with the same order.
 * The one or two that matter are found by selection, and the function itself interpolates between
 * them. Of many values, a sample first narrows the range (Floyd and Rivest, CACM 1975). A value of
 * any other form hands the whole group to the function.
 */
#include <math.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/ops/function_accumulators.h"
#include "sql-lite-frontend/func/moving_aggregates.h"

enum {
    CHUNK_MIN = 6,
    CHUNK_MAX = 1 << 16,
    SAMPLE_SIZE = 4096,
    SAMPLE_MARGIN = 160, /* 5 standard deviations of the median's rank in the sample */
    SAMPLED_COUNT = 8 * SAMPLE_SIZE
};

struct word_chunk {
    struct word_chunk *next;
    uint32_t count, capacity;
    int64_t words[];
};

/* The function's own state follows. */
struct quantile_words {
    struct word_chunk *first, *last;
    uint8_t type, scale; /* VECTOR_MIXED: the function has all values, if there are any */
    bool has_rows;
};

/* Turns the bits of a double into an integer with the same order, and back. */
static inline int64_t flip_negative(int64_t bits) { return bits < 0 ? bits ^ INT64_MAX : bits; }

static struct value word_value(const struct quantile_words *q, int64_t word,
                               uint8_t text[VECTOR_TEXT_MAX])
{
    const struct value cell =
        cell_of_int(&(struct vector){.type = q->type, .scale = q->scale}, word);

    return q->type == VECTOR_REAL ? (struct value){.i = flip_negative(word), .type = VALUE_REAL}
                                  : cell_value(&cell, text);
}

/* ---- adding values ------------------------------------------------------------------------ */

static APART sdb_status add_chunk(struct quantile_words *q, struct arena *arena)
{
    const uint32_t capacity = !q->last                        ? CHUNK_MIN
                              : q->last->capacity < CHUNK_MAX ? q->last->capacity / 2 * 3
                                                              : q->last->capacity;
    struct word_chunk *chunk = sdb__arena_alloc(arena, sizeof *chunk + capacity * sizeof(int64_t));

    if (!chunk) return SDB_NOMEM;
    *chunk = (struct word_chunk){.capacity = capacity};
    *(q->last ? &q->last->next : &q->first) = chunk;
    q->last = chunk;
    return SDB_OK;
}

/* Steps the function with the words so far, in their order, and then with a row. */
static APART sdb_status hand_over(const struct accumulator *a, const struct accumulator_input *in,
                                  unsigned row, struct quantile_words *q)
{
    const struct call call = call_in(a, &in->context);
    const unsigned count = ((const struct function_call *)a->detail)->aggregate->arg_count;
    uint8_t texts[2][VECTOR_TEXT_MAX];
    const struct value fraction = sdb__vector_get(&in->args[count - 1], row, texts[1]);

    for (const struct word_chunk *chunk = q->first; chunk; chunk = chunk->next)
        for (uint32_t i = 0; i < chunk->count; i++) {
            const struct value value = word_value(q, chunk->words[i], texts[0]);

            TRY(call.function->step(&call, q + 1, (const struct value *const[]){&value, &fraction},
                                    count));
        }
    *q = (struct quantile_words){.type = VECTOR_MIXED, .has_rows = true};
    return sdb__accumulator_step(a, in, row, q + 1);
}

/* The argument as a vector of words in the order of its values, or else VECTOR_MIXED. */
static struct vector ordered_words(const struct accumulator *a, const struct accumulator_input *in,
                                   double *reals, int64_t *words)
{
    const uint8_t rule = ((const struct function_call *)a->detail)->rule;
    const struct selection s = in->selection;
    const struct vector *v = in->args;
    const double *numbers = NULL;

    if (rule == QUANTILE_DECIMAL ? v->type == VECTOR_DECIMAL : rule == QUANTILE_DISCRETE)
        if (vector_orders_as_ints(v, a->collation)) return *v;
    if (rule <= QUANTILE_REAL_LOWER ? !vector_is_coded_text(v)
                                    : rule == QUANTILE_DISCRETE && v->type == VECTOR_REAL)
        numbers = sdb__vector_doubles(v, s, reals);
    if (!numbers) return (struct vector){.type = VECTOR_MIXED};
    for (unsigned i = 0; i < s.count; i++) {
        int64_t bits;

        memcpy(&bits, &numbers[s.rows[i]], sizeof bits);
        words[s.rows[i]] = flip_negative(bits);
    }
    return (struct vector){.type = VECTOR_REAL, .ints = words};
}

static sdb_status quantile_of_each(const struct accumulator *a, const struct accumulator_input *in,
                                   uint8_t *const *states)
{
    const struct selection s = in->selection;
    int64_t words[VECTOR_ROWS];
    double reals[VECTOR_ROWS];
    const struct vector v = ordered_words(a, in, reals, words);

    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];
        struct quantile_words *q = state_of(a, states[row]);

        if (SELDOM(!q->has_rows))
            *q = (struct quantile_words){.type = v.type, .scale = v.scale, .has_rows = true};
        if (SELDOM(v.type == VECTOR_MIXED || q->type != v.type || q->scale != v.scale)) {
            TRY(hand_over(a, in, row, q));
            continue;
        }
        if (SELDOM(!q->last || q->last->count == q->last->capacity))
            TRY(add_chunk(q, in->context.arena));
        q->last->words[q->last->count++] = v.ints[row];
    }
    return SDB_OK;
}

/* ---- selection ---------------------------------------------------------------------------- */

/* Moves the words below a bound, or up to it, to the front. Returns their count. */
static INLINE size_t move_to_front(int64_t *words, size_t count, int64_t bound, bool is_inclusive)
{
    size_t front = 0;

    for (size_t i = 0; i < count; i++) {
        const int64_t word = words[i];

        words[i] = words[front];
        words[front] = word;
        front += is_inclusive ? word <= bound : word < bound;
    }
    return front;
}

/* Puts the word with `rank` smaller ones at that index, and no smaller one after it. */
static void select_word(int64_t *words, size_t count, size_t rank)
{
    uint64_t random = count;

    assert(rank < count);
    while (count > 1) {
        size_t below;
        int64_t pivot;

        random = random * UINT64_C(6364136223846793005) + 1;
        pivot = words[(random >> 16) % count];
        below = move_to_front(words, count, pivot, false);
        if (!below) {
            below = move_to_front(words, count, pivot, true);
            if (rank < below) return;
        }
        count = rank < below ? below : count - below;
        if (rank < below) continue;
        words += below;
        rank -= below;
    }
}

/* Bounds between which the word of that rank almost certainly lies. */
static void bound_by_sample(const struct quantile_words *q, size_t count, size_t rank,
                            int64_t sample[SAMPLE_SIZE], int64_t bounds[2])
{
    const size_t middle = (size_t)((double)rank / (double)count * SAMPLE_SIZE);
    const struct word_chunk *chunk = q->first;
    size_t skipped = 0;

    for (size_t i = 0; i < SAMPLE_SIZE; i++) {
        const size_t at = i * count / SAMPLE_SIZE + i * 7919 % (count / SAMPLE_SIZE);

        for (; at - skipped >= chunk->count; chunk = chunk->next) {
            assert(chunk->next);
            skipped += chunk->count;
        }
        sample[i] = chunk->words[at - skipped];
    }
    if (middle >= SAMPLE_MARGIN) {
        select_word(sample, SAMPLE_SIZE, middle - SAMPLE_MARGIN);
        bounds[0] = sample[middle - SAMPLE_MARGIN];
    }
    if (middle + SAMPLE_MARGIN < SAMPLE_SIZE) {
        select_word(sample, SAMPLE_SIZE, middle + SAMPLE_MARGIN);
        bounds[1] = sample[middle + SAMPLE_MARGIN];
    }
}

/* Copies the words within the bounds to `to`, and counts those below them. */
static sdb_status gather_words(const struct quantile_words *q, const int64_t bounds[2],
                               const sdb_allocator *a, struct buffer *to, size_t *out_below)
{
    const int64_t low = bounds[0];
    const uint64_t span = (uint64_t)bounds[1] - (uint64_t)low;
    size_t below = 0, count = 0;

    for (const struct word_chunk *chunk = q->first; chunk; chunk = chunk->next) {
        int64_t *words;

        to->size = count * sizeof *words;
        TRY(sdb__buffer_reserve(a, to, (count + chunk->count) * sizeof *words));
        words = (void *)to->data;
        for (uint32_t i = 0; i < chunk->count; i++) {
            const int64_t word = chunk->words[i];

            words[count] = word;
            count += (uint64_t)word - (uint64_t)low <= span;
            below += word < low;
        }
    }
    to->size = count * sizeof(int64_t);
    *out_below = below;
    return SDB_OK;
}

/* Sets out[0] and out[1] to the words of ranks `rank` and `last`, which is the same or the next. */
static sdb_status find_neighbours(const struct quantile_words *q, size_t count, size_t rank,
                                  size_t last, const sdb_allocator *a, struct buffer *room,
                                  int64_t out[2])
{
    const int64_t all[2] = {INT64_MIN, INT64_MAX};
    int64_t bounds[2] = {INT64_MIN, INT64_MAX}, *words;
    size_t below;

    TRY(sdb__buffer_reserve(a, room,
                            (count >= SAMPLED_COUNT ? SAMPLE_SIZE : count) * sizeof *words));
    if (count >= SAMPLED_COUNT) bound_by_sample(q, count, rank, (void *)room->data, bounds);
    TRY(gather_words(q, bounds, a, room, &below));
    if (rank < below || last >= below + room->size / sizeof *words)
        TRY(gather_words(q, all, a, room, &below));
    words = (void *)room->data;
    count = room->size / sizeof *words;
    select_word(words, count, rank - below);
    out[0] = words[rank - below];
    out[1] = words[last - below];
    for (size_t i = last - below; last > rank && i < count; i++)
        out[1] = words[i] < out[1] ? words[i] : out[1];
    return SDB_OK;
}

/* The quantile `share` of two values is the interpolation between them. */
static sdb_status interpolate_words(const struct accumulator *a, struct call call,
                                    struct quantile_words *q, const int64_t words[2], double share,
                                    struct value *out)
{
    const struct value fraction = value_real(share);
    uint8_t text[VECTOR_TEXT_MAX];

    call.function = ((const struct function_call *)a->detail)->interpolate;
    for (unsigned i = 0; i < 2; i++) {
        const struct value value = word_value(q, words[i], text);

        TRY(call.function->step(&call, q + 1, (const struct value *const[]){&value, &fraction}, 2));
    }
    return call.function->finish(&call, q + 1, out);
}

static sdb_status quantile_result(const struct accumulator *a,
                                  const struct accumulator_context *context, uint8_t *state,
                                  struct value *out)
{
    const struct function_call *f = a->detail;
    const struct call call = call_in(a, context);
    struct quantile_words *q = state_of(a, state);
    struct buffer room = {0};
    size_t count = 0, rank;
    double whole, share;
    int64_t words[2];
    sdb_status status;

    *out = value_null();
    if (!q->first) return call.function->finish(&call, q + 1, out);
    for (const struct word_chunk *chunk = q->first; chunk; chunk = chunk->next)
        count += chunk->count;
    share = modf(f->fraction * (double)(count - 1), &whole);
    rank = f->rule == QUANTILE_DISCRETE ? quantile_discrete_rank(f->fraction, count)
                                        : (size_t)whole;
    status = find_neighbours(q, count, rank, f->interpolate && rank + 1 < count ? rank + 1 : rank,
                             context->arena->allocator, &room, words);
    sdb__buffer_done(context->arena->allocator, &room);
    TRY(status);
    if (f->interpolate && rank + 1 < count) return interpolate_words(a, call, q, words, share, out);
    *out = q->type == VECTOR_REAL
               ? word_value(q, words[0], NULL)
               : cell_of_int(&(struct vector){.type = q->type, .scale = q->scale}, words[0]);
    return SDB_OK;
}

const struct accumulator_kind sdb__accumulate_quantile = {
    .size = sizeof(struct quantile_words), .required_args = 1, .add_each = quantile_of_each,
    .finish = quantile_result};
