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
 * - A user-defined aggregate, and any over a frame that only grows, keeps its own state. Rows leave
 *   that by the function's inverse, or else it starts again.
 *
 * A queue takes at most 1/16 of the statement's memory. A full monotonic queue drops new rows that
 * beat none of its own, and its piece is read again once the queue is empty.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/func/moving_aggregates.h"
#include "sql-lite-frontend/batch/window/window_pages.h"

/* An aggregate that returns the row with the best value of one argument. */
struct selector {
    const char *name;
    unsigned key;      /* the argument that is compared */
    int direction;     /* 1: the larger one wins; -1: the smaller one */
    bool later_wins;   /* a tie */
    bool is_collated;
};

static const struct selector selectors[] = {{"max", 0, 1, false, true},
                                              {"min", 0, -1, false, true},
                                              {"arg_max", 1, 1, false, true},
                                              {"arg_min", 1, -1, false, true},
                                              {"max_by", 1, 1, false, true},
                                              {"min_by", 1, -1, false, true},
                                              {"first", 1, -1, false, false},
                                              {"last", 1, 1, true, false}};

/* A ring of positions. Its capacity is 0 or a power of two. */
struct row_queue {
    uint32_t *positions;
    size_t capacity, head, count;
    bool has_dropped; /* rows after the last one, which it beats, did not fit */
};

struct slider {
    const struct window_work *work;
    struct window_args args;
    struct call call;
    const struct moving_aggregate *moving; /* or: */
    const struct selector *selector;      /* or neither */
    bool can_slide;                        /* otherwise it always uses the function's own state */
    bool is_sliding;                       /* and no row of the partition has been declined */
    bool skips_null;                       /* a row whose first argument is NULL has no effect */
    bool has_changed;                      /* since the last result */
    uint32_t partition;                    /* its first position */
    struct value result;                   /* the last one */
    struct frame_pieces frame;
    struct row_queue queues[FRAME_PIECES];
    struct arena arena;
    uint64_t counted; /* bytes of the queues */
    uint64_t rows;    /* read so far */
    size_t state_size;
    void *state; /* of `moving`, else of the ordinary aggregate */
};

/* ---- rows --------------------------------------------------------------------------------- */

static sdb_status check_pages(const struct slider *s)
{
    return s->work->pages ? s->work->pages->status : SDB_OK;
}

/* Sets s->args to a row's arguments. *out_counts: the row can affect the result. */
static sdb_status read_args(struct slider *s, uint32_t position, bool *out_counts)
{
    *out_counts = sdb__window_args_read(&s->args, s->work, position) &&
                  !(s->skips_null && s->args.values->type == VALUE_NULL);
    TRY(check_pages(s));
    return ++s->rows % ROWS ? SDB_OK : run_check(s->call.run);
}

static sdb_status change_moving(struct slider *s, struct frame_piece rows, int sign)
{
    bool counts;

    for (; rows.from < rows.to; rows.from++) {
        TRY(read_args(s, rows.from, &counts));
        if (!counts) continue;
        sdb__arena_reset(&s->arena);
        TRY(s->moving->change(&s->call, s->state, s->args.pointers, s->work->call->arg_count,
                              sign));
        s->has_changed = true;
    }
    return SDB_OK;
}

/* ---- queues ------------------------------------------------------------------------------- */

static uint32_t *queue_at(const struct row_queue *q, size_t i)
{
    return &q->positions[(q->head + i) & (q->capacity - 1)];
}

/* SDB_END: the queue is full. */
static sdb_status queue_push(struct slider *s, struct row_queue *q, uint32_t position)
{
    struct run *run = s->call.run;

    if (q->count == q->capacity) {
        const size_t capacity = q->capacity ? 2 * q->capacity : 16;
        const size_t bytes = capacity * sizeof *q->positions;
        uint32_t *positions;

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
    const struct selector *by = s->selector;

    sdb__arena_reset(&s->arena);
    if (s->work->pages) TRY(sdb__value_keep(&s->arena, &key));
    while (q->count) {
        uint8_t text[VECTOR_TEXT_MAX];
        const struct value last = sdb__window_arg(s->work, &s->work->call->args[by->key],
                                                  *queue_at(q, q->count - 1), text);
        int order;

        TRY(check_pages(s));
        TRY(collate_compare(s->call.run, &key, &last,
                            by->is_collated ? s->call.collation : (uint8_t)ORDERED_BYTES, &order));
        if (order ? (order > 0) != (by->direction > 0) : !by->later_wins) break;
        q->count--;
        q->has_dropped = false; /* it beats those too */
    }
    return SDB_OK;
}

static sdb_status enqueue(struct slider *s, struct row_queue *q, struct frame_piece rows)
{
    bool counts;

    for (; rows.from < rows.to; rows.from++) {
        sdb_status status;

        TRY(read_args(s, rows.from, &counts));
        if (!counts || (s->selector && s->args.values[s->selector->key].type == VALUE_NULL))
            continue;
        if (s->selector) TRY(pop_beaten(s, q, s->args.values[s->selector->key]));
        if (q->has_dropped) continue;
        if (!s->selector || !q->count) s->has_changed = true;
        status = queue_push(s, q, rows.from);
        q->has_dropped = status == SDB_END && s->selector;
        if (!q->has_dropped) TRY(status);
    }
    return SDB_OK;
}

/* ---- frames ------------------------------------------------------------------------------- */

static sdb_status move_piece(struct slider *s, unsigned number, struct frame_piece new)
{
    const struct frame_piece old = s->frame.piece[number];
    /* The ends of a RANGE frame can move back, where an offset is rounded or overflows. */
    const bool overlaps = new.from >= old.from && new.to >= old.to && new.from < old.to;
    const struct frame_piece leaving = {old.from, overlaps ? new.from : old.to};
    struct frame_piece entering = {overlaps ? old.to : new.from, new.to};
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
    bool counts;

    memset(s->state, 0, s->state_size);
    for (const struct row_queue *q = s->queues; q < s->queues + FRAME_PIECES; q++)
        for (size_t i = 0; i < q->count && (i == 0 || !s->selector); i++) {
            TRY(read_args(s, *queue_at(q, i), &counts));
            TRY(f->step(&s->call, s->state, s->args.pointers, s->work->call->arg_count));
        }
    return f->finish(&s->call, s->state, out);
}

/* SDB_END: the moving form has declined a row, or a queue is full. */
static sdb_status slide(struct slider *s, const struct frame_pieces *frame)
{
    for (unsigned i = 0; i < FRAME_PIECES; i++) {
        const struct frame_piece old = s->frame.piece[i], new = frame->piece[i];

        if (old.from != new.from || old.to != new.to) TRY(move_piece(s, i, new));
    }
    if (!s->has_changed) return SDB_OK;
    sdb__arena_reset(&s->arena);
    s->result = value_null();
    return s->moving ? s->moving->value(&s->call, s->state, &s->result)
                     : aggregate_queues(s, &s->result);
}

static void empty_frame(struct slider *s)
{
    if (s->is_sliding && s->moving && s->moving->done) s->moving->done(&s->call, s->state);
    if (s->call.function->drop) s->call.function->drop(&s->call, s->state);
    memset(s->state, 0, s->state_size);
    sdb__arena_reset(&s->arena);
    for (unsigned i = 0; i < FRAME_PIECES; i++) {
        s->frame.piece[i] = (struct frame_piece){0, 0};
        s->queues[i].count = 0;
        s->queues[i].has_dropped = false;
    }
    s->has_changed = true;
}

static sdb_status step_rows(struct slider *s, step_fn step, struct frame_piece rows)
{
    bool counts;

    for (; rows.from < rows.to; rows.from++) {
        TRY(read_args(s, rows.from, &counts));
        if (counts) TRY(step(&s->call, s->state, s->args.pointers, s->work->call->arg_count));
        s->has_changed = true;
    }
    return SDB_OK;
}

/* Moves the function's own state to a frame. */
static sdb_status step_to(struct slider *s, const struct frame_pieces *frame)
{
    const struct function *f = s->call.function;
    const struct frame_piece old = s->frame.piece[0], new = frame->piece[0];

    if (s->work->call->exclude || new.to < old.to ||
        (new.from != old.from && (!f->inverse || new.from < old.from || new.from >= old.to))) {
        empty_frame(s);
        for (unsigned i = 0; i < FRAME_PIECES; i++) TRY(step_rows(s, f->step, frame->piece[i]));
    } else {
        TRY(step_rows(s, f->step, (struct frame_piece){old.to, new.to}));
        TRY(step_rows(s, f->inverse, (struct frame_piece){old.from, new.from}));
    }
    s->frame = *frame;
    if (!s->has_changed) return SDB_OK;
    s->result = value_null();
    return function_value(f)(&s->call, s->state, &s->result);
}

sdb_status sdb__slider_move(struct slider *s, const struct frame_cursor *c, uint32_t i,
                            struct value *out)
{
    const struct frame_pieces frame = sdb__frame_pieces(c, i);
    sdb_status status = SDB_END;

    if (s->partition != c->starts[i]) {
        empty_frame(s);
        s->partition = c->starts[i];
        s->is_sliding = s->can_slide;
    }
    s->has_changed |= s->work->pages && !i; /* the text of the last result is gone */
    if (s->is_sliding) status = slide(s, &frame);
    if (s->is_sliding && status == SDB_END) {
        empty_frame(s);
        s->is_sliding = false;
    }
    TRY(s->is_sliding ? status : step_to(s, &frame));
    if (s->has_changed) TRY(sdb__value_keep(&s->work->result->texts, &s->result));
    s->has_changed = false;
    *out = s->result;
    return SDB_OK;
}

/* ---- life cycle --------------------------------------------------------------------------- */

static const struct moving_aggregate *find_moving(const struct function *function)
{
    const struct moving_aggregate *const lists[] = {sdb__moving_sums, sdb__moving_percentiles,
                                                    NULL};

    for (size_t i = 0; lists[i] && !function->drop; i++)
        for (const struct moving_aggregate *m = lists[i]; m->name; m++)
            if (strcmp(m->name, function->name) == 0) return m;
    return NULL;
}

const struct moving_aggregate *sdb__moving_form(const struct function *function)
{
    return function->merge ? &sdb__moving_merge : find_moving(function);
}

sdb_status sdb__slider_new(const struct window_work *work, struct arena *room, struct slider **out)
{
    const struct window_call *call = work->call;
    const struct function *f = call->function;
    const struct moving_aggregate *moving = call->exclude ? find_moving(f) : sdb__moving_form(f);
    const size_t state_size = moving && moving->state > f->state ? moving->state : f->state;
    const bool only_grows = call->bounds[0] == BOUND_FIRST && !call->exclude;
    struct slider *s = sdb__arena_alloc(room, sizeof *s + state_size);

    if (!s) return SDB_NOMEM;
    *s = (struct slider){.work = work, .moving = moving, .partition = UINT32_MAX,
                         .call = {work->sorter->run, &s->arena, call->collation, f},
                         .arena.allocator = room->allocator, .state_size = state_size,
                         .state = memset(s + 1, 0, state_size)};
    /* Only user-defined aggregates have `drop`. */
    s->can_slide = !f->drop && (!only_grows || (moving && moving->is_always_faster));
    for (size_t i = 0; s->can_slide && i < sizeof selectors / sizeof *selectors; i++)
        if (strcmp(selectors[i].name, f->name) == 0 && selectors[i].key < call->arg_count)
            s->selector = &selectors[i];
    s->skips_null = s->selector || (s->can_slide && (strcmp(f->name, "group_concat") == 0 ||
                                                     strcmp(f->name, "string_agg") == 0));
    *out = s;
    return sdb__window_args_init(&s->args, call, room);
}

void sdb__slider_end(struct slider *s)
{
    if (!s) return;
    empty_frame(s);
    for (unsigned i = 0; i < FRAME_PIECES; i++)
        sdb__mem_free(s->call.run->allocator, s->queues[i].positions);
    s->call.run->memory -= s->counted;
    sdb__arena_done(&s->arena);
}
