/* SPDX-License-Identifier: Apache-2.0 */
/* event_store.c: transactions, keys and records in the keyspace of events. */
#include "services/messaging/events/store/event_store.h"

#include "engine/base/record_version.h"
#include "engine/text/json.h"
#include "engine/text/utf8.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_state.h"
#include "index/model/commit_signal.h"
#include "index/model/model_transact.h"

enum { RECORD_FORMAT = 1, RECORD_TEXTS = 4, RECORD_HEAD_MAX = 21, NUMBER_BYTES = 8 };

/* ---- transactions ------------------------------------------------------------------------- */

sdb_status sdb__events_open(sdb_txn *txn, struct event_store *out_store)
{
    sdb_status status;

    *out_store = (struct event_store){txn->db, txn, NULL, sdb__db_allocator(txn->db)};
    status = sdb_keyspace_open(txn->db, EVENTS_KEYSPACE, SDB_KEYSPACE_MUST_EXIST,
                               &out_store->keyspace);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb__events_open_for_write(sdb_txn *txn, struct event_store *out_store)
{
    if (!(txn->flags & SDB_TXN_WRITE))
        return FAIL(SDB_READONLY, "changing the event store needs a read-write transaction");
    TRY(sdb__events_open(txn, out_store));
    TRY(sdb__signal_on_commit(txn, EVENTS_KEYSPACE));
    if (out_store->keyspace) return SDB_OK;
    return sdb_keyspace_open(txn->db, EVENTS_KEYSPACE, 0, &out_store->keyspace);
}

struct store_call {
    const sdb_db *db;
    sdb_status (*open)(sdb_txn *txn, struct event_store *out_store);
    event_store_fn *fn;
    void *context;
};

static sdb_status call_with_store(sdb_txn *txn, void *context)
{
    const struct store_call *call = context;
    struct event_store store;

    if (txn->db != call->db) return FAIL(SDB_INVALID, "the transaction is of another database");
    TRY(call->open(txn, &store));
    return call->fn(&store, call->context);
}

sdb_status sdb__events_reading(sdb_db *db, sdb_txn *txn, event_store_fn *fn, void *context)
{
    return model_transact(db, txn, SDB_TXN_READ, call_with_store,
                          &(struct store_call){db, sdb__events_open, fn, context});
}

sdb_status sdb__events_writing(sdb_db *db, sdb_txn *txn, event_store_fn *fn, void *context)
{
    return model_transact(db, txn, SDB_TXN_WRITE, call_with_store,
                          &(struct store_call){db, sdb__events_open_for_write, fn, context});
}

/* ---- checks ------------------------------------------------------------------------------- */

sdb_status sdb__events_check_name(const char *what, const char *name)
{
    size_t size = 0;

    while (name && size < SDB_EVENTS_NAME_MAX && (uint8_t)name[size] >= ' ' && name[size] != 0x7f)
        size++;
    if (size && !name[size] && utf8_is_valid(name, size)) return SDB_OK;
    return FAIL(SDB_INVALID, "%s must have 1 to %d bytes of UTF-8, without control characters",
                what, SDB_EVENTS_NAME_MAX);
}

sdb_status sdb__events_check_json(const char *what, const char *json)
{
    const size_t size = json ? strnlen(json, SDB_EVENTS_JSON_MAX + 1) : 0;
    struct json value;

    if (size > SDB_EVENTS_JSON_MAX)
        return FAIL(SDB_LIMIT, "%s may have at most %d bytes", what, SDB_EVENTS_JSON_MAX);
    if (size && utf8_is_valid(json, size) && sdb__json_whole((const uint8_t *)json, size, &value))
        return SDB_OK;
    return FAIL(SDB_INVALID, "%s must be valid JSON in UTF-8", what);
}

static sdb_status fail_damaged(void)
{
    return FAIL(SDB_CORRUPT, "a record in " EVENTS_KEYSPACE " is missing or damaged");
}

/* ---- keys --------------------------------------------------------------------------------- */

sdb_slice sdb__events_key(struct event_key *key, enum event_table table, const char *name,
                          uint64_t number)
{
    const size_t size = strnlen(name, SDB_EVENTS_NAME_MAX);

    key->bytes[0] = (uint8_t)table;
    memcpy(key->bytes + 1, name, size);
    key->bytes[size + 1] = 0;
    put_u64(key->bytes + size + 2, __builtin_bswap64(number));
    return (sdb_slice){key->bytes, size + 2 + NUMBER_BYTES};
}

sdb_status sdb__events_last(const struct event_store *store, enum event_table table,
                            const char *name, uint64_t max, uint64_t *out_number)
{
    struct event_key key;
    const sdb_slice bound = sdb__events_key(&key, table, name, max);
    const sdb_range range = {.prefix = {key.bytes, bound.size - NUMBER_BYTES}};
    sdb_cursor *cursor;
    sdb_slice found;
    sdb_status status;

    *out_number = 0;
    if (!store->keyspace) return SDB_OK;
    TRY(sdb_cursor_open(store->txn, store->keyspace, &range, &cursor));
    status = sdb_cursor_seek_back(cursor, bound, &found, NULL);
    if (status == SDB_OK && found.size != bound.size) status = fail_damaged();
    else if (status == SDB_OK)
        *out_number = __builtin_bswap64(get_u64((const char *)found.data + range.prefix.size));
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__events_next_name(const struct event_store *store, enum event_table table,
                                 char name[SDB_EVENTS_NAME_MAX + 1])
{
    struct event_key key;
    sdb_slice found, bound = sdb__events_key(&key, table, name, 0);
    const sdb_range range = {.prefix = {key.bytes, 1}};
    sdb_cursor *cursor;
    sdb_status status;

    if (!store->keyspace) return SDB_END;
    bound.size -= NUMBER_BYTES;
    key.bytes[bound.size - 1] = 1; /* just above all keys with this name */
    TRY(sdb_cursor_open(store->txn, store->keyspace, &range, &cursor));
    status = sdb_cursor_seek(cursor, bound, &found, NULL);
    if (status == SDB_OK) {
        const char *text = (const char *)found.data + 1;
        const size_t size = strnlen(text, found.size - 1);

        if (size > SDB_EVENTS_NAME_MAX || found.size != size + 2 + NUMBER_BYTES)
            status = fail_damaged();
        else
            memcpy(name, text, size + 1);
    }
    sdb_cursor_close(cursor);
    return status;
}

/* ---- records ------------------------------------------------------------------------------ */

sdb_status sdb__events_decode(sdb_slice value, struct event_record *out_record)
{
    const uint8_t *at = value.data, *end = value.size ? at + value.size : at;

    *out_record = (struct event_record){.texts = {"", "", "", ""}};
    TRY(record_check_version(at, value.size, RECORD_FORMAT, "a record in " EVENTS_KEYSPACE));
    if (at == end || *at != RECORD_FORMAT) return fail_damaged();
    at++;
    for (size_t i = 0; i < 2; i++) {
        const size_t size = sdb__varint_get(at, end, &out_record->numbers[i]);

        if (!size) return fail_damaged();
        at += size;
    }
    for (size_t i = 0; i < RECORD_TEXTS && at < end && !end[-1]; i++) {
        out_record->texts[i] = (const char *)at;
        at += strlen(out_record->texts[i]) + 1;
    }
    return at == end ? SDB_OK : fail_damaged();
}

sdb_status sdb__events_get(const struct event_store *store, sdb_slice key, struct arena *arena,
                           struct event_record *out_record)
{
    sdb_slice value;

    if (!store->keyspace) return SDB_NOTFOUND;
    TRY(sdb_get(store->txn, store->keyspace, key, &value));
    if (arena && value.size) {
        void *copy = sdb__arena_alloc(arena, value.size);

        if (!copy) return SDB_NOMEM;
        value.data = memcpy(copy, value.data, value.size);
    }
    return sdb__events_decode(value, out_record);
}

sdb_status sdb__events_get_existing(const struct event_store *store, sdb_slice key,
                                    struct arena *arena, struct event_record *out_record)
{
    const sdb_status status = sdb__events_get(store, key, arena, out_record);

    return status == SDB_NOTFOUND ? fail_damaged() : status;
}

sdb_status sdb__events_put(const struct event_store *store, sdb_slice key,
                           const struct event_record *record)
{
    size_t count = 0, size = RECORD_HEAD_MAX;
    uint8_t small[1024], *value, *at;
    sdb_status status;

    while (count < RECORD_TEXTS && record->texts[count]) size += strlen(record->texts[count++]) + 1;
    at = value = size <= sizeof small ? small : sdb__mem_alloc(store->allocator, size);
    if (!value) return SDB_NOMEM;
    *at++ = RECORD_FORMAT;
    at += sdb__varint_put(at, record->numbers[0]);
    at += sdb__varint_put(at, record->numbers[1]);
    for (size_t i = 0; i < count; i++) at = (uint8_t *)stpcpy((char *)at, record->texts[i]) + 1;
    status = sdb_put(store->txn, store->keyspace, key, (sdb_slice){value, (size_t)(at - value)});
    if (value != small) sdb__mem_free(store->allocator, value);
    return status;
}
