/* SPDX-License-Identifier: Apache-2.0 */
/*
 * window_slide.c: aggregates over a moving frame.
 *
 * Both ends of each piece of a frame only move forward, so each row enters and leaves a piece once.
 * What happens then depends on the aggregate:
 * - Counts, sums, statistics and percentiles add and remove the row (func/moving_aggregates.h).
 * - min, max, first and last select one row. Each piece keeps a monotonic queue: the rows that no
 *   later row beats. Its head is the piece's best row, and the ordinary aggregate gets the heads.
 * - Any other aggregate, such as group_concat, gets every row that passes its FILTER, from a queue
 *   of those rows. It runs only when that queue has changed.
 *
 * A queue takes at most 1/16 of the statement's memory. A full monotonic queue drops new rows that
 * beat none of its own, and its piece is read again once the queue is empty.
 */
#include "sql-lite-frontend/ops/window_slide.h"

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/func/moving_aggregates.h"

/* An aggregate that returns the row with the best value of one argument. */
struct selection {
    const char *name;
    unsigned key;      /* the argument that is compared */
    int direction;     /* 1: the larger one wins; -1: the smaller one */
    bool later_wins;   /* a tie */
    bool is_collated;
};

static const struct selection selections[] = {{"max", 0, 1, false, true},
                                              {"min", 0, -1, false, true},
                                              {"arg_max", 1, 1, false, true},
                                              {"arg_min", 1, -1, false, true},
                                              {"max_by", 1, 1, false, true},
                                              {"min_by", 1, -1, false, true},
                                              {"first", 1, -1, false, false},
                                              {"last", 1, 1, true, false}};

/* A ring of positions. Its capacity is 0 or a power of two. */
struct row_queue {
    size_t *positions;
    size_t capacity, head, count;
    bool has_dropped; /* rows after the last one, which it beats, did not fit */
};

struct slider {
    struct grid *grid;
    const struct windowed *windowed;
    struct call call;
    const struct moving_aggregate *moving; /* or: */
    const struct selection *selection;     /* or neither */
    bool skips_null;                       /* a row whose first argument is NULL has no effect */
    bool has_changed;                      /* since the last result */
    struct frame_pieces frame;
    struct row_queue queues[FRAME_PIECES];
    struct arena arena;
    uint64_t counted; /* bytes of the queues */
    uint64_t rows;    /* read so far */
    size_t state_size;
    void *state; /* of `moving`, else of the ordinary aggregate */
};

/* ---- rows --------------------------------------------------------------------------------- */

/* Points `args` at a row's arguments. *out_counts: the row can affect the result. */
static sdb_status read_args(struct slider *s, size_t position, const struct value **args,
                            bool *out_counts)
{
    const struct value *row = grid_row(s->grid, position);
    const struct windowed *c = s->windowed;

    TRY(s->grid->status);
    if (++s->rows % ROWS == 0) TRY(sdb__run_stop(s->call.run));
    for (unsigned i = 0; i < c->arg_count; i++) args[i] = &row[c->first + i];
    *out_counts = (c->filter < 0 || sdb__value_truth(&row[c->filter]) == 1) &&
                  !(s->skips_null && row[c->first].type == VALUE_NULL);
    return SDB_OK;
}

static sdb_status change_moving(struct slider *s, struct frame rows, int sign)
{
    const struct value *args[ARGS_MOST];
    bool counts;

    for (; rows.from < rows.to; rows.from++) {
        TRY(read_args(s, rows.from, args, &counts));
        if (!counts) continue;
        sdb__arena_reset(&s->arena);
        TRY(s->moving->change(&s->call, s->state, args, s->windowed->arg_count, sign));
        s->has_changed = true;
    }
    return SDB_OK;
}

/* ---- queues ------------------------------------------------------------------------------- */

static size_t *queue_at(const struct row_queue *q, size_t i)
{
    return &q->positions[(q->head + i) & (q->capacity - 1)];
}

/* SDB_END: the queue is full. */
static sdb_status queue_push(struct slider *s, struct row_queue *q, size_t position)
{
    struct run *run = s->call.run;

    if (q->count == q->capacity) {
        const size_t capacity = q->capacity ? 2 * q->capacity : 16;
        const size_t bytes = capacity * sizeof *q->positions;
        size_t *positions;

        if (q->capacity &&
            (bytes > run->memory_most / 16 || run->memory + bytes > run->memory_most))
            return SDB_END;
        positions = sdb__mem_alloc(run->allocator, bytes);
        if (!positions) return SDB_NOMEM;
        for (size_t i = 0; i < q->count; i++) positions[i] = *queue_at(q, i);
        sdb__mem_free(run->allocator, q->positions);
        s->counted += q->capacity * sizeof *positions; /* all but the first 16 */
        run->memory += q->capacity * sizeof *positions;
        *q = (struct row_queue){positions, capacity, 0, q->count, false};
    }
    *queue_at(q, q->count++) = position;
    return SDB_OK;
}

/* Removes the rows at the end of a monotonic queue that a later row with `key` beats. */
static sdb_status pop_beaten(struct slider *s, struct row_queue *q, struct value key)
{
    const struct selection *by = s->selection;

    sdb__arena_reset(&s->arena);
    if (s->grid->in_file) TRY(sdb__value_keep(&s->arena, &key));
    while (q->count) {
        const struct value *row = grid_row(s->grid, *queue_at(q, q->count - 1));
        int order;

        TRY(s->grid->status);
        TRY(collate_compare(s->call.run, &key, &row[s->windowed->first + by->key],
                            by->is_collated ? s->call.collation : (uint8_t)ORDERED_BYTES, &order));
        if (order ? (order > 0) != (by->direction > 0) : !by->later_wins) break;
        q->count--;
        q->has_dropped = false; /* it beats those too */
    }
    return SDB_OK;
}

static sdb_status enqueue(struct slider *s, struct row_queue *q, struct frame rows)
{
    const struct value *args[ARGS_MOST];
    bool counts;

    for (; rows.from < rows.to; rows.from++) {
        sdb_status status;

        TRY(read_args(s, rows.from, args, &counts));
        if (!counts || (s->selection && args[s->selection->key]->type == VALUE_NULL)) continue;
        if (s->selection) TRY(pop_beaten(s, q, *args[s->selection->key]));
        if (q->has_dropped) continue;
        if (!s->selection || !q->count) s->has_changed = true;
        status = queue_push(s, q, rows.from);
        q->has_dropped = status == SDB_END && s->selection;
        if (!q->has_dropped) TRY(status);
    }
    return SDB_OK;
}

/* ---- frames ------------------------------------------------------------------------------- */

static sdb_status move_piece(struct slider *s, unsigned number, struct frame new)
{
    const struct frame old = s->frame.piece[number];
    /* The ends of a RANGE frame can move back, where an offset is rounded or overflows. */
    const bool overlaps = new.from >= old.from && new.to >= old.to && new.from < old.to;
    const struct frame leaving = {old.from, overlaps ? new.from : old.to};
    struct frame entering = {overlaps ? old.to : new.from, new.to};
    struct row_queue *q = &s->queues[number];

    s->frame.piece[number] = new;
    if (s->moving) {
        TRY(change_moving(s, leaving, -1));
        return change_moving(s, entering, 1);
    }
    for (; q->count && *queue_at(q, 0) < leaving.to; q->head++, q->count--) s->has_changed = true;
    if (!q->count && q->has_dropped) {
        q->has_dropped = false;
        if (!MUTANT(full_window_queue_loses_rows)) entering = new;
    }
    return enqueue(s, q, entering);
}

/* Runs the ordinary aggregate over the queued rows. */
static sdb_status aggregate_queues(struct slider *s, struct value *out)
{
    const struct function *f = s->call.function;
    const struct value *args[ARGS_MOST];
    bool counts;

    memset(s->state, 0, s->state_size);
    for (const struct row_queue *q = s->queues; q < s->queues + FRAME_PIECES; q++)
        for (size_t i = 0; i < q->count && (i == 0 || !s->selection); i++) {
            TRY(read_args(s, *queue_at(q, i), args, &counts));
            TRY(f->step(&s->call, s->state, args, s->windowed->arg_count));
        }
    return f->finish(&s->call, s->state, out);
}

sdb_status sdb__slider_move(struct slider *slider, const struct frame_pieces *frame,
                            struct value *result)
{
    for (unsigned i = 0; i < FRAME_PIECES; i++) {
        const struct frame old = slider->frame.piece[i], new = frame->piece[i];

        if (old.from != new.from || old.to != new.to) TRY(move_piece(slider, i, new));
    }
    if (!slider->has_changed) return SDB_OK;
    slider->has_changed = false;
    sdb__arena_reset(&slider->arena);
    *result = value_null();
    TRY(slider->moving ? slider->moving->value(&slider->call, slider->state, result)
                       : aggregate_queues(slider, result));
    return sdb__grid_keep(slider->grid, result);
}

/* ---- life cycle --------------------------------------------------------------------------- */

static const struct moving_aggregate *find_moving(const char *name)
{
    const struct moving_aggregate *const lists[] = {sdb__moving_sums, sdb__moving_percentiles,
                                                    NULL};

    for (size_t i = 0; lists[i]; i++)
        for (const struct moving_aggregate *m = lists[i]; m->name; m++)
            if (strcmp(m->name, name) == 0) return m;
    return NULL;
}

const struct moving_aggregate *sdb__moving_form(const struct function *function)
{
    return function->merge ? &sdb__moving_merge : find_moving(function->name);
}

sdb_status sdb__slider_new(struct grid *grid, const struct windowed *call, struct slider **out)
{
    const struct windowing *window = &grid->by->windows[call->window];
    const struct function *f = call->function;
    const struct moving_aggregate *moving =
        f->merge && !window->exclude ? &sdb__moving_merge : find_moving(f->name);
    const size_t state_size = moving ? moving->state : f->state;
    struct slider *s;

    *out = NULL;
    if (f->drop) return SDB_OK; /* only a program's own aggregates have that */
    if (window->from == BOUND_FIRST && !window->exclude && !(moving && moving->is_always_faster))
        return SDB_OK;
    s = sdb__mem_zalloc(grid->run->allocator, 1, sizeof *s + state_size);
    if (!s) return SDB_NOMEM;
    *s = (struct slider){.grid = grid, .windowed = call, .moving = moving,
                         .call = {grid->run, &s->arena, call->collation, f},
                         .arena.allocator = grid->run->allocator,
                         .state_size = state_size, .state = s + 1};
    for (size_t i = 0; i < sizeof selections / sizeof *selections; i++)
        if (strcmp(selections[i].name, f->name) == 0 && selections[i].key < call->arg_count)
            s->selection = &selections[i];
    s->skips_null = s->selection || strcmp(f->name, "group_concat") == 0 ||
                    strcmp(f->name, "string_agg") == 0;
    *out = s;
    return SDB_OK;
}

void sdb__slider_reset(struct slider *slider)
{
    if (slider->moving && slider->moving->done) slider->moving->done(&slider->call, slider->state);
    memset(slider->state, 0, slider->state_size);
    for (unsigned i = 0; i < FRAME_PIECES; i++) {
        slider->frame.piece[i] = (struct frame){0, 0};
        slider->queues[i].count = 0;
        slider->queues[i].has_dropped = false;
    }
    slider->has_changed = true;
}

void sdb__slider_free(struct slider *slider)
{
    struct run *run;

    if (!slider) return;
    run = slider->call.run;
    sdb__slider_reset(slider);
    for (unsigned i = 0; i < FRAME_PIECES; i++)
        sdb__mem_free(run->allocator, slider->queues[i].positions);
    run->memory -= slider->counted;
    sdb__arena_done(&slider->arena);
    sdb__mem_free(run->allocator, slider);
}
