/* SPDX-License-Identifier: Apache-2.0 */
/*
 * writeset_spill.c: a write set that leaves memory, and what a commit reads of it.
 *
 * Idea: what is in the chunks is listed by key, written as a run, and forgotten; its place among
 *   the operations becomes its sequence number. Savepoints that stand in the chunks are numbers
 *   from then on. A replaced operation is spilled too if a savepoint lies between it and its
 *   replacement, because a rollback may bring it back.
 * Invariants: I1 a failure leaves the chunks as they were. I2 what is in the chunks is newer than
 *   all that was spilled.
 * Costs: a sort, and 40 bytes an operation while it lasts, which count towards the limit.
 * Not here: runs (spill.h).
 */
#include "index/kv/writeset/writeset.h"

#include <string.h>

#include "engine/base/status.h"
#include "index/kv/writeset/placed.h"
#include "index/kv/writeset/spill_values.h"

uint64_t sdb__writes_memory(const struct write_set *w)
{
    return w->chunk_bytes + w->nodes.used_bytes + w->index.capacity * BUCKET_BYTES +
           w->undo_capacity * sizeof *w->undo + (w->count - w->spilled) * sizeof(struct placed) +
           (w->late_count + w->passed_count) * (sizeof(struct write_entry) + 2 * BUCKET_BYTES);
}

/* Lists what is to be written; an operation's rank is its place in the chunks. */
static size_t list(const struct write_set *w, struct placed *placed)
{
    size_t count = 0, rank = 0;

    for (const struct write_chunk *chunk = w->first; chunk; chunk = chunk->next) {
        const uint8_t *at = chunk->data, *end = at + chunk->used;

        for (; at < end; rank++) {
            struct kv_op op;
            size_t step = sdb__op_read(at, end, &op);

            if (op_is_keyed(op.code) && !op.superseded)
                placed[count++] = sdb__placed_make(&op, at, step, (uint32_t)rank);
            at += step;
        }
    }
    return count;
}

/* Whether a savepoint lies after the operation of rank `first` and before that of rank `second`. */
static bool has_mark_between(const struct write_set *w, size_t first, size_t second)
{
    size_t low = 0, high = w->mark_count;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (w->marks[middle].count <= w->spilled + first)
            low = middle + 1;
        else
            high = middle;
    }
    return low < w->mark_count && w->marks[low].count <= w->spilled + second;
}

/* True when the next one of the list replaces an operation for good. */
static bool is_replaced(const struct write_set *w, const struct placed *p, size_t left)
{
    struct kv_op next;

    if (left < 2 || !sdb__placed_same_key(p, p + 1) || has_mark_between(w, p->rank, p[1].rank))
        return false;
    (void)sdb__op_read(p[1].at, p[1].at + p[1].size, &next);
    return op_replaces(next.code);
}

/* Removes the operations that are replaced from a sorted list, and returns how many are left. */
static size_t drop_replaced(const struct write_set *w, struct placed *placed, size_t count)
{
    size_t kept = 0;

    for (size_t i = 0; i < count; i++)
        if (!is_replaced(w, &placed[i], count - i)) placed[kept++] = placed[i];
    return kept;
}

/* Writes the operations on keys as a run, and adds that to the others. */
static sdb_status write_run(struct write_set *w)
{
    struct spill *s = w->spill;
    struct spill_run run;
    struct spill_writer writer = {.s = s, .run = &run, .block_bytes = SPILL_FRESH};
    struct placed *placed = sdb__mem_alloc(w->allocator, (w->count - w->spilled) * sizeof *placed);
    sdb_status status = SDB_OK;
    size_t count;

    if (!placed) return SDB_NOMEM;
    count = list(w, placed);
    sdb__placed_sort(placed, count);
    status = sdb__spill_run_new(s, &run);
    if (status == SDB_OK) {
        run.first_seq = s->next_seq;
        run.end_seq = s->next_seq + (w->count - w->spilled);
        run.keys = sdb__live_new(w->allocator, count + count / 2); /* NULL: it goes without */
        status = sdb__spill_write_placed(&writer, placed, drop_replaced(w, placed, count),
                                         s->next_seq, w->large != 0);
        status = sdb__spill_write_end(&writer, status);
        if (status == SDB_OK)
            s->runs[s->run_count++] = run;
        else
            sdb__spill_run_done(s, &run);
    }
    sdb__mem_free(w->allocator, placed);
    return status;
}

/* Hands the deleted ranges over. */
static sdb_status add_ranges(struct write_set *w)
{
    uint64_t seq = w->spill->next_seq;

    for (const struct write_chunk *chunk = w->range_ops ? w->first : NULL; chunk;
         chunk = chunk->next) {
        const uint8_t *at = chunk->data, *end = at + chunk->used;

        for (; at < end; seq++) {
            struct kv_op op;

            at += sdb__op_read(at, end, &op);
            if (op.code == OP_DELRANGE) TRY(sdb__spill_add_range(w->spill, seq, &op));
        }
    }
    return SDB_OK;
}

/* Merges runs where there are too many. All savepoints are sequence numbers by now. */
static sdb_status merge_runs(struct write_set *w)
{
    uint64_t *seqs = sdb__mem_alloc(w->allocator, (w->mark_count + 1) * sizeof *seqs);
    sdb_status status;

    if (!seqs) return SDB_NOMEM;
    for (size_t i = 0; i < w->mark_count; i++) seqs[i] = w->marks[i].seq;
    status = sdb__spill_compact(w->spill,
                                &(struct spill_needs){seqs, w->mark_count, &w->forgetting});
    sdb__mem_free(w->allocator, seqs);
    return status;
}

sdb_status sdb__writes_spill(struct write_set *w)
{
    struct revived_ops revived;
    struct undone_keys undone = {0};
    size_t ranges, runs;
    struct spill *s;
    sdb_status status;

    if (!w->spill) TRY(sdb__spill_new(w->allocator, w->pager, w->spilled_bytes, &w->spill));
    s = w->spill;
    /* A rollback must not fail. All of them before the next spill add at most one gap. */
    TRY(sdb__mem_reserve(s->allocator, &s->gaps, &s->gap_capacity, s->gap_count + 1,
                         sizeof *s->gaps));
    ranges = s->range_count;
    runs = s->run_count;
    status = sdb__writes_revive(w, &revived);
    if (status == SDB_OK) status = sdb__writes_list_undone(w, &revived, &undone);
    if (status == SDB_OK) {
        sdb__writes_forget(w, &undone);
        status = write_run(w);
    }
    sdb__writes_undone_done(w, &undone);
    sdb__writes_revive_done(w, &revived);
    TRY(status);
    status = add_ranges(w);
    if (status != SDB_OK) {
        sdb__spill_ranges_cut(s, ranges);
        while (s->run_count > runs) sdb__spill_run_done(s, &s->runs[--s->run_count]);
        return status;
    }
    for (size_t i = 0; i < w->mark_count; i++) {
        struct write_mark *mark = &w->marks[i];

        if (mark->seq) continue;
        mark->seq = s->next_seq + (mark->count - w->spilled);
        mark->chunk = NULL;
    }
    s->next_seq += w->count - w->spilled;
    s->largest = w->bounds;
    w->spilled = w->count;
    sdb__writes_empty(w);
    return merge_runs(w);
}

sdb_status sdb__writes_settle_spilled(struct write_set *w)
{
    struct spill_writer totals;

    if (w->spill->last) return SDB_OK; /* a commit may be repeated */
    w->mark_count = 0;
    if (w->count > w->spilled) TRY(sdb__writes_spill(w));
    sdb__writes_empty(w);
    TRY(sdb__spill_finish(w->spill, &w->forgetting, &totals));
    w->count = w->spilled = totals.ops;
    w->bytes = totals.bytes;
    w->large = totals.large;
    w->merges = totals.merges;
    w->range_ops = w->spill->range_count;
    return SDB_OK;
}

sdb_status sdb__writes_next(struct write_walk *walk, uint8_t **out_ops, size_t *out_size)
{
    const struct write_set *w = walk->w;
    struct write_chunk *chunk;

    if (w->spill) {
        if (walk->block == w->spill->runs[0].count) return SDB_END;
        TRY(sdb__spill_read_last(w->spill, walk->block++, walk->omits_values, &walk->bytes));
        *out_ops = walk->bytes.data;
        *out_size = walk->bytes.size;
        return SDB_OK;
    }
    for (chunk = walk->chunk ? walk->chunk->next : w->first; chunk && chunk->used == 0;)
        chunk = chunk->next;
    if (!chunk) return SDB_END;
    walk->chunk = chunk;
    *out_ops = chunk->data;
    *out_size = chunk->used;
    return SDB_OK;
}

void sdb__writes_walk_done(struct write_walk *walk)
{
    if (walk->bytes.data) sdb__buffer_done(walk->w->allocator, &walk->bytes);
}
