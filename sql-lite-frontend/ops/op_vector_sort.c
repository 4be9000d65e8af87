/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_vector_sort.c: the operator that sorts its input, and may compute window functions over it.
 *
 * Its result is a stream too. Columns are gathered from the unsorted table when they are read. If
 * all rows are in memory or in pages, several threads may read them. Otherwise each slice is one
 * morsel.
 */
#include "sql-lite-frontend/batch/execution.h"
#include "sql-lite-frontend/ops/sort_input.h"
#include "sql-lite-frontend/batch/window/window_pages.h"
#include "sql-lite-frontend/ops/vector_operators.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/connection.h"

struct vector_sort_op {
    struct stream_op base;
    struct op *child;
    struct sort_plan plan;
    struct window_plan *window; /* NULL: it only sorts */
    unsigned passed;            /* its first columns are the child's; the others are the calls' */
    const char *purpose;        /* for EXPLAIN */
    struct few_rows *few;       /* NULL: the sorter takes any number of rows */
    struct vector_sorter sorter;
    struct window_results results;
    struct window_split split;
    struct window_pages pages;
    uint64_t returned;          /* rows of earlier slices */
};

struct sorted_reader {
    struct vector_sort_op *op;
    uint32_t first, next, end; /* of the batch, after the batch, and after the morsel */
};

static sdb_status sort_status(struct vector_sort_op *s, sdb_status status)
{
    return status == SDB_NOMEM ? sdb__vector_memory_failure(s->sorter.run, &s->sorter.pool)
                               : status;
}

static sdb_status use_slice(struct vector_sort_op *s)
{
    if (s->window)
        TRY(sdb__window_compute(s->window, &s->sorter, s->sorter.is_split ? &s->split : NULL,
                                &s->results));
    sdb__vector_sorter_count(&s->sorter);
    return SDB_OK;
}

/* ---- the stream --------------------------------------------------------------------------- */

static sdb_status sorted_open_reader(void *scan, sdb_txn *txn, void **out_reader)
{
    struct vector_sort_op *s = scan;
    struct sorted_reader *reader = sdb__mem_zalloc(s->sorter.run->allocator, 1, sizeof *reader);

    (void)txn;
    if (!reader) return SDB_NOMEM;
    reader->op = s;
    *out_reader = reader;
    return SDB_OK;
}

static void sorted_close_reader(void *reader)
{
    sdb__mem_free(((struct sorted_reader *)reader)->op->base.op.eval.run->allocator, reader);
}

static sdb_status sorted_seek(void *reader, uint64_t morsel)
{
    struct sorted_reader *r = reader;
    struct vector_sort_op *s = r->op;
    const struct sorted_rows *slice = &s->sorter.slice;

    if (!s->sorter.slice_count) {
        r->next = (uint32_t)(morsel * TABLE_MORSEL_ROWS);
        r->end = slice->count - r->next < TABLE_MORSEL_ROWS ? slice->count
                                                            : r->next + TABLE_MORSEL_ROWS;
        return SDB_OK;
    }
    if (s->sorter.most && s->returned >= s->sorter.most) return SDB_END;
    sdb__window_results_done(&s->results);
    TRY(sort_status(s, s->sorter.is_split
                           ? sdb__window_read_slice(&s->split, &s->sorter, (size_t)morsel)
                           : sdb__sorter_read_slice(&s->sorter, (size_t)morsel)));
    s->returned += slice->count;
    r->next = s->sorter.is_split ? s->split.first : 0;
    r->end = s->sorter.is_split ? s->split.end : slice->count;
    return sort_status(s, use_slice(s));
}

static sdb_status sorted_next(void *reader, struct selection *out)
{
    struct sorted_reader *r = reader;

    if (r->next == r->end) return SDB_END;
    r->first = r->next;
    r->next = r->end - r->first < VECTOR_ROWS ? r->end : r->first + VECTOR_ROWS;
    *out = (struct selection){sdb__vector_all, r->next - r->first};
    return SDB_OK;
}

static sdb_status sorted_read(void *reader, int column, struct selection s,
                              struct vector_buffer *buffer, struct vector *out)
{
    const struct sorted_reader *r = reader;
    const struct sorted_rows *slice = &r->op->sorter.slice;

    if ((unsigned)column < r->op->passed)
        sdb__row_table_gather(&slice->table.columns[column], slice->rows + r->first, s, buffer,
                              out);
    else
        sdb__window_read(&r->op->results.items[(unsigned)column - r->op->passed], r->first, s,
                         buffer, out);
    return SDB_OK;
}

/* ---- the operator ------------------------------------------------------------------------- */

static void vector_sort_close(struct op *op)
{
    struct vector_sort_op *s = (struct vector_sort_op *)op;

    sdb__stream_op_close(op);
    if (!s->sorter.run) return;
    s->results = (struct window_results){.count = 0}; /* its memory is in the sorter's pool */
    sdb__vector_sorter_done(&s->sorter);
}

static sdb_status sort_child(struct vector_sort_op *s)
{
    static const struct vector_source source = {
        .open_reader = sorted_open_reader, .close_reader = sorted_close_reader,
        .seek = sorted_seek,               .next = sorted_next,  .read = sorted_read};
    struct vector_sorter *sorter = &s->sorter;
    bool has_bad_frame = false;
    uint64_t rows;

    sdb__arena_reset(&s->base.op.eval.texts);
    if (s->window) {
        has_bad_frame = sdb__window_bind(s->window, &s->base.op.eval) != SDB_OK;
        s->plan.split_count = sdb__window_plan_split(s->window, &s->split);
        s->plan.overlap_rows = s->split.behind + s->split.ahead;
    }
    const sdb_status status =
        sdb__vector_sorter_load(sorter, &s->plan, s->child, s->window ? 0 : s->base.op.most, s->few,
                                &s->base.op.eval.texts);

    if (status == SDB_END && !sorter->run) {
        sdb__few_rows_sort(s->few, &s->plan.order, s->base.op.most);
        s->base.stream = sdb__few_rows_stream(s->few);
        return SDB_OK;
    }
    TRY(status);
    /* A frame is an error only if there is a row, as in SQLite. */
    if (has_bad_frame && sorter->rows) TRY(sdb__window_bind(s->window, &s->base.op.eval));
    s->returned = 0;
    if (sorter->needs_pages) {
        assert(s->window);
        TRY(sdb__window_pages_load(&s->pages, sorter, s->window->call_count));
        TRY(sdb__window_pages_compute(&s->pages, s->window));
        sdb__vector_sorter_count(sorter);
        s->base.stream = sdb__window_pages_stream(&s->pages);
        return SDB_OK;
    }
    if (sorter->slice_count) {
        if (sorter->is_split) TRY(sdb__window_begin_split(&s->split, sorter));
        sdb__vector_sorter_count(sorter);
        s->base.stream =
            (struct vector_stream){&source, s, {sorter->slice_count, sorter->rows, false}, false};
        return SDB_OK;
    }
    rows = sorter->slice.count;
    s->base.stream = (struct vector_stream){
        &source, s, {(rows + TABLE_MORSEL_ROWS - 1) / TABLE_MORSEL_ROWS, rows, true}, true};
    return use_slice(s);
}

static sdb_status vector_sort_open(struct op *op)
{
    struct vector_sort_op *s = (struct vector_sort_op *)op;
    sdb_status status;

    vector_sort_close(op);
    status = sort_child(s);
    return sdb__stream_op_end(op, s->sorter.run ? sort_status(s, status) : status);
}

static void vector_sort_describe(const struct op *op, struct sql_text *to)
{
    const struct vector_sort_op *s = (const struct vector_sort_op *)op;

    sdb__text_add(to, s->base.root ? "VECTOR SORT FOR " : "SORT FOR ");
    sdb__text_add(to, s->purpose);
}

static struct vector_sort_op *new_sort(struct planner *planner, struct op *child,
                                       const struct order *orders, unsigned count, unsigned width)
{
    static const struct op_kind kind = {.name = "sort", vector_sort_open, sdb__stream_next_rows,
                                        vector_sort_close, vector_sort_describe};
    struct sort_term *terms = sdb__plan_alloc(planner, count + 1, sizeof *terms);
    struct vector_sort_op *s = terms ? sdb__op_new(planner, &kind, sizeof *s, width, true) : NULL;

    if (!s) return NULL;
    for (unsigned i = 0; i < count; i++) {
        const struct order *o = &orders[i];

        assert(!collation_is_own(o->collation));
        terms[i] = (struct sort_term){o->column, o->collation, o->descending,
                                      o->nulls_last || (o->descending && !o->nulls_first)};
    }
    terms[count] = (struct sort_term){.column = child->width};
    s->child = child;
    s->plan = (struct sort_plan){.order = {terms, count, 0, 0}, .width = child->width};
    s->base.op.rows = child->rows;
    s->base.root = op_is_stream(child) ? ((struct stream_op *)child)->root : NULL;
    return s;
}

struct op *sdb__op_sort_for(struct planner *planner, struct op *child, const struct order *orders,
                            unsigned count, unsigned width, const char *purpose)
{
    struct order *own = sdb__plan_alloc(planner, count, sizeof *own);
    struct vector_sort_op *s;

    if (!own) return NULL;
    for (unsigned i = 0; i < count; i++) own[i] = orders[i];
    child = sdb__op_collation_keys(planner, child, own, count);
    s = child ? new_sort(planner, child, own, count, width) : NULL;
    if (!s) return NULL;
    s->passed = width;
    s->purpose = purpose;
    if (session_optimizes(planner->run->sql, OPTIMIZE_FEW_ROWS))
        s->few = sdb__plan_alloc(planner, 1, sizeof *s->few);
    sdb__op_name(&s->base.op, child);
    return &s->base.op;
}

struct op *sdb__op_sort(struct planner *planner, struct op *child, const struct order *orders,
                        unsigned count, unsigned presorted, unsigned width)
{
    struct order *rest;
    struct op *sort;

    if (!presorted) return sdb__op_sort_for(planner, child, orders, count, width, "ORDER BY");
    rest = sdb__plan_alloc(planner, count - presorted + 1, sizeof *rest);
    child = sdb__op_tie_runs(planner, child, orders, presorted);
    if (!child) return NULL;
    rest[0] = (struct order){.column = child->width - 1};
    for (unsigned i = presorted; i < count; i++) rest[1 + i - presorted] = orders[i];
    sort = sdb__op_sort_for(planner, child, rest, count - presorted + 1, width,
                            "RIGHT PART OF ORDER BY");
    if (sort) sdb__tie_runs_of(child, sort);
    return sort;
}

struct op *sdb__op_vector_window(struct planner *planner, struct op *child,
                                 struct window_plan *window)
{
    const unsigned count = window->partition_count + window->order_count;
    struct vector_sort_op *s;

    child = sdb__op_collation_keys(planner, child, window->orders, count);
    s = child ? new_sort(planner, child, window->orders, count, child->width + window->call_count)
              : NULL;
    if (!s) return NULL;
    s->window = window;
    s->passed = child->width;
    s->purpose = "WINDOWS";
    sdb__op_side(&s->base.op, 0, child);
    s->plan.order.partition_count = window->partition_count;
    s->plan.order.peer_count = count;
    s->plan.has_partitions = true;
    s->plan.extra_row_bytes = WINDOW_WORK_BYTES + window->call_count * WINDOW_RESULT_BYTES;
    for (unsigned i = 0, state = WINDOW_STATE_BYTES; i < window->call_count; i++) {
        if (window->calls[i].kernel != KERNEL_AGGREGATE) continue;
        s->plan.extra_row_bytes += sizeof(struct value) - WINDOW_RESULT_BYTES + state;
        state = 0; /* one call is computed at a time */
    }
    return &s->base.op;
}
