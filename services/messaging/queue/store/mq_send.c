/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mq_send.c: message ids, dedupe keys, and sending.
 *
 * Ids come from a counter in memory, so producers share no key that they could conflict on. Each
 * commit merges its highest id into one of 256 keys, from which the counter is restored. One key
 * would not do: a prepared transaction locks what it merges, and would stop all producers.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/txn_hook.h"
#include "index/model/model.h"
#include "index/model/signal_subjects.h"
#include "services/messaging/queue/store/mq.h"

struct mq_id_hook {
    struct txn_hook hook;
    struct model *model;
    sdb_txn *txn;
    uint64_t last_id;
};

static sdb_status read_last_id(sdb_txn *txn, sdb_keyspace *keyspace, uint64_t *out_id)
{
    const sdb_range range = {.prefix = {&(uint8_t){MQ_LAST_IDS}, 1}};
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(txn, keyspace, &range, &cursor));
    while ((status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK) {
        /* The caller reports an id that is out of range as corruption. */
        const uint64_t id = value.size == 8 ? __builtin_bswap64(get_u64(value.data)) : UINT64_MAX;

        if (id > *out_id) *out_id = id;
    }
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status store_last_id(struct txn_hook *hook, enum txn_hook_event event)
{
    const struct mq_id_hook *ids = (struct mq_id_hook *)hook;
    uint8_t key[2] = {MQ_LAST_IDS}, value[8];

    if (event == TXN_COMMITTED || event == TXN_ABORTED) sdb__mem_free(ids->model->allocator, hook);
    if (event != TXN_BEFORE_COMMIT || MUTANT(queue_forgets_last_id)) return SDB_OK;
    put_u64(value, __builtin_bswap64(ids->last_id));
    key[1] = (uint8_t)sdb__digest(value, sizeof value, 0);
    return sdb_merge(ids->txn, ids->model->keyspace, SDB_MERGE_MAX, (sdb_slice){key, sizeof key},
                     (sdb_slice){value, sizeof value});
}

static const struct model_type mq_type = {.name = "message queue", .last_id = read_last_id};

sdb_status sdb__mq_reserve_id(sdb_keyspace *keyspace, uint64_t id)
{
    struct model *model;

    TRY(sdb__model_open(keyspace, &mq_type, &model));
    sdb__model_reserve_id(model, id);
    return SDB_OK;
}

static sdb_status begin_sending(struct mq *mq)
{
    struct mq_key buffer;
    const sdb_slice key = mq_key(&buffer, mq, MQ_OPTIONS);
    struct model *model;

    TRY(sdb__model_open(mq->keyspace, &mq_type, &model));
    TRY(sdb__model_may_write(model, mq->txn));
    TRY(sdb__model_guard(mq->txn, mq->keyspace, key, key)); /* against a concurrent drop */
    TRY(sdb__signal_subject_on_commit(mq->txn, MQ_KEYSPACE, mq->name));
    mq->ids = (struct mq_id_hook *)sdb__txn_hook_find(mq->txn, &mq_type);
    if (mq->ids) return SDB_OK;
    mq->ids = sdb__mem_alloc(mq->allocator, sizeof *mq->ids);
    if (!mq->ids) return SDB_NOMEM;
    *mq->ids = (struct mq_id_hook){{.owner = &mq_type, .notify = store_last_id}, model, mq->txn, 0};
    sdb__txn_hook_add(mq->txn, &mq->ids->hook);
    sdb__model_expect_runs(model);
    return SDB_OK;
}

static sdb_status check_message(sdb_slice body, const sdb_mq_send_options *options)
{
    const char *key = options->dedupe_key;

    if (body.size && !body.data) return FAIL(SDB_INVALID, "the body is NULL");
    if (body.size > SDB_MQ_BODY_MAX)
        return FAIL(SDB_LIMIT, "a message may have at most %d bytes, got %zu", SDB_MQ_BODY_MAX,
                    body.size);
    if (options->priority > SDB_MQ_PRIORITY_MAX)
        return FAIL(SDB_INVALID, "priority must be between 0 and %d, got %u", SDB_MQ_PRIORITY_MAX,
                    options->priority);
    if (key && (!*key || strlen(key) > SDB_MQ_KEY_MAX))
        return FAIL(SDB_INVALID, "dedupe_key must have 1 to %d bytes", SDB_MQ_KEY_MAX);
    TRY(sdb__mq_check_duration("delay_ms", options->delay_ms));
    return sdb__mq_check_duration("ttl_ms", options->ttl_ms);
}

static sdb_status check_duplicate(struct mq *mq, sdb_slice key, uint64_t *out_id)
{
    const sdb_status status = sdb__model_get(mq->txn, mq->keyspace, key, &mq->read);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (mq->read.size != sizeof *out_id) return sdb__mq_fail_damaged(mq);
    *out_id = get_u64(mq->read.data);
    return FAIL(SDB_EXISTS, "a message with this dedupe key was already sent");
}

sdb_status sdb__mq_send(struct mq *mq, sdb_slice body, const sdb_mq_send_options *options,
                        uint64_t *out_id)
{
    const uint64_t ttl_ms = options->ttl_ms ? options->ttl_ms : mq->options.ttl_ms;
    const uint64_t visible_ms = mq->now_ms + options->delay_ms;
    struct mq_record record = {.state = options->delay_ms ? SDB_MQ_DELAYED : SDB_MQ_READY,
                               .priority = (uint8_t)options->priority,
                               .sent_ms = mq->now_ms,
                               .visible_ms = visible_ms,
                               .expires_ms = ttl_ms ? visible_ms + ttl_ms : 0,
                               .body = body};
    struct mq_key buffer;
    sdb_slice key = {0};
    uint8_t id[8];

    TRY(check_message(body, options));
    if (options->dedupe_key) {
        (void)mq_key(&buffer, mq, MQ_DEDUPE);
        key = mq_key_add(&buffer, options->dedupe_key, strlen(options->dedupe_key));
        TRY(check_duplicate(mq, key, out_id));
    }
    if (!mq->ids) TRY(begin_sending(mq));
    record.id = sdb__model_next_id(mq->ids->model);
    *out_id = mq->ids->last_id = record.id;
    put_u64(id, record.id);
    if (key.size)
        TRY(sdb_put_expiring(mq->txn, mq->keyspace, key, (sdb_slice){id, sizeof id},
                             mq->now_ms + mq->options.dedupe_ms));
    return sdb__mq_store(mq, &record);
}
