/* SPDX-License-Identifier: Apache-2.0 */
/* scan_step.h: one step of a scan within its copied leaf, inline for the cursor's fast path. */
#ifndef SDB_INDEX_KV_READ_SCAN_STEP_H
#define SDB_INDEX_KV_READ_SCAN_STEP_H

#include "engine/base/mutant.h"
#include "engine/pager/mapped_read.h"
#include "index/kv/read/scan.h"

enum { SCAN_PREFETCH_STEP = 128 }; /* bytes of the next leaf for each entry of this one */

/* Copies a mostly short string, LEAF_SLACK bytes at least: both sides have that much room. */
static inline uint8_t *scan_put_bytes(uint8_t *to, struct bytes from)
{
    memcpy(to, from.data, LEAF_SLACK);
    if (__builtin_expect(from.size > LEAF_SLACK, 0))
        memcpy(to + LEAF_SLACK, from.data + LEAF_SLACK, from.size - LEAF_SLACK);
    return to + from.size;
}

/* Whether the next cell in that direction is copied, and no version comes before it. */
static inline bool scan_has_cell(const struct scan *scan, bool before, unsigned slot)
{
    return before ? scan->slot > scan->leaf.from && scan->version == 0
                  : slot < scan->leaf.to &&
                        (scan->version >= scan->version_count || MUTANT(step_passes_versions));
}

/* Prefetches a part of the next leaf, so that copying it later does not wait for memory. */
static inline void scan_prefetch(struct scan *scan)
{
    if (!scan->prefetch_left) return;
    scan->prefetch_left -= SCAN_PREFETCH_STEP;
    __builtin_prefetch(scan->prefetch + scan->prefetch_left);
    __builtin_prefetch(scan->prefetch + scan->prefetch_left + 64);
}

/* Pins the large value of a cell with this payload, if it is mapped and verified. Or NULL. */
static inline struct mapped_slot *scan_pin_mapped(const struct scan *scan, struct bytes payload)
{
    const struct pager *pager = scan->tree->pager;
    const struct optimistic *leaf = &scan->leaf.source;
    struct mapped_slot *pin =
        mapped_pin_extent(pager, get_u64(payload.data), get_u64(payload.data + sizeof(uint64_t)));

    if (pin && (leaf->id == PAGE_NONE || !sdb__optimistic_holds(pager, leaf)) &&
        !MUTANT(reused_mapped_extent_scanned))
        mapped_unpin(&pin);
    return pin;
}

/*
 * sdb__scan_step for a B+tree and a key whose prefix and suffix are short. Otherwise it returns
 * false and has done nothing. It calls no function.
 */
static inline __attribute__((always_inline)) bool scan_step_short(struct scan *scan, bool before,
                                                                  struct bytes *out_value)
{
    const unsigned slot = scan->slot - before;
    const struct node node = scan->leaf.node;
    uint8_t *const key = scan->previous.data;
    const size_t capacity = scan->previous.capacity;
    struct bytes prefix, suffix;
    enum node_kind kind;

    if (!scan_has_cell(scan, before, slot) || scan->leaf.outer_size) return false;
    prefix = scan->leaf.prefix;
    suffix = node_suffix(node, slot);
    *out_value = node_payload(node, slot, &kind);
    if (kind != NODE_INLINE || prefix.size > LEAF_SLACK || suffix.size > LEAF_SLACK ||
        capacity < prefix.size + suffix.size + LEAF_SLACK)
        return false;
    memcpy(key, prefix.data, LEAF_SLACK);
    memcpy(key + prefix.size, suffix.data, LEAF_SLACK);
    scan_take_key(scan, prefix.size + suffix.size);
    scan->from_version = NULL;
    scan->at = slot;
    scan->slot = before ? slot : slot + 1;
    scan_prefetch(scan);
    return true;
}

#endif
