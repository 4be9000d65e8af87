/* SPDX-License-Identifier: Apache-2.0 */
/* replica_store.c: see replica_store.h. */
#include "services/replication/replica/replica_store.h"

#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "services/replication/replica/replica_wire.h"

#define KEYSPACE "sdb/replicas"

enum { PROMOTION_HEAD = 17 };

static const sdb_slice promotion_key = {"p", 1};
static const sdb_range replica_keys = {.prefix = {"r", 1}};

sdb_status sdb__promotion_load(sdb_db *db, struct promotion *out_promotion)
{
    uint8_t value[PROMOTION_HEAD + SDB_REPLICA_URL_MAX];
    sdb_keyspace *keyspace;
    sdb_status status = sdb_keyspace_open(db, KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &keyspace);
    size_t size = 0;

    *out_promotion = (struct promotion){0};
    if (status == SDB_OK)
        status = sdb_get_copy(keyspace, promotion_key, value, sizeof value, &size);
    if (status == SDB_NOTFOUND) return SDB_OK;
    if (status == SDB_LIMIT || (status == SDB_OK && size < PROMOTION_HEAD))
        return FAIL(SDB_CORRUPT, "the record of the last promotion is corrupt");
    TRY(status);
    out_promotion->term = get_u64(value);
    out_promotion->sequence = get_u64(value + 8);
    out_promotion->is_fenced = value[16];
    memcpy(out_promotion->url, value + PROMOTION_HEAD, size - PROMOTION_HEAD);
    return SDB_OK;
}

/* Deletes the key if `value` is NULL. */
static sdb_status write_key(sdb_db *db, const sdb_range *cleared, sdb_slice key,
                            const sdb_slice *value)
{
    sdb_keyspace *keyspace;
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb_keyspace_open(db, KEYSPACE, 0, &keyspace));
    TRY(sdb_txn_begin(db, SDB_TXN_BATCH, &txn));
    sdb_txn_set_durability(txn, SDB_DURABILITY_FULL);
    status = cleared ? sdb_del_range(txn, keyspace, cleared) : SDB_OK;
    if (status == SDB_OK)
        status = value ? sdb_put(txn, keyspace, key, *value) : sdb_del(txn, keyspace, key);
    if (status == SDB_OK) return sdb_txn_commit(txn);
    sdb_txn_abort(txn);
    return status;
}

sdb_status sdb__promotion_store(sdb_db *db, const struct promotion *promotion, bool is_new)
{
    uint8_t value[PROMOTION_HEAD + SDB_REPLICA_URL_MAX];
    const size_t url_size = strlen(promotion->url);

    put_u64(value, promotion->term);
    put_u64(value + 8, promotion->sequence);
    value[16] = promotion->is_fenced;
    memcpy(value + PROMOTION_HEAD, promotion->url, url_size);
    return write_key(db, is_new ? &replica_keys : NULL, promotion_key,
                     &(sdb_slice){value, PROMOTION_HEAD + url_size});
}

static sdb_status write_name(sdb_db *db, const char *name, const sdb_slice *value)
{
    char key[SDB_REPLICA_NAME_MAX + 2];

    (void)snprintf(key, sizeof key, "r%s", name);
    return write_key(db, NULL, (sdb_slice){key, strlen(key)}, value);
}

sdb_status sdb__replica_register(sdb_db *db, const char *name, unsigned level)
{
    return write_name(db, name, &(sdb_slice){&(uint8_t){(uint8_t)level}, 1});
}

sdb_status sdb__replica_unregister(sdb_db *db, const char *name)
{
    return write_name(db, name, NULL);
}

sdb_status sdb__replicas_list(sdb_db *db,
                              sdb_status (*fn)(void *context, const char *name, unsigned level),
                              void *context)
{
    sdb_keyspace *keyspace;
    sdb_cursor *cursor = NULL;
    sdb_txn *txn = NULL;
    sdb_slice key, value;
    sdb_status status = sdb_keyspace_open(db, KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &keyspace);

    if (status == SDB_NOTFOUND) return SDB_OK;
    if (status == SDB_OK) status = sdb_txn_begin(db, SDB_TXN_READ, &txn);
    if (status == SDB_OK) status = sdb_cursor_open(txn, keyspace, &replica_keys, &cursor);
    while (status == SDB_OK && (status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK) {
        char name[SDB_REPLICA_NAME_MAX + 2];

        (void)snprintf(name, sizeof name, "%.*s", (int)key.size - 1, (const char *)key.data + 1);
        status = sdb__replica_name_is_valid(name)
                     ? fn(context, name, value.size ? *(const uint8_t *)value.data : 0)
                     : FAIL(SDB_CORRUPT, "a replica's stored name is corrupt");
    }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    return status == SDB_END ? SDB_OK : status;
}
