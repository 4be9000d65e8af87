/* SPDX-License-Identifier: Apache-2.0 */
/*
 * writeset_savepoint.c: the savepoints of a write set.
 *
 * A savepoint, or *mark*, records the end of the operations and the set's counters. While there is
 * one, each change of the index leaves an undo record. A rollback applies those, and truncates the
 * chunks. Every SQL statement sets and releases a mark, so neither usually allocates or loops.
 */
#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/writeset/writeset_inner.h"

static APART sdb_status grow_and_mark(struct write_set *w, uint64_t *out_serial)
{
    TRY(sdb__mem_reserve(w->allocator, &w->marks, &w->mark_capacity, w->mark_count + 1,
                         sizeof *w->marks));
    return sdb__writes_mark(w, out_serial);
}

sdb_status sdb__writes_mark(struct write_set *w, uint64_t *out_serial)
{
    const size_t at = w->mark_count;

    if (SELDOM(at == w->mark_capacity)) return grow_and_mark(w, out_serial);
    w->marks[at] = (struct write_mark){
        .serial = ++w->serial, .chunk = w->last, .seq = 0, .used = w->last ? w->last->used : 0,
        .undo_count = w->undo_count, .count = w->count, .bytes = w->bytes, .large = w->large,
        .dropped_bytes = w->dropped_bytes, .range_ops = w->range_ops, .merges = w->merges,
        .features = w->features};
    w->mark_count = at + 1;
    if (!w->late_count && w->marks_known == at) w->marks_known = at + 1;
    *out_serial = w->serial;
    return SDB_OK;
}

void sdb__writes_unmark(struct write_set *w, uint64_t serial)
{
    size_t count = w->mark_count;

    while (count && w->marks[count - 1].serial >= serial) count--;
    w->mark_count = count;
    if (w->marks_known > count) w->marks_known = count;
    if (!count) w->undo_count = 0;
}

/* Takes back what came behind a mark and is in memory. */
static void take_back(struct write_set *w, const struct write_mark *mark)
{
    size_t indexed = w->count - w->late_count;

    w->late_count = mark->count > indexed ? mark->count - indexed : 0;
    if (w->passed_count > mark->count - w->spilled) w->passed_count = mark->count - w->spilled;
    for (; w->range_ops > mark->range_ops; w->range_ops--)
        if (w->indexed) sdb__write_ranges_undo(w);
    while (w->undo_count > mark->undo_count) {
        struct write_undo undo = w->undo[--w->undo_count];

        if (undo.before.at) {
            if (!MUTANT(rollback_forgets_marks)) set_superseded(&undo.before, false);
            undo.entry->link = undo.before;
            if (undo.removed) sdb__write_index_restore(&w->index, undo.entry);
        } else {
            sdb__write_index_remove(&w->index, undo.entry);
        }
    }
    if (mark->chunk) {
        free_chunks(w, mark->chunk->next);
        mark->chunk->next = NULL;
        mark->chunk->used = mark->used;
        w->last = mark->chunk;
    } else if (w->first) {
        free_chunks(w, w->first->next);
        w->first->next = NULL;
        w->first->used = 0;
        w->last = w->first;
    }
}

/* Removes from the gaps all keys that a rollback to a mark may make visible again. */
static void restore_gaps(struct write_set *w, const struct write_mark *mark)
{
    const struct write_chunk *chunk = mark->chunk ? mark->chunk : w->first;
    size_t from = mark->chunk ? mark->used : 0;

    if (mark->count < w->spilled) sdb__gaps_clear(&w->gaps);
    for (; chunk && w->gaps; chunk = chunk->next, from = 0)
        for (const uint8_t *at = chunk->data + from, *end = chunk->data + chunk->used; at < end;) {
            struct kv_op op;

            at += sdb__op_read(at, end, &op);
            if (op.code == OP_DELRANGE)
                sdb__gaps_remove_range(&w->gaps, op.keyspace, op.key, op_upper(&op));
            else
                sdb__gaps_remove_key(&w->gaps, op.keyspace, op.key);
        }
}

sdb_status sdb__writes_rollback(struct write_set *w, uint64_t serial)
{
    size_t at = w->mark_count;
    struct write_mark mark;

    while (at && w->marks[at - 1].serial != serial) at--;
    if (!at)
        return FAIL(SDB_NOTFOUND, "there is no savepoint %llu in this transaction",
                    (unsigned long long)serial);
    mark = w->marks[at - 1];
    if (mark.seq) sdb__spill_forget(w->spill, mark.seq);
    if (w->gaps && !MUTANT(rollback_leaves_gaps)) restore_gaps(w, &mark);
    w->epoch++;
    w->mark_count = at;
    if (mark.seq) {
        sdb__writes_empty(w);
        w->spilled = mark.count;
    } else {
        if (at > w->marks_known) mark.undo_count = w->undo_count; /* the index has none of it */
        take_back(w, &mark);
    }
    w->count = mark.count;
    w->bytes = mark.bytes;
    w->dropped_bytes = mark.dropped_bytes;
    w->large = mark.large;
    w->merges = mark.merges;
    w->features = mark.features;
    if (w->marks_known > at) w->marks_known = at;
    know_marks(w, w->count - w->late_count);
    return SDB_OK;
}
