/* SPDX-License-Identifier: Apache-2.0 */
/* window_paged_calls.c: computes the calls of a window over pages, on tagged values. */
#include "engine/base/status.h"
#include "sql-lite-frontend/func/moving_aggregates.h"
#include "sql-lite-frontend/batch/window/window_pages.h"

/* The state of a frame keeps this part of the sorter's memory, and thrice that while it grows. */
enum { FRAME_STATE_SHARE = 4, FRAME_STATE_BYTES_MIN = 64 << 10 };

struct paged_call {
    struct window_work work;
    struct window_result result; /* only its texts, which last for a page */
    struct frame_cursor cursor;
    struct vector_buffer out;
    int64_t rank, tiles;
    const struct bounded_aggregate *bounded; /* NULL: an aggregate uses `slider` */
    struct bounded_frame frame;
    struct slider *slider;
    struct arena arena, scratch;
};

/* An argument that is only used as a number. */
static sdb_status read_count(struct paged_call *p, unsigned arg, uint32_t at, struct value *out)
{
    const struct window_call *call = p->work.call;
    uint8_t text[VECTOR_TEXT_MAX];

    *out = arg < call->arg_count
               ? sdb__window_whole_number(sdb__window_arg(&p->work, &call->args[arg], at, text))
               : value_int(1);
    return p->work.pages->status;
}

static sdb_status paged_rank(struct paged_call *p, uint32_t i, struct value *out)
{
    const struct frame_cursor *c = &p->cursor;
    const uint8_t kind = p->work.call->function->window;
    const uint32_t at = c->first + i, own = at - c->starts[i], rows = c->ends[i] - c->starts[i];
    uint8_t text[VECTOR_TEXT_MAX];

    if (kind == WINDOW_CUME_DIST) {
        *out = value_real((double)(c->to[i] - c->starts[i]) / rows);
    } else if (kind == WINDOW_PERCENT_RANK) {
        *out = value_real(rows > 1 ? (double)(c->from[i] - c->starts[i]) / (rows - 1) : 0);
    } else if (kind == WINDOW_NTILE) {
        if (!own) {
            const struct value arg = sdb__window_arg(&p->work, p->work.call->args, at, text);

            TRY(p->work.pages->status);
            TRY(sdb__window_positive(&arg, "argument of ntile", &p->tiles));
        }
        *out = value_int(sdb__window_tile(own, rows, p->tiles));
    } else {
        if (kind == WINDOW_ROW_NUMBER || sdb__window_pages_break(p->work.pages, at) != BREAK_NONE)
            p->rank = kind == WINDOW_DENSE_RANK && own ? p->rank + 1 : (int64_t)own + 1;
        *out = value_int(p->rank);
    }
    return SDB_OK;
}

/* lag, lead, first_value, last_value and nth_value. */
static sdb_status paged_pick(struct paged_call *p, uint32_t i, struct value *out)
{
    const struct window_call *call = p->work.call;
    const struct frame_cursor *c = &p->cursor;
    const uint8_t kind = call->function->window;
    const uint32_t at = c->first + i;
    uint8_t text[VECTOR_TEXT_MAX];
    int64_t target = -1, n;
    struct value by;

    TRY(read_count(p, 1, at, &by));
    if (call->kernel == KERNEL_NTH) {
        TRY(sdb__window_positive(&by, "second argument to nth_value", &n));
        target = sdb__frame_nth(c, i, kind == WINDOW_LAST_VALUE ? -1 : n);
    } else if (by.type == VALUE_INT && by.i > -(int64_t)UINT32_MAX && by.i < UINT32_MAX) {
        target = kind == WINDOW_LAG ? at - by.i : at + by.i;
    }
    if (target >= c->starts[i] && target < c->ends[i])
        *out = sdb__window_arg(&p->work, call->args, (uint32_t)target, text);
    else if (call->arg_count > 2)
        *out = sdb__window_arg(&p->work, &call->args[2], at, text);
    return sdb__value_keep(&p->result.texts, out);
}

static sdb_status paged_aggregate(struct paged_call *p, uint32_t i, struct value *out)
{
    const uint32_t from = p->cursor.from[i], to = p->cursor.to[i];
    struct bounded_frame *f = &p->frame;

    if (!p->bounded) return sdb__slider_move(p->slider, &p->cursor, i, out);
    if (i && from == p->cursor.from[i - 1] && to == p->cursor.to[i - 1]) {
        *out = p->out.values[i - 1];
        return SDB_OK;
    }
    if (from < f->from || to < f->to || from >= f->to) {
        p->bounded->clear(f);
        f->from = f->to = from;
    }
    sdb__arena_reset(&p->scratch);
    TRY(p->bounded->move(f, from, to, out));
    assert(f->from == from && f->to == to);
    return sdb__value_keep(&p->result.texts, out);
}

static sdb_status begin_paged_aggregate(struct paged_call *p)
{
    const struct window_call *call = p->work.call;
    const struct moving_aggregate *moving = sdb__moving_form(call->function);
    const struct vector_sorter *sorter = p->work.sorter;

    if (call->kernel == KERNEL_EXTREME)
        p->bounded = &sdb__bounded_extreme;
    else if (call->function->merge && call->bounds[0] != BOUND_FIRST)
        p->bounded = &sdb__bounded_merge;
    else if (moving && moving->is_always_faster) /* those are the quantiles */
        p->bounded = &sdb__bounded_quantile;
    if (call->exclude || collation_is_own(call->collation)) p->bounded = NULL;
    if (!p->bounded) return sdb__slider_new(&p->work, &p->arena, &p->slider);
    p->frame = (struct bounded_frame){
        .work = &p->work, .call = {sorter->run, &p->scratch, call->collation, call->function},
        .max_bytes = sorter->max_bytes / FRAME_STATE_SHARE + FRAME_STATE_BYTES_MIN,
        .state = sdb__mem_zalloc(p->arena.allocator, 1, p->bounded->state_size)};
    return p->frame.state ? sdb__window_args_init(&p->frame.args, call, &p->arena) : SDB_NOMEM;
}

static sdb_status compute_page(struct paged_call *p, size_t number, unsigned column)
{
    struct window_pages *pages = p->work.pages;
    const uint8_t kernel = p->work.call->kernel;
    struct vector v;

    sdb__arena_reset(&p->result.texts);
    p->cursor.limit = window_page_at(pages, number)->end;
    (void)sdb__frames_next(&p->cursor);
    for (uint32_t i = 0; i < p->cursor.count; i++) {
        struct value *out = &p->out.values[i];

        *out = value_null();
        TRY(pages->status);
        TRY(kernel == KERNEL_RANKING ? paged_rank(p, i, out)
            : kernel < KERNEL_COUNT  ? paged_pick(p, i, out)
                                     : paged_aggregate(p, i, out));
    }
    TRY(pages->status);
    sdb__vector_from_values(p->out.values, (struct selection){sdb__vector_all, p->cursor.count},
                            &p->out, &v);
    return sdb__window_pages_write(pages, number, column, &v);
}

static sdb_status compute_paged_call(struct window_pages *pages, const struct window_call *call,
                                     unsigned column, const sdb_allocator *a)
{
    struct paged_call *p = sdb__mem_zalloc(a, 1, sizeof *p);
    sdb_status status = SDB_OK;

    if (!p) return SDB_NOMEM;
    p->result.texts.allocator = p->arena.allocator = p->scratch.allocator = a;
    p->work = (struct window_work){.call = call, .sorter = pages->sorter, .result = &p->result,
                                   .pages = pages};
    sdb__frames_begin_paged(&p->cursor, call, pages);
    if (call->kernel >= KERNEL_COUNT) status = begin_paged_aggregate(p);
    for (size_t number = 0; number < pages->page_count && status == SDB_OK; number++)
        status = compute_page(p, number, column);
    sdb__slider_end(p->slider);
    return status;
}

sdb_status sdb__window_pages_compute(struct window_pages *p, const struct window_plan *plan)
{
    for (unsigned i = 0; i < plan->call_count; i++) {
        struct memory_pool pool;
        sdb_status status;

        sdb__memory_pool_init(&pool, &p->sorter->pool.allocator, UINT64_MAX);
        status = compute_paged_call(p, &plan->calls[i], p->break_column + 1 + i, &pool.allocator);
        sdb__memory_pool_done(&pool);
        sdb__window_pages_forget(p);
        TRY(status);
    }
    return SDB_OK;
}
