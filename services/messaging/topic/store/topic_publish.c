/* SPDX-License-Identifier: Apache-2.0 */
/* topic_publish.c: assigns a batch to partitions, appends it, and detects repeated batches. */
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "services/messaging/topic/store/topic_store.h"

enum { PRODUCER_TTL_MS = 7 * 24 * 3600 * 1000, TEXTS_MAX = 2 * (SDB_TOPIC_HEADERS_MAX + 2) };

struct publication {
    const char *topic;
    const sdb_topic_producer *producer;
    sdb_topic_message *messages;
    size_t count;
    struct buffer scratch;
    const sdb_allocator *allocator; /* of `scratch` */
};

struct producer_record {
    uint64_t first_sequence, last_sequence, last_digest;
};

static bool is_dangling(sdb_slice bytes)
{
    return bytes.size && !bytes.data;
}

static sdb_status check_message(const sdb_topic_message *message)
{
    if (is_dangling(message->key) || is_dangling(message->value) ||
        (message->header_count && !message->headers))
        return FAIL(SDB_INVALID, "a part of a message has a size but is NULL");
    if (!message->key.size && !message->value.data && !message->header_count)
        return FAIL(SDB_INVALID, "a message needs a value, a key or a header");
    if (message->key.size > SDB_TOPIC_KEY_MAX)
        return FAIL(SDB_LIMIT, "a message key may have at most %d bytes", SDB_TOPIC_KEY_MAX);
    if (message->header_count > SDB_TOPIC_HEADERS_MAX)
        return FAIL(SDB_LIMIT, "a message may have at most %d headers", SDB_TOPIC_HEADERS_MAX);
    for (size_t i = 0; i < message->header_count; i++) {
        const sdb_slice name = message->headers[i].name;

        if (is_dangling(name) || is_dangling(message->headers[i].value))
            return FAIL(SDB_INVALID, "a part of a header has a size but is NULL");
        if (topic_text_is(name, "key") || topic_text_is(name, "value"))
            return FAIL(SDB_INVALID, "a header must not be named \"key\" or \"value\"");
    }
    return SDB_OK;
}

/* Returns the number of fields. */
static size_t list_fields(const sdb_topic_message *message, sdb_slice texts[TEXTS_MAX])
{
    size_t count = 0;

    if (message->key.size) {
        texts[count++] = topic_text("key");
        texts[count++] = message->key;
    }
    if (message->value.data) {
        texts[count++] = topic_text("value");
        texts[count++] = message->value;
    }
    for (size_t i = 0; i < message->header_count; i++) {
        texts[count++] = message->headers[i].name;
        texts[count++] = message->headers[i].value;
    }
    return count / 2;
}

static uint64_t digest_of(const struct publication *batch)
{
    uint64_t digest = 0;

    for (size_t i = 0; i < batch->count; i++) {
        sdb_slice texts[TEXTS_MAX];
        const size_t count = 2 * list_fields(&batch->messages[i], texts);

        for (size_t j = 0; j < count; j++)
            digest = sdb__digest(texts[j].size ? texts[j].data : "", texts[j].size, digest + j);
    }
    return digest;
}

/* A gap is refused, because the batch that it skips would later pass for a duplicate. */
static sdb_status advance_producer(const struct topic_log *log, const struct publication *batch)
{
    const char *name = batch->producer->name;
    const unsigned long long sequence = batch->producer->sequence;
    const uint64_t digest = digest_of(batch);
    uint8_t value[TOPIC_RECORD_NUMBERS * VARINT_MAX];
    struct producer_record record;
    struct topic_key key;
    sdb_slice stored;
    sdb_status status;

    (void)sdb__topic_key(&key, log->topic.id, TOPIC_PRODUCERS);
    stored = sdb__topic_key_add(&key, topic_text(name));
    status = sdb__topic_get(log->store, stored, &record, sizeof record);
    if (status < SDB_OK) return status;
    if (status == SDB_NOTFOUND || MUTANT(topic_forgets_producer))
        record.first_sequence = sequence;
    else if (sequence == record.last_sequence && digest != record.last_digest)
        return FAIL(SDB_CONSTRAINT, "producer %s has used sequence %llu for other messages", name,
                    sequence);
    else if (sequence >= record.first_sequence && sequence <= record.last_sequence)
        return FAIL(SDB_EXISTS, "producer %s has already published sequence %llu", name, sequence);
    else if (!sequence || sequence - 1 != record.last_sequence)
        return FAIL(SDB_CONSTRAINT, "the next sequence of producer %s is %llu, got %llu", name,
                    (unsigned long long)record.last_sequence + 1, sequence);
    record.last_sequence = sequence;
    record.last_digest = digest;
    return sdb_put_expiring(log->store->txn, log->store->keyspace, stored,
                            (sdb_slice){value, sdb__topic_encode(value, &record, sizeof record)},
                            log->store->now_ms + PRODUCER_TTL_MS);
}

/* Appends the messages from `first` on that belong to the log's partition. */
static sdb_status append_share(struct topic_log *log, struct publication *batch, size_t first)
{
    const uint64_t start = log->head.next_offset;

    for (size_t i = first; i < batch->count; i++) {
        sdb_topic_message *message = &batch->messages[i];
        sdb_slice texts[TEXTS_MAX];
        struct entry_id id;

        if (message->partition != log->partition) continue;
        TRY(sdb__topic_next_id(log, &id));
        message->offset = log->head.next_offset;
        message->time_ms = id.ms;
        TRY(sdb__topic_append(log, id, texts, list_fields(message, texts), &batch->scratch));
    }
    TRY(sdb__topic_clean_after_append(log, log->head.next_offset - start));
    return sdb__topic_save_head(log);
}

static sdb_status publish_batch(struct topic_store *store, void *context)
{
    struct publication *batch = context;
    const uint64_t now_ns = sdb__clock_now_ns(), random = sdb__digest(&now_ns, sizeof now_ns, 0);
    bool is_done[SDB_TOPIC_PARTITIONS_MAX] = {false};
    struct topic_log log;

    batch->allocator = store->allocator;
    TRY(sdb__topic_open(store, batch->topic, &log));
    if (batch->producer) TRY(advance_producer(&log, batch));
    for (size_t i = 0; i < batch->count; i++) {
        const sdb_slice key = batch->messages[i].key;
        const uint64_t hash = key.size ? sdb__digest(key.data, key.size, 0) : random;

        if (!batch->messages[i].has_partition)
            batch->messages[i].partition = (unsigned)(hash % log.topic.partitions);
    }
    for (size_t i = 0; i < batch->count; i++) {
        const unsigned partition = batch->messages[i].partition;

        if (partition < log.topic.partitions && is_done[partition]) continue;
        TRY(sdb__topic_select(&log, partition));
        TRY(append_share(&log, batch, i));
        is_done[partition] = true;
    }
    return SDB_OK;
}

sdb_status sdb_topic_publish(sdb_db *db, sdb_txn *txn, const char *topic,
                             const sdb_topic_producer *producer, sdb_topic_message *messages,
                             size_t count)
{
    struct publication batch = {topic, producer, messages, .count = count};
    sdb_status status;

    if (!messages || !count) return FAIL(SDB_INVALID, "a batch needs at least one message");
    if (count > SDB_TOPIC_BATCH_MAX)
        return FAIL(SDB_LIMIT, "a batch may have at most %d messages", SDB_TOPIC_BATCH_MAX);
    if (producer) TRY(sdb__topic_check_name("producer", producer->name));
    for (size_t i = 0; i < count; i++) TRY(check_message(&messages[i]));
    status = sdb__topic_transact(db, txn, SDB_TXN_WRITE, publish_batch, &batch);
    sdb__buffer_done(batch.allocator, &batch.scratch);
    return status;
}
