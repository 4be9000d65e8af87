/* SPDX-License-Identifier: Apache-2.0 */
/*
 * window_bounded.c: min, max and mergeable aggregates over a moving frame, in bounded memory.
 *
 * Each keeps the front part of its usual structure: a monotonic queue, or the older of two stacks.
 * If that has room for k rows, the frame is read again at most once for every k rows that leave it.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/batch/window/window_pages.h"

sdb_status sdb__bounded_read(struct bounded_frame *f, uint32_t position)
{
    const bool passes = sdb__window_args_read(&f->args, f->work, position);

    TRY(f->work->pages->status);
    if (position % VECTOR_ROWS == 0) TRY(run_check(f->call.run));
    return passes ? SDB_OK : SDB_END;
}

/* ---- min and max -------------------------------------------------------------------------- */

/* The rows that no later one beats, by position. Of equal rows, the first counts. */
struct extreme_queue {
    struct frame_entry *entries;
    size_t head, tail, capacity;
    struct arena texts;
    bool is_cut; /* more such rows follow the last entry */
};

static void clear_extremes(struct bounded_frame *f)
{
    struct extreme_queue *q = f->state;

    q->head = q->tail = 0;
    q->is_cut = false;
    sdb__arena_reset(&q->texts);
}

/* Drops what has left the queue, and cuts the rest to half of the memory. */
static sdb_status compact_extremes(struct bounded_frame *f, struct extreme_queue *q)
{
    struct arena texts = {.allocator = q->texts.allocator};
    size_t count = 0;

    while (q->head < q->tail &&
           (!count || count * sizeof *q->entries + texts.used_bytes < f->max_bytes / 2)) {
        q->entries[count] = q->entries[q->head++];
        TRY(sdb__value_keep(&texts, &q->entries[count++].value));
    }
    q->is_cut = q->head < q->tail && !MUTANT(window_queue_forgets_cut);
    q->head = 0;
    q->tail = count;
    sdb__arena_done(&q->texts);
    q->texts = texts;
    return SDB_OK;
}

static sdb_status add_extreme(struct bounded_frame *f, uint32_t position, int sign)
{
    struct extreme_queue *q = f->state;
    struct frame_entry entry = {*f->args.values, position};

    if (entry.value.type == VALUE_NULL) return SDB_OK;
    /* A row that beats the last entry also beats all that were cut. */
    while (q->tail > q->head &&
           sign * sdb__value_compare(&entry.value, &q->entries[q->tail - 1].value,
                                     (enum ordered_text)f->call.collation) > 0) {
        q->tail--;
        q->is_cut = false;
    }
    if (q->is_cut) return SDB_OK;
    TRY(sdb__mem_reserve(q->texts.allocator, (void **)&q->entries, &q->capacity, q->tail + 1,
                         sizeof entry));
    TRY(sdb__value_keep(&q->texts, &entry.value));
    q->entries[q->tail++] = entry;
    if (q->tail * sizeof entry + q->texts.used_bytes > f->max_bytes ||
        q->head > q->tail / 2 + VECTOR_ROWS)
        return compact_extremes(f, q);
    return SDB_OK;
}

static sdb_status move_extremes(struct bounded_frame *f, uint32_t from, uint32_t to,
                                struct value *out)
{
    const int sign = (int)f->call.function->extreme;
    struct extreme_queue *q = f->state;

    q->texts.allocator = f->call.arena->allocator;
    while (q->head < q->tail && q->entries[q->head].position < from) q->head++;
    if (q->head == q->tail && q->is_cut) {
        clear_extremes(f);
        f->to = from;
    }
    for (f->from = from; f->to < to; f->to++) {
        const sdb_status status = sdb__bounded_read(f, f->to);

        if (status != SDB_END) TRY(status == SDB_OK ? add_extreme(f, f->to, sign) : status);
    }
    if (q->head < q->tail) *out = q->entries[q->head].value;
    return SDB_OK;
}

const struct bounded_aggregate sdb__bounded_extreme = {sizeof(struct extreme_queue), clear_extremes,
                                                       move_extremes};

/* ---- aggregates whose states can be merged ------------------------------------------------ */

union frame_part {
    double alignment;
    uint8_t bytes[MERGE_STATE_MAX];
};

/* older[i] has the rows from first + i to the end of the frame for which it was built. */
struct frame_parts {
    union frame_part *older, newer; /* the second has all later rows */
    size_t capacity;
    uint32_t first, count;
};

static void clear_parts(struct bounded_frame *f) { ((struct frame_parts *)f->state)->count = 0; }

static sdb_status step_part_at(struct bounded_frame *f, uint32_t position, union frame_part *part)
{
    const sdb_status status = sdb__bounded_read(f, position);

    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    return f->call.function->step(&f->call, part, f->args.pointers, f->work->call->arg_count);
}

static sdb_status rebuild_parts(struct bounded_frame *f, uint32_t from, uint32_t to)
{
    const uint64_t most = f->max_bytes / sizeof(union frame_part);
    struct frame_parts *p = f->state;

    p->first = from;
    p->count = to - from < most ? to - from : (uint32_t)most;
    memset(&p->newer, 0, sizeof p->newer);
    TRY(sdb__mem_reserve(f->call.arena->allocator, (void **)&p->older, &p->capacity,
                         (size_t)p->count + 1, sizeof *p->older));
    memset(p->older, 0, ((size_t)p->count + 1) * sizeof *p->older);
    for (uint32_t i = 0; i < to - from; i++)
        TRY(step_part_at(f, from + i, &p->older[i < p->count ? i : p->count]));
    for (uint32_t i = p->count; i; i--) f->call.function->merge(&p->older[i - 1], &p->older[i]);
    f->to = to;
    return SDB_OK;
}

static sdb_status move_parts(struct bounded_frame *f, uint32_t from, uint32_t to, struct value *out)
{
    struct frame_parts *p = f->state;
    union frame_part total;

    assert(f->call.function->state <= MERGE_STATE_MAX);
    if (!p->count || from - p->first >= p->count) TRY(rebuild_parts(f, from, to));
    for (f->from = from; f->to < to; f->to++) TRY(step_part_at(f, f->to, &p->newer));
    total = p->newer;
    f->call.function->merge(&total, &p->older[from - p->first]);
    return f->call.function->finish(&f->call, &total, out);
}

const struct bounded_aggregate sdb__bounded_merge = {sizeof(struct frame_parts), clear_parts,
                                                     move_parts};
