/* SPDX-License-Identifier: Apache-2.0 */
/* saga_store.c: transactions, keys, scans and records in the keyspace of sagas. */
#include "services/messaging/saga/store/saga_store.h"

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/model/data_kind.h"
#include "index/model/model_transact.h"

struct store_call {
    sdb_db *db;
    saga_store_fn *fn;
    void *context;
};

static sdb_status call_with_store(sdb_txn *txn, void *context)
{
    const struct store_call *call = context;
    struct saga_store store = {txn, NULL, call->db->allocator, sdb__db_now_ms(call->db)};
    const sdb_status status =
        sdb_keyspace_open(call->db, SAGA_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &store.keyspace);

    return status < SDB_OK ? status : call->fn(&store, call->context);
}

sdb_status sdb__saga_transact(sdb_db *db, sdb_txn *txn, unsigned flags, saga_store_fn *fn,
                              void *context)
{
    struct store_call call = {db, fn, context};

    return model_transact(db, txn, flags, call_with_store, &call);
}

/* ---- keys --------------------------------------------------------------------------------- */

sdb_slice sdb__saga_key_add(struct saga_key *key, sdb_slice bytes)
{
    const size_t room = sizeof key->bytes - 1 - key->size;
    const size_t size = bytes.size < room ? bytes.size : room;

    memcpy(key->bytes + key->size, bytes.data, size);
    key->size += size;
    key->bytes[key->size] = '\0';
    return saga_key_slice(key);
}

sdb_slice sdb__saga_key(struct saga_key *key, int table, const char *first, const char *second)
{
    key->bytes[0] = (char)table;
    key->size = 1;
    (void)sdb__saga_key_add(key, (sdb_slice){first, strlen(first)});
    if (!second) return saga_key_slice(key);
    (void)sdb__saga_key_add(key, (sdb_slice){"/", 1});
    return sdb__saga_key_add(key, (sdb_slice){second, strlen(second)});
}

sdb_slice sdb__saga_key_add_number(struct saga_key *key, uint64_t number)
{
    uint8_t bytes[sizeof number];

    put_u64(bytes, __builtin_bswap64(number));
    return sdb__saga_key_add(key, (sdb_slice){bytes, sizeof bytes});
}

static sdb_status fail_damaged_key(void)
{
    return FAIL(SDB_CORRUPT, "a key in " SAGA_KEYSPACE " is damaged");
}

sdb_status sdb__saga_key_number(sdb_slice bytes, uint64_t *out_number)
{
    if (bytes.size < sizeof *out_number) return fail_damaged_key();
    *out_number = __builtin_bswap64(get_u64(bytes.data));
    return SDB_OK;
}

/* ---- reading and writing ------------------------------------------------------------------ */

sdb_status sdb__saga_scan(struct saga_store *store, struct saga_scan scan, saga_scan_fn *fn,
                          void *context)
{
    const sdb_range range = {scan.prefix, scan.after.size ? &scan.after : NULL, NULL};
    sdb_status status = SDB_OK;
    sdb_cursor *cursor;

    if (!store->keyspace) return SDB_OK;
    TRY(sdb_cursor_open(store->txn, store->keyspace, &range, &cursor));
    while (status == SDB_OK) {
        const unsigned tracking = sdb__model_untracked_begin(store->txn);
        struct saga_key rest = {0};
        sdb_slice key, value;

        status = (scan.is_reverse ? sdb_cursor_prev : sdb_cursor_next)(cursor, &key, &value);
        sdb__model_untracked_end(store->txn, tracking);
        if (status == SDB_OK && key.size >= sizeof rest.bytes) status = fail_damaged_key();
        if (status != SDB_OK) break;
        if (range.lower && !compare_bytes(key.data, key.size, scan.after.data, scan.after.size))
            continue;
        key = (sdb_slice){(const char *)key.data + scan.prefix.size, key.size - scan.prefix.size};
        status = fn(store, context, sdb__saga_key_add(&rest, key), value);
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__saga_read(struct saga_store *store, sdb_slice key, enum saga_record kind,
                          struct buffer *copy, void *out_record)
{
    sdb_slice value;

    if (!store->keyspace) return SDB_NOTFOUND;
    TRY(sdb_get(store->txn, store->keyspace, key, &value));
    copy->size = 0;
    TRY(sdb__buffer_append(store->allocator, copy, value.data, value.size));
    const sdb_status status =
        sdb__saga_decode(kind, (sdb_slice){copy->data, copy->size}, out_record);

    if (status == SDB_OK) return SDB_OK;
    return sdb__status_add(status, "key %.*s", (int)key.size, (const char *)key.data);
}

sdb_status sdb__saga_write(struct saga_store *store, sdb_slice key, enum saga_record kind,
                           void *record, uint64_t expiry_ms)
{
    struct buffer value = {0};
    sdb_status status = sdb__saga_encode(kind, record, store->allocator, &value);

    if (status == SDB_OK)
        status = sdb_put_expiring(store->txn, store->keyspace, key,
                                  (sdb_slice){value.data, value.size}, expiry_ms);
    sdb__buffer_done(store->allocator, &value);
    return status;
}

sdb_status sdb__saga_delete(struct saga_store *store, sdb_slice key)
{
    const sdb_status status = sdb_del(store->txn, store->keyspace, key);

    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status check_saga_record(struct kind_scope *scope, sdb_slice key, sdb_slice value)
{
    (void)scope;
    switch (kind_tag(key)) {
    case SAGA_TYPES: return sdb__saga_decode(SAGA_RECORD_PLAN, value, &(struct saga_plan){0});
    case SAGA_SAGAS: return sdb__saga_decode(SAGA_RECORD_SAGA, value, &(struct saga){0});
    case SAGA_EVENTS:
    case SAGA_OUTBOX: return sdb__saga_decode(SAGA_RECORD_EVENT, value, &(sdb_saga_event){0});
    default: return SDB_OK;
    }
}

const struct data_kind sdb__kind_sagas = {
    KIND_FACTS("sagas"), .keyspaces = KIND_NAMES(SAGA_KEYSPACE),
    .catalog = {(const char[]){SAGA_TYPES}, 1}, .check = check_saga_record};
