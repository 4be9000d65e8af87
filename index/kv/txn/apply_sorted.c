/* SPDX-License-Identifier: Apache-2.0 */
/*
 * apply_sorted.c: large commits, in the order of their keys.
 *
 * Idea: neighbours in key order are neighbours in the tree and among the versions, so each leaf is
 * visited once and what is touched is in the processor's caches. In the order in which a large
 * import gives its keys, nearly every operation would miss them.
 * Of some neighbours the deletions come first: a full leaf closes its holes once for all the keys
 * that take their place, and is not split for them.
 * The sorted operations are copied into batches, so that apply.c sees those that follow: it then
 * builds whole leaves at the end of a tree, and prefetches scattered ones.
 * Invariants: I1 operations on the same key keep their order, so the outcome is that of applying
 *   them as they stand in the log.
 * Costs: 40 bytes an operation while it lasts, and a sort; neither for puts that are in order.
 * Deleted ranges come first, if the set is indexed: what they cover is superseded then, and what is
 *   left came behind them.
 * Not here: operations with large values (their extents are handed out in log order), loads (their
 *   place among the others counts), catalog changes (they are commits of their own).
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/writeset/placed.h"

enum { NEIGHBOURS = 64, BATCH_BYTES_MAX = 256 * 1024 };

static sdb_status apply_ranges(sdb_db *db, const struct write_set *w, uint64_t commit, bool keep)
{
    size_t left = w->range_ops;

    for (const struct write_chunk *chunk = w->first; left && chunk; chunk = chunk->next) {
        const uint8_t *at = chunk->data, *end = at + chunk->used;

        while (at < end) {
            struct kv_op op;
            size_t step = sdb__op_read(at, end, &op);

            if (op.code == OP_DELRANGE) {
                TRY(sdb__apply(db, at, step, commit, keep, NULL));
                left--;
            }
            at += step;
        }
    }
    return SDB_OK;
}

/* Moves the deletions among some neighbours to the front, as far as I1 lets them. */
static void hasten_deletions(struct placed *placed, size_t count)
{
    struct placed others[NEIGHBOURS];
    size_t first = 0, later = 0;

    for (size_t i = 0; i < count; i++) {
        if (*placed[i].at == OP_DEL && (!later || MUTANT(deletion_passes_its_put) ||
                                        !sdb__placed_same_key(&others[later - 1], &placed[i])))
            placed[first++] = placed[i];
        else
            others[later++] = placed[i];
    }
    if (first) memcpy(placed + first, others, later * sizeof *others);
}

/* An operation that does not fit into the batch is applied where it lies. */
static sdb_status apply_listed(sdb_db *db, struct placed *placed, size_t count, size_t batch_bytes,
                               uint64_t commit, bool keep)
{
    uint8_t *batch = sdb__mem_alloc(db->allocator, batch_bytes);
    const size_t capacity = batch ? batch_bytes : 0;
    struct btree_run run = {0};
    sdb_status status = SDB_OK;
    size_t used = 0;

    for (size_t i = 0; status == SDB_OK && i < count; i++) {
        const size_t left = count - i;

        if (left > NEIGHBOURS) __builtin_prefetch(placed[i + NEIGHBOURS].at);
        if (i % NEIGHBOURS == 0)
            hasten_deletions(placed + i, left < NEIGHBOURS ? left : NEIGHBOURS);
        if (used && placed[i].size > capacity - used) {
            status = sdb__apply_run(db, batch, used, commit, keep, NULL, &run);
            used = 0;
        }
        if (batch && placed[i].size <= capacity) {
            memcpy(batch + used, placed[i].at, placed[i].size);
            used += placed[i].size;
        } else if (status == SDB_OK) {
            status = sdb__apply_run(db, placed[i].at, placed[i].size, commit, keep, NULL, &run);
        }
    }
    if (status == SDB_OK && used)
        status = sdb__apply_run(db, batch, used, commit, keep, NULL, &run);
    sdb__btree_run_end(&run);
    sdb__mem_free(db->allocator, batch);
    return status;
}

sdb_status sdb__apply_sorted(sdb_db *db, const struct write_set *w, uint64_t commit, bool keep)
{
    const size_t batch_bytes = w->bytes < BATCH_BYTES_MAX ? (size_t)w->bytes : BATCH_BYTES_MAX;
    struct placed *placed = w->sorted;
    sdb_status status;
    size_t count = w->sorted_count;

    if (w->large || (w->range_ops && !w->indexed) || sdb__writes_order(w) != WRITES_UNORDERED)
        return SDB_END;
    if (!placed) placed = sdb__writes_sort(w, &count);
    if (!placed) return SDB_END;
    if (w->has_replaced) db->erasure.removals++; /* the log has what the list may leave out */
    status = apply_ranges(db, w, commit, keep);
    if (status == SDB_OK) status = apply_listed(db, placed, count, batch_bytes, commit, keep);
    if (placed != w->sorted) sdb__mem_free(db->allocator, placed);
    return status;
}
