/* SPDX-License-Identifier: Apache-2.0 */
/* mq_records.c: the record and the index entry of a message, and batches of copies. */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/record_version.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/model/model.h"
#include "services/messaging/queue/store/mq.h"

enum { FORMAT_VERSION = 1, FIXED_BYTES = 4, NUMBERS = 5, HEADER_MAX = FIXED_BYTES + 10 * NUMBERS };

sdb_status sdb__mq_fail_damaged(const struct mq *mq)
{
    return FAIL(SDB_CORRUPT, "a record of queue \"%s\" is damaged", mq->name);
}

sdb_status sdb__mq_move(sdb_txn *txn, sdb_cursor *cursor, const sdb_slice *from, sdb_slice *out_key)
{
    const unsigned tracking = sdb__model_untracked_begin(txn);
    const sdb_status status = from ? sdb_cursor_seek(cursor, *from, out_key, NULL)
                                   : sdb_cursor_next(cursor, out_key, NULL);

    sdb__model_untracked_end(txn, tracking);
    return status;
}

static sdb_slice record_key(struct mq_key *key, const struct mq *mq, uint64_t id)
{
    (void)mq_key(key, mq, MQ_RECORDS);
    return mq_key_add_number(key, id);
}

/* A ready message has no time in its key, so its order does not depend on the clock. */
static sdb_slice index_key(struct mq_key *key, const struct mq *mq, const struct mq_record *record)
{
    const int lane =
        (SDB_MQ_PRIORITY_MAX - record->priority) * MQ_LANE_STATES + SDB_MQ_LEASED - record->state;

    if (record->state == SDB_MQ_DEAD)
        (void)mq_key(key, mq, MQ_DEAD);
    else
        (void)mq_lane_key(key, mq, (unsigned)lane,
                          record->state == SDB_MQ_READY ? 0 : record->visible_ms);
    return mq_key_add_number(key, record->id);
}

static bool decode(const struct buffer *bytes, struct mq_record *record)
{
    uint64_t *const numbers[NUMBERS] = {&record->attempts, &record->deliveries, &record->sent_ms,
                                        &record->visible_ms, &record->expires_ms};
    const uint8_t *at, *end;

    if (bytes->size < FIXED_BYTES || bytes->data[0] != FORMAT_VERSION) return false;
    record->state = bytes->data[1];
    record->priority = bytes->data[2];
    at = bytes->data + FIXED_BYTES;
    end = bytes->data + bytes->size;
    for (size_t i = 0; i < NUMBERS; i++) {
        const size_t size = sdb__varint_get(at, end, numbers[i]);

        if (!size) return false;
        at += size;
    }
    record->error = (sdb_slice){at, bytes->data[3]};
    if (record->error.size > (size_t)(end - at)) return false;
    at += record->error.size;
    record->body = (sdb_slice){at, (size_t)(end - at)};
    return record->state <= SDB_MQ_DEAD && record->priority <= SDB_MQ_PRIORITY_MAX;
}

sdb_status sdb__mq_load(struct mq *mq, uint64_t id, struct mq_record *out_record)
{
    struct mq_key key;
    const sdb_status status =
        sdb__model_get(mq->txn, mq->keyspace, record_key(&key, mq, id), &mq->read);

    if (status == SDB_NOTFOUND)
        return FAIL(status, "queue \"%s\" has no message %" PRIu64, mq->name, id);
    TRY(status);
    TRY(record_check_version(mq->read.data, mq->read.size, FORMAT_VERSION, "a queued message"));
    out_record->id = id;
    return decode(&mq->read, out_record) ? SDB_OK : sdb__mq_fail_damaged(mq);
}

/* A TTL never cuts a lease short, and does not apply to a dead letter. */
static uint64_t key_expiry(const struct mq_record *record)
{
    if (!record->expires_ms || record->state == SDB_MQ_DEAD) return 0;
    return record->state == SDB_MQ_LEASED && record->visible_ms > record->expires_ms
               ? record->visible_ms : record->expires_ms;
}

sdb_status sdb__mq_store(struct mq *mq, const struct mq_record *record)
{
    const uint64_t numbers[NUMBERS] = {record->attempts, record->deliveries, record->sent_ms,
                                       record->visible_ms, record->expires_ms};
    uint8_t header[HEADER_MAX] = {FORMAT_VERSION, record->state, record->priority,
                                  (uint8_t)record->error.size};
    struct buffer *value = &mq->written;
    size_t size = FIXED_BYTES;
    struct mq_key key;

    for (size_t i = 0; i < NUMBERS; i++) size += sdb__varint_put(header + size, numbers[i]);
    value->size = 0;
    TRY(sdb__buffer_append(mq->allocator, value, header, size));
    TRY(sdb__buffer_append(mq->allocator, value, record->error.data, record->error.size));
    TRY(sdb__buffer_append(mq->allocator, value, record->body.data, record->body.size));
    TRY(sdb_put_expiring(mq->txn, mq->keyspace, index_key(&key, mq, record), (sdb_slice){"", 0},
                         key_expiry(record)));
    return sdb_put_expiring(mq->txn, mq->keyspace, record_key(&key, mq, record->id),
                            (sdb_slice){value->data, value->size}, key_expiry(record));
}

sdb_status sdb__mq_unlink(struct mq *mq, const struct mq_record *record)
{
    struct mq_key key;

    return sdb__del_known(mq->txn, mq->keyspace, index_key(&key, mq, record));
}

sdb_status sdb__mq_remove(struct mq *mq, const struct mq_record *record)
{
    struct mq_key key;

    TRY(sdb__mq_unlink(mq, record));
    return sdb__del_known(mq->txn, mq->keyspace, record_key(&key, mq, record->id));
}

/* ---- batches ------------------------------------------------------------------------------ */

static char *copy_text(struct arena *arena, sdb_slice bytes)
{
    char *copy = sdb__arena_alloc(arena, bytes.size + 1);

    if (!copy) return NULL;
    if (bytes.size) memcpy(copy, bytes.data, bytes.size);
    copy[bytes.size] = '\0';
    return copy;
}

sdb_status sdb__mq_batch_add(struct mq *mq, const struct mq_record *record, bool with_receipt,
                             sdb_mq_batch *batch)
{
    const bool is_due =
        record->state != SDB_MQ_DEAD && record->visible_ms <= mq_time_ms(mq, record->state);
    sdb_mq_message message = {.id = record->id,
                              .body = {copy_text(&batch->arena, record->body), record->body.size},
                              .state = is_due ? SDB_MQ_READY : (sdb_mq_state)record->state,
                              .priority = record->priority,
                              .attempts = (unsigned)record->attempts,
                              .sent_ms = record->sent_ms,
                              .visible_ms = record->visible_ms,
                              .expires_ms = record->expires_ms,
                              .error = copy_text(&batch->arena, record->error)};

    if (!message.body.data || !message.error) return SDB_NOMEM;
    if (with_receipt)
        (void)snprintf(message.receipt, sizeof message.receipt, "%" PRIu64 "-%" PRIu64, record->id,
                       record->deliveries);
    TRY(sdb__mem_reserve(batch->arena.allocator, (void *)&batch->messages, &batch->capacity,
                         batch->count + 1, sizeof message));
    batch->messages[batch->count++] = message;
    batch->bytes += record->body.size;
    return SDB_OK;
}

void sdb__mq_batch_done(sdb_mq_batch *batch)
{
    const sdb_allocator *allocator = batch->arena.allocator;

    sdb__arena_done(&batch->arena);
    sdb__mem_free(allocator, batch->messages);
    *batch = (sdb_mq_batch){.arena.allocator = allocator};
}

size_t sdb_mq_batch_count(const sdb_mq_batch *batch)
{
    return batch ? batch->count : 0;
}

const sdb_mq_message *sdb_mq_batch_at(const sdb_mq_batch *batch, size_t index)
{
    return index < sdb_mq_batch_count(batch) ? &batch->messages[index] : NULL;
}

void sdb_mq_batch_free(sdb_mq_batch *batch)
{
    if (!batch) return;
    sdb__mq_batch_done(batch);
    sdb__mem_free(batch->arena.allocator, batch);
}

const char *sdb_mq_state_name(sdb_mq_state state)
{
    static const char *const names[] = {"ready", "delayed", "leased", "dead"};

    return (unsigned)state <= SDB_MQ_DEAD ? names[state] : "unknown";
}
