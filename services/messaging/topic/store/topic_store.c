/* SPDX-License-Identifier: Apache-2.0 */
/* topic_store.c: transactions, keys, records and scans in the keyspace of topics. */
#include "services/messaging/topic/store/topic_store.h"

#include "engine/base/ascii.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "index/kv/core/txn_expiry.h"
#include "index/kv/read/keyspace_lookup.h"
#include "index/model/model_transact.h"

sdb_status sdb__topic_store_open(sdb_db *db, sdb_txn *txn, struct topic_store *out_store)
{
    static const struct model_type type = {.name = "topic log"};
    struct model *model;
    sdb_status status;

    *out_store = (struct topic_store){txn, NULL, db->allocator, 0, 0};
    status = sdb__keyspace_lookup(db, TOPIC_KEYSPACE, &out_store->keyspace);
    if (status != SDB_OK) return topic_errors_only(status);
    out_store->now_ms = sdb__expiry_start_ms(&db->expiry);
    out_store->expiry_now_ms = txn ? sdb__txn_lease_ms(txn) : sdb__expiry_now_ms(&db->expiry);
    TRY(sdb__model_open(out_store->keyspace, &type, &model));
    sdb__model_expect_runs(model);
    return SDB_OK;
}

struct store_call {
    sdb_db *db;
    topic_store_fn *fn;
    void *context;
};

static sdb_status run_store_call(sdb_txn *txn, void *context)
{
    const struct store_call *call = context;
    struct topic_store store;

    TRY(sdb__topic_store_open(call->db, txn, &store));
    return call->fn(&store, call->context);
}

sdb_status sdb__topic_transact(sdb_db *db, sdb_txn *txn, unsigned flags, topic_store_fn *fn,
                               void *context)
{
    struct store_call call = {db, fn, context};

    return model_transact(db, txn, flags, run_store_call, &call);
}

sdb_status sdb__topic_check_name(const char *kind, const char *name)
{
    size_t size = 0;

    while (name && name[size] && (ascii_is_alnum(name[size]) || strchr("_-.:", name[size]))) size++;
    if (size && size <= SDB_TOPIC_NAME_MAX && !name[size] && *name != '.') return SDB_OK;
    return FAIL(SDB_INVALID, "a %s name must have 1 to %d letters, digits or any of \"_-.:\", and "
                "must not start with a dot", kind, SDB_TOPIC_NAME_MAX);
}

/* ---- keys --------------------------------------------------------------------------------- */

sdb_slice sdb__topic_key_add(struct topic_key *key, sdb_slice part)
{
    if (part.size > sizeof key->bytes - key->size) part.size = sizeof key->bytes - key->size;
    if (part.size) memcpy(key->bytes + key->size, part.data, part.size);
    key->size += part.size;
    return (sdb_slice){key->bytes, key->size};
}

sdb_slice sdb__topic_key_add_number(struct topic_key *key, uint64_t number)
{
    put_u64(key->bytes + key->size, __builtin_bswap64(number));
    key->size += sizeof number;
    return (sdb_slice){key->bytes, key->size};
}

sdb_slice sdb__topic_name_key(struct topic_key *key, const char *space, sdb_slice name)
{
    key->bytes[0] = TOPIC_NAMES;
    key->size = 1;
    (void)sdb__topic_key_add(key, (sdb_slice){space, strlen(space) + 1});
    return sdb__topic_key_add(key, name);
}

sdb_slice sdb__topic_key(struct topic_key *key, uint64_t topic_id, enum topic_section section)
{
    key->bytes[0] = TOPIC_DATA;
    key->size = 1 + sdb__varint_put(key->bytes + 1, topic_id);
    key->bytes[key->size++] = (uint8_t)section;
    return (sdb_slice){key->bytes, key->size};
}

sdb_slice sdb__topic_log_key(struct topic_key *key, const struct topic_log *log,
                             enum topic_section section)
{
    (void)sdb__topic_key(key, log->topic.id, section);
    key->bytes[key->size++] = (uint8_t)log->partition;
    return (sdb_slice){key->bytes, key->size};
}

/* ---- records ------------------------------------------------------------------------------ */

sdb_status sdb__topic_decode(sdb_slice *rest, void *out_record, size_t size)
{
    for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
        uint64_t number;

        if (!topic_next_number(rest, &number)) return topic_fail_damaged();
        memcpy((uint8_t *)out_record + at, &number, sizeof number);
    }
    return SDB_OK;
}

size_t sdb__topic_encode(uint8_t *to, const void *record, size_t size)
{
    size_t used = 0;

    for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
        uint64_t number;

        memcpy(&number, (const uint8_t *)record + at, sizeof number);
        used += sdb__varint_put(to + used, number);
    }
    return used;
}

sdb_status sdb__topic_get(struct topic_store *store, sdb_slice key, void *out_record, size_t size)
{
    sdb_slice value;

    memset(out_record, 0, size);
    if (!store->keyspace) return SDB_NOTFOUND;
    TRY(sdb_get(store->txn, store->keyspace, key, &value));
    return sdb__topic_decode(&value, out_record, size);
}

sdb_status sdb__topic_put(struct topic_store *store, sdb_slice key, const void *record, size_t size)
{
    uint8_t value[TOPIC_RECORD_NUMBERS * VARINT_MAX];

    return sdb_put(store->txn, store->keyspace, key,
                   (sdb_slice){value, sdb__topic_encode(value, record, size)});
}

sdb_status sdb__topic_delete_known(const struct topic_store *store, sdb_slice key)
{
    return sdb__del_known(store->txn, store->keyspace, key);
}

sdb_status sdb__topic_scan(struct topic_store *store, sdb_slice prefix, sdb_slice from,
                           topic_scan_fn *fn, void *context)
{
    const sdb_range range = {prefix, from.size ? &from : NULL, NULL};
    sdb_status moved = SDB_OK, status = SDB_OK;
    sdb_slice key, value;
    sdb_cursor *cursor;

    if (!store->keyspace) return SDB_OK;
    TRY(sdb_cursor_open(store->txn, store->keyspace, &range, &cursor));
    while (status == SDB_OK && (moved = sdb_cursor_next(cursor, &key, &value)) == SDB_OK) {
        struct topic_key rest;

        rest.size = 0;
        key = (sdb_slice){(const uint8_t *)key.data + prefix.size, key.size - prefix.size};
        status = fn(context, sdb__topic_key_add(&rest, key), value);
    }
    sdb_cursor_close(cursor);
    return moved < SDB_OK ? moved : status;
}
