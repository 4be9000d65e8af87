/* SPDX-License-Identifier: Apache-2.0 */
/*
 * moving_merge.c: a moving frame for any aggregate whose states can be merged.
 *
 * It is a queue made of two stacks. Each row of the frame has a state. In the older part, that
 * covers the row and all later ones of the part, so removing the oldest row drops one state. The
 * newer part has one state a row and their total, and becomes the older part when that is empty.
 * Nothing is subtracted, so an outlier leaves no rounding error behind. A row costs 3 merges.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/func/moving_aggregates.h"

union merge_state {
    double alignment;
    uint8_t bytes[MERGE_STATE_MAX];
};

struct merge_queue {
    union merge_state *states, newer_total;
    size_t capacity, head, split, end; /* the older part is from `head` to `split` */
};

static sdb_status merge_queue_reserve(struct run *run, struct merge_queue *q)
{
    const size_t more = q->capacity ? q->capacity : 16;
    union merge_state *states;

    if (q->end < q->capacity) return SDB_OK;
    if (run->memory + more * sizeof *states > run->memory_most) return SDB_END;
    states = sdb__mem_resize(run->allocator, q->states, (q->capacity + more) * sizeof *states);
    if (!states) return SDB_NOMEM;
    q->states = states;
    q->capacity += more;
    run->memory += more * sizeof *states;
    return SDB_OK;
}

static void merge_queue_pop(const struct function *f, struct merge_queue *q)
{
    assert(q->head < q->end);
    if (q->head == q->split) {
        const size_t count = q->end - q->head;

        memmove(q->states, q->states + q->head, count * sizeof *q->states);
        for (size_t i = count - 1; i; i--) f->merge(&q->states[i - 1], &q->states[i]);
        memset(&q->newer_total, 0, sizeof q->newer_total);
        q->head = 0;
        q->split = q->end = count;
    }
    q->head++;
}

static sdb_status merge_queue_change(const struct call *call, void *state,
                                     const struct value *const *args, unsigned count, int sign)
{
    struct merge_queue *q = state;
    union merge_state *row;

    assert(call->function->state <= MERGE_STATE_MAX);
    if (sign < 0) {
        merge_queue_pop(call->function, q);
        return SDB_OK;
    }
    TRY(merge_queue_reserve(call->run, q));
    row = memset(&q->states[q->end++], 0, sizeof *row);
    TRY(call->function->step(call, row, args, count));
    call->function->merge(&q->newer_total, row);
    return SDB_OK;
}

static sdb_status merge_queue_value(const struct call *call, void *state, struct value *out)
{
    const struct merge_queue *q = state;
    union merge_state total = q->newer_total;

    if (q->head < q->split) call->function->merge(&total, &q->states[q->head]);
    return call->function->finish(call, &total, out);
}

static void merge_queue_done(const struct call *call, void *state)
{
    struct merge_queue *q = state;

    sdb__mem_free(call->run->allocator, q->states);
    call->run->memory -= q->capacity * sizeof *q->states;
}

const struct moving_aggregate sdb__moving_merge = {
    "merge", sizeof(struct merge_queue), merge_queue_change, merge_queue_value, merge_queue_done,
    false};
