/* SPDX-License-Identifier: Apache-2.0 */
/* notify_store.c: transactions, keys and scans. A value is a version byte followed by JSON. */
#include "services/messaging/notify/store/notify_store.h"

#include "engine/base/record_version.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/model/data_kind.h"
#include "index/model/model_transact.h"

enum { RECORD_VERSION = 1 };

struct notify_call {
    sdb_db *db;
    notify_store_fn *fn;
    void *context;
};

static sdb_status close_pool(struct notify_pool *pool, sdb_status status)
{
    sdb__arena_done(&pool->arena);
    return pool->failed ? FAIL(SDB_NOMEM, "out of memory") : status;
}

static sdb_status run_with_pool(sdb_txn *txn, void *context)
{
    const struct notify_call *call = context;
    struct notify_pool pool = {.arena.allocator = call->db->allocator};
    struct notify_store store = {call->db, txn, NULL, &pool, sdb__db_now_ms(call->db)};
    const sdb_status status =
        sdb_keyspace_open(call->db, NOTIFY_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &store.keyspace);

    return status < SDB_OK ? status : close_pool(&pool, call->fn(&store, call->context));
}

sdb_status sdb__notify_transact(sdb_db *db, sdb_txn *txn, unsigned flags, notify_store_fn *fn,
                                void *context)
{
    struct notify_call call = {db, fn, context};

    return model_transact(db, txn, flags, run_with_pool, &call);
}

sdb_slice sdb__notify_key(struct notify_store *store, enum notify_table table, const char *name)
{
    return notify_slice(sdb__notify_format(store->pool, "%c%s", (int)table, name));
}

static sdb_status decode_record(sdb_slice value, struct json *out_record)
{
    TRY(record_check_version(value.data, value.size, RECORD_VERSION,
                             "a record in " NOTIFY_KEYSPACE));
    if (kind_tag(value) == RECORD_VERSION) {
        *out_record = sdb__notify_parse((sdb_slice){(const char *)value.data + 1, value.size - 1});
        if (out_record->from) return SDB_OK;
    }
    return FAIL(SDB_CORRUPT, "a record in " NOTIFY_KEYSPACE " is damaged");
}

sdb_status sdb__notify_find(struct notify_store *store, enum notify_table table, const char *name,
                            struct json *out_record)
{
    sdb_slice value;
    sdb_status status;
    const char *copy;

    *out_record = (struct json){0};
    if (!store->keyspace) return SDB_OK;
    status = sdb_get(store->txn, store->keyspace, sdb__notify_key(store, table, name), &value);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    copy = sdb__notify_copy(store->pool, value.data, value.size);
    return decode_record((sdb_slice){copy, value.size}, out_record);
}

enum notify_table sdb__notify_table(sdb_notify_kind kind)
{
    static const enum notify_table tables[] = {NOTIFY_PROVIDERS, NOTIFY_TEMPLATES, NOTIFY_USERS,
                                               NOTIFY_MESSAGES};

    return tables[kind];
}

sdb_status sdb__notify_load(struct notify_store *store, sdb_notify_kind kind, const char *name,
                            struct json *out_record)
{
    static const char *const nouns[] = {"provider", "template", "user", "message"};

    if ((unsigned)kind > SDB_NOTIFY_MESSAGE) return FAIL(SDB_INVALID, "unknown kind of record");
    TRY(sdb__notify_check_line(nouns[kind], name));
    TRY(sdb__notify_find(store, sdb__notify_table(kind), name, out_record));
    return out_record->from ? SDB_OK : FAIL(SDB_NOTFOUND, "no such %s: %s", nouns[kind], name);
}

sdb_status sdb__notify_save(struct notify_store *store, enum notify_table table, const char *name,
                            const char *json, uint64_t expiry_ms)
{
    const sdb_slice key = sdb__notify_key(store, table, name);
    sdb_status status;

    if (json) {
        json = sdb__notify_format(store->pool, "%c%s", RECORD_VERSION, json);
        return sdb_put_expiring(store->txn, store->keyspace, key, notify_slice(json), expiry_ms);
    }
    status = sdb_del(store->txn, store->keyspace, key);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb__notify_scan(struct notify_store *store, struct notify_scan scan,
                            sdb_status (*fn)(struct notify_store *, void *, const char *name),
                            void *context)
{
    sdb_range range = {.prefix = sdb__notify_key(store, scan.table, scan.prefix)};
    sdb_slice bound = sdb__notify_key(store, scan.table, scan.after ? scan.after : ""), key;
    sdb_status status = SDB_OK;
    sdb_cursor *cursor;

    if (!store->keyspace || store->pool->failed) return SDB_OK;
    bound.size += !scan.is_reverse; /* with its NUL, it is the next possible key */
    if (scan.after) *(scan.is_reverse ? &range.upper : &range.lower) = &bound;
    TRY(sdb_cursor_open(store->txn, store->keyspace, &range, &cursor));
    while (status == SDB_OK) {
        struct notify_pool pool = {.arena.allocator = store->db->allocator};
        struct notify_store inner = *store;
        const char *name, *separator;

        status = (scan.is_reverse ? sdb_cursor_prev : sdb_cursor_next)(cursor, &key, NULL);
        if (status != SDB_OK) break;
        inner.pool = &pool;
        name = sdb__notify_copy(&pool, (const char *)key.data + 1, key.size - 1);
        separator = strrchr(name, '\n');
        if (!pool.failed) status = fn(&inner, context, separator ? separator + 1 : name);
        status = close_pool(&pool, status);
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status check_notify_record(struct kind_scope *scope, sdb_slice key, sdb_slice value)
{
    struct json record;

    (void)scope;
    return kind_tag(key) == NOTIFY_LIMITS ? SDB_OK : decode_record(value, &record);
}

const struct data_kind sdb__kind_notifications = {
    KIND_FACTS("notifications"), .keyspaces = KIND_NAMES(NOTIFY_KEYSPACE),
    .check = check_notify_record};
