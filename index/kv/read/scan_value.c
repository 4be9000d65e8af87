/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan_value.c: the value of the entry that a scan stands at.
 *
 * The copied leaf names a large value by its extent's id, which may have been reused since. A
 * cached extent is therefore taken only if it was cached before the leaf was copied, and a mapped
 * one only if the leaf is unchanged. Any other large value is looked up again by its key.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/range.h"
#include "index/kv/core/sharing.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/read/read.h"
#include "index/kv/read/scan_step.h"

size_t sdb__scan_weight(const struct scan *scan)
{
    enum node_kind kind;

    if (scan_is_stacked(scan)) scan = sdb__lsm_scan_at(scan);
    if (scan->from_version) return scan->from_version->value.size;
    return node_payload(scan->leaf.node, scan->at, &kind).size;
}

/* Returns false for a large value. *out_value is then empty, or the payload of its cell. */
static inline bool get_inline(const struct scan *scan, struct bytes *out_value)
{
    enum node_kind kind;

    if (scan->from_version) {
        *out_value = scan->from_version->value;
        return scan->from_version->kind == VERSION_INLINE;
    }
    *out_value = node_payload(scan->leaf.node, scan->at, &kind);
    (void)node_take_expiry(&kind, out_value);
    return kind == NODE_INLINE;
}

bool sdb__scan_value_is_large(const struct scan *scan)
{
    struct bytes payload;

    assert(!scan->remote);
    if (scan_is_stacked(scan)) return sdb__scan_value_is_large(sdb__lsm_scan_at(scan));
    if (get_inline(scan, &payload)) return false;
    return (scan->from_version ? scan->from_version->extent.size
                               : get_u64(payload.data + sizeof(uint64_t))) >= LARGE_VALUE_MIN;
}

sdb_status sdb__scan_value(struct scan *scan, struct buffer *large, struct bytes *out_value)
{
    const struct scan_version *v;

    if (scan->remote) return sdb__guest_value(scan, large, out_value);
    if (scan_is_stacked(scan)) return sdb__scan_value(sdb__lsm_scan_at(scan), large, out_value);
    if (get_inline(scan, out_value)) return SDB_OK;
    *out_value = (struct bytes){NULL, 0};
    if (!large) return SDB_OK;
    v = scan->from_version;
    if (v) {
        TRY(sdb__buffer_reserve(scan->keyspace->db->allocator, large, (size_t)v->extent.size));
        TRY(sdb__pager_extent_read(scan->tree->pager, &v->extent, large->data));
        large->size = (size_t)v->extent.size;
    } else {
        TRY(sdb__read_committed(scan->keyspace, view(&scan->key), scan->snapshot, large));
    }
    *out_value = view(large);
    return SDB_OK;
}

sdb_status sdb__scan_pin_value(struct scan *scan, struct read_value *large, struct bytes *out_value)
{
    if (!scan->remote && scan_is_stacked(scan))
        return sdb__scan_pin_value(sdb__lsm_scan_at(scan), large, out_value);
    if (scan->remote || scan->from_version) return sdb__scan_value(scan, &large->copy, out_value);
    if (get_inline(scan, out_value)) return SDB_OK;
    sdb_db *db = scan->keyspace->db;
    struct value_pin *pin = &large->pinned;
    const uint64_t id = get_u64(out_value->data);

    if (scan->maps_values) pin->mapped = scan_pin_mapped(scan, *out_value);
    /* Without a prefetch, since many scans read little of each value. */
    if (!pin->mapped) pin->cached = sdb__extent_cache_find_range(db->pager, id, 0, SIZE_MAX);
    if (pin->cached && pin->cached->stamp > scan->extent_stamp && !MUTANT(reused_extent_scanned))
        value_unpin(db->allocator, pin);
    if (!value_is_pinned(pin))
        TRY(sdb__read_pinned(scan->keyspace, view(&scan->key), scan->snapshot, false, large, NULL));
    *out_value = read_value_bytes(db, large);
    return SDB_OK;
}
