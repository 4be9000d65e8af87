/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_window_aggregate.c: aggregates over window frames.
 *
 * Frames move forward, so each row enters and leaves once. A sum is an exact 128-bit integer, in
 * units of the lowest bit that any of its column's numbers has, so removing a row leaves no
 * rounding error. min and max keep a monotonic queue. Other aggregates, and sums of columns that do
 * not fit, run their own functions on tagged values (batch/window/window_slide.c).
 */
#include <math.h>

#include "engine/base/heap_local.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/batch/window/window_pages.h"

__extension__ typedef __int128 window_sum;

enum { GATHER_TASK_ROWS = 32 * VECTOR_ROWS, GATHER_TASKS_MAX = 64 };
enum { OPERAND_NONE, OPERAND_INT, OPERAND_REAL };
enum sum_result { SUM_COUNT, SUM_SUM, SUM_TOTAL, SUM_AVG };

/* The first argument of a call, in the order of the positions. */
struct operands {
    const struct window_work *work;
    const struct vector *vector; /* NULL: only `kinds` is needed */
    struct ordinals ordinals;    /* of min and max */
    uint8_t *kinds;              /* OPERAND_NONE for NULL and for rows that FILTER rejects */
    uint64_t *words;
    size_t task_count;
    int low_bits[GATHER_TASKS_MAX], high_bits[GATHER_TASKS_MAX];
    int unit_bit;                /* a sum of reals counts in units of 2^unit_bit */
    uint8_t result;              /* enum sum_result */
    uint32_t *queue;             /* of min and max: each partition uses its own positions */
};

/* A finite double that is not 0 is ±digits * 2^(*out_bit), where the digits are odd. */
static uint64_t split_double(uint64_t bits, int *out_bit)
{
    const int exponent = (int)(bits >> 52 & 0x7ff);
    const uint64_t digits = (bits & ((UINT64_C(1) << 52) - 1)) | UINT64_C(1) << 52;
    const int zeros = __builtin_ctzll(digits);

    *out_bit = exponent - 1075 + zeros; /* subnormal and infinite values are out of any range */
    return digits >> zeros;
}

struct value sdb__window_arg(const struct window_work *work, const struct window_arg *arg,
                             uint32_t position, uint8_t text[VECTOR_TEXT_MAX])
{
    return work->pages && arg->column >= 0
               ? sdb__window_pages_value(work->pages, (unsigned)arg->column, position, text)
               : window_arg_at(work->sorted, arg, position, text);
}

static bool passes_filter(const struct window_work *work, uint32_t position)
{
    const struct window_arg filter = {.column = work->call->filter};
    uint8_t text[VECTOR_TEXT_MAX];
    struct value value;

    if (filter.column < 0) return true;
    value = sdb__window_arg(work, &filter, position, text);
    return sdb__value_truth(&value) == 1;
}

static void classify_reals(struct operands *o, size_t task, uint32_t first, uint32_t end)
{
    const struct vector *v = o->vector;
    int low = 0, high = 0, bit;

    for (uint32_t at = first; at < end; at++) {
        double real;

        if (!o->kinds[at]) continue;
        memcpy(&real, &o->words[at], sizeof real);
        if (v->type == VECTOR_REAL ||
            !(v->is_int ? v->is_int[o->work->sorted->rows[at]] : vector_is_whole(real)))
            o->kinds[at] = OPERAND_REAL;
        if (real == 0) continue;
        (void)split_double(o->words[at], &bit);
        if (bit < low) low = bit;
        bit = (int)(o->words[at] >> 52 & 0x7ff) - 1022;
        if (bit > high) high = bit;
    }
    o->low_bits[task] = low;
    o->high_bits[task] = high;
}

static sdb_status gather_operands(void *context, size_t task, unsigned seat)
{
    struct operands *o = context;
    const struct window_call *call = o->work->call;
    const struct sorted_rows *sorted = o->work->sorted;
    const uint32_t first = (uint32_t)((uint64_t)sorted->count * task / o->task_count);
    const uint32_t end = (uint32_t)((uint64_t)sorted->count * (task + 1) / o->task_count);
    const struct vector *v = o->vector;
    const uint32_t *rows = sorted->rows;
    uint64_t *words = o->words;
    uint8_t text[VECTOR_TEXT_MAX], *kinds = o->kinds;

    (void)seat;
    memset(kinds + first, OPERAND_INT, end - first);
    if (call->kernel == KERNEL_EXTREME) {
        for (uint32_t at = first; at < end; at++) {
            words[at] = ordinal_at(&o->ordinals, rows[at]);
            if (ordinal_is_null(&o->ordinals, rows[at])) kinds[at] = OPERAND_NONE;
        }
    } else if (v) {
        for (uint32_t at = first; at < end; at++) memcpy(&words[at], &v->ints[rows[at]], 8);
        for (uint32_t at = first; v->nulls && at < end; at++) kinds[at] = !v->nulls[rows[at]];
    } else if (call->arg_count) {
        for (uint32_t at = first; at < end; at++)
            kinds[at] = window_arg_at(sorted, call->args, at, text).type != VALUE_NULL;
    }
    for (uint32_t at = first; call->filter >= 0 && at < end; at++)
        if (!passes_filter(o->work, at)) kinds[at] = OPERAND_NONE;
    if (call->kernel == KERNEL_SUM && v && !vector_has_ints(v)) classify_reals(o, task, first, end);
    return SDB_OK;
}

static sdb_status make_operands(struct operands *o)
{
    const sdb_allocator *a = &o->work->sorter->pool.allocator;
    const size_t count = o->work->sorted->count;
    sdb_fan fan = SDB_FAN_INIT;

    o->kinds = sdb__mem_alloc(a, count);
    o->words = o->vector ? sdb__mem_alloc(a, count * sizeof *o->words) : NULL;
    if (!o->kinds || (o->vector && !o->words)) return SDB_NOMEM;
    o->task_count = count / GATHER_TASK_ROWS + 1;
    if (o->task_count > GATHER_TASKS_MAX) o->task_count = GATHER_TASKS_MAX;
    fan.count = o->task_count;
    fan.part = gather_operands;
    fan.context = o;
    return sdb_fan_run(o->work->sorter->threads, &fan);
}

/* ---- counts and sums ---------------------------------------------------------------------- */

struct frame_sum {
    uint32_t from, to;
    int64_t rows, reals;
    window_sum sum;
};

static inline void change_frame_sum(struct frame_sum *s, const struct operands *o, uint32_t at,
                                    int sign, bool has_reals)
{
    const uint8_t kind = o->kinds[at];
    window_sum term;
    int bit;

    if (!kind) return;
    s->rows += sign;
    s->reals += kind == OPERAND_REAL ? sign : 0;
    if (!o->words || !(o->words[at] << has_reals)) return;
    if (has_reals) {
        term = split_double(o->words[at], &bit);
        term <<= bit - o->unit_bit;
        if (o->words[at] >> 63) sign = -sign;
    } else {
        term = (int64_t)o->words[at];
    }
    s->sum += sign > 0 ? term : -term;
}

/* Stores a result that is not NULL. SDB_END: a decimal does not fit a vector. */
static sdb_status put_sum(const struct operands *o, const struct frame_sum *s, double unit,
                          uint32_t at)
{
    const struct vector *out = &o->work->result->vector;
    const bool is_int = o->result == SUM_SUM && !s->reals;
    const window_sum whole = is_int ? s->sum >> -o->unit_bit : s->sum;
    struct value value = value_int((int64_t)whole);

    if (o->result == SUM_COUNT) {
        value.i = s->rows;
    } else if (!is_int) {
        const double total = (whole == value.i ? (double)value.i : (double)whole) * unit;

        value = value_real(o->result == SUM_AVG ? total / (double)s->rows : total);
    } else if (out->type == VECTOR_DECIMAL) {
        const int64_t limit = sdb__powers_of_ten[VECTOR_SCALE_MAX];

        if (whole <= -limit || whole >= limit) return SDB_END;
    } else if (whole != value.i) {
        return FAIL(SDB_LIMIT, "integer overflow");
    }
    if (out->type == VECTOR_MIXED)
        ((struct value *)out->values)[at] = value;
    else
        memcpy((int64_t *)out->ints + at, &value.i, sizeof value.i);
    return SDB_OK;
}

static sdb_status compute_sums(const struct window_work *work, struct frame_cursor *c)
{
    const struct operands *o = work->context;
    const struct vector *out = &work->result->vector;
    const bool has_reals = o->vector && !vector_has_ints(o->vector);
    const bool may_be_null = o->result == SUM_SUM || o->result == SUM_AVG;
    const double unit = ldexp(1, o->unit_bit);
    struct frame_sum s = {0};

    while (sdb__frames_next(c))
        for (uint32_t i = 0, at = c->first; i < c->count; i++, at++) {
            sdb_status status = SDB_OK;

            if (c->from[i] < s.from || c->to[i] < s.to || c->from[i] >= s.to)
                s = (struct frame_sum){.from = c->from[i], .to = c->from[i]};
            for (; s.to < c->to[i]; s.to++) change_frame_sum(&s, o, s.to, 1, has_reals);
            for (; s.from < c->from[i]; s.from++) change_frame_sum(&s, o, s.from, -1, has_reals);
            if (out->nulls) ((uint8_t *)out->nulls)[at] = !s.rows;
            if (s.rows || !may_be_null)
                status = put_sum(o, &s, unit, at);
            else if (out->type == VECTOR_MIXED)
                ((struct value *)out->values)[at] = value_null();
            else
                ((int64_t *)out->ints)[at] = 0;
            if (status != SDB_OK) return status;
        }
    return SDB_OK;
}

/* Sets the unit of a sum of reals. False: 127 bits may not hold it. */
static bool find_unit(struct operands *o)
{
    int high = 0;

    for (size_t i = 0; i < o->task_count; i++) {
        if (o->low_bits[i] < o->unit_bit) o->unit_bit = o->low_bits[i];
        if (o->high_bits[i] > high) high = o->high_bits[i];
    }
    return high - o->unit_bit + (32 - __builtin_clz(o->work->sorted->count)) < 127;
}

/* SDB_END: the values need the general way. */
static sdb_status run_sums(struct window_work *work, struct operands *o)
{
    const struct window_call *call = work->call;
    const char *name = call->function->name;
    const bool is_decimal = strcmp(name, "decimal_sum") == 0;
    enum vector_type type = VECTOR_INT;

    if (call->kernel == KERNEL_SUM) {
        const struct vector *v = &work->sorted->table.columns[call->args->column].vector;

        o->vector = v;
        if (is_decimal ? v->type != VECTOR_DECIMAL : v->type > VECTOR_NUMERIC) return SDB_END;
        o->result = strcmp(name, "avg") == 0     ? SUM_AVG
                    : strcmp(name, "total") == 0 ? SUM_TOTAL
                                                 : SUM_SUM;
        type = v->type == VECTOR_NUMERIC ? VECTOR_MIXED : v->type;
        if (o->result != SUM_SUM) type = VECTOR_REAL;
    }
    TRY(make_operands(o));
    if (!find_unit(o) && !MUTANT(window_sum_loses_bits)) return SDB_END;
    if (!sdb__window_new_vector(work, type, type != VECTOR_MIXED && (o->result == SUM_SUM ||
                                                                     o->result == SUM_AVG)))
        return SDB_NOMEM;
    if (is_decimal) work->result->vector.scale = o->vector->scale;
    work->compute = compute_sums;
    return sdb__window_run(work);
}

/* ---- min and max -------------------------------------------------------------------------- */

/* The queue has the rows of the frame that no later one beats. Of equal rows, the first counts. */
static sdb_status compute_extremes(const struct window_work *work, struct frame_cursor *c)
{
    const struct operands *o = work->context;
    const uint64_t flip = work->call->function->extreme > 0 ? UINT64_MAX : 0;
    uint32_t *queue = o->queue + c->first, head = 0, tail = 0, from = 0, to = 0;

    while (sdb__frames_next(c))
        for (uint32_t i = 0; i < c->count; i++) {
            if (c->from[i] < from || c->to[i] < to || c->from[i] >= to) {
                head = tail = 0;
                to = c->from[i];
            }
            for (from = c->from[i]; to < c->to[i]; to++) {
                if (!o->kinds[to]) continue;
                while (tail > head && (o->words[to] ^ flip) < (o->words[queue[tail - 1]] ^ flip))
                    tail--;
                queue[tail++] = to;
            }
            while (head < tail && queue[head] < from) head++;
            work->result->picks[c->first + i] =
                head < tail ? work->sorted->rows[queue[head]] : ROW_NONE;
        }
    return SDB_OK;
}

static sdb_status run_extremes(struct window_work *work, struct operands *o)
{
    const sdb_allocator *a = &work->sorter->pool.allocator;
    const size_t size = work->sorted->count * sizeof(uint32_t);

    TRY(sdb__ordinals_make(&work->sorted->table, (unsigned)work->call->args->column,
                           work->call->collation, work->sorter->threads, &o->ordinals));
    o->vector = o->ordinals.vector;
    TRY(make_operands(o));
    o->queue = sdb__mem_alloc(a, size);
    work->result->picks = sdb__mem_alloc(a, size);
    work->compute = compute_extremes;
    return o->queue && work->result->picks ? sdb__window_run(work) : SDB_NOMEM;
}

/* ---- any aggregate ------------------------------------------------------------------------ */

sdb_status sdb__window_args_init(struct window_args *args, const struct window_call *call,
                                 struct arena *arena)
{
    const size_t count = call->arg_count + 1;

    args->values = sdb__arena_alloc(arena, count * sizeof *args->values);
    args->pointers = (const struct value **)sdb__arena_alloc(arena, count * sizeof(void *));
    args->texts = sdb__arena_alloc(arena, count * sizeof *args->texts);
    if (!args->values || !args->pointers || !args->texts) return SDB_NOMEM;
    for (size_t i = 0; i < count; i++) args->pointers[i] = &args->values[i];
    return SDB_OK;
}

bool sdb__window_args_read(struct window_args *args, const struct window_work *work,
                           uint32_t position)
{
    if (!passes_filter(work, position)) return false;
    for (unsigned i = 0; i < work->call->arg_count; i++)
        args->values[i] = sdb__window_arg(work, &work->call->args[i], position, args->texts[i]);
    return true;
}

static sdb_status run_tagged(struct window_work *work)
{
    struct arena *room = &work->result->texts;
    struct value *out = sdb__window_new_vector(work, VECTOR_MIXED, false);
    struct slider *slider = NULL;
    HEAP_LOCAL(struct frame_cursor, c, 1, work->sorter->run->allocator);
    sdb_status status;

    if (!out || !c) return SDB_NOMEM;
    status = sdb__slider_new(work, room, &slider);
    sdb__frames_begin(c, work->call, work->sorter, 0, work->sorted->count);
    while (status == SDB_OK && sdb__frames_next(c))
        for (uint32_t i = 0; i < c->count && status == SDB_OK; i++)
            status = sdb__slider_move(slider, c, i, &out[c->first + i]);
    sdb__slider_end(slider);
    return status;
}

sdb_status sdb__window_aggregate(struct window_work *work)
{
    const sdb_allocator *a = &work->sorter->pool.allocator;
    struct operands o = {.work = work};
    sdb_status status = SDB_END;

    work->context = &o;
    if (work->call->kernel != KERNEL_AGGREGATE)
        status = work->call->kernel == KERNEL_EXTREME ? run_extremes(work, &o) : run_sums(work, &o);
    work->context = NULL;
    sdb__mem_free(a, o.kinds);
    sdb__mem_free(a, o.words);
    sdb__mem_free(a, o.queue);
    sdb__mem_free(a, o.ordinals.ranks);
    return status == SDB_END ? run_tagged(work) : status;
}
