/* SPDX-License-Identifier: Apache-2.0 */
/*
 * count.c: about how many keys a range holds, without walking it.
 *
 * Idea: the trees hold the newest committed state, and their shape tells how much lies between two
 * keys (btree_count.c). Whoever chooses between two ways to an answer needs no more.
 * Invariants: I1 nothing is locked but the pages that are looked at.
 * Costs: some dozens of pages of a tree at most. An LSM keyspace's trees are added up, with what is
 * deleted or replaced in them. Not here: what a transaction sees, exactly (sdb_count).
 */
#include <sdb/monitor.h>

#include "engine/base/status.h"
#include "index/btree/btree_size.h"
#include "index/kv/core/above.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/core/range.h"
#include "index/kv/core/sharing.h"

enum { SAMPLE_LEAVES = 64, ROUGH_SAMPLE_LEAVES = 4 };

struct estimate {
    struct bytes lower;
    const struct bytes *upper;
    unsigned leaves;
    bool counts_bytes;
    uint64_t count;
};

static sdb_status add_tree(void *context, const struct btree *tree)
{
    struct estimate *e = context;
    uint64_t count;

    TRY((e->counts_bytes ? sdb__btree_estimate_bytes
                         : sdb__btree_estimate)(tree, e->lower, e->upper, e->leaves, &count));
    e->count += count;
    return SDB_OK;
}

uint64_t sdb__keyspace_commits(const sdb_keyspace *keyspace)
{
    return atomic_load_explicit(&keyspace->db->commits, memory_order_relaxed);
}

static sdb_status sample_trees(sdb_keyspace *keyspace, const sdb_range *range, unsigned leaves,
                               bool counts_bytes, uint64_t *out_count)
{
    struct bounds bounds = {0};
    struct estimate e = {.leaves = leaves, .counts_bytes = counts_bytes};
    struct bytes upper;
    sdb_status status;

    status = sdb__bounds_set(&bounds, keyspace->db->allocator, range);
    upper = view(&bounds.upper);
    e.lower = view(&bounds.lower);
    e.upper = bounds.has_upper ? &upper : NULL;
    if (status == SDB_OK && sdb__keyspace_hold_alive(keyspace) == SDB_OK) {
        status = sdb__keyspace_each_tree(keyspace, add_tree, &e);
        sdb__keyspace_release(keyspace);
    }
    sdb__bounds_done(&bounds, keyspace->db->allocator);
    TRY(sdb__keyspace_alive(keyspace)); /* perhaps it was dropped meanwhile */
    if (status == SDB_OK) *out_count = e.count;
    return status;
}

static sdb_status estimate_count(sdb_keyspace *keyspace, const sdb_range *range, unsigned leaves,
                                 bool counts_bytes, uint64_t *out_count)
{
    if (!keyspace || !out_count)
        return FAIL(SDB_INVALID, "sdb_count_approx: an argument is NULL");
    TRY(sdb__db_alive(keyspace->db));
    const bool holds_file = db_begin_read(keyspace->db);
    const sdb_status status = keyspace->db->guest
                                  ? sdb__guest_count(keyspace, range, counts_bytes, out_count)
                                  : sample_trees(keyspace, range, leaves, counts_bytes, out_count);

    if (holds_file) sdb__share_end_read(keyspace->db);
    return status;
}

sdb_status sdb_count_approx(sdb_keyspace *keyspace, const sdb_range *range, uint64_t *out_count)
{
    return estimate_count(keyspace, range, SAMPLE_LEAVES, false, out_count);
}

sdb_status sdb__count_roughly(sdb_keyspace *keyspace, uint64_t *out_count)
{
    return estimate_count(keyspace, NULL, ROUGH_SAMPLE_LEAVES, false, out_count);
}

sdb_status sdb_size_approx(sdb_keyspace *keyspace, const sdb_range *range, uint64_t *out_bytes)
{
    if (!keyspace || !out_bytes) return FAIL(SDB_INVALID, "sdb_size_approx: an argument is NULL");
    return estimate_count(keyspace, range, SAMPLE_LEAVES, true, out_bytes);
}
