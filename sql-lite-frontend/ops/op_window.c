/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_window.c: functions OVER windows (sqlite.org/windowfunctions).
 *
 * Idea: all rows are kept, with what partitions, orders and arguments need. For each window they
 *   are put in its order, and each function is asked for each row in turn. An aggregate goes on
 *   from row to row as long as its frame only grows. Built-in ones follow a moving frame by
 *   window_slide.c; a program's own by its inverse function, or else it starts again for each row.
 * When memory is short, and all windows have the same partitions, rows go through the database file
 *   (spool.h), and come back one partition at a time. What has no room even so stays in the file
 *   while it is worked on (grid.h).
 * Rows are given in the order of the first window, as others do: it is the last to be run.
 */
#include "sql-lite-frontend/ops/window.h"

#include <math.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/ops/window_slide.h"

struct window_op {
    struct op op;
    struct op *child;
    const struct windows *by;
    struct binding *kept;     /* what is kept of a row: the child's columns, then the codes' */
    struct value null;        /* stands for the columns that are dropped */
    struct grid grid;
    struct arena state_texts;
    uint8_t **states;         /* of each call's aggregate */
    struct slider **sliders;  /* of each call of the present window; NULL: it has none */
    struct value from_offset, to_offset; /* of the present window */
    size_t edges[2];          /* RANGE: where the last frame began, and ended */
    size_t at;
    bool has_parts;           /* all windows have the same partitions */
    struct sort_keys part;    /* makes the keys of partitions; `made`: of that which is there */
    struct spool spool;       /* all rows, once it has any, by these keys */
    const struct value *next; /* the first row of the next partition */
    sdb_slice next_key;
};

/* ---- frames ------------------------------------------------------------------------------- */

static size_t moved(size_t at, int64_t by, const struct frame *within)
{
    if (by < 0) return (uint64_t)-by > at - within->from ? within->from : at - (size_t)-by;
    return (uint64_t)by > within->to - at ? within->to : at + (size_t)by;
}

/* What a value of ORDER BY is, `offset` further on. */
struct value sdb__window_shifted(const struct value *v, const struct value *offset, bool back)
{
    double by = sdb__value_double(offset);
    int64_t whole;

    if (v->type == VALUE_INT && offset->type == VALUE_INT) {
        if (back ? __builtin_sub_overflow(v->i, offset->i, &whole)
                 : __builtin_add_overflow(v->i, offset->i, &whole))
            return value_real(back ? -1e300 : 1e300); /* beyond all integers */
        return value_int(whole);
    }
    return value_real(sdb__value_double(v) + (back ? -by : by));
}

/* RANGE: is a row before a value (`end`: not behind it)? */
static bool is_before(struct window_op *w, const struct order *o, size_t position,
                      const struct value *edge, bool end)
{
    const struct value *v = &grid_row(&w->grid, position)[o->column];
    int order = sdb__value_compare(v, edge, ORDERED_BYTES);

    if (v->type == VALUE_NULL) return !o->nulls_last && (!o->descending || o->nulls_first);
    return order ? (order < 0) != o->descending : end;
}

/* Where rows begin that are not so, of the row's value ± offset: not far from where they did. */
static size_t range_edge(struct window_op *w, const struct windowing *window,
                         const struct section *part, size_t at, const struct value *offset,
                         bool preceding, bool end)
{
    const struct order *o = &window->orders[window->partition_count];
    const struct value *own = &grid_row(&w->grid, at)[o->column];
    size_t place = w->edges[end];
    struct value edge;

    if (!value_is_number(own)) return grid_start(&w->grid, grid_group(&w->grid, at) + end);
    edge = sdb__window_shifted(own, offset, preceding != o->descending);
    while (place > part->all.from && !is_before(w, o, place - 1, &edge, end)) place--;
    while (place < part->all.to && is_before(w, o, place, &edge, end)) place++;
    return w->edges[end] = place;
}

/* Where a frame begins, or (`end`) ends. */
static size_t edge_of(struct window_op *w, const struct windowing *window,
                      const struct section *part, size_t at, bool end)
{
    uint8_t kind = end ? window->to : window->from;
    const struct value *offset = end ? &w->to_offset : &w->from_offset;
    bool preceding = kind == BOUND_PRECEDING;
    const struct frame groups = {0, part->groups};
    size_t group = grid_group(&w->grid, at);
    int64_t by = 0;

    if (kind == BOUND_FIRST) return part->all.from;
    if (kind == BOUND_LAST) return part->all.to;
    if (kind != BOUND_CURRENT) by = preceding ? -offset->i : offset->i;
    if (window->unit == FRAME_ROWS) {
        size_t to = moved(at, by, &part->all);

        if (preceding && (uint64_t)offset->i > at - part->all.from) return part->all.from;
        return end && to < part->all.to ? to + 1 : to;
    }
    if (window->unit == FRAME_RANGE && kind != BOUND_CURRENT)
        return range_edge(w, window, part, at, offset, preceding, end);
    if (preceding && (uint64_t)offset->i > group) return part->all.from;
    group = moved(group, by, &groups);
    return grid_start(&w->grid, end && group < part->groups ? group + 1 : group);
}

static struct frame frame_of(struct window_op *w, const struct windowing *window,
                             const struct section *part, size_t at)
{
    struct frame frame = {edge_of(w, window, part, at, false), edge_of(w, window, part, at, true)};

    if (frame.to < frame.from) frame.to = frame.from;
    return frame;
}

static bool is_excluded(struct window_op *w, const struct windowing *window, size_t at,
                        size_t position)
{
    if (!window->exclude) return false;
    if (at == position) return window->exclude != EXCLUDE_TIES;
    return window->exclude != EXCLUDE_CURRENT &&
           grid_group(&w->grid, at) == grid_group(&w->grid, position);
}

static size_t clamp(size_t position, struct frame within)
{
    return position < within.from ? within.from : position > within.to ? within.to : position;
}

static struct frame_pieces pieces_of(struct window_op *w, const struct windowing *window,
                                     const struct section *part, size_t at)
{
    const struct frame frame = frame_of(w, window, part, at);
    struct frame excluded = {at, at + 1}, kept = {0, 0};

    if (!window->exclude) return (struct frame_pieces){{frame}};
    if (window->exclude != EXCLUDE_CURRENT) {
        const size_t group = grid_group(&w->grid, at);

        excluded = (struct frame){grid_start(&w->grid, group), grid_start(&w->grid, group + 1)};
    }
    if (window->exclude == EXCLUDE_TIES)
        kept = (struct frame){clamp(at, frame), clamp(at + 1, frame)};
    return (struct frame_pieces){
        {{frame.from, clamp(excluded.from, frame)}, kept, {clamp(excluded.to, frame), frame.to}}};
}

/* ---- aggregates --------------------------------------------------------------------------- */

static struct call call_of(struct window_op *w, unsigned number)
{
    const struct windowed *c = &w->by->calls[number];

    return (struct call){w->op.eval.run, &w->state_texts, c->collation, c->function};
}

/* Has an aggregate begin anew. Only one of them has begun at a time: the arena is its own. */
static void renew(struct window_op *w, const struct call *call, unsigned number)
{
    if (call->function->drop) call->function->drop(call, w->states[number]);
    memset(w->states[number], 0, call->function->state);
    sdb__arena_reset(&w->state_texts);
}

/* Tells an aggregate of a row: by its step, or its inverse. */
static sdb_status tell(struct window_op *w, const struct call *call, step_fn fn,
                       unsigned number, size_t position)
{
    const struct value *row = grid_row(&w->grid, position), *args[ARGS_MOST];
    const struct windowed *c = &w->by->calls[number];

    TRY(w->grid.status);
    if (position % ROWS == ROWS - 1) TRY(run_check(call->run));
    if (c->filter >= 0 && sdb__value_truth(&row[c->filter]) != 1) return SDB_OK;
    for (unsigned i = 0; i < c->arg_count; i++) args[i] = &row[c->first + i];
    return fn(call, w->states[number], args, c->arg_count);
}

/* Computes the results from *at on, and leaves *at at the first row that the slider declines. */
static sdb_status run_slider(struct window_op *w, const struct windowing *window,
                             const struct section *part, unsigned number, size_t *at)
{
    struct value result = value_null();
    sdb_status status = SDB_OK;

    sdb__slider_reset(w->sliders[number]);
    for (; *at < part->all.to; ++*at) {
        const struct frame_pieces frame = pieces_of(w, window, part, *at);

        TRY(w->grid.status);
        TRY(sdb__run_stop(w->op.eval.run));
        status = sdb__slider_move(w->sliders[number], &frame, &result);
        if (status != SDB_OK) break;
        TRY(sdb__grid_put(&w->grid, *at, number, &result));
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status run_aggregate(struct window_op *w, const struct windowing *window,
                                const struct section *part, unsigned number)
{
    const struct call call = call_of(w, number);
    const struct function *f = call.function;
    struct frame done = {SIZE_MAX, 0}; /* what the state is of */
    struct value last = value_null();
    size_t at = part->all.from;

    if (w->sliders[number]) TRY(run_slider(w, window, part, number, &at));
    for (; at < part->all.to; at++) {
        struct frame frame = frame_of(w, window, part, at);
        bool moved = frame.from != done.from;
        bool again = window->exclude || frame.to < done.to ||
                     (moved && (!f->inverse || frame.from < done.from || frame.from >= done.to));

        TRY(w->grid.status);
        TRY(sdb__run_stop(call.run));
        if (again) {
            renew(w, &call, number);
            done = (struct frame){frame.from, frame.from};
        }
        if (again || moved || done.to < frame.to) {
            for (; done.to < frame.to; done.to++)
                if (!is_excluded(w, window, at, done.to))
                    TRY(tell(w, &call, f->step, number, done.to));
            for (; done.from < frame.from; done.from++)
                TRY(tell(w, &call, f->inverse, number, done.from));
            last = value_null();
            TRY(function_value(f)(&call, w->states[number], &last));
            TRY(sdb__grid_keep(&w->grid, &last));
        }
        TRY(sdb__grid_put(&w->grid, at, number, &last));
    }
    renew(w, &call, number);
    return SDB_OK;
}

/* ---- functions of windows only ------------------------------------------------------------ */

sdb_status sdb__window_positive(const struct value *v, const char *what, int64_t *out)
{
    *out = sdb__value_integer(v);
    return *out > 0 ? SDB_OK : FAIL(SDB_INVALID, "%s must be a positive integer", what);
}

/* A value if it is a whole number, also as a text; otherwise nothing. */
struct value sdb__window_whole_number(struct value v)
{
    struct value number;

    if (v.type == VALUE_TEXT && sdb__numeral_read(v.data, v.size, &number) == NUMERAL_WHOLE)
        v = number;
    if (v.type == VALUE_REAL && v.r >= -0x1p63 && v.r < 0x1p63 && v.r == floor(v.r))
        v = value_int((int64_t)v.r);
    return v.type == VALUE_INT ? v : value_null();
}

/* Which part of n nearly equal ones a row is in: the first ones have one more. */
int64_t sdb__window_tile(size_t at, size_t count, int64_t tiles)
{
    size_t size = count / (uint64_t)tiles, more = count % (uint64_t)tiles;

    if (at < more * (size + 1)) return (int64_t)(at / (size + 1)) + 1;
    return (int64_t)(more + (at - more * (size + 1)) / size) + 1;
}

/* The n-th row of a frame; from its end, if n is below 0. SIZE_MAX: there is none. */
static size_t nth(struct window_op *w, const struct windowing *window,
                  const struct section *part, size_t at, int64_t n)
{
    const struct frame_pieces frame = pieces_of(w, window, part, at);
    uint64_t skipped = (uint64_t)(n < 0 ? -n : n) - 1;

    for (unsigned i = 0; i < FRAME_PIECES; i++) {
        const struct frame piece = frame.piece[n < 0 ? FRAME_PIECES - 1 - i : i];

        if (skipped < piece.to - piece.from)
            return n < 0 ? piece.to - 1 - (size_t)skipped : piece.from + (size_t)skipped;
        skipped -= piece.to - piece.from;
    }
    return SIZE_MAX;
}

static sdb_status run_function(struct window_op *w, const struct windowing *window,
                               const struct section *part, unsigned number, size_t at,
                               struct value *out)
{
    const struct windowed *c = &w->by->calls[number];
    const struct value *args = grid_row(&w->grid, at) + c->first;
    size_t count = part->all.to - part->all.from, group = grid_group(&w->grid, at);
    size_t from = SIZE_MAX;
    struct grid *s = &w->grid;
    struct value which;
    int64_t n = 1;

    TRY(s->status);
    *out = value_null();
    switch (c->function->window) {
    case WINDOW_ROW_NUMBER: *out = value_int((int64_t)(at - part->all.from) + 1); return SDB_OK;
    case WINDOW_RANK: *out = value_int((int64_t)(grid_start(s, group) - part->all.from) + 1);
        return SDB_OK;
    case WINDOW_DENSE_RANK: *out = value_int((int64_t)group + 1); return SDB_OK;
    case WINDOW_PERCENT_RANK:
        *out = value_real(count > 1 ? (double)(grid_start(s, group) - part->all.from) /
                                          (double)(count - 1) : 0);
        return SDB_OK;
    case WINDOW_CUME_DIST:
        *out = value_real((double)(grid_start(s, group + 1) - part->all.from) / (double)count);
        return SDB_OK;
    case WINDOW_LAG: case WINDOW_LEAD:
        which = c->arg_count > 1 ? sdb__window_whole_number(args[1]) : value_int(1);
        n = which.i;
        if (n == INT64_MIN) n++;
        if (c->function->window == WINDOW_LAG) n = -n;
        if (which.type == VALUE_INT &&
            (n < 0 ? (uint64_t)-n <= at - part->all.from : (uint64_t)n < part->all.to - at))
            from = (size_t)((int64_t)at + n);
        else if (c->arg_count > 2)
            *out = args[2];
        break;
    case WINDOW_FIRST_VALUE: from = nth(w, window, part, at, 1); break;
    case WINDOW_LAST_VALUE: from = nth(w, window, part, at, -1); break;
    default:
        which = sdb__window_whole_number(args[1]);
        TRY(sdb__window_positive(&which, "second argument to nth_value", &n));
        from = nth(w, window, part, at, n);
    }
    if (from != SIZE_MAX) *out = grid_row(&w->grid, from)[c->first];
    return SDB_OK;
}

/* ---- the operator ------------------------------------------------------------------------- */

sdb_status sdb__window_offset(struct code *code, struct eval *eval, uint8_t unit, const char *which,
                              struct value *out)
{
    const struct value *v;

    if (!code) return SDB_OK;
    TRY(sdb__code_value(code, eval, &v));
    *out = *v;
    TRY(sdb__value_apply(&eval->texts, AFFINITY_NUMERIC, out));
    if (unit == FRAME_RANGE ? value_is_number(out) && sdb__value_double(out) >= 0
                            : out->type == VALUE_INT && out->i >= 0)
        return SDB_OK;
    return FAIL(SDB_INVALID, "frame %s offset must be a non-negative %s", which,
                unit == FRAME_RANGE ? "number" : "integer");
}

/* The number of tiles is the argument's value in the first row of the partition. */
static sdb_status run_ntile(struct window_op *w, const struct section *part, unsigned number)
{
    const size_t first = part->all.from, count = part->all.to - first;
    const struct value *argument = grid_row(&w->grid, first) + w->by->calls[number].first;
    int64_t tiles;

    TRY(w->grid.status);
    TRY(sdb__window_positive(argument, "argument of ntile", &tiles));
    for (size_t i = 0; i < count; i++) {
        const struct value tile = value_int(sdb__window_tile(i, count, tiles));

        TRY(sdb__grid_put(&w->grid, first + i, number, &tile));
    }
    return SDB_OK;
}

static sdb_status run_call(struct window_op *w, const struct windowing *window,
                           const struct section *part, unsigned number)
{
    struct value result;

    w->edges[0] = w->edges[1] = part->all.from;
    if (w->by->calls[number].function->step) return run_aggregate(w, window, part, number);
    if (w->by->calls[number].function->window == WINDOW_NTILE) return run_ntile(w, part, number);
    for (size_t at = part->all.from; at < part->all.to; at++) {
        TRY(run_function(w, window, part, number, at, &result));
        TRY(sdb__grid_put(&w->grid, at, number, &result));
    }
    return SDB_OK;
}

static sdb_status run_window(struct window_op *w, unsigned number)
{
    const struct windowing *window = &w->by->windows[number];
    struct section part;

    if (!w->grid.count) return SDB_OK; /* nor is there a frame that could be wrong */
    TRY(sdb__window_offset(window->from_offset, &w->op.eval, window->unit, "starting",
                           &w->from_offset));
    TRY(sdb__window_offset(window->to_offset, &w->op.eval, window->unit, "ending", &w->to_offset));
    TRY(sdb__grid_order(&w->grid, number));
    for (unsigned i = 0; i < w->by->call_count; i++)
        if (w->by->calls[i].window == number && w->by->calls[i].function->step)
            TRY(sdb__slider_new(&w->grid, &w->by->calls[i], &w->sliders[i]));
    for (size_t from = 0; from < w->grid.count; from = part.all.to) {
        TRY(sdb__grid_section(&w->grid, from, &part));
        for (unsigned i = 0; i < w->by->call_count; i++)
            if (w->by->calls[i].window == number) TRY(run_call(w, window, &part, i));
    }
    return SDB_OK;
}

/* Has `kept` be what a batch of the child has. */
static void keep_batch(struct window_op *w)
{
    unsigned own = w->child->width;

    for (unsigned i = 0; i < own; i++)
        w->kept[i] = w->by->is_dropped[i] ? (struct binding){.values = &w->null}
                                          : w->child->bindings[i];
    for (unsigned i = 0; i < w->by->code_count; i++)
        w->kept[own + i] = (struct binding){0, (int)i, w->by->codes[i]->out, w->by->codes[i]->mask,
                                           false};
}

/* The same with one row, which is only read. */
static void keep_row(struct window_op *w, const struct value *row)
{
    for (unsigned i = 0; i < w->grid.rows.width; i++)
        w->kept[i].values = (struct value *)(uintptr_t)&row[i];
}

static sdb_status put_row(struct window_op *w, unsigned row)
{
    struct run *run = w->op.eval.run;

    TRY(sdb__sort_make(&w->part, run, w->kept, row));
    return sdb__spool_add(&w->spool, run, (sdb_slice){w->part.made.data, w->part.made.size},
                          w->kept, w->grid.rows.width, row);
}

/* Puts all rows into the file. */
static sdb_status move_out(struct window_op *w)
{
    for (size_t i = 0; i < w->grid.count; i++) {
        keep_row(w, w->grid.rows.rows[i]);
        TRY(put_row(w, 0));
    }
    sdb__grid_done(&w->grid);
    keep_batch(w);
    return SDB_OK;
}

static sdb_status read_rows(struct window_op *w)
{
    sdb_status status;

    keep_batch(w);
    TRY(op_open(w->child));
    while ((status = op_drain(w->child)) == SDB_OK) {
        sdb__arena_reset(&w->op.eval.texts);
        for (unsigned i = 0; i < w->by->code_count; i++)
            TRY(code_run(w->by->codes[i], &w->op.eval, sdb__all_rows, w->child->count));
        for (unsigned row = 0; row < w->child->count; row++) {
            TRY(w->spool.sorter ? put_row(w, row) : sdb__grid_add(&w->grid, w->kept, row));
            if (sdb__grid_is_short(&w->grid))
                TRY(w->has_parts ? move_out(w) : sdb__grid_spill(&w->grid));
        }
    }
    return status == SDB_END ? SDB_OK : status;
}

/* Reads the next partition out of the file. END: there is none. */
static sdb_status read_part(struct window_op *w)
{
    struct run *run = w->op.eval.run;
    struct buffer *key = &w->part.made;
    sdb_status status;

    if (!w->next) TRY(sdb__spool_next(&w->spool, &w->next_key, &w->next));
    key->size = 0;
    TRY(sdb__buffer_append(run->allocator, key, w->next_key.data, w->next_key.size));
    do {
        keep_row(w, w->next);
        TRY(sdb__grid_add(&w->grid, w->kept, 0));
        if (sdb__grid_is_short(&w->grid)) TRY(sdb__grid_spill(&w->grid));
        status = sdb__spool_next(&w->spool, &w->next_key, &w->next);
    } while (status == SDB_OK && compare_bytes(w->next_key.data, w->next_key.size, key->data,
                                               key->size) == 0);
    if (status == SDB_END) w->next = NULL;
    return status == SDB_END ? SDB_OK : status;
}

/* Forgets the rows, and what was made of them. */
static void forget(struct window_op *w)
{
    struct run *run = w->op.eval.run;

    for (unsigned i = 0; i < w->by->call_count; i++) {
        const struct call call = call_of(w, i);

        if (w->states && w->states[i]) renew(w, &call, i);
    }
    sdb__grid_done(&w->grid);
    sdb__arena_done(&w->state_texts);
    w->state_texts = (struct arena){.allocator = run->allocator};
}

static void window_close(struct op *op)
{
    struct window_op *w = (struct window_op *)op;

    forget(w);
    sdb__sort_done(&w->part, op->eval.run);
    sdb__spool_done(&w->spool);
    w->next = NULL;
}

static sdb_status run_windows(struct window_op *w)
{
    w->at = 0;
    for (unsigned i = w->by->window_count; i; i--) {
        const sdb_status status = run_window(w, i - 1);

        for (unsigned k = 0; k < w->by->call_count; k++) {
            sdb__slider_free(w->sliders[k]);
            w->sliders[k] = NULL;
        }
        TRY(status);
    }
    return SDB_OK;
}

static sdb_status window_open(struct op *op)
{
    struct window_op *w = (struct window_op *)op;

    window_close(op);
    TRY(read_rows(w));
    return run_windows(w);
}

static sdb_status give_row(struct window_op *w)
{
    const struct value *row, *results;
    unsigned own = w->child->width;
    struct op *op = &w->op;

    TRY(sdb__grid_take(&w->grid, w->at++, &row, &results));
    for (unsigned i = 0; i < op->width; i++) {
        struct value *to = &op->bindings[i].values[op->count];

        *to = i < own ? row[i] : results[i - own];
        if (w->grid.in_file) TRY(sdb__value_keep(&op->eval.texts, to));
    }
    op->count++;
    return SDB_OK;
}

static sdb_status window_next(struct op *op, unsigned want)
{
    struct window_op *w = (struct window_op *)op;
    sdb_status status;

    (void)want;
    if (w->at == w->grid.count && w->spool.sorter) {
        forget(w);
        status = read_part(w);
        if (status == SDB_END) window_close(op);
        TRY(status);
        TRY(run_windows(w));
    }
    sdb__arena_reset(&op->eval.texts);
    for (op->count = 0; op->count < ROWS && w->at < w->grid.count;) {
        TRY(give_row(w));
        if (op->eval.texts.used_bytes > op->eval.run->memory_most / 16) break;
    }
    if (op->count) return SDB_OK;
    if (w->grid.in_file || run_is_tight(op->eval.run)) window_close(op);
    return SDB_END;
}

static void window_describe(const struct op *op, struct sql_text *to)
{
    (void)op;
    sdb__text_add(to, "SORT FOR WINDOWS");
}

static bool have_same_parts(const struct windows *by)
{
    const struct windowing *first = &by->windows[0];

    for (unsigned i = 0; i < by->window_count; i++) {
        const struct windowing *window = &by->windows[i];

        if (window->partition_count != first->partition_count) return false;
        for (unsigned k = 0; k < first->partition_count; k++)
            if (window->orders[k].column != first->orders[k].column) return false;
    }
    return first->partition_count > 0;
}

struct op *sdb__op_window(struct planner *planner, struct op *child, const struct windows *by,
                          int number)
{
    static const struct op_kind kind = {.name = "window", window_open, window_next, window_close,
                                        window_describe};
    struct window_op *w = sdb__op_new(planner, &kind, sizeof *w, child->width + by->call_count,
                                      true);

    if (!w) return NULL;
    for (unsigned i = 0; i < w->op.width; i++) {
        bool own = i < child->width;

        w->op.bindings[i].source = own ? child->bindings[i].source : number;
        w->op.bindings[i].column = own ? child->bindings[i].column : (int)(i - child->width);
    }
    w->child = child;
    w->by = by;
    w->null = value_null();
    w->kept = sdb__plan_alloc(planner, child->width + by->code_count, sizeof *w->kept);
    w->states = sdb__plan_alloc(planner, by->call_count, sizeof *w->states);
    for (unsigned i = 0; w->states && i < by->call_count; i++)
        w->states[i] = sdb__plan_alloc(planner, 1, by->calls[i].function->state + 1);
    w->sliders = sdb__plan_alloc(planner, by->call_count, sizeof(struct slider *));
    w->has_parts = have_same_parts(by);
    sdb__sort_init(&w->part, planner->run, by->windows[0].orders, by->windows[0].partition_count);
    w->op.rows = child->rows;
    sdb__grid_init(&w->grid, planner, by, child->width + by->code_count);
    w->state_texts.allocator = planner->run->allocator;
    return planner->p->status == SDB_OK ? &w->op : NULL;
}
