/* SPDX-License-Identifier: Apache-2.0 */
/* saga_types.c: stores saga types, and their subscriptions to topics. */
#include "engine/base/status.h"
#include "index/model/model.h"
#include "services/messaging/saga/store/saga_store.h"

sdb_status sdb__saga_read_plan(struct saga_store *store, const char *type, struct buffer *copy,
                               struct saga_plan *out_plan)
{
    struct saga_key key;
    sdb_status status;

    *out_plan = (struct saga_plan){0};
    TRY(sdb__saga_check_name("a saga type", type));
    status = sdb__saga_read(store, sdb__saga_key(&key, SAGA_TYPES, type, NULL), SAGA_RECORD_PLAN,
                            copy, out_plan);
    return status == SDB_NOTFOUND ? FAIL(status, "the saga type %s is not defined", type) : status;
}

static sdb_status set_subscriptions(struct saga_store *store, const sdb_saga_type *type,
                                    bool is_subscribed)
{
    const char *const topics[] = {type->start_on, type->abort_on};
    static const char reactions[] = {SAGA_ON_START, SAGA_ON_ABORT};

    for (size_t i = 0; i < sizeof reactions; i++) {
        struct saga_key room;
        const sdb_slice key = sdb__saga_key(&room, SAGA_SUBSCRIPTIONS, topics[i], type->name);

        if (!*topics[i]) continue;
        TRY(is_subscribed ? sdb_put(store->txn, store->keyspace, key, (sdb_slice){&reactions[i], 1})
                          : sdb__saga_delete(store, key));
    }
    return SDB_OK;
}

static sdb_status remove_type(struct saga_store *store, void *context)
{
    const char *name = *(const char **)context;
    struct buffer copy = {0};
    struct saga_plan plan;
    struct saga_key key;
    sdb_status status = sdb__saga_read_plan(store, name, &copy, &plan);

    if (status == SDB_OK) status = set_subscriptions(store, &plan.type, false);
    sdb__buffer_done(store->allocator, &copy);
    TRY(status);
    return sdb__saga_delete(store, sdb__saga_key(&key, SAGA_TYPES, name, NULL));
}

static sdb_status store_type(struct saga_store *store, void *context)
{
    struct saga_plan *plan = context;
    struct saga_key key;
    const sdb_range types = {.prefix = sdb__saga_key(&key, SAGA_TYPES, "", NULL)};
    const sdb_status status = remove_type(store, &plan->type.name);
    uint64_t count = 0;

    if (status < SDB_OK) return status;
    if (status == SDB_NOTFOUND) TRY(sdb_count(store->txn, store->keyspace, &types, &count));
    if (count >= SDB_SAGA_TYPES_MAX)
        return FAIL(SDB_LIMIT, "a database may have at most %d saga types", SDB_SAGA_TYPES_MAX);
    /* Concurrent additions must conflict, because each has counted without the other. */
    if (status == SDB_NOTFOUND) TRY(sdb__model_lock_key(store->txn, store->keyspace, types.prefix));
    TRY(set_subscriptions(store, &plan->type, true));
    return sdb__saga_write(store, sdb__saga_key(&key, SAGA_TYPES, plan->type.name, NULL),
                           SAGA_RECORD_PLAN, plan, 0);
}

sdb_status sdb_saga_define(sdb_db *db, sdb_txn *txn, const sdb_saga_type *type)
{
    struct saga_plan plan;
    sdb_keyspace *keyspace;

    TRY(sdb__saga_plan_init(&plan, type));
    TRY(sdb_keyspace_open(db, SAGA_KEYSPACE, 0, &keyspace));
    return sdb__saga_transact(db, txn, SDB_TXN_WRITE, store_type, &plan);
}

sdb_status sdb_saga_undefine(sdb_db *db, sdb_txn *txn, const char *type)
{
    return sdb__saga_transact(db, txn, SDB_TXN_WRITE, remove_type, &type);
}
