/* SPDX-License-Identifier: Apache-2.0 */
/*
 * window_quantile.c: a median, percentile or quantile over a moving frame, in bounded memory.
 *
 * The values are ordered, with ties by position, and split into a lower and an upper half at the
 * wanted rank. Each half is a heap whose root is nearest to the split. A heap keeps only the values
 * before its bound, and counts the others. When it runs out, the frame is read again to refill it.
 * With room for k values, that takes the quantile a drift of about k/4 ranks in one direction.
 *
 * Rows that have left the frame are known by their position, and are dropped when they are met.
 */
#include <math.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/func/analytics/analytics.h"
#include "sql-lite-frontend/func/moving_aggregates.h"
#include "sql-lite-frontend/batch/window/window_pages.h"

enum { HALF_LOWER, HALF_UPPER };

struct quantile_half {
    struct frame_entry *heap;
    size_t size, capacity;
    uint32_t count;           /* of its values in the frame */
    bool has_bound;
    struct frame_entry bound; /* this one and those beyond it are not in the heap */
};

struct frame_quantile {
    struct quantile_half halves[2];
    struct frame_entry split; /* it need not be in the frame any more */
    unsigned split_half;      /* to which it belongs */
    struct arena texts;
    double given, fraction;   /* as written, and from -1 to 1: negative is descending */
    uint8_t collation;
    /* The kind of function. */
    bool is_percentile, takes_reals, interpolates;
};

/* ---- the heaps ---------------------------------------------------------------------------- */

static int compare_entries(const struct frame_quantile *q, const struct frame_entry *a,
                           const struct frame_entry *b)
{
    const int order = q->takes_reals ? (a->value.r > b->value.r) - (a->value.r < b->value.r)
                                     : sdb__value_compare(&a->value, &b->value,
                                                          (enum ordered_text)q->collation);

    if (!order) return (a->position > b->position) - (a->position < b->position);
    return (order < 0) == (!q->is_percentile && signbit(q->fraction)) ? 1 : -1;
}

static bool is_nearer(const struct frame_quantile *q, unsigned half, const struct frame_entry *a,
                      const struct frame_entry *b)
{
    return half == HALF_LOWER ? compare_entries(q, a, b) > 0 : compare_entries(q, a, b) < 0;
}

static unsigned half_of(const struct frame_quantile *q, const struct frame_entry *entry)
{
    const int order = compare_entries(q, entry, &q->split);

    return order ? order > 0 : q->split_half;
}

static sdb_status push_entry(struct frame_quantile *q, unsigned half, struct frame_entry entry)
{
    struct quantile_half *h = &q->halves[half];
    size_t at = h->size;

    TRY(sdb__mem_reserve(q->texts.allocator, (void **)&h->heap, &h->capacity, at + 1,
                         sizeof entry));
    for (; at && is_nearer(q, half, &entry, &h->heap[(at - 1) / 2]); at = (at - 1) / 2)
        h->heap[at] = h->heap[(at - 1) / 2];
    h->heap[at] = entry;
    h->size++;
    return SDB_OK;
}

static struct frame_entry pop_entry(struct frame_quantile *q, unsigned half)
{
    struct quantile_half *h = &q->halves[half];
    const struct frame_entry root = h->heap[0], last = h->heap[--h->size];
    size_t at = 0;

    for (size_t child = 1; child < h->size; at = child, child = 2 * at + 1) {
        child += child + 1 < h->size && is_nearer(q, half, &h->heap[child + 1], &h->heap[child]);
        if (!is_nearer(q, half, &h->heap[child], &last)) break;
        h->heap[at] = h->heap[child];
    }
    h->heap[at] = last;
    return root;
}

/* Keeps the nearest values that are in the frame and fit a quarter of the memory. */
static sdb_status trim_half(struct bounded_frame *f, unsigned half, struct arena *texts)
{
    struct frame_quantile *q = f->state;
    struct quantile_half *h = &q->halves[half];
    const size_t size = h->size, text_bytes = texts->used_bytes;
    size_t kept = 0;

    /* The kept values collect at the end of the array, where the heap has shrunk. */
    while (h->size) {
        struct frame_entry entry = pop_entry(q, half);

        if (entry.position < f->from) continue;
        if (kept && kept * sizeof entry + texts->used_bytes - text_bytes > f->max_bytes / 4) {
            h->has_bound = true;
            h->bound = entry;
            break;
        }
        TRY(sdb__value_keep(texts, &entry.value));
        h->heap[size - ++kept] = entry;
    }
    /* Reversed, they are in order, which is a heap. */
    for (size_t i = 0; i < size / 2 && i < kept; i++) {
        const struct frame_entry entry = h->heap[i];

        h->heap[i] = h->heap[size - 1 - i];
        h->heap[size - 1 - i] = entry;
    }
    h->size = kept;
    return h->has_bound ? sdb__value_keep(texts, &h->bound.value) : SDB_OK;
}

/* Puts a value that its half has counted into the heap, unless it is beyond the bound. */
static sdb_status offer_entry(struct bounded_frame *f, unsigned half, struct frame_entry entry)
{
    struct frame_quantile *q = f->state;
    const struct quantile_half *h = q->halves;
    const size_t size = h[0].size + h[1].size;
    struct arena texts = {.allocator = q->texts.allocator};

    if (h[half].has_bound && !is_nearer(q, half, &entry, &h[half].bound)) return SDB_OK;
    TRY(sdb__value_keep(&q->texts, &entry.value));
    TRY(push_entry(q, half, entry));
    if (size * sizeof entry + q->texts.used_bytes <= f->max_bytes &&
        size / 2 <= (size_t)h[0].count + h[1].count + VECTOR_ROWS)
        return SDB_OK;
    TRY(trim_half(f, HALF_LOWER, &texts));
    TRY(trim_half(f, HALF_UPPER, &texts));
    TRY(sdb__value_keep(&texts, &q->split.value));
    sdb__arena_done(&q->texts);
    q->texts = texts;
    return SDB_OK;
}

/* ---- rows --------------------------------------------------------------------------------- */

/* Makes an entry of f->args. SDB_END: its value is NULL. */
static sdb_status make_entry(struct bounded_frame *f, uint32_t position, struct frame_entry *out)
{
    const struct frame_quantile *q = f->state;

    *out = (struct frame_entry){*f->args.values, position};
    if (out->value.type == VALUE_NULL) return SDB_END;
    if (!q->takes_reals) return SDB_OK;
    out->value = value_real(0);
    return sdb__arg_real(&f->call, f->args.values, &out->value.r);
}

/* SDB_END: the row has no value. */
static sdb_status read_entry(struct bounded_frame *f, uint32_t position, struct frame_entry *out)
{
    TRY(sdb__bounded_read(f, position));
    return make_entry(f, position, out);
}

/* Makes the root of a half, which is not empty, its nearest value in the frame. */
static sdb_status settle_root(struct bounded_frame *f, unsigned half)
{
    struct frame_quantile *q = f->state;
    struct quantile_half *h = &q->halves[half];

    assert(h->count);
    while (h->size && h->heap->position < f->from) (void)pop_entry(q, half);
    if (h->size) return SDB_OK;
    assert(h->has_bound);
    h->has_bound = false;
    for (uint32_t at = f->from; at < f->to; at++) {
        struct frame_entry entry;
        const sdb_status status = read_entry(f, at, &entry);

        if (status != SDB_END) TRY(status);
        if (MUTANT(window_quantile_skips_row) && at % 100 == 0) continue;
        if (status == SDB_OK && half_of(q, &entry) == half) TRY(offer_entry(f, half, entry));
    }
    assert(h->size);
    return SDB_OK;
}

/* The rank of the result, from 0, with the share of the next value as its fraction. */
static double wanted_rank(const struct frame_quantile *q)
{
    const uint32_t count = q->halves[0].count + q->halves[1].count;

    return q->takes_reals || q->interpolates
               ? fabs(q->fraction) * (count - 1)
               : (double)quantile_discrete_rank(fabs(q->fraction), count);
}

/* Moves the split until the value of the wanted rank is the last of the lower half. */
static sdb_status balance_halves(struct bounded_frame *f)
{
    struct frame_quantile *q = f->state;
    const uint32_t wanted = (uint32_t)wanted_rank(q) + 1;

    while (q->halves[HALF_LOWER].count != wanted) {
        const unsigned from = q->halves[HALF_LOWER].count < wanted;

        TRY(settle_root(f, from));
        q->split = pop_entry(q, from);
        q->split_half = !from;
        q->halves[from].count--;
        q->halves[!from].count++;
        TRY(push_entry(q, !from, q->split));
    }
    return SDB_OK;
}

static void clear_quantile(struct bounded_frame *f)
{
    struct frame_quantile *q = f->state;
    const struct function *function = f->call.function;

    for (struct quantile_half *h = q->halves; h < q->halves + 2; h++)
        *h = (struct quantile_half){.heap = h->heap, .capacity = h->capacity};
    sdb__arena_reset(&q->texts);
    if (q->texts.allocator) return;
    q->texts.allocator = f->call.arena->allocator;
    q->collation = f->work->call->collation;
    q->is_percentile = !strstr(function->name, "quantile");
    q->interpolates = q->is_percentile ? strcmp(function->name, "percentile_disc") != 0
                                       : strcmp(function->name, "quantile_cont") == 0;
    q->takes_reals = q->is_percentile || function->returns != RETURNS_FIRST;
}

/* A state of no rows for one of the functions. NULL: there is no memory. */
static void *new_quantile_state(const struct call *call)
{
    void *state = sdb__arena_alloc(call->arena, call->function->state);

    return state ? memset(state, 0, call->function->state) : NULL;
}

/* Has the function itself say what is wrong with f->args, after a valid row if there was one. */
static sdb_status refuse_quantile_row(struct bounded_frame *f, bool has_rows)
{
    const struct value one = value_int(1);
    const struct value given = value_real(((const struct frame_quantile *)f->state)->given);
    const unsigned count = f->work->call->arg_count;
    void *state = new_quantile_state(&f->call);
    sdb_status status;

    if (!state) return SDB_NOMEM;
    if (has_rows)
        TRY(f->call.function->step(&f->call, state, (const struct value *const[]){&one, &given},
                                   count));
    status = f->call.function->step(&f->call, state, f->args.pointers, count);
    assert(status < SDB_OK);
    return status;
}

static sdb_status check_quantile_row(struct bounded_frame *f, bool has_rows)
{
    struct frame_quantile *q = f->state;
    const struct value *args = f->args.values;
    double given = f->work->call->arg_count > 1 ? NAN : 0.5, fraction;

    if (isnan(given) && (q->is_percentile ? value_is_number(&args[1]) : args[1].type != VALUE_NULL))
        TRY(sdb__arg_real(&f->call, &args[1], &given));
    if (has_rows && given == q->given)
        fraction = q->fraction;
    else
        fraction = strcmp(f->call.function->name, "percentile") == 0 ? given / 100 : given;
    if (!(fabs(fraction) <= 1) || (has_rows && fraction != q->fraction) ||
        (q->is_percentile && (fraction < 0 || value_is_bytes(args))))
        return refuse_quantile_row(f, has_rows);
    q->given = given;
    q->fraction = fraction;
    return SDB_OK;
}

/* Adds the row before f->to. SDB_END: it has no value. */
static sdb_status add_quantile_row(struct bounded_frame *f)
{
    struct frame_quantile *q = f->state;
    const bool has_rows = q->halves[0].count || q->halves[1].count;
    struct frame_entry entry;
    unsigned half;

    TRY(sdb__bounded_read(f, f->to - 1));
    TRY(check_quantile_row(f, has_rows));
    TRY(make_entry(f, f->to - 1, &entry));
    if (!has_rows) {
        clear_quantile(f);
        q->split = entry;
        q->split_half = HALF_LOWER;
        TRY(sdb__value_keep(&q->texts, &q->split.value));
    }
    half = half_of(q, &entry);
    q->halves[half].count++;
    TRY(offer_entry(f, half, entry));
    return balance_halves(f);
}

/* ---- results ------------------------------------------------------------------------------ */

/* Replaces the lower of two neighbours by their quantile at `share`, as the function finds it. */
static sdb_status interpolate_neighbours(struct bounded_frame *f, double share, struct value *value)
{
    const struct frame_quantile *q = f->state;
    const struct value fraction =
        value_real(q->is_percentile ? share : copysign(share, q->fraction));
    const struct value *const rows[2][2] = {{value, &fraction},
                                            {&q->halves[HALF_UPPER].heap->value, &fraction}};
    struct call call = f->call;
    void *state;
    bool exists;

    if (q->is_percentile) call.function = sdb__function_find(NULL, "percentile_cont", 2, &exists);
    state = new_quantile_state(&call);
    if (!state) return SDB_NOMEM;
    for (unsigned i = 0; i < 2; i++) TRY(call.function->step(&call, state, rows[i], 2));
    return call.function->finish(&call, state, value);
}

static sdb_status move_quantile(struct bounded_frame *f, uint32_t from, uint32_t to,
                                struct value *out)
{
    struct frame_quantile *q = f->state;
    double rank;

    for (; f->from < from; f->from++) {
        struct frame_entry entry;
        const sdb_status status = read_entry(f, f->from, &entry);

        if (status != SDB_END) TRY(status);
        if (status == SDB_OK) q->halves[half_of(q, &entry)].count--;
    }
    while (f->to < to) {
        sdb_status status;

        f->to++;
        status = add_quantile_row(f);
        if (status != SDB_END) TRY(status);
    }
    if (!q->halves[0].count && !q->halves[1].count) return SDB_OK;
    TRY(balance_halves(f));
    TRY(settle_root(f, HALF_LOWER));
    *out = q->halves[HALF_LOWER].heap->value;
    if (!q->interpolates || !q->halves[HALF_UPPER].count) return SDB_OK;
    TRY(sdb__value_keep(f->call.arena, out)); /* a refill moves the texts */
    TRY(settle_root(f, HALF_UPPER));
    return interpolate_neighbours(f, modf(wanted_rank(q), &rank), out);
}

const struct bounded_aggregate sdb__bounded_quantile = {sizeof(struct frame_quantile),
                                                        clear_quantile, move_quantile};
