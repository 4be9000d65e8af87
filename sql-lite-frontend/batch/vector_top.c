/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_top.c: what makes a sort with a LIMIT of N rows cheap.
 *
 * From time to time a thread sorts its buffer and keeps N rows. The key of the last one is its
 * threshold. A batch is compared with that term by term, and its other columns are read only for
 * the rows that come before it (late materialization). A morsel whose zone map is after the
 * threshold is not read at all, and the morsels with the best zone maps are read first.
 */
#include <stdlib.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/batch/vector_sorter.h"

enum { BATCH_TOP_MAX = VECTOR_ROWS / 4 }; /* the first N rows of a batch are found up to this N */

/* ---- narrowing a batch -------------------------------------------------------------------- */

static bool has_ordinals(const struct vector *v, const struct sort_term *term)
{
    return v->type == VECTOR_REAL || v->type == VECTOR_NUMERIC ||
           vector_orders_as_ints(v, term->collation);
}

/* The ordinal that a value would have in a vector. False: no element is equal to it. */
static bool find_ordinal(const struct vector *v, const struct value *value, uint64_t *out)
{
    const bool is_real = !vector_has_ints(v);
    struct value word = *value;

    if (vector_is_coded_text(v)) {
        if (value->type != VALUE_TEXT ||
            !sdb__vector_parse(v->type, v->scale, value->data, value->size, &word.i))
            return false;
    } else if (is_real && value->type == VALUE_INT && vector_is_whole((double)value->i)) {
        word.r = (double)value->i;
    } else if (value->type != (is_real ? VALUE_REAL : VALUE_INT)) {
        return false;
    }
    *out = ordinal_of_word(&word.i, is_real);
    return true;
}

/* Sets orders[i] to the sign of the comparison with `bound`, at each selected position i. */
static void compare_with_bound(const struct sort_term *term, const struct vector *v,
                               struct selection s, const struct value *bound, int8_t *orders)
{
    const uint64_t flip = term->descending ? UINT64_MAX : 0;
    const bool is_real = !vector_has_ints(v);
    uint8_t text[VECTOR_TEXT_MAX];
    uint64_t limit;

    if (!has_ordinals(v, term) || !find_ordinal(v, bound, &limit)) {
        for (unsigned i = 0; i < s.count; i++) {
            const struct value value = sdb__vector_get(v, s.rows[i], text);

            orders[s.rows[i]] = (int8_t)sort_term_compare(term, &value, bound);
        }
        return;
    }
    limit ^= flip;
    for (unsigned i = 0; i < s.count; i++) {
        const uint64_t n = ordinal_of_word(&v->ints[s.rows[i]], is_real) ^ flip;

        orders[s.rows[i]] = (int8_t)((n > limit) - (n < limit));
    }
    for (unsigned i = 0; v->nulls && i < s.count; i++)
        if (v->nulls[s.rows[i]]) orders[s.rows[i]] = term->nulls_last ? 1 : -1;
}

static sdb_status read_term(struct sorter_seat *seat, const struct stream_batch *batch,
                            const struct sort_term *term)
{
    if (!seat->is_read[term->column])
        TRY(stream_read(batch, term->column, &seat->vectors[term->column]));
    seat->is_read[term->column] = true;
    return SDB_OK;
}

/* Drops the rows whose order is positive, and returns those whose order is 0. */
static struct selection drop_later(struct sorter_seat *seat, struct selection *s,
                                   const int8_t *orders)
{
    unsigned kept = 0, tied = 0;

    for (unsigned i = 0; i < s->count; i++) {
        const uint16_t row = s->rows[i];

        if (orders[row] > 0) continue;
        seat->kept[kept++] = row;
        if (!orders[row]) seat->tied[tied++] = row;
    }
    *s = (struct selection){seat->kept, kept};
    return (struct selection){seat->tied, tied};
}

static sdb_status apply_threshold(const struct sort_order *order, struct sorter_seat *seat,
                                  struct stream_batch *batch, uint64_t first_number)
{
    struct selection tied = batch->selection;
    int8_t orders[VECTOR_ROWS];

    for (unsigned i = 0; i < order->count && tied.count; i++) {
        const struct sort_term *term = &order->terms[i];

        TRY(read_term(seat, batch, term));
        compare_with_bound(term, &seat->vectors[term->column], tied, &seat->threshold[i], orders);
        tied = drop_later(seat, &batch->selection, orders);
    }
    if (!tied.count || ((uint64_t)seat->threshold[order->count].i > first_number &&
                        !MUTANT(top_n_drops_earlier_ties)))
        return SDB_OK;
    for (unsigned i = 0; i < tied.count; i++) orders[tied.rows[i]] = 1;
    (void)drop_later(seat, &batch->selection, orders);
    return SDB_OK;
}

/* The number that would be at index `n` if they were sorted (quickselect). */
static uint64_t select_nth(uint64_t *numbers, int count, int n)
{
    for (int low = 0, high = count - 1; low < high;) {
        const uint64_t pivot = numbers[low + (high - low) / 2];
        int i = low, k = high;

        while (i <= k) {
            uint64_t moved;

            while (numbers[i] < pivot) i++;
            while (numbers[k] > pivot) k--;
            if (i > k) break;
            moved = numbers[i];
            numbers[i++] = numbers[k];
            numbers[k--] = moved;
        }
        if (n >= i)
            low = i;
        else
            high = n <= k ? k : low;
    }
    return numbers[n];
}

/* If the input improves as it goes, all rows pass the threshold. This keeps about N of a batch. */
static void keep_batch_top(struct sorter_seat *seat, const struct sort_term *term,
                           struct selection *s, unsigned most)
{
    const struct vector *v = &seat->vectors[term->column];
    const uint64_t flip = term->descending ? UINT64_MAX : 0;
    const unsigned count = s->count;
    uint64_t numbers[VECTOR_ROWS], copies[VECTOR_ROWS], limit;
    unsigned kept = 0;

    for (unsigned i = 0; i < count; i++) {
        numbers[i] = ordinal_of_word(&v->ints[s->rows[i]], !vector_has_ints(v)) ^ flip;
        if (v->nulls && v->nulls[s->rows[i]]) numbers[i] = term->nulls_last ? UINT64_MAX : 0;
        copies[i] = numbers[i];
    }
    assert(most > 0 && most < count);
    limit = select_nth(copies, (int)count, (int)most - 1);
    for (unsigned i = 0; i < count; i++)
        if (numbers[i] <= limit) seat->kept[kept++] = s->rows[i];
    *s = (struct selection){seat->kept, kept};
}

sdb_status sdb__top_narrow(const struct vector_sorter *sorter, struct stream_batch *batch,
                           uint64_t first_number)
{
    const struct sort_order *order = &sorter->plan->order;
    struct sorter_seat *seat = sorter->seats[batch->seat];

    if (seat->threshold) TRY(apply_threshold(order, seat, batch, first_number));
    if (!order->count || sorter->most > BATCH_TOP_MAX || batch->selection.count <= 2 * sorter->most)
        return SDB_OK;
    TRY(read_term(seat, batch, order->terms));
    if (has_ordinals(&seat->vectors[order->terms->column], order->terms))
        keep_batch_top(seat, order->terms, &batch->selection, (unsigned)sorter->most);
    return SDB_OK;
}

/* ---- the threshold ------------------------------------------------------------------------ */

sdb_status sdb__top_compact(struct vector_sorter *sorter, unsigned number)
{
    const sdb_allocator *a = &sorter->pool.allocator;
    const struct sort_plan *plan = sorter->plan;
    struct sorter_seat *seat = sorter->seats[number];
    struct row_buffer *buffer = &seat->buffer;
    struct sorted_rows sorted;

    if (!seat->threshold)
        seat->threshold = sdb__mem_alloc(a, (plan->order.count + 1) * sizeof *seat->threshold);
    if (!seat->threshold) return SDB_NOMEM;
    TRY(sdb__sort_buffers(sorter, &buffer, 1, true, NULL, &sorted));
    assert(sorted.count == sorter->most);
    sdb__arena_reset(&seat->threshold_texts);
    TRY(sdb__sorted_key(plan, &sorted, sorted.count - 1, &seat->threshold_texts, seat->threshold));
    TRY(sdb__sorted_append(&sorted, 0, sorted.count, seat));
    sdb__sorted_rows_done(&sorted);
    return SDB_OK;
}

/* ---- zone maps ---------------------------------------------------------------------------- */

/* A value that no row of the morsel comes before, by the first term. False: none is known. */
static bool find_best_value(const struct vector_sorter *sorter, uint64_t morsel, struct value *out)
{
    const struct vector_stream *input = sorter->input;
    const struct sort_term *term = sorter->plan->order.terms;
    struct vector_bounds bounds;

    if (!input->source->bounds(input->scan, morsel, (int)term->column, &bounds)) return false;
    *out = value_null();
    if (!bounds.has_values || (bounds.has_nulls && !term->nulls_last)) return true;
    *out = term->descending ? bounds.max : bounds.min;
    /* Bounds are in byte order, which is the order of the term for numbers and timestamps. */
    if (term->collation != ORDERED_BYTES && term->collation != ORDERED_TIMESTAMP)
        return value_is_number(&bounds.min) && value_is_number(&bounds.max);
    return out->type != VALUE_NULL;
}

bool sdb__top_skips(void *context, uint64_t morsel, unsigned seat)
{
    const struct vector_sorter *sorter = context;
    const struct value *threshold = sorter->seats[seat]->threshold;
    struct value best;

    return threshold && find_best_value(sorter, morsel, &best) &&
           sort_term_compare(sorter->plan->order.terms, &best, threshold) > 0;
}

struct morsel_rank {
    const struct sort_term *term;
    uint64_t morsel;
    bool is_known;
    struct value best;
};

static int compare_morsels(const void *a, const void *b)
{
    const struct morsel_rank *x = a, *y = b;
    int order = y->is_known - x->is_known; /* the others must be read anyway, with a threshold */

    if (!order && x->is_known) order = sort_term_compare(x->term, &x->best, &y->best);
    return order ? order : (x->morsel > y->morsel) - (x->morsel < y->morsel);
}

sdb_status sdb__top_order_morsels(struct vector_sorter *sorter, uint64_t **out)
{
    const sdb_allocator *a = &sorter->pool.allocator;
    const size_t count = (size_t)sorter->input->info.morsel_count;
    struct morsel_rank *ranks;

    *out = NULL;
    if (count < 2 || !sorter->input->info.is_parallel) return SDB_OK;
    ranks = sdb__mem_zalloc(a, count, sizeof *ranks);
    *out = sdb__mem_alloc(a, count * sizeof **out);
    if (!ranks || !*out) return SDB_NOMEM;
    for (size_t i = 0; i < count; i++) {
        ranks[i] = (struct morsel_rank){.term = sorter->plan->order.terms, .morsel = i};
        ranks[i].is_known = find_best_value(sorter, i, &ranks[i].best);
    }
    qsort(ranks, count, sizeof *ranks, compare_morsels);
    for (size_t i = 0; i < count; i++) (*out)[i] = ranks[i].morsel;
    sdb__mem_free(a, ranks);
    return SDB_OK;
}
