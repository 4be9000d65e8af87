/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cursor.c: a transaction's view of a keyspace, in order, both ways.
 *
 * Idea: two sorted sources are merged: the committed entries that the snapshot sees (scan.c) and
 * the transaction's own newest operations; where both have a key, its own counts. The write set is
 * searched again after each change, so what the transaction does between two steps is seen. A move
 * that passes many keys which the transaction has deleted records them as a gap (gaps.h), and
 * later moves jump over it.
 * Invariants: I1 the scan's entry, if it has one, lies on the far side of the cursor's position, or
 * is it. I2 a move that fails leaves the cursor where it was: `key` is its place, and the scan is
 * set up anew from there (direction 0). I3 all keys between two places that a move joined are in
 *   the transaction's read set, if it keeps one.
 * Costs: without own changes, those of the scan. A closed cursor's memory serves the transaction's
 * next. Not here: reading ahead (scan.c); moves over many entries at once (cursor_batch.c).
 */
#include "index/kv/read/cursor.h"

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/merge.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/read/scan_step.h"

enum { SPARE_VALUE_MOST = 65536 };
/* Dead entries and jumps that make a run worth recording. After a spill, each is a search. */
enum { GAP_STEPS_MIN = 8, GAP_SPILLED_STEPS_MIN = 3 };

static const sdb_allocator *allocator_of(const sdb_cursor *c)
{
    return c->scan.leaf.allocator; /* a spare cursor's keyspace may have been retired */
}

static sdb_status set_buffer(const sdb_cursor *c, struct buffer *buffer, struct bytes from)
{
    return sdb__buffer_set(allocator_of(c), buffer, from);
}

/* The transaction's spare cursor set up anew, or a new one. */
static sdb_cursor *take_cursor(sdb_txn *txn, sdb_keyspace *keyspace)
{
    sdb_cursor *c = txn->spare;

    if (c) {
        txn->spare = NULL;
        sdb__scan_reset(&c->scan, keyspace, &txn->snapshot);
        c->bounds.has_lower = c->bounds.has_upper = c->on_scan = c->omits_large = false;
        c->scan.omits_large = c->scan.omits_values = false;
        c->where = AT_START;
        c->direction = 0;
        c->before = NULL;
        c->own.is_set = false;
    } else {
        c = txn->closed ? txn->closed : sdb__mem_alloc(txn->db->allocator, sizeof *c);
        if (!c) return NULL;
        if (c == txn->closed) txn->closed = c->after;
        memset(c, 0, sizeof *c);
        sdb__scan_init(&c->scan, keyspace, &txn->snapshot);
    }
    c->scan.gaps = &txn->snapshot_gaps;
    c->txn = txn;
    c->keyspace = keyspace;
    c->after = txn->cursors;
    if (c->after) c->after->before = c;
    txn->cursors = c;
    return c;
}

/* Sets the ends of what the cursor gives. */
static sdb_status take_bounds(sdb_cursor *c, const sdb_range *range)
{
    const struct bounds *bounds = &c->bounds;
    struct bytes lower, upper;

    TRY(sdb__bounds_set(&c->bounds, allocator_of(c), range));
    lower = view(&bounds->lower);
    upper = view(&bounds->upper);
    sdb__scan_limit(&c->scan, bounds->has_lower ? &lower : NULL,
                    bounds->has_upper ? &upper : NULL);
    return SDB_OK;
}

sdb_status sdb_cursor_open(sdb_txn *txn, sdb_keyspace *keyspace, const sdb_range *range,
                           sdb_cursor **out_cursor)
{
    sdb_cursor *c;
    sdb_status status;

    if (!txn || !keyspace || !out_cursor)
        return FAIL(SDB_INVALID, "sdb_cursor_open: an argument is NULL");
    TRY(sdb__txn_may_read(txn, keyspace));
    c = take_cursor(txn, keyspace);
    if (!c) return SDB_NOMEM;
    status = take_bounds(c, range);
    if (status != SDB_OK) {
        sdb_cursor_close(c);
        return status;
    }
    *out_cursor = c;
    return SDB_OK;
}

void sdb__cursor_omit_large(sdb_cursor *c)
{
    c->omits_large = c->scan.omits_large = true;
}

void sdb__cursor_omit_values(sdb_cursor *c)
{
    c->omits_large = c->scan.omits_values = true;
}

static void free_buffers(sdb_cursor *c)
{
    const sdb_allocator *allocator = allocator_of(c);

    sdb__scan_done(&c->scan);
    sdb__buffer_done(allocator, &c->key);
    sdb__buffer_done(allocator, &c->previous);
    read_value_release(allocator, &c->value, 0);
    sdb__buffer_done(allocator, &c->target);
    sdb__buffer_done(allocator, &c->own.copy);
    sdb__dead_run_done(&c->run, allocator);
    sdb__bounds_done(&c->bounds, allocator);
}

/* Keeps the struct with its transaction, so that a later call on it can be refused. */
static void keep_closed(sdb_txn *txn, sdb_cursor *c)
{
    free_buffers(c);
    c->after = txn->closed;
    txn->closed = c;
}

void sdb__cursors_free(sdb_txn *txn)
{
    if (txn->spare) keep_closed(txn, txn->spare);
    txn->spare = NULL;
    while (txn->closed) {
        sdb_cursor *c = txn->closed;

        txn->closed = c->after;
        sdb__mem_free(txn->db->allocator, c);
    }
}

static void close_orphan(sdb_cursor *c)
{
    sdb_db *db = c->keyspace->db;

    sdb__keyspace_release(c->keyspace);
    free_buffers(c);
    sdb__mem_free(db->allocator, c);
    db_leave(db);
}

void sdb_cursor_close(sdb_cursor *c)
{
    sdb_txn *txn;

    if (!c || !c->keyspace || c->keyspace->db->inherited) return;
    txn = c->txn;
    if (c->after) c->after->before = c->before;
    if (c->before)
        c->before->after = c->after;
    else if (txn)
        txn->cursors = c->after;
    sdb__scan_rest(&c->scan);
    read_value_release(allocator_of(c), &c->value, SPARE_VALUE_MOST);
    if (!txn) {
        close_orphan(c);
        return;
    }
    c->txn = NULL;
    c->keyspace = NULL;
    if (txn->spare)
        keep_closed(txn, c);
    else
        txn->spare = c;
}

void sdb__cursors_unsettle(sdb_txn *txn)
{
    for (sdb_cursor *c = txn->cursors; c; c = c->after) c->direction = 0;
}

void sdb__cursors_orphan(sdb_txn *txn)
{
    for (sdb_cursor *c = txn->cursors; c; c = c->after) {
        sdb__scan_rest(&c->scan);
        c->txn = NULL;
        sdb__keyspace_hold(c->keyspace);
        db_enter(txn->db); /* which is not closed before it is */
    }
    txn->cursors = NULL;
}

/* Arrives at an entry: the scan's (`op` NULL) or an own one. */
static sdb_status arrive(sdb_cursor *c, const struct kv_op *op, sdb_slice *out_key,
                         sdb_slice *out_value)
{
    struct bytes key = op ? op->key : view(&c->scan.key), value;

    if (cursor_is_outside(c, key)) {
        c->where = c->direction > 0 ? BEHIND_LAST : BEFORE_FIRST;
        return SDB_END;
    }
    if (op) {
        struct buffer position = c->key; /* whoever moves from there may still look at it */

        value = op->value;
        if (op->code != OP_MERGE && out_value) {
            TRY(set_buffer(c, &c->value.copy, value)); /* the next change may move or spill it */
            value = view(&c->value.copy);
        }
        TRY(set_buffer(c, &c->previous, key));
        c->key = c->previous;
        c->previous = position;
        key = view(&c->key);
    } else if (out_value) {
        value_unpin(allocator_of(c), &c->value.pinned);
        if (c->omits_large) TRY(sdb__scan_value(&c->scan, NULL, &value));
        if (!c->omits_large || (!value.size && !c->scan.omits_values && !c->scan.remote &&
                                !sdb__scan_value_is_large(&c->scan)))
            TRY(sdb__scan_pin_value(&c->scan, &c->value, &value));
    }
    c->on_scan = !op;
    c->where = AT_ENTRY;
    if (out_key) *out_key = slice_of(key);
    if (out_value) *out_value = slice_of(value);
    return SDB_OK;
}

/* Moves the scan to its next entry. */
static void step_scan(sdb_cursor *c)
{
    struct bytes value;

    if (sdb__scan_step(&c->scan, c->direction < 0, &value)) return;
    c->scan_status = c->direction > 0 ? sdb__scan_next(&c->scan) : sdb__scan_prev(&c->scan);
}

/* Moves the scan out of a range that it stands in. upper NULL: the range has no end. */
static void leave_range(sdb_cursor *c, const struct bytes *lower, const struct bytes *upper)
{
    if (c->direction < 0)
        c->scan_status = sdb__scan_seek_before(&c->scan, lower);
    else
        c->scan_status = upper ? sdb__scan_seek(&c->scan, *upper, false) : SDB_END;
}

/* Whether the scan stands in a range that the transaction has deleted. */
static bool is_in_deleted_range(const sdb_cursor *c, struct write_range *out_range)
{
    const struct write_set *writes = &c->txn->writes;

    return writes_may_cover(writes, c->keyspace->tree.id) &&
           sdb__writes_covers(writes, c->keyspace->tree.id, view(&c->scan.key), out_range);
}

static sdb_status end_of(sdb_cursor *c)
{
    if (c->scan_status != SDB_END) return c->scan_status;
    c->where = c->direction > 0 ? BEHIND_LAST : BEFORE_FIRST;
    return SDB_END;
}

/* What an own merge makes of the scan's entry, if that has the same key, becomes its value. */
static sdb_status merge_here(sdb_cursor *c, struct kv_op *op, bool has_base)
{
    struct bytes base;

    if (op->code != OP_MERGE || cursor_is_outside(c, op->key)) return SDB_OK;
    if (has_base) TRY(sdb__scan_value(&c->scan, &c->value.copy, &base));
    TRY(sdb__merge_own(c->txn, c->keyspace, op->key,
                       has_base ? &base : NULL, &c->value.copy, NULL));
    op->value = view(&c->value.copy);
    return SDB_OK;
}

/*
 * Adds a dead key to the run of the present move, and jumps over the gap that contains it.
 * SDB_END: the key is outside the cursor's range.
 */
static sdb_status pass_dead(sdb_cursor *c, struct bytes key)
{
    const bool backward = c->direction < 0;
    const struct gap *gap;

    if (cursor_is_outside(c, key)) return SDB_END;
    c->scan.steps++;
    TRY(sdb__dead_run_pass(&c->run, allocator_of(c), key, backward));
    gap = sdb__gaps_find(c->txn->writes.gaps, c->keyspace->tree.id, key);
    if (!gap) return SDB_OK;
    TRY(sdb__dead_run_jump(&c->run, allocator_of(c), gap, backward));
    c->own.is_set = false;
    if (c->scan_status == SDB_OK &&
        (compare_keys(view(&c->scan.key), backward ? gap->lower : gap->upper) < 0) != backward)
        leave_range(c, &gap->lower, &gap->upper);
    return SDB_OK;
}

/* Passes the scan's entry, which lies in a deleted range and has no own operation. */
static sdb_status pass_deleted_range(sdb_cursor *c)
{
    struct write_range range;

    TRY(pass_dead(c, view(&c->scan.key)));
    if (c->scan_status == SDB_OK && is_in_deleted_range(c, &range))
        leave_range(c, &range.lower, range.has_upper ? &range.upper : NULL);
    return SDB_OK;
}

/* Finds the transaction's next entry: beyond `from`, or beyond the dead entries passed since. */
static sdb_status seek_own(sdb_cursor *c, const struct bytes *from, bool behind, struct kv_op *op)
{
    const struct bytes passed = view(c->direction > 0 ? &c->run.upper : &c->run.lower);

    return sdb__lookahead_seek(&c->own, &c->txn->writes, c->keyspace->tree.id,
                               c->run.steps ? &passed : from, behind && !c->run.steps,
                               c->direction < 0, op);
}

/* The loop of settle. SDB_END: there is no further entry in the cursor's range. */
static sdb_status merge_sources(sdb_cursor *c, const struct bytes *from, bool behind,
                                sdb_slice *out_key, sdb_slice *out_value)
{
    struct write_set *writes = &c->txn->writes;

    for (;;) {
        bool has_scan = c->scan_status == SDB_OK, has_op = !lookahead_is_valid(&c->own, writes);
        struct write_range range;
        struct kv_op op;
        int order; /* of the own key against the scan's, in the direction of the move */

        if (c->scan_status < SDB_OK) return c->scan_status;
        if (has_op) TRY(seek_own(c, from, behind, &op));
        if (!has_scan && !c->own.has_entry) return SDB_END;
        if (has_scan && c->own.has_entry)
            order = c->direction * compare_keys(c->own.key, view(&c->scan.key));
        else
            order = has_scan ? 1 : -1;
        if (order > 0) {
            if (!is_in_deleted_range(c, &range)) return arrive(c, NULL, out_key, out_value);
            TRY(pass_deleted_range(c));
            continue;
        }
        if (!has_op) TRY(sdb__lookahead_op(&c->own, writes, c->keyspace->tree.id, &op));
        if (out_value) TRY(merge_here(c, &op, order == 0 && !is_in_deleted_range(c, &range)));
        lookahead_pass(&c->own, c->direction < 0);
        if (order == 0) step_scan(c);
        if (!op_is_gone(&op, txn_now_ms(c->txn))) return arrive(c, &op, out_key, out_value);
        TRY(pass_dead(c, op.key));
    }
}

/*
 * Records the dead entries that a move has passed, if they were costly. The gap of a forward seek
 * begins at the key `sought`, so that the same seek later starts at the gap's end.
 */
static void record_gap(sdb_cursor *c, const struct bytes *sought)
{
    struct write_set *writes = &c->txn->writes;
    struct gap gap = dead_run_gap(&c->run);

    if (c->run.steps < (writes->spill ? GAP_SPILLED_STEPS_MIN : GAP_STEPS_MIN)) return;
    if (sought) gap.lower = *sought;
    sdb__gaps_add(&writes->gaps, allocator_of(c), c->keyspace->tree.id, gap);
}

/*
 * The scan has moved beyond `from`; now the nearer of its entry and the write set's counts.
 * `behind`: strictly beyond from. from NULL (backward only): the end of the keyspace.
 */
static sdb_status settle(sdb_cursor *c, const struct bytes *from, bool behind, sdb_slice *out_key,
                         sdb_slice *out_value)
{
    sdb_status status = SDB_OK;

    if (!cursor_has_own(c))
        return c->scan_status == SDB_OK ? arrive(c, NULL, out_key, out_value) : end_of(c);
    c->run.steps = 0;
    if (!behind && sdb__gaps_find(c->txn->writes.gaps, c->keyspace->tree.id, *from))
        status = pass_dead(c, *from);
    if (status == SDB_OK) status = merge_sources(c, from, behind, out_key, out_value);
    if (status == SDB_END) c->where = c->direction > 0 ? BEHIND_LAST : BEFORE_FIRST;
    if (status >= SDB_OK) record_gap(c, behind ? NULL : from);
    return status;
}

/*
 * What a move from `from` (NULL: from beyond all keys) has told: what lies between there and where
 * the cursor stands now, or the end of the range.
 */
static sdb_status note(const sdb_cursor *c, const struct bytes *from, sdb_status status)
{
    struct read_set *reads = &c->txn->reads;
    uint32_t id = c->keyspace->tree.id;
    struct bytes at = view(c->on_scan ? &c->scan.key : &c->key);
    const struct bounds *bounds = &c->bounds;
    struct bytes far = view(c->direction > 0 ? &bounds->upper : &bounds->lower), none = {NULL, 0};

    if (reads->sees && status == SDB_OK) sdb__reads_see(reads, id, at);
    if (!reads->active || status < SDB_OK) return status;
    if (status == SDB_OK && c->direction > 0)
        sdb__reads_add(reads, id, *from, READ_WITH, at);
    else if (c->direction > 0)
        sdb__reads_add(reads, id, *from, bounds->has_upper ? READ_WITHOUT : READ_TO_END, far);
    else
        sdb__reads_add(reads, id, status == SDB_OK ? at : bounds->has_lower ? far : none,
                       from ? READ_WITHOUT : READ_TO_END, from ? *from : none);
    return status;
}

/* Copies the position out of the scan, which is about to move. */
static sdb_status keep_position(sdb_cursor *c)
{
    if (!c->on_scan) return SDB_OK;
    TRY(set_buffer(c, &c->key, view(&c->scan.key)));
    c->on_scan = false;
    return SDB_OK;
}

/* After a move whose position was kept: if it failed, the scan is of no use any more. */
static sdb_status judge_move(sdb_cursor *c, sdb_status status)
{
    if (status < SDB_OK) c->direction = 0;
    return status;
}

/* Moves to the first entry >= (behind: >) target. */
static sdb_status forward_from(sdb_cursor *c, struct bytes target, bool behind, sdb_slice *out_key,
                               sdb_slice *out_value)
{
    TRY(keep_position(c));
    c->direction = 1;
    c->own.is_set = false;
    c->scan_status = sdb__scan_seek(&c->scan, target, behind);
    return judge_move(c, note(c, &target, settle(c, &target, behind, out_key, out_value)));
}

/* Moves to the last entry < target (NULL: of all). */
static sdb_status backward_from(sdb_cursor *c, const struct bytes *target, sdb_slice *out_key,
                                sdb_slice *out_value)
{
    TRY(keep_position(c));
    c->direction = -1;
    c->own.is_set = false;
    c->scan_status = sdb__scan_seek_before(&c->scan, target);
    return judge_move(c, note(c, target, settle(c, target, true, out_key, out_value)));
}

/* The rest of a step: the scan may have moved already, but nothing has been said of its entry. */
static sdb_status step_on(sdb_cursor *c, bool moved, sdb_slice *out_key, sdb_slice *out_value)
{
    struct buffer *position = &c->scan.key, spare = c->key;
    struct bytes from;
    sdb_status status;

    if (moved)
        c->scan_status = SDB_OK;
    else
        c->scan_status = c->direction > 0 ? sdb__scan_next(&c->scan) : sdb__scan_prev(&c->scan);
    if (c->scan_status == SDB_OK) position = &c->scan.previous;
    status = c->scan_status == SDB_OK ? arrive(c, NULL, out_key, out_value) : end_of(c);
    if (status < SDB_OK) { /* back to where it was, without needing memory */
        c->key = *position;
        *position = spare;
        c->on_scan = false;
        c->direction = 0;
        return status;
    }
    from = view(position);
    if (!c->txn->reads.sees || status != SDB_OK || !c->on_scan) return note(c, &from, status);
    sdb__reads_see_steps(&c->txn->reads, c->keyspace->tree.id, from, view(&c->scan.key),
                         c->direction);
    return SDB_OK;
}

/* One step of the scan, on which the cursor stands and which alone has entries. */
static sdb_status step(sdb_cursor *c, sdb_slice *out_key, sdb_slice *out_value)
{
    struct bytes value;
    bool moved = sdb__scan_step(&c->scan, c->direction < 0, &value);

    if (!moved || cursor_is_outside(c, view(&c->scan.key)) || c->txn->reads.active)
        return step_on(c, moved, out_key, out_value);
    if (c->txn->reads.sees)
        sdb__reads_see_steps(&c->txn->reads, c->keyspace->tree.id, view(&c->scan.previous),
                             view(&c->scan.key), c->direction);
    if (out_key) *out_key = slice_of(view(&c->scan.key));
    if (out_value) *out_value = slice_of(value);
    return SDB_OK;
}

uint64_t sdb__cursor_steps(const sdb_cursor *c)
{
    return c->scan.steps + (c->keyspace->lsm && c->scan.lsm ? sdb__lsm_scan_steps(&c->scan) : 0);
}

static sdb_status check_cursor(sdb_cursor *c)
{
    if (!c) return FAIL(SDB_INVALID, "the cursor is NULL");
    if (!c->txn)
        return FAIL(SDB_INVALID, "%s",
                    c->keyspace ? "the cursor's transaction has ended: close the cursor"
                                : "the cursor has been closed");
    return sdb__db_alive(c->txn->db);
}

sdb_status sdb_cursor_first(sdb_cursor *c, sdb_slice *out_key, sdb_slice *out_value)
{
    TRY(check_cursor(c));
    return forward_from(c,
                        c->bounds.has_lower ? view(&c->bounds.lower) : (struct bytes){NULL, 0},
                        false, out_key, out_value);
}

sdb_status sdb_cursor_last(sdb_cursor *c, sdb_slice *out_key, sdb_slice *out_value)
{
    struct bytes upper;

    TRY(check_cursor(c));
    upper = view(&c->bounds.upper);
    return backward_from(c, c->bounds.has_upper ? &upper : NULL, out_key, out_value);
}

sdb_status sdb_cursor_seek(sdb_cursor *c, sdb_slice key, sdb_slice *out_key, sdb_slice *out_value)
{
    TRY(check_cursor(c));
    if (c->bounds.has_lower && compare_keys(bytes_of(key), view(&c->bounds.lower)) < 0)
        return sdb_cursor_first(c, out_key, out_value);
    TRY(set_buffer(c, &c->target, bytes_of(key)));
    return forward_from(c, view(&c->target), false, out_key, out_value);
}

sdb_status sdb_cursor_seek_back(sdb_cursor *c, sdb_slice key, sdb_slice *out_key,
                                sdb_slice *out_value)
{
    struct bytes target;

    TRY(check_cursor(c));
    if (c->bounds.has_upper && compare_keys(bytes_of(key), view(&c->bounds.upper)) >= 0)
        return sdb_cursor_last(c, out_key, out_value);
    TRY(set_buffer(c, &c->target, bytes_of(key)));
    c->target.data[c->target.size++] = 0; /* nothing lies between a key and this */
    target = view(&c->target);
    return backward_from(c, &target, out_key, out_value);
}

/* Reverses the direction without a seek, if the cursor stands on the scan and that can turn. */
static void turn(sdb_cursor *c)
{
    if (!c->on_scan || writes_may_change(&c->txn->writes, c->keyspace->tree.id) ||
        !sdb__scan_turn(&c->scan))
        return;
    c->direction = -c->direction;
    c->own.is_set = false;
}

static __attribute__((noinline)) sdb_status move_next(sdb_cursor *c, sdb_slice *out_key,
                                                      sdb_slice *out_value)
{
    struct bytes position;
    bool was_on_scan;

    TRY(check_cursor(c));
    if (c->where == AT_START || c->where == BEFORE_FIRST)
        return sdb_cursor_first(c, out_key, out_value);
    if (c->where == BEHIND_LAST) return SDB_END;
    if (c->direction < 0) turn(c);
    if (c->direction > 0 && c->on_scan && !cursor_has_own(c))
        return step(c, out_key, out_value);
    was_on_scan = c->on_scan;
    TRY(keep_position(c));
    position = view(&c->key);
    if (c->direction <= 0) return forward_from(c, position, true, out_key, out_value);
    if (was_on_scan) step_scan(c);
    return judge_move(c, note(c, &position, settle(c, &position, true, out_key, out_value)));
}

static __attribute__((noinline)) sdb_status move_prev(sdb_cursor *c, sdb_slice *out_key,
                                                      sdb_slice *out_value)
{
    struct bytes position;
    bool was_on_scan;

    TRY(check_cursor(c));
    if (c->where == AT_START || c->where == BEHIND_LAST)
        return sdb_cursor_last(c, out_key, out_value);
    if (c->where == BEFORE_FIRST) return SDB_END;
    if (c->direction > 0) turn(c);
    if (c->direction < 0 && c->on_scan && !cursor_has_own(c))
        return step(c, out_key, out_value);
    was_on_scan = c->on_scan;
    TRY(keep_position(c));
    position = view(&c->key);
    if (c->direction >= 0) return backward_from(c, &position, out_key, out_value);
    if (was_on_scan) step_scan(c);
    return judge_move(c, note(c, &position, settle(c, &position, true, out_key, out_value)));
}

/* Whether a step only moves the scan: in a read-only transaction on a live handle. */
static inline bool is_read_only_step(const sdb_cursor *c, int direction)
{
    const sdb_txn *txn = c ? c->txn : NULL;

    return txn && !txn->flags && c->direction == direction && c->on_scan && c->where == AT_ENTRY &&
           atomic_load_explicit(&txn->db->dead, memory_order_acquire) == SDB_OK;
}

static inline sdb_status return_entry(const sdb_cursor *c, struct bytes value, sdb_slice *out_key,
                                      sdb_slice *out_value)
{
    if (out_key) *out_key = slice_of(view(&c->scan.key));
    if (out_value) *out_value = slice_of(value);
    return SDB_OK;
}

/* The rest of a short step in a range with a bound; apart, so that the others call nothing. */
static __attribute__((noinline)) sdb_status check_step(sdb_cursor *c, struct bytes value,
                                                       sdb_slice *out_key, sdb_slice *out_value)
{
    if (cursor_is_outside(c, view(&c->scan.key))) return step_on(c, true, out_key, out_value);
    return return_entry(c, value, out_key, out_value);
}

/* A read-only step that was not short. Its entry may have a mapped value. */
static __attribute__((noinline)) sdb_status step_further(sdb_cursor *c, sdb_slice *out_key,
                                                         sdb_slice *out_value)
{
    const sdb_db *db = c->txn->db;
    struct mapped_slot *pin = c->scan.maps_values && out_value && !c->omits_large
                                  ? sdb__scan_step_mapped(&c->scan, c->direction < 0) : NULL;

    if (!pin) return step(c, out_key, out_value);
    value_unpin(db->allocator, &c->value.pinned);
    c->value.pinned.mapped = pin;
    return check_step(c, pinned_bytes(db, &c->value.pinned), out_key, out_value);
}

sdb_status sdb_cursor_next(sdb_cursor *c, sdb_slice *out_key, sdb_slice *out_value)
{
    struct bytes value;

    if (!is_read_only_step(c, 1)) return move_next(c, out_key, out_value);
    if (!scan_step_short(&c->scan, false, &value)) return step_further(c, out_key, out_value);
    if (c->bounds.has_upper) return check_step(c, value, out_key, out_value);
    return return_entry(c, value, out_key, out_value);
}

sdb_status sdb_cursor_prev(sdb_cursor *c, sdb_slice *out_key, sdb_slice *out_value)
{
    struct bytes value;

    if (!is_read_only_step(c, -1)) return move_prev(c, out_key, out_value);
    if (!scan_step_short(&c->scan, true, &value)) return step_further(c, out_key, out_value);
    if (c->bounds.has_lower) return check_step(c, value, out_key, out_value);
    return return_entry(c, value, out_key, out_value);
}
