/* SPDX-License-Identifier: Apache-2.0 */
/*
 * writeset_settle.c: leaves a transaction with one put or delete for each key, before it commits.
 *
 * The index has marked the operations that were replaced. If some were never indexed and may repeat
 * a key, they are indexed now. A large set that is out of order is sorted instead, as applying it
 * would do: the list is kept for that, unless operations are then dropped. Without memory for the
 * list, the repeated operations stay and are applied in order.
 *
 * A set of up to UNSEARCHED_BYTES is not searched for repeats: it takes a block of the log either
 * way, and a change stream then reports its unread writes one by one, as programs may expect. A
 * batch keeps all its operations, unless it has spilled.
 *
 * Invariants: I1 settling keeps the order of the operations that stay. I2 settling again changes
 *   nothing, even if a commit has marked the merges as superseded since.
 * Costs: none for distinct keys that were indexed or came in order; otherwise a pass over the set.
 */
#include <assert.h>
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/memory_limit.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/writeset/placed.h"
#include "index/kv/writeset/writeset.h"

enum { GROUPS = 256, UNSEARCHED_BYTES = 4096 };

enum write_order sdb__writes_order(const struct write_set *w)
{
    enum write_order result = WRITES_RISING;
    struct bytes last = {NULL, 0};
    uint32_t keyspace = 0;

    if (w->indexed && !w->may_not_rise && writes_have_one_keyspace(w)) return WRITES_RISING;
    for (const struct write_chunk *chunk = w->first; chunk; chunk = chunk->next)
        for (const uint8_t *at = chunk->data, *end = at + chunk->used; at < end;) {
            struct kv_op op = {0};
            int order;

            at += sdb__op_read(at, end, &op);
            if (op.code != OP_PUT || op.keyspace < keyspace) return WRITES_UNORDERED;
            order = op.keyspace > keyspace
                        ? 1 : compare_bytes(op.key.data, op.key.size, last.data, last.size);
            if (order < 0) return WRITES_UNORDERED;
            if (order == 0) result = WRITES_RISING_WITH_REPEATS;
            keyspace = op.keyspace;
            last = op.key;
        }
    return result;
}

/* Groups are ranges of keyspace ids around that of the first operation, so they are in order. */
static inline size_t group_of(uint32_t keyspace, uint32_t first)
{
    const int64_t group = (int64_t)keyspace - first + GROUPS / 2;

    return group < 0 ? 0 : group < GROUPS ? (size_t)group : GROUPS - 1;
}

/*
 * Lists the operations that count, each at the next position of its group; without `placed`, only
 * counts them. False: one of them is for no key of its own.
 */
static INLINE bool list_grouped(const struct write_set *w, struct placed *placed,
                                size_t next[GROUPS])
{
    uint32_t rank = 0, first = 0;

    for (const struct write_chunk *chunk = w->first; chunk; chunk = chunk->next) {
        const uint8_t *at = chunk->data, *end = at + chunk->used;

        while (at < end) {
            struct kv_op op = {0};
            size_t step = sdb__op_read(at, end, &op), to;

            if (!op_is_keyed(op.code) && op.code != OP_DELRANGE) return false;
            if (!op.superseded && op.code != OP_DELRANGE) {
                if (!rank) first = op.keyspace;
                to = next[group_of(op.keyspace, first)]++;
                if (placed) placed[to] = sdb__placed_make(&op, at, step, rank);
                rank++;
            }
            at += step;
        }
    }
    return true;
}

/* Groups by keyspace first: writes that alternate between keyspaces are often in order in each. */
static bool list_sorted(const struct write_set *w, struct placed *placed, size_t *out_count)
{
    size_t next[GROUPS + 1] = {0}, count = 0;

    if (!writes_have_one_keyspace(w) && !list_grouped(w, NULL, next + 1)) return false;
    for (size_t i = 1; i < GROUPS; i++) next[i] += next[i - 1];
    if (!list_grouped(w, placed, next)) return false;
    for (size_t i = 0; i < GROUPS; i++) {
        if (next[i] <= count) continue;
        sdb__placed_sort(placed + count, next[i] - count);
        count = next[i];
    }
    *out_count = count;
    return true;
}

struct placed *sdb__writes_sort(const struct write_set *w, size_t *out_count)
{
    struct placed *placed;

    assert(!w->spill);
    if (w->count > UINT32_MAX) return NULL;
    placed = sdb__mem_alloc(w->allocator, w->count * sizeof *placed);
    if (!placed) return NULL;
    sdb__mem_populate(w->allocator, placed, w->count * sizeof *placed);
    if (list_sorted(w, placed, out_count)) return placed;
    sdb__mem_free(w->allocator, placed);
    return NULL;
}

/* The old chunks stay, as empty ones, because the index may still lead to them. */
static sdb_status copy_in_order(struct write_set *w, const struct placed *placed)
{
    struct write_chunk *copy = sdb__mem_alloc(w->allocator, sizeof *copy + (size_t)w->bytes);

    if (!copy) return SDB_NOMEM;
    *copy = (struct write_chunk){.capacity = (size_t)w->bytes};
    for (size_t i = 0; i < w->count; i++) {
        assert(placed[i].size <= copy->capacity - copy->used);
        memcpy(copy->data + copy->used, placed[i].at, placed[i].size);
        copy->used += placed[i].size;
    }
    assert(copy->used == w->bytes);
    for (struct write_chunk *chunk = w->first; chunk; chunk = chunk->next) chunk->used = 0;
    w->last->next = copy;
    w->last = copy;
    w->chunks++;
    w->chunk_bytes += copy->capacity;
    w->late_count = 0;
    w->epoch++;
    return SDB_OK;
}

sdb_status sdb__writes_reorder(struct write_set *w)
{
    size_t count = 0;

    if (!w->count || w->spill || w->large || w->range_ops ||
        sdb__writes_order(w) != WRITES_UNORDERED)
        return SDB_END;
    struct placed *placed = sdb__writes_sort(w, &count);

    if (!placed) return SDB_END;
    size_t rising = 1;

    while (rising < count && (uintptr_t)placed[rising - 1].at + placed[rising - 1].size ==
                                 (uintptr_t)placed[rising].at)
        rising++;
    const sdb_status status =
        count == w->count && rising < count ? copy_in_order(w, placed) : SDB_END;

    sdb__mem_free(w->allocator, placed);
    return status;
}

/* Marks each operation that has a later one on its key. */
static void supersede_by_sorting(struct write_set *w)
{
    assert(!w->merges && !w->range_ops && !w->sorted);
    w->sorted = sdb__writes_sort(w, &w->sorted_count);
    for (size_t i = 1; w->sorted && i < w->sorted_count; i++) {
        if (!sdb__placed_same_key(&w->sorted[i - 1], &w->sorted[i])) continue;
        const struct placed *older = &w->sorted[MUTANT(settle_keeps_older_write) ? i : i - 1];

        /* NOLINTNEXTLINE(performance-no-int-to-ptr): the set owns the operation */
        *(uint8_t *)(uintptr_t)older->at |= OP_SUPERSEDED;
        w->has_replaced = true;
    }
}

/* Moves the other operations of a chunk to its front. */
static void close_up_chunk(struct write_set *w, struct write_chunk *chunk)
{
    const uint8_t *at = chunk->data, *end = at + chunk->used, *kept = at;
    uint8_t *to = chunk->data;

    for (size_t size; at < end; at += size) {
        struct kv_op op = {0};

        size = sdb__op_read(at, end, &op);
        if (!op.superseded) continue;
        if (at > kept && to != kept) memmove(to, kept, (size_t)(at - kept));
        to += at - kept;
        kept = at + size;
        w->count--;
        w->merges -= op.code == OP_MERGE;
    }
    if (to == kept) return;
    memmove(to, kept, (size_t)(end - kept));
    chunk->used -= (size_t)(kept - to);
    w->bytes -= (size_t)(kept - to);
    w->dropped_bytes += (size_t)(kept - to);
}

/* Ends the index and the sorted list too, which lead to the old places. */
static void drop_superseded(struct write_set *w)
{
    if (!w->has_replaced) return;
    for (struct write_chunk *chunk = w->first; chunk; chunk = chunk->next) close_up_chunk(w, chunk);
    if (w->large > w->count) w->large = w->count;
    sdb__mem_free(w->allocator, w->sorted);
    sdb__write_index_empty(&w->index, w->allocator);
    w->sorted = NULL;
    w->ranges = NULL;
    w->found = NULL;
    w->has_replaced = false;
    w->late_count = 0;
    w->epoch++;
}

static sdb_status supersede_unindexed(struct write_set *w)
{
    const enum write_order order = sdb__writes_order(w);

    if (order == WRITES_RISING) return SDB_OK;
    if (order != WRITES_UNORDERED || w->count < PASSED_FROM) return sdb__writes_index_all(w);
    drop_superseded(w); /* first, so that the list can be kept */
    supersede_by_sorting(w);
    return SDB_OK;
}

sdb_status sdb__writes_settle(struct write_set *w)
{
    if (w->spill) return sdb__writes_settle_spilled(w);
    if (!w->unordered_bytes && !w->has_replaced) return SDB_OK;
    assert(w->indexed);
    sdb__writes_unmark(w, 0);
    if (w->unordered_bytes && (w->late_count || w->passed_count) && w->bytes > UNSEARCHED_BYTES)
        TRY(supersede_unindexed(w));
    w->unordered_bytes = 0;
    drop_superseded(w);
    return SDB_OK;
}
