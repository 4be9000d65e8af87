/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_window_split.c: windows whose partitions are larger than a slice.
 *
 * This is the fast way, for calls that read only nearby rows. window_pages.h has the other.
 *
 * Each slice begins with the last rows of the one before, as many as lag, lead and ROWS frames
 * reach. Those calls are computed as usual, and the rows near the end wait for the next slice.
 * Ranks and running aggregates keep their state from slice to slice. An aggregate of the whole
 * partition needs a first pass over all slices, to find its value for those that end within one.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/batch/window/vector_window.h"

enum { REACH_ROWS_MAX = 1 << 16 };

enum carry_kind { CARRY_NOTHING, CARRY_RANK, CARRY_RUNNING, CARRY_WHOLE, CARRY_IMPOSSIBLE };

/* The state of one call at the end of the rows that have been computed. */
struct window_carry {
    uint8_t kind;       /* enum carry_kind */
    int64_t rows, rank; /* of the partition */
    uint32_t ahead;     /* later rows that the state has already, because they are peers */
    void *state;
    struct arena arena;
    struct window_args args;
    /* CARRY_WHOLE, by slice: the result for the partition of its last row. */
    struct value *totals;
    size_t total_count;
};

/* ---- planning ----------------------------------------------------------------------------- */

/* Widens the reach to a distance in rows. False: that is too far, or not a number. */
static bool reach_to(struct window_split *split, const struct value *distance, bool is_back)
{
    uint32_t *reach, rows;

    if (distance->type != VALUE_INT || distance->i < -REACH_ROWS_MAX ||
        distance->i > REACH_ROWS_MAX)
        return false;
    reach = is_back != (distance->i < 0) ? &split->behind : &split->ahead;
    rows = (uint32_t)(distance->i < 0 ? -distance->i : distance->i);
    if (rows > *reach) *reach = rows;
    return true;
}

static enum carry_kind carry_kind_of(const struct window_plan *plan, const struct window_call *call,
                                     struct window_split *split)
{
    const struct value one = value_int(1);
    bool is_near = call->unit == FRAME_ROWS;

    if (call->exclude || call->function->drop) return CARRY_IMPOSSIBLE;
    if (call->kernel == KERNEL_RANKING)
        return call->function->window <= WINDOW_DENSE_RANK ? CARRY_RANK : CARRY_IMPOSSIBLE;
    if (call->kernel >= KERNEL_COUNT && call->bounds[0] == BOUND_FIRST) {
        /* Other states, such as that of median, may grow with the partition. */
        if (call->kernel == KERNEL_AGGREGATE && !call->function->merge) return CARRY_IMPOSSIBLE;
        if (call->bounds[1] == BOUND_CURRENT && (is_near || plan->order_count))
            return CARRY_RUNNING;
        return call->bounds[1] == BOUND_LAST || call->bounds[1] == BOUND_CURRENT ? CARRY_WHOLE
                                                                                 : CARRY_IMPOSSIBLE;
    }
    if (call->kernel == KERNEL_SHIFT)
        is_near = reach_to(split, call->arg_count > 1 ? &call->args[1].value : &one,
                           call->function->window == WINDOW_LAG);
    for (unsigned i = 0; i < 2; i++)
        if (call->bounds[i] != BOUND_CURRENT)
            is_near = is_near && call->offset_codes[i] &&
                      reach_to(split, &call->offsets[i], call->bounds[i] == BOUND_PRECEDING);
    return is_near ? CARRY_NOTHING : CARRY_IMPOSSIBLE;
}

unsigned sdb__window_plan_split(const struct window_plan *plan, struct window_split *split)
{
    unsigned terms = plan->partition_count + plan->order_count + 1;

    *split = (struct window_split){.plan = plan, .behind = 1};
    for (unsigned i = 0; i < plan->call_count; i++) {
        const struct window_call *call = &plan->calls[i];
        const enum carry_kind kind = carry_kind_of(plan, call, split);

        if (kind == CARRY_IMPOSSIBLE) return 0;
        if (kind == CARRY_RUNNING && call->unit != FRAME_ROWS)
            terms = plan->partition_count + plan->order_count;
    }
    return terms;
}

/* ---- calls with a state ------------------------------------------------------------------- */

static sdb_status carry_ranks(const struct window_work *work, const struct window_split *split,
                              struct window_carry *carry)
{
    const uint8_t kind = work->call->function->window, *breaks = work->sorted->breaks;
    int64_t *out = sdb__window_new_vector(work, VECTOR_INT, false);

    if (!out) return SDB_NOMEM;
    for (uint32_t at = split->first; at < split->end; at++) {
        if (breaks[at] == BREAK_PARTITION) carry->rows = carry->rank = 0;
        carry->rows++;
        if (kind == WINDOW_ROW_NUMBER || breaks[at] != BREAK_NONE)
            carry->rank = kind == WINDOW_DENSE_RANK ? carry->rank + 1 : carry->rows;
        out[at] = carry->rank;
    }
    return SDB_OK;
}

static sdb_status add_to_carry(const struct window_work *work, struct window_carry *carry,
                               uint32_t at)
{
    const struct call call = {work->sorter->run, &carry->arena, work->call->collation,
                              work->call->function};

    if (at % VECTOR_ROWS == 0) TRY(run_check(call.run));
    if (work->sorted->breaks[at] == BREAK_PARTITION) {
        memset(carry->state, 0, call.function->state);
        sdb__arena_reset(&carry->arena);
    }
    if (!sdb__window_args_read(&carry->args, work, at)) return SDB_OK;
    return call.function->step(&call, carry->state, carry->args.pointers, work->call->arg_count);
}

static sdb_status finish_carry(const struct window_work *work, struct window_carry *carry,
                               struct arena *texts, struct value *out)
{
    const struct call call = {work->sorter->run, texts, work->call->collation,
                              work->call->function};

    *out = value_null();
    TRY(call.function->finish(&call, carry->state, out));
    return sdb__value_keep(texts, out);
}

/* The state of min or max keeps the text of every earlier best value. This drops those. */
static sdb_status shrink_carry(const struct window_work *work, struct window_carry *carry)
{
    const struct call call = {work->sorter->run, &carry->arena, work->call->collation,
                              work->call->function};
    struct arena texts = {.allocator = carry->arena.allocator};
    sdb_status status;

    if (work->call->kernel != KERNEL_EXTREME) return SDB_OK;
    status = finish_carry(work, carry, &texts, carry->args.values);
    memset(carry->state, 0, call.function->state);
    sdb__arena_reset(&carry->arena);
    if (status == SDB_OK)
        status = call.function->step(&call, carry->state, carry->args.pointers, 1);
    sdb__arena_done(&texts);
    return status;
}

static sdb_status carry_running(const struct window_work *work, const struct window_split *split,
                                struct window_carry *carry, struct value *out)
{
    const struct sorted_rows *sorted = work->sorted;
    const bool has_peers = work->call->unit != FRAME_ROWS;
    uint32_t added = split->first + carry->ahead;

    for (uint32_t at = split->first; at < split->end; at++) {
        if (at > split->first && at < added) {
            out[at] = out[at - 1];
            continue;
        }
        while (added <= at ||
               (has_peers && added < sorted->count && sorted->breaks[added] == BREAK_NONE))
            TRY(add_to_carry(work, carry, added++));
        TRY(finish_carry(work, carry, &work->result->texts, &out[at]));
    }
    carry->ahead = added - split->end;
    return shrink_carry(work, carry);
}

/* The first pass: when a partition ends, the earlier slices that ended within it get its total. */
static sdb_status find_totals(const struct window_work *work, struct window_split *split,
                              struct window_carry *carry, size_t number)
{
    for (uint32_t at = split->first; at <= split->end; at++) {
        const bool is_last = at == split->end;
        size_t ended = 0;

        if (is_last ? number + 1 == work->sorter->slice_count
                    : work->sorted->breaks[at] == BREAK_PARTITION)
            ended = number + is_last;
        if (carry->total_count < ended) {
            struct value total;

            TRY(finish_carry(work, carry, &split->texts, &total));
            while (carry->total_count < ended) carry->totals[carry->total_count++] = total;
        }
        if (!is_last) TRY(add_to_carry(work, carry, at));
    }
    return shrink_carry(work, carry);
}

/* The second pass. A partition that an earlier slice began has that slice's total. */
static sdb_status carry_whole(const struct window_work *work, const struct window_split *split,
                              struct window_carry *carry, size_t number, struct value *out)
{
    const uint8_t *breaks = work->sorted->breaks;

    for (uint32_t first = split->first, end; first < split->end; first = end) {
        struct value total;

        for (end = first + 1; end < split->end && breaks[end] != BREAK_PARTITION;) end++;
        if (end == split->end || breaks[first] != BREAK_PARTITION) {
            assert(end == split->end || number > 0);
            total = carry->totals[number - (end < split->end)];
        } else {
            for (uint32_t at = first; at < end; at++) TRY(add_to_carry(work, carry, at));
            TRY(finish_carry(work, carry, &work->result->texts, &total));
        }
        for (uint32_t at = first; at < end; at++) out[at] = total;
    }
    return SDB_OK;
}

sdb_status sdb__window_carry(const struct window_work *work, struct window_split *split)
{
    struct window_carry *carry = &split->carries[work->call - split->plan->calls];
    struct value *out;

    if (carry->kind == CARRY_NOTHING) return SDB_END;
    if (carry->kind == CARRY_RANK) return carry_ranks(work, split, carry);
    out = sdb__window_new_vector(work, VECTOR_MIXED, false);
    if (!out) return SDB_NOMEM;
    return carry->kind == CARRY_RUNNING ? carry_running(work, split, carry, out)
                                        : carry_whole(work, split, carry, split->number, out);
}

/* ---- slices ------------------------------------------------------------------------------- */

sdb_status sdb__window_read_slice(struct window_split *split, struct vector_sorter *sorter,
                                  size_t number)
{
    const uint32_t count = number ? sorter->slice.count : 0;
    const uint32_t waiting = number ? count - split->end : 0;
    uint32_t kept = waiting + (MUTANT(window_slices_do_not_overlap) ? 1 : split->behind);

    if (kept > count) kept = count;
    TRY(sdb__sorted_append(&sorter->slice, count - kept, count, sorter->seats[0]));
    TRY(sdb__sorter_read_slice(sorter, number));
    split->number = number;
    split->first = kept - waiting;
    split->end = sorter->slice.count;
    if (number + 1 < sorter->slice_count)
        split->end = split->end - split->first > split->ahead ? split->end - split->ahead
                                                              : split->first;
    return SDB_OK;
}

static sdb_status run_first_pass(struct window_split *split, struct vector_sorter *sorter)
{
    const struct window_plan *plan = split->plan;

    sorter->keeps_blocks = true;
    for (size_t number = 0; number < sorter->slice_count; number++) {
        TRY(sdb__window_read_slice(split, sorter, number));
        for (unsigned i = 0; i < plan->call_count; i++) {
            const struct window_work work = {.call = &plan->calls[i], sorter, &sorter->slice};

            if (split->carries[i].kind == CARRY_WHOLE)
                TRY(find_totals(&work, split, &split->carries[i], number));
        }
    }
    sdb__sorter_rewind(sorter);
    return SDB_OK;
}

sdb_status sdb__window_begin_split(struct window_split *split, struct vector_sorter *sorter)
{
    const sdb_allocator *a = split->texts.allocator = &sorter->pool.allocator;
    const struct window_plan *plan = split->plan;
    bool needs_totals = false;

    split->carries = sdb__mem_zalloc(a, plan->call_count, sizeof *split->carries);
    if (!split->carries) return SDB_NOMEM;
    for (unsigned i = 0; i < plan->call_count; i++) {
        const struct window_call *call = &plan->calls[i];
        struct window_carry *carry = &split->carries[i];

        carry->kind = (uint8_t)carry_kind_of(plan, call, split);
        carry->arena.allocator = a;
        carry->state = sdb__mem_zalloc(a, 1, call->function->state + 1);
        carry->totals = sdb__mem_zalloc(a, sorter->slice_count, sizeof *carry->totals);
        if (!carry->state || !carry->totals) return SDB_NOMEM;
        TRY(sdb__window_args_init(&carry->args, call, &split->texts));
        needs_totals |= carry->kind == CARRY_WHOLE;
    }
    return needs_totals ? run_first_pass(split, sorter) : SDB_OK;
}
