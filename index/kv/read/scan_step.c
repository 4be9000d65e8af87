/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan_step.c: moves of a scan that stay within the cells which it has copied.
 *
 * Idea: most entries have nothing special about them: no version, no expiry, no extent, no layer.
 *   Those are stepped to, listed or counted without what scan.c looks after; at any other one these
 *   calls do nothing, and sdb__scan_next goes on.
 * Invariants: I1 nothing here allocates, reads a page or fails.
 * Costs: some dozens of instructions for a step, half of that for each entry of many.
 */
#include <assert.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "index/kv/read/read.h"
#include "index/kv/read/scan_step.h"

enum { PREFETCHED_VALUES = 16, PREFETCH_DISTANCE = 4 };

static inline bool has_key_room(const struct scan *scan, unsigned slot)
{
    const struct btree_leaf *leaf = &scan->leaf;

    return leaf->outer_size + leaf->prefix.size + node_suffix(leaf->node, slot).size + LEAF_SLACK <=
           scan->previous.capacity;
}

/* Is slot `slot`, which comes next, all that there is to say of its key? *out_value: its value. */
static inline bool is_plain(const struct scan *scan, bool before, unsigned slot,
                            struct bytes *out_value)
{
    const struct btree_leaf *leaf = &scan->leaf;
    enum node_kind kind;

    if (!scan_has_cell(scan, before, slot)) return false;
    *out_value = node_payload(leaf->node, slot, &kind);
    return kind == NODE_INLINE && has_key_room(scan, slot);
}

bool sdb__scan_can_step(const struct scan *scan, bool before)
{
    struct bytes value;

    return is_plain(scan, before, scan->slot - before, &value);
}

unsigned sdb__scan_look(const struct scan *scan, struct bytes *values, uint8_t (*keys)[SHORT_KEY],
                        unsigned most)
{
    const struct btree_leaf *leaf = &scan->leaf;
    const size_t outer = leaf->outer_size, prefix = node_prefix_size(leaf->node);
    const struct node node = leaf->node;
    uint8_t beginning[SHORT_KEY] = {0};
    uint64_t own; /* the bits of a key that are its suffix */
    unsigned count = 0;

    if (scan->version < scan->version_count || outer + prefix > SHORT_KEY ||
        scan->previous.capacity < SHORT_KEY + LEAF_SLACK)
        return 0;
    if (outer) memcpy(beginning, leaf->outer, outer);
    if (prefix) memcpy(beginning + outer, node_lower(leaf->node).data, prefix);
    own = outer + prefix < SHORT_KEY ? UINT64_MAX << 8 * (outer + prefix) : 0;
    for (unsigned slot = scan->slot; slot < leaf->to && count < most; slot++, count++) {
        struct bytes suffix = node_suffix(node, slot);
        enum node_kind kind;

        values[count] = node_payload(node, slot, &kind);
        if (kind != NODE_INLINE || outer + prefix + suffix.size != SHORT_KEY) break;
        /* what lies before a cell is of its page, too */
        put_u64(keys[count], get_u64(beginning) | (get_u64(suffix.data - outer - prefix) & own));
    }
    return count;
}

unsigned sdb__scan_list(const struct scan *scan, sdb_slice *keys, sdb_slice *values, unsigned most,
                        uint8_t *room, size_t room_size)
{
    const struct node node = scan->leaf.node;
    const struct bytes beginning = scan->leaf.prefix;
    const uint8_t *end = room + room_size;
    struct bytes value;
    unsigned count = 0;

    if (scan->leaf.layers) return 0;
    for (; count < most && is_plain(scan, false, scan->slot + count, &value); count++) {
        const struct bytes suffix = node_suffix(node, scan->slot + count);

        if (beginning.size + suffix.size + LEAF_SLACK > (size_t)(end - room)) break;
        keys[count] = (sdb_slice){room, beginning.size + suffix.size};
        values[count] = slice_of(value);
        room = scan_put_bytes(scan_put_bytes(room, beginning), suffix);
    }
    return count;
}

/* How many of the next `count` slots, whose cells are copied, have keys below `end`. */
static unsigned count_below(const struct scan *scan, unsigned count, struct bytes end)
{
    const struct node node = scan->leaf.node;
    const struct bytes prefix = {node_lower(node).data, node_prefix_size(node)};
    unsigned low = 0;

    if (scan->leaf.layers) return 0;
    if (!node_is_last(node) && compare_keys(node_upper(node), end) <= 0) return count;
    if (common_size(prefix, end) < prefix.size) return 0; /* it is before the whole leaf */
    if (prefix.size) end = (struct bytes){end.data + prefix.size, end.size - prefix.size};
    while (low < count) {
        unsigned middle = (low + count) / 2;

        if (compare_keys(node_suffix(node, scan->slot + middle), end) < 0)
            low = middle + 1;
        else
            count = middle;
    }
    return count;
}

unsigned sdb__scan_count(const struct scan *scan, unsigned most, const struct bytes *end)
{
    unsigned count = scan->slot < scan->leaf.to ? scan->leaf.to - scan->slot : 0;
    struct bytes value;

    if (count < most) most = count;
    if (most && scan->has_upper && !MUTANT(counted_beyond_the_range))
        most = count_below(scan, most, scan->upper);
    if (most && end) most = count_below(scan, most, *end);
    for (count = 0; count < most && is_plain(scan, false, scan->slot + count, &value);) count++;
    return count;
}

void sdb__scan_pass(struct scan *scan, unsigned count)
{
    struct bytes value;

    scan->slot += count - 1;
    if (!sdb__scan_step(scan, false, &value)) assert(0); /* as was seen before */
}

/* Makes the key of a slot the entry's; there is room for it. */
static inline void take_plain_key(struct scan *scan, const struct btree_leaf *leaf, unsigned slot)
{
    struct bytes beginning = leaf->prefix;
    struct bytes suffix = node_suffix(leaf->node, slot);
    uint8_t *end = scan->previous.data;

    if (leaf->outer_size) memcpy(end, leaf->outer, leaf->outer_size);
    end = scan_put_bytes(scan_put_bytes(end + leaf->outer_size, beginning), suffix);
    scan_take_key(scan, (size_t)(end - scan->previous.data));
}

/* A step of the one tree that has the next keys. */
static __attribute__((noinline)) bool follow(struct scan *scan, bool before,
                                             struct bytes *out_value)
{
    struct scan *leader = scan->leader;

    if (scan->previous.capacity < leader->previous.capacity) return false;
    if (scan_step_short(leader, before, out_value)) {
        (void)scan_put_bytes(scan->previous.data,
                             (struct bytes){leader->key.data, leader->key.size});
        scan_take_key(scan, leader->key.size);
        return true;
    }
    if (!sdb__scan_step(leader, before, out_value)) return false;
    take_plain_key(scan, &leader->leaf, leader->at);
    return true;
}

static inline void stand_at_plain(struct scan *scan, bool before, unsigned slot)
{
    take_plain_key(scan, &scan->leaf, slot);
    scan->from_version = NULL;
    scan->at = slot;
    scan->slot = before ? slot : slot + 1;
    scan_prefetch(scan);
}

bool sdb__scan_step(struct scan *scan, bool before, struct bytes *out_value)
{
    unsigned slot = scan->slot - before;
    struct bytes payload;

    if (scan->leader) return follow(scan, before, out_value);
    if (!is_plain(scan, before, slot, &payload)) return false;
    stand_at_plain(scan, before, slot);
    *out_value = payload;
    return true;
}

/*
 * Prefetches the values of the next cells. A pin's atomic operation waits for all earlier loads and
 * address translations, so these overlap only if they start together.
 */
static __attribute__((noinline)) void prefetch_mapped(const struct scan *scan, bool before)
{
    const struct btree_leaf *leaf = &scan->leaf;
    const unsigned left = before ? scan->slot - leaf->from : leaf->to - scan->slot;
    const unsigned end = PREFETCH_DISTANCE + PREFETCHED_VALUES;
    const struct mapped_slot *slots[PREFETCHED_VALUES];
    unsigned found = 0;

    for (unsigned i = PREFETCH_DISTANCE; i < end && i < left; i++) {
        enum node_kind kind;
        const struct bytes payload =
            node_payload(leaf->node, before ? scan->slot - 1 - i : scan->slot + i, &kind);

        if (kind != NODE_EXTENT) continue;
        slots[found] = mapped_slot_of(scan->tree->pager, get_u64(payload.data));
        __builtin_prefetch(slots[found]);
        found += slots[found] != NULL;
    }
    for (unsigned i = 0; i < found; i++) {
        const uint64_t state = atomic_load_explicit(&slots[i]->state, memory_order_relaxed);

        if (state) __builtin_prefetch(mapped_address(scan->tree->pager, state));
    }
}

struct mapped_slot *sdb__scan_step_mapped(struct scan *scan, bool before)
{
    const unsigned slot = scan->slot - before;
    enum node_kind kind;

    if (!scan_has_cell(scan, before, slot) || !has_key_room(scan, slot)) return NULL;
    const struct bytes payload = node_payload(scan->leaf.node, slot, &kind);
    struct mapped_slot *pin = kind == NODE_EXTENT ? scan_pin_mapped(scan, payload) : NULL;

    if (!pin) return NULL;
    stand_at_plain(scan, before, slot);
    if (slot % PREFETCHED_VALUES == 0) prefetch_mapped(scan, before);
    return pin;
}

uint64_t sdb__scan_value_expiry(const struct scan *scan)
{
    struct bytes payload;
    enum node_kind kind;

    if (scan->from_version) return scan->from_version->expiry;
    payload = node_payload(scan->leaf.node, scan->at, &kind);
    return node_take_expiry(&kind, &payload);
}
