/* SPDX-License-Identifier: Apache-2.0 */
/* mq_kind.c: work queues as a kind of data. */
#include "engine/base/status.h"
#include "index/model/data_kind.h"
#include "services/messaging/queue/store/mq.h"

static sdb_status list_queues(struct kind_scope *scope)
{
    char name[SDB_MQ_NAME_MAX + 1] = "";
    sdb_status status;

    while ((status = sdb__mq_next_name(scope->db, scope->txn, false, name)) == SDB_OK)
        TRY(kind_item_named(scope, name));
    return status;
}

/* The key of a message or an index entry ends with the message's id. */
static sdb_status check_queue_entry(struct mq *mq, void *context)
{
    const sdb_slice *key = context;
    const uint8_t *bytes = key->data, table = bytes[mq->name_size + 1];
    struct mq_record record;

    if (table == MQ_OPTIONS || table == MQ_DEDUPE) return SDB_OK;
    if (key->size < mq->name_size + 2 + sizeof record.id) return sdb__mq_fail_damaged(mq);
    return sdb__mq_load(mq, be64toh(get_u64(bytes + key->size - sizeof record.id)), &record);
}

static sdb_status check_queues(struct kind_scope *scope, sdb_slice key, sdb_slice value)
{
    sdb_status status;

    (void)value;
    if (kind_tag(key) == MQ_LAST_IDS || kind_tag(key) == MQ_PUSH_QUEUES) return SDB_OK;
    if (!key.size || !memchr(key.data, 0, key.size - 1))
        return FAIL(SDB_CORRUPT, "a key names no queue");
    status = sdb__mq_with(scope->db, scope->txn, key.data, MQ_ALLOW_OUTBOX, check_queue_entry,
                          &key);
    return status == SDB_NOTFOUND || status == SDB_INVALID ? SDB_CORRUPT : status;
}

static sdb_status restore_last_id(struct kind_scope *scope, sdb_slice key, sdb_slice value)
{
    if (kind_tag(key) != MQ_LAST_IDS) return SDB_OK;
    if (value.size != sizeof(uint64_t) || be64toh(get_u64(value.data)) > INT64_MAX)
        return FAIL(SDB_CORRUPT, "a message id in " MQ_KEYSPACE " is out of range");
    return sdb__mq_reserve_id(scope->keyspace, be64toh(get_u64(value.data)));
}

/* The outbox stays, because it holds the pending work of other kinds. */
static sdb_status drop_user_queue(struct kind_scope *scope, const char *name)
{
    return mq_is_outbox(name) ? SDB_OK : sdb_mq_drop(scope->db, scope->txn, name);
}

const struct data_kind sdb__kind_queues = {
    KIND_FACTS("queues"), .keyspaces = KIND_NAMES(MQ_KEYSPACE), .list = list_queues,
    .check = check_queues, .restore = restore_last_id, .drop = drop_user_queue};
