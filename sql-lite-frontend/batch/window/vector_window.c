/* SPDX-License-Identifier: Apache-2.0 */
/* vector_window.c: runs the calls of a window, and computes those that are not aggregates. */
#include "sql-lite-frontend/batch/window/vector_window.h"

#include <math.h>

#include "engine/base/heap_local.h"
#include "engine/base/status.h"

enum { WINDOW_TASK_ROWS = 16 * VECTOR_ROWS };

/* ---- running a call ----------------------------------------------------------------------- */

static sdb_status run_window_task(void *context, size_t task, unsigned seat)
{
    const struct window_work *work = context;
    const uint32_t first = (uint32_t)task * WINDOW_TASK_ROWS, left = work->sorted->count - first;
    HEAP_LOCAL(struct frame_cursor, cursor, 1, work->sorter->run->allocator);

    (void)seat;
    if (!cursor) return SDB_NOMEM;
    sdb__frames_begin(cursor, work->call, work->sorter, first,
                      first + (left < WINDOW_TASK_ROWS ? left : WINDOW_TASK_ROWS));
    return work->compute(work, cursor);
}

sdb_status sdb__window_run(struct window_work *work)
{
    sdb_fan fan = SDB_FAN_INIT;

    fan.count = ((size_t)work->sorted->count + WINDOW_TASK_ROWS - 1) / WINDOW_TASK_ROWS;
    fan.part = run_window_task;
    fan.context = work;
    return sdb_fan_run(work->sorter->threads, &fan);
}

void *sdb__window_new_vector(const struct window_work *work, enum vector_type type, bool has_nulls)
{
    const sdb_allocator *a = &work->sorter->pool.allocator;
    const size_t count = work->sorted->count;
    struct vector *v = &work->result->vector;
    void *array;

    sdb__mem_free(a, (void *)v->ints);
    sdb__mem_free(a, (void *)v->nulls);
    array = sdb__mem_alloc(a, count * (type == VECTOR_MIXED ? sizeof(struct value) : 8));
    *v = (struct vector){.type = (uint8_t)type, .ints = array,
                         .nulls = has_nulls ? sdb__mem_alloc(a, count) : NULL};
    return has_nulls && !v->nulls ? NULL : array;
}

sdb_status sdb__window_positive(const struct value *v, const char *what, int64_t *out)
{
    *out = sdb__value_integer(v);
    return *out > 0 ? SDB_OK : FAIL(SDB_INVALID, "%s must be a positive integer", what);
}

struct value sdb__window_whole_number(struct value v)
{
    struct value number;

    if (v.type == VALUE_TEXT && sdb__numeral_read(v.data, v.size, &number) == NUMERAL_WHOLE)
        v = number;
    if (v.type == VALUE_REAL && v.r >= -0x1p63 && v.r < 0x1p63 && v.r == floor(v.r))
        v = value_int((int64_t)v.r);
    return v.type == VALUE_INT ? v : value_null();
}

/* ---- ranking ------------------------------------------------------------------------------ */

int64_t sdb__window_tile(size_t at, size_t count, int64_t tiles)
{
    size_t size = count / (uint64_t)tiles, more = count % (uint64_t)tiles;

    if (at < more * (size + 1)) return (int64_t)(at / (size + 1)) + 1;
    return (int64_t)(more + (at - more * (size + 1)) / size) + 1;
}

static sdb_status compute_tiles(const struct window_work *work, struct frame_cursor *c)
{
    int64_t *out = work->context, tiles = 1;
    uint8_t text[VECTOR_TEXT_MAX];

    while (sdb__frames_next(c))
        for (uint32_t i = 0, at = c->first; i < c->count; i++, at++) {
            if (at == c->starts[i]) {
                const struct value arg = window_arg_at(work->sorted, work->call->args, at, text);

                TRY(sdb__window_positive(&arg, "argument of ntile", &tiles));
            }
            out[at] = sdb__window_tile(at - c->starts[i], c->ends[i] - c->starts[i], tiles);
        }
    return SDB_OK;
}

static sdb_status compute_ranks(const struct window_work *work, struct frame_cursor *c)
{
    const uint8_t kind = work->call->function->window, *breaks = work->sorted->breaks;
    int64_t *out = work->context, rank = 0;

    for (uint32_t at = c->first, start = at; at < c->limit; at++) {
        if (breaks[at] == BREAK_PARTITION) {
            start = at;
            rank = 0;
        }
        if (kind == WINDOW_ROW_NUMBER || breaks[at] != BREAK_NONE)
            rank = kind == WINDOW_DENSE_RANK ? rank + 1 : (int64_t)(at - start) + 1;
        out[at] = rank;
    }
    return SDB_OK;
}

static sdb_status compute_shares(const struct window_work *work, struct frame_cursor *c)
{
    const bool is_rank = work->call->function->window == WINDOW_PERCENT_RANK;
    double *out = work->context;

    while (sdb__frames_next(c))
        for (uint32_t i = 0; i < c->count; i++) {
            const uint32_t rows = c->ends[i] - c->starts[i] - is_rank;
            const uint32_t before = (is_rank ? c->from[i] : c->to[i]) - c->starts[i];

            out[c->first + i] = rows ? (double)before / rows : 0;
        }
    return SDB_OK;
}

static sdb_status run_ranking(struct window_work *work)
{
    const uint8_t kind = work->call->function->window;
    const bool is_share = kind == WINDOW_PERCENT_RANK || kind == WINDOW_CUME_DIST;

    work->context = sdb__window_new_vector(work, is_share ? VECTOR_REAL : VECTOR_INT, false);
    work->compute =
        is_share ? compute_shares : kind == WINDOW_NTILE ? compute_tiles : compute_ranks;
    return work->context ? sdb__window_run(work) : SDB_NOMEM;
}

/* ---- the value of another row ------------------------------------------------------------- */

/* The second argument at a position if it is a whole number, and otherwise NULL. */
static struct value whole_arg_at(const struct window_work *work, uint32_t position)
{
    uint8_t text[VECTOR_TEXT_MAX];

    if (work->call->arg_count < 2) return value_int(1);
    return sdb__window_whole_number(
        window_arg_at(work->sorted, &work->call->args[1], position, text));
}

static sdb_status compute_shifts(const struct window_work *work, struct frame_cursor *c)
{
    const struct window_call *call = work->call;
    const bool is_lag = call->function->window == WINDOW_LAG;
    const bool varies = call->arg_count > 1 && call->args[1].column >= 0;
    struct value by = whole_arg_at(work, 0);

    while (sdb__frames_next(c))
        for (uint32_t i = 0, at = c->first; i < c->count; i++, at++) {
            int64_t target = -1;

            if (varies) by = whole_arg_at(work, at);
            if (by.type == VALUE_INT && by.i > -(int64_t)UINT32_MAX && by.i < UINT32_MAX)
                target = is_lag ? at - by.i : at + by.i;
            work->result->picks[at] = target >= c->starts[i] && target < c->ends[i]
                                          ? work->sorted->rows[target] : ROW_NONE;
        }
    return SDB_OK;
}

static sdb_status compute_nth(const struct window_work *work, struct frame_cursor *c)
{
    const uint8_t kind = work->call->function->window;
    int64_t n = 1;

    while (sdb__frames_next(c))
        for (uint32_t i = 0, at = c->first; i < c->count; i++, at++) {
            int64_t position;

            if (kind == WINDOW_NTH_VALUE) {
                const struct value which = whole_arg_at(work, at);

                TRY(sdb__window_positive(&which, "second argument to nth_value", &n));
            }
            position = sdb__frame_nth(c, i, kind == WINDOW_LAST_VALUE ? -1 : n);
            work->result->picks[at] = position < 0 ? ROW_NONE : work->sorted->rows[position];
        }
    return SDB_OK;
}

/* Puts the third argument of lag or lead where there is no row. */
static void fill_defaults(const struct window_result *result, uint32_t first, struct selection s,
                          struct vector_buffer *buffer, struct vector *out)
{
    const struct window_arg *args = result->call->args;
    const struct vector *own = &result->sorted->table.columns[args->column].vector;

    for (unsigned i = 0; i < s.count; i++) {
        const uint32_t at = first + s.rows[i], pick = result->picks[at];

        buffer->values[s.rows[i]] = pick == ROW_NONE
                                        ? window_arg_at(result->sorted, &args[2], at, NULL)
                                        : sdb__vector_get(own, pick, NULL);
    }
    sdb__vector_from_values(buffer->values, s, buffer, out);
}

static void read_picks(const struct window_result *result, uint32_t first, struct selection s,
                       struct vector_buffer *buffer, struct vector *out)
{
    const struct window_call *call = result->call;
    const uint32_t *picks = result->picks + first;
    uint32_t rows[VECTOR_ROWS];
    bool has_none = false;

    for (unsigned i = 0; i < s.count; i++) {
        has_none |= picks[s.rows[i]] == ROW_NONE;
        rows[s.rows[i]] = picks[s.rows[i]] == ROW_NONE ? 0 : picks[s.rows[i]];
    }
    if (has_none && call->arg_count > 2) {
        fill_defaults(result, first, s, buffer, out);
        return;
    }
    sdb__row_table_gather(&result->sorted->table.columns[call->args->column], rows, s, buffer, out);
    for (unsigned i = 0; has_none && i < s.count; i++) {
        const unsigned row = s.rows[i];

        if (out->type != VECTOR_MIXED)
            buffer->nulls[row] = picks[row] == ROW_NONE || (out->nulls && out->nulls[row]);
        else if (picks[row] == ROW_NONE)
            buffer->values[row] = value_null();
    }
    if (has_none && out->type != VECTOR_MIXED) out->nulls = buffer->nulls;
}

/* Coded text needs room to become tagged values, so it meets its defaults in advance. */
static sdb_status resolve_defaults(struct window_work *work)
{
    const struct window_arg *args = work->call->args;
    const struct row_column *columns = work->sorted->table.columns;
    const struct vector *own = &columns[args->column].vector;
    struct window_result *result = work->result;
    uint8_t text[VECTOR_TEXT_MAX];
    struct value *values;

    if (!vector_is_coded_text(own) &&
        (args[2].column < 0 || !vector_is_coded_text(&columns[args[2].column].vector)))
        return SDB_OK;
    values = sdb__window_new_vector(work, VECTOR_MIXED, false);
    if (!values) return SDB_NOMEM;
    for (uint32_t at = 0; at < work->sorted->count; at++) {
        values[at] = result->picks[at] == ROW_NONE ? window_arg_at(work->sorted, &args[2], at, text)
                                                   : sdb__vector_get(own, result->picks[at], text);
        TRY(sdb__value_keep(&result->texts, &values[at]));
    }
    sdb__mem_free(result->texts.allocator, result->picks);
    result->picks = NULL;
    return SDB_OK;
}

void sdb__window_read(const struct window_result *result, uint32_t first, struct selection s,
                      struct vector_buffer *buffer, struct vector *out)
{
    if (result->picks) {
        read_picks(result, first, s, buffer, out);
    } else if (result->vector.type == VECTOR_MIXED) {
        sdb__vector_from_values(result->vector.values + first, s, buffer, out);
    } else {
        *out = result->vector;
        out->ints += first;
        if (out->nulls) out->nulls += first;
    }
}

/* ---- all calls ---------------------------------------------------------------------------- */

static sdb_status bind_offset(struct code *code, struct eval *eval, uint8_t unit, const char *which,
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

sdb_status sdb__window_bind(struct window_plan *plan, struct eval *eval)
{
    for (struct window_call *call = plan->calls; call < plan->calls + plan->call_count; call++)
        for (unsigned i = 0; i < 2; i++)
            TRY(bind_offset(call->offset_codes[i], eval, call->offset_unit,
                            i ? "ending" : "starting", &call->offsets[i]));
    return SDB_OK;
}

static sdb_status compute_call(struct window_work *work, struct window_split *split)
{
    const uint8_t kernel = work->call->kernel;
    const sdb_status status = split ? sdb__window_carry(work, split) : SDB_END;

    if (status != SDB_END) return status;
    if (kernel == KERNEL_RANKING) return run_ranking(work);
    if (kernel >= KERNEL_COUNT) return sdb__window_aggregate(work);
    work->result->picks =
        sdb__mem_alloc(&work->sorter->pool.allocator, work->sorted->count * sizeof(uint32_t));
    if (!work->result->picks) return SDB_NOMEM;
    work->compute = kernel == KERNEL_SHIFT ? compute_shifts : compute_nth;
    TRY(sdb__window_run(work));
    return work->call->arg_count > 2 ? resolve_defaults(work) : SDB_OK;
}

sdb_status sdb__window_compute(const struct window_plan *plan, struct vector_sorter *sorter,
                               struct window_split *split, struct window_results *out)
{
    const sdb_allocator *a = &sorter->pool.allocator;

    if (!sorter->slice.count) return SDB_OK;
    *out = (struct window_results){a, sdb__mem_zalloc(a, plan->call_count, sizeof *out->items), 0};
    if (!out->items) return SDB_NOMEM;
    while (out->count < plan->call_count) {
        const struct window_call *call = &plan->calls[out->count];
        struct window_result *result = &out->items[out->count++];

        *result = (struct window_result){call, &sorter->slice, .texts.allocator = a};
        TRY(run_check(sorter->run));
        TRY(compute_call(&(struct window_work){.call = call, sorter, &sorter->slice, result},
                         split));
    }
    return SDB_OK;
}

void sdb__window_results_done(struct window_results *results)
{
    for (unsigned i = 0; i < results->count; i++) {
        struct window_result *result = &results->items[i];

        sdb__mem_free(results->allocator, (void *)result->vector.ints);
        sdb__mem_free(results->allocator, (void *)result->vector.nulls);
        sdb__mem_free(results->allocator, result->picks);
        sdb__arena_done(&result->texts);
    }
    if (results->items) sdb__mem_free(results->allocator, results->items);
    *results = (struct window_results){.count = 0};
}
