/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spill_find.c: what a transaction sees of its own changes that were spilled.
 *
 * Idea: runs do not overlap in time, so the newest run with an operation on a key that counts has
 *   the answer; for the next key each run is asked for its own, and the nearest one is it.
 * Invariants: I1 what is given is copied out of the runs: it stays until the next call.
 * Costs: a block of each run that holds the key's place; if it is the one that was read last, or
 *   the run's filter says that the key is not there, nothing is read. Each run remembers one long
 *   span of operations that were rolled back or hidden, so repeated seeks do not pass it again.
 * Not here: what has not been spilled yet (writeset.c).
 */
#include "index/kv/writeset/spill.h"

#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/writeset/spill_values.h"

enum { DEAD_SPAN_MIN = 32 }; /* operations; a shorter span is not remembered */

/* Copies an operation to `found`. */
static sdb_status give(struct spill *s, const struct spill_entry *entry, struct kv_op *out_op)
{
    s->found.size = 0;
    TRY(sdb__spill_append_op(s, entry, &s->found));
    (void)sdb__op_read(s->found.data, s->found.data + s->found.size, out_op);
    return SDB_OK;
}

static bool is_on(const struct spill_entry *entry, uint32_t keyspace, struct bytes key)
{
    return compare_place(entry->op.keyspace, entry->op.key, keyspace, key) == 0;
}

/* The place of a run's newest operation on a key that counts. SDB_END: none. */
static sdb_status newest_in(struct spill *s, struct spill_run *run, uint32_t keyspace,
                            struct bytes key, struct spill_place *out_place)
{
    struct spill_place place;
    struct spill_entry entry;
    bool found = false;
    sdb_status status;

    TRY(sdb__spill_place(s, run, keyspace, key, &place));
    while ((status = sdb__spill_at(s, run, &place, &entry)) == SDB_OK &&
           is_on(&entry, keyspace, key)) {
        if (sdb__spill_counts(s, &entry)) {
            *out_place = place;
            found = true;
        }
        place.op++;
    }
    if (status < SDB_OK) return status;
    return found ? SDB_OK : SDB_END;
}

sdb_status sdb__spill_find(struct spill *s, uint32_t keyspace, struct bytes key,
                           struct kv_op *out_op)
{
    const uint64_t hash = spill_hash(keyspace, key);

    if (!spill_may_have(s, keyspace)) return SDB_END;
    s->is_searched = true;
    for (size_t i = s->run_count; i--;) {
        struct spill_place place;
        struct spill_entry entry;
        sdb_status status;

        if (s->runs[i].keys && !sdb__live_ask(s->runs[i].keys, hash)) continue;
        status = newest_in(s, &s->runs[i], keyspace, key, &place);
        if (status == SDB_OK) status = sdb__spill_at(s, &s->runs[i], &place, &entry);
        if (status == SDB_OK) status = give(s, &entry, out_op);
        sdb__spill_rest(s, &s->runs[i]);
        if (status != SDB_END) return status;
    }
    return SDB_END;
}

/* SDB_END if a run has no operation on a key. A rollback may uncover one that a range hides. */
static sdb_status find_any(struct spill *s, struct spill_run *run, uint32_t keyspace,
                           struct bytes key)
{
    struct spill_place place;
    struct spill_entry entry;

    TRY(sdb__spill_place(s, run, keyspace, key, &place));
    TRY(sdb__spill_at(s, run, &place, &entry));
    return is_on(&entry, keyspace, key) ? SDB_OK : SDB_END;
}

bool sdb__spill_may_hold(struct spill *s, size_t run_count, uint32_t keyspace, struct bytes key)
{
    const uint64_t hash = spill_hash(keyspace, key);
    sdb_status status = SDB_END;

    if (!spill_may_have(s, keyspace) || MUTANT(forgetting_ignores_runs)) return false;
    for (struct spill_run *run = s->runs; run < s->runs + run_count && status == SDB_END; run++) {
        if (run->keys && !sdb__live_ask(run->keys, hash)) continue;
        ASIDE(status = find_any(s, run, keyspace, key));
        sdb__spill_rest(s, run);
    }
    return status != SDB_END;
}

sdb_status sdb__spill_chain(struct spill *s, uint32_t keyspace, struct bytes key,
                            struct buffer *out_ops)
{
    const uint64_t hash = spill_hash(keyspace, key);

    out_ops->size = 0;
    s->is_searched = true;
    for (size_t i = 0; i < s->run_count; i++) {
        struct spill_place place;
        struct spill_entry entry;
        sdb_status status;

        if (s->runs[i].keys && !sdb__live_ask(s->runs[i].keys, hash)) continue;
        status = sdb__spill_place(s, &s->runs[i], keyspace, key, &place);
        while (status == SDB_OK &&
               (status = sdb__spill_at(s, &s->runs[i], &place, &entry)) == SDB_OK &&
               is_on(&entry, keyspace, key)) {
            place.op++;
            if (!sdb__spill_counts(s, &entry)) continue;
            if (op_replaces(entry.op.code)) out_ops->size = 0;
            status = sdb__spill_append_op(s, &entry, out_ops);
        }
        sdb__spill_rest(s, &s->runs[i]);
        if (status < SDB_OK) return status;
    }
    return SDB_OK;
}

/* The deleted range that an operation lies in, if it is newer than all of the run. */
static const struct spill_range *hides_all(const struct spill *s, const struct spill_run *run,
                                           const struct spill_entry *entry)
{
    const struct spill_range *range = sdb__spill_covering(s, entry->op.keyspace, entry->op.key);

    return range && range->seq >= run->end_seq ? range : NULL;
}

/* Consecutive operations of a run that one seek has passed because they do not count. */
struct dead_span {
    struct spill_place first, last;
    size_t steps;
};

static bool is_before(struct spill_place a, struct spill_place b)
{
    return a.block != b.block ? a.block < b.block : a.op < b.op;
}

/*
 * Adds the operation at *place to a span. If it is in the run's own span, moves to the far end of
 * that, and returns true.
 */
static bool pass_dead(struct spill_run *run, struct dead_span *span, struct spill_place *place,
                      bool forward)
{
    bool is_known = run->has_dead && !is_before(*place, run->dead_first) &&
                    !is_before(run->dead_last, *place);

    if (span->steps++ == 0 || is_before(*place, span->first)) span->first = *place;
    if (span->steps == 1 || is_before(span->last, *place)) span->last = *place;
    if (is_known) {
        if (is_before(run->dead_first, span->first)) span->first = run->dead_first;
        if (is_before(span->last, run->dead_last)) span->last = run->dead_last;
        *place = forward ? span->last : span->first;
        span->steps += DEAD_SPAN_MIN;
    }
    if (span->steps < DEAD_SPAN_MIN) return false;
    run->dead_first = span->first;
    run->dead_last = span->last;
    run->has_dead = true;
    return is_known;
}

/* Moves on to the first operation of a run that counts, beyond `key` if `behind`. */
static sdb_status first_in(struct spill *s, struct spill_run *run, uint32_t keyspace,
                           struct bytes key, bool behind, struct spill_entry *out_entry)
{
    const struct spill_range *hides;
    struct dead_span span = {.steps = 0};
    struct spill_place place;

    TRY(sdb__spill_place(s, run, keyspace, key, &place));
    for (;;) {
        TRY(sdb__spill_at(s, run, &place, out_entry));
        if (out_entry->op.keyspace != keyspace) return SDB_END;
        if (behind && is_on(out_entry, keyspace, key)) {
            place.op++;
            continue;
        }
        if (sdb__spill_counts(s, out_entry)) return SDB_OK;
        hides = hides_all(s, run, out_entry);
        if (hides && !hides->has_upper) return SDB_END;
        if (!pass_dead(run, &span, &place, true) && hides)
            TRY(sdb__spill_place(s, run, keyspace, hides->upper, &place));
        else
            place.op++;
    }
}

static sdb_status last_in(struct spill *s, struct spill_run *run, uint32_t keyspace,
                          const struct bytes *key, struct spill_entry *out_entry)
{
    const struct bytes none = {NULL, 0};
    const struct spill_range *hides;
    struct dead_span span = {.steps = 0};
    struct spill_place place;

    TRY(key ? sdb__spill_place(s, run, keyspace, *key, &place)
            : sdb__spill_place(s, run, keyspace + 1, none, &place));
    for (;;) {
        TRY(sdb__spill_back(s, run, &place));
        TRY(sdb__spill_at(s, run, &place, out_entry));
        if (out_entry->op.keyspace != keyspace) return SDB_END;
        if (sdb__spill_counts(s, out_entry)) return SDB_OK;
        hides = hides_all(s, run, out_entry);
        if (!pass_dead(run, &span, &place, false) && hides)
            TRY(sdb__spill_place(s, run, keyspace, hides->lower, &place));
    }
}

/* The nearest of what the runs have: forward from `key`, or (`forward` false) before it. */
static sdb_status nearest(struct spill *s, uint32_t keyspace, const struct bytes *key,
                          bool forward, bool behind, struct kv_op *out_op)
{
    bool found = false; /* its key is in `target` */
    struct spill_entry entry;

    if (!spill_may_have(s, keyspace)) return SDB_END;
    s->is_searched = true;
    for (size_t i = 0; i < s->run_count; i++) {
        struct spill_run *run = &s->runs[i];
        sdb_status status = forward ? first_in(s, run, keyspace, *key, behind, &entry)
                                    : last_in(s, run, keyspace, key, &entry);
        int order;

        if (status == SDB_OK) {
            order = found ? compare_bytes(entry.op.key.data, entry.op.key.size, s->target.data,
                                          s->target.size) : 0;
            if (!found || (forward ? order < 0 : order > 0)) {
                s->target.size = 0;
                status = sdb__buffer_append(s->allocator, &s->target, entry.op.key.data,
                                            entry.op.key.size);
                found = true;
            }
        }
        sdb__spill_rest(s, run);
        if (status != SDB_END) TRY(status);
    }
    if (!found) return SDB_END;
    return sdb__spill_find(s, keyspace, (struct bytes){s->target.data, s->target.size}, out_op);
}

sdb_status sdb__spill_seek(struct spill *s, uint32_t keyspace, struct bytes key, bool behind,
                           struct kv_op *out_op)
{
    return nearest(s, keyspace, &key, true, behind, out_op);
}

sdb_status sdb__spill_seek_before(struct spill *s, uint32_t keyspace, const struct bytes *key,
                                  struct kv_op *out_op)
{
    return nearest(s, keyspace, key, false, false, out_op);
}
