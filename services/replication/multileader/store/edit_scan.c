/* SPDX-License-Identifier: Apache-2.0 */
/*
 * edit_scan.c: finds the keys that were edited since they were last versioned.
 *
 * The first phase follows the stamps. The second reads the keyspace beside its records, and finds
 * what leaves no stamp on a key: range deletes, expiry, bulk loads and writes by older releases.
 * Both read a snapshot of their own, so that only the edited keys can conflict with other writers.
 */
#include "engine/base/status.h"
#include "index/kv/core/edit_stamp.h"
#include "services/replication/multileader/store/synced_store.h"

enum { SCAN_BYTES = 256 << 20, BYTES_PER_KEY = 256 }; /* the budget of one request */

struct edit_scan {
    sdb_cursor *data, *state;
    struct varint_writer edited; /* keys */
    size_t edited_count, bytes;
    sdb_slice resume_key; /* if the budget is used up; borrowed from a cursor */
};

struct scanned_entry {
    sdb_slice key, value;
    bool exists;
};

static sdb_status advance(sdb_cursor *cursor, size_t tag_size, struct scanned_entry *entry)
{
    const sdb_status status = sdb_cursor_next(cursor, &entry->key, &entry->value);

    entry->exists = status == SDB_OK;
    if (entry->exists && tag_size) entry->key = slice_after(entry->key, tag_size);
    return status == SDB_END ? SDB_OK : status;
}

/* Returns SDB_END if this key is left for the next request. */
static sdb_status note_key(struct edit_scan *scan, sdb_slice key, size_t size, bool is_edited)
{
    const sdb_sibling none = {.is_deleted = true};

    if (is_edited) TRY(sdb__key_error(sdb__sibling_check(SDB_POLICY_UNSET, key, &none, 0), key));
    scan->resume_key = key;
    if (scan->edited_count == BATCH_KEYS || scan->bytes >= SCAN_BYTES) return SDB_END;
    scan->bytes += BYTES_PER_KEY + size;
    if (is_edited) sdb__varint_write_string(&scan->edited, key);
    scan->edited_count += is_edited;
    return scan->edited.status;
}

static sdb_status scan_stamps(struct synced_store *store, sdb_txn *txn, sdb_slice from,
                              struct edit_scan *scan)
{
    uint8_t prefix[STAMP_KEY_MAX];
    const sdb_slice lower = {prefix, sdb__stamp_prefix(from, prefix)};
    struct scanned_entry stamp;
    sdb_slice key = {NULL, 0};

    TRY(sdb_cursor_open(txn, store->state.keyspace, &(sdb_range){{prefix, 1}, &lower, NULL},
                        &scan->state));
    for (;;) {
        /* The previous key is the end of `edited`. */
        const size_t previous_at = scan->edited.bytes.size - key.size;

        TRY(advance(scan->state, 0, &stamp));
        if (!stamp.exists) return SDB_OK;
        if (stamp.key.size < STAMP_KEY_HEAD + sizeof(uint64_t)) return sdb__vstore_corrupt();
        key = slice_after(stamp.key, STAMP_KEY_HEAD);
        key.size -= sizeof(uint64_t);
        if (!scan->edited_count ||
            compare_slices(key, slice_after(written_bytes(&scan->edited), previous_at)) != 0)
            TRY(note_key(scan, key, 0, true));
    }
}

static sdb_status scan_data(struct synced_store *store, sdb_txn *txn, sdb_slice from,
                            struct edit_scan *scan)
{
    struct storage_key room;
    const sdb_slice lower = sdb__tagged_key(&room, TAG_SET, from);
    struct scanned_entry data, record;

    TRY(sdb_cursor_open(txn, store->data, &(sdb_range){.lower = &from}, &scan->data));
    TRY(sdb_cursor_open(txn, store->state.keyspace, &(sdb_range){{lower.data, 1}, &lower, NULL},
                        &scan->state));
    TRY(advance(scan->data, 0, &data));
    TRY(advance(scan->state, 1, &record));
    while (data.exists || record.exists) {
        const int order = data.exists && record.exists ? compare_slices(data.key, record.key)
                                                       : record.exists - data.exists;
        uint64_t recorded = CONTENT_ABSENT;

        if (order >= 0)
            recorded = sdb__varint_read(&(struct varint_reader){.rest = record.value}, UINT64_MAX);
        if (order > 0) {
            TRY(note_key(scan, record.key, 0, recorded != CONTENT_ABSENT));
        } else {
            TRY(note_key(scan, data.key, data.value.size, recorded != content_digest(data.value)));
            TRY(advance(scan->data, 0, &data));
        }
        if (order >= 0) TRY(advance(scan->state, 1, &record));
    }
    return SDB_OK;
}

static sdb_status version_key(struct version_store *store, sdb_slice key, void *context)
{
    struct version_set set;

    (void)context;
    return store->methods->load(store, key, &set);
}

sdb_status sdb__synced_scan(struct synced_store *store, struct varint_reader *in,
                            struct varint_writer *out)
{
    const uint64_t phase = sdb__varint_read(in, SCAN_DATA);
    const sdb_slice from = sdb__key_read(in);
    struct edit_scan scan = {.edited.allocator = out->allocator};
    struct varint_reader keys = {.failed = false};
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb__message_end(in));
    TRY(sdb_txn_begin(store->db, SDB_TXN_READ, &txn));
    status = (phase == SCAN_STAMPS ? scan_stamps : scan_data)(store, txn, from, &scan);
    sdb__varint_write(out, status == SDB_END ? phase : phase + 1);
    sdb__varint_write_string(out, status == SDB_END ? scan.resume_key : (sdb_slice){NULL, 0});
    sdb_cursor_close(scan.data);
    sdb_cursor_close(scan.state);
    sdb_txn_abort(txn);
    if (status == SDB_END) status = SDB_OK;
    for (keys.rest = written_bytes(&scan.edited); keys.rest.size && status == SDB_OK;)
        status = sdb__vstore_run(&store->base, version_key, sdb__key_read(&keys), NULL);
    sdb__buffer_done(out->allocator, &scan.edited.bytes);
    return status;
}
