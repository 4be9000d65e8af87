/* SPDX-License-Identifier: Apache-2.0 */
/* topic_consume.c: reads messages by offset or for a consumer group, and describes partitions. */
#include <assert.h>

#include "engine/base/heap_local.h"
#include "services/messaging/topic/store/topic_group.h"

enum { DEFAULT_POLL_LIMIT = 100 };

struct topic_reader {
    sdb_topic_consumer consumer; /* its limit counts down */
    unsigned partition;
    uint64_t offset, time_ms;
    sdb_topic_message_fn fn;
    sdb_topic_partition_fn partition_fn;
    void *context;
    bool reads_all_runs;

    const sdb_allocator *allocator;
    struct buffer fields, headers;
};

static sdb_status run_reader(sdb_db *db, sdb_txn *txn, topic_store_fn *fn,
                             struct topic_reader *reader)
{
    /* No savepoint is set, because the callback may use the transaction in any way. */
    const sdb_status status = sdb__topic_transact(db, txn, SDB_TXN_READ, fn, reader);

    sdb__buffer_done(reader->allocator, &reader->fields);
    sdb__buffer_done(reader->allocator, &reader->headers);
    return status == SDB_END ? SDB_OK : status;
}

/* The fields are copied, so that they survive the callback's writes. */
static sdb_status deliver_entry(void *context, const struct topic_entry *entry)
{
    struct topic_reader *reader = context;
    sdb_topic_message message = {.partition = reader->partition, .offset = entry->offset,
                                 .time_ms = entry->id.ms};
    sdb_slice rest = entry->fields;
    sdb_topic_header field;
    sdb_status status;

    reader->fields.size = reader->headers.size = 0;
    TRY(sdb__buffer_append(reader->allocator, &reader->fields, rest.data, rest.size));
    rest.data = reader->fields.data;
    while (topic_next_text(&rest, &field.name) && topic_next_text(&rest, &field.value)) {
        if (!message.key.data && topic_text_is(field.name, "key"))
            message.key = field.value;
        else if (!message.value.data && topic_text_is(field.name, "value"))
            message.value = field.value;
        else
            TRY(sdb__buffer_append(reader->allocator, &reader->headers, &field, sizeof field));
    }
    message.headers = (const void *)reader->headers.data;
    message.header_count = reader->headers.size / sizeof field;
    status = reader->fn(reader->context, &message);
    if (status != SDB_OK && status != SDB_END) return status;
    reader->offset = entry->offset + 1;
    reader->consumer.limit = status == SDB_END ? 0 : reader->consumer.limit - 1;
    return reader->consumer.limit ? SDB_OK : SDB_END;
}

static sdb_status read_partition(struct topic_store *store, void *context)
{
    struct topic_reader *reader = context;
    struct topic_log log;

    reader->allocator = store->allocator;
    TRY(sdb__topic_open(store, reader->consumer.topic, &log));
    TRY(sdb__topic_select(&log, reader->partition));
    if (reader->fn) return sdb__topic_walk(&log, reader->offset, false, deliver_entry, reader);
    reader->offset = log.head.first_offset;
    return sdb__topic_find_id(&log, (struct entry_id){reader->time_ms, 0}, &reader->offset);
}

sdb_status sdb_topic_read(sdb_db *db, sdb_txn *txn, const char *topic, unsigned partition,
                          uint64_t offset, sdb_topic_message_fn fn, void *context)
{
    struct topic_reader reader = {{.topic = topic, .limit = UINT64_MAX}, partition, offset,
                                  .fn = fn, .context = context};

    if (!fn) return FAIL(SDB_INVALID, "the callback is NULL");
    return run_reader(db, txn, read_partition, &reader);
}

sdb_status sdb_topic_offset_at(sdb_db *db, sdb_txn *txn, const char *topic, unsigned partition,
                               uint64_t time_ms, uint64_t *out_offset)
{
    struct topic_reader reader = {{.topic = topic}, partition, .time_ms = time_ms};

    if (!out_offset) return FAIL(SDB_INVALID, "out_offset is NULL");
    TRY(run_reader(db, txn, read_partition, &reader));
    *out_offset = reader.offset;
    return SDB_OK;
}

/* ---- polling ------------------------------------------------------------------------------ */

/* Selects the partition whose next message is oldest, so none starves. SDB_END if there is none. */
static sdb_status select_oldest(struct topic_group *group, uint64_t *next_ms, uint64_t *out_offset)
{
    unsigned oldest = 0;

    for (unsigned i = 1; i < group->log.topic.partitions; i++)
        if (next_ms[i] < next_ms[oldest]) oldest = i;
    if (next_ms[oldest] == UINT64_MAX) return SDB_END;
    next_ms[oldest] = UINT64_MAX;
    return sdb__topic_group_select(group, oldest, out_offset);
}

/* Sets the time of each partition's next message for the member, or UINT64_MAX. */
static sdb_status find_backlog(struct topic_group *group, const char *member,
                               uint64_t next_ms[SDB_TOPIC_PARTITIONS_MAX])
{
    const unsigned number = sdb__topic_group_find(group, member);

    memset(next_ms, 0xff, SDB_TOPIC_PARTITIONS_MAX * sizeof *next_ms);
    for (unsigned i = 0; i < group->log.topic.partitions; i++) {
        struct topic_entry next;
        uint64_t offset;
        sdb_status status;

        if (member && (!number || group->owners[i] != number)) continue;
        TRY(sdb__topic_group_select(group, i, &offset));
        status = sdb__topic_peek(&group->log, offset, false, &next);
        if (status < SDB_OK) return status;
        if (status == SDB_OK) next_ms[i] = next.id.ms - (next.id.ms == UINT64_MAX);
    }
    return SDB_OK;
}

sdb_status sdb__topic_predict_poll(struct topic_store *store, const sdb_topic_consumer *consumer,
                                   enum poll_outlook *out_outlook)
{
    uint64_t next_ms[SDB_TOPIC_PARTITIONS_MAX];
    HEAP_LOCAL(struct topic_group, group, 1, store->allocator);

    if (!group) return SDB_NOMEM;
    TRY(sdb__topic_group_load(store, consumer->topic, consumer->group, group));
    TRY(sdb__topic_group_join(group, consumer));
    TRY(find_backlog(group, consumer->member, next_ms));
    *out_outlook = group->has_changed && consumer->member ? POLL_CHANGES_GROUP : POLL_IS_IDLE;
    for (unsigned i = 0; i < group->log.topic.partitions; i++)
        if (next_ms[i] != UINT64_MAX) *out_outlook = POLL_HAS_MESSAGES;
    return SDB_OK;
}

sdb_status sdb__topic_heartbeat(struct topic_store *store, void *consumer)
{
    const sdb_topic_consumer *names = consumer;
    HEAP_LOCAL(struct topic_group, group, 1, store->allocator);

    if (!group) return SDB_NOMEM;
    TRY(sdb__topic_group_load(store, names->topic, names->group, group));
    TRY(sdb__topic_group_join(group, consumer));
    return sdb__topic_group_save(group);
}

struct run_reader {
    struct topic_reader *reader;
    uint64_t end;
};

static sdb_status deliver_in_run(void *context, const struct topic_entry *entry)
{
    const struct run_reader *run = context;

    return entry->offset < run->end ? deliver_entry(run->reader, entry) : SDB_END;
}

static sdb_status read_for_group(struct topic_store *store, void *context)
{
    struct topic_reader *reader = context;
    const sdb_topic_consumer *consumer = &reader->consumer;
    uint64_t next_ms[SDB_TOPIC_PARTITIONS_MAX];
    HEAP_LOCAL(struct topic_group, group, 1, store->allocator);

    if (!group) return SDB_NOMEM;
    reader->allocator = store->allocator;
    TRY(sdb__topic_group_load(store, consumer->topic, consumer->group, group));
    TRY(find_backlog(group, consumer->member, next_ms));
    while (consumer->limit) {
        TRY(select_oldest(group, next_ms, &reader->offset));
        reader->partition = group->log.partition;
        TRY(sdb__topic_walk(&group->log, reader->offset, false, deliver_in_run,
                            &(struct run_reader){reader, group->run_end}));
        if (consumer->auto_commit) TRY(sdb__topic_group_advance(group, reader->offset));
        if (reader->reads_all_runs && group->run_end != UINT64_MAX) next_ms[reader->partition] = 0;
    }
    return SDB_OK;
}

static sdb_status poll_with(sdb_db *db, sdb_txn *txn, const sdb_topic_consumer *consumer,
                            struct topic_reader reader)
{
    if (!reader.fn) return FAIL(SDB_INVALID, "the callback is NULL");
    if (!consumer || consumer->size < sizeof *consumer)
        return FAIL(SDB_INVALID, "sdb_topic_consumer.size is not set");
    if (consumer->auto_commit && !txn) return FAIL(SDB_INVALID, "auto_commit needs a transaction");
    reader.consumer = *consumer;
    if (!consumer->limit) reader.consumer.limit = DEFAULT_POLL_LIMIT;
    if (consumer->member)
        TRY(sdb__topic_transact(db, txn, SDB_TXN_WRITE, sdb__topic_heartbeat, &reader.consumer));
    return run_reader(db, txn, read_for_group, &reader);
}

sdb_status sdb_topic_poll(sdb_db *db, sdb_txn *txn, const sdb_topic_consumer *consumer,
                          sdb_topic_message_fn fn, void *context)
{
    return poll_with(db, txn, consumer, (struct topic_reader){.fn = fn, .context = context});
}

sdb_status sdb__topic_consume(sdb_db *db, sdb_txn *txn, const sdb_topic_consumer *consumer,
                              sdb_topic_message_fn fn, void *context)
{
    assert(consumer->auto_commit);
    return poll_with(db, txn, consumer,
                     (struct topic_reader){.fn = fn, .context = context, .reads_all_runs = true});
}

/* ---- describing --------------------------------------------------------------------------- */

static sdb_status describe_partitions(struct topic_store *store, void *context)
{
    const struct topic_reader *reader = context;
    const char *topic = reader->consumer.topic, *name = reader->consumer.group;
    HEAP_LOCAL(struct topic_group, group, 1, store->allocator);

    if (!group) return SDB_NOMEM;
    TRY(name ? sdb__topic_group_load(store, topic, name, group)
             : sdb__topic_open(store, topic, &group->log));
    if (name && !group->exists) return FAIL(SDB_NOTFOUND, "no such group: %s", name);
    for (unsigned i = 0; i < group->log.topic.partitions; i++) {
        const struct partition_head *head = &group->log.head;
        const unsigned owner = name ? group->owners[i] : 0;
        sdb_topic_partition partition;
        uint64_t offset = 0;

        TRY(name ? sdb__topic_group_select(group, i, &offset) : sdb__topic_select(&group->log, i));
        partition = (sdb_topic_partition){i, head->first_offset, head->next_offset, head->messages,
                                          head->bytes, offset,
                                          owner ? group->members[owner - 1].name : NULL};
        TRY(reader->partition_fn(reader->context, &partition));
    }
    return SDB_OK;
}

sdb_status sdb_topic_partitions(sdb_db *db, sdb_txn *txn, const char *topic, const char *group,
                                sdb_topic_partition_fn fn, void *context)
{
    struct topic_reader reader = {{.topic = topic, .group = group}, .partition_fn = fn,
                                  .context = context};

    if (!fn) return FAIL(SDB_INVALID, "the callback is NULL");
    return run_reader(db, txn, describe_partitions, &reader);
}
