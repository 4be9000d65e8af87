/* SPDX-License-Identifier: Apache-2.0 */
/* node_topic.c: topics. The first argument of each operation is a topic's name. */
#include <assert.h>
#include <stdlib.h>
#include <sdb/topic.h>

#include "bindings/node/src/node_session.h"

/* As sdb/topic.h documents them. */
enum { DEFAULT_MESSAGE_BYTES = 1024 * 1024, DEFAULT_TOMBSTONE_MS = 24 * 3600 * 1000 };

/* whether there are options, the fields of sdb_topic_options */
static sdb_topic_options *take_options(struct wire_reader *in, sdb_topic_options *out)
{
    if (!take_flag(in)) return NULL;
    *out = (sdb_topic_options){.size = sizeof *out};
    out->partitions = take_count(in);
    out->max_message_bytes = take_count(in);
    out->retention_ms = take_count(in);
    out->retention_messages = take_count(in);
    out->retention_bytes = take_count(in);
    out->compact_after_ms = take_count(in);
    out->tombstone_ms = take_count(in);
    return out;
}

/* name, as take_options */
static sdb_status create_topic(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in);
    sdb_topic_options options;

    return sdb_topic_create(session_database(s), s->txn, name, take_options(in, &options));
}

/* as create_topic -> 1 if that would change nothing, or else NULL */
static sdb_status find_topic(struct session *s, struct wire_reader *in)
{
    sdb_topic_options stored = {.size = sizeof stored}, wanted;
    sdb_status status =
        sdb_topic_get_options(session_database(s), s->txn, take_string(in), &stored);

    if (status == SDB_OK && take_options(in, &wanted)) {
        if (!wanted.partitions) wanted.partitions = stored.partitions;
        if (!wanted.max_message_bytes) wanted.max_message_bytes = DEFAULT_MESSAGE_BYTES;
        if (!wanted.tombstone_ms) wanted.tombstone_ms = DEFAULT_TOMBSTONE_MS;
        if (memcmp(&wanted, &stored, sizeof stored) != 0) status = SDB_NOTFOUND;
    }
    return put_if_found(s, status, 1);
}

static sdb_status drop_topic(struct session *s, struct wire_reader *in)
{
    return sdb_topic_drop(session_database(s), s->txn, take_string(in));
}

static sdb_status put_name(void *out, const char *name)
{
    put_string(out, name);
    return SDB_OK;
}

/* name -> its groups...; NULL -> the topics... */
static sdb_status list_topics(struct session *s, struct wire_reader *in)
{
    PROPAGATE(
        sdb_topic_list(session_database(s), s->txn, take_string(in), NULL, put_name, &s->reply));
    put_tag(&s->reply, TAG_END);
    return SDB_OK;
}

static sdb_status put_partition(void *out, const sdb_topic_partition *partition)
{
    put_int(out, partition->partition);
    put_int(out, (int64_t)partition->first_offset);
    put_int(out, (int64_t)partition->next_offset);
    put_int(out, (int64_t)partition->messages);
    put_int(out, (int64_t)partition->bytes);
    put_int(out, (int64_t)partition->group_offset);
    put_string(out, partition->member);
    return SDB_OK;
}

/* name, group or NULL -> partitions... */
static sdb_status list_partitions(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in), *group = take_string(in);

    PROPAGATE(
        sdb_topic_partitions(session_database(s), s->txn, name, group, put_partition, &s->reply));
    put_tag(&s->reply, TAG_END);
    return SDB_OK;
}

/* for each: key, value, whether it has a partition, that partition, header count, headers */
static void take_messages(struct wire_reader *in, sdb_topic_message *messages, size_t count,
                          sdb_topic_header *headers, size_t headers_left)
{
    for (sdb_topic_message *message = messages; message < messages + count; message++) {
        message->key = take_bytes(in);
        message->value = take_bytes(in);
        message->has_partition = take_flag(in);
        message->partition = (unsigned)take_count(in);
        message->header_count = take_count(in);
        message->headers = headers;
        assert(message->header_count <= headers_left);
        headers_left -= message->header_count;
        for (size_t i = 0; i < message->header_count; i++, headers++) {
            headers->name = take_bytes(in);
            headers->value = take_bytes(in);
        }
    }
}

/*
 * name, producer or NULL, sequence, message count, total header count, as take_messages -> the
 * partition and offset of each..., or none if the producer has published this batch before
 */
static sdb_status publish(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in), *producer_name = take_string(in);
    const sdb_topic_producer producer = {producer_name, take_count(in)};
    const size_t count = take_count(in), header_count = take_count(in);
    sdb_topic_message *messages = calloc(count + 1, sizeof *messages);
    sdb_topic_header *headers = messages ? calloc(header_count + 1, sizeof *headers) : NULL;
    sdb_status status;

    if (!headers) {
        free(messages);
        return out_of_memory();
    }
    take_messages(in, messages, count, headers, header_count);
    status = sdb_topic_publish(session_database(s), s->txn, name, producer_name ? &producer : NULL,
                               messages, count);
    for (size_t i = 0; status == SDB_OK && i < count; i++) {
        put_int(&s->reply, messages[i].partition);
        put_int(&s->reply, (int64_t)messages[i].offset);
    }
    put_tag(&s->reply, TAG_END);
    free(headers);
    free(messages);
    return status == SDB_EXISTS ? SDB_OK : status;
}

struct message_list {
    struct wire_writer *out;
    uint64_t room;
};

static sdb_status put_message(void *context, const sdb_topic_message *message)
{
    struct message_list *list = context;
    struct wire_writer *out = list->out;

    put_int(out, message->partition);
    put_int(out, (int64_t)message->offset);
    put_int(out, (int64_t)message->time_ms);
    if (message->key.size) put_blob(out, message->key);
    else put_tag(out, TAG_NULL);
    if (message->value.data) put_blob(out, message->value);
    else put_tag(out, TAG_NULL);
    for (size_t i = 0; i < message->header_count; i++) {
        put_text(out, message->headers[i].name);
        put_blob(out, message->headers[i].value);
    }
    put_tag(out, TAG_END);
    return --list->room && !out->bytes.is_short ? SDB_OK : SDB_END;
}

/* name, partition, offset, maximum -> messages... */
static sdb_status read_topic(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in);
    const unsigned partition = (unsigned)take_count(in);
    const uint64_t offset = take_count(in);
    struct message_list list = {&s->reply, take_count(in)};

    PROPAGATE(
        sdb_topic_read(session_database(s), s->txn, name, partition, offset, put_message, &list));
    put_tag(&s->reply, TAG_END);
    return SDB_OK;
}

/* name, partition, time -> offset */
static sdb_status find_offset(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in);
    const unsigned partition = (unsigned)take_count(in);
    uint64_t offset;

    PROPAGATE(
        sdb_topic_offset_at(session_database(s), s->txn, name, partition, take_count(in), &offset));
    put_int(&s->reply, (int64_t)offset);
    return SDB_OK;
}

/* name, group, member or NULL, session, maximum -> messages... */
static sdb_status poll_topic(struct session *s, struct wire_reader *in)
{
    sdb_topic_consumer consumer = {.size = sizeof consumer};
    struct message_list list = {&s->reply, UINT64_MAX};

    consumer.topic = take_string(in);
    consumer.group = take_string(in);
    consumer.member = take_string(in);
    consumer.session_ms = take_count(in);
    consumer.limit = take_count(in);
    PROPAGATE(sdb_topic_poll(session_database(s), s->txn, &consumer, put_message, &list));
    put_tag(&s->reply, TAG_END);
    return SDB_OK;
}

/* name, group, partition, offset */
static sdb_status commit_offset(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in), *group = take_string(in);
    const unsigned partition = (unsigned)take_count(in);
    const uint64_t offset = take_count(in);

    return sdb_topic_commit(session_database(s), s->txn, name, group, partition, offset, offset);
}

/* name, group, partition, offset */
static sdb_status seek_group(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in), *group = take_string(in);
    const unsigned partition = (unsigned)take_count(in);

    return sdb_topic_seek(session_database(s), s->txn, name, group, partition, take_count(in));
}

/* name, group, member */
static sdb_status leave_group(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in), *group = take_string(in);

    return sdb_topic_leave(session_database(s), s->txn, name, group, take_string(in));
}

/* name, group */
static sdb_status drop_group(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in);

    return sdb_topic_drop_group(session_database(s), s->txn, name, take_string(in));
}

const struct operation topic_operations[] = {
    {"createTopic", create_topic, ACCESS_WRITE},
    {"findTopic", find_topic, ACCESS_READ},
    {"dropTopic", drop_topic, ACCESS_WRITE},
    {"listTopics", list_topics, ACCESS_READ},
    {"listPartitions", list_partitions, ACCESS_READ},
    {"publishToTopic", publish, ACCESS_WRITE},
    {"readTopic", read_topic, ACCESS_READ},
    {"findOffset", find_offset, ACCESS_READ},
    {"pollTopic", poll_topic, ACCESS_WRITE},
    {"commitOffset", commit_offset, ACCESS_WRITE},
    {"seekGroup", seek_group, ACCESS_WRITE},
    {"leaveGroup", leave_group, ACCESS_WRITE},
    {"dropGroup", drop_group, ACCESS_WRITE},
    {0},
};
