/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spill_merge.c: many runs into one.
 *
 * Idea: operations come in the order of their keys (spill_heap.c), and are held back as
 *   long as its key is the same: a put or delete replaces all of it, merges, too. (Of more than
 *   HELD_MOST the older ones go: then a merge is tried that no longer counts.)
 * Invariants: I1 operations leave in the order of keyspace, key, number. I2 what is left out can
 *   never count again: it is forgotten; or it is hidden, and there is no savepoint; or it is
 *   replaced, and no savepoint lies in between; or it deletes a created key (forgetting.h).
 * Costs: one block of each run in memory; each operation is copied twice. Not here: blocks.
 *
 * A seek reads a block of every run. So the newest runs are also merged as soon as searches have
 * spent more on all but the oldest of them than the merge will. Such merges at most double the
 * cost of those searches, and leave runs whose sizes fall geometrically.
 */
#include "index/kv/writeset/spill.h"

#include <assert.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum { HELD_MOST = 4 * 1024 * 1024 }; /* bytes */
enum { MERGE_COST = 8 }; /* of merging a byte, in bytes that a search reads and lists */

/* An operation that is held back. */
struct held_op {
    size_t at, size;
    uint64_t seq;
};

struct merging {
    struct spill *s;
    const struct spill_needs *needs; /* NULL: replaced operations are kept */
    size_t older_runs;               /* that are not merged */
    struct spill_heap heap;
    struct buffer held; /* operations on one key, one behind the other */
    struct held_op *ops;
    size_t op_count, op_capacity;
    bool is_created;    /* they began with a put or merge, and none on the key has been written */
    bool follows_large; /* the last operation was written without being held */
    struct spill_writer writer;
};

static struct spill_entry held_entry(const struct merging *m, size_t i)
{
    struct spill_entry entry = {.at = m->held.data + m->ops[i].at, .seq = m->ops[i].seq};

    entry.size = sdb__op_read(entry.at, entry.at + m->ops[i].size, &entry.op);
    return entry;
}

static void drop_held(struct merging *m)
{
    m->held.size = 0;
    m->op_count = 0;
}

static bool forgets_held(const struct merging *m)
{
    if (!m->is_created || m->op_count != 1 || !m->needs || !m->needs->forgetting->txn) return false;
    const struct kv_op op = held_entry(m, 0).op;

    return op.code == OP_DEL && !sdb__spill_may_hold(m->s, m->older_runs, op.keyspace, op.key) &&
           sdb__may_forget(m->needs->forgetting, op.keyspace, op.key);
}

static sdb_status let_go(struct merging *m)
{
    if (forgets_held(m)) drop_held(m);
    for (size_t i = 0; i < m->op_count; i++) {
        const struct spill_entry entry = held_entry(m, i);

        TRY(sdb__spill_write(&m->writer, &entry));
    }
    drop_held(m);
    return SDB_OK;
}

static sdb_status hold(struct merging *m, const struct spill_entry *entry)
{
    struct held_op op = {m->held.size, entry->size, entry->seq};

    TRY(sdb__mem_reserve(m->s->allocator, &m->ops, &m->op_capacity, m->op_count + 1,
                         sizeof *m->ops));
    TRY(sdb__buffer_append(m->s->allocator, &m->held, entry->at, entry->size));
    m->ops[m->op_count++] = op;
    return SDB_OK;
}

/* Is what is held back on the key of an operation? */
static bool holds_key(const struct merging *m, const struct kv_op *op)
{
    struct spill_entry held;

    if (!m->op_count) return false;
    held = held_entry(m, 0);
    return compare_place(held.op.keyspace, held.op.key, op->keyspace, op->key) == 0;
}

/* Whether a rollback may forget the operation numbered `newer`, and leave `older`. */
static bool may_revive(const struct spill_needs *needs, uint64_t older, uint64_t newer)
{
    size_t low = 0, high;

    if (!needs) return true;
    for (high = needs->savepoint_count; low < high;) {
        const size_t middle = (low + high) / 2;

        if (needs->savepoints[middle] <= older)
            low = middle + 1;
        else
            high = middle;
    }
    return low < needs->savepoint_count && needs->savepoints[low] <= newer &&
           !MUTANT(spill_merge_ignores_savepoints);
}

/* Takes the operation on top. */
static sdb_status take(struct merging *m)
{
    const struct spill_entry *entry = &m->heap.sources[0].entry;
    const bool counts = !m->needs || m->needs->savepoint_count
                            ? !sdb__spill_is_forgotten(m->s, entry->seq)
                            : sdb__spill_counts(m->s, entry);
    const bool has_older = holds_key(m, &entry->op);
    const bool same = has_older && !may_revive(m->needs, m->ops[0].seq, entry->seq);

    if (!counts) return SDB_OK;
    if (same && MUTANT(older_spilled_operation_wins)) return SDB_OK;
    if (same && op_replaces(entry->op.code)) drop_held(m);
    if (!same || m->held.size > HELD_MOST) {
        TRY(let_go(m));
        m->is_created = entry->op.code != OP_DEL && !has_older && !m->follows_large;
    }
    TRY(sdb__spill_heap_read(&m->heap, &entry));
    m->follows_large = entry->size > SPILL_LAST && op_replaces(entry->op.code);
    if (!m->follows_large) return hold(m, entry);
    TRY(let_go(m)); /* too large to be copied; first what came before, while there are savepoints */
    return sdb__spill_write(&m->writer, entry);
}

/* Merges the newest `count` runs into `out`. They stay, unless it is the run for the log. */
static sdb_status merge(struct merging *m, size_t count, struct spill_run *out)
{
    struct spill *s = m->s;
    sdb_status status;

    if (count) {
        out->first_seq = s->runs[s->run_count - count].first_seq;
        out->end_seq = s->runs[s->run_count - 1].end_seq;
    }
    m->older_runs = s->run_count - count;
    status = sdb__spill_heap_open(&m->heap, s, s->runs + s->run_count - count, count);
    while (status == SDB_OK && m->heap.count) {
        if (m->writer.bare)
            sdb__spill_drop_blocks(s, m->heap.sources[0].run, m->heap.sources[0].place.block);
        status = take(m);
        if (status == SDB_OK) status = sdb__spill_heap_next(&m->heap);
    }
    if (status == SDB_OK) status = let_go(m);
    if (m->needs) sdb__forgetting_end_pass(m->needs->forgetting);
    status = sdb__spill_write_end(&m->writer, status);
    sdb__spill_heap_done(&m->heap);
    sdb__buffer_done(s->allocator, &m->held);
    sdb__mem_free(s->allocator, m->ops);
    if (status != SDB_OK) sdb__spill_run_done(s, out);
    return status;
}

/* Puts a run in the place of the newest `count`. */
static void replace(struct spill *s, size_t count, const struct spill_run *run)
{
    while (count--) sdb__spill_run_done(s, &s->runs[--s->run_count]);
    s->runs[s->run_count++] = *run;
}

/* Has one run be in the place of the newest `count`. `finds`: keys will be looked for in it. */
static sdb_status merge_newest(struct spill *s, size_t count, const struct spill_needs *needs,
                               size_t finds)
{
    struct merging m = {.s = s, .needs = needs};
    const uint64_t read_bytes = s->runs[s->run_count - count].read_bytes;
    const unsigned level = s->runs[s->run_count - count].level;
    struct spill_run run;

    TRY(sdb__spill_run_new(s, &run));
    if (finds) run.keys = sdb__live_new(s->allocator, finds + finds / 2); /* NULL: without */
    m.writer = (struct spill_writer){.s = s, .run = &run, .block_bytes = finds ? SPILL_FRESH : 0};
    TRY(merge(&m, count, &run));
    run.level = level + (count >= SPILL_FAN || !level);
    run.read_bytes = read_bytes;
    replace(s, count, &run);
    return SDB_OK;
}

/* How many of the newest runs are to be merged; 0: none. */
static size_t count_to_merge(const struct spill *s)
{
    uint64_t op_bytes = 0, read_bytes = 0;
    size_t alike = 0, searched = 0;

    for (size_t count = 1; count <= s->run_count; count++) {
        const struct spill_run *run = &s->runs[s->run_count - count];

        if (alike == count - 1 && run->level <= s->runs[s->run_count - 1].level) alike++;
        op_bytes += run->op_bytes;
        if (s->is_searched && read_bytes > MERGE_COST * op_bytes) searched = count;
        read_bytes += run->read_bytes;
    }
    return alike >= SPILL_FAN && alike > searched ? alike : searched;
}

sdb_status sdb__spill_compact(struct spill *s, const struct spill_needs *needs)
{
    for (size_t count; (count = count_to_merge(s)) != 0;) {
        size_t finds = 0;

        assert(count > 1);
        for (size_t i = s->run_count - count; s->is_searched && i < s->run_count; i++)
            finds += (size_t)s->runs[i].op_count;
        TRY(merge_newest(s, count, needs, finds));
    }
    return SDB_OK;
}

sdb_status sdb__spill_unite(struct spill *s, size_t count)
{
    return s->run_count ? merge_newest(s, s->run_count, NULL, count + 1) : SDB_OK;
}

sdb_status sdb__spill_shrink(struct spill *s)
{
    struct merging m = {.s = s};
    struct spill_run run;

    TRY(sdb__spill_run_new(s, &run));
    m.writer = (struct spill_writer){.s = s, .run = &run};
    run.level = s->runs[s->run_count - 1].level;
    TRY(merge(&m, 1, &run));
    run.end_seq = s->gaps[s->gap_count - 1].from; /* no other gap reaches its end */
    replace(s, 1, &run);
    return SDB_OK;
}

/* Writes the deleted ranges, which come before all else. */
static sdb_status write_ranges(struct merging *m)
{
    struct buffer bytes = {0};
    sdb_status status = SDB_OK;

    for (size_t i = 0; i < m->s->range_count && status == SDB_OK; i++) {
        const struct spill_range *r = &m->s->ranges[i];
        size_t upper = r->has_upper ? r->upper.size : 0;
        struct spill_entry entry = {.seq = r->seq};

        status = sdb__buffer_reserve(m->s->allocator, &bytes,
                                     OP_HEAD_MOST + r->lower.size + upper);
        if (status != SDB_OK) break;
        bytes.size = sdb__op_head(bytes.data, OP_DELRANGE, r->keyspace, r->lower.size, upper);
        if (r->lower.size) memcpy(bytes.data + bytes.size, r->lower.data, r->lower.size);
        if (upper) memcpy(bytes.data + bytes.size + r->lower.size, r->upper.data, upper);
        bytes.size += r->lower.size + upper;
        entry.at = bytes.data;
        entry.size = sdb__op_read(bytes.data, bytes.data + bytes.size, &entry.op);
        status = sdb__spill_write(&m->writer, &entry);
    }
    sdb__buffer_done(m->s->allocator, &bytes);
    return status;
}

sdb_status sdb__spill_finish(struct spill *s, struct forgetting *forgetting,
                             struct spill_writer *out_totals)
{
    struct merging m = {.s = s, .needs = &(struct spill_needs){.forgetting = forgetting}};
    struct spill_run run;
    sdb_status status;

    TRY(sdb__spill_run_new(s, &run));
    m.writer = (struct spill_writer){.s = s, .run = &run, .bare = true};
    status = write_ranges(&m);
    if (status == SDB_OK) {
        status = merge(&m, s->run_count, &run);
    } else {
        status = sdb__spill_write_end(&m.writer, status);
        sdb__spill_run_done(s, &run);
    }
    if (status != SDB_OK) return status;
    *out_totals = m.writer;
    replace(s, s->run_count, &run);
    s->last = true;
    return SDB_OK;
}
