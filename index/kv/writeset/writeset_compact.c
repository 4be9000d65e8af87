/* SPDX-License-Identifier: Apache-2.0 */
/*
 * writeset_compact.c: drops the replaced operations of a growing write set.
 *
 * An operation is *dead* if it is superseded and no rollback can bring it back, that is, if no
 * savepoint lies between it and the operation that superseded it. Whenever a set has tripled its
 * memory, and before it spills, the dead ones are measured. If they are half of it, the others are
 * added to a new set, in their order and with the savepoints between them. That set takes the place
 * of the old one, and builds its index and undo records like any other.
 *
 *     a=1  a=2  savepoint  a=3  b=1  a=4        becomes        a=2  savepoint  b=1  a=4
 *
 * The deletion of a key that the transaction has created may be dead too (writeset_forget.c).
 *
 * Operations that are not indexed are never marked as superseded. A bitmap of their hashes
 * estimates how many repeat a key, and only if that is enough are they indexed.
 *
 * Invariants: I1 a failure leaves the operations and savepoints as they were.
 * Costs: amortized O(1) for each operation, and nothing for distinct keys that were indexed or came
 *   in order. While they are copied, the surviving operations take their memory twice.
 */
#include <assert.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/platform/tunable.h"
#include "index/kv/writeset/writeset.h"

#define COMPACT_MIN_BYTES TUNABLE("compact_writes_bytes", 1 << 20, 1024)

enum { COMPACT_GROWTH = 3 };
enum { OP_OVERHEAD_BYTES = 64 }; /* what an operation takes beside its encoding, roughly */

/* ---- what savepoints need ----------------------------------------------------------------- */

/* The first undo record of each entry after a savepoint has what the key was at the savepoint. */
static sdb_status revive_first_undos(struct write_set *w, size_t from, size_t to,
                                     struct revived_ops *revived)
{
    for (const struct write_undo *undo = w->undo + from; undo < w->undo + to; undo++) {
        if (undo->entry->is_visited) continue;
        undo->entry->is_visited = true;
        /* Below an operation that is not superseded, none is. */
        for (const struct write_link *link = &undo->before;
             link && link->at && (*link->at & OP_SUPERSEDED); link = link->before) {
            TRY(sdb__mem_reserve(w->allocator, &revived->ops, &revived->capacity,
                                 revived->count + 1, sizeof *revived->ops));
            revived->ops[revived->count++] = link->at;
            *link->at &= (uint8_t)~OP_SUPERSEDED;
        }
    }
    return SDB_OK;
}

sdb_status sdb__writes_revive(struct write_set *w, struct revived_ops *out_revived)
{
    size_t to = w->undo_count;

    *out_revived = (struct revived_ops){0};
    if (!w->has_replaced || MUTANT(compaction_ignores_savepoints)) return SDB_OK;
    for (size_t i = w->marks_known; to && i-- && !w->marks[i].seq;) {
        const size_t from = w->marks[i].undo_count;

        assert(from <= to);
        const sdb_status status = revive_first_undos(w, from, to, out_revived);

        for (; to > from; to--) w->undo[to - 1].entry->is_visited = false;
        TRY(status);
    }
    return SDB_OK;
}

void sdb__writes_revive_done(const struct write_set *w, struct revived_ops *revived)
{
    for (size_t i = 0; i < revived->count; i++) *revived->ops[i] |= OP_SUPERSEDED;
    sdb__mem_free(w->allocator, revived->ops);
}

/* ---- measuring ---------------------------------------------------------------------------- */

/* Of the operations in memory. */
struct write_census {
    uint64_t bytes, merges;
    uint64_t dead_weight; /* bytes and overhead */
};

/*
 * Counts the superseded operations as dead. With a bitmap of `mask` + 1 bits, it also counts those
 * whose key's bit is set already. Such a deletion stands for a put like the last one of its
 * keyspace, and counts itself too if it may be forgotten.
 */
static struct write_census take_census(const struct write_set *w, uint8_t *bitmap, size_t mask)
{
    enum { KEYSPACE_SLOTS = 64 };
    struct write_census census = {0};
    size_t last_puts[KEYSPACE_SLOTS] = {0};

    for (const struct write_chunk *chunk = w->first; chunk; chunk = chunk->next) {
        census.bytes += chunk->used;
        for (const uint8_t *at = chunk->data, *end = at + chunk->used; at < end;) {
            struct kv_op op = {0};
            const size_t size = sdb__op_read(at, end, &op);
            bool is_dead = op.superseded;

            if (bitmap && !is_dead) {
                const size_t bit = write_hash(op.keyspace, op.key) & mask;

                is_dead = bitmap[bit / 8] >> bit % 8 & 1;
                bitmap[bit / 8] |= (uint8_t)(1U << bit % 8);
                size_t *last_put = &last_puts[op.keyspace % KEYSPACE_SLOTS];

                if (op.code == OP_PUT) *last_put = size;
                if (is_dead && op.code == OP_DEL && *last_put > size)
                    census.dead_weight += *last_put - size;
                if (is_dead && op.code == OP_DEL && w->forgetting.txn)
                    census.dead_weight += size + OP_OVERHEAD_BYTES;
            }
            if (is_dead) census.dead_weight += size + OP_OVERHEAD_BYTES;
            census.merges += op.code == OP_MERGE;
            at += size;
        }
    }
    return census;
}

static bool is_half_dead(const struct write_set *w, const struct write_census *census)
{
    return census->dead_weight &&
           2 * census->dead_weight >= census->bytes + (w->count - w->spilled) * OP_OVERHEAD_BYTES;
}

static sdb_status index_if_keys_repeat(struct write_set *w)
{
    struct write_census census;
    size_t size = 1;
    uint8_t *bitmap;

    /* A few bytes of deletions may have replaced many of large values. */
    if (w->unordered_bytes <= (w->large ? 0 : w->chunk_bytes / 4)) return SDB_OK;
    while (size < w->count - w->spilled) size *= 2;
    bitmap = sdb__mem_zalloc(w->allocator, size, 1);
    if (!bitmap) return SDB_NOMEM;
    census = take_census(w, bitmap, 8 * size - 1);
    sdb__mem_free(w->allocator, bitmap);
    census.dead_weight -= census.dead_weight / 5; /* different keys may have the same bit */
    return is_half_dead(w, &census) ? sdb__writes_index_all(w) : SDB_OK;
}

/* ---- copying ------------------------------------------------------------------------------ */

/* Gives the copy the savepoints that have at most `count` operations before them. */
static sdb_status copy_savepoints(const struct write_set *w, struct write_set *copy, size_t count)
{
    while (copy->mark_count < w->mark_count && w->marks[copy->mark_count].count <= count) {
        const struct write_mark *old = &w->marks[copy->mark_count];
        struct write_mark *mark;
        uint64_t serial;

        TRY(sdb__writes_mark(copy, &serial));
        mark = &copy->marks[copy->mark_count - 1];
        if (old->seq) {
            *mark = *old;
            continue;
        }
        mark->serial = old->serial;
        mark->dropped_bytes = old->dropped_bytes + (old->bytes - mark->bytes);
        mark->large = old->large < mark->count ? old->large : mark->count;
    }
    return SDB_OK;
}

static sdb_status copy_live_ops(const struct write_set *w, struct write_set *copy)
{
    size_t count = w->spilled;

    for (const struct write_chunk *chunk = w->first; chunk; chunk = chunk->next)
        for (const uint8_t *at = chunk->data, *end = at + chunk->used; at < end; count++) {
            struct kv_op op = {0};

            at += sdb__op_read(at, end, &op);
            if (op.superseded) continue;
            TRY(copy_savepoints(w, copy, count));
            TRY(op.code == OP_DELRANGE
                    ? sdb__writes_add_range(copy, op.keyspace, op.key, op_upper(&op))
                    : sdb__writes_add_timed(copy, &op, false));
        }
    assert(count == w->count);
    return copy_savepoints(w, copy, count);
}

/* Whether a savepoint keeps a merge of AUTOINCREMENT that a later one subsumes. */
static bool has_subsumed_merge(const struct revived_ops *revived)
{
    for (size_t i = 0; i < revived->count; i++) {
        const struct kv_op op = sdb__writes_op(revived->ops[i]);

        if (op_is_sequence(&op)) return true;
    }
    return false;
}

static sdb_status replace_by_copy(struct write_set *w, const struct write_census *census,
                                  const struct revived_ops *revived)
{
    struct write_set copy, old = *w;
    sdb_status status;

    sdb__writes_init(&copy, w->allocator, true);
    copy.index.list.random = w->index.list.random;
    copy.count = copy.spilled = w->spilled;
    copy.bytes = w->bytes - census->bytes;
    copy.merges = w->merges - (size_t)census->merges;
    copy.asked_keyspaces = w->asked_keyspaces;
    copy.limit_bytes = w->limit_bytes;
    copy.features = w->features;
    copy.compacted_memory = UINT64_MAX;
    copy.merge_subsumes = has_subsumed_merge(revived);
    status = copy_live_ops(w, &copy);
    if (status != SDB_OK) {
        sdb__writes_done(&copy);
        return status;
    }
    *w = copy;
    sdb__writes_may_spill(w, old.pager, old.limit_bytes, old.spilled_bytes);
    w->merge_subsumes = old.merge_subsumes;
    w->forgetting = old.forgetting;
    w->large = old.large < w->count ? old.large : w->count;
    w->dropped_bytes = old.dropped_bytes + (old.bytes - w->bytes);
    w->range_keyspaces = old.range_keyspaces;
    w->id_ones = old.id_ones;
    w->id_zeros = old.id_zeros;
    w->bounds = old.bounds;
    w->serial = old.serial;
    w->epoch = old.epoch + 1;
    w->gaps = old.gaps;
    w->spill = old.spill;
    old.gaps = NULL;
    old.spill = NULL;
    sdb__writes_done(&old);
    return SDB_OK;
}

static sdb_status drop_dead_ops(struct write_set *w)
{
    struct revived_ops revived;
    struct undone_keys undone = {0};
    sdb_status status = sdb__writes_revive(w, &revived);

    if (status == SDB_OK) status = sdb__writes_list_undone(w, &revived, &undone);
    if (status == SDB_OK) {
        struct write_census census = take_census(w, NULL, 0);

        census.dead_weight += undone.bytes + undone.count * OP_OVERHEAD_BYTES;
        if (is_half_dead(w, &census)) {
            sdb__writes_forget(w, &undone);
            status = replace_by_copy(w, &census, &revived);
            if (status == SDB_OK) revived.count = undone.count = 0;
        }
    }
    sdb__writes_undone_done(w, &undone);
    sdb__writes_revive_done(w, &revived);
    return status;
}

bool sdb__writes_compaction_is_due(const struct write_set *w, uint64_t memory)
{
    return memory >= (uint64_t)COMPACT_MIN_BYTES && memory / COMPACT_GROWTH >= w->compacted_memory;
}

sdb_status sdb__writes_compact(struct write_set *w)
{
    assert(w->indexed && !w->sorted);
    TRY(index_if_keys_repeat(w));
    if (w->has_replaced) TRY(drop_dead_ops(w));
    w->compacted_memory = sdb__writes_memory(w);
    return SDB_OK;
}
