/* SPDX-License-Identifier: Apache-2.0 */
/* mq_consume.c: leasing messages, and settling their deliveries. */
#include <inttypes.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/guard/backoff.h"
#include "index/kv/core/txn_expiry.h"
#include "index/model/signal_subjects.h"
#include "services/messaging/queue/store/mq.h"

/* Bounds the work of one receive. The next one continues. */
enum { MAX_DEAD_LETTERS = 1000, MAX_DEAD_BYTES = 4 * SDB_MQ_BATCH_BYTES };

struct receive {
    sdb_mq_batch *batch;
    uint64_t visibility_ms;
    size_t dead_letters, dead_bytes;
};

static void set_error(struct mq_record *record, const char *error)
{
    size_t size = error ? strnlen(error, SDB_MQ_ERROR_MAX) : 0;

    while (size && (error[size] & 0xc0) == 0x80) size--; /* keeps whole UTF-8 characters */
    record->error = (sdb_slice){error, size};
}

static sdb_status change_state(struct mq *mq, struct mq_record *record, sdb_mq_state state,
                               uint64_t duration_ms)
{
    TRY(sdb__mq_unlink(mq, record));
    record->state = (uint8_t)state;
    record->visible_ms = mq->now_ms + duration_ms;
    if (state == SDB_MQ_LEASED) sdb__txn_sets_deadline(mq->txn, record->visible_ms);
    return sdb__mq_store(mq, record);
}

/* An item of mq.undo. The error follows it, and then the body if the delivery removes that. */
struct undo_item {
    struct mq_record record; /* before the delivery; of its slices, only the sizes count */
    uint64_t epoch;          /* the queue's, if the delivery removes the message; or 0 */
};

/* It is 0 if the queue has none. */
static sdb_status read_epoch(const struct mq *mq, uint64_t *out_epoch)
{
    struct mq_key key;
    sdb_slice value;
    const sdb_status status = sdb_get(mq->txn, mq->keyspace, mq_epoch_key(&key, mq), &value);

    *out_epoch = 0;
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (value.size != sizeof *out_epoch) return sdb__mq_fail_damaged(mq);
    *out_epoch = get_u64(value.data);
    return SDB_OK;
}

static sdb_status write_epoch(const struct mq *mq, uint64_t epoch)
{
    struct mq_key key;
    uint8_t value[sizeof epoch];

    put_u64(value, epoch);
    return sdb_put(mq->txn, mq->keyspace, mq_epoch_key(&key, mq), (sdb_slice){value, sizeof value});
}

static sdb_status note_undo(const struct mq *mq, const struct mq_record *record)
{
    struct undo_item item = {*record, 0};

    if (mq->options.at_most_once) {
        TRY(read_epoch(mq, &item.epoch));
        if (!item.epoch) {
            item.epoch = record->id; /* no message outlives an epoch, and no id is used twice */
            TRY(write_epoch(mq, item.epoch));
        }
    } else {
        item.record.body.size = 0;
    }
    TRY(sdb__buffer_append(mq->allocator, mq->undo, &item, sizeof item));
    TRY(sdb__buffer_append(mq->allocator, mq->undo, record->error.data, record->error.size));
    return sdb__buffer_append(mq->allocator, mq->undo, record->body.data, item.record.body.size);
}

static sdb_status deliver(struct mq *mq, uint64_t id, struct receive *receive)
{
    struct mq_record record;
    const sdb_status status = sdb__mq_load(mq, id, &record);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? sdb__mq_fail_damaged(mq) : status;
    if (record.state == SDB_MQ_LEASED) set_error(&record, "the lease expired");
    if (record.attempts >= mq->options.max_attempts && !MUTANT(queue_retries_forever)) {
        receive->dead_letters++;
        receive->dead_bytes += record.body.size;
        return change_state(mq, &record, SDB_MQ_DEAD, 0);
    }
    if (mq->undo) TRY(note_undo(mq, &record));
    record.attempts++;
    record.deliveries++;
    TRY(mq->options.at_most_once
            ? sdb__mq_remove(mq, &record)
            : change_state(mq, &record, SDB_MQ_LEASED, receive->visibility_ms));
    return sdb__mq_batch_add(mq, &record, !mq->options.at_most_once, receive->batch);
}

sdb_status sdb__mq_receive(struct mq *mq, size_t max, uint64_t visibility_ms, sdb_mq_batch *batch)
{
    struct receive receive = {batch, visibility_ms ? visibility_ms : mq->options.visibility_ms, 0,
                              0};
    uint64_t ids[SDB_MQ_BATCH_MAX];
    struct mq_due due = {.ids = ids};

    TRY(sdb__mq_check_duration("visibility_ms", visibility_ms));
    while (batch->count < max && due.count == due.max) {
        due.max = max - batch->count;
        TRY(sdb__mq_find_due(mq, &due));
        for (size_t i = 0; i < due.count; i++) {
            TRY(deliver(mq, ids[i], &receive));
            if (batch->bytes >= SDB_MQ_BATCH_BYTES || receive.dead_letters > MAX_DEAD_LETTERS ||
                receive.dead_bytes > MAX_DEAD_BYTES)
                return SDB_OK;
        }
    }
    return SDB_OK;
}

static sdb_status restore_removed(struct mq *mq, const struct undo_item *item)
{
    uint64_t epoch;

    TRY(read_epoch(mq, &epoch));
    if (epoch != item->epoch)
        return FAIL(SDB_CONSTRAINT, "queue \"%s\" has been purged or dropped", mq->name);
    return sdb__mq_store(mq, &item->record);
}

/*
 * No consumer has the receipt, so this delivery is a dead letter only if its lease has ended. A
 * message that was deleted or has been delivered again needs nothing.
 */
static sdb_status restore_leased(struct mq *mq, struct mq_record *before)
{
    struct mq_record now = {0};
    const sdb_status status = sdb__mq_load(mq, before->id, &now);

    if (status < SDB_OK) return status;
    if (status != SDB_OK || now.deliveries != before->deliveries ||
        (now.state != SDB_MQ_LEASED && now.state != SDB_MQ_DEAD))
        return SDB_OK;
    before->body = now.body;
    TRY(sdb__mq_unlink(mq, &now));
    return sdb__mq_store(mq, before);
}

sdb_slice sdb__mq_undo_from(sdb_slice undo, uint64_t first)
{
    for (; first && undo.size; first--) {
        struct undo_item item;

        memcpy(&item, undo.data, sizeof item);
        const size_t size = sizeof item + item.record.error.size + item.record.body.size;

        undo = (sdb_slice){(const uint8_t *)undo.data + size, undo.size - size};
    }
    return undo;
}

sdb_status sdb__mq_give_back(struct mq *mq, void *undo)
{
    const sdb_slice *items = undo;
    const uint8_t *at = items->data, *end = at + items->size;

    while (at < end) {
        struct undo_item item;

        memcpy(&item, at, sizeof item);
        item.record.error.data = at += sizeof item;
        item.record.body.data = at += item.record.error.size;
        at += item.record.body.size;
        item.record.deliveries++;
        TRY(item.epoch ? restore_removed(mq, &item) : restore_leased(mq, &item.record));
    }
    return sdb__signal_subject_on_commit(mq->txn, MQ_KEYSPACE, mq->name);
}

/* ---- settling ----------------------------------------------------------------------------- */

/* A receipt stays valid after its lease has ended, until the message is delivered again. */
static sdb_status load_delivery(struct mq *mq, const char *receipt, struct mq_record *out_record)
{
    const char *dash = receipt ? strchr(receipt, '-') : NULL;
    int64_t id, delivery;
    sdb_status status;

    if (!dash || !sdb__fields_decode_integer(receipt, (size_t)(dash - receipt), &id) ||
        !sdb__fields_decode_integer(dash + 1, strlen(dash + 1), &delivery))
        return FAIL(SDB_INVALID, "malformed receipt; pass the one that came with the message");
    status = sdb__mq_load(mq, (uint64_t)id, out_record);
    if (status < SDB_OK) return status;
    if (status == SDB_OK && out_record->state == SDB_MQ_LEASED &&
        (out_record->deliveries == (uint64_t)delivery || MUTANT(queue_accepts_stale_receipt)))
        return SDB_OK;
    return FAIL(SDB_NOTFOUND, "stale receipt %.*s: the message was already settled, has expired "
                "or was delivered again", SDB_MQ_RECEIPT_SIZE, receipt);
}

sdb_status sdb__mq_settle(struct mq *mq, const struct mq_settlement *settlement)
{
    const enum mq_verb verb = settlement->verb;
    uint64_t duration_ms = settlement->duration_ms;
    struct mq_record record;

    TRY(load_delivery(mq, settlement->receipt, &record));
    sdb__txn_renews(mq->txn, record.visible_ms);
    if (verb == MQ_ACK) return sdb__mq_remove(mq, &record);
    if (verb == MQ_EXTEND) {
        TRY(sdb__mq_check_duration("visibility_ms", duration_ms));
        return change_state(mq, &record, SDB_MQ_LEASED,
                            duration_ms ? duration_ms : mq->options.visibility_ms);
    }
    if (duration_ms == SDB_MQ_BACKOFF)
        duration_ms =
            sdb__retry_backoff(mq->options.retry_ms, mq->options.max_retry_ms, record.attempts);
    TRY(sdb__mq_check_duration("delay_ms", duration_ms));
    set_error(&record, settlement->error);
    if (verb == MQ_DEFER) record.attempts--;
    if (verb == MQ_REJECT || record.attempts >= mq->options.max_attempts)
        return change_state(mq, &record, SDB_MQ_DEAD, 0);
    TRY(sdb__signal_subject_on_commit(mq->txn, MQ_KEYSPACE, mq->name));
    return change_state(mq, &record, SDB_MQ_DELAYED, duration_ms);
}
