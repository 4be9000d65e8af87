/* SPDX-License-Identifier: Apache-2.0 */
/*
 * guest_read.c: a guest's point reads and scans of committed data.
 *
 * A scan fetches a few entries after a seek, and four times as many each time it runs out. The
 * owner keeps no position: each request names the key to continue from. Values are left out once a
 * whole batch has gone by without the cursor asking for one.
 */
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/range.h"
#include "index/kv/read/read.h"
#include "index/kv/share/share_guest.h"

enum { FIRST_BATCH = 4, BATCH_GROWTH = 4 };

struct remote_scan {
    struct buffer batch; /* a reply */
    struct wire_in rest; /* its entries that are still to come */
    struct bytes value;  /* of the current entry */
    struct buffer spare; /* for a value that the cursor has no buffer for */
    unsigned batch_size;
    bool is_backward, is_last_batch, has_values, wants_values;
};

/* ---- point reads -------------------------------------------------------------------------- */

/* Leaves the value in the reply. The call must be ended in any case. */
static sdb_status get(struct call *call, const sdb_keyspace *keyspace, struct bytes key,
                      bool wants_value, uint64_t *out_expiry, struct bytes *out_value)
{
    sdb__wire_put(call->out, keyspace->tree.id);
    sdb__wire_put_bytes(call->out, key);
    sdb__wire_put(call->out, wants_value);
    TRY(sdb__call_run(call));
    *out_expiry = sdb__wire_get(&call->in, UINT64_MAX);
    *out_value = sdb__wire_get_bytes(&call->in, SDB_VALUE_MAX);
    return SDB_OK;
}

static bool read_from_cache(const sdb_txn *txn, const sdb_keyspace *keyspace, struct bytes key,
                            struct buffer *value)
{
    const struct cache_key k = {keyspace->tree.id, key, txn->snapshot.commit};
    const struct ticket *ticket = txn->remote.ticket;

    return ticket && ticket->cache && !txn->db->dead &&
           sdb__read_cache_get(ticket->cache, &k, txn->db->allocator, value);
}

sdb_status sdb__guest_read(sdb_keyspace *keyspace, struct bytes key,
                           const struct snapshot *snapshot, struct buffer *value,
                           uint64_t *out_expiry)
{
    struct bytes found;
    struct call call;
    uint64_t expiry;
    sdb_status status;

    if (key.size > SDB_KEY_MAX || (snapshot && !snapshot->is_remote)) return SDB_NOTFOUND;
    if (snapshot && read_from_cache(txn_of_snapshot(snapshot), keyspace, key, value)) {
        if (out_expiry) *out_expiry = 0;
        return SDB_OK;
    }
    TRY(sdb__call_begin(keyspace->db, txn_of_snapshot(snapshot), REQUEST_GET, &call));
    status = get(&call, keyspace, key, value != NULL, &expiry, &found);
    if (status == SDB_OK && value) {
        value->size = 0;
        status = sdb__buffer_append(keyspace->db->allocator, value, found.data, found.size);
    }
    if (status == SDB_OK && out_expiry) *out_expiry = expiry;
    return sdb__call_end(&call, status);
}

/* Leaves the bytes in the reply. The call must be ended in any case. */
static sdb_status request_part(struct call *call, const sdb_keyspace *keyspace, struct bytes key,
                               uint64_t offset, size_t size, struct large_value *out_value,
                               struct bytes *out_part)
{
    sdb__wire_put(call->out, keyspace->tree.id);
    sdb__wire_put_bytes(call->out, key);
    sdb__wire_put(call->out, offset);
    sdb__wire_put(call->out, size);
    TRY(sdb__call_run(call));
    out_value->size = sdb__wire_get(&call->in, UINT64_MAX);
    out_value->checksum = sdb__wire_get(&call->in, UINT64_MAX);
    *out_part = sdb__wire_get_bytes(&call->in, SDB_VALUE_MAX);
    return SDB_OK;
}

sdb_status sdb__guest_read_unless_large(sdb_keyspace *keyspace, struct bytes key,
                                        const struct snapshot *snapshot, struct buffer *value,
                                        uint64_t *out_expiry)
{
    struct large_value large;
    struct bytes found;
    struct call call;
    sdb_status status;

    *out_expiry = 0;
    if (!snapshot->is_remote) return SDB_NOTFOUND;
    if (read_from_cache(txn_of_snapshot(snapshot), keyspace, key, value)) return SDB_OK;
    TRY(sdb__call_begin(keyspace->db, txn_of_snapshot(snapshot), REQUEST_PART, &call));
    status = request_part(&call, keyspace, key, LARGE_VALUE_MIN, 0, &large, &found);
    if (status == SDB_OK) status = sdb__buffer_set(keyspace->db->allocator, value, found);
    if (status == SDB_OK && !large.size) *out_expiry = large.checksum;
    return sdb__call_end(&call, status);
}

sdb_status sdb__guest_read_part(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                                uint64_t offset, size_t size, sdb_slice *out_part,
                                struct large_value *out_value)
{
    struct bytes part;
    struct call call;
    sdb_status status;

    if (!txn->snapshot.is_remote) return SDB_NOTFOUND;
    TRY(sdb__call_begin(keyspace->db, txn, REQUEST_PART, &call));
    status = request_part(&call, keyspace, bytes_of(key), offset, size, out_value, &part);
    if (status == SDB_OK) {
        value_unpin(txn->db->allocator, &txn->value.pinned);
        status = sdb__buffer_set(txn->db->allocator, &txn->value.copy, part);
        *out_part = slice_of(view(&txn->value.copy));
    }
    return sdb__call_end(&call, status);
}

sdb_status sdb__guest_get_copy(sdb_keyspace *keyspace, struct bytes key, void *buffer,
                               size_t capacity, size_t *out_size)
{
    struct bytes found;
    struct call call;
    uint64_t expiry;
    sdb_status status;

    TRY(sdb__call_begin(keyspace->db, NULL, REQUEST_GET, &call));
    status = get(&call, keyspace, key, true, &expiry, &found);
    if (status == SDB_OK) {
        *out_size = found.size;
        if (found.size > capacity)
            status = FAIL(SDB_LIMIT, "the value has %zu bytes, but the buffer holds only %zu",
                          found.size, capacity);
        else if (found.size)
            memcpy(buffer, found.data, found.size);
    }
    status = sdb__call_end(&call, status);
    if (status != SDB_NOTFOUND) return status;
    TRY(sdb__guest_catch_up(keyspace->db, call.catalog_version));
    TRY(sdb__keyspace_alive(keyspace)); /* for its message */
    return SDB_NOTFOUND;
}

sdb_status sdb__guest_count(sdb_keyspace *keyspace, const sdb_range *range, bool counts_bytes,
                            uint64_t *out_count)
{
    struct bounds bounds = {0};
    struct call call;
    sdb_status status;

    TRY(sdb__call_begin(keyspace->db, NULL, counts_bytes ? REQUEST_SIZE : REQUEST_COUNT, &call));
    status = sdb__bounds_set(&bounds, keyspace->db->allocator, range);
    sdb__wire_put(call.out, keyspace->tree.id);
    wire_put_bound(call.out, view(&bounds.lower));
    sdb__wire_put(call.out, bounds.has_upper);
    wire_put_bound(call.out, view(&bounds.upper));
    sdb__bounds_done(&bounds, keyspace->db->allocator);
    if (status == SDB_OK) status = sdb__call_run(&call);
    if (status == SDB_OK) *out_count = sdb__wire_get(&call.in, UINT64_MAX);
    return sdb__call_end(&call, status);
}

/* ---- scans -------------------------------------------------------------------------------- */

/* Takes over the reply's buffer, in exchange for the batch before. */
static sdb_status keep_batch(struct remote_scan *remote, struct call *call)
{
    const struct buffer reply = call->lane->reply.buffer;

    if (!wire_has_more(&call->in)) return sdb__wire_fail();
    call->lane->reply.buffer = remote->batch;
    remote->batch = reply;
    remote->rest = (struct wire_in){call->in.at, call->in.end - 1, false};
    remote->is_last_batch = *remote->rest.end;
    remote->has_values = remote->wants_values;
    call->in.at = call->in.end;
    return remote->is_last_batch || wire_has_more(&remote->rest) ? SDB_OK : sdb__wire_fail();
}

static sdb_status fetch(struct scan *scan, enum seek how, const struct bytes *key)
{
    struct remote_scan *remote = scan->remote;
    const bool has_limit = remote->is_backward ? scan->has_lower : scan->has_upper;
    const struct bytes none = {NULL, 0};
    struct call call;
    sdb_status status;

    remote->rest = (struct wire_in){0};
    remote->is_last_batch = false;
    TRY(sdb__call_begin(scan->keyspace->db, txn_of_snapshot(scan->snapshot), REQUEST_SCAN, &call));
    sdb__wire_put(call.out, scan->keyspace->tree.id);
    sdb__wire_put(call.out, how);
    sdb__wire_put(call.out, (key ? SCAN_HAS_KEY : 0u) | (has_limit ? SCAN_HAS_LIMIT : 0u) |
                                (scan->omits_large ? SCAN_OMITS_LARGE : 0u) |
                                (remote->wants_values ? SCAN_WITH_VALUES : 0u));
    sdb__wire_put(call.out, remote->batch_size);
    wire_put_bound(call.out, key ? *key : none);
    wire_put_bound(call.out, !has_limit ? none : remote->is_backward ? scan->lower : scan->upper);
    status = sdb__call_run(&call);
    if (status == SDB_OK) status = keep_batch(remote, &call);
    remote->wants_values = false;
    return sdb__call_end(&call, status);
}

static sdb_status take_entry(struct scan *scan)
{
    struct remote_scan *remote = scan->remote;
    struct buffer before;
    struct bytes key;

    if (!wire_has_more(&remote->rest)) return SDB_END;
    key = sdb__wire_get_bytes(&remote->rest, SDB_KEY_MAX);
    if (remote->has_values) remote->value = sdb__wire_get_bytes(&remote->rest, SDB_VALUE_MAX);
    if (remote->rest.is_bad) return sdb__wire_fail();
    TRY(sdb__buffer_set(scan->keyspace->db->allocator, &scan->previous, key));
    before = scan->key;
    scan->key = scan->previous;
    scan->previous = before;
    return SDB_OK;
}

sdb_status sdb__guest_seek(struct scan *scan, enum seek how, const struct bytes *key)
{
    if (!scan->snapshot->is_remote) return SDB_END; /* the keyspace is newer than its engine */
    if (!scan->remote) {
        scan->remote = sdb__mem_zalloc(scan->keyspace->db->allocator, 1, sizeof *scan->remote);
        if (!scan->remote) return SDB_NOMEM;
    }
    scan->leader = NULL;
    scan->remote->is_backward = how == SEEK_BEFORE;
    scan->remote->batch_size = FIRST_BATCH;
    scan->remote->wants_values = !scan->omits_values;
    TRY(fetch(scan, how, key));
    return take_entry(scan);
}

sdb_status sdb__guest_step(struct scan *scan)
{
    struct remote_scan *remote = scan->remote;
    const struct bytes key = view(&scan->key);

    if (!wire_has_more(&remote->rest) && !remote->is_last_batch) {
        if (remote->batch_size < SCAN_ENTRIES_MAX) remote->batch_size *= BATCH_GROWTH;
        TRY(fetch(scan, remote->is_backward ? SEEK_BEFORE : SEEK_AFTER, &key));
    }
    return take_entry(scan);
}

sdb_status sdb__guest_value(struct scan *scan, struct buffer *large, struct bytes *out_value)
{
    struct remote_scan *remote = scan->remote;

    *out_value = (struct bytes){NULL, 0};
    if (scan->omits_values) return SDB_OK;
    remote->wants_values = true;
    if (remote->has_values) {
        *out_value = remote->value;
        return SDB_OK;
    }
    remote->rest.at = remote->rest.end; /* the entries after this one come again, with values */
    remote->is_last_batch = false;
    if (scan->omits_large) return SDB_OK;
    if (!large) large = &remote->spare;
    TRY(sdb__guest_read(scan->keyspace, view(&scan->key), scan->snapshot, large, NULL));
    *out_value = view(large);
    return SDB_OK;
}

void sdb__guest_scan_done(struct scan *scan)
{
    const sdb_allocator *allocator = scan->leaf.allocator;

    sdb__buffer_done(allocator, &scan->remote->batch);
    sdb__buffer_done(allocator, &scan->remote->spare);
    sdb__mem_free(allocator, scan->remote);
    scan->remote = NULL;
}
