/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_topic.c: the topic_ functions of docs/messaging/topics.md. Argument 0 is the name of the
 * topic.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/text/utf8.h"
#include "index/model/data_kind.h"
#include "services/messaging/topic/store/topic_group.h"
#include "services/messaging/topic/store/topic_json.h"
#include "sql-lite-frontend/exec/builtin.h"
#include "sql-lite-frontend/exec/taken_messages.h"
#include "sql-lite-frontend/expr/sql_feature.h"

#define DB_AND_TXN(call) sdb__builtin_db(call), sdb__builtin_txn(call)
#define MESSAGE_COLUMNS "partition, offset, time_ms, key, value, headers"

enum { READ_BYTES = 64 * 1024, POLL_BYTES = 4 * 1024 * 1024, ROW_BYTES = 100, ESCAPE_BYTES = 6 };

/* ---- changes ------------------------------------------------------------------------------ */

static sdb_status topic_create(sdb_call *call)
{
    sdb_topic_options options;
    struct json object;
    const char *topic;

    TRY(sdb__builtin_text(call, 0, &topic));
    TRY(sdb__builtin_object(call, 1, &object));
    TRY(sdb__topic_parse_options(object, &options));
    sdb_give_int(call, 1);
    return sdb_topic_create(DB_AND_TXN(call), topic, json_has_members(object) ? &options : NULL);
}

static sdb_status topic_drop(sdb_call *call)
{
    const char *topic, *group;

    TRY(sdb__builtin_text(call, 0, &topic));
    sdb_give_int(call, 1);
    if (sdb_call_args(call) == 1) return sdb_topic_drop(DB_AND_TXN(call), topic);
    TRY(sdb__builtin_text(call, 1, &group));
    return sdb_topic_drop_group(DB_AND_TXN(call), topic, group);
}

static sdb_status topic_publish(sdb_call *call)
{
    struct json_field fields[] = {
        {.name = "partition"}, {.name = "headers"}, {.name = "producer"}, {.name = "sequence"}};
    sdb_topic_message message = {0};
    sdb_topic_producer producer;
    struct json object;
    const char *topic;
    sdb_status status;

    TRY(sdb__builtin_text(call, 0, &topic));
    if (sdb_arg_type(call, 1) != SDB_NULL) TRY(sdb__builtin_bytes(call, 1, &message.value));
    if (sdb_arg_type(call, 2) != SDB_NULL) TRY(sdb__builtin_bytes(call, 2, &message.key));
    TRY(sdb__builtin_object(call, 3, &object));
    TRY(sdb__fields_find(object, fields, sizeof fields / sizeof *fields));
    TRY(sdb__topic_parse_extras(fields, sdb__builtin_arena(call), &message));
    TRY(sdb__topic_parse_producer(fields + 2, sdb__builtin_arena(call), &producer));
    status = sdb_topic_publish(DB_AND_TXN(call), topic, producer.name ? &producer : NULL, &message,
                               1);
    if (status == SDB_OK) sdb_give_int(call, (int64_t)message.offset);
    else sdb_give_null(call);
    return status == SDB_EXISTS ? SDB_OK : status;
}

static sdb_status topic_commit(sdb_call *call)
{
    uint64_t partition = UINT64_MAX, first = UINT64_MAX, last;
    const char *topic, *group;

    TRY(sdb__builtin_text(call, 0, &topic));
    TRY(sdb__builtin_text(call, 1, &group));
    TRY(sdb__builtin_number(call, 2, 0, SDB_TOPIC_PARTITIONS_MAX - 1, &partition));
    TRY(sdb__builtin_number(call, 3, 0, INT64_MAX, &first));
    if (partition == UINT64_MAX || first == UINT64_MAX)
        return FAIL(SDB_INVALID, "the partition and offset of topic_commit() must not be NULL");
    last = first;
    TRY(sdb__builtin_number(call, 4, 0, INT64_MAX, &last));
    sdb_give_int(call, 1);
    return sdb_topic_commit(DB_AND_TXN(call), topic, group, (unsigned)partition, first, last);
}

static sdb_status topic_give_back(sdb_call *call)
{
    struct topic_take take = {.partition = UINT64_MAX, .first = UINT64_MAX};
    const char *topic, *group;

    TRY(sdb__builtin_text(call, 0, &topic));
    TRY(sdb__builtin_text(call, 1, &group));
    TRY(sdb__builtin_number(call, 2, 0, SDB_TOPIC_PARTITIONS_MAX - 1, &take.partition));
    TRY(sdb__builtin_number(call, 3, 0, INT64_MAX, &take.first));
    if (take.partition == UINT64_MAX || take.first == UINT64_MAX)
        return FAIL(SDB_INVALID, "the partition and offset of topic_give_back() must not be NULL");
    take.last = take.first;
    TRY(sdb__topic_reopen_current(DB_AND_TXN(call), topic, group, &take));
    sdb_give_int(call, take.epoch != 0);
    return SDB_OK;
}

static sdb_status topic_seek(sdb_call *call)
{
    const char *topic, *group;
    struct json target;

    TRY(sdb__builtin_text(call, 0, &topic));
    TRY(sdb__builtin_text(call, 1, &group));
    TRY(sdb__builtin_object(call, 2, &target));
    sdb_give_int(call, 1);
    return sdb__topic_seek_json(DB_AND_TXN(call), topic, group, target);
}

/* ---- messages ----------------------------------------------------------------------------- */

/* Bytes that are not UTF-8 become U+FFFD. */
static char *append_json_string(char *to, sdb_slice text)
{
    const uint8_t *at = text.data, *end = at + text.size;

    *to++ = '"';
    while (at < end) {
        const int length = *at < 0x80 ? 1 : utf8_sequence(at, end);
        const unsigned escaped = length == 1 ? sdb__json_escape(*at, to) : 0;

        if (length <= 0) to = stpcpy(to, "\\ufffd");
        else if (escaped) to += escaped;
        else to = (char *)memcpy(to, at, (size_t)length) + length;
        at += length > 0 ? length : 1;
    }
    *to++ = '"';
    return to;
}

struct message_rows {
    sdb_call *call;
    size_t bytes, max_bytes;
    uint64_t offset, end_offset;
};

static sdb_status give_headers(struct message_rows *rows, const sdb_topic_message *message)
{
    size_t size = 0;
    char *text, *to;

    for (size_t i = 0; i < message->header_count; i++)
        size += message->headers[i].name.size + message->headers[i].value.size + 2;
    rows->bytes += size;
    text = to = sdb__arena_alloc(sdb__builtin_arena(rows->call), size * ESCAPE_BYTES);
    if (!text) return SDB_NOMEM;
    for (size_t i = 0; i < message->header_count; i++) {
        *to++ = i ? ',' : '{';
        to = append_json_string(to, message->headers[i].name);
        *to++ = ':';
        to = append_json_string(to, message->headers[i].value);
    }
    *to++ = '}';
    sdb_give_text(rows->call, text, (size_t)(to - text));
    return SDB_OK;
}

static sdb_status give_message(void *context, const sdb_topic_message *message)
{
    struct message_rows *rows = context;
    const sdb_slice parts[] = {message->key, message->value};

    if (message->offset >= rows->end_offset) return SDB_END;
    sdb_give_int(rows->call, message->partition);
    sdb_give_int(rows->call, (int64_t)message->offset);
    sdb_give_int(rows->call, (int64_t)message->time_ms);
    for (int i = 0; i < 2; i++) {
        if (parts[i].data) sdb__builtin_give_bytes(rows->call, parts[i]);
        else sdb_give_null(rows->call);
    }
    if (message->header_count) TRY(give_headers(rows, message));
    else sdb_give_null(rows->call);
    TRY(sdb_give_row(rows->call));
    rows->offset = message->offset + 1;
    rows->bytes += ROW_BYTES + message->key.size + message->value.size;
    return rows->bytes < rows->max_bytes ? SDB_OK : SDB_END;
}

/* The ends are fixed at the start, so a statement does not read what it publishes. */
struct read_position {
    uint64_t partition, end_partition, offset, start_offset;
    uint64_t end_offsets[SDB_TOPIC_PARTITIONS_MAX];
};

static sdb_status note_end(void *context, const sdb_topic_partition *partition)
{
    struct read_position *position = context;

    position->end_offsets[position->end_partition++] = partition->next_offset;
    return SDB_OK;
}

static sdb_status topic_read(sdb_call *call)
{
    struct read_position *at = sdb_call_state(call, sizeof *at);
    const char *topic;

    if (!at) return SDB_NOMEM;
    TRY(sdb__builtin_text(call, 0, &topic));
    if (!at->end_partition) {
        TRY(sdb_topic_partitions(DB_AND_TXN(call), topic, NULL, note_end, at));
        TRY(sdb__builtin_number(call, 1, 0, at->end_partition - 1, &at->partition));
        TRY(sdb__builtin_number(call, 2, 0, INT64_MAX, &at->start_offset));
        if (sdb_arg_type(call, 1) != SDB_NULL) at->end_partition = at->partition + 1;
        at->offset = at->start_offset;
    }
    for (; at->partition < at->end_partition; at->partition++, at->offset = at->start_offset) {
        struct message_rows rows = {call, 0, READ_BYTES, 0, at->end_offsets[at->partition]};

        TRY(sdb_topic_read(DB_AND_TXN(call), topic, (unsigned)at->partition, at->offset,
                           give_message, &rows));
        at->offset = rows.offset;
        if (rows.bytes) return SDB_OK;
    }
    return SDB_END;
}

/* What a give-back needs: these names, and then a struct topic_take for each message. */
struct undo_head {
    char topic[SDB_TOPIC_NAME_MAX + 1], group[SDB_TOPIC_NAME_MAX + 1];
};

static sdb_status give_back(sdb_db *db, sdb_txn *txn, sdb_slice undo, uint64_t first)
{
    const struct undo_head *head = undo.data;
    struct topic_take take, next;

    for (size_t at = sizeof *head + first * sizeof take; at < undo.size;) {
        memcpy(&take, (const uint8_t *)undo.data + at, sizeof take);
        for (at += sizeof take; at < undo.size; at += sizeof take, take.last++) {
            memcpy(&next, (const uint8_t *)undo.data + at, sizeof next);
            if (next.partition != take.partition || next.first != take.last + 1) break;
        }
        /* SDB_NOTFOUND: the topic has been dropped. */
        TRY(topic_errors_only(sdb__topic_reopen(db, txn, head->topic, head->group, take)));
    }
    return SDB_OK;
}

struct consumed_rows {
    struct message_rows rows;
    const sdb_allocator *allocator;
    struct buffer undo;
};

static sdb_status give_consumed(void *context, const sdb_topic_message *message)
{
    struct consumed_rows *consumed = context;
    const struct topic_take take = {message->partition, message->offset, message->offset, 0};

    TRY(sdb__buffer_append(consumed->allocator, &consumed->undo, &take, sizeof take));
    return give_message(&consumed->rows, message);
}

static sdb_status consume_with_undo(sdb_stmt *stmt, const sdb_topic_consumer *consumer,
                                    struct consumed_rows *consumed)
{
    struct buffer *undo = &consumed->undo;
    sdb_call *call = consumed->rows.call;
    struct topic_take take, noted = {.partition = UINT64_MAX};
    struct undo_head head = {"", ""};

    (void)snprintf(head.topic, sizeof head.topic, "%s", consumer->topic);
    (void)snprintf(head.group, sizeof head.group, "%s", consumer->group);
    TRY(sdb__buffer_append(consumed->allocator, undo, &head, sizeof head));
    TRY(sdb__topic_consume(DB_AND_TXN(call), consumer, give_consumed, consumed));
    if (undo->size == sizeof head) return SDB_OK;
    for (size_t at = sizeof head; at < undo->size; at += sizeof take) {
        memcpy(&take, undo->data + at, sizeof take);
        if (take.partition != noted.partition) {
            noted = take;
            TRY(sdb__topic_note_take(DB_AND_TXN(call), head.topic, head.group, &noted));
        }
        take.epoch = noted.epoch;
        memcpy(undo->data + at, &take, sizeof take);
    }
    return sdb__taken_add(stmt, sdb__builtin_database(call), give_back,
                          (sdb_slice){undo->data, undo->size});
}

static sdb_status poll_group(sdb_call *call, bool commits)
{
    sdb_topic_consumer consumer = {sizeof consumer, .auto_commit = commits};
    sdb_stmt *stmt = commits ? sdb__taken_statement(call->call->run) : NULL;
    struct consumed_rows consumed = {{call, 0, POLL_BYTES, 0, UINT64_MAX},
                                     .allocator = call->call->run->allocator};
    sdb_status status;

    TRY(sdb__builtin_text(call, 0, &consumer.topic));
    TRY(sdb__builtin_text(call, 1, &consumer.group));
    TRY(sdb__builtin_number(call, 2, 1, SDB_TOPIC_BATCH_MAX, &consumer.limit));
    if (sdb_arg_type(call, 3) != SDB_NULL) TRY(sdb__builtin_text(call, 3, &consumer.member));
    status = stmt ? consume_with_undo(stmt, &consumer, &consumed)
                  : (commits ? sdb__topic_consume : sdb_topic_poll)(DB_AND_TXN(call), &consumer,
                                                                    give_message, &consumed.rows);
    sdb__buffer_done(consumed.allocator, &consumed.undo);
    return status == SDB_OK ? SDB_END : status;
}

static sdb_status topic_poll(sdb_call *call)
{
    return poll_group(call, false);
}

static sdb_status topic_consume(sdb_call *call)
{
    return poll_group(call, true);
}

/* ---- partitions and groups ---------------------------------------------------------------- */

struct name_scan {
    sdb_call *call;
    const char *topic; /* whose groups are listed; NULL lists topics */
    char name[SDB_TOPIC_NAME_MAX + 1];
    bool has_rows;
};

static sdb_status give_partition(void *context, const sdb_topic_partition *partition)
{
    const struct name_scan *scan = context;
    sdb_call *call = scan->call;

    sdb__builtin_give_string(call, scan->name);
    sdb_give_int(call, partition->partition);
    if (scan->topic) {
        sdb_give_int(call, (int64_t)partition->group_offset);
        sdb_give_int(call, (int64_t)(partition->next_offset - partition->group_offset));
        sdb__builtin_give_string(call, partition->member);
    } else {
        sdb_give_int(call, (int64_t)partition->first_offset);
        sdb_give_int(call, (int64_t)partition->next_offset);
        sdb_give_int(call, (int64_t)partition->messages);
        sdb_give_int(call, (int64_t)partition->bytes);
    }
    return sdb_give_row(call);
}

static sdb_status give_partitions(void *context, const char *name)
{
    struct name_scan *scan = context;

    (void)snprintf(scan->name, sizeof scan->name, "%s", name);
    scan->has_rows = true;
    TRY(sdb_topic_partitions(DB_AND_TXN(scan->call), scan->topic ? scan->topic : name,
                             scan->topic ? name : NULL, give_partition, scan));
    return SDB_END;
}

/* Gives the rows of the next topic, or with an argument, of the next group. */
static sdb_status list_next(sdb_call *call)
{
    struct name_scan *scan = sdb_call_state(call, sizeof *scan);

    if (!scan) return SDB_NOMEM;
    if (sdb_call_args(call)) TRY(sdb__builtin_text(call, 0, &scan->topic));
    scan->call = call;
    scan->has_rows = false;
    TRY(sdb_topic_list(DB_AND_TXN(call), scan->topic, scan->name, give_partitions, scan));
    return scan->has_rows ? SDB_OK : SDB_END;
}

static const struct builtin topics_functions[] = {
    BUILTIN_SCALAR("topic_create", 1, 2, BUILTIN_WRITES, topic_create),
    BUILTIN_SCALAR("topic_drop", 1, 1, BUILTIN_WRITES, topic_drop),
    BUILTIN_SCALAR("topic_drop_group", 2, 2, BUILTIN_WRITES, topic_drop),
    BUILTIN_SCALAR("topic_publish", 2, 4, BUILTIN_WRITES, topic_publish),
    BUILTIN_SCALAR("topic_commit", 4, 5, BUILTIN_WRITES, topic_commit),
    BUILTIN_SCALAR("topic_give_back", 4, 4, BUILTIN_WRITES, topic_give_back),
    BUILTIN_SCALAR("topic_seek", 3, 3, BUILTIN_WRITES, topic_seek),
    BUILTIN_TABLE("topic_read", 1, 3, BUILTIN_READS, topic_read, MESSAGE_COLUMNS),
    BUILTIN_TABLE("topic_poll", 2, 4, BUILTIN_WRITES, topic_poll, MESSAGE_COLUMNS),
    BUILTIN_TABLE("topic_consume", 2, 4, BUILTIN_TAKES, topic_consume, MESSAGE_COLUMNS),
    BUILTIN_TABLE("topic_partitions", 0, 0, BUILTIN_READS, list_next,
                  "topic, partition, first_offset, next_offset, messages, bytes"),
    BUILTIN_TABLE("topic_groups", 1, 1, BUILTIN_READS, list_next,
                  "name, partition, offset, lag, member"),
    BUILTIN_END};

extern const struct data_kind sdb__kind_topics;

const struct sql_feature sdb__feature_topics = {
    .txn_functions = topics_functions,
    .kinds = FEATURE_KINDS(&sdb__kind_topics),
};
