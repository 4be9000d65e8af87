/* SPDX-License-Identifier: Apache-2.0 */
/*
 * apply_sorted.c: large commits, in the order of their keys.
 *
 * Idea: neighbours in key order are neighbours in the tree and among the versions, so each leaf is
 * visited once and what is touched is in the processor's caches. In the order in which a large
 * import gives its keys, nearly every operation would miss them.
 * Of some neighbours the deletions come first: a full leaf closes its holes once for all the keys
 * that take their place, and is not split for them.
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

enum { NEIGHBOURS = 64, GROUPS = 256 };

/* Are they puts whose keys rise, as those of new rows do? Then a list would change nothing. */
static bool is_in_order(const struct write_set *w)
{
    struct bytes last = {NULL, 0};
    uint32_t keyspace = 0;

    for (const struct write_chunk *chunk = w->first; chunk; chunk = chunk->next) {
        const uint8_t *at = chunk->data, *end = at + chunk->used;

        while (at < end) {
            struct kv_op op = {0};

            at += sdb__op_read(at, end, &op);
            if (op.code != OP_PUT || op.keyspace < keyspace ||
                (op.keyspace == keyspace &&
                 compare_bytes(op.key.data, op.key.size, last.data, last.size) < 0))
                return false;
            keyspace = op.keyspace;
            last = op.key;
        }
    }
    return true;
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
static inline bool list(const struct write_set *w, struct placed *placed, size_t next[GROUPS])
{
    uint32_t rank = 0, first = 0;

    for (const struct write_chunk *chunk = w->first; chunk; chunk = chunk->next) {
        const uint8_t *at = chunk->data, *end = at + chunk->used;

        while (at < end) {
            struct kv_op op;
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

    if (!writes_have_one_keyspace(w) && !list(w, NULL, next + 1)) return false;
    for (size_t i = 1; i < GROUPS; i++) next[i] += next[i - 1];
    if (!list(w, placed, next)) return false;
    for (size_t i = 0; i < GROUPS; i++) {
        if (next[i] <= count) continue;
        sdb__placed_sort(placed + count, next[i] - count);
        count = next[i];
    }
    *out_count = count;
    return true;
}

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

sdb_status sdb__apply_sorted(sdb_db *db, const struct write_set *w, uint64_t commit, bool keep)
{
    struct placed *placed = NULL;
    struct btree_run run = {0};
    sdb_status status = SDB_OK;
    size_t count;

    if (w->count <= UINT32_MAX && w->large == 0 && (w->range_ops == 0 || w->indexed) &&
        !is_in_order(w))
        placed = sdb__mem_alloc(db->allocator, w->count * sizeof *placed);
    if (!placed) return SDB_END;
    if (!list_sorted(w, placed, &count)) {
        sdb__mem_free(db->allocator, placed);
        return SDB_END;
    }
    status = apply_ranges(db, w, commit, keep);
    for (size_t i = 0; status == SDB_OK && i < count; i++) {
        size_t left = count - i;

        if (left > NEIGHBOURS) __builtin_prefetch(placed[i + NEIGHBOURS].at);
        if (i % NEIGHBOURS == 0)
            hasten_deletions(placed + i, left < NEIGHBOURS ? left : NEIGHBOURS);
        status = sdb__apply_run(db, placed[i].at, placed[i].size, commit, keep, NULL, &run);
    }
    sdb__btree_run_end(&run);
    sdb__mem_free(db->allocator, placed);
    return status;
}
