/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gaps.c: a set of gaps as a skip list, ordered by keyspace and upper bound.
 *
 * Invariants: I1 gaps do not overlap, and none is empty. I2 a node never changes: joining and
 *   splitting replace it.
 * Costs: O(log n) and at most two allocations for each gap that a call changes.
 */
#include "index/kv/writeset/gaps.h"

#include <string.h>

#include "engine/base/skiplist.h"
#include "engine/base/status.h"

/* Each skip node is followed by a struct gap and the bytes of its two bounds. */
struct gaps {
    const sdb_allocator *allocator;
    struct skiplist list;
    size_t bytes;
};

static struct gap *gap_of(struct skip_node *node)
{
    return (struct gap *)(void *)((char *)node + skip_node_size(node->levels));
}

static size_t node_bytes(struct skip_node *node)
{
    const struct gap *gap = gap_of(node);

    return skip_node_size(node->levels) + sizeof *gap + gap->lower.size + gap->upper.size;
}

/*
 * An unlinked copy of a gap, or NULL without memory. With `exclusive`, it starts at the successor
 * of the lower bound, which is that bound and a zero byte.
 */
static struct skip_node *new_node(struct gaps *gaps, uint32_t keyspace, struct gap gap,
                                  bool exclusive)
{
    unsigned height = sdb__skip_height(&gaps->list);
    size_t lower_size = gap.lower.size + exclusive;
    struct skip_node *node = sdb__mem_alloc(gaps->allocator, skip_node_size(height) + sizeof gap +
                                                                 lower_size + gap.upper.size);
    uint8_t *lower, *upper;

    if (!node) return NULL;
    node->levels = height;
    lower = (uint8_t *)(gap_of(node) + 1);
    upper = lower + lower_size;
    if (gap.lower.size) memcpy(lower, gap.lower.data, gap.lower.size);
    if (exclusive) lower[gap.lower.size] = 0;
    if (gap.upper.size) memcpy(upper, gap.upper.data, gap.upper.size);
    *gap_of(node) = (struct gap){{lower, lower_size}, {upper, gap.upper.size}, gap.expiry};
    sdb__skip_name(node, keyspace, upper, gap.upper.size);
    return node;
}

/* Links a node, or frees it if its gap is empty. NULL is allowed. */
static void link_node(struct gaps *gaps, struct skip_node *node)
{
    if (!node) return;
    if (compare_keys(gap_of(node)->lower, gap_of(node)->upper) >= 0) {
        sdb__mem_free(gaps->allocator, node);
        return;
    }
    (void)sdb__skip_insert(&gaps->list, node);
    gaps->bytes += node_bytes(node);
}

static void drop_node(struct gaps *gaps, struct skip_node *node)
{
    sdb__skip_remove(&gaps->list, node);
    gaps->bytes -= node_bytes(node);
    sdb__mem_free(gaps->allocator, node);
}

void sdb__gaps_clear(struct gaps **gaps)
{
    if (!*gaps) return;
    for (struct skip_node *node = skip_first(&(*gaps)->list), *next; node; node = next) {
        next = skip_next(node);
        sdb__mem_free((*gaps)->allocator, node);
    }
    sdb__mem_free((*gaps)->allocator, *gaps);
    *gaps = NULL;
}

/* Frees a set that has become empty or too large. */
static void check_size(struct gaps **gaps)
{
    if ((*gaps)->bytes == 0 || (*gaps)->bytes > GAPS_BYTES_MAX) sdb__gaps_clear(gaps);
}

/* The first gap of the keyspace whose upper bound is greater than a key, or NULL. */
static struct skip_node *first_after(const struct gaps *gaps, uint32_t keyspace, struct bytes key)
{
    struct skip_node *node = sdb__skip_seek(&gaps->list, keyspace, key.data, key.size);

    if (node && node->group == keyspace && compare_keys(gap_of(node)->upper, key) == 0)
        node = skip_next(node);
    return node && node->group == keyspace ? node : NULL;
}

const struct gap *sdb__gaps_find(const struct gaps *gaps, uint32_t keyspace, struct bytes key)
{
    struct skip_node *node = gaps ? first_after(gaps, keyspace, key) : NULL;

    return node && compare_keys(gap_of(node)->lower, key) <= 0 ? gap_of(node) : NULL;
}

void sdb__gaps_add(struct gaps **gaps, const sdb_allocator *allocator, uint32_t keyspace,
                   struct gap gap)
{
    struct skip_node *first, *end, *joined;

    if (!*gaps) {
        *gaps = sdb__mem_zalloc(allocator, 1, sizeof **gaps);
        if (!*gaps) return;
        (*gaps)->allocator = allocator;
        (*gaps)->list.random = (uint64_t)(uintptr_t)*gaps;
    }
    first = sdb__skip_seek(&(*gaps)->list, keyspace, gap.lower.data, gap.lower.size);
    for (end = first; end && end->group == keyspace; end = skip_next(end)) {
        const struct gap *old = gap_of(end);

        if (compare_keys(old->lower, gap.upper) > 0) break;
        if (compare_keys(old->lower, gap.lower) < 0) gap.lower = old->lower;
        if (compare_keys(old->upper, gap.upper) > 0) gap.upper = old->upper;
        if (old->expiry > gap.expiry) gap.expiry = old->expiry;
    }
    joined = new_node(*gaps, keyspace, gap, false);
    for (struct skip_node *node = first, *next; joined && node != end; node = next) {
        next = skip_next(node);
        drop_node(*gaps, node);
    }
    link_node(*gaps, joined);
    check_size(gaps);
}

/* Removes the keys from `lower` to *upper, which is removed too if `inclusive` is set. */
static void subtract(struct gaps **gaps, uint32_t keyspace, struct bytes lower,
                     const struct bytes *upper, bool inclusive)
{
    struct skip_node *node, *next;

    if (!*gaps) return;
    for (node = first_after(*gaps, keyspace, lower); node && node->group == keyspace; node = next) {
        const struct gap old = *gap_of(node);
        struct skip_node *left = NULL, *right = NULL;

        if (upper && compare_keys(old.lower, *upper) >= (inclusive ? 1 : 0)) break;
        if (compare_keys(old.lower, lower) < 0)
            left = new_node(*gaps, keyspace, (struct gap){old.lower, lower, old.expiry}, false);
        if (upper && compare_keys(*upper, old.upper) < 0)
            right = new_node(*gaps, keyspace, (struct gap){*upper, old.upper, old.expiry},
                             inclusive);
        next = skip_next(node);
        drop_node(*gaps, node);
        link_node(*gaps, left);
        link_node(*gaps, right);
    }
    check_size(gaps);
}

void sdb__gaps_remove_key(struct gaps **gaps, uint32_t keyspace, struct bytes key)
{
    subtract(gaps, keyspace, key, &key, true);
}

void sdb__gaps_remove_range(struct gaps **gaps, uint32_t keyspace, struct bytes lower,
                            const struct bytes *upper)
{
    subtract(gaps, keyspace, lower, upper, false);
}

/* ---- runs of dead entries ----------------------------------------------------------------- */

/* Sets a bound to a key, or to its successor. */
static sdb_status set_bound(const sdb_allocator *allocator, struct buffer *bound, struct bytes key,
                            bool successor)
{
    TRY(sdb__buffer_reserve(allocator, bound, key.size + 1));
    if (key.size) memcpy(bound->data, key.data, key.size);
    bound->data[key.size] = 0;
    bound->size = key.size + successor;
    return SDB_OK;
}

sdb_status sdb__dead_run_pass(struct dead_run *run, const sdb_allocator *allocator,
                              struct bytes key, bool backward)
{
    bool is_first = run->steps++ == 0;

    if (is_first) run->expiry = 0;
    if (is_first || backward) TRY(set_bound(allocator, &run->lower, key, false));
    if (is_first || !backward) TRY(set_bound(allocator, &run->upper, key, true));
    return SDB_OK;
}

sdb_status sdb__dead_run_jump(struct dead_run *run, const sdb_allocator *allocator,
                              const struct gap *gap, bool backward)
{
    if (gap->expiry > run->expiry) run->expiry = gap->expiry;
    return backward ? set_bound(allocator, &run->lower, gap->lower, false)
                    : set_bound(allocator, &run->upper, gap->upper, false);
}

void sdb__dead_run_done(struct dead_run *run, const sdb_allocator *allocator)
{
    sdb__buffer_done(allocator, &run->lower);
    sdb__buffer_done(allocator, &run->upper);
}
